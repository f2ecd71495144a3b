// The `do` spelling of transactions: other names for some of the verbs and fields. A path is written
// as in a URL, and ends with the name of the consumer or timer.

#include "dtkv/service/topic/topic_rules.h"
#include "dtkv/service/txn/txn_json.h"
#include "transport/protocol/protocol_topic.h"

typedef struct {
    const char *name;
    txn_verb_t verb;
    unsigned required;     // So many of the first fields must be present.
    const char *fields[9]; // All that are allowed. They end with NULL.
} s_action_t;

static const s_action_t s_actions[] = {
    {"ack", TXN_ACK, 4, {"do", "path", "token", "offset", "count"}},
    {"position", TXN_POSITION, 3, {"do", "path", "offset", "topic_id"}},
    {"get", TXN_GET, 2, {"do", "path"}},
    {"list", TXN_LIST, 2, {"do", "path", "recursive"}},
    {"put", TXN_PUT, 3, {"do", "path", "value", "keep_ttl", "ttl_ms", "session"}},
    {"renew", TXN_RENEW, 3, {"do", "path", "ttl_ms"}},
    {"delete", TXN_REMOVE, 2, {"do", "path", "recursive", "absent_ok"}},
    {"increment", TXN_INCREMENT, 2, {"do", "path", "by"}},
    {"publish", TXN_PUBLISH, 3, {"do", "path", "messages"}},
    {"publish_later", TXN_PUBLISH, 3, {"do", "path", "messages", "delay_ms", "at_ms"}},
    {"timer_set",
     TXN_TIMER_SET,
     2,
     {"do", "path", "messages", "delay_ms", "at_ms", "keep_existing", "cron", "zone"}},
    {"timer_cancel", TXN_TIMER_CANCEL, 2, {"do", "path"}},
    {0},
};

// The numbers and flags. A condition has no "do", so its field names its verb.
static const struct {
    const char *name;
    txn_field_t field;
    txn_verb_t condition;
    uint64_t min, max;
} s_fields[] = {
    {"index", TXN_NUMBER, TXN_IF_INDEX, 1, UINT64_MAX},
    {"end", TXN_NUMBER, TXN_IF_TOPIC_END, 0, INT64_MAX},
    {"position", TXN_NUMBER, TXN_IF_POSITION, 0, INT64_MAX},
    {"lock", TXN_NUMBER, TXN_IF_LOCK, 1, UINT64_MAX},
    {"token", TXN_TOKEN, TXN_NOTHING, 1, UINT64_MAX},
    {"offset", TXN_NUMBER, TXN_NOTHING, 0, INT64_MAX},
    {"count", TXN_COUNT, TXN_NOTHING, 1, DT_TAKE_MAX},
    {"topic_id", TXN_TOPIC_ID, TXN_NOTHING, 1, UINT64_MAX},
    {"keep_ttl", TXN_KEEP_TTL, TXN_NOTHING, 0, 1},
    {"ttl_ms", TXN_TTL, TXN_NOTHING, 1, TXN_TTL_MS_MAX},
    {"session", TXN_ATTACH, TXN_NOTHING, 1, UINT64_MAX},
    {"recursive", TXN_RECURSIVE, TXN_NOTHING, 0, 1},
    {"absent_ok", TXN_ABSENT_OK, TXN_NOTHING, 0, 1},
    {"keep_existing", TXN_KEEP_EXISTING, TXN_NOTHING, 0, 1},
};

// Read the numbers, the flags and the value. The caller has refused those that do not belong.
static bool s_read_fields (txn_reader_t *self, const json_t *object, txn_statement_t *item)
{
    for (size_t i = 0; i < sizeof s_fields / sizeof *s_fields; i++) {
        const char *name = s_fields[i].name;
        uint64_t number = 0;
        if (!json_object_get (object, name)) {
            continue;
        }
        if (s_fields[i].field >= TXN_PARENTS
                ? !service_json_flag (object, name, &number, &self->problem)
                : !service_json_number (object, name, s_fields[i].min, s_fields[i].max, &number,
                                        &self->problem)) {
            return false;
        }
        txn_set (item, s_fields[i].field, number);
        item->verb = s_fields[i].condition ? s_fields[i].condition : item->verb;
    }
    dt_bytes_t value = {0};
    const bool is_valid = topic_batch_bytes (object, "value", &value, &self->problem);
    if (value.data) {
        txn_set_bytes (self->txn, item, TXN_VALUE, value);
    }
    return is_valid;
}

static bool s_read_condition (txn_reader_t *self, json_t *object, txn_statement_t *item)
{
    uint64_t exists = 0;
    if (!service_json_flag (object, "exists", &exists, &self->problem)) {
        return false;
    }
    item->verb = json_object_get (object, "value") ? TXN_IF_VALUE
                 : exists                          ? TXN_IF_EXISTS
                                                   : TXN_IF_ABSENT;
    return s_read_fields (self, object, item) &&
           (json_object_size (object) == 2 ||
            service_json_fail (
                &self->problem,
                "a condition needs exactly one of exists, index, value, end, position and lock"));
}

// A large one may be a string, as in responses.
static bool s_read_delta (const json_t *value, json_int_t *delta)
{
    json_t *parsed =
        json_loadb (json_string_value (value), json_string_length (value), JSON_DECODE_ANY, NULL);
    const bool is_whole = service_json_integer (parsed ? parsed : value, delta);
    json_decref (parsed);
    return is_whole;
}

static bool s_read_operation (txn_reader_t *self, json_t *object, const s_action_t *action,
                              txn_statement_t *item)
{
    const json_t *by = json_object_get (object, "by");
    json_t *messages = json_object_get (object, "messages");
    item->verb = action->verb;
    txn_set (item, TXN_PARENTS, txn_takes (item, TXN_PARENTS));
    if (!s_read_fields (self, object, item)) {
        return false;
    }
    if (txn_conflict (item)) {
        return service_json_fail (&self->problem, "%s",
                                  txn_has (item, TXN_ATTACH) ? TXN_SESSION_CONFLICT
                                                             : TXN_TTL_CONFLICT);
    }
    if (by) {
        json_int_t delta;
        const bool is_whole = s_read_delta (by, &delta);
        txn_set (item, TXN_DELTA, (uint64_t) delta);
        return is_whole || service_json_fail (&self->problem, "by must be a whole number");
    }
    if (item->verb == TXN_TIMER_SET || strcmp (action->name, "publish_later") == 0) {
        dt_due_t due = {0};
        dt_schedule_t schedule = {0};
        if (!topic_batch_due (object, !txn_has (item, TXN_KEEP_EXISTING), &due, &schedule,
                              &self->problem)) {
            return false;
        }
        if (schedule.cron.data) {
            txn_set_bytes (self->txn, item, TXN_CRON, schedule.cron);
            txn_set_bytes (self->txn, item, TXN_ZONE, schedule.zone);
        } else {
            txn_set (item, due.at_ms ? TXN_AT : TXN_DELAY, due.at_ms + due.delay_ms);
        }
        item->verb = messages ? item->verb : TXN_TIMER_MOVE;
    }
    return !messages || txn_set_messages (self->txn, item, messages, &self->problem);
}

static bool s_set_path (txn_reader_t *self, dt_bytes_t path, txn_statement_t *item)
{
    const txn_field_t field = txn_takes (item, TXN_NAME) ? TXN_NAME : TXN_CONSUMER;
    if (txn_takes (item, field)) {
        dt_bytes_t name;
        if (!topic_split (path, field == TXN_NAME ? PROTOCOL_TOPIC_TIMERS : NULL, &path, &name,
                          &self->problem)) {
            return false;
        }
        txn_set_bytes (self->txn, item, field, name);
    }
    txn_set_bytes (self->txn, item, TXN_PATH, path);
    return true;
}

bool txn_json_do_item (txn_reader_t *self, json_t *object, txn_statement_t *item)
{
    static const char *const tests[] = {"path", "exists",   "index", "value",
                                        "end",  "position", "lock",  NULL};
    service_problem_t *problem = &self->problem;
    const bool is_condition = item->section == TXN_IF;
    if (!json_is_object (object)) {
        return service_json_fail (problem, "each %s must be a JSON object",
                                  is_condition ? "condition" : "operation");
    }
    const s_action_t *action =
        is_condition ? NULL : service_json_action (object, s_actions, sizeof *s_actions, problem);
    for (const s_action_t *other = s_actions; action && other->name; other++) {
        service_json_drop_nulls (object, other->fields, action->fields);
    }
    dt_buffer_t path = {0};
    const bool is_valid =
        (action
             ? service_json_allow (object, action->fields, action->name, action->required, problem)
             : is_condition && service_json_allow (object, tests, NULL, 0, problem)) &&
        service_json_path (object, "path", &path, problem) &&
        (action ? s_read_operation (self, object, action, item)
                : s_read_condition (self, object, item)) &&
        s_set_path (self, dt_bytes (path.data, path.bytes), item);
    dt_buffer_deinit (&path);
    return is_valid;
}

bool txn_json_do_outline (txn_reader_t *self, json_t *root)
{
    static const char *const names[] = {"if", "then", "else", NULL};
    if (!service_json_allow (root, names, NULL, 0, &self->problem)) {
        return false;
    }
    size_t count = 0;
    for (txn_section_t section = TXN_IF; section < TXN_SECTIONS; section++) {
        const json_t *list = json_object_get (root, names[section]);
        if (list && !json_is_array (list) && !service_json_is_empty (list)) {
            self->section = section;
            return service_json_fail (&self->problem, "\"%s\" must be an array", names[section]);
        }
        count += json_array_size (list);
    }
    return count > 0 || service_json_fail (&self->problem, "the transaction is empty");
}
