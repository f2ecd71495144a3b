// A program as people write them for etcd: Go's clientv3 and its package concurrency, at the endpoints given
// as arguments. It ends with 0 if all it relies on is so, else it says what is not.
package main

import (
	"context"
	"fmt"
	"os"
	"sync"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/clientv3/concurrency"
	recipe "go.etcd.io/etcd/contrib/recipes"
	"go.etcd.io/etcd/etcdserver/api/v3rpc/rpctypes"
)

const limit = 30 * time.Second

var ctx, cancel = context.WithTimeout(context.Background(), limit)

func check(holds bool, format string, arguments ...interface{}) {
	if !holds {
		fmt.Printf("FAILED: "+format+"\n", arguments...)
		os.Exit(1)
	}
}

func must(err error, what string) {
	check(err == nil, "%s: %v", what, err)
}

func keys(client *clientv3.Client) {
	for number := 0; number < 25; number++ {
		_, err := client.Put(ctx, fmt.Sprintf("keys/%02d", number), "v")
		must(err, "put")
	}
	// Pages, all of one moment, though somebody writes in between.
	key, end, revision, seen := "keys/", clientv3.GetPrefixRangeEnd("keys/"), int64(0), 0
	for {
		page, err := client.Get(ctx, key, clientv3.WithRange(end), clientv3.WithLimit(10), clientv3.WithRev(revision))
		must(err, "a page")
		check(page.Count == int64(25-seen), "count %d after %d keys", page.Count, seen)
		seen += len(page.Kvs)
		if !page.More {
			break
		}
		if revision == 0 {
			revision = page.Header.Revision
		}
		key = string(page.Kvs[len(page.Kvs)-1].Key) + "\x00"
		_, err = client.Put(ctx, "keys/99", "later")
		must(err, "put")
	}
	check(seen == 25, "%d keys in pages", seen)
	_, err := client.Get(ctx, "keys/00", clientv3.WithRev(1<<40))
	check(err == rpctypes.ErrFutureRev, "a revision to come: %v", err)
	_, err = client.Put(ctx, "k", "v", clientv3.WithLease(12345))
	check(err == rpctypes.ErrLeaseNotFound, "a lease that nobody has: %v", err)
}

func watches(client *clientv3.Client) {
	const count = 20
	started, err := client.Put(ctx, "watched", "start")
	must(err, "put")
	var done sync.WaitGroup
	for watcher := 0; watcher < 10; watcher++ {
		done.Add(1)
		channel := client.Watch(ctx, "watched", clientv3.WithRev(started.Header.Revision+1), clientv3.WithPrevKV())
		go func() {
			defer done.Done()
			for next := 0; next < count; {
				answer, open := <-channel
				check(open && answer.Err() == nil, "a watch ended: %v", answer.Err())
				for _, event := range answer.Events {
					check(string(event.Kv.Value) == fmt.Sprint(next), "value %s where %d was due", event.Kv.Value, next)
					check(event.PrevKv != nil && event.PrevKv.Version == int64(next+1), "what was there before")
					next++
				}
			}
		}()
	}
	for number := 0; number < count; number++ {
		_, err := client.Put(ctx, "watched", fmt.Sprint(number))
		must(err, "put")
	}
	done.Wait()
}

func locks(client *clientv3.Client) {
	inside, total := 0, 0
	var done sync.WaitGroup
	for worker := 0; worker < 5; worker++ {
		done.Add(1)
		go func() {
			defer done.Done()
			session, err := concurrency.NewSession(client, concurrency.WithTTL(10))
			must(err, "a session")
			defer session.Close()
			mutex := concurrency.NewMutex(session, "mutex")
			for round := 0; round < 3; round++ {
				must(mutex.Lock(ctx), "lock")
				inside++
				check(inside == 1, "%d hold the lock", inside)
				answer, err := client.Txn(ctx).If(mutex.IsOwner()).Then(clientv3.OpPut("guarded", "v")).Commit()
				must(err, "a guarded write")
				check(answer.Succeeded, "whoever holds the lock owns it")
				total++
				inside--
				must(mutex.Unlock(ctx), "unlock")
			}
		}()
	}
	done.Wait()
	check(total == 15, "the lock was held %d times", total)
}

func elections(client *clientv3.Client) {
	first, err := concurrency.NewSession(client, concurrency.WithTTL(10))
	must(err, "a session")
	second, err := concurrency.NewSession(client, concurrency.WithTTL(10))
	must(err, "another session")
	ann, bob := concurrency.NewElection(first, "office"), concurrency.NewElection(second, "office")
	must(ann.Campaign(ctx, "ann"), "ann stands for it")
	observed := bob.Observe(ctx)
	check(string((<-observed).Kvs[0].Value) == "ann", "ann leads")
	elected := make(chan error)
	go func() { elected <- bob.Campaign(ctx, "bob") }()
	must(ann.Proclaim(ctx, "ann again"), "she has another value")
	check(string((<-observed).Kvs[0].Value) == "ann again", "and is seen with it")
	must(first.Close(), "her session ends")
	must(<-elected, "bob is elected")
	check(string((<-observed).Kvs[0].Value) == "bob", "bob leads")
	must(bob.Resign(ctx), "he resigns")
	must(second.Close(), "his session ends")
}

// Transactions that are repeated until nobody has interfered.
func memory(client *clientv3.Client) {
	const workers, rounds = 4, 5
	var done sync.WaitGroup
	for worker := 0; worker < workers; worker++ {
		done.Add(1)
		go func() {
			defer done.Done()
			for round := 0; round < rounds; round++ {
				_, err := concurrency.NewSTM(client, func(stm concurrency.STM) error {
					stm.Put("count", stm.Get("count")+"x")
					return nil
				})
				must(err, "a transaction in memory")
			}
		}()
	}
	done.Wait()
	answer, err := client.Get(ctx, "count")
	must(err, "get")
	check(len(answer.Kvs[0].Value) == workers*rounds, "%d of %d additions", len(answer.Kvs[0].Value), workers*rounds)
}

// The recipe expects the put of its key at the revision that a read reports.
func barrier(client *clientv3.Client) {
	gate := recipe.NewBarrier(client, "barrier")
	must(gate.Hold(), "hold")
	_, err := client.Grant(ctx, 60)
	must(err, "a lease, which is not a change")
	read, err := client.Get(ctx, "barrier")
	must(err, "get")
	check(read.Header.Revision == read.Kvs[0].ModRevision, "revision %d without a write", read.Header.Revision)
	passed := make(chan error)
	go func() { passed <- gate.Wait() }()
	select {
	case <-passed:
		check(false, "the barrier does not hold")
	case <-time.After(100 * time.Millisecond):
	}
	must(gate.Release(), "release")
	select {
	case err = <-passed:
		must(err, "wait")
	case <-ctx.Done():
		check(false, "the barrier still holds after its release")
	}
}

func main() {
	defer cancel()
	client, err := clientv3.New(clientv3.Config{Endpoints: os.Args[1:], DialTimeout: 5 * time.Second})
	must(err, "connect")
	defer client.Close()
	must(client.Sync(ctx), "the members' addresses")
	for _, part := range []struct {
		name string
		run  func(*clientv3.Client)
	}{{"keys", keys}, {"watches", watches}, {"locks", locks}, {"elections", elections}, {"memory", memory}, {"barrier", barrier}} {
		start := time.Now()
		part.run(client)
		fmt.Printf("%s %d ms\n", part.name, time.Since(start).Milliseconds())
	}
}
