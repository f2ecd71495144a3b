//go:build nats

package main

import (
	"crypto/tls"
	"strings"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
)

type jetStream struct {
	stream       nats.JetStreamContext
	subscription *nats.Subscription
}

func init() {
	queues["nats"] = func(urls []string, trust *tls.Config) queue {
		stream := must(must(nats.Connect(strings.Join(urls, ","), nats.Secure(trust))).JetStream())
		config := &nats.StreamConfig{Name: run, Replicas: 3, Retention: nats.WorkQueuePolicy}
		_, err := stream.AddStream(config)
		for began := time.Now(); err != nil && time.Since(began) < 20*time.Second; _, err = stream.AddStream(config) {
			time.Sleep(200 * time.Millisecond) // The servers call themselves healthy before they can place a stream.
		}
		check(err)
		return jetStream{stream, must(stream.PullSubscribe(run, "workers", nats.BindStream(run)))}
	}
}

func (j jetStream) publish(values [][]byte) {
	var futures []nats.PubAckFuture
	for _, value := range values {
		futures = append(futures, must(j.stream.PublishAsync(run, value)))
	}
	for _, future := range futures {
		select {
		case <-future.Ok():
		case err := <-future.Err():
			check(err)
		}
	}
}

// drain works as Dongting's worker does: it fetches a job for each worker at once, and a worker
// does not wait for the confirmation of its acknowledgement.
func (j jetStream) drain(count int, handle func([]byte)) {
	jobs := make(chan *nats.Msg)
	go func() {
		defer close(jobs)
		for count > 0 {
			for _, job := range must(j.subscription.Fetch(*callers)) {
				jobs <- job
				count--
			}
		}
	}()
	var confirming sync.WaitGroup
	inParallel(func(int) {
		for job := range jobs {
			handle(job.Data)
			confirming.Add(1)
			go func(job *nats.Msg) {
				defer confirming.Done()
				check(job.AckSync())
			}(job)
		}
	})
	confirming.Wait()
}
