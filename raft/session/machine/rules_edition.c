#include "raft/session/machine/rules_edition.h"

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "transport/protocol/msgpack_codec.h"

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

// Returns the number of elements that follow.
static uint32_t s_version (msgpack_codec_t codec, rules_version_t *self, bool has_digests)
{
    const uint32_t rest = msgpack_codec_enter (codec, VERSION_ELEMENTS, has_digests);
    msgpack_codec_u32 (codec, &self->group);
    msgpack_codec_u64 (codec, &self->index);
    msgpack_codec_flag (codec, &self->in_force);
    msgpack_codec_flag (codec, &self->is_copy);
    return rest;
}

void rules_version_write (const rules_version_t *self, const dt_buffer_t *digests, dt_buffer_t *out)
{
    (void) s_version (msgpack_writing (out), (rules_version_t *) self, digests != NULL);
    if (digests) {
        msgpack_write_bin (out, digests->data, (uint32_t) digests->bytes);
    }
}

bool rules_version_read (rules_version_t *self, const void *data, size_t bytes)
{
    const msgpack_codec_t codec = MSGPACK_READING (data, bytes);
    (void) s_version (codec, self, false);
    return codec.in->rc == 0;
}

bool rules_version_digests (const void *data, size_t bytes, msgpack_slice_t *digests)
{
    const msgpack_codec_t codec = MSGPACK_READING (data, bytes);
    const uint32_t rest = s_version (codec, &(rules_version_t){0}, false);
    msgpack_codec_bin (codec, digests);
    return rest > 0 && codec.in->rc == 0;
}

rules_version_t rules_version_of_state (uint32_t group_id, dtkv_rules_state_t state)
{
    const dtkv_access_t *access = state.own;
    if (access->in_force && access->source != 0) {
        // A partial copy says only that there are rules, so every edition of them outranks it.
        const uint64_t index = access->is_partial ? 1 : access->source_index;
        return (rules_version_t){access->source, index, true, true};
    }
    const uint64_t index = state.log_index + state.offset;
    return (rules_version_t){group_id, index, access->in_force, false};
}

rules_edition_t *rules_edition_new (const rules_version_t *version, const dtkv_access_t *access)
{
    dt_assert (version->group != 0);
    dt_assert (version->in_force == access->in_force);
    rules_edition_t *self = dt_zalloc (1, sizeof *self);
    atomic_init (&self->references, 1);
    self->version = *version;
    dtkv_access_copy (&self->access, access);
    self->access.source = access->in_force ? version->group : 0;
    self->access.source_index = access->in_force ? version->index : 0;
    return self;
}

rules_edition_t *rules_edition_of_state (uint32_t group_id, dtkv_rules_state_t state)
{
    const rules_version_t version = rules_version_of_state (group_id, state);
    if (version.group == 0 || (version.index == 0 && version.in_force)) {
        return NULL;
    }
    dtkv_access_t access;
    dtkv_access_copy_whole (&access, state.own, state.limits);
    rules_edition_t *self = rules_edition_new (&version, &access);
    dtkv_access_deinit (&access);
    return self;
}

rules_edition_t *rules_edition_of_none (uint32_t group_id, uint64_t index)
{
    dtkv_access_t none = {0};
    dtkv_access_finish (&(dtkv_access_editor_t){.access = &none});
    return rules_edition_new (&(rules_version_t){.group = group_id, .index = index}, &none);
}

static void s_record (msgpack_codec_t codec, bool *is_copy, msgpack_slice_t *rules)
{
    (void) msgpack_codec_enter (codec, RECORD_ELEMENTS, 0);
    msgpack_codec_flag (codec, is_copy);
    msgpack_codec_bin (codec, rules);
}

bool rules_record_read (dtkv_rules_t *rules, rules_version_t *version, const void *record,
                        size_t bytes)
{
    const msgpack_codec_t codec = MSGPACK_READING (record, bytes);
    bool is_copy;
    msgpack_slice_t written;
    s_record (codec, &is_copy, &written);
    if (codec.in->rc != 0 || !dtkv_rules_read (rules, written.data, written.bytes)) {
        return false;
    }
    *version = (rules_version_t){rules->group, rules->index, rules->in_force, is_copy};
    return true;
}

rules_edition_t *rules_edition_read_record (const void *record, size_t bytes)
{
    dtkv_rules_t rules;
    rules_version_t version;
    dtkv_access_t access = {0};
    const bool is_read =
        rules_record_read (&rules, &version, record, bytes) && dtkv_rules_apply (&rules, &access);
    rules_edition_t *self = is_read ? rules_edition_new (&version, &access) : NULL;
    dtkv_access_deinit (&access);
    return self;
}

void rules_edition_write_record (const rules_edition_t *self, const dt_buffer_t *rules,
                                 dt_buffer_t *out)
{
    s_record (msgpack_writing (out), &(bool){self->version.is_copy},
              &(msgpack_slice_t){rules->data, rules->bytes});
}

void rules_edition_write (const rules_edition_t *self, dt_buffer_t *out)
{
    const dtkv_rules_writing_t writing = {
        .access = &self->access, .group = self->version.group, .index = self->version.index};
    dtkv_rules_write (&writing, out);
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
    dtkv_access_deinit (&self->access);
    free (self);
}
