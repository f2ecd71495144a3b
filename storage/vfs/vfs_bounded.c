#include "storage/vfs/vfs_bounded.h"

#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_hash.h"
#include "base/dt_memory.h"

enum { TABLE_BITS_FIRST = 6 };

// A quicker call has not waited in any queue, so it says nothing about a write that still waits.
#define SLOW_CALL_NS INT64_C (100000000)

typedef struct s_file s_file_t;

struct s_file {
    vfs_file_t file;
    vfs_bounded_t *owner;
    vfs_file_t *inner;         // NULL: closed until it is used
    char *path;                // owned: where it is now
    uint64_t hash;             // of the path
    s_file_t *same;            // the next one in its place of the table
    int flags;                 // to open it again by
    uint32_t uses;             // calls in progress
    bool stays;                // open until its owner closes it: see the header
    bool unsynced;             // holds writes without a sync
    bool moving;               // a rename of it is in progress
    bool closed;               // by its owner, while others use it: the last of them frees it
    s_file_t *previous, *next; // among the idle ones, if it is one
};

struct vfs_bounded {
    vfs_t vfs;
    vfs_t *inner; // borrowed
    uint32_t open_max;
    uint32_t open_count;         // in the inner vfs
    s_file_t *idle, *idle_last;  // open, and nobody uses them; longest ago first
    vfs_make_room_fn *make_room; // see vfs_bounded_on_full; NULL: nobody does
    void *room_argument;
    _Atomic int64_t *progress_ns;  // See vfs_bounded_share_progress. May be NULL.
    int64_t (*now_ns) (void);      // Its clock.
    s_file_t **table;              // owned: all files, by path
    unsigned table_bits, in_table; // it has 1 << table_bits places
};

static vfs_bounded_t *s_self (vfs_t *vfs)
{
    return (vfs_bounded_t *) vfs;
}

static s_file_t *s_file (vfs_file_t *file)
{
    return (s_file_t *) file;
}

// Whether a call that ended so is to be tried again.
static bool s_again (const vfs_bounded_t *self, const char *path, int rc, bool waits)
{
    return rc == DT_ERR_NO_SPACE && self->make_room &&
           self->make_room (self->room_argument, self->inner, path, waits);
}

static int64_t s_now_ns (const vfs_bounded_t *self)
{
    return self->progress_ns ? self->now_ns () : 0;
}

static void s_note_progress (vfs_bounded_t *self, int64_t began_ns, int rc)
{
    const int64_t now_ns = s_now_ns (self);
    if (rc == 0 && now_ns - began_ns >= SLOW_CALL_NS) {
        atomic_store (self->progress_ns, now_ns);
    }
}

// Whether a file reaches so far already.
static bool s_reaches (const s_file_t *file, uint64_t end)
{
    uint64_t bytes = 0;
    return file->inner->ops->size (file->inner, &bytes) == 0 && end <= bytes;
}

// --- files by path -------------------------------------------------------------------------------

static s_file_t **s_place (const vfs_bounded_t *self, uint64_t hash)
{
    return &self->table[hash >> (64 - self->table_bits)];
}

static void s_link (vfs_bounded_t *self, s_file_t *file)
{
    s_file_t **place = s_place (self, file->hash);
    file->same = *place;
    *place = file;
}

static void s_grow (vfs_bounded_t *self)
{
    s_file_t **before = self->table;
    size_t places = (size_t) 1 << self->table_bits++;
    self->table = dt_zalloc (2 * places, sizeof (s_file_t *));
    for (size_t i = 0; i < places; i++) {
        while (before[i]) {
            s_file_t *file = before[i];
            before[i] = file->same;
            s_link (self, file);
        }
    }
    free (before);
}

static void s_enter (s_file_t *file, const char *path)
{
    vfs_bounded_t *self = file->owner;
    if (++self->in_table > 1u << self->table_bits) {
        s_grow (self);
    }
    file->path = dt_strdup (path);
    file->hash = dt_hash64 (path, strlen (path), 0);
    s_link (self, file);
}

static void s_leave (s_file_t *file)
{
    s_file_t **place = s_place (file->owner, file->hash);
    while (*place != file) {
        place = &(*place)->same;
    }
    *place = file->same;
    file->owner->in_table--;
    free (file->path);
}

// --- opening and closing -------------------------------------------------------------------------

static bool s_is_idle (const s_file_t *file)
{
    return file->inner && file->uses == 0 && !file->unsynced && !file->stays;
}

static void s_put_idle (s_file_t *file)
{
    vfs_bounded_t *self = file->owner;
    file->previous = self->idle_last;
    file->next = NULL;
    *(self->idle_last ? &self->idle_last->next : &self->idle) = file;
    self->idle_last = file;
}

static void s_take_idle (s_file_t *file)
{
    vfs_bounded_t *self = file->owner;
    *(file->previous ? &file->previous->next : &self->idle) = file->next;
    *(file->next ? &file->next->previous : &self->idle_last) = file->previous;
}

// Close what was not used for longest while too many are open.
static void s_bound (vfs_bounded_t *self)
{
    while (self->open_count > self->open_max && self->idle) {
        s_file_t *file = self->idle;
        vfs_file_t *inner = file->inner;
        s_take_idle (file);
        file->inner = NULL;
        self->open_count--;
        // Everything in it was synced, so an error tells of nothing that was lost. Who comes by
        // here uses another file, perhaps of another disk: this one's may stand still.
        if (inner->ops->close_later) {
            inner->ops->close_later (inner);
        } else {
            (void) inner->ops->close (inner);
        }
    }
}

static int s_open_again (s_file_t *file)
{
    vfs_bounded_t *self = file->owner;
    vfs_file_t *opened = NULL;
    char *path = dt_strdup (file->path); // it may be renamed meanwhile
    int rc = self->inner->ops->open (self->inner, path, file->flags, &opened);
    free (path);
    if (!file->inner) {
        file->inner = opened;
        self->open_count += rc == 0;
        return rc;
    }
    if (rc == 0) { // somebody else was quicker
        (void) opened->ops->close (opened);
    }
    return 0;
}

// Close a file that nobody uses.
static int s_free (s_file_t *file)
{
    vfs_bounded_t *self = file->owner;
    int rc = 0;
    s_leave (file);
    if (file->inner) {
        self->open_count--;
        rc = file->inner->ops->close (file->inner);
    }
    free (file);
    return rc;
}

static int s_end (s_file_t *file, int rc)
{
    vfs_bounded_t *self = file->owner; // the file may be closed by its owner while others are here
    file->uses--;
    if (file->closed && file->uses == 0) {
        (void) s_free (file); // whoever closed it so early had only read it
    } else if (s_is_idle (file)) {
        s_put_idle (file);
    }
    s_bound (self);
    return rc;
}

// Begin to use a file. Every success is followed by s_end.
static int s_begin (s_file_t *file)
{
    if (s_is_idle (file)) {
        s_take_idle (file);
    }
    file->uses++;
    int rc = file->inner ? 0 : s_open_again (file);
    return rc ? s_end (file, rc) : 0;
}

static const vfs_ops_t s_ops;

static int s_open (vfs_t *vfs, const char *path, int flags, vfs_file_t **opened)
{
    vfs_bounded_t *self = s_self (vfs);
    vfs_file_t *inner;
    int rc;
    do {
        rc = self->inner->ops->open (self->inner, path, flags, &inner);
    } while (s_again (self, path, rc, false));
    if (rc != 0) {
        return rc;
    }
    s_file_t *file = dt_zalloc (1, sizeof *file);
    file->file.ops = &s_ops;
    file->owner = self;
    file->inner = inner;
    file->flags = flags & (VFS_WRITE | VFS_UNCACHED);
    s_enter (file, path);
    self->open_count++;
    file->uses = 1;
    *opened = &file->file;
    return s_end (file, 0);
}

static int s_close (vfs_file_t *base)
{
    s_file_t *file = s_file (base);
    dt_assert (!file->closed);
    if (file->uses > 0) { // its name is just changing, or about to go
        file->closed = true;
        return 0;
    }
    if (s_is_idle (file)) {
        s_take_idle (file);
    }
    return s_free (file);
}

// --- files ---------------------------------------------------------------------------------------

static int s_read (vfs_file_t *base, void *buffer, size_t bytes, uint64_t offset, size_t *got)
{
    s_file_t *file = s_file (base);
    int rc = s_begin (file);
    if (rc == 0) {
        const int64_t began_ns = s_now_ns (file->owner);
        rc = file->inner->ops->read (file->inner, buffer, bytes, offset, got);
        s_note_progress (file->owner, began_ns, rc);
        rc = s_end (file, rc);
    }
    return rc;
}

static int s_write (vfs_file_t *base, const void *buffer, size_t bytes, uint64_t offset)
{
    s_file_t *file = s_file (base);
    int rc = s_begin (file);
    if (rc == 0) {
        file->unsynced = true;
        do {
            rc = file->inner->ops->write (file->inner, buffer, bytes, offset);
        } while (s_again (file->owner, file->path, rc, false));
        rc = s_end (file, rc);
    }
    return rc;
}

static int s_sync (vfs_file_t *base)
{
    s_file_t *file = s_file (base);
    int rc = s_begin (file);
    if (rc == 0) {
        bool others = file->uses > 1; // who may write meanwhile
        rc = file->inner->ops->sync (file->inner);
        file->unsynced = file->unsynced && (rc != 0 || others || file->uses > 1);
        rc = s_end (file, rc);
    }
    return rc;
}

static int s_write_sync (vfs_file_t *base, const void *buffer, size_t bytes, uint64_t offset)
{
    s_file_t *file = s_file (base);
    int rc = s_begin (file);
    if (rc == 0) {
        const int64_t began_ns = s_now_ns (file->owner);
        do { // all bytes again: what a failed sync left of them is not known
            rc = file->inner->ops->write_sync (file->inner, buffer, bytes, offset);
        } while (rc == DT_ERR_NO_SPACE &&
                 s_again (file->owner, file->path, rc, s_reaches (file, offset + bytes)));
        s_note_progress (file->owner, began_ns, rc);
        file->stays = file->stays || rc != 0;
        rc = s_end (file, rc);
    }
    return rc;
}

static uint32_t s_overlaps (const vfs_file_t *base)
{
    return vfs_overlaps (((const s_file_t *) base)->inner);
}

static int s_size (vfs_file_t *base, uint64_t *bytes)
{
    s_file_t *file = s_file (base);
    int rc = s_begin (file);
    return rc ? rc : s_end (file, file->inner->ops->size (file->inner, bytes));
}

static int s_truncate (vfs_file_t *base, uint64_t bytes)
{
    s_file_t *file = s_file (base);
    int rc = s_begin (file);
    if (rc == 0) {
        file->unsynced = true;
        rc = s_end (file, file->inner->ops->truncate (file->inner, bytes));
    }
    return rc;
}

static int s_allocate (vfs_file_t *base, uint64_t bytes)
{
    s_file_t *file = s_file (base);
    int rc = s_begin (file);
    if (rc == 0) {
        rc = file->inner->ops->allocate (file->inner, bytes);
        (void) s_again (file->owner, file->path, rc, false); // perhaps less will do now: the caller decides
        rc = s_end (file, rc);
    }
    return rc;
}

static int s_clear (vfs_file_t *base, uint64_t offset, uint64_t bytes)
{
    s_file_t *file = s_file (base);
    int rc = s_begin (file);
    if (rc == 0) {
        const vfs_ops_t *ops = file->inner->ops;
        rc = ops->clear ? ops->clear (file->inner, offset, bytes) : DT_ERR_UNSUPPORTED;
        (void) s_again (file->owner, file->path, rc, false); // as after allocate, the caller decides
        rc = s_end (file, rc);
    }
    return rc;
}

// A file that is closed at the moment is not opened for a hint.
static void s_prefetch (vfs_file_t *base, uint64_t offset, uint64_t bytes)
{
    s_file_t *file = s_file (base);
    if (file->inner && file->inner->ops->prefetch && s_begin (file) == 0) {
        file->inner->ops->prefetch (file->inner, offset, bytes);
        (void) s_end (file, 0);
    }
}

// --- names ---------------------------------------------------------------------------------------

// A file with this path; moving: one that is being renamed, else one that is not.
static s_file_t *s_find (const vfs_bounded_t *self, const char *path, bool moving, bool stays)
{
    uint64_t hash = dt_hash64 (path, strlen (path), 0);
    s_file_t *file = *s_place (self, hash);
    while (file && (file->hash != hash || file->moving != moving || file->stays > stays ||
                    strcmp (file->path, path) != 0)) {
        file = file->same;
    }
    return file;
}

// What is about to lose its name cannot be opened again by it.
static int s_keep_open (vfs_bounded_t *self, const char *path)
{
    s_file_t *file;
    int rc = 0;
    while (rc == 0 && (file = s_find (self, path, false, false))) {
        rc = s_begin (file);
        if (rc == 0) {
            file->stays = true;
            rc = s_end (file, 0);
        }
    }
    return rc;
}

static int s_rename (vfs_t *vfs, const char *from, const char *to)
{
    vfs_bounded_t *self = s_self (vfs);
    s_file_t *file;
    int rc = s_keep_open (self, to);
    // Nobody may look for a file by a name that is just changing.
    while (rc == 0 && (file = s_find (self, from, false, true))) {
        rc = s_begin (file);
        if (rc == 0) {
            file->moving = true;
        }
    }
    rc = rc ? rc : self->inner->ops->rename (self->inner, from, to);
    while ((file = s_find (self, from, true, true))) {
        if (rc == 0) {
            s_leave (file);
            s_enter (file, to);
        }
        file->moving = false;
        (void) s_end (file, 0);
    }
    return rc;
}

static int s_unlink (vfs_t *vfs, const char *path)
{
    vfs_bounded_t *self = s_self (vfs);
    int rc = s_keep_open (self, path);
    return rc ? rc : self->inner->ops->unlink (self->inner, path);
}

static int s_mkdir (vfs_t *vfs, const char *path)
{
    return s_self (vfs)->inner->ops->mkdir (s_self (vfs)->inner, path);
}

static int s_rmdir (vfs_t *vfs, const char *path)
{
    return s_self (vfs)->inner->ops->rmdir (s_self (vfs)->inner, path);
}

static int s_sync_directory (vfs_t *vfs, const char *path)
{
    return s_self (vfs)->inner->ops->sync_directory (s_self (vfs)->inner, path);
}

static int s_list (vfs_t *vfs, const char *path, vfs_list_fn *fn, void *argument)
{
    return s_self (vfs)->inner->ops->list (s_self (vfs)->inner, path, fn, argument);
}

static int s_lock (vfs_t *vfs, const char *path, int flags)
{
    return s_self (vfs)->inner->ops->lock (s_self (vfs)->inner, path, flags);
}

static int s_free_bytes (vfs_t *vfs, const char *path, uint64_t *bytes)
{
    return s_self (vfs)->inner->ops->free_bytes (s_self (vfs)->inner, path, bytes);
}

static uint64_t s_device (vfs_t *vfs, const char *path)
{
    return vfs_device (s_self (vfs)->inner, path);
}

static bool s_is_lost (vfs_t *vfs, const char *path, vfs_file_t *file)
{
    const int rc = s_begin (s_file (file));
    if (rc != 0) {
        return rc == DT_ERR_NOT_FOUND;
    }
    const bool is_lost = vfs_is_lost (s_self (vfs)->inner, path, s_file (file)->inner);
    (void) s_end (s_file (file), 0);
    return is_lost;
}

static int64_t s_progress_ns (vfs_t *vfs)
{
    return s_self (vfs)->progress_ns ? atomic_load (s_self (vfs)->progress_ns) : 0;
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
    .device = s_device,
    .progress_ns = s_progress_ns,
    .close = s_close,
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

vfs_bounded_t *vfs_bounded_new (vfs_t *inner, uint32_t open_max)
{
    dt_assert (open_max >= 1);
    vfs_bounded_t *self = dt_zalloc (1, sizeof *self);
    self->vfs.ops = &s_ops;
    self->inner = inner;
    self->open_max = open_max;
    self->table_bits = TABLE_BITS_FIRST;
    self->table = dt_zalloc ((size_t) 1 << TABLE_BITS_FIRST, sizeof (s_file_t *));
    return self;
}

void vfs_bounded_on_full (vfs_bounded_t *self, vfs_make_room_fn *make_room, void *argument)
{
    self->make_room = make_room;
    self->room_argument = argument;
}

void vfs_bounded_share_progress (vfs_bounded_t *self, _Atomic int64_t *progress_ns,
                                 int64_t (*now_ns) (void))
{
    self->progress_ns = progress_ns;
    self->now_ns = now_ns;
}

void vfs_bounded_destroy (vfs_bounded_t **self_p)
{
    vfs_bounded_t *self = *self_p;
    *self_p = NULL;
    if (self) {
        dt_assert (self->in_table == 0);
        free (self->table);
        free (self);
    }
}

vfs_t *vfs_bounded_vfs (vfs_bounded_t *self)
{
    return &self->vfs;
}

uint32_t vfs_bounded_open_count (const vfs_bounded_t *self)
{
    return self->open_count;
}
