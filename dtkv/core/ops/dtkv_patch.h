// dtkv_patch - what other parts of the store read from a patch, which changes many keys atomically.

#ifndef DTKV_PATCH_H
#define DTKV_PATCH_H

#include "base/dt_buffer.h"
#include "dtkv/core/ops/dtkv_request.h"
#include "transport/protocol/protocol_patch.h"

typedef struct {
    protocol_patch_action_t action;
    msgpack_slice_t name;  // Relative to the patch's path, and not checked.
    msgpack_slice_t value; // Of a put.
} dtkv_patch_item_t;

// Read the next item of a decoded patch, and replace `path` with the item's whole path.
dtkv_patch_item_t dtkv_patch_next (dtkv_request_t *request, dt_buffer_t *path);

// The message of a log entry that is a patch or a group's part of one, with or without guards. It points
// into the body, and has no bytes for any other entry. This does not read the items either.
msgpack_slice_t dtkv_patch_message (uint16_t operation, const void *body, size_t bytes);

#endif // DTKV_PATCH_H
