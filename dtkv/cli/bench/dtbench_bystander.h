// dtbench_bystander - how long small requests wait while another client runs a heavy job.
//
// The bystander has three connections, each with its own thread. One writes a key exactly once, one
// reads a key, and one opens a watch stream. Each repeats its request every millisecond.

#ifndef DTBENCH_BYSTANDER_H
#define DTBENCH_BYSTANDER_H

#include "dtkv/cli/bench/dtbench_options.h"

// Run the jobs that the options select, and print a result for each. Returns dtbench's exit code.
int dtbench_bystander_run (const dtbench_options_t *options);

#endif // DTBENCH_BYSTANDER_H
