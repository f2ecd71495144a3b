// dtkv_revival - from which time the index of a restored group leaps (docs/design/backups.md).

#ifndef DTKV_REVIVAL_H
#define DTKV_REVIVAL_H

#include <stdint.h>

// A group's index in a backup.
typedef struct {
    uint64_t index, offset; // `index` includes `offset`.
    uint64_t revivals;
    uint64_t backup_ms;
} dtkv_saved_index_t;

// The wall time up to which the index has leapt already.
uint64_t dtkv_leapt_ms (dtkv_saved_index_t saved);

#endif // DTKV_REVIVAL_H
