// The JSON form of transactions.

#include <jansson.h>
#include <math.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/dt_base64.h"
#include "base/dt_error.h"
#include "dtkv/cli/data/dtctl_statement.h"
#include "dtkv/cli/text/dtctl_parse.h"
#include "dtkv/cli/text/dtctl_text.h"

// Where the reading stands.
typedef struct {
    dtctl_statements_t *statements;
    dtctl_statement_problem_t *problem;
    const char *list; // "if" ...
    size_t place;     // in the list, from 1; 0: not in one
} s_reader_t;

static bool s_fail (s_reader_t *self, const char *format, ...)
    __attribute__ ((format (printf, 2, 3)));

static bool s_fail (s_reader_t *self, const char *format, ...)
{
    char *text = self->problem->problem;
    size_t room = sizeof self->problem->problem;
    int used = self->place ? snprintf (text, room, "%s, item %zu: ", self->list, self->place) : 0;
    va_list args;
    va_start (args, format);
    vsnprintf (text + used, room - (size_t) used, format, args);
    va_end (args);
    self->problem->line = 0;
    self->problem->column = 0;
    return false;
}

// Bytes: a string, or an object with base64 or hex.
static bool s_bytes (s_reader_t *self, const json_t *value, const char *name, size_t *at,
                     size_t *bytes)
{
    dt_buffer_t *words = &self->statements->words;
    const json_t *base64 = json_object_get (value, "base64");
    const json_t *hex = json_object_get (value, "hex");
    *at = words->bytes;
    if (json_is_string (value)) {
        dt_buffer_append (words, json_string_value (value), json_string_length (value));
    } else if (json_is_string (base64)) {
        if (dt_base64_read (words, json_string_value (base64), json_string_length (base64))) {
            return s_fail (self, "the field `%s` is not valid base64", name);
        }
    } else if (json_is_string (hex)) {
        if (dtctl_text_unhex (words, json_string_value (hex), json_string_length (hex))) {
            return s_fail (self, "the field `%s` is not valid hexadecimal", name);
        }
    } else if (value) {
        return s_fail (self, "`%s` must be a string, {\"base64\":...} or {\"hex\":...}", name);
    } else {
        return s_fail (self, "`%s` is missing", name);
    }
    *bytes = words->bytes - *at;
    return true;
}

// A number, or a string of digits as -o json gives large ones.
static bool s_number (s_reader_t *self, const json_t *value, dtctl_statement_t *item)
{
    bool is_signed = dtctl_verb_needs (item->verb).number_optional;
    if (!value) {
        item->number = 1;
        return is_signed || s_fail (self, "`number` is missing");
    }
    if (json_is_integer (value) && (is_signed || json_integer_value (value) >= 0)) {
        item->number = (uint64_t) json_integer_value (value);
        return true;
    }
    // Some programs write all numbers with a point. Beyond 2^53 they are not exact any more.
    double real = json_real_value (value);
    if (json_is_real (value) && real == rint (real) && fabs (real) <= 0x1p53 &&
        (is_signed || real >= 0)) {
        item->number = (uint64_t) (int64_t) real;
        return true;
    }
    const char *text = json_is_string (value) ? json_string_value (value) : "";
    bool negative = is_signed && text[0] == '-';
    uint64_t max = is_signed ? (uint64_t) INT64_MAX + negative : UINT64_MAX;
    uint64_t size;
    if (dtctl_parse_number (text + negative, max, &size) != 0) {
        return s_fail (self, "`number` is not a 64-bit integer");
    }
    item->number = negative ? 0 - size : size;
    return true;
}

static bool s_flag (s_reader_t *self, const json_t *value, const char *name, bool *flag)
{
    if (value && !json_is_boolean (value)) {
        return s_fail (self, "`%s` must be true or false", name);
    }
    *flag = json_is_true (value);
    return true;
}

static bool s_relation (s_reader_t *self, const json_t *value, dtctl_statement_t *item)
{
    if (value) {
        item->relation = json_is_string (value) ? dtctl_relation_find (json_string_value (value),
                                                                       json_string_length (value))
                                                : DTCTL_RELATIONS;
    }
    return item->relation < DTCTL_RELATIONS ||
           s_fail (self, "`relation` must be \"=\", \"!=\", \"<\" or \">\"");
}

// A session to attach to.
static bool s_attach (s_reader_t *self, const json_t *value, dtctl_statement_t *item)
{
    if (!value) {
        return true;
    }
    const char *text = json_is_string (value) ? json_string_value (value) : "";
    const bool small = json_is_integer (value) && json_integer_value (value) > 0;
    item->attach = small ? (uint64_t) json_integer_value (value) : 0;
    return small || (dtctl_parse_number (text, UINT64_MAX, &item->attach) == 0 && item->attach) ||
           s_fail (self, "`attach` must be a session id");
}

// The fields of timers and messages.
static bool s_publishing (s_reader_t *self, const json_t *object, dtctl_statement_t *item)
{
    const dtctl_verb_needs_t needs = dtctl_verb_needs (item->verb);
    const json_t *at = json_object_get (object, "at");
    const json_t *delay = json_object_get (object, "delay");
    const json_t *due = at ? at : delay;
    if ((at && delay) || (!due && needs.due && needs.timer)) {
        return s_fail (self, "give either `delay` or `at`");
    }
    if (due && dtctl_parse_due (dt_bytes (json_string_value (due), json_string_length (due)),
                                at != NULL, &item->due) != 0) {
        return s_fail (self, "`%s` must be a string with %s", at ? "at" : "delay",
                       at ? DTCTL_AT_FORM : DTCTL_DELAY_FORM);
    }
    const json_t *key = json_object_get (object, "key");
    item->has_key = key && !json_is_null (key);
    return (!item->has_key || s_bytes (self, key, "key", &item->key_at, &item->key_bytes)) &&
           (!needs.timer || s_bytes (self, json_object_get (object, "name"), "name", &item->name_at,
                                     &item->name_bytes)) &&
           s_flag (self, json_object_get (object, "keep_existing"), "keep_existing",
                   &item->keep_existing);
}

// Whatever an item's verb does not take must not be there: it would be lost silently.
static bool s_check_names (s_reader_t *self, json_t *object, dtctl_verb_t verb)
{
    dtctl_verb_needs_t needs = dtctl_verb_needs (verb);
    bool move = verb == DTCTL_DO_MOVE;
    const struct {
        const char *name;
        bool taken;
    } names[] = {{"verb", true},
                 {"path", true},
                 {"value", needs.value && !move && !needs.consumer},
                 {"consumer", needs.consumer},
                 {"name", needs.timer},
                 {"key", needs.key},
                 {"delay", needs.due},
                 {"at", needs.due},
                 {"keep_existing", needs.keep_existing},
                 {"to", move},
                 {"number", needs.number},
                 {"parents", needs.parents},
                 {"recursive", needs.recursive},
                 {"previous", needs.previous},
                 {"attach", needs.attach},
                 {"relation", needs.compares},
                 {"children", needs.compares}};
    const char *name;
    json_t *value;
    json_object_foreach (object, name, value)
    {
        size_t i = 0;
        while (i < sizeof names / sizeof names[0] &&
               !(names[i].taken && strcmp (names[i].name, name) == 0)) {
            i++;
        }
        if (i == sizeof names / sizeof names[0]) {
            return s_fail (self, "%s has no field `%.40s`", dtctl_verb_name (verb), name);
        }
    }
    return true;
}

static bool s_item (s_reader_t *self, json_t *object, dtctl_section_t section)
{
    dtctl_statement_t item = {.section = section, .line = self->place};
    json_t *verb = json_object_get (object, "verb");
    if (!json_is_string (verb)) {
        return s_fail (self, "an item must be an object with a `verb`");
    }
    item.verb = dtctl_verb_find (json_string_value (verb), json_string_length (verb), section);
    if (item.verb == DTCTL_VERBS ||
        dtctl_verb_is_condition (item.verb) != (section == DTCTL_SECTION_IF)) {
        return s_fail (self, "there is no %s `%.40s`",
                       section == DTCTL_SECTION_IF ? "condition" : "operation",
                       json_string_value (verb));
    }
    dtctl_verb_needs_t needs = dtctl_verb_needs (item.verb);
    const char *value = item.verb == DTCTL_DO_MOVE ? "to" : needs.consumer ? "consumer" : "value";
    bool good =
        s_check_names (self, object, item.verb) &&
        s_bytes (self, json_object_get (object, "path"), "path", &item.path_at, &item.path_bytes) &&
        (!needs.value || s_bytes (self, json_object_get (object, value), value, &item.value_at,
                                  &item.value_bytes)) &&
        (!needs.number || s_number (self, json_object_get (object, "number"), &item)) &&
        s_flag (self, json_object_get (object, "parents"), "parents", &item.parents) &&
        s_flag (self, json_object_get (object, "recursive"), "recursive", &item.recursive) &&
        s_flag (self, json_object_get (object, "previous"), "previous", &item.previous) &&
        s_flag (self, json_object_get (object, "children"), "children", &item.children) &&
        s_relation (self, json_object_get (object, "relation"), &item) &&
        s_attach (self, json_object_get (object, "attach"), &item) &&
        s_publishing (self, object, &item);
    if (good && !dtctl_statements_add (self->statements, &item)) {
        return s_fail (self, "the transaction has more than %d conditions and operations",
                       DTCTL_STATEMENTS_MAX);
    }
    return good;
}

static bool s_list (s_reader_t *self, json_t *root, dtctl_section_t section)
{
    static const char *const names[] = {"if", "then", "else"};
    json_t *list = json_object_get (root, names[section]);
    self->list = names[section];
    self->place = 0;
    if (!list) {
        return true;
    }
    if (!json_is_array (list)) {
        return s_fail (self, "`%s` must be a list", self->list);
    }
    self->statements->section = section;
    self->statements->has_else |= section == DTCTL_SECTION_ELSE;
    for (size_t i = 0; i < json_array_size (list); i++) {
        self->place = i + 1;
        if (!s_item (self, json_array_get (list, i), section)) {
            return false;
        }
    }
    return true;
}

static bool s_lists (s_reader_t *self, json_t *root)
{
    const char *name;
    json_t *value;
    if (!json_is_object (root)) {
        return s_fail (self, "a transaction must be an object with `if`, `then` and `else`");
    }
    json_object_foreach (root, name, value)
    {
        if (strcmp (name, "if") != 0 && strcmp (name, "then") != 0 && strcmp (name, "else") != 0) {
            return s_fail (
                self, "there is no `%.40s` field; a transaction has `if`, `then` and `else`", name);
        }
    }
    return s_list (self, root, DTCTL_SECTION_IF) && s_list (self, root, DTCTL_SECTION_THEN) &&
           s_list (self, root, DTCTL_SECTION_ELSE);
}

int dtctl_statements_json (dtctl_statements_t *self, const void *data, size_t bytes,
                           dtctl_statement_problem_t *problem)
{
    json_error_t error;
    s_reader_t reader = {self, problem, "", 0};
    json_t *root = json_loadb (data, bytes, JSON_REJECT_DUPLICATES | JSON_ALLOW_NUL, &error);
    if (!root) {
        problem->line = error.line > 0 ? (uint64_t) error.line : 1;
        problem->column = error.column > 0 ? (size_t) error.column : 1;
        snprintf (problem->problem, sizeof problem->problem, "%s", error.text);
        return DT_ERR_INVALID;
    }
    dt_buffer_reserve (&self->words, 1);
    bool good = s_lists (&reader, root);
    json_decref (root);
    return good ? 0 : DT_ERR_INVALID;
}
