// dtctl_stages - where the time of a request went, as bars and as words. Pure.

#ifndef DTCTL_STAGES_H
#define DTCTL_STAGES_H

#include "base/dt_buffer.h"
#include "transport/protocol/protocol_latency.h"

// Append the total, and a line for each stage that took any time: its name, its duration and a bar.
// Each bar begins where the one above it ends.
//
//     put took 4.00 ms
//     connect       1.00 ms  |==========                              |
//     network       0.40 ms  |          ====                          |
//     queue         0.10 ms  |              =                         |
//     disk          1.80 ms  |               ==================       |
//     quorum        0.60 ms  |                                 ====== |  node 2 was the last
//     apply         0.10 ms  |                                       =|
void dtctl_stages_draw (dt_buffer_t *out, const char *what, const protocol_latency_t *latency);

// Append a node's stages on one line: "queue 0.02, disk 1.80, quorum 0.60 (node 2), apply 0.03".
void dtctl_stages_tell (dt_buffer_t *out, const protocol_stages_t *stages);

#endif // DTCTL_STAGES_H
