// dtkv_rows - an ordered table of replicated rows beside the tree, with a digest and snapshots.
//
// A row has a key, some numbers ("words") and data. It is stored as a value node in no tree, and is
// valid until it is replaced or removed. In a snapshot it is: u8 kind, 3 bytes 0, u32 key bytes,
// u32 value bytes, the key, the words as u64, and the data. Numbers are little-endian.

#ifndef DTKV_ROWS_H
#define DTKV_ROWS_H

#include "dtkv/core/tree/dtkv_node.h"
#include "transport/protocol/msgpack_cursor.h"

typedef dtkv_node_t dtkv_row_t;

typedef struct {
    const uint64_t *words;
    size_t count;
    msgpack_slice_t data;
} dtkv_row_value_t;

// A zeroed table is empty.
typedef struct {
    dtkv_order_t order; // Owns the rows. The `version` of each is its serial number.
    uint64_t bytes;     // Of all keys and values.
    uint64_t digest;
    uint64_t serial;          // Of the newest row. It differs between replicas.
    uint64_t snapshot_serial; // The running snapshot has the rows up to this one; or 0.
    dt_buffer_t passed;       // The last key that the snapshot has looked at.
    dtkv_order_t retired;     // Owns the removed rows that the snapshot has yet to write.
} dtkv_rows_t;

// Free all rows. The table is empty afterwards.
void dtkv_rows_deinit (dtkv_rows_t *self);

static inline msgpack_slice_t dtkv_row_key (const dtkv_row_t *row)
{
    return (msgpack_slice_t) {dtkv_node_name (row), row->name_bytes};
}

// A word, and the data after `count` words. What a row is too short for reads as 0 or as empty.
uint64_t dtkv_row_word (const dtkv_row_t *row, size_t at);
msgpack_slice_t dtkv_row_data (const dtkv_row_t *row, size_t count);

// The row with this key, or NULL.
const dtkv_row_t *dtkv_rows_get (const dtkv_rows_t *self, msgpack_slice_t key);

// The first row at or after a key, the first after it, and the last before it. NULL unless that row
// has its first `shared` bytes in common with the key.
const dtkv_row_t *dtkv_rows_from (const dtkv_rows_t *self, msgpack_slice_t key, size_t shared);
const dtkv_row_t *dtkv_rows_after (const dtkv_rows_t *self, msgpack_slice_t key, size_t shared);
const dtkv_row_t *dtkv_rows_before (const dtkv_rows_t *self, msgpack_slice_t key, size_t shared);

// Add or replace a row. The arguments may point into the row that is replaced.
void dtkv_rows_put (dtkv_rows_t *self, msgpack_slice_t key, dtkv_row_value_t value);

// Remove a row of this table. Accepts NULL.
void dtkv_rows_remove (dtkv_rows_t *self, const dtkv_row_t *row);

// A snapshot shows the rows as they were at its beginning. Each step appends at most one row, and
// returns false at the end. A snapshot may be ended early, or without having begun.
void dtkv_rows_snapshot_begin (dtkv_rows_t *self);
bool dtkv_rows_snapshot_step (dtkv_rows_t *self, uint8_t kind, dt_buffer_t *out);
void dtkv_rows_snapshot_end (dtkv_rows_t *self);

// Add the next row of a snapshot. Returns its size, 0 if more bytes are needed, or DT_ERR_CORRUPT.
int64_t dtkv_rows_restore (dtkv_rows_t *self, uint8_t kind, const uint8_t *data, size_t bytes);

// Assert that the rows are in order, and that the sums are right.
void dtkv_rows_check (const dtkv_rows_t *self);

#endif // DTKV_ROWS_H
