// sim_moves_internal - what the files of sim_moves share.
//
//     sim_moves.c           a run and its phases
//     sim_moves_call.c      how a client gets one request answered: routes, sessions and retries
//     sim_moves_client.c    what clients do with registers and counters
//     sim_moves_claim.c     what clients do with locks, owned keys and keys with a TTL
//     sim_moves_watch.c     clients that watch a subtree
//     sim_moves_merged.h    clients that watch several groups
//     sim_moves_versions.c  the kept versions of the counters
//     sim_moves_feeds.c     the change feeds of the counters
//     sim_moves_operator.c  the operator, who starts and cancels moves
//     sim_moves_plans.c     the same by means of plans
//     sim_moves_look.c      the real state of the groups, and what must hold for it

#ifndef SIM_MOVES_INTERNAL_H
#define SIM_MOVES_INTERNAL_H

#include "tests/sim/sim_director.h"
#include "tests/sim/sim_ledger.h"
#include "tests/sim/sim_moves.h"
#include "transport/protocol/protocol_operation.h"

enum {
    SIM_MOVES_TREES = 3,
    SIM_MOVES_GROUPS_MAX = 4,
    SIM_MOVES_CLIENTS_MAX = 6,
    SIM_MOVES_WATCHERS = 2 * SIM_MOVES_TREES,
    SIM_MOVES_REGISTERS = 20,      // In each subtree.
    SIM_MOVES_REGISTERS_SMALL = 6, // The first ones; the others have large values.
    SIM_MOVES_SESSIONS_MAX = 4096, // In a run.
    SIM_MOVES_TOKENS_MAX = 1024,   // Moves that the operator asks for in a run.
    SIM_MOVES_COPY_MAX = 128,      // Keys and directories that a watcher knows.
    SIM_MOVES_PATH_BYTES = 48,
    SIM_MOVES_VERSIONS_SEEN = 32, // More than a counter keeps.
    SIM_MOVES_FIRST_GROUP = 1,    // It holds the root, and is the starting group of all clients.
};

// The low byte of a request's id says who has sent it.
enum {
    SIM_MOVES_OPERATOR = SIM_MOVES_CLIENTS_MAX,
    SIM_MOVES_FIRST_WATCHER,
    SIM_MOVES_NOBODY = 255, // Nobody waits for the reply.
};

typedef struct sim_moves sim_moves_t;
typedef struct sim_moves_client sim_moves_client_t;
typedef struct sim_moves_merged sim_moves_merged_t;
typedef struct sim_moves_tree sim_moves_tree_t;

// A subtree that moves. "Acknowledged" means that a client has received the reply.
struct sim_moves_tree {
    const char *path;
    const sim_moves_tree_t *parent; // The subtree in which this one is nested; NULL if none.
    uint32_t home;                  // The group that serves it; 0 in the middle of a switch.
    uint32_t homes;                 // The bit 1 << id for each group that has ever served it.
    uint64_t index;                 // The highest one that was acknowledged.
    uint64_t token;                 // The highest fencing token that was acknowledged.
    uint64_t count;                 // The highest value of the counter that was acknowledged.
    uint64_t increments;            // That clients have begun.
    uint64_t increments_done;       // That were acknowledged.
    lin_history_t history;          // Of the registers.
    dt_buffer_t changes; // The index (uint64_t) of each acknowledged change of register or counter.
    uint64_t versions_kept;                             // Of the counter; 0 if it keeps none.
    uint64_t versions_seen[SIM_MOVES_VERSIONS_SEEN][2]; // A count, and the digest of its change.
    uint64_t fed; // The messages that have been read from the counter's feed.
};

typedef struct {
    uint32_t group;
    uint64_t id;
    uint64_t index; // At which it was opened.
    uint64_t seq;   // Of the latest write.
    bool has_ended; // In the group's real state. Its client may not know that.
} sim_moves_session_t;

typedef enum {
    SIM_MOVES_CLAIM_TTL,
    SIM_MOVES_CLAIM_OWNED,
    SIM_MOVES_CLAIM_LOCK,
    SIM_MOVES_CLAIM_KINDS
} sim_moves_claim_kind_t;

// A key on whose existence a client may rely: until a time, or for as long as its owner lives.
typedef struct {
    char path[SIM_MOVES_PATH_BYTES]; // Empty if there is no claim. For a lock, the contender.
    uint64_t index;                  // From which on the key exists.
    uint64_t token;                  // Of a lock that is held; 0 for a waiter.
    int64_t until_ns;                // Of a key with a TTL.
    uint32_t group;                  // In which the key was last seen.
    uint32_t owner_group;            // In which the client last wrote to the key.
    bool is_granted;                 // The contender really holds the lock. A waiter may not know.
    bool is_released;                // The client has begun to remove the key.
    // By group, the sessions that may own the key. There are several only while a write is open.
    const sim_moves_session_t *owners[SIM_MOVES_GROUPS_MAX + 1];
} sim_moves_claim_t;

// Takes the final reply to a call. NULL means that the session has ended and the outcome is unknown.
typedef void (sim_moves_done_fn) (sim_moves_t *self, sim_moves_client_t *client,
                                  const protocol_reply_t *reply);

typedef struct {
    uint32_t operation;       // 0 while the client has no call open.
    sim_moves_tree_t *tree;   // The call follows this subtree. If NULL, it goes to `group`.
    uint32_t group;           // That the latest attempt went to.
    uint32_t node;            // The node to ask; 0 means any node of the group.
    sim_moves_done_fn *done;  // May be NULL.
    sim_moves_claim_t *claim; // That the call is about; may be NULL.
    uint32_t key;             // The register that the call is about.
    uint64_t value;           // That it writes to the register.
    uint64_t floor;           // The subtree's count or token when the call began.
    uint64_t index;           // The subtree's index when the call began.
    int64_t began_ns;
    bool is_patient; // It meets no faults, but maybe thin links: it backs off as the libraries do.
    uint64_t seq;    // Of the write in the session of `group`; 0 before the first attempt there.
    uint64_t id;     // Of the latest attempt. Replies to earlier ones count as lost.
} sim_moves_call_t;

// A client has one call open at a time.
struct sim_moves_client {
    uint32_t number;                                         // Its place in sim_moves_t.clients.
    uint64_t id;                                             // Its client id.
    uint32_t routes[SIM_MOVES_TREES];                        // Where it expects each subtree.
    uint32_t nodes[SIM_MOVES_GROUPS_MAX + 1];                // Whom it asks; 0 if it has no idea.
    sim_moves_session_t *sessions[SIM_MOVES_GROUPS_MAX + 1]; // By group; NULL if it has none.
    sim_moves_claim_t claims[SIM_MOVES_TREES][SIM_MOVES_CLAIM_KINDS];
    sim_moves_call_t call;
    dt_buffer_t body;     // Of the call.
    int64_t next_ns;      // Of its next attempt or call.
    int64_t keepalive_ns; // When it renews its sessions next.
};

// What a watcher knows of a key or directory.
typedef struct {
    char path[SIM_MOVES_PATH_BYTES];
    uint64_t modify_index;
} sim_moves_known_t;

typedef struct {
    sim_moves_tree_t *tree;
    uint32_t group, node;  // That it asks.
    uint64_t open_id;      // Of its watch_open; 0 while it has no stream.
    uint64_t add_id;       // Of its watch_add.
    uint64_t stream_id;    // 0 until the stream is open.
    uint64_t seq;          // Of the latest push.
    int64_t next_ns;       // When it opens a stream, or gives up a silent one.
    bool is_whole;         // `copy` is the state at `after`. Otherwise it needs the initial state.
    bool is_in_entry;      // It has received only a part of an entry's changes.
    bool is_sent_on;       // A push has told it to continue elsewhere, and it has not arrived yet.
    uint32_t resume_group; // The only group that it may send the option `resumes` to.
    uint64_t after;        // It has received all changes up to this index.
    uint64_t from;         // The index of its initial state.
    dt_buffer_t seen;      // The index (uint64_t) of each event since then, in ascending order.
    sim_moves_known_t copy[SIM_MOVES_COPY_MAX];
    uint32_t copy_count;
} sim_moves_watcher_t;

// What is really true of a group: the newest state that any replica has reached.
typedef struct {
    uint32_t hosts; // The bit 1 << id for each of its nodes.
    uint64_t applied;
    uint64_t token;                  // Of its latest move out.
    const sim_moves_tree_t *leaving; // The subtree of that move while it runs; otherwise NULL.
    uint32_t phase;                  // Of that move.
    uint64_t switched_token;         // Of its latest move out that has switched.
    bool is_target;                  // A subtree is arriving.
    const dtkv_store_t *stores[SIM_CLUSTER_NODES_MAX + 1]; // A snapshot replaces the store.
    uint64_t seen[SIM_CLUSTER_NODES_MAX + 1]; // What each node had applied at the last look.
    sim_ledger_t ledger;
    sim_moves_t *moves;
} sim_moves_group_t;

// A move that the operator has asked for. Its token is its place in the list, counted from 1.
typedef struct {
    const sim_moves_tree_t *tree;
    uint32_t source, target, holder;
    bool is_cancelled; // The operator was told so.
    bool has_switched; // In the real state of the source.
} sim_moves_move_t;

struct sim_moves {
    sim_cluster_t *cluster; // Owned.
    sim_cluster_director_t director;
    sim_moves_totals_t *totals;
    dt_random_t random;

    sim_moves_tree_t trees[SIM_MOVES_TREES];
    sim_moves_group_t groups[SIM_MOVES_GROUPS_MAX + 1];    // By id; 0 is the cluster.
    sim_moves_client_t clients[SIM_MOVES_CLIENTS_MAX + 1]; // The last one is the operator.
    uint32_t clients_count;                                // Without the operator.
    sim_cross_t *cross;                                    // Owned.
    sim_moves_watcher_t watchers[SIM_MOVES_WATCHERS];
    sim_moves_merged_t *merged; // Owned; NULL outside the preset `watches`.
    sim_moves_session_t sessions[SIM_MOVES_SESSIONS_MAX]; // All that were ever opened.
    uint32_t sessions_count;
    sim_moves_move_t moves[SIM_MOVES_TOKENS_MAX + 1]; // By token.
    uint32_t moves_count;
    uint32_t plans_count;                        // That the operator has submitted.
    uint32_t switches;                           // Moves that have really switched,
    uint64_t switched[4 * SIM_MOVES_TOKENS_MAX]; // and their tokens.

    bool is_busy;   // Clients and the operator begin calls by themselves.
    bool is_ending; // Clients let their sessions expire.
    bool
        spares_groups; // The outer subtree stays in two groups, so the nested one can use the rest.
    bool uses_plans;   // The operator submits its moves as plans.
    bool has_feeds;    // Each counter has a change feed.
    bool moves_overlap;          // The operator starts a move while others run.
    uint32_t session_ms;         // The TTL of sessions.
    uint32_t large_bytes;        // The size of the largest values.
    int64_t client_pause_ns;     // The longest time between two calls of a client.
    int64_t operator_pause_ns;   // The same for the operator.
    uint32_t aims_one_in;        // A fault follows one in so many steps of a move; 0: never.
    sim_cluster_node_t *laggard; // It is kept down until the next move; may be NULL.
    sim_moves_move_t
        postponed;   // The move that waits for that node to fall behind, if `tree` is set.
    uint32_t victim; // The node that the next fault hits; 0 if it is not decided.

    uint64_t serial;   // The source of request ids, client ids and values.
    uint64_t looks;    // At replicas that had applied something.
    dt_buffer_t reply; // Of the latest read from a store.
};

// sim_moves.c
bool sim_moves_chance (sim_moves_t *self, uint64_t one_in);
// A time by chance, after now and at most so far away.
int64_t sim_moves_within (sim_moves_t *self, int64_t ns);
// One of the nodes of a group, by chance.
uint32_t sim_moves_any_host (sim_moves_t *self, uint32_t group);
// The node that leads a group, or any of its nodes if none does.
uint32_t sim_moves_leader (sim_moves_t *self, uint32_t group);
// Write the path of `name` in a subtree, and return `path`.
const char *sim_moves_path (const sim_moves_tree_t *tree, const char *name,
                            char path[SIM_MOVES_PATH_BYTES]);

// sim_moves_call.c
// Send one request, unless the node is down. Returns the id that it was given.
uint64_t sim_moves_send (sim_moves_t *self, uint32_t sender, uint32_t node,
                         protocol_request_t request);
// Open a call. The caller then appends the `words` elements of its body to the returned buffer.
dt_buffer_t *sim_moves_call (sim_moves_t *self, sim_moves_client_t *client, sim_moves_call_t call,
                             uint32_t words);
void sim_moves_call_attempt (sim_moves_t *self, sim_moves_client_t *client);
void sim_moves_call_take (sim_moves_t *self, sim_moves_client_t *client,
                          const protocol_reply_t *reply);
// Renew the client's sessions, and sometimes close one that owns nothing.
void sim_moves_keep_alive (sim_moves_t *self, sim_moves_client_t *client);
// The client's process starts again: it gets a new id, and forgets routes, sessions and claims.
void sim_moves_restart_client (sim_moves_t *self, sim_moves_client_t *client);

// sim_moves_client.c
// Open a call, by chance.
void sim_moves_client_work (sim_moves_t *self, sim_moves_client_t *client);
void sim_moves_put (sim_moves_t *self, sim_moves_client_t *client, sim_moves_tree_t *tree,
                    uint32_t key);
void sim_moves_get (sim_moves_t *self, sim_moves_client_t *client, sim_moves_tree_t *tree,
                    uint32_t key);
void sim_moves_increment (sim_moves_t *self, sim_moves_client_t *client, sim_moves_tree_t *tree);
// Fail the run because the open call has got this reply.
void sim_moves_unexpected (sim_moves_t *self, const sim_moves_client_t *client,
                           const protocol_reply_t *reply);

// sim_moves_claim.c
// Open a call that makes, renews or releases a claim.
void sim_moves_claim_work (sim_moves_t *self, sim_moves_client_t *client, sim_moves_tree_t *tree);
// Check all claims against the newest state of the subtree's home.
void sim_moves_claims_look (sim_moves_t *self, const sim_moves_tree_t *tree,
                            const dtkv_store_t *store);
// Whether the session may own one of the client's keys. With NULL: whether any session may.
bool sim_moves_claims_need (const sim_moves_client_t *client, const sim_moves_session_t *session);

// sim_moves_watch.c
void sim_moves_watcher_act (sim_moves_t *self, sim_moves_watcher_t *watcher);
void sim_moves_watcher_take (sim_moves_t *self, sim_moves_watcher_t *watcher,
                             const protocol_reply_t *reply);
// Whether the watcher's copy is the state of its subtree in this store.
bool sim_moves_watcher_agrees (const sim_moves_watcher_t *watcher, const dtkv_store_t *store);
// Check that the watcher has skipped no acknowledged change since its initial state.
void sim_moves_watcher_judge (sim_moves_t *self, const sim_moves_watcher_t *watcher);

// sim_moves_versions.c
// Open the call that makes a subtree's counter keep versions, or the whole subtree.
void sim_moves_keep_versions (sim_moves_t *self, sim_moves_client_t *client, sim_moves_tree_t *tree,
                              bool is_whole);
// Check the versions of a subtree that keeps some against the newest state of any group.
void sim_moves_versions_look (sim_moves_t *self, sim_moves_tree_t *tree, uint32_t group,
                              const dtkv_store_t *store);
// Whether a store has rows that belong to no subtree that it serves.
bool sim_moves_has_stray_versions (const dtkv_store_t *store);

// sim_moves_feeds.c
// Open the calls that create the topic for a subtree's counter, and then make it a feed.
void sim_moves_add_topic (sim_moves_t *self, sim_moves_client_t *client,
                          const sim_moves_tree_t *tree);
void sim_moves_add_feed (sim_moves_t *self, sim_moves_client_t *client,
                         const sim_moves_tree_t *tree);
// Open a call that reads and checks the next messages of that feed.
void sim_moves_read_feed (sim_moves_t *self, sim_moves_client_t *client,
                          const sim_moves_tree_t *tree);

// sim_moves_operator.c
// Open a call, or none, by chance.
void sim_moves_operate (sim_moves_t *self);
// Open the call that starts a move. The subtree must have a home.
void sim_moves_start (sim_moves_t *self, const sim_moves_tree_t *tree, uint32_t target);
// A move has reached a delicate moment in this group. By chance, a fault or a snapshot follows.
void sim_moves_tempt (sim_moves_t *self, uint32_t group);

// sim_moves_plans.c
void sim_moves_submit (sim_moves_t *self, const sim_moves_move_t *move);
// By chance, cancel a plan, or drain or add a node. Returns false if the operator is free for a move.
bool sim_moves_tend_plans (sim_moves_t *self);
// Restart the nodes that no longer use a file, because a write to it has failed.
void sim_moves_restart_failed (sim_moves_t *self);
// Whether all plans have ended, and those that are done have moved their subtree.
bool sim_moves_plans_rest (const sim_moves_t *self, char why[SIM_WHY_BYTES]);

// sim_moves_look.c
// Read from a store, with a path as the body, or nothing if it is NULL. The reply is in self->reply.
int sim_moves_read (sim_moves_t *self, const dtkv_store_t *store, uint16_t operation,
                    const char *path);
void sim_moves_look (sim_moves_t *self, const sim_cluster_node_t *node);
// The store of a group's leader; NULL unless all replicas have applied the same entries.
const dtkv_store_t *sim_moves_common_store (sim_moves_t *self, uint32_t id);
// Whether all is as it must be some time after the last fault. If not, `why` says what is wrong.
bool sim_moves_is_at_rest (sim_moves_t *self, char why[SIM_WHY_BYTES]);
// Whether all temporary keys and locks have gone, as they must once the sessions have ended.
bool sim_moves_is_bare (sim_moves_t *self, char why[SIM_WHY_BYTES]);
// Assert the invariant of every replica's store.
void sim_moves_check_stores (sim_moves_t *self);

#endif // SIM_MOVES_INTERNAL_H
