// protocol_code - looks up the codes and reasons of base/dt_code_table.h.
//
// Codes and reasons have different numbers. So a function that words a refusal takes a reason in
// place of the code, and the reason's row supplies the code.

#ifndef PROTOCOL_CODE_H
#define PROTOCOL_CODE_H

#include <stdint.h>

#include "base/dt_buffer.h"
#include "base/dt_error.h"
#include "transport/protocol/msgpack_cursor.h"

// The codes that a reply may have.
#define PROTOCOL_CODE_TABLE(X) DT_RESULT_TABLE (X) DT_ANSWER_TABLE (X)

enum {
#define PROTOCOL_REASON_ENUM(NAME, number, ...) PROTOCOL_REASON_##NAME = (number),
    DT_REASON_TABLE (PROTOCOL_REASON_ENUM)
#undef PROTOCOL_REASON_ENUM
};

enum {
    PROTOCOL_RETRY_NEVER = 0,
    PROTOCOL_RETRY_COMMANDS = 1,
    PROTOCOL_RETRY_OBJECTS = 2,
    PROTOCOL_RETRY_ALL = 3,
};

// The table's columns, except those that name a program's own constants.
typedef struct {
    const char *name;
    const char *text;
    const char *advice;
    uint16_t status; // Of a code.
    uint8_t retry;   // Of a code: PROTOCOL_RETRY_* bits.
    uint8_t refines; // Of a reason: its code.
} protocol_code_t;

// The row of a code or a reason. It is all zero if this version does not know the number.
const protocol_code_t *protocol_code (int number);

// If *code is a reason, replace it by the code that it refines, and return the reason. Otherwise 0.
uint16_t protocol_take_reason (int *code);

// End the text of a refusal in `why`, which may be NULL, with a NUL. If `code` is a reason, it is kept
// after the NUL, so that clearing the text clears it too. Returns the code.
int protocol_why_end (dt_buffer_t *why, int code);

// The reason that is kept there, if it refines the code with which the request has ended; else 0.
uint16_t protocol_why_reason (const dt_buffer_t *why, int code);

#endif // PROTOCOL_CODE_H
