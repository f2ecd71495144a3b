#include <inttypes.h>

#include "base/dt_escape.h"
#include "dtkv/client/dt_client_work.h"
#include "dtkv/server/dtd/dtd_metrics_parts.h"

enum { LABELS_BYTES_MAX = 16 * 1024 * 1024 }; // Of all series. One path may have 32 KiB.

typedef struct {
    metrics_text_t *text;
    const metrics_groups_t *groups;
    uint32_t group;       // The group that is being listed.
    uint32_t series_left; // What the limits still allow.
    size_t bytes_left;
    dt_buffer_t labels; // Of the next series.
    bool is_cut;        // A limit or the deadline has ended the listing.
    bool has_failed;    // A request has failed.
} s_listing_t;

// The first pass makes distinct UTF-8 texts of any bytes. The second one quotes them for Prometheus.
static void s_append_label (dt_buffer_t *labels, const char *label, dt_bytes_t name)
{
    dt_buffer_t text = {0};
    dt_escape (&text, name.data, name.bytes, "\\");
    dt_buffer_printf (labels, ",%s=\"", label);
    dt_escape (labels, text.data, text.bytes, "\\\"");
    dt_buffer_append (labels, "\"", 1);
    dt_buffer_deinit (&text);
}

static void s_write (s_listing_t *self, const char *name, double value)
{
    dt_buffer_append (&self->labels, "", 1);
    metrics_add_labelled (self->text, name, (char *) self->labels.data, value);
    self->labels.bytes--;
}

static void s_add (s_listing_t *self, const char *name, uint64_t value)
{
    self->is_cut |= self->series_left == 0 || self->labels.bytes > self->bytes_left;
    if (!self->is_cut) {
        self->series_left--;
        self->bytes_left -= self->labels.bytes;
        s_write (self, name, (double) value);
    }
}

static bool s_may_continue (s_listing_t *self)
{
    const dt_env_t *env = self->groups->env;
    self->is_cut |= env->now_ns (env) >= self->groups->deadline_ns;
    return !self->is_cut;
}

// These series do not count towards the limits.
// A wrong 0 would make an autoscaler remove workers, so an age that cannot be read is left out.
static void s_add_waiting (s_listing_t *self, const dt_queue_name_t *name, const dt_topic_t *topic,
                           const dt_queue_t *queue)
{
    if (!s_may_continue (self) || topic->id == 0) {
        return;
    }
    s_write (self, "queue_rate_limited", queue->blocked == DT_BLOCKED_RATE);
    const dt_call_options_t options = {.group = self->group, .read_mode = DT_READ_STALE};
    uint64_t age_ms = 0;
    if ((queue->ready == 0 && queue->next == topic->end) ||
        dt_client_queue_age (self->groups->client, name, &options, &age_ms, NULL) == DT_SUCCESS) {
        s_write (self, "queue_oldest_age_seconds", (double) age_ms / 1000);
    } else {
        self->has_failed = true;
    }
}

// The lag comes last. If a limit left only that series, the alerts would take the queue for a position.
static void s_add_queue (s_listing_t *self, const dt_topic_t *topic, const dt_queue_t *queue)
{
    // Alerts treat every high value of queue_blocked as a fault, but a rate limit is not one.
    s_add (self, "queue_blocked", queue->blocked == DT_BLOCKED_RATE ? 0 : queue->blocked);
    s_add (self, "queue_held_jobs", queue->held);
    s_add (self, "queue_delayed_jobs", queue->delayed);
    s_add (self, "queue_dead_letters", queue->dead);
    s_add (self, "queue_waiting_workers", queue->waiting_takes);
    s_add (self, "queue_acknowledged_total", queue->acknowledged);
    s_add (self, "queue_failures_total", queue->failures);
    s_add (self, "queue_missed_total", queue->missed);
    s_add (self, "topic_consumer_lag_messages",
           topic->end - queue->next + queue->held + queue->delayed + queue->ready);
}

static bool s_add_topic (void *user, dt_bytes_t path, const dt_topic_t *topic)
{
    s_listing_t *self = user;
    dt_buffer_clear (&self->labels);
    dt_buffer_printf (&self->labels, "group=\"%" PRIu32 "\"", self->group);
    s_append_label (&self->labels, "topic", path);
    s_add (self, "topic_messages", topic->end - topic->first);
    s_add (self, "topic_bytes", topic->bytes);
    s_add (self, "topic_published_total", topic->end);
    if (topic->timers > 0) {
        s_add (self, "topic_timers", topic->timers);
    }
    const size_t shared_bytes = self->labels.bytes;
    dt_iterator_t consumers = topic->consumers;
    for (dt_consumer_t consumer; dt_consumer_next (&consumers, &consumer);) {
        self->labels.bytes = shared_bytes;
        s_append_label (&self->labels, "consumer", consumer.name);
        if (consumer.is_queue) {
            s_add_queue (self, topic, &consumer.queue);
            s_add_waiting (self, &(dt_queue_name_t){path, consumer.name}, topic, &consumer.queue);
        } else {
            s_add (self, "topic_consumer_lag_messages", topic->end - consumer.position);
        }
    }
    return s_may_continue (self);
}

bool metrics_add_topics (metrics_text_t *text, const metrics_groups_t *groups, uint32_t series_max)
{
    s_listing_t self = {
        .text = text, .groups = groups, .series_left = series_max, .bytes_left = LABELS_BYTES_MAX};
    const dt_buffer_t *ids = groups->topic_groups;
    for (size_t at = 0; at < ids->bytes && s_may_continue (&self); at += sizeof self.group) {
        memcpy (&self.group, ids->data + at, sizeof self.group);
        const dt_call_options_t options = {.group = self.group, .read_mode = DT_READ_STALE};
        const int code =
            dt_client_topic_list (groups->client, dt_text (""), s_add_topic, &self, &options, NULL);
        self.has_failed |= code != DT_SUCCESS;
    }
    dt_buffer_deinit (&self.labels);
    return !self.has_failed && !self.is_cut;
}
