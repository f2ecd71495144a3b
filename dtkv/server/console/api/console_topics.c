// console_topics - shows, adds, changes, trims and removes one topic, and moves its consumers.

#include <inttypes.h>

#include "dtkv/client/wire/client_topic_body.h"
#include "dtkv/server/console/api/console_once.h"
#include "dtkv/server/console/api/console_routes.h"
#include "dtkv/server/console/api/console_topic_json.h"
#include "transport/protocol/protocol_revoked.h"
#include "transport/protocol/protocol_topic.h"

json_t *console_with_past (console_call_t *call, json_t *answer)
{
    bool past;
    if (answer && console_call_flag (call, "past", &past) && past) {
        console_trends_show (console_clients_options (call->clients)->trends,
                             call->env->wall_ms (call->env), answer);
    }
    return answer;
}

void console_topics_get (console_call_t *call)
{
    if (!console_call_flag (call, "past", &(bool){false})) {
        return;
    }
    if (call->directory) {
        console_topic_list (call);
    } else if (console_call_allows (call, CONSOLE_NAMES ("past"))) {
        const dt_bytes_t path = console_call_path (call);
        dt_topic_t topic;
        const int code = dt_client_topic_get (call->client, path, NULL, console_reply (call));
        const bool is_read = code == DT_SUCCESS && dt_result_topic (call->result, &topic);
        const size_t count = is_read ? topic.consumers.left : 0;
        if (!console_call_charge_json (call, count, count * path.bytes)) {
            return;
        }
        json_t *shown = is_read ? console_json_topic (path, &topic) : NULL;
        const char *stopped =
            shown ? protocol_revoked_stop (client_result_revoked (call->result)) : NULL;
        if (stopped) {
            json_object_set_new (shown, "stopped", json_string (stopped));
        }
        console_finish_json (call, code, 200, console_with_past (call, shown));
    }
}

void console_topic_children (console_call_t *call, console_page_fn *ask,
                             json_t *(*show) (dt_bytes_t topic, const dt_result_t *result))
{
    dt_bytes_t after;
    uint64_t limit;
    if (console_call_allows (call, CONSOLE_NAMES ("limit", "after")) &&
        console_call_is_unconditional (call) && console_call_limit (call, &limit) &&
        console_call_text (call, "after", &after)) {
        dt_buffer_t name = {0};
        if (after.bytes > 0 && *(const char *) after.data == '.') { // A next_param with escapes.
            const bool is_valid = console_call_place (call, "after", &name);
            after = console_call_keep (call, dt_bytes (name.data, name.bytes));
            dt_buffer_deinit (&name);
            if (!is_valid) {
                return;
            }
        }
        const dt_bytes_t topic = console_call_path (call);
        const int code =
            ask (call->client, topic, after, (uint32_t) limit, NULL, console_reply (call));
        if (console_call_charge_reply (call, call->result) &&
            console_call_charge (call, 3 * limit * topic.bytes)) { // Each item repeats the path.
            console_finish_json (call, code, 200,
                                 code == DT_SUCCESS ? show (topic, call->result) : NULL);
        }
    }
}

static bool s_read_limit (console_call_t *call, const char *name, const json_t *value,
                          uint64_t least, uint64_t *limit)
{
    json_int_t number; // 0 for null.
    if ((!service_json_integer (value, &number) && !json_is_null (value)) ||
        (number != 0 && number < (json_int_t) least)) {
        return console_invalid (
            call, "%s must be a whole number of at least %" PRIu64 ", or null for no limit", name,
            least);
    }
    *limit = (uint64_t) number;
    return true;
}

static bool s_read_setting (console_call_t *call, const char *name, const json_t *value,
                            dt_topic_settings_t *settings)
{
    const struct {
        const char *name;
        uint64_t *place;
        uint64_t least; // 0 for a setting that is true or false.
    } rows[] = {
        {"keep_ms", &settings->keep_ms, PROTOCOL_TOPIC_KEEP_MS_MIN},
        {"max_bytes", &settings->max_bytes, PROTOCOL_TOPIC_BYTES_MIN},
        {"max_messages", &settings->max_messages, 1},
        {"until_consumed", &settings->until_consumed, 0},
        {"refuse_when_full", &settings->refuse_when_full, 0},
    };
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        if (strcmp (name, rows[i].name) != 0) {
            continue;
        }
        if (rows[i].least > 0) {
            return s_read_limit (call, name, value, rows[i].least, rows[i].place);
        }
        if (json_is_null (value)) {
            return true;
        }
        if (!json_is_boolean (value)) {
            return console_invalid (call, "%s must be true or false", name);
        }
        *rows[i].place = json_is_true (value);
        return true;
    }
    return console_invalid (
        call,
        "unknown setting '%.60s'; use keep_ms, max_bytes, max_messages, until_consumed "
        "or refuse_when_full",
        name);
}

bool console_topic_settings (console_call_t *call, dt_topic_settings_t *settings)
{
    if (call->request->body.bytes == 0) {
        return true;
    }
    bool is_valid = console_call_json (call, 0, &call->body) &&
                    (json_is_object (call->body) || service_json_is_empty (call->body) ||
                     console_invalid (call, "the settings must be a JSON object"));
    for (void *at = json_object_iter (call->body); at && is_valid;
         at = json_object_iter_next (call->body, at)) {
        is_valid =
            s_read_setting (call, json_object_iter_key (at), json_object_iter_value (at), settings);
    }
    return is_valid;
}

static bool s_exists (console_call_t *call)
{
    return dt_client_topic_get (call->client, console_call_path (call), NULL, NULL) == DT_SUCCESS;
}

void console_topics_put (console_call_t *call)
{
    const char *match = call->condition.match, *none_match = call->condition.none_match;
    dt_topic_settings_t settings = DT_TOPIC_UNCHANGED;
    if (!console_call_has_no_tag (call) || !console_call_allows (call, CONSOLE_NAMES (NULL)) ||
        !console_topic_settings (call, &settings)) {
        return;
    }
    const dt_bytes_t path = console_call_path (call);
    const dt_call_options_t options = {.flags = DT_PARENTS};
    // Looking first keeps a failed attempt out of the audit file.
    if (none_match || (!match && !s_exists (call))) {
        const int code =
            dt_client_topic_add (call->client, path, &settings, &options, console_reply (call));
        const bool exists = code == DT_IS_TOPIC && s_exists (call); // Or it is inside a topic.
        if (!exists || none_match) {
            console_finish (call, exists ? DT_CAS_MISMATCH : code, 201);
            return;
        }
    }
    const int code =
        dt_client_topic_set (call->client, path, &settings, NULL, console_reply (call));
    console_finish (call, match && code == DT_NOT_FOUND ? DT_CAS_MISMATCH : code, 204);
}

void console_topics_delete (console_call_t *call)
{
    uint64_t id;
    if (console_call_id (call, "topic_id", &id)) {
        const int code = dt_client_topic_remove (call->client, console_call_path (call), id, NULL,
                                                 console_reply (call));
        console_finish (call, code, 204);
    }
}

void console_messages_delete (console_call_t *call)
{
    uint64_t id, before = 0;
    if (!console_call_id (call, "topic_id", &id) ||
        !console_call_number (call, "before", INT64_MAX, &before)) {
        return;
    }
    if (!console_call_has (call, "before")) {
        console_invalid (call, "add ?before=OFFSET, the offset of the first message to keep");
        return;
    }
    const int code = dt_client_topic_trim (call->client, console_call_path (call), before, id, NULL,
                                           console_reply (call));
    console_finish_number (call, code, "deleted", dt_result_offset);
}

static bool s_read_position (console_call_t *call, dt_position_t *position)
{
    const bool is_valid =
        console_call_id (call, "topic_id", &position->topic_id) && console_call_split (call, NULL);
    position->topic = call->queue.topic;
    position->consumer = call->queue.consumer;
    return is_valid;
}

static int s_set_position (console_call_t *call, const dt_position_t *position)
{
    if (!console_once_marker (call)) {
        return dt_client_position_set (call->client, position, NULL, console_reply (call));
    }
    dt_txn_t *txn = dt_txn_new ();
    dt_txn_position_set (txn, position);
    return console_once_write (call, txn);
}

void console_positions_put (console_call_t *call)
{
    dt_position_t position = {0};
    json_int_t offset = 0;
    if (!s_read_position (call, &position) || !console_call_json (call, 0, &call->body)) {
        return;
    }
    if (json_object_size (call->body) != 1 ||
        !service_json_integer (json_object_get (call->body, "offset"), &offset) || offset < 0) {
        console_invalid (
            call, "the body must be {\"offset\": N}, with the offset of the next message to read");
        return;
    }
    position.offset = (uint64_t) offset;
    console_finish (call, s_set_position (call, &position), 204);
}

void console_positions_delete (console_call_t *call)
{
    dt_position_t position = {0};
    if (s_read_position (call, &position)) {
        const int code =
            dt_client_position_remove (call->client, &position, NULL, console_reply (call));
        console_finish (call, code, 204);
    }
}
