#include "transport/tcp/tcp_listen.h"

#include <errno.h>
#include <netdb.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/dt_error.h"
#include "transport/protocol/protocol_endpoint.h"

static const char s_part[] = "http"; // in log lines

int tcp_listen_at (const struct sockaddr *address, socklen_t bytes, int backlog,
                   void (*prepare) (int fd))
{
    int one = 1;
    int none = 0;
    int fd = socket (address->sa_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd >= 0) {
        (void) setsockopt (fd, SOL_SOCKET, SO_REUSEADDR, &one, sizeof one);
        (void) setsockopt (fd, IPPROTO_IPV6, IPV6_V6ONLY, &none, sizeof none);
        if (prepare) {
            prepare (fd);
        }
        if (bind (fd, address, bytes) == 0 && listen (fd, backlog) == 0) {
            return fd;
        }
        int error = errno;
        close (fd);
        errno = error;
    }
    return -1;
}

// Listen at the first address of a host, or at all local addresses if host is NULL. On failure,
// returns -1 and the reason is in *rc (a code of getaddrinfo) or else in errno.
static int s_listen_for (const char *host, const char *port, int family, int backlog, int *rc)
{
    struct addrinfo hints = {
        .ai_family = family, .ai_socktype = SOCK_STREAM, .ai_flags = AI_PASSIVE};
    struct addrinfo *address = NULL;
    *rc = getaddrinfo (host, port, &hints, &address);
    int fd = *rc == 0 ? tcp_listen_at (address->ai_addr, address->ai_addrlen, backlog, NULL) : -1;
    int error = errno;
    if (address) {
        freeaddrinfo (address);
    }
    errno = error;
    return fd;
}

void tcp_listen_name (int fd, bool any_as_ipv4, char name[TCP_ADDRESS_BYTES])
{
    struct sockaddr_storage address;
    socklen_t bytes = sizeof address;
    char host[64] = "", port[16] = "";
    if (getsockname (fd, (struct sockaddr *) &address, &bytes) == 0) {
        (void) getnameinfo ((struct sockaddr *) &address, bytes, host, sizeof host, port,
                            sizeof port, NI_NUMERICHOST | NI_NUMERICSERV);
    }
    bool everywhere = any_as_ipv4 && strcmp (host, "::") == 0;
    bool v6 = strchr (host, ':') && !everywhere;
    snprintf (name, TCP_ADDRESS_BYTES, "%s%s%s:%s", v6 ? "[" : "", everywhere ? "0.0.0.0" : host,
              v6 ? "]" : "", port);
}

int tcp_listen (const dt_env_t *env, const char *what, const char *endpoint, int backlog,
                int *socket, char address[TCP_ADDRESS_BYTES])
{
    char host[PROTOCOL_HOST_BYTES];
    if (!protocol_endpoint_host (endpoint, host)) {
        dt_log_error (env, s_part, "%s: %s is not an endpoint like tcp://127.0.0.1:9333", what,
                      endpoint);
        return DT_ERR_INVALID;
    }
    int rc = 0;
    bool everywhere = strcmp (host, "*") == 0;
    const char *port = strrchr (endpoint, ':') + 1;
    port = strcmp (port, "*") == 0 ? "0" : port;
    int fd = everywhere ? s_listen_for (NULL, port, AF_INET6, backlog, &rc) : -1; // IPv4 as well
    if (fd < 0) {
        fd = s_listen_for (everywhere ? NULL : host, port, AF_UNSPEC, backlog, &rc);
    }
    if (fd < 0) {
        int error = errno;
        dt_log_error (env, s_part, "%s: cannot listen on %s: %s; choose another address", what,
                      endpoint, rc ? gai_strerror (rc) : strerror (error));
        return rc == 0 && error == EADDRINUSE ? DT_ERR_IN_USE : DT_ERR_INVALID;
    }
    tcp_listen_name (fd, true, address);
    *socket = fd;
    return 0;
}
