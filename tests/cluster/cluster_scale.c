// cluster_scale - prints what the catalog and the planner cost in a large cluster.
//
// usage: cluster_scale [NODES [GROUPS [MOVES-MAX]]]
//
// The cluster has three zones, and groups of three voters. Times are processor time, and each is
// the best of three runs.

#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "base/dt_quantity.h"
#include "dtkv/cluster/catalog/cluster_health.h"
#include "dtkv/cluster/catalog/cluster_wire.h"
#include "tests/cluster/made_cluster.h"

enum { RUNS = 3, FIRST_STEPS = 64 };

static double s_now_ms (void)
{
    struct timespec now;
    clock_gettime (CLOCK_THREAD_CPUTIME_ID, &now);
    return (double) now.tv_sec * 1e3 + (double) now.tv_nsec / 1e6;
}

static double s_least (double one, double other)
{
    return one < other ? one : other;
}

static void s_print_size (const char *name, const cluster_catalog_t *catalog,
                          cluster_wire_form_t form)
{
    dt_buffer_t buffer = {0};
    cluster_catalog_t copy = {0};
    double write_ms = 1e9, read_ms = 1e9;
    for (int run = 0; run < RUNS; run++) {
        dt_buffer_clear (&buffer);
        const double start_ms = s_now_ms ();
        cluster_wire_write (catalog, form, &buffer);
        const double written_ms = s_now_ms ();
        if (cluster_wire_read (&copy, buffer.data, buffer.bytes) != 0) {
            abort ();
        }
        write_ms = s_least (write_ms, written_ms - start_ms);
        read_ms = s_least (read_ms, s_now_ms () - written_ms);
    }
    printf ("catalog, %s: %zu KiB, written in %.1f ms, read in %.1f ms\n", name,
            buffer.bytes / 1024, write_ms, read_ms);
    cluster_catalog_deinit (&copy);
    dt_buffer_deinit (&buffer);
}

typedef struct {
    double start_ms;   // Of the present slice.
    double longest_ms; // Of the slices so far.
} s_slices_t;

static void s_end_slice (void *context)
{
    s_slices_t *slices = context;
    const double now_ms = s_now_ms (), slice_ms = now_ms - slices->start_ms;
    slices->longest_ms = slice_ms > slices->longest_ms ? slice_ms : slices->longest_ms;
    slices->start_ms = now_ms;
}

// Print what a plan costs. If `carries_out` is set, its steps are then applied to the catalog.
static void s_print_plan (const char *name, cluster_catalog_t *catalog, cluster_goal_t goal,
                          bool carries_out)
{
    cluster_steps_t first = {0}, whole = {0};
    double first_ms = 1e9, whole_ms = 1e9, slice_ms = 1e9;
    for (int run = 0; run < RUNS; run++) {
        const double start_ms = s_now_ms ();
        cluster_planner_plan_within (catalog, &goal,
                                     &(cluster_planner_bounds_t){.steps_max = FIRST_STEPS}, &first);
        const double middle_ms = s_now_ms ();
        s_slices_t slices = {.start_ms = middle_ms};
        const cluster_planner_bounds_t bounds = {.pause = s_end_slice, .context = &slices};
        cluster_planner_plan_within (catalog, &goal, &bounds, &whole);
        s_end_slice (&slices);
        first_ms = s_least (first_ms, middle_ms - start_ms);
        whole_ms = s_least (whole_ms, slices.start_ms - middle_ms);
        slice_ms = s_least (slice_ms, slices.longest_ms);
    }
    printf ("%-24s %6zu %9zu %9.1f %9.1f %9.1f\n", name, whole.count, first.count + first.more,
            first_ms, whole_ms, slice_ms);
    for (size_t i = 0; carries_out && i < whole.count; i++) {
        cluster_planner_assume (catalog, &whole.steps[i]);
    }
    cluster_steps_deinit (&first);
    cluster_steps_deinit (&whole);
}

// Each round plans again and does the first `moves_max` steps. Returns whether all groups are well.
static bool s_print_recovery (cluster_catalog_t *catalog, uint32_t lost, uint32_t moves_max)
{
    const cluster_goal_t goal = {.kind = CLUSTER_PLAN_REMOVE, .node = lost};
    const cluster_planner_bounds_t bounds = {.steps_max = moves_max};
    const uint32_t degraded = cluster_health (catalog).groups_degraded;
    cluster_steps_t steps = {0};
    size_t done = 0, rounds = 0;
    do {
        cluster_planner_plan_within (catalog, &goal, &bounds, &steps);
        for (size_t i = 0; i < steps.count; i++) {
            cluster_planner_assume (catalog, &steps.steps[i]);
        }
        done += steps.count;
        rounds += steps.count > 0;
    } while (steps.count > 0);
    cluster_steps_deinit (&steps);
    const cluster_health_t health = cluster_health (catalog);
    printf (
        "a lost node degrades %u groups; recovery takes %zu steps in %zu rounds at moves-max %u\n",
        degraded, done, rounds, moves_max);
    return health.groups_degraded + health.groups_unavailable + health.groups_at_zone_risk == 0;
}

static void s_add_nodes (cluster_catalog_t *catalog, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        const uint32_t id = (uint32_t) catalog->nodes_count + 1;
        const cluster_node_t twin = *cluster_catalog_node (catalog, id - 3);
        made_node (catalog, id, twin.zone);
    }
}

static bool s_measure (made_shape_t shape, uint32_t moves_max)
{
    const cluster_goal_t balance = {.kind = CLUSTER_PLAN_BALANCE};
    cluster_catalog_t catalog = {0}, grown = {0};
    made_cluster (&catalog, shape);
    printf ("%u nodes, %u groups\n", shape.nodes, shape.groups);
    s_print_size ("stored", &catalog, CLUSTER_WIRE_STORED);
    s_print_size ("observed", &catalog, CLUSTER_WIRE_OBSERVED);

    printf ("%-24s %6s %9s %9s %9s %9s\n", "plan", "steps", "estimate", "first ms", "whole ms",
            "slice ms");
    s_print_plan ("balance random placement", &catalog, balance, true);
    s_print_plan ("balance at rest", &catalog, balance, false);
    cluster_catalog_copy (&grown, &catalog);
    s_add_nodes (&grown, 1);
    s_print_plan ("add a node", &grown,
                  (cluster_goal_t){.kind = CLUSTER_PLAN_ADD, .node = shape.nodes + 1}, false);
    s_add_nodes (&grown, shape.nodes - 1);
    s_print_plan ("balance twice the nodes", &grown, balance, false);
    made_down (&catalog, 1);
    s_print_plan ("remove a lost node", &catalog,
                  (cluster_goal_t){.kind = CLUSTER_PLAN_REMOVE, .node = 1}, false);

    const bool has_recovered = s_print_recovery (&catalog, 1, moves_max);
    cluster_catalog_deinit (&catalog);
    cluster_catalog_deinit (&grown);
    return has_recovered;
}

int main (int argc, char **argv)
{
    uint64_t numbers[] = {100, 10000, 2};
    const uint64_t least[] = {4, 1, 1};
    const uint64_t most[] = {CLUSTER_NODES_MAX / 2, CLUSTER_GROUPS_MAX, CLUSTER_STEPS_MAX};
    for (int i = 0; i < argc - 1; i++) {
        const char *text = argv[i + 1];
        if (i >= 3 || dt_quantity_digits (&text, most[i], &numbers[i]) != 0 || *text ||
            numbers[i] < least[i]) {
            fprintf (stderr,
                     "usage: cluster_scale [NODES (4-%d) [GROUPS (1-%d) [MOVES-MAX (1-%d)]]]\n",
                     CLUSTER_NODES_MAX / 2, CLUSTER_GROUPS_MAX, CLUSTER_STEPS_MAX);
            return 2;
        }
    }
    const made_shape_t shape = {(uint32_t) numbers[0], 3, (uint32_t) numbers[1], 1};
    if (!s_measure (shape, (uint32_t) numbers[2])) {
        fprintf (stderr, "cluster_scale: some groups did not recover\n");
        return 1;
    }
    return 0;
}
