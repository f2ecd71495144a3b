package dongting

import (
	"context"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand"
	"net/http"
	"net/url"
	"strings"
	"time"
)

// A request is one call of the HTTP API, with all its attempts.
type request struct {
	method string
	route  string // such as "keys"
	path   Path   // zero if the route has none
	suffix string // follows the path
	query  url.Values
	body   any                   // sent as JSON, unless it is a []byte
	wait   time.Duration         // how long the node may hold back its response
	work   time.Duration         // how long it may be busy; unlike wait, this does not extend the timeout
	stream func(io.Reader) error // reads the body of a successful response
	err    error                 // an invalid argument
	marker *marker               // numbers a write

	attempts int
	token    string // of the last attempt
}

// newRequest makes a request for a path below the root.
func newRequest(method, route string, path Path, body any) *request {
	return &request{method: method, route: route, path: path, body: body, query: url.Values{}, err: path.check()}
}

// with adds a parameter.
func (r *request) with(name, value string) *request {
	r.query.Set(name, value)
	return r
}

// directory makes the request refer to a directory, which may be the root.
func (r *request) directory() *request {
	r.suffix = "/"
	if r.path == Root {
		r.err = nil
	}
	return r
}

func (r *request) target() string {
	target := r.route
	if r.path.dotted != "" {
		target += "/" + r.path.inURL()
	}
	query := strings.ReplaceAll(r.query.Encode(), "+", "%20")
	if r.marker != nil {
		query = strings.TrimPrefix(query+"&"+r.marker.parameters(), "&")
	}
	return strings.TrimSuffix(target+r.suffix+"?"+query, "?")
}

func (r *request) encode() ([]byte, error) {
	if raw, ok := r.body.([]byte); ok || r.body == nil || r.err != nil {
		return raw, r.err
	}
	body, err := json.Marshal(r.body)
	if refusal := (*Error)(nil); errors.As(err, &refusal) {
		return nil, refusal
	}
	return body, err
}

type response struct {
	status int
	header http.Header
	body   []byte
}

// refusal returns the error in a response, and whether the request may have taken effect all the same.
func (r *response) refusal(to *request) (refusal *Error, uncertain bool) {
	var parsed struct {
		Error
		Outcome, Branch string
		Operation       *uint // its position in a transaction
	}
	if json.Unmarshal(r.body, &parsed) != nil || parsed.Code == "" { // from a proxy
		text := fmt.Sprintf("HTTP status %d", r.status)
		return &Error{Code: "ERROR", Text: text, Detail: fmt.Sprintf("%.200q", r.body), Status: r.status}, r.status >= 500
	}
	parsed.Status, parsed.Path = r.status, to.path
	parsed.Text, parsed.Detail = orDefault(explanations[parsed.Code], parsed.Text), inGoTerms.Replace(parsed.Detail)
	txn, _ := to.body.(map[string][]object)
	if ops, at := txn[orDefault(parsed.Branch, "then")], parsed.Operation; at != nil && *at < uint(len(ops)) {
		parsed.Path, _ = ops[*at]["path"].(Path)
	}
	return &parsed.Error, parsed.Outcome != "not done"
}

// call sends a request that is safe to repeat, and decodes the response into result, unless that is nil.
func (c *Client) call(ctx context.Context, r *request, result any) error {
	reply, err := c.send(ctx, r)
	if err != nil || result == nil {
		return err
	}
	if page, ok := result.(*packed); ok {
		err = page.open(reply.body)
	} else {
		err = json.Unmarshal(reply.body, result)
	}
	if err != nil {
		return fmt.Errorf("dongting: cannot decode the response: %w", err)
	}
	return nil
}

// send repeats a request, at one endpoint after the other, until it has a final response or no time is left.
func (c *Client) send(ctx context.Context, r *request) (*response, error) {
	body, err := r.encode()
	if err != nil {
		return nil, err
	}
	ctx, cancel := c.bounded(ctx, r.wait)
	defer cancel()
	var last error
	uncertain := false // Some copy may have taken effect.
	untrusted := 0
	fail := func(err error) (*response, error) {
		if uncertain && r.marker != nil {
			err = &UnknownOutcomeError{err}
		}
		return nil, err
	}
	for ctx.Err() == nil {
		if c.closed.Load() {
			return fail(ErrClosed)
		}
		at := c.current.Load()
		reply, sent, err := c.attempt(ctx, c.endpoints[at], r, body)
		r.attempts++
		switch {
		case err == nil && reply.status < 300:
			return reply, nil
		case err == nil:
			refusal, unknown := reply.refusal(r)
			sealed := reply.header.Get("Dongting-Sealed") != ""
			uncertain = (uncertain || unknown) && !sealed
			if !isTransient(reply.status) && !c.hasNewToken(r, refusal) {
				return fail(refusal)
			}
			if sealed && r.marker != nil {
				r.marker.sequence++ // That number would only get the same refusal.
			}
			last = refusal
		case ctx.Err() != nil:
			uncertain = uncertain || sent
			continue
		default:
			uncertain = uncertain || sent
			last = fmt.Errorf("%s: %w", c.endpoints[at].url, err)
			if isUntrusted(err) {
				if untrusted++; untrusted == len(c.endpoints) {
					return fail(fmt.Errorf("dongting: %w", last))
				}
			}
		}
		c.leave(at)
		if r.attempts%len(c.endpoints) == 0 {
			sleep(ctx, backoff(r.attempts/len(c.endpoints)))
		}
	}
	if last == nil {
		return fail(fmt.Errorf("dongting: %w", ctx.Err()))
	}
	return fail(fmt.Errorf("dongting: %w; last failure: %v", ctx.Err(), last))
}

// persist is call without the default timeout: it logs an outage and keeps trying.
func (c *Client) persist(ctx context.Context, r *request, result any) error {
	for {
		err := c.call(ctx, r, result)
		if !errors.Is(err, context.DeadlineExceeded) || ctx.Err() != nil {
			return err
		}
		c.logf("still waiting for %s: %v", r.path, err)
	}
}

// leave moves all requests to the next endpoint, unless another request has done so already.
// It skips silent nodes: the others fail briefly when a silent node was their leader, and returning
// to that node would stall all requests again.
func (c *Client) leave(at int32) {
	count := int32(len(c.endpoints))
	for step := int32(1); step <= count && c.current.Load() == at; step++ {
		e := c.endpoints[(at+step)%count]
		if !e.isSilent() {
			c.current.CompareAndSwap(at, e.number)
			return
		}
		go c.probe(e, nodeLimit)
	}
	c.current.CompareAndSwap(at, (at+1)%count)
}

// backoff is the pause after so many rounds over all endpoints.
func backoff(rounds int) time.Duration {
	limit := time.Second
	if rounds < 6 {
		limit = 25 * time.Millisecond << rounds
	}
	return limit/2 + time.Duration(rand.Int63n(int64(limit/2)))
}

func isTransient(status int) bool {
	return status >= http.StatusBadGateway && status <= http.StatusGatewayTimeout
}

func isUntrusted(err error) bool {
	return errors.As(err, new(x509.UnknownAuthorityError)) || errors.As(err, new(x509.HostnameError)) ||
		errors.As(err, new(x509.CertificateInvalidError))
}
