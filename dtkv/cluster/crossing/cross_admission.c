#include "dtkv/cluster/crossing/cross_admission.h"

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "raft/session/dtkv_helpers.h"

enum {
    WRITE_COST = 4 * 1024,
    LONG_REPLY_COST = 2 * 1024 * 1024,
    FEW_COST = 256 * 1024, // Below it, an owner has few requests running.
    SMALL_COST = DTKV_CROSS_SHORT_BYTES + WRITE_COST,
};

// The node counts as overloaded if a tick is so late.
#define LATE_NS (CROSS_TICK_NS / 2)

// A request should end within this time, because its holds have to be touched after one more tick.
#define RUN_NS ((CROSS_TOUCH_TICKS - 1) * CROSS_TICK_NS)

typedef struct s_request {
    cross_arrival_t arrival;
    struct s_owner *owner;
    struct s_request *next; // That waits.
    uint64_t cost;
} s_request_t;

typedef struct s_owner {
    uint64_t id;
    uint64_t cost;             // Of its running requests.
    s_request_t *first, *last; // Owned: those that wait.
} s_owner_t;

static uint64_t s_cost (cross_arrival_t arrival)
{
    const uint64_t bytes = arrival.request->items->body_bytes;
    if (arrival.cause == CROSS_LONG_REPLY) {
        return bytes + LONG_REPLY_COST;
    }
    return bytes +
           (arrival.request->message.type == NET_READ ? DTKV_CROSS_SHORT_BYTES : WRITE_COST);
}

void cross_admission_add (cross_admission_t *self, cross_arrival_t arrival)
{
    dt_assert (arrival.request->count == 1);
    const uint64_t id = net_client_turn (&arrival.request->clients[arrival.request->items->client]);
    s_owner_t *owner = dt_by_id_find (&self->owners, id);
    if (!owner) {
        owner = dt_zalloc (1, sizeof *owner);
        owner->id = id;
        dt_by_id_add (&self->owners, id, owner);
    }
    s_request_t *request = dt_malloc (sizeof *request);
    *request = (s_request_t){.arrival = arrival, .owner = owner, .cost = s_cost (arrival)};
    *(owner->first ? &owner->last->next : &owner->first) = request;
    owner->last = request;
    self->waiting++;
}

// The running requests may all be waiting for a dead group. That must not stop the small requests of others.
static bool s_may_start (const cross_admission_t *self, const s_owner_t *owner)
{
    if (self->window > 0 && self->running.count >= self->window &&
        self->started >= CROSS_TICK_STARTS) {
        return false;
    }
    return (owner->cost == 0 && owner->first->cost <= SMALL_COST) ||
           self->cost < (owner->cost < FEW_COST ? CROSS_RUNNING_BYTES_MAX : CROSS_RUNNING_BYTES);
}

bool cross_admission_next (cross_admission_t *self, int64_t now_ns, cross_arrival_t *arrival)
{
    for (size_t left = self->owners.count; left > 0 && self->waiting > 0; left--) {
        self->turn %= self->owners.count;
        s_owner_t *owner = dt_by_id_at (&self->owners, self->turn++);
        s_request_t *request = owner->first;
        if (request &&
            (s_may_start (self, owner) || now_ns >= request->arrival.request->deadline_ns)) {
            owner->first = request->next;
            owner->cost += request->cost;
            self->cost += request->cost;
            self->waiting--;
            self->started++;
            dt_by_id_add (&self->running, (uintptr_t) request->arrival.request, request);
            *arrival = request->arrival;
            return true;
        }
    }
    return false;
}

// Slow requests alone prove nothing: they may wait for a disk, a hot key or a dead group.
void cross_admission_tick (cross_admission_t *self, int64_t late_ns)
{
    const size_t running = self->running.count, wanted = running + self->waiting;
    self->calm_ticks = late_ns > LATE_NS ? 0 : self->calm_ticks + 1;
    if (self->calm_ticks > 0) {
        const size_t wider = self->window + self->window * self->calm_ticks / 8;
        self->window = wanted >= self->window ? wider : 0;
    } else if (wanted >= CROSS_WINDOW_MIN) {
        const size_t used = self->window > 0 ? dtkv_least (self->window, running) : running;
        const uint64_t passed_ns = (uint64_t) (CROSS_TICK_NS + late_ns);
        const uint64_t shrunk = used * CROSS_TICK_NS / passed_ns;
        const uint64_t in_time = self->ended * RUN_NS / passed_ns;
        self->window = dtkv_most (dtkv_most (shrunk, in_time), CROSS_WINDOW_MIN);
    }
    self->started = self->ended = 0;
}

void cross_admission_end (cross_admission_t *self, const net_requests_t *request)
{
    s_request_t *running = dt_by_id_take (&self->running, (uintptr_t) request);
    if (!running) {
        return;
    }
    s_owner_t *owner = running->owner;
    dt_assert (owner->cost >= running->cost);
    owner->cost -= running->cost;
    self->cost -= running->cost;
    self->ended++;
    if (owner->cost == 0 && !owner->first) {
        free (dt_by_id_take (&self->owners, owner->id));
    }
    if (self->owners.count == 0) { // The ticks may stop now.
        self->window = 0;
    }
    free (running);
}

void cross_admission_deinit (cross_admission_t *self)
{
    dt_assert (self->waiting == 0);
    dt_by_id_deinit (&self->running, free);
    dt_by_id_deinit (&self->owners, free);
}
