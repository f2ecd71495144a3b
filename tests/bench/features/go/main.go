// The driver of scripts/bench-features for Go. That script describes its lines.
package main

import (
	"bytes"
	"context"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"dongting"
)

type task struct {
	*dongting.Client
	path        dongting.Path
	size, index int64
	watcher     *dongting.Watcher
}

var (
	ctx   = context.Background()
	value = bytes.Repeat([]byte("v"), 256)

	mirrors = map[dongting.Path]*dongting.Mirror{}
)

func must[T any](result T, err error) T {
	check(err)
	return result
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func expect(found []byte) {
	if !bytes.Equal(found, value) {
		log.Fatal("a value is wrong")
	}
}

var works = map[string]func(*task){
	"get":   func(t *task) { expect(must(t.Get(ctx, t.path))) },
	"past":  func(t *task) { expect(must(t.AtIndex(t.index).Get(ctx, t.path))) },
	"put":   func(t *task) { check(t.Put(ctx, t.path, value)) },
	"typed": func(t *task) { check(t.Put(ctx, t.path, []byte("7"))) },
	"transaction": func(t *task) {
		must(t.Commit(ctx, dongting.Txn{
			If:   []dongting.Cond{dongting.IfExists(t.path)},
			Then: []dongting.Op{dongting.OpIncrement(t.path, 1)},
		}))
	},
	"lock": func(t *task) { check(must(t.Lock(ctx, t.path, dongting.LockOptions{})).Unlock()) },
	"watch": func(t *task) {
		if t.watcher == nil {
			t.watcher = must(t.Watch(ctx, t.path, dongting.WatchOptions{}))
		}
		check(t.Put(ctx, t.path, value))
		expect((<-t.watcher.Events()).Changes[0].Value)
	},
	"list": func(t *task) {
		items := must(t.List(ctx, t.path))
		for i := int64(0); i < t.size; i++ {
			expect(items[i].Value)
		}
	},
	"read": func(t *task) {
		reader := must(t.Read(ctx, t.path, dongting.FromOffset(0)))
		for i := int64(0); i < t.size; i++ {
			expect(must(reader.Next(ctx)).Value)
		}
	},
	"publish": func(t *task) {
		for done := int64(0); done < t.size; done += 1000 {
			t.publish(1000)
		}
	},
	"jobs": func(t *task) {
		left := 100
		t.publish(left)
		working, stop := context.WithCancel(ctx)
		defer stop()
		_ = t.Work(working, t.path, "q", dongting.WorkOptions{Concurrency: 1}, func(_ context.Context, job *dongting.Job) error {
			expect(job.Value)
			if left--; left == 0 {
				stop()
			}
			return nil
		})
		if left != 0 {
			log.Fatal("the worker has stopped early")
		}
	},
	"mirror": func(t *task) {
		if mirrors[t.path] == nil {
			mirrors[t.path] = must(t.Mirror(ctx, t.path))
		}
		key, text := t.path.Child("k0000002"), time.Now().String()
		check(t.Put(ctx, key, []byte(text)))
		for {
			changed := mirrors[t.path].Changed()
			if item, _ := mirrors[t.path].Get(key); string(item.Value) == text {
				return
			}
			<-changed
		}
	},
}

func (t *task) publish(count int) {
	batch := make([]dongting.Message, count)
	for i := range batch {
		batch[i].Value = value
	}
	must(t.Publish(ctx, t.path, batch...))
}

func main() {
	client := must(dongting.New(dongting.Config{
		Endpoints: []string{os.Getenv("BENCH_URL")},
		Token:     os.Getenv("BENCH_TOKEN"),
	}))
	defer client.Close()
	for {
		t := task{Client: client}
		var work, path string
		var seconds, count float64
		if _, err := fmt.Scan(&work, &path, &t.size, &t.index, &seconds); err != nil {
			return
		}
		t.path = dongting.NewPath(strings.Split(path, ".")...)
		start := time.Now()
		for ; count == 0 || time.Since(start).Seconds() < seconds; count++ {
			works[work](&t)
		}
		fmt.Println(time.Since(start).Seconds() / count)
		if t.watcher != nil {
			t.watcher.Close()
		}
	}
}
