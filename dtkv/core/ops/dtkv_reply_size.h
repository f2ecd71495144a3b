// dtkv_reply_size - whether the reply to a write will be small, judged before the write is applied.
//
// A session must keep the reply of every write that was applied, so a write cannot be refused
// afterwards for the size of its reply. The judgement decides results: changing it needs a new feature
// level.

#ifndef DTKV_REPLY_SIZE_H
#define DTKV_REPLY_SIZE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "raft/session/dtkv_limits.h"
#include "transport/protocol/msgpack_cursor.h"

// Upper bounds for an operation.
typedef struct {
    uint64_t bytes;         // Of the paths, values and items in its reply.
    uint64_t written_bytes; // Of a value that it writes, which a later operation may return.
    bool is_unbounded;      // It returns any number of values.
} dtkv_reply_size_t;

// The size of the value at a path; 0 if there is none.
typedef size_t (dtkv_value_bytes_fn) (const void *context, const uint8_t *path, size_t bytes);

// Whether the reply will have at most dtkv_limits_small_reply_bytes, unless it is a redirection to
// another group. If `value_bytes` is NULL, every reply that contains a value counts as large.
bool dtkv_reply_is_small (uint16_t operation, msgpack_slice_t body, const dtkv_limits_t *limits,
                          dtkv_value_bytes_fn *value_bytes, const void *context);

#endif // DTKV_REPLY_SIZE_H
