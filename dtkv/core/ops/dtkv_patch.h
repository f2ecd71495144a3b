// dtkv_patch - what other parts of the store read from a patch, which changes many keys atomically.

#ifndef DTKV_PATCH_H
#define DTKV_PATCH_H

#include "transport/protocol/msgpack_cursor.h"

// The message of a log entry that is a patch, with or without guards. It points into the body, and
// has no bytes for any other entry. This does not read the items, and accepts any bytes.
msgpack_slice_t dtkv_patch_message (uint16_t operation, const void *body, size_t bytes);

#endif // DTKV_PATCH_H
