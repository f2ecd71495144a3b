// console_timers - lists, shows, sets, moves and cancels the timers of a topic.

#include "dtkv/client/wire/client_timer_body.h"
#include "dtkv/server/console/api/console_once.h"
#include "dtkv/server/console/api/console_routes.h"
#include "dtkv/server/console/api/console_topic_json.h"
#include "transport/protocol/protocol_topic.h"

enum { PAGE_BYTES = 1024 * 1024 }; // An answer ends after so many bytes of messages.

// Returns NULL if the reply is malformed.
static json_t *s_show_timer (dt_bytes_t topic, const dt_result_t *result, uint64_t from)
{
    dt_timer_t timer;
    dt_timer_page_t page;
    client_timer_more_t more;
    if (!client_result_timer (result, &timer, &more, &page)) {
        return NULL;
    }
    json_t *messages = json_array ();
    uint64_t next = 0;
    for (size_t bytes = 0; bytes < PAGE_BYTES && next < timer.count; next++) {
        dt_message_t message;
        if (!dt_timer_message_next (&page, &message)) {
            json_decref (messages);
            return NULL;
        }
        if (next >= from) {
            json_t *item = console_json_message (&message);
            json_object_del (item, "offset");
            json_object_del (item, "time_ms");
            json_array_append_new (messages, item);
            bytes += console_message_bytes (&message);
        }
    }
    json_t *self = console_json_timer (topic, &timer, &more);
    json_object_set_new (self, "next",
                         next < timer.count ? console_json_number (next) : json_null ());
    json_object_set_new (self, "messages", messages);
    return self;
}

void console_timers_get (console_call_t *call)
{
    uint64_t from = 0;
    if (call->directory) {
        console_topic_children (call, dt_client_timer_page, console_json_timers);
    } else if (console_call_allows (call, CONSOLE_NAMES ("from")) &&
               console_call_is_unconditional (call) &&
               console_call_number (call, "from", UINT32_MAX, &from) &&
               console_call_split (call, PROTOCOL_TOPIC_TIMERS)) {
        const dt_bytes_t topic = call->queue.topic;
        const int code = dt_client_timer_get (call->client, topic, call->queue.consumer, NULL,
                                              console_reply (call));
        if (console_call_charge_reply (call, call->result)) {
            console_finish_json (call, code, 200,
                                 code == DT_SUCCESS ? s_show_timer (topic, call->result, from)
                                                    : NULL);
        }
    }
}

// The timer's count stays 0 if it is only to be moved.
static bool s_read (console_call_t *call, dt_timer_set_t *timer, dt_schedule_t *schedule)
{
    json_t *messages = json_object_get (call->body, "messages");
    service_problem_t problem;
    if (!topic_batch_due (call->body, timer->name.data && !timer->keep_existing, &timer->due,
                          schedule, &problem) ||
        (messages && !topic_batch_read (&call->batch, messages, &problem))) {
        return console_refuse_input (call, &problem);
    }
    timer->messages = call->batch.messages;
    timer->count = call->batch.count;
    return true;
}

static int s_send (console_call_t *call, dt_bytes_t topic, const dt_timer_set_t *timer,
                   const dt_schedule_t *schedule)
{
    dt_client_t *client = call->client;
    dt_result_t **reply = console_reply (call);
    return schedule->cron.data
               ? dt_client_schedule_set (client, topic, timer, schedule, NULL, reply)
           : timer->count > 0
               ? dt_client_timer_set (client, topic, timer, NULL, reply)
               : dt_client_timer_move (client, topic, timer->name, timer->due, NULL, reply);
}

static int s_send_guarded (console_call_t *call, dt_bytes_t topic, const dt_timer_set_t *timer,
                           const dt_schedule_t *schedule)
{
    dt_txn_t *txn = dt_txn_new ();
    if (schedule->cron.data) {
        dt_txn_schedule_set (txn, topic, timer, schedule);
    } else if (timer->count > 0) {
        dt_txn_timer_set (txn, topic, timer);
    } else {
        dt_txn_timer_move (txn, topic, timer->name, timer->due);
    }
    console_once_keep_results (call);
    return console_once_write (call, txn);
}

static void s_set (console_call_t *call, dt_bytes_t topic, dt_timer_set_t timer)
{
    dt_schedule_t schedule = {0};
    if (!console_call_allows (call, CONSOLE_NAMES (NULL)) ||
        !console_fields_read (call, JSON_ALLOW_NUL,
                              CONSOLE_NAMES ("messages", "delay_ms", "at_ms", "cron", "zone")) ||
        !s_read (call, &timer, &schedule)) {
        return;
    }
    if (schedule.cron.data && !timer.name.data) {
        console_invalid (call, "a schedule needs a name; use PUT /v1/timers/TOPIC/NAME");
        return;
    }
    // A transaction would count as done even if the timer existed.
    if (timer.keep_existing && !console_once_claim (call)) {
        return;
    }
    const int code =
        (console_once_marker (call) ? s_send_guarded : s_send) (call, topic, &timer, &schedule);
    dt_bytes_t name;
    if (code == DT_SUCCESS) {
        console_finish_json (call, code, 201,
                             dt_result_timer_name (call->result, &name)
                                 ? console_json_child (topic, PROTOCOL_TOPIC_TIMERS, name)
                                 : NULL);
    } else if (code == DT_SUCCESS_OVERWRITE && timer.keep_existing) {
        console_refuse (call, 412, DT_CAS_MISMATCH, "the timer already exists");
    } else {
        console_finish (call, code, 204);
    }
}

void console_timers_put (console_call_t *call)
{
    const char *none_match = call->condition.none_match;
    if (call->condition.match || (none_match && strcmp (none_match, "*") != 0)) {
        console_invalid (call, "the only condition for a timer is If-None-Match: *");
    } else if (console_call_split (call, PROTOCOL_TOPIC_TIMERS)) {
        s_set (call, call->queue.topic,
               (dt_timer_set_t){.name = call->queue.consumer, .keep_existing = none_match != NULL});
    }
}

void console_timers_post (console_call_t *call)
{
    s_set (call, console_call_path (call), (dt_timer_set_t){0});
}

void console_timers_delete (console_call_t *call)
{
    if (!console_call_split (call, PROTOCOL_TOPIC_TIMERS)) {
        return;
    }
    bool existed = false;
    const int code = dt_client_timer_cancel (call->client, call->queue.topic, call->queue.consumer,
                                             NULL, &existed, console_reply (call));
    if (code == DT_SUCCESS && !existed) {
        console_refuse (call, 404, DT_NOT_FOUND,
                        "there is no such timer; it may have fired or been cancelled");
    } else {
        console_finish (call, code, 204);
    }
}
