#include "transport/tcp/tcp_timers.h"

#include <string.h>

#include "base/dt_assert.h"

static void s_link (tcp_timer_t **head, tcp_timer_t *timer)
{
    timer->next = *head;
    timer->at = head;
    if (timer->next) {
        timer->next->at = &timer->next;
    }
    *head = timer;
}

void tcp_timers_init (tcp_timers_t *self, int64_t now_ms)
{
    memset (self, 0, sizeof *self);
    self->tick = now_ms / TCP_TIMERS_TICK_MS;
}

void tcp_timers_add (tcp_timers_t *self, tcp_timer_t *timer, int64_t due_ms)
{
    dt_assert (!timer->at);
    timer->due_ms = due_ms;
    // The tick in which its time has passed: a timer is never early.
    int64_t tick = due_ms / TCP_TIMERS_TICK_MS + 1;
    tick = tick < self->tick ? self->tick : tick;
    size_t slot = (size_t) (tick % TCP_TIMERS_SLOTS);
    s_link (&self->slots[slot], timer);
    self->used[slot / 64] |= UINT64_C (1) << (slot % 64);
}

void tcp_timer_stop (tcp_timer_t *self)
{
    if (self->at) {
        *self->at = self->next;
        if (self->next) {
            self->next->at = self->at;
        }
        self->next = NULL;
        self->at = NULL;
    }
}

bool tcp_timer_runs (const tcp_timer_t *self)
{
    return self->at != NULL;
}

// Move what is due to a list of its own: whatever a function stops is taken out of that, too.
static void s_collect (tcp_timers_t *self, size_t slot, int64_t now_ms, tcp_timer_t **due)
{
    tcp_timer_t *next = NULL;
    for (tcp_timer_t *timer = self->slots[slot]; timer; timer = next) {
        next = timer->next;
        if (timer->due_ms <= now_ms) {
            tcp_timer_stop (timer);
            s_link (due, timer);
        }
    }
    if (!self->slots[slot]) {
        self->used[slot / 64] &= ~(UINT64_C (1) << (slot % 64));
    }
}

void tcp_timers_run (tcp_timers_t *self, int64_t now_ms)
{
    int64_t tick = now_ms / TCP_TIMERS_TICK_MS;
    if (tick - self->tick >= TCP_TIMERS_SLOTS) { // a machine that slept: each slot once is enough
        self->tick = tick - TCP_TIMERS_SLOTS + 1;
    }
    tcp_timer_t *due = NULL;
    for (; self->tick <= tick; self->tick++) {
        size_t slot = (size_t) (self->tick % TCP_TIMERS_SLOTS);
        if (self->slots[slot]) {
            s_collect (self, slot, now_ms, &due);
        }
    }
    while (due) {
        tcp_timer_t *timer = due;
        tcp_timer_stop (timer);
        timer->function (timer->argument);
    }
}

int tcp_timers_wait_ms (const tcp_timers_t *self, int64_t now_ms, int most_ms)
{
    int64_t last = (now_ms + most_ms) / TCP_TIMERS_TICK_MS;
    if (last - self->tick >= TCP_TIMERS_SLOTS) {
        last = self->tick + TCP_TIMERS_SLOTS - 1;
    }
    for (int64_t tick = self->tick; tick <= last;) {
        size_t slot = (size_t) (tick % TCP_TIMERS_SLOTS);
        uint64_t bits = self->used[slot / 64] >> (slot % 64);
        if (bits == 0) {
            tick += 64 - (int64_t) (slot % 64);
            continue;
        }
        int64_t wait_ms = (tick + __builtin_ctzll (bits)) * TCP_TIMERS_TICK_MS - now_ms;
        return wait_ms < 0 ? 0 : wait_ms < most_ms ? (int) wait_ms : most_ms;
    }
    return most_ms;
}
