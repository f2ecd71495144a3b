// admin_link - sends requests to one node of a cluster, by the client library or by node calls.
//
// All calls block and return the codes of dt_client.h. A link is used by one thread at a time.

#ifndef ADMIN_LINK_H
#define ADMIN_LINK_H

#include "dtkv/client/dt_client_group.h"
#include "dtkv/service/cluster/admin_node.h"

enum {
    ADMIN_ASK_MS = 2000, // A dead node must not hold up the others.
    ADMIN_WHY_BYTES = 512,
    ADMIN_LINK_WINDOW = 256, // Most requests in flight to one node, which has other clients too.
};

// How to reach a cluster, and what to ask it. Everything is borrowed.
typedef struct {
    dt_client_t *client;   // Connected to any node. NULL if there is `send`.
    const char *endpoints; // Where a survey starts, separated by commas. May be NULL.
    // Open a client with the caller's credentials. After a failure, `why` is empty unless there is
    // more to say than that the node does not answer. Several threads call this at once.
    int (*open) (void *context, dt_client_t **client_p, const dt_client_options_t *options,
                 char why[ADMIN_WHY_BYTES]);
    void (*close) (void *context, dt_client_t *client); // NULL: dt_client_close.

    // A node has this in place of the above. It sends a request to a node, 0 being itself, and sets
    // the result, which is valid until the next call. Only the caller's thread calls it.
    void (*send) (void *context, uint32_t node_id, uint32_t operation, dt_bytes_t body,
                  uint32_t group, dt_result_t *result);
    uint32_t node_id; // Of that node.
    uint64_t cluster_id;

    void *context;                // For the functions.
    uint32_t flags;               // ADMIN_CLUSTER_*.
    uint32_t timeout_ms;          // Of one request; 0: 5 seconds.
    uint32_t group;               // If not 0, a survey also follows the referrals to this group.
    const dt_group_node_t *nodes; // A survey asks these nodes in any case.
    uint32_t nodes_count;
    const uint32_t *only_groups; // If not NULL, nodes are asked only about these groups.
    uint32_t only_groups_count;
} admin_cluster_source_t;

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

// Send a request, as dt_client_admin does, and set `result`.
int admin_link_ask (admin_link_t *self, uint32_t operation, dt_bytes_t body,
                    dt_call_options_t options);
int admin_link_ask_number (admin_link_t *self, uint32_t operation, uint64_t number,
                           dt_call_options_t options);

// Send a request without a body, as dt_client_admin_async does. The callback may run at once.
int admin_link_post (admin_link_t *self, uint32_t operation, dt_call_options_t options,
                     dt_callback_t *callback, void *user);

// The status of a group at the link's node, or at any node if the address had no id.
admin_node_t admin_link_status (admin_link_t *self, uint32_t group);

#endif // ADMIN_LINK_H
