// The actor that writes the journal, and creates and deletes its files.
//
// No error here fails a group. Its writer still has the entries, and flushes them itself.

#include <stdlib.h>
#include <sys/param.h>

#include "actors/actor_host.h"
#include "actors/fiber/fiber_condition.h"
#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "base/dt_planted.h"
#include "storage/log/log_journal_actor.h"
#include "storage/vfs/vfs_tree.h"

#define REVIEW_NS (100 * INT64_C (1000000))
#define IDLE_NS   (10 * INT64_C (1000000000)) // Then it is turned off.
#define PAUSE_NS  (10 * INT64_C (1000000000)) // After an error.

enum {
    SEGMENT_BYTES = 4 * 1024 * 1024,
    BYTES_MAX =
        256 * 1024 * 1024, // Only the tail of a group that has failed or stalled makes it so long.
};

typedef struct log_journal_actor {
    log_journal_t *shared;
    vfs_t *vfs;
    const disk_reserve_t *reserve;
    uint32_t segment_bytes;
    atomic_bool *is_on;
    log_store_t *store;            // NULL unless this run has created the journal.
    actor_message_t *first, **end; // The records that wait for a sync.
    uint64_t needed;               // What new records say of the first index that is needed.
    uint64_t needed_durably;       // What the last durable one says.
    int failure;                   // Since then, it takes no records.
    bool is_dirty;                 // Records have come since the last flush began.
    bool is_preparing;
    unsigned fibers;          // That flush or prepare.
    fiber_condition_t *ended; // Signalled when one of them ends.
    int64_t used_ns, review_ns;
} s_actor_t;

// Answer the records up to this index.
static void s_answer (s_actor_t *self, uint64_t index, int rc)
{
    for (log_journal_record_t *record; (record = (log_journal_record_t *) self->first) &&
                                       log_batch_first (record->record) <= index;) {
        self->first = record->message.next;
        self->end = self->first ? self->end : &self->first;
        self->needed_durably = rc ? self->needed_durably : record->record->entries[0].session_ack;
        log_journal_answer (self->shared, record, rc);
    }
}

static void s_fail (s_actor_t *self, int rc)
{
    dt_assert (rc != 0);
    if (self->failure == 0) {
        dt_log_warn (self->shared->env, "journal",
                     "cannot write the journal (%s); each group syncs its own log instead",
                     dt_error_text (rc));
    }
    self->failure = rc;
    log_journal_change (self->shared, LOG_JOURNAL_STARTING, LOG_JOURNAL_DRAINING);
    log_journal_change (self->shared, LOG_JOURNAL_ON, LOG_JOURNAL_DRAINING);
    s_answer (self, UINT64_MAX, rc);
}

// --- writing -------------------------------------------------------------------------------------

static void s_end_fiber (s_actor_t *self)
{
    self->fibers--;
    fiber_condition_signal (self->ended);
}

static bool s_start_fiber (s_actor_t *self, const char *name, fiber_fn *run)
{
    const bool has_started = fiber_start (actor_group (self->shared->actor), name, run, self, NULL);
    self->fibers += has_started;
    return has_started;
}

static bool s_may_flush (s_actor_t *self)
{
    return self->is_dirty && self->failure == 0 && log_store_can_flush (self->store);
}

static void s_run_flush (void *argument)
{
    s_actor_t *self = argument;
    while (s_may_flush (self)) {
        uint64_t durable;
        self->is_dirty = false;
        if (dt_planted (DT_PLANTED_JOURNAL_ACK_BEFORE_SYNC)) {
            s_answer (self, UINT64_MAX, 0);
        }
        const int rc = log_store_flush (self->store, &durable);
        if (rc != 0) {
            s_fail (self, rc);
        } else {
            s_answer (self, durable, 0);
        }
    }
    s_end_fiber (self);
}

static void s_run_prepare (void *argument)
{
    s_actor_t *self = argument;
    const int rc = log_store_prepare (self->store);
    if (rc != 0) {
        s_fail (self, rc);
    }
    self->is_preparing = false;
    s_end_fiber (self);
}

static void s_start_fibers (s_actor_t *self)
{
    if (!self->store) {
        return;
    }
    if (s_may_flush (self) && self->fibers < LOG_FLIGHTS_MAX + (unsigned) self->is_preparing) {
        (void) s_start_fiber (self, "flush", s_run_flush); // Otherwise the next review tries again.
    }
    if (!self->is_preparing && self->failure == 0 && log_store_wants_prepare (self->store)) {
        self->is_preparing = s_start_fiber (self, "prepare", s_run_prepare);
    }
}

static void s_append (s_actor_t *self, log_journal_record_t *message)
{
    int rc = self->store ? self->failure : DT_ERR_CLOSED;
    if (rc == 0) {
        log_entry_t *entry = &message->record->entries[0];
        entry->index = log_store_last (self->store) + 1;
        entry->session_ack = self->needed;
        rc = log_store_append (self->store, message->record, entry->index, entry->index);
    }
    if (rc != 0) {
        log_journal_answer (self->shared, message, rc);
        return;
    }
    message->message.next = NULL;
    *self->end = &message->message;
    self->end = &message->message.next;
    self->is_dirty = true;
    self->used_ns = fiber_now_ns ();
}

// --- its files -----------------------------------------------------------------------------------

static bool s_is_short (const s_actor_t *self)
{
    return self->reserve && disk_reserve_is_short (self->reserve);
}

// After a failure, the disk may have either version.
static int s_set_version (s_actor_t *self, uint32_t version)
{
    data_dir_identity_t identity = self->shared->identity;
    identity.version = version;
    const int rc = data_dir_write_identity (self->vfs, &identity);
    self->shared->identity.version = rc ? DATA_DIR_VERSION_JOURNAL : version;
    return rc;
}

// The version rises after the files are there, and falls before they go.
static void s_create (s_actor_t *self)
{
    log_journal_t *shared = self->shared;
    if (s_is_short (self)) {
        log_journal_turn_off (shared, fiber_now_ns () + PAUSE_NS);
        return;
    }
    log_store_options_t options =
        log_journal_store_options (self->vfs, shared->env, &shared->identity);
    options.segment_bytes = self->segment_bytes;
    self->needed = self->needed_durably = 1;
    self->used_ns = fiber_now_ns ();
    int rc = log_store_open (&options, &self->store, NULL);
    if (rc == 0 && !dt_planted (DT_PLANTED_JOURNAL_UNDECLARED)) {
        rc = s_set_version (self, DATA_DIR_VERSION_JOURNAL);
    }
    if (rc != 0) {
        s_fail (self, rc);
        return;
    }
    *self->is_on = true;
    dt_log_info (shared->env, "journal", "the busy groups now share their syncs");
    log_journal_change (shared, LOG_JOURNAL_STARTING, LOG_JOURNAL_ON);
}

static void s_close (s_actor_t *self)
{
    while (self->fibers > 0) {
        (void) fiber_condition_wait (self->ended, FIBER_FOREVER);
    }
    s_answer (self, UINT64_MAX, DT_ERR_CLOSED);
    log_store_close (&self->store);
    self->is_dirty = false;
}

static void s_delete (s_actor_t *self)
{
    log_journal_t *shared = self->shared;
    s_close (self);
    int rc = shared->identity.version == DATA_DIR_VERSION_JOURNAL
                 ? s_set_version (self, DATA_DIR_VERSION)
                 : 0;
    rc = rc ? rc : vfs_tree_remove (self->vfs, LOG_JOURNAL_DIRECTORY);
    rc = rc ? rc : self->vfs->ops->sync_directory (self->vfs, "");
    if (rc != 0) {
        dt_log_warn (shared->env, "journal", "cannot delete the journal, which is not needed: %s",
                     dt_error_text (rc));
        self->review_ns = fiber_now_ns () + PAUSE_NS;
        return;
    }
    log_journal_turn_off (shared, fiber_now_ns () + (self->failure ? PAUSE_NS : 0));
    self->failure = 0;
}

// A start reads the journal from where its last record says. So what that names must stay.
static void s_trim (s_actor_t *self)
{
    log_store_t *store = self->store;
    self->needed = dt_planted (DT_PLANTED_JOURNAL_TRIMMED_EARLY)
                       ? log_store_last (store) + 1
                       : log_journal_first_needed (self->shared, log_store_last (store) + 1);
    int rc = log_store_truncate_prefix (store, self->needed_durably - 1);
    if (rc == 0 && self->fibers == 0 && fiber_now_ns () >= self->used_ns + REVIEW_NS) {
        rc = log_store_mark (store);
    }
    if (rc != 0) {
        s_fail (self, rc);
    } else if (fiber_now_ns () >= self->used_ns + IDLE_NS || log_store_bytes (store) > BYTES_MAX ||
               s_is_short (self)) {
        log_journal_change (self->shared, LOG_JOURNAL_ON, LOG_JOURNAL_DRAINING);
    }
}

static bool s_is_drained (const s_actor_t *self)
{
    return self->shared->state == LOG_JOURNAL_DRAINING && !log_journal_has_tails (self->shared);
}

static void s_review (s_actor_t *self)
{
    self->review_ns = fiber_now_ns () + REVIEW_NS;
    if (self->store && self->failure == 0) {
        s_trim (self);
    }
    *self->is_on = self->shared->state == LOG_JOURNAL_ON;
    if (s_is_drained (self)) {
        s_delete (self);
    }
}

// --- the actor -----------------------------------------------------------------------------------

static void s_handle (s_actor_t *self, actor_message_t *message)
{
    if (message->type == LOG_JOURNAL_RECORD) {
        s_append (self, (log_journal_record_t *) message);
        return;
    }
    actor_message_free (&message);
    s_create (self);
}

static void s_run (void *argument)
{
    s_actor_t *self = argument;
    log_journal_t *shared = self->shared;
    for (;;) {
        actor_message_t *message;
        int rc = actor_receive (shared->actor, &message,
                                shared->state == LOG_JOURNAL_OFF ? FIBER_FOREVER : self->review_ns);
        if (rc == DT_ERR_CLOSED) {
            break;
        }
        for (; rc == 0; rc = actor_try_receive (shared->actor, &message)) {
            s_handle (self, message);
        }
        if (fiber_now_ns () >= self->review_ns) {
            s_review (self);
        }
        s_start_fibers (self);
    }
    log_journal_change (shared, LOG_JOURNAL_ON, LOG_JOURNAL_DRAINING);
    (s_is_drained (self) ? s_delete : s_close) (self);
}

actor_t *log_journal_start (log_journal_t *shared, actor_host_t *host,
                            const log_journal_options_t *options)
{
    s_actor_t *self = shared->own = dt_zalloc (1, sizeof *self);
    self->shared = shared;
    self->vfs = options->vfs;
    self->reserve = options->reserve;
    self->segment_bytes =
        options->segment_bytes ? MIN (options->segment_bytes, SEGMENT_BYTES) : SEGMENT_BYTES;
    self->is_on = options->is_on;
    self->end = &self->first;
    self->ended = fiber_condition_new ("a fiber of the journal to end");
    shared->actor =
        actor_new (host, &(actor_options_t){.name = "journal", .run = s_run, .argument = self});
    return shared->actor;
}

void log_journal_actor_destroy (s_actor_t **self_p)
{
    s_actor_t *self = *self_p;
    *self_p = NULL;
    if (self) {
        fiber_condition_destroy (&self->ended);
        free (self);
    }
}
