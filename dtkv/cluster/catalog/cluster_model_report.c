// The reasons that the planner gives. Each names the node or group, the cause, and what to do.

#include "dtkv/cluster/catalog/cluster_model.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "base/dt_assert.h"

enum { MIB = 1024 * 1024 };

// Count a report, and return whether its text is the one to keep.
static bool s_is_kept (cluster_model_t *self, cluster_verdict_t verdict)
{
    if (verdict > self->steps->verdict) {
        self->steps->verdict = verdict;
        self->reports = 0;
    }
    return verdict == self->steps->verdict && self->reports++ == 0;
}

void cluster_model_report (cluster_model_t *self, cluster_verdict_t verdict, const char *format,
                           ...)
{
    if (s_is_kept (self, verdict)) {
        va_list arguments;
        va_start (arguments, format);
        vsnprintf (self->steps->why, sizeof self->steps->why, format, arguments);
        va_end (arguments);
    }
}

static void s_report_memory (cluster_model_t *self, cluster_verdict_t verdict,
                             const cluster_model_group_t *group, uint16_t number)
{
    const cluster_model_node_t *node = &self->nodes[number];
    cluster_model_report (
        self, verdict,
        "group %" PRIu32 " needs %" PRIu64 " MiB, but node %" PRIu32 " would already use %" PRIu64
        " of its %" PRIu64 " MiB of memory; raise its memory-max, or use another node",
        group->id, (group->memory_bytes + MIB - 1) / MIB, self->topology->ids[number],
        node->memory_bytes / MIB, node->memory_bytes_max / MIB);
}

void cluster_model_report_obstacle (cluster_model_t *self, cluster_verdict_t verdict,
                                    const cluster_model_group_t *group, uint16_t node,
                                    cluster_obstacle_t obstacle)
{
    static const char *const causes[] = {
        [CLUSTER_OBSTACLE_DISK] = "its disk is full; free some space on it",
        [CLUSTER_OBSTACLE_RELEASE] = "it has never reported; start it, or replace it",
        [CLUSTER_OBSTACLE_UNREACHABLE] = "it does not answer the reconciler; check the network",
        [CLUSTER_OBSTACLE_DOWN] = "it is down; start it, or cancel the plan if it is gone for good",
    };
    dt_assert (obstacle > CLUSTER_OBSTACLE_UNFIT);
    const uint32_t id = self->topology->ids[node];
    if (!group) {
        dt_assert (causes[obstacle]);
        cluster_model_report (self, verdict, "node %" PRIu32 " cannot take replicas because %s", id,
                              causes[obstacle]);
    } else if (obstacle == CLUSTER_OBSTACLE_MEMORY) {
        s_report_memory (self, verdict, group, node);
    } else if (obstacle == CLUSTER_OBSTACLE_DISK_SPACE) {
        cluster_model_report (self, verdict,
                              "group %" PRIu32 " needs %" PRIu64 " MiB, but node %" PRIu32
                              " would have only %" PRIu64 " MiB free on its disk; free some space "
                              "on it, or use another node",
                              group->id, (group->bytes + MIB - 1) / MIB, id,
                              self->nodes[node].disk_free_bytes / MIB);
    } else {
        cluster_model_report (
            self, verdict, "node %" PRIu32 " cannot take a replica of group %" PRIu32 " because %s",
            id, group->id, causes[obstacle]);
    }
}

void cluster_model_report_group (cluster_model_t *self, cluster_verdict_t verdict,
                                 const cluster_model_group_t *group)
{
    dt_assert (!cluster_model_is_settled (group));
    const uint32_t id = group->id;
    if (!group->is_available) {
        cluster_model_report (self, verdict,
                              "group %" PRIu32 " has no quorum or no leader; start the voters that "
                              "`dtctl --group %" PRIu32 " cluster` shows as down. If they are lost "
                              "for good, run `dtctl group revive %" PRIu32 "`",
                              id, id, id);
    } else if (group->is_changing) {
        cluster_model_report (self, verdict,
                              "group %" PRIu32 " is changing its members; if that does not finish, "
                              "run `dtctl --group %" PRIu32 " config commit` or `config abort`",
                              id, id);
    } else if (group->sick == self->topology->count) {
        cluster_model_report (self, verdict,
                              "group %" PRIu32 " has a member that is not healthy and has never "
                              "reported; find it with `dtctl --group %" PRIu32 " members`",
                              id, id);
    } else if (self->nodes[group->sick].is_down) {
        cluster_model_report (self, verdict,
                              "group %" PRIu32 " is degraded because node %" PRIu32
                              " is down; start "
                              "that node, or replace or remove it, and then run `dtctl balance`",
                              id, self->topology->ids[group->sick]);
    } else {
        cluster_model_report (
            self, verdict,
            "group %" PRIu32 " is degraded because its replica on node %" PRIu32
            " has not caught up; if that lasts, check dtctl cluster and the log of that node",
            id, self->topology->ids[group->sick]);
    }
}
