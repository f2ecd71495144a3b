// protocol_catalog - the group ids that are reserved for the cluster's catalog.
//
// Each generation of the catalog is a raft group of its own. Such a group is hidden: only node calls
// reach it, and a node stores it apart from its other groups (storage/node/hidden_groups.h).
//
// Releases before 0.3.0 gave these ids to ordinary groups too. A node that has such a group keeps
// serving it to clients, and refuses to host the catalog's generation with the same id.

#ifndef PROTOCOL_CATALOG_H
#define PROTOCOL_CATALOG_H

#include <stdbool.h>
#include <stdint.h>

#define PROTOCOL_CATALOG_BASE UINT32_C (4294960000) // Generation G has the id BASE + G.

// For messages.
#define PROTOCOL_CATALOG_IDS "4294960001 to 4294965000"

enum { PROTOCOL_CATALOG_GENERATION_MAX = 5000 };

// The group of a generation, which is from 1 to PROTOCOL_CATALOG_GENERATION_MAX.
static inline uint32_t protocol_catalog_group (uint32_t generation)
{
    return PROTOCOL_CATALOG_BASE + generation;
}

// The generation that a group id stands for; 0 if the id is not reserved.
static inline uint32_t protocol_catalog_generation (uint32_t group_id)
{
    uint32_t generation = group_id - PROTOCOL_CATALOG_BASE;
    return generation <= PROTOCOL_CATALOG_GENERATION_MAX ? generation : 0;
}

static inline bool protocol_is_catalog_group (uint32_t group_id)
{
    return protocol_catalog_generation (group_id) != 0;
}

#endif // PROTOCOL_CATALOG_H
