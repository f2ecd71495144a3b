#include "dtkv/node/node_address.h"

#include <net/if.h>
#include <netdb.h>
#include <stdio.h>
#include <string.h>

#include "transport/protocol/protocol_endpoint.h"

static const char s_part[] = "node"; // in log lines

static bool s_is_host_name (const char *host)
{
    return strcmp (host, "*") != 0 && !strchr (host, ':') &&
           strspn (host, "0123456789.") != strlen (host) && if_nametoindex (host) == 0;
}

// Returns 0 or a code of getaddrinfo.
static int s_look_up (const char *host, int family, char address[INET6_ADDRSTRLEN])
{
    const struct addrinfo hints = {.ai_family = family, .ai_socktype = SOCK_STREAM};
    struct addrinfo *found = NULL;
    int rc = getaddrinfo (host, NULL, &hints, &found);
    if (rc == 0) {
        rc = getnameinfo (found->ai_addr, found->ai_addrlen, address, INET6_ADDRSTRLEN, NULL, 0,
                          NI_NUMERICHOST);
        freeaddrinfo (found);
    }
    return rc;
}

bool node_address_resolve (const char *endpoint, const dt_env_t *env,
                           char resolved[NODE_LISTEN_BYTES])
{
    char host[PROTOCOL_HOST_BYTES];
    char address[INET6_ADDRSTRLEN];
    snprintf (resolved, NODE_LISTEN_BYTES, "%s", endpoint);
    if (!*endpoint || !protocol_endpoint_host (endpoint, host) || !s_is_host_name (host)) {
        return false;
    }
    const char *port = strrchr (endpoint, ':');
    if (s_look_up (host, AF_INET, address) == 0) {
        snprintf (resolved, NODE_LISTEN_BYTES, "tcp://%s%s", address, port);
    } else {
        int rc = s_look_up (host, AF_INET6, address);
        if (rc != 0) {
            dt_log_warn (env, s_part, "cannot resolve the host name %s: %s", host,
                         gai_strerror (rc));
            return false;
        }
        snprintf (resolved, NODE_LISTEN_BYTES, "tcp://[%s]%s", address, port);
    }
    if (node_listen_is_near (resolved)) {
        dt_log_warn (env, s_part,
                     "%s resolves to %s here, which other machines cannot reach; check /etc/hosts",
                     host, address);
    }
    return true;
}
