#include "dtkv/service/backup/backup_schedule.h"

#include <inttypes.h>
#include <pthread.h>
#include <stdlib.h>
#include <sys/param.h>
#include <time.h>

#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "base/dt_path_posix.h"
#include "dtkv/service/backup/backup_dir.h"
#include "dtkv/service/backup/backup_save.h"
#include "dtkv/service/backup/backup_shipper.h"
#include "dtkv/service/backup/backup_uploader.h"

enum {
    RETRY_FIRST_MS = 5000, // The pause after a failure doubles from here,
    RETRY_MAX_MS = 600000, // up to here or to backup-every.
    REST_MS = 500,         // Between two backups, even if one takes longer than backup-every.
    SETTLE_MS = 30000,     // For a node that has just started to find its cluster.
    SETTLE_LOOK_MS = 100,
    NAP_MAX_MS = 60000,    // The time for which the machine was suspended is noticed this late.
    UPLOAD_MIN_MS = 60000, // An upload may stall for backup-every, within these limits.
    UPLOAD_MAX_MS = 3600000,
    STOP_MS = 2000,           // For the thread to give up what it is doing.
    LAST_STEP_MS = 3000,      // For each page of the last round, and for the last upload,
    LAST_STEPS_MS = 10000,    // and for all of them.
    DIRECTORY_LOOK_MS = 1000, // While backup-dir cannot be used,
    DIRECTORY_CALM_MS = 5000, // and otherwise.
    EMPTY_LOOK_MS = 5000,     // While the cluster is empty. It grows to NAP_MAX_MS.
    FILLING_MS = 600000,      // After the first backup with data. It grows to backup-every,
    FILLING_FACTOR = 8,       // by this factor.
};

struct backup_schedule {
    backup_schedule_options_t options;
    const dt_env_t *env;  // That of the options.
    backup_store_t store; // Only the thread uses it.
    char *resolved;       // Owned: where the directory was last found.
    int64_t filling_ms;   // The next interval of a cluster that was empty; otherwise 0.
    backup_disk_t disk;
    backup_shipper_t shipper;
    backup_uploader_t uploader;
    pthread_t thread;

    atomic_bool lacks_directory;
    atomic_bool has_failed; // The last attempt.

    pthread_mutex_t lock;   // Guards the rest. It is never held during I/O.
    pthread_cond_t changed; // Signalled for `is_stopping` and `has_ended`.
    int64_t patience_ms;    // While the node is stopping: until when it waits for the thread.
    bool is_given_up;       // That time has passed.
    bool has_ended;         // The thread has nothing left to do.
    int64_t due_ms;         // When the next backup is or was due, on the clock of s_now_ms.
    backup_schedule_state_t state; // Without `overdue_ms` and `is_broken`.
};

// --- time ----------------------------------------------------------------------------------------

static int64_t s_now_ms (const backup_schedule_t *self)
{
    return backup_schedule_now_ms (self->env);
}

// Wait for a signal, but not beyond the deadline. The lock is held.
static void s_nap (backup_schedule_t *self, int64_t deadline_ms)
{
    int64_t left_ms = deadline_ms - s_now_ms (self);
    left_ms = left_ms < 0 ? 0 : left_ms < NAP_MAX_MS ? left_ms : NAP_MAX_MS;
    struct timespec until;
    clock_gettime (CLOCK_MONOTONIC, &until);
    const int64_t ns = until.tv_nsec + left_ms * 1000000;
    until = (struct timespec){until.tv_sec + ns / 1000000000, ns % 1000000000};
    (void) pthread_cond_timedwait (&self->changed, &self->lock, &until);
}

// Returns false if the node is stopping.
static bool s_sleep_until (backup_schedule_t *self, int64_t deadline_ms)
{
    pthread_mutex_lock (&self->lock);
    while (!*self->options.is_stopping && s_now_ms (self) < deadline_ms) {
        s_nap (self, deadline_ms);
    }
    pthread_mutex_unlock (&self->lock);
    return !*self->options.is_stopping;
}

// A stop waits for as long as the thread gets on.
static void s_note_step (backup_schedule_t *self)
{
    pthread_mutex_lock (&self->lock);
    if (!*self->options.is_stopping) {
        self->patience_ms = s_now_ms (self) + LAST_STEP_MS;
    }
    pthread_mutex_unlock (&self->lock);
}

bool backup_schedule_pause (backup_schedule_t *self, uint32_t duration_ms, bool may_ship)
{
    s_note_step (self);
    const int64_t deadline_ms = s_now_ms (self) + duration_ms;
    if (may_ship) {
        backup_shipper_keep_up (&self->shipper);
    }
    return s_sleep_until (self, deadline_ms);
}

static void s_make_due (backup_schedule_t *self)
{
    pthread_mutex_lock (&self->lock);
    self->due_ms = MIN (self->due_ms, s_now_ms (self));
    pthread_mutex_unlock (&self->lock);
}

// How long after the start the first backup is due. If the newest backup is from the distant future,
// one of the two clock readings was wrong, and its age is not known.
static int64_t s_first_wait_ms (const backup_schedule_t *self)
{
    const int64_t every_ms = (int64_t) self->options.every_ms;
    const int64_t age_ms = self->env->wall_ms (self->env) - (int64_t) self->store.newest_ms;
    if (self->store.newest_ms == 0 || age_ms >= every_ms || age_ms <= -every_ms) {
        return 0;
    }
    return every_ms - llabs (age_ms);
}

// The time from the backup that has just been taken to the next. A cluster that was empty is probably
// still being filled.
static int64_t s_next_interval_ms (backup_schedule_t *self)
{
    const int64_t interval_ms = self->filling_ms, every_ms = (int64_t) self->options.every_ms;
    if (interval_ms == 0 || interval_ms >= every_ms) {
        return every_ms;
    }
    self->filling_ms *= FILLING_FACTOR;
    return interval_ms;
}

// --- the directory -------------------------------------------------------------------------------

// A failure is logged if it is new, or if a backup needs the directory now.
static int s_check_directory (backup_schedule_t *self, bool is_needed)
{
    backup_why_t why;
    backup_store_set_path (&self->store, dt_path_follow (self->options.directory, &self->resolved));
    int rc = backup_disk_use (&self->disk, self->store.path, &why);
    rc = rc ? rc : backup_store_check_path (self->store.path, self->options.data_dir, &why);
    if (rc != 0 && (is_needed || !self->lacks_directory)) {
        dt_log_error (self->env, BACKUP_LOG_PART, "%s", why.text);
    }
    self->lacks_directory = rc != 0;
    return rc;
}

static int s_open_store (backup_schedule_t *self)
{
    int rc = s_check_directory (self, true);
    rc = rc ? rc : backup_store_open (&self->store);
    return rc ? rc : s_check_directory (self, true); // It may just have been made.
}

static void s_upload (backup_schedule_t *self, bool spares_newest)
{
    if (*self->options.upload && !*self->options.is_stopping &&
        s_check_directory (self, false) == 0) {
        backup_uploader_run (&self->uploader, spares_newest);
    }
}

// Between backups: keep an eye on the directory, ship the log, upload, and sleep. The wait ends early if a
// gap in the log or an empty disk makes a backup due. For a backup that `is_overdue`, it ends when the
// directory comes back. Returns false if the node is stopping.
static bool s_rest_until (backup_schedule_t *self, int64_t deadline_ms, bool is_overdue)
{
    for (bool lacked = self->lacks_directory;; lacked = self->lacks_directory) {
        const bool is_back = s_check_directory (self, false) == 0 && lacked;
        const bool is_emptied =
            is_back && (backup_store_open (&self->store) != 0 || self->store.newest_ms == 0);
        int64_t next_ms = backup_shipper_tend (&self->shipper);
        s_upload (self, false);
        if (is_emptied || backup_shipper_wants_base (&self->shipper)) {
            s_make_due (self);
        }
        const int64_t now_ms = s_now_ms (self);
        if (now_ms >= deadline_ms || (is_overdue ? is_back : now_ms >= self->due_ms)) {
            return !*self->options.is_stopping;
        }
        next_ms =
            MIN (next_ms, now_ms + (self->lacks_directory ? DIRECTORY_LOOK_MS : DIRECTORY_CALM_MS));
        if (!s_sleep_until (self, MIN (next_ms, deadline_ms))) {
            return false;
        }
    }
}

// --- one backup ----------------------------------------------------------------------------------

// `needs_data`: a backup of an empty cluster is dropped, with DT_ERR_AGAIN.
static int s_save (backup_schedule_t *self, bool needs_data)
{
    const backup_schedule_options_t *options = &self->options;
    backup_manifest_t manifest = {0};
    char name[BACKUP_STORE_NAME_BYTES];
    char path[BACKUP_STORE_PATH_BYTES];
    const char *earlier = backup_store_newest (&self->store, path);
    int rc = backup_save (&(backup_save_options_t){.directory = self->store.unfinished,
                                                   .earlier = earlier,
                                                   .source = options->begin (options->context),
                                                   .env = self->env,
                                                   .recipients = options->recipients,
                                                   .recipients_count = options->recipients_count},
                          &manifest);
    if (rc == 0 && needs_data && manifest.is_empty) {
        (void) backup_store_open (&self->store); // It removes the draft.
        rc = DT_ERR_AGAIN;
    }
    rc = rc ? rc : backup_store_add (&self->store, &manifest, name);
    backup_why_t why;
    const bool has_defects = backup_defects_explain (backup_manifest_defects (&manifest), &why);
    options->end (options->context, rc == 0 && !has_defects);
    if (rc == 0 && has_defects) {
        dt_log_warn (self->env, BACKUP_LOG_PART,
                     "the backup %s/%s is saved, but %s. It does not reset the alert for old "
                     "backups",
                     self->store.path, name, why.text);
    } else if (rc == 0) {
        dt_log_info (self->env, BACKUP_LOG_PART, "the backup %s/%s is complete, with %zu group%s",
                     self->store.path, name, manifest.groups_count,
                     manifest.groups_count == 1 ? "" : "s");
    }
    backup_manifest_deinit (&manifest);
    return rc;
}

// --- the schedule --------------------------------------------------------------------------------

static void s_publish (backup_schedule_t *self, backup_schedule_state_t *state, int64_t due_ms)
{
    state->newest_ms = self->store.newest_ms;
    state->count = self->store.count;
    state->count_kept = self->store.count_kept;
    pthread_mutex_lock (&self->lock);
    self->state = *state;
    self->due_ms = due_ms;
    pthread_mutex_unlock (&self->lock);
}

// Try until a backup is complete. Returns when that one began, or -1 if the node is stopping.
static int64_t s_persist (backup_schedule_t *self, backup_schedule_state_t *state)
{
    const uint64_t every_ms = self->options.every_ms;
    const uint64_t longest_ms = every_ms < RETRY_MAX_MS ? every_ms : RETRY_MAX_MS;
    for (uint64_t pause_ms = RETRY_FIRST_MS;; pause_ms *= 2) {
        const int64_t began_ms = s_now_ms (self);
        int rc = s_open_store (self);
        rc = rc ? rc : s_save (self, false);
        if (rc == 0) {
            self->has_failed = false;
            return began_ms;
        }
        if (*self->options.is_stopping) {
            dt_log_info (self->env, BACKUP_LOG_PART,
                         "the backup is cancelled: the node is stopping");
            return -1;
        }
        pause_ms = pause_ms < longest_ms ? pause_ms : longest_ms;
        state->failures++;
        state->is_failing = true;
        s_publish (self, state, self->due_ms);
        dt_log_error (
            self->env, BACKUP_LOG_PART,
            "the scheduled backup has failed for the reason above; the next attempt is in "
            "%" PRIu64 " s",
            pause_ms / 1000);
        self->has_failed = true;
        if (!s_rest_until (self, s_now_ms (self) + (int64_t) pause_ms, true)) {
            return -1;
        }
    }
}

// What retention is about to remove gets a last chance to be uploaded.
static int s_prune (backup_schedule_t *self)
{
    self->uploader.retry_ms = self->uploader.pause_ms = 0;
    s_upload (self, true);
    const size_t due = backup_uploader_count_due (&self->uploader);
    int rc = s_check_directory (self, true);
    rc = rc ? rc : backup_store_prune (&self->store, self->options.keep);
    self->shipper.has_measured = false;
    if (backup_uploader_count_due (&self->uploader) < due) {
        backup_uploader_note_gap (&self->uploader);
    }
    return rc;
}

// After the backup of an empty cluster, take another as soon as there is data, and return when it began.
// Returns -1 if the next regular backup comes first, or if the node is stopping.
static int64_t s_await_data (backup_schedule_t *self)
{
    for (int64_t pause_ms = EMPTY_LOOK_MS; self->store.is_newest_empty;
         pause_ms = MIN (pause_ms + pause_ms / 4, NAP_MAX_MS)) {
        const int64_t began_ms = s_now_ms (self) + pause_ms;
        if (began_ms >= self->due_ms || !s_rest_until (self, began_ms, false)) {
            break;
        }
        if (!self->lacks_directory && backup_store_open (&self->store) == 0 &&
            s_save (self, true) == 0) {
            self->filling_ms = FILLING_MS;
            return began_ms;
        }
    }
    return -1;
}

static void s_follow_schedule (backup_schedule_t *self)
{
    backup_schedule_state_t state = {0};
    // If the directory cannot be read, a backup is due at once, and its failure is reported.
    (void) s_open_store (self);
    const int64_t wait_ms = s_first_wait_ms (self), settled_ms = s_now_ms (self) + SETTLE_MS;
    s_publish (self, &state, s_now_ms (self) + wait_ms);
    dt_log_info (self->env, BACKUP_LOG_PART, "the next backup to %s is due in %" PRId64 " s",
                 self->store.path, wait_ms / 1000);
    if (wait_ms < SETTLE_MS && !self->options.has_settled (self->options.context)) {
        dt_log_info (self->env, BACKUP_LOG_PART,
                     "the backup waits up to %d s for this node to be ready and, in a cluster, to "
                     "find the catalog",
                     SETTLE_MS / 1000);
    }
    while (!*self->options.is_stopping && s_now_ms (self) < settled_ms &&
           !self->options.has_settled (self->options.context)) {
        (void) backup_schedule_pause (self, SETTLE_LOOK_MS, false);
    }
    backup_shipper_follow (&self->shipper);
    for (;;) {
        int64_t began_ms = s_await_data (self);
        if (began_ms < 0 && s_rest_until (self, self->due_ms, false)) {
            began_ms = s_persist (self, &state);
        }
        if (began_ms < 0) {
            return;
        }
        state.completed++;
        state.duration_ms = (uint64_t) (s_now_ms (self) - began_ms);
        backup_shipper_follow (&self->shipper);
        state.is_failing = s_prune (self) != 0;
        state.failures += state.is_failing;
        const int64_t due_ms = began_ms + s_next_interval_ms (self);
        const int64_t rested_ms = s_now_ms (self) + REST_MS;
        s_publish (self, &state, due_ms > rested_ms ? due_ms : rested_ms);
    }
}

// For a stop at which the log cannot be continued, or has not begun.
static bool s_save_last (backup_schedule_t *self)
{
    if (!self->options.has_settled (self->options.context) || s_open_store (self) != 0 ||
        s_save (self, false) != 0) {
        return false;
    }
    s_note_step (self);
    backup_shipper_follow (&self->shipper);
    (void) s_prune (self); // It logs a failure.
    return true;
}

// The source gives up while `is_stopping` is set, so that is taken back for the last round.
static void s_ship_last_writes (backup_schedule_t *self)
{
    pthread_mutex_lock (&self->lock);
    const bool may_ship = self->options.log_every_ms > 0 && !self->is_given_up;
    *self->options.is_stopping = !may_ship;
    pthread_mutex_unlock (&self->lock);
    if (!may_ship) {
        return;
    }
    s_note_step (self);
    self->options.end_writes (self->options.context);
    backup_why_t why;
    const int rc = backup_shipper_finish (&self->shipper, &why);
    const bool is_saved = rc == DT_ERR_GAP && s_save_last (self);
    if (rc != 0 && !is_saved) {
        dt_log_warn (self->env, BACKUP_LOG_PART,
                     "the last writes before this stop may be missing from backup-dir: %s",
                     why.text);
        return;
    }
    if (!is_saved && !self->options.uploads_log) {
        return;
    }
    s_note_step (self);
    self->shipper.due_ms = INT64_MAX;
    self->uploader.retry_ms = 0;
    s_upload (self, false);
    if (backup_uploader_count_due (&self->uploader) > 0) {
        dt_log_warn (
            self->env, BACKUP_LOG_PART,
            "the last writes are in backup-dir, but are not uploaded until the next start");
    }
}

static void *s_run (void *argument)
{
    backup_schedule_t *self = argument;
    (void) pthread_setname_np (pthread_self (), "backup");
    s_follow_schedule (self);
    s_ship_last_writes (self);
    pthread_mutex_lock (&self->lock);
    self->has_ended = true;
    pthread_cond_broadcast (&self->changed);
    pthread_mutex_unlock (&self->lock);
    return NULL;
}

static void s_free (backup_schedule_t *self)
{
    backup_shipper_deinit (&self->shipper);
    backup_store_deinit (&self->store);
    free (self->resolved);
    pthread_cond_destroy (&self->changed);
    pthread_mutex_destroy (&self->lock);
    free (self);
}

int backup_schedule_start (backup_schedule_t **self_p, const backup_schedule_options_t *options)
{
    backup_schedule_t *self = *self_p = dt_zalloc (1, sizeof *self);
    self->options = *options;
    self->env = options->env;
    self->due_ms = s_now_ms (self);
    backup_store_init (&self->store, options->directory, options->node_id, options->directory_id,
                       self->env);
    self->disk = (backup_disk_t){options->directory, options->data_dir, .env = self->env};
    self->uploader = (backup_uploader_t){
        .command = {.command = options->upload,
                    .patience_ms =
                        MIN (MAX ((int64_t) options->every_ms, UPLOAD_MIN_MS), UPLOAD_MAX_MS),
                    .is_stopping = options->is_stopping,
                    .meanwhile = backup_shipper_keep_up,
                    .context = &self->shipper},
        .takes_log = options->uploads_log,
        .store = &self->store};
    backup_shipper_init (&self->shipper, &self->options, &self->disk, &self->uploader);
    if (*options->upload && !options->uploads_log && options->log_every_ms > 0) {
        dt_log_warn (self->env, BACKUP_LOG_PART,
                     "only backups are uploaded, and not the log between them. If the command of "
                     "backup-upload stores each stream under its whole name, $DONGTING_BACKUP, set "
                     "backup-upload-log = yes");
    }
    pthread_condattr_t attributes;
    pthread_condattr_init (&attributes);
    pthread_condattr_setclock (&attributes, CLOCK_MONOTONIC);
    pthread_cond_init (&self->changed, &attributes);
    pthread_condattr_destroy (&attributes);
    pthread_mutex_init (&self->lock, NULL);
    int error = pthread_create (&self->thread, NULL, s_run, self);
    if (error != 0) {
        dt_log_error (self->env, BACKUP_LOG_PART, "cannot start a thread: %s", strerror (error));
        s_free (self);
        *self_p = NULL;
        return DT_ERR_BUSY;
    }
    return 0;
}

backup_schedule_state_t backup_schedule_state (backup_schedule_t *self)
{
    pthread_mutex_lock (&self->lock);
    backup_schedule_state_t state = self->state;
    const int64_t overdue_ms = s_now_ms (self) - self->due_ms;
    pthread_mutex_unlock (&self->lock);
    state.overdue_ms = overdue_ms > 0 ? (uint64_t) overdue_ms : 0;
    state.log_reach_ms = self->shipper.reach_ms;
    state.is_log_behind = backup_shipper_is_behind (&self->shipper);
    state.lacks_upload = self->uploader.has_failed || self->uploader.has_gap;
    state.failures += self->uploader.failures;
    state.is_failing |= state.lacks_upload || state.is_log_behind;
    state.is_broken = self->lacks_directory || self->has_failed;
    return state;
}

// The lock is held.
static void s_await_end (backup_schedule_t *self, int64_t latest_ms)
{
    *self->options.is_stopping = true;
    self->patience_ms = s_now_ms (self) + STOP_MS;
    pthread_cond_broadcast (&self->changed);
    while (!self->has_ended && s_now_ms (self) < MIN (self->patience_ms, latest_ms)) {
        s_nap (self, MIN (self->patience_ms, latest_ms));
    }
}

int backup_schedule_stop (backup_schedule_t *self)
{
    pthread_mutex_lock (&self->lock);
    s_await_end (self, s_now_ms (self) + LAST_STEPS_MS);
    self->is_given_up = true;
    if (!*self->options.is_stopping) { // The last round has begun.
        s_await_end (self, INT64_MAX);
    }
    const bool has_ended = self->has_ended;
    pthread_mutex_unlock (&self->lock);
    if (!has_ended) {
        dt_log_warn (self->env, BACKUP_LOG_PART,
                     "not waiting for the file system of %s; the next start cleans up there",
                     self->options.directory);
        return DT_ERR_TIMEOUT;
    }
    pthread_join (self->thread, NULL);
    s_free (self);
    return 0;
}
