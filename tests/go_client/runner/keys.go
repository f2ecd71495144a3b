package main

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"dongting"
)

var keyActions = map[string]action{
	"get": func(ctx context.Context, u *user, c call) (object, error) {
		item, err := u.GetItem(ctx, c.path())
		return object{"value": fromBytes(item.Value), "version": digits(item.Version)}, err
	},
	"put": func(ctx context.Context, u *user, c call) (object, error) {
		if c.has("guard") {
			_, err := guarded(ctx, u.Commit, c, dongting.OpPut(c.path(), toBytes(c["value"])))
			return nil, err
		}
		return nil, u.Put(ctx, c.path(), toBytes(c["value"]))
	},
	"mkdir": func(ctx context.Context, u *user, c call) (object, error) {
		return nil, u.MkdirAll(ctx, c.path())
	},
	"remove": func(ctx context.Context, u *user, c call) (_ object, err error) {
		switch {
		case c.flag("recursive"):
			err = u.DeleteTree(ctx, c.path())
		case c.flag("absent_ok"):
			_, err = u.Commit(ctx, dongting.Txn{Then: []dongting.Op{dongting.OpDeleteIfExists(c.path())}})
		default:
			err = u.Delete(ctx, c.path())
		}
		return nil, err
	},
	"move": func(ctx context.Context, u *user, c call) (object, error) {
		return nil, u.Move(ctx, c.path(), toPath(c["to"]))
	},
	"list": func(ctx context.Context, u *user, c call) (object, error) {
		list := u.List
		if c.flag("recursive") {
			list = u.ListTree
		}
		items, err := list(ctx, c.path())
		names, values := []any{}, []any{}
		for _, item := range items {
			name := strings.TrimPrefix(item.Path.String(), c.path().String()+".")
			names, values = append(names, fromBytes([]byte(name))), append(values, fromBytes(item.Value))
		}
		return object{"names": names, "values": values}, err
	},
	"increment": func(ctx context.Context, u *user, c call) (object, error) {
		sum, err := u.Increment(ctx, c.path(), toNumber(c["by"]))
		return object{"number": digits(sum)}, err
	},
	"compare_and_set": compareAndSet,
	"batch_get": func(ctx context.Context, u *user, c call) (object, error) {
		var gets []any
		for _, path := range list(c["paths"]) {
			gets = append(gets, []any{"get", path})
		}
		done, err := transaction(ctx, u, call{"then": gets})
		return object{"values": done["results"]}, err
	},
	"batch_put": func(ctx context.Context, u *user, c call) (object, error) {
		var puts []any
		for _, pair := range list(c["pairs"]) {
			puts = append(puts, append([]any{"put"}, list(pair)...))
		}
		done, err := transaction(ctx, u, call{"then": puts})
		return object{"errors": done["results"]}, err
	},
	"batch_remove": func(ctx context.Context, u *user, c call) (object, error) {
		var removals []any
		for _, path := range list(c["paths"]) {
			removals = append(removals, []any{"remove", path, c["absent_ok"]})
		}
		done, err := transaction(ctx, u, call{"then": removals})
		return object{"errors": done["results"]}, err
	},
	"transaction": transaction,
}

type commitFunc func(context.Context, dongting.Txn) (dongting.TxnResult, error)

// guarded applies operations under the call's guard, if it has one.
func guarded(ctx context.Context, commit commitFunc, c call, ops ...dongting.Op) (dongting.TxnResult, error) {
	txn := dongting.Txn{Then: ops}
	if guard := list(c["guard"]); guard != nil {
		txn.If = []dongting.Cond{dongting.IfLocked(toPath(guard[0]), toNumber(guard[1]))}
	}
	done, err := commit(ctx, txn)
	if errors.Is(err, dongting.ErrConditionFailed) { // Over HTTP, a guard is an ordinary condition.
		err = dongting.ErrLockLost
	}
	return done, err
}

func compareAndSet(ctx context.Context, u *user, c call) (object, error) {
	cond, op := dongting.IfAbsent(c.path()), dongting.OpDelete(c.path())
	if c.has("expected") {
		cond = dongting.IfValue(c.path(), toBytes(c["expected"]))
	} else if c.has("version") { // The client compares indexes instead.
		item, err := u.GetItem(ctx, c.path())
		if err != nil {
			return nil, err
		}
		cond = dongting.IfIndex(c.path(), item.Index-item.Version+toNumber(c["version"]))
	}
	if c.has("value") {
		op = dongting.OpPut(c.path(), toBytes(c["value"]))
	}
	_, err := u.Commit(ctx, dongting.Txn{If: []dongting.Cond{cond}, Then: []dongting.Op{op}})
	return nil, err
}

func toCond(parts []any) dongting.Cond {
	switch path := toPath(parts[1]); parts[0] {
	case "exists":
		return dongting.IfExists(path)
	case "absent":
		return dongting.IfAbsent(path)
	case "value":
		return dongting.IfValue(path, toBytes(parts[2]))
	}
	panic(fmt.Sprint("the runner has no condition ", parts[0]))
}

func toOps(items any) (ops []dongting.Op) {
	for _, item := range list(items) {
		switch parts := append(list(item), nil); parts[0] {
		case "get":
			ops = append(ops, dongting.OpGet(toPath(parts[1])))
		case "put":
			ops = append(ops, dongting.OpPut(toPath(parts[1]), toBytes(parts[2])))
		case "increment":
			ops = append(ops, dongting.OpIncrement(toPath(parts[1]), toNumber(parts[2])))
		case "remove":
			remove := dongting.OpDelete
			if parts[2] == true {
				remove = dongting.OpDeleteIfExists
			}
			ops = append(ops, remove(toPath(parts[1])))
		case "ack": // Job.Commit adds it.
		default:
			panic(fmt.Sprint("the runner has no operation ", parts[0]))
		}
	}
	return ops
}

func transaction(ctx context.Context, u *user, c call) (object, error) {
	txn := dongting.Txn{Then: toOps(c["then"]), Else: toOps(c["else"])}
	for _, cond := range list(c["if"]) {
		txn.If = append(txn.If, toCond(list(cond)))
	}
	commit := u.Commit
	if len(txn.Then) < len(list(c["then"])) {
		commit = u.worker.job.Commit
	}
	done, err := commit(ctx, txn)
	if errors.Is(err, dongting.ErrConditionFailed) {
		return object{"succeeded": false}, nil
	} else if err != nil {
		return nil, err
	}
	applied, rest := list(c["then"]), done.Results
	if !done.Succeeded {
		applied = list(c["else"])
	}
	results := make([]any, len(applied))
	for i, op := range applied {
		switch kind := list(op)[0]; {
		case kind == "ack":
			continue
		case kind == "increment":
			results[i] = digits(rest[0].Sum)
		case rest[0].Item != nil:
			results[i] = fromBytes(rest[0].Item.Value)
		}
		rest = rest[1:]
	}
	return object{"succeeded": done.Succeeded, "results": results}, nil
}
