// Clients of etcd that ask random things until SIGTERM, and write down what they were told as tests/lin reads it
// (lin_history.h). Revisions stand where indexes do. Each of them also watches; at the end it is counted what
// they missed.
package main

import (
	"bufio"
	"context"
	"flag"
	"fmt"
	"log"
	"math/rand"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/mvcc/mvccpb"
)

var (
	endpoints = flag.String("endpoints", "", "separated by commas")
	out       = flag.String("out", "", "file for the history")
	seconds   = flag.Int("seconds", 10, "after which it ends by itself")
	seed      = flag.Int64("seed", 1, "of what is asked")
	timeoutMs = flag.Int("timeout-ms", 2000, "after which a request is given up")
	rate      = flag.Int("rate", 100, "requests a second of each client, at most")
)

const (
	clientCount = 6
	keyCount    = 8
	prefix      = "/lin/"
)

var (
	begun     = time.Now()
	lastValue uint64
)

// An operation is a line of the history, but for who asked and when.
type operation struct {
	kind     string
	keys     []string
	values   []uint64 // nil: none
	expect   string
	outcome  string // empty: there was no answer
	revision int64
}

type client struct {
	kv     clientv3.KV
	chance *rand.Rand
	watch  *watcher
	seen   map[string]uint64 // values, as they were last read or written
}

func keyOf(number int) string {
	return fmt.Sprintf("%sk.%d", prefix, number)
}

func text(value uint64) string {
	return strconv.FormatUint(value, 10)
}

func number(kv *mvccpb.KeyValue) uint64 {
	value, err := strconv.ParseUint(string(kv.Value), 10, 64)
	if err != nil {
		log.Fatalf("%s has a value that nobody wrote: %q", kv.Key, kv.Value)
	}
	return value
}

func valueOf(kvs []*mvccpb.KeyValue, key string) uint64 {
	for _, kv := range kvs {
		if string(kv.Key) == key {
			return number(kv)
		}
	}
	return 0
}

func either(first bool, one, other string) string {
	if first {
		return one
	}
	return other
}

func (c *client) key() string {
	return keyOf(c.chance.Intn(keyCount))
}

// neighbours are three keys that follow each other.
func (c *client) neighbours() []string {
	first := c.chance.Intn(keyCount - 2)
	return []string{keyOf(first), keyOf(first + 1), keyOf(first + 2)}
}

func (c *client) read(ctx context.Context, kind string, keys []string, options ...clientv3.OpOption) operation {
	op := operation{kind: kind, keys: keys}
	if answer, err := c.kv.Get(ctx, keys[0], options...); err == nil {
		op.outcome, op.revision = "ok", answer.Header.Revision
		for _, key := range keys {
			op.values = append(op.values, valueOf(answer.Kvs, key))
		}
	}
	return op
}

func (c *client) get(ctx context.Context) operation {
	return c.read(ctx, "get", []string{c.key()})
}

func (c *client) list(ctx context.Context) operation {
	keys := c.neighbours()
	return c.read(ctx, "list", keys, clientv3.WithRange(keys[2]+"\x00"))
}

func (c *client) put(ctx context.Context) operation {
	op := operation{kind: "put", keys: []string{c.key()}, values: []uint64{atomic.AddUint64(&lastValue, 1)}}
	if answer, err := c.kv.Put(ctx, op.keys[0], text(op.values[0]), clientv3.WithPrevKV()); err == nil {
		op.outcome, op.revision = either(answer.PrevKv == nil, "new", "over"), answer.Header.Revision
	}
	return op
}

func (c *client) batch(ctx context.Context) operation {
	op := operation{kind: "batch", keys: c.neighbours()}
	var puts []clientv3.Op
	for _, key := range op.keys {
		value := atomic.AddUint64(&lastValue, 1)
		op.values = append(op.values, value)
		puts = append(puts, clientv3.OpPut(key, text(value)))
	}
	if answer, err := c.kv.Txn(ctx).Then(puts...).Commit(); err == nil {
		op.outcome, op.revision = "ok", answer.Header.Revision
	}
	return op
}

func (c *client) remove(ctx context.Context) operation {
	op := operation{kind: "remove", keys: []string{c.key()}}
	if answer, err := c.kv.Delete(ctx, op.keys[0]); err == nil {
		op.outcome, op.revision = either(answer.Deleted == 1, "ok", "absent"), answer.Header.Revision
	}
	return op
}

func (c *client) cas(ctx context.Context) operation {
	key, value := c.key(), atomic.AddUint64(&lastValue, 1)
	op := operation{kind: "cas", keys: []string{key}, values: []uint64{value}, expect: text(c.seen[key])}
	condition := clientv3.Compare(clientv3.Value(key), "=", op.expect)
	if c.seen[key] == 0 {
		condition = clientv3.Compare(clientv3.CreateRevision(key), "=", 0)
	}
	if answer, err := c.kv.Txn(ctx).If(condition).Then(clientv3.OpPut(key, text(value))).Commit(); err == nil {
		op.outcome, op.revision = either(answer.Succeeded, "ok", "mismatch"), answer.Header.Revision
	}
	return op
}

func (op operation) isRead() bool {
	return op.kind == "get" || op.kind == "list"
}

// changes are those that it was told it made.
func (op operation) changes() (all []change) {
	if op.isRead() || op.outcome == "" || op.outcome == "absent" || op.outcome == "mismatch" {
		return nil
	}
	for i, key := range op.keys {
		all = append(all, change{revision: op.revision, key: key})
		if op.values != nil {
			all[i].value = op.values[i]
		}
	}
	return all
}

// line says an operation in words. Whatever an error says, a write that has one may have happened.
func (op operation) line(client int, called, returned time.Duration) string {
	values := make([]string, len(op.values))
	for i, value := range op.values {
		values[i] = text(value)
	}
	answered := op.outcome != ""
	return fmt.Sprintln(client, 0, either(op.isRead(), "linearizable", "-"), op.kind, strings.Join(op.keys, ","),
		either(len(values) > 0, strings.Join(values, ","), "-"), either(op.expect != "", op.expect, "-"),
		int64(called), either(answered || op.isRead(), fmt.Sprint(int64(returned)), "-"),
		either(answered, op.outcome, either(op.isRead(), "none", "unknown")), op.revision)
}

type history struct {
	sync.Mutex
	file                   *bufio.Writer
	changes                []change
	clients                int
	reads, writes, unknown int
}

// newClient numbers a process. One that gave a write up has it under way for ever, and goes on as another one.
func (h *history) newClient() int {
	h.Lock()
	defer h.Unlock()
	h.clients++
	return h.clients
}

func (h *history) add(op operation, line string) {
	h.Lock()
	defer h.Unlock()
	if _, err := h.file.WriteString(line); err != nil {
		log.Fatal(err)
	}
	h.changes = append(h.changes, op.changes()...)
	switch {
	case op.outcome != "" && op.isRead():
		h.reads++
	case op.outcome != "":
		h.writes++
	case !op.isRead():
		h.unknown++
	}
}

func (c *client) run(until context.Context, h *history) {
	kinds := []func(context.Context) operation{c.get, c.get, c.get, c.list, c.put, c.put, c.batch, c.remove, c.cas, c.cas}
	for number := h.newClient(); until.Err() == nil; time.Sleep(time.Second / time.Duration(*rate)) {
		ctx, cancel := context.WithTimeout(context.Background(), time.Duration(*timeoutMs)*time.Millisecond)
		called := time.Since(begun)
		op := kinds[c.chance.Intn(len(kinds))](ctx)
		h.add(op, op.line(number, called, time.Since(begun)))
		cancel()
		if op.outcome == "" {
			number = h.newClient()
			time.Sleep(200 * time.Millisecond) // many writes of unknown outcome cannot be judged
			continue
		}
		for i, value := range op.values {
			c.seen[op.keys[i]] = value
		}
	}
}

func main() {
	flag.Parse()
	file, err := os.Create(*out)
	if err != nil {
		log.Fatal(err)
	}
	h := history{file: bufio.NewWriter(file)}
	until, cancel := context.WithTimeout(context.Background(), time.Duration(*seconds)*time.Second)
	defer cancel()
	until, stop := signal.NotifyContext(until, syscall.SIGTERM)
	defer stop()
	var done sync.WaitGroup
	var clients []*client
	for i := int64(0); i < clientCount; i++ {
		// It asks the endpoints in turn: what one has acknowledged, the next must know.
		etcd, err := clientv3.New(clientv3.Config{Endpoints: strings.Split(*endpoints, ",")})
		if err != nil {
			log.Fatal(err)
		}
		c := &client{kv: etcd, chance: rand.New(rand.NewSource(*seed*clientCount + i)), watch: newWatcher(etcd), seen: map[string]uint64{}}
		clients = append(clients, c)
		done.Add(1)
		go func() {
			defer done.Done()
			c.run(until, &h)
		}()
	}
	done.Wait()
	if err := h.file.Flush(); err != nil {
		log.Fatal(err)
	}
	missed := 0
	for _, c := range clients {
		missed += c.watch.finish(c.kv, h.changes)
	}
	fmt.Printf("reads=%d writes=%d unknown=%d missed=%d\n", h.reads, h.writes, h.unknown, missed)
}
