// How the log writer uses the node's journal (log_journal.h).
//
// Entries go there only if all before them are durable or have gone there too, and only if they fit into the
// present segment. So a tail has no gap, and a checkpoint never needs disk space.

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_planted.h"
#include "storage/log/log_writer_actor_internal.h"

#define CHECKPOINT_NS (1000 * INT64_C (1000000))

enum {
    CHECKPOINT_BYTES = 256 * 1024,
    RECORD_BYTES_MAX = 16 * 1024, // A larger write is worth its own sync, and is not written twice.
};

static uint32_t s_group_id (const log_writer_t *self)
{
    return self->options.identity.group_id;
}

// --- waiting -------------------------------------------------------------------------------------

void log_writer_count_waiting (log_writer_t *self)
{
    log_sharing_t *sharing = &self->sharing;
    const bool waits = self->flushers > 0 || sharing->write;
    if (sharing->is_possible && waits != sharing->waits) {
        sharing->waits = waits;
        log_journal_count_waiting (self->options.journal, waits ? 1 : -1, fiber_now_ns ());
    }
}

// The wait for the journal counts as a write, which can stall. Each answer restarts it.
static void s_renew_wait (log_writer_t *self)
{
    log_sharing_t *sharing = &self->sharing;
    if (sharing->write) {
        log_writer_end_write (self, sharing->write, 0);
    }
    sharing->write = sharing->sent > sharing->told ? log_writer_begin_write (self) : NULL;
    log_writer_count_waiting (self);
}

// --- to the journal ------------------------------------------------------------------------------

static void s_drop_record (log_sharing_t *sharing, bool needs_flush)
{
    dt_buffer_clear (&sharing->entries);
    sharing->needs_flush = needs_flush;
}

// A start finds the CONFIG entries while it verifies the segments, so they are always flushed.
void log_writer_share_append (log_writer_t *self, const log_writer_append_t *append)
{
    log_sharing_t *sharing = &self->sharing;
    bool shares = sharing->is_possible && !sharing->needs_flush &&
                  log_journal_is_inviting (self->options.journal, fiber_now_ns ()) &&
                  log_store_fits (self->store);
    sharing->first = sharing->entries.bytes > 0 ? sharing->first : append->first;
    for (uint64_t index = append->first; shares && index <= append->last; index++) {
        const log_entry_t *entry = log_batch_entry (append->batch, index);
        const size_t bytes = LOG_ENTRY_HEADER_BYTES + entry->payload_bytes;
        shares =
            entry->type != LOG_ENTRY_CONFIG && sharing->entries.bytes + bytes <= RECORD_BYTES_MAX;
        if (shares) {
            (void) log_entry_encode (dt_buffer_reserve (&sharing->entries, bytes), entry);
            sharing->entries.bytes += bytes;
        }
    }
    if (!shares) {
        s_drop_record (sharing, true);
    }
}

static void s_send (log_writer_t *self)
{
    log_sharing_t *sharing = &self->sharing;
    log_tail_head_t head = {.group_id = s_group_id (self),
                            .place = log_store_place (self->store),
                            .first = sharing->first,
                            .last = log_store_last (self->store)};
    dt_assert (sharing->is_possible && sharing->entries.bytes <= RECORD_BYTES_MAX);
    (void) log_store_term (self->store, head.first - 1, &head.prev_term);
    const bool is_sent = log_journal_send (self->options.journal, self->actor,
                                           log_tail_record_new (&head, &sharing->entries));
    s_drop_record (sharing, !is_sent);
    if (!is_sent) {
        return;
    }
    self->dirty = false;
    sharing->sent = head.last;
    if (!sharing->write) {
        s_renew_wait (self);
    }
    if (sharing->checkpoint_ns == 0) {
        sharing->checkpoint_ns = fiber_now_ns () + CHECKPOINT_NS;
    }
    sharing->wants_checkpoint |= log_store_pending_bytes (self->store) >= CHECKPOINT_BYTES;
}

bool log_writer_needs_flush (log_writer_t *self)
{
    log_sharing_t *sharing = &self->sharing;
    if (sharing->entries.bytes > 0 && log_store_durable (self->store) < sharing->unshared &&
        !dt_planted (DT_PLANTED_JOURNAL_PAST_FLUSH)) {
        return false; // The flusher that ends that wait asks again.
    }
    if (sharing->entries.bytes > 0) {
        s_send (self);
    }
    return self->dirty || sharing->wants_checkpoint;
}

void log_writer_on_journal (log_writer_t *self, const log_journal_record_t *answer)
{
    log_sharing_t *sharing = &self->sharing;
    const log_tail_head_t head = log_tail_record_head (answer->record);
    if (!sharing->write || head.last <= sharing->told ||
        !log_place_is_same (head.place, log_store_place (self->store))) {
        return; // A flush or a cut has come first.
    }
    if (answer->rc != 0) {
        sharing->wants_checkpoint = true;
        return;
    }
    log_writer_tell_appended (self, head.last, *sharing->write);
    s_renew_wait (self);
}

// --- checkpoints ---------------------------------------------------------------------------------

int64_t log_writer_checkpoint_due_ns (const log_writer_t *self)
{
    const log_sharing_t *sharing = &self->sharing;
    return sharing->checkpoint_ns && !sharing->wants_checkpoint && !self->failed
               ? sharing->checkpoint_ns
               : FIBER_FOREVER;
}

void log_writer_share_flush_begins (log_writer_t *self)
{
    log_sharing_t *sharing = &self->sharing;
    sharing->unshared = self->dirty ? log_store_last (self->store) : sharing->unshared;
    sharing->wants_checkpoint = false;
    sharing->checkpoint_ns = 0;
    s_drop_record (sharing, false);
}

void log_writer_share_flush_ended (log_writer_t *self, int rc, int64_t taken_ns)
{
    log_sharing_t *sharing = &self->sharing;
    const uint64_t durable = log_store_durable (self->store);
    if (!sharing->is_possible) {
        return;
    }
    log_journal_note_flush (self->options.journal, self->actor, taken_ns, fiber_now_ns ());
    if (rc != 0) {
        s_drop_record (sharing, true);
    }
    if (sharing->sent > 0) {
        log_journal_release (self->options.journal, s_group_id (self), durable);
        sharing->sent = sharing->sent > durable ? sharing->sent : 0;
        self->marked = false;
        fiber_condition_signal_all (self->flushed);
        actor_wake (self->actor); // A note may have waited.
    }
    if (sharing->write && sharing->sent <= sharing->told) {
        s_renew_wait (self);
    }
}

// The next flush tells the owner what is durable.
void log_writer_share_on_new_segment (log_writer_t *self)
{
    log_sharing_t *sharing = &self->sharing;
    if (sharing->sent > 0) {
        log_journal_release (self->options.journal, s_group_id (self), UINT64_MAX);
        self->dirty = true;
        fiber_condition_signal_all (self->flushed);
    }
    sharing->sent = sharing->told = sharing->unshared = 0;
    s_drop_record (sharing, self->dirty);
    s_renew_wait (self);
}

void log_writer_await_checkpoint (log_writer_t *self, uint64_t index)
{
    while (index > log_store_durable (self->store) && index <= self->sharing.sent &&
           !self->failed && !self->ending) {
        self->sharing.wants_checkpoint = true;
        actor_wake (self->actor);
        (void) fiber_condition_wait (self->flushed, FIBER_FOREVER);
    }
}

// --- the start and the end -----------------------------------------------------------------------

const log_tail_t *log_writer_tail (const log_writer_t *self)
{
    return self->options.journal ? log_journal_tail (self->options.journal, s_group_id (self))
                                 : NULL;
}

static int s_append (void *store, const log_batch_t *batch, uint64_t first)
{
    return log_store_append (store, batch, first, log_batch_last (batch));
}

int log_writer_replay (log_writer_t *self)
{
    uint64_t durable;
    const int rc = log_tail_replay (log_writer_tail (self), self->store, s_append, self->store);
    const int flush_rc = log_store_flush (self->store, &durable);
    return flush_rc ? flush_rc : rc;
}

void log_writer_share_begin (log_writer_t *self, const char *log_directory)
{
    vfs_t *vfs = self->options.vfs;
    if (self->options.journal) {
        log_journal_release (self->options.journal, s_group_id (self), UINT64_MAX);
        self->sharing.is_possible =
            !self->options.syncs_alone && vfs_device (vfs, log_directory) == vfs_device (vfs, "");
    }
}

void log_writer_share_end (log_writer_t *self)
{
    self->sharing.sent = 0;
    s_renew_wait (self);
    dt_buffer_deinit (&self->sharing.entries);
    if (self->options.journal) {
        log_journal_leave (self->options.journal, s_group_id (self));
    }
}
