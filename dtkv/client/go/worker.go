package dongting

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"runtime/debug"
	"sync"
	"time"
)

const (
	// takeWait is short because a shutdown waits for the take: cancelling it could lose jobs that are on their way.
	takeWait = time.Second
	// handlerWait is how long a handler has to return after its context has ended.
	handlerWait = time.Second
	maxTake     = 256
)

// WorkOptions has the settings of a worker.
type WorkOptions struct {
	Concurrency int           // the most jobs that run at once; the default is 1
	Lease       time.Duration // the default is the queue's
	JobTimeout  time.Duration // cancels and fails a job that runs longer; the default is no limit
	Grace       time.Duration // how long jobs may still run at a shutdown; the default is 20 seconds
	Drain       bool          // Return once the queue has no unfinished job.
}

// A Handler processes a job. Returning nil acknowledges the job, and an error or a panic fails it.
// ctx ends if the job times out, if it is lost or its lease could not be extended in time, and at the end of
// a shutdown's grace period. From then on, nil no longer acknowledges the job, because it may be unfinished.
type Handler func(ctx context.Context, job *Job) error

type worker struct {
	client  *Client
	queue   Path
	queueID string
	options WorkOptions
	handler Handler

	ctx      context.Context // ends with the grace period
	settling context.Context // ends a few seconds later
	slots    chan struct{}   // has an element for each running job
	acks     chan *Job
	batches  sync.WaitGroup
}

// Work runs a handler for the jobs of a queue, and extends their leases meanwhile. The first worker creates the queue.
//
// When ctx ends, Work takes no more jobs, lets the running ones finish within the grace period, releases the
// rest, and returns nil, at most 5 seconds after the grace period. Until ctx ends, it waits out an outage, and
// returns an error only if the cluster refuses to give it jobs or the client is closed.
func (c *Client) Work(ctx context.Context, topic Path, queue string, options WorkOptions, handler Handler) error {
	if options.Concurrency < 0 || options.JobTimeout < 0 || options.Grace < 0 || handler == nil {
		return invalid("the worker has a negative option, or no handler")
	}
	ctx, stop := context.WithCancel(ctx)
	settling, giveUp := context.WithCancel(context.Background())
	defer giveUp()
	jobCtx, abort := context.WithCancel(settling)
	go func() {
		<-ctx.Done()
		sleep(jobCtx, orDefault(options.Grace, 20*time.Second))
		abort()
		sleep(settling, closeTimeout)
		giveUp()
	}()
	w := &worker{client: c, queue: topic.Child(queue), options: options, handler: handler, ctx: jobCtx, settling: settling}
	w.slots = make(chan struct{}, orDefault(options.Concurrency, 1))
	w.acks = make(chan *Job, cap(w.slots))
	go w.acknowledge()

	err := w.takeUntil(ctx)
	stop()
	w.batches.Wait()
	close(w.acks)
	return err
}

type taken struct {
	QueueID    string `json:"queue_id"`
	Token      string
	LeaseMs    number `json:"lease_ms"`
	Unfinished number
	Items      []wireRecord
}

func (w *worker) takeUntil(ctx context.Context) error {
	mayBeDrained := w.options.Drain
	for {
		count := w.reserve(ctx)
		if count == 0 {
			return nil
		}
		jobs, err := w.take(count, !mayBeDrained)
		for i := len(jobs.Items); i < count; i++ {
			<-w.slots
		}
		mayBeDrained = w.options.Drain && len(jobs.Items) > 0
		switch {
		case err != nil && w.client.closed.Load():
			return ErrClosed
		case errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled):
			w.client.logf("cannot take jobs from %s: %v", w.queue, err)
		case err != nil:
			return err
		case len(jobs.Items) > 0:
			w.start(jobs, ctx.Err() != nil)
		case w.options.Drain && jobs.Unfinished == 0:
			return nil
		}
	}
}

// reserve waits for a free slot, and reserves all that are free. It returns 0 if ctx has ended.
func (w *worker) reserve(ctx context.Context) int {
	select {
	case w.slots <- struct{}{}:
	case <-ctx.Done():
	}
	if ctx.Err() != nil {
		return 0
	}
	runtime.Gosched() // Short jobs finish meanwhile, which makes the batch larger.
	count := 1
	for ; count < maxTake && len(w.slots) < cap(w.slots); count++ {
		w.slots <- struct{}{}
	}
	return count
}

func (w *worker) take(count int, wait bool) (jobs taken, err error) {
	body := withoutZeros(object{"do": "take", "count": count, "lease_ms": milliseconds(w.options.Lease)})
	r := newRequest("POST", "jobs", w.queue, body)
	if wait {
		body["wait_ms"], r.wait = milliseconds(takeWait), takeWait
	}
	if w.queueID != "" {
		body["queue_id"] = w.queueID
	}
	if err := w.client.write(w.ctx, r, &jobs); err != nil {
		return taken{}, err
	}
	w.queueID = orDefault(jobs.QueueID, w.queueID)
	return jobs, nil
}

// run processes a job in its slot, and settles it.
func (w *worker) run(held context.Context, job *Job) {
	defer job.cancel()
	ctx := held
	if w.options.JobTimeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, w.options.JobTimeout)
		defer cancel()
	}
	result, settled := make(chan error, 1), make(chan struct{})
	defer close(settled)
	go func() {
		err := errors.New("the handler has called runtime.Goexit")
		defer func() {
			result <- err
			<-settled
			<-w.slots // A handler that ignores its context keeps its slot.
		}()
		err = w.handle(ctx, job)
	}()
	var err error
	select {
	case err = <-result:
	case <-ctx.Done():
		select {
		case err = <-result:
		case <-time.After(handlerWait):
			err = fmt.Errorf("the handler has not returned: %w", ctx.Err())
		}
	}
	if err != nil && held.Err() != nil && !errors.As(err, new(*verdict)) {
		err = Snooze(0) // A shutdown or an outage is not the job's fault.
	}
	w.settle(job, err)
}

func (w *worker) handle(ctx context.Context, job *Job) (err error) {
	defer func() {
		if cause := recover(); cause != nil {
			w.client.logf("job %d of %s panicked: %v\n%s", job.Offset, w.queue, cause, debug.Stack())
			err = fmt.Errorf("panic: %v", cause)
		}
	}()
	if err := w.handler(ctx, job); err != nil {
		return err
	}
	return ctx.Err()
}
