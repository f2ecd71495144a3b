// console_transaction - reads and writes keys, acknowledges jobs and publishes, all or nothing.
//
// While a condition or an operation is read, the call's path is the path that it names. A function
// that returns false has answered the request.

#include "base/dt_assert.h"
#include "dtkv/client/dt_client_lock.h"
#include "dtkv/console/api/console_routes.h"
#include "dtkv/console/api/console_timers.h"
#include "dtkv/console/api/console_ttl.h"
#include "transport/protocol/protocol_topic.h"

typedef bool (s_add_fn) (const console_fields_t *fields, dt_txn_t *txn);

static bool s_read_path (const console_fields_t *fields)
{
    return console_fields_path (fields, "path", &fields->call->path);
}

static bool s_add_condition (const console_fields_t *fields, dt_txn_t *txn)
{
    static const char *const names[] = {"path", "exists",   "index", "value",
                                        "end",  "position", "lock",  NULL};
    uint64_t number = 0;
    dt_bytes_t value = {0}, topic, consumer;
    if (!console_fields_allow (fields, names) || !s_read_path (fields) ||
        !console_fields_flag (fields, "exists", &number) ||
        !console_fields_number (fields, "index", 1, UINT64_MAX, &number) ||
        !console_fields_number (fields, "end", 0, INT64_MAX, &number) ||
        !console_fields_number (fields, "position", 0, INT64_MAX, &number) ||
        !console_fields_number (fields, "lock", 1, UINT64_MAX, &number) ||
        !console_batch_bytes (fields, "value", &value)) {
        return false;
    }
    if (json_object_size (fields->body) != 2) {
        console_refuse (
            fields->call, 400, DT_INVALID,
            "a condition needs exactly one of exists, index, value, end, position and lock");
        return false;
    }
    const dt_bytes_t path = console_call_path (fields->call);
    if (json_object_get (fields->body, "position")) {
        if (!console_call_consumer (fields->call, &topic, &consumer)) {
            return false;
        }
        dt_txn_if_position (txn, topic, consumer, number);
    } else if (json_object_get (fields->body, "index")) {
        dt_txn_if_modify_index (txn, path, number);
    } else if (json_object_get (fields->body, "end")) {
        dt_txn_if_topic_end (txn, path, number);
    } else if (json_object_get (fields->body, "lock")) {
        dt_txn_if_lock (txn, path, number);
    } else if (value.data) {
        dt_txn_if_value (txn, path, value);
    } else if (number) {
        dt_txn_if_exists (txn, path);
    } else {
        dt_txn_if_absent (txn, path);
    }
    return true;
}

static bool s_add_ack (const console_fields_t *fields, dt_txn_t *txn)
{
    dt_queue_name_t queue;
    dt_settle_t settle = {.action = DT_SETTLE_ACK};
    uint64_t count = 1;
    if (!console_call_consumer (fields->call, &queue.topic, &queue.consumer) ||
        !console_fields_number (fields, "token", 1, UINT64_MAX, &settle.token) ||
        !console_fields_number (fields, "offset", 0, INT64_MAX, &settle.offset) ||
        !console_fields_number (fields, "count", 1, DT_TAKE_MAX, &count)) {
        return false;
    }
    settle.count = (uint32_t) count;
    dt_txn_settle (txn, &queue, &settle);
    return true;
}

static bool s_add_position (const console_fields_t *fields, dt_txn_t *txn)
{
    dt_position_t position = {0};
    if (!console_call_consumer (fields->call, &position.topic, &position.consumer) ||
        !console_fields_number (fields, "offset", 0, INT64_MAX, &position.offset) ||
        !console_fields_number (fields, "topic_id", 1, UINT64_MAX, &position.topic_id)) {
        return false;
    }
    dt_txn_position_set (txn, &position);
    return true;
}

// A read needs a turn, because its reply can be much larger than the request.
static bool s_add_get (const console_fields_t *fields, dt_txn_t *txn)
{
    dt_txn_get (txn, console_call_path (fields->call), DT_META);
    return console_call_take_turn (fields->call);
}

static bool s_add_list (const console_fields_t *fields, dt_txn_t *txn)
{
    uint64_t is_recursive = 0;
    if (!console_fields_flag (fields, "recursive", &is_recursive)) {
        return false;
    }
    dt_txn_list (txn, console_call_path (fields->call),
                 DT_META | (is_recursive ? DT_RECURSIVE : 0U));
    return console_call_take_turn (fields->call);
}

static bool s_add_put (const console_fields_t *fields, dt_txn_t *txn)
{
    dt_bytes_t value = {0};
    uint64_t keeps_ttl = 0, ttl_ms = 0;
    uint32_t flags;
    if (!console_batch_bytes (fields, "value", &value) ||
        !console_fields_flag (fields, "keep_ttl", &keeps_ttl) ||
        !console_fields_number (fields, "ttl_ms", 1, CONSOLE_TTL_MS_MAX, &ttl_ms) ||
        !console_ttl_put_flags (fields->call, ttl_ms, keeps_ttl, &flags)) {
        return false;
    }
    if (ttl_ms > 0) {
        dt_txn_put_temp (txn, console_call_path (fields->call), value, ttl_ms, flags);
    } else {
        dt_txn_put (txn, console_call_path (fields->call), value, flags);
    }
    return true;
}

static bool s_add_renew (const console_fields_t *fields, dt_txn_t *txn)
{
    uint64_t ttl_ms = 0;
    if (!console_fields_number (fields, "ttl_ms", 1, CONSOLE_TTL_MS_MAX, &ttl_ms)) {
        return false;
    }
    dt_txn_update_ttl (txn, console_call_path (fields->call), ttl_ms);
    return true;
}

static bool s_add_delete (const console_fields_t *fields, dt_txn_t *txn)
{
    uint64_t is_recursive = 0, is_optional = 0;
    if (!console_fields_flag (fields, "recursive", &is_recursive) ||
        !console_fields_flag (fields, "absent_ok", &is_optional)) {
        return false;
    }
    dt_txn_remove (txn, console_call_path (fields->call),
                   (is_recursive ? DT_RECURSIVE : 0U) | (is_optional ? DT_ABSENT_OK : 0U));
    return true;
}

static bool s_add_increment (const console_fields_t *fields, dt_txn_t *txn)
{
    const json_t *by = json_object_get (fields->body, "by");
    if (by && !json_is_integer (by)) {
        console_refuse (fields->call, 400, DT_INVALID, "by must be a whole number");
        return false;
    }
    dt_txn_increment (txn, console_call_path (fields->call), by ? json_integer_value (by) : 1,
                      DT_PARENTS);
    return true;
}

static bool s_add_publish (const console_fields_t *fields, dt_txn_t *txn)
{
    console_batch_t batch = {0};
    const bool is_valid =
        console_batch_read (&batch, fields->call, json_object_get (fields->body, "messages"));
    if (is_valid) {
        dt_txn_publish (txn, console_call_path (fields->call), batch.messages, batch.count);
    }
    console_batch_deinit (&batch);
    return is_valid;
}

static bool s_add_timer (const console_fields_t *fields, dt_txn_t *txn, dt_bytes_t topic,
                         dt_timer_set_t timer)
{
    console_batch_t batch = {0};
    const bool is_valid = console_timer_read (fields, &batch, &timer);
    if (is_valid && timer.count > 0) {
        dt_txn_timer_set (txn, topic, &timer);
    } else if (is_valid) {
        dt_txn_timer_move (txn, topic, timer.name, timer.due);
    }
    console_batch_deinit (&batch);
    return is_valid;
}

static bool s_add_publish_later (const console_fields_t *fields, dt_txn_t *txn)
{
    return s_add_timer (fields, txn, console_call_path (fields->call), (dt_timer_set_t){0});
}

static bool s_add_timer_set (const console_fields_t *fields, dt_txn_t *txn)
{
    dt_bytes_t topic, name;
    uint64_t keeps = 0;
    return console_call_child (fields->call, PROTOCOL_TOPIC_TIMERS, &topic, &name) &&
           console_fields_flag (fields, "keep_existing", &keeps) &&
           s_add_timer (fields, txn, topic, (dt_timer_set_t){.name = name, .keep_existing = keeps});
}

static bool s_add_timer_cancel (const console_fields_t *fields, dt_txn_t *txn)
{
    dt_bytes_t topic, name;
    if (!console_call_child (fields->call, PROTOCOL_TOPIC_TIMERS, &topic, &name)) {
        return false;
    }
    dt_txn_timer_cancel (txn, topic, name);
    return true;
}

static json_t *s_show_created (dt_bytes_t path, const dt_result_t *result)
{
    (void) path;
    return json_pack ("{s:b}", "created", result->code == DT_SUCCESS);
}

static json_t *s_show_sum (dt_bytes_t path, const dt_result_t *result)
{
    (void) path;
    const int64_t exact_max = (INT64_C (1) << 53) - 1;
    int64_t sum;
    if (!dt_result_number (result, &sum)) {
        return json_null ();
    }
    const bool is_exact = sum >= -exact_max && sum <= exact_max;
    return json_pack ("{s:o}", "sum",
                      is_exact ? json_integer (sum) : json_sprintf ("%lld", (long long) sum));
}

static json_t *s_show_offset (dt_bytes_t path, const dt_result_t *result)
{
    (void) path;
    uint64_t offset;
    return dt_result_offset (result, &offset)
               ? json_pack ("{s:o}", "offset", console_json_number (offset))
               : json_null ();
}

static json_t *s_show_name (dt_bytes_t path, const dt_result_t *result)
{
    (void) path;
    dt_bytes_t name;
    return dt_result_timer_name (result, &name)
               ? json_pack ("{s:o}", "name", console_json_text (name))
               : json_null ();
}

static json_t *s_show_existed (dt_bytes_t path, const dt_result_t *result)
{
    (void) path;
    bool existed;
    return dt_result_timer_existed (result, &existed) ? json_pack ("{s:b}", "existed", existed)
                                                      : json_null ();
}

static json_t *s_show_item (dt_bytes_t path, const dt_result_t *result)
{
    dt_node_t node;
    return json_pack ("{s:o}", "item",
                      result->code == DT_SUCCESS && dt_result_node (result, &node)
                          ? console_json_node (path, &node, true, dt_result_left_ms (result))
                          : json_null ());
}

static json_t *s_show_items (dt_bytes_t path, const dt_result_t *result)
{
    dt_iterator_t items;
    dt_bytes_t next;
    if (!dt_result_list (result, &items, &next, NULL)) {
        return json_null ();
    }
    json_t *list = json_array ();
    dt_buffer_t child = {0};
    for (dt_list_item_t item; dt_list_item_next (&items, &item); dt_buffer_clear (&child)) {
        dt_buffer_append (&child, path.data, path.bytes);
        dt_buffer_append (&child, ".", 1);
        dt_buffer_append (&child, item.name.data, item.name.bytes);
        json_array_append_new (list, console_json_node (dt_bytes (child.data, child.bytes),
                                                        &item.node, true, DT_LEFT_UNKNOWN));
    }
    dt_buffer_deinit (&child);
    return json_pack ("{s:o, s:o}", "next",
                      next.bytes ? console_json_path (next, false) : json_null (), "items", list);
}

// Name, how to show its result, the number of required fields, and the fields after "do" and "path".
#define OPERATIONS(X)                                                                              \
    X (ack, NULL, 4, "token", "offset", "count")                                                   \
    X (position, NULL, 3, "offset", "topic_id")                                                    \
    X (get, s_show_item, 2, NULL)                                                                  \
    X (list, s_show_items, 2, "recursive")                                                         \
    X (put, s_show_created, 3, "value", "keep_ttl", "ttl_ms")                                      \
    X (renew, NULL, 3, "ttl_ms")                                                                   \
    X (delete, NULL, 2, "recursive", "absent_ok")                                                  \
    X (increment, s_show_sum, 2, "by")                                                             \
    X (publish, s_show_offset, 3, "messages")                                                      \
    X (publish_later, s_show_name, 3, "messages", "delay_ms", "at_ms")                             \
    X (timer_set, s_show_created, 2, "messages", "delay_ms", "at_ms", "keep_existing")             \
    X (timer_cancel, s_show_existed, 2, NULL)
#define ACTION(name, show, required, ...) {#name, NULL, 0, required, {"do", "path", __VA_ARGS__}},
#define HANDLER(name, show, ...)          {s_add_##name, show},

typedef struct {
    s_add_fn *add;
    json_t *(*show) (dt_bytes_t path, const dt_result_t *result); // NULL for an empty object.
} s_handler_t;

// Returns NULL after answering the request.
static const s_handler_t *s_find_handler (const console_fields_t *fields)
{
    static const console_action_t actions[] = {OPERATIONS (ACTION){0}};
    static const s_handler_t handlers[] = {OPERATIONS (HANDLER)};
    const console_action_t *action = console_fields_choose (fields, actions);
    return action ? &handlers[action - actions] : NULL;
}

static bool s_add_operation (const console_fields_t *fields, dt_txn_t *txn)
{
    const s_handler_t *handler = s_find_handler (fields);
    return handler && s_read_path (fields) && handler->add (fields, txn);
}

// An error has the number of the invalid element in the field `noun`.
static bool s_add_all (console_call_t *call, const json_t *list, const char *noun, s_add_fn *add,
                       dt_txn_t *txn)
{
    for (size_t i = 0; i < json_array_size (list); i++) {
        const console_fields_t fields = {.call = call, .body = json_array_get (list, i)};
        console_error_field (call, noun, console_json_number (i));
        if (!json_is_object (fields.body)) {
            console_refuse (call, 400, DT_INVALID, "each %s must be a JSON object", noun);
            return false;
        }
        if (!add (&fields, txn)) {
            return false;
        }
    }
    json_object_clear (call->error_fields);
    return true;
}

static json_t *s_show_results (console_call_t *call, const json_t *operations,
                               dt_iterator_t *results)
{
    json_t *list = json_array ();
    dt_result_t result;
    for (size_t i = 0; i < json_array_size (operations) && dt_txn_result_next (results, &result);
         i++) {
        const console_fields_t fields = {.call = call, .body = json_array_get (operations, i)};
        const s_handler_t *handler = s_find_handler (&fields);
        const bool has_path = s_read_path (&fields);
        dt_assert (handler); // Both were read before the transaction was sent.
        dt_assert (has_path);
        json_array_append_new (list, handler->show
                                         ? handler->show (console_call_path (call), &result)
                                         : json_object ());
    }
    return list;
}

static void s_commit (console_call_t *call, const dt_txn_t *txn, const json_t *body)
{
    const json_t *otherwise = json_object_get (body, "else");
    dt_result_t *result = NULL;
    dt_iterator_t results;
    bool holds = false;
    const int code = dt_client_transaction (call->client, txn, NULL, &result);
    if (!result || !dt_result_txn (result, &holds, &results)) {
        console_fail (call, code ? code : DT_MALFORMED, result);
    } else if (!dt_code_is_success (code)) {
        dt_result_t each;
        for (uint64_t i = 0; dt_txn_result_next (&results, &each); i++) {
            if (each.code == code) {
                console_error_field (call, "operation", console_json_number (i));
            }
        }
        if (otherwise) {
            console_error_field (call, "branch", json_string (holds ? "then" : "else"));
        }
        console_fail (call, code, result);
    } else if (holds || otherwise) {
        const json_t *operations = holds ? json_object_get (body, "then") : otherwise;
        console_answer_json (call, 200,
                             json_pack ("{s:o, s:o*, s:o}", "index",
                                        console_json_number (result->index), "succeeded",
                                        otherwise ? json_boolean (holds) : NULL, "results",
                                        s_show_results (call, operations, &results)));
    } else {
        console_refuse (call, 412, DT_CAS_MISMATCH, "a condition of the transaction is false");
    }
    dt_result_free (&result);
}

static bool s_add_else (console_call_t *call, const json_t *operations, dt_txn_t *txn)
{
    console_error_field (call, "branch", json_string ("else"));
    if (json_array_size (operations) == 0) {
        console_refuse (call, 400, DT_INVALID,
                        "\"else\" must be an array of at least one operation");
        return false;
    }
    dt_txn_else (txn);
    return s_add_all (call, operations, "operation", s_add_operation, txn);
}

static void s_run (console_call_t *call, const json_t *body)
{
    const json_t *conditions = json_object_get (body, "if");
    const json_t *operations = json_object_get (body, "then");
    const json_t *otherwise = json_object_get (body, "else");
    if ((conditions && !json_is_array (conditions)) || json_array_size (operations) == 0) {
        console_refuse (call, 400, DT_INVALID,
                        "\"then\" must be an array of at least one operation, and \"if\" an array "
                        "of conditions");
        return;
    }
    call->directory = false;
    dt_txn_t *txn = dt_txn_new ();
    if (s_add_all (call, conditions, "condition", s_add_condition, txn) &&
        s_add_all (call, operations, "operation", s_add_operation, txn) &&
        (!otherwise || s_add_else (call, otherwise, txn))) {
        s_commit (call, txn, body);
    }
    dt_txn_destroy (&txn);
}

void console_transaction (console_call_t *call)
{
    static const char *const parameters[] = {NULL};
    static const char *const names[] = {"if", "then", "else", NULL};
    console_fields_t fields = {.call = call};
    if (console_call_allows (call, parameters) && console_call_is_unconditional (call) &&
        console_call_json (call, JSON_ALLOW_NUL, &fields.body) &&
        console_fields_allow (&fields, names)) {
        s_run (call, fields.body);
    }
    json_decref (fields.body);
}
