package main

import (
	"context"
	"fmt"
	"os"
	"time"

	"go.etcd.io/etcd/clientv3"
)

const lastKey = prefix + "end" // written when all else is

// A change is what a write did to one key. No value: it removed it.
type change struct {
	revision int64
	key      string
	value    uint64
}

// A watcher follows all keys from the beginning, at whatever endpoint its client finds.
type watcher struct {
	seen  map[change]bool
	last  map[string]int64 // revision of the keys that are there
	wrong int
	ended chan struct{}
}

func (w *watcher) complain(format string, arguments ...interface{}) {
	w.wrong++
	fmt.Fprintf(os.Stderr, format+"\n", arguments...)
}

// hear checks an event against the one before it of that key, which also finds writes that nobody was told of.
func (w *watcher) hear(event *clientv3.Event) {
	key, before := string(event.Kv.Key), int64(0)
	if event.PrevKv != nil {
		before = event.PrevKv.ModRevision
	}
	if before != w.last[key] {
		w.complain("%s at %d follows %d, but %d was told last", key, event.Kv.ModRevision, before, w.last[key])
	}
	told := change{revision: event.Kv.ModRevision, key: key}
	delete(w.last, key)
	if event.Type == clientv3.EventTypePut {
		told.value = number(event.Kv)
		w.last[key] = told.revision
	}
	w.seen[told] = true
}

func (w *watcher) follow(answers clientv3.WatchChan) {
	defer close(w.ended)
	revision := int64(0)
	for answer := range answers {
		if err := answer.Err(); err != nil {
			w.complain("a watch ended: %v", err)
		}
		for i, event := range answer.Events {
			// Events of one revision come in one answer.
			if event.Kv.ModRevision < revision || (i == 0 && event.Kv.ModRevision == revision) {
				w.complain("revision %d comes after %d", event.Kv.ModRevision, revision)
			}
			if revision = event.Kv.ModRevision; string(event.Kv.Key) == lastKey {
				return
			}
			w.hear(event)
		}
	}
}

func newWatcher(etcd *clientv3.Client) *watcher {
	w := &watcher{seen: map[change]bool{}, last: map[string]int64{}, ended: make(chan struct{})}
	go w.follow(etcd.Watch(context.Background(), prefix, clientv3.WithPrefix(), clientv3.WithPrevKV(), clientv3.WithRev(1)))
	return w
}

// finish waits until it has heard all that was written, and returns how much it missed or was told wrong.
func (w *watcher) finish(kv clientv3.KV, acknowledged []change) int {
	for waits := true; waits; {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		_, _ = kv.Put(ctx, lastKey, "") // again and again, until one is seen
		select {
		case <-w.ended:
			waits = false
		case <-ctx.Done():
		}
		cancel()
	}
	for _, each := range acknowledged {
		if !w.seen[each] {
			w.complain("missed: %+v", each)
		}
	}
	return w.wrong
}
