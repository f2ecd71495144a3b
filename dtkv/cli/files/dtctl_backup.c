#include "dtkv/cli/files/dtctl_backup.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/dt_calendar.h"
#include "base/dt_env_posix.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "base/dt_moment_posix.h"
#include "dtkv/cli/dtctl_command.h"
#include "dtkv/cli/dtctl_key_file.h"
#include "dtkv/cli/files/dtctl_source.h"
#include "dtkv/service/backup/backup_dir.h"
#include "dtkv/service/backup/backup_save.h"
#include "dtkv/service/backup/backup_series.h"
#include "dtkv/service/backup/backup_spool.h"
#include "dtkv/service/backup/backup_tar.h"
#include "transport/security/key_file_posix.h"

static const char s_save[] = "backup save";

static void s_log (const dt_env_t *env, dt_log_level_t level, const char *line)
{
    const char *text = strchr (line, ':'); // The line begins with the name of a part.
    dtctl_complain ("%s%s", level == DT_LOG_ERROR ? (const char *) env->context : "note", text);
}

void dtctl_backup_env (dt_env_t *env, const char *action)
{
    dt_env_posix_init (env, -1, DT_LOG_WARN);
    env->log = s_log;
    env->context = (void *) action;
}

int dtctl_backup_exit_of (int rc)
{
    switch (rc) {
    case 0:
        return DTCTL_EXIT_OK;
    case DT_ERR_CORRUPT:
        return DTCTL_EXIT_CORRUPT;
    case DT_ERR_NO_QUORUM:
    case DT_ERR_CHANGE_BUSY:
        return DTCTL_EXIT_UNAVAILABLE;
    case DT_ERR_EXISTS:
    case DT_ERR_IN_USE:
    case DT_ERR_UNSUPPORTED:
        return DTCTL_EXIT_PRECONDITION;
    case DT_ERR_DENIED:
    case DT_ERR_PERMISSION:
        return DTCTL_EXIT_DENIED;
    case DT_ERR_INVALID:
        return DTCTL_EXIT_USAGE;
    case DT_ERR_INTERRUPTED:
        return DTCTL_EXIT_SIGNAL;
    default:
        return rc > 0 ? rc : DTCTL_EXIT_ERROR;
    }
}

static void s_begin_record (dtctl_output_t *out, const backup_group_t *group)
{
    dtctl_output_begin (out);
    dtctl_output_id (out, "cluster_id", group->cluster_id);
    dtctl_output_number (out, "group", group->id);
    dtctl_output_number (out, "index", group->index + group->index_offset);
    dtctl_output_number (out, "bytes", group->bytes);
    dtctl_output_time (out, "created", group->created_ms);
}

static void s_show_group (dtctl_t *self, const backup_group_t *group, const char *result)
{
    dtctl_output_t *out = self->out;
    uint64_t message_bytes = 0;
    for (size_t i = 0; i < group->files_count; i++) {
        message_bytes += group->files[i].stored.bytes;
    }
    dtctl_output_simple (out, "group %" PRIu32 ": %s, index %" PRIu64 ", %" PRIu64 " bytes",
                         group->id, result, group->index + group->index_offset, group->bytes);
    if (message_bytes > 0) {
        dtctl_output_simple (out, ", and %" PRIu64 " bytes of messages", message_bytes);
    }
    dtctl_output_simple (out, "\n");
    s_begin_record (out, group);
    dtctl_output_text (out, "result", result);
    dtctl_output_number (out, "message_bytes", message_bytes);
    dtctl_output_end (out);
}

static void s_show_whole (dtctl_t *self, const backup_manifest_t *manifest, bool is_complete)
{
    char started[DT_CALENDAR_BYTES];
    dt_calendar_write (manifest->started_ms, started);
    dtctl_output_simple (self->out, "%s: %zu group%s of cluster %" PRIu64 ", begun at %.*s%s\n",
                         is_complete ? "complete" : "doubtful", manifest->groups_count,
                         manifest->groups_count == 1 ? "" : "s", manifest->cluster_id,
                         DT_CALENDAR_BYTES, started,
                         manifest->recipients_count ? ", encrypted" : "");
    if (manifest->groups_count > 1) {
        dtctl_output_simple (self->out,
                             "the groups were saved one after another, not at the same instant\n");
    }
}

// --- save ----------------------------------------------------------------------------------------

// A backup with defects does not reset the alert for old backups.
static int s_report_saved (dtctl_source_t *source, const backup_manifest_t *manifest,
                           bool is_stream)
{
    backup_why_t why;
    const backup_defects_t defects = backup_manifest_defects (manifest);
    const bool has_defects = backup_defects_explain (defects, &why);
    if (!is_stream) {
        s_show_whole (source->ctl, manifest, !has_defects);
    }
    save_source_note_gaps (&source->save);
    if (has_defects) {
        dtctl_complain (
            "%s: the backup is saved, but %s. Keep your earlier backups, %sand save again", s_save,
            why.text, defects.disputes + defects.unfinished > 0 ? "repair the cluster, " : "");
        return DTCTL_EXIT_UNAVAILABLE;
    }
    if (save_source_record (&source->save, &why) != 0) {
        dtctl_complain ("note: the backup is complete, but the cluster could not record it, so the "
                        "alert for old backups is not reset: %s",
                        why.text);
    }
    return 0;
}

static int s_write_output (void *context, const void *data, size_t bytes)
{
    (void) context;
    for (size_t done = 0; done < bytes && !dtctl_interrupted ();) {
        const ssize_t count = write (STDOUT_FILENO, (const char *) data + done, bytes - done);
        if (count < 0 && errno != EINTR) {
            dtctl_complain ("%s: cannot write the stream: %s", s_save, strerror (errno));
            return DT_ERR_IO;
        }
        done += count > 0 ? (size_t) count : 0;
    }
    return dtctl_interrupted () ? DT_ERR_INTERRUPTED : 0;
}

// A group may have to be saved again, so the stream begins only when the backup is whole.
static int s_save_as_stream (backup_save_options_t options, backup_manifest_t *manifest)
{
    backup_spool_t spool;
    int rc = backup_spool_open_directory (&spool, options.env);
    options.directory = spool.path;
    rc = rc ? rc : backup_save (&options, manifest);
    rc = rc ? rc : backup_tar_write (spool.path, options.env, s_write_output, NULL);
    backup_spool_close (&spool);
    return rc;
}

static int s_save_to (dtctl_t *self, const char *directory)
{
    curve_key_t recipients[BACKUP_RECIPIENTS_MAX];
    dtctl_source_t source;
    backup_manifest_t manifest = {0};
    backup_save_options_t options = {directory, &source.save.source, &source.env, recipients, 0,
                                     NULL};
    if (self->read_mode == DT_READ_STALE || self->min_index ||
        dtctl_args_has (&self->args, "group")) {
        return dtctl_usage (self, "a backup is always current and has all groups; for --group, "
                                  "--min-index or a stale copy, use dtctl snapshot save");
    }
    const bool is_stream = strcmp (directory, "-") == 0;
    if (is_stream && isatty (STDOUT_FILENO)) {
        return dtctl_usage (self,
                            "a tar stream is not written to a terminal; use a pipe or > FILE");
    }
    int rc = dtctl_key_file_take_public (self, "encrypt-to", recipients, BACKUP_RECIPIENTS_MAX,
                                         &options.recipients_count);
    rc = rc || !is_stream || options.recipients_count > 0 ? rc : dtctl_shield_output ();
    rc = rc ? rc : dtctl_connect (self);
    if (rc != 0) {
        return rc;
    }
    dtctl_catch_signals ();
    dtctl_source_init (&source, self, s_save);
    rc = dtctl_backup_exit_of (is_stream ? s_save_as_stream (options, &manifest)
                                         : backup_save (&options, &manifest));
    dtctl_progress_clear (&source.progress);
    for (size_t i = 0; !is_stream && i < manifest.groups_count; i++) {
        s_show_group (self, &manifest.groups[i], "saved");
    }
    if (rc == 0) {
        rc = s_report_saved (&source, &manifest, is_stream);
    } else if (is_stream) {
        dtctl_complain ("%s: the stream is incomplete, and cannot be restored", s_save);
    } else {
        dtctl_complain ("%s: nothing is saved; any earlier backup in %s is unchanged", s_save,
                        directory);
    }
    backup_manifest_deinit (&manifest);
    dtctl_source_deinit (&source);
    return rc;
}

// --- verify --------------------------------------------------------------------------------------

int dtctl_backup_open (dtctl_t *self, const char *name, bool is_file, const dt_env_t *env,
                       backup_reader_t **reader_p)
{
    struct stat status;
    if (!is_file && stat (name, &status) == 0 && !S_ISDIR (status.st_mode) &&
        !backup_spool_is_needed (name)) {
        dt_log_error (
            env, BACKUP_LOG_PART,
            "%s is not a directory. For a snapshot file, use dtctl snapshot status or "
            "dtctl snapshot restore. Decompress a compressed tar file first, or unpack it",
            name);
        return DTCTL_EXIT_ERROR;
    }
    const backup_reader_options_t options = {
        .directory = is_file ? NULL : name,
        .file = is_file ? name : NULL,
        .key_file = dtctl_args_value (&self->args, "decrypt-with"),
        .env = env,
        .is_interrupted = dtctl_interrupted,
    };
    return dtctl_backup_exit_of (backup_reader_open (&options, reader_p));
}

static int s_verify_group (dtctl_t *self, backup_reader_t *reader, const backup_group_t *group)
{
    const bool is_keys_only =
        dtctl_args_has (&self->args, "keys-only") && !backup_reader_has_manifest (reader);
    const int rc = backup_reader_verify (reader, group);
    return rc || is_keys_only ? rc : backup_reader_verify_messages (reader, group);
}

static int s_verify_file (dtctl_t *self, backup_reader_t *reader)
{
    const backup_group_t *group = backup_reader_manifest (reader)->groups;
    const int rc = s_verify_group (self, reader, group);
    for (uint32_t i = 0; rc == 0 && i < group->mounts.count; i++) {
        const uint32_t mounted = dtkv_mounts_at (&group->mounts, i)->group;
        if (mounted != 0) {
            dtctl_complain ("snapshot status: the file is intact, but its tree is sharded, and it "
                            "lacks the keys in group %" PRIu32 ". Use dtctl backup save, or check "
                            "a directory with a file group-ID.snapshot for each group",
                            mounted);
            return DTCTL_EXIT_PRECONDITION;
        }
    }
    if (rc == 0) {
        dtctl_output_simple (self->out,
                             "whole: group %" PRIu32 " of cluster %" PRIu64 ", index %" PRIu64
                             ", %" PRIu64 " bytes\n",
                             group->id, group->cluster_id, group->index + group->index_offset,
                             group->bytes);
        s_begin_record (self->out, group);
        dtctl_output_end (self->out);
    }
    return dtctl_backup_exit_of (rc);
}

// Check every group, also after a failure. Returns the first failure.
static int s_verify_groups (dtctl_t *self, backup_reader_t *reader)
{
    const backup_manifest_t *manifest = backup_reader_manifest (reader);
    int first_rc = 0;
    for (size_t i = 0; i < manifest->groups_count; i++) {
        const backup_group_t *group = &manifest->groups[i];
        const int rc = s_verify_group (self, reader, group);
        if (rc == DT_ERR_INTERRUPTED) {
            return rc;
        }
        bool is_loaded = group->is_tree && !backup_reader_is_locked (reader);
        s_show_group (self, group, rc ? "failed" : is_loaded ? "verified" : "checksum only");
        first_rc = first_rc ? first_rc : rc;
    }
    return first_rc;
}

static int s_verify_directory (dtctl_t *self, const char *action, const char *directory,
                               backup_reader_t *reader)
{
    int layout = backup_reader_check_layout (reader);
    int groups = s_verify_groups (self, reader);
    int rc = dtctl_backup_exit_of (groups ? groups : layout);
    if (rc == 0) {
        (void) backup_reader_find_disputes (reader);
        rc = dtctl_interrupted () ? DTCTL_EXIT_SIGNAL : 0;
    }
    backup_why_t why;
    const bool has_defects = backup_defects_explain (backup_reader_defects (reader), &why);
    if (rc == 0 && backup_reader_has_manifest (reader)) {
        s_show_whole (self, backup_reader_manifest (reader), !has_defects);
    } else if (rc == 0) {
        dtctl_complain ("note: %s has no manifest, so dtctl cannot check that it has every group, "
                        "or that its files are from the same backup",
                        directory);
    }
    if (rc == 0 && backup_reader_is_locked (reader)) {
        dtctl_complain (
            "note: the backup is encrypted, so only its completeness and checksums were "
            "checked. To decrypt and load the groups, and to check their digests and "
            "mount points, add --decrypt-with FILE");
    }
    if (rc == 0 && has_defects) {
        dtctl_complain ("%s: the backup is intact, but %s. An earlier backup may be better", action,
                        why.text);
        rc = DTCTL_EXIT_UNAVAILABLE;
    }
    return rc;
}

// The log that was shipped after a backup, if there is one.
static int s_verify_log (dtctl_t *self, const char *name, const backup_reader_t *reader,
                         const dt_env_t *env)
{
    const bool is_locked = backup_reader_is_locked (reader);
    backup_log_t log;
    backup_log_open (&log, name, backup_reader_manifest (reader));
    int rc = is_locked || log.count == 0
                 ? 0
                 : backup_log_unlock (&log, dtctl_args_value (&self->args, "decrypt-with"), env);
    rc = rc ? rc : backup_log_verify (&log, !is_locked, env, dtctl_interrupted);
    backup_log_close (&log);
    return dtctl_backup_exit_of (rc);
}

static int s_verify_one (dtctl_t *self, const char *name, bool is_file, const dt_env_t *env)
{
    backup_reader_t *reader = NULL;
    int rc = dtctl_backup_open (self, name, is_file, env, &reader);
    if (rc == 0) {
        rc = is_file ? s_verify_file (self, reader)
                     : s_verify_directory (self, env->context, name, reader);
        const int log = rc != DTCTL_EXIT_SIGNAL && backup_reader_has_manifest (reader)
                            ? s_verify_log (self, name, reader, env)
                            : 0;
        rc = log ? log : rc;
    }
    backup_reader_close (&reader);
    return rc;
}

static void s_show_spans (dtctl_output_t *out, const backup_series_t *series)
{
    dt_buffer_t spans = {0};
    backup_series_list_spans (series, &spans);
    const backup_span_t *list = (const backup_span_t *) (const void *) spans.data;
    char from[DT_MOMENT_TEXT_BYTES], to[DT_MOMENT_TEXT_BYTES];
    for (size_t i = 0; i < spans.bytes / sizeof *list; i++) {
        dt_moment_write (list[i].from_ms, from);
        if (i > 0) {
            dtctl_output_simple (out, "gap: no moment between %s and %s can be restored\n", to,
                                 from);
        }
        dt_moment_write (list[i].to_ms, to);
        dtctl_output_simple (out, "can restore: %s to %s\n", from, to);
        dtctl_output_begin (out);
        dtctl_output_time (out, "earliest", list[i].from_ms);
        dtctl_output_time (out, "latest", list[i].to_ms);
        dtctl_output_end (out);
    }
    dt_buffer_deinit (&spans);
}

// Check every backup, also after a failure. Damage is the worst.
static int s_verify_series (dtctl_t *self, const char *directory, const dt_env_t *env)
{
    backup_series_t series;
    backup_series_open (&series, directory, env);
    int rc = 0;
    for (size_t i = 0; rc != DTCTL_EXIT_SIGNAL && i < series.count; i++) {
        dtctl_output_simple (self->out, "%s:\n", series.items[i].path);
        // Retention may have removed it by now.
        const bool is_there = access (series.items[i].path, F_OK) == 0;
        const int result = is_there ? s_verify_one (self, series.items[i].path, false, env) : 0;
        rc = !rc || result == DTCTL_EXIT_CORRUPT || result == DTCTL_EXIT_SIGNAL ? result : rc;
    }
    if (rc == 0) {
        s_show_spans (self->out, &series);
    }
    backup_series_close (&series);
    return rc;
}

int dtctl_backup_verify (dtctl_t *self, const char *action, const char *name, bool is_file)
{
    dt_env_t env;
    dtctl_catch_signals ();
    dtctl_backup_env (&env, action);
    return !is_file && backup_series_is (name) ? s_verify_series (self, name, &env)
                                               : s_verify_one (self, name, is_file, &env);
}

// --- the command ---------------------------------------------------------------------------------

static int s_check_flags (dtctl_t *self, const char *verb)
{
    static const struct {
        const char *flag, *verbs;
    } flags[] = {{"encrypt-to", "save"},   {"decrypt-with", "verify and restore"},
                 {"to", "restore"},        {"dry-run", "restore"},
                 {"keep-new", "restore"},  {"yes", "restore"},
                 {"keys-only", "restore"}, {"until", "restore"}};
    for (size_t i = 0; i < sizeof flags / sizeof *flags; i++) {
        if (dtctl_args_has (&self->args, flags[i].flag) && !strstr (flags[i].verbs, verb)) {
            return dtctl_usage (self, "--%s applies only to backup %s", flags[i].flag,
                                flags[i].verbs);
        }
    }
    return 0;
}

static int dtctl_backup (dtctl_t *self)
{
    const char *verb = self->args.arguments[0];
    const char *directory = self->args.arguments[1];
    const char *path = self->args.arguments_count > 2 ? self->args.arguments[2] : NULL;
    const bool saves = strcmp (verb, "save") == 0;
    const bool restores = strcmp (verb, "restore") == 0;
    if (!restores && (path || (!saves && strcmp (verb, "verify") != 0))) {
        return dtctl_usage (self, "use backup save DIR, backup verify DIR or backup restore DIR "
                                  "[PATH], where DIR is a directory, or - for a tar stream");
    }
    int rc = s_check_flags (self, verb);
    if (rc != 0) {
        return rc;
    }
    return saves      ? s_save_to (self, directory)
           : restores ? dtctl_backup_restore (self, "backup restore", directory, false, path)
                      : dtctl_backup_verify (self, "backup verify", directory, false);
}

// clang-format off
static const dtctl_flag_t s_backup_flags[] = {
    {"encrypt-to", 0, "KEY", "save: encrypt to this public key, or to the one in this key file",
     true},
    {"decrypt-with", 0, "FILE", "verify, restore: the key file that opens an encrypted backup",
     false},
    {"to", 0, "PATH", "restore: write the subtree to PATH instead of its original path", false},
    {"until", 0, "TIME", "restore: the moment to bring back from a node's backup-dir", false},
    {"dry-run", 'n', NULL, "restore: only show what would change", false},
    {"keep-new", 0, NULL, "restore: keep keys that are not in the backup, and existing topics",
     false},
    {"keys-only", 0, NULL, "restore: leave out topics and their messages", false},
    {"yes", 'y', NULL, "restore: do not ask for confirmation", false},
    {0},
};

const dtctl_command_t dtctl_command_backup = {
    "backup", DTCTL_SECTION_BACKUP, "save DIR | verify DIR | restore DIR [PATH]",
    "back up the whole cluster; verify or restore a backup",
    "save DIR             back up every group, on whichever nodes it lives, into DIR\n"
    "verify DIR           check a backup without contacting a node; exit code 9 if it is damaged\n"
    "restore DIR [PATH]   put all keys, or the subtree at PATH, back into the running cluster\n"
    "\n"
    "With - for DIR, the backup is one tar stream on standard output or input. `verify` and `restore`\n"
    "also take a tar file. All three then need space for the backup in $TMPDIR or /var/tmp.\n"
    "\n"
    "A backup contains every write that was acknowledged before it began, and each transaction\n"
    "wholly or not at all. But the groups are not saved at one instant. If a group cannot be saved, the\n"
    "command names it and fails, and an earlier backup in DIR stays as it was.\n"
    "\n"
    "DIR may also be a node's backup-dir, which has the log between its backups too. `verify` then\n"
    "checks all of it, and shows which moments can be restored. `restore` brings back the latest\n"
    "moment, or the one that --until names:\n"
    DT_MOMENT_FORMS ".\n"
    "\n"
    "--encrypt-to takes a public key or a key file, such as one from `dtctl key new`, and can be\n"
    "repeated. Without the secret key, `verify` checks only completeness and checksums.\n"
    "\n"
    "`restore` uses ordinary writes and follows mount points. It removes keys that are not in the\n"
    "backup, after asking. It does not change access rules, quotas, locks, temporary keys or\n"
    "groups. If it is interrupted, run it again. To restore everything into a new cluster, run\n"
    "`dtd --restore DIR` on each new node instead. See docs/operate/BACKUP.md.\n"
    "\n"
    "`restore` also brings back topics, with their offsets, consumers, queues, timers and producers.\n"
    "It asks before it replaces a topic, and says how many messages that discards. A partition\n"
    "that was removed with its mount point is mounted again. Topics that the backup lacks are kept.\n"
    "\n"
    "  dtctl backup save monday\n"
    "  dtctl backup save monday --encrypt-to backup.key\n"
    "  dtctl backup save - > monday.tar\n"
    "  dtctl backup verify monday --decrypt-with backup.key\n"
    "  dtctl backup restore monday app.db --dry-run\n"
    "  dtctl backup restore /mnt/backups/dongting app.db --until 14:02\n",
    s_backup_flags, 2, 3, dtctl_backup};
// clang-format on
