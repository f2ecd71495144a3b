// node_hosts - the threads on which a node's actors run, and each one's own way to the disk.

#ifndef NODE_HOSTS_H
#define NODE_HOSTS_H

#include "actors/actor_system.h"
#include "raft/engine/node_threads.h"
#include "raft/node/raft_lanes.h"
#include "raft/node/raft_node.h"
#include "storage/vfs/vfs_bounded.h"
#include "storage/vfs/vfs_uring.h"

typedef struct {
    actor_system_t *system;            // of all of them
    bool use_uring;                    // as far as the kernel lets them
    size_t fronts_count;               //
    actor_host_t *fronts[NETS_MAX];    // of the net actors
    actor_host_t *peers;               // of the one that talks with other nodes
    size_t count;                      // of lanes
    raft_lane_t lanes[RAFT_LANES_MAX]; //
    actor_host_t
        *apps[RAFT_LANES_MAX]; // Of the application's machines; NULL if raft's thread runs them.
    vfs_uring_t *disks[RAFT_LANES_MAX];
    vfs_bounded_t *few[RAFT_LANES_MAX]; // before the disk: groups that sleep keep no files open
    _Atomic int64_t progress_ns;        // Of all of them.
} node_hosts_t;

// Make them; none runs yet. env outlives them. Errors as vfs_uring_new; close in any case.
int node_hosts_open (node_hosts_t *self, const node_config_t *config, const node_threads_t *threads,
                     const dt_env_t *env);

// The first lane's disk as such, without a bound of open files.
vfs_t *node_hosts_disk (const node_hosts_t *self);

// There is a reserve for when a disk is full: see vfs_bounded_on_full.
void node_hosts_on_full (node_hosts_t *self, vfs_make_room_fn *make_room, void *argument);

// Free them after they were joined, or never ran. Accepts a zeroed one.
void node_hosts_close (node_hosts_t *self);

#endif // NODE_HOSTS_H
