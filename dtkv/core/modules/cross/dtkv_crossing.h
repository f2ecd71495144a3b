// dtkv_crossing - a step of a transaction across groups, while the store applies it (dtkv_crossing_apply.c).

#ifndef DTKV_CROSSING_H
#define DTKV_CROSSING_H

#include "base/dt_memory.h"
#include "dtkv/core/dtkv_store_read.h"
#include "dtkv/core/dtkv_store_sessions.h"
#include "dtkv/core/modules/cross/dtkv_cross_state.h"
#include "dtkv/core/modules/cross/dtkv_meters.h"
#include "dtkv/core/modules/versions/dtkv_stamps.h"
#include "raft/session/dtkv_helpers.h"

typedef struct dtkv_crossing {
    dtkv_store_t *store;
    dtkv_holds_t *holds;
    dtkv_cross_step_t step;
    const dt_entry_t *entry; // As it is being applied.
    dtkv_hold_t *taken;      // Owned: the hold that the step has released; or NULL.
    dtkv_verdict_t verdict;
    dt_buffer_t freed, list, vote; // For the verdict.
    dt_buffer_t findings, tie;     // Likewise.
    dt_buffer_t part;              // The body of the home's part. Staged messages point into it.
    dtkv_meters_t meters;          // Of the latest run of a part,
    dt_buffer_t readings;          // and what they have shown after it.
    dtkv_caller_t caller;          // Of a trial outside the home, or of a commit.
} dtkv_crossing_t;

// A step needs about a dozen short buffers. It takes them from those that earlier steps have given back.
static inline dt_buffer_t dtkv_crossing_take_spare (dtkv_store_t *store)
{
    dtkv_cross_t *cross = store->tree.cross;
    return (dt_buffer_t) {.data = cross->spares_count > 0 ? cross->spares[--cross->spares_count]
                                                          : dt_malloc (DTKV_SPARE_BYTES),
                          .capacity = DTKV_SPARE_BYTES};
}

// It replaces dt_buffer_deinit.
static inline void dtkv_crossing_give_back (dtkv_store_t *store, dt_buffer_t *buffer)
{
    dtkv_cross_t *cross = store->tree.cross;
    if (buffer->capacity == DTKV_SPARE_BYTES && cross->spares_count < DTKV_SPARES_MAX) {
        cross->spares[cross->spares_count++] = buffer->data;
        *buffer = (dt_buffer_t) {0};
    } else {
        dt_buffer_deinit (buffer);
    }
}

// Free those buffers.
void dtkv_crossing_drop_spares (dtkv_store_t *store);

// The hook `wrap`: apply a step as an entry of the client's own.
bool dtkv_crossing_wrap (dtkv_store_t *store, const dt_entry_t *entry, dt_buffer_t *body,
                         dtkv_outcome_t *outcome);

// Have the store hand its writes to a step, or with NULL carry them out itself.
void dtkv_crossing_divert (dtkv_store_t *store, dtkv_crossing_t *self);

// Call `on_holds` if there are holds that it has not been told of.
void dtkv_crossing_report_holds (dtkv_cross_t *cross);

// Nothing has changed, and a session does not keep the reply.
int dtkv_crossing_postpone (dtkv_crossing_t *self, dtkv_verdict_kind_t kind, dt_buffer_t *reply);

// Take the step's hold out of the table, unless it is the record of a decision.
void dtkv_crossing_release (dtkv_crossing_t *self);

// Backups rely on this (dtkv/service/backup/backup_cut.h).
void dtkv_crossing_note_written (dtkv_crossing_t *self);

// Kept versions file all parts of a transaction under one stamp, and show the index of its decision.
void dtkv_crossing_agree_on (const dtkv_crossing_t *self, dtkv_stamped_t agreed);

uint64_t dtkv_crossing_propose_stamp (const dtkv_crossing_t *self);

// It also checks the principal's permissions.
int dtkv_crossing_decode (const dtkv_crossing_t *self, dtkv_request_t *request, uint16_t operation,
                          msgpack_slice_t body);

// The caller ends the undo log, unless it is NULL.
int dtkv_crossing_run (dtkv_context_t *context, uint16_t operation, const dtkv_request_t *request,
                       dtkv_undo_t *undo);

// The same for a part that is not promised yet. `others`: as for dtkv_meters_start.
int dtkv_crossing_run_metered (dtkv_crossing_t *self, dtkv_context_t *context, uint16_t operation,
                               const dtkv_request_t *request, dtkv_undo_t *undo,
                               msgpack_slice_t others);

void dtkv_crossing_take_back (dtkv_store_t *store, dtkv_undo_t *undo);

void dtkv_crossing_part_deinit (dtkv_store_t *store, dtkv_part_t *part);

// The steps PREPARE and DECIDE. Each sets the verdict, and returns the entry's code.
int dtkv_crossing_prepare (dtkv_crossing_t *self, dt_buffer_t *reply);
int dtkv_crossing_decide (dtkv_crossing_t *self, dt_buffer_t *reply);

#endif // DTKV_CROSSING_H
