// fiber_disk - the two ways a disk call leaves the dispatcher's thread: io_uring, or helper
// threads.
//
// An operation stands on the stack of the fiber that waits for it, which is parked until complete.

#ifndef FIBER_DISK_H
#define FIBER_DISK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "actors/fiber/fiber.h"

typedef enum {
    FIBER_DISK_WRITE,
    FIBER_DISK_READ,
    FIBER_DISK_SYNC,
    FIBER_DISK_WRITE_SYNC, // write, then fdatasync unless the write was short or failed
    FIBER_DISK_CALL,       // helper threads only
} fiber_disk_kind_t;

typedef struct fiber_disk_op fiber_disk_op_t;

struct fiber_disk_op {
    fiber_disk_kind_t kind;
    int fd;
    void *buffer; // only read from by writes
    size_t bytes;
    uint64_t offset;
    fiber_fn *fn; // FIBER_DISK_CALL
    void *argument;
    ssize_t result;        // of the read or write, or negative errno
    int sync_result;       // of the sync: 0 or negative errno; -ECANCELED if it was not tried
    unsigned pending;      // completions still to come
    fiber_t *fiber;        // unparked when none is
    fiber_disk_op_t *next; // in a queue of the helper threads
};

// Most bytes of one read or write, the system calls' own limit.
#define FIBER_DISK_BYTES_MAX 0x7ffff000u

typedef struct fiber_disk_uring fiber_disk_uring_t;

// Create a ring. NULL: the kernel refuses; *why is a negative errno.
fiber_disk_uring_t *fiber_disk_uring_new (int *why);
void fiber_disk_uring_destroy (fiber_disk_uring_t **self_p);

// Queue an operation; it goes to the kernel with the next flush.
void fiber_disk_uring_queue (fiber_disk_uring_t *self, fiber_disk_op_t *op);
void fiber_disk_uring_flush (fiber_disk_uring_t *self);

// Take completions in, without a system call, and unpark their fibers. True: there were any.
bool fiber_disk_uring_reap (fiber_disk_uring_t *self);

// Whether flush or reap have something to do.
bool fiber_disk_uring_pending (const fiber_disk_uring_t *self);

// Readable while there are completions.
int fiber_disk_uring_fd (const fiber_disk_uring_t *self);

typedef struct fiber_disk_helpers fiber_disk_helpers_t;

enum { FIBER_DISK_HELPERS_MAX = 8 }; // threads of one disk

// Where the threads also do the writing, each write in flight needs one. After this call, such disks
// can get so many more, counted over the whole process.
enum { FIBER_DISK_HELPERS_EXTRA = 24 };
void fiber_disk_helpers_allow_extra (void);

// Helper threads, made when they are needed. When the first completion piles up, they add to the
// eventfd wake_fd (borrowed).
fiber_disk_helpers_t *fiber_disk_helpers_new (int wake_fd);

// End them, after what is queued. No fiber may be parked on one.
void fiber_disk_helpers_destroy (fiber_disk_helpers_t **self_p);

// Have an operation done after the next flush, in any order with others. device tells disks apart:
// one that hangs delays no operation of another.
void fiber_disk_helpers_queue (fiber_disk_helpers_t *self, fiber_disk_op_t *op, uint64_t device);
void fiber_disk_helpers_flush (fiber_disk_helpers_t *self);

// As for io_uring.
bool fiber_disk_helpers_reap (fiber_disk_helpers_t *self);
bool fiber_disk_helpers_pending (const fiber_disk_helpers_t *self);

#endif // FIBER_DISK_H
