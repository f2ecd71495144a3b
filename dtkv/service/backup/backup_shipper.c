#include "dtkv/service/backup/backup_shipper.h"

#include <stdio.h>
#include <sys/param.h>
#include <sys/statvfs.h>

#include "base/dt_error.h"
#include "dtkv/service/backup/backup_dir.h"

enum {
    RETRY_MS = 1000,
    QUIET_FAILURES =
        3,            // An election explains so many, and one member's gap need not be the group's.
    GRACE_MS = 10000, // The log is behind after two intervals and this.
    // Each backup removes an old one. So if gaps keep coming, the backups that they cause become rare.
    BASE_PAUSE_MS = 60000,
    BASE_PAUSE_FACTOR = 8,
};

static int64_t s_now_ms (const backup_shipper_t *self)
{
    return backup_schedule_now_ms (self->options->env);
}

void backup_shipper_init (backup_shipper_t *self, const backup_schedule_options_t *options,
                          backup_disk_t *disk, backup_uploader_t *uploader)
{
    *self = (backup_shipper_t){
        .options = options,
        .store = uploader->store,
        .disk = disk,
        .uploader = uploader,
        .ship = {.env = options->env,
                 .recipients = options->recipients,
                 .recipients_count = options->recipients_count,
                 .sessions_max = options->sessions_max},
        .behind_ms = INT64_MAX,
    };
}

void backup_shipper_deinit (backup_shipper_t *self)
{
    backup_ship_close (&self->ship);
}

static void s_note_progress (backup_shipper_t *self, int64_t since_ms)
{
    self->behind_ms = since_ms + 2 * (int64_t) self->options->log_every_ms + GRACE_MS;
    self->failures = 0;
    self->has_logged = false;
}

static void s_note_failure (backup_shipper_t *self, int rc, const backup_why_t *why)
{
    const dt_env_t *env = self->options->env;
    self->needs_base = self->gaps > QUIET_FAILURES || self->ship.is_revived;
    const bool is_lasting = ++self->failures > QUIET_FAILURES || backup_shipper_is_behind (self);
    if (self->needs_base) {
        dt_log_warn (
            env, BACKUP_LOG_PART,
            "the log after the backup %s cannot be continued, so a new backup is needed: %s",
            self->base, why->text);
    } else if (is_lasting && !self->has_logged && rc != DT_ERR_INTERRUPTED) {
        self->has_logged = true;
        dt_log_error (env, BACKUP_LOG_PART, "the log is not shipped to backup-dir: %s", why->text);
    }
}

static bool s_takes_too_much (backup_shipper_t *self)
{
    struct statvfs disk;
    if (statvfs (self->store->path, &disk) != 0) {
        return false;
    }
    if (!self->has_measured) {
        char path[BACKUP_STORE_PATH_BYTES];
        self->has_measured = true;
        self->measured_bytes = 0;
        self->written_bytes = self->ship.written_bytes;
        for (size_t at = 0; backup_store_next (self->store, &at, path);) {
            self->measured_bytes += backup_log_bytes (path);
        }
    }
    return backup_space_is_short (
        &self->space, (backup_look_t){.now_ms = s_now_ms (self),
                                      .disk_bytes = (uint64_t) disk.f_blocks * disk.f_frsize,
                                      .free_bytes = (uint64_t) disk.f_bavail * disk.f_frsize,
                                      .log_bytes = self->measured_bytes + self->ship.written_bytes -
                                                   self->written_bytes});
}

// The log that is being written can go only after a new backup.
static int s_make_space (backup_shipper_t *self, const char *base_path, backup_why_t *why)
{
    char path[BACKUP_STORE_PATH_BYTES];
    for (size_t at = 0; s_takes_too_much (self);) {
        if (!backup_store_next (self->store, &at, path) || strcmp (path, base_path) == 0) {
            return backup_why (why, DT_ERR_GAP, "the disk of backup-dir is nearly full");
        }
        if (backup_log_bytes (path) > 0) {
            dt_log_warn (self->options->env, BACKUP_LOG_PART,
                         "removing the log after the backup %s, because the disk is nearly full",
                         path);
            const bool was_due = backup_uploader_owes_log (self->uploader, path);
            backup_log_remove (path);
            self->has_measured = false;
            if (was_due) {
                backup_uploader_note_gap (self->uploader);
            }
        }
    }
    return 0;
}

static int s_round (backup_shipper_t *self, backup_why_t *why)
{
    const backup_schedule_options_t *options = self->options;
    const int64_t began_ms = s_now_ms (self), every_ms = (int64_t) options->log_every_ms;
    char path[BACKUP_STORE_PATH_BYTES];
    (void) snprintf (path, sizeof path, "%s/%s", self->store->path, self->base);
    int rc = backup_disk_check (self->disk, self->store->path, why);
    rc = rc ? rc : s_make_space (self, path, why);
    rc = rc ? rc : backup_ship_open (&self->ship, path, why);
    if (rc == 0) {
        self->is_in_round = true;
        rc = backup_ship_round (&self->ship, options->begin_round (options->context), why);
        options->end_round (options->context);
        self->is_in_round = false;
    }
    if (self->ship.is_open && self->ship.count > 0) {
        backup_uploader_add_log (self->uploader, self->ship.path);
    }
    self->gaps = rc == DT_ERR_GAP ? self->gaps + 1 : 0;
    self->reach_ms = self->ship.reach_ms;
    if (rc == 0) {
        s_note_progress (self, began_ms);
    } else {
        s_note_failure (self, rc, why);
    }
    // After a slow round, the thread's other work gets a share of the time.
    const int64_t now_ms = s_now_ms (self), rest_ms = MIN (now_ms - began_ms, every_ms);
    self->due_ms = rc ? now_ms + MAX (MIN (RETRY_MS, every_ms), rest_ms)
                      : MAX (began_ms + every_ms, now_ms + rest_ms);
    return rc;
}

static bool s_can_ship (const backup_shipper_t *self)
{
    return *self->base && !self->needs_base && !self->is_in_round && !*self->options->is_stopping;
}

int64_t backup_shipper_tend (backup_shipper_t *self)
{
    if (!s_can_ship (self)) {
        return INT64_MAX;
    }
    if (s_now_ms (self) >= self->due_ms) {
        (void) s_round (self, &(backup_why_t){}); // A lasting failure is logged.
    }
    return self->due_ms;
}

void backup_shipper_keep_up (void *shipper)
{
    (void) backup_shipper_tend (shipper);
}

int backup_shipper_finish (backup_shipper_t *self, backup_why_t *why)
{
    if (!*self->base || self->needs_base) {
        return backup_why (why, DT_ERR_GAP, "a new backup is needed");
    }
    int rc = s_round (self, why);
    // A round that finds a group removed leaves the rest to the next.
    for (int again = 0; rc == DT_ERR_AGAIN && again < QUIET_FAILURES; again++) {
        rc = s_round (self, why);
    }
    self->needs_base |= rc == DT_ERR_GAP;
    return self->needs_base ? DT_ERR_GAP : rc;
}

void backup_shipper_follow (backup_shipper_t *self)
{
    char path[BACKUP_STORE_PATH_BYTES];
    if (self->options->log_every_ms == 0 || !backup_store_newest (self->store, path)) {
        return;
    }
    self->due_ms = 0;
    // An empty piece is uploaded only once, so the end of the log needs a new one.
    self->ship.is_last_empty &= !self->uploader->takes_log;
    (void) backup_shipper_tend (self);
    if (!*self->base || self->needs_base) {
        s_note_progress (self, s_now_ms (self));
    }
    const int64_t pause_ms = MAX (BASE_PAUSE_FACTOR * self->base_pause_ms, BASE_PAUSE_MS);
    self->base_pause_ms = self->needs_base ? MIN (pause_ms, (int64_t) self->options->every_ms) : 0;
    self->base_ms = s_now_ms (self) + self->base_pause_ms;
    (void) snprintf (self->base, sizeof self->base, "%s", strrchr (path, '/') + 1);
    self->needs_base = self->has_measured = false;
    self->due_ms = self->gaps = 0;
}

bool backup_shipper_wants_base (const backup_shipper_t *self)
{
    return self->needs_base && s_now_ms (self) >= self->base_ms;
}

bool backup_shipper_is_behind (const backup_shipper_t *self)
{
    return s_now_ms (self) >= self->behind_ms;
}
