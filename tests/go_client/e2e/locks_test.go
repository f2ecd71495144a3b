package e2e

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"

	"dongting"
)

func TestAnUncontendedLockTakesTwoRequests(t *testing.T) {
	_, home := begin(t)
	p := newProxy(t)
	client := connect(t, p.URL)
	options := dongting.LockOptions{TTL: 10 * patience}
	for i := 0; i < 5; i++ {
		check(t, must(client.Lock(ctx, home, options)).Unlock())
	}
	equal(t, len(p.requests("POST")), 1+5*2)

	p.loseNext("release")
	check(t, must(client.Lock(ctx, home, options)).Unlock())
	check(t, must(client.TryLock(ctx, home, options)).Unlock())
	equal(t, len(p.requests(`"open"`)), 2) // A late copy could have harmed the first session's next lock.
}

func TestGoroutinesExcludeEachOther(t *testing.T) {
	client, home := begin(t)
	var holders, lastToken atomic.Int64
	var results []<-chan error
	for i := 0; i < 30; i++ {
		results = append(results, background(func() error {
			lock := must(client.Lock(ctx, home.Child("lock"), dongting.LockOptions{}))
			if holders.Add(1) != 1 || lastToken.Swap(lock.Token()) >= lock.Token() {
				t.Error("two holders, or a token that has not grown")
			}
			must(client.Increment(ctx, home.Child("count"), 1))
			holders.Add(-1)
			return lock.Unlock()
		}))
	}
	for _, result := range results {
		check(t, receive(t, result))
	}
}

func TestALostLockCancelsItsHolder(t *testing.T) {
	direct, home := begin(t)
	p := newProxy(t)
	lock := must(connect(t, p.URL).Lock(ctx, home, brief))
	p.set(func(request string) fate {
		if strings.Contains(request, "renew") {
			return ignore
		}
		return pass
	})
	next := must(direct.Campaign(ctx, home, []byte("next")))
	equal(t, lock.Held(), false)
	receive(t, lock.Context().Done())
	expect(t, errorOf(direct.Commit(ctx, dongting.Txn{If: []dongting.Cond{lock.Guard()}})), dongting.ErrConditionFailed)
	expect(t, lock.Unlock(), dongting.ErrLockLost)
	value, token, err := direct.Leader(ctx, home)
	equal(t, []any{string(value), token, err}, []any{"next", next.Token(), nil})
}

func TestACancelledOrClosedContenderHoldsNothing(t *testing.T) {
	direct, home := begin(t)
	long := dongting.LockOptions{TTL: 10 * patience}
	p := newProxy(t)
	waiting, giveUp := context.WithCancel(ctx)
	p.set(func(request string) fate {
		if !strings.Contains(request, "acquire") {
			return pass
		}
		if _, _, err := direct.Leader(ctx, home); err == nil {
			giveUp()
		}
		return loseReply
	})
	expect(t, errorOf(connect(t, p.URL).Lock(waiting, home, long)), context.Canceled)

	soon, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	closing := connect(t, nodeURL)
	lock := must(closing.Lock(soon, home, long))
	closing.Close()
	equal(t, lock.Held(), false)
	check(t, errorOf(direct.TryLock(ctx, home, long)))
}
