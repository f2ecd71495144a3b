package dongting

import (
	"bytes"
	"context"
	"encoding/json"
	"time"
	"unicode/utf8"
)

// Put stores a value, and creates missing parent directories.
func (c *Client) Put(ctx context.Context, path Path, value []byte) error {
	return c.write(ctx, newRequest("PUT", "keys", path, value), nil)
}

// PutTTL stores a temporary key, which disappears unless it is written or renewed within ttl.
func (c *Client) PutTTL(ctx context.Context, path Path, value []byte, ttl time.Duration) error {
	return c.write(ctx, newRequest("PUT", "keys", path, value).with("ttl_ms", digits(milliseconds(ttl))), nil)
}

// Renew restarts the time to live of a temporary key. It returns ErrNotFound if the key has expired.
func (c *Client) Renew(ctx context.Context, path Path) error {
	return c.call(ctx, newRequest("POST", "keys", path, object{"do": "renew"}), nil)
}

// Delete removes a key or an empty directory, or returns ErrNotFound.
func (c *Client) Delete(ctx context.Context, path Path) error {
	return c.write(ctx, newRequest("DELETE", "keys", path, nil), nil)
}

// DeleteTree removes a directory with all that it contains.
func (c *Client) DeleteTree(ctx context.Context, dir Path) error {
	return c.write(ctx, newRequest("DELETE", "keys", dir, nil).with("recursive", "true"), nil)
}

// MkdirAll creates a directory and its parents, unless it exists.
func (c *Client) MkdirAll(ctx context.Context, dir Path) error {
	return c.write(ctx, newRequest("PUT", "keys", dir, nil).directory(), nil)
}

// Move renames a key or a directory. The destination must not exist.
func (c *Client) Move(ctx context.Context, from, to Path) error {
	return c.write(ctx, newRequest("POST", "keys", from, object{"do": "move", "to": to}), nil)
}

// Increment adds to a decimal number, and returns the sum. A missing key counts as 0.
func (c *Client) Increment(ctx context.Context, path Path, by int64) (int64, error) {
	result, err := c.commitOne(ctx, OpIncrement(path, by))
	return result.Sum, err
}

// PutDocument stores what json.Marshal makes of value as keys in a directory, in one atomic write.
// Other keys of the directory stay. It refuses a string that is not valid UTF-8.
func (c *Client) PutDocument(ctx context.Context, dir Path, value any) error {
	return c.write(ctx, documentRequest(dir, value), nil)
}

// ReplaceDocument is like PutDocument, but removes the other keys. It refuses an empty document.
func (c *Client) ReplaceDocument(ctx context.Context, dir Path, value any) error {
	return c.write(ctx, documentRequest(dir, value).with("prune", "true"), nil)
}

func documentRequest(dir Path, value any) *request {
	body, err := json.Marshal(value)
	r := newRequest("PUT", "documents", dir, json.RawMessage(body))
	// Marshal writes this escape for a byte that is not UTF-8, but not for the character U+FFFD itself.
	isAltered := bytes.Contains(bytes.ReplaceAll(body, []byte(`\\`), nil), []byte(`\ufffd`))
	switch {
	case err != nil:
		r.err = invalid("cannot encode the document for %s: %v", dir, err)
	case string(body) == "null":
		r.err = invalid("the document for %s is nil", dir)
	case isAltered || !utf8.Valid(body):
		r.err = invalid("the document for %s has a string that is not UTF-8; use []byte for it", dir)
	}
	return r
}
