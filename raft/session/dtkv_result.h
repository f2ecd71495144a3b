// dtkv_result - what an operation of the store ends in: the codes below 64 of the protocol.

#ifndef DTKV_RESULT_H
#define DTKV_RESULT_H

#include "base/dt_error.h"
#include "transport/protocol/protocol_code.h"

typedef enum {
#define DTKV_RESULT_ENUM(NAME, number, ...) DTKV_##NAME = (number),
    DT_RESULT_TABLE (DTKV_RESULT_ENUM)
#undef DTKV_RESULT_ENUM
} dtkv_result_t;

#define DTKV_RESULT_ONE(...) +1 // NOLINT(bugprone-macro-parentheses)
enum { DTKV_RESULT_COUNT = 0 DT_RESULT_TABLE (DTKV_RESULT_ONE) };
#undef DTKV_RESULT_ONE

// Refusals of the store that change nothing and are not kept as a session's reply.
enum {
    DTKV_BUSY = -DT_ERR_BUSY,
    DTKV_CHANGE_BUSY = -DT_ERR_CHANGE_BUSY,
    DTKV_BAD_CHANGE = -DT_ERR_BAD_CHANGE,
};

#endif // DTKV_RESULT_H
