#include "dtkv/service/backup/backup_until.h"

#include <stdio.h>
#include <sys/param.h>

#include "base/dt_error.h"
#include "dtkv/service/backup/backup_replay.h"
#include "dtkv/service/backup/backup_series.h"

typedef struct {
    backup_until_t *result;
    const dt_env_t *env;
    backup_log_t log;
    backup_moment_t moment;
    backup_replay_t replay; // Points to those two.
    backup_dir_t dir;       // Of the result.
    backup_manifest_t manifest;
    backup_key_t key; // Only used if the manifest has recipients.
} s_work_t;

// --- the moment ----------------------------------------------------------------------------------

// Narrow the log to the latest moment up to this time that it has. False: that is the base.
static bool s_narrow (s_work_t *self, uint64_t time_ms)
{
    bool has = backup_log_narrow (&self->log, time_ms);
    for (size_t at = self->log.count; !has && at-- > 0;) {
        const uint64_t reach_ms = self->log.pieces[at].span.to_ms;
        if (reach_ms != 0 && reach_ms < time_ms) {
            time_ms = reach_ms;
            has = backup_log_narrow (&self->log, time_ms);
        }
    }
    self->result->time_ms = has ? time_ms : self->log.base->finished_ms;
    backup_moment_deinit (&self->moment);
    self->moment.time_ms = time_ms;
    return has;
}

static int s_study (s_work_t *self)
{
    int rc = 0;
    for (size_t i = 0; rc == 0 && self->log.groups_count > 1 && i < self->log.groups_count; i++) {
        rc = backup_replay_study (&self->replay, &self->log.groups[i]);
        rc = rc == DT_ERR_UNSUPPORTED ? 0 : rc;
    }
    return rc;
}

// DT_ERR_AGAIN: the base itself is the result.
static int s_find_moment (s_work_t *self, uint64_t time_ms)
{
    while (s_narrow (self, time_ms)) {
        uint64_t switch_ms;
        const int rc = s_study (self);
        if (rc != 0 || backup_moment_cut (&self->moment, &switch_ms)) {
            return rc;
        }
        // The clock of the group's leader may have been ahead, but the switch was shipped by a round.
        const uint64_t certain_ms = backup_log_certain_ms (&self->log, self->moment.time_ms);
        time_ms =
            MIN (switch_ms <= self->moment.time_ms ? switch_ms : certain_ms, self->moment.time_ms) -
            1;
    }
    return DT_ERR_AGAIN;
}

// --- the result ----------------------------------------------------------------------------------

static const backup_key_t *s_key (const s_work_t *self)
{
    return self->manifest.recipients_count > 0 ? &self->key : NULL;
}

static int s_write_file (const s_work_t *self, const char *name, const backup_key_t *key,
                         const dt_buffer_t *content, backup_stored_t *stored)
{
    backup_file_t *file = NULL;
    backup_why_t why;
    int rc = backup_dir_create_file (&self->dir, name, key, &why, &file);
    rc = rc ? rc : backup_file_write (file, content->data, content->bytes);
    rc = rc ? rc : backup_file_finish (file, stored);
    backup_file_destroy (&file);
    if (rc != 0) {
        dt_log_error (self->env, BACKUP_LOG_PART, "cannot write %s in %s: %s", name, self->dir.path,
                      why.text);
    }
    return rc;
}

static int s_on_catalog (void *catalog, const backup_section_t *section, const dt_buffer_t *content)
{
    (void) section;
    dt_buffer_clear (catalog);
    dt_buffer_append (catalog, content->data, content->bytes);
    return 0;
}

static int s_write_lists (s_work_t *self)
{
    const backup_key_t *key = s_key (self);
    dt_buffer_t content = {0};
    int rc = backup_reader_read_catalog (self->replay.base, &content);
    rc = rc ? rc : backup_log_read (&self->log, 0, self->env, s_on_catalog, &content);
    rc = rc ? rc
            : s_write_file (self, backup_name (0, key != NULL).text, key, &content,
                            &self->manifest.catalog);
    dt_buffer_clear (&content);
    backup_manifest_write (&self->manifest, &self->key, &content);
    rc = rc ? rc : s_write_file (self, BACKUP_MANIFEST_NAME, NULL, &content, &(backup_stored_t){0});
    dt_buffer_deinit (&content);
    return rc;
}

static int s_write_groups (s_work_t *self)
{
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < self->log.groups_count; i++) {
        backup_group_t written = {0};
        rc = backup_replay_write (&self->replay, &self->log.groups[i], &self->dir, s_key (self),
                                  &written);
        if (rc == DT_ERR_UNSUPPORTED &&
            self->log.groups[i].bounds.id != self->manifest.first_group) {
            self->result->left_out = self->log.groups[i].bounds.id;
            rc = 0;
        } else if (rc == DT_ERR_UNSUPPORTED) {
            dt_log_error (self->env, BACKUP_LOG_PART,
                          "the log of an application's state machine cannot be replayed; name one "
                          "backup, without --until");
        } else if (rc == 0 && written.id != 0) {
            backup_manifest_put (&self->manifest, &written);
        }
        backup_group_deinit (&written);
    }
    return rc;
}

static int s_write (s_work_t *self)
{
    const backup_manifest_t *base = self->log.base;
    const uint64_t time_ms = self->moment.time_ms;
    self->manifest = (backup_manifest_t){
        .cluster_id = base->cluster_id,
        .started_ms = time_ms,
        .finished_ms = time_ms,
        .first_group = base->first_group,
        // One whole round later, the groups have all parts of the base's transactions.
        .is_torn = base->is_torn && backup_log_certain_ms (&self->log, time_ms) == 0,
        .recipients_count = base->recipients_count};
    backup_cipher_init ();
    backup_key_generate (&self->key);
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < base->recipients_count; i++) {
        rc = backup_key_seal (&self->key, &base->recipients[i].public_key,
                              &self->manifest.recipients[i]);
    }
    rc = rc ? rc : backup_spool_open_directory (&self->result->spool, self->env);
    if (rc != 0) {
        return rc;
    }
    rc = backup_dir_open_draft (&self->dir, self->result->spool.path, self->env);
    rc = rc ? rc : s_write_groups (self);
    rc = rc ? rc : s_write_lists (self);
    rc = rc ? rc : backup_dir_commit (&self->dir);
    backup_dir_close (&self->dir);
    return rc;
}

static int s_replay (backup_until_t *result, const backup_reader_options_t *options)
{
    s_work_t self = {.result = result, .env = options->env};
    backup_reader_options_t of_base = *options;
    of_base.directory = result->base;
    backup_reader_t *base = NULL;
    int rc = backup_reader_open (&of_base, &base);
    rc = rc ? rc : backup_reader_require_key (base);
    if (rc == 0) {
        self.replay =
            (backup_replay_t){base, &self.log, &self.moment, self.env, options->is_interrupted};
        backup_log_open (&self.log, result->base, backup_reader_manifest (base));
        rc = backup_log_unlock (&self.log, options->key_file, self.env);
    }
    rc = rc ? rc : s_find_moment (&self, result->time_ms);
    rc = rc ? rc : s_write (&self);
    backup_manifest_deinit (&self.manifest);
    backup_moment_deinit (&self.moment);
    backup_log_close (&self.log);
    backup_reader_close (&base);
    curve_wipe (&self.key, sizeof self.key);
    return rc == DT_ERR_AGAIN ? 0 : rc;
}

int backup_until_open (backup_until_t *self, const backup_reader_options_t *options,
                       uint64_t time_ms)
{
    *self = (backup_until_t){.spool.fd = -1, .time_ms = time_ms};
    if (!backup_series_is (options->directory) && !backup_dir_is_managed (options->directory)) {
        dt_log_error (options->env, BACKUP_LOG_PART,
                      "--until needs a node's backup-dir, or one of the backups in it, and %s is "
                      "neither",
                      options->directory);
        return DT_ERR_INVALID;
    }
    backup_series_t series;
    const backup_series_item_t *item = NULL;
    backup_series_open (&series, options->directory, options->env);
    const int rc = backup_series_choose (&series, &self->time_ms, options->env, &item);
    if (rc == 0) {
        (void) snprintf (self->base, sizeof self->base, "%s", item->path);
    }
    backup_series_close (&series);
    return rc ? rc : s_replay (self, options);
}
