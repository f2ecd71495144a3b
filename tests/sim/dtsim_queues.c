// dtsim_queues - runs seeds of clusters whose clients use work queues.

#include <inttypes.h>
#include <stdio.h>

#include "tests/sim/sim_queues.h"

static void s_print_totals (const void *argument)
{
    const sim_queues_totals_t *totals = argument;
    printf ("jobs:");
    for (sim_job_kind_t kind = 0; kind < SIM_JOB_KINDS; kind++) {
        printf (" %s %" PRIu64 ",", sim_job_kind_name (kind), totals->events[kind]);
    }
    printf (" read from copies %" PRIu64 "; takes served after a wait %" PRIu64
            ", tokens refused %" PRIu64 "; lives %" PRIu64 ", leaders %" PRIu64 "\n",
            totals->copies, totals->waits, totals->fenced, totals->topics.cluster.lives,
            totals->topics.cluster.leaders);
}

int main (int argc, char **argv)
{
    static const sim_program_t program = {"dtsim_queues", sizeof (sim_queues_totals_t),
                                          sim_queues_run, s_print_totals};
    return sim_main (&program, argc, argv);
}
