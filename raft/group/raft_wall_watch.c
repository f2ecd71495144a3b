#include "raft/group/raft_wall_watch.h"

#include <inttypes.h>
#include <stdlib.h>

#define MS INT64_C (1000000)

enum { NOISE_MS = 100 }; // Less than this may be the time between the two readings.

static int64_t s_passed_ms (const dt_env_t *env)
{
    return (env->now_ns (env) + dt_env_suspended_ns (env)) / MS;
}

// False if the thread was paused between the readings, which would look like a jump.
static bool s_measure (const dt_env_t *env, int64_t *lead_ms)
{
    const int64_t before_ms = s_passed_ms (env);
    *lead_ms = env->wall_ms (env) - before_ms;
    return s_passed_ms (env) - before_ms < NOISE_MS;
}

void raft_wall_watch_init (raft_wall_watch_t *self, const dt_env_t *env)
{
    int64_t lead_ms;
    while (!s_measure (env, &lead_ms)) {
    }
    self->env = env;
    atomic_init (&self->lead_ms, lead_ms);
    atomic_init (&self->jump_ms, 0);
    atomic_init (&self->end_ns, INT64_MIN);
    atomic_init (&self->ahead_node, 0);
    atomic_init (&self->quiet_ns, INT64_MIN);
}

// Returns when the alarm ends.
static int64_t s_raise (raft_wall_watch_t *self, int64_t jump_ms, uint32_t ahead_node)
{
    const int64_t end_ns = self->env->now_ns (self->env) + RAFT_WALL_ALARM_MS * MS;
    atomic_store (&self->jump_ms, jump_ms);
    atomic_store (&self->ahead_node, ahead_node);
    atomic_store (&self->end_ns, end_ns);
    return end_ns;
}

static void s_look (raft_wall_watch_t *self)
{
    const dt_env_t *env = self->env;
    int64_t known_ms = atomic_load (&self->lead_ms);
    int64_t lead_ms;
    // Of several threads that see a jump, only one replaces the old value.
    if (!s_measure (env, &lead_ms) ||
        !atomic_compare_exchange_strong (&self->lead_ms, &known_ms, lead_ms) ||
        llabs (lead_ms - known_ms) < RAFT_WALL_JUMP_MS) {
        return;
    }
    const int64_t jump_ms = llabs (lead_ms - known_ms);
    const bool is_forward = lead_ms > known_ms;
    (void) s_raise (self, jump_ms, 0);
    dt_log_warn (
        env, "clock",
        "the wall clock has jumped %s by %.1f s. Timers for a time of day follow it only if the "
        "clocks of most voters of their group do the same. Check time synchronization",
        is_forward ? "forward" : "back", (double) jump_ms / 1000);
}

void raft_wall_watch_see (raft_wall_watch_t *self, int64_t passed_ns, int64_t wall_ms)
{
    const int64_t known_ms = atomic_load_explicit (&self->lead_ms, memory_order_relaxed);
    if (llabs (wall_ms - passed_ns / MS - known_ms) >= NOISE_MS) {
        s_look (self);
    }
}

void raft_wall_watch_compare (raft_wall_watch_t *self, uint32_t node_id, int64_t wall_ms)
{
    const dt_env_t *env = self->env;
    const int64_t ahead_ms = wall_ms - env->wall_ms (env);
    if (ahead_ms < RAFT_WALL_JUMP_MS) {
        return;
    }
    const int64_t end_ns = s_raise (self, ahead_ms, node_id);
    int64_t quiet_ns = atomic_load (&self->quiet_ns);
    if (env->now_ns (env) >= quiet_ns &&
        atomic_compare_exchange_strong (&self->quiet_ns, &quiet_ns, end_ns)) {
        dt_log_warn (env, "clock",
                     "the wall clock of node %" PRIu32
                     " is %.1f s ahead of this node's. Timers for "
                     "a time of day follow the clocks of most voters of their group. "
                     "Check time synchronization on both nodes",
                     node_id, (double) ahead_ms / 1000);
    }
}

uint32_t raft_wall_watch_ahead_node (raft_wall_watch_t *self)
{
    return raft_wall_watch_alarm_ms (self) > 0 ? atomic_load (&self->ahead_node) : 0;
}

uint64_t raft_wall_watch_alarm_ms (raft_wall_watch_t *self)
{
    s_look (self);
    return self->env->now_ns (self->env) < atomic_load (&self->end_ns)
               ? (uint64_t) atomic_load (&self->jump_ms)
               : 0;
}
