package main

import (
	"context"

	"dongting"
)

func (u *user) lock(c call) *dongting.Lock {
	lock, _ := u.locks.Load(c.path())
	return lock.(*dongting.Lock)
}

var lockActions = map[string]action{
	"lock": func(ctx context.Context, u *user, c call) (object, error) {
		options, acquire := dongting.LockOptions{TTL: u.sessionTTL}, u.TryLock
		if c.has("lease_ms") {
			options.TTL = c.duration("lease_ms")
		}
		if wait := c.duration("wait_ms"); wait > 0 {
			var cancel context.CancelFunc
			ctx, cancel = context.WithTimeout(ctx, wait)
			defer cancel()
			acquire = u.Lock
		}
		lock, err := acquire(ctx, c.path(), options)
		if err != nil {
			return nil, err
		}
		u.locks.Store(c.path(), lock)
		return object{"token": digits(lock.Token())}, nil
	},
	"held": func(_ context.Context, u *user, c call) (object, error) {
		return object{"held": u.lock(c).Held()}, nil
	},
	"lost": func(_ context.Context, u *user, c call) (object, error) {
		<-u.lock(c).Context().Done()
		return nil, nil
	},
	"unlock": func(_ context.Context, u *user, c call) (object, error) {
		return nil, u.lock(c).Unlock()
	},
}
