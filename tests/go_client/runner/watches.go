package main

import (
	"context"

	"dongting"
)

type watch struct {
	*dongting.Watcher
	pending []any
}

func (u *user) watch(c call) *watch {
	found, _ := u.watches.Load(c["name"])
	return found.(*watch)
}

func (w *watch) add(event dongting.Event) {
	if event.Missed {
		w.pending = append(w.pending, []any{"gap"})
	}
	for _, change := range event.Changes {
		if change.Removed {
			w.pending = append(w.pending, []any{"remove", fromPath(change.Path)})
		} else {
			w.pending = append(w.pending, []any{"put", fromPath(change.Path), fromBytes(change.Value)})
		}
	}
	if event.Reset {
		w.pending = append(w.pending, []any{"complete"})
	}
}

var watchActions = map[string]action{
	"watch": func(_ context.Context, u *user, c call) (object, error) {
		options := dongting.WatchOptions{Initial: c.flag("initial")}
		if c.has("after") {
			options.After = "1." + digits(toNumber(c["after"])) // a cursor in the first group
		}
		watcher, err := u.Watch(context.Background(), c.path(), options)
		u.watches.Store(c["name"], &watch{Watcher: watcher})
		return nil, err
	},
	"changes": func(_ context.Context, u *user, c call) (object, error) {
		w, count := u.watch(c), int(toNumber(c["count"]))
		for len(w.pending) < count {
			event, ok := <-w.Events()
			if !ok {
				return nil, w.Err()
			}
			w.add(event)
		}
		changes := w.pending[:count]
		w.pending = w.pending[count:]
		return object{"changes": changes}, nil
	},
	"unwatch": func(_ context.Context, u *user, c call) (object, error) {
		u.watch(c).Close()
		return nil, nil
	},
}
