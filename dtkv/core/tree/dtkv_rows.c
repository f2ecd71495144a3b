#include "dtkv/core/tree/dtkv_rows.h"

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_hash.h"
#include "base/dt_planted.h"
#include "raft/session/dtkv_path.h"
#include "storage/storage_bytes.h"

enum { HEAD_BYTES = 12 };

static void s_free (dtkv_order_t *order)
{
    for (dtkv_row_t *row; (row = dtkv_order_pop (order));) {
        dtkv_node_destroy (&row);
    }
    dtkv_order_deinit (order);
}

void dtkv_rows_deinit (dtkv_rows_t *self)
{
    dtkv_rows_snapshot_end (self);
    s_free (&self->order);
    *self = (dtkv_rows_t){0};
}

uint64_t dtkv_row_word (const dtkv_row_t *row, size_t at)
{
    return 8 * at + 8 <= row->value_bytes ? bytes_get_u64 (dtkv_node_value (row) + 8 * at) : 0;
}

msgpack_slice_t dtkv_row_data (const dtkv_row_t *row, size_t count)
{
    const size_t bytes = row->value_bytes;
    const size_t start = 8 * count < bytes ? 8 * count : bytes;
    return (msgpack_slice_t){dtkv_node_value (row) + start, bytes - start};
}

static int s_compare (const dtkv_row_t *row, msgpack_slice_t key)
{
    return dtkv_bytes_compare (dtkv_node_name (row), row->name_bytes, key.data, key.bytes);
}

static const dtkv_row_t *s_at (const dtkv_rows_t *self, dtkv_position_t at, msgpack_slice_t key,
                               size_t shared)
{
    dt_assert (shared <= key.bytes);
    const dtkv_row_t *row = dtkv_order_at (&self->order, at);
    return row && row->name_bytes >= shared &&
                   dtkv_bytes_compare (dtkv_node_name (row), shared, key.data, shared) == 0
               ? row
               : NULL;
}

const dtkv_row_t *dtkv_rows_get (const dtkv_rows_t *self, msgpack_slice_t key)
{
    dtkv_position_t at;
    return dtkv_order_find (&self->order, key.data, key.bytes, &at) ? s_at (self, at, key, 0)
                                                                    : NULL;
}

const dtkv_row_t *dtkv_rows_from (const dtkv_rows_t *self, msgpack_slice_t key, size_t shared)
{
    dtkv_position_t at;
    (void) dtkv_order_find (&self->order, key.data, key.bytes, &at);
    return s_at (self, at, key, shared);
}

const dtkv_row_t *dtkv_rows_after (const dtkv_rows_t *self, msgpack_slice_t key, size_t shared)
{
    dtkv_position_t at = {0};
    if (key.bytes > 0 && dtkv_order_find (&self->order, key.data, key.bytes, &at)) {
        at = dtkv_order_next (&self->order, at);
    }
    return s_at (self, at, key, shared);
}

const dtkv_row_t *dtkv_rows_before (const dtkv_rows_t *self, msgpack_slice_t key, size_t shared)
{
    dtkv_position_t at;
    (void) dtkv_order_find (&self->order, key.data, key.bytes, &at);
    return dtkv_order_back (&self->order, &at) ? s_at (self, at, key, shared) : NULL;
}

static void s_insert (dtkv_rows_t *self, dtkv_row_t *row)
{
    const size_t bytes = (size_t) row->name_bytes + row->value_bytes;
    row->version = ++self->serial;
    row->digest = dt_hash64 (dtkv_node_name (row), bytes, row->name_bytes);
    self->digest += row->digest;
    self->bytes += bytes;
    dtkv_order_insert (&self->order, row);
}

void dtkv_rows_put (dtkv_rows_t *self, msgpack_slice_t key, dtkv_row_value_t value)
{
    dt_assert (key.bytes > 0 && key.bytes <= UINT16_MAX); // Or a snapshot could not be restored.
    dt_buffer_t packed = {0};
    uint8_t *place = dt_buffer_reserve (&packed, 8 * value.count + value.data.bytes + 1);
    for (size_t i = 0; i < value.count; i++) {
        bytes_put_u64 (place + 8 * i, value.words[i]);
    }
    packed.bytes = 8 * value.count;
    dt_buffer_append (&packed, value.data.data, value.data.bytes);
    dtkv_row_t *row = dtkv_node_new_value (key.data, key.bytes, packed.data, packed.bytes);
    dt_buffer_deinit (&packed);
    dtkv_rows_remove (self, dtkv_rows_get (self, key));
    s_insert (self, row);
}

static msgpack_slice_t s_passed (const dtkv_rows_t *self)
{
    return (msgpack_slice_t){self->passed.data, self->passed.bytes};
}

void dtkv_rows_remove (dtkv_rows_t *self, const dtkv_row_t *row)
{
    if (!row) {
        return;
    }
    dt_assert (self->bytes >= (size_t) row->name_bytes + row->value_bytes);
    dtkv_row_t *owned = (dtkv_row_t *) row;
    dtkv_order_remove (&self->order, dtkv_node_name (row), row->name_bytes);
    self->digest -= row->digest;
    self->bytes -= (size_t) row->name_bytes + row->value_bytes;
    if (row->version <= self->snapshot_serial && s_compare (row, s_passed (self)) > 0 &&
        !dt_planted (DT_PLANTED_VERSION_NOT_IN_SNAPSHOT)) {
        dtkv_order_insert (&self->retired, owned);
    } else {
        dtkv_node_destroy (&owned);
    }
}

void dtkv_rows_snapshot_begin (dtkv_rows_t *self)
{
    dt_assert (self->snapshot_serial == 0 && self->retired.nodes == 0);
    self->snapshot_serial = self->serial;
}

bool dtkv_rows_snapshot_step (dtkv_rows_t *self, uint8_t kind, dt_buffer_t *out)
{
    const dtkv_row_t *row = dtkv_rows_after (self, s_passed (self), 0);
    dtkv_row_t *retired = dtkv_order_at (&self->retired, (dtkv_position_t){0});
    if (retired && (!row || s_compare (retired, dtkv_row_key (row)) <= 0)) {
        row = retired;
    }
    if (!row) {
        return false;
    }
    if (row->version <= self->snapshot_serial) {
        uint8_t head[HEAD_BYTES] = {kind};
        bytes_put_u32 (head + 4, row->name_bytes);
        bytes_put_u32 (head + 8, row->value_bytes);
        dt_buffer_append (out, head, sizeof head);
        dt_buffer_append (out, dtkv_node_name (row), (size_t) row->name_bytes + row->value_bytes);
    }
    dt_buffer_clear (&self->passed);
    dt_buffer_append (&self->passed, dtkv_node_name (row), row->name_bytes);
    if (row == retired) {
        dtkv_order_remove (&self->retired, self->passed.data, self->passed.bytes);
        dtkv_node_destroy (&retired);
    }
    return true;
}

void dtkv_rows_snapshot_end (dtkv_rows_t *self)
{
    s_free (&self->retired);
    dt_buffer_deinit (&self->passed);
    self->snapshot_serial = 0;
}

int64_t dtkv_rows_restore (dtkv_rows_t *self, uint8_t kind, const uint8_t *data, size_t bytes)
{
    if (bytes < HEAD_BYTES) {
        return 0;
    }
    const msgpack_slice_t key = {data + HEAD_BYTES, bytes_get_u32 (data + 4)};
    const size_t value_bytes = bytes_get_u32 (data + 8);
    if (bytes_get_u32 (data) != kind || key.bytes == 0 || key.bytes > UINT16_MAX ||
        value_bytes > DTKV_VALUE_BYTES_CEILING) {
        return DT_ERR_CORRUPT;
    }
    const size_t whole = HEAD_BYTES + key.bytes + value_bytes;
    if (bytes < whole) {
        return 0;
    }
    if (self->order.nodes > 0 && s_compare (dtkv_order_last (&self->order), key) >= 0) {
        return DT_ERR_CORRUPT;
    }
    s_insert (self, dtkv_node_new_value (key.data, key.bytes, key.data + key.bytes, value_bytes));
    return (int64_t) whole;
}

void dtkv_rows_check (const dtkv_rows_t *self)
{
    uint64_t bytes = 0, digest = 0;
    dtkv_order_check (&self->order);
    dtkv_position_t at = {0};
    for (const dtkv_row_t *row; (row = dtkv_order_at (&self->order, at));
         at = dtkv_order_next (&self->order, at)) {
        bytes += (size_t) row->name_bytes + row->value_bytes;
        digest += row->digest;
    }
    dt_assert (bytes == self->bytes);
    dt_assert (digest == self->digest);
    dt_assert (self->snapshot_serial != 0 || self->retired.nodes == 0);
}
