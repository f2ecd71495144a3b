// dtkv_by_path - searches in a dt_ranked_t whose items are in the order of their paths.
//
// Each item begins with the fields of dtkv_pathed_t. The items at and below a path follow one another.

#ifndef DTKV_BY_PATH_H
#define DTKV_BY_PATH_H

#include "base/dt_ranked.h"
#include "raft/session/dtkv_path.h"

typedef struct {
    const uint8_t *path;
    uint32_t path_bytes;
} __attribute__ ((may_alias)) dtkv_pathed_t;

#define DTKV_BY_PATH_ITEM(type)                                                                    \
    _Static_assert (offsetof (type, path) == 0 &&                                                  \
                        offsetof (type, path_bytes) == offsetof (dtkv_pathed_t, path_bytes) &&     \
                        sizeof ((type *) 0)->path_bytes == sizeof (uint32_t),                      \
                    "it begins like dtkv_pathed_t")

// How many items come before a path.
size_t dtkv_by_path_before (const dt_ranked_t *list, const uint8_t *path, size_t bytes);

// The same, with those at the path. Unless `last` is NULL, it is set to the last of them, or to NULL.
size_t dtkv_by_path_through (const dt_ranked_t *list, const uint8_t *path, size_t bytes,
                             void **last);

// The same, also with those below the path.
size_t dtkv_by_path_end (const dt_ranked_t *list, const uint8_t *path, size_t bytes);

// The figures of the items strictly below a path.
dt_figures_t dtkv_by_path_below (const dt_ranked_t *list, const uint8_t *path, size_t bytes);

#endif // DTKV_BY_PATH_H
