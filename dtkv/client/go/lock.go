package dongting

import (
	"context"
	"errors"
	"sync"
	"time"
)

const maxWait = 20 * time.Second // of one request; below the timeouts of usual proxies

// LockOptions has the settings of one contender.
type LockOptions struct {
	// TTL is how long the lock outlasts a holder that has crashed or is cut off.
	// It is at least a second. The default is 15 seconds.
	TTL time.Duration
	// Value is what Leader returns while this contender holds the lock.
	Value []byte
}

// A Lock is a held lock. It is renewed in the background until you unlock it.
type Lock struct {
	path    Path
	token   int64
	session *session
	ctx     context.Context
	cancel  context.CancelFunc
	stopped chan struct{} // closed when the renewals have ended

	unlock    sync.Once
	unlockErr error
}

// Lock waits until it has the lock or ctx ends, also through an outage. Contenders get it in the order
// of their arrival. Goroutines of one client exclude each other too. ctx only limits the wait.
func (c *Client) Lock(ctx context.Context, path Path, options LockOptions) (*Lock, error) {
	for {
		lock, err := c.contend(ctx, path, options, true)
		timedOut := errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil
		if !timedOut && !errors.Is(err, errSessionEnded) {
			return lock, err
		}
		c.logf("contending for the lock %s again: %v", path, err)
	}
}

// TryLock is like Lock, but returns ErrLocked instead of waiting.
func (c *Client) TryLock(ctx context.Context, path Path, options LockOptions) (*Lock, error) {
	ctx, cancel := c.bounded(ctx, 0)
	defer cancel()
	for {
		if lock, err := c.contend(ctx, path, options, false); !errors.Is(err, errSessionEnded) {
			return lock, err
		}
	}
}

// Campaign waits until this candidate leads an election. An election is a lock whose holder
// shows a value, such as its address. Unlock resigns.
func (c *Client) Campaign(ctx context.Context, election Path, value []byte) (*Lock, error) {
	return c.Lock(ctx, election, LockOptions{Value: value})
}

// Leader returns the value and fencing token of a lock's holder, or ErrNotFound if it has none.
func (c *Client) Leader(ctx context.Context, election Path) (value []byte, token int64, err error) {
	var page struct {
		Items []struct {
			Path       Path
			Contenders []struct {
				Holds bool
				Token number
				Value shown
			}
		}
	}
	if err := c.call(ctx, newRequest("GET", "locks", election, nil), &page); err != nil {
		return nil, 0, err
	}
	for _, lock := range page.Items {
		for _, contender := range lock.Contenders {
			if lock.Path == election && contender.Holds {
				return contender.Value.bytes(), int64(contender.Token), nil
			}
		}
	}
	return nil, 0, &Error{Code: ErrNotFound, Path: election, Text: "not found", Detail: "the lock has no holder"}
}

func (c *Client) contend(ctx context.Context, path Path, options LockOptions, queue bool) (*Lock, error) {
	if err := path.check(); err != nil {
		return nil, err
	}
	s, err := c.takeSession(ctx, orDefault(options.TTL, 15*time.Second))
	if err != nil {
		return nil, err
	}
	token, err := s.acquire(ctx, path, options.Value, queue)
	if errors.Is(err, ErrLocked) {
		s.recycle()
		return nil, err
	} else if err != nil {
		go s.close()
		return nil, err
	}
	l := &Lock{path: path, token: token, session: s, stopped: make(chan struct{})}
	l.ctx, l.cancel = context.WithCancel(context.Background())
	if err := c.sessions.register(s, l.cancel); err != nil {
		return nil, err
	}
	go l.keep()
	return l, nil
}

func (s *session) acquire(ctx context.Context, path Path, value []byte, queue bool) (int64, error) {
	for {
		body := object{"do": "acquire", "value": blob(value)}
		var wait time.Duration
		if queue {
			wait = shorter(s.ttl/4, maxWait)
			body["wait_ms"] = milliseconds(wait)
		}
		var granted struct{ Token number }
		err := s.call(ctx, path, body, wait, &granted)
		if err != nil && !(queue && errors.Is(err, ErrLocked)) {
			return 0, err
		}
		if err := s.renewIfDue(ctx); err != nil {
			return 0, err
		}
		if err == nil {
			return int64(granted.Token), nil
		}
	}
}

// keep renews the lock, and cancels its context when the last renewal runs out or a node refuses the next.
func (l *Lock) keep() {
	defer close(l.stopped)
	defer l.cancel()
	s := l.session
	for sleep(l.ctx, s.untilRenewal()) {
		sent := time.Now()
		ctx, cancel := context.WithTimeout(l.ctx, s.left())
		err := s.call(ctx, l.path, object{"do": "renew", "token": l.token}, 0, nil)
		cancel()
		if err != nil || !l.Held() {
			return
		}
		s.renewed.set(sent)
	}
}

// Token returns the fencing token, which is higher than that of every earlier holder.
func (l *Lock) Token() int64 { return l.token }

// Context returns a context that is cancelled when the lock is lost or unlocked.
func (l *Lock) Context() context.Context { return l.ctx }

// Held says whether the lock is still held, by this machine's clock.
func (l *Lock) Held() bool {
	if l.session.left() <= 0 { // After a pause of the process, the timers may not have fired yet.
		l.cancel()
	}
	return l.ctx.Err() == nil
}

// Guard returns the condition that makes a transaction fail if the lock has been lost.
// Like any false condition, it gives ErrConditionFailed, not ErrLockLost.
func (l *Lock) Guard() Cond { return IfLocked(l.path, l.token) }

// Unlock cancels the lock's context and releases the lock. It returns ErrLockLost if the lock was
// lost before. After another error, the lock expires by itself. Further calls return the same result.
func (l *Lock) Unlock() error {
	l.unlock.Do(func() { l.unlockErr = l.release() })
	return l.unlockErr
}

func (l *Lock) release() error {
	s, held := l.session, l.Held()
	l.cancel()
	<-l.stopped
	if !held {
		go s.close()
		return ErrLockLost
	}
	ctx, cancel := context.WithTimeout(context.Background(), shorter(s.left(), s.client.config.Timeout))
	defer cancel()
	err := s.call(ctx, l.path, object{"do": "release", "token": l.token}, 0, nil)
	if s.tainted && errors.Is(err, ErrLockLost) { // An earlier copy has released it.
		err = nil
	}
	s.tainted = s.tainted || err != nil
	s.recycle()
	return err
}
