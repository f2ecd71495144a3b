// dtctl_topic_show - show and list, for topics and for queues. Both actions print the same records.

#include <inttypes.h>
#include <stdio.h>

#include "dtkv/cli/dtctl_own.h"
#include "dtkv/cli/queue/dtctl_message.h"
#include "dtkv/cli/queue/dtctl_queue.h"
#include "dtkv/cli/text/dtctl_text.h"
#include "dtkv/client/wire/client_topic_body.h"
#include "dtkv/service/access/access_rule.h"
#include "dtkv/service/access/access_writer.h"
#include "transport/protocol/protocol_operation.h"
#include "transport/protocol/protocol_revoked.h"
#include "transport/protocol/protocol_topic.h"

// A number that is a field of the record, and a line of `show`. A table ends at a row without a field.
typedef struct {
    const char *field;
    const char *label;
    uint64_t value;
    void (*write) (dt_buffer_t *text, uint64_t value);
    bool zero_is_none;
} s_figure_t;

static void s_digits (dt_buffer_t *text, uint64_t number)
{
    dt_buffer_printf (text, "%" PRIu64, number);
}

static void s_yes (dt_buffer_t *text, uint64_t number)
{
    dt_buffer_printf (text, "%s", number ? "yes" : "no");
}

// `width` is that of the labels. With 0, there are no lines.
static void s_print_figures (dtctl_output_t *out, const s_figure_t *row, int width)
{
    dt_buffer_t text = {0};
    for (; row->field; row++) {
        if (row->write == s_yes) {
            dtctl_output_bool (out, row->field, row->value);
        } else if (row->write == dtctl_text_time) {
            dtctl_output_time (out, row->field, row->value);
        } else {
            dtctl_output_number (out, row->field, row->value);
        }
        dt_buffer_printf (&text, "%-*s", width, row->label);
        if (row->value == 0 && row->zero_is_none) {
            dt_buffer_printf (&text, "-");
        } else {
            row->write (&text, row->value);
        }
        dt_buffer_printf (&text, "\n");
    }
    dtctl_output_simple_raw (out, text.data, width ? text.bytes : 0);
    dt_buffer_deinit (&text);
}

static int s_list (dtctl_t *self, const char *action, dt_bytes_t path,
                   bool (*visit) (void *self, dt_bytes_t path, const dt_topic_t *topic))
{
    const dt_call_options_t options = dtctl_call_options (self, 0);
    dt_result_t *result;
    const int code = dt_client_topic_list (self->client, path, visit, self, &options, &result);
    if (code) {
        return dtctl_fail_free (action, path, code, &result);
    }
    // A listing of topics does not tell whether the path exists.
    const dt_call_options_t later = dtctl_call_options (self, 0);
    const bool is_missing =
        path.bytes > 0 && dt_client_get (self->client, path, &later, NULL) == DT_NOT_FOUND;
    return is_missing ? dtctl_fail (action, path, DT_NOT_FOUND, NULL) : 0;
}

static void s_json_number (dt_buffer_t *json, const char *name, uint64_t number)
{
    dt_buffer_printf (json, ",\"%s\":", name);
    dtctl_text_json_unsigned (json, number);
}

static void s_record_consumers (dtctl_t *self, const dt_topic_t *topic)
{
    const bool is_json = dtctl_output_format (self->out) == DTCTL_FORMAT_JSON;
    dt_iterator_t consumers = topic->consumers;
    dt_buffer_t text = {0};
    for (dt_consumer_t consumer; dt_consumer_next (&consumers, &consumer);) {
        if (!is_json) {
            dt_buffer_printf (&text, "%s", text.bytes ? ", " : "");
            dtctl_text_escape (&text, consumer.name.data, consumer.name.bytes);
            dt_buffer_printf (&text, " (lag %" PRIu64 ")", topic_lag (topic, &consumer));
            continue;
        }
        dt_buffer_printf (&text, "%s{\"name\":", text.bytes ? "," : "[");
        dtctl_output_json_bytes (&text, consumer.name.data, consumer.name.bytes, self->hex);
        s_json_number (&text, "position", consumer.position);
        s_json_number (&text, "lag", topic_lag (topic, &consumer));
        s_json_number (&text, "missed", topic_missed (topic, &consumer));
        s_json_number (&text, "time_ms", consumer.time_ms);
        s_json_number (&text, "dead", consumer.queue.dead);
        dt_buffer_printf (&text, ",\"queue\":%s}", consumer.is_queue ? "true" : "false");
    }
    if (is_json) {
        dt_buffer_printf (&text, "%s", text.bytes ? "]" : "[]");
    }
    dtctl_output_json (self->out, "consumers", text.data, text.bytes);
    dt_buffer_deinit (&text);
}

// The name of the principal that a change feed works for. NULL if it has none, or if this client may
// not see the name.
static const char *s_find_owner (dtctl_t *self, dt_bytes_t topic)
{
    const dt_call_options_t options = dtctl_call_options (self, DT_META);
    dt_buffer_t path = {0};
    dt_buffer_append (&path, topic.data, topic.bytes);
    dt_buffer_printf (&path, "." PROTOCOL_TOPIC_SOURCE_KEY);
    dt_result_t *result;
    dt_node_t source;
    char digits[24] = "";
    if (dt_client_get (self->client, dt_bytes (path.data, path.bytes), &options, &result) == 0 &&
        dt_result_node (result, &source) && source.meta.writer != DTKV_ACCESS_NOBODY) {
        (void) snprintf (digits, sizeof digits, "%" PRIu64, source.meta.writer);
        self->writers = self->writers ? self->writers : json_object ();
        access_find_writer (self->writers, digits, self->client, dtctl_call_options (self, 0));
    }
    dt_result_free (&result);
    dt_buffer_deinit (&path);
    return json_string_value (json_object_get (self->writers, digits));
}

// `stopped` is why a change feed has stopped. It and `owner` may be NULL.
static void s_print_topic (dtctl_t *self, dt_bytes_t path, const dt_topic_t *topic, bool is_long,
                           const char *owner, const char *stopped)
{
    const dt_topic_settings_t *settings = &topic->settings;
    const s_figure_t figures[] = {
        {"id", "id", topic->id, s_digits, false},
        {"first", "first", topic->first, s_digits, false},
        {"end", "end", topic->end, s_digits, false},
        {"messages", "messages", topic->end - topic->first, s_digits, false},
        {"bytes", "size", topic->bytes, dtctl_text_size, false},
        {"time", "newest", topic->time_ms, dtctl_text_time, true},
        {"keep_ms", "keep", settings->keep_ms, dtctl_text_duration, true},
        {"max_bytes", "max-bytes", settings->max_bytes, dtctl_text_size, true},
        {"max_messages", "max-messages", settings->max_messages, s_digits, true},
        {"until_consumed", "until-consumed", settings->until_consumed, s_yes, false},
        {"refuse_when_full", "refuse-when-full", settings->refuse_when_full, s_yes, false},
        {"timers", "timers", topic->timers, s_digits, false},
        {"producers", "producers", topic->producers, s_digits, false},
        {0},
    };
    dtctl_output_begin (self->out);
    dtctl_output_bytes (self->out, "topic", path.data, path.bytes);
    s_print_figures (self->out, figures, is_long ? 18 : 0);
    dtctl_message_field (self->out, "source", topic->source, !topic->source.data);
    if (owner && dtctl_output_format (self->out) == DTCTL_FORMAT_JSON) {
        dtctl_output_bytes (self->out, "owner", owner, strlen (owner));
    }
    if (stopped && dtctl_output_format (self->out) == DTCTL_FORMAT_JSON) {
        dtctl_output_text (self->out, "stopped", stopped);
    }
    s_record_consumers (self, topic);
    dtctl_output_end (self->out);
}

static int s_show_topic (dtctl_t *self, dt_bytes_t path, uint32_t number, void *user)
{
    (void) user;
    dt_topic_t topic;
    dt_result_t *result;
    const int rc = dtctl_topic_get (self, path, &topic, &result);
    if (rc) {
        return rc;
    }
    dtctl_output_simple_raw (self->out, "\n", number > 0);
    dtctl_partitions_label (self, path, ":\n");
    const char *stopped = protocol_revoked_stop (client_result_revoked (result));
    const char *owner = topic.source.data ? s_find_owner (self, path) : NULL;
    s_print_topic (self, path, &topic, true, owner, stopped);
    if (topic.source.data) {
        dtctl_output_simple (self->out, "%-18s", "source");
        dtctl_output_simple_bytes (self->out, topic.source.data, topic.source.bytes);
        dtctl_output_simple (self->out, "\n");
    }
    if (owner) {
        dtctl_output_simple (self->out, "%-18s", "owner");
        dtctl_output_simple_bytes (self->out, owner, strlen (owner));
        dtctl_output_simple (self->out, "\n");
    }
    if (stopped) {
        dtctl_output_simple (self->out, "%-18s%s\n", "stopped", stopped);
    }
    for (dt_consumer_t consumer; dt_consumer_next (&topic.consumers, &consumer);) {
        dtctl_output_simple (self->out, "%-18s", consumer.is_queue ? "queue" : "consumer");
        dtctl_output_simple_bytes (self->out, consumer.name.data, consumer.name.bytes);
        dtctl_output_simple (self->out, "\tposition %" PRIu64 ", lag %" PRIu64, consumer.position,
                             topic_lag (&topic, &consumer));
        if (consumer.queue.dead) {
            dtctl_output_simple (self->out, ", dead %" PRIu64, consumer.queue.dead);
        }
        if (topic_missed (&topic, &consumer)) {
            dtctl_output_simple (self->out, ", missed %" PRIu64, topic_missed (&topic, &consumer));
        }
        dtctl_output_simple (self->out, "\n");
    }
    dt_result_free (&result);
    return topic.consumers.malformed ? dtctl_fail_answer ("topic show") : 0;
}

int dtctl_topic_show (dtctl_t *self, const dtctl_partitions_t *topics)
{
    return dtctl_partitions_each (topics, self, s_show_topic, NULL);
}

static bool s_list_topic (void *user, dt_bytes_t path, const dt_topic_t *topic)
{
    dtctl_t *self = user;
    dtctl_output_simple_bytes (self->out, path.data, path.bytes);
    dtctl_output_simple (self->out,
                         "\t%" PRIu64 " messages\t%" PRIu64 " bytes\t%" PRIu32 " consumers",
                         topic->end - topic->first, topic->bytes, topic->consumers.left);
    dtctl_output_simple (self->out, "\t%" PRIu64 " timers\t%" PRIu64 " producers", topic->timers,
                         topic->producers);
    if (topic->source.data) {
        dtctl_output_simple (self->out, "\tsource ");
        dtctl_output_simple_bytes (self->out, topic->source.data, topic->source.bytes);
    }
    dtctl_output_simple (self->out, "%s\n", topic->id == 0 ? "\trestore not finished" : "");
    s_print_topic (self, path, topic, false, NULL, NULL);
    return !dtctl_output_is_unread (self->out);
}

// A path that is granted need not exist.
static int s_list_granted (dtctl_t *self, dt_bytes_t path)
{
    const dt_call_options_t options = dtctl_call_options (self, 0);
    dt_result_t *result;
    const int code =
        dt_client_topic_list (self->client, path, s_list_topic, self, &options, &result);
    return code ? dtctl_fail_free ("topic list", path, code, &result) : 0;
}

int dtctl_topic_list (dtctl_t *self, const dtctl_partitions_t *below)
{
    return self->args.arguments_count > 1
               ? s_list (self, "topic list", below->path, s_list_topic)
               : dtctl_own_each_path (self, PROTOCOL_RIGHT_READ | PROTOCOL_RIGHT_CREATE,
                                      s_list_granted);
}

// A word, and its explanation.
static const char *const *s_state (const dt_topic_t *topic, const dt_queue_t *queue)
{
    static const char *const restoring[] = {"restoring",
                                            ": the restore of its topic is not finished"};
    if (topic->id == 0) {
        return restoring;
    }
    static const char *const states[][2] = {
        {"running", ""},
        {"paused", ": dtctl queue resume continues"},
        {"max-open", ": no new job starts until an open one is finished"},
        {"dead-limit", ": no new job starts until dead letters are redriven or discarded"},
        {"group-limit",
         ": no new job starts, because the group has too many jobs and dead letters"},
        {"key-limit", ": later jobs wait, because too many earlier ones wait for their keys"},
        {"rate-limit", ": jobs wait for --rate or --rate-per-key"},
        {"blocked", ""},
    };
    return states[queue->blocked <= DT_BLOCKED_RATE ? queue->blocked : DT_BLOCKED_RATE + 1];
}

static void s_percent (dt_buffer_t *text, uint64_t number)
{
    dt_buffer_printf (text, "%" PRIu64 "%%", number);
}

// `name` is that of the flag, and `field` that in the record.
static void s_print_rate (dtctl_output_t *out, const char *name, const char *field,
                          const uint64_t rate[static 2], bool is_long)
{
    char period_field[32];
    (void) snprintf (period_field, sizeof period_field, "%s_period_ms", field);
    dtctl_output_number (out, field, rate[0]);
    dtctl_output_number (out, period_field, rate[1]);
    dt_buffer_t text = {0};
    dt_buffer_printf (&text, rate[0] ? "%-14s%" PRIu64 "/" : "%-14s-", name, rate[0]);
    if (rate[0]) {
        dtctl_text_duration (&text, rate[1]);
    }
    dt_buffer_printf (&text, "\n");
    dtctl_output_simple_raw (out, text.data, is_long ? text.bytes : 0);
    dt_buffer_deinit (&text);
}

// `age_ms` is NULL if it is not known.
static void s_print_queue (dtctl_output_t *out, dt_bytes_t path, const dt_topic_t *topic,
                           const dt_consumer_t *consumer, const uint64_t *age_ms, bool is_long)
{
    dt_queue_flow_t flow = {0};
    (void) dt_topic_queue_flow (topic, consumer->name, &flow);
    const dt_queue_t *queue = &consumer->queue;
    const dt_queue_settings_t *settings = &queue->settings;
    const char *const *state = s_state (topic, queue);
    const s_figure_t figures[] = {
        {"id", "id", queue->id, s_digits, false},
        {"position", "position", consumer->position, s_digits, false},
        {"next", "next", queue->next, s_digits, false},
        {"unfinished", "unfinished", topic_lag (topic, consumer), s_digits, false},
        {"held", "held", queue->held, s_digits, false},
        {"delayed", "delayed", queue->delayed, s_digits, false},
        {"ready", "ready", queue->ready, s_digits, false},
        {"dead", "dead", queue->dead, s_digits, false},
        {"acknowledged", "acknowledged", queue->acknowledged, s_digits, false},
        {"failures", "failures", queue->failures, s_digits, false},
        {"missed", "missed", queue->missed, s_digits, false},
        {"idle_workers", "idle-workers", queue->waiting_takes, s_digits, false},
        {"copied_bytes", "copies", queue->copied_bytes, dtctl_text_size, false},
        {"lease_ms", "lease", settings->lease_ms, dtctl_text_duration, false},
        {"max_attempts", "max-attempts", settings->max_attempts, s_digits, false},
        {"backoff_ms", "backoff", settings->backoff_ms, dtctl_text_duration, false},
        {"max_backoff_ms", "max-backoff", settings->max_backoff_ms, dtctl_text_duration, false},
        {"max_open", "max-open", settings->max_open, s_digits, false},
        {"order_by_key", "order-by-key", settings->order_by_key, s_yes, false},
        {"fair", "fair", flow.fair, s_yes, false},
        {"jitter_percent", "jitter", flow.jitter_percent, s_percent, false},
        {0},
    };
    const s_figure_t age[] = {
        {age_ms ? "oldest_age_ms" : NULL, "oldest-age", age_ms ? *age_ms : 0, dtctl_text_duration,
         true},
        {0},
    };
    if (is_long) {
        dtctl_output_simple (out, "%-14s%s%s\n", "state", state[0], state[1]);
    }
    dtctl_output_begin (out);
    dtctl_output_bytes (out, "topic", path.data, path.bytes);
    dtctl_output_bytes (out, "consumer", consumer->name.data, consumer->name.bytes);
    dtctl_output_text (out, "state", state[0]);
    s_print_figures (out, figures, is_long ? 14 : 0);
    s_print_rate (out, "rate", "rate", (uint64_t[]){flow.rate, flow.rate_period_ms}, is_long);
    s_print_rate (out, "rate-per-key", "rate_per_key",
                  (uint64_t[]){flow.rate_per_key, flow.rate_per_key_period_ms}, is_long);
    s_print_figures (out, age, is_long ? 14 : 0);
    dtctl_output_end (out);
}

static int s_show_queue (dtctl_t *self, dt_bytes_t path, uint32_t number, void *name)
{
    const dt_queue_name_t queue = {path, *(dt_bytes_t *) name};
    const dt_call_options_t options = dtctl_call_options (self, 0);
    dt_result_t *result;
    dt_topic_t topic = {0};
    dt_consumer_t consumer;
    const int code = dt_client_queue_get (self->client, &queue, &options, &consumer, &result);
    const int rc = code ? dtctl_queue_fail ("queue", &queue, code, result)
                   : dt_result_topic (result, &topic) ? 0
                                                      : dtctl_fail_answer ("queue");
    if (rc == 0) {
        dtctl_output_simple_raw (self->out, "\n", number > 0);
        dtctl_partitions_label (self, path, ":\n");
        // The rest is worth showing if the oldest message is damaged.
        uint64_t age_ms;
        const dt_call_options_t later = dtctl_call_options (self, 0);
        const bool has_age = dt_client_queue_age (self->client, &queue, &later, &age_ms, NULL) == 0;
        s_print_queue (self->out, path, &topic, &consumer, has_age ? &age_ms : NULL, true);
    }
    dt_result_free (&result);
    return rc;
}

int dtctl_queue_show (dtctl_t *self, const dtctl_partitions_t *topics, dt_bytes_t name)
{
    return dtctl_partitions_each (topics, self, s_show_queue, &name);
}

static bool s_list_queues (void *user, dt_bytes_t path, const dt_topic_t *topic)
{
    dtctl_output_t *out = ((dtctl_t *) user)->out;
    dt_iterator_t consumers = topic->consumers;
    for (dt_consumer_t each; dt_consumer_next (&consumers, &each);) {
        if (each.is_queue) {
            dtctl_output_simple_bytes (out, path.data, path.bytes);
            dtctl_output_simple (out, "\t");
            dtctl_output_simple_bytes (out, each.name.data, each.name.bytes);
            dtctl_output_simple (
                out, "\t%s\t%" PRIu64 " unfinished\t%" PRIu64 " dead\t%" PRIu64 " missed\n",
                s_state (topic, &each.queue)[0], topic_lag (topic, &each), each.queue.dead,
                each.queue.missed);
            s_print_queue (out, path, topic, &each, NULL, false);
        }
    }
    return !dtctl_output_is_unread (out);
}

int dtctl_queue_list (dtctl_t *self, const dt_queue_name_t *below)
{
    return s_list (self, "queue ls", below->topic, s_list_queues);
}
