#include "transport/security/pending_handshakes_linux.h"

#include <fcntl.h>
#include <linux/sockios.h>
#include <linux/tcp.h>
#include <netinet/in.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

// The descriptor may have been reused for something else since libzmq reported it.
static bool s_is_at_port (int fd, uint16_t port)
{
    union {
        struct sockaddr any;
        struct sockaddr_in v4;
        struct sockaddr_in6 v6;
    } address = {.v6 = {0}};
    socklen_t bytes = sizeof address;
    if (getsockname (fd, &address.any, &bytes) != 0) {
        return false;
    }
    return (address.any.sa_family == AF_INET && ntohs (address.v4.sin_port) == port) ||
           (address.any.sa_family == AF_INET6 && ntohs (address.v6.sin6_port) == port);
}

// The queue is read first: bytes that are acknowledged in between then count twice instead of not at
// all, so a finished handshake never looks unfinished.
static bool s_measure (pending_handshake_t *connection)
{
    int queued = 0;
    int unread = 0;
    struct tcp_info info = {0};
    socklen_t bytes = sizeof info;
    if (!s_is_at_port (connection->fd, connection->port) ||
        ioctl (connection->fd, SIOCOUTQ, &queued) != 0 ||
        getsockopt (connection->fd, IPPROTO_TCP, TCP_INFO, &info, &bytes) != 0 ||
        ioctl (connection->fd, SIOCINQ, &unread) != 0) {
        return false;
    }
    connection->received = info.tcpi_bytes_received;
    connection->read =
        connection->received > (uint64_t) unread ? connection->received - (uint64_t) unread : 0;
    connection->written = info.tcpi_bytes_acked + (uint64_t) queued;
    return true;
}

// Most connections are idle, and one system call instead of four shows that.
static bool s_measure_unless_idle (pending_handshake_t *connection)
{
    struct tcp_info info = {0};
    socklen_t bytes = sizeof info;
    const bool is_idle = connection->read > 0 &&
                         getsockopt (connection->fd, IPPROTO_TCP, TCP_INFO, &info, &bytes) == 0 &&
                         info.tcpi_bytes_received == connection->read &&
                         info.tcpi_bytes_acked == connection->written && info.tcpi_unacked == 0 &&
                         info.tcpi_notsent_bytes == 0;
    return is_idle || s_measure (connection);
}

// A duplicate of the descriptor cannot become another connection between the check and the reset.
// A process that has no descriptor left takes that small risk.
static void s_close (const pending_handshake_t *connection)
{
    int duplicate = fcntl (connection->fd, F_DUPFD_CLOEXEC, 0);
    pending_handshake_t now = *connection;
    now.fd = duplicate >= 0 ? duplicate : connection->fd;
    if (s_measure (&now) && now.received >= connection->received) {
        // This resets the connection. After shutdown, libzmq would still read all that is queued.
        const struct sockaddr nowhere = {.sa_family = AF_UNSPEC};
        if (connect (now.fd, &nowhere, sizeof nowhere) != 0) {
            (void) shutdown (now.fd, SHUT_RDWR);
        }
    }
    if (duplicate >= 0) {
        close (duplicate);
    }
}

const pending_handshake_ops_t pending_handshakes_linux = {.measure = s_measure_unless_idle,
                                                          .close = s_close};
