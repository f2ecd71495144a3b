// tcp_timers - a wheel of timers: starting and stopping one costs the same however many there are.
//
// Time is cut into ticks; slot n % SLOTS has what is due in tick n. Nearly every call of a client
// brings a time limit, and nearly none of them is reached. Pure: time is handed in.

#ifndef TCP_TIMERS_H
#define TCP_TIMERS_H

#include "transport/tcp/tcp_loop.h"

enum {
    TCP_TIMERS_TICK_MS = 8,
    TCP_TIMERS_SLOTS = 1024, // more than 8 s ahead a timer is passed over once a round
};

typedef struct {
    tcp_timer_t *slots[TCP_TIMERS_SLOTS];
    uint64_t used[TCP_TIMERS_SLOTS / 64]; // a bit for each slot that may have timers
    int64_t tick;                         // all before it have had their turn
} tcp_timers_t;

void tcp_timers_init (tcp_timers_t *self, int64_t now_ms);

void tcp_timers_add (tcp_timers_t *self, tcp_timer_t *timer, int64_t due_ms);

// Call what is due. A function may start and stop any timer.
void tcp_timers_run (tcp_timers_t *self, int64_t now_ms);

// Milliseconds until there may be something to run, at most `most_ms`.
int tcp_timers_wait_ms (const tcp_timers_t *self, int64_t now_ms, int most_ms);

#endif // TCP_TIMERS_H
