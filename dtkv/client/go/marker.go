package dongting

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"time"
)

const markerTTL = time.Hour

// A marker is a key in which the node records the number and outcome of a write.
// It serves one write at a time.
type marker struct {
	path     Path
	sequence int64
	tainted  bool // A copy of a request may still arrive, so the marker must stay until it expires.
}

func (m *marker) parameters() string {
	return fmt.Sprintf("once=%s&once_ttl_ms=%d&sequence=%d", m.path.inURL(), markerTTL.Milliseconds(), m.sequence)
}

// A markerPool grows to one marker for each concurrent write. It is a stack, so a program that writes
// from one goroutine keeps its marker, and a write that it has given up cannot overtake its next one.
type markerPool struct {
	sync.Mutex
	place Path
	idle  []*marker
}

func (c *Client) takeMarker(ctx context.Context) (*marker, error) {
	pool := &c.markers
	pool.Lock()
	if last := len(pool.idle) - 1; last >= 0 {
		defer pool.Unlock()
		m := pool.idle[last]
		pool.idle = pool.idle[:last]
		return m, nil
	}
	place := pool.place
	pool.Unlock()

	if !place.valid {
		var self struct{ Principal string }
		if err := c.call(ctx, &request{method: "GET", route: "self"}, &self); err != nil {
			return nil, err
		}
		place = NewPath("once")
		if self.Principal != "" {
			place = place.Child(self.Principal)
		}
		pool.Lock()
		pool.place = place
		pool.Unlock()
	}
	var id [12]byte
	if _, err := rand.Read(id[:]); err != nil {
		return nil, err
	}
	return &marker{path: place.Child(hex.EncodeToString(id[:]))}, nil
}

// write is call for a request that must take effect at most once.
func (c *Client) write(ctx context.Context, r *request, result any) (err error) {
	if r.err != nil {
		return r.err
	}
	ctx, cancel := c.bounded(ctx, r.wait)
	defer cancel()
	if deadline, _ := ctx.Deadline(); time.Until(deadline) > markerTTL/2 {
		ctx, cancel = context.WithTimeout(ctx, markerTTL/2) // A copy would run again once its marker has expired.
		defer cancel()
	}
	if r.marker, err = c.takeMarker(ctx); err != nil {
		return err
	}
	r.marker.sequence++
	err = c.call(ctx, r, result)

	pool := &c.markers
	pool.Lock()
	defer pool.Unlock()
	pool.idle = append(pool.idle, r.marker)
	var refusal *Error
	isRefusal := errors.As(err, &refusal)
	r.marker.tainted = r.marker.tainted || r.attempts > 1 || (err != nil && !isRefusal)
	if isRefusal && refusal.Status == http.StatusForbidden && strings.Contains(refusal.Detail, r.marker.path.Name()) {
		refusal.Hint = fmt.Sprintf("the client keeps its markers in %[1]s; run `dtctl access grant PRINCIPAL all %[1]s`, "+
			"or set Config.Markers to a directory that you may read and write", pool.place)
	}
	return err
}

// removeMarkers makes one brief attempt to remove the idle markers that protect nothing. The others expire.
func (c *Client) removeMarkers() {
	var removals []Op
	c.markers.Lock()
	for _, m := range c.markers.idle {
		if !m.tainted {
			removals = append(removals, OpDeleteIfExists(m.path))
		}
	}
	c.markers.idle = nil
	c.markers.Unlock()

	r := Txn{Then: removals}.request()
	if body, err := r.encode(); err == nil && len(removals) > 0 {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		_, _, _ = c.attempt(ctx, c.endpoints[c.current.Load()], r, body)
	}
}
