package dongting

import (
	"context"
	"errors"
	"runtime"
	"sort"
	"sync/atomic"
	"time"
)

// A batch is the jobs of one take. They share a token and a lease.
type batch struct {
	worker    *worker
	token     string
	unsettled atomic.Int32
	finish    context.CancelFunc // ends the extensions
}

// start runs the jobs of a take, or releases them if the worker is stopping.
func (w *worker) start(jobs taken, isStopping bool) {
	if isStopping {
		if err := w.post(object{"do": "end", "token": jobs.Token}); err != nil {
			w.client.logf("cannot release jobs of %s: %v", w.queue, err)
		}
		return
	}
	extending, finish := context.WithCancel(context.Background())
	running, lose := context.WithCancel(w.ctx)
	b := &batch{worker: w, token: jobs.Token, finish: finish}
	b.unsettled.Store(int32(len(jobs.Items)))
	w.batches.Add(1)
	go func() {
		defer w.batches.Done()
		b.extend(extending, time.Duration(jobs.LeaseMs)*time.Millisecond)
		lose()
		<-extending.Done()
	}()
	for _, item := range jobs.Items {
		go w.run(running, &Job{Record: item.record(), Attempt: item.Attempt, batch: b})
	}
}

// extend keeps the lease until ctx ends or the jobs are lost. Only a node can tell that they are,
// because a lease does not run while its group has no leader.
func (b *batch) extend(ctx context.Context, lease time.Duration) {
	w := b.worker
	for sleep(ctx, lease/3) {
		body := object{"do": "extend", "token": b.token, "lease_ms": milliseconds(lease)}
		if err := w.client.persist(ctx, newRequest("POST", "jobs", w.queue, body), nil); err != nil {
			return
		}
	}
}

func (w *worker) post(body object) error {
	return w.client.write(context.Background(), newRequest("POST", "jobs", w.queue, body), nil)
}

func (w *worker) settle(job *Job, result error) {
	switch {
	case job.committed.Load():
		w.settled(job, nil)
	case result == nil:
		w.acks <- job
	default:
		w.settled(job, w.post(job.settlement(result)))
	}
}

func (w *worker) settled(job *Job, err error) {
	if err != nil {
		w.client.logf("cannot settle job %d of %s, so it may run again: %v", job.Offset, w.queue, err)
	}
	if job.batch.unsettled.Add(-1) == 0 {
		job.batch.finish()
	}
}

// acknowledge sends one transaction for all jobs that have finished while the previous one was on its way.
func (w *worker) acknowledge() {
	for first := range w.acks {
		runtime.Gosched() // as in reserve
		jobs := []*Job{first}
		for len(w.acks) > 0 && len(jobs) < maxTake {
			jobs = append(jobs, <-w.acks)
		}
		w.acknowledgeAll(jobs)
	}
}

func (w *worker) acknowledgeAll(jobs []*Job) {
	sort.Slice(jobs, func(i, j int) bool { return jobs[i].Offset < jobs[j].Offset })
	var txn Txn
	for rest := jobs; len(rest) > 0; {
		count := 1
		for count < len(rest) && rest[count].batch == rest[0].batch && rest[count].Offset == rest[0].Offset+int64(count) {
			count++
		}
		txn.Then, rest = append(txn.Then, rest[0].opAck(count)), rest[count:]
	}
	_, err := w.client.Commit(context.Background(), txn)
	if errors.Is(err, ErrJobLost) && len(jobs) > 1 { // One lost job must not take the others with it.
		w.acknowledgeAll(jobs[:len(jobs)/2])
		w.acknowledgeAll(jobs[len(jobs)/2:])
		return
	}
	for _, job := range jobs {
		w.settled(job, err)
	}
}
