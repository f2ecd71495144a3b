// admin_index - finds the group that has given out an index (docs/design/sharding.md).

#ifndef ADMIN_INDEX_H
#define ADMIN_INDEX_H

#include "dtkv/service/service_caller.h"

// Returns the group, or 0 if the index may be one of the caller's own group, or no other can be found.
uint32_t admin_index_find_group (service_caller_t *caller, uint64_t index);

#endif // ADMIN_INDEX_H
