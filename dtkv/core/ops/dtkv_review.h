// dtkv_review - brings all that outlives a request into line with the access rules (docs/design/access.md).
//
//     change feeds          stop, or start again
//     held timers           become due if their principal has its permission again
//     jobs, waiting takes   go back to their queue, and end
//     locks, owned keys     become due, so that the next CLOCK entries remove them
//
// A review that finds everything in line changes nothing. Its work grows with the numbers of feeds,
// owned keys, held jobs and waiting takes, and with that of timers only while some are held.

#ifndef DTKV_REVIEW_H
#define DTKV_REVIEW_H

#include "dtkv/core/ops/dtkv_act.h"
#include "dtkv/core/tree/dtkv_tree.h"
#include "raft/session/dtkv_session.h"

// A lock or an owned key that expires so soon keeps its deadline, because its client counts on that.
enum { DTKV_REVIEW_GRACE_MS = 60000 };

typedef struct {
    bool may_have_lost;   // False: permissions were only added, so only feeds and timers matter.
    uint64_t first_index; // The change of the rules began with this entry. A copy may take several.
    dtkv_act_fn *on_act;  // Is told of each feed that stops. May be NULL.
    void *act_argument;
    uint32_t group_id;
} dtkv_review_cause_t;

// A review that is running.
typedef struct dtkv_review {
    dtkv_tree_t *tree;
    const dtkv_sessions_t *sessions;
    const dtkv_change_t *change;
    uint64_t now_ms;
    dtkv_review_cause_t cause;
    dt_buffer_t path; // Scratch.
    dt_buffer_t due;  // The nodes that are to expire now.
} dtkv_review_t;

// Valid until the next call.
dtkv_path_t dtkv_review_path (dtkv_review_t *self, const dtkv_node_t *node);

// Only its move changes such a node. The end of the freeze, or its arrival, brings another review.
bool dtkv_review_is_moving (dtkv_review_t *self, const dtkv_node_t *node);

// tree->rules is set and up to date. The caller then runs the hook `end_review`.
void dtkv_review (dtkv_tree_t *tree, const dtkv_sessions_t *sessions, const dtkv_change_t *change,
                  uint64_t now_ms, dtkv_review_cause_t cause);

// Whether the tree has anything that a review might change. Replicas may answer differently.
bool dtkv_review_is_useful (const dtkv_tree_t *tree);

#endif // DTKV_REVIEW_H
