#include "dtkv/core/modules/migration/dtkv_step.h"

#include "raft/session/dtkv_helpers.h"
#include "transport/protocol/msgpack_writer.h"

enum { STEP_ELEMENTS = 16, APPENDIX_ELEMENTS = 2, GUEST_ELEMENTS = 8 };

// An index stays below the ids that clients choose for sessions, and adding to it cannot overflow.
#define INDEX_MAX (DTKV_SESSION_CLIENT_CHOSEN / 2)

static void s_write_slice (dt_buffer_t *out, msgpack_slice_t slice)
{
    msgpack_write_bin (out, slice.data, (uint32_t) slice.bytes);
}

static uint32_t s_read_32 (msgpack_cursor_t *cursor)
{
    return (uint32_t) msgpack_cursor_uint_max (cursor, UINT32_MAX);
}

void dtkv_step_write (const dtkv_step_t *self, dt_buffer_t *out)
{
    const bool has_appendix = self->appendix.bytes > 0 || self->appendix_digest != 0;
    msgpack_write_array (out, STEP_ELEMENTS + (has_appendix ? APPENDIX_ELEMENTS : 0));
    msgpack_write_uint (out, self->kind);
    msgpack_write_uint (out, self->token);
    msgpack_write_uint (out, self->attempt);
    msgpack_write_uint (out, self->page);
    msgpack_write_uint (out, self->source_index);
    msgpack_write_uint (out, self->frozen_index);
    msgpack_write_uint (out, self->source_ms);
    msgpack_write_uint (out, self->size.keys);
    msgpack_write_uint (out, self->size.bytes);
    msgpack_write_uint (out, self->groups.source);
    msgpack_write_uint (out, self->groups.target);
    msgpack_write_uint (out, self->groups.holder);
    s_write_slice (out, self->path);
    s_write_slice (out, self->guests);
    s_write_slice (out, self->data);
    msgpack_write_bool (out, self->is_last);
    if (has_appendix) {
        s_write_slice (out, self->appendix);
        msgpack_write_uint (out, self->appendix_digest);
    }
}

bool dtkv_step_read (dtkv_step_t *self, msgpack_slice_t payload)
{
    msgpack_cursor_t cursor = dtkv_cursor_of (payload.data, payload.bytes);
    const uint32_t elements = msgpack_cursor_array (&cursor);
    self->kind = s_read_32 (&cursor);
    self->token = msgpack_cursor_uint (&cursor);
    self->attempt = msgpack_cursor_uint (&cursor);
    self->page = msgpack_cursor_uint (&cursor);
    self->source_index = msgpack_cursor_uint_max (&cursor, INDEX_MAX);
    self->frozen_index = msgpack_cursor_uint_max (&cursor, INDEX_MAX);
    self->source_ms = msgpack_cursor_uint (&cursor);
    self->size.keys = msgpack_cursor_uint (&cursor);
    self->size.bytes = msgpack_cursor_uint (&cursor);
    self->groups.source = s_read_32 (&cursor);
    self->groups.target = s_read_32 (&cursor);
    self->groups.holder = s_read_32 (&cursor);
    self->path = msgpack_cursor_bytes (&cursor);
    self->guests = msgpack_cursor_bytes (&cursor);
    self->data = msgpack_cursor_bytes (&cursor);
    self->is_last = msgpack_cursor_bool (&cursor);
    const bool has_appendix = elements == STEP_ELEMENTS + APPENDIX_ELEMENTS;
    self->appendix = has_appendix ? msgpack_cursor_bytes (&cursor) : (msgpack_slice_t){0};
    self->appendix_digest = has_appendix ? msgpack_cursor_uint (&cursor) : 0;
    return (has_appendix || elements == STEP_ELEMENTS) && msgpack_cursor_finished (&cursor);
}

void dtkv_guest_write (const dtkv_guest_t *self, dt_buffer_t *out)
{
    msgpack_write_array (out, GUEST_ELEMENTS);
    msgpack_write_uint (out, self->id);
    msgpack_write_uint (out, self->principal);
    msgpack_write_uint (out, self->ttl_ms);
    msgpack_write_uint (out, self->heir);
    msgpack_write_uint (out, self->identity.client_id);
    msgpack_write_uint (out, self->identity.home_id);
    msgpack_write_uint (out, self->identity.home_opened);
    msgpack_write_uint (out, self->identity.home_group);
}

bool dtkv_guest_next (dtkv_guest_t *self, msgpack_cursor_t *cursor)
{
    if (msgpack_cursor_left (cursor) == 0) {
        return false;
    }
    dtkv_require_array (cursor, GUEST_ELEMENTS);
    self->id = msgpack_cursor_uint (cursor);
    self->principal = msgpack_cursor_uint (cursor);
    self->ttl_ms = msgpack_cursor_uint_max (cursor, DTKV_TTL_MS_MAX);
    self->heir = msgpack_cursor_uint (cursor);
    self->identity.client_id = msgpack_cursor_uint (cursor);
    self->identity.home_id = msgpack_cursor_uint (cursor);
    self->identity.home_opened = msgpack_cursor_uint (cursor);
    self->identity.home_group = s_read_32 (cursor);
    return cursor->rc == 0;
}
