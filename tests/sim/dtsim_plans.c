// dtsim_plans - runs seeds of clusters whose operator uses plans.

#include <inttypes.h>
#include <stdio.h>

#include "tests/sim/sim_plans.h"

static void s_print_totals (const void *argument)
{
    const sim_plans_totals_t *totals = argument;
    printf ("plans: refused %" PRIu64, totals->refusals);
    for (uint32_t state = CLUSTER_PLAN_DONE; state <= CLUSTER_PLAN_CANCELLED; state++) {
        printf (", %s %" PRIu64, cluster_plan_state_name (state), totals->ends[state]);
    }
    for (uint32_t kind = CLUSTER_PLAN_ADD; kind <= CLUSTER_PLAN_BALANCE; kind++) {
        printf ("%s%s %" PRIu64, kind == CLUSTER_PLAN_ADD ? "; done: " : ", ",
                cluster_plan_kind_name (kind), totals->plans[kind]);
    }
    printf ("\nchanges of voters %" PRIu64 ", operations by hand %" PRIu64 ", reconcilers %" PRIu64
            ", faults aimed at steps %" PRIu64 ", machines lost %" PRIu64 ", rebuilds %" PRIu64
            ", untrusted calls refused %" PRIu64 "\n",
            totals->voters_changed, totals->by_hand, totals->reconcilers, totals->aimed,
            totals->cluster.faults[SIM_CLUSTER_FAULT_lose_machine], totals->rebuilds,
            totals->intrusions);
    printf ("lives %" PRIu64 ", entries %" PRIu64 ", operations judged %" PRIu64
            ", histories undecided %" PRIu64 "; slowest to come to order %.1f s\n",
            totals->cluster.lives, totals->cluster.applied, totals->cluster.judged,
            totals->cluster.undecided, (double) totals->slowest_ns / 1e9);
}

int main (int argc, char **argv)
{
    static const sim_program_t program = {"dtsim_plans", sizeof (sim_plans_totals_t), sim_plans_run,
                                          s_print_totals};
    return sim_main (&program, argc, argv);
}
