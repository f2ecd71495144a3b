// dtsim_topics - runs seeds of clusters whose clients use topics.

#include <inttypes.h>
#include <stdio.h>

#include "tests/sim/sim_topics.h"

static void s_print_totals (const void *argument)
{
    const sim_topics_totals_t *totals = argument;
    printf ("messages: acknowledged %" PRIu64 ", refused %" PRIu64 ", read %" PRIu64
            "; files: damaged %" PRIu64 ", pieces sent %" PRIu64 "; disks inspected %" PRIu64
            "; lives %" PRIu64 ", leaders %" PRIu64 "\n",
            totals->acknowledged, totals->refused, totals->read, totals->damages, totals->pieces,
            totals->inspections, totals->cluster.lives, totals->cluster.leaders);
}

int main (int argc, char **argv)
{
    static const sim_program_t program = {"dtsim_topics", sizeof (sim_topics_totals_t),
                                          sim_topics_run, s_print_totals};
    return sim_main (&program, argc, argv);
}
