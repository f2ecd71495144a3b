#include "dtkv/service/backup/backup_disk.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "base/dt_env_muted.h"
#include "base/dt_error.h"
#include "base/dt_path_posix.h"
#include "dtkv/service/backup/backup_dir.h"
#include "storage/node/record_file.h"
#include "storage/vfs/vfs_posix.h"
#include "transport/protocol/msgpack_cursor.h"
#include "transport/protocol/msgpack_writer.h"

// The record is [ backup-dir, inode, depth, apart ]. It describes the machine, so its cluster id is 0.
static const record_file_t s_file = {BACKUP_DISK_FILE_NAME, BACKUP_DISK_FILE_NAME ".tmp", "DTBDISK",
                                     BACKUP_DISK_FILE_VERSION, 8192};

static bool s_is_apart (const char *path, dev_t device)
{
    struct stat status;
    return stat (path, &status) == 0 && status.st_dev != device;
}

// `rest` is a resolved path, and is used up. Before Linux 5.8, only the device shows a mount point.
static backup_place_t s_locate (char *rest, const char *data_dir)
{
    backup_place_t place = {};
    dev_t device = 0;
    bool is_whole = true, is_found = false;
    for (char *slash; (slash = strrchr (rest, '/')); *slash = 0, is_whole = false) {
        struct statx status;
        if (!is_found && statx (AT_FDCWD, rest, 0, STATX_INO, &status) == 0) {
            place.inode = is_whole ? status.stx_ino : place.inode;
            device = makedev (status.stx_dev_major, status.stx_dev_minor);
            *slash = 0;
            is_found = status.stx_attributes_mask & STATX_ATTR_MOUNT_ROOT
                           ? (status.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0
                           : s_is_apart (*rest ? rest : "/", device);
        }
        place.depth += is_found;
    }
    place.apart = (s_is_apart ("/", device) ? 1u : 0u) | (s_is_apart (data_dir, device) ? 2u : 0u);
    return place;
}

static int s_transfer (const backup_disk_t *self, bool saves, dt_buffer_t *record)
{
    dt_env_t muted;
    dt_env_muted_init (&muted, self->env);
    vfs_posix_t *vfs = nullptr;
    int rc = vfs_posix_new (self->data_dir, &muted, &vfs);
    if (rc == 0) {
        rc = saves ? record_file_save (&s_file, vfs_posix_vfs (vfs), 0, record)
                   : record_file_load (&s_file, vfs_posix_vfs (vfs), 0, record);
    }
    vfs_posix_destroy (&vfs);
    return rc;
}

// The setting may be spelt in another way than it was.
static bool s_is_same_path (msgpack_slice_t former, const char *setting)
{
    dt_buffer_t text = {};
    dt_buffer_printf (&text, "%.*s%c", (int) former.bytes, (const char *) former.data, 0);
    char *one = dt_path_resolve ((const char *) text.data), *other = dt_path_resolve (setting);
    const bool is_same = strcmp ((const char *) text.data, setting) == 0 ||
                         (one && other && strcmp (one, other) == 0);
    free (one);
    free (other);
    dt_buffer_deinit (&text);
    return is_same;
}

// The file is read each time, because the operator removes it to accept another disk.
static void s_load (backup_disk_t *self)
{
    dt_buffer_t record = {};
    const int rc = s_transfer (self, false, &record);
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, record.data, record.bytes);
    (void) msgpack_cursor_array (&cursor);
    const msgpack_slice_t setting = msgpack_cursor_bytes (&cursor);
    backup_place_t place = {.inode = msgpack_cursor_uint (&cursor)};
    place.depth = msgpack_cursor_uint (&cursor);
    place.apart = msgpack_cursor_uint (&cursor);
    if (rc == 0 && cursor.rc == 0 && s_is_same_path (setting, self->setting)) {
        self->known = place;
        self->is_saved = true;
    } else if (rc == DT_ERR_NOT_FOUND) {
        self->known = (backup_place_t){};
        self->is_saved = false;
    }
    dt_buffer_deinit (&record);
}

static void s_save (backup_disk_t *self)
{
    dt_buffer_t record = {};
    msgpack_write_array (&record, 4);
    msgpack_write_bin (&record, self->setting, (uint32_t) strlen (self->setting));
    msgpack_write_uint (&record, self->known.inode);
    msgpack_write_uint (&record, self->known.depth);
    msgpack_write_uint (&record, self->known.apart);
    const int rc = s_transfer (self, true, &record);
    dt_buffer_deinit (&record);
    if (rc != 0 && !self->has_warned) {
        dt_log_warn (self->env, BACKUP_LOG_PART,
                     "cannot write %s/" BACKUP_DISK_FILE_NAME ": %s. Until that works, a restart "
                     "would not notice that the disk of backup-dir is not mounted",
                     self->data_dir, dt_error_text (rc));
    }
    self->is_saved = rc == 0;
    self->has_warned = rc != 0;
}

static int s_judge (backup_disk_t *self, const char *path, backup_place_t *now, backup_why_t *why)
{
    char *resolved = dt_path_resolve (path);
    if (!resolved) {
        return backup_why (why, DT_ERR_IO,
                           "backup-dir: cannot write to %.200s: %s; mount its disk, or create the "
                           "directory and let the node's user write to it",
                           path, strerror (errno));
    }
    *now = s_locate (resolved, self->data_dir);
    free (resolved);
    const backup_place_t *known = &self->known;
    if (self->is_saved || known->inode == 0) {
        s_load (self);
    }
    if (now->inode == known->inode ||
        (now->depth >= known->depth && !(known->apart & ~now->apart))) {
        return 0;
    }
    return backup_why (why, DT_ERR_NOT_FOUND,
                       "backup-dir: the disk of %.160s is not mounted, so nothing is written "
                       "there. Mount it. If the backups are to go to the disk below from now on, "
                       "remove %.160s/" BACKUP_DISK_FILE_NAME,
                       self->setting, self->data_dir);
}

int backup_disk_check (backup_disk_t *self, const char *path, backup_why_t *why)
{
    return s_judge (self, path, &(backup_place_t){}, why);
}

int backup_disk_use (backup_disk_t *self, const char *path, backup_why_t *why)
{
    backup_place_t now = {};
    const int rc = s_judge (self, path, &now, why);
    if (rc == 0 && now.inode != 0 &&
        (!self->is_saved || memcmp (&now, &self->known, sizeof now) != 0)) {
        self->known = now;
        s_save (self);
    }
    return rc;
}
