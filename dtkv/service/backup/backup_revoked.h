// backup_revoked - keeps revoked client keys and tokens out of a principal's earlier rule. Pure.

#ifndef BACKUP_REVOKED_H
#define BACKUP_REVOKED_H

#include "base/dt_buffer.h"
#include "transport/protocol/msgpack_cursor.h"

typedef enum {
    BACKUP_REVOKED_NONE,
    BACKUP_REVOKED_DROPPED,
    BACKUP_REVOKED_REPLACED,
} backup_revoked_t;

// Append the rule without the keys and tokens that the later rule lacks. If that leaves none, and it
// `may_replace` them, those of the later rule take their place, so that a rotation locks nobody out.
backup_revoked_t backup_drop_revoked (msgpack_slice_t rule, msgpack_slice_t later, bool may_replace,
                                      dt_buffer_t *out);

#endif // BACKUP_REVOKED_H
