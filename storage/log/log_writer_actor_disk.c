// How the disk is: failed, full, stalled; and segments prepared ahead of use.

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "storage/log/log_record.h"
#include "storage/log/log_writer_actor_internal.h"

enum { SHORT_PAYLOAD = 8 * 1024 }; // about the longest path
enum { GIVING_WAY_RETRY_NS = 10 * 1000 * 1000 };

void log_writer_fail (log_writer_t *self, int rc)
{
    if (self->failed) {
        return;
    }
    self->failed = true;
    if (rc == DT_ERR_NO_SPACE) {
        dt_log_warn (self->env, actor_name (self->actor),
                     "the disk under %s is full and the node is stopping: abandoning the writes "
                     "that are waiting for space",
                     self->directory);
    } else {
        dt_log_error (self->env, actor_name (self->actor),
                      "the disk under %s failed (%s): stopping the group; once the disk works "
                      "again, run dtctl group restart",
                      self->directory, dt_error_text (rc));
    }
    log_writer_failed_t *failed = log_writer_message_new (LOG_WRITER_FAILED);
    failed->rc = rc;
    log_writer_answer (self, failed);
}

void log_writer_check_files (log_writer_t *self)
{
    if (!self->failed && (hard_state_is_lost (self->hard_state) || log_store_is_lost (self->store))) {
        dt_log_error (self->env, actor_name (self->actor),
                      "the data directory, or %s in it, was deleted, moved or replaced, so no write "
                      "would survive a restart. If it was moved, move it back. Otherwise replace "
                      "this node, or restore a backup if it is the only one",
                      self->directory);
        log_writer_fail (self, DT_ERR_IO);
    }
}

void log_writer_tell_full (log_writer_t *self, bool on)
{
    if (self->full == on || self->failed || (!on && self->cut_waits)) {
        return;
    }
    self->full = on;
    if (on) {
        dt_log_warn (self->env, actor_name (self->actor),
                     "no space left for the log under %s: writes are refused, but reads continue; "
                     "free some space on that disk",
                     self->directory);
    } else {
        dt_log_info (self->env, actor_name (self->actor), "there is space for the log again");
    }
    log_writer_full_t *full = log_writer_message_new (LOG_WRITER_FULL);
    full->on = on;
    log_writer_answer (self, full);
}

// Fibers that are there only while they have something to do: most groups are idle.
void log_writer_start_fiber (log_writer_t *self, const char *name, fiber_fn *fn)
{
    fiber_t *fiber = fiber_start (actor_group (self->actor), name, fn, self, NULL);
    dt_assert (fiber);
}

// --- preparing segments --------------------------------------------------------------------------

// Whether the disk lives on its reserve.
static bool s_is_short (const log_writer_t *self)
{
    return self->options.reserve && disk_reserve_is_short (self->options.reserve);
}

// What must fit behind the entries there are. Once the reserve of a disk is touched nothing long is
// proposed any more, and every byte is for what frees space.
static uint64_t s_room_wanted (const log_writer_t *self)
{
    uint64_t payload_bytes =
        s_is_short (self) ? SHORT_PAYLOAD : log_store_payload_bytes_max (self->store);
    return log_store_entry_bytes (payload_bytes) + LOG_FLUSH_ALIGN;
}

// Where no further segment can be made, writes are refused before they could have to wait for one:
// while the longest entry still fits [DISK-11].
void log_writer_watch_room (log_writer_t *self)
{
    uint64_t wanted = s_room_wanted (self);
    if (self->no_spare && log_store_room (self->store) < wanted) {
        log_writer_tell_full (self, true);
    }
}

static void s_run_prepare (void *argument)
{
    log_writer_t *self = argument;
    bool again = true;
    while (again && !self->ending && !self->failed) {
        int rc = 0;
        if (self->store && log_store_wants_prepare (self->store)) {
            log_store_set_short (self->store, s_is_short (self));
            rc = log_store_prepare (self->store);
        }
        if (self->ending) {
            break;
        }
        const _Atomic int64_t *giving_way_ns = self->options.giving_way_ns;
        if (rc == DT_ERR_NO_SPACE && giving_way_ns && fiber_now_ns () < atomic_load (giving_way_ns)) {
            (void) fiber_condition_wait (self->prepare, fiber_now_ns () + GIVING_WAY_RETRY_NS);
            continue;
        }
        self->no_spare = rc == DT_ERR_NO_SPACE;
        if (self->no_spare) {
            log_writer_watch_room (self);
        } else if (rc != 0) {
            log_writer_fail (self, rc);
        } else if (self->store && !self->dirty) {
            log_writer_tell_full (self, false);
        }
        bool waits = rc == DT_ERR_NO_SPACE || self->full;
        again = waits || (self->store && log_store_wants_prepare (self->store));
        if (waits) {
            fiber_condition_wait (self->prepare, fiber_now_ns () + LOG_WRITER_FULL_RETRY_NS);
        }
    }
    self->preparing = false;
    fiber_condition_signal (self->rest);
}

// There may be something to prepare, or room again.
void log_writer_prepare (log_writer_t *self)
{
    if (self->preparing) {
        fiber_condition_signal_later (self->prepare);
    } else if (!self->ending) {
        self->preparing = true;
        log_writer_start_fiber (self, "prepare", s_run_prepare);
    }
}

// --- writes that take too long -------------------------------------------------------------------

static int64_t s_stall_ns (const log_writer_t *self)
{
    return (int64_t) self->options.stall_ms * 1000000;
}

// When the oldest write in progress began; 0: there is none.
static int64_t s_writing_since_ns (const log_writer_t *self)
{
    int64_t since_ns = 0;
    for (int i = 0; i < WRITES_MAX; i++) {
        int64_t began_ns = self->writes[i];
        since_ns = began_ns && (!since_ns || began_ns < since_ns) ? began_ns : since_ns;
    }
    return since_ns;
}

// The latest progress that counts for a write that has waited from since_ns on. A small write can queue
// behind megabytes of zeros, snapshots, reads and other logs, so their progress counts. It does so only
// for a while, because they may be on another disk.
static int64_t s_progress_ns (const log_writer_t *self, int64_t since_ns)
{
    const int64_t progress_ns = vfs_progress_ns (self->options.vfs);
    const int64_t latest_ns = since_ns + LOG_WRITER_QUEUED_STALLS * s_stall_ns (self);
    return progress_ns < latest_ns ? progress_ns : latest_ns;
}

static void s_tell_stalled (log_writer_t *self, bool on, int64_t since_ns)
{
    if (self->stalled == on || self->failed) {
        return;
    }
    self->stalled = on;
    int64_t taken_ms = (fiber_now_ns () - since_ns) / 1000000;
    if (on) {
        dt_log_warn (self->env, actor_name (self->actor),
                     "the disk under %s has not finished a write for %lld ms; writes are blocked "
                     "until it does",
                     self->directory, (long long) taken_ms);
    } else {
        dt_log_info (self->env, actor_name (self->actor),
                     "the disk under %s is completing writes again after stalling for %lld ms",
                     self->directory, (long long) taken_ms);
    }
    log_writer_stalled_t *stalled = log_writer_message_new (LOG_WRITER_STALLED);
    stalled->on = on;
    log_writer_answer (self, stalled);
}

// To be called around everything that waits for the disk to write. Returns what
// log_writer_end_write wants.
int64_t *log_writer_begin_write (log_writer_t *self)
{
    int64_t *write = self->writes;
    while (*write) {
        write++;
        dt_assert (write < self->writes + WRITES_MAX);
    }
    *write = fiber_now_ns ();
    if (!self->watching && !self->ending) {
        self->watching =
            fiber_start (actor_group (self->actor), "watch", log_writer_run_watch, self, NULL);
    }
    return write;
}

void log_writer_end_write (log_writer_t *self, int64_t *write, int rc)
{
    int64_t since_ns = *write;
    *write = 0;
    if (!self->stalled || (rc != 0 && rc != DT_ERR_NO_SPACE)) {
        return;
    }
    int64_t oldest_ns = s_writing_since_ns (self);
    if (!oldest_ns || fiber_now_ns () < oldest_ns + s_stall_ns (self)) {
        s_tell_stalled (self, false, since_ns);
        fiber_condition_signal_later (self->watch);
    }
}

void log_writer_note_progress (void *argument)
{
    log_writer_t *self = argument;
    const int64_t since_ns = s_writing_since_ns (self);
    if (!since_ns || self->failed || fiber_now_ns () - since_ns < s_stall_ns (self) / 8) {
        return;
    }
    for (int i = 0; i < WRITES_MAX; i++) {
        self->writes[i] = self->writes[i] ? fiber_now_ns () : 0;
    }
    if (self->stalled) {
        s_tell_stalled (self, false, since_ns);
        fiber_condition_signal_later (self->watch);
    } else {
        log_writer_answer (self, log_writer_message_new (LOG_WRITER_STALLED));
    }
}

// When the watcher looks again. It has to report progress before the owner's own timeout ends.
static int64_t s_next_look_ns (const log_writer_t *self, int64_t since_ns, int64_t deadline_ns)
{
    const int64_t half_ns = since_ns + s_stall_ns (self) / 2;
    const int64_t now_ns = fiber_now_ns ();
    const int64_t look_ns = now_ns < half_ns ? half_ns : now_ns + s_stall_ns (self) / 8;
    return look_ns < deadline_ns ? look_ns : deadline_ns;
}

// While quick writes follow each other the watcher wakes twice in stall_ms, however many there are.
// It is gone when it finds none.
void log_writer_run_watch (void *argument)
{
    log_writer_t *self = argument;
    int64_t since_ns;
    int64_t told_ns = fiber_now_ns ();
    while (!self->ending && (since_ns = s_writing_since_ns (self))) {
        const int64_t progress_ns = s_progress_ns (self, since_ns);
        const int64_t still_ns = progress_ns > since_ns ? progress_ns : since_ns;
        const int64_t deadline_ns = still_ns + s_stall_ns (self);
        if (self->stalled || fiber_now_ns () >= deadline_ns) {
            s_tell_stalled (self, true, since_ns);
            (void) fiber_condition_wait (self->watch, FIBER_FOREVER);
            continue;
        }
        if (progress_ns > told_ns && !self->failed) {
            told_ns = progress_ns;
            log_writer_answer (self, log_writer_message_new (LOG_WRITER_STALLED));
        }
        (void) fiber_condition_wait (self->watch, s_next_look_ns (self, since_ns, deadline_ns));
    }
    self->watching = false;
    fiber_condition_signal (self->rest);
}
