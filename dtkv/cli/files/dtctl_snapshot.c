// dtctl_snapshot - the command snapshot: have a node take one, and bring it here as a backup.

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/dt_error.h"
#include "dtkv/service/backup/backup_fetch.h"
#include "dtkv/service/backup/backup_file.h"
#include "dtkv/service/backup/backup_replace.h"
#include "dtkv/cli/dtctl_command.h"
#include "dtkv/cli/files/dtctl_backup.h"
#include "dtkv/cli/files/dtctl_source.h"
#include "dtkv/cli/text/dtctl_target.h"
#include "dtkv/client/calls/client_sync.h"
#include "dtkv/service/cluster/admin_node.h"

static const char s_save[] = "snapshot save";

// The index that other commands take for a snapshot's position in the log; 0 if it is not known.
static uint64_t s_index (dtctl_t *self, uint64_t position)
{
    const dt_call_options_t options = dtctl_call_options (self, 0);
    dt_result_t *result = NULL;
    admin_node_t state = {0};
    if (client_group_status (self->client, &options, &result) == DT_SUCCESS) {
        admin_node_read (&state, result);
    }
    dt_result_free (&result);
    return state.answers ? position + state.index_offset : 0;
}

static int s_show (dtctl_t *self, const char *done, uint64_t position, uint64_t bytes)
{
    const uint64_t index = s_index (self, position);
    dtctl_output_simple (self->out, "%s, index %" PRIu64 ", %" PRIu64 " bytes\n", done, index,
                         bytes);
    dtctl_output_begin (self->out);
    dtctl_output_number (self->out, "index", index);
    dtctl_output_number (self->out, "bytes", bytes);
    dtctl_output_end (self->out);
    return DTCTL_EXIT_OK;
}

// --- saving --------------------------------------------------------------------------------------

static int s_fail (const char *name, int error)
{
    if (dtctl_interrupted ()) {
        dtctl_complain ("%s: interrupted; nothing is saved", s_save);
        return DTCTL_EXIT_SIGNAL;
    }
    dtctl_complain ("%s: cannot write %s: %s", s_save, name, strerror (error));
    return DTCTL_EXIT_ERROR;
}

// One backup on its way into a target.
typedef struct {
    dtctl_target_t target;
    int error; // The errno value of a write that failed.
} s_backup_t;

static int s_start_over (void *context)
{
    s_backup_t *backup = context;
    int fd = backup->target.fd;
    backup->error = ftruncate (fd, 0) != 0 || lseek (fd, 0, SEEK_SET) != 0 ? errno : 0;
    return backup->error ? DT_ERR_IO : 0;
}

static int s_write (void *context, const void *data, size_t bytes)
{
    s_backup_t *backup = context;
    backup->error = dtctl_target_write (&backup->target, data, bytes);
    if (backup->error == 0) {
        backup->error = backup_file_sync_some (backup->target.fd, bytes);
    }
    return backup->error ? DT_ERR_IO : 0;
}

// Take a snapshot and write it to the open target.
static int s_fill (dtctl_source_t *source, backup_fetch_t *fetch, s_backup_t *backup,
                   const char *name)
{
    const backup_sink_t sink = {backup, backup->target.draft ? s_start_over : NULL, s_write};
    fetch->source = &source->save.source;
    fetch->sink = &sink;
    fetch->env = &source->env;
    fetch->is_keys_only = dtctl_args_has (&source->ctl->args, "keys-only");
    source->exit_code = 0;
    int rc = backup_fetch (fetch);
    fetch->sink = NULL;
    dtctl_progress_clear (&source->progress);
    if (backup->error || (dtctl_interrupted () && source->exit_code != DTCTL_EXIT_SIGNAL)) {
        return s_fail (name, backup->error);
    }
    if (rc == DT_ERR_UNSUPPORTED) {
        dtctl_complain ("%s: %s is not saved: the group has topics, and a snapshot file cannot hold "
                        "their messages. Use dtctl backup save, or give --keys-only to leave them out",
                        s_save, name);
        return DTCTL_EXIT_PRECONDITION;
    }
    // Without a quorum there is no backup save, so each group is then rescued by itself.
    if (rc == 0 && fetch->mounted != 0 &&
        !(source->ctl->read_mode == DT_READ_STALE && dtctl_args_has (&source->ctl->args, "group"))) {
        dtctl_complain ("%s: %s is not saved: the tree is sharded, and a snapshot file would lack "
                        "the keys in group %" PRIu32 ". Use dtctl backup save",
                        s_save, name, fetch->mounted);
        return DTCTL_EXIT_PRECONDITION;
    }
    if (rc != 0 && source->exit_code == 0) {
        dtctl_complain ("%s: the backup is not complete: %s; run the command again", s_save,
                        fetch->why.text);
    }
    return rc == 0 ? 0 : source->exit_code ? source->exit_code : DTCTL_EXIT_UNAVAILABLE;
}

// Take a snapshot of the group and save it: whole and on the disk, or not at all. *is_output: the
// file is standard output.
static int s_save_as (dtctl_source_t *source, backup_fetch_t *fetch, const char *name,
                      bool *is_output)
{
    dtctl_t *self = source->ctl;
    s_backup_t backup = {0};
    int error = dtctl_target_open (&backup.target, name);
    if (error == 0 && (error = dtctl_target_shield (backup.target.fd)) != 0) {
        dtctl_target_abandon (&backup.target);
    }
    if (error) {
        return s_fail (name, error);
    }
    *is_output = dtctl_target_is (&backup.target, STDOUT_FILENO);
    int rc = isatty (backup.target.fd)
                 ? dtctl_usage (self, "a snapshot is binary data and is not written to a terminal: "
                                      "save it in a file, or send it through a pipe")
                 : s_fill (source, fetch, &backup, name);
    if (rc == 0 && backup.target.draft) { // A pipe or a device replaces nothing.
        const dtctl_target_t *target = &backup.target;
        rc = dtctl_backup_exit_of (backup_replace_prepare_file (&(backup_replaced_t){
            target->path, name, target->draft, target->replaces ? &target->before : NULL,
            self->read_mode == DT_READ_STALE, &source->env}));
    }
    if (rc != 0) {
        dtctl_target_abandon (&backup.target);
        return rc;
    }
    error = dtctl_target_finish (&backup.target);
    return error ? s_fail (name, error) : 0;
}

// What goes to standard output is the snapshot alone, so the report goes beside it.
static int s_save_one (dtctl_source_t *source, const char *name)
{
    backup_fetch_t fetch = {.group = source->ctl->group};
    bool is_output = false;
    int rc = s_save_as (source, &fetch, name, &is_output);
    if (rc == 0 && is_output) {
        dtctl_complain ("saved, index %" PRIu64 ", %" PRIu64 " bytes",
                        s_index (source->ctl, fetch.taken.index), fetch.taken.bytes);
    } else if (rc == 0) {
        rc = s_show (source->ctl, "saved", fetch.taken.index, fetch.taken.bytes);
    }
    return rc;
}

// --- the command ---------------------------------------------------------------------------------

static bool s_is_directory (const char *name)
{
    struct stat status;
    return name && strcmp (name, "-") != 0 && stat (name, &status) == 0 && S_ISDIR (status.st_mode);
}

static int s_take_only (dtctl_source_t *source)
{
    backup_taken_t taken = {0};
    backup_why_t why;
    (void) save_source_snapshot (&source->save, source->ctl->group, &taken, &why);
    return source->exit_code ? source->exit_code
                             : s_show (source->ctl, "taken", taken.index, taken.bytes);
}

static int dtctl_snapshot (dtctl_t *self)
{
    const char *verb = self->args.arguments[0];
    const char *name = self->args.arguments_count > 1 ? self->args.arguments[1] : NULL;
    bool save = strcmp (verb, "save") == 0;
    bool reads_directory = !save && s_is_directory (name);
    if (dtctl_args_has (&self->args, "decrypt-with") && !reads_directory) {
        return dtctl_usage (self, "--decrypt-with applies only to status and restore, with a "
                                  "directory from dtctl backup save");
    }
    if (dtctl_args_has (&self->args, "until") &&
        (!reads_directory || strcmp (verb, "restore") != 0)) {
        return dtctl_usage (self, "--until applies only to restore, with a node's backup-dir");
    }
    if (dtctl_args_has (&self->args, "keys-only") && !name) {
        return dtctl_usage (self, "--keys-only applies only to save, status and restore");
    }
    if (strcmp (verb, "status") == 0 && name) {
        return dtctl_backup_verify (self, "snapshot status", name, !reads_directory);
    }
    if (strcmp (verb, "restore") == 0 && self->args.arguments_count == 3) {
        return dtctl_backup_restore (self, "snapshot restore", name, !reads_directory, self->args.arguments[2]);
    }
    if (save != (name != NULL) || self->args.arguments_count > 2 ||
        (!save && strcmp (verb, "take") != 0)) {
        return dtctl_usage (self, "use snapshot take, snapshot save FILE, "
                                  "snapshot status FILE or snapshot restore FILE PATH");
    }
    int rc = dtctl_connect (self);
    if (rc != 0) {
        return rc;
    }
    dtctl_catch_signals ();
    dtctl_source_t source;
    dtctl_source_init (&source, self, save ? s_save : "snapshot take");
    rc = !save ? s_take_only (&source) : s_save_one (&source, name);
    dtctl_source_deinit (&source);
    return rc;
}

// clang-format off
static const dtctl_flag_t s_snapshot_flags[] = {
    {"decrypt-with", 0, "FILE", "status, restore: the key file that opens an encrypted backup",
     false},
    {"to", 0, "PATH", "restore: write the subtree to PATH instead of its original path", false},
    {"until", 0, "TIME", "restore: the moment to bring back from a node's backup-dir", false},
    {"dry-run", 'n', NULL, "restore: only show what would change", false},
    {"keep-new", 0, NULL, "restore: keep keys that are not in the backup", false},
    {"keys-only", 0, NULL, "leave out topics and their messages, instead of failing", false},
    {"yes", 'y', NULL, "restore: do not ask for confirmation", false},
    {0},
};

const dtctl_command_t dtctl_command_snapshot = {
    "snapshot", DTCTL_SECTION_BACKUP, "take | save FILE | status FILE | restore FILE PATH",
    "take, save, verify or restore a snapshot",
    "take                make the node write a snapshot to its own disk\n"
    "save FILE           back up the group to FILE while writes continue; - is standard output\n"
    "status FILE         verify a backup without contacting a node; exit code 9 if it is damaged\n"
    "restore FILE PATH   restore the subtree at PATH from a backup into the running cluster\n"
    "\n"
    "A backup contains every write that was acknowledged before the backup began. For that reason,\n"
    "`snapshot save` fails on a node that is lagging or cut off from the others. To save that node's\n"
    "data anyway, give --consistency stale.\n"
    "FILE is replaced atomically and only its owner can read it. To create a new cluster from FILE,\n"
    "use `dtd --restore`. If the backup does not contain group 1, also pass --groups to dtd, with\n"
    "the id of the group in the backup.\n"
    "\n"
    "If FILE already holds a backup of the same group with a higher index than the new backup, the\n"
    "cluster may have lost data. In that case, dtctl either fails with exit code 4 or keeps the old\n"
    "file as FILE.kept-N. Its message tells you which of the two happened.\n"
    "\n"
    "A file holds one group. If that has mount points, `save` and `status` exit with code 4; use\n"
    "`dtctl backup save`. To rescue such a group without a quorum, give both --group and\n"
    "--consistency stale. With a directory as FILE, `status` and `restore` work like `backup verify`\n"
    "and `backup restore`.\n"
    "\n"
    "`snapshot restore` uses ordinary writes. It splits the changes into several transactions if they\n"
    "do not fit in one. If the restore is interrupted, run it again. It does not restore or change\n"
    "locks, temporary keys or mount points. It loads the whole backup into memory.\n"
    "If FILE is -, `status` and `restore` first copy standard input to a file in /tmp and read that.\n"
    "\n"
    "A snapshot file cannot hold the messages of topics; use `dtctl backup save` for those. Without\n"
    "--keys-only, `save`, `status` and `restore` fail with exit code 4 rather than leave them out.\n"
    "\n"
    "  dtctl snapshot save monday.snapshot --timeout 5m\n"
    "  dtctl snapshot save - | gzip > monday.snapshot.gz\n"
    "  dtctl snapshot status monday.snapshot\n"
    "  zcat monday.snapshot.gz | dtctl snapshot status -\n"
    "  dtctl snapshot restore monday.snapshot app.db --dry-run\n"
    "  dtctl snapshot restore monday.snapshot app.db --to old.db\n",
    s_snapshot_flags, 1, 3, dtctl_snapshot};
// clang-format on
