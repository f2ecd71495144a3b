// fake_cluster - a backup source whose groups are real stores in memory, on three pretended nodes.

#ifndef FAKE_CLUSTER_H
#define FAKE_CLUSTER_H

#include "dtkv/core/dtkv_store.h"
#include "dtkv/service/backup/backup_source.h"
#include "raft/machine/raft_topic_outbox.h"

enum { FAKE_GROUPS_MAX = 8, FAKE_NODES = 3, FAKE_CLUSTER_ID = 77 };

// What the move of the directory "s" has done so far.
typedef enum {
    FAKE_MOVE_PLANNED,
    FAKE_MOVE_COPIED,    // The target has a hidden copy.
    FAKE_MOVE_FROZEN,    // That copy is final.
    FAKE_MOVE_SWITCHED,  // No group serves the directory.
    FAKE_MOVE_ATTACHED,  // The target serves it.
    FAKE_MOVE_REPOINTED, // The holder leads to the target.
    FAKE_MOVE_DONE,
} fake_move_stage_t;

typedef struct {
    uint32_t source, target, holder;
    uint32_t stage; // A fake_move_stage_t.
    bool is_stuck;  // Otherwise each pause of the backup advances a move that has switched.
} fake_move_t;

typedef struct fake_cluster fake_cluster_t;

struct fake_cluster {
    backup_source_t source;
    dtkv_store_t *stores[FAKE_GROUPS_MAX]; // By group id; NULL if there is no such group.
    bool is_unlisted[FAKE_GROUPS_MAX];     // A survey does not find the group.
    bool lacks_quorum[FAKE_GROUPS_MAX];
    uint64_t revivals[FAKE_GROUPS_MAX]; // The terms of its snapshots show them.
    unsigned takes[FAKE_GROUPS_MAX];    // Snapshots that were taken of each group.
    int take_rc[FAKE_NODES + 1];        // What each node answers to the next take, once.
    int read_rc[FAKE_NODES + 1];    // The same for the next read of a piece other than the first.
    bool damages[FAKE_NODES + 1];   // The node's files have a wrong byte.
    bool misstates[FAKE_NODES + 1]; // They have a wrong digest, but correct checksums.
    bool is_newer;                  // The trees have a later format.
    uint32_t last_node;             // The node that took the last snapshot.
    // Called once, after the first snapshot of group `trigger` was taken.
    void (*meanwhile) (fake_cluster_t *self);
    uint32_t trigger;
    fake_move_t move;
    int moves_rc[FAKE_NODES + 1]; // What each node answers to subtree_status, always.
    dt_buffer_t file;             // The last snapshot.

    raft_topic_outbox_t blocks[FAKE_GROUPS_MAX]; // The message files of each group.
    bool damages_blocks[FAKE_NODES + 1];         // The node sends blocks with a wrong byte.
    unsigned blocks_sent;
};

// Begin with the groups 1 to `groups`.
void fake_cluster_init (fake_cluster_t *self, uint32_t groups);
void fake_cluster_deinit (fake_cluster_t *self);

// Make a group, or make it again without data.
void fake_cluster_reset (fake_cluster_t *self, uint32_t group);

// Each of these is one write to one group.
void fake_cluster_mkdir (fake_cluster_t *self, uint32_t group, const char *path);
void fake_cluster_put (fake_cluster_t *self, uint32_t group, const char *path, size_t value_bytes);
void fake_cluster_mount (fake_cluster_t *self, uint32_t group, const char *path, uint32_t target);
void fake_cluster_unmount (fake_cluster_t *self, uint32_t group, const char *path);

// Publish messages that fill exactly one block each. The topic is created if it is missing.
void fake_cluster_publish (fake_cluster_t *self, uint32_t group, const char *path, unsigned count,
                           char filling);
void fake_cluster_remove_topic (fake_cluster_t *self, uint32_t group, const char *path);

// Write the entries that take `move` to a stage.
void fake_cluster_advance_move (fake_cluster_t *self, uint32_t stage);

#endif // FAKE_CLUSTER_H
