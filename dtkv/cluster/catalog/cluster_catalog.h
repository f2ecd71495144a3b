// cluster_catalog - what a cluster consists of: its nodes, groups, mount points, access rules and
// plans.
//
// This is a plain value that does no I/O. The catalog group replicates it, every node keeps a copy,
// and clients receive it. Fields that are marked "observed" change all the time. They are not
// replicated: whoever builds a view of the cluster fills them in from the nodes' reports.
//
// A group's own log is the authority on its members, and a group's tree on its mount points. The
// catalog follows them, so commands that change one group directly keep working.

#ifndef CLUSTER_CATALOG_H
#define CLUSTER_CATALOG_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/dt_buffer.h"

enum {
    CLUSTER_MEMBERS_MAX = 32,      // Most voters, and most observers, of one group.
    CLUSTER_NODES_MAX = 1024,      // Most nodes in a catalog, removed ones included.
    CLUSTER_GROUPS_MAX = 65536,    // Most groups in a catalog.
    CLUSTER_MOUNTS_MAX = 65536,    // Most mount points in a catalog.
    CLUSTER_PLANS_MAX = 64,        // Most plans in a catalog. The oldest ended plan makes way.
    CLUSTER_STEPS_MAX = 16,        // Most steps of one plan that are in progress together.
    CLUSTER_ABANDONED_MAX = 256,   // Most groups that a cluster can give up.
    CLUSTER_ORPHANS_MAX = 128,     // Most replicas of removed groups that a catalog remembers.
    CLUSTER_PATH_BYTES_MAX = 1024, // Longest path that a plan can move.
    CLUSTER_ENDPOINT_BYTES = 96,   // These sizes include the terminating NUL.
    CLUSTER_NAME_BYTES = 64,
    CLUSTER_TEXT_BYTES = 256,
    CLUSTER_KEY_BYTES = 32,

    // Most bytes of encoded access rules. Their paths and values have at most 1 MiB, and the
    // encoding can double that.
    CLUSTER_ACCESS_BYTES_MAX = 5 * 512 * 1024,
};

// A set of node ids, in ascending order.
typedef struct {
    uint32_t count;
    uint32_t ids[CLUSTER_MEMBERS_MAX];
} cluster_ids_t;

//     NEW --add--> ACTIVE --drain--> DRAINING --> DRAINED --remove--> REMOVED
//      ^             | ^                | cancel     | add
//      +-------------+ +----------------+------------+
//       `member remove` took its last replica
//
// The numbers of all enums in this file are stored and sent.
typedef enum {
    CLUSTER_NODE_NEW = 1,      // It has introduced itself. Other nodes do not trust it yet.
    CLUSTER_NODE_ACTIVE = 2,   // It may be given replicas.
    CLUSTER_NODE_DRAINING = 3, // A plan is moving its replicas away.
    CLUSTER_NODE_DRAINED = 4,  // It has no replicas and is given none.
    CLUSTER_NODE_REMOVED = 5,  // It has left the cluster for good. Its id is not used again.
} cluster_node_state_t;

typedef struct {
    uint32_t id;
    uint32_t state;                       // A cluster_node_state_t.
    char peer[CLUSTER_ENDPOINT_BYTES];    // Where other nodes reach it.
    char service[CLUSTER_ENDPOINT_BYTES]; // Where clients reach it; empty if not known.
    char zone[CLUSTER_NAME_BYTES];        // Its failure domain; empty if it has none.
    char version[CLUSTER_NAME_BYTES];     // Its release; empty if it has never reported.
    uint64_t directory_id;                // Of its data directory; 0 if not known.
    uint8_t key[CLUSTER_KEY_BYTES];       // Its public node key; all zero if it has none.
    bool is_embedded;                     // It runs inside an application, not as dtd.
    bool was_added;           // An operator added it, so it stays ACTIVE even without replicas.
    uint32_t groups_unlisted; // A NEW node says that it hosts this many groups that are not listed.

    // Observed.
    uint64_t memory_bytes;     // Used by the data of its groups.
    uint64_t memory_bytes_max; // Its limit for that; 0 if not known.
    uint64_t disk_free_bytes;  // On the disk of its data directory, at least 1; 0 if not known.
    char sickness[24];         // Of one of its replicas (raft_group_sickness), or empty.
    bool is_up;                // It has answered recently.
    bool is_disk_full;         // It must not be given replicas.
    // Its groups hear from it but the reconciler does not, as after a downgrade. This is set only in
    // the reconciler's own view: it is neither sent nor compared.
    bool is_unreachable;
} cluster_node_t;

typedef struct {
    uint32_t id;
    uint64_t config_index;    // Of the configuration that the lists come from.
    cluster_ids_t voters;     // During a joint configuration, the old voters.
    cluster_ids_t observers;  // Includes those that wait to become voters.
    bool is_tree;             // False if it runs the state machine of an application.
    cluster_ids_t leftovers;  // Former members whose replicas a plan has yet to delete.
    uint64_t founders;        // Identifies the voters that it was created with; 0 if not known.
    cluster_ids_t rivals;     // Nodes that host a different group with the same id. No members.
    uint64_t revival;         // How often it has been revived. A later one outranks any index.
    cluster_ids_t superseded; // Former members that may have a replica from before a revival.

    // Observed.
    uint32_t leader;           // 0 if it has none.
    bool is_changing;          // A change of its members is not finished.
    cluster_ids_t next_voters; // During a joint configuration, the new voters. Otherwise empty.
    cluster_ids_t healthy;     // The members whose replicas run and have caught up.
    uint64_t bytes;            // The size of its state.
    uint64_t overhead_bytes;   // The memory that a new replica needs beyond that. It is not sent.
    uint64_t load;             // Its recent log entries and reads per second.
} cluster_group_t;

typedef struct {
    char *path;          // Owned. A NUL follows it, but it may also contain one.
    uint32_t path_bytes; // Without that NUL.
    uint32_t parent;     // The group that holds the mount point.
    uint32_t group;      // The group that holds the subtree.
} cluster_mount_t;

typedef enum {
    CLUSTER_STEP_MOVE = 1,   // Replace the replica on `from` by one on `to`, in the same role.
    CLUSTER_STEP_ADD = 2,    // Add a voter on `to`.
    CLUSTER_STEP_REMOVE = 3, // Remove the replica on `from`.
    CLUSTER_STEP_LEAD = 4,   // Transfer leadership from `from` to `to`.
} cluster_step_kind_t;

typedef struct {
    uint32_t kind; // A cluster_step_kind_t.
    uint32_t group;
    uint32_t from;  // A node id, or 0.
    uint32_t to;    // A node id, or 0.
    uint32_t marks; // How far the reconciler has got with it. The planner leaves this 0.
} cluster_step_t;

typedef enum {
    CLUSTER_PLAN_ADD = 1,     // Admit `node`, and give it its share of replicas and leaders.
    CLUSTER_PLAN_DRAIN = 2,   // Move all replicas off `node`.
    CLUSTER_PLAN_REMOVE = 3,  // The same, and then remove `node` from the cluster.
    CLUSTER_PLAN_REPLACE = 4, // Move all replicas of `node` to `successor`, and remove `node`.
    CLUSTER_PLAN_BALANCE = 5, // Spread replicas and leaders over the nodes and zones.
    CLUSTER_PLAN_SUBTREE = 6, // Move `subtree` to another group. Its steps are percent.
} cluster_plan_kind_t;

enum {
    CLUSTER_PLAN_SHRINK = 1,       // DRAIN, REMOVE: drop a replica that no other node can take.
                                   // BALANCE: drop the voters beyond `replicas`.
    CLUSTER_PLAN_EMPTY = 2,        // ADD: only admit the node.
    CLUSTER_PLAN_LEADERS_ONLY = 4, // BALANCE: move no replicas.
    CLUSTER_PLAN_TO_PARENT = 8, // SUBTREE: the target changes if an earlier plan moves the parent.
};

// The move of a subtree, with the arguments of subtree_move (docs/internals/PROTOCOL.md).
typedef struct {
    uint32_t source;
    uint32_t target;
    uint32_t holder; // The group that mounts the source at the path; 0 if there is none.
    uint32_t path_bytes;
    char path[CLUSTER_PATH_BYTES_MAX]; // It may contain any byte. The unused bytes are 0.
} cluster_subtree_t;

// What a plan is to achieve. Its steps are derived from this and from the cluster as it is.
typedef struct {
    uint32_t kind;      // A cluster_plan_kind_t.
    uint32_t flags;     // Bits of the enum above.
    uint32_t node;      // 0 for BALANCE and SUBTREE.
    uint32_t successor; // Only for REPLACE.
    uint32_t replicas; // ADD, BALANCE: give groups with fewer voters this many. 0: keep the number.
    cluster_subtree_t subtree; // All zero unless the kind is SUBTREE.
} cluster_goal_t;

//     QUEUED --> RUNNING --> DONE
//        |          |
//        |          v
//        |      CANCELLING --> FAILED
//        +----------+------> CANCELLED
typedef enum {
    CLUSTER_PLAN_QUEUED = 1,
    CLUSTER_PLAN_RUNNING = 2,
    CLUSTER_PLAN_CANCELLING = 3, // The steps in progress are being finished or undone.
    CLUSTER_PLAN_DONE = 4,
    CLUSTER_PLAN_FAILED = 5,
    CLUSTER_PLAN_CANCELLED = 6,
} cluster_plan_state_t;

typedef struct {
    uint64_t id;    // From 1, in order of submission.
    uint64_t token; // Chosen by the client, so that a repeated request starts no second plan.
    cluster_goal_t goal;
    uint32_t state;                          // A cluster_plan_state_t.
    uint32_t steps_done;                     // Never decreases.
    uint32_t steps_total;                    // Those done and an estimate of the rest.
    uint32_t steps_count;                    // Of `steps`.
    cluster_step_t steps[CLUSTER_STEPS_MAX]; // Recorded before they begin, each of another group.
    bool has_failed;                         // While it is CANCELLING: it will end as FAILED.
    uint64_t created_ms;                     // Wall-clock time.
    uint64_t ended_ms;                       // Wall-clock time; 0 until it has ended.
    char asked_by[CLUSTER_NAME_BYTES];       // For operators.
    char message[CLUSTER_TEXT_BYTES];        // What it waits for, or why it has failed.
} cluster_plan_t;

// Settings of the cluster as a whole. Zero selects the default of each.
typedef struct {
    bool balances;                        // Balance continuously. Off by default.
    uint32_t moves_max;                   // Most replicas that move at a time. Default: 2.
    char leader_zone[CLUSTER_NAME_BYTES]; // Leaders prefer this zone.
} cluster_settings_t;

// The newest complete backup of the whole cluster. All zero if there has been none.
typedef struct {
    uint64_t taken_ms; // Wall-clock time.
    uint32_t node;     // The node that took it on its schedule; 0 if a client took it.
} cluster_backup_t;

// The groups that an operator has given up as lost, oldest first. Their ids are not used again.
typedef struct {
    uint32_t count;
    uint32_t groups[CLUSTER_ABANDONED_MAX];
} cluster_abandoned_t;

// A replica that a plan may have left on a node, and whose group has since been removed.
typedef struct {
    uint32_t group;
    uint32_t node;
} cluster_orphan_t;

// The orphans that the reconciler has yet to remove, oldest first.
typedef struct {
    uint32_t count;
    cluster_orphan_t items[CLUSTER_ORPHANS_MAX];
} cluster_orphans_t;

// An edition of the access rules. All zero if no node has reported one.
typedef struct {
    uint32_t group;      // The group where they are made.
    uint64_t index;      // They are as of this entry of that group.
    bool in_force;       // False if they were removed.
    dt_buffer_t content; // Owned, as dtkv_rules_write writes it. Empty outside the nodes.
} cluster_access_t;

// All zero is an empty catalog. Each array is owned, and ordered by id; mounts are ordered by path
// and then by parent.
typedef struct {
    uint64_t cluster_id;
    uint32_t generation;    // From 1. It grows when the catalog is rebuilt. 0: there is no catalog.
    uint64_t founding_id;   // Random. It tells apart two catalogs of the same generation.
    uint64_t version;       // Grows with each change within a generation.
    uint64_t created_ms;    // Wall-clock time at which the first generation was made.
    uint32_t first_group;   // The group that holds the root of the tree.
    uint32_t rules_group;   // The group that holds the access rules; 0 if there are none.
    cluster_group_t group;  // The catalog's own group. It is not among `groups`.
    cluster_step_t tending; // The step in progress on that group. Its kind is 0 if there is none.
    cluster_settings_t settings;
    cluster_backup_t backup;
    cluster_abandoned_t abandoned;
    cluster_orphans_t orphans;
    cluster_access_t rules; // The newest edition. The rules group is the authority.

    cluster_node_t *nodes;
    size_t nodes_count;
    cluster_group_t *groups;
    size_t groups_count;
    cluster_mount_t *mounts;
    size_t mounts_count;
    cluster_plan_t *plans;
    size_t plans_count;

    // Observed.
    uint32_t reconciler; // The node that built this view. 0: it does not come from a reconciler.
} cluster_catalog_t;

// Free the arrays, and leave an empty catalog.
void cluster_catalog_deinit (cluster_catalog_t *self);

// Replace the contents of `self` by a deep copy of `other`.
void cluster_catalog_copy (cluster_catalog_t *self, const cluster_catalog_t *other);

// Replace the contents of `self` by a deep copy of `other`.
void cluster_access_copy (cluster_access_t *self, const cluster_access_t *other);

// Find a record; NULL if there is none. A pointer is valid until its array changes.
cluster_node_t *cluster_catalog_node (const cluster_catalog_t *self, uint32_t id);
cluster_group_t *cluster_catalog_group (const cluster_catalog_t *self, uint32_t id);
cluster_plan_t *cluster_catalog_plan (const cluster_catalog_t *self, uint64_t id);

// Find a record, or insert one that is all zero but for its id. NULL if the limit is reached.
cluster_node_t *cluster_catalog_put_node (cluster_catalog_t *self, uint32_t id);
cluster_group_t *cluster_catalog_put_group (cluster_catalog_t *self, uint32_t id);
cluster_plan_t *cluster_catalog_put_plan (cluster_catalog_t *self, uint64_t id);
cluster_mount_t *cluster_catalog_put_mount (cluster_catalog_t *self, uint32_t parent,
                                            const void *path, size_t path_bytes);

// Remove a record if it exists.
void cluster_catalog_drop_node (cluster_catalog_t *self, uint32_t id);
void cluster_catalog_drop_group (cluster_catalog_t *self, uint32_t id);
void cluster_catalog_drop_plan (cluster_catalog_t *self, uint64_t id);
void cluster_catalog_drop_mount (cluster_catalog_t *self, uint32_t parent, const void *path,
                                 size_t path_bytes);

// The order of mounts in a catalog, with a result like that of strcmp.
int cluster_mount_compare (const cluster_mount_t *a, const cluster_mount_t *b);

bool cluster_ids_has (const cluster_ids_t *self, uint32_t id);
// False if the set is full. Adding a member again, or removing a stranger, changes nothing.
bool cluster_ids_add (cluster_ids_t *self, uint32_t id);
void cluster_ids_remove (cluster_ids_t *self, uint32_t id);

// Whether all fields are equal, the observed ones included.
bool cluster_node_equals (const cluster_node_t *self, const cluster_node_t *other);

// Whether a node is a voter, a future voter or an observer of the group.
bool cluster_group_has (const cluster_group_t *self, uint32_t node_id);

// Whether an operator has given up the group.
bool cluster_catalog_is_abandoned (const cluster_catalog_t *self, uint32_t group_id);

bool cluster_plan_has_ended (const cluster_plan_t *self);

// Whether the subtree is at exactly this path.
bool cluster_subtree_is_at (const cluster_subtree_t *self, const void *path, size_t path_bytes);

// Whether two subtrees have the same path, or one is below the other.
bool cluster_subtree_overlaps (const cluster_subtree_t *self, const cluster_subtree_t *other);

// Whether two moves cannot run together, because they overlap or share a source or a target.
bool cluster_subtree_conflicts (const cluster_subtree_t *self, const cluster_subtree_t *other);

// How much of a copy has arrived, in percent. It is below 100, which stands for a finished move.
uint32_t cluster_subtree_percent (uint64_t keys_arrived, uint64_t keys);

// The words that users see, such as "draining". Static; "unknown" for other numbers.
const char *cluster_node_state_name (uint32_t state);
const char *cluster_plan_kind_name (uint32_t kind);
const char *cluster_plan_state_name (uint32_t state);

// Append a goal in the words of the command that asks for it. A subtree's path is not escaped.
void cluster_goal_describe (const cluster_goal_t *goal, dt_buffer_t *out);

#endif // CLUSTER_CATALOG_H
