// dtsim_access - runs seeds of clusters with access rules.

#include <inttypes.h>
#include <stdio.h>

#include "tests/sim/sim_access.h"

static void s_print_totals (const void *argument)
{
    const sim_access_totals_t *totals = argument;
    printf ("changes of the rules %" PRIu64 ", starts %" PRIu64 ", restores %" PRIu64
            "; requests served %" PRIu64 ", denied %" PRIu64 ", not ready %" PRIu64 "\n",
            totals->changes, totals->starts, totals->restores, totals->served, totals->denied,
            totals->not_ready);
}

int main (int argc, char **argv)
{
    static const sim_program_t program = {"dtsim_access", sizeof (sim_access_totals_t),
                                          sim_access_run, s_print_totals};
    return sim_main (&program, argc, argv);
}
