package main

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"

	"dongting"
)

// A worker hands the jobs of Client.Work to the calls of a case, one at a time.
type worker struct {
	jobs    chan *dongting.Job
	results chan error
	stop    context.CancelFunc
	ended   chan struct{}
	err     error
	job     *dongting.Job // nil once its handler has returned
}

func (u *user) startWork(c call) {
	u.stopWork()
	ctx, stop := context.WithCancel(context.Background())
	w := &worker{jobs: make(chan *dongting.Job), results: make(chan error), stop: stop, ended: make(chan struct{})}
	options := dongting.WorkOptions{Lease: c.duration("lease_ms"), Drain: c.flag("drain")}
	u.worker = w
	go func() {
		defer close(w.ended)
		w.err = u.Work(ctx, c.path(), c.text("consumer"), options, func(_ context.Context, job *dongting.Job) error {
			select {
			case w.jobs <- job:
				return <-w.results
			case <-ctx.Done():
				return dongting.Snooze(0)
			}
		})
	}()
}

func (u *user) stopWork() {
	if w := u.worker; w != nil {
		w.stop()
		w.finish(errors.New("not settled"))
		<-w.ended
	}
}

func (w *worker) finish(result error) {
	if w.job != nil {
		w.results <- result
		w.job = nil
	}
}

var queueActions = map[string]action{
	"queue_add": func(ctx context.Context, u *user, c call) (object, error) {
		return nil, u.DeclareQueue(ctx, c.path(), c.text("consumer"), dongting.QueueSettings{})
	},
	"job": func(_ context.Context, u *user, c call) (object, error) {
		if c.has("path") {
			u.startWork(c)
		}
		w := u.worker
		w.finish(errors.New("not settled"))
		select {
		case w.job = <-w.jobs:
			return object{"message": fromMessage(w.job.Message), "offset": w.job.Offset, "attempt": w.job.Attempt}, nil
		case <-w.ended:
			return object{"ended": true}, w.err
		}
	},
	"settle": func(ctx context.Context, u *user, c call) (object, error) {
		if c["action"] != "ack" {
			return nil, errors.New("the runner only acknowledges")
		}
		_, err := guarded(ctx, u.worker.job.Commit, c)
		return nil, err
	},
	"queue_get": observeQueue,
}

// observeQueue asks the node directly, because the client does not manage queues.
func observeQueue(_ context.Context, u *user, c call) (object, error) {
	reply, err := http.Get(u.endpoint + "/v1/queues/" + c.path().Child(c.text("consumer")).String())
	if err != nil {
		return nil, err
	}
	defer reply.Body.Close()
	var consumer struct{ Queue object }
	err = json.NewDecoder(reply.Body).Decode(&consumer)
	return consumer.Queue, err
}
