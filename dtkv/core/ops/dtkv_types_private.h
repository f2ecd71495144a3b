// What the files of dtkv_types share.

#ifndef DTKV_TYPES_PRIVATE_H
#define DTKV_TYPES_PRIVATE_H

#include "dtkv/core/ops/dtkv_types.h"
#include "transport/protocol/protocol_types.h"

#define SECRET protocol_traits (PROTOCOL_TYPE_TEXT, PROTOCOL_MARK_SECRET)

// Add to the entry's work.
void dtkv_types_charge (dtkv_types_t *self, uint64_t work);

// The ordinary directory with the first `bytes` of a path, or NULL.
dtkv_directory_t *dtkv_types_directory (const dtkv_types_t *self, const uint8_t *path,
                                        size_t bytes);

// The traits of a name in the directory with the first `bytes` of a path.
protocol_traits_t dtkv_types_traits_in (dtkv_types_t *self, const uint8_t *path, size_t bytes,
                                        const void *name, size_t name_bytes);

// The secret mark if a move leaves a directory of this group that has it, or a secret place in a list.
// Otherwise 0.
protocol_traits_t dtkv_types_inherited (dtkv_types_t *self, const dtkv_path_t *from,
                                        const dtkv_path_t *to);

#endif // DTKV_TYPES_PRIVATE_H
