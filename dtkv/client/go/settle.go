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
	jobs      []*Job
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
	b := &batch{worker: w, token: jobs.Token, finish: finish}
	b.unsettled.Store(int32(len(jobs.Items)))
	for _, item := range jobs.Items {
		ctx, cancel := context.WithCancel(w.ctx)
		job := &Job{Record: item.record(), Attempt: item.Attempt, batch: b, cancel: cancel}
		b.jobs = append(b.jobs, job)
		go w.run(ctx, job)
	}
	w.batches.Add(1)
	go func() {
		defer w.batches.Done()
		b.extend(extending, time.Duration(jobs.LeaseMs)*time.Millisecond)
		<-extending.Done()
	}()
}

// extend keeps the lease until ctx ends or the jobs are lost. If no extension succeeds for a whole lease,
// another worker may have the jobs, so their handlers must stop. The extensions continue all the same,
// because a lease does not run while its group has no leader.
func (b *batch) extend(ctx context.Context, lease time.Duration) {
	w := b.worker
	overdue := time.AfterFunc(lease, b.interrupt)
	defer overdue.Stop()
	for sent := time.Now(); sleep(ctx, lease/3-time.Since(sent)); {
		sent = time.Now()
		body := object{"do": "extend", "token": b.token, "lease_ms": milliseconds(lease)}
		if err := w.client.persist(ctx, newRequest("POST", "jobs", w.queue, body), nil); err != nil {
			b.interrupt()
			return
		}
		overdue.Reset(lease - time.Since(sent))
	}
}

func (b *batch) interrupt() {
	for _, job := range b.jobs {
		go job.interrupt()
	}
}

func (w *worker) post(body object) error {
	return w.deliver(newRequest("POST", "jobs", w.queue, body))
}

// deliver sends a settlement. It waits out an outage for as long as a write can be repeated.
func (w *worker) deliver(r *request) error {
	ctx, cancel := context.WithTimeout(w.settling, markerTTL)
	defer cancel()
	return w.client.write(ctx, r, nil)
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
		if !errors.Is(err, ErrJobLost) { // Otherwise it stays held. Without a number, this needs no marker.
			_ = w.client.call(w.settling, newRequest("POST", "jobs", w.queue, job.settlement(err)), nil)
		}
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
	err := w.deliver(txn.request())
	if errors.Is(err, ErrJobLost) && len(jobs) > 1 { // One lost job must not take the others with it.
		w.acknowledgeAll(jobs[:len(jobs)/2])
		w.acknowledgeAll(jobs[len(jobs)/2:])
		return
	}
	for _, job := range jobs {
		w.settled(job, err)
	}
}
