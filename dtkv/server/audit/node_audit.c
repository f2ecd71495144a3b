#include "dtkv/server/audit/node_audit.h"

#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_file_watch_posix.h"
#include "base/dt_memory.h"
#include "base/dt_path_posix.h"
#include "base/dt_sorted.h"
#include "dtkv/server/audit/node_audit_file.h"

enum {
    ROOM_BYTES = 16 * 1024 * 1024,    // machines wait while more is not written
    WAITING_BYTES = 64 * 1024 * 1024, // what comes all the same, from a disk that fails, is lost
    SYNC_BYTES = 32 * 1024 * 1024,    // more are not left to the kernel: a sync stays short
    KEPT_BYTES = 256 * 1024,          // memory of a quiet node
    GATHER_US = 2000,                 // one write for the lines of so long
    RETRY_MS = 1000,
    WATCH_MS = 1000, // between looks at a file that nothing is written to
    CLOSE_MS = 5000,
};

#define HANGS_NS (5 * INT64_C (1000000000)) // a write that takes longer

static const char s_part[] = "audit";

// The lines of one group.
typedef struct {
    dtkv_audit_t audit; // first: what the machine sees
    node_audit_t *owner;
    uint64_t told;       // entry of the last line that was taken or lost
    uint64_t lost_first; // entries that no line can be kept for, now; 0: none
    uint64_t lost_last;  //
} s_group_t;

typedef struct {
    uint32_t group_id; // first, for dt_sorted.h
    s_group_t *group;  // owned; it never moves
} s_listed_t;

struct node_audit {
    char *path;     // owned
    char *resolved; // Owned: where the file was last found.
    const dt_env_t *env;
    uint32_t node_id;
    uint64_t directory_id;
    pthread_t thread;
    pthread_mutex_t lock;   // of what follows; held for copies of memory only
    pthread_cond_t changed; // the thread has something to do
    dt_buffer_t waiting;    // whole lines
    uint64_t taken;         // bytes that ever waited
    s_listed_t *groups;     // owned; ascending by id
    size_t groups_count;
    bool reopens;
    bool syncs;
    bool ends;
    atomic_uint_least64_t written;     // bytes of `taken` that are in the file,
    atomic_uint_least64_t synced;      // and on the disk
    atomic_uint_least64_t lines_lost;  //
    atomic_bool failing;               // the last write or sync failed
    atomic_int_least64_t busy_from_ns; // a write goes on since then; 0: none does
    atomic_bool ended;
    // The thread alone uses these once it runs.
    int fd;
    off_t file_bytes;               // its size, unless somebody truncated it
    dt_file_watch_t watch;          // whether that is still the file at `path`
    bool lacks_file;                // it is not, and the log has said that a new one cannot be made
    node_audit_progress_t progress; // what the file holds
    dt_buffer_t batch;              // lines being written
    size_t done;                    // bytes of them
    uint64_t batch_end;             // of `taken`, behind them
};

// --- lines of machines ---------------------------------------------------------------------------

static void s_wake (node_audit_t *self)
{
    pthread_cond_signal (&self->changed);
}

static bool s_has_place (const node_audit_t *self, const s_group_t *group, size_t bytes)
{
    return group->lost_first == 0 && self->waiting.bytes + bytes <= WAITING_BYTES;
}

static void s_lose (node_audit_t *self, s_group_t *group, uint64_t from, uint64_t to)
{
    group->lost_first = group->lost_first ? group->lost_first : from;
    group->lost_last = to;
    atomic_fetch_add (&self->lines_lost, 1);
}

static void s_append (node_audit_t *self, const void *lines, size_t bytes)
{
    bool idle = self->waiting.bytes == 0;
    dt_buffer_append (&self->waiting, lines, bytes);
    self->taken += bytes;
    if (idle) {
        s_wake (self);
    }
}

static void s_take (dtkv_audit_t *audit, const uint8_t *line, size_t bytes)
{
    s_group_t *group = (s_group_t *) audit;
    node_audit_t *self = group->owner;
    pthread_mutex_lock (&self->lock);
    if (s_has_place (self, group, bytes)) {
        s_append (self, line, bytes);
    } else {
        s_lose (self, group, group->told + 1, audit->known);
    }
    group->told = audit->known;
    pthread_mutex_unlock (&self->lock);
}

static void s_append_missing (node_audit_t *self, uint32_t group_id, uint64_t from, uint64_t to)
{
    dt_buffer_t line = {0};
    dtkv_audit_write_missing (&line, group_id, from, to, (uint64_t) self->env->wall_ms (self->env));
    s_append (self, line.data, line.bytes);
    dt_buffer_deinit (&line);
}

static void s_skip (dtkv_audit_t *audit, uint64_t index)
{
    s_group_t *group = (s_group_t *) audit;
    node_audit_t *self = group->owner;
    if (index <= audit->known) {
        return;
    }
    pthread_mutex_lock (&self->lock);
    if (s_has_place (self, group, 0)) {
        s_append_missing (self, audit->group_id, group->told + 1, index);
    } else {
        s_lose (self, group, group->told + 1, index);
    }
    group->told = index;
    pthread_mutex_unlock (&self->lock);
    audit->known = index;
    dt_log_warn (self->env, s_part,
                 "group %u was restored from a snapshot, so some of its entries are missing from "
                 "the audit file %s. The file records the gap. The audit files of other nodes may "
                 "have the missing entries",
                 audit->group_id, self->path);
}

static s_group_t *s_group (node_audit_t *self, uint32_t group_id)
{
    s_listed_t *listed =
        dt_sorted_put (&self->groups, &self->groups_count, sizeof *listed, group_id);
    if (!listed->group) {
        listed->group = dt_zalloc (1, sizeof *listed->group);
        listed->group->owner = self;
        listed->group->audit = (dtkv_audit_t){.group_id = group_id, .take = s_take, .skip = s_skip};
    }
    return listed->group;
}

dtkv_audit_t *node_audit_of_group (node_audit_t *self, uint32_t group_id)
{
    pthread_mutex_lock (&self->lock);
    s_group_t *group = s_group (self, group_id);
    pthread_mutex_unlock (&self->lock);
    return &group->audit;
}

// --- the thread: writing -------------------------------------------------------------------------

static void s_fail (node_audit_t *self, const char *what, int error)
{
    if (!atomic_exchange (&self->failing, true)) {
        dt_log_error (
            self->env, s_part,
            "%s %s: %s. Client writes continue. Up to %d MiB of audit lines are buffered in "
            "memory; further lines are lost. Free disk space, or check the file's permissions",
            what, self->path, strerror (error), WAITING_BYTES >> 20);
    }
}

static void s_begin_file (node_audit_t *self)
{
    dt_buffer_t lines = {0};
    node_audit_progress_begin (&self->progress, self->node_id, self->directory_id,
                               (uint64_t) self->env->wall_ms (self->env), &lines);
    if (self->batch.bytes > self->done) {
        dt_buffer_append (&lines, self->batch.data + self->done, self->batch.bytes - self->done);
    }
    dt_buffer_deinit (&self->batch);
    self->batch = lines;
    self->done = 0;
}

// Somebody else may have put the new file there. Our first line must not be glued to its last one.
static void s_end_last_line (node_audit_t *self, int fd)
{
    char last = '\n';
    off_t bytes = lseek (fd, 0, SEEK_END);
    if (bytes > 0 && pread (fd, &last, 1, bytes - 1) == 1 && last != '\n' &&
        write (fd, "\n", 1) != 1) {
        s_fail (self, "cannot write", errno);
    }
    self->file_bytes = lseek (fd, 0, SEEK_END);
}

// What was taken before is in the old file, or else begins the new one.
static void s_change_file (node_audit_t *self, int fd)
{
    s_end_last_line (self, fd);
    // A line of which the old file took a part only goes to the new one. The new file says where
    // this one ends: that has to be true after a power cut, too.
    size_t begun = self->progress.begun.bytes;
    if ((begun > 0 && ftruncate (self->fd, lseek (self->fd, 0, SEEK_END) - (off_t) begun) != 0) ||
        fdatasync (self->fd) != 0) {
        s_fail (self, "cannot finish writing the previous audit file", errno);
    }
    self->done -= begun;
    node_audit_progress_drop_partial (&self->progress);
    close (self->fd);
    self->fd = fd;
    self->watch = (dt_file_watch_t){0};
    self->lacks_file = false;
    s_begin_file (self);
}

static void s_reopen (node_audit_t *self)
{
    const char *why;
    if (node_audit_file_is_at (self->fd, dt_path_follow (self->path, &self->resolved))) {
        return;
    }
    int fd = node_audit_file_open (dt_path_follow (self->path, &self->resolved), &why);
    if (fd < 0) {
        dt_log_error (self->env, s_part, "cannot reopen %s; still writing to the old file: %s",
                      self->path, why);
        return;
    }
    s_change_file (self, fd);
    dt_log_info (self->env, s_part, "%s continues in a new file", self->path);
}

// The new file shows that it does not follow an ordinary rotation.
static void s_note_loss (node_audit_t *self, const char *details)
{
    dtkv_act_write (&self->batch, &(dtkv_act_t){
                                      .wall_ms = (uint64_t) self->env->wall_ms (self->env),
                                      .operation = "audit_file_lost",
                                      .details = {(const uint8_t *) details, strlen (details)},
                                  });
}

static bool s_is_truncated (const node_audit_t *self)
{
    struct stat file;
    return fstat (self->fd, &file) == 0 && file.st_size < self->file_bytes;
}

// Continue in the same file, as if it were a new one.
static void s_begin_after_truncation (node_audit_t *self)
{
    s_end_last_line (self, self->fd);
    self->done -= self->progress.begun.bytes; // a line that was written in part is written again
    node_audit_progress_drop_partial (&self->progress);
    s_begin_file (self);
    s_note_loss (self, "the audit file was truncated while in use");
    dt_log_warn (self->env, s_part,
                 "audit file %s was truncated; the file now records that lines were lost",
                 self->path);
}

// Create the file again if somebody deleted, replaced or moved it. False: it is deleted and there is
// no new one, so lines have to wait in memory.
static bool s_follow_file (node_audit_t *self)
{
    const char *why;
    int64_t now_ns = self->env->now_ns (self->env);
    atomic_store (&self->busy_from_ns, now_ns);
    const char *path = dt_path_follow (self->path, &self->resolved);
    dt_file_fate_t fate = dt_file_watch (&self->watch, self->fd, path, now_ns);
    if (s_is_truncated (self)) {
        s_begin_after_truncation (self);
    }
    atomic_store (&self->busy_from_ns, 0);
    if (fate == DT_FILE_IN_PLACE) {
        return true;
    }
    int fd = node_audit_file_open (path, &why);
    if (fd >= 0) {
        s_change_file (self, fd);
        if (fate == DT_FILE_DELETED) {
            s_note_loss (self, "the previous audit file was deleted or replaced while in use");
        }
        dt_log_warn (self->env, s_part, "audit file %s was %s; it was created again", self->path,
                     dt_file_fate_text (fate));
        return true;
    }
    if (!self->lacks_file) {
        self->lacks_file = true;
        dt_log_error (self->env, s_part, "audit file %s was %s and cannot be created again: %s",
                      self->path, dt_file_fate_text (fate), why);
    }
    if (fate == DT_FILE_DELETED) {
        atomic_store (&self->failing, true);
    }
    return fate != DT_FILE_DELETED;
}

// The disk takes lines again: say which ones it did not.
static void s_recover (node_audit_t *self)
{
    dt_log_info (self->env, s_part, "writing to %s works again", self->path);
    pthread_mutex_lock (&self->lock);
    for (size_t i = 0; i < self->groups_count; i++) {
        s_group_t *group = self->groups[i].group;
        if (group->lost_first) {
            s_append_missing (self, group->audit.group_id, group->lost_first, group->lost_last);
            group->lost_first = 0;
        }
    }
    pthread_mutex_unlock (&self->lock);
}

// Write on. False: the disk does not take it.
static bool s_write (node_audit_t *self)
{
    while (self->done < self->batch.bytes) {
        atomic_store (&self->busy_from_ns, self->env->now_ns (self->env));
        ssize_t bytes =
            write (self->fd, self->batch.data + self->done, self->batch.bytes - self->done);
        int error = errno;
        atomic_store (&self->busy_from_ns, 0);
        if (bytes > 0) {
            node_audit_progress_feed (&self->progress, self->batch.data + self->done,
                                      (size_t) bytes);
            self->done += (size_t) bytes;
            self->file_bytes += bytes;
        } else if (bytes == 0 || error != EINTR) {
            s_fail (self, "cannot write", error);
            return false;
        }
    }
    atomic_store (&self->written, self->batch_end);
    return true;
}

static bool s_sync (node_audit_t *self)
{
    atomic_store (&self->busy_from_ns, self->env->now_ns (self->env));
    int rc = fdatasync (self->fd);
    atomic_store (&self->busy_from_ns, 0);
    if (rc != 0) {
        s_fail (self, "cannot sync", errno);
        return false;
    }
    atomic_store (&self->synced, self->batch_end);
    return true;
}

// --- the thread: start and stop ------------------------------------------------------------------

// What there is to do.
typedef struct {
    bool reopens;
    bool syncs;
    bool ends;
} s_task_t;

static bool s_has_task (const node_audit_t *self)
{
    return self->waiting.bytes > 0 || self->reopens || self->syncs || self->ends;
}

static void s_wait_ms (node_audit_t *self, uint32_t ms)
{
    struct timespec until;
    clock_gettime (CLOCK_REALTIME, &until);
    until.tv_sec += ms / 1000;
    (void) pthread_cond_timedwait (&self->changed, &self->lock, &until);
}

// Wait for something to do. What could not be written is tried again meanwhile.
static s_task_t s_fetch (node_audit_t *self)
{
    pthread_mutex_lock (&self->lock);
    bool stuck = self->done < self->batch.bytes;
    if (stuck && !self->reopens && !self->ends) {
        s_wait_ms (self, RETRY_MS);
    }
    if (!stuck && !s_has_task (self)) {
        s_wait_ms (self, WATCH_MS);
    }
    const s_task_t task = {self->reopens, self->syncs, self->ends};
    self->reopens = false;
    if (!stuck) {
        dt_buffer_t empty = self->batch;
        dt_buffer_clear (&empty);
        if (empty.capacity > KEPT_BYTES) {
            dt_buffer_deinit (&empty);
        }
        self->batch = self->waiting;
        self->waiting = empty;
        self->batch_end = self->taken;
        self->done = 0;
        self->syncs = false;
    }
    pthread_mutex_unlock (&self->lock);
    return task;
}

static uint64_t s_taken (node_audit_t *self)
{
    pthread_mutex_lock (&self->lock);
    uint64_t taken = self->taken;
    pthread_mutex_unlock (&self->lock);
    return taken;
}

static void *s_run (void *argument)
{
    node_audit_t *self = argument;
    (void) s_write (self); // what a new file begins with
    for (;;) {
        s_task_t task = s_fetch (self);
        bool good = s_follow_file (self) && s_write (self);
        if (task.reopens) {
            s_reopen (self);
            good = s_follow_file (self) && s_write (self);
        }
        bool much = self->batch_end - atomic_load (&self->synced) > SYNC_BYTES;
        // An empty batch proves nothing about a disk that has failed; a sync does.
        bool syncs = task.syncs || much || atomic_load (&self->failing);
        good = good && (!syncs || s_sync (self));
        if (good && atomic_load (&self->failing)) {
            s_recover (self);
            atomic_store (&self->failing, false);
        } else if (task.ends && (!good || self->batch_end == s_taken (self))) {
            break;
        } else if (good) {
            usleep (GATHER_US);
        }
    }
    atomic_store (&self->ended, true);
    return NULL;
}

// --- from outside --------------------------------------------------------------------------------

static bool s_is_stuck (node_audit_t *self)
{
    int64_t from_ns = atomic_load (&self->busy_from_ns);
    return atomic_load (&self->failing) ||
           (from_ns != 0 && self->env->now_ns (self->env) - from_ns > HANGS_NS);
}

bool node_audit_take_act (node_audit_t *self, const dtkv_act_t *act)
{
    dt_buffer_t line = {0};
    dtkv_act_write (&line, act);
    pthread_mutex_lock (&self->lock);
    bool fits = self->waiting.bytes + line.bytes <= WAITING_BYTES;
    if (fits) {
        s_append (self, line.data, line.bytes);
        self->syncs = true;
    } else {
        atomic_fetch_add (&self->lines_lost, 1);
    }
    pthread_mutex_unlock (&self->lock);
    dt_buffer_deinit (&line);
    return fits && !s_is_stuck (self);
}

static bool s_has_room (void *context)
{
    node_audit_t *self = context;
    return s_taken (self) - atomic_load (&self->written) < ROOM_BYTES || s_is_stuck (self);
}

// Many entries have no line: the file says that it lacks none of those that the log may forget.
static uint64_t s_mark (void *context, uint32_t group_id, uint64_t index)
{
    node_audit_t *self = context;
    pthread_mutex_lock (&self->lock);
    s_group_t *group = s_group (self, group_id);
    if (index > group->told && s_has_place (self, group, 0)) {
        dt_buffer_t line = {0};
        dtkv_audit_write_complete (&line, group_id, index,
                                   (uint64_t) self->env->wall_ms (self->env));
        s_append (self, line.data, line.bytes);
        dt_buffer_deinit (&line);
        group->told = group->audit.known = index;
    }
    uint64_t taken = self->taken;
    pthread_mutex_unlock (&self->lock);
    return taken;
}

// With a file that cannot be written the log may forget all the same: it would fill the disk. The
// next start finds that lines are missing, and says so in the file.
static bool s_is_safe (void *context, uint64_t mark)
{
    node_audit_t *self = context;
    if (atomic_load (&self->synced) >= mark || s_is_stuck (self)) {
        return true;
    }
    pthread_mutex_lock (&self->lock);
    self->syncs = true;
    s_wake (self);
    pthread_mutex_unlock (&self->lock);
    return false;
}

raft_side_effects_t node_audit_side_effects (node_audit_t *self)
{
    return (raft_side_effects_t){self, s_has_room, s_mark, s_is_safe};
}

void node_audit_reopen (node_audit_t *self)
{
    pthread_mutex_lock (&self->lock);
    self->reopens = true;
    s_wake (self);
    pthread_mutex_unlock (&self->lock);
}

node_audit_state_t node_audit_state (node_audit_t *self)
{
    return self ? (node_audit_state_t){atomic_load (&self->lines_lost),
                                       s_taken (self) - atomic_load (&self->written),
                                       s_is_stuck (self)}
                : (node_audit_state_t){0};
}

static void s_free (node_audit_t *self)
{
    for (size_t i = 0; i < self->groups_count; i++) {
        dtkv_audit_deinit (&self->groups[i].group->audit);
        free (self->groups[i].group);
    }
    free (self->groups);
    if (self->fd >= 0) {
        close (self->fd);
    }
    node_audit_progress_deinit (&self->progress);
    dt_buffer_deinit (&self->batch);
    dt_buffer_deinit (&self->waiting);
    pthread_mutex_destroy (&self->lock);
    pthread_cond_destroy (&self->changed);
    free (self->path);
    free (self->resolved);
    free (self);
}

static int s_open (node_audit_t *self, const char **why)
{
    self->fd = node_audit_file_open (dt_path_follow (self->path, &self->resolved), why);
    if (self->fd < 0) {
        return self->fd;
    }
    int rc = node_audit_file_read (self->fd, self->path, self->directory_id, self->env,
                                   &self->progress, why);
    if (rc != 0) {
        return rc;
    }
    // Lines of another data directory say nothing about this one's log.
    bool ours =
        self->progress.directory_id == self->directory_id || self->progress.directory_id == 0;
    if (!ours) {
        self->progress.count = 0;
    }
    for (size_t i = 0; i < self->progress.count; i++) {
        s_group_t *group = s_group (self, self->progress.places[i].group_id);
        group->told = group->audit.known = self->progress.places[i].index;
    }
    self->file_bytes = lseek (self->fd, 0, SEEK_END);
    if (!ours || self->file_bytes == 0) {
        s_begin_file (self);
    }
    return 0;
}

int node_audit_open (node_audit_t **self_p, const node_audit_options_t *options)
{
    node_audit_t *self = dt_zalloc (1, sizeof *self);
    self->path = dt_strdup (options->path);
    self->env = options->env;
    self->node_id = options->node_id;
    self->directory_id = options->directory_id;
    pthread_mutex_init (&self->lock, NULL);
    pthread_cond_init (&self->changed, NULL);
    const char *why = "";
    int rc = s_open (self, &why);
    if (rc != 0) {
        dt_log_error (self->env, s_part, "cannot append to audit-file %s: %s", self->path, why);
        s_free (self);
        return rc;
    }
    // Signals are blocked in the thread that starts a node.
    int error = pthread_create (&self->thread, NULL, s_run, self);
    dt_assert (error == 0);
    *self_p = self;
    return 0;
}

void node_audit_close (node_audit_t **self_p)
{
    node_audit_t *self = *self_p;
    *self_p = NULL;
    if (!self) {
        return;
    }
    pthread_mutex_lock (&self->lock);
    self->ends = true;
    s_wake (self);
    pthread_mutex_unlock (&self->lock);
    for (int i = 0; i < CLOSE_MS && !atomic_load (&self->ended); i++) {
        (void) nanosleep (&(struct timespec){.tv_nsec = 1000000}, NULL);
    }
    if (atomic_load (&self->ended)) { // else its thread goes with the process
        pthread_join (self->thread, NULL);
        s_free (self);
    }
}
