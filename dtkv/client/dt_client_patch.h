// dt_client_patch - change many keys of one subtree in one atomic write.
//
// A patch changes only ordinary keys and directories: those that are not temporary, not locks or
// topics, not inside any of these, and not in a path that begins with @.

#ifndef DT_CLIENT_PATCH_H
#define DT_CLIENT_PATCH_H

#include "dt_client.h"

#ifdef __cplusplus
extern "C" {
#endif

enum { DT_PATCH_ITEMS_MAX = 200000, DT_PATCH_MESSAGE_BYTES_MAX = 1024 };

typedef enum {
    DT_PATCH_PUT = 0,         // Create or replace a key. Missing parents are created.
    DT_PATCH_MKDIR = 1,       // Create a directory and its parents, unless they exist.
    DT_PATCH_REMOVE = 2,      // Remove a key or an empty directory, which must exist.
    DT_PATCH_REMOVE_TREE = 3, // The same, with all that is below it.
} dt_patch_action_t;

typedef struct {
    dt_patch_action_t action;
    // Relative to the patch's path. Empty means that path, which can be removed only if it is a key.
    dt_bytes_t path;
    dt_bytes_t value; // The value to put.
} dt_patch_item_t;

typedef struct {
    const dt_patch_item_t *items; // They are carried out in order.
    size_t count;
    dt_bytes_t message; // The reason for the change. It may be empty.
    // If set, the patch fails with DT_CAS_MISMATCH unless the subtree is as you have read it.
    bool if_unchanged;
    uint64_t read_index; // The index of the first result of your read.
    uint64_t
        read_count; // The ordinary keys and directories that you saw, including the path itself.
} dt_patch_t;

// Carry out all items or none. Everything is copied before the call returns. It takes guards, but no
// flags, and needs the permission `write` on `path`; with if_unchanged also `read`.
// DT_TOO_BIG: the request does not fit a frame of 8 MiB. DT_BATCH_TOO_LARGE: it has too many items.
// DT_MOUNT_POINT: if_unchanged is set and a part of the subtree is in another group; use
// dt_client_patch_if instead.
DT_PUBLIC int dt_client_patch_async (dt_client_t *self, dt_bytes_t path, const dt_patch_t *patch,
                                     const dt_call_options_t *options, dt_callback_t *callback,
                                     void *user);
DT_PUBLIC int dt_client_patch (dt_client_t *self, dt_bytes_t path, const dt_patch_t *patch,
                               const dt_call_options_t *options, dt_result_t **result_p);

// What an ordinary key or directory adds to the digest of a subtree. Pass its whole path, and its
// dt_node_t as read with DT_META. For a mount point, get its path, and pass the directory that you
// find there.
DT_PUBLIC uint64_t dt_patch_digest (dt_bytes_t path, const dt_node_t *node);

// As dt_client_patch, with a precondition that holds across groups, in place of if_unchanged: `digest`
// must be the sum of dt_patch_digest for `path` and all that is below it.
DT_PUBLIC int dt_client_patch_if_async (dt_client_t *self, dt_bytes_t path, const dt_patch_t *patch,
                                        uint64_t digest, const dt_call_options_t *options,
                                        dt_callback_t *callback, void *user);
DT_PUBLIC int dt_client_patch_if (dt_client_t *self, dt_bytes_t path, const dt_patch_t *patch,
                                  uint64_t digest, const dt_call_options_t *options,
                                  dt_result_t **result_p);

// Set *item to the position of the item that made a patch fail. False if no single item did.
DT_PUBLIC bool dt_result_patch_failed (const dt_result_t *result, size_t *item);

#ifdef __cplusplus
}
#endif

#endif // DT_CLIENT_PATCH_H
