// admin_revival - asks a node to revive groups that have lost their quorum.

#ifndef ADMIN_REVIVAL_H
#define ADMIN_REVIVAL_H

#include "dtkv/service/cluster/admin_cluster.h"
#include "transport/protocol/protocol_revival.h"

typedef struct {
    protocol_revive_t request;    // The caller sets this.
    int code;                     // Of dt_client.h. DT_BAD_CHANGE: the group is not lost.
    char why[CLUSTER_TEXT_BYTES]; // The reason of a failure. May be empty.
    protocol_revived_t revived;   // Set on success.
} admin_revival_t;

// Send group_revive for each item whose code is DT_SUCCESS, and wait for the replies. The node waits
// for the lost nodes each time, so many requests are sent together.
void admin_revive (dt_client_t *client, uint32_t timeout_ms, admin_revival_t *items, size_t count);

#endif // ADMIN_REVIVAL_H
