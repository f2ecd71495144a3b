package e2e

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"dongting"
)

func TestALostReplyIsRepeatedAtTheNextEndpoint(t *testing.T) {
	_, home := begin(t)
	first, second := newProxy(t), newProxy(t)
	first.loseNext("increment")
	equal(t, must(connect(t, first.URL, second.URL).Increment(ctx, home, 5)), 5)
	equal(t, len(second.requests("increment")), 1)
	equal(t, second.requests("increment"), first.requests("increment"))
}

func TestLostResultsAreNotInvented(t *testing.T) {
	direct, home := begin(t)
	p := newProxy(t)
	p.loseNext("increment")
	done, err := connect(t, p.URL).Commit(ctx, then(dongting.OpIncrement(home, 1), dongting.OpGet(home)))
	expect(t, err, dongting.ErrResultsLost)
	equal(t, done.Succeeded, true)
	equal(t, string(must(direct.Get(ctx, home))), "1")
}

func TestOnlyASentWriteHasAnUnknownOutcome(t *testing.T) {
	_, home := begin(t)
	p := newProxy(t)
	client := connect(t, p.URL)
	check(t, client.Put(ctx, home, nil))
	waiting, giveUp := context.WithCancel(ctx)
	p.set(func(string) fate {
		giveUp()
		return ignore
	})
	err := client.Put(waiting, home, nil)
	equal(t, errors.As(err, new(*dongting.UnknownOutcomeError)), true)
	expect(t, err, context.Canceled)

	p.Close()
	short, cancel := context.WithTimeout(ctx, 200*time.Millisecond)
	defer cancel()
	err = client.Put(short, home, nil)
	equal(t, errors.As(err, new(*dongting.UnknownOutcomeError)), false)
	expect(t, err, context.DeadlineExceeded)
}

func TestAPausedNodeIsLeft(t *testing.T) {
	direct, home := begin(t)
	check(t, direct.PutTopic(ctx, home, dongting.TopicSettings{}))
	paused, other := newProxy(t), newProxy(t)
	reader := must(connect(t, paused.URL, other.URL).Read(ctx, home, dongting.FromEnd))
	paused.always(ignore)
	must(direct.Publish(ctx, home, dongting.Message{}))
	beforeItsWaitEnds, cancel := context.WithTimeout(ctx, 15*time.Second)
	defer cancel()
	check(t, errorOf(reader.Next(beforeItsWaitEnds)))
}

func TestShortDeadlinesLeaveAPausedNodeToo(t *testing.T) {
	direct, home := begin(t)
	check(t, direct.Put(ctx, home, nil))
	paused := newProxy(t)
	paused.always(ignore)
	client := connect(t, paused.URL, nodeURL)
	for began, err := time.Now(), context.DeadlineExceeded; err != nil; {
		expect(t, err, context.DeadlineExceeded)
		equal(t, time.Since(began) < patience, true)
		short, cancel := context.WithTimeout(ctx, 300*time.Millisecond)
		err = errorOf(client.Get(short, home))
		cancel()
	}
}

func TestASlowWriteIsNotRepeatedAndDelaysNoOther(t *testing.T) {
	_, home := begin(t)
	p := newProxy(t)
	client := connect(t, p.URL)
	check(t, client.MkdirAll(ctx, home))
	probes := make(chan bool, 100)
	p.set(func(request string) fate {
		if strings.Contains(request, "/slow") {
			return ignore
		}
		if strings.Contains(request, "/self") {
			probes <- true
		}
		return pass
	})
	waiting, giveUp := context.WithCancel(ctx)
	defer giveUp()
	go client.Put(waiting, home.Child("slow"), nil)
	for i := 0; i < 3; i++ { // That takes longer than a silent node is given.
		receive(t, probes)
	}
	check(t, client.Put(ctx, home.Child("quick"), nil))
	equal(t, len(p.requests("/slow")), 1)
}

func TestCloseRemovesOnlyMarkersThatProtectNothing(t *testing.T) {
	direct, home := begin(t)
	for name, f := range map[string]fate{"answered": pass, "repeated": loseReply, "given up": ignore} {
		p, markers := newProxy(t), home.Child(name)
		client := must(dongting.New(dongting.Config{Endpoints: []string{p.URL}, Markers: markers}))
		waiting, giveUp := context.WithCancel(ctx)
		next := f
		p.set(func(string) (current fate) {
			if current, next = next, pass; current == ignore {
				giveUp()
			}
			return current
		})
		equal(t, client.Put(waiting, home.Child("key"), nil) != nil, f == ignore)
		giveUp()
		check(t, client.Put(ctx, home.Child("key"), nil))
		client.Close()
		equal(t, len(must(direct.List(ctx, markers))) == 0, f == pass)
	}
}

func TestAPausedNodeIsSkippedUntilItAnswers(t *testing.T) {
	_, home := begin(t)
	paused, other, failures := newProxy(t), newProxy(t), 0
	client := must(dongting.New(dongting.Config{Endpoints: []string{paused.URL, other.URL}, Markers: home.Child("once")}))
	defer client.Close()
	paused.always(ignore)
	other.set(func(string) fate {
		if failures++; failures <= 2 {
			return unavailable
		}
		return pass
	})
	check(t, client.Put(ctx, home.Child("key"), nil))
	equal(t, len(paused.requests("PUT")), 1)

	paused.always(pass)
	other.always(refuse)
	check(t, client.Put(ctx, home.Child("key"), nil))
}
