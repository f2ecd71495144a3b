#include "dtkv/core/modules/cross/dtkv_crossing.h"

#include <stdlib.h>

#include "base/dt_assert.h"
#include "dtkv/core/modules/versions/dtkv_stamps.h"
#include "dtkv/core/ops/dtkv_audit.h"
#include "dtkv/core/ops/dtkv_definition.h"
#include "dtkv/core/ops/dtkv_transact.h"

void dtkv_crossing_drop_spares (dtkv_store_t *store)
{
    while (store->tree.cross->spares_count > 0) {
        free (dtkv_crossing_take_spare (store).data);
    }
}

int dtkv_crossing_postpone (dtkv_crossing_t *self, dtkv_verdict_kind_t kind, dt_buffer_t *reply)
{
    self->verdict.kind = kind;
    self->store->obstacle = RAFT_OBSTACLE_SPANS;
    return dtkv_answer_nil (reply, DTKV_BUSY);
}

void dtkv_crossing_release (dtkv_crossing_t *self)
{
    const dtkv_hold_t *hold = dtkv_holds_find (self->holds, self->step.id);
    if (hold && hold->state != DTKV_HOLD_DECIDED) {
        dt_assert (!self->taken);
        self->taken = dtkv_holds_take (self->holds, hold->id, &self->freed);
        self->store->tree.cross->releases++;
    }
}

void dtkv_crossing_note_written (dtkv_crossing_t *self)
{
    self->holds->written_position = dtkv_store_log_index (self->store);
    self->holds->written_ms = self->entry->wall_ms;
}

void dtkv_crossing_agree_on (const dtkv_crossing_t *self, dtkv_stamped_t agreed)
{
    if (self->store->tree.versions) {
        self->store->tree.versions->agreed = agreed;
    }
}

uint64_t dtkv_crossing_propose_stamp (const dtkv_crossing_t *self)
{
    return dtkv_stamps_next (self->store->tree.versions, self->entry->wall_ms, true);
}

int dtkv_crossing_decode (const dtkv_crossing_t *self, dtkv_request_t *request, uint16_t operation,
                          msgpack_slice_t body)
{
    const dtkv_store_t *store = self->store;
    const int code =
        dtkv_request_decode (request, operation, body.data, body.bytes, &store->limits);
    if (code || !store->who) {
        return code;
    }
    const dtkv_permit_t permit = dtkv_store_permit (store, &store->access, store->who);
    return dtkv_permit (&permit, operation, request);
}

// --- running a part --------------------------------------------------------------------------------

int dtkv_crossing_run (dtkv_context_t *context, uint16_t operation, const dtkv_request_t *request,
                       dtkv_undo_t *undo)
{
    const dtkv_view_t view = {.tree = context->tree, .limits = context->limits};
    context->tree->undo = undo;
    const int code = dtkv_definition (operation)->write
                         ? dtkv_run_write (context, operation, request)
                         : dtkv_run_read (&view, operation, request, context->body);
    context->tree->undo = NULL;
    if (code == DTKV_BATCH_TOO_LARGE) {
        dtkv_explain_full_reply (context);
    }
    return code;
}

int dtkv_crossing_run_metered (dtkv_crossing_t *self, dtkv_context_t *context, uint16_t operation,
                               const dtkv_request_t *request, dtkv_undo_t *undo,
                               msgpack_slice_t others)
{
    if (undo) {
        dtkv_meters_start (&self->meters, operation, request, others);
    }
    context->part->meters = &self->meters;
    const int code = dtkv_crossing_run (context, operation, request, undo);
    dt_buffer_clear (&self->readings);
    dtkv_meters_read (&self->meters, context->part->margin, &self->readings);
    return code;
}

void dtkv_crossing_take_back (dtkv_store_t *store, dtkv_undo_t *undo)
{
    dtkv_transact_take_back (&store->tree, undo);
    if (store->types.work > 0) {
        dtkv_types_discard (&store->types);
    }
    if (store->tree.audit) {
        dt_buffer_clear (&store->tree.audit->gone);
        dt_buffer_clear (&store->tree.audit->ranges);
    }
}

void dtkv_crossing_part_deinit (dtkv_store_t *store, dtkv_part_t *part)
{
    dtkv_crossing_give_back (store, &part->answers);
    dt_buffer_deinit (&part->refusals);
    dt_buffer_deinit (&part->findings);
    dt_buffer_deinit (&part->returning);
}
