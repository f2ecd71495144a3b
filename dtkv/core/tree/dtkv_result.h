// dtkv_result - what an operation of the store ends in: the codes below 64 of the protocol.

#ifndef DTKV_RESULT_H
#define DTKV_RESULT_H

#include "transport/protocol/protocol_code.h"

typedef enum {
#define DTKV_RESULT_ENUM(NAME, number, ...) DTKV_##NAME = (number),
    DT_RESULT_TABLE (DTKV_RESULT_ENUM)
#undef DTKV_RESULT_ENUM
} dtkv_result_t;

#define DTKV_RESULT_ONE(...) +1 // NOLINT(bugprone-macro-parentheses)
enum { DTKV_RESULT_COUNT = 0 DT_RESULT_TABLE (DTKV_RESULT_ONE) };
#undef DTKV_RESULT_ONE

#endif // DTKV_RESULT_H
