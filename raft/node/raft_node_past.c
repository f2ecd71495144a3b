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
    RENEWALS_MAX =
        16, // At one look, so that thousands of groups do not take their snapshots at once.
    RESERVE_PART = 16, // This part of the disk's reserve is the least that the past may take.
};

static void s_trim (raft_node_t *self, const raft_hosted_t *hosted, uint64_t bytes_limit,
                    bool renews)
{
    snapshot_trim_t *trim = raft_snapshots_message_new (SNAPSHOT_TRIM);
    trim->bytes_limit = bytes_limit;
    trim->renews = renews;
    actor_answer (self->past, raft_snapshots_actor (hosted->snapshots), &trim->message);
}

static bool s_keeps_past (const raft_hosted_t *hosted)
{
    return hosted->past.budget && !atomic_load (&hosted->closing) &&
           raft_group_replayed (hosted->group) && raft_group_failure (hosted->group) == 0;
}

// --- age -----------------------------------------------------------------------------------------

// Nodes differ by up to an eighth of the period, so that a quorum does not take its snapshots at once.
static bool s_needs_renewal (const raft_node_t *self, const raft_past_gauge_t *past,
                             uint64_t now_ms)
{
    const uint64_t written_ms = atomic_load (&past->written_ms);
    const uint64_t period_ms =
        MAX (atomic_load (&past->period_ms), raft_past_period_ms (past->budget, 0));
    return written_ms != 0 &&
           written_ms + period_ms - period_ms / 64 * (self->options.node_id % 8) <= now_ms;
}

// Only its own snapshot actor looks at another disk, because that disk may hang.
static void s_look (raft_node_t *self)
{
    const uint64_t now_ms = (uint64_t) self->env->wall_ms (self->env);
    uint32_t renewals = 0;
    pthread_mutex_lock (&self->lock);
    for (size_t i = 0; i < self->groups_count; i++) {
        raft_hosted_t *hosted = self->groups[i];
        raft_past_gauge_t *past = &hosted->past;
        if (!s_keeps_past (hosted)) {
            continue;
        }
        const uint64_t expires_ms = atomic_load (&past->expires_ms);
        const bool renews = renewals < RENEWALS_MAX && s_needs_renewal (self, past, now_ms);
        if (renews) {
            renewals++;
            atomic_store (&past->written_ms, 0);
        }
        if (renews || (expires_ms != 0 && expires_ms <= now_ms) ||
            (atomic_load (&past->is_elsewhere) && atomic_load (&past->bytes) > 0)) {
            s_trim (self, hosted, raft_past_bytes_max (past), renews);
        }
    }
    pthread_mutex_unlock (&self->lock);
}

// --- space ---------------------------------------------------------------------------------------

// The past leaves at least as much space free as it takes, beyond what topics insist on.
static uint64_t s_disk_bytes_max (raft_node_t *self)
{
    const raft_past_budget_t *budget = &self->past_budget;
    vfs_t *vfs = self->lanes[0].vfs;
    const disk_reserve_t *reserve = self->options.reserve;
    uint64_t free_bytes;
    if (vfs->ops->free_bytes (vfs, "", &free_bytes) != 0) {
        return budget->bytes_max;
    }
    if (fiber_now_ns () < atomic_load (&budget->giving_way_ns) ||
        (reserve && disk_reserve_is_short (reserve))) {
        return budget->bytes_min;
    }
    const uint64_t usable = free_bytes + atomic_load (&budget->disk_bytes);
    const uint64_t margin = reserve ? 2 * disk_reserve_bytes (reserve) : 0;
    const uint64_t half = usable > margin ? (usable - margin) / 2 : 0;
    return MAX (budget->bytes_min, MIN (budget->bytes_max, half));
}

// Have the largest give way. Returns whether the groups take more than the limit.
static bool s_fit (raft_node_t *self, uint64_t bytes_max, bool counts_other_disks)
{
    const raft_hosted_t *largest = NULL;
    uint64_t most = 0, sum = 0;
    pthread_mutex_lock (&self->lock);
    for (size_t i = 0; i < self->groups_count; i++) {
        const raft_hosted_t *hosted = self->groups[i];
        const uint64_t bytes = atomic_load (&hosted->past.bytes);
        if (!s_keeps_past (hosted) ||
            (!counts_other_disks && atomic_load (&hosted->past.is_elsewhere))) {
            continue;
        }
        if (bytes > bytes_max) {
            s_trim (self, hosted, bytes_max, false);
        }
        largest = bytes > most ? hosted : largest;
        most = MAX (most, bytes);
        sum += bytes;
    }
    if (sum > bytes_max && most <= bytes_max) {
        s_trim (self, largest, most, false);
    }
    pthread_mutex_unlock (&self->lock);
    return sum > bytes_max;
}

static void s_run (void *argument)
{
    raft_node_t *self = argument;
    raft_past_budget_t *budget = &self->past_budget;
    // Files are deleted later than they are counted, so the free space is not measured between trims.
    for (int rc = 0; rc != DT_ERR_CLOSED;) {
        const uint64_t disk_bytes_max = s_disk_bytes_max (self);
        const int64_t next_ns = fiber_now_ns () + LOOK_MS * MS;
        atomic_store (&budget->disk_bytes_max, disk_bytes_max);
        s_look (self);
        do {
            const bool is_over =
                s_fit (self, disk_bytes_max, false) || s_fit (self, budget->bytes_max, true);
            actor_message_t *none;
            rc = actor_receive (self->past, &none,
                                is_over ? fiber_now_ns () + TRIM_MS * MS : next_ns);
        } while (rc == DT_ERR_TIMEOUT && fiber_now_ns () < next_ns);
    }
}

void raft_node_keep_past (raft_node_t *self)
{
    raft_past_budget_t *budget = &self->past_budget;
    const disk_reserve_t *reserve = self->options.reserve;
    budget->age_ms = self->options.past_age_ms;
    budget->bytes_max = self->options.past_bytes_max;
    budget->bytes_min =
        MIN (budget->bytes_max, reserve ? disk_reserve_bytes (reserve) / RESERVE_PART : 0);
    atomic_init (&budget->disk_bytes_max, budget->bytes_max);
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
    if (atomic_load (&budget->disk_bytes) > budget->bytes_min &&
        (until_ns == 0 || now_ns > until_ns + 2 * LOOK_MS * MS)) {
        atomic_store (&budget->giving_way_ns, now_ns + GIVING_WAY_MS * MS);
        actor_host_call (self->lanes[0].disk, s_wake, self->past);
    }
    return now_ns < atomic_load (&budget->giving_way_ns) &&
           fiber_sleep_unless_stopping (now_ns + RETRY_MS * MS) == 0;
}
