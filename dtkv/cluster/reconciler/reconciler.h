// reconciler - the cluster actor's work during one term as the leader of the catalog group.
//
// It reads the catalog from the group, polls every trusted node from a fiber of its own, folds the
// reports into the catalog, and gives the plans their port. Any write whose outcome is in doubt ends
// it. If the node still leads, the scanner then starts another one, which reads the catalog again.
//
// Private to this folder.

#ifndef RECONCILER_H
#define RECONCILER_H

#include "dtkv/cluster/reconciler/cluster_actor_internal.h"
#include "dtkv/cluster/reconciler/cluster_fold.h"
#include "dtkv/cluster/reconciler/reconciler_plans.h"

enum { RECONCILER_HISTORY_MAX = 32 }; // Versions that nodes can catch up on without a whole copy.

// A node that is polled, or that has introduced itself.
typedef struct {
    cluster_source_t source; // It must be the first member.
    reconciler_t *reconciler;
    fiber_t *poller;          // NULL if it is not polled.
    cluster_stamp_t stamp;    // Of its copy.
    bool has_stamp;           // Whether that is known.
    uint64_t token;           // What it has sent with CLUSTER_PROVE; 0 if nothing.
    uint64_t round;           // The latest round of fresh reports that it has answered.
    uint32_t failures;        // Polls in a row that have brought no report.
    int64_t heard_ns;         // When it last reported or introduced itself.
    int64_t joining_until_ns; // Until then, a node that refuses polls does not count as down.
} reconciler_node_t;

struct reconciler {
    cluster_actor_t *actor;
    uint32_t generation;
    uint64_t term;
    int64_t started_ns;
    size_t users;  // Fibers that use the object. The last one frees it.
    bool is_ready; // The view reflects a report of every node that answers.
    bool is_over;

    cluster_catalog_t view; // What is committed, with the observed fields.
    dt_buffer_t head;       // The value of the record "head". Each write is conditional on it.
    bool is_editing;        // A fiber has a draft.
    uint64_t views;         // How often the view has been replaced.
    // The records that led to each of the latest versions, at the version modulo the size.
    dt_buffer_t history[RECONCILER_HISTORY_MAX];
    uint64_t history_base; // The oldest version from which the history leads to the present.
    int64_t news_sent_ns;  // When the news in all polls so far will have left, at the rate allowed.

    cluster_source_t **sources; // Owned reconciler_node_t, ordered by node id.
    size_t sources_count;
    uint64_t book_version;  // Of the address book at the last fold.
    bool is_dirty;          // There is something to fold.
    uint64_t round_wanted;  // The latest round of fresh reports that was asked for.
    uint64_t round_folded;  // The latest one that the view reflects.
    uint64_t round_suspect; // The one that decides on groups that look removed; 0 if there is none.
    int64_t rival_since_ns; // Since when some node has followed a rival catalog; 0 if none does.
    int64_t rival_seen_ns;  // When that was last seen.

    cluster_access_t rules; // The newest edition that a node has reported, or else the catalog's.
    int64_t rules_current_until_ns; // The rules group's leader has confirmed the catalog's edition.

    reconciler_port_t port;
    reconciler_plans_t *plans;
    fiber_t *plans_fiber; // NULL unless it runs.
};

// reconciler.c
// Set actor->reconciler, and start its fibers.
void reconciler_start (cluster_actor_t *actor, uint32_t generation, uint64_t term);
// Clear actor->reconciler, and let the fibers end. It does not suspend, and may be repeated.
void reconciler_end (reconciler_t *self);
// Start a fiber that counts as a user. The fiber must call reconciler_leave last.
fiber_t *reconciler_spawn (reconciler_t *self, const char *name, fiber_fn *fn, void *argument);
void reconciler_leave (reconciler_t *self);
// Wait for the actor's next signal. DT_ERR_NOT_LEADER once the term is over, or as in fiber.h.
int reconciler_wait (reconciler_t *self, int64_t deadline_ns);
// As in reconciler_port_t.
int reconciler_refresh (reconciler_t *self, int64_t deadline_ns);
int reconciler_edit (reconciler_t *self, reconciler_edit_fn *fn, void *context);

// reconciler_store.c
// Read the catalog from the group into the view, which stays empty if the group is new.
int reconciler_load (reconciler_t *self);
// Write what differs in `draft`, and make it the view. `draft` is left empty. With `is_forced`, a new
// version is written even if nothing differs. The caller has set `is_editing`. A failure ends the term.
int reconciler_commit (reconciler_t *self, cluster_catalog_t *draft, bool is_forced);
// Check with a quorum that this node still leads. Nothing is written.
int reconciler_confirm (reconciler_t *self, int64_t deadline_ns);

// reconciler_polls.c
// Start pollers for the nodes that need one, and notice which nodes have fallen silent.
void reconciler_review_nodes (reconciler_t *self);
// The latest round that all nodes have answered, except those that are down.
uint64_t reconciler_round_polled (const reconciler_t *self);
// Whether the reconciler needs a link to a node.
bool reconciler_calls (const reconciler_t *self, uint32_t node_id);
void reconciler_meet (reconciler_t *self, const cluster_introduce_t *introduce);
reconciler_node_t *reconciler_node (const reconciler_t *self, uint32_t node_id);

// reconciler_rules.c
// Take what a trusted node says about the access rules, after its report has been taken.
void reconciler_take_rules (reconciler_node_t *node, const cluster_polled_t *polled);

// reconciler_answer.c
void reconciler_answer (reconciler_t *self, const cluster_forward_t *request,
                        const raft_call_asked_t *asked, raft_call_reply_t *reply);

#endif // RECONCILER_H
