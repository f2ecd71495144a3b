package dongting

import (
	"context"
	"time"
)

// TopicSettings says how long a topic keeps its messages. A zero field leaves the setting as it is,
// which for a new topic means no limit.
type TopicSettings struct {
	Keep           time.Duration
	MaxBytes       int64
	MaxMessages    int64
	UntilConsumed  bool // Delete a message once all consumers have passed it.
	RefuseWhenFull bool // Refuse new messages instead of deleting old ones.
}

// PutTopic creates a topic, or changes its settings.
func (c *Client) PutTopic(ctx context.Context, topic Path, settings TopicSettings) error {
	return c.write(ctx, newRequest("PUT", "topics", topic, withoutZeros(object{
		"keep_ms":          milliseconds(settings.Keep),
		"max_bytes":        settings.MaxBytes,
		"max_messages":     settings.MaxMessages,
		"until_consumed":   settings.UntilConsumed,
		"refuse_when_full": settings.RefuseWhenFull,
	})), nil)
}

// A Message is what you publish. A nil Value or Key is null, which differs from an empty one.
type Message struct {
	Value   []byte
	Key     []byte
	Headers []Header
}

// A Header belongs to a message. Headers keep their order, and their names may repeat.
type Header struct {
	Name  string
	Value []byte
}

// A Record is a message in a topic.
type Record struct {
	Message
	Offset int64
	Time   time.Time // when it was published
}

type wireRecord struct {
	Value, Key shown
	Headers    []struct{ Name, Value shown }
	Offset     number
	TimeMs     number `json:"time_ms"`
	Attempt    int
}

func (w wireRecord) record() Record {
	message := Message{Value: w.Value.bytes(), Key: w.Key.bytes()}
	for _, header := range w.Headers {
		message.Headers = append(message.Headers, Header{string(header.Name.bytes()), header.Value.bytes()})
	}
	return Record{message, int64(w.Offset), time.UnixMilli(int64(w.TimeMs))}
}

func opWithMessages(do string, path Path, messages []Message) Op {
	if len(messages) == 0 {
		return Op{err: invalid("there are no messages for %s", path)}
	}
	encoded := make([]struct {
		Value   any      `json:"value"`
		Key     any      `json:"key,omitempty"`
		Headers []object `json:"headers,omitempty"`
	}, len(messages))
	for i, message := range messages {
		encoded[i].Value, encoded[i].Key = blob(message.Value), blob(message.Key)
		for _, header := range message.Headers {
			fields := object{"name": blob([]byte(header.Name)), "value": blob(header.Value)}
			encoded[i].Headers = append(encoded[i].Headers, fields)
		}
	}
	return newOp(do, path, object{"messages": encoded})
}

// Publish appends messages to an existing topic, all or none, and returns the offset of the first.
func (c *Client) Publish(ctx context.Context, topic Path, messages ...Message) (int64, error) {
	result, err := c.commitOne(ctx, OpPublish(topic, messages...))
	return result.Offset, err
}

// OpPublish is like Client.Publish.
func OpPublish(topic Path, messages ...Message) Op { return opWithMessages("publish", topic, messages) }

// OpSetPosition creates or moves a consumer. The offset is the next message that it reads.
func OpSetPosition(topic Path, consumer string, offset int64) Op {
	return newOp("position", topic.Child(consumer), object{"offset": offset})
}
