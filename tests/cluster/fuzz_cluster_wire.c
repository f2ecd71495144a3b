// fuzz_cluster_wire - any bytes as a catalog, and as a record: a name, a NUL and a value.
//
// What is accepted must survive being written and read again, and be safe to judge and to plan on.
// A record that is refused must change nothing. Only the private form may have the rules' content.

#include "base/dt_assert.h"
#include "dtkv/cluster/catalog/cluster_health.h"
#include "dtkv/cluster/catalog/cluster_wire.h"
#include "tests/cluster/made_cluster.h"

int LLVMFuzzerTestOneInput (const uint8_t *data, size_t bytes);

static void s_apply (void *context, const char *name, const void *value, size_t bytes)
{
    dt_assert (cluster_wire_apply (context, name, value, bytes) == 0);
}

static void s_plan (cluster_catalog_t *catalog, const cluster_goal_t *goal)
{
    cluster_steps_t steps = {0};
    made_plan (catalog, goal, &steps);
    for (size_t i = 0; i < steps.count; i++) {
        cluster_planner_assume (catalog, &steps.steps[i]);
    }
    cluster_steps_deinit (&steps);
}

static void s_use (cluster_catalog_t *catalog)
{
    dt_buffer_t written = {0};
    cluster_catalog_t again = {0}, stored = {0};
    cluster_wire_write (catalog, CLUSTER_WIRE_OBSERVED, &written);
    dt_assert (cluster_wire_read (&again, written.data, written.bytes) == 0);
    dt_assert (again.rules.content.bytes == 0);
    dt_buffer_append (&again.rules.content, catalog->rules.content.data,
                      catalog->rules.content.bytes);
    dt_assert (made_equal (&again, catalog));
    cluster_wire_diff (&(cluster_catalog_t){0}, catalog, s_apply, &stored);
    made_unobserved (&again);
    dt_assert (made_equal (&again, &stored));
    dt_buffer_clear (&written);
    cluster_wire_write (catalog, CLUSTER_WIRE_PRIVATE, &written);
    dt_assert (cluster_wire_read (&again, written.data, written.bytes) == 0);
    dt_assert (made_equal (&again, &stored));
    cluster_catalog_deinit (&again);
    cluster_catalog_deinit (&stored);
    dt_buffer_deinit (&written);

    const cluster_health_t health = cluster_health (catalog);
    dt_assert (health.groups_unavailable + health.groups_degraded <= catalog->groups_count);
    cluster_step_t step;
    if (cluster_planner_tend_catalog (catalog, &(cluster_ids_t){0}, &step)) {
        cluster_planner_assume (catalog, &step);
    }
    for (size_t i = 0; i < catalog->plans_count; i++) {
        s_plan (catalog, &catalog->plans[i].goal);
    }
    s_plan (catalog, &(cluster_goal_t){.kind = CLUSTER_PLAN_BALANCE});
}

int LLVMFuzzerTestOneInput (const uint8_t *data, size_t bytes)
{
    cluster_catalog_t catalog = {0}, sample = {0};
    if (cluster_wire_read (&catalog, data, bytes) == 0) {
        s_use (&catalog);
    }
    const uint8_t *end = bytes ? memchr (data, 0, bytes) : NULL;
    if (end) {
        const size_t value_bytes = bytes - (size_t) (end + 1 - data);
        made_sample (&sample);
        cluster_catalog_copy (&catalog, &sample);
        if (cluster_wire_apply (&catalog, (const char *) data, value_bytes ? end + 1 : NULL,
                                value_bytes) == 0) {
            s_use (&catalog);
        } else {
            dt_assert (made_equal (&catalog, &sample));
        }
    }
    cluster_catalog_deinit (&catalog);
    cluster_catalog_deinit (&sample);
    return 0;
}
