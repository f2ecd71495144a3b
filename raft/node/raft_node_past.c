// raft_node_past - the actor `past`, which keeps the past of all groups within its age and its space.
//
// It runs on the thread that opens and closes groups, so a group that is not closing stays while this
// actor looks at it.

#include <sys/param.h>

#include "actors/actor_host.h"
#include "base/dt_error.h"
#include "raft/node/raft_node_internal.h"

#define MS INT64_C (1000000)

enum {
    LOOK_MS = 1000,
    TRIM_MS = 20,         // A group needs less time to drop a base.
    GIVING_WAY_MS = 2000, // After that, a full disk gets its reserve.
    RETRY_MS = 50,        // Between two attempts to write meanwhile.
};

static void s_trim (raft_node_t *self, const raft_hosted_t *hosted, uint64_t bytes_limit)
{
    snapshot_trim_t *trim = raft_snapshots_message_new (SNAPSHOT_TRIM);
    trim->bytes_limit = bytes_limit;
    actor_answer (self->past, raft_snapshots_actor (hosted->snapshots), &trim->message);
}

// The past leaves at least as much space free as it takes, beyond what topics insist on.
static uint64_t s_bytes_max (raft_node_t *self)
{
    vfs_t *vfs = self->lanes[0].vfs;
    const disk_reserve_t *reserve = self->options.reserve;
    uint64_t free_bytes;
    if (vfs->ops->free_bytes (vfs, "", &free_bytes) != 0) {
        return self->options.past_bytes_max;
    }
    if (fiber_now_ns () < atomic_load (&self->past_budget.giving_way_ns) ||
        (reserve && disk_reserve_is_short (reserve))) {
        return 0;
    }
    const uint64_t usable = free_bytes + atomic_load (&self->past_budget.bytes);
    const uint64_t margin = reserve ? 2 * disk_reserve_bytes (reserve) : 0;
    return MIN (self->options.past_bytes_max, usable > margin ? (usable - margin) / 2 : 0);
}

// Returns whether the past takes too much space.
static bool s_look (raft_node_t *self, uint64_t bytes_max)
{
    const uint64_t now_ms = (uint64_t) self->env->wall_ms (self->env);
    const raft_hosted_t *largest = NULL;
    uint64_t most = 0, sum = 0;
    pthread_mutex_lock (&self->lock);
    for (size_t i = 0; i < self->groups_count; i++) {
        const raft_hosted_t *hosted = self->groups[i];
        const uint64_t bytes = atomic_load (&hosted->past.bytes);
        const uint64_t expires_ms = atomic_load (&hosted->past.expires_ms);
        if (atomic_load (&hosted->closing) || raft_group_failure (hosted->group) != 0) {
            continue;
        }
        if (bytes > bytes_max || (expires_ms != 0 && expires_ms <= now_ms)) {
            s_trim (self, hosted, bytes_max);
        }
        largest = bytes > most ? hosted : largest;
        most = MAX (most, bytes);
        sum += bytes;
    }
    if (sum > bytes_max && most <= bytes_max) {
        s_trim (self, largest, most);
    }
    pthread_mutex_unlock (&self->lock);
    return sum > bytes_max;
}

static void s_run (void *argument)
{
    raft_node_t *self = argument;
    // Files are deleted later than they are counted, so the free space is not measured between trims.
    for (int rc = 0; rc != DT_ERR_CLOSED;) {
        const uint64_t bytes_max = s_bytes_max (self);
        const int64_t next_ns = fiber_now_ns () + LOOK_MS * MS;
        atomic_store (&self->past_budget.bytes_max, bytes_max);
        do {
            const bool is_over = s_look (self, bytes_max);
            actor_message_t *none;
            rc = actor_receive (self->past, &none,
                                is_over ? fiber_now_ns () + TRIM_MS * MS : next_ns);
        } while (rc == DT_ERR_TIMEOUT && fiber_now_ns () < next_ns);
    }
}

void raft_node_keep_past (raft_node_t *self)
{
    self->past_budget.age_ms = self->options.past_age_ms;
    atomic_init (&self->past_budget.bytes_max, self->options.past_bytes_max);
    self->past = actor_new (self->lanes[0].disk,
                            &(actor_options_t){.name = "past", .run = s_run, .argument = self});
}

static void s_wake (void *actor)
{
    actor_wake (actor);
}

bool raft_node_past_gives_way (raft_node_t *self)
{
    raft_past_budget_t *budget = &self->past_budget;
    const int64_t now_ns = fiber_now_ns ();
    const int64_t until_ns = atomic_load (&budget->giving_way_ns);
    // What has not gone the last time will not go now, so the reserve gets its turn in between.
    if (atomic_load (&budget->bytes) > 0 &&
        (until_ns == 0 || now_ns > until_ns + 2 * LOOK_MS * MS)) {
        atomic_store (&budget->giving_way_ns, now_ns + GIVING_WAY_MS * MS);
        actor_host_call (self->lanes[0].disk, s_wake, self->past);
    }
    return now_ns < atomic_load (&budget->giving_way_ns) &&
           fiber_sleep_unless_stopping (now_ns + RETRY_MS * MS) == 0;
}
