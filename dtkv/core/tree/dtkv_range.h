// dtkv_range - a run of names in byte order: children of one directory.

#ifndef DTKV_RANGE_H
#define DTKV_RANGE_H

#include <stdbool.h>

#include "dtkv/core/tree/dtkv_order.h"
#include "raft/session/dtkv_path.h"
#include "transport/protocol/msgpack_cursor.h"

// Borrows its names. They may be any bytes: what begins with `a` lies from `a` to before `b`.
typedef struct {
    msgpack_slice_t from; // the first name that may be in it; no bytes: from the start
    msgpack_slice_t to;   // the first one behind it
    bool to_end;          // there is none
} dtkv_range_t;

// Read its names, each of which may be nil: from the first one, to the last one.
static inline void dtkv_range_read (dtkv_range_t *self, msgpack_cursor_t *cursor)
{
    self->from =
        msgpack_cursor_take_nil (cursor) ? (msgpack_slice_t) {0} : msgpack_cursor_bytes (cursor);
    self->to_end = msgpack_cursor_take_nil (cursor);
    self->to = self->to_end ? (msgpack_slice_t) {0} : msgpack_cursor_bytes (cursor);
}

// Is that name in it?
static inline bool dtkv_range_has (const dtkv_range_t *self, const uint8_t *name, size_t bytes)
{
    return dtkv_bytes_compare (name, bytes, self->from.data, self->from.bytes) >= 0 &&
           (self->to_end || dtkv_bytes_compare (name, bytes, self->to.data, self->to.bytes) < 0);
}

// Find the children that are in it: how many there are, and if there are any, the first one and the
// place behind the last one.
uint64_t dtkv_range_find (const dtkv_range_t *self, const dtkv_order_t *children,
                          dtkv_position_t *begin, dtkv_position_t *end);

// The children of a directory that are in a range. It is valid until the directory changes.
typedef struct {
    dtkv_position_t begin;
    dtkv_position_t end;
    uint64_t values; // How many of them are neither directories nor mount points.
    uint64_t bytes;  // Of the names and values of those.
} dtkv_range_span_t;

// The next of a span's values, at which `begin` and `values` advance. There must be one.
struct dtkv_node *dtkv_range_span_take (dtkv_range_span_t *self, const dtkv_order_t *children);

#endif // DTKV_RANGE_H
