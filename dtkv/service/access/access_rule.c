#include "dtkv/service/access/access_rule.h"

enum { TRIES = 10 }; // If others change the same value.

access_rule_t access_rule (service_caller_t *caller, const char *directory, dt_bytes_t name)
{
    return (access_rule_t){.caller = caller, .directory = directory, .name = name};
}

int access_rule_end (access_rule_t *self)
{
    dt_buffer_deinit (&self->text);
    return self->rc;
}

static dt_bytes_t s_path (const access_rule_t *self, dt_buffer_t *path)
{
    dt_buffer_printf (path, "%s%s", self->directory, self->name.bytes ? "." : "");
    dt_buffer_append (path, self->name.data, self->name.bytes);
    return dt_bytes (path->data, path->bytes);
}

bool access_rule_read (access_rule_t *self)
{
    dt_buffer_t buffer = {0};
    dt_result_t *result;
    dt_node_t node = {0};
    const dt_bytes_t path = s_path (self, &buffer);
    const dt_call_options_t options = self->caller->options (self->caller, DT_META);
    const int code = dt_client_get (self->caller->client, path, &options, &result);
    if (code != DT_SUCCESS && code != DT_NOT_FOUND) {
        self->rc = self->caller->fail (self->caller, path, code, result);
    }
    self->exists = code == DT_SUCCESS && dt_result_node (result, &node);
    self->modify_index = node.meta.modify_index;
    self->writer = node.meta.writer;
    self->reads++;
    dt_buffer_clear (&self->text);
    dt_buffer_append (&self->text, node.value.data,
                      self->has_times ? node.value.bytes : access_without_times (node.value).bytes);
    dt_result_free (&result);
    dt_buffer_deinit (&buffer);
    return self->rc == 0;
}

// Returns whether somebody else has changed the value since it was read.
static bool s_write (access_rule_t *self, bool removes)
{
    dt_buffer_t buffer = {0};
    dt_result_t *result;
    const dt_bytes_t path = s_path (self, &buffer);
    const dt_bytes_t value = dt_bytes (self->text.data, self->text.bytes);
    const dt_condition_t unchanged = {
        .compare = DT_COMPARE_INDEX, .absent = !self->exists, .number = self->modify_index};
    const dt_call_options_t options =
        self->caller->options (self->caller, self->exists ? 0 : DT_PARENTS);
    const int code = dt_client_compare_and_set (self->caller->client, path, &unchanged,
                                                removes ? NULL : &value, &options, &result);
    if (code != DT_CAS_MISMATCH && !dt_code_is_success (code)) {
        self->rc = self->caller->fail (self->caller, path, code, result);
    }
    dt_result_free (&result);
    dt_buffer_deinit (&buffer);
    return code == DT_CAS_MISMATCH;
}

bool access_rule_change (access_rule_t *self)
{
    const bool is_limits = strcmp (self->directory, DTKV_ACCESS_PATH_LIMITS) == 0;
    const bool removes = is_limits && self->text.bytes == 0;
    if (self->reads > 0 && ((removes && !self->exists) || !s_write (self, removes))) {
        return false;
    }
    if (self->reads == TRIES) {
        self->rc = service_refuse (self->caller, SERVICE_CHANGED,
                                   "other clients keep changing %s%.*s; try again",
                                   is_limits ? "the limits of " : "", (int) self->name.bytes,
                                   (const char *) self->name.data);
        return false;
    }
    return access_rule_read (self);
}

dt_bytes_t access_without_times (dt_bytes_t text)
{
    const size_t bytes = dtkv_access_text_head ((msgpack_slice_t){text.data, text.bytes}).bytes;
    return dt_bytes (text.data, bytes - (bytes > 0 && bytes < text.bytes)); // And their line break.
}

bool access_next_line (dt_bytes_t *text, dt_bytes_t *line)
{
    if (text->bytes == 0) {
        return false;
    }
    const char *from = text->data, *end = memchr (from, '\n', text->bytes);
    *line = dt_bytes (from, end ? (size_t) (end - from) : text->bytes);
    const size_t taken = line->bytes + (end != NULL);
    *text = dt_bytes (from + taken, text->bytes - taken);
    return true;
}

// Find a line, and what follows it.
static bool s_find (const dt_buffer_t *text, const char *wanted, dt_bytes_t *line, dt_bytes_t *rest)
{
    for (*rest = dt_bytes (text->data, text->bytes); access_next_line (rest, line);) {
        if (line->bytes == strlen (wanted) && memcmp (line->data, wanted, line->bytes) == 0) {
            return true;
        }
    }
    return false;
}

bool access_rule_add (access_rule_t *self, const char *line)
{
    dt_buffer_t *text = &self->text;
    dt_bytes_t found, rest;
    if (s_find (text, line, &found, &rest)) {
        return false;
    }
    dt_buffer_append (text, "\n", text->bytes > 0 && text->data[text->bytes - 1] != '\n');
    dt_buffer_append (text, line, strlen (line));
    return true;
}

bool access_rule_remove (access_rule_t *self, const char *line)
{
    dt_bytes_t found, rest;
    if (!s_find (&self->text, line, &found, &rest)) {
        return false;
    }
    const size_t at = (size_t) ((const uint8_t *) found.data - self->text.data);
    memmove (self->text.data + at, rest.data, rest.bytes);
    self->text.bytes = at + rest.bytes;
    return true;
}

int access_each (service_caller_t *caller, const char *action, const char *directory,
                 access_visit_fn *visit, void *user)
{
    const dt_call_options_t options = caller->options (caller, 0);
    dt_list_t *list = dt_list_open (caller->client, dt_text (directory), 0, &options);
    dt_list_item_t item;
    int code;
    while ((code = dt_list_next (list, &item)) == DT_SUCCESS) {
        visit (user, item.name, item.node.value);
    }
    const int rc =
        dt_list_done (list) || code == DT_NOT_FOUND
            ? 0
            : service_fail_as (caller, action, dt_text (directory), code, dt_list_result (list));
    dt_list_close (&list);
    return rc;
}
