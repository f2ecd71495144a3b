#include "dtkv/service/backup/backup_dir.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "dtkv/service/backup/backup_rights.h"
#include "storage/topic/topic_file.h"
#include "storage/vfs/unlink_posix.h"

static const char s_draft[] = ".draft";
static const char s_ready[] = ".ready";
static const char s_moving[] = ".moving";
static const char s_keeping[] = ".keeping";

// --- names ---------------------------------------------------------------------------------------

backup_name_t backup_name (uint32_t group, bool is_encrypted)
{
    backup_name_t name = {.kind = group ? BACKUP_NAME_GROUP : BACKUP_NAME_CATALOG,
                          .group = group,
                          .is_encrypted = is_encrypted};
    const char *suffix = is_encrypted ? ".enc" : "";
    if (group) {
        (void) snprintf (name.text, sizeof name.text, "group-%" PRIu32 ".snapshot%s", group,
                         suffix);
    } else {
        (void) snprintf (name.text, sizeof name.text, "cluster.catalog%s", suffix);
    }
    return name;
}

backup_name_t backup_message_name (uint32_t group, topic_file_id_t file, bool is_encrypted)
{
    backup_name_t name = {
        .kind = BACKUP_NAME_MESSAGES, .group = group, .file = file, .is_encrypted = is_encrypted};
    char middle[TOPIC_FILE_NAME_BYTES];
    topic_file_name (file, middle);
    (void) snprintf (name.text, sizeof name.text, "group-%" PRIu32 ".%s%s", group, middle,
                     is_encrypted ? ".enc" : "");
    return name;
}

const backup_stored_t *backup_name_listed (const backup_name_t *name,
                                           const backup_manifest_t *manifest)
{
    if (name->is_encrypted != (manifest->recipients_count > 0)) {
        return NULL;
    }
    const backup_group_t *group = backup_manifest_group (manifest, name->group);
    if (group && name->kind == BACKUP_NAME_MESSAGES) {
        const backup_message_file_t *file = backup_group_file (group, name->file);
        return file ? &file->stored : NULL;
    }
    return name->kind == BACKUP_NAME_CATALOG ? &manifest->catalog : group ? &group->stored : NULL;
}

backup_name_t backup_name_parse (const char *file)
{
    if (strcmp (file, BACKUP_MANIFEST_NAME) == 0) {
        return (backup_name_t){.kind = BACKUP_NAME_MANIFEST, .text = BACKUP_MANIFEST_NAME};
    }
    uint32_t group = strncmp (file, "group-", 6) == 0 ? (uint32_t) strtoul (file + 6, NULL, 10) : 0;
    backup_name_t name = backup_name (group, strstr (file, ".enc") != NULL);
    const char *dot = strchr (file, '.');
    char middle[TOPIC_FILE_NAME_BYTES];
    topic_file_id_t id;
    (void) snprintf (middle, sizeof middle, "%.*s", (int) sizeof middle - 1, dot ? dot + 1 : "");
    if (group && topic_file_parse_name (middle, &id)) {
        name = backup_message_name (group, id, name.is_encrypted);
    }
    return strcmp (file, name.text) == 0 ? name : (backup_name_t){0};
}

// --- system calls --------------------------------------------------------------------------------
// These helpers return 0 or an errno value.

static int s_errno (int result)
{
    return result < 0 ? errno : 0;
}

static int s_report (const backup_dir_t *self, int error, const char *action)
{
    if (error) {
        dt_log_error (self->env, BACKUP_LOG_PART, "cannot %s %s: %s", action, self->path,
                      strerror (error));
    }
    return error ? backup_file_error (error) : 0;
}

static int s_open_inner (int fd, const char *name)
{
    return openat (fd, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
}

static void s_close (int *fd)
{
    if (*fd >= 0) {
        (void) close (*fd); // It is a directory, so nothing can be lost.
    }
    *fd = -1;
}

// Call `fn` for each name, in order. Its first result other than 0 goes to *result.
static int s_each (int fd, backup_dir_fn *fn, void *context, int *result)
{
    struct dirent **entries = NULL;
    int count = scandirat (fd, ".", &entries, NULL, versionsort);
    int error = s_errno (count);
    for (int i = 0; i < count; i++) {
        const char *file = entries[i]->d_name;
        if (*result == 0 && strcmp (file, ".") != 0 && strcmp (file, "..") != 0) {
            const backup_name_t name = backup_name_parse (file);
            *result = fn (context, file, &name);
        }
        free (entries[i]);
    }
    free (entries);
    return error;
}

// What is done to the files of a backup.
typedef struct {
    enum { UNLINK, LINK, MOVE_DATA } action;
    int from, to; // Descriptors of directories.
} s_transfer_t;

static int s_transfer_one (void *context, const char *file, const backup_name_t *name)
{
    const s_transfer_t *self = context;
    if (name->kind == BACKUP_NAME_OTHER ||
        (name->kind == BACKUP_NAME_MANIFEST && self->action == MOVE_DATA)) {
        return 0;
    }
    return s_errno (self->action == UNLINK ? unlink_posix (self->from, file)
                    : self->action == LINK ? linkat (self->from, file, self->to, file, 0)
                                           : renameat (self->from, file, self->to, file));
}

static int s_transfer (s_transfer_t transfer)
{
    int result = 0;
    int error = s_each (transfer.from, s_transfer_one, &transfer, &result);
    return error ? error : result;
}

static int s_rename (const backup_dir_t *self, const char *from, const char *to)
{
    int error = s_errno (renameat (self->fd, from, self->fd, to));
    return error ? error : s_errno (fsync (self->fd));
}

static int s_remove_inner (const backup_dir_t *self, const char *name)
{
    int fd = s_open_inner (self->fd, name);
    if (fd < 0) {
        return errno == ENOENT ? 0 : errno;
    }
    int error = s_transfer ((s_transfer_t){.action = UNLINK, .from = fd});
    s_close (&fd);
    return error ? error : s_errno (unlinkat (self->fd, name, AT_REMOVEDIR));
}

static int s_make_inner (const backup_dir_t *self, const char *name, int *fd)
{
    int error = s_remove_inner (self, name);
    error = error ? error : s_errno (mkdirat (self->fd, name, 0700));
    *fd = error ? -1 : s_open_inner (self->fd, name);
    return error ? error : s_errno (*fd);
}

// --- opening -------------------------------------------------------------------------------------

static int s_open (backup_dir_t *self, int lock)
{
    self->fd = open (self->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (self->fd < 0) {
        return s_report (self, errno, "open the directory");
    }
    // Some network file systems cannot lock a directory. Checksums still reveal a mixture there.
    if (flock (self->fd, lock | LOCK_NB) != 0 && errno == EWOULDBLOCK) {
        dt_log_error (self->env, BACKUP_LOG_PART,
                      "%s is in use by another process; try again when that has finished",
                      self->path);
        return DT_ERR_IN_USE;
    }
    self->inner_fd = s_open_inner (self->fd, s_ready);
    self->is_ready = self->inner_fd >= 0;
    if (!self->is_ready && errno == ENOENT) {
        self->inner_fd = s_open_inner (self->fd, s_moving);
    }
    return self->inner_fd >= 0 || errno == ENOENT ? 0
                                                  : s_report (self, errno, "read the backup in");
}

// Take a committed backup through the remaining stages. Each step can be repeated.
static int s_move_up (backup_dir_t *self)
{
    int error = 0;
    if (self->is_ready) {
        error = s_transfer ((s_transfer_t){.action = UNLINK, .from = self->fd});
        error = error ? error : s_errno (fsync (self->fd));
        error = error ? error : s_rename (self, s_ready, s_moving);
    }
    error = error ? error : s_transfer ((s_transfer_t){MOVE_DATA, self->inner_fd, self->fd});
    error = error ? error : s_errno (fsync (self->fd));
    if (!error &&
        renameat (self->inner_fd, BACKUP_MANIFEST_NAME, self->fd, BACKUP_MANIFEST_NAME) != 0) {
        error = errno == ENOENT ? 0 : errno;
    }
    error = error ? error : s_errno (fsync (self->fd));
    error = error ? error : s_errno (unlinkat (self->fd, s_moving, AT_REMOVEDIR));
    s_close (&self->inner_fd);
    self->is_ready = false;
    return error;
}

static int s_spot_managed (void *context, const char *file, const backup_name_t *name)
{
    (void) context;
    return name->kind == BACKUP_NAME_MANIFEST || name->kind == BACKUP_NAME_CATALOG ||
           name->kind == BACKUP_NAME_MESSAGES || name->is_encrypted ||
           strcmp (file, s_ready) == 0 || strcmp (file, s_moving) == 0;
}

int backup_dir_each (const char *path, backup_dir_fn *fn, void *context)
{
    int result = 0;
    int fd = open (path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd >= 0) {
        (void) s_each (fd, fn, context, &result);
    }
    s_close (&fd);
    return result;
}

bool backup_dir_is_managed (const char *path)
{
    return backup_dir_each (path, s_spot_managed, NULL) != 0;
}

int backup_dir_open (backup_dir_t *self, const char *path, const dt_env_t *env)
{
    *self = (backup_dir_t){.path = path, .env = env, .fd = -1, .inner_fd = -1};
    return s_open (self, LOCK_SH);
}

int backup_dir_open_draft (backup_dir_t *self, const char *path, const dt_env_t *env)
{
    *self = (backup_dir_t){.path = path, .env = env, .fd = -1, .inner_fd = -1};
    self->is_made = mkdir (path, 0700) == 0;
    int rc = self->is_made || errno == EEXIST ? s_open (self, LOCK_EX)
                                              : s_report (self, errno, "create");
    if (rc == 0 && self->is_made) {
        int parent = s_open_inner (self->fd, "..");
        rc = s_report (self, s_errno (parent < 0 ? parent : fsync (parent)), "sync the parent of");
        s_close (&parent);
    }
    if (rc == 0 && self->inner_fd >= 0) {
        rc = s_report (self, s_move_up (self), "finish an interrupted backup in");
    }
    rc = rc ? rc : s_report (self, s_remove_inner (self, s_keeping), "write to");
    rc = rc ? rc : s_report (self, s_make_inner (self, s_draft, &self->inner_fd), "write to");
    self->is_draft = rc == 0;
    return rc;
}

void backup_dir_close (backup_dir_t *self)
{
    if (self->is_draft) {
        (void) s_report (self, s_remove_inner (self, s_draft), "remove the unfinished backup from");
    }
    if (self->is_draft && self->is_made) {
        (void) rmdir (self->path); // It stays if something else has been put there.
    }
    self->is_draft = false;
    s_close (&self->inner_fd);
    s_close (&self->fd);
}

// --- reading -------------------------------------------------------------------------------------

static bool s_has_committed (const backup_dir_t *self)
{
    return self->inner_fd >= 0 && !self->is_draft;
}

int backup_dir_list (const backup_dir_t *self, backup_dir_fn *fn, void *context)
{
    int rc = 0;
    int error = s_has_committed (self) ? s_each (self->inner_fd, fn, context, &rc) : 0;
    error = error || self->is_ready ? error : s_each (self->fd, fn, context, &rc);
    return error ? s_report (self, error, "list") : rc;
}

int backup_dir_open_file (const backup_dir_t *self, const char *name)
{
    const int flags = O_RDONLY | O_NONBLOCK | O_CLOEXEC; // A named pipe must not block the open.
    if (s_has_committed (self)) {
        int fd = openat (self->inner_fd, name, flags);
        if (fd >= 0 || errno != ENOENT || self->is_ready) {
            return fd;
        }
    }
    return openat (self->fd, name, flags);
}

static int s_gather (void *context, const void *data, size_t bytes)
{
    dt_buffer_t *text = context;
    dt_buffer_append (text, data, bytes);
    return text->bytes > BACKUP_MANIFEST_BYTES_MAX ? DT_ERR_CORRUPT : 0;
}

int backup_dir_read_manifest (const backup_dir_t *self, backup_manifest_t *manifest,
                              backup_why_t *why)
{
    int fd = backup_dir_open_file (self, BACKUP_MANIFEST_NAME);
    if (fd < 0) {
        return backup_why (why, backup_file_error (errno), "%s", strerror (errno));
    }
    dt_buffer_t text = {0};
    backup_file_t *file = backup_file_new (fd, BACKUP_MANIFEST_NAME, NULL, why);
    (void) backup_why (why, 0, "it is too large");
    int rc = backup_file_read (file, NULL, s_gather, &text);
    rc = rc ? rc : backup_manifest_read (manifest, text.data, text.bytes, why);
    backup_file_destroy (&file);
    dt_buffer_deinit (&text);
    return rc;
}

// --- writing -------------------------------------------------------------------------------------

int backup_dir_create_file (const backup_dir_t *self, const char *name, const backup_key_t *key,
                            backup_why_t *why, backup_file_t **file_p)
{
    dt_assert (self->is_draft);
    int fd = openat (self->inner_fd, name, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (fd < 0) {
        return backup_why (why, backup_file_error (errno), "%s", strerror (errno));
    }
    // After a failure the file stays private, which must not cost the backup.
    (void) backup_rights_keep (fd, self->fd, BACKUP_MANIFEST_NAME, 0660);
    struct stat own;
    if (fstat (fd, &own) == 0) {
        (void) fchmod (fd, own.st_mode | 0600);
    }
    *file_p = backup_file_new (fd, name, key, why);
    return 0;
}

int backup_dir_remove_file (const backup_dir_t *self, const char *name)
{
    dt_assert (self->is_draft);
    int error = s_errno (unlink_posix (self->inner_fd, name));
    return s_report (self, error == ENOENT ? 0 : error, "write to");
}

int backup_dir_keep_old (const backup_dir_t *self, const char *reason)
{
    char name[BACKUP_NAME_BYTES];
    unsigned number = 0;
    do {
        (void) snprintf (name, sizeof name, "kept-%u", ++number);
    } while (faccessat (self->fd, name, F_OK, AT_SYMLINK_NOFOLLOW) == 0);
    int fd = -1;
    int error = s_make_inner (self, s_keeping, &fd);
    error = error ? error : s_transfer ((s_transfer_t){LINK, self->fd, fd});
    error = error ? error : s_errno (fsync (fd));
    error = error ? error : s_rename (self, s_keeping, name);
    s_close (&fd);
    if (error) {
        (void) s_remove_inner (self, s_keeping); // The next backup tries again.
        dt_log_error (self->env, BACKUP_LOG_PART,
                      "the backup in %s is not replaced. It must be kept, because %s, but it "
                      "cannot be linked into %s: %s. Save to another directory",
                      self->path, reason, name, strerror (error));
        return backup_file_error (error);
    }
    dt_log_warn (self->env, BACKUP_LOG_PART,
                 "the previous backup is kept as %s/%s, because %s; remove that directory if you "
                 "do not need it",
                 self->path, name, reason);
    return 0;
}

int backup_dir_commit (backup_dir_t *self)
{
    dt_assert (self->is_draft);
    int error = s_errno (fsync (self->inner_fd));
    error = error ? error : s_rename (self, s_draft, s_ready);
    if (error) {
        return s_report (self, error, "write to");
    }
    self->is_draft = false;
    self->is_ready = true;
    error = s_move_up (self);
    if (error) {
        dt_log_warn (self->env, BACKUP_LOG_PART,
                     "the backup is complete, but some of its files are still in a hidden "
                     "subdirectory of %s (%s); copy the directory only as a whole",
                     self->path, strerror (error));
    }
    return 0;
}
