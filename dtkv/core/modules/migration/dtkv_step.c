#include "dtkv/core/modules/migration/dtkv_step.h"

#include "raft/session/dtkv_helpers.h"
#include "transport/protocol/msgpack_codec.h"

enum { STEP_ELEMENTS = 16, APPENDIX_ELEMENTS = 2, GUEST_ELEMENTS = 8 };

// An index stays below the ids that clients choose for sessions, and adding to it cannot overflow.
#define INDEX_MAX (DTKV_SESSION_CLIENT_CHOSEN / 2)

static void s_step (msgpack_codec_t codec, dtkv_step_t *self)
{
    const bool has_appendix = self->appendix.bytes > 0 || self->appendix_digest != 0;
    uint32_t rest =
        msgpack_codec_enter (codec, STEP_ELEMENTS, has_appendix ? APPENDIX_ELEMENTS : 0);
    msgpack_codec_u32 (codec, &self->kind);
    msgpack_codec_u64 (codec, &self->token);
    msgpack_codec_u64 (codec, &self->attempt);
    msgpack_codec_u64 (codec, &self->page);
    msgpack_codec_u64 (codec, &self->source_index);
    msgpack_codec_u64 (codec, &self->frozen_index);
    msgpack_codec_u64 (codec, &self->source_ms);
    msgpack_codec_u64 (codec, &self->size.keys);
    msgpack_codec_u64 (codec, &self->size.bytes);
    msgpack_codec_u32 (codec, &self->groups.source);
    msgpack_codec_u32 (codec, &self->groups.target);
    msgpack_codec_u32 (codec, &self->groups.holder);
    msgpack_codec_bin (codec, &self->path);
    msgpack_codec_bin (codec, &self->guests);
    msgpack_codec_bin (codec, &self->data);
    msgpack_codec_bool (codec, &self->is_last);
    if (msgpack_codec_take (&rest, APPENDIX_ELEMENTS)) {
        msgpack_codec_bin (codec, &self->appendix);
        msgpack_codec_u64 (codec, &self->appendix_digest);
    }
    msgpack_codec_require (codec, rest == 0);
    msgpack_codec_require (codec,
                           self->source_index <= INDEX_MAX && self->frozen_index <= INDEX_MAX);
}

void dtkv_step_write (const dtkv_step_t *self, dt_buffer_t *out)
{
    s_step (msgpack_writing (out), (dtkv_step_t *) self);
}

bool dtkv_step_read (dtkv_step_t *self, msgpack_slice_t payload)
{
    const msgpack_codec_t codec = MSGPACK_READING (payload.data, payload.bytes);
    *self = (dtkv_step_t){0};
    s_step (codec, self);
    return msgpack_cursor_finished (codec.in);
}

static void s_guest (msgpack_codec_t codec, dtkv_guest_t *self)
{
    const uint32_t rest = msgpack_codec_enter (codec, GUEST_ELEMENTS, 0);
    msgpack_codec_u64 (codec, &self->id);
    msgpack_codec_u64 (codec, &self->principal);
    msgpack_codec_u64 (codec, &self->ttl_ms);
    msgpack_codec_u64 (codec, &self->heir);
    msgpack_codec_u64 (codec, &self->identity.client_id);
    msgpack_codec_u64 (codec, &self->identity.home_id);
    msgpack_codec_u64 (codec, &self->identity.home_opened);
    msgpack_codec_u32 (codec, &self->identity.home_group);
    msgpack_codec_require (codec, rest == 0 && self->ttl_ms <= DTKV_TTL_MS_MAX);
}

void dtkv_guest_write (const dtkv_guest_t *self, dt_buffer_t *out)
{
    s_guest (msgpack_writing (out), (dtkv_guest_t *) self);
}

bool dtkv_guest_next (dtkv_guest_t *self, msgpack_cursor_t *cursor)
{
    if (msgpack_cursor_left (cursor) == 0) {
        return false;
    }
    s_guest ((msgpack_codec_t){.in = cursor}, self);
    return cursor->rc == 0;
}
