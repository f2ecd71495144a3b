#include "dtkv/service/backup/backup_later.h"

#include <inttypes.h>
#include <libgen.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sys/stat.h>

#include "base/dt_env_muted.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "base/dt_path_posix.h"
#include "dtkv/core/dtkv_revival.h"
#include "transport/protocol/protocol_index.h"

// --- the neighbours ------------------------------------------------------------------------------

// It may take over the manifest, and leave it empty.
typedef void (s_neighbour_fn) (void *context, const char *path, backup_manifest_t *manifest);

typedef struct {
    const char *parent;
    uid_t owner;
    dt_env_t muted;
    s_neighbour_fn *take;
    void *context;
} s_listing_t;

// Names with a dot are drafts.
static int s_take_name (void *context, const char *file, const backup_name_t *name)
{
    (void) name;
    s_listing_t *self = context;
    dt_buffer_t text = {};
    dt_buffer_printf (&text, "%s/%s%c", self->parent, file, 0);
    const char *path = (const char *) text.data;
    struct stat status;
    if (*file != '.' && stat (path, &status) == 0 && S_ISDIR (status.st_mode) &&
        status.st_uid == self->owner && backup_dir_is_managed (path)) {
        backup_dir_t dir;
        backup_manifest_t manifest = {};
        int rc = backup_dir_open (&dir, path, &self->muted);
        rc = rc ? rc : backup_dir_read_manifest (&dir, &manifest, &(backup_why_t){});
        backup_dir_close (&dir);
        if (rc == 0) {
            self->take (self->context, path, &manifest);
        }
        backup_manifest_deinit (&manifest);
    }
    dt_buffer_deinit (&text);
    return 0;
}

// The backup itself is among them.
static void s_each_neighbour (const backup_later_t *self, s_neighbour_fn *take, void *context)
{
    char *path = dt_path_resolve (self->path);
    struct stat status;
    if (path && stat (path, &status) == 0) {
        s_listing_t listing = {dirname (path), status.st_uid, .take = take, .context = context};
        dt_env_muted_init (&listing.muted, self->env);
        (void) backup_dir_each (listing.parent, s_take_name, &listing);
    }
    free (path);
}

// --- indexes -------------------------------------------------------------------------------------

// How far a group's index is ahead of the time from which a restore makes it leap.
static uint64_t s_height (const backup_manifest_t *manifest, const backup_group_t *group)
{
    const dtkv_saved_index_t saved = {group->index + group->index_offset, group->index_offset,
                                      group->revival, manifest->started_ms};
    return saved.index - protocol_index_of_time (dtkv_leapt_ms (saved));
}

static uint64_t s_top (const backup_manifest_t *manifest)
{
    uint64_t top = 0;
    for (size_t i = 0; i < manifest->groups_count; i++) {
        top = MAX (top, s_height (manifest, &manifest->groups[i]));
    }
    return top;
}

// Writes and moves add far less than a leap, so ordinary later backups have not leapt.
static bool s_has_leapt (const backup_manifest_t *restored, const backup_manifest_t *manifest)
{
    const uint64_t top = s_top (manifest);
    return manifest->started_ms > restored->started_ms && top < PROTOCOL_INDEX_MAX &&
           protocol_index_may_be_lost (s_top (restored), top);
}

static void s_take_highest (void *context, const char *path, backup_manifest_t *manifest)
{
    (void) path;
    backup_later_t *self = context;
    if (s_has_leapt (self->restored, manifest) && s_top (manifest) > s_top (&self->highest)) {
        backup_manifest_deinit (&self->highest);
        self->highest = *manifest;
        *manifest = (backup_manifest_t){};
    }
}

void backup_later_open (backup_later_t *self)
{
    s_each_neighbour (self, s_take_highest, self);
}

void backup_later_close (backup_later_t *self)
{
    backup_manifest_deinit (&self->highest);
}

// The group's subtrees may have moved to a group that is younger than the restored backup.
uint64_t backup_later_lead (const backup_later_t *self, uint32_t group)
{
    uint64_t height = 0;
    for (size_t i = 0; i < self->highest.groups_count; i++) {
        const backup_group_t *later = &self->highest.groups[i];
        if (later->id == group || !backup_manifest_group (&self->highest, group) ||
            !backup_manifest_group (self->restored, later->id)) {
            height = MAX (height, s_height (&self->highest, later));
        }
    }
    const backup_group_t *own = height ? backup_manifest_group (self->restored, group) : nullptr;
    return own ? dtkv_left (height, s_height (self->restored, own)) : 0;
}

// --- states --------------------------------------------------------------------------------------

// A backup that continues the restored group, with its log.
typedef struct {
    char *path; // Owned.
    uint64_t revival, index, reach_ms;
} s_candidate_t;

typedef struct {
    const backup_manifest_t *manifest;
    const backup_group_t *restored;
    bool wants_heirs;       // Look at clusters that a later restore has made, and not at this one.
    uint64_t reach_ms;      // Up to this time, some log shows that the group had no further writes.
    dt_buffer_t candidates; // Those that have further writes.
} s_search_t;

// A cluster that was created or restored again may have the same id.
static bool s_continues (const backup_group_t *restored, const backup_group_t *other)
{
    backup_group_t old = *restored;
    old.index = 0; // Only the log may reach further.
    return other->cluster_id == old.cluster_id && other->origin == old.origin &&
           other->revival >= old.revival &&
           (other->revival > old.revival ||
            backup_group_compare (&old, other, &(backup_why_t){}) == BACKUP_REPLACE);
}

static const backup_log_group_t *s_find_group (const backup_log_t *log, uint32_t id)
{
    for (size_t i = 0; i < log->groups_count; i++) {
        if (log->groups[i].bounds.id == id) {
            return &log->groups[i];
        }
    }
    return nullptr;
}

static void s_take_candidate (void *context, const char *path, backup_manifest_t *manifest)
{
    s_search_t *self = context;
    const backup_group_t *restored = self->restored;
    const backup_group_t *saved = backup_manifest_group (manifest, restored->id);
    const bool is_own =
        saved ? s_continues (restored, saved) : manifest->cluster_id == restored->cluster_id;
    if (self->wants_heirs ? is_own || !s_has_leapt (self->manifest, manifest) : !is_own) {
        return;
    }
    backup_log_t log;
    backup_log_open (&log, path, manifest);
    const backup_log_group_t *group = s_find_group (&log, restored->id);
    s_candidate_t found = {.revival = saved && is_own ? saved->revival : 0,
                           .index = group ? group->index : 0,
                           .reach_ms = manifest->started_ms};
    for (size_t i = 0; i < log.count; i++) {
        found.reach_ms = MAX (found.reach_ms, log.pieces[i].span.to_ms);
    }
    backup_log_close (&log);
    if (self->wants_heirs ? found.index > 0
                          : found.revival > restored->revival || found.index > restored->index) {
        found.path = dt_strdup (path);
        dt_buffer_append (&self->candidates, &found, sizeof found);
    } else if (found.index > 0) {
        self->reach_ms = MAX (self->reach_ms, found.reach_ms);
    }
}

// The latest comes first.
static int s_compare_candidates (const void *one, const void *other)
{
    const s_candidate_t *a = one, *b = other;
    return a->revival != b->revival ? (a->revival < b->revival ? 1 : -1)
           : a->index != b->index   ? (a->index < b->index ? 1 : -1)
                                    : (a->reach_ms < b->reach_ms) - (a->reach_ms > b->reach_ms);
}

typedef struct {
    uint64_t least_index; // A damaged log may end before the restored state.
    backup_visit_fn *visit;
    void *context;
    uint64_t wall_ms; // Of the state that was visited; 0 before that.
} s_visit_t;

static void s_visit (void *context, const dtkv_store_t *store, uint64_t wall_ms)
{
    s_visit_t *self = context;
    if (dtkv_store_log_index (store) >= self->least_index) {
        self->wall_ms = MAX (wall_ms, 1);
        self->visit (self->context, store, wall_ms);
    }
}

static int s_replay (const backup_later_t *self, const char *path, uint32_t id, s_visit_t *visit)
{
    dt_env_t muted;
    dt_env_muted_init (&muted, self->env);
    backup_reader_t *base = nullptr;
    backup_log_t log = {};
    int rc = backup_reader_open (
        &(backup_reader_options_t){.directory = path, .key_file = self->key_file, .env = &muted},
        &base);
    rc = rc ? rc : backup_reader_require_key (base);
    if (rc == 0) {
        backup_log_open (&log, path, backup_reader_manifest (base));
        rc = backup_log_unlock (&log, self->key_file, &muted);
    }
    const backup_log_group_t *group = s_find_group (&log, id);
    if (rc == 0 && group) {
        const backup_replay_t replay = {base, &log, &(backup_moment_t){}, .env = &muted};
        rc = backup_replay_visit (&replay, group, s_visit, visit);
    }
    rc = rc ? rc : log.rc;
    backup_log_close (&log);
    backup_reader_close (&base);
    return rc;
}

void backup_later_visit_own (const backup_later_t *self, uint32_t group, backup_visit_fn *visit,
                             void *context)
{
    (void) s_replay (self, self->path, group, &(s_visit_t){.visit = visit, .context = context});
}

uint64_t backup_later_visit (backup_later_t *self, uint32_t group, bool wants_heirs,
                             backup_visit_fn *visit, void *context)
{
    s_search_t search = {self->restored, backup_manifest_group (self->restored, group), wants_heirs,
                         .reach_ms = self->restored->started_ms};
    if (search.restored) {
        s_each_neighbour (self, s_take_candidate, &search);
    }
    s_candidate_t *list = (s_candidate_t *) search.candidates.data;
    const size_t count = search.candidates.bytes / sizeof *list;
    if (count > 0) {
        qsort (list, count, sizeof *list, s_compare_candidates);
    }
    s_visit_t tried = {.visit = visit, .context = context};
    for (size_t i = 0; i < count && tried.wall_ms == 0 && !self->lacks_key; i++) {
        tried.least_index = list[i].revival > search.restored->revival ? 0 : search.restored->index;
        const int rc = s_replay (self, list[i].path, group, &tried);
        if (rc == DT_ERR_PERMISSION) {
            self->lacks_key = true;
            dt_log_error (self->env, BACKUP_LOG_PART,
                          "the later backup %s may show that keys have been revoked, but it cannot "
                          "be decrypted. Give its key with --decrypt-with FILE. To do without the "
                          "revocations, move the later backups to another directory",
                          list[i].path);
        } else if (rc != 0) {
            dt_log_warn (self->env, BACKUP_LOG_PART,
                         "%s or its log may have later revocations, but group %" PRIu32
                         " cannot be read from there to its end: %s",
                         list[i].path, group, dt_error_text (rc));
        }
        search.reach_ms = MAX (search.reach_ms, rc ? tried.wall_ms : list[i].reach_ms);
    }
    for (size_t i = 0; i < count; i++) {
        free (list[i].path);
    }
    dt_buffer_deinit (&search.candidates);
    return search.reach_ms;
}
