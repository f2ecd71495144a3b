// dtctl_plain - finds out which nodes accept or have unencrypted connections.

#ifndef DTCTL_PLAIN_H
#define DTCTL_PLAIN_H

#include "dtkv/cli/dtctl.h"
#include "dtkv/service/cluster/admin_node.h"

// Ask node `id` through its client. Only `insecure`, `started_plain` and `plain_peers` of the result
// are meant to be used. They are zero if the node does not tell. A node without groups has no
// status, so it never tells `plain_peers`, and tells the rest only to a principal that may operate.
admin_node_t dtctl_plain_ask (dtctl_t *ctl, dt_client_t *client, uint32_t id);

#endif // DTCTL_PLAIN_H
