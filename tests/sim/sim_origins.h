// sim_origins - a restore that went wrong: three nodes of one cluster begin from different things.
//
// Each begins empty or from one of two backups. They start in any order, crash and are cut off, while
// clients read and write at all of them. Nodes may refuse each other, but there must be only one store.

#ifndef SIM_ORIGINS_H
#define SIM_ORIGINS_H

#include "tests/sim/sim_main.h"

// Run a seed in a world of its own, and add its trace, time and failure to *result.
void sim_origins_run (uint64_t seed, bool verbose, sim_result_t *result);

#endif // SIM_ORIGINS_H
