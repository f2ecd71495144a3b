// This program puts one load on one system, checks the replies, and prints the operations per second.
// scripts/bench-go builds and runs it.
package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"flag"
	"fmt"
	"log"
	"os"
	"runtime"
	"sync"
	"sync/atomic"
	"time"
)

var (
	system   = flag.String("system", "dongting", "dongting, etcd or nats")
	work     = flag.String("work", "put", "put, get, lock or jobs")
	callers  = flag.Int("callers", 1, "goroutines or workers")
	duration = flag.Duration("duration", time.Second, "how long to measure")
	rootFile = flag.String("root", "", "the certificate authority")

	ctx = context.Background()
	run = fmt.Sprint("run", time.Now().UnixNano()) // keeps the data of runs apart
)

// A store has keys and locks.
type store interface {
	put(key string, value []byte)
	get(key string) []byte
	// contender returns a function that runs its argument under the one lock, and one that cleans up.
	contender() (withLock func(held func()), end func())
}

// A queue has jobs.
type queue interface {
	publish(values [][]byte)
	// drain returns once count jobs have been handled and their acknowledgements confirmed.
	drain(count int, handle func(value []byte))
}

// The file of each peer adds it here, so that the program can be built without the peer's library.
var (
	stores = map[string]func(urls []string, trust *tls.Config) store{}
	queues = map[string]func(urls []string, trust *tls.Config) queue{}
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func valueOf(n int) []byte { return []byte(fmt.Sprintf("%0100d", n)) }

func inParallel(each func(caller int)) {
	var group sync.WaitGroup
	for i := 0; i < *callers; i++ {
		group.Add(1)
		go func(caller int) {
			defer group.Done()
			each(caller)
		}(i)
	}
	group.Wait()
}

// measure lets all callers repeat an operation. Their first calls open the connections, and do not count.
func measure(operation func(caller int)) float64 {
	inParallel(operation)
	var count atomic.Int64
	began := time.Now()
	inParallel(func(caller int) {
		for time.Since(began) < *duration {
			operation(caller)
			count.Add(1)
		}
	})
	return float64(count.Load()) / time.Since(began).Seconds()
}

func measureKeys(s store) float64 {
	written := make([]int, *callers)
	put := func(caller int) {
		written[caller] += *callers
		s.put(fmt.Sprint(caller), valueOf(written[caller]+caller))
	}
	get := func(caller int) {
		if !bytes.Equal(s.get(fmt.Sprint(caller)), valueOf(written[caller]+caller)) {
			log.Fatalf("key %d has a wrong value", caller)
		}
	}
	if *work == "get" {
		inParallel(put)
		return measure(get)
	}
	defer inParallel(get)
	return measure(put)
}

func measureLock(s store) float64 {
	withLock, ends := make([]func(func()), *callers), make([]func(), *callers)
	inParallel(func(caller int) { withLock[caller], ends[caller] = s.contender() })
	defer inParallel(func(caller int) { ends[caller]() })
	var holders atomic.Int32
	return measure(func(caller int) {
		withLock[caller](func() {
			if holders.Add(1) != 1 {
				log.Fatal("the lock has two holders")
			}
			runtime.Gosched()
			holders.Add(-1)
		})
	})
}

// measureJobs drains backlogs until the time is used up. Publishing them does not count.
func measureJobs(q queue) float64 {
	const backlog, batch = 5000, 500
	var spent time.Duration
	done := 0
	for ; spent < *duration; done += backlog {
		var waiting sync.Map
		for first := done; first < done+backlog; first += batch {
			values := make([][]byte, batch)
			for i := range values {
				values[i] = valueOf(first + i)
				waiting.Store(string(values[i]), true)
			}
			q.publish(values)
		}
		began := time.Now()
		q.drain(backlog, func(value []byte) {
			if _, ok := waiting.LoadAndDelete(string(value)); !ok {
				log.Fatalf("a wrong or repeated job: %s", value)
			}
		})
		spent += time.Since(began)
		waiting.Range(func(value, _ any) bool {
			log.Fatalf("a job was left out: %s", value)
			return false
		})
	}
	return float64(done) / spent.Seconds()
}

func main() {
	flag.Parse()
	trust := &tls.Config{RootCAs: x509.NewCertPool()}
	trust.RootCAs.AppendCertsFromPEM(must(os.ReadFile(*rootFile)))
	switch *work {
	case "jobs":
		fmt.Println(measureJobs(queues[*system](flag.Args(), trust)))
	case "lock":
		fmt.Println(measureLock(stores[*system](flag.Args(), trust)))
	default:
		fmt.Println(measureKeys(stores[*system](flag.Args(), trust)))
	}
}
