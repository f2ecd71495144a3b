// dt_error - every error of the system: those that nodes answer, and those inside one process.
//
// Functions return 0 or one of these negative codes. In a reply an error is its number, without the
// sign; numbers 0 .. 63 are results of the store there (dt_code_table.h), so the two never meet.
// The table is append-only: numbers are part of the protocol.

#ifndef DT_ERROR_H
#define DT_ERROR_H

#include "base/dt_code_table.h"

// Errors inside one process. X (name, number, text): the text completes the sentence "failed: ...".
#define DT_ERROR_INNER_TABLE(X)                                                                    \
    X (IO, 128, "input/output error")                                                              \
    X (NOT_FOUND, 129, "not found")                                                                \
    X (EXISTS, 130, "already exists")                                                              \
    X (CLOSED, 131, "closed")                                                                      \
    X (INTERRUPTED, 132, "interrupted")                                                            \
    X (CANCELLED, 133, "cancelled")                                                                \
    X (INVALID, 134, "invalid value")                                                              \
    X (IN_USE, 135, "in use by another process")                                                   \
    X (NEWER_FORMAT, 136, "written by a newer version in a format this version cannot read")       \
    X (FOREIGN, 137, "belongs to another node or cluster")                                         \
    X (AGAIN, 138, "nothing available now")                                                        \
    X (PERMISSION, 139, "permission denied")                                                       \
    X (UNSUPPORTED, 140, "not supported on this machine")                                          \
    X (USAGE, 141, "wrong usage")                                                                  \
    X (GAP, 142, "entries are missing between the snapshot and the log")                           \
    X (NO_FILES, 143, "the process has reached its limit on open files")

#define DT_ERROR_TABLE(X)                                                                          \
    DT_ANSWER_TABLE (X)                                                                            \
    DT_ERROR_INNER_TABLE (X)

enum {
#define DT_ERROR_ENUM(name, number, ...) DT_ERR_##name = -(number),
    DT_ERROR_TABLE (DT_ERROR_ENUM)
#undef DT_ERROR_ENUM
};

// The name of an error without prefix ("NO_SPACE"); "OK" for 0, "UNKNOWN" for anything else.
const char *dt_error_name (int rc);

// The text of an error; "success" for 0, "unknown error" for anything else.
const char *dt_error_text (int rc);

#endif // DT_ERROR_H
