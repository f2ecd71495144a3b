#include "raft/session/dtkv_access_rule.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_hash.h"
#include "base/dt_memory.h"
#include "raft/session/dtkv_access_limits.h"
#include "raft/session/dtkv_access_text.h"
#include "raft/session/dtkv_cost.h"
#include "raft/session/dtkv_path.h"
#include "transport/protocol/protocol_operation.h"

enum {
    FEW_GRANTS = 8,   // To look at each of so many is faster than to search.
    BLOCK_BYTES = 16, // What the heap adds to an allocation.
};

uint64_t dtkv_rule_hash (dtkv_rule_kind_t kind, msgpack_slice_t name)
{
    return dt_hash64 (name.data, name.bytes, kind);
}

int dtkv_rule_compare (const dtkv_rule_t *one, const dtkv_rule_t *other)
{
    return one->kind != other->kind ? (int) one->kind - (int) other->kind
                                    : dtkv_bytes_compare (one->name.data, one->name.bytes,
                                                          other->name.data, other->name.bytes);
}

static int s_compare_grants (const void *one, const void *other)
{
    const dtkv_grant_t *a = one;
    const dtkv_grant_t *b = other;
    return dtkv_bytes_compare (a->path, a->path_bytes, b->path, b->path_bytes);
}

static void s_merge_grants (dtkv_principal_t *who)
{
    if (who->grants_count < 2) {
        return;
    }
    qsort (who->grants, who->grants_count, sizeof *who->grants, s_compare_grants);
    dtkv_grant_t *last = who->grants;
    for (uint32_t i = 1; i < who->grants_count; i++) {
        if (s_compare_grants (last, &who->grants[i]) == 0) {
            last->rights |= who->grants[i].rights;
            last->readers += who->grants[i].readers;
        } else {
            *++last = who->grants[i];
        }
    }
    who->grants_count = (uint32_t) (last - who->grants) + 1;
}

// Turn a buffer into an array of just its size, and free the buffer.
static void *s_keep (dtkv_access_rule_t *self, dt_buffer_t *items, size_t size, uint32_t *count)
{
    void *kept = items->bytes > 0 ? dt_memdup (items->data, items->bytes) : NULL;
    self->memory_bytes += kept ? (uint32_t) items->bytes + BLOCK_BYTES : 0;
    *count = (uint32_t) (items->bytes / size);
    dt_buffer_deinit (items);
    return kept;
}

dtkv_grant_t *dtkv_access_rule_grant (const dtkv_principal_t *who, const uint8_t *path,
                                      size_t bytes)
{
    const dtkv_grant_t wanted = {.path = path, .path_bytes = (uint32_t) bytes};
    return who->grants_count > 0
               ? bsearch (&wanted, who->grants, who->grants_count, sizeof wanted, s_compare_grants)
               : NULL;
}

dtkv_role_name_t *dtkv_access_rule_role (const dtkv_access_rule_t *self, msgpack_slice_t name)
{
    const uint64_t hash = dtkv_rule_hash (DTKV_RULE_ROLE, name);
    for (uint32_t i = 0; i < self->named_count; i++) {
        dtkv_role_name_t *role = &self->who.roles[i];
        if (role->hash == hash &&
            dtkv_bytes_compare (role->name.data, role->name.bytes, name.data, name.bytes) == 0) {
            return role;
        }
    }
    return NULL;
}

// The time for `list` is not that of a `read` which has been added since.
static void s_take_since (dtkv_access_rule_t *self, const dtkv_access_line_t *line)
{
    dtkv_principal_t *who = &self->who;
    if (line->kind == DTKV_ACCESS_GRANT) {
        dtkv_grant_t *grant = dtkv_access_rule_grant (who, line->text.data, line->text.bytes);
        const uint32_t reading = PROTOCOL_RIGHT_LIST | PROTOCOL_RIGHT_READ;
        if (grant && !(grant->rights & ~line->rights & reading)) {
            grant->since_ms = line->since_ms;
        }
    } else if (line->kind == DTKV_ACCESS_ROLE) {
        dtkv_role_name_t *role = dtkv_access_rule_role (self, line->text);
        if (role) {
            role->since_ms = line->since_ms;
        }
    } else {
        for (uint32_t i = 0; i < who->grants_count; i++) {
            who->grants[i].since_ms = line->since_ms;
        }
        for (uint32_t i = 0; i < self->named_count; i++) {
            who->roles[i].since_ms = line->since_ms;
        }
    }
}

// Nothing after the first time grants anything, because nodes of 0.7.0 stop reading there.
static void s_read_times (dtkv_access_rule_t *self, const dtkv_rule_reading_t *reading)
{
    const msgpack_slice_t all = self->written.text;
    const size_t head_bytes = dtkv_access_text_head (all).bytes;
    dtkv_access_text_t text = {{all.data + head_bytes, all.bytes - head_bytes}, .has_since = true};
    for (dtkv_access_line_t line;
         dtkv_access_text_next (&text, reading->limits, &line) && line.is_since;) {
        raft_pacer_charge (reading->pacer, DTKV_COST_NODE_NS + self->named_count);
        s_take_since (self, &line);
    }
}

static void s_read_lines (dtkv_access_rule_t *self, const dtkv_rule_reading_t *reading)
{
    dt_buffer_t grants = {0};
    dt_buffer_t roles = {0};
    dt_buffer_t keys = {0};
    dtkv_access_line_t line;
    dtkv_access_text_t text = {
        .left = self->written.text,
        .of_role = self->written.kind == DTKV_RULE_ROLE,
        .of_copy = self->written.kind == DTKV_RULE_PRINCIPAL && reading->of_copy,
    };
    while (dtkv_access_text_next (&text, reading->limits, &line)) {
        raft_pacer_charge (reading->pacer, DTKV_COST_NODE_NS + line.text.bytes);
        if (line.kind == DTKV_ACCESS_GRANT) {
            const dtkv_grant_t grant = {line.text.data, (uint32_t) line.text.bytes, line.rights,
                                        (line.rights & PROTOCOL_RIGHT_LIST) != 0, 0};
            dt_buffer_append (&grants, &grant, sizeof grant);
        } else if (line.kind == DTKV_ACCESS_ROLE) {
            const dtkv_role_name_t role = {dtkv_rule_hash (DTKV_RULE_ROLE, line.text), line.text,
                                           0};
            dt_buffer_append (&roles, &role, sizeof role);
        } else if (line.kind == DTKV_ACCESS_KEY) {
            dt_buffer_append (&keys, line.key, sizeof line.key);
        } else {
            self->who.number = line.number;
        }
    }
    self->who.grants = s_keep (self, &grants, sizeof *self->who.grants, &self->who.grants_count);
    self->who.roles = s_keep (self, &roles, sizeof *self->who.roles, &self->named_count);
    self->keys = s_keep (self, &keys, sizeof *self->keys, &self->keys_count);
    s_merge_grants (&self->who);
    s_read_times (self, reading);
}

// The group that makes a rule puts its narrow verbs last, so all copies have them there.
static void s_copy_text (uint8_t *to, msgpack_slice_t text, const dtkv_rule_reading_t *reading)
{
    dt_buffer_t ordered = {0};
    if (!reading->of_copy && reading->limits->unknown_rights == 0) {
        dtkv_access_text_order (text, &ordered);
    }
    memcpy (to, ordered.data ? ordered.data : text.data, text.bytes);
    dt_buffer_deinit (&ordered);
}

dtkv_access_rule_t *dtkv_access_rule_new (const dtkv_rule_t *written,
                                          const dtkv_rule_reading_t *reading)
{
    const size_t bytes = sizeof (dtkv_access_rule_t) + written->name.bytes + written->text.bytes;
    dtkv_access_rule_t *self = dt_zalloc (1, bytes);
    atomic_init (&self->references, 1);
    self->memory_bytes = (uint32_t) bytes + BLOCK_BYTES;
    self->written = *written;
    self->written.name.data = memcpy (self->bytes, written->name.data, written->name.bytes);
    self->written.text.data = self->bytes + written->name.bytes;
    if (written->text.bytes > 0) {
        s_copy_text (self->bytes + written->name.bytes, written->text, reading);
    }
    self->hash = dtkv_rule_hash (written->kind, written->name);
    self->digest = dt_hash64 (self->written.text.data, written->text.bytes,
                              self->hash + dt_hash_mix (written->number));
    self->who.number = written->number;
    self->who.name = self->bytes;
    self->who.name_bytes = (uint32_t) written->name.bytes;
    raft_pacer_charge (reading->pacer, dtkv_cost_of_item (bytes));
    if (written->kind != DTKV_RULE_LIMITS) {
        s_read_lines (self, reading);
        return self;
    }
    uint32_t line;
    protocol_own_limits_t *limits = dt_malloc (sizeof *limits);
    (void) dtkv_access_limits_read (limits, self->written.text, &line);
    self->who.limits = limits;
    self->memory_bytes += 2 * (sizeof *limits + BLOCK_BYTES); // Its principal has them too.
    return self;
}

dtkv_access_rule_t *dtkv_access_rule_hold (dtkv_access_rule_t *self)
{
    atomic_fetch_add (&self->references, 1);
    return self;
}

void dtkv_access_rule_release (dtkv_access_rule_t **self_p)
{
    dtkv_access_rule_t *self = *self_p;
    *self_p = NULL;
    if (self && atomic_fetch_sub (&self->references, 1) == 1) {
        free (self->who.grants);
        free (self->who.roles);
        free ((void *) self->who.limits);
        free (self->keys);
        free (self);
    }
}

uint32_t dtkv_access_rule_given (const dtkv_principal_t *who, const uint8_t *path, size_t bytes)
{
    uint32_t given = 0;
    if (who->grants_count <= FEW_GRANTS) {
        for (uint32_t i = 0; i < who->grants_count; i++) {
            const dtkv_grant_t *grant = &who->grants[i];
            const bool covers = dtkv_path_is_below (path, bytes, grant->path, grant->path_bytes);
            given |= covers ? grant->rights : 0;
        }
        return given;
    }
    for (size_t top = 0; top <= bytes; top++) {
        if (top == 0 || top == bytes || path[top] == '.') {
            const dtkv_grant_t *grant = dtkv_access_rule_grant (who, path, top);
            given |= grant ? grant->rights : 0;
        }
    }
    return given;
}
