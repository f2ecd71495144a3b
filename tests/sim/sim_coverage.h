// sim_coverage - which operations have succeeded, and which pairs of them have met.
//
// Two operations meet if both succeed in one run, and the path of one is at or below that of the other. An
// operation without a path meets those in the same group, and one without a group meets all.

#ifndef SIM_COVERAGE_H
#define SIM_COVERAGE_H

#include "base/dt_buffer.h"
#include "transport/protocol/protocol_operation.h"

typedef struct {
    uint64_t bits[PROTOCOL_ROWS / 64];
} sim_operations_t;

// It adds up over runs. Start with all zero.
typedef struct {
    uint64_t answered[PROTOCOL_ROWS];
    uint64_t succeeded[PROTOCOL_ROWS];
    sim_operations_t met[PROTOCOL_ROWS];
    dt_buffer_t places; // Where operations have succeeded in the present run.
} sim_coverage_t;

// Count a final reply. `path` may be NULL, and is borrowed until the run ends. `group` may be 0.
void sim_coverage_count (sim_coverage_t *self, uint32_t operation, bool is_success, uint32_t group,
                         const char *path);

void sim_coverage_end_run (sim_coverage_t *self);

// Print the counts of the operations for which `is_expected` holds, and the pairs that have not met if
// `lists_pairs`. Returns whether each of these operations has succeeded.
bool sim_coverage_print (const sim_coverage_t *self, bool (*is_expected) (uint32_t operation),
                         bool lists_pairs);

#endif // SIM_COVERAGE_H
