package dongting

import (
	"context"
	"time"
)

// A Txn applies the operations in Then, all or none, if all conditions in If are true.
// Otherwise it applies those in Else, or fails with ErrConditionFailed if there are none.
type Txn struct {
	If   []Cond
	Then []Op
	Else []Op
}

// A TxnResult describes a transaction that has taken effect.
type TxnResult struct {
	Succeeded bool     // false if Else was applied
	Index     int64    // the log index, for AtIndex
	Results   []Result // one for each operation that was applied
}

// A Result has the field that belongs to its operation.
type Result struct {
	Item    *Item // OpGet; nil if the path does not exist
	Sum     int64 // OpIncrement
	Offset  int64 // OpPublish: the offset of the first message
	Existed bool  // OpCancelTimer
}

// A Cond is a condition of a transaction.
type Cond struct {
	fields object
	err    error
}

// IfExists is true if there is a key or a directory at the path.
func IfExists(path Path) Cond { return Cond{fields: object{"path": path, "exists": true}} }

// IfAbsent is true if there is nothing at the path.
func IfAbsent(path Path) Cond { return Cond{fields: object{"path": path, "exists": false}} }

// IfValue is true if the key has this value.
func IfValue(path Path, value []byte) Cond {
	return Cond{fields: object{"path": path, "value": notNull(value)}}
}

// IfIndex is true if the key has not changed since it had this Item.Index. Zero is invalid: use IfAbsent.
func IfIndex(path Path, index int64) Cond { return ifPositive(path, "index", index) }

// IfLocked is true if the lock is held with this fencing token.
func IfLocked(lock Path, token int64) Cond { return ifPositive(lock, "lock", token) }

// IfEnd is true if the topic's next message gets this offset.
func IfEnd(topic Path, offset int64) Cond {
	return Cond{fields: object{"path": topic, "end": offset}}
}

// IfPosition is true if the consumer exists, and is at this offset.
func IfPosition(topic Path, consumer string, offset int64) Cond {
	return Cond{fields: object{"path": topic.Child(consumer), "position": offset}}
}

func ifPositive(path Path, field string, n int64) Cond {
	if n <= 0 {
		return Cond{err: invalid("the condition %q on %s needs a positive number, not %d", field, path, n)}
	}
	return Cond{fields: object{"path": path, field: n}}
}

// An Op is an operation of a transaction.
type Op struct {
	fields    object
	err       error
	hasResult bool
}

func newOp(do string, path Path, fields object) Op {
	fields["do"], fields["path"] = do, path
	hasResult := do == "get" || do == "increment" || do == "publish" || do == "timer_cancel"
	return Op{fields: fields, hasResult: hasResult}
}

// OpGet reads a key or a directory.
func OpGet(path Path) Op { return newOp("get", path, object{}) }

// OpPut is like Client.Put.
func OpPut(path Path, value []byte) Op { return newOp("put", path, object{"value": notNull(value)}) }

// OpPutTTL is like Client.PutTTL.
func OpPutTTL(path Path, value []byte, ttl time.Duration) Op {
	return newOp("put", path, object{"value": notNull(value), "ttl_ms": milliseconds(ttl)})
}

// OpDelete is like Client.Delete. If the path does not exist, the transaction fails.
func OpDelete(path Path) Op { return newOp("delete", path, object{}) }

// OpDeleteIfExists is like OpDelete, but accepts a missing path.
func OpDeleteIfExists(path Path) Op { return newOp("delete", path, object{"absent_ok": true}) }

// OpDeleteTree is like Client.DeleteTree.
func OpDeleteTree(dir Path) Op { return newOp("delete", dir, object{"recursive": true}) }

// OpIncrement is like Client.Increment.
func OpIncrement(path Path, by int64) Op { return newOp("increment", path, object{"by": by}) }

// Commit runs a transaction. With ErrResultsLost, it still returns Succeeded and Index.
func (c *Client) Commit(ctx context.Context, txn Txn) (TxnResult, error) {
	var reply struct {
		Succeeded *bool
		Index     number
		Results   []struct {
			Item        *wireItem
			Sum, Offset number
			Existed     bool
		}
	}
	if err := c.write(ctx, txn.request(), &reply); err != nil {
		return TxnResult{}, err
	}
	done := TxnResult{Succeeded: reply.Succeeded == nil || *reply.Succeeded, Index: int64(reply.Index)}
	applied := txn.Then
	if !done.Succeeded {
		applied = txn.Else
	}
	results := make([]Result, len(applied))
	for i, op := range applied {
		if !op.hasResult {
			continue
		}
		if len(reply.Results) != len(applied) {
			return done, ErrResultsLost
		}
		found := reply.Results[i]
		results[i] = Result{Sum: int64(found.Sum), Offset: int64(found.Offset), Existed: found.Existed}
		if found.Item != nil {
			item := found.Item.item()
			results[i].Item = &item
		}
	}
	done.Results = results
	return done, nil
}

func (c *Client) commitOne(ctx context.Context, op Op) (Result, error) {
	done, err := c.Commit(ctx, Txn{Then: []Op{op}})
	if err != nil {
		return Result{}, err
	}
	return done.Results[0], nil
}

func (txn Txn) request() *request {
	body := map[string][]object{}
	r := &request{method: "POST", route: "transaction", body: body}
	add := func(part string, fields object, err error) {
		body[part] = append(body[part], fields)
		if err != nil {
			r.err = err
		} else if fields == nil {
			r.err = invalid("the transaction has a zero value in its %q part", part)
		}
	}
	for _, cond := range txn.If {
		add("if", cond.fields, cond.err)
	}
	for _, op := range txn.Then {
		add("then", op.fields, op.err)
	}
	for _, op := range txn.Else {
		add("else", op.fields, op.err)
	}
	return r
}
