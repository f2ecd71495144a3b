// admin_link - sends requests to one node of a cluster, by the client library or by node calls.
//
// All calls block and return the codes of dt_client.h. A link is used by one thread at a time.

#ifndef ADMIN_LINK_H
#define ADMIN_LINK_H

#include "dtkv/service/cluster/admin_node.h"
#include "dtkv/service/service_caller.h"

enum {
    ADMIN_ASK_MS = 2000,     // A dead node must not hold up the others.
    ADMIN_LINK_WINDOW = 256, // Most requests in flight to one node, which has other clients too.
};

#define ADMIN_WHY_TOO_OLD "too old" // The `why` of a node whose version is not supported.

// The node that a link is to reach.
typedef struct {
    uint32_t node_id;     // 0 if it is not known. Node calls need it.
    const char *endpoint; // A client needs it.
    const char *name;     // Clients of one name and endpoint share a connection. NULL: "survey".
    uint32_t connect_ms;  // 0: admin_link_brief_ms.
    uint32_t group;       // These two are the defaults of a client, if they are not 0.
    uint32_t timeout_ms;
    bool is_any_cluster; // The caller judges a node of another cluster by itself.
} admin_address_t;

// All zero is closed.
typedef struct {
    const admin_cluster_source_t *source; // It must outlive the link.
    uint32_t node_id;                     // As in the address; 0 for the nearest node.
    dt_client_t *client;                  // NULL with node calls.
    bool is_opened;                       // `client` is from `open`.
    dt_limits_t limits;                   // Of the node that is there. Node calls set only the ids.
    char why[ADMIN_WHY_BYTES];            // From `open`.
    dt_result_t result;                   // Of the last request.
    dt_result_t *reply;                   // Owned. The same, if a client has accepted the request.
} admin_link_t;

// The timeout of a request that a running node answers at once.
uint32_t admin_link_brief_ms (const admin_cluster_source_t *source);

// Link to the nearest node: that of the source's client, or the one that makes the node calls.
int admin_link_home (admin_link_t *self, const admin_cluster_source_t *source);

// Link to a node. A node of another cluster counts as none, but another node of this cluster does
// not. Close the link also after a failure.
int admin_link_open (admin_link_t *self, const admin_cluster_source_t *source,
                     admin_address_t address);
void admin_link_close (admin_link_t *self);

// Link to a node that may well be down, and wait a second at most. Returns the link's client, or NULL
// with the link closed.
dt_client_t *admin_link_try (admin_link_t *self, const admin_cluster_source_t *source,
                             const char *endpoint);

// Send a request, as dt_client_admin does, and set `result`.
int admin_link_ask (admin_link_t *self, uint32_t operation, dt_bytes_t body,
                    dt_call_options_t options);
int admin_link_ask_number (admin_link_t *self, uint32_t operation, uint64_t number,
                           dt_call_options_t options);

// The same as admin_link_ask, but a client sends the request to this node while that answers. 0: to any.
int admin_link_ask_at (admin_link_t *self, uint32_t node_id, uint32_t operation, dt_bytes_t body,
                       dt_call_options_t options);

// Send a request without a body, as dt_client_admin_async does. The callback may run at once.
int admin_link_post (admin_link_t *self, uint32_t operation, dt_call_options_t options,
                     dt_callback_t *callback, void *user);

// The status of a group at the link's node, or at any node if the address had no id.
admin_node_t admin_link_status (admin_link_t *self, uint32_t group);

// The configuration of the group that the options name. Returns a code. *result_p is set only if a
// request has failed, and the caller frees it. `result_p` may be NULL.
int admin_read_config (dt_client_t *client, dt_call_options_t options, dt_group_t *config,
                       dt_result_t **result_p);

#endif // ADMIN_LINK_H
