// client_view - seals a tree into a typed view. Pure.

#ifndef CLIENT_VIEW_H
#define CLIENT_VIEW_H

#include "dtkv/client/mirror/client_tree.h"

// As the index of dt_mirror_wait: all writes that were complete before the call.
#define CLIENT_MIRROR_NOW UINT64_MAX

struct dt_view {
    atomic_size_t references;
    uint64_t index;  // Of the state.
    dt_value_t root; // Its entry is NULL if nothing is at the mirrored path.
};

// Make a view of the tree as it is now. The work is small, but proportional to the children of a
// changed directory that has types, or a name with a percent sign. Returns NULL if the tree is not
// a valid document; the code and message of `status` then say why, with `path` as the root's path.
dt_view_t *client_view_new (client_tree_t *tree, uint64_t index, dt_bytes_t path,
                            dt_mirror_status_t *status);

// The same for the key `segment` of the directory at `path`, with the type that the directory gives
// it. The tree holds that directory.
dt_view_t *client_view_of_key (client_tree_t *tree, uint64_t index, dt_bytes_t path,
                               dt_bytes_t segment, dt_mirror_status_t *status);

// Visit the root and all that is stored below it, including `%types`, with parents first. Giving
// each to client_tree_set makes an equal tree.
typedef void (client_view_fn) (void *user, dt_bytes_t path, const dt_node_t *node);
void client_view_each (const dt_view_t *self, client_view_fn *visit, void *user);

#endif // CLIENT_VIEW_H
