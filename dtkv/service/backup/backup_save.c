// How a subtree that is mounted, unmounted or moved meanwhile ends up in the backup exactly once:
//
// - When a group's snapshot shows a mount point that its previous snapshot did not, or the reverse,
//   the target group becomes due. So the target's snapshot is always younger than the mount point.
//   Targets are saved right after their parents, which makes this cost nothing in a quiet cluster.
// - If the target was unmounted in between, its snapshot says so, and both groups become due.
// - After each round the cluster is surveyed again. New groups become due, and so do the groups on
//   both sides of a mount point that has appeared or disappeared.
// - Each group is then asked whether a subtree has moved in or out since its snapshot, which the
//   mount points need not show (backup_moves.h). If so, the group becomes due.
// - From the second round on, moves wait before their switch, so they cannot spoil every round.
//
// Groups with transactions across groups begin their snapshots together, at the start of a round
// (backup_cut.h). If one of them is due, they all are.
//
// The backup is finished when a round leaves no group due. With access rules, a team can leave its
// mount point unresolved, or keep changing it. So after the last round, a mount point then fails the
// backup only if it leads to a group that may exist and was not saved (docs/design/access.md).

#include "dtkv/service/backup/backup_save.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "dtkv/cluster/catalog/cluster_wire.h"
#include "dtkv/service/backup/backup_cut.h"
#include "dtkv/service/backup/backup_dir.h"
#include "dtkv/service/backup/backup_fetch.h"
#include "dtkv/service/backup/backup_moves.h"
#include "dtkv/service/backup/backup_queue.h"
#include "dtkv/service/backup/backup_replace.h"
#include "dtkv/service/backup/backup_trees.h"

enum { ROUNDS_MAX = 8, ROUND_PAUSE_MS = 50 };

typedef struct {
    const backup_source_t *source;
    const dt_env_t *env;
    backup_dir_t dir;
    backup_key_t key;           // Only used if the manifest has recipients.
    backup_manifest_t manifest; // Lists the groups that are in the draft.
    cluster_catalog_t catalog;  // From the last survey.
    bool has_listed_all;        // There are no other groups than those in `catalog`.
    bool has_teams;             // A saved group has access rules.
    bool is_lenient;            // Changes of mount points no longer make a group due.
    backup_moves_t moves;       // Has the outcome of the last check for moves.
    backup_cut_t cut;           // The same for transactions across groups.
    backup_messages_t messages; // Writes the message files.
    backup_queue_t due;         // The groups that have to be saved, or saved again.
    backup_queue_t failed;      // The groups that could not be saved in this round.
    dt_buffer_t reasons;        // A backup_why_t for each of those.
    backup_name_t name;         // Of the file that is being written.
    backup_file_t *file;        // That file.
    backup_why_t file_why;      // Why it could not be written.
} s_save_t;

// --- files ---------------------------------------------------------------------------------------

static int s_report_file (const s_save_t *self, int rc)
{
    if (rc != 0) {
        dt_log_error (self->env, BACKUP_LOG_PART, "cannot write %s in %s: %s", self->name.text,
                      self->dir.path, self->file_why.text);
    }
    return rc;
}

static int s_begin_file (void *context)
{
    s_save_t *self = context;
    const backup_key_t *key = self->name.is_encrypted ? &self->key : NULL;
    backup_file_destroy (&self->file);
    return s_report_file (self, backup_dir_create_file (&self->dir, self->name.text, key,
                                                        &self->file_why, &self->file));
}

static int s_write_file (void *context, const void *data, size_t bytes)
{
    s_save_t *self = context;
    return s_report_file (self, backup_file_write (self->file, data, bytes));
}

static int s_write_whole (s_save_t *self, const dt_buffer_t *content, backup_stored_t *stored)
{
    int rc = s_begin_file (self);
    rc = rc ? rc : s_write_file (self, content->data, content->bytes);
    return rc ? rc : s_report_file (self, backup_file_finish (self->file, stored));
}

static backup_name_t s_name (const s_save_t *self, uint32_t group)
{
    return backup_name (group, self->manifest.recipients_count > 0);
}

// --- groups --------------------------------------------------------------------------------------

static bool s_may_exist (const s_save_t *self, uint32_t id)
{
    return !self->has_teams || !self->has_listed_all || cluster_catalog_group (&self->catalog, id);
}

static bool s_lists_mount (const cluster_catalog_t *catalog, size_t hint,
                           const cluster_mount_t *mount)
{
    for (size_t i = 0; i < catalog->mounts_count; i++) {
        const cluster_mount_t *other = &catalog->mounts[(hint + i) % catalog->mounts_count];
        if (other->parent == mount->parent && other->group == mount->group &&
            other->path_bytes == mount->path_bytes &&
            memcmp (other->path, mount->path, mount->path_bytes) == 0) {
            return true;
        }
    }
    return false;
}

// The survey came before the cut. So the cut's snapshots are younger than the mount points that it lists.
static bool s_cut_shows (const s_save_t *self, uint32_t parent, const dtkv_mount_t *mount)
{
    const cluster_mount_t listed = {.parent = parent,
                                    .group = mount->group,
                                    .path = (char *) mount->path,
                                    .path_bytes = mount->path_bytes};
    return backup_cut_snapshot (&self->cut, mount->group) &&
           s_lists_mount (&self->catalog, 0, &listed);
}

// Make the targets due of those mount points that `group` has and `other` lacks.
static void s_follow_mounts (s_save_t *self, const backup_group_t *group,
                             const backup_group_t *other, bool is_mounted)
{
    for (uint32_t i = 0; group && i < group->mounts.count; i++) {
        const dtkv_mount_t *mount = dtkv_mounts_at (&group->mounts, i);
        if ((!other || !backup_group_has_mount (other, mount)) &&
            s_may_exist (self, mount->group) &&
            !(is_mounted && s_cut_shows (self, group->id, mount))) {
            backup_cut_discard (&self->cut, mount->group);
            backup_queue_push (&self->due, mount->group);
        }
    }
}

// A group that cannot be reached is only noted, because it may have been removed meanwhile.
static int s_save_group (s_save_t *self, uint32_t id)
{
    const backup_sink_t sink = {self, s_begin_file, s_write_file};
    backup_group_t fresh = {0};
    backup_fetch_t fetch = {.source = self->source,
                            .catalog = &self->catalog,
                            .group = id,
                            .begun = backup_cut_snapshot (&self->cut, id),
                            .sink = &sink,
                            .found = &fresh,
                            .messages = &self->messages,
                            .env = self->env};
    self->name = s_name (self, id);
    int rc = backup_fetch (&fetch);
    if (rc == DT_ERR_NO_QUORUM) {
        if (!backup_queue_has (&self->failed, id)) {
            backup_queue_push (&self->failed, id);
            dt_buffer_append (&self->reasons, &fetch.why, sizeof fetch.why);
        }
        backup_manifest_drop (&self->manifest, id);
        rc = backup_messages_drop (&self->messages, id);
        return rc ? rc : backup_dir_remove_file (&self->dir, self->name.text);
    }
    if (rc == DT_ERR_DENIED) {
        dt_log_error (self->env, BACKUP_LOG_PART, "group %" PRIu32 " cannot be saved: %s", id,
                      fetch.why.text);
    }
    rc = rc ? rc : s_report_file (self, backup_file_finish (self->file, &fresh.stored));
    if (rc == 0) {
        const backup_group_t *before = backup_manifest_group (&self->manifest, id);
        s_follow_mounts (self, before, &fresh, false);
        self->has_teams |= fresh.has_rules;
        s_follow_mounts (self, &fresh, before, true);
        backup_manifest_put (&self->manifest, &fresh);
    }
    backup_group_deinit (&fresh);
    return rc;
}

static int s_save_due (s_save_t *self)
{
    // Groups that are mounted in each other and keep changing must not hold the round for ever.
    size_t allowed = 4 * (self->catalog.groups_count + self->due.count);
    uint32_t id = 0;
    int rc = 0;
    while (rc == 0 && allowed-- > 0 && backup_queue_pop (&self->due, &id)) {
        rc = backup_queue_has (&self->failed, id) ? 0 : s_save_group (self, id);
    }
    return rc;
}

// --- the cluster ---------------------------------------------------------------------------------

// Make the parents due of those mount points that only `catalog` lists, unless the saved parent
// already shows the change. The targets follow when the parents are saved.
static void s_follow_catalog (s_save_t *self, const cluster_catalog_t *catalog,
                              const cluster_catalog_t *other, bool is_mounted)
{
    for (size_t i = 0; i < catalog->mounts_count; i++) {
        const cluster_mount_t *listed = &catalog->mounts[i];
        const backup_group_t *parent = backup_manifest_group (&self->manifest, listed->parent);
        const dtkv_mount_t mount = {(uint8_t *) listed->path, listed->path_bytes, listed->group};
        if (parent && backup_group_has_mount (parent, &mount) != is_mounted &&
            !s_lists_mount (other, i, listed)) {
            backup_queue_push (&self->due, listed->parent);
        }
    }
}

static int s_survey (s_save_t *self)
{
    cluster_catalog_t catalog = {0};
    backup_why_t why = {""};
    int rc = self->source->survey (self->source->context, &catalog, &why);
    if (rc != 0) {
        dt_log_error (self->env, BACKUP_LOG_PART, "cannot list the groups of the cluster: %s",
                      why.text);
        cluster_catalog_deinit (&catalog);
        return rc == DT_ERR_DENIED || rc == DT_ERR_INTERRUPTED ? rc : DT_ERR_NO_QUORUM;
    }
    if (!self->is_lenient) {
        s_follow_catalog (self, &catalog, &self->catalog, true);
        s_follow_catalog (self, &self->catalog, &catalog, false);
    }
    self->has_listed_all =
        self->source->has_listed_all && self->source->has_listed_all (self->source->context);
    cluster_catalog_deinit (&self->catalog);
    self->catalog = catalog;
    for (size_t i = catalog.groups_count; i-- > 0;) {
        if (!backup_manifest_group (&self->manifest, catalog.groups[i].id)) {
            backup_queue_push (&self->due, catalog.groups[i].id);
        }
    }
    if (!backup_manifest_group (&self->manifest, catalog.first_group)) {
        backup_queue_push (&self->due, catalog.first_group);
    }
    return 0;
}

// Name the groups that could not be saved, unless the cluster no longer has them. A group that has
// merely dropped out of sight, because its nodes no longer answer, still counts.
static int s_judge_failures (s_save_t *self, const cluster_catalog_t *before)
{
    bool is_sure = true;
    for (size_t i = 0; self->catalog.reconciler == 0 && i < before->nodes_count; i++) {
        const cluster_node_t *now = cluster_catalog_node (&self->catalog, before->nodes[i].id);
        is_sure = is_sure && (!before->nodes[i].is_up || (now && now->is_up));
    }
    int rc = 0;
    for (size_t i = 0; i < self->failed.count; i++) {
        const uint32_t id = self->failed.ids[i];
        const backup_why_t *why = (const backup_why_t *) self->reasons.data + i;
        if (!is_sure || id == self->catalog.first_group ||
            cluster_catalog_group (&self->catalog, id)) {
            dt_log_error (self->env, BACKUP_LOG_PART, "group %" PRIu32 " cannot be saved: %s", id,
                          why->text);
            rc = DT_ERR_NO_QUORUM;
        }
    }
    backup_queue_deinit (&self->failed);
    dt_buffer_clear (&self->reasons);
    return rc;
}

// Make both sides due of each mount point that does not resolve. `is_last`: report them.
static void s_check_mounts (s_save_t *self, bool is_last)
{
    size_t named = 0;
    for (size_t i = 0; i < self->manifest.groups_count; i++) {
        const backup_group_t *group = &self->manifest.groups[i];
        for (uint32_t j = 0; j < group->mounts.count; j++) {
            const dtkv_mount_t *mount = dtkv_mounts_at (&group->mounts, j);
            backup_why_t why;
            if (!s_may_exist (self, mount->group) ||
                backup_manifest_resolves (&self->manifest, mount, &why) ||
                (self->is_lenient && backup_manifest_group (&self->manifest, mount->group))) {
                continue;
            }
            backup_queue_push (&self->due, mount->group);
            backup_queue_push (&self->due, group->id);
            if (is_last && named++ < BACKUP_MOUNTS_NAMED_MAX) {
                dt_log_error (self->env, BACKUP_LOG_PART,
                              "%s. If a mount or unmount was interrupted, run that command again. "
                              "After a revival or a restore, dtctl cluster names the repair. "
                              "Only if the group is lost and dtctl group "
                              "revive finds no replica, use dtctl unmount --force",
                              why.text);
            }
        }
    }
}

static int s_check_moves (s_save_t *self)
{
    const int rc = backup_moves_check (&self->moves, &self->manifest, &self->due);
    if (rc != 0 && rc != DT_ERR_INTERRUPTED) {
        dt_log_error (self->env, BACKUP_LOG_PART, "%s", self->moves.why.text);
    }
    return rc;
}

static int s_report_cut (const s_save_t *self, int rc)
{
    if (rc == DT_ERR_DENIED) {
        dt_log_error (self->env, BACKUP_LOG_PART, "%s", self->cut.cause.text);
    }
    return rc;
}

static int s_run_round (s_save_t *self, bool is_last)
{
    cluster_catalog_t before = {0};
    cluster_catalog_copy (&before, &self->catalog);
    const uint64_t wall_ms = (uint64_t) self->env->wall_ms (self->env);
    int rc = s_report_cut (self, backup_cut_make (&self->cut, &self->due, wall_ms));
    rc = rc ? rc : s_save_due (self);
    self->is_lenient = is_last && self->has_teams;
    if (self->is_lenient) {
        backup_queue_deinit (&self->due); // The checks below find what must not be left out.
    }
    rc = rc ? rc : s_survey (self);
    rc = rc ? rc : s_judge_failures (self, &before);
    rc = rc ? rc : s_check_moves (self);
    if (rc == 0) {
        // A move explains a mount point that does not resolve, and needs no repair.
        s_check_mounts (self, is_last && !*self->moves.why.text);
    }
    if (rc == 0 && self->due.count == 0) {
        backup_queue_t *due = is_last ? NULL : &self->due;
        rc = s_report_cut (self, backup_cut_check (&self->cut, &self->manifest, due));
    }
    cluster_catalog_deinit (&before);
    return rc;
}

static void s_hold_moves (const s_save_t *self, bool holds)
{
    if (self->source->hold_moves) {
        self->source->hold_moves (self->source->context, holds);
    }
}

static int s_save_groups (s_save_t *self)
{
    int rc = s_survey (self);
    for (uint32_t round = 0; rc == 0 && self->due.count > 0 && round < ROUNDS_MAX; round++) {
        s_hold_moves (self, round > 0);
        rc = self->source->pause (self->source->context, round * ROUND_PAUSE_MS)
                 ? s_run_round (self, round + 1 == ROUNDS_MAX)
                 : DT_ERR_INTERRUPTED;
    }
    s_hold_moves (self, false);
    if (rc == 0 && self->due.count > 0) {
        dt_log_error (self->env, BACKUP_LOG_PART,
                      "the groups and their mount points did not agree in %d attempts%s%s",
                      ROUNDS_MAX, *self->moves.why.text ? ": " : "", self->moves.why.text);
        return DT_ERR_CHANGE_BUSY;
    }
    if (rc == 0 && !backup_manifest_group (&self->manifest, self->catalog.first_group)) {
        dt_log_error (self->env, BACKUP_LOG_PART, "no node knows which group holds the root");
        return DT_ERR_NO_QUORUM;
    }
    return rc;
}

// --- subtrees in dispute -------------------------------------------------------------------------

typedef struct {
    const backup_source_t *source;
    backup_scan_t *scan;
} s_reading_t;

static int s_feed (void *context, const void *data, size_t bytes)
{
    const s_reading_t *reading = context;
    return reading->source->pause (reading->source->context, 0)
               ? backup_scan_feed (reading->scan, data, bytes)
               : DT_ERR_INTERRUPTED;
}

static int s_scan_draft (void *context, const backup_group_t *group,
                         const backup_consumer_t *consumer, backup_group_t *found)
{
    const s_save_t *self = context;
    const backup_name_t name = s_name (self, group->id);
    const int fd = openat (self->dir.inner_fd, name.text, O_RDONLY | O_CLOEXEC);
    int rc = fd < 0 ? backup_file_error (errno) : 0;
    if (rc == 0) {
        backup_why_t why;
        s_reading_t reading = {self->source, backup_scan_new (group->bytes, consumer)};
        backup_file_t *file =
            backup_file_new (fd, name.text, name.is_encrypted ? &self->key : NULL, &why);
        rc = backup_file_read (file, &group->stored, s_feed, &reading);
        rc = rc ? rc : backup_scan_finish (reading.scan, found);
        backup_file_destroy (&file);
        backup_scan_destroy (&reading.scan);
    }
    if (rc != 0 && rc != DT_ERR_INTERRUPTED) {
        dt_log_error (self->env, BACKUP_LOG_PART, "cannot read back %s in %s: %s", name.text,
                      self->dir.path, dt_error_text (rc));
    }
    return rc;
}

// Saving the groups again would not settle a dispute, so it is recorded.
static int s_find_disputes (s_save_t *self)
{
    backup_manifest_t *manifest = &self->manifest;
    if (!backup_trees_may_disagree (manifest)) {
        return 0;
    }
    backup_trees_t trees = {0};
    const int rc = backup_trees_load (&trees, manifest, s_scan_draft, self);
    manifest->is_searched = true;
    manifest->disputes = rc ? 0 : backup_trees_tell (&trees, self->env, BACKUP_LOG_PART);
    backup_trees_deinit (&trees);
    return rc;
}

// --- the whole -----------------------------------------------------------------------------------

static int s_seal_key (s_save_t *self, const backup_save_options_t *options)
{
    backup_cipher_init ();
    backup_key_generate (&self->key);
    self->manifest.recipients_count = options->recipients_count;
    for (size_t i = 0; i < options->recipients_count; i++) {
        char text[CURVE_KEY_TEXT_BYTES];
        if (backup_key_seal (&self->key, &options->recipients[i], &self->manifest.recipients[i])) {
            dt_log_error (self->env, BACKUP_LOG_PART, "%s is not a valid public key",
                          curve_key_text (&options->recipients[i], text));
            return DT_ERR_INVALID;
        }
    }
    return 0;
}

static int s_write_lists (s_save_t *self)
{
    backup_manifest_t *manifest = &self->manifest;
    dt_buffer_t content = {0};
    backup_stored_t unlisted;
    manifest->cluster_id = backup_manifest_group (manifest, manifest->first_group)->cluster_id;
    manifest->finished_ms = (uint64_t) self->env->wall_ms (self->env);
    manifest->is_empty = true;
    for (size_t i = 0; i < manifest->groups_count; i++) {
        const backup_group_t *group = &manifest->groups[i];
        manifest->is_empty &= group->is_tree && !group->is_unread && !group->has_keys;
    }
    cluster_wire_write (&self->catalog, CLUSTER_WIRE_STORED, &content);
    self->name = s_name (self, 0);
    int rc = s_write_whole (self, &content, &manifest->catalog);
    dt_buffer_clear (&content);
    backup_manifest_write (manifest, &self->key, &content);
    self->name = (backup_name_t){.kind = BACKUP_NAME_MANIFEST, .text = BACKUP_MANIFEST_NAME};
    if (rc == 0 && content.bytes > BACKUP_MANIFEST_BYTES_MAX) {
        rc = s_report_file (self, backup_why (&self->file_why, DT_ERR_TOO_BIG,
                                              "%zu message files are too many to list",
                                              backup_manifest_message_files (manifest)));
    }
    rc = rc ? rc : s_write_whole (self, &content, &unlisted);
    dt_buffer_deinit (&content);
    return rc;
}

int backup_save (const backup_save_options_t *options, backup_manifest_t *manifest)
{
    dt_assert (options->recipients_count <= BACKUP_RECIPIENTS_MAX);
    s_save_t self = {.source = options->source, .env = options->env};
    self.moves = (backup_moves_t){.source = self.source, .catalog = &self.catalog};
    self.cut = (backup_cut_t){.source = self.source, .catalog = &self.catalog};
    self.messages = (backup_messages_t){
        .source = self.source,
        .dir = &self.dir,
        .key = options->recipients_count > 0 ? &self.key : NULL,
        .earlier = options->earlier ? options->earlier : options->directory,
    };
    self.manifest.started_ms = (uint64_t) self.env->wall_ms (self.env);
    int rc = backup_dir_open_draft (&self.dir, options->directory, self.env);
    rc = rc ? rc : s_seal_key (&self, options);
    rc = rc ? rc : s_save_groups (&self);
    self.manifest.first_group = self.catalog.first_group;
    if (rc == 0) {
        backup_manifest_warn_of_mounts (&self.manifest, self.env);
    }
    self.manifest.is_torn = *self.cut.why.text;
    if (rc == 0 && self.manifest.is_torn) {
        dt_log_warn (self.env, BACKUP_LOG_PART, "%s", self.cut.why.text);
    }
    rc = rc ? rc : s_find_disputes (&self);
    rc = rc ? rc : s_write_lists (&self);
    backup_file_destroy (&self.file);
    rc = rc ? rc : backup_replace_prepare (&self.dir, &self.manifest);
    rc = rc ? rc : backup_dir_commit (&self.dir);
    if (rc == 0) {
        *manifest = self.manifest;
    } else {
        backup_manifest_deinit (&self.manifest);
    }
    backup_messages_deinit (&self.messages);
    backup_cut_deinit (&self.cut);
    backup_dir_close (&self.dir);
    backup_queue_deinit (&self.due);
    backup_queue_deinit (&self.failed);
    dt_buffer_deinit (&self.reasons);
    cluster_catalog_deinit (&self.catalog);
    curve_wipe (&self.key, sizeof self.key);
    return rc;
}
