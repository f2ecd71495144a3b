#include "storage/vfs/vfs_uring.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "actors/fiber/fiber.h"
#include "actors/fiber/fiber_group.h"
#include "base/dt_error.h"
#include "base/dt_hash.h"
#include "base/dt_limits.h"
#include "base/dt_memory.h"
#include "storage/vfs/open_files.h"
#include "storage/vfs/vfs_posix.h"
#include "storage/vfs/vfs_posix_internal.h"

#define PLACE_NS        INT64_C (1000000000)  // a place is looked up again after this time
#define SCARCE_RETRY_NS INT64_C (20000000)    // until a descriptor is looked for again
#define SCARCE_LOG_NS   INT64_C (10000000000) // between two log lines about that

enum { PLACES = 1024 };

// Which disk a directory is on. It may be replaced by a link to another one, so that is soon looked
// up again; until then one of them may have to wait for the other.
typedef struct {
    uint64_t hash; // of its path
    uint64_t device;
    int64_t until_ns;
} s_place_t;

struct vfs_uring {
    vfs_t vfs;
    const dt_env_t *env;           // borrowed
    fiber_backend_real_t *backend; // borrowed
    vfs_posix_t *posix;            // owned; does everything but read, write and sync
    open_files_t *open_files;      // owned
    fiber_group_t *closers;        // of the dispatcher: fibers that close files later
    int64_t scarce_log_ns;         // when a lack of descriptors may be logged again
    s_place_t places[PLACES];      // directories that were asked about last, by hash
};

typedef struct {
    vfs_file_t file;
    vfs_uring_t *owner;
    open_files_disk_t *disk; // where it counts as open
    vfs_file_t *posix;       // owned
    int direct;              // descriptor for aligned write_syncs; -1: not possible
    uint32_t sector_bytes;   // Not 0 if aligned write_syncs never go through the page cache.
    bool reads_direct;       // `direct` is for aligned reads instead.
} uring_file_t;

static vfs_uring_t *s_self (vfs_t *vfs)
{
    return (vfs_uring_t *) vfs;
}

static uring_file_t *s_file (vfs_file_t *file)
{
    return (uring_file_t *) file;
}

static const vfs_ops_t s_ops;

// --- calls on helper threads ---------------------------------------------------------------------

// One call of the posix twin, with whatever arguments it takes.
typedef struct {
    vfs_t *vfs;
    vfs_file_t *file;
    const char *path, *other; // other: the new name of a rename
    int flags;
    uint64_t bytes;
    uint64_t offset;
    vfs_list_fn *fn;
    void *argument;
    vfs_file_t *opened; // result of open
    int direct;         // result of open, and for close: -1 or a descriptor
    uint32_t sector;    // result of open
    uint64_t number;    // result of size, free_bytes
    int rc;
} s_call_t;

static void s_do_open (void *argument)
{
    s_call_t *call = argument;
    call->rc = call->vfs->ops->open (call->vfs, call->path, call->flags, &call->opened);
    call->direct = -1;
    if (call->rc == 0 && (call->flags & (VFS_WRITE | VFS_UNCACHED))) {
        call->direct = vfs_posix_file_open_direct (call->opened, call->flags);
        call->sector = call->direct >= 0 ? vfs_posix_file_direct_bytes (call->opened) : 0;
    }
}

static void s_do_rename (void *argument)
{
    s_call_t *call = argument;
    call->rc = call->vfs->ops->rename (call->vfs, call->path, call->other);
}

static void s_do_unlink (void *argument)
{
    s_call_t *call = argument;
    call->rc = call->vfs->ops->unlink (call->vfs, call->path);
}

static void s_do_mkdir (void *argument)
{
    s_call_t *call = argument;
    call->rc = call->vfs->ops->mkdir (call->vfs, call->path);
}

static void s_do_rmdir (void *argument)
{
    s_call_t *call = argument;
    call->rc = call->vfs->ops->rmdir (call->vfs, call->path);
}

static void s_do_sync_directory (void *argument)
{
    s_call_t *call = argument;
    call->rc = call->vfs->ops->sync_directory (call->vfs, call->path);
}

static void s_do_list (void *argument)
{
    s_call_t *call = argument;
    call->rc = call->vfs->ops->list (call->vfs, call->path, call->fn, call->argument);
}

static void s_do_lock (void *argument)
{
    s_call_t *call = argument;
    call->rc = call->vfs->ops->lock (call->vfs, call->path, call->flags);
}

static void s_do_free_bytes (void *argument)
{
    s_call_t *call = argument;
    call->rc = call->vfs->ops->free_bytes (call->vfs, call->path, &call->number);
}

static void s_do_is_lost (void *argument)
{
    s_call_t *call = argument;
    call->number = vfs_is_lost (call->vfs, call->path, call->file);
}

static void s_do_close (void *argument)
{
    s_call_t *call = argument;
    if (call->direct >= 0) {
        close (call->direct);
    }
    call->rc = call->file->ops->close (call->file);
}

static void s_do_size (void *argument)
{
    s_call_t *call = argument;
    call->rc = call->file->ops->size (call->file, &call->number);
}

static void s_do_truncate (void *argument)
{
    s_call_t *call = argument;
    call->rc = call->file->ops->truncate (call->file, call->bytes);
}

static void s_do_allocate (void *argument)
{
    s_call_t *call = argument;
    call->rc = call->file->ops->allocate (call->file, call->bytes);
}

static void s_do_clear (void *argument)
{
    s_call_t *call = argument;
    call->rc = call->file->ops->clear (call->file, call->offset, call->bytes);
}

static void s_do_prefetch (void *argument)
{
    s_call_t *call = argument;
    call->file->ops->prefetch (call->file, call->offset, call->bytes);
}

static int s_call (vfs_uring_t *self, uint64_t device, void (*fn) (void *argument), s_call_t *call)
{
    call->vfs = vfs_posix_vfs (self->posix);
    fiber_disk_call (self->backend, device, fn, call);
    return call->rc;
}

// The disk of a directory, given by the first so many bytes of a path; 0: not known.
static uint64_t s_device (vfs_uring_t *self, const char *path, size_t bytes)
{
    uint64_t hash = dt_hash64 (path, bytes, 0);
    s_place_t *place = &self->places[hash % PLACES];
    if (place->hash != hash || place->until_ns <= fiber_now_ns ()) {
        int fd = vfs_posix_open_place (vfs_posix_vfs (self->posix), path, bytes);
        uint64_t device = fiber_disk_device (fd);
        if (fd >= 0) {
            close (fd);
        }
        *place = (s_place_t){hash, device, device ? fiber_now_ns () + PLACE_NS : 0};
    }
    return place->device;
}

// The process has no descriptor left, most likely because of its clients. The disk is not to blame:
// wait until one is free. False: the fiber is to end.
static bool s_await_descriptor (vfs_uring_t *self, const char *path)
{
    int64_t now_ns = fiber_now_ns ();
    if (now_ns >= self->scarce_log_ns) {
        self->scarce_log_ns = now_ns + SCARCE_LOG_NS;
        dt_log_error (
            self->env, "disk",
            "no file descriptor is left to open %s, so writes are blocked: the process has too "
            "many connections or open files; raise the limit (ulimit -n, LimitNOFILE=)",
            path);
    }
    return fiber_sleep_until (now_ns + SCARCE_RETRY_NS) == 0;
}

// A call about a directory, given by the first so many bytes of a path.
static int s_call_at (vfs_t *vfs, const char *directory, size_t bytes, void (*fn) (void *argument),
                      s_call_t *call)
{
    vfs_uring_t *self = s_self (vfs);
    int rc;
    do {
        rc = s_call (self, s_device (self, directory, bytes), fn, call);
    } while (rc == DT_ERR_NO_FILES && s_await_descriptor (self, call->path ? call->path : "."));
    return rc == DT_ERR_NO_FILES ? DT_ERR_IO : rc;
}

static size_t s_directory_bytes (const char *path)
{
    const char *slash = strrchr (path, '/');
    return slash ? (size_t) (slash - path) : 0;
}

// A call that looks for a name in the directory where it stands.
static int s_call_in (vfs_t *vfs, void (*fn) (void *argument), s_call_t *call)
{
    return s_call_at (vfs, call->path, s_directory_bytes (call->path), fn, call);
}

static int s_open (vfs_t *vfs, const char *path, int flags, vfs_file_t **file)
{
    s_call_t call = {.path = path, .flags = flags};
    vfs_uring_t *self = s_self (vfs);
    open_files_disk_t *disk =
        open_files_begin (self->open_files, s_device (self, path, s_directory_bytes (path)));
    int rc = s_call_in (vfs, s_do_open, &call);
    if (rc != 0) {
        open_files_end (disk);
    } else {
        uring_file_t *made = dt_zalloc (1, sizeof *made);
        made->file.ops = &s_ops;
        made->owner = self;
        made->disk = disk;
        made->posix = call.opened;
        made->direct = call.direct;
        made->sector_bytes = call.sector;
        made->reads_direct = call.sector > 0 && !(flags & VFS_WRITE);
        *file = &made->file;
    }
    return rc;
}

static int s_rename (vfs_t *vfs, const char *from, const char *to)
{
    return s_call_in (vfs, s_do_rename, &(s_call_t){.path = from, .other = to});
}

static int s_unlink (vfs_t *vfs, const char *path)
{
    return s_call_in (vfs, s_do_unlink, &(s_call_t){.path = path});
}

static int s_mkdir (vfs_t *vfs, const char *path)
{
    return s_call_in (vfs, s_do_mkdir, &(s_call_t){.path = path});
}

static int s_rmdir (vfs_t *vfs, const char *path)
{
    return s_call_in (vfs, s_do_rmdir, &(s_call_t){.path = path});
}

static int s_sync_directory (vfs_t *vfs, const char *path)
{
    return s_call_at (vfs, path, strlen (path), s_do_sync_directory, &(s_call_t){.path = path});
}

static int s_list (vfs_t *vfs, const char *path, vfs_list_fn *fn, void *argument)
{
    // fn runs on the helper thread while this fiber waits: nobody else touches what it fills.
    return s_call_at (vfs, path, strlen (path), s_do_list,
                      &(s_call_t){.path = path, .fn = fn, .argument = argument});
}

static int s_lock (vfs_t *vfs, const char *path, int flags)
{
    return s_call_at (vfs, path, strlen (path), s_do_lock,
                      &(s_call_t){.path = path, .flags = flags});
}

static int s_free_bytes (vfs_t *vfs, const char *path, uint64_t *bytes)
{
    s_call_t call = {.path = path};
    int rc = s_call_at (vfs, path, strlen (path), s_do_free_bytes, &call);
    if (rc == 0) {
        *bytes = call.number;
    }
    return rc;
}

// A call about an open file.
static int s_call_file (const uring_file_t *file, void (*fn) (void *argument), s_call_t *call)
{
    call->file = file->posix;
    uint64_t device = fiber_disk_device (vfs_posix_file_descriptor (file->posix));
    return s_call (file->owner, device, fn, call);
}

static int s_close (vfs_file_t *base)
{
    uring_file_t *file = s_file (base);
    int rc = s_call_file (file, s_do_close, &(s_call_t){.direct = file->direct});
    open_files_end (file->disk);
    free (file);
    return rc;
}

static void s_run_close (void *argument)
{
    (void) s_close (argument);
}

static void s_close_later (vfs_file_t *base)
{
    vfs_uring_t *self = s_file (base)->owner;
    if (!self->closers) {
        fiber_group_t *caller = fiber_group_of (fiber_self ());
        self->closers = fiber_group_new (fiber_group_dispatcher (caller), "closers");
    }
    if (!fiber_start (self->closers, "close", s_run_close, base, NULL)) {
        (void) s_close (base); // the node ends, or has no memory for a stack
    }
}

static int s_size (vfs_file_t *base, uint64_t *bytes)
{
    s_call_t call = {0};
    int rc = s_call_file (s_file (base), s_do_size, &call);
    if (rc == 0) {
        *bytes = call.number;
    }
    return rc;
}

static int s_truncate (vfs_file_t *base, uint64_t bytes)
{
    return s_call_file (s_file (base), s_do_truncate, &(s_call_t){.bytes = bytes});
}

static int s_allocate (vfs_file_t *base, uint64_t bytes)
{
    return s_call_file (s_file (base), s_do_allocate, &(s_call_t){.bytes = bytes});
}

static int s_clear (vfs_file_t *base, uint64_t offset, uint64_t bytes)
{
    return s_call_file (s_file (base), s_do_clear, &(s_call_t){.offset = offset, .bytes = bytes});
}

static void s_prefetch (vfs_file_t *base, uint64_t offset, uint64_t bytes)
{
    (void) s_call_file (s_file (base), s_do_prefetch,
                        &(s_call_t){.offset = offset, .bytes = bytes});
}

// --- calls through the ring ----------------------------------------------------------------------

static int s_result (const uring_file_t *file, int result, const char *call)
{
    return result < 0 ? vfs_posix_file_error (file->posix, -result, call) : 0;
}

static bool s_is_aligned (const uring_file_t *file, const void *buffer, size_t bytes, uint64_t offset)
{
    const uint32_t sector = file->sector_bytes ? file->sector_bytes : VFS_POSIX_SECTOR_BYTES;
    return ((uintptr_t) buffer | bytes | offset) % sector == 0;
}

static int s_read (vfs_file_t *base, void *buffer, size_t bytes, uint64_t offset, size_t *got)
{
    uring_file_t *file = s_file (base);
    size_t done = 0;
    while (done < bytes) {
        const bool is_direct = file->reads_direct && s_is_aligned (file, (uint8_t *) buffer + done,
                                                                   bytes - done, offset + done);
        int fd = is_direct ? file->direct : vfs_posix_file_descriptor (file->posix);
        ssize_t n = fiber_disk_read (file->owner->backend, fd, (uint8_t *) buffer + done,
                                     bytes - done, offset + done);
        if (n < 0) {
            return s_result (file, (int) n, "read");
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
    uring_file_t *file = s_file (base);
    int fd = vfs_posix_file_descriptor (file->posix);
    size_t done = 0;
    while (done < bytes) {
        ssize_t n = fiber_disk_write (file->owner->backend, fd, (const uint8_t *) buffer + done,
                                      bytes - done, offset + done);
        if (n < 0) {
            return s_result (file, (int) n, "write");
        }
        done += (size_t) n;
    }
    return 0;
}

static int s_sync (vfs_file_t *base)
{
    uring_file_t *file = s_file (base);
    int fd = vfs_posix_file_descriptor (file->posix);
    return s_result (file, fiber_disk_fdatasync (file->owner->backend, fd), "fdatasync");
}

// Write whole sectors straight to the device: one operation, no copy to the page cache, no sync of
// its own. False: it cannot be done here, nothing was written.
static bool s_write_direct (uring_file_t *file, const void *buffer, size_t bytes, uint64_t offset,
                            int *rc)
{
    if (file->direct < 0) {
        return false;
    }
    size_t done = 0;
    while (done < bytes) {
        ssize_t n = fiber_disk_write (file->owner->backend, file->direct,
                                      (const uint8_t *) buffer + done, bytes - done, offset + done);
        if (n == -EINVAL && done == 0 && file->sector_bytes == 0) {
            // Sectors are larger here, or the memory does not suit the device.
            close (file->direct);
            file->direct = -1;
            return false;
        }
        if (n < 0) {
            *rc = s_result (file, (int) n, "write (O_DIRECT, O_DSYNC)");
            return true;
        }
        done += (size_t) n;
    }
    *rc = 0;
    return true;
}

// Two writes through the page cache share one descriptor, and with it the place where the kernel
// keeps an error: the sync of one may be told what happened to the other, and that one nothing.
static uint32_t s_overlaps (const vfs_file_t *base)
{
    return ((const uring_file_t *) base)->sector_bytes;
}

static int s_write_sync (vfs_file_t *base, const void *buffer, size_t bytes, uint64_t offset)
{
    uring_file_t *file = s_file (base);
    int rc;
    if (s_is_aligned (file, buffer, bytes, offset) &&
        s_write_direct (file, buffer, bytes, offset, &rc)) {
        return rc;
    }
    int fd = vfs_posix_file_descriptor (file->posix);
    return s_result (file, fiber_disk_write_sync (file->owner->backend, fd, buffer, bytes, offset),
                     "write and fdatasync");
}

static uint64_t s_device_of (vfs_t *vfs, const char *path)
{
    return s_device (s_self (vfs), path, strlen (path));
}

static bool s_is_lost (vfs_t *vfs, const char *path, vfs_file_t *file)
{
    (void) vfs;
    s_call_t call = {.path = path};
    return s_call_file (s_file (file), s_do_is_lost, &call) == 0 && call.number != 0;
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
    .device = s_device_of,
    .close = s_close,
    .close_later = s_close_later,
    .read = s_read,
    .write = s_write,
    .sync = s_sync,
    .write_sync = s_write_sync,
    .overlaps = s_overlaps,
    .size = s_size,
    .truncate = s_truncate,
    .allocate = s_allocate,
    .clear = s_clear,
    .prefetch = s_prefetch,
};

// A disk that stands still gets no more than half of the process's descriptors, or as small a part
// of that as open_max is of the usual; but a few files more than one that works: all who have files
// there may be waiting for a further one.
static uint32_t s_overdue_max (uint32_t open_max)
{
    const rlim_t least = open_max + 32;
    struct rlimit limit;
    if (getrlimit (RLIMIT_NOFILE, &limit) != 0) {
        return (uint32_t) least;
    }
    rlim_t files = limit.rlim_cur / 2 / DT_OPEN_FILE_DESCRIPTORS / DT_OPEN_FILES_MAX * open_max;
    files = files < least ? least : files;
    return files < UINT32_MAX ? (uint32_t) files : UINT32_MAX;
}

int vfs_uring_new (const char *root, const dt_env_t *env, fiber_backend_real_t *backend,
                   uint32_t open_max, vfs_uring_t **self_p)
{
    vfs_posix_t *posix;
    int rc = vfs_posix_new (root, env, &posix);
    if (rc == 0) {
        vfs_uring_t *self = dt_zalloc (1, sizeof *self);
        self->vfs.ops = &s_ops;
        self->env = env;
        self->backend = backend;
        self->posix = posix;
        self->open_files = open_files_new (open_max, s_overdue_max (open_max));
        *self_p = self;
    }
    return rc;
}

void vfs_uring_destroy (vfs_uring_t **self_p)
{
    vfs_uring_t *self = *self_p;
    *self_p = NULL;
    if (self) {
        vfs_posix_destroy (&self->posix);
        open_files_destroy (&self->open_files);
        free (self);
    }
}

vfs_t *vfs_uring_vfs (vfs_uring_t *self)
{
    return &self->vfs;
}
