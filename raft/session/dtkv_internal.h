// dtkv_internal - the operations of log entries that only nodes propose.
//
// Their numbers are stored, and lie above all that a client can name. Each header that is named here
// describes a payload.

#ifndef DTKV_INTERNAL_H
#define DTKV_INTERNAL_H

#include <stddef.h>
#include <stdint.h>

#include "base/dt_level.h"

typedef enum {
    DTKV_RULES_COPY = 256, // dtkv_rules.h
    DTKV_REMOTE_SET,       // dtkv_remote.h
    DTKV_STEP,             // dtkv_step.h
    DTKV_JOB_COPY,         // dtkv_job_copy.h
    DTKV_CROSS,            // dtkv_cross.h
    DTKV_TAKES_GONE,       // dtkv_takes_gone.h
    DTKV_ZONE_SET,         // dtkv_schedule_ops.h
    DTKV_REWIND,           // dtkv_schedule_ops.h
    DTKV_INTERNAL_END,     // Add new ones before this.
} dtkv_internal_t;

typedef struct {
    uint32_t level;         // The feature level that it needs.
    const char *audit_name; // NULL if it gets no line in the audit file.
} dtkv_internal_row_t;

// NULL for any other operation.
static inline const dtkv_internal_row_t *dtkv_internal_row (uint16_t operation)
{
    static const dtkv_internal_row_t rows[] = {
        {DT_LEVEL_ACCESS, "rules_copy"}, // DTKV_RULES_COPY
        {DT_LEVEL_REMOTE_USAGE, NULL},   // DTKV_REMOTE_SET
        {DT_LEVEL_SUBTREES, NULL},       // DTKV_STEP
        {DT_LEVEL_TOPICS, NULL},         // DTKV_JOB_COPY
        {DT_LEVEL_CORRECTIONS, NULL},    // DTKV_CROSS
        {DT_LEVEL_CORRECTIONS, NULL},    // DTKV_TAKES_GONE
        {DT_LEVEL_CORRECTIONS, NULL},    // DTKV_ZONE_SET
        {DT_LEVEL_CORRECTIONS, NULL},    // DTKV_REWIND
    };
    _Static_assert (sizeof rows / sizeof *rows == DTKV_INTERNAL_END - DTKV_RULES_COPY,
                    "a row each");
    return operation >= DTKV_RULES_COPY && operation < DTKV_INTERNAL_END
               ? &rows[operation - DTKV_RULES_COPY]
               : NULL;
}

#endif // DTKV_INTERNAL_H
