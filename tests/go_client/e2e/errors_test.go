package e2e

import (
	"context"
	"encoding/json"
	"strings"
	"testing"
	"time"

	"dongting"
)

func TestErrorsExplainThemselvesInGoTerms(t *testing.T) {
	client, home := begin(t)
	key, temporary, missing, document := home.Child("key"), home.Child("ttl"), home.Child("missing"), home.Child("doc")
	check(t, client.Put(ctx, key, nil))
	check(t, client.PutTTL(ctx, temporary, nil, time.Minute))
	check(t, client.PutDocument(ctx, document, json.RawMessage(`{"k": {"a": 1}}`)))
	_, _, noLeader := client.Leader(ctx, home.Child("leader"))
	closed := connect(t, nodeURL)
	closed.Close()
	for wanted, err := range map[string]error{
		"missing: not found":             errorOf(client.Get(ctx, missing)),
		".missing: not found":            errorOf(client.Commit(ctx, then(dongting.OpGet(key), dongting.OpDelete(missing)))),
		"leader: not found":              noLeader,
		"use List":                       errorOf(client.Get(ctx, home)),
		"use Get":                        errorOf(client.List(ctx, key)),
		"is nil":                         client.ReplaceDocument(ctx, document, nil),
		"use DeleteTree":                 client.ReplaceDocument(ctx, document, struct{}{}),
		"document; only ReplaceDocument": client.PutDocument(ctx, document, map[string]any{"k": nil}),
		"ttl: the key has a time to":     client.Put(ctx, temporary, nil),
		"key: the key is permanent":      client.PutTTL(ctx, key, nil, time.Minute),
		"the client is closed":           closed.Put(ctx, key, nil),
	} {
		if err == nil || !strings.Contains(err.Error(), wanted) {
			t.Errorf("expected an error with %q, found %v", wanted, err)
		}
	}
}

func TestADocumentIsStoredExactlyOrRefused(t *testing.T) {
	client, home := begin(t)
	for _, broken := range []any{[]string{"caf\xe9"}, []string{"\\\xff"}, map[string]int{"\xff": 1}, json.RawMessage("[\"\xff\"]")} {
		expect(t, client.PutDocument(ctx, home, broken), dongting.ErrInvalid)
	}
	var found []string
	valid := []string{"\ufffd", `\ufffd`}
	check(t, client.PutDocument(ctx, home, valid))
	check(t, client.GetDocument(ctx, home, &found))
	equal(t, found, valid)

	check(t, client.Put(ctx, home.Child("0"), []byte("caf\xe9")))
	if client.GetDocument(ctx, home, &found) == nil {
		t.Fatalf("a value that is not UTF-8 was read as %q", found)
	}
}

func TestEscapesDoNotMakeAValueTooLong(t *testing.T) {
	client, home := begin(t)
	key, topic, zeros := home.Child("key"), home.Child("topic"), make([]byte, 700_000)
	check(t, client.PutTopic(ctx, topic, dongting.TopicSettings{}))
	check(t, errorOf(client.Publish(ctx, topic, dongting.Message{Value: zeros})))
	check(t, errorOf(client.Commit(ctx, then(dongting.OpPut(key, zeros)))))
	equal(t, string(must(client.Get(ctx, key))) == string(zeros), true)
}

func TestAReadOfThePastKeepsTheTimeout(t *testing.T) {
	_, home := begin(t)
	p := newProxy(t)
	p.always(refuse)
	client := must(dongting.New(dongting.Config{Endpoints: []string{p.URL}, Timeout: 100 * time.Millisecond}))
	defer client.Close()
	expect(t, receive(t, background(func() error { return errorOf(client.AtIndex(1).Get(ctx, home)) })), context.DeadlineExceeded)
}
