#include "dtkv/machine/rules_edition.h"

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/core/ops/dtkv_rules.h"
#include "transport/protocol/msgpack_writer.h"

enum { RECORD_ELEMENTS = 2, VERSION_ELEMENTS = 4 };

bool rules_version_outranks (const rules_version_t *offered, const rules_version_t *known)
{
    if (offered->group == 0 || known->group == 0) {
        return offered->group != 0;
    }
    // "There have never been any rules" is the oldest thing that a node can know.
    if (offered->index == 0 || known->index == 0) {
        return offered->index != 0;
    }
    if (offered->group == known->group) {
        return offered->index > known->index ||
               (offered->index == known->index && known->is_copy && !offered->is_copy);
    }
    // An idle group keeps its copy after the rules were removed and made again in another group,
    // and a restored group keeps a copy whose source is gone. Neither may beat the real rules.
    if (offered->is_copy != known->is_copy) {
        return offered->in_force && known->is_copy;
    }
    // Where several groups have rules of their own, those of the lowest group count.
    return offered->in_force && (offered->group < known->group || !known->in_force);
}

void rules_version_write (const rules_version_t *self, dt_buffer_t *out)
{
    msgpack_write_array (out, VERSION_ELEMENTS);
    msgpack_write_uint (out, self->group);
    msgpack_write_uint (out, self->index);
    msgpack_write_uint (out, self->in_force);
    msgpack_write_uint (out, self->is_copy);
}

bool rules_version_read (rules_version_t *self, const void *data, size_t bytes)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, data, bytes);
    uint32_t elements = msgpack_cursor_array (&cursor);
    self->group = (uint32_t) msgpack_cursor_uint_max (&cursor, UINT32_MAX);
    self->index = msgpack_cursor_uint (&cursor);
    self->in_force = msgpack_cursor_uint_max (&cursor, 1);
    self->is_copy = msgpack_cursor_uint_max (&cursor, 1);
    return elements >= VERSION_ELEMENTS && cursor.rc == 0;
}

rules_version_t rules_version_of_store (uint32_t group_id, const dtkv_store_t *store)
{
    const dtkv_access_t *access = dtkv_store_own_access (store);
    if (access->in_force && access->source != 0) {
        return (rules_version_t){access->source, access->source_index, true, true};
    }
    const uint64_t index = dtkv_store_log_index (store) + dtkv_store_rules_offset (store);
    return (rules_version_t){group_id, index, access->in_force, false};
}

// `pacer` may be NULL. The edition does not keep it.
static rules_edition_t *s_read (const void *rules, size_t bytes, struct raft_pacer *pacer)
{
    const dtkv_limits_t limits = DTKV_LIMITS_DEFAULT;
    const dtkv_access_t none = {0};
    dt_buffer_t body = {0};
    rules_edition_t *self = dt_zalloc (1, sizeof *self);
    atomic_init (&self->references, 1);
    dtkv_tree_init (&self->tree, 1);
    self->tree.pacer = pacer;
    dtkv_context_t context = {
        .tree = &self->tree,
        .limits = &limits,
        .change = {1, 0, DTKV_ACCESS_LOCAL},
        .body = &body,
        .body_bytes_max = SIZE_MAX,
        .parents_left = limits.batch_items_max,
    };
    int code = dtkv_rules_take (&context, &none, rules, bytes);
    dt_buffer_deinit (&body);
    dt_buffer_append (&self->written, rules, bytes);
    dtkv_rules_origin (rules, bytes, &self->version.group, &self->version.index);
    dtkv_access_build (&self->access, &self->tree, &limits);
    self->tree.pacer = NULL;
    self->version.in_force = self->access.in_force;
    if (code != 0 || (self->version.in_force && self->version.index == 0)) {
        rules_edition_release (&self);
    }
    dt_assert (!self || self->version.group != 0);
    return self;
}

rules_edition_t *rules_edition_read (const void *rules, size_t bytes)
{
    return s_read (rules, bytes, NULL);
}

static rules_edition_t *s_of_tree (const dtkv_tree_t *tree, const dtkv_access_t *access,
                                   const rules_version_t *version)
{
    dt_buffer_t written = {0};
    dtkv_rules_write (tree, access, version->group, version->index, &written);
    rules_edition_t *self = s_read (written.data, written.bytes, tree ? tree->pacer : NULL);
    dt_buffer_deinit (&written);
    if (self) {
        self->version.is_copy = version->is_copy;
    }
    return self;
}

rules_edition_t *rules_edition_of_store (uint32_t group_id, const dtkv_store_t *store)
{
    const rules_version_t version = rules_version_of_store (group_id, store);
    return s_of_tree (dtkv_store_tree (store), dtkv_store_own_access (store), &version);
}

rules_edition_t *rules_edition_of_none (uint32_t group_id, uint64_t index)
{
    dt_assert (group_id != 0);
    return s_of_tree (NULL, &(dtkv_access_t){0},
                      &(rules_version_t){.group = group_id, .index = index});
}

rules_edition_t *rules_edition_read_record (const void *record, size_t bytes)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, record, bytes);
    uint32_t elements = msgpack_cursor_array (&cursor);
    bool is_copy = msgpack_cursor_uint_max (&cursor, 1);
    msgpack_slice_t rules = msgpack_cursor_bytes (&cursor);
    if (elements < RECORD_ELEMENTS || cursor.rc != 0) {
        return NULL;
    }
    rules_edition_t *self = rules_edition_read (rules.data, rules.bytes);
    if (self) {
        self->version.is_copy = is_copy;
    }
    return self;
}

void rules_edition_write_record (const rules_edition_t *self, dt_buffer_t *out)
{
    msgpack_write_array (out, RECORD_ELEMENTS);
    msgpack_write_uint (out, self->version.is_copy);
    msgpack_write_bin (out, self->written.data, (uint32_t) self->written.bytes);
}

rules_edition_t *rules_edition_hold (rules_edition_t *self)
{
    atomic_fetch_add (&self->references, 1);
    return self;
}

void rules_edition_release (rules_edition_t **self_p)
{
    rules_edition_t *self = *self_p;
    *self_p = NULL;
    if (!self || atomic_fetch_sub (&self->references, 1) > 1) {
        return;
    }
    dt_buffer_deinit (&self->written);
    dtkv_access_deinit (&self->access);
    dtkv_tree_deinit (&self->tree);
    free (self);
}
