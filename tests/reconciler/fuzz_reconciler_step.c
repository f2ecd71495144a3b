// Any reply to config_get: a step decides on it without harm, and never lowers the number of voters
// unless it is to remove one.

#include <stdint.h>

#include "base/dt_assert.h"
#include "dtkv/cluster/reconciler/reconciler_step_rules.h"

int LLVMFuzzerTestOneInput (const uint8_t *data, size_t bytes);

static void s_check_step (const cluster_step_t *step, const reconciler_config_t *config)
{
    const reconciler_decision_t decision = reconciler_step_decide (step, config);
    dt_assert (!cluster_ids_has (&config->voters, decision.leftover));
    dt_assert (!cluster_ids_has (&config->observers, decision.leftover));
    if (decision.action == RECONCILER_ACTION_CHANGE || decision.action == RECONCILER_ACTION_JOIN) {
        dt_assert (step->kind == CLUSTER_STEP_REMOVE ||
                   decision.lists.voters.count >= config->voters.count);
        dt_buffer_t body = {0};
        reconciler_config_write_change (config, &decision.lists, &(cluster_catalog_t){0}, &body);
        dt_buffer_deinit (&body);
    }
}

int LLVMFuzzerTestOneInput (const uint8_t *data, size_t bytes)
{
    static reconciler_config_t config;
    if (reconciler_config_read (&config, data, bytes) != 0) {
        return 0;
    }
    for (uint32_t marks = 0; marks < 2 * RECONCILER_MARK_UNSWAPPED; marks++) {
        s_check_step (&(cluster_step_t){CLUSTER_STEP_MOVE, 1, 3, 4, marks}, &config);
        s_check_step (&(cluster_step_t){CLUSTER_STEP_ADD, 1, 0, 4, marks}, &config);
        s_check_step (&(cluster_step_t){CLUSTER_STEP_REMOVE, 1, 3, 0, marks}, &config);
        s_check_step (&(cluster_step_t){CLUSTER_STEP_LEAD, 1, 1, 3, marks}, &config);
    }
    return 0;
}
