// dtctl_snapshot - the command snapshot: have a node take one, and bring it here as a backup.

#include <dirent.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "dtkv/cli/dtctl.h"
#include "dtkv/cli/dtctl_progress.h"
#include "dtkv/cli/files/dtctl_snapshot_replace.h"
#include "dtkv/cli/files/dtctl_snapshot_take.h"
#include "dtkv/cli/text/dtctl_target.h"
#include "dtkv/client/dt_client_group.h"
#include "dtkv/client/dt_client_mount.h"

enum {
    ATTEMPTS_MAX = 5, // of one backup
    AGAIN = -1,       // in the place of an exit code: begin the backup again
};

static const char s_save[] = "snapshot save";

static int s_show (dtctl_t *self, const char *done, uint64_t index, uint64_t bytes)
{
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
    const char *name; // The target as the user named it.
    dtctl_target_t target;
    dtctl_taken_t taken;
    uint64_t offset; // So many bytes have been written to the target.
    unsigned attempts;
} s_backup_t;

// The snapshot cannot be fetched to its end. Returns AGAIN, or an exit code after complaining.
static int s_give_up_snapshot (const s_backup_t *backup, const char *cause)
{
    bool can_start_over = backup->offset == 0 || backup->target.draft; // a pipe cannot
    if (can_start_over && backup->attempts < ATTEMPTS_MAX) {
        return AGAIN;
    }
    dtctl_complain ("%s: the backup is not complete: %s; run the command again", s_save, cause);
    return DTCTL_EXIT_UNAVAILABLE;
}

// Fetch the next piece and write it. *total: of the snapshot.
static int s_fetch_piece (dtctl_t *self, s_backup_t *backup, uint64_t *total)
{
    dt_call_options_t options = dtctl_call_options (self, 0);
    dt_result_t *result;
    dt_bytes_t piece = {0};
    int rc = 0;
    int code = dt_client_snapshot_read (self->client, backup->taken.index, backup->offset, &options,
                                        &result);
    bool answered = dt_code_is_success (code) || code == DT_NOT_FOUND;
    if (answered && result->node_id != backup->taken.node_id) {
        rc = s_give_up_snapshot (backup, "the node that took the snapshot stopped answering");
    } else if (code == DT_NOT_FOUND) {
        rc = s_give_up_snapshot (backup, "the node has replaced the snapshot with newer ones");
    } else if (code == DT_NO_QUORUM) {
        rc = s_give_up_snapshot (backup, "the node lost its leader while it took the snapshot");
    } else if (!dt_code_is_success (code)) {
        rc = dtctl_fail (s_save, dt_bytes (NULL, 0), code, result);
    } else if (!dt_result_piece (result, &piece, total)) {
        rc = dtctl_fail_answer (s_save);
    } else {
        int error = dtctl_target_write (&backup->target, piece.data, piece.bytes);
        rc = error || dtctl_interrupted () ? s_fail (backup->name, error) : 0;
    }
    backup->offset += piece.bytes;
    dt_result_free (&result);
    return rc;
}

static int s_fetch (dtctl_t *self, s_backup_t *backup)
{
    dtctl_progress_t progress;
    uint64_t total = 0;
    int rc;
    dtctl_progress_init (&progress, "saved");
    do {
        rc = s_fetch_piece (self, backup, &total);
        dtctl_progress_show (&progress, 0, backup->offset);
    } while (rc == 0 && backup->offset < total);
    dtctl_progress_clear (&progress);
    return rc;
}

// Take a snapshot and write it to the open target, starting over if the snapshot goes away.
static int s_fill (dtctl_t *self, s_backup_t *backup)
{
    int rc = AGAIN;
    while (rc == AGAIN) {
        int fd = backup->target.fd;
        if (backup->offset > 0 && (ftruncate (fd, 0) != 0 || lseek (fd, 0, SEEK_SET) != 0)) {
            return s_fail (backup->name, errno);
        }
        backup->offset = 0;
        backup->attempts++;
        rc = dtctl_snapshot_take_for_backup (self, &backup->taken);
        rc = rc ? rc : s_fetch (self, backup);
    }
    return rc;
}

// Take a snapshot of the group and save it: whole and on the disk, or not at all. What goes to
// standard output is the snapshot alone, so the report goes beside it.
static int s_save_as (dtctl_t *self, const char *name)
{
    s_backup_t backup = {.name = name};
    int error = dtctl_target_open (&backup.target, name);
    if (error) {
        return s_fail (name, error);
    }
    bool beside = dtctl_target_is (&backup.target, STDOUT_FILENO);
    int rc = isatty (backup.target.fd)
                 ? dtctl_usage (self, "a snapshot is binary data and is not written to a terminal: "
                                      "save it in a file, or send it through a pipe")
                 : s_fill (self, &backup);
    if (rc == 0) {
        rc = dtctl_snapshot_protect_old (&backup.target, name, self->read_mode == DT_READ_STALE);
    }
    if (rc != 0) {
        dtctl_target_abandon (&backup.target);
        return rc;
    }
    error = dtctl_target_finish (&backup.target);
    if (error) {
        return s_fail (name, error);
    }
    if (beside) {
        dtctl_complain ("saved, index %" PRIu64 ", %" PRIu64 " bytes", backup.taken.index,
                        backup.taken.bytes);
        return DTCTL_EXIT_OK;
    }
    return s_show (self, "saved", backup.taken.index, backup.taken.bytes);
}

// Make the directory of many snapshots, so that it survives a power cut. *made: it was not there.
static int s_make_folder (const char *folder, bool *made)
{
    dt_buffer_t parent = {0};
    int error = mkdir (folder, 0700) == 0 ? 0 : errno;
    *made = error == 0;
    if (error == EEXIST) {
        return 0; // whatever it is: writing below it tells
    }
    if (error == 0) {
        dt_buffer_printf (&parent, "%s/..%c", folder, 0);
        error = dtctl_target_sync_folder ((const char *) parent.data);
        dt_buffer_deinit (&parent);
    }
    if (error) {
        dtctl_complain ("%s: cannot create %s: %s", s_save, folder, strerror (error));
        return DTCTL_EXIT_ERROR;
    }
    return 0;
}

static bool s_is_hosted (const dt_result_t *list, uint32_t group)
{
    dt_iterator_t groups;
    dt_hosted_t hosted;
    bool readable = dt_result_hosted (list, &groups);
    while (readable && dt_hosted_next (&groups, &hosted)) {
        if (hosted.group == group) {
            return true;
        }
    }
    return false;
}

// Name the mount points of the current group that lead to groups which the node does not host.
// Returns whether there are any. A group that keeps no tree refuses the listing, and has none.
static bool s_name_missing_groups (dtctl_t *self, const dt_result_t *hosted)
{
    dt_call_options_t options = dtctl_call_options (self, DT_RECURSIVE | DT_MOUNTS_ONLY);
    options.read_mode = DT_READ_STALE; // the state that was just saved
    dt_list_t *list = dt_list_open (self->client, dt_bytes (NULL, 0), 0, &options);
    dt_list_item_t item;
    bool any = false;
    while (dt_list_next (list, &item) == DT_SUCCESS) {
        uint32_t group = 0;
        if (dt_node_group (&item.node, &group) && group != 0 && !s_is_hosted (hosted, group)) {
            dtctl_complain (
                "%s: the backup lacks group %" PRIu32 ", mounted at %.*s, which this "
                "node does not host; save it with dtctl --group %" PRIu32 " snapshot save FILE",
                s_save, group, (int) item.name.bytes, (const char *) item.name.data, group);
            any = true;
        }
    }
    dt_list_close (&list);
    return any;
}

// dtd --restore takes every file of the folder, so say which are not from this backup.
static void s_name_older_files (const char *folder, const dt_result_t *hosted)
{
    DIR *directory = opendir (folder);
    const struct dirent *entry;
    while (directory && (entry = readdir (directory))) {
        uint32_t group = 0;
        int end = 0;
        if (sscanf (entry->d_name, "group-%10" SCNu32 ".snapshot%n", &group, &end) == 1 &&
            end > 0 && entry->d_name[end] == 0 && !s_is_hosted (hosted, group)) {
            dtctl_complain (
                "note: %s/%s is from an earlier backup; dtd --restore will restore that file too",
                folder, entry->d_name);
        }
    }
    if (directory) {
        (void) closedir (directory);
    }
}

// Save the current group into its file in the folder.
static int s_save_group (dtctl_t *self, const char *folder)
{
    dt_buffer_t name = {0};
    dt_buffer_printf (&name, "%s/group-%" PRIu32 ".snapshot%c", folder, self->group, 0);
    const char *file = (const char *) name.data;
    dtctl_output_simple (self->out, "group %" PRIu32 ": ", self->group);
    int rc = s_save_as (self, file);
    dtctl_output_simple (self->out, rc ? "not saved\n" : "");
    if (rc != 0 && access (file, F_OK) == 0) {
        dtctl_complain (
            "note: %s is from an earlier backup; dtd --restore will restore that file too", file);
    }
    dt_buffer_deinit (&name);
    return rc;
}

// A group that fails does not keep the others from being saved. Returns the first failure's code.
static int s_save_groups (dtctl_t *self, const char *folder, const dt_result_t *list,
                          dt_iterator_t *groups)
{
    dt_buffer_t failed = {0};
    dt_hosted_t hosted;
    bool incomplete = false;
    int first_rc = 0;
    while (dt_hosted_next (groups, &hosted)) {
        self->group = hosted.group;
        int rc = dtctl_interrupted () ? DTCTL_EXIT_SIGNAL : s_save_group (self, folder);
        if (rc == 0) {
            incomplete = s_name_missing_groups (self, list) || incomplete;
        } else {
            dt_buffer_printf (&failed, "%s%" PRIu32, first_rc ? ", " : "", hosted.group);
            first_rc = first_rc && rc != DTCTL_EXIT_SIGNAL ? first_rc : rc;
        }
    }
    s_name_older_files (folder, list);
    dtctl_complain ("note: --all covers only the groups that node %" PRIu32 " hosts",
                    list->node_id);
    if (first_rc != 0) {
        dtctl_complain ("%s: the backup is not complete; groups that were not saved: %.*s", s_save,
                        (int) failed.bytes, (const char *) failed.data);
    }
    dt_buffer_deinit (&failed);
    return first_rc == 0 && incomplete ? DTCTL_EXIT_ERROR : first_rc;
}

// Save every group of the node, each as it is when its turn comes.
static int s_save_all (dtctl_t *self, const char *folder)
{
    dt_result_t *result = NULL;
    dt_iterator_t groups;
    if (strcmp (folder, "-") == 0) {
        return dtctl_usage (self, "--all writes a file for each group: give a directory");
    }
    int code = dt_client_group_list (self->client, NULL, &result);
    if (!dt_code_is_success (code)) {
        return dtctl_fail_free (s_save, dt_bytes (NULL, 0), code, &result);
    }
    int rc = dt_result_hosted (result, &groups) ? 0 : dtctl_fail_answer (s_save);
    bool made = false;
    rc = rc ? rc : s_make_folder (folder, &made);
    rc = rc ? rc : s_save_groups (self, folder, result, &groups);
    if (rc != 0 && made) {
        (void) rmdir (folder); // stays if a group is in it
    }
    dt_result_free (&result);
    return rc;
}

static int s_take_only (dtctl_t *self)
{
    dtctl_taken_t taken = {0};
    int rc = dtctl_snapshot_take (self, &taken);
    return rc ? rc : s_show (self, "taken", taken.index, taken.bytes);
}

int dtctl_snapshot (dtctl_t *self)
{
    const char *verb = self->args.arguments[0];
    const char *name = self->args.arguments_count > 1 ? self->args.arguments[1] : NULL;
    bool save = strcmp (verb, "save") == 0;
    bool all = dtctl_args_has (&self->args, "all");
    if (strcmp (verb, "status") == 0 && name && !all) {
        dtctl_catch_signals ();
        return dtctl_snapshot_status (self, name);
    }
    if (strcmp (verb, "restore") == 0 && self->args.arguments_count == 3 && !all) {
        return dtctl_snapshot_restore (self, name, self->args.arguments[2]);
    }
    if (save != (name != NULL) || self->args.arguments_count > 2 ||
        (!save && (all || strcmp (verb, "take") != 0))) {
        return dtctl_usage (self, "use snapshot take, snapshot save FILE, snapshot save --all DIR, "
                                  "snapshot status FILE or snapshot restore FILE PATH");
    }
    int rc = dtctl_connect (self);
    if (rc != 0) {
        return rc;
    }
    dtctl_catch_signals ();
    return all ? s_save_all (self, name) : save ? s_save_as (self, name) : s_take_only (self);
}
