// dtkv_ops - the operations on the tree, one file per topic.
//
// What the protocol's table calls `put` is carried out by dtkv_put (see dtkv_definition.h). Each
// returns a dtkv_result_t and appends exactly one msgpack object to the reply, whatever the code: nil
// where there is nothing to say.

#ifndef DTKV_OPS_H
#define DTKV_OPS_H

#include "base/dt_buffer.h"
#include "dtkv/core/ops/dtkv_lock.h"
#include "dtkv/core/ops/dtkv_part.h"
#include "dtkv/core/ops/dtkv_permit.h"
#include "dtkv/core/ops/dtkv_request.h"
#include "dtkv/core/tree/dtkv_history.h"
#include "dtkv/core/tree/dtkv_pack.h"
#include "dtkv/core/tree/dtkv_since.h"
#include "raft/session/dtkv_result.h"
#include "dtkv/core/tree/dtkv_tree.h"
#include "transport/protocol/protocol_operation.h"

// What a write works on.
typedef struct {
    dtkv_tree_t *tree;
    const dtkv_limits_t *limits;
    dtkv_change_t change;
    dt_buffer_t *body;      // reply
    dt_buffer_t *why;       // becomes a text, with its zero, if a code does not say it all
    size_t body_bytes_max;  // a previous node that would bring the reply above it is refused;
                            // SIZE_MAX: none would
    uint64_t parents_left;  // missing directories the request may still create
    uint64_t removals_left; // nodes the request may still remove recursively
    uint64_t ranged_left;   // values of ranges it may still remove
    uint64_t work_ms_max;   // Of a transaction or patch (dtkv_work_limit); 0: no limit.
    // If it is not NULL, a refusal by a quota that spans groups sets it. The write must then change
    // nothing and end with DTKV_OVER_QUOTA, because it is repeated with new figures (docs/design/access.md).
    bool *needs_figures;
    bool removes_any_number; // Those two limits do not apply to removals (docs/design/store.md).
    bool has_wall_timers;    // A timer that is given a time keeps it, instead of a delay (docs/design/raft.md).
    bool has_level_11;    // As in dtkv_agreed_t.
    bool has_taps;           // The source of a feed that is set now will get taps (dtkv_feed_span.h).
    struct dtkv_types *types; // Keeps the types of keys; NULL if the level is too low.
    uint64_t session;       // on behalf of which it is done; 0: none
    uint64_t now_ms;        // cluster time
    const dtkv_sessions_t *sessions; // which of them live
    const dtkv_principal_t *who;     // for whom it is done; NULL: he is not judged
    const dtkv_access_t *access;     // The rules by which `who` is judged.
    dtkv_lifetime_t lifetime;        // of the node that a put or mkdir creates, and of a value that
                                     // is attached in place of what was there
    bool is_reply_full; // The current operation has hit body_bytes_max.
    uint32_t unnamed_timers; // How many names the request has made up for timers.
    dtkv_part_t *part;       // NULL unless it is a part of a transaction across groups.
    const dt_buffer_t *tested; // During an operation of a transaction (dtkv_tested.h); or NULL.
} dtkv_context_t;

// What a read works on.
typedef struct {
    const dtkv_tree_t *tree;
    const dtkv_limits_t *limits;
    const dtkv_sessions_t *sessions;
    const dtkv_history_t *history;
    struct dtkv_pasts *pasts; // what was found in it; NULL: the past is not to be had
    uint64_t applied_index;
    uint64_t now_ms;             // cluster time
    uint64_t wall_ms;            // This node's wall clock; 0 if it is not known.
    const struct dtkv_history_dates *dates; // Of the history's entries,
    const struct dtkv_history_dates *decisions; // and of the transactions that the group has decided.
    const struct dtkv_setbacks *setbacks;   // Of the wall clock in the log.
    const struct dtkv_switches *switches;   // The moves in the history.
    bool shows_left;             // META says how long temporary nodes still live
    const dtkv_permit_t *permit; // by which who asks is judged; NULL: he is not
    dt_buffer_t *why;            // as in dtkv_context_t
    const dtkv_access_t *own_access; // The rules in this tree, whose numbers the sessions have.
    uint64_t rules_index;            // No later entry has changed those.
    uint64_t past_age_ms; // Values that were replaced longer ago are not read from the history. 0: no limit.
} dtkv_view_t;

// What the reader may not see of the past at a request's path.
static inline dtkv_since_t dtkv_view_since (const dtkv_view_t *view, const dtkv_request_t *request)
{
    const dtkv_permit_t *permit = view->permit;
    const msgpack_slice_t path = {request->path.data, request->path.bytes};
    return (dtkv_since_t){
        permit ? dtkv_access_since (permit->access, permit->who, path) : 0,
        permit ? dtkv_since_rules_index (view->own_access, permit->access, view->rules_index) : 0,
        view->history,
        view->dates,
        view->setbacks,
        view->tree->pacer,
        0,
    };
}

// The same, and what is too old for anybody. Kept versions and the pages of a listing have no such limit.
static inline dtkv_since_t dtkv_view_past_since (const dtkv_view_t *view,
                                                 const dtkv_request_t *request)
{
    dtkv_since_t since = dtkv_view_since (view, request);
    if (view->past_age_ms != 0 && view->wall_ms > since.since_ms + view->past_age_ms) {
        since.since_ms = view->wall_ms - view->past_age_ms;
        since.rules_index = UINT64_MAX;
        since.age_ms = view->past_age_ms;
    }
    return since;
}

// The time until a temporary node's own deadline. Without a wall clock, a timer for a time of day has
// the time that was left when it was set.
static inline uint64_t dtkv_view_left_ms (const dtkv_view_t *view, const dtkv_node_t *node)
{
    const dtkv_lifetime_t lifetime = dtkv_node_lifetime (node);
    const bool is_wall = dtkv_node_expiry (node) == DTKV_EXPIRY_WALL_TIMERS;
    if (is_wall && view->wall_ms == 0) {
        return lifetime.ttl_ms;
    }
    const uint64_t now_ms = is_wall ? DTKV_DEADLINE_WALL + view->wall_ms : view->now_ms;
    return lifetime.deadline_ms > now_ms ? lifetime.deadline_ms - now_ms : 0;
}

typedef int (dtkv_write_fn) (dtkv_context_t *self, const dtkv_request_t *request);
typedef int (dtkv_read_fn) (const dtkv_view_t *view, const dtkv_request_t *request,
                            dt_buffer_t *reply);

// dtkv_get, dtkv_put ...: one for each row of the table, a read or a write.
#define DTKV_DECLARE_READ(name)                     dtkv_read_fn dtkv_##name;
#define DTKV_DECLARE_WRITE(name)                    dtkv_write_fn dtkv_##name;
#define DTKV_DECLARE(NAME, number, name, kind, ...) DTKV_DECLARE_##kind (name)
PROTOCOL_TREE_TABLE (DTKV_DECLARE)
#undef DTKV_DECLARE
#undef DTKV_DECLARE_READ
#undef DTKV_DECLARE_WRITE

// One decoded operation by its number (dtkv_operation.c).
int dtkv_run_write (dtkv_context_t *self, uint16_t operation, const dtkv_request_t *request);
int dtkv_run_read (const dtkv_view_t *view, uint16_t operation, const dtkv_request_t *request,
                   dt_buffer_t *reply);

// What several operations do with one node.
int dtkv_put_value (dtkv_context_t *self, const dtkv_path_t *path, msgpack_slice_t value,
                    uint32_t flags);
int dtkv_make_directory (dtkv_context_t *self, const dtkv_path_t *path, uint32_t flags);
int dtkv_remove_node (dtkv_context_t *self, const dtkv_path_t *path, uint32_t flags);

// What is to come to be at a path, beside directories that are missing above it.
typedef struct {
    uint64_t nodes;          // with the one at the path
    uint64_t bytes;          // of their names and values, but for the name at the path
    uint64_t suffix_bytes;   // that this name gets yet
    const dtkv_path_t *from; // where all this stands now, to leave it; NULL: it is new
} dtkv_load_t;

// The directory in which a path that is not the root may be created; missing ones are made if flags
// say so. 0, or why not, and then nothing was made.
int dtkv_make_parent (dtkv_context_t *self, const dtkv_path_t *path, uint32_t flags,
                      const dtkv_load_t *load, dtkv_directory_t **parent);

// Writes on temporary nodes by put and mkdir: what their flags KEEP_TTL and CONVERT allow. 0, or
// why not.
int dtkv_may_put_temporary (const dtkv_context_t *self, const dtkv_node_t *node, uint32_t flags);
int dtkv_mkdir_permanent (dtkv_context_t *self, dtkv_node_t *node, const dtkv_path_t *path,
                          uint32_t flags);

// Locks, topics and their children have operations of their own. Returns the code with which other
// writes are refused, or 0 for any other node and for NULL.
static inline int dtkv_node_refusal (const dtkv_node_t *node)
{
    if (!node || !(node->flags & (DTKV_NODE_LOCK | DTKV_NODE_TOPIC))) {
        return 0;
    }
    return node->flags & DTKV_NODE_LOCK ? DTKV_IS_LOCK_NODE : DTKV_IS_TOPIC;
}

// May the request change this node? True unless another session owns it.
bool dtkv_may_change (const dtkv_context_t *self, const dtkv_node_t *node);

// The reply is to be made of replies, each of which may hold a node: bound it as a whole.
static inline void dtkv_bound_reply (dtkv_context_t *self)
{
    if (self->body_bytes_max == SIZE_MAX) {
        self->body_bytes_max = self->body->bytes + self->limits->reply_bytes_max;
    }
}

// A request ends with DTKV_BATCH_TOO_LARGE. If the size of its reply is the cause, say so in `why`.
void dtkv_explain_full_reply (const dtkv_context_t *self);

// Append the items of something that is all or nothing and came to nothing.
void dtkv_reply_aborted (dtkv_context_t *self, uint32_t count, uint32_t failed, int code);

// Append a node for a read, whose META says how long a temporary node still lives. Replies to writes
// must not: they are kept for sessions, and with them part of the state.
void dtkv_show_node (const dtkv_view_t *view, const dtkv_node_t *node, uint32_t flags,
                     dt_buffer_t *reply);

// Append the node as it was before a write if flags ask for it, else nil. False: the reply would
// become too large; nothing was appended.
bool dtkv_reply_previous (dtkv_context_t *self, const dtkv_node_t *node, uint32_t flags);

// Append nil and return the code.
int dtkv_reply_nil (dtkv_context_t *self, int code);

#endif // DTKV_OPS_H
