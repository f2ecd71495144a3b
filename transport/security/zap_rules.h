// zap_rules - who is let in at which kind of listener, and as whom. Pure.
//
// | domain  | listener                         | who connects                                   |
// |---------|----------------------------------|------------------------------------------------|
// | clients | for clients, encrypted           | as the table of clients' keys says             |
// | nodes   | for nodes, encrypted             | as the table of nodes' keys says               |
// | nodes   | for nodes, plain (allow-plain)   | anybody as ZAP_PLAIN_NODE, if `plain_nodes`    |
// | local   | the admin socket (a unix socket) | root and the node's own user are the           |
// |         |                                  | administrator, others nobody: the kernel says  |
// | api     | zmq-api, encrypted               | anybody as nobody: each request has a token    |
//
// Everything else is refused: a listener that was given a domain by mistake is shut, not open.

#ifndef ZAP_RULES_H
#define ZAP_RULES_H

#include "transport/security/key_table.h"
#include "transport/security/zap_request.h"

typedef enum {
    ZAP_CLIENTS,
    ZAP_NODES,
    ZAP_LOCAL,
    ZAP_API,
    ZAP_DOMAINS,
} zap_domain_t;

enum { ZAP_ADMINISTRATOR = 1 }; // the number of the local administrator; 0: nobody in particular

// The numbers of a connection that is over its principal's limit or share of connections. It is let
// in only to be told so: all its requests are refused, and it is closed soon after the first.
enum { ZAP_OVER_OWN_LIMIT = INT32_MAX - 1, ZAP_OVER_SHARE = INT32_MAX };

static inline bool zap_is_surplus (uint64_t who)
{
    return who == ZAP_OVER_OWN_LIMIT || who == ZAP_OVER_SHARE;
}

// The number of a plain connection at the endpoint for nodes. It is not the number of any node key,
// because those have a node id in their lower half.
#define ZAP_PLAIN_NODE (UINT64_C (1) << 32)

typedef struct {
    key_table_t tables[ZAP_DOMAINS]; // owned; that of ZAP_LOCAL is not used
    uint32_t uid;                    // the node's own user
    bool plain_nodes;                // The node has a plain listener for other nodes.
} zap_rules_t;

void zap_rules_deinit (zap_rules_t *self);

// The name a listener is given.
const char *zap_domain_name (zap_domain_t domain);

// The domain of a request; ZAP_DOMAINS: none of ours.
zap_domain_t zap_domain_find (const zap_frame_t *name);

// Judge who asks. *number is set if he is let in.
key_verdict_t zap_rules_judge (const zap_rules_t *self, const zap_request_t *request,
                               uint64_t *number);

#endif // ZAP_RULES_H
