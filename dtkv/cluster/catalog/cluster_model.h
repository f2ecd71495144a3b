// cluster_model - the planner's working copy of a cluster, and the steps chosen so far.
//
// Choosing a step changes the model as cluster_planner_assume would change the catalog. The model
// knows nothing else about earlier steps, so planning again after the last step finds no more.
// Nodes are named by their numbers in cluster_topology.h. Private to the planner.

#ifndef CLUSTER_MODEL_H
#define CLUSTER_MODEL_H

#include "dtkv/cluster/catalog/cluster_planner.h"
#include "dtkv/cluster/catalog/cluster_topology.h"

enum { CLUSTER_NOBODY = UINT16_MAX }; // In place of the number of a node.

// What is spread over the nodes. The first three move with a replica, the others with leadership.
typedef enum {
    CLUSTER_MEASURE_REPLICAS,
    CLUSTER_MEASURE_BYTES,
    CLUSTER_MEASURE_LOAD,
    CLUSTER_MEASURE_LEADERS,
    CLUSTER_MEASURE_LEADER_LOAD,
    CLUSTER_MEASURES,
} cluster_measure_t;

// Why a node cannot take a replica. The later ones are more likely to pass.
typedef enum {
    CLUSTER_OBSTACLE_NONE,
    CLUSTER_OBSTACLE_UNFIT, // It is not active, is a member already, or lacks the state machine.
    CLUSTER_OBSTACLE_MEMORY,
    CLUSTER_OBSTACLE_DISK_SPACE, // Its disk is not full, but the group would fill it.
    CLUSTER_OBSTACLE_DISK,
    CLUSTER_OBSTACLE_RELEASE,
    CLUSTER_OBSTACLE_UNREACHABLE, // It is cut off, or has only just gone down.
    CLUSTER_OBSTACLE_DOWN,
} cluster_obstacle_t;

typedef struct {
    cluster_obstacle_t obstacle; // The one that applies to all groups.
    bool is_down;                // It runs this release and does not answer.
    bool is_embedded;
    bool is_in_leader_zone;
    bool is_avoided;           // It has just failed to take a replica of the catalog.
    bool takes_part;           // It is active, up and of this release, so it has a share to carry.
    uint64_t memory_bytes;     // After the steps so far.
    uint64_t memory_bytes_max; // 0 if not known.
    uint64_t disk_free_bytes;  // Less the replicas that it has been given; 0 if not known.
    uint64_t sums[CLUSTER_MEASURES];  // Over its groups.
    double squares[CLUSTER_MEASURES]; // The sums of the squares.
    uint32_t *groups;                 // Owned places of its groups. Those that have left it remain.
    uint32_t groups_count;
} cluster_model_node_t;

typedef struct {
    uint32_t id;
    uint32_t healthy; // Bit N is set if voter N is healthy.
    uint64_t bytes;
    uint64_t memory_bytes; // What a new replica needs.
    uint64_t load;
    uint16_t *members; // The voters, then the others. It has space for the voters that are wanted.
    uint16_t leader;   // CLUSTER_NOBODY if it has none.
    uint16_t sick;     // A member that is not healthy, if possible one that is down; or nobody.
    uint8_t voters_count;
    uint8_t members_count;
    bool is_tree;
    bool is_available; // It has a quorum and a leader.
    bool is_changing;
    bool is_joint;
} cluster_model_group_t;

typedef struct {
    cluster_topology_t *topology;
    cluster_model_node_t
        *nodes; // One more than the topology counts, for nodes that are not listed.
    cluster_model_group_t *groups;
    size_t groups_count;
    uint16_t *members;               // Holds the members of all groups.
    double scales[CLUSTER_MEASURES]; // See cluster_score.h.

    cluster_goal_t goal;
    uint16_t newcomer; // The only node that may be given anything; CLUSTER_NOBODY if any may.
    cluster_planner_bounds_t bounds;
    size_t work;            // Done since the last pause.
    cluster_steps_t *steps; // Borrowed.
    size_t steps_capacity;
    size_t reports; // How many reports have had the present verdict.
} cluster_model_t;

// Copy what the planner needs. The nodes that the goal admits count as active, and the one that it
// drains does not. `steps` must be empty, and outlive the model.
void cluster_model_init (cluster_model_t *self, const cluster_catalog_t *catalog,
                         const cluster_goal_t *goal, const cluster_planner_bounds_t *bounds,
                         cluster_steps_t *steps);
void cluster_model_deinit (cluster_model_t *self);

// Count work, in units of about one look at a replica, and pause if a slice is used up.
void cluster_model_work (cluster_model_t *self, size_t units);

// Choose a step. `from` or `to` is CLUSTER_NOBODY if the kind has none. If the bounds allow no more
// steps, this only counts it in `steps->more`, and returns false.
bool cluster_model_step (cluster_model_t *self, cluster_step_kind_t kind,
                         cluster_model_group_t *group, uint16_t from, uint16_t to);

// Give a verdict and its reason. The first report of the gravest verdict is kept. With
// CLUSTER_VERDICT_OK, it is a warning.
void cluster_model_report (cluster_model_t *self, cluster_verdict_t verdict, const char *format,
                           ...) __attribute__ ((format (printf, 3, 4)));

// The same for a node that cannot take a replica of a group, or any replica if `group` is NULL.
void cluster_model_report_obstacle (cluster_model_t *self, cluster_verdict_t verdict,
                                    const cluster_model_group_t *group, uint16_t node,
                                    cluster_obstacle_t obstacle);

// The same for a group that is not available, is changing, or is degraded.
void cluster_model_report_group (cluster_model_t *self, cluster_verdict_t verdict,
                                 const cluster_model_group_t *group);

// Count a new replica against a node's free disk space, which stays 0 only if it is not known. A
// replica that leaves is not counted, because its files may be deleted much later.
static inline void cluster_disk_take (uint64_t *free_bytes, uint64_t bytes)
{
    *free_bytes = *free_bytes > bytes ? *free_bytes - bytes : *free_bytes != 0;
}

// The place of a node among the members of a group; -1 if it is not a member.
static inline int cluster_model_place (const cluster_model_group_t *group, uint16_t node)
{
    for (int place = 0; place < group->members_count; place++) {
        if (group->members[place] == node) {
            return place;
        }
    }
    return -1;
}

static inline bool cluster_model_is_voter (const cluster_model_group_t *group, uint16_t node)
{
    int place = cluster_model_place (group, node);
    return place >= 0 && place < group->voters_count;
}

// Whether all is well with a group.
static inline bool cluster_model_is_settled (const cluster_model_group_t *group)
{
    return group->is_available && !group->is_changing && group->sick == CLUSTER_NOBODY;
}

// Whether a step that is only meant to even out the cluster may touch this group.
static inline bool cluster_model_may_balance (const cluster_model_group_t *group)
{
    return group->is_tree && cluster_model_is_settled (group);
}

// What a group adds to a measure of a node.
static inline uint64_t cluster_model_amount (const cluster_model_group_t *group,
                                             cluster_measure_t measure)
{
    if (measure == CLUSTER_MEASURE_REPLICAS || measure == CLUSTER_MEASURE_LEADERS) {
        return 1;
    }
    return measure == CLUSTER_MEASURE_BYTES ? group->bytes : group->load;
}

#endif // CLUSTER_MODEL_H
