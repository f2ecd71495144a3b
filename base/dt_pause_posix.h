// dt_pause - lets code that blocks run on a fiber of an event loop too, where it suspends only that fiber.

#ifndef DT_PAUSE_POSIX_H
#define DT_PAUSE_POSIX_H

#include <stddef.h>
#include <stdint.h>

typedef struct dt_pausable dt_pausable_t;

// Both functions are called on the loop's thread.
struct dt_pausable {
    // Suspend the running fiber for so long, or with a negative time until `resume`.
    void (*pause) (dt_pausable_t *self, int64_t duration_ms);
    // Let it continue later, with a result of this size.
    void (*resume) (dt_pausable_t *self, size_t result_bytes);
};

// The fiber that runs, or NULL. Its loop sets this.
extern thread_local dt_pausable_t *dt_pausable;

// Suspend that fiber, or else the thread. A signal ends the pause of a thread early.
void dt_pause_ms (uint32_t duration_ms);

#endif // DT_PAUSE_POSIX_H
