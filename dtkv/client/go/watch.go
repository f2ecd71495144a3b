package dongting

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"
)

// WatchOptions says where a watch starts. By default, it reports the changes from now on.
type WatchOptions struct {
	Initial bool   // Start with the current state.
	After   string // Resume after the event with this Cursor. This overrides Initial.
}

// An Event has everything that one write changed, or the whole state.
type Event struct {
	Changes []Change
	// Reset means that Changes has the whole state, so discard what you have cached.
	Reset bool
	// Missed comes with Reset if the cluster no longer has the changes since the previous event.
	Missed bool
	Index  int64
	Cursor string
}

// A Change is a new or changed item. If it is Removed, only its Path is set.
type Change struct {
	Item
	Removed bool
}

// A Watcher reports the changes at and below a path, in order. It resumes by itself after a failure.
type Watcher struct {
	events  chan Event
	cancel  context.CancelFunc
	err     error
	started chan struct{}
	cursor  string
	served  bool // The current connection has delivered something.
}

// Watch returns once the watch is established. It lasts until ctx ends or you close it.
func (c *Client) Watch(ctx context.Context, path Path, options WatchOptions) (*Watcher, error) {
	ctx, cancel := context.WithCancel(ctx)
	w := &Watcher{events: make(chan Event, 16), cancel: cancel, started: make(chan struct{}), cursor: options.After}
	ended := make(chan struct{})
	go func() {
		defer cancel()
		w.err = w.run(ctx, c, path, options.Initial)
		close(w.events)
		close(ended)
	}()
	select {
	case <-w.started:
		return w, nil
	case <-ended:
		return nil, w.err
	}
}

// Events returns the channel of events. It is closed when the watch ends.
func (w *Watcher) Events() <-chan Event { return w.events }

// Err says why the watch has ended. Call it only after the channel has been closed.
func (w *Watcher) Err() error { return w.err }

// Close ends the watch with context.Canceled.
func (w *Watcher) Close() { w.cancel() }

func (w *Watcher) hasStarted() bool {
	select {
	case <-w.started:
		return true
	default:
		return false
	}
}

func (w *Watcher) run(ctx context.Context, c *Client, path Path, initial bool) error {
	failures, quietSince := 0, time.Now()
	for !c.closed.Load() {
		r := newRequest("GET", "watch", path, nil).directory()
		if r.err != nil {
			return r.err
		}
		if w.cursor != "" {
			r.with("after", w.cursor)
		} else if initial {
			r.with("initial", "true")
		}
		r.attempts, r.wait = failures, 10*time.Second // the period of the node's keep-alives
		r.stream = func(body io.Reader) error { return w.read(ctx, r, bufio.NewReader(body)) }
		at := c.current.Load()
		reply, _, err := c.attempt(ctx, c.endpoints[at], r, nil)
		if err == nil {
			err, _ = reply.refusal(r)
		}
		var refusal *Error
		if ctx.Err() != nil {
			return ctx.Err()
		} else if errors.As(err, &refusal) && !isTransient(refusal.Status) && !c.hasNewToken(r, refusal) {
			return err
		} else if isUntrusted(err) && !w.hasStarted() && failures >= len(c.endpoints)-1 {
			return err
		}
		if w.served {
			w.served, failures, quietSince = false, 0, time.Now()
		}
		if time.Since(quietSince) > c.config.Timeout {
			if !w.hasStarted() {
				return fmt.Errorf("dongting: %w; last failure: %v", context.DeadlineExceeded, err)
			}
			c.logf("the watch of %s is interrupted, and keeps trying: %v", path, err)
			quietSince = time.Now()
		}
		c.leave(at)
		failures++
		sleep(ctx, backoff(failures/len(c.endpoints)))
	}
	return ErrClosed
}

// read delivers the events of one connection. A state is delivered only when it is complete.
func (w *Watcher) read(ctx context.Context, r *request, stream *bufio.Reader) error {
	var event Event
	for {
		kind, id, data, err := readEvent(stream)
		if err != nil {
			return err
		}
		if kind == "away" || kind == "ended" {
			refusal, _ := (&response{body: data}).refusal(r)
			if kind == "away" { // Another node may be able to serve the watch.
				refusal.Status = http.StatusServiceUnavailable
			}
			return refusal
		}
		var parsed struct {
			Index   number
			Changes []wireItem
		}
		if err := json.Unmarshal(data, &parsed); err != nil {
			return err
		}
		for _, change := range parsed.Changes {
			event.Changes = append(event.Changes, Change{change.item(), change.Removed})
		}
		switch {
		case kind == "missed":
			event.Missed = true
		case kind == "begin":
			event.Reset, event.Changes = true, nil
		case kind == "ready" && parsed.Index != 0 && !event.Missed && !event.Reset:
			w.advance(id)
		case kind == "end", kind == "change" && !event.Reset:
			event.Index, event.Cursor = int64(parsed.Index), orDefault(id, w.cursor)
			w.advance(id)
			select {
			case w.events <- event:
			case <-ctx.Done():
				return ctx.Err()
			}
			event = Event{}
		}
	}
}

func (w *Watcher) advance(cursor string) {
	w.cursor, w.served = orDefault(cursor, w.cursor), true
	if !w.hasStarted() {
		close(w.started)
	}
}

// readEvent returns the next server-sent event that has data.
func readEvent(stream *bufio.Reader) (kind, id string, data []byte, err error) {
	for {
		line, err := stream.ReadBytes('\n')
		if err != nil {
			return "", "", nil, err
		}
		field, value, _ := bytes.Cut(bytes.TrimRight(line, "\r\n"), []byte(": "))
		switch string(field) {
		case "event":
			kind = string(value)
		case "id":
			id = string(value)
		case "data":
			data = append(data, value...)
		case "":
			if data != nil {
				return kind, id, data, nil
			}
		}
	}
}
