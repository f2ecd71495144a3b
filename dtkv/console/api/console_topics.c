// console_topics - shows, adds, changes, trims and removes one topic, and moves its consumers.

#include <inttypes.h>

#include "dtkv/console/api/console_routes.h"
#include "dtkv/console/api/console_topic_json.h"
#include "transport/protocol/protocol_topic.h"

static const char *const s_no_parameters[] = {NULL};
static const char *const s_id_parameter[] = {"topic_id", NULL};

void console_topics_get (console_call_t *call)
{
    if (!console_call_is_unconditional (call)) {
        return;
    }
    if (call->directory) {
        console_topic_list (call);
        return;
    }
    if (!console_call_allows (call, s_no_parameters)) {
        return;
    }
    dt_result_t *result = NULL;
    dt_topic_t topic;
    const int code = dt_client_topic_get (call->client, console_call_path (call), NULL, &result);
    const bool is_read = code == DT_SUCCESS && dt_result_topic (result, &topic);
    console_finish_json (call, code, &result, 200,
                         is_read ? console_json_topic (console_call_path (call), &topic) : NULL);
}

void console_topic_children (console_call_t *call, console_page_fn *ask,
                             json_t *(*show) (dt_bytes_t topic, const dt_result_t *result))
{
    static const char *const parameters[] = {"limit", "after", NULL};
    dt_buffer_t after = {0};
    uint64_t limit;
    if (console_call_allows (call, parameters) && console_call_is_unconditional (call) &&
        console_call_limit (call, &limit) && console_call_text (call, "after", &after)) {
        const dt_bytes_t topic = console_call_path (call);
        dt_result_t *result = NULL;
        const int code = ask (call->client, topic, dt_bytes (after.data, after.bytes),
                              (uint32_t) limit, NULL, &result);
        console_finish_json (call, code, &result, 200,
                             code == DT_SUCCESS ? show (topic, result) : NULL);
    }
    dt_buffer_deinit (&after);
}

static bool s_read_limit (console_call_t *call, const char *name, const json_t *value,
                          uint64_t least, uint64_t *limit)
{
    const json_int_t number = json_integer_value (value); // 0 for null.
    if ((!json_is_integer (value) && !json_is_null (value)) ||
        (number != 0 && number < (json_int_t) least)) {
        console_refuse (call, 400, DT_INVALID,
                        "%s must be a whole number of at least %" PRIu64 ", or null for no limit",
                        name, least);
        return false;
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
        if (!json_is_boolean (value)) {
            console_refuse (call, 400, DT_INVALID, "%s must be true or false", name);
            return false;
        }
        *rows[i].place = json_is_true (value);
        return true;
    }
    console_refuse (call, 400, DT_INVALID,
                    "unknown setting '%.60s'; use keep_ms, max_bytes, max_messages, until_consumed "
                    "or refuse_when_full",
                    name);
    return false;
}

bool console_topic_settings (console_call_t *call, dt_topic_settings_t *settings)
{
    json_t *body;
    if (!console_call_json (call, 0, &body)) {
        return false;
    }
    bool is_valid = json_is_object (body);
    if (!is_valid) {
        console_refuse (call, 400, DT_INVALID, "the settings must be a JSON object");
    }
    for (void *at = json_object_iter (body); at && is_valid;
         at = json_object_iter_next (body, at)) {
        is_valid =
            s_read_setting (call, json_object_iter_key (at), json_object_iter_value (at), settings);
    }
    json_decref (body);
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
    if (!console_call_has_no_tag (call) || !console_call_allows (call, s_no_parameters) ||
        (call->request->body.bytes > 0 && !console_topic_settings (call, &settings))) {
        return;
    }
    const dt_bytes_t path = console_call_path (call);
    const dt_call_options_t options = {.flags = DT_PARENTS};
    dt_result_t *result = NULL;
    // Looking first keeps a failed attempt out of the audit file.
    if (none_match || (!match && !s_exists (call))) {
        const int code = dt_client_topic_add (call->client, path, &settings, &options, &result);
        const bool exists = code == DT_IS_TOPIC && s_exists (call); // Or it is inside a topic.
        if (!exists || none_match) {
            console_finish (call, exists ? DT_CAS_MISMATCH : code, &result, 201);
            return;
        }
        dt_result_free (&result);
    }
    const int code = dt_client_topic_set (call->client, path, &settings, NULL, &result);
    console_finish (call, match && code == DT_NOT_FOUND ? DT_CAS_MISMATCH : code, &result, 204);
}

static bool s_read_removal (console_call_t *call, const char *const *parameters, uint64_t *id)
{
    return console_call_is_removal (call, parameters) && console_call_id (call, "topic_id", id);
}

void console_topics_delete (console_call_t *call)
{
    uint64_t id;
    if (s_read_removal (call, s_id_parameter, &id)) {
        dt_result_t *result = NULL;
        const int code =
            dt_client_topic_remove (call->client, console_call_path (call), id, NULL, &result);
        console_finish (call, code, &result, 204);
    }
}

void console_messages_delete (console_call_t *call)
{
    static const char *const parameters[] = {"before", "topic_id", NULL};
    uint64_t id, before = 0, deleted;
    if (!s_read_removal (call, parameters, &id) ||
        !console_call_number (call, "before", INT64_MAX, &before)) {
        return;
    }
    if (!console_call_has (call, "before")) {
        console_refuse (call, 400, DT_INVALID,
                        "add ?before=OFFSET, the offset of the first message to keep");
        return;
    }
    dt_result_t *result = NULL;
    const int code =
        dt_client_topic_trim (call->client, console_call_path (call), before, id, NULL, &result);
    const bool is_done = code == DT_SUCCESS && dt_result_offset (result, &deleted);
    console_finish_json (call, code, &result, 200,
                         is_done ? json_pack ("{s:o}", "deleted", console_json_number (deleted))
                                 : NULL);
}

static bool s_read_offset (console_call_t *call, uint64_t *offset)
{
    json_t *body;
    if (!console_call_json (call, 0, &body)) {
        return false;
    }
    json_int_t number = 0;
    const bool is_valid = json_unpack (body, "{s:I !}", "offset", &number) == 0 && number >= 0;
    if (!is_valid) {
        console_refuse (
            call, 400, DT_INVALID,
            "the body must be {\"offset\": N}, with the offset of the next message to read");
    }
    *offset = (uint64_t) number;
    json_decref (body);
    return is_valid;
}

void console_positions_put (console_call_t *call)
{
    dt_position_t position = {0};
    if (console_call_allows (call, s_id_parameter) && console_call_is_unconditional (call) &&
        console_call_id (call, "topic_id", &position.topic_id) &&
        console_call_consumer (call, &position.topic, &position.consumer) &&
        s_read_offset (call, &position.offset)) {
        dt_result_t *result = NULL;
        const int code = dt_client_position_set (call->client, &position, NULL, &result);
        console_finish (call, code, &result, 204);
    }
}

void console_positions_delete (console_call_t *call)
{
    dt_position_t position = {0};
    if (s_read_removal (call, s_id_parameter, &position.topic_id) &&
        console_call_consumer (call, &position.topic, &position.consumer)) {
        dt_result_t *result = NULL;
        const int code = dt_client_position_remove (call->client, &position, NULL, &result);
        console_finish (call, code, &result, 204);
    }
}
