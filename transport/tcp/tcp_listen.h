// tcp_listen - listening sockets. They are non-blocking, and those of IPv6 also accept IPv4.

#ifndef TCP_LISTEN_H
#define TCP_LISTEN_H

#include <stdbool.h>
#include <sys/socket.h>

#include "base/dt_env.h"

enum { TCP_ADDRESS_BYTES = 96 };

// Listen at an endpoint like tcp://127.0.0.1:9333 (port *: any free one; host *: all addresses).
// The caller owns *socket; `address` gets its name, "127.0.0.1:9333". Failures are logged with the
// prefix `what`: DT_ERR_IN_USE, DT_ERR_INVALID.
int tcp_listen (const dt_env_t *env, const char *what, const char *endpoint, int backlog,
                int *socket, char address[TCP_ADDRESS_BYTES]);

// Listen at a resolved address. Returns the socket, or -1 and errno. `prepare`, unless it is NULL,
// sets socket options before the first client can connect.
int tcp_listen_at (const struct sockaddr *address, socklen_t bytes, int backlog,
                   void (*prepare) (int fd));

// The "HOST:PORT" of a socket. any_as_ipv4: write [::] as 0.0.0.0, which works without IPv6 too.
void tcp_listen_name (int fd, bool any_as_ipv4, char name[TCP_ADDRESS_BYTES]);

#endif // TCP_LISTEN_H
