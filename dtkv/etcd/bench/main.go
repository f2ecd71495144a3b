// A load for whatever speaks etcd's API, by etcd's own Go client. It checks every answer and prints one line of
// JSON. scripts/bench-etcd runs it against etcd and against the gateway.
package main

import (
	"bytes"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"os"
	"sort"
	"strings"
	"sync"
	"syscall"
	"time"

	"go.etcd.io/etcd/clientv3"
)

var (
	endpoints   = flag.String("endpoints", "127.0.0.1:2379", "separated by commas")
	work        = flag.String("work", "put", "put, get, txn (compare and set), watch (each worker watches, one writes), kubernetes, or fill (write each key once)")
	connections = flag.Int("connections", 10, "that the workers share")
	workers     = flag.Int("workers", 100, "each with one request at a time")
	keyCount    = flag.Int("keys", 10000, "get finds them only after fill")
	valueBytes  = flag.Int("value-bytes", 256, "of each value")
	fillBatch   = flag.Int("fill-batch", 1, "puts in a transaction of fill")
	watchedPuts = flag.Int("watched-puts", 1, "that each watch receives")
	warmup      = flag.Duration("warmup", time.Second, "before anything counts")
	duration    = flag.Duration("duration", 3*time.Second, "of the measurement")
)

type worker struct {
	client   *clientv3.Client
	number   int
	value    string
	turn     int
	revision int64 // of its last write
}

func keyOf(number int) string {
	return fmt.Sprintf("/bench/%012d", number)
}

func (w *worker) nextKey() string {
	w.turn++
	return keyOf((w.turn**workers + w.number) % *keyCount)
}

// wrote notes the revision of a write, which has to be above that of the one before.
func (w *worker) wrote(revision int64) error {
	if revision <= w.revision {
		return fmt.Errorf("revision %d after %d", revision, w.revision)
	}
	w.revision = revision
	return nil
}

func (w *worker) put(ctx context.Context) error {
	answer, err := w.client.Put(ctx, w.nextKey(), w.value)
	if err != nil {
		return err
	}
	return w.wrote(answer.Header.Revision)
}

func (w *worker) get(ctx context.Context) error {
	key := w.nextKey()
	answer, err := w.client.Get(ctx, key)
	if err == nil && (len(answer.Kvs) != 1 || !bytes.Equal(answer.Kvs[0].Value, []byte(w.value))) {
		return fmt.Errorf("%s has not the value that was put", key)
	}
	return err
}

// txn changes a key of this worker's as Kubernetes does: if it is unchanged, or else reads it.
func (w *worker) txn(ctx context.Context) error {
	key := fmt.Sprintf("/bench-txn/%d/%d", os.Getpid(), w.number)
	unchanged := clientv3.Compare(clientv3.ModRevision(key), "=", w.revision)
	answer, err := w.client.Txn(ctx).If(unchanged).Then(clientv3.OpPut(key, w.value)).Else(clientv3.OpGet(key)).Commit()
	if err != nil {
		return err
	}
	if !answer.Succeeded {
		return fmt.Errorf("%s is not at revision %d any more", key, w.revision)
	}
	return w.wrote(answer.Header.Revision)
}

func (w *worker) fill() {
	for first := w.number * *fillBatch; first < *keyCount; first += *workers * *fillBatch {
		var puts []clientv3.Op
		for number := first; number < first+*fillBatch && number < *keyCount; number++ {
			puts = append(puts, clientv3.OpPut(keyOf(number), w.value))
		}
		if _, err := w.client.Txn(context.Background()).Then(puts...).Commit(); err != nil {
			log.Fatal(err)
		}
	}
}

// repeat asks until the end, and returns how long each request took that began after the start. It
// always makes one such request, even if a stalled disk has held up the previous one until after the end.
func (w *worker) repeat(ask func(*worker, context.Context) error, start, end time.Time) (times []time.Duration) {
	for begun := time.Now(); begun.Before(end) || len(times) == 0; begun = time.Now() {
		if err := ask(w, context.Background()); err != nil {
			log.Fatal(err)
		}
		if begun.After(start) {
			times = append(times, time.Since(begun))
		}
	}
	return times
}

func connect() []*worker {
	clients := make([]*clientv3.Client, *connections)
	for i := range clients {
		client, err := clientv3.New(clientv3.Config{Endpoints: strings.Split(*endpoints, ","), DialTimeout: 5 * time.Second})
		if err != nil {
			log.Fatal(err)
		}
		clients[i] = client
	}
	all := make([]*worker, *workers)
	for i := range all {
		all[i] = &worker{client: clients[i%len(clients)], number: i, value: strings.Repeat("v", *valueBytes)}
	}
	return all
}

func together(all []*worker, do func(*worker)) {
	var done sync.WaitGroup
	for _, w := range all {
		done.Add(1)
		go func(w *worker) {
			defer done.Done()
			do(w)
		}(w)
	}
	done.Wait()
}

func processorTime() time.Duration {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		log.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

func percentileMs(times []time.Duration, percent int) float64 {
	sort.Slice(times, func(a, b int) bool { return times[a] < times[b] })
	return times[len(times)*percent/100].Seconds() * 1000
}

func measure(all []*worker, ask func(*worker, context.Context) error) map[string]float64 {
	start := time.Now().Add(*warmup)
	before := make(chan time.Duration, 1)
	time.AfterFunc(*warmup, func() { before <- processorTime() })
	each := make([][]time.Duration, len(all))
	together(all, func(w *worker) { each[w.number] = w.repeat(ask, start, start.Add(*duration)) })
	seconds := time.Since(start).Seconds()
	atStart := <-before
	taken := processorTime() - atStart
	var times []time.Duration
	for _, some := range each {
		times = append(times, some...)
	}
	return map[string]float64{
		"seconds":      seconds,
		"per_second":   float64(len(times)) / seconds,
		"p50_ms":       percentileMs(times, 50),
		"p99_ms":       percentileMs(times, 99),
		"client_cores": taken.Seconds() / seconds,
	}
}

// watch measures how long it takes until every watch has received all puts of its key. Workers that share a
// connection also share a stream.
func watch(all []*worker) map[string]float64 {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	defer cancel()
	channels := make([]clientv3.WatchChan, len(all))
	for i, w := range all {
		channels[i] = w.client.Watch(ctx, keyOf(i%*keyCount), clientv3.WithCreatedNotify())
		if answer := <-channels[i]; !answer.Created {
			log.Fatalf("cannot watch: %v", answer.Err())
		}
	}
	start := time.Now()
	go func() {
		for put := 0; put < *watchedPuts**keyCount; put++ {
			if _, err := all[0].client.Put(ctx, keyOf(put%*keyCount), all[0].value); err != nil {
				log.Fatal(err)
			}
		}
	}()
	together(all, func(w *worker) {
		for received := 0; received < *watchedPuts; {
			answer, open := <-channels[w.number]
			if !open || answer.Err() != nil {
				log.Fatalf("a watch has ended: %v", answer.Err())
			}
			for _, event := range answer.Events {
				if string(event.Kv.Key) != keyOf(w.number%*keyCount) || string(event.Kv.Value) != w.value {
					log.Fatalf("%s has not the value that was put", event.Kv.Key)
				}
				if err := w.wrote(event.Kv.ModRevision); err != nil {
					log.Fatal(err)
				}
				received++
			}
		}
	})
	return map[string]float64{"seconds": time.Since(start).Seconds()}
}

func report(figures map[string]float64) {
	if err := json.NewEncoder(os.Stdout).Encode(figures); err != nil {
		log.Fatal(err)
	}
}

func main() {
	flag.Parse()
	ask := map[string]func(*worker, context.Context) error{"put": (*worker).put, "get": (*worker).get, "txn": (*worker).txn}[*work]
	if *work == "fill" {
		together(connect(), (*worker).fill)
	} else if *work == "watch" {
		report(watch(connect()))
	} else if *work == "kubernetes" {
		report(kubernetes(connect()))
	} else if ask == nil {
		log.Fatalf("no work is called %q", *work)
	} else {
		report(measure(connect(), ask))
	}
}
