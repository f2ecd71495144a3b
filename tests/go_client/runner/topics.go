package main

import (
	"context"
	"io"
	"time"

	"dongting"
)

type reader struct {
	*dongting.Reader
	follow bool
}

var topicActions = map[string]action{
	"topic_add": func(ctx context.Context, u *user, c call) (object, error) {
		return nil, u.PutTopic(ctx, c.path(), dongting.TopicSettings{})
	},
	"publish": func(ctx context.Context, u *user, c call) (object, error) {
		offset, err := u.Publish(ctx, c.path(), toMessages(c["messages"])...)
		return object{"offset": offset}, err
	},
	"read": read,
}

func toStart(c call) dongting.Start {
	switch {
	case c.has("consumer"):
		return dongting.FromConsumer(c.text("consumer"))
	case c.has("time_ms"):
		return dongting.FromTime(time.UnixMilli(toNumber(c["time_ms"])))
	case c["start"] == "last":
		return dongting.FromLast
	case c["start"] == "end":
		return dongting.FromEnd
	case c["start"] == "first" || !c.has("start"):
		return dongting.FromFirst
	}
	return dongting.FromOffset(toNumber(c["start"]))
}

func read(ctx context.Context, u *user, c call) (object, error) {
	if c.has("path") {
		opened, err := u.Read(ctx, c.path(), toStart(c))
		if err != nil {
			return nil, err
		}
		u.reader = &reader{opened, c.flag("follow")}
	}
	next := u.reader.TryNext
	if u.reader.follow {
		next = u.reader.Next
	}
	messages, last := []any{}, dongting.Record{}
	for !c.has("count") || len(messages) < int(toNumber(c["count"])) {
		record, err := next(ctx)
		if err == io.EOF {
			break
		} else if err != nil {
			return nil, err
		}
		messages, last = append(messages, fromMessage(record.Message)), record
	}
	return object{"messages": messages, "offset": last.Offset, "position": u.reader.Position()}, nil
}
