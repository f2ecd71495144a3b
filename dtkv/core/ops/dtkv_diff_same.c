#include "dtkv/core/ops/dtkv_diff_same.h"

#include "base/dt_hash.h"
#include "raft/session/dtkv_helpers.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol.h"

// An image up to its metadata: the flags and the value.
static msgpack_slice_t s_content (const uint8_t *image, size_t bytes)
{
    msgpack_cursor_t cursor = dtkv_cursor_of (image, bytes);
    (void) msgpack_cursor_array (&cursor);
    msgpack_cursor_skip (&cursor, 0);
    msgpack_cursor_skip (&cursor, 0);
    return (msgpack_slice_t){image, bytes > 0 ? (size_t) (cursor.place - image) : 0};
}

bool dtkv_diff_is_same (const dtkv_event_t *first, const dtkv_event_t *last, uint32_t flags)
{
    if (first->before_bytes == 0 || last->after_bytes == 0) {
        return first->before_bytes == last->after_bytes;
    }
    return !(flags & PROTOCOL_FLAG_META) &&
           dtkv_slice_compare (s_content (dtkv_event_before (first), first->before_bytes),
                               s_content (dtkv_event_after (last), last->after_bytes)) == 0;
}

static void s_write_hash (dt_buffer_t *out, msgpack_slice_t content)
{
    const uint64_t hash = dt_hash64 (content.data, content.bytes, 0);
    uint8_t bytes[sizeof hash];
    for (size_t i = 0; i < sizeof hash; i++) {
        bytes[i] = (uint8_t) (hash >> 8 * i);
    }
    msgpack_write_bin (out, bytes, sizeof bytes);
}

void dtkv_diff_write_hashes (dt_buffer_t *out, const dtkv_event_t *first, const dtkv_event_t *last)
{
    s_write_hash (out, s_content (dtkv_event_before (first), first->before_bytes));
    s_write_hash (out, s_content (dtkv_event_after (last), last->after_bytes));
}
