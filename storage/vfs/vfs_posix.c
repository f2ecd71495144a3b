#include "storage/vfs/vfs_posix.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <linux/magic.h>
#include <linux/openat2.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "base/dt_buffer.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "storage/vfs/unlink_posix.h"
#include "storage/vfs/vfs_posix_internal.h"

enum { PLACE_BYTES_MAX = 1024 };

struct vfs_posix {
    vfs_t vfs;
    const dt_env_t *env;
    char *root;   // owned; for log lines
    int fd;       // of the root
    int locks[2]; // of the locked directory, and of the file in it; -1: none
    // The root as a C string that stays valid if the program changes its working directory.
    dt_buffer_t absolute;
    char *resolved; // Owned: where that led at the start. NULL if unknown.
    atomic_bool has_warned; // That `absolute` leads nowhere.
};

typedef struct {
    vfs_file_t file;
    vfs_posix_t *owner;
    char *path; // owned; for log lines
    int fd;
} posix_file_t;

// --- errors --------------------------------------------------------------------------------------

static int s_rc (int error)
{
    switch (error) {
    case ENOSPC:
    case EDQUOT:
        return DT_ERR_NO_SPACE;
    case ENOENT:
        return DT_ERR_NOT_FOUND;
    case EEXIST:
        return DT_ERR_EXISTS;
    case EACCES:
    case EPERM:
    case EROFS:
        return DT_ERR_PERMISSION;
    case EMFILE:
    case ENFILE:
        return DT_ERR_NO_FILES;
    default:
        return DT_ERR_IO;
    }
}

enum { REASON_BYTES = 256 };

// Why a call failed. Files that a run as root left behind are the usual reason for a refusal, and
// only their owner tells.
static const char *s_reason (int error, int directory, const char *path, char reason[REASON_BYTES])
{
    struct stat status;
    const char *said = strerror (error); // of this thread
    if (error == EACCES && fstatat (directory, *path ? path : ".", &status, 0) == 0 &&
        status.st_uid != geteuid ()) {
        snprintf (reason, REASON_BYTES,
                  "%s: it belongs to user %u, and this process runs as user %u", said,
                  (unsigned) status.st_uid, (unsigned) geteuid ());
    } else {
        snprintf (reason, REASON_BYTES, "%s", said);
    }
    return reason;
}

static int s_error (const vfs_posix_t *self, int error, const char *call, const char *path)
{
    char reason[REASON_BYTES];
    int rc = s_rc (error);
    // Looking whether something is there is no incident; who runs out of space or descriptors says
    // so.
    bool expected = rc == DT_ERR_NOT_FOUND || rc == DT_ERR_EXISTS || rc == DT_ERR_NO_FILES ||
                    rc == DT_ERR_NO_SPACE;
    dt_log (self->env, expected ? DT_LOG_DEBUG : DT_LOG_ERROR, "disk", "%s %s/%s: %s (errno %d)",
            call, self->root, path, s_reason (error, self->fd, path, reason), error);
    return rc;
}

static vfs_posix_t *s_self (vfs_t *vfs)
{
    return (vfs_posix_t *) vfs;
}

static posix_file_t *s_file (vfs_file_t *file)
{
    return (posix_file_t *) file;
}

static int s_file_error (const posix_file_t *file, const char *call)
{
    return s_error (file->owner, errno, call, file->path);
}

// --- files ---------------------------------------------------------------------------------------

static const vfs_ops_t s_ops;

// A file system that copies on write needs new room for what is written over old content, however
// much was allocated before: a full one could not even take a vote. This has it write in place. It
// counts for files that are still empty, and is nothing to others.
static void s_write_in_place (int fd)
{
    struct statfs fs;
    int flags = 0;
    if (fstatfs (fd, &fs) == 0 && fs.f_type == BTRFS_SUPER_MAGIC &&
        ioctl (fd, FS_IOC_GETFLAGS, &flags) == 0) {
        flags |= FS_NOCOW_FL;
        (void) ioctl (fd, FS_IOC_SETFLAGS, &flags); // it works without, as long as there is space
    }
}

static int s_open (vfs_t *vfs, const char *path, int flags, vfs_file_t **file)
{
    vfs_posix_t *self = s_self (vfs);
    int posix = O_CLOEXEC | (flags & VFS_WRITE ? O_RDWR : O_RDONLY);
    if (flags & VFS_CREATE) {
        posix |= O_CREAT | (flags & VFS_TRUNCATE ? O_TRUNC : O_EXCL);
    }
    int fd = openat (self->fd, path, posix, 0640);
    if (fd < 0) {
        return s_error (self, errno, "open", path);
    }
    if (flags & VFS_CREATE) {
        s_write_in_place (fd);
    }
    // What is read here is read in large runs: readahead would only stand in the way of the log's
    // syncs.
    posix_fadvise (fd, 0, 0, POSIX_FADV_RANDOM);
    posix_file_t *made = dt_malloc (sizeof *made);
    made->file.ops = &s_ops;
    made->owner = self;
    made->path = dt_strdup (path);
    made->fd = fd;
    *file = &made->file;
    return 0;
}

static int s_close (vfs_file_t *base)
{
    posix_file_t *file = s_file (base);
    int rc = close (file->fd) == 0 ? 0 : s_file_error (file, "close");
    free (file->path);
    free (file);
    return rc;
}

static int s_read (vfs_file_t *base, void *buffer, size_t bytes, uint64_t offset, size_t *got)
{
    posix_file_t *file = s_file (base);
    size_t done = 0;
    while (done < bytes) {
        ssize_t n = pread (file->fd, (char *) buffer + done, bytes - done, (off_t) (offset + done));
        if (n < 0 && errno == EINTR) {
            continue;
        }
        if (n < 0) {
            return s_file_error (file, "read");
        }
        if (n == 0) {
            break;
        }
        done += (size_t) n;
    }
    *got = done;
    return 0;
}

static int s_write (vfs_file_t *base, const void *buffer, size_t bytes, uint64_t offset)
{
    posix_file_t *file = s_file (base);
    size_t done = 0;
    while (done < bytes) {
        ssize_t n =
            pwrite (file->fd, (const char *) buffer + done, bytes - done, (off_t) (offset + done));
        if (n < 0 && errno == EINTR) {
            continue;
        }
        if (n < 0) {
            return s_file_error (file, "write");
        }
        done += (size_t) n;
    }
    return 0;
}

static int s_sync (vfs_file_t *base)
{
    posix_file_t *file = s_file (base);
    return fdatasync (file->fd) == 0 ? 0 : s_file_error (file, "fdatasync");
}

static int s_write_sync (vfs_file_t *base, const void *buffer, size_t bytes, uint64_t offset)
{
    int rc = s_write (base, buffer, bytes, offset);
    return rc ? rc : s_sync (base);
}

static int s_size (vfs_file_t *base, uint64_t *bytes)
{
    posix_file_t *file = s_file (base);
    struct stat st;
    if (fstat (file->fd, &st) != 0) {
        return s_file_error (file, "stat");
    }
    *bytes = (uint64_t) st.st_size;
    return 0;
}

static int s_truncate (vfs_file_t *base, uint64_t bytes)
{
    posix_file_t *file = s_file (base);
    return ftruncate (file->fd, (off_t) bytes) == 0 ? 0 : s_file_error (file, "truncate");
}

static int s_allocate (vfs_file_t *base, uint64_t bytes)
{
    posix_file_t *file = s_file (base);
    int error;
    do {
        error = posix_fallocate (file->fd, 0, (off_t) bytes);
    } while (error == EINTR);
    return error == 0 ? 0 : s_error (file->owner, error, "allocate", file->path);
}

// Only ext4 and XFS are known to keep space for the metadata that a later write to the range
// changes. On other file systems that write could fail when the disk is full.
static int s_clear (vfs_file_t *base, uint64_t offset, uint64_t bytes)
{
    posix_file_t *file = s_file (base);
    struct statfs fs;
    if (fstatfs (file->fd, &fs) != 0 ||
        (fs.f_type != EXT4_SUPER_MAGIC && fs.f_type != XFS_SUPER_MAGIC)) {
        return DT_ERR_UNSUPPORTED;
    }
    while (fallocate (file->fd, FALLOC_FL_ZERO_RANGE, (off_t) offset, (off_t) bytes) != 0) {
        if (errno != EINTR) {
            return errno == EOPNOTSUPP ? DT_ERR_UNSUPPORTED : s_file_error (file, "clear");
        }
    }
    return 0;
}

static void s_prefetch (vfs_file_t *base, uint64_t offset, uint64_t bytes)
{
    posix_fadvise (s_file (base)->fd, (off_t) offset, (off_t) bytes, POSIX_FADV_WILLNEED);
}

// --- names ---------------------------------------------------------------------------------------

static int s_rename (vfs_t *vfs, const char *from, const char *to)
{
    vfs_posix_t *self = s_self (vfs);
    return renameat (self->fd, from, self->fd, to) == 0 ? 0 : s_error (self, errno, "rename", from);
}

static int s_unlink (vfs_t *vfs, const char *path)
{
    vfs_posix_t *self = s_self (vfs);
    return unlink_posix (self->fd, path) == 0 ? 0 : s_error (self, errno, "unlink", path);
}

static int s_mkdir (vfs_t *vfs, const char *path)
{
    vfs_posix_t *self = s_self (vfs);
    if (mkdirat (self->fd, path, 0750) == 0) {
        return 0;
    }
    int error = errno;
    struct stat st;
    if (error == EEXIST && fstatat (self->fd, path, &st, 0) == 0 && S_ISDIR (st.st_mode)) {
        return 0;
    }
    return s_error (self, error, "mkdir", path);
}

static int s_rmdir (vfs_t *vfs, const char *path)
{
    vfs_posix_t *self = s_self (vfs);
    return unlinkat (self->fd, path, AT_REMOVEDIR) == 0 ? 0 : s_error (self, errno, "rmdir", path);
}

// The root may be named "" or ".".
static int s_open_directory (vfs_posix_t *self, const char *path, int *fd)
{
    *fd = openat (self->fd, path[0] ? path : ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    return *fd >= 0 ? 0 : s_error (self, errno, "open directory", path);
}

static int s_sync_directory (vfs_t *vfs, const char *path)
{
    vfs_posix_t *self = s_self (vfs);
    int fd;
    int rc = s_open_directory (self, path, &fd);
    if (rc) {
        return rc;
    }
    rc = fsync (fd) == 0 ? 0 : s_error (self, errno, "fsync", path);
    close (fd);
    return rc;
}

typedef struct {
    char *name; // owned
    bool is_directory;
} found_t;

static int s_compare (const void *a, const void *b)
{
    return strcmp (((const found_t *) a)->name, ((const found_t *) b)->name);
}

static bool s_is_directory (DIR *directory, const struct dirent *entry)
{
    if (entry->d_type != DT_UNKNOWN) {
        return entry->d_type == DT_DIR;
    }
    struct stat st;
    return fstatat (dirfd (directory), entry->d_name, &st, AT_SYMLINK_NOFOLLOW) == 0 &&
           S_ISDIR (st.st_mode);
}

static int s_list (vfs_t *vfs, const char *path, vfs_list_fn *fn, void *argument)
{
    vfs_posix_t *self = s_self (vfs);
    int fd;
    int rc = s_open_directory (self, path, &fd);
    if (rc) {
        return rc;
    }
    DIR *directory = fdopendir (fd);
    if (!directory) {
        rc = s_error (self, errno, "list", path);
        close (fd);
        return rc;
    }
    found_t *found = NULL;
    size_t count = 0;
    size_t capacity = 0;
    for (;;) {
        errno = 0;
        struct dirent *entry = readdir (directory);
        if (!entry) {
            break;
        }
        if (strcmp (entry->d_name, ".") == 0 || strcmp (entry->d_name, "..") == 0) {
            continue;
        }
        if (count == capacity) {
            capacity = capacity ? capacity * 2 : 32;
            found = dt_realloc (found, capacity * sizeof found[0]);
        }
        found[count].name = dt_strdup (entry->d_name);
        found[count].is_directory = s_is_directory (directory, entry);
        count++;
    }
    rc = errno ? s_error (self, errno, "list", path) : 0;
    closedir (directory);
    if (rc == 0 && count > 0) {
        qsort (found, count, sizeof found[0], s_compare);
    }
    for (size_t i = 0; i < count; i++) {
        if (rc == 0) {
            fn (argument, found[i].name, found[i].is_directory);
        }
        free (found[i].name);
    }
    free (found);
    return rc;
}

static void s_unlock (vfs_posix_t *self)
{
    for (int i = 0; i < 2; i++) {
        if (self->locks[i] >= 0) {
            close (self->locks[i]);
            self->locks[i] = -1;
        }
    }
}

// Machines that share a directory over a network do not see each other's locks of directories, only
// those of files, and fcntl's are carried by most of them. This kind belongs to the open file: a
// plain one would end when anybody in this process opens and closes the file once more.
static int s_lock_file (vfs_posix_t *self, int directory, int flags, int *fd)
{
    bool write = (flags & VFS_WRITE) != 0;
    struct flock lock = {.l_type = write ? F_WRLCK : F_RDLCK, .l_whence = SEEK_SET};
    *fd =
        openat (directory, VFS_LOCK_NAME, (write ? O_RDWR | O_CREAT : O_RDONLY) | O_CLOEXEC, 0640);
    if (*fd < 0) {
        // No node that knows this lock was here.
        return !write && errno == ENOENT ? 0 : s_error (self, errno, "open", VFS_LOCK_NAME);
    }
    if (fcntl (*fd, F_OFD_SETLK, &lock) == 0) {
        return 0;
    }
    if (errno == EAGAIN || errno == EACCES) {
        close (*fd);
        return DT_ERR_IN_USE;
    }
    dt_log_warn (self->env, "disk",
                 "the file system of %s cannot lock files (%s): nothing prevents another machine "
                 "that shares the directory from using it at the same time",
                 self->root, strerror (errno));
    return 0;
}

static int s_lock (vfs_t *vfs, const char *path, int flags)
{
    vfs_posix_t *self = s_self (vfs);
    int locks[2];
    int rc = s_open_directory (self, path, &locks[0]);
    if (rc) {
        return rc;
    }
    if (flock (locks[0], (flags & VFS_WRITE ? LOCK_EX : LOCK_SH) | LOCK_NB) != 0) {
        rc = errno == EWOULDBLOCK ? DT_ERR_IN_USE : s_error (self, errno, "lock", path);
    } else {
        rc = s_lock_file (self, locks[0], flags, &locks[1]);
    }
    if (rc) {
        close (locks[0]);
        return rc;
    }
    s_unlock (self);
    memcpy (self->locks, locks, sizeof locks);
    return 0;
}

static int s_free_bytes (vfs_t *vfs, const char *path, uint64_t *bytes)
{
    vfs_posix_t *self = s_self (vfs);
    struct statvfs st;
    int fd = *path ? openat (self->fd, path, O_RDONLY | O_DIRECTORY | O_CLOEXEC) : self->fd;
    int error = fd < 0 || fstatvfs (fd, &st) != 0 ? errno : 0;
    if (*path && fd >= 0) {
        close (fd);
    }
    if (fd < 0 || error != 0) {
        return s_error (self, error, "statvfs", path);
    }
    *bytes = (uint64_t) st.f_bavail * st.f_frsize;
    return 0;
}

static bool s_is_lost (vfs_t *vfs, const char *path, vfs_file_t *file)
{
    // A restart would use what the configured name leads to. If that is nothing, only a link or the
    // working directory may be gone.
    vfs_posix_t *self = s_self (vfs);
    const char *root = (const char *) self->absolute.data;
    if (self->resolved && access (root, F_OK) != 0) {
        if (access (self->resolved, F_OK) == 0 && !atomic_exchange (&self->has_warned, true)) {
            dt_log_warn (self->env, "disk",
                         "the path %s is gone, but its files are still in use at %s; make sure "
                         "that the next start finds them, or it will begin without them",
                         root, self->resolved);
        }
        root = self->resolved;
    }
    dt_buffer_t whole = {0};
    dt_buffer_printf (&whole, "%s/%s%c", root, path, 0);
    struct stat named, opened;
    const bool is_lost = stat ((const char *) whole.data, &named) != 0
                             ? errno == ENOENT || errno == ENOTDIR
                             : fstat (s_file (file)->fd, &opened) == 0 &&
                                   (named.st_dev != opened.st_dev || named.st_ino != opened.st_ino);
    dt_buffer_deinit (&whole);
    return is_lost;
}

static const vfs_ops_t s_ops = {
    .open = s_open,
    .rename = s_rename,
    .unlink = s_unlink,
    .mkdir = s_mkdir,
    .rmdir = s_rmdir,
    .sync_directory = s_sync_directory,
    .list = s_list,
    .lock = s_lock,
    .free_bytes = s_free_bytes,
    .is_lost = s_is_lost,
    .close = s_close,
    .read = s_read,
    .write = s_write,
    .sync = s_sync,
    .write_sync = s_write_sync,
    .size = s_size,
    .truncate = s_truncate,
    .allocate = s_allocate,
    .clear = s_clear,
    .prefetch = s_prefetch,
};

// A name that a power cut takes back takes everything below it along [DISK-5].
static bool s_sync_name (const char *root)
{
    int fd = open (root, O_PATH | O_DIRECTORY | O_CLOEXEC);
    int parent = fd < 0 ? -1 : openat (fd, "..", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    bool synced = parent >= 0 && fsync (parent) == 0;
    if (parent >= 0) {
        close (parent);
    }
    if (fd >= 0) {
        close (fd);
    }
    return synced;
}

int vfs_posix_make_root (const char *root, const dt_env_t *env)
{
    bool made = mkdir (root, 0700) == 0;
    // One that is there may be of a process that was killed before it came to the sync. If it was
    // given to this process, the directory above may be none of its business.
    if ((made || errno == EEXIST) && (s_sync_name (root) || !made)) {
        return 0;
    }
    int error = errno;
    dt_log_error (env, "disk", "cannot create %s: %s (errno %d)", root, strerror (error), error);
    return s_rc (error);
}

int vfs_posix_new (const char *root, const dt_env_t *env, vfs_posix_t **self_p)
{
    int fd = open (root, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0) {
        int error = errno;
        char reason[REASON_BYTES];
        dt_log_error (env, "disk", "cannot open %s: %s (errno %d)", root,
                      s_reason (error, AT_FDCWD, root, reason), error);
        return s_rc (error);
    }
    vfs_posix_t *self = dt_zalloc (1, sizeof *self);
    self->vfs.ops = &s_ops;
    self->env = env;
    self->root = dt_strdup (root);
    char *working = root[0] == '/' ? NULL : getcwd (NULL, 0);
    dt_buffer_printf (&self->absolute, "%s%s%s%c", working ? working : "", working ? "/" : "", root,
                      0);
    free (working);
    self->resolved = realpath (root, NULL);
    self->fd = fd;
    self->locks[0] = -1;
    self->locks[1] = -1;
    *self_p = self;
    return 0;
}

void vfs_posix_destroy (vfs_posix_t **self_p)
{
    vfs_posix_t *self = *self_p;
    *self_p = NULL;
    if (!self) {
        return;
    }
    s_unlock (self);
    close (self->fd);
    free (self->root);
    free (self->resolved);
    dt_buffer_deinit (&self->absolute);
    free (self);
}

vfs_t *vfs_posix_vfs (vfs_posix_t *self)
{
    return &self->vfs;
}

int vfs_posix_open_place (const vfs_t *vfs, const char *path, size_t bytes)
{
    const vfs_posix_t *self = (const vfs_posix_t *) vfs;
    char place[PLACE_BYTES_MAX];
    struct open_how how = {.flags = O_PATH | O_DIRECTORY | O_CLOEXEC, .resolve = RESOLVE_CACHED};
    if (bytes >= sizeof place) {
        return -1;
    }
    memcpy (place, path, bytes);
    place[bytes] = 0;
    return (int) syscall (SYS_openat2, self->fd, bytes ? place : ".", &how, sizeof how);
}

int vfs_posix_file_descriptor (const vfs_file_t *file)
{
    return ((const posix_file_t *) file)->fd;
}

int vfs_posix_file_error (const vfs_file_t *file, int error, const char *call)
{
    const posix_file_t *posix = (const posix_file_t *) file;
    return s_error (posix->owner, error, call, posix->path);
}

int vfs_posix_file_open_direct (const vfs_file_t *file, int flags)
{
    char path[64];
    snprintf (path, sizeof path, "/proc/self/fd/%d", vfs_posix_file_descriptor (file));
    return open (path, (flags & VFS_WRITE ? O_WRONLY | O_DSYNC : O_RDONLY) | O_DIRECT | O_CLOEXEC);
}

uint32_t vfs_posix_file_direct_bytes (const vfs_file_t *file)
{
    int fd = vfs_posix_file_descriptor (file);
    struct statfs fs;
    if (fstatfs (fd, &fs) != 0 || (fs.f_type != EXT4_SUPER_MAGIC && fs.f_type != XFS_SUPER_MAGIC)) {
        return 0;
    }
#ifdef STATX_DIOALIGN // Linux 6.1; 0: not for this file, as with data=journal
    struct statx st;
    if (statx (fd, "", AT_EMPTY_PATH, STATX_DIOALIGN, &st) != 0 || !(st.stx_mask & STATX_DIOALIGN)) {
        return 0;
    }
    const uint32_t bytes = st.stx_dio_offset_align;
    const bool suits = bytes >= VFS_POSIX_SECTOR_BYTES && bytes <= 4096;
    return suits && st.stx_dio_mem_align <= bytes ? bytes : 0;
#else
    return 0;
#endif
}

const char *vfs_posix_root (const vfs_posix_t *self)
{
    return (const char *) self->absolute.data;
}

bool vfs_posix_is_lock (const vfs_posix_t *self, int fd)
{
    return fd == self->locks[0] || fd == self->locks[1];
}
