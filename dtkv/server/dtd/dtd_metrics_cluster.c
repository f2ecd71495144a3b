#include "dtkv/server/dtd/dtd_metrics_parts.h"
#include "dtkv/server/store/node_tree.h"

static void s_add_seconds (metrics_text_t *text, const char *name, uint64_t ms)
{
    metrics_add (text, name, (double) ms / 1000);
}

// Without a catalog, a node can speak for the cluster only if there are no other nodes.
static bool s_is_alone (const metrics_cluster_t *self, const cluster_summary_t *summary)
{
    const metrics_hosted_t *hosted = &self->hosted;
    if (summary->generation != 0 || !hosted->is_listed) {
        return false;
    }
    return !*self->config->replicate ||
           (!self->config->join && hosted->count > 0 && hosted->led_alone == hosted->count);
}

static void s_add_health (metrics_text_t *text, const cluster_summary_t *summary)
{
    const cluster_health_t *health = &summary->health;
    metrics_add (text, "cluster_nodes", summary->nodes);
    metrics_add (text, "cluster_groups", summary->groups);
    metrics_add (text, "cluster_failures_tolerated", health->tolerates);
    metrics_add (text, "cluster_groups_unavailable", health->groups_unavailable);
    metrics_add (text, "cluster_groups_degraded", health->groups_degraded);
    metrics_add (text, "cluster_groups_at_zone_risk", health->groups_at_zone_risk);
    metrics_add (text, "cluster_nodes_down", health->nodes_down);
}

// Only the reconciler reports these, because the copy on a node that is cut off may be old.
static void s_add_catalog (metrics_text_t *text, const cluster_summary_t *summary)
{
    metrics_add (text, "cluster_catalog_failures_tolerated", summary->catalog_tolerates);
    metrics_add (text, "cluster_plans_running", summary->plans_running);
    metrics_add (text, "cluster_plan_steps_done", (double) summary->plan_steps_done);
    s_add_seconds (text, "cluster_plan_failed_timestamp_seconds",
                   summary->has_failed_plan ? summary->plan_ended_ms : 0);
}

static void s_add_schedule (metrics_text_t *text, const backup_schedule_state_t *state)
{
    s_add_seconds (text, "scheduled_backup_timestamp_seconds", state->newest_ms);
    s_add_seconds (text, "scheduled_backup_duration_seconds", state->duration_ms);
    s_add_seconds (text, "scheduled_backup_overdue_seconds", state->overdue_ms);
    s_add_seconds (text, "scheduled_backup_log_timestamp_seconds", state->log_reach_ms);
    metrics_add (text, "scheduled_backup_failing", state->is_failing);
    metrics_add (text, "scheduled_backup_failures_total", (double) state->failures);
    metrics_add (text, "scheduled_backups_total", (double) state->completed);
    metrics_add (text, "scheduled_backups_stored", state->count + state->count_kept);
    metrics_add (text, "scheduled_backups_kept", state->count_kept);
}

static void s_add_backups (metrics_text_t *text, const metrics_cluster_t *self,
                           const cluster_summary_t *summary)
{
    uint64_t newest_ms = summary->backup.taken_ms;
    if (self->backup) {
        const backup_schedule_state_t state = dtd_backup_state (self->backup);
        newest_ms = state.newest_ms > newest_ms ? state.newest_ms : newest_ms;
        s_add_schedule (text, &state);
    }
    s_add_seconds (text, "cluster_backup_timestamp_seconds", newest_ms);
    // An upgraded cluster is older than its catalog, and a new node is younger than its cluster.
    uint64_t created_ms = node_identity (self->node)->created_ms;
    if (summary->created_ms != 0 && summary->created_ms < created_ms) {
        created_ms = summary->created_ms;
    }
    s_add_seconds (text, "cluster_created_timestamp_seconds", created_ms);
}

void metrics_add_cluster (metrics_text_t *text, const metrics_cluster_t *cluster)
{
    const cluster_summary_t summary = node_cluster_summary (cluster->node);
    const bool is_alone = s_is_alone (cluster, &summary);
    const bool sees_all = summary.is_reconciler && summary.health.groups_unlisted == 0;
    metrics_add (text, "cluster_health_known", sees_all || is_alone);
    if (summary.generation != 0) {
        metrics_add (text, "cluster_has_reconciler", summary.reconciler != 0);
    }
    if (summary.is_reconciler) {
        s_add_health (text, &summary);
        s_add_catalog (text, &summary);
    } else if (is_alone) {
        const uint32_t unavailable = cluster->hosted.count - cluster->hosted.led;
        s_add_health (text, &(cluster_summary_t){.nodes = 1,
                                                 .groups = cluster->hosted.count,
                                                 .health = {.groups_unavailable = unavailable,
                                                            .tolerates = unavailable ? -1 : 0}});
    }
    s_add_backups (text, cluster, &summary);
}
