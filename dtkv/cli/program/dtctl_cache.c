#include "dtkv/cli/program/dtctl_cache.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sodium.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "base/dt_memory.h"
#include "dtkv/cli/dtctl_key_file.h"
#include "dtkv/cli/program/dtctl_draft.h"
#include "dtkv/cli/text/dtctl_text.h"
#include "dtkv/client/mirror/client_view.h"
#include "transport/protocol/msgpack_cursor.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_index.h"

enum { S_HASH_BYTES = 32, S_NAME_BYTES = 32, S_BYTES_MAX = INT32_MAX };

static const char s_damaged[] = "it is damaged";

static char *s_folder (const char *named)
{
    static const char *const places[][2] = {
        {"CACHE_DIRECTORY", ""}, {"XDG_CACHE_HOME", "/dongting"}, {"HOME", "/.cache/dongting"}};
    if (named && *named) {
        return strcmp (named, "none") == 0 ? NULL : dt_strdup (named);
    }
    for (size_t i = 0; i < sizeof places / sizeof *places; i++) {
        const char *base = getenv (places[i][0]);
        if (base && *base == '/') {
            dt_buffer_t path = {0};
            size_t bytes = strcspn (base, i == 0 ? ":" : ""); // systemd may give a list.
            dt_buffer_printf (&path, "%.*s%s%c", (int) bytes, base, places[i][1], 0);
            return (char *) path.data;
        }
    }
    dtctl_complain ("note: no state is cached, because HOME is not set; give --cache DIRECTORY or "
                    "--cache none");
    return NULL;
}

static char *s_file (const dtctl_cache_t *self)
{
    dt_buffer_t path = {0};
    dt_buffer_printf (&path, "%s/%s.%s.%s%c", self->folder, self->identity, self->job,
                      self->ctl->command->name, 0);
    return (char *) path.data;
}

static bool s_has_relative_endpoint (const dtctl_t *ctl)
{
    bool found = false;
    for (const char *at = ctl->endpoints; (at = strstr (at, "ipc://")); at++) {
        found |= at[strlen ("ipc://")] != '/';
    }
    return found;
}

// A relative path means something else in each working directory.
static void s_write_place (dt_buffer_t *out, const char *place, bool is_relative)
{
    char here[PATH_MAX];
    msgpack_write_text (out, is_relative && getcwd (here, sizeof here) ? here : "");
    msgpack_write_text (out, place);
}

static void s_name (char name[S_NAME_BYTES + 1], const dt_buffer_t *source)
{
    uint8_t hash[S_NAME_BYTES / 2];
    crypto_generichash (hash, sizeof hash, source->data, source->bytes, NULL, 0);
    sodium_bin2hex (name, S_NAME_BYTES + 1, hash, sizeof hash);
}

void dtctl_cache_init (dtctl_cache_t *self, const dtctl_t *ctl, dt_bytes_t path,
                       const dt_buffer_t *job)
{
    dt_buffer_t source = {0};
    const char *key = ctl->secret.path;
    *self =
        (dtctl_cache_t){.folder = s_folder (dtctl_args_value (&ctl->args, "cache")), .ctl = ctl};
    s_write_place (&source, key ? key : "", key && *key != '/');
    msgpack_write_uint (&source, ctl->group);
    msgpack_write_bin (&source, path.data, (uint32_t) path.bytes);
    size_t common = source.bytes;
    s_write_place (&source, ctl->endpoints, s_has_relative_endpoint (ctl));
    s_name (self->identity, &source);
    source.bytes = common;
    dt_buffer_append (&source, job->data, job->bytes);
    s_name (self->job, &source);
    dt_buffer_deinit (&source);
    self->file = self->folder ? s_file (self) : NULL;
}

void dtctl_cache_deinit (dtctl_cache_t *self)
{
    free (self->folder);
    free (self->file);
}

void dtctl_cache_forget (dtctl_cache_t *self)
{
    DIR *folder = self->folder ? opendir (self->folder) : NULL;
    if (!folder) {
        return;
    }
    for (const struct dirent *entry; (entry = readdir (folder));) {
        if (strncmp (entry->d_name, self->identity, S_NAME_BYTES) == 0 &&
            unlinkat (dirfd (folder), entry->d_name, 0) != 0 && errno != ENOENT) {
            dtctl_notice (&self->notice, "cannot remove the cache %s/%s: %s", self->folder,
                          entry->d_name, strerror (errno));
        }
    }
    closedir (folder);
}

static bool s_is_own (const struct stat *status, mode_t forbidden)
{
    return status->st_uid == geteuid () && !(status->st_mode & forbidden);
}

// Another user who can write here could choose a program's environment, or redirect the file.
static const char *s_check_folder (const dtctl_cache_t *self)
{
    struct stat status;
    return stat (self->folder, &status) != 0 ? strerror (errno)
           : s_is_own (&status, 022) ? NULL
                                     : "its directory must belong to this user, and others must "
                                       "not be able to write there";
}

static const char *s_check_file (const dtctl_cache_t *self)
{
    struct stat status;
    return lstat (self->file, &status) != 0                      ? strerror (errno)
           : S_ISREG (status.st_mode) && s_is_own (&status, 077) ? NULL
                                                                 : "it is not private to this user";
}

static void s_encode_entry (void *out, dt_bytes_t path, const dt_node_t *node)
{
    msgpack_write_bin (out, path.data, (uint32_t) path.bytes);
    msgpack_write_uint (out, node->flags & DT_NODE_DIRECTORY);
    msgpack_write_bin (out, node->value.data, (uint32_t) node->value.bytes);
}

static void s_save (dtctl_cache_t *self, dt_bytes_t endpoints, const dt_view_t *view,
                    uint64_t cluster_id)
{
    if (!view) {
        unlink (self->file);
        return;
    }
    dt_buffer_t content = {0};
    uint8_t hash[S_HASH_BYTES];
    msgpack_write_uint (&content, DTCTL_CACHE_VERSION);
    msgpack_write_text (&content, self->identity);
    msgpack_write_uint (&content, cluster_id);
    msgpack_write_bin (&content, endpoints.data, (uint32_t) endpoints.bytes);
    msgpack_write_uint (&content, dt_view_index (view));
    msgpack_write_uint (&content, (uint64_t) time (NULL) * 1000);
    client_view_each (view, s_encode_entry, &content);
    crypto_generichash (hash, sizeof hash, content.data, content.bytes, NULL, 0);
    dt_buffer_append (&content, hash, sizeof hash);
    const int error = dtctl_key_file_make_folders (self->file);
    const char *why = error ? strerror (error) : s_check_folder (self);
    if (!why && s_check_file (self)) {
        unlink (self->file); // The new file would inherit its permissions.
    }
    why = why ? why : dtctl_draft_replace (self->file, &content, 0600);
    if (why) {
        dtctl_notice (&self->notice,
                      "cannot save the cache %s: %s; give --cache DIRECTORY or --cache none",
                      self->file, why);
        unlink (self->file);
    }
    dt_buffer_deinit (&content);
}

static dt_bytes_t s_bytes (msgpack_cursor_t *cursor)
{
    msgpack_slice_t slice = msgpack_cursor_bytes (cursor);
    return dt_bytes (slice.data, slice.bytes);
}

// Read and check the file, and leave the cursor at the endpoints.
static const char *s_open (const dtctl_cache_t *self, dt_buffer_t *content, uint64_t cluster_id,
                           msgpack_cursor_t *cursor)
{
    uint8_t hash[S_HASH_BYTES];
    const char *why = s_check_folder (self);
    why = why ? why : s_check_file (self);
    why = why ? why
              : dtctl_draft_read (open (self->file, O_RDONLY | O_CLOEXEC), S_BYTES_MAX, content);
    if (why || content->bytes <= sizeof hash) {
        return why ? why : s_damaged;
    }
    size_t bytes = content->bytes - sizeof hash;
    msgpack_cursor_init (cursor, content->data, bytes);
    if (msgpack_cursor_uint (cursor) > DTCTL_CACHE_VERSION) {
        return "its format is newer than this dtctl";
    }
    crypto_generichash (hash, sizeof hash, content->data, bytes, NULL, 0);
    if (memcmp (hash, content->data + bytes, sizeof hash) != 0) {
        return s_damaged;
    }
    if (client_tree_compare (s_bytes (cursor), dt_text (self->identity)) != 0) {
        return "it belongs to another path or cluster";
    }
    return msgpack_cursor_uint (cursor) == cluster_id || !cluster_id
               ? NULL
               : "it belongs to another cluster";
}

// Both lists are separated by commas.
static bool s_share_endpoint (const char *own, dt_bytes_t others)
{
    const char *text = others.data;
    for (size_t bytes; *own; own += bytes + (own[bytes] == ',')) {
        bytes = strcspn (own, ",");
        for (size_t at = 0; text && at + bytes <= others.bytes; at++) {
            if ((at == 0 || text[at - 1] == ',') && memcmp (text + at, own, bytes) == 0 &&
                (at + bytes == others.bytes || text[at + bytes] == ',')) {
                return true;
            }
        }
    }
    return false;
}

// `name` is this job's file for other endpoints. A start with those must not go back in time.
static void s_save_sibling (dtctl_cache_t *self, const char *name, const dt_view_t *view,
                            uint64_t cluster_id)
{
    dtctl_cache_t sibling = *self;
    dt_buffer_t content = {0};
    msgpack_cursor_t cursor;
    memcpy (sibling.identity, name, S_NAME_BYTES);
    sibling.file = s_file (&sibling);
    if (cluster_id && !s_open (&sibling, &content, cluster_id, &cursor)) {
        // People choose cluster ids, so staging and production may have the same.
        dt_bytes_t endpoints = s_bytes (&cursor);
        if (s_share_endpoint (self->ctl->endpoints, endpoints)) {
            s_save (&sibling, endpoints, view, cluster_id);
            self->notice = sibling.notice;
        }
    }
    dt_buffer_deinit (&content);
    free (sibling.file);
}

void dtctl_cache_save (dtctl_cache_t *self, const dt_view_t *view, uint64_t cluster_id)
{
    if (!self->folder) {
        return;
    }
    s_save (self, dt_text (self->ctl->endpoints), view, cluster_id);
    const char *own = self->file + strlen (self->folder) + 1;
    struct dirent **entries = NULL; // readdir could return a replaced file again.
    int count = scandir (self->folder, &entries, NULL, NULL);
    for (int i = 0; i < count; i++) {
        const char *name = entries[i]->d_name;
        if (strlen (name) > S_NAME_BYTES && strcmp (name, own) != 0 &&
            strcmp (name + S_NAME_BYTES, own + S_NAME_BYTES) == 0) {
            s_save_sibling (self, name, view, cluster_id);
        }
        free (entries[i]);
    }
    free (entries);
}

static const char *s_check_age (const dtctl_t *ctl, uint64_t index, uint64_t saved_ms)
{
    if (protocol_index_may_be_lost (ctl->min_index, index)) {
        return "a restore or a revival may have undone the write of --min-index";
    }
    if (index < ctl->min_index) {
        return "it is older than --min-index";
    }
    return ctl->max_age_ms && (uint64_t) time (NULL) * 1000 > saved_ms + ctl->max_age_ms
               ? "it is older than --max-age"
               : NULL;
}

static dt_view_t *s_decode_entries (msgpack_cursor_t *cursor, uint64_t index)
{
    client_tree_t tree = {0};
    dt_mirror_status_t status;
    bool valid = cursor->rc == 0;
    while (valid && msgpack_cursor_left (cursor) > 0) {
        dt_bytes_t path = s_bytes (cursor);
        dt_node_t node = {.flags = (uint32_t) msgpack_cursor_uint_max (cursor, DT_NODE_DIRECTORY)};
        node.value = s_bytes (cursor);
        valid = cursor->rc == 0 && client_tree_set (&tree, path, &node);
    }
    dt_view_t *view = valid ? client_view_new (&tree, index, dt_text (""), &status) : NULL;
    client_tree_deinit (&tree);
    return view;
}

// NULL if the file is unusable.
static dt_view_t *s_peek (const dtctl_cache_t *self)
{
    dt_buffer_t content = {0};
    msgpack_cursor_t cursor;
    dt_view_t *view = NULL;
    if (!s_open (self, &content, 0, &cursor)) {
        s_bytes (&cursor);
        msgpack_cursor_uint (&cursor);
        msgpack_cursor_uint (&cursor);
        view = s_decode_entries (&cursor, 0);
    }
    dt_buffer_deinit (&content);
    return view;
}

bool dtctl_cache_purge (dtctl_cache_t *self,
                        bool (*is_unwanted) (void *user, const dt_view_t *view), void *user)
{
    DIR *folder = self->folder ? opendir (self->folder) : NULL;
    bool found = false;
    for (const struct dirent *entry; folder && (entry = readdir (folder));) {
        if (!strstr (entry->d_name, self->identity) && !strstr (entry->d_name, self->job)) {
            continue;
        }
        dtctl_cache_t other = *self;
        dt_buffer_t file = {0};
        dt_buffer_printf (&file, "%s/%s%c", self->folder, entry->d_name, 0);
        other.file = (char *) file.data;
        memcpy (other.identity, entry->d_name, S_NAME_BYTES);
        dt_view_t *view = s_peek (&other);
        if (view && is_unwanted (user, view)) {
            found = true;
            unlink (other.file);
        }
        dt_view_release (&view);
        dt_buffer_deinit (&file);
    }
    if (folder) {
        closedir (folder);
    }
    return found;
}

dt_view_t *dtctl_cache_load (const dtctl_cache_t *self, uint64_t cluster_id)
{
    if (!self->folder) {
        return NULL;
    }
    dt_buffer_t content = {0}, saved = {0};
    msgpack_cursor_t cursor = {0};
    dt_view_t *view = NULL;
    const char *why = s_open (self, &content, cluster_id, &cursor);
    if (!why) {
        s_bytes (&cursor);
        uint64_t index = msgpack_cursor_uint (&cursor);
        uint64_t saved_ms = msgpack_cursor_uint (&cursor);
        dtctl_text_time (&saved, saved_ms);
        why = s_check_age (self->ctl, index, saved_ms);
        view = why ? NULL : s_decode_entries (&cursor, index);
    }
    if (view) {
        dtctl_complain ("starting from the cached state of %.*s (index %" PRIu64
                        "), which may be out of date",
                        (int) saved.bytes, (char *) saved.data, dt_view_index (view));
    } else {
        dtctl_complain ("cannot start from the cache %s: %s", self->file, why ? why : s_damaged);
    }
    dt_buffer_deinit (&content);
    dt_buffer_deinit (&saved);
    return view;
}
