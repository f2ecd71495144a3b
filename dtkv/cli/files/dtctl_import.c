// dtctl_import - the command import: a directory of the file system into the tree.
//
// The main thread walks, reads files and submits writes; the client's I/O thread counts the
// answers. Many writes are in flight and may be carried out in any order, so each creates the
// directories above it. Every write may be done again, which makes a second run complete a first
// one.

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "base/dt_memory.h"
#include "base/dt_quantity.h"
#include "dtkv/cli/dtctl.h"
#include "dtkv/cli/dtctl_caller.h"
#include "dtkv/cli/dtctl_command.h"
#include "dtkv/cli/dtctl_progress.h"
#include "dtkv/cli/files/dtctl_walk.h"
#include "dtkv/cli/text/dtctl_path.h"
#include "dtkv/cli/text/dtctl_text.h"
#include "dtkv/client/open/client_open.h"
#include "dtkv/service/tree/document_import.h"
#include "dtkv/service/tree/document_types.h"

enum { S_REFUSALS_PRINTED = 20 };

// What the answers gave; written by the I/O thread, under the lock.
typedef struct {
    uint64_t keys;        // acknowledged
    uint64_t directories; // acknowledged, there before or not
    uint64_t bytes;       // of acknowledged values
    uint64_t refused;     // answered with something that lies with this key
    uint64_t unknown;     // may have happened or not
    uint64_t unserved;    // certainly not carried out, the node could not
    uint64_t ended;       // all of these
    int stop_exit;        // why no more should be submitted: exit code, 0: go on
} s_counts_t;

typedef struct {
    dtctl_t *dtctl;
    char *root;      // absolute path of the source
    dt_bytes_t to;   // path of the target in the tree
    bool follow;     // links count as what they lead to
    bool skip_links; // links are left out
    uint64_t file_bytes_max;
    dt_buffer_t key;   // of the current entry
    dt_buffer_t value; // of the current entry
    dtctl_progress_t progress;
    uint64_t submitted;
    uint64_t skipped;
    int refused_exit; // exit code of the first refusal
    FILE *acked;      // log of acknowledged keys, NULL: none
    bool acked_failed;
    document_import_t *types;
    json_t *misfits;   // Keys whose present types refuse their new values. Under the lock.
    bool is_repeating; // Those are being written again, now that they have the source's types.
    pthread_mutex_t lock;
    pthread_cond_t changed;
    s_counts_t counts;
} s_import_t;

// A write in flight.
typedef struct {
    s_import_t *import;
    uint64_t bytes; // of the value
    bool directory;
    size_t key_bytes;
    char key[];
} s_write_t;

// Answers
// ------------------------------------------------------------------------------------------

// A key that was not written for a reason of its own; the others go on.
static void s_refused (s_import_t *self, const s_write_t *write, const dt_result_t *result)
{
    self->counts.refused++;
    if (self->counts.refused <= S_REFUSALS_PRINTED) {
        dtctl_progress_clear (&self->progress);
        dtctl_fail ("import", dt_bytes (write->key, write->key_bytes), result->code, result);
    } else if (self->counts.refused == S_REFUSALS_PRINTED + 1) {
        dtctl_complain ("import: more keys were refused; they are counted but not listed");
    }
    if (!self->refused_exit) {
        self->refused_exit = dtctl_exit_of_result (result->code, result);
    }
}

// The node is gone, full or unwilling: all the others would fare alike.
static void s_stopped (s_import_t *self, const s_write_t *write, const dt_result_t *result)
{
    int exit_code = dtctl_exit_of_result (result->code, result);
    self->counts.unknown += exit_code == DTCTL_EXIT_UNKNOWN;
    self->counts.unserved += exit_code != DTCTL_EXIT_UNKNOWN;
    if (!self->counts.stop_exit) {
        dtctl_progress_clear (&self->progress);
        dtctl_fail ("import", dt_bytes (write->key, write->key_bytes), result->code, result);
        self->counts.stop_exit = exit_code;
    }
}

static void s_key_acknowledged (void *user, dt_bytes_t key, size_t bytes)
{
    s_import_t *self = user;
    self->counts.keys++;
    self->counts.bytes += bytes;
    if (self->acked) {
        dt_buffer_t line = {0};
        dtctl_text_escape (&line, key.data, key.bytes);
        dt_buffer_append (&line, "\n", 1);
        self->acked_failed |= fwrite (line.data, 1, line.bytes, self->acked) != line.bytes;
        dt_buffer_deinit (&line);
    }
}

static void s_acknowledged (s_import_t *self, const s_write_t *write)
{
    self->counts.directories += write->directory;
    document_import_wrote (self->types, dt_bytes (write->key, write->key_bytes));
    if (!write->directory) {
        s_key_acknowledged (self, dt_bytes (write->key, write->key_bytes), write->bytes);
    }
}

static void s_answered (void *user, const dt_result_t *result)
{
    s_write_t *write = user;
    s_import_t *self = write->import;
    pthread_mutex_lock (&self->lock);
    if (dt_code_is_success (result->code) || (write->directory && result->code == DT_DIR_EXISTS)) {
        s_acknowledged (self, write);
    } else if (result->code == DT_INVALID_VALUE && !write->directory && !self->is_repeating) {
        document_import_wrote (self->types, dt_bytes (write->key, write->key_bytes));
        document_map_set (&self->misfits, dt_bytes (write->key, write->key_bytes), json_true ());
    } else {
        switch (dtctl_exit_of_result (result->code, result)) {
        case DTCTL_EXIT_UNAVAILABLE:
        case DTCTL_EXIT_UNKNOWN:
        case DTCTL_EXIT_DENIED:
        case DTCTL_EXIT_CORRUPT:
            s_stopped (self, write, result);
            break;
        default:
            if (result->code == DT_NO_SPACE || result->code == DT_NO_MEMORY) {
                s_stopped (self, write, result);
            } else {
                s_refused (self, write, result);
            }
        }
    }
    self->counts.ended++;
    pthread_cond_signal (&self->changed);
    pthread_mutex_unlock (&self->lock);
    free (write);
}

static s_counts_t s_counts (s_import_t *self)
{
    pthread_mutex_lock (&self->lock);
    s_counts_t counts = self->counts;
    dtctl_progress_show (&self->progress, counts.keys, counts.bytes);
    pthread_mutex_unlock (&self->lock);
    return counts;
}

// Wait until every write in flight has its answer; the client ends each at its time limit.
static void s_drain (s_import_t *self)
{
    pthread_mutex_lock (&self->lock);
    while (self->counts.ended < self->submitted) {
        client_open_wait_in_line (self->dtctl->client, !dtctl_interrupted ());
        struct timespec until;
        clock_gettime (CLOCK_REALTIME, &until);
        until.tv_nsec += 200000000;
        until.tv_sec += until.tv_nsec / 1000000000;
        until.tv_nsec %= 1000000000;
        pthread_cond_timedwait (&self->changed, &self->lock, &until);
        dtctl_progress_show (&self->progress, self->counts.keys, self->counts.bytes);
    }
    dtctl_progress_clear (&self->progress);
    pthread_mutex_unlock (&self->lock);
}

// Entries
// ------------------------------------------------------------------------------------------

static void s_skip (s_import_t *self, const char *path, const char *why)
{
    dt_buffer_t name = {0};
    dtctl_text_escape (&name, path, strlen (path));
    pthread_mutex_lock (&self->lock);
    dtctl_progress_clear (&self->progress);
    dtctl_complain ("skipped %.*s: %s", (int) name.bytes, (char *) name.data, why);
    pthread_mutex_unlock (&self->lock);
    dt_buffer_deinit (&name);
    self->skipped++;
}

static dt_bytes_t s_key (s_import_t *self, const dtctl_walk_entry_t *entry)
{
    dt_buffer_clear (&self->key);
    dt_buffer_append (&self->key, self->to.data, self->to.bytes);
    if (self->key.bytes > 0) {
        dt_buffer_append (&self->key, ".", 1);
    }
    dt_buffer_append (&self->key, entry->key, entry->key_bytes);
    return dt_bytes (self->key.data, self->key.bytes);
}

// Make the key of an entry in self->key. False, after saying so, if the node would not take it.
static bool s_make_key (s_import_t *self, const dtctl_walk_entry_t *entry)
{
    const dt_limits_t *limits = &self->dtctl->limits;
    char why[128];
    s_key (self, entry);
    switch (dtctl_path_check (self->key.data, self->key.bytes, limits->key_bytes_max,
                              limits->depth_max)) {
    case DTCTL_PATH_TOO_LONG:
        snprintf (why, sizeof why,
                  "its key would have %zu bytes, but the node allows at most %" PRIu64,
                  self->key.bytes, limits->key_bytes_max);
        break;
    case DTCTL_PATH_TOO_DEEP:
        snprintf (why, sizeof why,
                  "its key would have %zu segments, but the node allows at most %" PRIu64,
                  dtctl_path_depth (self->key.data, self->key.bytes), limits->depth_max);
        break;
    default:
        return true;
    }
    s_skip (self, entry->path, why);
    return false;
}

// Skip a file that is too large. exact: bytes is its size, not only what was read of it.
static bool s_too_large (s_import_t *self, const char *path, uint64_t bytes, bool exact)
{
    char why[128];
    snprintf (why, sizeof why, "it has %s%" PRIu64 " bytes, a value may have %" PRIu64 " at most",
              exact ? "" : "at least ", bytes, self->file_bytes_max);
    s_skip (self, path, why);
    return false;
}

// Read a file into self->value. False, after saying so, if it cannot be a value.
static bool s_read_file (s_import_t *self, const dtctl_walk_entry_t *entry)
{
    dt_buffer_clear (&self->value);
    if (entry->bytes > self->file_bytes_max) {
        return s_too_large (self, entry->path, entry->bytes, true);
    }
    // Not blocking, in case a pipe took the place of the file meanwhile.
    int fd =
        openat (entry->folder_fd, entry->name,
                O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY | (self->follow ? 0 : O_NOFOLLOW));
    ssize_t got = fd < 0 ? -1 : 1;
    while (got > 0 && self->value.bytes <= self->file_bytes_max) {
        size_t room = self->file_bytes_max + 1 - self->value.bytes;
        room = room < 256 * 1024 ? room : 256 * 1024;
        got = read (fd, dt_buffer_reserve (&self->value, room), room);
        self->value.bytes += got > 0 ? (size_t) got : 0;
    }
    int error = errno;
    if (fd >= 0) {
        close (fd);
    }
    if (got < 0) {
        s_skip (self, entry->path, strerror (error));
        return false;
    }
    return self->value.bytes <= self->file_bytes_max ||
           s_too_large (self, entry->path, self->value.bytes, false);
}

// Read a link's target into self->value.
static bool s_read_link (s_import_t *self, const dtctl_walk_entry_t *entry)
{
    char target[PATH_MAX + 1];
    ssize_t bytes = readlinkat (entry->folder_fd, entry->name, target, PATH_MAX);
    if (bytes < 0) {
        s_skip (self, entry->path, strerror (errno));
        return false;
    }
    target[bytes] = 0;
    dt_buffer_clear (&self->value);
    dtctl_path_link_target (&self->value, self->root, entry->folder, target);
    return true;
}

// Submit the current key, with the current value or as a directory. False if no more should be.
static bool s_submit (s_import_t *self, bool directory)
{
    if (!directory && document_import_hold (self->types, dt_bytes (self->key.data, self->key.bytes),
                                            dt_bytes (self->value.data, self->value.bytes))) {
        return true;
    }
    s_write_t *write = dt_malloc (sizeof *write + self->key.bytes);
    write->import = self;
    write->bytes = directory ? 0 : self->value.bytes;
    write->directory = directory;
    write->key_bytes = self->key.bytes;
    memcpy (write->key, self->key.data, self->key.bytes);
    dt_bytes_t key = dt_bytes (self->key.data, self->key.bytes);
    dt_call_options_t options = dtctl_write_options (self->dtctl, DT_PARENTS);
    int code = directory
                   ? dt_client_mkdir_async (self->dtctl->client, key, &options, s_answered, write)
                   : dt_client_put_async (self->dtctl->client, key,
                                          dt_bytes (self->value.data, self->value.bytes), &options,
                                          s_answered, write);
    if (code == DT_SUCCESS) {
        self->submitted++;
        return true;
    }
    dt_result_t result = {.code = code, .outcome = DT_OUTCOME_NOT_DONE};
    pthread_mutex_lock (&self->lock);
    s_stopped (self, write, &result);
    pthread_mutex_unlock (&self->lock);
    free (write);
    return false;
}

// Take one entry of the walk. False if no more should be taken.
static bool s_take (s_import_t *self, const dtctl_walk_entry_t *entry)
{
    switch (entry->kind) {
    case DTCTL_WALK_FILE:
        return !s_make_key (self, entry) || !s_read_file (self, entry) || s_submit (self, false);
    case DTCTL_WALK_DIRECTORY:
        return !s_make_key (self, entry) || s_submit (self, true);
    case DTCTL_WALK_LINK:
        if (self->skip_links) {
            s_skip (self, entry->path, "a symbolic link");
            return true;
        }
        return !s_make_key (self, entry) || !s_read_link (self, entry) || s_submit (self, false);
    case DTCTL_WALK_OTHER:
        s_skip (self, entry->path, "a device, socket or pipe");
        return true;
    case DTCTL_WALK_LOOP:
        s_skip (self, entry->path, "a link to one of its own parent directories");
        return true;
    case DTCTL_WALK_FAILED:
        s_skip (self, entry->path, strerror (entry->error));
        return true;
    case DTCTL_WALK_STRAY:
        s_skip (self, entry->path,
                "export splits a long key name into a directory name and a file name; this file is "
                "in such a directory, but its name is not a valid second part");
        return true;
    }
    return true;
}

// The command
// --------------------------------------------------------------------------------------

static int s_take_options (s_import_t *self)
{
    dtctl_t *dtctl = self->dtctl;
    const char *links = dtctl_args_value (&dtctl->args, "links");
    const char *size = dtctl_args_value (&dtctl->args, "max-file-size");
    if (links && strcmp (links, "keep") != 0 && strcmp (links, "follow") != 0 &&
        strcmp (links, "skip") != 0) {
        return dtctl_usage (dtctl, "--links %s: give keep, follow or skip", links);
    }
    self->follow = links && strcmp (links, "follow") == 0;
    self->skip_links = links && strcmp (links, "skip") == 0;
    self->file_bytes_max = UINT64_MAX - 1;
    if (size && dt_quantity_size (size, &self->file_bytes_max) != 0) {
        return dtctl_usage (dtctl, "--max-file-size %s: give a size such as 64KiB", size);
    }
    int rc = dtctl_connect (dtctl);
    if (rc == 0) {
        rc = dtctl_take_scope (dtctl, dtctl_args_value (&dtctl->args, "to"), &self->to);
    }
    if (self->file_bytes_max > dtctl->limits.value_bytes_max) {
        self->file_bytes_max = dtctl->limits.value_bytes_max;
    }
    return rc;
}

static int s_open (s_import_t *self, dtctl_walk_t **walk)
{
    const char *folder = self->dtctl->args.arguments[0];
    const char *acked = dtctl_args_value (&self->dtctl->args, "acked-log");
    self->root = realpath (folder, NULL);
    *walk = self->root ? dtctl_walk_new (self->root, self->follow) : NULL;
    if (!*walk) {
        dtctl_complain ("cannot import %s: %s%s", folder, strerror (errno),
                        errno == ENOTDIR ? "; put KEY --file FILE stores a single file" : "");
        return errno == ENOENT ? DTCTL_EXIT_NOT_FOUND : DTCTL_EXIT_ERROR;
    }
    if (strcmp (self->root, "/") == 0) {
        self->root[0] = 0;
    }
    self->acked = !acked                     ? NULL
                  : strcmp (acked, "-") == 0 ? fdopen (dup (STDOUT_FILENO), "a")
                                             : fopen (acked, "ae");
    if (acked && !self->acked) {
        dtctl_complain ("cannot write %s: %s", acked, strerror (errno));
        return DTCTL_EXIT_ERROR;
    }
    if (self->acked) {
        // A line is in the file as soon as its key is acknowledged.
        setvbuf (self->acked, NULL, _IOLBF, 64 * 1024);
    }
    return 0;
}

static void s_report (s_import_t *self)
{
    const s_counts_t *counts = &self->counts;
    dtctl_output_t *out = self->dtctl->out;
    dt_buffer_t size = {0};
    dtctl_text_size (&size, counts->bytes);
    dtctl_output_simple (out, "imported %" PRIu64 " keys, %" PRIu64 " directories, %.*s",
                         counts->keys, counts->directories, (int) size.bytes, (char *) size.data);
    if (self->skipped + counts->refused > 0) {
        dtctl_output_simple (out, "; %" PRIu64 " skipped, %" PRIu64 " refused", self->skipped,
                             counts->refused);
    }
    dtctl_output_simple (out, "\n");
    dtctl_output_begin (out);
    dtctl_output_number (out, "keys", counts->keys);
    dtctl_output_number (out, "directories", counts->directories);
    dtctl_output_number (out, "bytes", counts->bytes);
    dtctl_output_number (out, "skipped", self->skipped);
    dtctl_output_number (out, "refused", counts->refused);
    dtctl_output_number (out, "unknown", counts->unknown);
    dtctl_output_number (out, "unserved", counts->unserved);
    dtctl_output_end (out);
    dt_buffer_deinit (&size);
}

static int s_exit (s_import_t *self)
{
    const s_counts_t *counts = &self->counts;
    if (counts->stop_exit || dtctl_interrupted ()) {
        dtctl_complain ("import: %s after %" PRIu64 " acknowledged keys; %" PRIu64
                        " writes may or may not have happened, %" PRIu64 " did not",
                        dtctl_interrupted () ? "interrupted" : "stopped", counts->keys,
                        counts->unknown, counts->unserved);
        if (counts->stop_exit != DTCTL_EXIT_DENIED || counts->unknown) {
            dtctl_complain ("run the same command again to complete the import");
        }
        return dtctl_interrupted () ? DTCTL_EXIT_SIGNAL
               : counts->unknown    ? DTCTL_EXIT_UNKNOWN
                                    : counts->stop_exit;
    }
    if (self->acked_failed) {
        dtctl_complain ("import: the log of acknowledged keys could not be written");
        return DTCTL_EXIT_ERROR;
    }
    if (counts->refused) {
        return self->refused_exit ? self->refused_exit : DTCTL_EXIT_ERROR;
    }
    return self->skipped && !dtctl_args_has (&self->dtctl->args, "skip-ok") ? DTCTL_EXIT_ERROR
                                                                            : DTCTL_EXIT_OK;
}

// Show the source to self->types, in a walk of its own. Returns an exit code.
static int s_look (s_import_t *self)
{
    dtctl_walk_t *walk = dtctl_walk_new (self->root[0] ? self->root : "/", self->follow);
    dtctl_walk_entry_t entry;
    bool going = document_import_look (self->types, self->to, true);
    while (going && walk && !dtctl_interrupted () && dtctl_walk_next (walk, &entry)) {
        if (entry.kind == DTCTL_WALK_DIRECTORY || entry.kind == DTCTL_WALK_FILE) {
            going = document_import_look (self->types, s_key (self, &entry),
                                          entry.kind == DTCTL_WALK_DIRECTORY);
        }
    }
    dtctl_walk_destroy (&walk);
    dt_buffer_clear (&self->key);
    return document_import_begin (self->types);
}

static void s_repeat_misfits (s_import_t *self)
{
    dtctl_walk_t *walk = dtctl_walk_new (self->root[0] ? self->root : "/", self->follow);
    dtctl_walk_entry_t entry;
    bool going = walk != NULL;
    self->is_repeating = true;
    while (going && !dtctl_interrupted () && dtctl_walk_next (walk, &entry)) {
        if (entry.kind == DTCTL_WALK_FILE || entry.kind == DTCTL_WALK_LINK) {
            const dt_bytes_t key = s_key (self, &entry);
            if (json_object_deln (self->misfits, key.data, key.bytes) == 0) {
                going = s_take (self, &entry) && s_counts (self).stop_exit == 0;
            }
        }
    }
    s_drain (self);
    dtctl_walk_destroy (&walk);
}

static void s_run (s_import_t *self, dtctl_walk_t *walk)
{
    dtctl_walk_entry_t entry;
    dtctl_progress_init (&self->progress, "imported");
    dtctl_catch_signals ();
    self->types = document_import_new (DTCTL_CALLER (self->dtctl));
    self->counts.stop_exit = s_look (self);
    client_open_wait_in_line (self->dtctl->client, true);
    bool going = self->counts.stop_exit == 0;
    if (going && self->to.bytes > 0) {
        // Even an empty source leaves its directory.
        dt_buffer_append (&self->key, self->to.data, self->to.bytes);
        going = s_submit (self, true);
    }
    while (going && !dtctl_interrupted () && dtctl_walk_next (walk, &entry)) {
        going = s_take (self, &entry) && s_counts (self).stop_exit == 0;
    }
    s_drain (self);
    client_open_wait_in_line (self->dtctl->client, false);
    if (self->counts.stop_exit == 0 || self->counts.stop_exit == DTCTL_EXIT_DENIED) {
        const int rc = document_import_finish (self->types, s_key_acknowledged, self);
        self->counts.unknown += rc == DTCTL_EXIT_UNKNOWN;
        self->counts.unserved += rc != 0 && rc != DTCTL_EXIT_UNKNOWN;
        self->counts.stop_exit = rc ? rc : self->counts.stop_exit;
    }
    if (self->misfits && self->counts.stop_exit == 0) {
        client_open_wait_in_line (self->dtctl->client, true);
        s_repeat_misfits (self);
        client_open_wait_in_line (self->dtctl->client, false);
    }
    self->counts.refused += json_object_size (self->misfits); // Their files were not reached again.
    json_decref (self->misfits);
    document_import_destroy (&self->types);
}

static int dtctl_import (dtctl_t *dtctl)
{
    s_import_t self = {.dtctl = dtctl};
    dtctl_walk_t *walk = NULL;
    pthread_mutex_init (&self.lock, NULL);
    pthread_cond_init (&self.changed, NULL);
    int rc = s_take_options (&self);
    if (rc == 0) {
        rc = s_open (&self, &walk);
    }
    if (rc == 0) {
        s_run (&self, walk);
        if (self.acked) {
            self.acked_failed |= fflush (self.acked) != 0;
            fsync (fileno (self.acked)); // where there is a disk behind it
            self.acked_failed |= fclose (self.acked) != 0;
        }
        s_report (&self);
        rc = s_exit (&self);
    }
    dtctl_walk_destroy (&walk);
    free (self.root);
    dt_buffer_deinit (&self.key);
    dt_buffer_deinit (&self.value);
    pthread_cond_destroy (&self.changed);
    pthread_mutex_destroy (&self.lock);
    return rc;
}

// clang-format off
static const dtctl_flag_t s_import_flags[] = {
    {"to", 0, "PATH", "the directory in the store to import into", false},
    {"links", 0, "HOW", "what to do with symbolic links: keep, follow or skip (default: keep)",
     false},
    {"max-file-size", 0, "SIZE",
     "skip files larger than this, such as 64KiB (default: the value size limit)", false},
    {"acked-log", 0, "FILE", "append the name of each key to FILE once its write is acknowledged",
     false},
    DTCTL_FLAG_SKIP_OK,
    DTCTL_FLAG_PARENTS_ALWAYS (""),
    {0},
};

const dtctl_command_t dtctl_command_import = {
    "import", DTCTL_SECTION_BACKUP, "DIR --to PATH", "copy a directory of files into the store",
    "Each file becomes a key, and the directory structure is kept. In names, `.` becomes %2E and\n"
    "`%` becomes %25. File modes, owners and times are not stored. A symbolic link becomes a key\n"
    "named NAME%@ whose value is the link's target. A relative target outside DIR is made absolute.\n"
    "\n"
    "Devices, sockets, pipes, unreadable files and files over the size limit are skipped with a\n"
    "message. All other files are imported, including editor backups such as foo~. If DIR is a\n"
    "mounted Kubernetes ConfigMap or Secret, its files are imported regardless of --links.\n"
    "\n"
    "It is safe to run import again, for example after an interruption. It does not remove keys\n"
    "whose files no longer exist.\n"
    "\n"
    "--timeout does not limit the whole import. A write's timeout restarts whenever an earlier write\n"
    "is answered, so the import fails only if it makes no progress for that long.\n"
    "\n"
    "  dtctl import /etc --to etc\n"
    "  dtctl import conf --to app.conf --links follow --max-file-size 64KiB\n",
    s_import_flags, 1, 1, dtctl_import};
// clang-format on
