// How the log writer takes part in an erasure (raft_group_erasure.c).
//
//     NONE --ERASE--> WANTED --a fresh segment--> SEALED --COMPACT--> COVERED --old files gone--> NONE
//
// The past needs only the fresh segment, because the old ones go when they are too old:
//
//     NONE --SEAL--> SEAL_ONLY --a fresh segment--> NONE

#include <inttypes.h>

#include "base/dt_error.h"
#include "storage/log/log_writer_actor_internal.h"

#define RETRY_NS (100 * INT64_C (1000000))

static void s_enter (log_writer_t *self, log_erasure_stage_t stage)
{
    self->erasure.stage = stage;
    self->erasure.due_ns = 0;
}

void log_writer_on_erase (log_writer_t *self, uint64_t id)
{
    if (id != log_store_last_erasure (self->store)) {
        self->erasure.id = id;
        self->erasure.ticket = 0;
        s_enter (self, LOG_ERASURE_WANTED);
    }
}

void log_writer_seal (log_writer_t *self, uint64_t index)
{
    if (self->store && self->erasure.stage == LOG_ERASURE_NONE &&
        log_store_is_unsealed (self->store, index)) {
        s_enter (self, LOG_ERASURE_SEAL_ONLY);
    }
}

// A full disk needs its spare segments more. The file is then sealed when its entries are too old.
static void s_seal (log_writer_t *self)
{
    const disk_reserve_t *reserve = self->options.reserve;
    if (self->no_spare || (reserve && disk_reserve_is_short (reserve))) {
        s_enter (self, LOG_ERASURE_NONE);
        return;
    }
    int64_t *write = log_writer_begin_write (self);
    const int rc = log_store_seal (self->store);
    log_writer_end_write (self, write, rc);
    if (rc == DT_ERR_AGAIN) {
        self->erasure.due_ns = fiber_now_ns () + RETRY_NS;
        return;
    }
    s_enter (self, LOG_ERASURE_NONE);
    if (rc == 0) {
        log_writer_share_on_new_segment (self);
        if (self->options.journal) {
            (void) log_journal_purge (self->options.journal, &(uint64_t){0});
        }
        log_writer_compact (self);
    } else if (rc != DT_ERR_NO_SPACE) {
        log_writer_fail (self, rc);
    }
}

static void s_tell_sealed (log_writer_t *self)
{
    log_writer_index_t *sealed = log_writer_message_new (LOG_WRITER_SEALED);
    sealed->index = self->erasure.last = log_store_last (self->store);
    s_enter (self, LOG_ERASURE_SEALED);
    log_writer_answer (self, sealed);
}

// The owner would otherwise wait for an entry that may never come again.
void log_writer_erasure_on_cut (log_writer_t *self)
{
    if (self->erasure.stage == LOG_ERASURE_SEALED &&
        log_store_last (self->store) < self->erasure.last) {
        s_tell_sealed (self);
    }
}

void log_writer_erasure_on_compact (log_writer_t *self)
{
    if (self->erasure.stage == LOG_ERASURE_SEALED && self->unneeded >= self->erasure.last) {
        s_enter (self, LOG_ERASURE_COVERED);
    }
}

int64_t log_writer_erasure_due_ns (const log_writer_t *self)
{
    const log_erasure_stage_t stage = self->erasure.stage;
    return !self->failed && stage != LOG_ERASURE_NONE && stage != LOG_ERASURE_SEALED
               ? self->erasure.due_ns
               : FIBER_FOREVER;
}

void log_writer_erase (log_writer_t *self)
{
    if (self->erasure.stage == LOG_ERASURE_SEAL_ONLY) {
        s_seal (self);
        return;
    }
    const bool begins = self->erasure.stage == LOG_ERASURE_WANTED;
    int64_t *write = log_writer_begin_write (self);
    // What a repair has set aside may be the only copy of some entries, and goes when the repair ends.
    log_journal_t *journal = self->options.journal;
    const int rc =
        begins ? log_store_begin_erasure (self->store)
        : self->has_aside || (journal && !log_journal_purge (journal, &self->erasure.ticket))
            ? DT_ERR_AGAIN
            : log_store_end_erasure (self->store, self->erasure.id);
    log_writer_end_write (self, write, rc);
    if (rc == DT_ERR_AGAIN || rc == DT_ERR_NO_SPACE) {
        self->erasure.due_ns = fiber_now_ns () + RETRY_NS;
    } else if (rc != 0) {
        log_writer_fail (self, rc);
    } else if (begins) {
        log_writer_share_on_new_segment (self);
        s_tell_sealed (self);
    } else {
        s_enter (self, LOG_ERASURE_NONE);
        dt_log_info (self->env, actor_name (self->actor),
                     "erasure done: the files with the entries up to %" PRIu64 " are deleted",
                     self->erasure.last);
    }
}
