#include "dtkv/service/access/access_rule.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/client/wire/client_paths.h"
#include "dtkv/core/tree/dtkv_path.h"
#include "transport/protocol/protocol_operation.h"

enum {
    TRIES = 10,               // If others change the same value.
    SINGLE_WRITERS_MAX = 200, // For more names, it is faster to list them all.
};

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
    dt_buffer_append (&self->text, node.value.data, node.value.bytes);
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
    dt_buffer_t ordered = {0}; // An older dtctl then still understands all other lines.
    dtkv_access_text_order ((msgpack_slice_t){text->data, text->bytes}, &ordered);
    dt_buffer_deinit (text);
    *text = ordered;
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

typedef void (access_grant_fn) (void *user, dt_bytes_t path, uint32_t rights);

// Roles name no other roles, so this recurses only once.
static int s_grants (service_caller_t *caller, dt_bytes_t rule, bool of_role,
                     access_grant_fn *visit, void *user)
{
    int rc = 0;
    dtkv_access_line_t line;
    dtkv_access_text_t text = {
        .left = {rule.data, rule.bytes}, .of_role = of_role, .of_copy = true};
    while (rc == 0 && dtkv_access_text_next (&text, &DTKV_LIMITS_DEFAULT, &line)) {
        const dt_bytes_t name = dt_bytes (line.text.data, line.text.bytes);
        if (line.kind == DTKV_ACCESS_GRANT) {
            visit (user, name,
                   line.rights | (line.rights & PROTOCOL_RIGHT_WRITE ? PROTOCOL_RIGHT_PUBLISH : 0) |
                       (line.rights & PROTOCOL_RIGHT_ADMIN ? PROTOCOL_RIGHT_CREATE : 0));
        } else if (line.kind == DTKV_ACCESS_ROLE) {
            access_rule_t role = access_rule (caller, DTKV_ACCESS_PATH_ROLES, name);
            if (access_rule_read (&role)) {
                role.rc = s_grants (caller, dt_bytes (role.text.data, role.text.bytes), true, visit,
                                    user);
            }
            rc = access_rule_end (&role);
        }
    }
    return rc;
}

typedef struct {
    msgpack_slice_t path;
    uint32_t rights;
} s_sum_t;

static void s_add_rights (void *user, dt_bytes_t top, uint32_t rights)
{
    s_sum_t *sum = user;
    if (dtkv_path_is_below (sum->path.data, sum->path.bytes, top.data, top.bytes)) {
        sum->rights |= rights;
    }
}

int access_rights (service_caller_t *caller, dt_bytes_t text, msgpack_slice_t path,
                   uint32_t *rights)
{
    s_sum_t sum = {.path = path};
    const int rc = s_grants (caller, text, false, s_add_rights, &sum);
    *rights |= sum.rights;
    return rc;
}

static void s_add_path (void *user, dt_bytes_t path, uint32_t rights)
{
    access_paths_t *self = user;
    if (rights & self->rights) {
        if ((self->count & (self->count - 1)) == 0) {
            self->items = dt_realloc (self->items, (2 * self->count + 1) * sizeof *self->items);
        }
        self->items[self->count++] = dt_bytes (dt_memdup (path.data, path.bytes), path.bytes);
    }
}

static int s_compare_paths (const void *one, const void *other)
{
    const dt_bytes_t *a = one, *b = other;
    return dtkv_path_compare (a->data, a->bytes, b->data, b->bytes);
}

int access_paths_find (access_paths_t *self, service_caller_t *caller, dt_bytes_t text)
{
    const int rc = s_grants (caller, text, false, s_add_path, self);
    if (self->count > 1) {
        qsort (self->items, self->count, sizeof *self->items, s_compare_paths);
    }
    size_t kept = 0;
    for (size_t i = 0; i < self->count; i++) {
        if (kept > 0 && client_path_is_within (self->items[i], self->items[kept - 1])) {
            free ((void *) self->items[i].data);
        } else {
            self->items[kept++] = self->items[i];
        }
    }
    self->count = kept;
    return rc;
}

void access_paths_deinit (access_paths_t *self)
{
    for (size_t i = 0; i < self->count; i++) {
        free ((void *) self->items[i].data);
    }
    free (self->items);
    *self = (access_paths_t){0};
}

static void s_add_writer (json_t *names, uint64_t number, dt_bytes_t name)
{
    char digits[24];
    (void) snprintf (digits, sizeof digits, "%" PRIu64, number);
    json_object_set_new (names, digits, json_stringn_nocheck (name.data, name.bytes));
}

// A principal's number is the index at which its rule was created.
static void s_add_all_writers (json_t *names, dt_client_t *client, dt_call_options_t options)
{
    options.flags = DT_META;
    dt_list_t *list = dt_list_open (client, dt_text (DTKV_ACCESS_PATH_WHO), 0, &options);
    for (dt_list_item_t item; dt_list_next (list, &item) == DT_SUCCESS;) {
        if (item.has_node && item.node.has_meta) {
            s_add_writer (names, item.node.meta.create_index, item.name);
        }
    }
    dt_list_close (&list);
    json_object_set_new (names, "has all", json_null ());
}

void access_find_writer (json_t *names, const char *digits, dt_client_t *client,
                         dt_call_options_t options)
{
    s_add_writer (names, DTKV_ACCESS_LOCAL, dt_text ("the local administrator"));
    if (!digits || json_object_get (names, digits) || json_object_get (names, "has all")) {
        return;
    }
    char path[64];
    (void) snprintf (path, sizeof path, DTKV_ACCESS_PATH_WRITER ".%s", digits);
    dt_result_t *result = NULL;
    dt_node_t node;
    if (json_object_size (names) <= SINGLE_WRITERS_MAX &&
        dt_client_get (client, dt_text (path), &options, &result) == DT_SUCCESS &&
        dt_result_node (result, &node)) {
        const dt_bytes_t name = node.value;
        json_object_set_new (names, digits,
                             name.bytes ? json_stringn_nocheck (name.data, name.bytes)
                                        : json_null ());
    } else { // Nodes up to 0.3.0 do not know that path.
        s_add_all_writers (names, client, options);
    }
    dt_result_free (&result);
}
