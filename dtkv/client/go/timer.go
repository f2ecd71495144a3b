package dongting

import (
	"context"
	"time"
)

// When says when a timer fires. Its zero value is invalid.
type When struct{ fields object }

// After fires once, after a delay. A negative delay counts as 0.
func After(delay time.Duration) When {
	return When{object{"delay_ms": milliseconds(notNegative(delay))}}
}

// At fires once, at a time. The zero time is invalid.
func At(t time.Time) When {
	if t.IsZero() {
		return When{}
	}
	return When{object{"at_ms": t.UnixMilli()}}
}

// Cron fires on a schedule such as "0 6 * * *", in a time zone such as "UTC" or "Europe/Paris".
func Cron(schedule, zone string) When { return When{object{"cron": schedule, "zone": zone}} }

func (w When) addTo(op Op) Op {
	if w.fields == nil {
		return Op{err: invalid("the timer has no time")}
	}
	if op.err == nil {
		for name, value := range w.fields {
			op.fields[name] = value
		}
	}
	return op
}

// PublishLater publishes messages later, by a timer that has no name of yours.
func (c *Client) PublishLater(ctx context.Context, topic Path, when When, messages ...Message) error {
	_, err := c.commitOne(ctx, OpPublishLater(topic, when, messages...))
	return err
}

// SetTimer creates or replaces a named timer, which publishes the messages when it fires.
func (c *Client) SetTimer(ctx context.Context, topic Path, name string, when When, messages ...Message) error {
	_, err := c.commitOne(ctx, OpSetTimer(topic, name, when, messages...))
	return err
}

// CancelTimer removes a timer. It returns false if the timer has already fired or been cancelled.
func (c *Client) CancelTimer(ctx context.Context, topic Path, name string) (bool, error) {
	result, err := c.commitOne(ctx, OpCancelTimer(topic, name))
	return result.Existed, err
}

// OpPublishLater is like Client.PublishLater.
func OpPublishLater(topic Path, when When, messages ...Message) Op {
	return when.addTo(opWithMessages("publish_later", topic, messages))
}

// OpSetTimer is like Client.SetTimer.
func OpSetTimer(topic Path, name string, when When, messages ...Message) Op {
	return when.addTo(opWithMessages("timer_set", topic.Child("@timers", name), messages))
}

// OpCancelTimer is like Client.CancelTimer.
func OpCancelTimer(topic Path, name string) Op {
	return newOp("timer_cancel", topic.Child("@timers", name), object{})
}
