package dongting

import (
	"context"
	"errors"
	"fmt"
	"strings"
)

// A Code is the name of one of the store's result codes. Test for it with errors.Is.
// A code without a constant can be written as Code("TOPIC_FULL").
type Code string

func (c Code) Error() string { return "dongting: " + orDefault(explanations[c], string(c)) }

// The most common result codes.
const (
	ErrNotFound        Code = "NOT_FOUND"
	ErrIsDirectory     Code = "DIR_EXISTS"
	ErrConditionFailed Code = "CAS_MISMATCH"
	ErrLocked          Code = "LOCK_BY_OTHER"
	ErrLockLost        Code = "FENCED"
	ErrJobLost         Code = "NOT_HELD"
	ErrCompacted       Code = "COMPACTED"
	ErrTrimmed         Code = "TRIMMED"
	ErrOverQuota       Code = "OVER_QUOTA"
	ErrDenied          Code = "DENIED"
	ErrInvalid         Code = "INVALID"
	ErrClosed          Code = "CLOSED"

	errSessionEnded Code = "SESSION_UNKNOWN"
)

// explanations has the texts of codes that the client returns itself, or that a node does not explain.
var explanations = map[Code]string{
	ErrClosed:       "the client is closed",
	ErrLockLost:     "the lock has been lost",
	"IS_TEMP_NODE":  "the key has a time to live; write it with PutTTL, or delete it first",
	"NOT_TEMP_NODE": "the key is permanent; to give it a time to live, delete it and use PutTTL",
}

// inGoTerms replaces a node's advice for users of HTTP and dtctl.
var inGoTerms = strings.NewReplacer(
	"request it with a slash at the end", "use List or GetDocument",
	"request it without a slash at the end", "use Get",
	"so prune would", "so it would",
	"give allow_empty", "use DeleteTree",
	"apply --prune", "ReplaceDocument",
	"in the file", "in the document",
)

// ErrResultsLost means that a write has taken effect, but that its results, such as a sum or
// an offset, were in a lost response and the node has not kept them. Do not repeat the write.
var ErrResultsLost = errors.New("dongting: the write has taken effect, but its results were lost")

// An Error is a node's refusal of a request. A write that returns it has not taken effect.
type Error struct {
	Code   Code   `json:"error"`
	Reason string `json:"reason"` // tells the causes of one code apart, and may be empty
	Text   string `json:"text"`
	Detail string `json:"detail"`
	Hint   string `json:"hint"`
	Status int    `json:"-"` // the HTTP status
	Path   Path   `json:"-"` // of the call, or of the failed operation of a transaction; zero if unknown
}

func (e *Error) Error() string {
	text := "dongting"
	for _, more := range []string{e.Path.String(), e.Text, e.Detail, e.Hint} {
		if more != "" {
			text += ": " + more
		}
	}
	return text
}

// Unwrap returns the result code.
func (e *Error) Unwrap() error { return e.Code }

// An UnknownOutcomeError means that a write may have taken effect, or may still do so.
type UnknownOutcomeError struct {
	Cause error // why the client gave up
}

func (e *UnknownOutcomeError) Error() string {
	return fmt.Sprintf("dongting: the write may or may not have taken effect (%v)", e.Cause)
}

// Is matches the errors of contexts. It hides result codes, which would claim that the write has failed.
func (e *UnknownOutcomeError) Is(target error) bool {
	return (target == context.Canceled || target == context.DeadlineExceeded) && errors.Is(e.Cause, target)
}

func invalid(format string, arguments ...any) error {
	return &Error{Code: ErrInvalid, Text: "invalid argument", Detail: fmt.Sprintf(format, arguments...)}
}
