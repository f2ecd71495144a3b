#include "raft/engine/node_listen.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "transport/protocol/protocol_endpoint.h"

const char *node_listen_read (const char *text, bool near, char endpoint[NODE_LISTEN_BYTES])
{
    char host[PROTOCOL_HOST_BYTES];
    char copy[NODE_LISTEN_BYTES];
    size_t bytes = strlen (text);
    if (bytes > 0 && strspn (text, "0123456789") == bytes) {
        if (!near) {
            return "a port alone is not enough; add the host name or address that other nodes "
                   "connect to";
        }
        snprintf (copy, sizeof copy, "127.0.0.1:%s", text);
        text = copy;
        bytes = strlen (text);
    }
    const char *why = protocol_endpoint_read (text, bytes, endpoint, NODE_LISTEN_BYTES);
    if (!why && protocol_endpoint_host (endpoint, host) && strcasecmp (host, "localhost") == 0) {
        char port[8];
        snprintf (port, sizeof port, "%s", strrchr (endpoint, ':') + 1);
        snprintf (endpoint, NODE_LISTEN_BYTES, "tcp://127.0.0.1:%s", port);
    }
    return why;
}

bool node_listen_is_near (const char *endpoint)
{
    char host[PROTOCOL_HOST_BYTES];
    struct in_addr ipv4;
    struct in6_addr ipv6;
    if (!protocol_endpoint_host (endpoint, host)) {
        return true;
    }
    if (inet_pton (AF_INET, host, &ipv4) == 1) {
        return ntohl (ipv4.s_addr) >> 24 == IN_LOOPBACKNET;
    }
    return inet_pton (AF_INET6, host, &ipv6) == 1 && IN6_IS_ADDR_LOOPBACK (&ipv6);
}
