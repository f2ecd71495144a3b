// dtsim_publishing - runs seeds of clusters whose clients use timers, named producers and change feeds.

#include <inttypes.h>
#include <stdio.h>

#include "tests/sim/sim_publishing.h"

static void s_print_totals (const void *argument)
{
    const sim_publishing_totals_t *totals = argument;
    printf ("timers: fired %" PRIu64 ", moved %" PRIu64 ", cancelled or replaced %" PRIu64,
            totals->fired, totals->moved, totals->cancelled);
    printf ("; batches: published %" PRIu64 ", duplicate %" PRIu64 ", fenced %" PRIu64,
            totals->produced, totals->duplicates, totals->fenced);
    printf ("; feeds: changes %" PRIu64 ", expiries %" PRIu64 ", comparisons %" PRIu64,
            totals->changes, totals->expiries, totals->comparisons);
    printf ("; lives %" PRIu64 ", leaders %" PRIu64 "\n", totals->topics.cluster.lives,
            totals->topics.cluster.leaders);
}

int main (int argc, char **argv)
{
    static const sim_program_t program = {"dtsim_publishing", sizeof (sim_publishing_totals_t),
                                          sim_publishing_run, s_print_totals};
    return sim_main (&program, argc, argv);
}
