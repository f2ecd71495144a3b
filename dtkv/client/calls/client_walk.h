// client_walk - visits the mount points below a path. It is not exported from the shared library.
//
//     client_walk_t walk = client_walk (client, path, options, 0);
//     while (client_walk_next (&walk)) {
//         ... walk.path, walk.group ...
//         client_walk_enter (&walk, walk.group); // Only to get nested mount points too.
//     }
//     ... walk.code ...
//     client_walk_end (&walk);
//
// A subtree that cannot be listed ends that loop. To go on with the other subtrees, loop while
// `client_walk_next (&walk) || walk.code`. The walk ends, because paths grow with each mount point.

#ifndef CLIENT_WALK_H
#define CLIENT_WALK_H

#include "base/dt_buffer.h"
#include "dtkv/client/dt_client.h"

enum {
    CLIENT_WALK_DEPARTED = 1,  // Also give mount points of group 0, whose subtrees have left.
    CLIENT_WALK_DIRECTORY = 2, // Report a subtree that is not a directory. Otherwise it is empty.
};

// Returns 0 to visit a mount point, less to pass over it, and more to also pass over those that follow it
// in the same subtree. They come in the order of their paths.
typedef int (client_walk_filter_t) (void *user, dt_bytes_t path);

typedef struct {
    // The mount point that was found, or the subtree that was left out. Valid until the next step.
    dt_bytes_t path;
    dt_bytes_t name; // The part of `path` below the top of the walk.
    uint32_t group;  // The one that is mounted (0 with DT_KEYS_ONLY), or the one that has failed.
    dt_node_meta_t meta;          // Of the mount point, with DT_META.
    int code;                     // Why the subtree was left out; otherwise DT_SUCCESS.
    const dt_result_t *result;    // Goes with the code. May be NULL.
    dt_call_options_t options;    // Of the group that is being listed. Changes apply to later ones.
    client_walk_filter_t *filter; // The caller may set it.
    void *user;                   // For the filter.

    // The rest is private.
    dt_client_t *client;
    uint32_t how;
    dt_buffer_t queue; // The subtrees in the order of their visits, each a header and a path.
    size_t queue_at;   // Where the next one begins.
    dt_list_t *list;   // Of the present subtree.
    dt_buffer_t text;  // Its path, followed by the name of the mount point.
    size_t subtree_bytes, top_bytes;
} client_walk_t;

// Begin at the group in `options`. Nothing is sent yet. With the flag DT_KEYS_ONLY, the permission
// `list` is enough. `how` has bits of the enum above.
client_walk_t client_walk (dt_client_t *client, dt_bytes_t path, dt_call_options_t options,
                           uint32_t how);

// Find the next mount point. Returns false at the end, and for each subtree that is left out.
bool client_walk_next (client_walk_t *self);

// Later, also ask `group` for the mount points below self->path. With 0, the client finds the group.
// After DT_MOVED, this follows a subtree to its new group.
void client_walk_enter (client_walk_t *self, uint32_t group);

// Free what the walk holds, and return self->code.
int client_walk_end (client_walk_t *self);

#endif // CLIENT_WALK_H
