package e2e

import (
	"fmt"
	"testing"
	"time"

	"dongting"
)

func TestZeroValuesWidenNothing(t *testing.T) {
	client, home := begin(t)
	ann := home.Child("ann")
	check(t, client.Put(ctx, ann, []byte("1")))
	commit := func(txn dongting.Txn) error { return errorOf(client.Commit(ctx, txn)) }
	for _, path := range []dongting.Path{home.Child(""), home.Child(), home.Child("").Child("ann"), {}, dongting.NewPath()} {
		expect(t, client.DeleteTree(ctx, path), dongting.ErrInvalid)
		expect(t, client.ReplaceDocument(ctx, path, map[string]int{"a": 1}), dongting.ErrInvalid)
		expect(t, client.Move(ctx, ann, path), dongting.ErrInvalid)
		expect(t, commit(then(dongting.OpDeleteTree(path))), dongting.ErrInvalid)
		expect(t, errorOf(client.List(ctx, path)), dongting.ErrInvalid)
		expect(t, errorOf(client.Mirror(ctx, path)), dongting.ErrInvalid)
	}
	expect(t, client.DeleteTree(ctx, dongting.Root), dongting.ErrInvalid)
	for _, cond := range []dongting.Cond{{}, dongting.IfIndex(ann, 0), dongting.IfLocked(ann, 0)} {
		expect(t, commit(dongting.Txn{If: []dongting.Cond{cond}, Then: []dongting.Op{dongting.OpDelete(ann)}}), dongting.ErrInvalid)
	}
	expect(t, errorOf(client.AtIndex(0).Get(ctx, ann)), dongting.ErrInvalid)
	expect(t, errorOf(client.At(time.Time{}).List(ctx, dongting.Root)), dongting.ErrInvalid)
	expect(t, errorOf(client.CancelTimer(ctx, home, "")), dongting.ErrInvalid)
	for _, document := range []any{nil, map[string]int(nil), map[string]int{}} {
		equal(t, client.ReplaceDocument(ctx, home, document) != nil, true)
	}
	equal(t, client.PutTTL(ctx, home.Child("brief"), nil, 0) != nil, true)
	equal(t, len(must(client.List(ctx, home))), 1)
	equal(t, len(must(client.List(ctx, dongting.Root))) > 0, true)
}

func TestEachNameIsOneKey(t *testing.T) {
	client, home := begin(t)
	names := []string{"10.0.0.5", "20%", "%2E", "%-", "%types", "a/b", "a b+c", "..", ".-x", "~2E", "?#&=", "é\xff"}
	for _, name := range names {
		check(t, client.Put(ctx, home.Child(name), []byte(name)))
		equal(t, string(must(client.Commit(ctx, then(dongting.OpGet(home.Child(name))))).Results[0].Item.Value), name)
	}
	items := must(client.ListTree(ctx, home))
	equal(t, len(items), len(names))
	for _, item := range items {
		equal(t, item.Path, home.Child(string(item.Value)))
		equal(t, item.Path.Names(), []string{t.Name(), string(item.Value)})
	}
}

func TestPagesAndThePast(t *testing.T) {
	client, home := begin(t)
	var puts []dongting.Op
	for i := 0; i < 2500; i++ {
		puts = append(puts, dongting.OpPut(home.Child(fmt.Sprint("a.b c+%é", i)), []byte("old")))
	}
	past := client.AtIndex(must(client.Commit(ctx, then(puts...))).Index)
	equal(t, len(must(client.List(ctx, home))), len(puts))
	check(t, client.DeleteTree(ctx, home))
	items := must(past.ListTree(ctx, home))
	equal(t, len(items), len(puts))
	equal(t, string(must(past.Get(ctx, items[0].Path))), "old")
	equal(t, string(must(past.GetItem(ctx, items[0].Path)).Value), "old")
}

func TestATemporaryKeyExpires(t *testing.T) {
	client, home := begin(t)
	watcher := must(client.Watch(ctx, home, dongting.WatchOptions{}))
	defer watcher.Close()
	check(t, client.PutTTL(ctx, home, []byte("up"), 200*time.Millisecond))
	equal(t, receive(t, watcher.Events()).Changes[0].Kind, "temporary")
	equal(t, receive(t, watcher.Events()).Changes[0].Removed, true)
	expect(t, client.Renew(ctx, home), dongting.ErrNotFound)
}

func TestAMirrorResumes(t *testing.T) {
	client, home := begin(t)
	check(t, client.Put(ctx, home.Child("gone", "key"), nil))
	p := newProxy(t)
	follower := connect(t, p.URL)
	mirror := must(follower.Mirror(ctx, home))
	equal(t, len(mirror.Items()), 3)

	p.always(refuse)
	p.CloseClientConnections()
	check(t, client.DeleteTree(ctx, home.Child("gone")))
	check(t, client.Put(ctx, home.Child("new"), []byte("1")))
	p.always(pass)
	for changed := mirror.Changed(); len(mirror.Items()) != 2; changed = mirror.Changed() {
		receive(t, changed)
	}
	equal(t, mirror.Items()[1], must(client.GetItem(ctx, home.Child("new"))))
	equal(t, len(p.requests("initial")), 1)

	changed := mirror.Changed()
	follower.Close()
	receive(t, changed)
	expect(t, mirror.Err(), dongting.ErrClosed)
}
