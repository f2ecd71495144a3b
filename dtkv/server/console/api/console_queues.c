// console_queues - shows, adds, changes, moves and removes a work queue, and settles its dead letters.

#include "dtkv/server/console/api/console_routes.h"
#include "dtkv/server/console/api/console_topic_json.h"
#include "transport/protocol/protocol_queue.h"

void console_queues_get (console_call_t *call)
{
    if (!console_call_flag (call, "past", &(bool){false}) || !console_call_split (call, NULL)) {
        return;
    }
    dt_consumer_t consumer;
    dt_topic_t topic;
    const int code =
        dt_client_queue_get (call->client, &call->queue, NULL, &consumer, console_reply (call));
    const dt_result_t *result = call->result;
    if (code == DT_SUCCESS && dt_result_topic (result, &topic)) {
        json_t *json = console_json_consumer (console_call_path (call), &topic, &consumer);
        uint64_t age_ms;
        const bool has_age =
            dt_client_queue_age (call->client, &call->queue, NULL, &age_ms, NULL) == 0;
        json_object_set_new (json_object_get (json, "queue"), "oldest_age_ms",
                             has_age ? console_json_number (age_ms) : json_null ());
        console_answer_json (call, 200, console_with_past (call, json));
    } else {
        // The result may be that of a successful topic_get.
        console_fail (call, code ? code : DT_MALFORMED, result && result->code ? result : NULL);
    }
}

static bool s_read_start (console_call_t *call, dt_queue_start_t *start)
{
    const json_t *from = json_object_get (call->body, "from");
    const json_t *time_ms = json_object_get (call->body, "time_ms");
    const char *word = json_string_value (from);
    if (from && time_ms) {
        return console_invalid (call, "give only one of from and time_ms");
    }
    *start = (dt_queue_start_t){.from = time_ms ? DT_FROM_TIME
                                        : from  ? DT_FROM_OFFSET
                                                : DT_FROM_FIRST};
    if (!word || (*word >= '0' && *word <= '9')) {
        return console_fields_number (call, from ? "from" : "time_ms", 0, INT64_MAX,
                                      &start->number);
    }
    const bool is_end = strcmp (word, "end") == 0;
    if ((!is_end && strcmp (word, "first") != 0) || strlen (word) != json_string_length (from)) {
        return console_invalid (call, "from must be \"first\", \"end\" or an offset");
    }
    start->from = is_end ? DT_FROM_END : DT_FROM_FIRST;
    return true;
}

static bool s_has_start (console_call_t *call)
{
    return json_object_get (call->body, "from") || json_object_get (call->body, "time_ms");
}

typedef struct {
    dt_queue_settings_t basic;
    dt_queue_flow_t flow;
} s_settings_t;

// A limit may be null instead of 0.
static bool s_read_settings (console_call_t *call, s_settings_t *settings)
{
    // Both lists begin in the order of protocol_queue_setting_t.
    static const char *const names[] = {"lease_ms",
                                        "max_attempts",
                                        "backoff_ms",
                                        "max_backoff_ms",
                                        "max_open",
                                        "paused",
                                        "order_by_key",
                                        "fair",
                                        "jitter_percent",
                                        "rate",
                                        "rate_period_ms",
                                        "rate_per_key",
                                        "rate_per_key_period_ms",
                                        "from",
                                        "time_ms",
                                        NULL};
    dt_queue_settings_t *basic = &settings->basic;
    dt_queue_flow_t *flow = &settings->flow;
    uint64_t *const places[PROTOCOL_QUEUE_SETTINGS] = {&basic->lease_ms,
                                                       &basic->max_attempts,
                                                       &basic->backoff_ms,
                                                       &basic->max_backoff_ms,
                                                       &basic->max_open,
                                                       &basic->paused,
                                                       &basic->order_by_key,
                                                       &flow->fair,
                                                       &flow->jitter_percent,
                                                       &flow->rate,
                                                       &flow->rate_period_ms,
                                                       &flow->rate_per_key,
                                                       &flow->rate_per_key_period_ms};
    if (!console_call_json (call, 0, &call->body)) {
        return false;
    }
    static const unsigned limits[] = {PROTOCOL_QUEUE_ATTEMPTS_MAX, PROTOCOL_QUEUE_RATE,
                                      PROTOCOL_QUEUE_KEY_RATE};
    for (size_t i = 0; i < sizeof limits / sizeof *limits; i++) {
        if (json_is_null (json_object_get (call->body, names[limits[i]]))) {
            *places[limits[i]] = 0;
        }
    }
    service_problem_t problem;
    bool is_valid = service_json_allow (call->body, names, NULL, 0, &problem) ||
                    console_refuse_input (call, &problem);
    for (unsigned i = 0; is_valid && i < PROTOCOL_QUEUE_SETTINGS; i++) {
        const protocol_queue_range_t range = protocol_queue_range ((protocol_queue_setting_t) i);
        if (range.max == 1) {
            is_valid = console_fields_flag (call, names[i], places[i]);
        } else {
            is_valid = console_fields_number (call, names[i], range.min, range.max, places[i]);
        }
    }
    return is_valid;
}

static int s_configure (console_call_t *call, dt_queue_mode_t mode, const s_settings_t *settings,
                        const dt_queue_start_t *start)
{
    return dt_client_queue_configure (call->client, &call->queue, mode, &settings->basic,
                                      &settings->flow, start, NULL, console_reply (call));
}

// The start applies only to a new queue, so that repeating the request forgets no jobs.
static void s_put (console_call_t *call, const s_settings_t *settings,
                   const dt_queue_start_t *start)
{
    const bool must_exist = call->condition.match, must_be_new = call->condition.none_match;
    if (must_exist && s_has_start (call)) {
        console_invalid (
            call,
            "from and time_ms apply only to a new queue; to move one, POST {\"do\": \"seek\"}");
        return;
    }
    if (!must_exist) {
        // The node refuses to keep an unordered queue if order is asked for.
        const bool keeps = !must_be_new && settings->basic.order_by_key != 1;
        const int code =
            s_configure (call, keeps ? DT_QUEUE_CREATE_OR_KEEP : DT_QUEUE_CREATE, settings, start);
        if (must_be_new || code != (keeps ? DT_SUCCESS_OVERWRITE : DT_IS_TOPIC)) {
            console_finish (call, must_be_new && code == DT_IS_TOPIC ? DT_CAS_MISMATCH : code, 201);
            return;
        }
    }
    const int code = s_configure (call, DT_QUEUE_CHANGE, settings, NULL);
    console_finish (call, must_exist && code == DT_NOT_FOUND ? DT_CAS_MISMATCH : code, 204);
}

static void s_declare (console_call_t *call, const s_settings_t *settings,
                       const dt_queue_start_t *start)
{
    if (call->condition.match || call->condition.none_match) {
        console_invalid (call, "declare cannot be used with If-Match or If-None-Match");
        return;
    }
    const int code = s_configure (call, DT_QUEUE_DECLARE, settings, start);
    console_finish (call, code, code == DT_SUCCESS ? 201 : 204);
}

void console_queues_put (console_call_t *call)
{
    s_settings_t settings = {DT_QUEUE_UNCHANGED, DT_QUEUE_FLOW_UNCHANGED};
    dt_queue_start_t start;
    bool declares = false;
    if (console_call_has_no_tag (call) && console_call_split (call, NULL) &&
        console_call_flag (call, "declare", &declares) &&
        (call->request->body.bytes == 0 || s_read_settings (call, &settings)) &&
        s_read_start (call, &start)) {
        (declares ? s_declare : s_put) (call, &settings, &start);
    }
}

void console_queues_delete (console_call_t *call)
{
    uint64_t id;
    if (console_call_id (call, "queue_id", &id) && console_call_split (call, NULL)) {
        const int code =
            dt_client_queue_remove (call->client, &call->queue, id, NULL, console_reply (call));
        console_finish (call, code, 204);
    }
}

static void s_seek (console_call_t *call)
{
    dt_queue_start_t start;
    if (!s_has_start (call)) {
        console_invalid (call, "seek needs the field from or time_ms");
    } else if (s_read_start (call, &start)) {
        const int code =
            dt_client_queue_seek (call->client, &call->queue, &start, NULL, console_reply (call));
        console_finish (call, code, 204);
    }
}

static void s_settle_dead (console_call_t *call)
{
    dt_dead_settle_t settle = {.action = (dt_dead_action_t) call->variant, .count = 1};
    uint64_t is_all = 0;
    if (!console_fields_flag (call, "all", &is_all) ||
        !console_fields_number (call, "offset", 0, INT64_MAX, &settle.offset) ||
        !console_fields_number (call, "count", 1, INT64_MAX, &settle.count)) {
        return;
    }
    const bool has_offset = json_object_get (call->body, "offset");
    if (is_all ? has_offset || json_object_get (call->body, "count") : !has_offset) {
        console_invalid (call, "give either \"all\": true, or an offset with an optional count");
        return;
    }
    settle.count = is_all ? DT_ALL_OFFSETS : settle.count;
    const int code =
        dt_client_dead_settle (call->client, &call->queue, &settle, NULL, console_reply (call));
    uint64_t count;
    if (!is_all && code == DT_SUCCESS && dt_result_count (call->result, &count) && count == 0) {
        console_refuse (call, 404, DT_NOT_FOUND, "the queue has no such dead letter");
        return;
    }
    console_finish_number (call, code, "count", dt_result_count);
}

static void s_cancel (console_call_t *call)
{
    uint64_t offset = 0, count;
    if (!console_fields_number (call, "offset", 0, INT64_MAX, &offset)) {
        return;
    }
    const int code =
        dt_client_job_cancel (call->client, &call->queue, offset, NULL, console_reply (call));
    if (code == DT_SUCCESS && dt_result_count (call->result, &count) && count == 0) {
        console_refuse (call, 404, DT_NOT_FOUND, "the queue has no unfinished job at this offset");
        return;
    }
    console_finish_number (call, code, "count", dt_result_count);
}

void console_queues_post (console_call_t *call)
{
    static const console_action_t actions[] = {
        {"seek", s_seek, 0, 1, {"do", "from", "time_ms"}},
        {"cancel", s_cancel, 0, 2, {"do", "offset"}},
        {"redrive", s_settle_dead, DT_DEAD_REDRIVE, 1, {"do", "offset", "count", "all"}},
        {"discard", s_settle_dead, DT_DEAD_DISCARD, 1, {"do", "offset", "count", "all"}},
        {0},
    };
    if (console_call_split (call, NULL)) {
        console_fields_run (call, actions);
    }
}
