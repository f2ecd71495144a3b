// dtctl_topic_show - topic show and topic list. Both print the same record for a topic.

#include <inttypes.h>

#include "dtkv/cli/dtctl_topics.h"
#include "dtkv/cli/queue/dtctl_message.h"
#include "dtkv/cli/queue/dtctl_queue.h"
#include "dtkv/cli/text/dtctl_text.h"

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

static void s_record (dtctl_t *self, dt_bytes_t path, const dt_topic_t *topic)
{
    dtctl_output_t *out = self->out;
    dtctl_output_begin (out);
    dtctl_output_bytes (out, "topic", path.data, path.bytes);
    dtctl_output_number (out, "id", topic->id);
    dtctl_output_number (out, "first", topic->first);
    dtctl_output_number (out, "end", topic->end);
    dtctl_output_number (out, "messages", topic->end - topic->first);
    dtctl_output_number (out, "bytes", topic->bytes);
    dtctl_output_time (out, "time", topic->time_ms);
    dtctl_output_number (out, "keep_ms", topic->settings.keep_ms);
    dtctl_output_number (out, "max_bytes", topic->settings.max_bytes);
    dtctl_output_number (out, "max_messages", topic->settings.max_messages);
    dtctl_output_bool (out, "until_consumed", topic->settings.until_consumed);
    dtctl_output_bool (out, "refuse_when_full", topic->settings.refuse_when_full);
    dtctl_output_number (out, "timers", topic->timers);
    dtctl_output_number (out, "producers", topic->producers);
    dtctl_message_field (out, "source", topic->source, !topic->source.data);
    s_record_consumers (self, topic);
    dtctl_output_end (out);
}

static void s_digits (dt_buffer_t *text, uint64_t number)
{
    dt_buffer_printf (text, "%" PRIu64, number);
}

static void s_yes (dt_buffer_t *text, uint64_t number)
{
    dt_buffer_printf (text, "%s", number ? "yes" : "no");
}

static void s_print_fields (dtctl_output_t *out, const dt_topic_t *topic)
{
    const struct {
        const char *name;
        uint64_t value;
        void (*write) (dt_buffer_t *text, uint64_t value);
        bool zero_is_none;
    } rows[] = {
        {"id", topic->id, s_digits, false},
        {"first", topic->first, s_digits, false},
        {"end", topic->end, s_digits, false},
        {"messages", topic->end - topic->first, s_digits, false},
        {"size", topic->bytes, dtctl_text_size, false},
        {"newest", topic->time_ms, dtctl_text_time, true},
        {"keep", topic->settings.keep_ms, dtctl_text_duration, true},
        {"max-bytes", topic->settings.max_bytes, dtctl_text_size, true},
        {"max-messages", topic->settings.max_messages, s_digits, true},
        {"until-consumed", topic->settings.until_consumed, s_yes, false},
        {"refuse-when-full", topic->settings.refuse_when_full, s_yes, false},
        {"timers", topic->timers, s_digits, false},
        {"producers", topic->producers, s_digits, false},
    };
    dt_buffer_t text = {0};
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        dt_buffer_printf (&text, "%-18s", rows[i].name);
        if (rows[i].value == 0 && rows[i].zero_is_none) {
            dt_buffer_printf (&text, "-");
        } else {
            rows[i].write (&text, rows[i].value);
        }
        dt_buffer_printf (&text, "\n");
    }
    dtctl_output_simple_raw (out, text.data, text.bytes);
    dt_buffer_deinit (&text);
}

static int s_show (dtctl_t *self, dt_bytes_t path, uint32_t number, void *user)
{
    (void) user;
    dt_topic_t topic;
    dt_result_t *result;
    const int rc = dtctl_topic_get (self, path, &topic, &result);
    if (rc) {
        return rc;
    }
    s_record (self, path, &topic);
    dtctl_output_simple_raw (self->out, "\n", number > 0);
    dtctl_partitions_label (self, path, ":\n");
    s_print_fields (self->out, &topic);
    if (topic.source.data) {
        dtctl_output_simple (self->out, "%-18s", "source");
        dtctl_output_simple_bytes (self->out, topic.source.data, topic.source.bytes);
        dtctl_output_simple (self->out, "\n");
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
    return dtctl_partitions_each (topics, self, s_show, NULL);
}

static bool s_list_one (void *user, dt_bytes_t path, const dt_topic_t *topic)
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
    s_record (self, path, topic);
    return !dtctl_output_is_unread (self->out);
}

int dtctl_check_listed (dtctl_t *self, const char *action, dt_bytes_t path)
{
    const dt_call_options_t options = dtctl_call_options (self, 0);
    const bool is_missing =
        path.bytes > 0 && dt_client_get (self->client, path, &options, NULL) == DT_NOT_FOUND;
    return is_missing ? dtctl_fail (action, path, DT_NOT_FOUND, NULL) : 0;
}

int dtctl_topic_list (dtctl_t *self, const dtctl_partitions_t *below)
{
    const dt_bytes_t path = below->path;
    const dt_call_options_t options = dtctl_call_options (self, 0);
    dt_result_t *result;
    const int code = dt_client_topic_list (self->client, path, s_list_one, self, &options, &result);
    return code ? dtctl_fail_free ("topic list", path, code, &result)
                : dtctl_check_listed (self, "topic list", path);
}
