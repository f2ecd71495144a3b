// dt_fiber - fibers, groups, futures and conditions, with or without a node.
//
// The fibers of a thread take turns: each runs until it waits in a function of this header, so they
// share data without locks. A call that blocks the thread holds up all of them. A fiber must end by
// returning, not by longjmp, pthread_exit or an exception.
//
// A fiber has as much stack as a new thread, which is usually 8 MiB. It gets at most 16 MiB, and at
// most 1/4096 of `ulimit -v`. Only the pages that it touches take memory.
//
// "In a fiber" means below dt_fiber_group_run, or in a handler of dt_rpc.h. A state machine's
// functions and the callbacks of dt_replica.h are not in a fiber.

#ifndef DT_FIBER_H
#define DT_FIBER_H

#include "dt_server.h"

#ifdef __cplusplus
extern "C" {
#endif

// Functions return 0 or one of these.
enum {
    DT_FIBER_BUSY = -70,         // There are too many fibers, or there is no memory for a stack.
    DT_FIBER_TIMEOUT = -71,      // The time ran out first.
    DT_FIBER_INTERRUPTED = -132, // dt_fiber_interrupt has ended this one wait.
    DT_FIBER_CANCELLED = -133,   // The group was cancelled, or what the fiber waited for was freed.
    DT_FIBER_USAGE = -141,       // An argument is NULL or freed, or the caller is not in a fiber.
};

#define DT_FIBERS_MAX    4096       // On one thread, besides those with a chosen stack size.
#define DT_FIBER_FOREVER UINT32_MAX // As a timeout. With 0, a wait only lets other fibers run.

typedef void (dt_fiber_fn) (void *argument);

// Run `fn` in a new group on the calling thread, and return when all fibers of the group have ended.
// They may therefore use the caller's local variables, but not those of `fn` after it has returned.
// In a fiber, the group is a part of the caller's group, and other fibers run meanwhile.
// DT_FIBER_CANCELLED: all have ended, after a cancellation. DT_FIBER_USAGE: it would block a node.
DT_PUBLIC int dt_fiber_group_run (dt_fiber_fn *fn, void *argument);

// In a fiber: make all present and later waits in the caller's group return DT_FIBER_CANCELLED.
DT_PUBLIC int dt_fiber_group_cancel (void);

// In a fiber: add a fiber to the caller's group. It begins once the caller waits or ends.
DT_PUBLIC int dt_fiber_start (dt_fiber_fn *fn, void *argument);

// A checked handle, like those below. It is freed when its fiber ends.
typedef struct dt_fiber dt_fiber_t;

// As dt_fiber_start, and set *fiber_p, unless that is NULL. `stack_bytes` is 0 for the usual stack, or from
// 16 KiB to 16 MiB. It is rounded up to a power of two, of which the library takes up to 2 KiB. A thread
// may have 250,000 fibers with a chosen size. An overflow ends the process (docs/reference/FIBERS.md).
DT_PUBLIC int dt_fiber_spawn (dt_fiber_t **fiber_p, dt_fiber_fn *fn, void *argument,
                              size_t stack_bytes);

// From any thread: make the fiber's present wait or sleep, or else its next one, return
// DT_FIBER_INTERRUPTED. dt_fiber_group_run keeps waiting. DT_FIBER_USAGE: the fiber has ended.
DT_PUBLIC int dt_fiber_interrupt (dt_fiber_t *fiber);

// In a fiber: sleep for the given time, while other fibers run.
DT_PUBLIC int dt_fiber_sleep (uint32_t duration_ms);

// Futures and conditions belong to no group or thread. Only their waits need a fiber. Their handles
// are checked, so it is safe to free one that a fiber awaits, or that another thread will still
// complete. The `new` functions return NULL if the process already has 1,048,575 handles. The `free`
// functions accept NULL, and null the pointer.
typedef struct dt_future dt_future_t;
typedef struct dt_fiber_condition dt_fiber_condition_t;

#define DT_FUTURE_BYTES_MAX (16 << 20)

typedef struct {
    int result; // Any number.
    const void *data;
    size_t bytes;
} dt_future_value_t;

DT_PUBLIC dt_future_t *dt_future_new (void);
DT_PUBLIC void dt_future_free (dt_future_t **future_p);

// Give the future a result and a copy of the data, and wake all its waiters. DT_FIBER_USAGE, and
// nothing happens, if it is already complete or freed, or if the data is too long.
DT_PUBLIC int dt_future_complete (dt_future_t *future, int result, const void *data, size_t bytes);

// Wait until it is complete. `value` may be NULL. Its data is valid until the future is freed.
DT_PUBLIC int dt_future_wait (dt_future_t *future, uint32_t timeout_ms, dt_future_value_t *value);

DT_PUBLIC dt_fiber_condition_t *dt_fiber_condition_new (void);
DT_PUBLIC void dt_fiber_condition_free (dt_fiber_condition_t **condition_p);

// Wake the fiber that has waited longest, or all. A signal without a waiter is lost, so use a future
// to hear from another thread.
DT_PUBLIC int dt_fiber_condition_signal (dt_fiber_condition_t *condition);
DT_PUBLIC int dt_fiber_condition_broadcast (dt_fiber_condition_t *condition);

// Wait for a signal. Other fibers may run first, so check again what you have waited for.
DT_PUBLIC int dt_fiber_condition_wait (dt_fiber_condition_t *condition, uint32_t timeout_ms);

// Wait until one of these futures and conditions is complete or signalled. It takes at most one signal.
// `which` may be NULL. It gets the position of the handle that has ended the wait, or else `count`.
// Among futures that are already complete, that is the first.
DT_PUBLIC int dt_fiber_wait_any (void *const *handles, size_t count, uint32_t timeout_ms,
                                 size_t *which);

#ifdef __cplusplus
}
#endif

#endif // DT_FIBER_H
