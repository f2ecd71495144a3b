#include "dtkv/service/backup/backup_store.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/dt_assert.h"
#include "base/dt_calendar.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "base/dt_path_posix.h"
#include "base/dt_quantity.h"
#include "dtkv/service/backup/backup_dir.h"
#include "dtkv/service/backup/backup_log.h"
#include "dtkv/service/backup/backup_replace.h"
#include "storage/vfs/unlink_posix.h"

#define KEPT     ".kept"
#define REMOVING ".removing"

enum { TIME_BYTES = 20 }; // Of 20260131T235959.999Z.

// A backup of this owner.
typedef struct {
    char name[BACKUP_STORE_NAME_BYTES]; // Without a suffix.
    uint64_t sequence;
    uint64_t started_ms;
    bool is_empty;   // As in its manifest.
    bool is_kept;    // Its name ends in KEPT.
    bool is_removed; // Retention has removed it since the last scan.
} s_entry_t;

typedef struct {
    char text[BACKUP_STORE_PATH_BYTES];
} s_path_t;

// --- names ---------------------------------------------------------------------------------------

static s_path_t s_path (const backup_store_t *self, const char *name, const char *suffix)
{
    s_path_t path;
    (void) snprintf (path.text, sizeof path.text, "%s/%s%s", self->path, name, suffix);
    return path;
}

// Some file systems do not allow colons.
static void s_write_name (const backup_store_t *self, uint64_t started_ms, uint64_t sequence,
                          char name[BACKUP_STORE_NAME_BYTES])
{
    char time[DT_CALENDAR_BYTES];
    dt_calendar_write (started_ms, time);
    (void) snprintf (name, BACKUP_STORE_NAME_BYTES, "%.4s%.2s%.5s%.2s%.7s-%s-%" PRIu64, time,
                     time + 5, time + 8, time + 14, time + 17, self->owner, sequence);
}

// Returns the suffix, which may be empty, or NULL if the name has another form.
static const char *s_split_name (const char *file, backup_store_name_t *name)
{
    if (strlen (file) <= TIME_BYTES || strncmp (file + TIME_BYTES - 1, "Z-node", 6) != 0) {
        return NULL;
    }
    const char *owner = file + TIME_BYTES + 1, *rest = strchr (owner, '-');
    rest = rest ? strchr (rest + 1, '-') : NULL;
    if (!rest || (size_t) (rest - owner) >= sizeof name->owner) {
        return NULL;
    }
    (void) snprintf (name->owner, sizeof name->owner, "%.*s", (int) (rest - owner), owner);
    rest++;
    return dt_quantity_digits (&rest, INT64_MAX, &name->sequence) == 0 ? rest : NULL;
}

bool backup_store_parse_name (const char *file, backup_store_name_t *name)
{
    backup_store_name_t found;
    const char *suffix = s_split_name (file, &found);
    const bool is_complete = suffix && (!*suffix || strcmp (suffix, KEPT) == 0);
    *name = is_complete ? found : *name;
    return is_complete;
}

// As s_split_name, but only for the names of this owner.
static const char *s_read_name (const backup_store_t *self, const char *file, s_entry_t *entry)
{
    backup_store_name_t name;
    const char *rest = s_split_name (file, &name);
    if (!rest || strlen (file) >= sizeof entry->name || strcmp (name.owner, self->owner) != 0) {
        return NULL;
    }
    entry->sequence = name.sequence;
    (void) snprintf (entry->name, sizeof entry->name, "%.*s", (int) (rest - file), file);
    return rest;
}

// --- files ---------------------------------------------------------------------------------------

static int s_report (const backup_store_t *self, const char *action, const char *path)
{
    const int error = errno;
    dt_log_error (self->env, BACKUP_LOG_PART, "cannot %s %s: %s", action, path, strerror (error));
    return backup_file_error (error);
}

// A symbolic link leads to something that the schedule did not make.
static bool s_is_directory (const char *path)
{
    struct stat status;
    return lstat (path, &status) == 0 && S_ISDIR (status.st_mode);
}

static int s_rename (const backup_store_t *self, const char *from, const char *to)
{
    if (rename (from, to) != 0) {
        return s_report (self, "rename", from);
    }
    int fd = open (self->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int rc = fd >= 0 && fsync (fd) == 0 ? 0 : s_report (self, "sync", self->path);
    if (fd >= 0) {
        (void) close (fd); // It is a directory, so nothing can be lost.
    }
    return rc;
}

static int s_unlink (void *context, const char *file, const backup_name_t *name)
{
    const backup_dir_t *dir = context;
    if (name->kind != BACKUP_NAME_OTHER && unlink_posix (dir->fd, file) != 0) {
        const int error = errno;
        dt_log_error (dir->env, BACKUP_LOG_PART, "cannot remove %s/%s: %s", dir->path, file,
                      strerror (error));
        return backup_file_error (error);
    }
    return 0;
}

// Remove the files of a backup in any stage, and then its directory unless that has other files.
static int s_purge (const backup_store_t *self, const char *path)
{
    if (!s_is_directory (path)) {
        return 0;
    }
    backup_dir_t dir;
    int rc = backup_dir_open_draft (&dir, path, self->env);
    rc = rc ? rc : backup_dir_list (&dir, s_unlink, &dir);
    backup_dir_close (&dir);
    if (rc == 0 && rmdir (path) != 0 && errno != ENOTEMPTY && errno != EEXIST) {
        rc = s_report (self, "remove", path);
    }
    return rc;
}

// Files that somebody else has put into the directory stay under the name that it had.
static int s_finish_removal (const backup_store_t *self, const s_entry_t *entry)
{
    const s_path_t path = s_path (self, entry->name, REMOVING);
    backup_log_remove (s_path (self, entry->name, "").text);
    int rc = s_purge (self, path.text);
    return rc == 0 && s_is_directory (path.text)
               ? s_rename (self, path.text, s_path (self, entry->name, "").text)
               : rc;
}

// --- finding the backups -------------------------------------------------------------------------

typedef struct {
    const backup_dir_t *dir;
    const backup_manifest_t *manifest;
    struct timespec finished; // When the manifest was written, which is after all other files.
    size_t found;             // The files that match the manifest.
    backup_why_t *why;        // Names the first file that does not.
} s_inventory_t;

static bool s_is_later (struct timespec one, struct timespec other)
{
    return one.tv_sec != other.tv_sec ? one.tv_sec > other.tv_sec : one.tv_nsec > other.tv_nsec;
}

// Reading every backup at every scan would be too slow, so a file's checksum is compared only if the
// file has been written to since the backup was finished.
static int s_compare_file (const s_inventory_t *self, const char *name,
                           const backup_stored_t *stored, backup_why_t *why)
{
    struct stat status;
    const int fd = backup_dir_open_file (self->dir, name);
    if (fd < 0) {
        return backup_why (why, DT_ERR_IO, "%s", strerror (errno));
    }
    backup_file_t *file = backup_file_new (fd, name, NULL, why);
    int rc = 0;
    if (fstat (fd, &status) != 0 || (uint64_t) status.st_size != stored->bytes) {
        rc = backup_why (why, DT_ERR_CORRUPT, "its size is not the one in the manifest");
    } else if (s_is_later (status.st_mtim, self->finished)) {
        rc = backup_file_read (file, stored, NULL, NULL);
    }
    backup_file_destroy (&file);
    return rc;
}

static int s_check_file (void *context, const char *file, const backup_name_t *name)
{
    s_inventory_t *self = context;
    if (name->kind == BACKUP_NAME_OTHER || name->kind == BACKUP_NAME_MANIFEST) {
        return 0;
    }
    const backup_stored_t *stored = backup_name_listed (name, self->manifest);
    backup_why_t cause = {"the manifest does not list it"};
    const int rc = stored ? s_compare_file (self, file, stored, &cause) : DT_ERR_CORRUPT;
    self->found++;
    return rc ? backup_why (self->why, rc, "%s: %s", file, cause.text) : 0;
}

static int s_check_files (const backup_dir_t *dir, const backup_manifest_t *manifest,
                          backup_why_t *why)
{
    struct stat status = {0};
    (void) fstatat (dir->fd, BACKUP_MANIFEST_NAME, &status, 0); // Else every checksum is compared.
    s_inventory_t inventory = {dir, manifest, status.st_mtim, 0, why};
    int rc = backup_dir_list (dir, s_check_file, &inventory);
    const size_t listed = 1 + manifest->groups_count + backup_manifest_message_files (manifest);
    return rc == 0 && inventory.found != listed
               ? backup_why (why, DT_ERR_CORRUPT, "a file that the manifest lists is missing")
               : rc;
}

// Fill an empty manifest, which the caller deinits in any case. Returns 0 if the backup counts, and
// DT_ERR_FOREIGN if the schedule did not make what has this name. *why explains any other error.
static int s_inspect (const backup_store_t *self, const s_entry_t *entry,
                      backup_manifest_t *manifest, backup_why_t *why)
{
    const s_path_t path = s_path (self, entry->name, entry->is_kept ? KEPT : "");
    if (!s_is_directory (path.text) || !backup_dir_is_managed (path.text)) {
        return DT_ERR_FOREIGN;
    }
    backup_dir_t dir;
    backup_why_t cause = {"the file is missing"};
    char name[BACKUP_STORE_NAME_BYTES];
    *why = (backup_why_t){"its directory cannot be read"};
    int rc = backup_dir_open (&dir, path.text, self->env);
    if (rc == 0 && backup_dir_read_manifest (&dir, manifest, &cause) != 0) {
        rc = backup_why (why, DT_ERR_CORRUPT, BACKUP_MANIFEST_NAME ": %s", cause.text);
    }
    s_write_name (self, manifest->started_ms, entry->sequence, name);
    if (rc == 0) {
        rc = strcmp (name, entry->name) == 0 ? s_check_files (&dir, manifest, why) : DT_ERR_FOREIGN;
    }
    backup_dir_close (&dir);
    return rc == 0 || s_is_directory (path.text) ? rc : DT_ERR_FOREIGN; // It may have just gone.
}

// NULL if a list of entries has none with this name.
static s_entry_t *s_find (const dt_buffer_t *entries, const char *name)
{
    s_entry_t *list = (s_entry_t *) entries->data;
    for (size_t i = 0; i < entries->bytes / sizeof *list; i++) {
        if (strcmp (list[i].name, name) == 0) {
            return &list[i];
        }
    }
    return NULL;
}

static void s_take_backup (const backup_store_t *self, s_entry_t entry, dt_buffer_t *entries,
                           dt_buffer_t *damaged)
{
    backup_manifest_t manifest = {0};
    backup_why_t why;
    const int rc = s_inspect (self, &entry, &manifest, &why);
    entry.started_ms = manifest.started_ms;
    entry.is_empty = manifest.is_empty;
    backup_manifest_deinit (&manifest);
    if (rc == DT_ERR_FOREIGN) {
        return;
    }
    dt_buffer_append (rc ? damaged : entries, &entry, sizeof entry);
    if (rc != 0 && !s_find (&self->damaged, entry.name)) {
        dt_log_warn (
            self->env, BACKUP_LOG_PART,
            "the backup %s is damaged (%s). It no longer counts towards backup-keep and is "
            "never removed; check it with dtctl backup verify",
            s_path (self, entry.name, entry.is_kept ? KEPT : "").text, why.text);
    }
}

static bool s_is_missing (const char *path)
{
    struct stat status;
    return lstat (path, &status) != 0 && errno == ENOENT;
}

// A log restores nothing without its backup. Another node may be renaming that, so KEPT is tried last.
static void s_remove_lone_log (const backup_store_t *self, const char *file)
{
    char name[BACKUP_STORE_NAME_BYTES];
    const char *suffix = s_split_name (file, &(backup_store_name_t){});
    if (!suffix || strcmp (suffix, BACKUP_LOG_SUFFIX) != 0 || strlen (file) >= sizeof name) {
        return;
    }
    (void) snprintf (name, sizeof name, "%.*s", (int) (suffix - file), file);
    const s_path_t base = s_path (self, name, "");
    if (s_is_missing (base.text) && s_is_missing (s_path (self, name, KEPT).text) &&
        backup_log_bytes (base.text) > 0) {
        dt_log_info (self->env, BACKUP_LOG_PART, "removing the log of %s, which has gone",
                     base.text);
        backup_log_remove (base.text);
    }
}

static void s_take_file (backup_store_t *self, const char *file, dt_buffer_t *entries,
                         dt_buffer_t *damaged)
{
    s_entry_t entry = {0};
    const char *suffix = s_read_name (self, file, &entry);
    if (!suffix) {
        return;
    }
    self->sequence = entry.sequence > self->sequence ? entry.sequence : self->sequence;
    entry.is_kept = strcmp (suffix, KEPT) == 0;
    if (strcmp (suffix, REMOVING) == 0) {
        (void) s_finish_removal (self, &entry); // This must not prevent a new backup.
    } else if (!*suffix || entry.is_kept) {
        s_take_backup (self, entry, entries, damaged);
    }
}

// Take over the lists of a new scan, and report the backups that have gone since the last one. The
// operator was asked to remove the kept ones.
static void s_replace_lists (backup_store_t *self, dt_buffer_t entries, dt_buffer_t damaged)
{
    const s_entry_t *list = (const s_entry_t *) self->entries.data;
    for (size_t i = 0; i < self->entries.bytes / sizeof *list; i++) {
        if (!list[i].is_kept && !list[i].is_removed && !s_find (&entries, list[i].name) &&
            !s_find (&damaged, list[i].name)) {
            dt_log_warn (self->env, BACKUP_LOG_PART,
                         "the backup %s has vanished: it was removed, renamed or replaced, but not "
                         "by this node",
                         s_path (self, list[i].name, "").text);
        }
    }
    backup_store_deinit (self);
    self->entries = entries;
    self->damaged = damaged;
}

static int s_compare_entries (const void *one, const void *other)
{
    const s_entry_t *a = one, *b = other;
    return (a->sequence > b->sequence) - (a->sequence < b->sequence);
}

// List and count the backups.
static int s_scan (backup_store_t *self)
{
    dt_buffer_t entries = {0}, damaged = {0};
    struct dirent **files = NULL;
    const int files_count = scandir (self->path, &files, NULL, NULL);
    if (files_count < 0) {
        return s_report (self, "list", self->path);
    }
    for (int i = 0; i < files_count; i++) {
        s_take_file (self, files[i]->d_name, &entries, &damaged);
        s_remove_lone_log (self, files[i]->d_name);
        free (files[i]);
    }
    free (files);
    s_replace_lists (self, entries, damaged);
    s_entry_t *list = (s_entry_t *) self->entries.data;
    const size_t count = self->entries.bytes / sizeof *list;
    if (count > 0) {
        qsort (list, count, sizeof *list, s_compare_entries);
    }
    self->newest_ms = count > 0 ? list[count - 1].started_ms : 0;
    self->is_newest_empty = count > 0 && list[count - 1].is_empty;
    self->count_kept = 0;
    for (size_t i = 0; i < count; i++) {
        self->count_kept += list[i].is_kept;
    }
    self->count = (uint32_t) count - self->count_kept;
    return 0;
}

// --- retention -----------------------------------------------------------------------------------

// The verdict is recorded in the name, because it cannot be repeated later: a group that has begun
// again passes its old index sooner or later.
static int s_protect (backup_store_t *self, s_entry_t *entry, const s_entry_t *next)
{
    backup_manifest_t old = {0}, fresh = {0};
    backup_why_t why;
    int rc = 0;
    if (s_inspect (self, entry, &old, &why) != 0 || s_inspect (self, next, &fresh, &why) != 0) {
        dt_log_error (self->env, BACKUP_LOG_PART, "cannot compare the backups %s and %s in %s",
                      entry->name, next->name, self->path);
        rc = DT_ERR_IO;
    } else if (backup_replace_judge (&old, &fresh, &why) != BACKUP_REPLACE) {
        const s_path_t kept = s_path (self, entry->name, KEPT);
        rc = s_rename (self, s_path (self, entry->name, "").text, kept.text);
        entry->is_kept = rc == 0;
        self->count -= entry->is_kept;
        self->count_kept += entry->is_kept;
        dt_log_warn (self->env, BACKUP_LOG_PART,
                     "the backup %s is never removed, because newer backups may lack some of "
                     "its data (%s); remove it yourself if you do not need it",
                     kept.text, why.text);
    }
    backup_manifest_deinit (&old);
    backup_manifest_deinit (&fresh);
    return rc;
}

// The backup is renamed first, so that a half removed one never passes for a backup.
static int s_remove (backup_store_t *self, s_entry_t *entry)
{
    const s_path_t path = s_path (self, entry->name, "");
    int fd = open (path.text, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0) {
        return s_report (self, "open", path.text);
    }
    // A backup that is being verified or restored is left for the next time.
    const bool is_in_use = flock (fd, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK;
    int rc = is_in_use ? 0 : s_rename (self, path.text, s_path (self, entry->name, REMOVING).text);
    (void) close (fd); // It is a directory, so nothing can be lost.
    if (rc != 0 || is_in_use) {
        return rc;
    }
    self->count--;
    entry->is_removed = true;
    dt_log_info (self->env, BACKUP_LOG_PART, "removing the old backup %s", path.text);
    return s_finish_removal (self, entry);
}

int backup_store_prune (backup_store_t *self, uint32_t keep)
{
    dt_assert (keep >= 1);
    int rc = s_scan (self);
    s_entry_t *list = (s_entry_t *) self->entries.data;
    const size_t count = self->entries.bytes / sizeof *list;
    for (size_t i = 0; rc == 0 && i + 1 < count; i++) {
        rc = list[i].is_kept ? 0 : s_protect (self, &list[i], &list[i + 1]);
    }
    uint32_t excess = rc == 0 && self->count > keep ? self->count - keep : 0;
    for (size_t i = 0; excess > 0; i++) {
        dt_assert (i + 1 < count); // The newest backup stays.
        if (!list[i].is_kept) {
            const int result = s_remove (self, &list[i]);
            rc = rc ? rc : result;
            excess--;
        }
    }
    return rc;
}

// --- the place -----------------------------------------------------------------------------------

// Append the absolute form of a path whose last part may be missing, with a slash and a NUL.
// Returns 0 or an errno value.
static int s_resolve (const char *path, dt_buffer_t *resolved)
{
    char *found = dt_path_resolve (path);
    const int error = found ? 0 : errno;
    dt_buffer_printf (resolved, "%s/%c", found ? found : "", 0);
    free (found);
    return error;
}

// Whether the directory, or else its parent, can be written to. Returns 0 or an errno value.
static int s_check_access (char *resolved)
{
    const bool is_writable = access (resolved, R_OK | W_OK | X_OK) == 0 ||
                             (errno == ENOENT && access (dirname (resolved), W_OK | X_OK) == 0);
    return is_writable ? 0 : errno;
}

int backup_store_check_path (const char *path, const char *data_dir, backup_why_t *why)
{
    dt_buffer_t backups = {0}, data = {0};
    int rc = 0;
    int error = s_resolve (path, &backups);
    if (error == 0 && s_resolve (data_dir, &data) == 0 &&
        strncmp ((char *) backups.data, (char *) data.data, data.bytes - 1) == 0) {
        rc = backup_why (why, DT_ERR_USAGE,
                         "backup-dir: %.200s is inside data-dir, so the backups would be lost "
                         "with the data; choose a directory on another disk",
                         path);
    }
    error = error ? error : s_check_access ((char *) backups.data);
    if (rc == 0 && error != 0) {
        rc = backup_why (why, DT_ERR_IO,
                         "backup-dir: cannot write to %.200s: %s; create the directory, and "
                         "let the node's user write to it",
                         path, strerror (error));
    }
    dt_buffer_deinit (&backups);
    dt_buffer_deinit (&data);
    return rc;
}

// --- the whole -----------------------------------------------------------------------------------

void backup_store_init (backup_store_t *self, const char *path, uint32_t node_id,
                        uint64_t directory_id, const dt_env_t *env)
{
    *self = (backup_store_t){.env = env};
    (void) snprintf (self->owner, sizeof self->owner, "node%" PRIu32 "-%08" PRIx32, node_id,
                     (uint32_t) (directory_id ^ directory_id >> 32));
    backup_store_set_path (self, path);
}

void backup_store_set_path (backup_store_t *self, const char *path)
{
    self->path = path;
    (void) snprintf (self->unfinished, sizeof self->unfinished, "%s/.unfinished-%s", path,
                     self->owner);
}

void backup_store_deinit (backup_store_t *self)
{
    dt_buffer_deinit (&self->entries);
    dt_buffer_deinit (&self->damaged);
}

int backup_store_open (backup_store_t *self)
{
    if (mkdir (self->path, 0700) != 0 && errno != EEXIST) {
        return s_report (self, "create", self->path);
    }
    int rc = s_scan (self);
    return rc ? rc : s_purge (self, self->unfinished);
}

const char *backup_store_at (const backup_store_t *self, size_t at,
                             char path[BACKUP_STORE_PATH_BYTES])
{
    if (at >= self->entries.bytes / sizeof (s_entry_t)) {
        return NULL;
    }
    const s_entry_t *entry = (const s_entry_t *) self->entries.data + at;
    const s_path_t found = s_path (self, entry->name, entry->is_kept ? KEPT : "");
    return memcpy (path, found.text, strlen (found.text) + 1);
}

const char *backup_store_newest (const backup_store_t *self, char path[BACKUP_STORE_PATH_BYTES])
{
    return backup_store_at (self, self->entries.bytes / sizeof (s_entry_t) - 1, path);
}

bool backup_store_next (const backup_store_t *self, size_t *at, char path[BACKUP_STORE_PATH_BYTES])
{
    const s_entry_t *list = (const s_entry_t *) self->entries.data;
    while (*at < self->entries.bytes / sizeof *list) {
        const s_entry_t *entry = &list[(*at)++];
        if (!entry->is_kept && !entry->is_removed) {
            memcpy (path, s_path (self, entry->name, "").text, BACKUP_STORE_PATH_BYTES);
            return true;
        }
    }
    return false;
}

int backup_store_add (backup_store_t *self, const backup_manifest_t *manifest,
                      char name[BACKUP_STORE_NAME_BYTES])
{
    s_write_name (self, manifest->started_ms, ++self->sequence, name);
    int rc = s_rename (self, self->unfinished, s_path (self, name, "").text);
    if (rc == 0) {
        s_entry_t entry = {.sequence = self->sequence, .started_ms = manifest->started_ms};
        memcpy (entry.name, name, strlen (name));
        dt_buffer_append (&self->entries, &entry, sizeof entry);
        self->newest_ms = manifest->started_ms;
        self->is_newest_empty = manifest->is_empty;
        self->count++;
    }
    return rc;
}
