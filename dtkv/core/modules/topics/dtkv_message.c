#include "dtkv/core/modules/topics/dtkv_message.h"

#include "base/dt_assert.h"
#include "base/dt_hash.h"
#include "raft/session/dtkv_helpers.h"
#include "transport/protocol/protocol_topic.h"

enum { BIN_8 = 0xc4, BIN_32 = 0xc6 };

static size_t s_bin_bytes (size_t bytes)
{
    return bytes + (bytes <= UINT8_MAX ? 2 : bytes <= UINT16_MAX ? 3 : 5);
}

dtkv_message_t dtkv_message_read (msgpack_cursor_t *cursor)
{
    dtkv_message_t self = {.encoded.data = cursor->place};
    const uint32_t elements = msgpack_cursor_array (cursor);
    self.headers = elements > 2 ? elements / 2 - 1 : 0;
    if (elements == 0 || (elements > 1 && elements % 2 != 0) ||
        self.headers > PROTOCOL_HEADERS_MAX) {
        msgpack_cursor_fail (cursor);
    }
    self.stored_bytes = elements < 16 ? 1 : 3;
    for (uint32_t i = 0; i < elements && cursor->rc == 0; i++) {
        const bool is_name = i >= 2 && i % 2 == 0;
        if (!is_name && msgpack_cursor_take_nil (cursor)) {
            self.stored_bytes++;
            continue;
        }
        const uint8_t *type = cursor->place;
        const size_t bytes = msgpack_cursor_bytes (cursor).bytes;
        self.has_text |= cursor->rc == 0 && (*type < BIN_8 || *type > BIN_32);
        self.stored_bytes += s_bin_bytes (bytes);
        *(i == 0 ? &self.value_bytes : &self.other_bytes) += bytes;
    }
    self.encoded.bytes = cursor->rc == 0 ? (size_t) (cursor->place - self.encoded.data) : 0;
    return self;
}

msgpack_slice_t dtkv_message_stored (const dtkv_message_t *self, dt_buffer_t *scratch)
{
    if (!self->has_text && self->encoded.bytes == self->stored_bytes) {
        return self->encoded;
    }
    msgpack_cursor_t cursor = dtkv_cursor_of (self->encoded.data, self->encoded.bytes);
    uint32_t left = msgpack_cursor_array (&cursor);
    dt_buffer_clear (scratch);
    for (msgpack_write_array (scratch, left); left > 0; left--) {
        if (msgpack_cursor_take_nil (&cursor)) {
            msgpack_write_nil (scratch);
        } else {
            const msgpack_slice_t element = msgpack_cursor_bytes (&cursor);
            msgpack_write_bin (scratch, element.data, (uint32_t) element.bytes);
        }
    }
    dt_assert (scratch->bytes == self->stored_bytes);
    return (msgpack_slice_t){scratch->data, scratch->bytes};
}

uint64_t dtkv_message_key_hash (const dtkv_message_t *self)
{
    msgpack_cursor_t cursor = dtkv_cursor_of (self->encoded.data, self->encoded.bytes);
    if (msgpack_cursor_array (&cursor) < 2) {
        return 0;
    }
    msgpack_cursor_skip (&cursor, 1);
    if (msgpack_cursor_take_nil (&cursor)) {
        return 0;
    }
    return dtkv_key_hash (msgpack_cursor_bytes (&cursor));
}

uint64_t dtkv_key_hash (msgpack_slice_t key)
{
    return dt_hash64 (key.data, key.bytes, 0) | 1;
}
