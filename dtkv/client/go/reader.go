package dongting

import (
	"context"
	"io"
	"time"
)

// Start says where a Reader starts. Its zero value is invalid.
type Start struct{ parameter, value string }

// The ends of a topic.
var (
	FromFirst = Start{"from", "first"} // the oldest message
	FromLast  = Start{"from", "last"}  // the newest message
	FromEnd   = Start{"from", "end"}   // only new messages
)

// FromOffset starts at an offset.
func FromOffset(offset int64) Start { return Start{"from", digits(offset)} }

// FromTime starts at the first message that was published at or after a time.
func FromTime(t time.Time) Start { return Start{"time_ms", digits(t.UnixMilli())} }

// FromConsumer starts at a consumer's position, or at the oldest message if there is no such consumer.
func FromConsumer(name string) Start { return Start{"consumer", nameEscaper.Replace(name)} }

// A Reader returns the messages of a topic in order. It is not safe for concurrent use.
type Reader struct {
	client   *Client
	topic    Path
	topicID  string
	position int64
	buffer   []Record
}

// Read opens a reader. It returns ErrTrimmed if the message at the start has been deleted.
func (c *Client) Read(ctx context.Context, topic Path, start Start) (*Reader, error) {
	if start.value == "" {
		return nil, invalid("the reader has no start, or its consumer has no name")
	}
	r := &Reader{client: c, topic: topic}
	if err := r.fetch(ctx, start, 0); err != nil {
		return nil, err
	}
	return r, nil
}

func (r *Reader) fetch(ctx context.Context, start Start, wait time.Duration) error {
	read := newRequest("GET", "messages", r.topic, nil).with(start.parameter, start.value).with("limit", "1000")
	read.with("packed", "true")
	if r.topicID != "" {
		read.with("topic_id", r.topicID)
	}
	call := r.client.call
	if wait > 0 {
		read.with("wait_ms", digits(milliseconds(wait))).wait = wait
		call = r.client.persist
	}
	var head struct {
		Next    number
		TopicID string `json:"topic_id"`
	}
	page := packed{head: &head}
	if err := call(ctx, read, &page); err != nil {
		return err
	}
	var records []Record
	for page.more() {
		records = append(records, unpackRecord(&page))
	}
	if page.err != nil {
		return page.err
	}
	r.buffer, r.topicID, r.position = records, head.TopicID, int64(head.Next)
	if len(records) > 0 {
		r.position = records[0].Offset
	}
	return nil
}

func unpackRecord(page *packed) Record {
	record := Record{Offset: page.number(), Time: time.UnixMilli(page.number())}
	record.Key, record.Value = page.bytes(), page.bytes()
	for left := page.number(); left > 0 && page.err == nil; left-- {
		record.Headers = append(record.Headers, Header{string(page.bytes()), page.bytes()})
	}
	return record
}

// Next returns the next message, and waits for it until ctx ends, also through an outage.
// It returns ErrTrimmed if the message has been deleted, and ErrNotFound if the topic has.
func (r *Reader) Next(ctx context.Context) (Record, error) {
	for {
		if record, err := r.next(ctx, maxWait); err != io.EOF {
			return record, err
		}
	}
}

// TryNext is like Next, but returns io.EOF at the end of the topic.
func (r *Reader) TryNext(ctx context.Context) (Record, error) {
	return r.next(ctx, 0)
}

func (r *Reader) next(ctx context.Context, wait time.Duration) (Record, error) {
	if err := ctx.Err(); err != nil {
		return Record{}, err
	}
	if len(r.buffer) == 0 {
		if err := r.fetch(ctx, FromOffset(r.position), wait); err != nil {
			return Record{}, err
		}
	}
	if len(r.buffer) == 0 {
		return Record{}, io.EOF
	}
	record := r.buffer[0]
	r.buffer, r.position = r.buffer[1:], record.Offset+1
	return record, nil
}

// Position returns the offset of the next message.
func (r *Reader) Position() int64 { return r.position }

// OpSave returns the operation that saves the reader's position as that of a consumer.
// It fails if the topic has been removed and added again.
func (r *Reader) OpSave(consumer string) Op {
	op := OpSetPosition(r.topic, consumer, r.position)
	op.fields["topic_id"] = r.topicID
	return op
}

// Save saves the reader's position, for FromConsumer.
func (r *Reader) Save(ctx context.Context, consumer string) error {
	_, err := r.client.commitOne(ctx, r.OpSave(consumer))
	return err
}
