// tcp_listen - a socket that listens at an endpoint as settings have it, or the reason why not.

#ifndef TCP_LISTEN_H
#define TCP_LISTEN_H

#include "base/dt_env.h"

enum { TCP_ADDRESS_BYTES = 96 };

// Listen at an endpoint like tcp://127.0.0.1:9333 (port *: any free one; host *: everywhere). The
// socket is the caller's; `address` is where it is reached, "127.0.0.1:9333". `what` begins log
// lines that say what is wrong: DT_ERR_IN_USE, DT_ERR_INVALID.
int tcp_listen (const dt_env_t *env, const char *what, const char *endpoint, int *socket,
                 char address[TCP_ADDRESS_BYTES]);

#endif // TCP_LISTEN_H
