// dtctl_export - the command export: a subtree into a directory of the file system.
//
// What the store holds is not trusted here: a name never leads out of the target. Every file is
// created below the target's descriptor, one directory after the other, without following links.
// Only regular files and links are replaced. Values may be secrets: what is new is for its owner
// only.

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <jansson.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "dtkv/service/backup/backup_rights.h"
#include "dtkv/cli/dtctl_caller.h"
#include "dtkv/cli/dtctl_command.h"
#include "dtkv/cli/dtctl_moment.h"
#include "dtkv/cli/dtctl_topics.h"
#include "dtkv/cli/dtctl_progress.h"
#include "dtkv/cli/files/dtctl_name.h"
#include "dtkv/cli/text/dtctl_text.h"
#include "dtkv/client/calls/client_list.h"
#include "dtkv/client/dt_client_range.h"
#include "dtkv/service/tree/document_secrets.h"

#define S_TOPIC "a topic; save its messages with dtctl read -o json"

typedef struct {
    dtctl_t *dtctl;
    dt_bytes_t path; // Of the subtree.
    uint64_t index;  // The marked index of the moment to export; 0 for the present.
    int root_fd;
    bool skip_links;
    dt_buffer_t parent; // segments of the directory that parent_fd is
    int parent_fd;      // -1: none
    dt_buffer_t name;   // of the current entry, ends with NUL; `/` between the parts of a long one
    dt_buffer_t last;   // key of the last entry
    dt_buffer_t files;  // size_t: how many bytes of it are keys that have a file of their name
    json_t *stale;      // The `%types` keys that have a file, and have not been listed.
    document_secrets_t secrets;
    uint64_t drafts;    // names tried
    dtctl_progress_t progress;
    uint64_t written; // files
    uint64_t links;
    uint64_t directories;
    uint64_t bytes;
    uint64_t skipped;
    int disk_error; // errno of a failure that others would share (disk full), 0: none
} s_export_t;

static void s_skip (s_export_t *self, dt_bytes_t key, const char *why)
{
    dt_buffer_t name = {0};
    dtctl_text_escape (&name, key.data, key.bytes);
    dtctl_progress_clear (&self->progress);
    dtctl_complain ("skipped %.*s: %s", (int) name.bytes, (char *) name.data, why);
    dt_buffer_deinit (&name);
    self->skipped++;
}

// Skip an entry for the reason errno holds.
static void s_skip_errno (s_export_t *self, dt_bytes_t key)
{
    int error = errno;
    bool in_the_way = error == ELOOP || error == ENOTDIR || error == EISDIR || error == ENOTEMPTY;
    if (error == ENOSPC || error == EDQUOT || error == EIO || error == EROFS) {
        self->disk_error = error;
    }
    s_skip (self, key, in_the_way ? "something else of this name is in the way" : strerror (error));
}

// Find the file's name for a segment: self->name. Returns whether it is a link.
static bool s_find_name (s_export_t *self, const char *segment, size_t bytes, bool link_allowed)
{
    bool is_link = false;
    dt_buffer_clear (&self->name);
    dtctl_name_write (&self->name, segment, bytes, link_allowed, &is_link);
    dt_buffer_append (&self->name, "", 1);
    return is_link;
}

// Open the directory `name` in folder_fd, creating it. -1 and errno if something else is there.
static int s_enter (int folder_fd, const char *name)
{
    if (mkdirat (folder_fd, name, 0700) != 0 && errno != EEXIST) {
        return -1;
    }
    return openat (folder_fd, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
}

static void s_close_folder (const s_export_t *self, int fd)
{
    if (fd >= 0 && fd != self->root_fd) {
        close (fd);
    }
}

// Go from a directory into those of a name, but for its last part unless `all`. fd is closed. -1
// and errno if that cannot be. *last: that part.
static int s_enter_parts (const s_export_t *self, int fd, char *name, bool all, char **last)
{
    char *slash;
    while ((slash = strchr (name, '/')) || (all && *name)) {
        if (slash) {
            *slash = 0;
        }
        int next = s_enter (fd, name);
        int error = errno;
        s_close_folder (self, fd);
        errno = error;
        if (next < 0) {
            return -1;
        }
        fd = next;
        name = slash ? slash + 1 : name + strlen (name);
    }
    *last = name;
    return fd;
}

static void s_leave (s_export_t *self)
{
    s_close_folder (self, self->parent_fd);
    self->parent_fd = -1;
}

// Make parent_fd the directory with these segments. False, after saying so, if that cannot be.
static bool s_enter_parent (s_export_t *self, dt_bytes_t key, size_t parent_bytes)
{
    if (self->parent_fd >= 0 && self->parent.bytes == parent_bytes &&
        (parent_bytes == 0 || memcmp (self->parent.data, key.data, parent_bytes) == 0)) {
        return true;
    }
    s_leave (self);
    int fd = self->root_fd;
    const char *place = key.data;
    const char *end = place + parent_bytes;
    while (place < end) {
        const char *dot = memchr (place, '.', (size_t) (end - place));
        const char *stop = dot ? dot : end;
        char *last;
        s_find_name (self, place, (size_t) (stop - place), false);
        fd = s_enter_parts (self, fd, (char *) self->name.data, true, &last);
        if (fd < 0) {
            s_skip_errno (self, key);
            return false;
        }
        place = stop + (dot != NULL);
    }
    self->parent_fd = fd;
    dt_buffer_clear (&self->parent);
    dt_buffer_append (&self->parent, key.data, parent_bytes);
    return true;
}

// Write bytes to a new file. False and errno if that fails; there is none then.
static bool s_write_new (int folder_fd, const char *name, dt_bytes_t value)
{
    int fd = openat (folder_fd, name, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (fd < 0) {
        return false;
    }
    size_t done = 0;
    bool good = true;
    while (good && done < value.bytes) {
        ssize_t wrote = write (fd, (const char *) value.data + done, value.bytes - done);
        good = wrote >= 0 || errno == EINTR;
        done += wrote > 0 ? (size_t) wrote : 0;
    }
    int error = good ? 0 : errno;
    if (close (fd) != 0 && good) {
        error = errno;
    }
    if (error) {
        unlinkat (folder_fd, name, 0);
        errno = error;
    }
    return error == 0;
}

// A link's target, if the value can be one.
static bool s_is_target (dt_bytes_t value)
{
    return value.bytes > 0 && value.bytes < PATH_MAX && !memchr (value.data, 0, value.bytes);
}

static bool s_link_new (int folder_fd, const char *name, dt_bytes_t target)
{
    char text[PATH_MAX];
    memcpy (text, target.data, target.bytes);
    text[target.bytes] = 0;
    return symlinkat (text, folder_fd, name) == 0;
}

// Does a file hold these bytes already?
static bool s_holds (int folder_fd, const char *name, const struct stat *st, dt_bytes_t value)
{
    char text[16 * 1024];
    size_t done = 0;
    ssize_t got = 0;
    int fd = (size_t) st->st_size == value.bytes
                 ? openat (folder_fd, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC)
                 : -1;
    while (fd >= 0 && done < value.bytes && (got = read (fd, text, sizeof text)) > 0 &&
           (size_t) got <= value.bytes - done &&
           memcmp (text, (const char *) value.data + done, (size_t) got) == 0) {
        done += (size_t) got;
    }
    if (fd >= 0) {
        close (fd);
    }
    return fd >= 0 && done == value.bytes;
}

// Create a file or a link under a name of its own beside its place.
static bool s_create_draft (s_export_t *self, int folder_fd, char *draft, size_t room,
                            dt_bytes_t value, bool is_link)
{
    bool good;
    do {
        snprintf (draft, room, ".dtctl-%ld-%" PRIu64, (long) getpid (), self->drafts++);
        good =
            is_link ? s_link_new (folder_fd, draft, value) : s_write_new (folder_fd, draft, value);
    } while (!good && errno == EEXIST);
    return good;
}

// What is replaced keeps its rights, and stays until the new one is whole and on the disk.
static bool s_make_like (int folder_fd, const char *draft, const char *name)
{
    int fd = openat (folder_fd, draft, O_WRONLY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0) {
        return false;
    }
    errno = backup_rights_keep (fd, folder_fd, name, 0777);
    bool good = errno == 0 && fsync (fd) == 0;
    int error = errno;
    close (fd);
    errno = error;
    return good;
}

// Create a file or a link beside its place and move it there, so that what was there is replaced
// whole and never written through.
static bool s_create (s_export_t *self, int folder_fd, const char *name, dt_bytes_t value,
                      bool is_link)
{
    char draft[64];
    struct stat before;
    bool replaces = fstatat (folder_fd, name, &before, AT_SYMLINK_NOFOLLOW) == 0;
    bool file = replaces && S_ISREG (before.st_mode);
    if (replaces && !file && !S_ISLNK (before.st_mode)) {
        errno = EISDIR; // or a pipe, a device
        return false;
    }
    if (file && !is_link && s_holds (folder_fd, name, &before, value)) {
        return true;
    }
    if (!s_create_draft (self, folder_fd, draft, sizeof draft, value, is_link)) {
        return false;
    }
    bool good = (!file || is_link || s_make_like (folder_fd, draft, name)) &&
                renameat (folder_fd, draft, folder_fd, name) == 0;
    if (!good) {
        int error = errno;
        unlinkat (folder_fd, draft, 0);
        errno = error;
    }
    return good;
}

// A link `name%@` and a file or directory `name` would meet in one place. Keys come in order, so
// `name` came before, and all since then begin with it: of those that begin so, the lengths are
// kept.
static bool s_has_file (s_export_t *self, dt_bytes_t key)
{
    size_t same = 0;
    size_t *lengths = (size_t *) (void *) self->files.data;
    size_t count = self->files.bytes / sizeof *lengths;
    while (same < key.bytes && same < self->last.bytes &&
           ((const char *) key.data)[same] == ((char *) self->last.data)[same]) {
        same++;
    }
    while (count > 0 && lengths[count - 1] > same) {
        count--;
    }
    self->files.bytes = count * sizeof *lengths;
    dt_buffer_clear (&self->last);
    dt_buffer_append (&self->last, key.data, key.bytes);
    return key.bytes > 2 && count > 0 && lengths[count - 1] == key.bytes - 2;
}

// Note the files of `%types` keys that an earlier export has left in a directory.
static void s_find_types (s_export_t *self, int folder_fd, dt_bytes_t directory)
{
    dt_buffer_t key = {0};
    struct stat st;
    for (size_t part = 0;; part++) {
        dt_buffer_clear (&key);
        dt_buffer_append (&key, directory.data, directory.bytes);
        dt_buffer_append (&key, ".", directory.bytes > 0);
        protocol_types_append_segment (&key, part);
        const dt_bytes_t segment = document_segment (dt_bytes (key.data, key.bytes));
        s_find_name (self, segment.data, segment.bytes, false);
        if (fstatat (folder_fd, (char *) self->name.data, &st, AT_SYMLINK_NOFOLLOW) != 0 ||
            !S_ISREG (st.st_mode)) {
            break;
        }
        (void) json_object_setn_new_nocheck (self->stale, (char *) key.data, key.bytes, json_true ());
    }
    dt_buffer_deinit (&key);
}

// Such a file would give wrong types to a later import.
static void s_remove_stale (s_export_t *self)
{
    json_t *stale = self->stale;
    for (void *at = json_object_iter (stale); at; at = json_object_iter_next (stale, at)) {
        const dt_bytes_t key = dt_bytes (json_object_iter_key (at), json_object_iter_key_len (at));
        const dt_bytes_t segment = document_segment (key);
        if (s_enter_parent (self, key, document_directory (document_prefix (key)).bytes)) {
            s_find_name (self, segment.data, segment.bytes, false);
            if (unlinkat (self->parent_fd, (char *) self->name.data, 0) != 0) {
                s_skip_errno (self, key);
            }
        }
    }
}

static void s_take_directory (s_export_t *self, dt_bytes_t key)
{
    char *last;
    int fd = dup (self->parent_fd);
    fd = fd < 0 ? -1 : s_enter_parts (self, fd, (char *) self->name.data, true, &last);
    if (fd < 0) {
        s_skip_errno (self, key);
        return;
    }
    s_find_types (self, fd, key);
    close (fd);
    self->directories++;
}

// Whether a secret would get into a file that all users can read.
static bool s_would_expose (s_export_t *self, int folder_fd, const char *name, dt_bytes_t key)
{
    struct stat st;
    if (fstatat (folder_fd, name, &st, AT_SYMLINK_NOFOLLOW) != 0 || !S_ISREG (st.st_mode) ||
        !(st.st_mode & S_IROTH)) {
        return false;
    }
    if (self->index) {
        document_secrets_recall (&self->secrets, self->index);
    }
    dt_buffer_t path = {0};
    (void) document_own_prefix (&path, self->path);
    dt_buffer_append (&path, key.data, key.bytes);
    const bool is_secret = document_secrets_has (&self->secrets, dt_bytes (path.data, path.bytes));
    dt_buffer_deinit (&path);
    return is_secret;
}

static void s_take_value (s_export_t *self, dt_bytes_t key, dt_bytes_t value, bool is_link)
{
    char *last;
    int fd = dup (self->parent_fd);
    fd = fd < 0 ? -1 : s_enter_parts (self, fd, (char *) self->name.data, false, &last);
    if (fd >= 0 && s_would_expose (self, fd, last, key)) {
        close (fd);
        s_skip (self, key, "it is secret, but all users can read its file; run chmod o-r on that");
        return;
    }
    bool good = fd >= 0 && s_create (self, fd, last, value, is_link);
    int error = errno;
    if (fd >= 0) {
        close (fd);
    }
    if (!good) {
        errno = error;
        s_skip_errno (self, key);
        return;
    }
    self->written += !is_link;
    self->links += is_link;
    self->bytes += value.bytes;
}

static void s_take (s_export_t *self, const dt_list_item_t *item)
{
    dt_bytes_t key = item->name;
    const char *text = key.data;
    const char *dot = key.bytes ? memrchr (text, '.', key.bytes) : NULL;
    size_t parent_bytes = dot ? (size_t) (dot - text) : 0;
    size_t skip = dot ? parent_bytes + 1 : 0;
    bool directory = (item->node.flags & (DT_NODE_DIRECTORY | DT_NODE_MOUNT)) != 0;
    bool link_allowed = !s_has_file (self, key) && !directory && s_is_target (item->node.value);
    if (item->node.flags & DT_NODE_TOPIC) {
        // Timers and producers may be many, so their topic stands for them.
        const char letter = dtctl_topic_part (dt_bytes (NULL, 0), key, &item->node).letter;
        if (letter == 'q' || letter == 'c') {
            s_skip (self, key, directory ? S_TOPIC : "a consumer of a topic");
        }
        return;
    }
    if (document_is_types (key)) {
        (void) json_object_deln (self->stale, text, key.bytes);
    }
    if (!s_enter_parent (self, key, parent_bytes)) {
        return;
    }
    bool is_link = s_find_name (self, text + skip, key.bytes - skip, link_allowed);
    if (!is_link) {
        dt_buffer_append (&self->files, &key.bytes, sizeof key.bytes);
    }
    if (directory) {
        s_take_directory (self, key);
    } else if (is_link && self->skip_links) {
        s_skip (self, key, "a symbolic link");
    } else {
        s_take_value (self, key, item->node.value, is_link);
    }
}

static int s_run (s_export_t *self, dt_bytes_t path)
{
    dt_call_options_t options = dtctl_call_options (self->dtctl, DT_RECURSIVE);
    const dt_range_t past = {.to_end = true, .index = self->index};
    dt_list_t *list = self->index ? dt_list_range_open (self->dtctl->client, path, &past, &options)
                                  : client_list_open (self->dtctl->client, path, 0, &options);
    client_list_join_groups (list);
    dt_list_item_t item;
    int code = DT_SUCCESS;
    int rc = 0;
    dtctl_progress_init (&self->progress, "exported");
    self->stale = json_object ();
    s_find_types (self, self->root_fd, dt_text (""));
    dtctl_catch_signals ();
    signal (SIGXFSZ, SIG_IGN); // a file over the user's limit is one that is skipped
    while (!self->disk_error && !dtctl_interrupted () &&
           (code = dt_list_next (list, &item)) == DT_SUCCESS &&
           (rc = dtctl_mark_mounted_topic (self->dtctl, list, path, &item)) == 0) {
        s_take (self, &item);
        dtctl_progress_show (&self->progress, self->written, self->bytes);
    }
    dtctl_progress_clear (&self->progress);
    dt_bytes_t name;
    for (size_t at = 0; (name = client_list_next_key_mount (list, &at)).bytes;) {
        s_skip (self, name, "a mount point that leads to a key; read it with dtctl get");
    }
    if (self->disk_error) {
        dtctl_complain ("export: stopped: %s", strerror (self->disk_error));
        rc = DTCTL_EXIT_ERROR;
    } else if (dtctl_interrupted ()) {
        dtctl_complain ("export: interrupted; run the same command again to complete the export");
        rc = DTCTL_EXIT_SIGNAL;
    } else if (!dt_list_done (list) && code == DT_PARENT_NOT_DIR) {
        dtctl_complain ("export %.*s: this is a key, not a directory; read it with dtctl get",
                        (int) path.bytes, (const char *) path.data);
        rc = DTCTL_EXIT_PRECONDITION;
    } else if (!dt_list_done (list)) {
        rc = rc ? rc : dtctl_fail ("export", path, code, dt_list_result (list));
    } else {
        s_remove_stale (self);
    }
    json_decref (self->stale);
    dtctl_note_parts ("export", client_list_is_joined (list) ? 1 : dt_list_parts (list));
    dt_list_close (&list);
    return rc;
}

static void s_report (s_export_t *self)
{
    dtctl_output_t *out = self->dtctl->out;
    dt_buffer_t size = {0};
    dtctl_text_size (&size, self->bytes);
    dtctl_output_simple (
        out, "exported %" PRIu64 " files, %" PRIu64 " links, %" PRIu64 " directories, %.*s",
        self->written, self->links, self->directories, (int) size.bytes, (char *) size.data);
    if (self->skipped > 0) {
        dtctl_output_simple (out, "; %" PRIu64 " skipped", self->skipped);
    }
    dtctl_output_simple (out, "\n");
    dtctl_output_begin (out);
    dtctl_output_number (out, "files", self->written);
    dtctl_output_number (out, "links", self->links);
    dtctl_output_number (out, "directories", self->directories);
    dtctl_output_number (out, "bytes", self->bytes);
    dtctl_output_number (out, "skipped", self->skipped);
    dtctl_output_end (out);
    dt_buffer_deinit (&size);
}

static bool s_is_topic (dtctl_t *dtctl, dt_bytes_t path)
{
    const dt_call_options_t options = dtctl_call_options (dtctl, 0);
    dt_result_t *result;
    dt_node_t node;
    const bool is_topic = dt_client_get (dtctl->client, path, &options, &result) == DT_SUCCESS &&
                          dt_result_node (result, &node) && node.flags & DT_NODE_TOPIC;
    dt_result_free (&result);
    return is_topic;
}

// Make sure there is a directory to export, before one is created for it.
static int s_check_source (dtctl_t *dtctl, dt_bytes_t path, uint64_t index)
{
    dt_call_options_t options = dtctl_call_options (dtctl, DT_COUNT_ONLY);
    dt_result_t *result;
    const dt_range_t past = {.to_end = true, .index = index};
    int code = index ? dt_client_range_list (dtctl->client, path, &past, &options, &result)
                     : dt_client_list (dtctl->client, path, NULL, &options, &result);
    int rc = 0;
    if (code == DT_PARENT_NOT_DIR) {
        dtctl_complain ("export %.*s: this is a key, not a directory; read it with dtctl get",
                        (int) path.bytes, (const char *) path.data);
        rc = DTCTL_EXIT_PRECONDITION;
    } else if (!dt_code_is_success (code)) {
        rc = dtctl_fail ("export", path, code, result);
    } else if (s_is_topic (dtctl, path)) {
        const dtctl_topic_part_t part =
            dtctl_topic_part (dt_bytes (NULL, 0), path, &(dt_node_t){.flags = DT_NODE_DIRECTORY});
        dtctl_complain ("export %s: this is a %s; save its %s with dtctl %s -o json",
                        dtctl->args.arguments[0], part.kind,
                        part.letter == 'q' ? "messages" : "entries", part.command);
        rc = DTCTL_EXIT_PRECONDITION;
    }
    dt_result_free (&result);
    return rc;
}

static int dtctl_export (dtctl_t *dtctl)
{
    if (dtctl->args.arguments_count < 2 || dtctl_args_has (&dtctl->args, "format") ||
        dtctl_args_has (&dtctl->args, "no-types") || dtctl_args_has (&dtctl->args, "profile")) {
        return dtctl_export_document (dtctl);
    }
    s_export_t self = {.dtctl = dtctl, .parent_fd = -1};
    const char *links = dtctl_args_value (&dtctl->args, "links");
    const char *target = dtctl->args.arguments[1];
    dt_bytes_t path;
    if (links && strcmp (links, "keep") != 0 && strcmp (links, "skip") != 0) {
        return dtctl_usage (dtctl, "--links %s: give keep or skip", links);
    }
    if (strcmp (target, "-") == 0) { // everywhere else that is standard output
        return dtctl_usage (dtctl, "export writes files into a directory; for a single stream, use "
                                   "ls -Rv -o json or snapshot save -");
    }
    self.skip_links = links && strcmp (links, "skip") == 0;
    const char *at = dtctl_args_value (&dtctl->args, "at");
    int rc = dtctl_take_moment (dtctl, at, &self.index);
    rc = rc ? rc : dtctl_connect (dtctl);
    if (rc == 0) {
        rc = dtctl_take_path (dtctl, dtctl->args.arguments[0], true, &path);
    }
    if (rc == 0 && at) {
        rc = dtctl_choose_past (dtctl, path, DOCUMENT_PAST_SUBTREE, &self.index);
    }
    if (rc == 0) {
        rc = s_check_source (dtctl, path, self.index);
    }
    if (rc != 0) {
        return rc;
    }
    bool made = mkdir (target, 0700) == 0 || errno == EEXIST;
    self.root_fd = made ? open (target, O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;
    if (self.root_fd < 0 || faccessat (self.root_fd, ".", W_OK | X_OK, AT_EACCESS) != 0) {
        dtctl_complain ("cannot export to %s: %s", target, strerror (errno));
        return DTCTL_EXIT_ERROR;
    }
    dtctl_caller_t caller = dtctl_caller (dtctl);
    self.secrets.lookup.caller = &caller.base;
    self.path = self.secrets.top = path;
    rc = s_run (&self, path);
    document_secrets_deinit (&self.secrets);
    s_report (&self);
    s_leave (&self);
    if (syncfs (self.root_fd) != 0 && rc == 0) {
        dtctl_complain ("cannot flush %s to disk: %s", target, strerror (errno));
        rc = DTCTL_EXIT_ERROR;
    }
    close (self.root_fd);
    dt_buffer_deinit (&self.parent);
    dt_buffer_deinit (&self.name);
    dt_buffer_deinit (&self.last);
    dt_buffer_deinit (&self.files);
    if (rc == 0 && self.skipped && !dtctl_args_has (&dtctl->args, "skip-ok")) {
        rc = DTCTL_EXIT_ERROR;
    }
    return rc;
}

// clang-format off
static const dtctl_flag_t s_export_flags[] = {
    {"format", 0, "FORMAT", "print one document in this format; see dtctl apply --help", false},
    {"no-types", 0, NULL, "with --format: write all values as text, and lists as maps", false},
    {"profile", 0, "NAMES", "with --format: merge the documents for these Spring profiles", false},
    {"links", 0, "HOW", "what to do with symbolic links: keep or skip (default: keep)", false},
    DTCTL_FLAG_AT,
    DTCTL_FLAG_SKIP_OK,
    {0},
};

const dtctl_command_t dtctl_command_export = {
    "export", DTCTL_SECTION_BACKUP, "PATH DIR | PATH --format FORMAT",
    "copy a subtree into a directory of files, or print it as a document",
    "The reverse of import. DIR is created if it is missing. A file that already exists for a key is\n"
    "overwritten and keeps its permissions; other files are not touched. New files are readable\n"
    "only by you, because values may be secrets. Nothing is ever written outside DIR. As an exception,\n"
    "the file %25types.dtkey is removed from a directory that no longer has types.\n"
    "\n"
    "A name that is not a valid file name is URL-encoded and gets the suffix .dtkey. For example, the\n"
    "key /app/host is written to %2Fapp%2Fhost.dtkey, and import restores the original name.\n"
    "If a key's file name is taken by a directory, pipe or device, the key is skipped with a message.\n"
    "So is a key that is marked as secret, if its file exists and all users can read it.\n"
    "Topics are skipped with a message too; save their messages with dtctl read -o json.\n"
    "\n"
    "With --format, export is the reverse of apply: it prints the subtree as it was at one moment.\n"
    "\n"
    "  dtctl export shop --format yaml > shop.yaml\n"
    "  dtctl export shop --format yaml --at 14:02\n"
    "  dtctl export etc /tmp/etc-copy && diff -r /etc /tmp/etc-copy\n",
    s_export_flags, 1, 2, dtctl_export};
// clang-format on
