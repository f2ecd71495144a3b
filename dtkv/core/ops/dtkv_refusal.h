// dtkv_refusal - why a request is not even proposed.

#ifndef DTKV_REFUSAL_H
#define DTKV_REFUSAL_H

#include "raft/session/dtkv_limits.h"
#include "transport/protocol/msgpack_cursor.h"

// A request that dtkv_operation_validate or dtkv_watch_validate refused with a code.
typedef struct {
    uint32_t operation;
    msgpack_slice_t body;
    const dtkv_limits_t *limits; // By which it was judged.
    int code;
} dtkv_refused_t;

enum { DTKV_REFUSAL_BYTES = 128 };

// What is wrong with it, the limit and the remedy. The result is static, or is written to `text`.
const char *dtkv_refusal_text (dtkv_refused_t refused, char text[DTKV_REFUSAL_BYTES]);

#endif // DTKV_REFUSAL_H
