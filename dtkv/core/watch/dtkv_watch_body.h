// dtkv_watch_body - decodes the bodies of watch requests. Slices point into the body.
//
// Part of dtkv_watch: nobody else includes it.

#ifndef DTKV_WATCH_BODY_H
#define DTKV_WATCH_BODY_H

#include "dtkv/core/tree/dtkv_range.h"
#include "transport/protocol/msgpack_cursor.h"

// One watch of watch_add: [ watch, path, options ?, from ?, to ? ].
typedef struct {
    uint32_t id;
    msgpack_slice_t path;
    uint32_t depth;
    uint32_t mode;
    bool has_after;
    uint64_t after;
    bool initial;
    uint32_t filters;
    uint32_t overflow;
    bool resumes;          // `after` is an index of this group
    bool follows;          // it has the option `resumes`, with either value
    bool reports_moves;    // it has the option `moves`
    bool pieces;           // it has the option `pieces`
    msgpack_slice_t parts; // The option `parts`, checked; empty if there is none.
    bool ranged;           // of the path's children only those in
    dtkv_range_t range;    // this range, without the path itself
    bool unknown;          // it has elements or keys that this version does not know
} watch_wanted_t;

// A body, opened: [ stream-id, elements ... ], or [ window ... ] of watch_open.
typedef struct {
    msgpack_cursor_t cursor;
    uint64_t number;          // stream-id, window-bytes
    uint64_t seq;             // watch_ack
    uint32_t count;           // of watch_add, watch_remove
    bool all;                 // watch_remove: the stream itself
    bool may_rewind;          // watch_add: a watch has an after-index or wants pieces
    msgpack_cursor_t watches; // at the first of them
    bool unknown;             // it has elements or keys that this version does not know
} watch_body_t;

// Check a whole body. Returns 0 or DTKV_CLIENT_REQ_ERROR.
int watch_body_read (watch_body_t *body, uint32_t operation, const void *data, size_t bytes);

// Read the next watch of watch_add. A malformed one fails the cursor.
void watch_wanted_read (msgpack_cursor_t *cursor, watch_wanted_t *wanted);

#endif // DTKV_WATCH_BODY_H
