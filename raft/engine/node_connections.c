#include "raft/engine/node_connections.h"

#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "raft/engine/node_descriptors.h"

int node_port_of_endpoint (const char *endpoint)
{
    const char *colon = strncmp (endpoint, "tcp://", 6) == 0 ? strrchr (endpoint, ':') : NULL;
    return colon ? atoi (colon + 1) : 0;
}

int node_port_of (int fd)
{
    struct sockaddr_storage address = {0};
    socklen_t bytes = sizeof address;
    if (getsockname (fd, (struct sockaddr *) &address, &bytes) != 0) {
        return -1;
    }
    return address.ss_family == AF_INET    ? ntohs (((struct sockaddr_in *) &address)->sin_port)
           : address.ss_family == AF_INET6 ? ntohs (((struct sockaddr_in6 *) &address)->sin6_port)
                                           : -1;
}

int node_listens (int fd)
{
    int listens = 0;
    socklen_t bytes = sizeof listens;
    return getsockopt (fd, SOL_SOCKET, SO_ACCEPTCONN, &listens, &bytes) == 0 && listens;
}

typedef struct {
    const int *ports;
    int *counts;
    int ports_count;
} s_tally_t;

static void s_count (void *argument, int fd)
{
    const s_tally_t *tally = argument;
    const int port = node_port_of (fd);
    for (int i = 0; i < tally->ports_count && port > 0; i++) {
        tally->counts[i] += port == tally->ports[i] && !node_listens (fd);
    }
}

void node_count_connections (const int *ports, int *counts, int ports_count)
{
    memset (counts, 0, (size_t) ports_count * sizeof *counts);
    node_descriptors_each (s_count, &(s_tally_t){ports, counts, ports_count});
}
