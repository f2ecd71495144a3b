#include "dtkv/server/console/api/console_topic_json.h"

#include "dtkv/client/wire/client_timer_body.h"
#include "dtkv/service/tree/document_stored.h"
#include "transport/protocol/protocol_revoked.h"
#include "transport/protocol/protocol_topic.h"

enum { HEADER_BYTES = 256 }; // What a header counts in addition, because it is large as a json_t.

// A newer node may send a number that has no name here.
static json_t *s_show_blocked (unsigned why)
{
    static const char *const names[] = {NULL,         "paused", "max_open", "dead_letters",
                                        "group_jobs", "keys",   "rate"};
    return why ? json_string (why <= DT_BLOCKED_RATE ? names[why] : "unknown") : json_null ();
}

static json_t *s_show_id (uint64_t id)
{
    return id == 0 ? json_null () : console_json_digits (id);
}

static json_t *s_show_limit (uint64_t limit)
{
    return limit == 0 ? json_null () : console_json_number (limit);
}

static json_t *s_show_settings (const dt_topic_settings_t *settings)
{
    return json_pack ("{s:o, s:o, s:o, s:b, s:b}", "keep_ms", s_show_limit (settings->keep_ms),
                      "max_bytes", s_show_limit (settings->max_bytes), "max_messages",
                      s_show_limit (settings->max_messages), "until_consumed",
                      settings->until_consumed != 0, "refuse_when_full",
                      settings->refuse_when_full != 0);
}

static void s_set (json_t *self, const char *name, uint64_t number)
{
    json_object_set_new (self, name, console_json_number (number));
}

static json_t *s_show_queue_settings (const dt_queue_settings_t *settings,
                                      const dt_queue_flow_t *flow)
{
    json_t *self = json_object ();
    s_set (self, "lease_ms", settings->lease_ms);
    json_object_set_new (self, "max_attempts", s_show_limit (settings->max_attempts));
    s_set (self, "backoff_ms", settings->backoff_ms);
    s_set (self, "max_backoff_ms", settings->max_backoff_ms);
    s_set (self, "max_open", settings->max_open);
    json_object_set_new (self, "paused", json_boolean (settings->paused));
    json_object_set_new (self, "order_by_key", json_boolean (settings->order_by_key));
    json_object_set_new (self, "fair", json_boolean (flow->fair));
    s_set (self, "jitter_percent", flow->jitter_percent);
    json_object_set_new (self, "rate", s_show_limit (flow->rate));
    s_set (self, "rate_period_ms", flow->rate_period_ms);
    json_object_set_new (self, "rate_per_key", s_show_limit (flow->rate_per_key));
    s_set (self, "rate_per_key_period_ms", flow->rate_per_key_period_ms);
    return self;
}

static json_t *s_show_queue (const dt_queue_t *queue, const dt_queue_flow_t *flow)
{
    json_t *self = json_pack ("{s:o}", "queue_id", s_show_id (queue->id));
    s_set (self, "next", queue->next);
    s_set (self, "held", queue->held);
    s_set (self, "delayed", queue->delayed);
    s_set (self, "ready", queue->ready);
    s_set (self, "dead", queue->dead);
    s_set (self, "acknowledged", queue->acknowledged);
    s_set (self, "failures", queue->failures);
    s_set (self, "waiting_takes", queue->waiting_takes);
    s_set (self, "copied_bytes", queue->copied_bytes);
    json_object_set_new (self, "blocked", s_show_blocked (queue->blocked));
    json_object_set_new (self, "settings", s_show_queue_settings (&queue->settings, flow));
    return self;
}

json_t *console_json_consumer (dt_bytes_t path, const dt_topic_t *topic,
                               const dt_consumer_t *consumer)
{
    const uint64_t missed = topic_missed (topic, consumer);
    json_t *self = console_json_key (path, false);
    s_set (self, "offset", consumer->position);
    s_set (self, "modify_time_ms", consumer->time_ms);
    // In this API, the lag of a position includes what it has missed.
    s_set (self, "lag", topic_lag (topic, consumer) + (consumer->is_queue ? 0 : missed));
    s_set (self, "missed", missed);
    if (consumer->is_queue) {
        dt_queue_flow_t flow = {0};
        (void) dt_topic_queue_flow (topic, consumer->name, &flow);
        json_object_set_new (self, "queue", s_show_queue (&consumer->queue, &flow));
    }
    return self;
}

static json_t *s_show_consumers (dt_bytes_t path, const dt_topic_t *topic)
{
    json_t *list = json_array ();
    dt_iterator_t consumers = topic->consumers;
    dt_buffer_t whole = {0};
    for (dt_consumer_t consumer; dt_consumer_next (&consumers, &consumer);) {
        const dt_bytes_t own = document_whole_path (&whole, path, consumer.name);
        json_array_append_new (list, console_json_consumer (own, topic, &consumer));
    }
    dt_buffer_deinit (&whole);
    return list;
}

json_t *console_json_topic (dt_bytes_t path, const dt_topic_t *topic)
{
    json_t *self = console_json_key (path, false);
    json_object_set_new (self, "topic_id", console_json_digits (topic->id));
    s_set (self, "first", topic->first);
    s_set (self, "end", topic->end);
    s_set (self, "messages", topic->end - topic->first);
    s_set (self, "bytes", topic->bytes);
    json_object_set_new (self, "time_ms",
                         topic->end > 0 ? console_json_number (topic->time_ms) : json_null ());
    json_object_set_new (self, "settings", s_show_settings (&topic->settings));
    s_set (self, "timers", topic->timers);
    s_set (self, "producers", topic->producers);
    json_object_set_new (self, "source",
                         topic->source.data ? console_json_path (topic->source, false)
                                            : json_null ());
    json_object_set_new (self, "consumers", s_show_consumers (path, topic));
    return console_json_with_params (self);
}

static json_t *s_show_part (dt_bytes_t bytes, bool is_nil)
{
    return is_nil ? json_null () : console_json_bytes (bytes);
}

json_t *console_json_message (const dt_message_t *message)
{
    json_t *headers = json_array ();
    for (uint32_t i = 0; i < message->header_count; i++) {
        const dt_header_t *header = &message->headers[i];
        json_array_append_new (headers,
                               json_pack ("{s:o, s:o}", "name", console_json_bytes (header->name),
                                          "value", s_show_part (header->value, header->is_nil)));
    }
    json_t *self = json_object ();
    s_set (self, "offset", message->offset);
    s_set (self, "time_ms", message->time_ms);
    json_object_set_new (self, "key", s_show_part (message->key, !message->key.data));
    json_object_set_new (self, "value", s_show_part (message->value, message->is_nil));
    json_object_set_new (self, "headers", headers);
    return self;
}

size_t console_message_bytes (const dt_message_t *message)
{
    size_t bytes = message->key.bytes + message->value.bytes;
    for (uint32_t i = 0; i < message->header_count; i++) {
        bytes += HEADER_BYTES + message->headers[i].name.bytes + message->headers[i].value.bytes;
    }
    return bytes;
}

json_t *console_json_child (dt_bytes_t topic, const char *directory, dt_bytes_t name)
{
    dt_buffer_t path = {0};
    dt_buffer_append (&path, topic.data, topic.bytes);
    dt_buffer_printf (&path, ".%s.", directory);
    dt_buffer_append (&path, name.data, name.bytes);
    json_t *self = console_json_key (dt_bytes (path.data, path.bytes), false);
    dt_buffer_deinit (&path);
    return self;
}

json_t *console_json_timer (dt_bytes_t topic, const dt_timer_t *timer,
                            const client_timer_more_t *more)
{
    json_t *self = console_json_child (topic, PROTOCOL_TOPIC_TIMERS, timer->name);
    s_set (self, "left_ms", timer->left_ms);
    s_set (self, "count", timer->count);
    s_set (self, "bytes", timer->bytes);
    s_set (self, "modify_time_ms", timer->time_ms);
    const dt_schedule_t *schedule = &more->schedule;
    if (schedule->cron.data) {
        json_object_set_new (self, "cron",
                             json_stringn (schedule->cron.data, schedule->cron.bytes));
        json_object_set_new (self, "zone",
                             json_stringn (schedule->zone.data, schedule->zone.bytes));
        s_set (self, "next_time_ms", schedule->next_ms);
    }
    if (more->revoked & PROTOCOL_REVOKED_STOPPED) {
        json_object_set_new (self, "held", json_true ());
    }
    return self;
}

json_t *console_json_producer (dt_bytes_t topic, const dt_producer_info_t *producer)
{
    json_t *self = console_json_child (topic, PROTOCOL_TOPIC_PRODUCERS, producer->name);
    json_object_set_new (self, "epoch", console_json_digits (producer->epoch));
    s_set (self, "sequence", producer->sequence);
    json_object_set_new (self, "checkpoint",
                         s_show_part (producer->checkpoint, !producer->checkpoint.data));
    s_set (self, "modify_time_ms", producer->time_ms);
    return self;
}

json_t *console_json_page (json_t *items, const dt_iterator_t *list, json_t *next)
{
    json_t *page =
        console_json_with_params (json_pack ("{s:o, s:o}", "next", next, "items", items));
    if (list->malformed) {
        json_decref (page);
        return NULL;
    }
    return page;
}

json_t *console_json_timers (dt_bytes_t topic, const dt_result_t *result)
{
    dt_iterator_t list;
    bool has_more;
    if (!dt_result_timers (result, &list, &has_more)) {
        return NULL;
    }
    json_t *items = json_array ();
    dt_bytes_t last = {0};
    client_timer_more_t more;
    for (dt_timer_t timer; client_timer_next (&list, &timer, &more); last = timer.name) {
        json_array_append_new (items, console_json_timer (topic, &timer, &more));
    }
    return console_json_page (items, &list,
                              has_more ? console_json_path (last, false) : json_null ());
}

json_t *console_json_producers (dt_bytes_t topic, const dt_result_t *result)
{
    dt_iterator_t list;
    bool has_more;
    if (!dt_result_producers (result, &list, &has_more)) {
        return NULL;
    }
    json_t *items = json_array ();
    dt_bytes_t last = {0};
    for (dt_producer_info_t producer; dt_producer_info_next (&list, &producer);
         last = producer.name) {
        json_array_append_new (items, console_json_producer (topic, &producer));
    }
    return console_json_page (items, &list,
                              has_more ? console_json_path (last, false) : json_null ());
}

json_t *console_json_job (const dt_job_info_t *job)
{
    json_t *self = json_object ();
    s_set (self, "offset", job->offset);
    json_object_set_new (self, "state", json_string (topic_job_state (job->state)));
    s_set (self, "attempts", job->attempts);
    json_object_set_new (self, "token", s_show_id (job->token));
    json_object_set_new (self, "session", s_show_id (job->session_id));
    s_set (self, "left_ms", job->left_ms);
    s_set (self, "time_ms", job->time_ms);
    json_object_set_new (self, "cause",
                         job->cause ? json_string (topic_job_cause (job->cause)) : json_null ());
    json_object_set_new (self, "reason",
                         job->reason.data ? console_json_text (job->reason) : json_null ());
    return self;
}

json_t *console_json_taken (const dt_taken_t *taken, json_t *items)
{
    json_t *self = json_pack ("{s:o, s:o}", "queue_id", s_show_id (taken->queue_id), "token",
                              s_show_id (taken->token));
    s_set (self, "lease_ms", taken->lease_ms);
    // The figures date from before the wait, and must not contradict the jobs that ended it.
    const uint64_t count = json_array_size (items);
    s_set (self, "unfinished", taken->unfinished > count ? taken->unfinished : count);
    s_set (self, "missed", taken->missed);
    json_object_set_new (self, "blocked", s_show_blocked (count ? DT_BLOCKED_NOT : taken->blocked));
    json_object_set_new (self, "items", items);
    return self;
}
