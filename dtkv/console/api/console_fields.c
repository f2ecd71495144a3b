#include "dtkv/console/api/console_fields.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>

#include "dtkv/console/api/console_path.h"

static bool s_allow_field (console_call_t *call, const char *field, const char *const *names)
{
    dt_buffer_t known = {0};
    for (; *names && strcmp (*names, field) != 0; names++) {
        dt_buffer_printf (&known, "%s%s", known.bytes ? ", " : "", *names);
    }
    if (!*names) {
        console_refuse (call, 400, DT_INVALID, "unknown field '%.60s'; this request takes: %.*s",
                        field, (int) known.bytes, (char *) known.data);
    }
    dt_buffer_deinit (&known);
    return *names != NULL;
}

bool console_fields_allow (const console_fields_t *self, const char *const *names)
{
    bool is_valid = json_is_object (self->body);
    if (!is_valid) {
        console_refuse (self->call, 400, DT_INVALID, "the body must be a JSON object");
    }
    for (void *at = json_object_iter (self->body); at && is_valid;
         at = json_object_iter_next (self->body, at)) {
        is_valid = s_allow_field (self->call, json_object_iter_key (at), names);
    }
    return is_valid;
}

static bool s_read_number (const json_t *value, uint64_t *number)
{
    const char *text = json_string_value (value);
    if (!text) {
        *number = (uint64_t) json_integer_value (value);
        return json_is_integer (value) && json_integer_value (value) >= 0;
    }
    errno = 0;
    *number = strtoull (text, NULL, 10);
    return errno == 0 && *text && strspn (text, "0123456789") == json_string_length (value);
}

bool console_fields_number (const console_fields_t *self, const char *name, uint64_t min,
                            uint64_t max, uint64_t *number)
{
    const json_t *value = json_object_get (self->body, name);
    if (value && (!s_read_number (value, number) || *number < min || *number > max)) {
        console_refuse (self->call, 400, DT_INVALID,
                        "%s must be a whole number from %" PRIu64 " to %" PRIu64, name, min, max);
        return false;
    }
    return true;
}

bool console_fields_flag (const console_fields_t *self, const char *name, uint64_t *flag)
{
    const json_t *value = json_object_get (self->body, name);
    if (json_is_boolean (value)) {
        *flag = json_is_true (value);
    } else if (value) {
        console_refuse (self->call, 400, DT_INVALID, "%s must be true or false", name);
        return false;
    }
    return true;
}

bool console_fields_text (const console_fields_t *self, const char *name, dt_bytes_t *text)
{
    const json_t *value = json_object_get (self->body, name);
    if (json_is_string (value)) {
        *text = dt_bytes (json_string_value (value), json_string_length (value));
    } else if (value) {
        console_refuse (self->call, 400, DT_INVALID, "%s must be a string", name);
        return false;
    }
    return true;
}

bool console_fields_path (const console_fields_t *self, const char *name, dt_buffer_t *path)
{
    const json_t *value = json_object_get (self->body, name);
    const char *text = json_string_value (value);
    bool is_directory;
    dt_buffer_clear (path);
    if (!text || strlen (text) != json_string_length (value) ||
        !console_path_read (path, text, &is_directory) || is_directory) {
        console_refuse (
            self->call, 400, DT_INVALID_KEY,
            "%s must be a percent-encoded path such as \"app/db\", without a slash at the end",
            name);
        return false;
    }
    return true;
}

static const console_action_t *s_find (const console_fields_t *self, const console_action_t *action)
{
    const json_t *value = json_object_get (self->body, "do");
    const char *name = json_string_value (value);
    name = name && strlen (name) == json_string_length (value) ? name : "";
    dt_buffer_t known = {0};
    for (; action->name && strcmp (action->name, name) != 0; action++) {
        dt_buffer_printf (&known, "%s%s", known.bytes ? ", " : "", action->name);
    }
    if (!action->name) {
        console_refuse (self->call, 400, DT_INVALID,
                        "expected an object whose field \"do\" is one of: %.*s", (int) known.bytes,
                        (char *) known.data);
    }
    dt_buffer_deinit (&known);
    return action->name ? action : NULL;
}

static bool s_has_required (const console_fields_t *self, const console_action_t *action)
{
    for (unsigned i = 0; i < action->required; i++) {
        if (!json_object_get (self->body, action->fields[i])) {
            console_refuse (self->call, 400, DT_INVALID, "%s needs the field %s", action->name,
                            action->fields[i]);
            return false;
        }
    }
    return true;
}

const console_action_t *console_fields_choose (const console_fields_t *self,
                                               const console_action_t *actions)
{
    const console_action_t *action = s_find (self, actions);
    const bool is_valid =
        action && console_fields_allow (self, action->fields) && s_has_required (self, action);
    return is_valid ? action : NULL;
}

void console_fields_run (console_fields_t *self, const console_action_t *actions)
{
    static const char *const parameters[] = {NULL};
    if (!console_call_allows (self->call, parameters) ||
        !console_call_json (self->call, JSON_ALLOW_NUL, &self->body)) {
        return;
    }
    const console_action_t *action = console_fields_choose (self, actions);
    if (action) {
        action->run (self, action->variant);
    }
    json_decref (self->body);
    self->body = NULL;
}

void console_fields_dispatch (console_call_t *call, const console_action_t *actions)
{
    console_fields_t self = {.call = call};
    if (console_call_is_unconditional (call) &&
        console_call_consumer (call, &self.queue.topic, &self.queue.consumer)) {
        console_fields_run (&self, actions);
    }
}

void console_answer_count (console_call_t *call, const char *name, int code, dt_result_t **result_p)
{
    uint64_t count;
    if (code == DT_SUCCESS && dt_result_count (*result_p, &count)) {
        console_answer_json (call, 200, json_pack ("{s:o}", name, console_json_number (count)));
    } else {
        console_fail (call, code ? code : DT_MALFORMED, *result_p);
    }
    dt_result_free (result_p);
}
