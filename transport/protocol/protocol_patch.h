// protocol_patch - the numbers of the operation `patch` (docs/PROTOCOL.md).

#ifndef PROTOCOL_PATCH_H
#define PROTOCOL_PATCH_H

typedef enum {
    PROTOCOL_PATCH_PUT = 0,
    PROTOCOL_PATCH_MKDIR = 1,
    PROTOCOL_PATCH_REMOVE = 2,
    PROTOCOL_PATCH_REMOVE_TREE = 3,
} protocol_patch_action_t;

// These decide results, so they are a part of the state machine.
enum {
    PROTOCOL_PATCH_ITEMS_MAX = 200000,
    PROTOCOL_PATCH_MESSAGE_BYTES_MAX = 1024,
    // Of the items' whole paths together. It bounds the work and the audit line below a long path.
    PROTOCOL_PATCH_PATHS_BYTES_MAX = 32 * 1024 * 1024,
};

#endif // PROTOCOL_PATCH_H
