#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <unistd.h>

#include "actors/fiber/fiber_disk.h"
#include "actors/fiber/fiber_internal.h"
#include "base/dt_assert.h"
#include "base/dt_memory.h"

// More disks than this share threads.
enum { DISKS_MAX = 64 };

typedef struct {
    fiber_disk_op_t *first;
    fiber_disk_op_t *last;
    unsigned count;
} s_list_t;

// A disk is a file system. Its calls have threads of their own: when it stands still, they wait,
// and nobody else's. Several of them, since syncs that are asked for at the same time share one
// flush of the device, and one commit of a journal.
typedef struct {
    fiber_disk_helpers_t *owner;
    uint64_t device;
    pthread_cond_t work; // queued or ending changed
    s_list_t fresh;      // not flushed yet
    s_list_t queued;     // lock
    unsigned idle;       // lock: threads that will take one of them
    bool transfers;      // It has been given more than calls.
    unsigned thread_count;
    pthread_t threads[FIBER_DISK_HELPERS_MAX + FIBER_DISK_HELPERS_EXTRA];
} s_disk_t;

struct fiber_disk_helpers {
    int wake_fd;
    pthread_mutex_t lock;
    s_disk_t *disks[DISKS_MAX]; // owned
    unsigned disk_count;
    bool any_fresh;       // of any disk
    s_list_t done;        // lock
    bool ending;          // lock
    atomic_bool any_done; // done is not empty
};

static atomic_bool s_allows_extra;
static atomic_uint s_extra_count;

void fiber_disk_helpers_allow_extra (void)
{
    s_allows_extra = true;
}

static void s_append (s_list_t *self, fiber_disk_op_t *op)
{
    op->next = NULL;
    *(self->last ? &self->last->next : &self->first) = op;
    self->last = op;
    self->count++;
}

static fiber_disk_op_t *s_take (s_list_t *self)
{
    fiber_disk_op_t *op = self->first;
    self->first = op->next;
    self->count--;
    if (!self->first) {
        self->last = NULL;
    }
    return op;
}

// Move all of another list to the end.
static void s_join (s_list_t *self, s_list_t *other)
{
    *(self->last ? &self->last->next : &self->first) = other->first;
    self->last = other->last;
    self->count += other->count;
    *other = (s_list_t){0};
}

static ssize_t s_transfer (const fiber_disk_op_t *op)
{
    size_t bytes = op->bytes < FIBER_DISK_BYTES_MAX ? op->bytes : FIBER_DISK_BYTES_MAX;
    ssize_t done;
    do {
        done = op->kind == FIBER_DISK_READ ? pread (op->fd, op->buffer, bytes, (off_t) op->offset)
                                           : pwrite (op->fd, op->buffer, bytes, (off_t) op->offset);
    } while (done < 0 && errno == EINTR);
    return done < 0 ? -errno : done;
}

static int s_sync (const fiber_disk_op_t *op)
{
    int rc;
    do {
        rc = fdatasync (op->fd);
    } while (rc < 0 && errno == EINTR);
    return rc < 0 ? -errno : 0;
}

static void s_execute (fiber_disk_op_t *op)
{
    switch (op->kind) {
    case FIBER_DISK_READ:
    case FIBER_DISK_WRITE:
        op->result = s_transfer (op);
        return;
    case FIBER_DISK_SYNC:
        op->sync_result = s_sync (op);
        return;
    case FIBER_DISK_WRITE_SYNC:
        op->result = s_transfer (op);
        op->sync_result =
            op->result >= 0 && (size_t) op->result == op->bytes ? s_sync (op) : -ECANCELED;
        return;
    case FIBER_DISK_CALL:
        op->fn (op->argument);
        return;
    }
    dt_unreachable ();
}

static void s_complete (fiber_disk_helpers_t *self, fiber_disk_op_t *op)
{
    bool first = self->done.first == NULL;
    s_append (&self->done, op);
    atomic_store_explicit (&self->any_done, true, memory_order_relaxed);
    if (first) {
        uint64_t one = 1;
        ssize_t written = write (self->wake_fd, &one, sizeof one);
        dt_assert (written == sizeof one);
    }
}

static void *s_main (void *argument)
{
    s_disk_t *disk = argument;
    fiber_disk_helpers_t *self = disk->owner;
    pthread_mutex_lock (&self->lock);
    for (;;) {
        if (disk->queued.first) {
            fiber_disk_op_t *op = s_take (&disk->queued);
            pthread_mutex_unlock (&self->lock);
            s_execute (op);
            pthread_mutex_lock (&self->lock);
            s_complete (self, op);
        } else if (self->ending) {
            break;
        } else {
            disk->idle++;
            pthread_cond_wait (&disk->work, &self->lock);
            disk->idle--;
        }
    }
    pthread_mutex_unlock (&self->lock);
    return NULL;
}

static bool s_take_extra (void)
{
    unsigned count = s_extra_count;
    return s_allows_extra && count < FIBER_DISK_HELPERS_EXTRA &&
           atomic_compare_exchange_strong (&s_extra_count, &count, count + 1);
}

static bool s_add_thread (s_disk_t *disk)
{
    const bool is_extra = disk->thread_count >= FIBER_DISK_HELPERS_MAX;
    if (is_extra && !(disk->transfers && s_take_extra ())) {
        return false;
    }
    // Signals are for the thread that waits for them.
    sigset_t all, before;
    sigfillset (&all);
    pthread_sigmask (SIG_SETMASK, &all, &before);
    int rc = pthread_create (&disk->threads[disk->thread_count], NULL, s_main, disk);
    pthread_sigmask (SIG_SETMASK, &before, NULL);
    if (rc != 0 && disk->thread_count == 0) {
        dt_assert_fail ("cannot start a disk thread; raise the limit (ulimit -u, TasksMax=)",
                        __FILE__, __LINE__, __func__);
    }
    if (rc != 0) { // The others do it all.
        s_extra_count -= is_extra;
        return false;
    }
    pthread_setname_np (disk->threads[disk->thread_count], "disk");
    disk->thread_count++;
    return true;
}

static s_disk_t *s_disk_of (fiber_disk_helpers_t *self, uint64_t device)
{
    for (unsigned i = 0; i < self->disk_count; i++) {
        if (self->disks[i]->device == device) {
            return self->disks[i];
        }
    }
    if (self->disk_count == DISKS_MAX) {
        return self->disks[device % DISKS_MAX];
    }
    s_disk_t *disk = dt_zalloc (1, sizeof *disk);
    disk->owner = self;
    disk->device = device;
    pthread_cond_init (&disk->work, NULL);
    self->disks[self->disk_count++] = disk;
    return disk;
}

fiber_disk_helpers_t *fiber_disk_helpers_new (int wake_fd)
{
    fiber_disk_helpers_t *self = dt_zalloc (1, sizeof *self);
    self->wake_fd = wake_fd;
    pthread_mutex_init (&self->lock, NULL);
    atomic_init (&self->any_done, false);
    return self;
}

void fiber_disk_helpers_destroy (fiber_disk_helpers_t **self_p)
{
    fiber_disk_helpers_t *self = *self_p;
    *self_p = NULL;
    if (!self) {
        return;
    }
    pthread_mutex_lock (&self->lock);
    self->ending = true;
    for (unsigned i = 0; i < self->disk_count; i++) {
        pthread_cond_broadcast (&self->disks[i]->work);
    }
    pthread_mutex_unlock (&self->lock);
    for (unsigned i = 0; i < self->disk_count; i++) {
        s_disk_t *disk = self->disks[i];
        for (unsigned j = 0; j < disk->thread_count; j++) {
            pthread_join (disk->threads[j], NULL);
            s_extra_count -= j >= FIBER_DISK_HELPERS_MAX;
        }
        pthread_cond_destroy (&disk->work);
        free (disk);
    }
    dt_assert (self->done.first == NULL);
    pthread_mutex_destroy (&self->lock);
    free (self);
}

void fiber_disk_helpers_queue (fiber_disk_helpers_t *self, fiber_disk_op_t *op, uint64_t device)
{
    s_disk_t *disk = s_disk_of (self, device);
    op->pending = 1;
    disk->transfers |= op->kind != FIBER_DISK_CALL;
    s_append (&disk->fresh, op);
    self->any_fresh = true;
}

static void s_flush (s_disk_t *disk)
{
    pthread_mutex_lock (&disk->owner->lock);
    s_join (&disk->queued, &disk->fresh);
    unsigned idle = disk->idle;
    unsigned waiting = disk->queued.count;
    pthread_mutex_unlock (&disk->owner->lock);
    for (unsigned i = 0; i < idle && i < waiting; i++) {
        pthread_cond_signal (&disk->work);
    }
    while (idle < waiting && s_add_thread (disk)) {
        idle++;
    }
}

void fiber_disk_helpers_flush (fiber_disk_helpers_t *self)
{
    for (unsigned i = 0; self->any_fresh && i < self->disk_count; i++) {
        if (self->disks[i]->fresh.first) {
            s_flush (self->disks[i]);
        }
    }
    self->any_fresh = false;
}

bool fiber_disk_helpers_reap (fiber_disk_helpers_t *self)
{
    if (!atomic_load_explicit (&self->any_done, memory_order_relaxed)) {
        return false;
    }
    pthread_mutex_lock (&self->lock);
    s_list_t done = self->done;
    self->done = (s_list_t){0};
    atomic_store_explicit (&self->any_done, false, memory_order_relaxed);
    pthread_mutex_unlock (&self->lock);
    while (done.first) {
        fiber_disk_op_t *op = s_take (&done);
        op->pending = 0;
        fiber_unpark (op->fiber);
    }
    return true;
}

bool fiber_disk_helpers_pending (const fiber_disk_helpers_t *self)
{
    return self->any_fresh || atomic_load_explicit (&self->any_done, memory_order_relaxed);
}
