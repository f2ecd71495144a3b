// The `verb` spelling of transactions: an item has the fields of its verb's row, by their names.

#include <math.h>

#include "dtkv/service/topic/topic_rules.h"
#include "dtkv/service/txn/txn_json.h"

static const struct {
    const char *name;
    const char *wrong; // What to say about an invalid number.
} s_fields[TXN_FIELDS] = {
    [TXN_PATH] = {"path", NULL},
    [TXN_NAME] = {"name", NULL},
    [TXN_TO] = {"to", NULL},
    [TXN_CONSUMER] = {"consumer", NULL},
    [TXN_VALUE] = {"value", NULL},
    [TXN_KEY] = {"key", NULL},
    [TXN_MESSAGES] = {"messages", NULL},
    [TXN_CRON] = {"cron", NULL},
    [TXN_ZONE] = {"zone", NULL},
    [TXN_NUMBER] = {"number", "is not a 64-bit integer"},
    [TXN_DELTA] = {"number", "is not a 64-bit integer"},
    [TXN_RELATION] = {"relation", "must be \"=\", \"!=\", \"<\" or \">\""},
    [TXN_ATTACH] = {"attach", "must be a session id"},
    [TXN_TOKEN] = {"token", "must be the token of a take"},
    [TXN_COUNT] = {"count", "must be a number from 1 to 1000"},
    [TXN_TOPIC_ID] = {"topic_id", "must be a topic's id"},
    [TXN_TTL] = {"ttl", "must be a string with " TOPIC_DELAY_FORM ", and not 0"},
    [TXN_DELAY] = {"delay", "must be a string with " TOPIC_DELAY_FORM},
    [TXN_AT] = {"at", "must be a string with " TOPIC_AT_FORM},
    [TXN_PARENTS] = {"parents", NULL},
    [TXN_RECURSIVE] = {"recursive", NULL},
    [TXN_PREVIOUS] = {"previous", NULL},
    [TXN_CHILDREN] = {"children", NULL},
    [TXN_KEEP_EXISTING] = {"keep_existing", NULL},
    [TXN_KEEP_TTL] = {"keep_ttl", NULL},
    [TXN_ABSENT_OK] = {"absent_ok", NULL},
};

// A string, or an object with base64, hex or text.
static bool s_bytes (txn_reader_t *self, json_t *value, txn_statement_t *item, txn_field_t field)
{
    dt_buffer_t *words = &self->txn->words;
    const char *name = s_fields[field].name;
    service_json_drop_nulls (value, service_json_encodings, NULL);
    const bool is_base64 = json_is_string (json_object_get (value, "base64"));
    const bool is_text = !is_base64 && !json_object_get (value, "hex");
    const char *encoding = is_text ? "text" : is_base64 ? "base64" : "hex";
    const json_t *string = json_is_string (value) ? value : json_object_get (value, encoding);
    const size_t at = words->bytes;
    if (!json_is_string (string)) {
        return service_json_fail (
            &self->problem,
            "`%s` must be a string, {\"base64\":...}, {\"hex\":...} or {\"text\":...}", name);
    }
    if (!service_json_decode (words, encoding, string)) {
        return service_json_fail (&self->problem, "the field `%s` is not valid %s", name,
                                  is_base64 ? "base64" : "hexadecimal");
    }
    txn_set (item, field, at);
    item->bytes[field] = words->bytes - at;
    const bool agrees = json_object_size (value) < 2 || service_json_bytes (words, value);
    words->bytes = at + item->bytes[field];
    return agrees || service_json_fail (&self->problem,
                                        "`%s` may only have base64, hex and text that agree", name);
}

// A string, as -o json gives large numbers. Only whole numbers without a unit may also be numbers.
static bool s_number (const json_t *value, txn_statement_t *item, txn_field_t field)
{
    json_int_t number;
    bool is_whole = service_json_integer (value, &number);
    if (field <= TXN_DELTA && fabs (json_real_value (value)) == 0x1p53) { // It was released so.
        number = (json_int_t) json_real_value (value);
        is_whole = true;
    }
    if (is_whole && field < TXN_TTL) {
        char digits[24];
        (void) snprintf (digits, sizeof digits, "%" JSON_INTEGER_FORMAT, number);
        return txn_set_text (item, field, dt_text (digits));
    }
    const char *text = json_string_value (value);
    return text && *text != '+' &&
           txn_set_text (item, field, dt_bytes (text, json_string_length (value)));
}

// A list of names, or a path_param of the HTTP API that has escapes. Anything else is left to s_bytes.
static bool s_encoded_path (txn_t *txn, const json_t *value, txn_statement_t *item,
                            txn_field_t field)
{
    const char *text = json_string_value (value);
    dt_buffer_t path = {0};
    bool is_directory;
    const bool is_encoded =
        !text ? service_json_names (&path, value)
              : strlen (text) == json_string_length (value) &&
                    strncmp (text, SERVICE_PATH_ENCODED, strlen (SERVICE_PATH_ENCODED)) == 0 &&
                    service_path_read (&path, text, &is_directory) && !is_directory;
    if (is_encoded) {
        txn_set_bytes (txn, item, field, dt_bytes (path.data, path.bytes));
    }
    dt_buffer_deinit (&path);
    return is_encoded;
}

static bool s_field (txn_reader_t *self, json_t *value, txn_statement_t *item, txn_field_t field)
{
    const char *name = s_fields[field].name;
    if (field == TXN_MESSAGES) {
        return txn_set_messages (self->txn, item, value, &self->problem);
    }
    if ((field == TXN_PATH || field == TXN_TO) && s_encoded_path (self->txn, value, item, field)) {
        return true;
    }
    if (field < TXN_NUMBER) {
        return s_bytes (self, value, item, field);
    }
    if (field < TXN_PARENTS) {
        return s_number (value, item, field) ||
               service_json_fail (&self->problem, "`%s` %s", name, s_fields[field].wrong);
    }
    txn_set (item, field, json_is_true (value));
    return json_is_boolean (value) ||
           service_json_fail (&self->problem, "`%s` must be true or false", name);
}

static bool s_refuse_field (txn_reader_t *self, const txn_statement_t *item, const char *name)
{
    dt_buffer_t valid = {0};
    for (txn_field_t field = TXN_PATH; field < TXN_FIELDS; field++) {
        if (txn_takes (item, field)) {
            dt_buffer_printf (&valid, ", %s", s_fields[field].name);
        }
    }
    (void) service_json_fail (&self->problem, "%s has no field `%.40s`; it takes: verb%.*s",
                              txn_verbs[item->verb].name, name, (int) valid.bytes,
                              (char *) valid.data);
    dt_buffer_deinit (&valid);
    return false;
}

// Whatever an item's verb does not take must not be there: it would be lost silently.
static bool s_read_fields (txn_reader_t *self, json_t *object, txn_statement_t *item)
{
    for (txn_field_t field = TXN_PATH; field < TXN_FIELDS; field++) {
        service_json_drop_nulls (object, (const char *[]){s_fields[field].name, NULL}, NULL);
    }
    for (void *at = json_object_iter (object); at; at = json_object_iter_next (object, at)) {
        const char *name = json_object_iter_key (at);
        txn_field_t field = TXN_PATH;
        while (field < TXN_FIELDS &&
               !(txn_takes (item, field) && strcmp (s_fields[field].name, name) == 0)) {
            field++;
        }
        if (field == TXN_FIELDS && strcmp (name, "verb") != 0) {
            return s_refuse_field (self, item, name);
        }
        if (field < TXN_FIELDS && !s_field (self, json_object_iter_value (at), item, field)) {
            return false;
        }
    }
    for (txn_field_t field = TXN_PATH; field < TXN_DELAY; field++) {
        if (txn_lacks (item, field)) {
            return service_json_fail (&self->problem, "`%s` is missing", s_fields[field].name);
        }
    }
    const bool has_both = json_object_get (object, "delay") && json_object_get (object, "at");
    const char *wrong = has_both || txn_lacks (item, TXN_DELAY) ? "give either `delay` or `at`"
                                                                : txn_conflict (item);
    return !wrong || service_json_fail (&self->problem, "%s", wrong);
}

bool txn_json_verb_item (txn_reader_t *self, json_t *object, txn_statement_t *item)
{
    const json_t *verb = json_object_get (object, "verb");
    const char *word = json_string_value (verb);
    if (!word) {
        return service_json_fail (&self->problem, "an item must be an object with a `verb`");
    }
    item->verb = txn_find (dt_bytes (word, json_string_length (verb)), item->section);
    if (!txn_suits (item->verb, item->section)) {
        return service_json_fail (&self->problem, "there is no %s `%.40s`",
                                  item->section == TXN_IF ? "condition" : "operation", word);
    }
    return s_read_fields (self, object, item) &&
           (self->txn->count < TXN_STATEMENTS_MAX ||
            service_json_fail (&self->problem,
                               "the transaction has more than %d conditions and operations",
                               TXN_STATEMENTS_MAX));
}

bool txn_json_verb_outline (txn_reader_t *self, json_t *root)
{
    for (void *at = json_object_iter (root); at; at = json_object_iter_next (root, at)) {
        const char *name = json_object_iter_key (at);
        if (strcmp (name, "if") != 0 && strcmp (name, "then") != 0 && strcmp (name, "else") != 0) {
            return service_json_fail (
                &self->problem,
                "there is no `%.40s` field; a transaction has `if`, `then` and `else`", name);
        }
        const json_t *list = json_object_iter_value (at);
        if (!json_is_array (list) && !service_json_is_empty (list)) {
            return service_json_fail (&self->problem, "`%s` must be a list", name);
        }
    }
    return json_is_object (root) ||
           service_json_fail (&self->problem,
                              "a transaction must be an object with `if`, `then` and `else`");
}
