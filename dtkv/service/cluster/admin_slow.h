// admin_slow - collects the slowest requests of nodes.

#ifndef ADMIN_SLOW_H
#define ADMIN_SLOW_H

#include "dtkv/service/cluster/admin_link.h"
#include "transport/protocol/protocol_slow.h"

typedef struct {
    uint32_t node;
    protocol_slow_t slow;
} admin_slow_item_t;

// All zero is empty.
typedef struct {
    admin_slow_item_t *items; // The caller frees this. The slowest comes first.
    size_t count;
} admin_slow_t;

// Add the requests of one node, or only those of the source's `group` if it is not 0. Returns a
// code, which is DT_TIMEOUT if that node does not answer.
int admin_slow_ask (admin_slow_t *self, const admin_cluster_source_t *source,
                    const dt_group_node_t *node);

#endif // ADMIN_SLOW_H
