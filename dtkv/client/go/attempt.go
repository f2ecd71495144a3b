package dongting

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptrace"
	"sync/atomic"
	"time"
)

// A slow request is not enough to give up on a node, because the link or the disk may be slow.
// The client asks the node a trivial question on another connection, and gives up only if it
// hears nothing from the node at all, or if this one connection stays silent for much longer.
const (
	checkPeriod  = 500 * time.Millisecond
	probeAfter   = time.Second
	nodeLimit    = 2500 * time.Millisecond // the silence of a node
	silenceLimit = 12 * time.Second        // the silence of one connection, beyond the request's wait
	slowestLink  = 50_000                  // bytes per second; an upload shows no progress once the kernel has it
)

const presizedMax = 16 << 20 // A longer body gets its memory only as it arrives.

var (
	errSilent = errors.New("the node does not answer")
	startup   = time.Now()
)

// A moment is a time of the monotonic clock that goroutines share.
type moment struct{ sinceStartup atomic.Int64 }

func (m *moment) set(t time.Time) { m.sinceStartup.Store(int64(t.Sub(startup))) }

func (m *moment) age() time.Duration {
	return time.Since(startup) - time.Duration(m.sinceStartup.Load())
}

type endpoint struct {
	url       string
	number    int32
	heard     moment
	silenced  moment // when it was last found silent
	probing   atomic.Bool
	uploading atomic.Int64 // the bytes of unanswered requests, behind which a probe may have to wait
}

// isSilent says whether the node was found silent a short time ago, and has said nothing since.
func (e *endpoint) isSilent() bool {
	return e.silenced.sinceStartup.Load() > e.heard.sinceStartup.Load() && e.silenced.age() < silenceLimit
}

// An exchange is one attempt in progress. It reads the response's body, and notes the progress.
type exchange struct {
	endpoint  *endpoint
	body      io.Reader
	heard     moment
	wait      time.Duration // as in the request
	rounds    int           // how often all endpoints have failed
	halfTime  time.Duration // of the call; an upload must leave time for another node
	connected atomic.Bool
	abandoned atomic.Bool
}

func (x *exchange) Read(buffer []byte) (int, error) {
	n, err := x.body.Read(buffer)
	if n > 0 {
		x.progress()
	}
	return n, err
}

func (x *exchange) progress() {
	now := time.Now()
	x.heard.set(now)
	x.endpoint.heard.set(now)
}

// attempt sends a request once. sent is false if it cannot have reached the node.
func (c *Client) attempt(ctx context.Context, e *endpoint, r *request, body []byte) (reply *response, sent bool, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	x := &exchange{endpoint: e, wait: r.wait + r.work, rounds: r.attempts / len(c.endpoints), halfTime: c.config.Timeout / 2}
	if deadline, ok := ctx.Deadline(); ok {
		x.halfTime = time.Until(deadline) / 2
	}
	x.heard.set(time.Now())
	e.uploading.Add(int64(len(body)))
	defer e.uploading.Add(-int64(len(body)))

	watchdog := time.AfterFunc(checkPeriod, func() {
		for c.isAlive(x) {
			if !sleep(ctx, checkPeriod) {
				return
			}
		}
		x.abandoned.Store(true)
		cancel()
	})
	defer watchdog.Stop()

	trace := &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { x.connected.Store(true) }}
	reply, err = c.roundTrip(httptrace.WithClientTrace(ctx, trace), x, r, body)
	if err != nil && x.abandoned.Load() {
		err = errSilent
		e.silenced.set(time.Now())
	} else if err != nil && ctx.Err() != nil && e.heard.age() >= probeAfter && !c.closed.Load() {
		go c.probe(e, nodeLimit) // Otherwise calls with short deadlines would stay with a paused node.
	}
	return reply, x.connected.Load(), err
}

func (c *Client) roundTrip(ctx context.Context, x *exchange, r *request, body []byte) (*response, error) {
	out, err := http.NewRequestWithContext(ctx, r.method, x.endpoint.url+r.target(), bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	if _, isRaw := r.body.([]byte); !isRaw && r.body != nil {
		out.Header.Set("Content-Type", "application/json")
	}
	if r.token = c.token.Load().(string); r.token != "" {
		out.Header.Set("Authorization", "Bearer "+r.token)
	}
	in, err := c.transport.RoundTrip(out)
	if err != nil {
		return nil, err
	}
	defer in.Body.Close()
	x.body = in.Body
	x.progress()
	reply := &response{status: in.StatusCode, header: in.Header}
	if r.stream != nil && in.StatusCode == http.StatusOK {
		return reply, r.stream(x)
	}
	var whole bytes.Buffer
	if in.ContentLength > 0 && in.ContentLength <= presizedMax {
		whole.Grow(int(in.ContentLength) + bytes.MinRead)
	}
	_, err = whole.ReadFrom(x)
	reply.body = whole.Bytes()
	return reply, err
}

// isAlive says whether an exchange is worth waiting for. Its patience grows with each round over the endpoints.
func (c *Client) isAlive(x *exchange) bool {
	e := x.endpoint
	upload := time.Duration(e.uploading.Load()) * (time.Second / slowestLink)
	allowance := shorter(upload, x.halfTime) + time.Duration(x.rounds)*checkPeriod
	silence := x.heard.age()
	nodeSilence := shorter(e.heard.age(), silence)
	if c.closed.Load() || silence > x.wait+silenceLimit+allowance || nodeSilence > nodeLimit+allowance {
		return false
	}
	if nodeSilence >= probeAfter {
		go c.probe(e, nodeLimit+allowance)
	}
	return true
}

// probe makes a node say something. If it does not do so soon, new requests go to the next endpoint.
func (c *Client) probe(e *endpoint, limit time.Duration) {
	if !e.probing.CompareAndSwap(false, true) {
		return
	}
	defer e.probing.Store(false)
	verdict := time.AfterFunc(nodeLimit-probeAfter, func() {
		if e.heard.age() >= nodeLimit {
			e.silenced.set(time.Now())
			c.leave(e.number)
		}
	})
	defer verdict.Stop()
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	_, _ = c.roundTrip(ctx, &exchange{endpoint: e}, &request{method: "GET", route: "self"}, nil)
}
