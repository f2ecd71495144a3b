package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"dongting"
)

func fill(t *testing.T, client *dongting.Client, topic dongting.Path, count int) {
	check(t, client.PutTopic(ctx, topic, dongting.TopicSettings{}))
	must(client.Publish(ctx, topic, make([]dongting.Message, count)...))
}

// manage sends a request that the client does not offer.
func manage(t *testing.T, method, target, body string, result any) {
	request := must(http.NewRequest(method, nodeURL+"/v1/"+target, strings.NewReader(body)))
	request.Header.Set("Content-Type", "application/json")
	reply := must(http.DefaultClient.Do(request))
	defer reply.Body.Close()
	equal(t, reply.StatusCode/100, 2)
	if result != nil {
		check(t, json.NewDecoder(reply.Body).Decode(result))
	}
}

type figures struct{ Held, Dead, Acknowledged, Failures int }

func figuresOf(t *testing.T, topic dongting.Path) figures {
	var consumer struct{ Queue figures }
	manage(t, "GET", "queues/"+topic.Child("q").String(), "", &consumer)
	return consumer.Queue
}

func TestLostRepliesCostAWorkerNothing(t *testing.T) {
	direct, home := begin(t)
	topic, count := home.Child("jobs"), 0
	fill(t, direct, topic, 200)
	p := newProxy(t)
	p.set(func(string) fate {
		if count++; count%5 == 2 {
			return loseReply
		}
		return pass
	})
	options := dongting.WorkOptions{Concurrency: 16, Drain: true}
	check(t, connect(t, p.URL).Work(ctx, topic, "q", options, func(ctx context.Context, job *dongting.Job) error {
		if job.Offset%2 == 0 {
			return nil
		}
		return errorOf(job.Commit(ctx, then(dongting.OpIncrement(home.Child("odd"), 1))))
	}))
	equal(t, figuresOf(t, topic), figures{Acknowledged: 200})
	equal(t, string(must(direct.Get(ctx, home.Child("odd")))), "100")
}

func TestAHandlerSettlesItsJob(t *testing.T) {
	client, topic := begin(t)
	fill(t, client, topic, 7)
	check(t, client.DeclareQueue(ctx, topic, "q", dongting.QueueSettings{Backoff: time.Millisecond}))
	var snoozed atomic.Bool
	options := dongting.WorkOptions{Concurrency: 6, Drain: true, JobTimeout: time.Second}
	check(t, client.Work(ctx, topic, "q", options, func(ctx context.Context, job *dongting.Job) error {
		switch {
		case job.Attempt > 1:
		case job.Offset == 0:
			return errors.New(strings.Repeat("caf\xe9 é", 1000))
		case job.Offset == 1:
			return dongting.RetryAfter(0, nil)
		case job.Offset == 2:
			panic("a bug")
		case job.Offset == 3:
			<-ctx.Done()
		case job.Offset == 4:
			return dongting.Reject(io.EOF)
		case job.Offset == 5:
			runtime.Goexit()
		case !snoozed.Swap(true):
			return dongting.Snooze(time.Millisecond)
		}
		return nil
	}))
	equal(t, figuresOf(t, topic), figures{Acknowledged: 6, Dead: 1, Failures: 6})
}

func TestAShutdownFinishesOrReleasesJobs(t *testing.T) {
	client, topic := begin(t)
	fill(t, client, topic, 4)
	running, stop := context.WithCancel(ctx)
	started, stuck := make(chan bool, 4), make(chan bool)
	defer close(stuck)
	options := dongting.WorkOptions{Concurrency: 3, Grace: 500 * time.Millisecond}
	ended := background(func() error {
		return client.Work(running, topic, "q", options, func(ctx context.Context, job *dongting.Job) error {
			started <- true
			switch job.Offset {
			case 0:
				<-running.Done()
				return nil
			case 1:
				<-ctx.Done()
			default:
				<-stuck
			}
			return nil
		})
	})
	for i := 0; i < 3; i++ {
		receive(t, started)
	}
	stop()
	check(t, receive(t, ended))
	equal(t, len(started), 0)
	equal(t, figuresOf(t, topic), figures{Acknowledged: 1})
}

func TestALeaseIsExtendedUntilTheJobIsLost(t *testing.T) {
	direct, topic := begin(t)
	fill(t, direct, topic, 1)
	p, extensions := newProxy(t), make(chan bool, 100)
	p.set(func(request string) fate {
		if strings.Contains(request, "extend") {
			extensions <- true
		}
		return pass
	})
	committed := make(chan error, 1)
	options := dongting.WorkOptions{Lease: 2 * time.Second, Drain: true}
	ended := background(func() error {
		return connect(t, p.URL).Work(ctx, topic, "q", options, func(working context.Context, job *dongting.Job) error {
			<-working.Done()
			committed <- errorOf(job.Commit(ctx, dongting.Txn{}))
			return nil
		})
	})
	for i := 0; i < 4; i++ {
		receive(t, extensions)
	}
	equal(t, figuresOf(t, topic), figures{Held: 1})
	manage(t, "POST", "queues/"+topic.String()+"/q", `{"do": "cancel", "offset": 0}`, nil)
	expect(t, receive(t, committed), dongting.ErrJobLost)
	check(t, receive(t, ended))
}

func TestPositionsGapsAndTimers(t *testing.T) {
	client, topic := begin(t)
	fill(t, client, topic, 3)
	reader := must(client.Read(ctx, topic, dongting.FromConsumer("a.b c")))
	must(reader.Next(ctx))
	check(t, reader.Save(ctx, "a.b c"))
	must(client.Commit(ctx, dongting.Txn{If: []dongting.Cond{dongting.IfPosition(topic, "a.b c", 1), dongting.IfEnd(topic, 3)}}))
	equal(t, must(client.Read(ctx, topic, dongting.FromConsumer("a.b c"))).Position(), 1)
	manage(t, "DELETE", "messages/"+topic.String()+"?before=2", "", nil)
	expect(t, errorOf(client.Read(ctx, topic, dongting.FromConsumer("a.b c"))), dongting.ErrTrimmed)

	reader = must(client.Read(ctx, topic, dongting.FromEnd))
	check(t, client.SetTimer(ctx, topic, "yearly", dongting.Cron("0 0 1 7 *", "UTC"), dongting.Message{}))
	equal(t, must(client.CancelTimer(ctx, topic, "yearly")), true)
	equal(t, must(client.CancelTimer(ctx, topic, "yearly")), false)
	check(t, client.SetTimer(ctx, topic, "now", dongting.At(time.Now()), dongting.Message{Value: []byte("a")}))
	equal(t, string(must(reader.Next(ctx)).Value), "a")
	check(t, client.PublishLater(ctx, topic, dongting.After(-time.Second), dongting.Message{Value: []byte("b")}))
	equal(t, string(must(reader.Next(ctx)).Value), "b")

	manage(t, "DELETE", "topics/"+topic.String(), "", nil)
	fill(t, client, topic, 9)
	expect(t, errorOf(reader.Next(ctx)), dongting.ErrNotFound)
	expect(t, reader.Save(ctx, "c"), dongting.ErrNotFound)
}
