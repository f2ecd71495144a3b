// tcp_loop - a single-threaded event loop: sockets and timers.
//
// Everything the gateway does happens in turns of this loop, its talk with the nodes too. A turn takes what
// is there: readable sockets, timers that are due, what these have deferred; then it writes, once for each
// connection. So many answers that arrive together cost one wake-up and one write.

#ifndef TCP_LOOP_H
#define TCP_LOOP_H

#include <stdbool.h>
#include <stdint.h>

typedef struct tcp_loop tcp_loop_t;

typedef void (*tcp_loop_function_t) (void *argument);

// Run function (argument) at the end of this turn, after all of its requests and before anything is
// written to clients: what a turn has gathered leaves together. In the order in which they were deferred.
void tcp_loop_defer (tcp_loop_t *self, tcp_loop_function_t function, void *argument);

// Milliseconds of a clock that never jumps: the time at which this turn began.
int64_t tcp_loop_now_ms (const tcp_loop_t *self);

// --- timers --------------------------------------------------------------------------------------

// A timer stands within what it belongs to. All zero: it does not run.
typedef struct tcp_timer {
    struct tcp_timer *next, **at; // in its slot; at is NULL while it does not run
    int64_t due_ms;
    tcp_loop_function_t function;
    void *argument;
} tcp_timer_t;

// Have function (argument) called once, in delay_ms or a few ms later. A timer that runs begins
// anew.
void tcp_timer_start (tcp_loop_t *loop, tcp_timer_t *self, int64_t delay_ms,
                      tcp_loop_function_t function, void *argument);

// Nothing happens if it does not run.
void tcp_timer_stop (tcp_timer_t *self);

bool tcp_timer_runs (const tcp_timer_t *self);

#endif // TCP_LOOP_H
