#include "dtkv/dtd/dtd_backup.h"

#include <inttypes.h>
#include <pthread.h>
#include <stdlib.h>
#include <time.h>

#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "dtkv/backup/backup_dir.h"
#include "dtkv/backup/backup_save.h"
#include "dtkv/dtd/dtd_backup_source.h"
#include "dtkv/dtd/dtd_backup_store.h"

enum {
    RETRY_FIRST_MS = 5000, // The pause after a failure doubles from here,
    RETRY_MAX_MS = 600000, // up to here or to backup-every.
    REST_MS = 500,         // Between two backups, even if one takes longer than backup-every.
    SETTLE_MS = 30000,     // For a node that has just started to find its cluster.
    SETTLE_LOOK_MS = 100,
    NAP_MAX_MS = 60000, // The time for which the machine was suspended is noticed this late.
    STOP_MS = 2000,
    DIRECTORY_LOOK_MS = 1000, // While backup-dir cannot be used. Otherwise it is NAP_MAX_MS.
};

struct dtd_backup {
    const node_config_t *config;        // Borrowed. The settings of backups never change.
    const dt_env_t *env;                // Borrowed.
    dtd_backup_recipients_t recipients; // As checked at the start.
    dtd_backup_port_t port;             // For the source of each backup.
    dtd_backup_store_t store;           // Only the thread uses it.
    pthread_t thread;

    atomic_bool lacks_directory;
    atomic_bool has_failed; // The last attempt.
    atomic_bool is_stopping;
    pthread_mutex_t node_lock; // The thread holds it while it uses the node.
    node_t *node;              // NULL once the schedule has been stopped.

    pthread_mutex_t lock;     // Guards the rest. It is never held during I/O.
    pthread_cond_t changed;   // Signalled for `is_stopping` and `has_ended`.
    bool has_ended;           // The thread has nothing left to do.
    int64_t due_ms;           // When the next backup is or was due, on the clock of s_now_ms.
    dtd_backup_state_t state; // Without `overdue_ms`.
};

// --- time ----------------------------------------------------------------------------------------

static int64_t s_now_ms (const dtd_backup_t *self)
{
    return (self->env->now_ns (self->env) + dt_env_suspended_ns (self->env)) / 1000000;
}

// Wait for a signal, but not beyond the deadline. The lock is held.
static void s_nap (dtd_backup_t *self, int64_t deadline_ms)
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
static bool s_sleep_until (dtd_backup_t *self, int64_t deadline_ms)
{
    pthread_mutex_lock (&self->lock);
    while (!self->is_stopping && s_now_ms (self) < deadline_ms) {
        s_nap (self, deadline_ms);
    }
    pthread_mutex_unlock (&self->lock);
    return !self->is_stopping;
}

static bool s_pause (void *context, uint32_t duration_ms)
{
    return s_sleep_until (context, s_now_ms (context) + duration_ms);
}

// How long after the start the first backup is due. If the newest backup is from the distant future,
// one of the two clock readings was wrong, and its age is not known.
static int64_t s_first_wait_ms (const dtd_backup_t *self)
{
    const int64_t every_ms = (int64_t) self->config->backup_every_ms;
    const int64_t age_ms = self->env->wall_ms (self->env) - (int64_t) self->store.newest_ms;
    if (self->store.newest_ms == 0 || age_ms >= every_ms || age_ms <= -every_ms) {
        return 0;
    }
    return every_ms - llabs (age_ms);
}

// --- the directory -------------------------------------------------------------------------------

// A failure is logged if it is new, or if a backup needs the directory now.
static int s_check_directory (dtd_backup_t *self, bool is_needed)
{
    node_complaint_t why;
    const int rc = dtd_backup_config_check_directory (self->config, &why);
    if (rc != 0 && (is_needed || !self->lacks_directory)) {
        dt_log_error (self->env, BACKUP_LOG_PART, "%s", why.text);
    }
    self->lacks_directory = rc != 0;
    return rc;
}

static int s_open_store (dtd_backup_t *self)
{
    const int rc = s_check_directory (self, true);
    return rc ? rc : dtd_backup_store_open (&self->store);
}

// Sleep, and keep an eye on the directory. A backup that `is_overdue` waits no longer once the directory
// has come back. Returns false if the node is stopping.
static bool s_rest_until (dtd_backup_t *self, int64_t deadline_ms, bool is_overdue)
{
    for (;;) {
        const bool lacked = self->lacks_directory;
        const int64_t look_ms = s_now_ms (self) + (lacked ? DIRECTORY_LOOK_MS : NAP_MAX_MS);
        if (look_ms >= deadline_ms) {
            return s_sleep_until (self, deadline_ms);
        }
        if (!s_sleep_until (self, look_ms)) {
            return false;
        }
        if (s_check_directory (self, false) == 0 && lacked && is_overdue) {
            return true;
        }
    }
}

bool dtd_backup_is_broken (const dtd_backup_t *self)
{
    return self->lacks_directory || self->has_failed;
}

// --- the node ------------------------------------------------------------------------------------

static int s_ask (void *context, raft_calls_question_t *question, raft_call_reply_t *reply)
{
    dtd_backup_t *self = context;
    question->is_abandoned = &self->is_stopping;
    pthread_mutex_lock (&self->node_lock);
    int rc = self->is_stopping ? DT_ERR_INTERRUPTED : node_ask (self->node, question, reply);
    pthread_mutex_unlock (&self->node_lock);
    return rc;
}

static void s_hold_links (dtd_backup_t *self, bool holds)
{
    pthread_mutex_lock (&self->node_lock);
    if (self->node) {
        node_hold_links (self->node, holds);
    }
    pthread_mutex_unlock (&self->node_lock);
}

static bool s_has_settled (dtd_backup_t *self)
{
    pthread_mutex_lock (&self->node_lock);
    bool has_settled = self->node && node_ready (self->node);
    if (has_settled) {
        const cluster_summary_t summary = node_cluster_summary (self->node);
        const bool is_alone = summary.generation == 0 && !self->config->join &&
                              self->config->members->nodes_count <= 1;
        has_settled = is_alone || summary.reconciler != 0;
    }
    pthread_mutex_unlock (&self->node_lock);
    return has_settled;
}

// --- one backup ----------------------------------------------------------------------------------

static void s_note (const dtd_backup_t *self, dtd_backup_source_t *source)
{
    backup_why_t why;
    if (dtd_backup_source_note (source, &why) != 0 && !self->is_stopping) {
        dt_log_warn (self->env, BACKUP_LOG_PART,
                     "the backup is complete, but the catalog could not record it: %s", why.text);
    }
}

static int s_save (dtd_backup_t *self)
{
    dtd_backup_source_t source;
    dtd_backup_source_init (&source, &self->port);
    backup_manifest_t manifest = {0};
    char name[DTD_BACKUP_NAME_BYTES];
    char path[DTD_BACKUP_PATH_BYTES];
    const char *earlier = dtd_backup_store_newest (&self->store, path);
    s_hold_links (self, true);
    int rc = backup_save (&(backup_save_options_t){.directory = self->store.unfinished,
                                                   .earlier = earlier,
                                                   .source = &source.source,
                                                   .env = self->env,
                                                   .recipients = self->recipients.keys,
                                                   .recipients_count = self->recipients.count},
                          &manifest);
    s_hold_links (self, false);
    rc = rc ? rc : dtd_backup_store_add (&self->store, &manifest, name);
    backup_why_t why;
    if (rc == 0 && backup_defects_explain (backup_manifest_defects (&manifest), &why)) {
        dt_log_warn (self->env, BACKUP_LOG_PART,
                     "the backup %s/%s is saved, but %s. It does not reset the alert for old "
                     "backups",
                     self->store.path, name, why.text);
    } else if (rc == 0) {
        s_note (self, &source);
        dt_log_info (self->env, BACKUP_LOG_PART, "the backup %s/%s is complete, with %zu group%s",
                     self->store.path, name, manifest.groups_count,
                     manifest.groups_count == 1 ? "" : "s");
    }
    backup_manifest_deinit (&manifest);
    dtd_backup_source_deinit (&source);
    return rc;
}

// --- the schedule --------------------------------------------------------------------------------

static void s_publish (dtd_backup_t *self, dtd_backup_state_t *state, int64_t due_ms)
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
static int64_t s_persist (dtd_backup_t *self, dtd_backup_state_t *state)
{
    const uint64_t every_ms = self->config->backup_every_ms;
    const uint64_t longest_ms = every_ms < RETRY_MAX_MS ? every_ms : RETRY_MAX_MS;
    for (uint64_t pause_ms = RETRY_FIRST_MS;; pause_ms *= 2) {
        const int64_t began_ms = s_now_ms (self);
        int rc = s_open_store (self);
        rc = rc ? rc : s_save (self);
        if (rc == 0) {
            self->has_failed = false;
            return began_ms;
        }
        if (self->is_stopping) {
            dt_log_info (self->env, BACKUP_LOG_PART,
                         "the backup is given up: the node is stopping");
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

static void s_follow_schedule (dtd_backup_t *self)
{
    dtd_backup_state_t state = {0};
    // If the directory cannot be read, a backup is due at once, and its failure is reported.
    (void) s_open_store (self);
    const int64_t wait_ms = s_first_wait_ms (self), settled_ms = s_now_ms (self) + SETTLE_MS;
    s_publish (self, &state, s_now_ms (self) + wait_ms);
    dt_log_info (self->env, BACKUP_LOG_PART, "the next backup to %s is due in %" PRId64 " s",
                 self->store.path, wait_ms / 1000);
    if (wait_ms < SETTLE_MS && !s_has_settled (self)) {
        dt_log_info (self->env, BACKUP_LOG_PART,
                     "the backup waits up to %d s for this node to be ready and, in a cluster, to "
                     "find the catalog",
                     SETTLE_MS / 1000);
    }
    while (!self->is_stopping && s_now_ms (self) < settled_ms && !s_has_settled (self)) {
        (void) s_pause (self, SETTLE_LOOK_MS);
    }
    while (s_rest_until (self, self->due_ms, false)) {
        const int64_t began_ms = s_persist (self, &state);
        if (began_ms < 0) {
            return;
        }
        state.completed++;
        state.duration_ms = (uint64_t) (s_now_ms (self) - began_ms);
        state.is_failing = dtd_backup_store_prune (&self->store, self->config->backup_keep) != 0;
        state.failures += state.is_failing;
        const int64_t due_ms = began_ms + (int64_t) self->config->backup_every_ms;
        const int64_t rested_ms = s_now_ms (self) + REST_MS;
        s_publish (self, &state, due_ms > rested_ms ? due_ms : rested_ms);
    }
}

static void *s_run (void *argument)
{
    dtd_backup_t *self = argument;
    (void) pthread_setname_np (pthread_self (), "backup");
    s_follow_schedule (self);
    pthread_mutex_lock (&self->lock);
    self->has_ended = true;
    pthread_cond_broadcast (&self->changed);
    pthread_mutex_unlock (&self->lock);
    return NULL;
}

static void s_free (dtd_backup_t *self)
{
    dtd_backup_store_deinit (&self->store);
    pthread_cond_destroy (&self->changed);
    pthread_mutex_destroy (&self->lock);
    pthread_mutex_destroy (&self->node_lock);
    free (self);
}

int dtd_backup_start (dtd_backup_t **self_p, const node_config_t *config,
                      const dtd_backup_recipients_t *recipients, node_t *node, const dt_env_t *env)
{
    const data_dir_identity_t *identity = node_identity (node);
    dtd_backup_t *self = dt_zalloc (1, sizeof *self);
    self->config = config;
    self->env = env;
    self->recipients = *recipients;
    self->node = node;
    self->due_ms = s_now_ms (self);
    self->port = (dtd_backup_port_t){
        self, env, config->node_id, identity->cluster_id, config->groups[0], s_ask, s_pause};
    dtd_backup_store_init (&self->store, config->backup_dir, config->node_id, identity->id, env);
    pthread_condattr_t attributes;
    pthread_condattr_init (&attributes);
    pthread_condattr_setclock (&attributes, CLOCK_MONOTONIC);
    pthread_cond_init (&self->changed, &attributes);
    pthread_condattr_destroy (&attributes);
    pthread_mutex_init (&self->lock, NULL);
    pthread_mutex_init (&self->node_lock, NULL);
    int error = pthread_create (&self->thread, NULL, s_run, self);
    if (error != 0) {
        dt_log_error (env, BACKUP_LOG_PART, "cannot start a thread: %s", strerror (error));
        s_free (self);
        return DT_ERR_BUSY;
    }
    *self_p = self;
    return 0;
}

dtd_backup_state_t dtd_backup_state (dtd_backup_t *self)
{
    pthread_mutex_lock (&self->lock);
    dtd_backup_state_t state = self->state;
    const int64_t overdue_ms = s_now_ms (self) - self->due_ms;
    pthread_mutex_unlock (&self->lock);
    state.overdue_ms = overdue_ms > 0 ? (uint64_t) overdue_ms : 0;
    return state;
}

int dtd_backup_stop (dtd_backup_t **self_p)
{
    dtd_backup_t *self = *self_p;
    *self_p = NULL;
    if (!self) {
        return 0;
    }
    const int64_t deadline_ms = s_now_ms (self) + STOP_MS;
    pthread_mutex_lock (&self->lock);
    self->is_stopping = true;
    pthread_cond_broadcast (&self->changed);
    while (!self->has_ended && s_now_ms (self) < deadline_ms) {
        s_nap (self, deadline_ms);
    }
    const bool has_ended = self->has_ended;
    pthread_mutex_unlock (&self->lock);
    if (!has_ended) {
        pthread_mutex_lock (&self->node_lock);
        self->node = NULL;
        pthread_mutex_unlock (&self->node_lock);
        dt_log_warn (self->env, BACKUP_LOG_PART,
                     "not waiting for the file system of %s; the next start cleans up there",
                     self->store.path);
        return DT_ERR_TIMEOUT;
    }
    pthread_join (self->thread, NULL);
    s_free (self);
    return 0;
}
