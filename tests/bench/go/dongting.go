package main

import (
	"context"
	"crypto/tls"
	"sync/atomic"

	"dongting"
)

type ours struct {
	client *dongting.Client
	home   dongting.Path
}

func connect(urls []string, trust *tls.Config) ours {
	return ours{must(dongting.New(dongting.Config{Endpoints: urls, TLS: trust})), dongting.NewPath(run)}
}

func init() {
	stores["dongting"] = func(urls []string, trust *tls.Config) store { return connect(urls, trust) }
	queues["dongting"] = func(urls []string, trust *tls.Config) queue {
		o := connect(urls, trust)
		check(o.client.PutTopic(ctx, o.home, dongting.TopicSettings{UntilConsumed: true}))
		return o
	}
}

func (o ours) put(key string, value []byte) { check(o.client.Put(ctx, o.home.Child(key), value)) }

func (o ours) get(key string) []byte { return must(o.client.Get(ctx, o.home.Child(key))) }

func (o ours) contender() (func(func()), func()) {
	return func(held func()) {
		lock := must(o.client.Lock(ctx, o.home, dongting.LockOptions{}))
		held()
		check(lock.Unlock())
	}, o.client.Close
}

func (o ours) publish(values [][]byte) {
	messages := make([]dongting.Message, len(values))
	for i, value := range values {
		messages[i].Value = value
	}
	must(o.client.Publish(ctx, o.home, messages...))
}

func (o ours) drain(count int, handle func([]byte)) {
	working, stop := context.WithCancel(ctx)
	defer stop()
	// Drain keeps the last take from waiting for more jobs, which would count as working time.
	options := dongting.WorkOptions{Concurrency: *callers, Drain: true}
	var handled atomic.Int64
	check(o.client.Work(working, o.home, "workers", options, func(_ context.Context, job *dongting.Job) error {
		handle(job.Value)
		if handled.Add(1) == int64(count) {
			stop()
		}
		return nil
	}))
}
