#include "transport/zmtp/zmtp_listener.h"

#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "transport/tcp/tcp_listen.h"
#include "transport/zmtp/zmtp_address.h"

static const char s_ipc[] = "ipc://";

// --- addresses -----------------------------------------------------------------------------------

bool zmtp_listener_knows (const char *endpoint)
{
    zmtp_address_t address;
    return zmtp_address_read (&address, endpoint) > 0 &&
           (address.any.sa_family != AF_INET6 || address.ipv6.sin6_scope_id == 0);
}

static bool s_is_everywhere (const char *endpoint)
{
    return strncmp (endpoint, "tcp://*:", 8) == 0;
}

static void s_name (zmtp_listener_t *self, const char *endpoint)
{
    if (self->local) {
        snprintf (self->endpoint, sizeof self->endpoint, "%s", endpoint);
    } else {
        char address[TCP_ADDRESS_BYTES];
        tcp_listen_name (self->fd, s_is_everywhere (endpoint), address);
        snprintf (self->endpoint, sizeof self->endpoint, "tcp://%s", address);
    }
}

// --- listening -----------------------------------------------------------------------------------

// What connections inherit: nothing waits for more to send; clients that vanished without a word are
// found after 30 + 3 * 10 seconds. TCP_USER_TIMEOUT is not set, because it also ends the connection of
// a live client that does not read [tcp(7)].
static void s_set (int fd)
{
    static const struct {
        int level, name, value;
    } options[] = {
        {SOL_SOCKET, SO_KEEPALIVE, 1},   {IPPROTO_TCP, TCP_NODELAY, 1},
        {IPPROTO_TCP, TCP_KEEPIDLE, 30}, {IPPROTO_TCP, TCP_KEEPINTVL, 10},
        {IPPROTO_TCP, TCP_KEEPCNT, 3},
    };
    for (size_t i = 0; i < sizeof options / sizeof *options; i++) {
        (void) setsockopt (fd, options[i].level, options[i].name, &options[i].value, sizeof (int));
    }
}

static int s_bind (const zmtp_address_t *address, socklen_t bytes, int backlog)
{
    bool local = address->any.sa_family == AF_UNIX;
    if (local) {
        (void) unlink (address->path.sun_path); // of a process that is gone
    }
    return tcp_listen_at (&address->any, bytes, backlog, local ? NULL : s_set);
}

// An IPv6 socket takes both; where there is no IPv6, the other one has to do.
static int s_bind_everywhere (const zmtp_address_t *ipv4, int backlog)
{
    zmtp_address_t both = {.ipv6 = {.sin6_family = AF_INET6,
                                    .sin6_port = ipv4->ipv4.sin_port,
                                    .sin6_addr = IN6ADDR_ANY_INIT}};
    int fd = s_bind (&both, sizeof both.ipv6, backlog);
    return fd < 0 && errno == EAFNOSUPPORT ? s_bind (ipv4, sizeof ipv4->ipv4, backlog) : fd;
}

int zmtp_listener_open (zmtp_listener_t *self, const dt_env_t *env, const char *endpoint,
                        int backlog)
{
    zmtp_address_t address;
    socklen_t bytes = zmtp_address_read (&address, endpoint);
    *self = (zmtp_listener_t){.fd = -1};
    self->local = strncmp (endpoint, s_ipc, sizeof s_ipc - 1) == 0;
    int why = bytes == 0 ? EINVAL : zmq_edge_is_taken (endpoint) ? EADDRINUSE : 0;
    if (why == 0) {
        self->fd = s_is_everywhere (endpoint) ? s_bind_everywhere (&address, backlog)
                                              : s_bind (&address, bytes, backlog);
        why = self->fd < 0 ? errno : 0;
    }
    if (why != 0) {
        return zmq_edge_bind_failed (env, endpoint, why);
    }
    s_name (self, endpoint);
    return 0;
}

int zmtp_listener_share (zmtp_listener_t *self, const dt_env_t *env, const char *endpoint, int fd)
{
    self->local = strncmp (endpoint, s_ipc, sizeof s_ipc - 1) == 0;
    self->fd = fcntl (fd, F_DUPFD_CLOEXEC, 0);
    if (self->fd < 0) {
        return zmq_edge_bind_failed (env, endpoint, errno);
    }
    snprintf (self->endpoint, sizeof self->endpoint, "%s", endpoint);
    return 0;
}

void zmtp_listener_close (zmtp_listener_t *self)
{
    if (*self->endpoint) {
        close (self->fd);
        *self = (zmtp_listener_t){.fd = -1};
    }
}

int zmtp_listener_accept (const zmtp_listener_t *self, uint32_t *uid)
{
    struct ucred user = {.uid = (uid_t) -1};
    socklen_t bytes = sizeof user;
    int fd = accept4 (self->fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
    if (fd >= 0 && self->local) {
        (void) getsockopt (fd, SOL_SOCKET, SO_PEERCRED, &user, &bytes);
    }
    *uid = user.uid;
    return fd;
}
