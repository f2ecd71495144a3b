#include "transport/protocol/protocol_usage.h"

#include <string.h>

#include "base/dt_assert.h"
#include "transport/protocol/msgpack_codec.h"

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

static void s_amount (msgpack_codec_t codec, uint64_t *amount)
{
    if (!msgpack_codec_nil (codec, *amount == PROTOCOL_USAGE_NONE)) {
        msgpack_codec_u64 (codec, amount);
    }
}

static void s_row (msgpack_codec_t codec, protocol_usage_t *row, msgpack_slice_t *pool)
{
    const uint32_t rest = msgpack_codec_enter (codec, ROW_ELEMENTS, 0);
    if (!msgpack_codec_nil (codec, row->principal.bytes == 0)) {
        msgpack_codec_bin (codec, &row->principal);
    }
    msgpack_codec_bin (codec, pool);
    s_amount (codec, &row->used);
    s_amount (codec, &row->limit);
    msgpack_codec_flag (codec, &row->is_own_limit);
    msgpack_codec_skip (codec, rest, EXTRA_DEPTH);
}

void protocol_usage_write (dt_buffer_t *out, const protocol_usage_t *row)
{
    const char *name = protocol_pool_name (row->pool);
    msgpack_slice_t pool = {(const uint8_t *) name, strlen (name)};
    s_row (msgpack_writing (out), (protocol_usage_t *) row, &pool);
}

void protocol_usage_read (msgpack_cursor_t *cursor, protocol_usage_t *row)
{
    msgpack_slice_t pool;
    *row = (protocol_usage_t){.used = PROTOCOL_USAGE_NONE, .limit = PROTOCOL_USAGE_NONE};
    s_row ((msgpack_codec_t){.in = cursor}, row, &pool);
    row->pool = protocol_pool_find (pool.data, pool.bytes);
}
