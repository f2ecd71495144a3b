package dongting

import (
	"context"
	"sync"
	"time"
)

const (
	maxIdleSessions = 128 // for each time to live
	closeTimeout    = 5 * time.Second
)

// A session is one contender for a lock.
type session struct {
	client  *Client
	id      string
	ttl     time.Duration
	renewed moment // when the last successful renewal was sent
	// tainted means that a copy of a request may still arrive, so the session must not serve another lock.
	tainted bool
	release context.CancelFunc // cancels the holder; guarded by the pool
}

type sessionPool struct {
	sync.Mutex
	open    map[*session]bool
	idle    map[time.Duration][]*session
	closing bool
}

// shutDown returns the open sessions. From now on, no session can hold a lock.
func (p *sessionPool) shutDown() []*session {
	p.Lock()
	defer p.Unlock()
	p.closing = true
	var all []*session
	for s := range p.open {
		all = append(all, s)
	}
	return all
}

// register notes an open session and how to cancel its holder, or returns ErrClosed.
func (p *sessionPool) register(s *session, release context.CancelFunc) error {
	p.Lock()
	defer p.Unlock()
	if p.closing {
		return ErrClosed
	}
	p.open[s], s.release = true, release
	return nil
}

// takeIdle returns a session that has most of its time left, or nil. Older ones are left to expire.
func (p *sessionPool) takeIdle(ttl time.Duration) *session {
	p.Lock()
	defer p.Unlock()
	for len(p.idle[ttl]) > 0 {
		last := len(p.idle[ttl]) - 1
		s := p.idle[ttl][last]
		p.idle[ttl] = p.idle[ttl][:last]
		if s.untilRenewal() > 0 {
			return s
		}
		delete(p.open, s)
	}
	delete(p.idle, ttl)
	return nil
}

func (c *Client) takeSession(ctx context.Context, ttl time.Duration) (*session, error) {
	if s := c.sessions.takeIdle(ttl); s != nil {
		return s, nil
	}
	s := &session{client: c, ttl: ttl}
	s.renewed.set(time.Now())
	var opened struct{ Session string }
	r := &request{method: "POST", route: "sessions", body: object{"do": "open", "ttl_ms": milliseconds(ttl)}}
	if err := c.call(ctx, r, &opened); err != nil {
		return nil, err
	}
	s.id = opened.Session
	return s, c.sessions.register(s, nil)
}

func (s *session) left() time.Duration { return s.ttl - s.renewed.age() }

func (s *session) untilRenewal() time.Duration { return s.ttl/3 - s.renewed.age() }

// call sends a request about a lock.
func (s *session) call(ctx context.Context, lock Path, body object, wait time.Duration, result any) error {
	body["session"] = s.id
	r := newRequest("POST", "locks", lock, body)
	r.wait = wait
	err := s.client.call(ctx, r, result)
	_, isRefusal := err.(*Error)
	s.tainted = s.tainted || r.attempts > 1 || (err != nil && !isRefusal)
	return err
}

// renewIfDue keeps the session of a waiter.
func (s *session) renewIfDue(ctx context.Context) error {
	for due := s.untilRenewal() <= 0; due; due = s.left() < s.ttl/3 { // again if the renewal was slow
		sent := time.Now()
		r := &request{method: "POST", route: "sessions/" + s.id, body: object{"do": "renew"}}
		if err := s.client.call(ctx, r, nil); err != nil {
			return err
		}
		s.renewed.set(sent)
	}
	return nil
}

// recycle keeps a session that neither holds nor awaits a lock for the next contender, if that is safe.
func (s *session) recycle() {
	pool := &s.client.sessions
	pool.Lock()
	defer pool.Unlock()
	s.release = nil
	if s.tainted || len(pool.idle[s.ttl]) >= maxIdleSessions {
		go s.close()
	} else if pool.open[s] {
		pool.idle[s.ttl] = append(pool.idle[s.ttl], s)
	}
}

// close ends the session, and thereby releases its lock or its place in the queue.
func (s *session) close() {
	pool := &s.client.sessions
	pool.Lock()
	if s.release != nil {
		s.release()
	}
	s.renewed.set(time.Now().Add(-s.ttl))
	pool.Unlock()

	ctx, cancel := context.WithTimeout(context.Background(), shorter(closeTimeout, s.client.config.Timeout))
	defer cancel()
	_ = s.client.call(ctx, &request{method: "DELETE", route: "sessions/" + s.id}, nil) // Otherwise it expires.

	pool.Lock()
	defer pool.Unlock()
	delete(pool.open, s)
}
