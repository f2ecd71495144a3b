// dtctl_stages - where the time of a request went, as bars and as words. Pure.

#ifndef DTCTL_STAGES_H
#define DTCTL_STAGES_H

#include "base/dt_buffer.h"
#include "dtkv/client/dt_client_types.h"

// Append a line for each stage: its name, how long it took, and when, as a bar. whole_us: what the
// client waited for.
//
//     put took 2.31 ms
//     queue     0.02 ms  |=                                       |
//     disk      1.80 ms  |======================================  |
//     quorum    1.85 ms  |=======================================|  node 2 was the last
//     apply     0.03 ms  |                                       =|
//     outside   0.40 ms
void dtctl_stages_draw (dt_buffer_t *out, const char *what, const dt_stages_t *stages,
                        uint64_t whole_us);

// Append them on one line: "queue 0.02, disk 1.80, quorum 1.85 (node 2), apply 0.03".
void dtctl_stages_tell (dt_buffer_t *out, const dt_stages_t *stages);

#endif // DTCTL_STAGES_H
