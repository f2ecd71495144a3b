#include "dtkv/core/dtkv_long_read.h"

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "base/dt_planted.h"
#include "dtkv/core/dtkv_read_state.h"
#include "dtkv/core/dtkv_store_private.h"
#include "dtkv/core/ops/dtkv_transact.h"
#include "raft/machine/raft_pacer.h"
#include "transport/protocol/protocol_operation.h"

typedef struct {
    raft_suspended_t suspended; // First: what the host sees.
    dtkv_store_t *store;        // Borrowed. Only whether its history rests is changed.
    dtkv_transact_t transact;
    dtkv_context_t context;
    dt_buffer_t reply; // As far as it has been written.
    dtkv_read_set_t read_set;
    dtkv_read_state_t state; // When it was suspended.
    uint64_t rules;          // What dtkv_store_access was built from when the read was permitted.
} s_read_t;

static bool s_is_outdated (const s_read_t *self)
{
    return dtkv_store_access (self->store)->built_from != self->rules ||
           (!dt_planted (DT_PLANTED_READ_RESUMED_BLINDLY) &&
            dtkv_read_state_is_outdated (&self->state, self->store, &self->read_set));
}

static int s_suspend (s_read_t *self)
{
    self->state = dtkv_read_state_take (self->store, self->transact.reads_topics);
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
    };
    *reply = (dt_buffer_t){0};
    self->context.body = &self->reply;
    dtkv_read_set_init (&self->read_set, PROTOCOL_TRANSACTION, request, &store->limits,
                        store->tree.seed);
    pacer->suspended = &self->suspended;
    return s_suspend (self);
}
