// The load of a Kubernetes control plane: nodes that renew their Lease objects, updates of Pods, watchers, and a
// list that is read page by page. Requests are sent at fixed rates, so that every server does the same work, and a
// request's latency counts from the moment at which it was due. The Pods are the keys that "fill" wrote.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/clientv3"
)

var (
	nodeCount  = flag.Int("nodes", 10000, "kubernetes: each renews its Lease object every 10 s, and updates a Pod every 50 s")
	watchCount = flag.Int("watchers", 1000, "kubernetes: each watches its own share of the Pods")
	pageRate   = flag.Int("pages", 5, "kubernetes: pages of a list in each second")
)

const (
	pageKeys   = 500
	leaseBytes = 512
	leases     = "/leases/"
)

// An object is updated as the apiserver does it: only if it still has the revision that was last seen.
type object struct {
	sync.Mutex
	key      string
	revision int64
}

func (o *object) update(client *clientv3.Client, value string) {
	o.Lock()
	defer o.Unlock()
	unchanged := clientv3.Compare(clientv3.ModRevision(o.key), "=", o.revision)
	answer, err := client.Txn(context.Background()).If(unchanged).Then(clientv3.OpPut(o.key, value)).Else(clientv3.OpGet(o.key)).Commit()
	if err != nil {
		log.Fatal(err)
	}
	if !answer.Succeeded || answer.Header.Revision <= o.revision {
		log.Fatalf("%s was not updated from revision %d", o.key, o.revision)
	}
	o.revision = answer.Header.Revision
}

// atRate starts count calls, evenly spread over the duration, and returns their latencies.
func atRate(count int, call func(number int)) []time.Duration {
	times := make([]time.Duration, count)
	start := time.Now()
	var done sync.WaitGroup
	for number := range times {
		due := start.Add(*duration * time.Duration(number) / time.Duration(count))
		time.Sleep(time.Until(due))
		done.Add(1)
		go func(number int) {
			defer done.Done()
			call(number)
			times[number] = time.Since(due)
		}(number)
	}
	done.Wait()
	return times
}

// countEvents watches a range, and adds the number of its events to seen.
func countEvents(client *clientv3.Client, from, to string, seen *int64) {
	channel := client.Watch(context.Background(), from, clientv3.WithRange(to), clientv3.WithPrevKV(), clientv3.WithCreatedNotify())
	if answer := <-channel; !answer.Created {
		log.Fatalf("cannot watch: %v", answer.Err())
	}
	go func() {
		for answer := range channel {
			for _, event := range answer.Events {
				key := string(event.Kv.Key)
				if key < from || key >= to || event.PrevKv == nil || event.PrevKv.ModRevision >= event.Kv.ModRevision {
					log.Fatalf("a wrong event for %s", key)
				}
			}
			atomic.AddInt64(seen, int64(len(answer.Events)))
		}
		log.Fatalf("the watch from %s has ended", from)
	}()
}

// readPages reads one page after the other, all pages of a list at the same revision, and returns their latencies.
// Like a real client, it waits for a page before it asks for the next, so latency counts from the request.
func readPages(client *clientv3.Client, value string, count int) (times []time.Duration) {
	start, next, revision := time.Now(), 0, int64(0)
	for page := 0; page < count; page++ {
		time.Sleep(time.Until(start.Add(*duration * time.Duration(page) / time.Duration(count))))
		begun := time.Now()
		answer, err := client.Get(context.Background(), keyOf(next), clientv3.WithRange(keyOf(*keyCount)), clientv3.WithLimit(pageKeys), clientv3.WithRev(revision))
		if err != nil {
			log.Fatal(err)
		}
		times = append(times, time.Since(begun))
		if revision == 0 {
			revision = answer.Header.Revision
		}
		if answer.Count != int64(*keyCount-next) || (answer.More && len(answer.Kvs) != pageKeys) {
			log.Fatalf("the page from %s has %d of %d keys", keyOf(next), len(answer.Kvs), answer.Count)
		}
		for _, pod := range answer.Kvs {
			if string(pod.Key) != keyOf(next) || string(pod.Value) != value || pod.ModRevision > revision {
				log.Fatalf("a page has a wrong %s", pod.Key)
			}
			next++
		}
		if !answer.More {
			next, revision = 0, 0
		}
	}
	return times
}

// kubernetes prepares the load, prints "ready", and runs it.
func kubernetes(all []*worker) map[string]float64 {
	client := func(number int) *clientv3.Client { return all[number%len(all)].client }
	podValue, leaseValue := all[0].value, strings.Repeat("l", leaseBytes)
	seconds := duration.Seconds()
	renewals, updates := 1+int(seconds*float64(*nodeCount)/10), 1+int(seconds*float64(*nodeCount)/50)
	if updates > *keyCount || *watchCount > *keyCount {
		log.Fatalf("%d keys are too few for %d updates and %d watchers", *keyCount, updates, *watchCount)
	}

	nodes, pods := make([]object, *nodeCount), make([]object, updates)
	together(all, func(w *worker) {
		for number := w.number; number < len(nodes); number += len(all) {
			nodes[number].key = fmt.Sprintf("%s%06d", leases, number)
			nodes[number].update(w.client, leaseValue)
		}
		for number := w.number; number < len(pods); number += len(all) {
			pods[number].key = keyOf(number * *keyCount / updates)
			answer, err := w.client.Get(context.Background(), pods[number].key)
			if err != nil || len(answer.Kvs) != 1 {
				log.Fatalf("cannot read %s: %v", pods[number].key, err)
			}
			pods[number].revision = answer.Kvs[0].ModRevision
		}
	})
	var seen int64
	countEvents(client(0), leases, clientv3.GetPrefixRangeEnd(leases), &seen)
	countEvents(client(1), keyOf(0), keyOf(*keyCount), &seen)
	for number := 0; number < *watchCount; number++ {
		countEvents(client(number), keyOf(number**keyCount / *watchCount), keyOf((number+1)**keyCount / *watchCount), &seen)
	}
	fmt.Println("ready")

	renewed, updated := make(chan []time.Duration), make(chan []time.Duration)
	go func() {
		renewed <- atRate(renewals, func(number int) { nodes[number%len(nodes)].update(client(number), leaseValue) })
	}()
	go func() {
		updated <- atRate(updates, func(number int) { pods[number].update(client(number), podValue) })
	}()
	pages := readPages(client(2), podValue, 1+int(seconds*float64(*pageRate)))
	writes := append(<-renewed, <-updated...)
	expected := int64(renewals + 2*updates)
	for end := time.Now().Add(time.Minute); atomic.LoadInt64(&seen) != expected; time.Sleep(10 * time.Millisecond) {
		if time.Now().After(end) {
			log.Fatalf("the watchers saw %d of %d events", atomic.LoadInt64(&seen), expected)
		}
	}
	return map[string]float64{
		"write_p50_ms": percentileMs(writes, 50),
		"write_p99_ms": percentileMs(writes, 99),
		"page_p50_ms":  percentileMs(pages, 50),
		"page_p99_ms":  percentileMs(pages, 99),
	}
}
