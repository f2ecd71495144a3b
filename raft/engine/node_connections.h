// node_connections - which of this process's descriptors are TCP connections to a port of its own.
// libzmq does not tell how many it has.

#ifndef NODE_CONNECTIONS_H
#define NODE_CONNECTIONS_H

// The TCP port in an endpoint like tcp://127.0.0.1:9332; 0: it has none.
int node_port_of_endpoint (const char *endpoint);

// The own port of a TCP socket; -1: the descriptor is none.
int node_port_of (int fd);

// Does the socket wait for connections?
int node_listens (int fd);

// How many connections there are to each of some ports; counts[i] is set for ports[i].
void node_count_connections (const int *ports, int *counts, int ports_count);

#endif // NODE_CONNECTIONS_H
