#include "storage/log/log_writer_actor.h"

#include <stdlib.h>
#include <sys/param.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "storage/log/log_writer_actor_internal.h"

// A log that is idle for so long proves its last batch [DISK-12]. Not sooner: one of many that wait
// for a busy disk must not take it for idleness, and write even more.
#define MARK_AFTER_NS (100 * INT64_C (1000000))

enum { BUSY_CHECK_MS = 1000 }; // See log_writer_options_t.check_ms.

static size_t s_message_bytes (uint16_t type)
{
    switch (type) {
    case LOG_WRITER_OPEN:
        return sizeof (log_writer_open_t);
    case LOG_WRITER_APPEND:
        return sizeof (log_writer_append_t);
    case LOG_WRITER_PERSIST:
    case LOG_WRITER_PERSISTED:
        return sizeof (log_writer_persist_t);
    case LOG_WRITER_TRUNCATE:
    case LOG_WRITER_COMPACT:
    case LOG_WRITER_NOTE:
    case LOG_WRITER_ERASE:
    case LOG_WRITER_SEALED:
        return sizeof (log_writer_index_t);
    case LOG_WRITER_REPAIRED:
    case LOG_WRITER_SEAL:
        return sizeof (actor_message_t);
    case LOG_WRITER_READ:
        return sizeof (log_writer_read_t);
    case LOG_WRITER_RESET:
    case LOG_WRITER_RESET_DONE:
        return sizeof (log_writer_reset_t);
    case LOG_WRITER_OPENED:
        return sizeof (log_writer_opened_t);
    case LOG_WRITER_APPENDED:
        return sizeof (log_writer_appended_t);
    case LOG_WRITER_READ_DONE:
        return sizeof (log_writer_read_done_t);
    case LOG_WRITER_FULL:
        return sizeof (log_writer_full_t);
    case LOG_WRITER_STALLED:
        return sizeof (log_writer_stalled_t);
    case LOG_WRITER_FAILED:
        return sizeof (log_writer_failed_t);
    case LOG_WRITER_RETAIN:
        return sizeof (log_writer_retain_t);
    case LOG_WRITER_RETAINED:
        return sizeof (log_writer_retained_t);
    default:
        dt_unreachable ();
    }
}

static void s_message_free (actor_message_t *message)
{
    switch (message->type) {
    case LOG_WRITER_APPEND:
        log_batch_unref (&((log_writer_append_t *) message)->batch);
        break;
    case LOG_WRITER_OPENED:
        log_batch_unref (&((log_writer_opened_t *) message)->configs);
        free (((log_writer_opened_t *) message)->terms);
        break;
    case LOG_WRITER_READ_DONE:
        log_batch_unref (&((log_writer_read_done_t *) message)->batch);
        break;
    default:
        break;
    }
    free (message);
}

void *log_writer_message_new (uint16_t type)
{
    actor_message_t *message = dt_zalloc (1, s_message_bytes (type));
    message->type = type;
    message->free_fn = s_message_free;
    return message;
}

void log_writer_answer (log_writer_t *self, void *message)
{
    actor_answer (self->actor, self->owner, message);
}

static void s_on_append (log_writer_t *self, const log_writer_append_t *append)
{
    int rc = log_store_append (self->store, append->batch, append->first, append->last);
    if (rc != 0) {
        log_writer_fail (self, rc);
        return;
    }
    log_writer_share_append (self, append);
    self->dirty = true;
    self->marked = false;
    log_writer_watch_room (self);
}

// Only the newest of the hard states that piled up has to reach the disk.
static void s_keep_persist (log_writer_t *self, log_writer_persist_t *persist)
{
    free (self->persist);
    self->persist = persist;
    if (persist->begins_repair && self->repair_until == 0) {
        self->repair_until = UINT64_MAX;
    }
    self->due = false; // entries that follow it must not be durable before it is
}

static void s_write_hard_state (log_writer_t *self)
{
    log_writer_persist_t *persist = self->persist;
    self->persist = NULL;
    persist->value.commit = self->commit;
    persist->value.repair_until = self->repair_until;
    int64_t *write = log_writer_begin_write (self);
    int rc = hard_state_put (self->hard_state, &persist->value);
    log_writer_end_write (self, write, rc);
    if (rc != 0) {
        free (persist);
        log_writer_fail (self, rc);
        return;
    }
    persist->message.type = LOG_WRITER_PERSISTED;
    log_writer_answer (self, persist);
}

// Let those that write end, and no other begin before the main fiber wants it.
static void s_await_flushers (log_writer_t *self)
{
    self->due = false;
    while (self->flushers > 0) {
        (void) fiber_condition_wait (self->flushed, FIBER_FOREVER);
    }
}

// What a cut is: drop entries from an index on, or all of them and go on behind a snapshot.
typedef struct {
    bool reset;
    uint64_t index;
    uint64_t term; // of a reset
} log_cut_t;

// A cut needs a segment. What follows it in the mailbox builds on it, so a full disk makes it wait;
// only the end of the actor gives it up.
static int s_cut (log_writer_t *self, const log_cut_t *cut)
{
    s_await_flushers (self);
    if (self->persist) { // a cut writes what was appended behind it
        s_write_hard_state (self);
    }
    if (self->failed) {
        return DT_ERR_DISK_FAILED;
    }
    self->cuts++;
    for (;;) {
        int64_t *write = log_writer_begin_write (self);
        int rc = cut->reset ? log_store_reset (self->store, cut->index, cut->term)
                            : log_store_truncate_suffix (self->store, cut->index);
        log_writer_end_write (self, write, rc);
        if (rc != DT_ERR_NO_SPACE || actor_stopping (self->actor) || self->failed ||
            atomic_load (&self->hurry)) {
            self->cut_waits = false;
            if (rc == 0) {
                log_writer_share_on_new_segment (self);
            }
            log_writer_prepare (self); // it tells that there is room again
            log_writer_erasure_on_cut (self);
            return rc;
        }
        self->cut_waits = true;
        log_writer_tell_full (self, true);
        (void) fiber_sleep_unless_stopping (fiber_now_ns () + LOG_WRITER_FULL_RETRY_NS);
    }
}

static void s_on_truncate (log_writer_t *self, uint64_t from)
{
    int rc = s_cut (self, &(log_cut_t){.index = from});
    if (rc != 0) {
        log_writer_fail (self, rc);
    }
}

static void s_on_reset (log_writer_t *self, const log_writer_reset_t *reset)
{
    int rc = s_cut (self, &(log_cut_t){true, reset->index, reset->term});
    if (rc != 0) {
        log_writer_fail (self, rc);
        return;
    }
    log_writer_reset_t *done = log_writer_message_new (LOG_WRITER_RESET_DONE);
    done->index = reset->index;
    done->term = reset->term;
    log_writer_answer (self, done);
    log_writer_retain (self);
}

static void s_read (log_writer_t *self, const log_writer_read_t *read)
{
    log_writer_read_done_t *done = log_writer_message_new (LOG_WRITER_READ_DONE);
    done->first = read->first;
    done->cookie = read->cookie;
    log_writer_await_checkpoint (self, read->first);
    const bool was_durable = read->first <= log_store_durable (self->store);
    done->rc = log_store_read (self->store, read->first, read->last, read->bytes_max, &done->batch);
    if (log_store_term (self->store, read->first - 1, &done->previous_term) != 0) {
        done->previous_term = 0;
    }
    done->is_compacted = read->first < log_store_first (self->store);
    if (read->is_optional) {
        if (done->rc == DT_ERR_NOT_FOUND && !done->is_compacted && was_durable) {
            done->rc = DT_ERR_CORRUPT; // Its file is missing.
        }
        actor_answer (self->actor, read->reply_to ? read->reply_to : self->owner, &done->message);
        return;
    }
    if (done->rc == DT_ERR_CORRUPT && read->first <= self->unverified_until) {
        log_writer_say_covered_damage (self);
    } else if (done->rc != 0 && done->rc != DT_ERR_NOT_FOUND) {
        log_writer_fail (self, done->rc);
    }
    log_writer_answer (self, done);
}

// The reader: no write waits for it. What it was given before a write it reads meanwhile.
static void s_run_reads (void *argument)
{
    log_writer_t *self = argument;
    while ((self->reads || self->is_check_due) && !self->ending) {
        if (self->is_check_due) {
            log_writer_check_files (self);
            self->is_check_due = false;
            continue;
        }
        actor_message_t *message = self->reads;
        self->reads = message->next;
        if (!self->reads) {
            self->reads_tail = &self->reads;
        }
        if (self->store && !self->failed) {
            s_read (self, (log_writer_read_t *) message);
        }
        actor_message_free (&message);
    }
    self->reading = false;
    fiber_condition_signal (self->rest);
}

static void s_start_reader (log_writer_t *self)
{
    if (!self->reading) {
        self->reading = true;
        log_writer_start_fiber (self, "read", s_run_reads);
    }
}

static int64_t s_next_check_ns (const log_writer_t *self)
{
    if (self->options.check_ms == 0 || self->failed || !self->store) {
        return FIBER_FOREVER;
    }
    const int64_t pause_ms = self->marked ? self->options.check_ms : BUSY_CHECK_MS;
    return self->checked_ns + pause_ms * 1000000;
}

static void s_check_if_due (log_writer_t *self)
{
    const int64_t due_ns = s_next_check_ns (self);
    if (due_ns != FIBER_FOREVER && fiber_now_ns () >= due_ns) {
        self->checked_ns = fiber_now_ns ();
        self->is_check_due = true;
        s_start_reader (self);
    }
}

static void s_queue_read (log_writer_t *self, actor_message_t *message)
{
    message->next = NULL;
    *self->reads_tail = message;
    self->reads_tail = &message->next;
    s_start_reader (self);
}

static void s_on_note (log_writer_t *self, uint64_t index)
{
    self->commit = index;
    int64_t *write = log_writer_begin_write (self);
    int rc = hard_state_note (self->hard_state, index);
    log_writer_end_write (self, write, rc);
    if (rc != 0) {
        log_writer_fail (self, rc);
    } else if (!self->dirty && index == log_store_last (self->store)) {
        self->marked = true; // what was committed was durable: the last batch needs no other proof
    }
}

// A start takes a commit index beyond the segments for damage, so a note waits for the checkpoint.
static void s_write_note (log_writer_t *self)
{
    log_sharing_t *sharing = &self->sharing;
    const uint64_t wanted = sharing->note;
    const uint64_t index = sharing->sent ? MIN (wanted, log_store_durable (self->store)) : wanted;
    sharing->note = index < wanted ? wanted : 0;
    if (!self->failed && wanted > 0 && (index == wanted || index > self->commit)) {
        s_on_note (self, index);
    }
}

static void s_on_repaired (log_writer_t *self)
{
    hard_state_value_t value = hard_state_get (self->hard_state);
    self->repair_until = value.repair_until = 0;
    int64_t *write = log_writer_begin_write (self);
    int rc = hard_state_put (self->hard_state, &value);
    log_writer_end_write (self, write, rc);
    if (rc != 0) {
        log_writer_fail (self, rc);
        return;
    }
    log_writer_delete_aside (self);
    dt_log_info (self->env, actor_name (self->actor),
                 "REPAIR done: the log under %s is complete again; this node votes and counts "
                 "towards the quorum",
                 self->directory);
}

void log_writer_tell_appended (log_writer_t *self, uint64_t index, int64_t began_ns)
{
    log_writer_appended_t *appended = log_writer_message_new (LOG_WRITER_APPENDED);
    appended->index = self->sharing.told = index;
    appended->cuts = self->cuts;
    appended->taken_ns = fiber_now_ns () - began_ns;
    if (log_store_term (self->store, index, &appended->term) == 0 && index > 0) {
        log_writer_answer (self, appended);
    } else {
        free (appended);
    }
}

static void s_flush (log_writer_t *self)
{
    uint64_t durable = 0;
    log_writer_share_flush_begins (self);
    self->dirty = false;
    self->due = false;
    int64_t *write = log_writer_begin_write (self);
    int64_t began_ns = *write;
    int rc = log_store_flush (self->store, &durable);
    log_writer_end_write (self, write, rc);
    if (rc == DT_ERR_NO_SPACE) {
        // What did not fit stays buffered in the store; a later flush tries again.
        self->dirty = true;
        self->retry_ns = fiber_now_ns () + LOG_WRITER_FULL_RETRY_NS;
        durable = log_store_durable (self->store);
        log_writer_tell_full (self, true);
    } else if (rc != 0) {
        log_writer_fail (self, rc);
        return;
    }
    if (durable > self->sharing.told || self->sharing.sent == 0) {
        log_writer_tell_appended (self, durable, began_ns);
    }
    log_writer_share_flush_ended (self, rc, fiber_now_ns () - began_ns);
    if (rc == DT_ERR_NO_SPACE && atomic_load (&self->hurry)) {
        log_writer_fail (self, rc);
    }
}

// A flusher lives as long as there is something to flush. Several write at a time where the
// store allows it: while the disk is busy with one group of entries the next is encoded, and
// written too.
static void s_run_flush (void *argument)
{
    log_writer_t *self = argument;
    while (self->due && !self->failed && log_writer_needs_flush (self) &&
           log_store_can_flush (self->store)) {
        s_flush (self);
    }
    self->flushers--;
    log_writer_count_waiting (self);
    fiber_condition_signal_all (self->flushed);
}

static void s_start_flusher (log_writer_t *self)
{
    self->due = true;
    if (!log_writer_needs_flush (self) || self->flushers == LOG_FLIGHTS_MAX || !log_store_can_flush (self->store)) {
        return; // one of those that fly will see to it
    }
    self->flushers++;
    log_writer_count_waiting (self);
    if (!fiber_start (actor_group (self->actor), "flush", s_run_flush, self, NULL)) {
        s_run_flush (self); // out of stacks
    }
}

static void s_handle (log_writer_t *self, actor_message_t *message)
{
    if (self->failed) {
        actor_message_free (&message);
        return;
    }
    switch (message->type) {
    case LOG_WRITER_OPEN:
        log_writer_on_open (self, (log_writer_open_t *) message);
        log_writer_retain (self);
        break;
    case LOG_WRITER_APPEND:
        s_on_append (self, (log_writer_append_t *) message);
        break;
    case LOG_WRITER_PERSIST:
        s_keep_persist (self, (log_writer_persist_t *) message);
        return;
    case LOG_WRITER_TRUNCATE:
        s_on_truncate (self, ((log_writer_index_t *) message)->index);
        break;
    case LOG_WRITER_COMPACT:
        self->unneeded = ((log_writer_index_t *) message)->index;
        log_writer_erasure_on_compact (self);
        log_writer_compact (self);
        break;
    case LOG_WRITER_ERASE:
        log_writer_on_erase (self, ((log_writer_index_t *) message)->index);
        break;
    case LOG_WRITER_SEAL:
        log_writer_seal (self, UINT64_MAX);
        break;
    case LOG_WRITER_RETAIN:
        free (self->retain);
        self->retain = (log_writer_retain_t *) message;
        log_writer_retain (self);
        return;
    case LOG_WRITER_READ:
        s_queue_read (self, message);
        return;
    case LOG_WRITER_RESET:
        s_on_reset (self, (log_writer_reset_t *) message);
        break;
    case LOG_WRITER_REPAIRED:
        s_on_repaired (self);
        break;
    case LOG_WRITER_NOTE:
        self->sharing.note = ((log_writer_index_t *) message)->index;
        if (self->sharing.sent == 0) {
            s_write_note (self);
        }
        break;
    case LOG_JOURNAL_RECORD:
        log_writer_on_journal (self, (log_journal_record_t *) message);
        break;
    default:
        dt_unreachable ();
    }
    actor_message_free (&message);
}

static void s_write_what_piled_up (log_writer_t *self)
{
    if (self->persist && !self->failed) {
        s_write_hard_state (self);
    }
    if (self->erasure.stage != LOG_ERASURE_NONE &&
        fiber_now_ns () >= log_writer_erasure_due_ns (self)) {
        s_await_flushers (self);
        log_writer_erase (self);
    }
    self->sharing.wants_checkpoint |= fiber_now_ns () >= log_writer_checkpoint_due_ns (self);
    if ((self->dirty || self->sharing.wants_checkpoint) && !self->failed &&
        fiber_now_ns () >= self->retry_ns) {
        s_start_flusher (self);
    }
    s_write_note (self);
    if (self->store && log_store_wants_prepare (self->store)) {
        log_writer_prepare (self);
    }
}

// Nothing arrived for a while: prove the last batch.
static void s_idle (log_writer_t *self)
{
    if (self->failed || !self->store || self->marked || self->dirty || self->flushers > 0 || self->sharing.sent > 0) {
        return;
    }
    self->marked = true;
    int64_t *write = log_writer_begin_write (self);
    int rc = log_store_mark (self->store);
    log_writer_end_write (self, write, rc);
    if (rc != 0 && rc != DT_ERR_NO_SPACE) {
        log_writer_fail (self, rc);
    }
}

static int64_t s_deadline_ns (const log_writer_t *self)
{
    if (self->failed || !self->store) {
        return FIBER_FOREVER;
    }
    if (self->dirty && !self->due) {
        return self->retry_ns;
    }
    return MIN (self->marked ? s_next_check_ns (self) : fiber_now_ns () + MARK_AFTER_NS,
                log_writer_checkpoint_due_ns (self));
}

static void s_run (void *argument)
{
    log_writer_t *self = argument;
    for (;;) {
        actor_message_t *message;
        int rc = actor_receive (self->actor, &message,
                                MIN (s_deadline_ns (self), log_writer_erasure_due_ns (self)));
        if (rc == DT_ERR_CLOSED) {
            break;
        }
        if (rc == DT_ERR_TIMEOUT) {
            s_idle (self);
            if (self->store) {
                log_store_rest (self->store);
            }
        }
        while (rc == 0) {
            s_handle (self, message);
            rc = actor_try_receive (self->actor, &message);
        }
        s_write_what_piled_up (self);
        s_check_if_due (self);
    }
    s_await_flushers (self);
    self->ending = true;
    fiber_condition_signal_all (self->prepare);
    fiber_condition_signal_all (self->watch);
    fiber_condition_signal_all (self->flushed);
    while (self->preparing || self->reading || self->watching) {
        (void) fiber_condition_wait (self->rest, FIBER_FOREVER);
    }
    if ((self->dirty || self->sharing.sent > 0) && !self->failed) {
        s_flush (self);
    }
    s_write_note (self);
    s_idle (self);
    log_writer_share_end (self);
    log_store_close (&self->store);
    hard_state_close (&self->hard_state);
}

log_writer_t *log_writer_new (actor_host_t *host, const log_writer_options_t *options)
{
    log_writer_t *self = dt_zalloc (1, sizeof *self);
    self->env = options->env ? options->env : actor_host_env (host);
    self->options = *options;
    self->directory = dt_strdup (options->directory);
    self->options.directory = self->directory;
    self->prepare = fiber_condition_new ("segment to prepare");
    self->rest = fiber_condition_new ("a fiber to end");
    self->watch = fiber_condition_new ("a write to end");
    self->flushed = fiber_condition_new ("a flush to end");
    if (self->options.stall_ms == 0) {
        self->options.stall_ms = LOG_WRITER_STALL_MS;
    }
    self->reads_tail = &self->reads;
    self->marked = true;
    self->actor = actor_new (host, &(actor_options_t){
                                       .name = options->name,
                                       .run = s_run,
                                       .argument = self,
                                   });
    return self;
}

void log_writer_destroy (log_writer_t **self_p)
{
    log_writer_t *self = *self_p;
    *self_p = NULL;
    if (self) {
        free (self->persist);
        free (self->retain);
        while (self->reads) {
            actor_message_t *message = self->reads;
            self->reads = message->next;
            actor_message_free (&message);
        }
        fiber_condition_destroy (&self->flushed);
        fiber_condition_destroy (&self->watch);
        fiber_condition_destroy (&self->rest);
        fiber_condition_destroy (&self->prepare);
        free (self->directory);
        free (self);
    }
}

actor_t *log_writer_actor (log_writer_t *self)
{
    return self->actor;
}

void log_writer_hurry (log_writer_t *self)
{
    atomic_store (&self->hurry,
                  true); // seen by the next try, at most LOG_WRITER_FULL_RETRY_NS from now
}
