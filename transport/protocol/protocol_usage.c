#include "transport/protocol/protocol_usage.h"

#include <string.h>

#include "base/dt_assert.h"
#include "transport/protocol/msgpack_writer.h"

enum { ROW_ELEMENTS = 5, EXTRA_DEPTH = 4 };

const char *protocol_pool_name (protocol_pool_t pool)
{
    dt_assert (pool < PROTOCOL_POOLS);
    return protocol_ledger[pool].name;
}

bool protocol_pool_counts_bytes (protocol_pool_t pool)
{
    return protocol_ledger[pool].unit == PROTOCOL_UNIT_BYTES;
}

static void s_write_amount (dt_buffer_t *out, uint64_t amount)
{
    if (amount == PROTOCOL_USAGE_NONE) {
        msgpack_write_nil (out);
    } else {
        msgpack_write_uint (out, amount);
    }
}

void protocol_usage_write (dt_buffer_t *out, const protocol_usage_t *row)
{
    const char *pool = protocol_pool_name (row->pool);
    msgpack_write_array (out, ROW_ELEMENTS);
    if (row->principal.bytes > 0) {
        msgpack_write_bin (out, row->principal.data, (uint32_t) row->principal.bytes);
    } else {
        msgpack_write_nil (out);
    }
    msgpack_write_bin (out, pool, (uint32_t) strlen (pool));
    s_write_amount (out, row->used);
    s_write_amount (out, row->limit);
    msgpack_write_uint (out, row->is_own_limit);
}

static uint64_t s_read_amount (msgpack_cursor_t *cursor)
{
    return msgpack_cursor_take_nil (cursor) ? PROTOCOL_USAGE_NONE : msgpack_cursor_uint (cursor);
}

void protocol_usage_read (msgpack_cursor_t *cursor, protocol_usage_t *row)
{
    *row = (protocol_usage_t){0};
    uint32_t elements = msgpack_cursor_array (cursor);
    if (elements < ROW_ELEMENTS) {
        msgpack_cursor_fail (cursor);
    }
    if (!msgpack_cursor_take_nil (cursor)) {
        row->principal = msgpack_cursor_bytes (cursor);
    }
    const msgpack_slice_t pool = msgpack_cursor_bytes (cursor);
    row->pool = protocol_pool_find (pool.data, pool.bytes);
    row->used = s_read_amount (cursor);
    row->limit = s_read_amount (cursor);
    row->is_own_limit = msgpack_cursor_uint_max (cursor, 1);
    for (; elements > ROW_ELEMENTS && cursor->rc == 0; elements--) {
        msgpack_cursor_skip (cursor, EXTRA_DEPTH);
    }
}
