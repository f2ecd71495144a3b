// cluster_actor_internal - the state of the cluster actor, shared by the files of this folder.
//
// Its fibers are the main one (greets other nodes while no reconciler polls this one), the scanner,
// the saver, one for each message or request that is being answered, and those of the reconciler.
// The node cancels the main fiber and the handlers when it stops. The others see `is_stopping`.

#ifndef CLUSTER_ACTOR_INTERNAL_H
#define CLUSTER_ACTOR_INTERNAL_H

#include <pthread.h>
#include <stdatomic.h>

#include "dtkv/cluster/reconciler/cluster_actor.h"
#include "dtkv/cluster/reconciler/cluster_founding.h"
#include "dtkv/cluster/reconciler/cluster_report.h"
#include "raft/session/machine/rules_edition.h"

#define CLUSTER_MS(count) (INT64_C (1000000) * (count))

#define CLUSTER_POLL_NS   CLUSTER_MS (1000) // Between two polls of a node at rest.
#define CLUSTER_CALL_NS   CLUSTER_MS (700)  // For a routine call.
#define CLUSTER_GRACE_NS  CLUSTER_MS (2800) // It may take this much longer on a full link.
#define CLUSTER_LONELY_NS CLUSTER_MS (2200) // A node that is not polled this long greets others.
#define CLUSTER_SILENT_NS CLUSTER_MS (3500) // A node that is not heard this long counts as down.
#define CLUSTER_LOG_PART  "cluster"

typedef struct reconciler reconciler_t;

// A link that quota_sync has asked for.
typedef struct {
    uint32_t node;    // 0 if this place has never been used.
    int64_t until_ns; // The link is closed after this time.
} cluster_wanted_t;

// A node has only one of these, so the fields are grouped by topic and not by size.
// NOLINTNEXTLINE(clang-analyzer-optin.performance.Padding)
struct cluster_actor {
    // These are constant once the main fiber has started, except for `facts.disk_free_bytes`.
    const dt_env_t *env;
    raft_node_options_t options; // The node's. Its arrays are not used.
    vfs_t *vfs;
    uint32_t first_group;
    const uint32_t *groups; // As in the options.
    size_t groups_count;
    uint32_t rejoin_step;
    bool has_rejoined;
    dt_machine_t *(*unwrap) (dt_machine_t *machine);
    cluster_node_t facts; // What the settings say about this node, but for its addresses.
    raft_calls_t *calls;
    raft_node_t *node;

    atomic_bool is_loaded; // The file of the copy has been read.
    bool is_stopping;
    fiber_condition_t *changed; // Signalled for all that the fibers wait for, but the next three.
    fiber_condition_t *scan_wanted;
    fiber_condition_t *poll_wanted;
    fiber_condition_t *save_wanted;

    // Other threads write to the report during a scan. Read it only right after cluster_actor_scan.
    cluster_report_t report;
    uint64_t scans_wanted; // Scans are numbered from 1.
    uint64_t scans_begun;
    uint64_t scans_done;
    int64_t scanned_ns; // When the last scan began.

    pthread_mutex_t lock;      // Held to change the next three, and by other threads to read them.
    cluster_catalog_t copy;    // Its observed fields mean nothing.
    cluster_summary_t summary; // Its `reconciler` is the last one that this node has heard of.
    int64_t heard_ns;          // When that was.
    bool is_unsaved;           // The file lacks a change of the copy.
    int64_t adopted_ns;        // When the copy was last replaced as a whole.
    atomic_int_least64_t
        rules_current_until_ns;           // A poll has said that the copy's rules are current.
    atomic_int_least64_t relies_until_ns; // Until then, the guards go by the copy.
    uint64_t rounds_unconfirmed;          // Since a poll has last shown that the copy is current.

    // Without a reconciler, a fiber asks whether a group that is to be removed is still mounted.
    fiber_group_t *fibers;      // The actor's. The keeper starts that fiber in it.
    uint32_t doubted_group;     // 0 unless the fiber runs.
    uint32_t unmounted_group;   // The last one that it has found not to be mounted.
    int64_t unmounted_until_ns; // The answer is too old after this time.

    uint32_t poller;          // The reconciler that has polled this node last; 0 if none has.
    int64_t polled_ns;        // When that was.
    uint64_t token;           // See CLUSTER_PROVE. It is 0 until a reconciler has asked for it.
    bool is_unproven;         // The reconciler has not accepted the token.
    raft_call_node_t *listed; // Owned: what raft_calls_set_nodes was given last.
    size_t listed_count;
    atomic_bool holds_links; // Set by cluster_actor_hold_links.
    bool has_held_links;     // What that was when the links were last listed.
    cluster_wanted_t wanted[RAFT_CALLS_LINKS_MAX];
    uint32_t surveys;         // While there are any of all nodes, links to all nodes are kept.
    int64_t next_warning_ns;  // No copy without proof is logged before this time.
    size_t next_greeted;      // The place among the known nodes at which the next greetings begin.
    size_t next_fetched;      // The place in a round of greetings at which the next fetches begin.
    bool has_met_stranger;    // So the cluster has more than one node.
    int64_t hasty_since_ns;   // Since when a founding has been possible but hasty; 0 if it is not.
    int64_t orphan_since_ns;  // Since when a replica of an unborn generation has been here; or 0.
    bool must_outgrow_rival;  // The reconciler wants the next generation to be founded.
    bool is_founding;         // A fiber is making a generation.
    int64_t next_founding_ns; // The node makes none by itself before this time.
    int64_t next_removal_ns;  // It removes no outdated replica before this time.
    int64_t next_leave_ns;    // It stops no replica that was given up before this time.
    bool is_told_removed;     // A member with a newer copy has said that this node was removed.
    bool has_logged_removal;  // The log says so already.
    uint32_t dismissed;       // The removed node that this one has last told so; 0 if none.
    int64_t dismissed_ns;     // When that was. The link to that node is kept for a while.

    const char *rejoin_wait;    // As in the summary, in the last round.
    int64_t next_rejoin_log_ns; // It is not logged before this time.

    dt_buffer_t stored_book;      // What the file of `options.book`, which is owned, holds.
    uint64_t stored_book_version; // The book had this version then.
    int64_t next_book_save_ns;    // After a failure, the file is not tried before this time; or 0.

    reconciler_t *reconciler; // NULL unless this node leads the catalog group.
    uint32_t failed_terms;    // Reconcilers in a row that could not write to their group.
    int64_t next_term_ns;     // No reconciler is started before this time.
};

// cluster_actor.c
// Start a fiber of the actor. NULL if the node has run out of stacks.
fiber_t *cluster_actor_spawn (const char *name, fiber_fn *fn, void *argument);
// The first group as far as this node knows; 0 if it does not.
uint32_t cluster_actor_first_group (const cluster_actor_t *self);

// The first group if this node has removed its replica of it, and otherwise 0.
uint32_t cluster_actor_left_group (const cluster_actor_t *self);
// Send a message or a request. The result is the reply's code, or the error of raft_calls.h if there is
// no reply. `reply` may be NULL, and so may the body of a request.
int cluster_actor_send (cluster_actor_t *self, uint32_t node_id, cluster_message_t message,
                        const dt_buffer_t *body, int64_t deadline_ns, raft_call_reply_t *reply);
int cluster_actor_request (cluster_actor_t *self, raft_call_t call, const dt_buffer_t *body,
                           raft_call_reply_t *reply);
// Remove this node's replica of a group. After a failure, the keeper has logged the reason.
int cluster_actor_remove_replica (cluster_actor_t *self, uint32_t group_id);
// Wait until the file of the copy has been read. Errors as in fiber.h.
int cluster_actor_await_load (cluster_actor_t *self, int64_t deadline_ns);

// cluster_actor_relay.c
// Send the request in the body of `relay` to its group's leader. False: the group is not on this node, so
// the reconciler must do that, because only it has links to all nodes.
bool cluster_actor_relay (cluster_actor_t *self, msgpack_slice_t body, int64_t deadline_ns,
                          raft_call_reply_t *reply);

// cluster_actor_addresses.c
peer_book_t *cluster_actor_new_book (const cluster_actor_t *self,
                                     const cluster_actor_options_t *options);
// Open the book, and save it if it has changed. Both wait for the disk, so only the saver calls them.
void cluster_actor_load_book (cluster_actor_t *self);
void cluster_actor_save_book (cluster_actor_t *self);

// cluster_actor_copy.c
void cluster_actor_run_saver (void *self);
// Replace the copy by `catalog`, which is left empty.
void cluster_actor_adopt (cluster_actor_t *self, cluster_catalog_t *catalog);
// Adopt an encoded catalog if it supersedes the copy.
void cluster_actor_offer (cluster_actor_t *self, msgpack_slice_t encoded);
// Apply records to the copy.
void cluster_actor_update (cluster_actor_t *self, msgpack_slice_t news);
// Bring the lists of trusted nodes and of links up to date.
void cluster_actor_relink (cluster_actor_t *self);
// Keep a link to a node for the next few seconds.
void cluster_actor_want_link (cluster_actor_t *self, uint32_t node);

// See raft_calls_service_t. Links that were made for a backup outlast it while other nodes use them.
void cluster_actor_on_request (void *argument, uint32_t node);
// Note that a reconciler is alive.
void cluster_actor_hear_of (cluster_actor_t *self, uint32_t reconciler);
// The reconciler that has polled this node within `age_ns`; 0 if none has.
uint32_t cluster_actor_poller (const cluster_actor_t *self, int64_t age_ns);
// As in raft_node_cluster_view_t.
bool cluster_actor_find_host (void *self, uint32_t group_id, uint32_t turn, raft_node_info_t *host);

// cluster_actor_rules.c
// The version of the rules on the node's board. The result is false while the node is not sure.
bool cluster_actor_rules (const cluster_actor_t *self, rules_version_t *version);
rules_version_t cluster_actor_rules_version (const cluster_access_t *rules);
// Whether `offered` is later than `known`, no matter who has offered it.
bool cluster_actor_rules_follow (const rules_version_t *offered, const rules_version_t *known);
// Whether a catalog may belong to founders that lost their disks and made other rules.
bool cluster_actor_doubts_rules (const cluster_actor_t *self, const cluster_catalog_t *catalog);
// Give the board the copy's rules if they are news to it. `are_current`: a poll has just said so.
void cluster_actor_take_rules (cluster_actor_t *self, bool are_current);
// Append the board's rules if the catalog needs them from this node. Returns `confirms_rules` of
// cluster_polled_t. Call it right after cluster_actor_scan.
bool cluster_actor_report_rules (const cluster_actor_t *self, bool are_current, dt_buffer_t *rules);
// As in raft_node_cluster_view_t.
bool cluster_actor_has_current_rules (void *self);

// cluster_actor_scan.c
void cluster_actor_run_scanner (void *self);
// Wait until the report may be read. If `is_fresh`, it is from a scan that began after this call.
// Returns 0, or DT_ERR_CANCELLED if the node is stopping.
int cluster_actor_scan (cluster_actor_t *self, bool is_fresh);

// cluster_actor_greet.c
// Fill an empty catalog with the nodes that this node knows, itself included. Those that it knows
// only from its settings have the state 0. Errors as for cluster_actor_scan.
int cluster_actor_known (cluster_actor_t *self, cluster_catalog_t *known);
// Greet known nodes at the same time, and adopt the newest copy among them. If `is_complete`, greet
// all of them; otherwise greet a few, and introduce this node. The caller frees the sightings,
// unless `survey` is NULL.
int cluster_actor_survey (cluster_actor_t *self, const cluster_catalog_t *known, bool is_complete,
                          cluster_survey_t *survey);
// Ask a node for its copy, and adopt it if it supersedes this node's.
void cluster_actor_fetch (cluster_actor_t *self, const cluster_node_t *node);
void cluster_actor_on_greet (cluster_actor_t *self, const raft_call_asked_t *asked,
                             raft_call_reply_t *reply);
void cluster_actor_on_poll (cluster_actor_t *self, const raft_call_asked_t *asked,
                            raft_call_reply_t *reply);

// cluster_actor_found.c
// Found the first catalog if that is this node's turn.
void cluster_actor_found (cluster_actor_t *self, const cluster_catalog_t *known);
// Found the next generation so that it supersedes a rival.
void cluster_actor_outgrow_rival (cluster_actor_t *self);
// Remove this node's replicas of generations that are not in use.
void cluster_actor_remove_outdated (cluster_actor_t *self);
void cluster_actor_on_rebuild (cluster_actor_t *self, const raft_call_asked_t *asked,
                               raft_call_reply_t *reply);

// cluster_actor_leave.c
// Whether the copy says that this node was removed from the cluster.
bool cluster_actor_is_removed (const cluster_actor_t *self);
// Stop the replicas of abandoned groups, or all replicas once the node is told of its removal.
void cluster_actor_leave (cluster_actor_t *self);
// Tell a node that it was removed, if that is so.
void cluster_actor_dismiss (cluster_actor_t *self, uint32_t node_id);
void cluster_actor_on_dismiss (cluster_actor_t *self, const raft_call_asked_t *asked,
                               raft_call_reply_t *reply);

// cluster_actor_veto.c
// Call it in each round, and with `is_confirmed` when a poll shows that the copy is current.
void cluster_actor_rely_on_copy (cluster_actor_t *self, bool is_confirmed);
// As in raft_veto_t.
int cluster_actor_veto (void *argument, raft_veto_act_t act, uint32_t group_id, uint32_t node_id,
                        char why[RAFT_VETO_TEXT_BYTES]);

// cluster_actor_revive.c
void cluster_actor_on_revive (cluster_actor_t *self, const raft_call_asked_t *asked,
                              raft_call_reply_t *reply);
// Tell this node's replicas of the revivals that the copy says have left them out.
void cluster_actor_supersede (cluster_actor_t *self);

// cluster_actor_answer.c
raft_call_handler_fn cluster_actor_on_message;
raft_call_handler_fn cluster_actor_on_client;
// Append the reply to cluster_get. Only the view of a reconciler is sent with its observed fields.
void cluster_actor_write_catalog (const cluster_catalog_t *catalog, uint64_t flags,
                                  dt_buffer_t *out);
void cluster_actor_refuse (raft_call_reply_t *reply, int code, const char *format, ...)
    __attribute__ ((format (printf, 3, 4)));

#endif // CLUSTER_ACTOR_INTERNAL_H
