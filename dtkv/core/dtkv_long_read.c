#include "dtkv/core/dtkv_long_read.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "base/dt_planted.h"
#include "dtkv/core/dtkv_store_private.h"
#include "dtkv/core/ops/dtkv_read_set.h"
#include "dtkv/core/ops/dtkv_transact.h"
#include "dtkv/core/tree/dtkv_cost.h"

enum { HISTORY_AWAKE_MS = 2000 }; // The history does not rest for this long after a slice.

// What can change an answer without an event in the history.
typedef struct {
    uint64_t lifetime_changes;
    uint64_t access_changes;
    uint64_t switch_index;
    uint64_t mounts;
    dtkv_limits_t limits;
} s_unrecorded_t;

typedef struct {
    raft_suspended_t suspended; // First: what the host sees.
    dtkv_store_t *store;        // Borrowed. Only whether its history rests is changed.
    dtkv_transact_t transact;
    dtkv_context_t context;
    dt_buffer_t reply; // As far as it has been written.
    dtkv_read_set_t read_set;
    uint64_t index;         // All that has been read so far is true at this index.
    uint64_t rules;         // What dtkv_store_access was built from when the read was permitted.
    uint64_t topic_changes; // How many there had been at that index.
    s_unrecorded_t unrecorded;
} s_read_t;

static s_unrecorded_t s_unrecorded (const dtkv_store_t *store)
{
    const dtkv_tree_t *tree = &store->tree;
    return (s_unrecorded_t){tree->lifetime_changes, tree->access_changes,
                            tree->migration.switch_index, tree->mounts.count, store->limits};
}

static bool s_is_outdated (const s_read_t *self)
{
    const dtkv_store_t *store = self->store;
    if (dtkv_store_access (store)->built_from != self->rules) {
        return true;
    }
    if (store->applied_index == self->index || dt_planted (DT_PLANTED_READ_RESUMED_BLINDLY)) {
        return false;
    }
    const dtkv_history_t *history = store->tree.history;
    const s_unrecorded_t unrecorded = s_unrecorded (store);
    if (!history || dtkv_history_complete_after (history) > self->index ||
        (self->transact.reads_topics && self->topic_changes != store->topics.changes) ||
        memcmp (&unrecorded, &self->unrecorded, sizeof unrecorded) != 0) {
        return true;
    }
    for (uint64_t at = dtkv_history_find (history, self->index); at < history->next; at++) {
        if (dtkv_read_set_is_hit (&self->read_set, dtkv_history_at (history, at))) {
            return true;
        }
        raft_pacer_charge (store->tree.pacer, DTKV_COST_VISIT_NS);
    }
    return false;
}

static int s_suspend (s_read_t *self)
{
    dtkv_store_t *store = self->store;
    self->index = store->applied_index;
    self->topic_changes = store->topics.changes;
    dtkv_store_keep_history_awake (store, HISTORY_AWAKE_MS);
    return RAFT_READ_SUSPENDED;
}

static int s_run_slice (dtkv_transact_t *transact, dtkv_context_t *context)
{
    raft_pacer_t *pacer = context->tree->pacer;
    pacer->wants_stop = true;
    const int code = dtkv_transact_continue (transact, context);
    pacer->wants_stop = pacer->is_due = false;
    return code;
}

static int s_resume (raft_suspended_t *suspended, dt_buffer_t *reply)
{
    s_read_t *self = (s_read_t *) suspended;
    dt_assert (reply->bytes == 0);
    dtkv_store_forget_why (self->store);
    if (s_is_outdated (self)) {
        return RAFT_READ_OUTDATED;
    }
    const int code = s_run_slice (&self->transact, &self->context);
    if (code == RAFT_READ_SUSPENDED) {
        return s_suspend (self);
    }
    dt_buffer_deinit (reply);
    *reply = self->reply;
    self->reply = (dt_buffer_t){0};
    return code;
}

static void s_destroy (raft_suspended_t *suspended)
{
    s_read_t *self = (s_read_t *) suspended;
    dtkv_transact_deinit (&self->transact);
    dtkv_read_set_deinit (&self->read_set);
    dt_buffer_deinit (&self->reply);
    free (self);
}

int dtkv_long_read (const dtkv_store_t *store, const dtkv_request_t *request, uint64_t work_ms_max,
                    dt_buffer_t *reply)
{
    dtkv_context_t context = {
        .tree = (dtkv_tree_t *) &store->tree, // It is not written to.
        .limits = &store->limits,
        .body = reply,
        .why = store->why,
        .body_bytes_max = SIZE_MAX,
        .work_ms_max = work_ms_max,
    };
    raft_pacer_t *pacer = store->tree.pacer;
    if (!pacer || !pacer->may_suspend || reply->bytes > 0) {
        return dtkv_transaction (&context, request);
    }
    dtkv_transact_t transact;
    dtkv_transact_init (&transact, request, &store->limits);
    const int code = s_run_slice (&transact, &context);
    if (code != RAFT_READ_SUSPENDED) {
        dtkv_transact_deinit (&transact);
        return code;
    }
    s_read_t *self = dt_malloc (sizeof *self);
    *self = (s_read_t){
        .suspended = {s_resume, s_destroy},
        .store = (dtkv_store_t *) store,
        .transact = transact,
        .context = context,
        .reply = *reply,
        .rules = dtkv_store_access (store)->built_from,
        .unrecorded = s_unrecorded (store),
    };
    *reply = (dt_buffer_t){0};
    self->context.body = &self->reply;
    dtkv_read_set_init (&self->read_set, request, &store->limits, store->tree.seed);
    pacer->suspended = &self->suspended;
    return s_suspend (self);
}
