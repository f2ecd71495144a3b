package dongting

import (
	"context"
	"errors"
	"time"
)

// An Item is a key or a directory.
type Item struct {
	Path    Path
	Kind    string // such as "value", "directory", "temporary", "lock" or "topic"
	Value   []byte // nil for a directory; in a listing, a mount point has the number of its group
	Index   int64  // the log index of the last change, for IfIndex
	Version int64  // counts the writes of the key, from 1
}

type wireItem struct {
	Path           Path
	Kind           string
	Value          shown
	Index, Version number
	Removed        bool
}

func (w wireItem) item() Item {
	return Item{w.Path, w.Kind, w.Value.bytes(), int64(w.Index), int64(w.Version)}
}

// A View reads the tree at one moment. The View that a Client embeds always reads the present.
type View struct {
	client *Client
	at     string
	err    error
}

// At returns a view of the tree as it was at a time. The resolution is one millisecond, so use AtIndex to tell
// close writes apart. Its reads fail with ErrCompacted if the cluster does not keep that much of its past.
func (c *Client) At(t time.Time) View {
	if t.IsZero() {
		return View{client: c, err: invalid("the time is zero")}
	}
	return View{client: c, at: t.UTC().Format("2006-01-02T15:04:05.000Z")}
}

// AtIndex returns a view of the tree as it was after the write with this index.
func (c *Client) AtIndex(index int64) View {
	if index <= 0 {
		return View{client: c, err: invalid("the index %d is not positive", index)}
	}
	return View{client: c, at: digits(index)}
}

func (v View) request(route string, path Path) *request {
	r := newRequest("GET", route, path, nil)
	if v.at != "" {
		r.with("at", v.at).work = time.Minute // The node may have to replay its log.
	}
	if v.err != nil {
		r.err = v.err
	}
	return r
}

// Get returns the value of a key, or ErrNotFound.
func (v View) Get(ctx context.Context, path Path) ([]byte, error) {
	reply, err := v.client.send(ctx, v.request("keys", path))
	if err != nil {
		return nil, err
	}
	return reply.body, nil
}

// GetItem returns a key with its value and index, or a directory.
func (v View) GetItem(ctx context.Context, path Path) (Item, error) {
	var found wireItem
	err := v.client.call(ctx, v.request("keys", path).with("meta", "true"), &found)
	return found.item(), err
}

// GetDocument decodes a directory into value, as json.Unmarshal does.
func (v View) GetDocument(ctx context.Context, dir Path, value any) error {
	if value == nil {
		return invalid("the destination of the document is nil")
	}
	return v.client.call(ctx, v.request("documents", dir), value)
}

// List returns the children of a directory with their values, ordered by name and from one moment.
func (v View) List(ctx context.Context, dir Path) ([]Item, error) {
	return v.list(ctx, dir, "false")
}

// ListTree is like List, but returns everything below the directory.
func (v View) ListTree(ctx context.Context, dir Path) ([]Item, error) {
	return v.list(ctx, dir, "true")
}

func (v View) list(ctx context.Context, dir Path, recursive string) ([]Item, error) {
	if v.err != nil {
		return nil, v.err
	}
	var items []Item
	after, restarts := "", 0
	for {
		r := v.request("keys", dir).directory().with("values", "true").with("recursive", recursive)
		r.with("packed", "true").with("limit", "10000")
		if after != "" {
			r.with("after", after)
		}
		reply, err := v.client.send(ctx, r)
		if errors.Is(err, ErrCompacted) && after != "" && restarts < 3 { // The first page's moment is gone.
			items, after, restarts = nil, "", restarts+1
			continue
		}
		if err != nil {
			return nil, err
		}
		var head struct{ Next string }
		page := packed{head: &head}
		if err := page.open(reply.body); err != nil {
			return nil, err
		}
		if items = appendItems(items, dir, &page); page.err != nil {
			return nil, page.err
		}
		if after = head.Next; after == "" {
			return items, nil
		}
		v.at = orDefault(reply.header.Get("Dongting-Moment"), v.at)
	}
}

func appendItems(items []Item, dir Path, page *packed) []Item {
	prefix, kind := dir.dotted, ""
	if prefix != "" {
		prefix += "."
	}
	for page.more() {
		path := Path{prefix + string(page.bytes()), true}
		if text := page.bytes(); string(text) != kind {
			kind = string(text)
		}
		items = append(items, Item{Path: path, Kind: kind, Value: page.bytes(), Version: page.number(), Index: page.number()})
	}
	return items
}
