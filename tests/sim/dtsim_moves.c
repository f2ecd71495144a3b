// dtsim_moves - runs seeds of clusters in which subtrees move between groups.

#include <inttypes.h>
#include <stdio.h>

#include "tests/sim/sim_moves.h"

static void s_print_totals (const void *argument)
{
    const sim_moves_totals_t *totals = argument;
    printf ("moves: done %" PRIu64 ", failed %" PRIu64 ", cancelled %" PRIu64 ", refused %" PRIu64
            "; onward %" PRIu64 ", back %" PRIu64 "; faults aimed at them %" PRIu64
            "; snapshots of them: recovered %" PRIu64 ", installed %" PRIu64 "\n",
            totals->ends[PROTOCOL_SUBTREE_DONE], totals->ends[PROTOCOL_SUBTREE_FAILED],
            totals->ends[PROTOCOL_SUBTREE_CANCELLED], totals->refusals, totals->onward,
            totals->back, totals->aimed, totals->recovered, totals->installed);
    printf ("redirects %" PRIu64 "; locks and temporary keys: moved %" PRIu64
            ", taken over %" PRIu64 ", queued again %" PRIu64 "; watches: events %" PRIu64
            ", continued %" PRIu64 ", told of a gap %" PRIu64 "\n",
            totals->redirects, totals->claims_moved, totals->takeovers, totals->self_waits,
            totals->events, totals->watches_continued, totals->watches_told);
    printf ("lives %" PRIu64 ", leaders %" PRIu64 ", operations judged %" PRIu64
            ", histories undecided %" PRIu64 "; slowest to come to rest %.1f s\n",
            totals->cluster.lives, totals->cluster.leaders, totals->cluster.judged,
            totals->cluster.undecided, (double) totals->cluster.slowest_ns / 1e9);
}

int main (int argc, char **argv)
{
    static const sim_program_t program = {"dtsim_moves", sizeof (sim_moves_totals_t), sim_moves_run,
                                          s_print_totals};
    return sim_main (&program, argc, argv);
}
