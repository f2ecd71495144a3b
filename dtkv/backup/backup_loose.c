#include "dtkv/backup/backup_loose.h"

#include "base/dt_error.h"
#include "dtkv/backup/backup_cut.h"
#include "dtkv/backup/backup_moves.h"
#include "dtkv/backup/backup_reader.h"
#include "dtkv/backup/backup_trees.h"

enum { ROUNDS_MAX = 8 }; // In which groups are saved again because subtrees have moved.

static void s_note_failure (backup_loose_t *self, int rc)
{
    self->rc = self->rc && !(rc && self->is_interrupted ()) ? self->rc : rc;
}

// Save a group into its file in the folder. A failure does not keep the others from being saved.
static void s_save_group (backup_loose_t *self, uint32_t id)
{
    backup_group_t found = {0};
    backup_fetch_t fetch = {.catalog = self->catalog, .group = id, .found = &found};
    dt_buffer_t name = {0};
    dt_buffer_printf (&name, "%s/%s%c", self->directory, backup_name (id, false).text, 0);
    int rc = self->is_interrupted () ? DT_ERR_INTERRUPTED
                                     : self->save (self->context, &fetch, (const char *) name.data);
    for (uint32_t i = 0; i < found.mounts.count; i++) {
        if (!backup_queue_has (&self->known, dtkv_mounts_at (&found.mounts, i)->group)) {
            backup_queue_push (&self->known, dtkv_mounts_at (&found.mounts, i)->group);
        }
    }
    if (rc == 0) {
        backup_manifest_put (&self->saved, &found);
    } else {
        backup_manifest_drop (&self->saved, id);
        s_note_failure (self, rc);
    }
    backup_group_deinit (&found);
    dt_buffer_deinit (&name);
}

static void s_save_new_groups (backup_loose_t *self)
{
    while (self->tried < self->known.count) {
        s_save_group (self, self->known.ids[self->tried++]);
    }
}

// Save groups again until no move has switched since their snapshots.
static void s_follow_moves (backup_loose_t *self)
{
    backup_moves_t moves = {.source = self->source, .catalog = self->catalog};
    backup_queue_t due = {0};
    int rc = backup_moves_check (&moves, &self->saved, &due);
    for (int round = 1; rc == 0 && due.count > 0 && round < ROUNDS_MAX; round++) {
        for (uint32_t id = 0; backup_queue_pop (&due, &id);) {
            s_save_group (self, id);
        }
        s_save_new_groups (self);
        rc = backup_moves_check (&moves, &self->saved, &due);
    }
    if (rc != 0 || due.count > 0) {
        dt_log_error (self->env, BACKUP_LOG_PART,
                      "the files may lack a subtree or hold it twice: %s", moves.why.text);
        s_note_failure (self, rc ? rc : DT_ERR_CHANGE_BUSY);
    }
    backup_queue_deinit (&due);
}

// These files are saved without a pause, so this can only find out whether that has done harm.
static bool s_is_torn (backup_loose_t *self)
{
    backup_cut_t cut = {.source = self->source, .catalog = self->catalog};
    s_note_failure (self, backup_cut_check (&cut, &self->saved, NULL));
    const bool is_torn = *cut.why.text;
    if (is_torn) {
        dt_log_warn (self->env, BACKUP_LOG_PART, "%s. Use dtctl backup save", cut.why.text);
    }
    backup_cut_deinit (&cut);
    return is_torn;
}

// Unfinished topics were named while their groups were saved.
static void s_check_defects (backup_loose_t *self)
{
    backup_defects_t defects = backup_manifest_defects (&self->saved);
    backup_reader_t *reader = NULL;
    backup_why_t why;
    const backup_reader_options_t options = {
        .directory = self->directory, .env = self->env, .is_interrupted = self->is_interrupted};
    if (backup_trees_may_disagree (&self->saved)) {
        s_note_failure (self, backup_reader_open (&options, &reader));
        defects.disputes = reader ? backup_reader_find_disputes (reader) : 0;
    }
    backup_reader_close (&reader);
    defects.is_torn = self->rc == 0 && !self->is_stale && s_is_torn (self);
    if (backup_defects_explain (defects, &why)) {
        dt_log_error (self->env, BACKUP_LOG_PART, "the backup is saved, but %s", why.text);
        s_note_failure (self, DT_ERR_CHANGE_BUSY);
    }
}

// dtd --restore takes every file of the directory, so say which are not from this backup.
static int s_name_older_file (void *context, const char *file, const backup_name_t *name)
{
    const backup_loose_t *self = context;
    if (name->kind == BACKUP_NAME_GROUP && !backup_manifest_group (&self->saved, name->group)) {
        dt_log_warn (self->env, BACKUP_LOG_PART,
                     "%s/%s is from an earlier backup; dtd --restore will restore that file too",
                     self->directory, file);
    }
    return 0;
}

int backup_loose_save (backup_loose_t *self)
{
    for (size_t i = 0; i < self->catalog->groups_count; i++) {
        backup_queue_push (&self->known, self->catalog->groups[i].id);
    }
    s_save_new_groups (self);
    if (!self->is_stale && !self->is_interrupted ()) {
        s_follow_moves (self);
    }
    if (self->rc == 0) {
        s_check_defects (self);
    }
    (void) backup_dir_each (self->directory, s_name_older_file, self);
    return self->rc;
}

void backup_loose_deinit (backup_loose_t *self)
{
    backup_manifest_deinit (&self->saved);
    backup_queue_deinit (&self->known);
}
