// The handles of dt_fiber.h, and the waits for them.
//
// A handle is not an address. Its low bits are an index into a table of the process, and the others count
// how often that slot was freed. So a thread that completes a future late touches no freed memory.

#include <pthread.h>
#include <stdlib.h>
#include <sys/queue.h>

#include "base/dt_buffer.h"
#include "base/dt_memory.h"
#include "raft/engine/node_fibers.h"

enum { SLOTS_MAX = 1 << 20, WAITERS_ON_STACK = 4 };

typedef enum { UNUSED = 0, FUTURE = 1, CONDITION = 2, FIBER = 4 } s_kind_t;

// The place of a wait in the queue of one slot.
typedef struct s_waiter {
    TAILQ_ENTRY (s_waiter) link; // Until the wait is woken through any of its slots.
    struct s_slot *slot;         // Whose queue it is in.
    struct s_wait *wait;         // What it belongs to.
} s_waiter_t;

// On the stack of its fiber.
typedef struct s_wait {
    node_fiber_t *fiber; // Who waits.
    s_waiter_t *waiters; // One for each handle, and then one for the fiber's own.
    size_t queued;       // So many of them are in queues.
    bool is_woken;       // node_fiber_wake was called.
    int rc;              // The result.
    size_t which;        // As in dt_fiber_wait_any.
} s_wait_t;

typedef struct s_slot {
    uintptr_t handle;                // The only one that is valid.
    s_kind_t kind;                   // What it holds.
    TAILQ_HEAD (, s_waiter) waiters; // The oldest first.
    bool is_complete;                // It is a future with a result and data.
    bool is_interrupted;             // It is a fiber whose next wait ends at once.
    int result;                      // As given.
    dt_buffer_t data;                // Owned.
    struct s_slot *next_unused;      // After s_unused.
} s_slot_t;

static pthread_mutex_t s_lock = PTHREAD_MUTEX_INITIALIZER; // Guards all slots and waiters.
static dt_buffer_t s_table; // Pointers to the slots, which are reused and never freed.
static s_slot_t *s_unused;

static size_t s_count (void)
{
    return s_table.bytes / sizeof (s_slot_t *);
}

static s_slot_t *s_find (const void *handle, unsigned kinds)
{
    const size_t at = (uintptr_t) handle % SLOTS_MAX - 1;
    s_slot_t *slot = at < s_count () ? ((s_slot_t **) (void *) s_table.data)[at] : NULL;
    return slot && slot->handle == (uintptr_t) handle && (slot->kind & kinds) ? slot : NULL;
}

static void *s_new (s_kind_t kind)
{
    uintptr_t handle = 0;
    pthread_mutex_lock (&s_lock);
    if (!s_unused && s_count () < SLOTS_MAX - 1) {
        s_unused = dt_zalloc (1, sizeof *s_unused);
        dt_buffer_append (&s_table, &s_unused, sizeof (s_slot_t *));
        s_unused->handle = s_count ();
    }
    if (s_unused) {
        TAILQ_INIT (&s_unused->waiters);
        s_unused->kind = kind;
        handle = s_unused->handle;
        s_unused = s_unused->next_unused;
    }
    pthread_mutex_unlock (&s_lock);
    return (void *) handle; // NOLINT(performance-no-int-to-ptr): it is never dereferenced.
}

static void s_enqueue (s_wait_t *wait, s_slot_t *slot)
{
    s_waiter_t *waiter = &wait->waiters[wait->queued++];
    *waiter = (s_waiter_t){.slot = slot, .wait = wait};
    TAILQ_INSERT_TAIL (&slot->waiters, waiter, link);
}

static void s_dequeue (s_wait_t *wait)
{
    while (wait->queued > 0) {
        s_waiter_t *waiter = &wait->waiters[--wait->queued];
        TAILQ_REMOVE (&waiter->slot->waiters, waiter, link);
    }
}

static void s_wake (s_slot_t *slot, size_t count, int rc)
{
    for (; count > 0 && !TAILQ_EMPTY (&slot->waiters); count--) {
        s_waiter_t *waiter = TAILQ_FIRST (&slot->waiters);
        s_wait_t *wait = waiter->wait;
        s_dequeue (wait);
        wait->is_woken = true;
        wait->rc = rc;
        wait->which = (size_t) (waiter - wait->waiters);
        node_fiber_wake (wait->fiber);
    }
}

static void s_free (const void *handle, s_kind_t kind)
{
    pthread_mutex_lock (&s_lock);
    s_slot_t *slot = s_find (handle, kind);
    if (slot) {
        s_wake (slot, SIZE_MAX, DT_FIBER_CANCELLED);
        dt_buffer_deinit (&slot->data);
        *slot = (s_slot_t){.handle = slot->handle + SLOTS_MAX, .next_unused = s_unused};
        s_unused = slot;
    }
    pthread_mutex_unlock (&s_lock);
}

// Join all queues. False: the wait has its result already.
static bool s_begin (s_wait_t *wait, void *const *handles, size_t count, unsigned kinds)
{
    size_t complete = count;
    for (size_t i = 0; i < count; i++) {
        s_slot_t *slot = s_find (handles[i], kinds);
        if (!slot) {
            wait->rc = DT_FIBER_USAGE;
            return false;
        }
        complete = slot->is_complete && i < complete ? i : complete;
        s_enqueue (wait, slot);
    }
    s_slot_t *own = s_find (node_fiber_handle (wait->fiber), FIBER);
    if (own && own->is_interrupted) {
        own->is_interrupted = false;
        wait->rc = DT_FIBER_INTERRUPTED;
        return false;
    }
    if (own) {
        s_enqueue (wait, own);
    }
    wait->which = complete;
    return complete == count;
}

// A wake-up wins over a timeout or cancellation at the same moment, so that no signal is lost.
static int s_wait (void *const *handles, size_t count, unsigned kinds, uint32_t timeout_ms,
                   size_t *which)
{
    s_wait_t wait = {.fiber = node_fiber_self (), .which = count};
    if (!wait.fiber) {
        return DT_FIBER_USAGE;
    }
    s_waiter_t few[WAITERS_ON_STACK];
    s_waiter_t *many = count < WAITERS_ON_STACK ? NULL : dt_zalloc (count + 1, sizeof *many);
    wait.waiters = many ? many : few;
    pthread_mutex_lock (&s_lock);
    if (s_begin (&wait, handles, count, kinds)) {
        pthread_mutex_unlock (&s_lock);
        const int rc = node_fiber_wait (wait.fiber, timeout_ms);
        pthread_mutex_lock (&s_lock);
        wait.rc = wait.is_woken ? wait.rc : rc;
    }
    s_dequeue (&wait);
    pthread_mutex_unlock (&s_lock);
    free (many);
    if (wait.is_woken) {
        node_fiber_take_wake (wait.fiber);
    }
    if (which) {
        *which = wait.which;
    }
    return wait.rc;
}

int dt_fiber_wait_any (void *const *handles, size_t count, uint32_t timeout_ms, size_t *which)
{
    if (which) {
        *which = count;
    }
    if (!handles || count == 0 || count >= SLOTS_MAX) {
        return DT_FIBER_USAGE;
    }
    return s_wait (handles, count, FUTURE | CONDITION, timeout_ms, which);
}

// A fiber that cannot be interrupted needs no lock.
int dt_fiber_sleep (uint32_t duration_ms)
{
    node_fiber_t *self = node_fiber_self ();
    const int rc = self && !node_fiber_handle (self) ? node_fiber_wait (self, duration_ms)
                                                     : s_wait (NULL, 0, UNUSED, duration_ms, NULL);
    return rc == DT_FIBER_TIMEOUT ? 0 : rc;
}

dt_fiber_t *node_fiber_handle_new (void)
{
    return s_new (FIBER);
}

void node_fiber_handle_free (dt_fiber_t **handle_p)
{
    if (*handle_p) {
        s_free (*handle_p, FIBER);
        *handle_p = NULL;
    }
}

int dt_fiber_interrupt (dt_fiber_t *fiber)
{
    pthread_mutex_lock (&s_lock);
    s_slot_t *slot = s_find (fiber, FIBER);
    if (slot) {
        slot->is_interrupted = TAILQ_EMPTY (&slot->waiters);
        s_wake (slot, 1, DT_FIBER_INTERRUPTED);
    }
    pthread_mutex_unlock (&s_lock);
    return slot ? 0 : DT_FIBER_USAGE;
}

dt_future_t *dt_future_new (void)
{
    return s_new (FUTURE);
}

void dt_future_free (dt_future_t **future_p)
{
    if (future_p) {
        s_free (*future_p, FUTURE);
        *future_p = NULL;
    }
}

int dt_future_complete (dt_future_t *future, int result, const void *data, size_t bytes)
{
    if ((!data && bytes > 0) || bytes > DT_FUTURE_BYTES_MAX) {
        return DT_FIBER_USAGE;
    }
    pthread_mutex_lock (&s_lock);
    s_slot_t *slot = s_find (future, FUTURE);
    const bool is_open = slot && !slot->is_complete;
    if (is_open) {
        slot->is_complete = true;
        slot->result = result;
        dt_buffer_append (&slot->data, data, bytes);
        s_wake (slot, SIZE_MAX, 0);
    }
    pthread_mutex_unlock (&s_lock);
    return is_open ? 0 : DT_FIBER_USAGE;
}

int dt_future_wait (dt_future_t *future, uint32_t timeout_ms, dt_future_value_t *value)
{
    const int rc = s_wait (&(void *){future}, 1, FUTURE, timeout_ms, NULL);
    if (rc != 0 || !value) {
        return rc;
    }
    pthread_mutex_lock (&s_lock);
    const s_slot_t *slot = s_find (future, FUTURE);
    if (slot) {
        *value = (dt_future_value_t){slot->result, slot->data.data, slot->data.bytes};
    }
    pthread_mutex_unlock (&s_lock);
    return slot ? 0 : DT_FIBER_CANCELLED;
}

dt_fiber_condition_t *dt_fiber_condition_new (void)
{
    return s_new (CONDITION);
}

void dt_fiber_condition_free (dt_fiber_condition_t **condition_p)
{
    if (condition_p) {
        s_free (*condition_p, CONDITION);
        *condition_p = NULL;
    }
}

static int s_signal (const dt_fiber_condition_t *condition, size_t count)
{
    pthread_mutex_lock (&s_lock);
    s_slot_t *slot = s_find (condition, CONDITION);
    if (slot) {
        s_wake (slot, count, 0);
    }
    pthread_mutex_unlock (&s_lock);
    return slot ? 0 : DT_FIBER_USAGE;
}

int dt_fiber_condition_signal (dt_fiber_condition_t *condition)
{
    return s_signal (condition, 1);
}

int dt_fiber_condition_broadcast (dt_fiber_condition_t *condition)
{
    return s_signal (condition, SIZE_MAX);
}

int dt_fiber_condition_wait (dt_fiber_condition_t *condition, uint32_t timeout_ms)
{
    return s_wait (&(void *){condition}, 1, CONDITION, timeout_ms, NULL);
}
