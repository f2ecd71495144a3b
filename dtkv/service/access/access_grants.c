#include "dtkv/service/access/access_grants.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/client/wire/client_paths.h"
#include "dtkv/core/ops/dtkv_own.h"
#include "raft/session/dtkv_path.h"
#include "transport/protocol/protocol_operation.h"

// Roles name no other roles, so this recurses only once.
static int s_grants (service_caller_t *caller, dt_bytes_t rule, dt_bytes_t of_role,
                     access_grant_fn *visit, void *user)
{
    int rc = 0;
    for (dt_bytes_t written; rc == 0 && access_next_line (&rule, &written);) {
        dtkv_access_line_t line;
        dtkv_access_text_t text = {
            .left = {written.data, written.bytes}, .of_role = of_role.bytes > 0, .of_copy = true};
        if (!dtkv_access_text_next (&text, &DTKV_LIMITS_DEFAULT, &line)) {
            rule.bytes = text.why ? 0 : rule.bytes; // As in a node, a wrong line ends the rule.
            continue;
        }
        const dt_bytes_t name = dt_bytes (line.text.data, line.text.bytes);
        if (line.kind == DTKV_ACCESS_GRANT) {
            line.rights |= (line.rights & PROTOCOL_RIGHT_WRITE ? PROTOCOL_RIGHT_PUBLISH : 0) |
                           (line.rights & PROTOCOL_RIGHT_ADMIN ? PROTOCOL_RIGHT_CREATE : 0);
            visit (user, &(access_grant_t){name, line.rights, written, of_role});
        } else if (line.kind == DTKV_ACCESS_ROLE) {
            access_rule_t role = access_rule (caller, DTKV_ACCESS_PATH_ROLES, name);
            if (access_rule_read (&role)) {
                role.rc = s_grants (caller, dt_bytes (role.text.data, role.text.bytes), name, visit,
                                    user);
            }
            rc = access_rule_end (&role);
        }
    }
    return rc;
}

int access_each_grant (service_caller_t *caller, dt_bytes_t text, access_grant_fn *visit,
                       void *user)
{
    return s_grants (caller, text, dt_text (""), visit, user);
}

typedef struct {
    msgpack_slice_t path;
    uint32_t rights;
} s_sum_t;

static void s_add_rights (void *user, const access_grant_t *grant)
{
    s_sum_t *sum = user;
    if (dtkv_path_is_below (sum->path.data, sum->path.bytes, grant->path.data, grant->path.bytes)) {
        sum->rights |= grant->rights;
    }
}

int access_rights (service_caller_t *caller, dt_bytes_t text, msgpack_slice_t path,
                   uint32_t *rights)
{
    s_sum_t sum = {.path = path};
    const int rc = access_each_grant (caller, text, s_add_rights, &sum);
    *rights |= sum.rights;
    return rc;
}

int access_rights_of (service_caller_t *caller, dt_bytes_t name, dt_bytes_t path, uint32_t *rights)
{
    *rights = 0;
    access_rule_t rule = access_rule (caller, DTKV_ACCESS_PATH_WHO, name);
    if (access_rule_read (&rule)) {
        rule.rc = access_rights (caller, dt_bytes (rule.text.data, rule.text.bytes),
                                 (msgpack_slice_t){path.data, path.bytes}, rights);
    }
    return access_rule_end (&rule);
}

int access_own_name (service_caller_t *caller, char name[ACCESS_NAME_BYTES])
{
    access_rule_t own = access_rule (caller, DTKV_OWN_PATH, dt_text (""));
    const bool exists = access_rule_read (&own) && own.exists;
    (void) snprintf (name, ACCESS_NAME_BYTES, "%.*s", exists ? (int) own.text.bytes : 0,
                     exists ? (const char *) own.text.data : "");
    return access_rule_end (&own);
}

int access_own_rights (service_caller_t *caller, dt_bytes_t path, uint32_t *rights)
{
    char name[ACCESS_NAME_BYTES];
    const int rc = access_own_name (caller, name);
    *rights = *name ? PROTOCOL_RIGHT_ADMIN | PROTOCOL_RIGHT_OPERATE : ACCESS_NO_RULES;
    // Only the local administrator, who has no rule, has a space in its name.
    return *name && !strchr (name, ' ') ? access_rights_of (caller, dt_text (name), path, rights)
                                        : rc;
}

static void s_add_path (void *user, const access_grant_t *grant)
{
    access_paths_t *self = user;
    const dt_bytes_t path = grant->path;
    if (grant->rights & self->rights) {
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
    const int rc = access_each_grant (caller, text, s_add_path, self);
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
