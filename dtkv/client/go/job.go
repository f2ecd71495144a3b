package dongting

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"
)

const maxDelay = 7 * 24 * time.Hour // of a job, as the nodes limit it

// QueueSettings has the settings of a work queue. A zero field has the node's default.
type QueueSettings struct {
	Lease       time.Duration
	MaxAttempts int
	Backoff     time.Duration
	MaxBackoff  time.Duration
	OrderByKey  bool
	Fair        bool
}

// DeclareQueue creates a queue, or checks that the existing one has these settings.
func (c *Client) DeclareQueue(ctx context.Context, topic Path, queue string, settings QueueSettings) error {
	r := newRequest("PUT", "queues", topic.Child(queue), withoutZeros(object{
		"lease_ms":       milliseconds(settings.Lease),
		"max_attempts":   int64(settings.MaxAttempts),
		"backoff_ms":     milliseconds(settings.Backoff),
		"max_backoff_ms": milliseconds(settings.MaxBackoff),
		"order_by_key":   settings.OrderByKey,
		"fair":           settings.Fair,
	}))
	return c.call(ctx, r.with("declare", "true"), nil)
}

// A Job is one attempt to process a message.
type Job struct {
	Record
	Attempt int // from 1

	batch      *batch
	cancel     context.CancelFunc // ends the handler's context
	committing sync.Mutex
	committed  atomic.Bool
}

// Commit acknowledges the job and applies the operations in Then, all or none, so they take effect
// exactly once. It returns ErrJobLost if the worker no longer holds the job. Once the transaction
// has succeeded, the handler's result is ignored. It refuses Else: test for ErrConditionFailed instead.
func (j *Job) Commit(ctx context.Context, txn Txn) (TxnResult, error) {
	if len(txn.Else) > 0 {
		return TxnResult{}, invalid("Job.Commit does not accept Else, which would run even if the job is lost")
	}
	j.committing.Lock()
	defer j.committing.Unlock()
	txn.Then = append([]Op{j.opAck(1)}, txn.Then...)
	done, err := j.batch.worker.client.Commit(ctx, txn)
	if done.Succeeded {
		j.committed.Store(true)
		if err == nil {
			done.Results = done.Results[1:]
		}
	}
	return done, err
}

// interrupt stops the handler of a job that may be lost. To an extension, a job's own
// acknowledgement looks like a loss, so a Commit in progress decides.
func (j *Job) interrupt() {
	j.committing.Lock()
	defer j.committing.Unlock()
	if !j.committed.Load() {
		j.cancel()
	}
}

// opAck acknowledges count jobs from this one on.
func (j *Job) opAck(count int) Op {
	return newOp("ack", j.batch.worker.queue, object{"token": j.batch.token, "offset": j.Offset, "count": count})
}

// A verdict is an error of a handler that says how to settle the job.
type verdict struct {
	error
	do    string
	delay *time.Duration
}

func (v *verdict) Unwrap() error { return v.error }

// Reject returns an error for a handler that makes the job a dead letter at once.
func Reject(cause error) error {
	return &verdict{error: orReason(cause, "rejected"), do: "reject"}
}

// RetryAfter returns an error for a handler that fails the job, with this delay instead of the queue's backoff.
// The delay is limited as in Snooze.
func RetryAfter(delay time.Duration, cause error) error {
	return &verdict{orReason(cause, "failed"), "fail", &delay}
}

// Snooze returns an error for a handler that hands the job out again after a delay. It costs no attempt.
// A negative delay counts as 0, and one above 7 days as 7 days.
func Snooze(delay time.Duration) error {
	return &verdict{errors.New("snoozed"), "release", &delay}
}

func orReason(cause error, reason string) error {
	if cause == nil {
		return errors.New(reason)
	}
	return cause
}

// settlement is the body of the request that settles a job whose handler has returned an error.
func (j *Job) settlement(err error) object {
	v := &verdict{do: "fail"}
	errors.As(err, &v)
	body := object{"do": v.do, "token": j.batch.token, "offset": j.Offset}
	if v.do != "release" {
		body["reason"] = fmt.Sprintf("%.1000v", err)
	}
	if v.delay != nil {
		body["delay_ms"] = milliseconds(shorter(notNegative(*v.delay), maxDelay))
	}
	return body
}
