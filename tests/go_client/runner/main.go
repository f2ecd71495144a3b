// Runner carries out the shared cases with the Go client. See tests/clients/README.md.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"os"
	"sync"
	"time"

	"dongting"
)

// A user is one of the runner's clients, with what it has opened.
type user struct {
	*dongting.Client
	endpoint   string
	sessionTTL time.Duration
	locks      sync.Map // by path
	watches    sync.Map // by name
	reader     *reader
	worker     *worker
}

type action func(ctx context.Context, u *user, c call) (object, error)

var users sync.Map

func open(c call) error {
	config := dongting.Config{Timeout: c.duration("timeout_ms")}
	for _, endpoint := range list(c["endpoints"]) {
		config.Endpoints = append(config.Endpoints, endpoint.(string))
	}
	client, err := dongting.New(config)
	if err == nil {
		users.Store(c["client"], &user{Client: client, endpoint: config.Endpoints[0], sessionTTL: c.duration("session_ttl_ms")})
	}
	return err
}

func perform(c call) (object, error) {
	do := c.text("do")
	if do == "open" {
		return nil, open(c)
	}
	found, _ := users.Load(c["client"])
	u := found.(*user)
	if do == "close" {
		u.stopWork()
		u.Close()
		return nil, nil
	}
	ctx := context.Background()
	if c.has("timeout_ms") {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, c.duration("timeout_ms"))
		defer cancel()
	}
	for _, actions := range []map[string]action{keyActions, lockActions, watchActions, topicActions, queueActions} {
		if act, ok := actions[do]; ok {
			return act(ctx, u, c)
		}
	}
	return nil, fmt.Errorf("the runner has no call %q", do)
}

func codeOf(err error) string {
	var code dongting.Code
	switch {
	case errors.As(err, new(*dongting.UnknownOutcomeError)):
		return "OUTCOME_UNKNOWN"
	case errors.As(err, &code):
		return string(code)
	case errors.Is(err, context.DeadlineExceeded):
		return "TIMEOUT"
	}
	return "ERROR"
}

func main() {
	var writing sync.Mutex
	input, output := json.NewDecoder(bufio.NewReader(os.Stdin)), json.NewEncoder(os.Stdout)
	for input.More() {
		var c call
		if err := input.Decode(&c); err != nil {
			log.Fatal(err)
		}
		go func() {
			answer := object{"id": c["id"], "gives": object{}}
			if gives, err := perform(c); err != nil {
				answer = object{"id": c["id"], "fails": codeOf(err), "says": err.Error()}
			} else if gives != nil {
				answer["gives"] = gives
			}
			writing.Lock()
			defer writing.Unlock()
			if err := output.Encode(answer); err != nil {
				log.Fatal(err)
			}
		}()
	}
}
