package e2e

import (
	"context"
	"strings"
	"testing"
	"time"

	"dongting"
)

// workOnce runs a worker that shuts down as soon as it has its first jobs.
func workOnce(client *dongting.Client, topic dongting.Path, options dongting.WorkOptions, handler dongting.Handler) error {
	running, stop := context.WithTimeout(ctx, patience)
	defer stop()
	return client.Work(running, topic, "q", options, func(ctx context.Context, job *dongting.Job) error {
		stop()
		return handler(ctx, job)
	})
}

func TestAnyDelaySettlesAJob(t *testing.T) {
	client, topic := begin(t)
	const month = 30 * 24 * time.Hour
	results := []error{
		dongting.Snooze(-time.Second), dongting.Snooze(month),
		dongting.RetryAfter(-time.Second, nil), dongting.RetryAfter(month, nil),
	}
	fill(t, client, topic, len(results))
	check(t, workOnce(client, topic, dongting.WorkOptions{Concurrency: 4}, func(_ context.Context, job *dongting.Job) error {
		return results[job.Offset]
	}))
	equal(t, figuresOf(t, topic), figures{Failures: 2})
}

func TestARefusedSettlementFailsTheJob(t *testing.T) {
	direct, topic := begin(t)
	fill(t, direct, topic, 2)
	p := newProxy(t)
	check(t, workOnce(connect(t, p.URL), topic, dongting.WorkOptions{Concurrency: 2}, func(_ context.Context, job *dongting.Job) error {
		p.set(func(request string) fate {
			if strings.Contains(request, "once=") {
				return forbid
			}
			return pass
		})
		return []error{nil, dongting.Snooze(0)}[job.Offset]
	}))
	equal(t, figuresOf(t, topic), figures{Failures: 2})
}

func TestAJobRefusesElse(t *testing.T) {
	client, topic := begin(t)
	fill(t, client, topic, 1)
	var err error
	check(t, workOnce(client, topic, dongting.WorkOptions{}, func(ctx context.Context, job *dongting.Job) error {
		_, err = job.Commit(ctx, dongting.Txn{Else: []dongting.Op{dongting.OpGet(topic)}})
		return nil
	}))
	expect(t, err, dongting.ErrInvalid)
}

func TestAJobsOwnCommitIsNotALoss(t *testing.T) {
	direct, topic := begin(t)
	fill(t, direct, topic, 1)
	p := newProxy(t)
	p.set(func(request string) fate { // The commit's reply comes only after an extension has been refused.
		if strings.Contains(request, `"ack"`) {
			return loseReply
		}
		if strings.Contains(request, "extend") {
			time.AfterFunc(100*time.Millisecond, func() { p.always(pass) })
		}
		return pass
	})
	var committed, afterwards error
	check(t, workOnce(connect(t, p.URL), topic, dongting.WorkOptions{Lease: 2 * time.Second}, func(ctx context.Context, job *dongting.Job) error {
		_, committed = job.Commit(ctx, dongting.Txn{})
		time.Sleep(50 * time.Millisecond)
		afterwards = ctx.Err()
		return nil
	}))
	check(t, committed)
	check(t, afterwards)
}

func TestACutOffWorkerStopsItsJobAndShutsDownInTime(t *testing.T) {
	direct, topic := begin(t)
	fill(t, direct, topic, 1)
	p, interrupted := newProxy(t), make(chan bool, 1)
	running, stop := context.WithCancel(ctx)
	defer stop()
	options := dongting.WorkOptions{Lease: time.Second, Grace: time.Millisecond}
	ended := background(func() error {
		return connect(t, p.URL).Work(running, topic, "q", options, func(ctx context.Context, _ *dongting.Job) error {
			p.always(refuse)
			<-ctx.Done()
			interrupted <- true
			return nil
		})
	})
	receive(t, interrupted)
	stopped := time.Now()
	stop()
	check(t, receive(t, ended))
	equal(t, time.Since(stopped) < 10*time.Second, true)
}

func TestAHandlerMayCloseItsClient(t *testing.T) {
	client, topic := begin(t)
	fill(t, client, topic, 1)
	options := dongting.WorkOptions{Concurrency: 2, Lease: time.Second}
	expect(t, client.Work(ctx, topic, "q", options, func(ctx context.Context, _ *dongting.Job) error {
		client.Close()
		<-ctx.Done()
		return nil
	}), dongting.ErrClosed)
	equal(t, figuresOf(t, topic).Acknowledged, 0)
}
