// raft_revival - how a group that has lost its quorum goes on from the replicas that are left. Pure.
//
// A coordinator looks at every replica that it can reach, and makes a plan from their answers. It then
// invites the replicas that can follow the best one, and tells that one to lead (docs/design/backups.md).

#ifndef RAFT_REVIVAL_H
#define RAFT_REVIVAL_H

#include "raft/core/raft_message.h"

// The numbers are sent.
typedef enum {
    RAFT_REVIVAL_LOOK = 0,      // Describe the replica. The host answers this one.
    RAFT_REVIVAL_INVITE = 1,    // Follow the source when it leads, if the log is still the same.
    RAFT_REVIVAL_LEAD = 2,      // Be the source, if the log is still the same.
    RAFT_REVIVAL_SUPERSEDE = 3, // Stop serving, unless this replica is a part of the revival.
} raft_revival_kind_t;

typedef struct {
    raft_revival_kind_t kind;
    uint64_t revival;      // From 1 to RAFT_REVIVALS_MAX.
    raft_node_id_t source; // INVITE: the node that will lead.
    raft_index_t commit;   // INVITE, LEAD: these three are what the replica said when it was
    raft_index_t last;     // looked at.
    raft_term_t last_term;
    raft_node_list_t invited; // LEAD: the other members of the revived group.
} raft_revival_step_t;

// Bits. They are sent.
enum {
    RAFT_SURVIVOR_SERVES = 1,      // It leads, and has committed an entry of its term.
    RAFT_SURVIVOR_REPAIRING = 2,   // Its log may have lost entries, so it does not vote.
    RAFT_SURVIVOR_ASTRAY = 4,      // Its state is wrong.
    RAFT_SURVIVOR_RETIRED = 8,     // It knows that it is no member any more.
    RAFT_SURVIVOR_SUPERSEDED = 16, // An earlier revival has left it out.
    RAFT_SURVIVOR_BUSY = 32,       // Its disk is full or slow, or it installs a snapshot.
    RAFT_SURVIVOR_FAILED = 64,
};

// What a replica says about itself.
typedef struct {
    raft_node_id_t node;
    uint32_t flags;
    uint64_t directory_id;
    raft_term_t term;
    raft_index_t commit;
    raft_term_t commit_term;
    raft_index_t last; // 0 if it has nothing; the configuration may then be all zero.
    raft_term_t last_term;
    uint64_t last_wall_ms; // When its last entry was written, or an earlier time; 0 if not known.
    uint64_t index_offset; // Clients see indexes that are this much higher.
    raft_node_id_t leader; // 0 if it knows none.
    uint32_t runs_count;
    raft_term_run_t runs[RAFT_TERM_RUNS_MAX]; // The terms from `commit` to `last`, or the latest.
    raft_config_t config;
} raft_survivor_t;

typedef enum {
    RAFT_REVIVAL_POSSIBLE,
    RAFT_REVIVAL_HAS_LEADER, // `witness` knows a leader.
    RAFT_REVIVAL_HAS_QUORUM, // `witness` can win an election among the survivors.
    RAFT_REVIVAL_NO_SOURCE,  // No replica has data that can be used.
    RAFT_REVIVAL_BUSY,       // `witness` is the best replica, but cannot write now.
    RAFT_REVIVAL_USED_UP,    // There have been RAFT_REVIVALS_MAX revivals.
} raft_revival_verdict_t;

typedef struct {
    raft_revival_verdict_t verdict;
    const raft_survivor_t *witness; // If the revival is possible, its source.
    uint64_t revival;               // The rest is set only if it is possible.
    raft_node_list_t invited;       // The survivors that follow the source.
    raft_node_list_t left_out;      // The other survivors, and the members that are lost.
    bool drops_commits;             // A replica or a revival is known to have more than the source.
} raft_revival_plan_t;

// `revival` is the latest one that the caller knows of otherwise. The plan points into `survivors`,
// whose nodes are distinct.
raft_revival_plan_t raft_revival_plan (const raft_survivor_t *survivors, size_t count,
                                       uint64_t revival);

#endif // RAFT_REVIVAL_H
