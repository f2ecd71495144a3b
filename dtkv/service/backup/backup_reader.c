#include "dtkv/service/backup/backup_reader.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "dtkv/cluster/catalog/cluster_wire.h"
#include "dtkv/core/dtkv_snapshot.h"
#include "dtkv/service/backup/backup_dir.h"
#include "dtkv/service/backup/backup_spool.h"
#include "dtkv/service/backup/backup_trees.h"
#include "raft/session/dtkv_path.h"
#include "storage/topic/topic_check.h"
#include "transport/security/key_file_posix.h"

struct backup_reader {
    backup_reader_options_t options;
    backup_dir_t dir;     // Not open for a snapshot file.
    backup_spool_t spool; // Holds what has come through a pipe, or from a tar file.
    int file_fd;          // The snapshot file, or -1. A save may replace it between two passes.
    backup_manifest_t manifest;
    bool has_manifest;    // Otherwise `manifest` was made up, and has no checksums.
    backup_key_t key;     // Valid if the backup is encrypted and not locked.
    size_t strangers;     // Files of other backups that the last listing found.
    size_t unfinished;    // Topics that the verified groups cannot restore.
    size_t disputes;      // Subtrees about which the groups disagree.
    dt_buffer_t disputed; // A backup_directory_t for each of those whose path is known.
};

// One pass over a file.
typedef struct {
    const backup_reader_t *reader;
    backup_bytes_fn *take; // NULL: the file is not decrypted, and only its checksum counts.
    void *context;
} s_pass_t;

static backup_name_t s_name (const backup_reader_t *self, uint32_t group)
{
    return backup_name (group, self->manifest.recipients_count > 0);
}

static const char *s_file_path (const backup_reader_t *self)
{
    return backup_spool_path (&self->spool, self->options.file);
}

// `name` is that of a file in the directory. A snapshot file goes by its own name.
static int s_fail (const backup_reader_t *self, int rc, const char *name, const char *why)
{
    const dt_env_t *env = self->options.env;
    if (!self->options.file) {
        dt_log_error (env, BACKUP_LOG_PART, "%s/%s: %s", self->dir.path, name, why);
        return rc;
    }
    const char *advice = rc == DT_ERR_CORRUPT ? backup_file_advice (s_file_path (self)) : NULL;
    dt_log_error (env, BACKUP_LOG_PART, "%s: %s%s%s",
                  strcmp (self->options.file, "-") != 0 ? self->options.file : "standard input",
                  advice ? advice : dt_error_text (rc), advice ? "" : ": ", advice ? "" : why);
    return rc;
}

// --- files ---------------------------------------------------------------------------------------

static int s_pass_on (void *context, const void *data, size_t bytes)
{
    const s_pass_t *pass = context;
    if (pass->reader->options.is_interrupted && pass->reader->options.is_interrupted ()) {
        return DT_ERR_INTERRUPTED;
    }
    return pass->take ? pass->take (pass->context, data, bytes) : 0;
}

static int s_open_file (const backup_reader_t *self, const char *name, int *fd)
{
    if (self->options.file) {
        (void) lseek (self->file_fd, 0, SEEK_SET); // Only regular files are read.
        *fd = fcntl (self->file_fd, F_DUPFD_CLOEXEC, 0);
        return *fd >= 0 ? 0 : s_fail (self, backup_file_error (errno), name, strerror (errno));
    }
    *fd = backup_dir_open_file (&self->dir, name);
    return *fd >= 0          ? 0
           : errno == ENOENT ? s_fail (self, DT_ERR_CORRUPT, name, "the file is missing")
                             : s_fail (self, DT_ERR_IO, name, strerror (errno));
}

// Takes over `fd`. The errors of the pass's own callback are not logged.
static int s_read_file (const backup_reader_t *self, int fd, const backup_name_t *name,
                        const backup_stored_t *stored, s_pass_t pass)
{
    backup_why_t why = {""};
    const backup_key_t *key = name->is_encrypted && pass.take ? &self->key : NULL;
    backup_file_t *file = backup_file_new (fd, name->text, key, &why);
    int rc = backup_file_read (file, self->has_manifest ? stored : NULL, s_pass_on, &pass);
    backup_file_destroy (&file);
    return rc && *why.text ? s_fail (self, rc, name->text, why.text) : rc;
}

static int s_read_named (const backup_reader_t *self, const backup_name_t *name,
                         const backup_stored_t *stored, backup_bytes_fn *take, void *context)
{
    int fd = -1;
    const int rc = s_open_file (self, name->text, &fd);
    return rc ? rc : s_read_file (self, fd, name, stored, (s_pass_t){self, take, context});
}

typedef struct {
    backup_scan_t *scan;
    uint64_t left; // What follows so many more bytes is a suffix from etcdctl.
} s_scanning_t;

static int s_feed_scan (void *context, const void *data, size_t bytes)
{
    s_scanning_t *self = context;
    bytes = bytes < self->left ? bytes : (size_t) self->left;
    self->left -= bytes;
    return backup_scan_feed (self->scan, data, bytes);
}

// Find the size of a snapshot that no manifest lists.
static int s_measure (const backup_reader_t *self, int fd, const char *name, uint64_t *bytes)
{
    backup_group_t group = {0};
    struct stat status = {0};
    const int rc = backup_file_peek (fd, &group);
    (void) fstat (fd,
                  &status); // The reading reports a failure of this, and the other ones of that.
    *bytes = rc == 0 ? group.bytes : (uint64_t) status.st_size;
    backup_group_deinit (&group);
    return rc == DT_ERR_CORRUPT || *bytes == 0
               ? s_fail (self, DT_ERR_CORRUPT, name,
                         "it is not a snapshot, or its beginning or end is damaged or missing")
               : 0;
}

// `group` needs only its id while a manifest is being made up. If the state is checked, its topics
// that cannot be restored are logged and counted.
static int s_scan (void *reader, const backup_group_t *group, const backup_consumer_t *consumer,
                   backup_group_t *found)
{
    backup_reader_t *self = reader;
    const backup_name_t name = s_name (self, group->id);
    uint64_t bytes = group->bytes;
    int fd = -1;
    int rc = s_open_file (self, name.text, &fd);
    if (rc == 0 && !self->has_manifest && (rc = s_measure (self, fd, name.text, &bytes)) != 0) {
        (void) close (fd); // It was only read.
    }
    if (rc != 0) {
        return rc;
    }
    backup_scan_t *scan = backup_scan_new (bytes, consumer);
    s_scanning_t scanning = {scan, self->has_manifest ? UINT64_MAX : bytes};
    rc = s_read_file (self, fd, &name, &group->stored, (s_pass_t){self, s_feed_scan, &scanning});
    rc = rc ? rc : backup_scan_finish (scan, found);
    if (backup_scan_why (scan)) {
        (void) s_fail (self, rc, name.text, backup_scan_why (scan));
    } else if (rc == 0 && consumer && consumer->checks_state) {
        self->unfinished += backup_scan_note_unfinished (scan, found, self->options.env);
    }
    backup_scan_destroy (&scan);
    return rc;
}

// --- opening -------------------------------------------------------------------------------------

// The name of a snapshot file has the group 0, and fits any group.
static int s_adopt_file (void *context, const char *file, const backup_name_t *name)
{
    backup_reader_t *self = context;
    if (name->kind != BACKUP_NAME_GROUP) {
        return 0;
    }
    backup_manifest_t *manifest = &self->manifest;
    backup_group_t group = {0};
    int rc = s_scan (self, &(backup_group_t){.id = name->group}, NULL, &group);
    if (rc == 0 && ((name->group && group.id != name->group) ||
                    (manifest->groups_count > 0 && group.cluster_id != manifest->cluster_id))) {
        backup_why_t why;
        (void) backup_why (&why, 0,
                           "it is a backup of group %" PRIu32 " of cluster %" PRIu64
                           ", which does not match its name or the other files",
                           group.id, group.cluster_id);
        rc = s_fail (self, DT_ERR_CORRUPT, file, why.text);
    }
    if (rc == 0) {
        manifest->cluster_id = group.cluster_id;
        backup_manifest_put (manifest, &group);
    }
    backup_group_deinit (&group);
    return rc;
}

typedef struct {
    const char *parent;
    char last[PATH_MAX]; // The path of the backup that sorts last; empty if there is none.
} s_inner_t;

static int s_note_inner (void *context, const char *file, const backup_name_t *name)
{
    (void) name;
    s_inner_t *inner = context;
    char path[PATH_MAX];
    if (file[0] != '.' && snprintf (path, sizeof path, "%s/%s", inner->parent, file) < PATH_MAX &&
        strcmp (path, inner->last) > 0 && backup_dir_is_managed (path)) {
        memcpy (inner->last, path, strlen (path) + 1);
    }
    return 0;
}

// The directory may be the one that holds a node's scheduled backups.
static void s_report_no_backup (const backup_reader_t *self)
{
    s_inner_t inner = {.parent = self->dir.path};
    (void) backup_dir_list (&self->dir, s_note_inner, &inner);
    if (inner.last[0]) {
        dt_log_error (self->options.env, BACKUP_LOG_PART,
                      "%s is not a backup, but contains backups; name one of them, such as %s",
                      self->dir.path, inner.last);
    } else {
        dt_log_error (self->options.env, BACKUP_LOG_PART, "there is no backup in %s",
                      self->dir.path);
    }
}

static int s_make_up_manifest (backup_reader_t *self)
{
    if (backup_dir_is_managed (self->dir.path)) {
        return s_fail (self, DT_ERR_CORRUPT, BACKUP_MANIFEST_NAME,
                       "the file is missing, so the backup is not complete");
    }
    int rc = backup_dir_list (&self->dir, s_adopt_file, self);
    if (rc == 0 && self->manifest.groups_count == 0) {
        s_report_no_backup (self);
        rc = DT_ERR_NOT_FOUND;
    }
    return rc;
}

static int s_refuse_key (const backup_reader_t *self, const char *problem)
{
    dt_buffer_t keys = {0};
    for (size_t i = 0; i < self->manifest.recipients_count; i++) {
        char text[CURVE_KEY_TEXT_BYTES];
        dt_buffer_printf (&keys, "%s%s", i ? " or " : "",
                          curve_key_text (&self->manifest.recipients[i].public_key, text));
    }
    dt_log_error (self->options.env, BACKUP_LOG_PART,
                  "the backup in %s is encrypted%s. Use --decrypt-with FILE, where FILE has the "
                  "secret key for the public key %.*s",
                  self->dir.path, problem, (int) keys.bytes, (const char *) keys.data);
    dt_buffer_deinit (&keys);
    return DT_ERR_PERMISSION;
}

static int s_unlock (backup_reader_t *self)
{
    backup_manifest_t *manifest = &self->manifest;
    key_file_t file;
    key_file_complaint_t complaint;
    backup_why_t why;
    if (key_file_load (&file, self->options.key_file, KEY_FILE_UNKNOWN, &complaint) != 0) {
        dt_log_error (self->options.env, BACKUP_LOG_PART, "%s", complaint.text);
        return DT_ERR_PERMISSION;
    }
    int rc =
        backup_key_unseal (&self->key, manifest->recipients, manifest->recipients_count, &file.own);
    key_file_wipe (&file);
    if (rc != 0) {
        return s_refuse_key (self, ", and the key file that you gave does not open it");
    }
    rc = backup_manifest_unlock (manifest, &self->key, &why);
    return rc ? s_fail (self, rc, BACKUP_MANIFEST_NAME, why.text) : 0;
}

static int s_read_manifest (backup_reader_t *self)
{
    backup_why_t why;
    int rc = backup_dir_read_manifest (&self->dir, &self->manifest, &why);
    self->has_manifest = rc == 0;
    if (rc == DT_ERR_NOT_FOUND) {
        return s_make_up_manifest (self);
    }
    return rc ? s_fail (self, rc, BACKUP_MANIFEST_NAME, why.text) : 0;
}

static int s_open_snapshot (backup_reader_t *self)
{
    const backup_reader_options_t *options = &self->options;
    // A device is not copied, because it may have no end.
    struct stat status;
    const bool is_pipe = strcmp (options->file, "-") == 0 ||
                         (stat (options->file, &status) == 0 && S_ISFIFO (status.st_mode));
    const int rc =
        is_pipe ? backup_spool_open (&self->spool, options->file, backup_spool_writable ("/tmp"),
                                     options->env, options->is_interrupted)
                : 0;
    if (rc == 0 && self->spool.is_directory) {
        dt_log_error (options->env, BACKUP_LOG_PART,
                      "%s is a whole backup; use dtctl backup verify or dtctl backup restore",
                      options->file);
        return DT_ERR_CORRUPT;
    }
    if (rc != 0) {
        return rc;
    }
    self->file_fd = open (s_file_path (self), O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    return self->file_fd < 0
               ? s_fail (self, backup_file_error (errno), options->file, strerror (errno))
               : s_adopt_file (self, options->file, &(backup_name_t){.kind = BACKUP_NAME_GROUP});
}

static int s_open_directory (backup_reader_t *self)
{
    const backup_reader_options_t *options = &self->options;
    const char *name = options->directory;
    int rc =
        backup_spool_is_needed (name)
            ? backup_spool_open (&self->spool, name, NULL, options->env, options->is_interrupted)
            : 0;
    rc = rc ? rc
            : backup_dir_open (&self->dir, backup_spool_path (&self->spool, name), options->env);
    self->dir.path = name; // From here on, only messages use it.
    return rc ? rc : s_read_manifest (self);
}

// An older dtctl cannot list the members at a newer feature level, nor what is in a newer tree. A file
// that cannot be scanned stays as it is listed, and fails again when it is read.
static void s_complete (backup_reader_t *self, backup_group_t *listed)
{
    backup_group_t found = {0};
    if ((listed->is_unread || listed->members_count == 0) &&
        s_scan (self, listed, &(backup_consumer_t){.passes_newer = true}, &found) == 0 &&
        !found.is_unread) {
        const backup_group_t before = *listed;
        listed->is_unread = false;
        listed->index_offset = found.index_offset;
        listed->mounts = found.mounts;
        listed->members = found.members;
        listed->members_count = found.members_count;
        found.mounts = before.mounts;
        found.members = before.members;
    }
    backup_group_deinit (&found);
}

int backup_reader_open (const backup_reader_options_t *options, backup_reader_t **self_p)
{
    backup_reader_t *self = dt_zalloc (1, sizeof *self);
    self->options = *options;
    self->dir = (backup_dir_t){.path = options->file, .fd = -1, .inner_fd = -1};
    self->spool.fd = self->file_fd = -1;
    int rc = options->file ? s_open_snapshot (self) : s_open_directory (self);
    if (rc == 0 && options->key_file && backup_reader_is_locked (self)) {
        rc = s_unlock (self);
    } else if (rc == 0 && options->key_file && !options->shares_key) {
        dt_log_warn (options->env, BACKUP_LOG_PART,
                     "the backup in %s is not encrypted, so the key is not used", self->dir.path);
    }
    if (rc != 0) {
        backup_reader_close (&self);
        return rc;
    }
    const bool can_scan = self->has_manifest && !backup_reader_is_locked (self);
    for (size_t i = 0; can_scan && i < self->manifest.groups_count; i++) {
        s_complete (self, &self->manifest.groups[i]);
    }
    *self_p = self;
    return 0;
}

void backup_reader_close (backup_reader_t **self_p)
{
    backup_reader_t *self = *self_p;
    if (!self) {
        return;
    }
    backup_dir_close (&self->dir);
    if (self->file_fd >= 0) {
        close (self->file_fd);
    }
    backup_spool_close (&self->spool);
    backup_manifest_deinit (&self->manifest);
    backup_directories_deinit (&self->disputed);
    curve_wipe (&self->key, sizeof self->key);
    free (self);
    *self_p = NULL;
}

const backup_manifest_t *backup_reader_manifest (const backup_reader_t *self)
{
    return &self->manifest;
}

bool backup_reader_has_manifest (const backup_reader_t *self)
{
    return self->has_manifest;
}

bool backup_reader_is_file (const backup_reader_t *self)
{
    return self->options.file != NULL;
}

bool backup_reader_is_locked (const backup_reader_t *self)
{
    return self->manifest.secret.bytes > 0;
}

int backup_reader_require_key (const backup_reader_t *self)
{
    return backup_reader_is_locked (self) ? s_refuse_key (self, "") : 0;
}

// --- the layout ----------------------------------------------------------------------------------

static int s_check_name (void *context, const char *file, const backup_name_t *name)
{
    backup_reader_t *self = context;
    if (name->kind == BACKUP_NAME_OTHER && file[0] != '.' && strncmp (file, "kept-", 5) != 0) {
        dt_log_warn (self->options.env, BACKUP_LOG_PART,
                     "%s/%s is not a part of the backup, and is ignored", self->dir.path, file);
    }
    bool is_data = name->kind != BACKUP_NAME_OTHER && name->kind != BACKUP_NAME_MANIFEST;
    if (is_data && !backup_name_listed (name, &self->manifest)) {
        (void) s_fail (self, 0, file,
                       "the manifest does not list this file; it is from another backup");
        self->strangers++;
    }
    return 0;
}

static int s_gather (void *context, const void *data, size_t bytes)
{
    dt_buffer_append (context, data, bytes);
    return 0;
}

int backup_reader_read_catalog (backup_reader_t *self, dt_buffer_t *content)
{
    const backup_name_t name = s_name (self, 0);
    return self->manifest.catalog.bytes > BACKUP_MANIFEST_BYTES_MAX
               ? s_fail (self, DT_ERR_CORRUPT, name.text, "it is too large")
               : s_read_named (self, &name, &self->manifest.catalog, s_gather, content);
}

static int s_check_catalog (backup_reader_t *self)
{
    const backup_name_t name = s_name (self, 0);
    const bool is_locked = backup_reader_is_locked (self);
    cluster_catalog_t catalog = {0};
    dt_buffer_t content = {0};
    int rc = is_locked ? s_read_named (self, &name, &self->manifest.catalog, NULL, NULL)
                       : backup_reader_read_catalog (self, &content);
    // A catalog of a newer format is no obstacle, because a restored cluster makes its own.
    if (rc == 0 && !is_locked &&
        cluster_wire_read (&catalog, content.data, content.bytes) == DT_ERR_MALFORMED) {
        rc = s_fail (self, DT_ERR_CORRUPT, name.text, "it is not a catalog");
    }
    cluster_catalog_deinit (&catalog);
    dt_buffer_deinit (&content);
    return rc;
}

// Without a manifest, only the mount points show that the file of a group is missing.
static int s_check_mounts (const backup_reader_t *self)
{
    if (self->has_manifest) {
        backup_manifest_warn_of_mounts (&self->manifest, self->options.env);
        return 0;
    }
    int rc = 0;
    for (size_t i = 0; i < self->manifest.groups_count; i++) {
        const backup_group_t *group = &self->manifest.groups[i];
        for (uint32_t j = 0; j < group->mounts.count; j++) {
            backup_why_t why;
            if (!backup_manifest_resolves (&self->manifest, dtkv_mounts_at (&group->mounts, j),
                                           &why)) {
                rc = s_fail (self, DT_ERR_CORRUPT, s_name (self, group->id).text, why.text);
            }
        }
    }
    return rc;
}

int backup_reader_check_layout (backup_reader_t *self)
{
    self->strangers = 0;
    int listing = backup_dir_list (&self->dir, s_check_name, self);
    int catalog = self->has_manifest ? s_check_catalog (self) : 0;
    int mounts = s_check_mounts (self);
    return listing ? listing : catalog ? catalog : self->strangers ? DT_ERR_CORRUPT : mounts;
}

// --- groups --------------------------------------------------------------------------------------

int backup_reader_check_file (backup_reader_t *self, const backup_group_t *group)
{
    const backup_name_t name = s_name (self, group->id);
    return s_read_named (self, &name, &group->stored, NULL, NULL);
}

static bool s_is_as_listed (const backup_group_t *found, const backup_group_t *listed)
{
    bool is_same = found->id == listed->id && found->cluster_id == listed->cluster_id &&
                   found->index == listed->index && found->index_offset == listed->index_offset &&
                   found->digest == listed->digest && found->is_tree == listed->is_tree &&
                   found->mounts.count == listed->mounts.count &&
                   found->files_count == listed->files_count;
    for (size_t i = 0; is_same && i < found->files_count; i++) {
        is_same = backup_group_same_file (listed, &found->files[i].extent) != NULL;
    }
    for (uint32_t i = 0; is_same && i < found->mounts.count; i++) {
        is_same = backup_group_has_mount (listed, dtkv_mounts_at (&found->mounts, i));
    }
    return is_same;
}

int backup_reader_read (backup_reader_t *self, const backup_group_t *group,
                        const backup_consumer_t *consumer)
{
    backup_group_t found = {0};
    int rc = backup_reader_require_key (self);
    rc = rc ? rc : s_scan (self, group, consumer, &found);
    if (rc == 0 && !s_is_as_listed (&found, group)) {
        rc = s_fail (self, DT_ERR_CORRUPT, s_name (self, group->id).text,
                     "it is not the snapshot that the manifest describes");
    }
    backup_group_deinit (&found);
    return rc;
}

// The restore remembers its first error, and the file's checksum gives the better explanation.
static int s_feed (void *context, const void *data, size_t bytes)
{
    (void) dtkv_restore_feed (context, data, bytes);
    return 0;
}

int backup_reader_load (backup_reader_t *self, const backup_group_t *group, dtkv_store_t **store_p)
{
    dt_assert (group->is_tree);
    dtkv_store_t *store = NULL;
    dtkv_restore_t *restore =
        dtkv_restore_new (&(dtkv_store_options_t){.limits = DTKV_LIMITS_DEFAULT});
    int rc = backup_reader_read (self, group,
                                 &(backup_consumer_t){.context = restore, .on_state = s_feed});
    if (rc == 0 && (dtkv_restore_finish (restore, &store) != 0 ||
                    dtkv_store_digest (store) != group->digest)) {
        rc = s_fail (self, DT_ERR_CORRUPT, s_name (self, group->id).text,
                     store ? "its checksums are correct, but its state does not match its digest"
                           : "its checksums are correct, but its content cannot be loaded");
        dtkv_store_destroy (&store);
    }
    dtkv_restore_destroy (&restore);
    if (rc == 0) {
        *store_p = store;
    }
    return rc;
}

int backup_reader_verify (backup_reader_t *self, const backup_group_t *group)
{
    const backup_consumer_t checker = {.checks_state = true};
    return backup_reader_is_locked (self) ? backup_reader_check_file (self, group)
                                          : backup_reader_read (self, group, &checker);
}

// --- defects -------------------------------------------------------------------------------------

size_t backup_reader_find_disputes (backup_reader_t *self)
{
    const backup_manifest_t *manifest = &self->manifest;
    const bool may_have_any =
        manifest->is_searched ? manifest->disputes > 0 : backup_trees_may_disagree (manifest);
    backup_trees_t trees = {0};
    size_t found = 0;
    // The groups that can be read are compared, even if others cannot.
    if (may_have_any && !backup_reader_is_locked (self) &&
        backup_trees_load (&trees, manifest, s_scan, self) != DT_ERR_INTERRUPTED) {
        found = backup_trees_tell (&trees, self->options.env, BACKUP_LOG_PART);
    }
    backup_directories_deinit (&self->disputed);
    self->disputed = trees.all.disputed;
    trees.all.disputed = (dt_buffer_t){0};
    backup_trees_deinit (&trees);
    self->disputes = found > manifest->disputes ? found : manifest->disputes;
    return self->disputes;
}

bool backup_reader_is_disputed (const backup_reader_t *self, const void *path, size_t bytes)
{
    for (size_t i = 0; backup_directory_at (&self->disputed, i); i++) {
        const dt_buffer_t *other = &backup_directory_at (&self->disputed, i)->path;
        if (dtkv_path_is_below (path, bytes, other->data, other->bytes) ||
            dtkv_path_is_below (other->data, other->bytes, path, bytes)) {
            return true;
        }
    }
    return false;
}

backup_defects_t backup_reader_defects (const backup_reader_t *self)
{
    const size_t listed = backup_manifest_defects (&self->manifest).unfinished;
    return (backup_defects_t){self->disputes, self->unfinished > listed ? self->unfinished : listed,
                              self->manifest.is_torn};
}

// --- message files -------------------------------------------------------------------------------

typedef struct {
    backup_bytes_fn *take;
    void *context;
    uint64_t left;  // The bytes that are still to come.
    bool is_misfit; // There were more, or a part of a block.
} s_blocks_t;

// A file is read in multiples of the block size.
static int s_pass_blocks (void *context, const void *data, size_t bytes)
{
    s_blocks_t *self = context;
    self->is_misfit |= bytes > self->left || bytes % TOPIC_BLOCK_BYTES != 0;
    if (self->is_misfit) {
        return 0;
    }
    self->left -= bytes;
    return self->take (self->context, data, bytes);
}

static backup_name_t s_message_name (const backup_reader_t *self, const backup_group_t *group,
                                     const backup_message_file_t *file)
{
    return backup_message_name (group->id, file->extent.id, self->manifest.recipients_count > 0);
}

int backup_reader_read_blocks (backup_reader_t *self, const backup_group_t *group,
                               const backup_message_file_t *file, backup_bytes_fn *take,
                               void *context)
{
    dt_assert (!backup_reader_is_locked (self));
    const backup_name_t name = s_message_name (self, group, file);
    s_blocks_t blocks = {take, context, (uint64_t) file->extent.blocks * TOPIC_BLOCK_BYTES, false};
    const int rc = s_read_named (self, &name, &file->stored, s_pass_blocks, &blocks);
    return rc == 0 && (blocks.is_misfit || blocks.left > 0)
               ? s_fail (self, DT_ERR_CORRUPT, name.text,
                         "it does not have the listed number of blocks")
               : rc;
}

static void s_note_damage (void *why, topic_damage_t damage)
{
    (void) backup_why (why, 0, "blocks %" PRIu32 " to %" PRIu32 " do not match the snapshot",
                       damage.first_block, damage.last_block);
}

static int s_check_blocks (void *check, const void *data, size_t bytes)
{
    for (size_t at = 0; at < bytes; at += TOPIC_BLOCK_BYTES) {
        (void) topic_check_next (check, (const uint8_t *) data + at);
    }
    return 0;
}

static int s_verify_message_file (backup_reader_t *self, const backup_group_t *group,
                                  const backup_message_file_t *file)
{
    const backup_name_t name = s_message_name (self, group, file);
    if (backup_reader_is_locked (self)) {
        return s_read_named (self, &name, &file->stored, NULL, NULL);
    }
    backup_why_t why = {""};
    topic_check_t check = {.file = file->extent, .on_damage = s_note_damage, .context = &why};
    const int rc = backup_reader_read_blocks (self, group, file, s_check_blocks, &check);
    return rc == 0 && *why.text ? s_fail (self, DT_ERR_CORRUPT, name.text, why.text) : rc;
}

static int s_refuse_messages (const backup_reader_t *self, const backup_group_t *group)
{
    if (self->options.file) {
        dt_log_error (
            self->options.env, BACKUP_LOG_PART,
            "%s is intact, but does not contain the messages of its topics. Use dtctl backup "
            "save and backup verify, or give --keys-only",
            self->options.file);
        return DT_ERR_UNSUPPORTED;
    }
    return s_fail (
        self, DT_ERR_UNSUPPORTED, s_name (self, group->id).text,
        "the group has topics, and only a backup from dtctl backup save has their messages");
}

int backup_reader_verify_topic (backup_reader_t *self, const backup_group_t *group, uint64_t topic)
{
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < group->files_count; i++) {
        if (group->files[i].extent.id.topic == topic) {
            rc = self->has_manifest ? s_verify_message_file (self, group, &group->files[i])
                                    : s_refuse_messages (self, group);
        }
    }
    return rc;
}

int backup_reader_verify_messages (backup_reader_t *self, const backup_group_t *group)
{
    if (!self->has_manifest && group->files_count > 0) {
        return s_refuse_messages (self, group);
    }
    int first_rc = 0;
    for (size_t i = 0; first_rc != DT_ERR_INTERRUPTED && i < group->files_count; i++) {
        const int rc = s_verify_message_file (self, group, &group->files[i]);
        first_rc = first_rc && rc != DT_ERR_INTERRUPTED ? first_rc : rc;
    }
    return first_rc;
}
