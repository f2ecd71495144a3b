// backup_revoked - keeps revoked client keys and tokens out of a principal's earlier rule. Pure.

#ifndef BACKUP_REVOKED_H
#define BACKUP_REVOKED_H

#include "base/dt_buffer.h"
#include "transport/protocol/msgpack_cursor.h"

// Append the rule without the keys and tokens that the later rule lacks. Returns whether there were any.
bool backup_drop_revoked (msgpack_slice_t rule, msgpack_slice_t later, dt_buffer_t *out);

#endif // BACKUP_REVOKED_H
