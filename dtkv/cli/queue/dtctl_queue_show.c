// dtctl_queue_show - queue show and queue ls. Both print the same record for a queue.

#include <inttypes.h>

#include "dtkv/cli/dtctl_topics.h"
#include "dtkv/cli/queue/dtctl_queue.h"
#include "dtkv/cli/text/dtctl_text.h"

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
        {"blocked", ""},
    };
    return states[queue->blocked <= DT_BLOCKED_GROUP ? queue->blocked : DT_BLOCKED_GROUP + 1];
}

static void s_print (dtctl_output_t *out, dt_bytes_t path, const dt_topic_t *topic,
                     const dt_consumer_t *consumer, bool is_long)
{
    const dt_queue_t *queue = &consumer->queue;
    const struct {
        const char *field;
        const char *label;
        uint64_t value;
        void (*write) (dt_buffer_t *text, uint64_t value); // NULL: as digits.
    } rows[] = {
        {"id", "id", queue->id, NULL},
        {"position", "position", consumer->position, NULL},
        {"next", "next", queue->next, NULL},
        {"unfinished", "unfinished", topic_lag (topic, consumer), NULL},
        {"held", "held", queue->held, NULL},
        {"delayed", "delayed", queue->delayed, NULL},
        {"ready", "ready", queue->ready, NULL},
        {"dead", "dead", queue->dead, NULL},
        {"acknowledged", "acknowledged", queue->acknowledged, NULL},
        {"failures", "failures", queue->failures, NULL},
        {"missed", "missed", queue->missed, NULL},
        {"idle_workers", "idle-workers", queue->waiting_takes, NULL},
        {"copied_bytes", "copies", queue->copied_bytes, dtctl_text_size},
        {"lease_ms", "lease", queue->settings.lease_ms, dtctl_text_duration},
        {"max_attempts", "max-attempts", queue->settings.max_attempts, NULL},
        {"backoff_ms", "backoff", queue->settings.backoff_ms, dtctl_text_duration},
        {"max_backoff_ms", "max-backoff", queue->settings.max_backoff_ms, dtctl_text_duration},
        {"max_open", "max-open", queue->settings.max_open, NULL},
    };
    dt_buffer_t text = {0};
    dt_buffer_printf (&text, "%-14s%s%s\n", "state", s_state (topic, queue)[0],
                      s_state (topic, queue)[1]);
    dtctl_output_begin (out);
    dtctl_output_bytes (out, "topic", path.data, path.bytes);
    dtctl_output_bytes (out, "consumer", consumer->name.data, consumer->name.bytes);
    dtctl_output_text (out, "state", s_state (topic, queue)[0]);
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        dtctl_output_number (out, rows[i].field, rows[i].value);
        dt_buffer_printf (&text, "%-14s", rows[i].label);
        if (rows[i].write) {
            rows[i].write (&text, rows[i].value);
        } else {
            dt_buffer_printf (&text, "%" PRIu64, rows[i].value);
        }
        dt_buffer_printf (&text, "\n");
    }
    dtctl_output_bool (out, "order_by_key", queue->settings.order_by_key);
    dt_buffer_printf (&text, "%-14s%s\n", "order-by-key",
                      queue->settings.order_by_key ? "yes" : "no");
    dtctl_output_end (out);
    dtctl_output_simple_raw (out, text.data, is_long ? text.bytes : 0);
    dt_buffer_deinit (&text);
}

static int s_show (dtctl_t *self, dt_bytes_t path, uint32_t number, void *name)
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
        s_print (self->out, path, &topic, &consumer, true);
    }
    dt_result_free (&result);
    return rc;
}

int dtctl_queue_show (dtctl_t *self, const dtctl_partitions_t *topics, dt_bytes_t name)
{
    return dtctl_partitions_each (topics, self, s_show, &name);
}

static bool s_list_topic (void *user, dt_bytes_t path, const dt_topic_t *topic)
{
    dtctl_output_t *out = user;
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
            s_print (out, path, topic, &each, false);
        }
    }
    return !dtctl_output_is_unread (out);
}

int dtctl_queue_list (dtctl_t *self, const dt_queue_name_t *below)
{
    const dt_call_options_t options = dtctl_call_options (self, 0);
    dt_result_t *result;
    const int code = dt_client_topic_list (self->client, below->topic, s_list_topic, self->out,
                                           &options, &result);
    return code ? dtctl_fail_free ("queue ls", below->topic, code, &result)
                : dtctl_check_listed (self, "queue ls", below->topic);
}
