#include "transport/zmq_edge.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <time.h>
#include <unistd.h>

#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "transport/protocol/protocol_envelope.h"
#include "transport/zmq_census.h"

#define ZERO_COPY_BYTES_MIN (16 * 1024) // from here on moving memory is cheaper than copying it
#define REBIND_TRIES        5000        // a second
#define DRAIN_FRAMES_MAX    1000 // frames dropped per call, so that one client cannot hold us

static __thread char s_thread_mark;

const void *zmq_edge_thread (void)
{
    return &s_thread_mark;
}

int zmq_edge_error (int zmq_errno)
{
    switch (zmq_errno) {
    case EAGAIN:
        return DT_ERR_AGAIN;
    case ETERM:
    case ENOTSOCK:
        return DT_ERR_CLOSED;
    default:
        return DT_ERR_IO;
    }
}

// --- sending -------------------------------------------------------------------------------------

// libzmq reports an interrupted call although nothing was sent or received: try again [ZMQ-12].
int zmq_edge_send (void *socket, const void *data, size_t bytes, int flags)
{
    int rc;
    do {
        rc = zmq_send (socket, data, bytes, flags | ZMQ_DONTWAIT);
    } while (rc < 0 && errno == EINTR);
    return rc;
}

int zmq_edge_send_route (void *socket, const transport_route_t *route)
{
    size_t at = transport_route_connection_bytes (route);
    int rc = zmq_edge_send (socket, route->data, at, ZMQ_SNDMORE);
    for (; rc >= 0 && at < route->bytes; at += 1 + (size_t) route->data[at]) {
        rc = zmq_edge_send (socket, route->data + at + 1, route->data[at], ZMQ_SNDMORE);
    }
    return rc;
}

static int s_send_message (void *socket, zmq_msg_t *frame)
{
    int rc;
    do {
        rc = zmq_msg_send (frame, socket, ZMQ_DONTWAIT);
    } while (rc < 0 && errno == EINTR);
    return rc < 0 ? zmq_edge_error (errno) : 0;
}

int zmq_edge_send_counted (void *socket, port_zmq_account_t *account, dt_buffer_t *body)
{
    size_t bytes = body->bytes;
    bool move = bytes >= ZERO_COPY_BYTES_MIN;
    uint8_t *memory = move ? body->data : dt_memdup (body->data, bytes);
    void *hint = port_zmq_ledger_enter (account, bytes);
    zmq_msg_t frame;
    if (zmq_msg_init_data (&frame, memory, bytes, port_zmq_ledger_return, hint) != 0) {
        port_zmq_ledger_return (move ? NULL : memory, hint);
        return DT_ERR_IO;
    }
    int rc = s_send_message (socket, &frame);
    if (rc != 0) {
        if (move) {
            port_zmq_ledger_keep (hint);
        }
        zmq_msg_close (&frame);
        return rc;
    }
    if (move) {
        *body = (dt_buffer_t){0};
    } else {
        dt_buffer_clear (body);
    }
    return 0;
}

// --- receiving -----------------------------------------------------------------------------------

static inline int s_receive_frame (void *socket, zmq_msg_t *frame)
{
    int rc;
    do {
        rc = zmq_msg_recv (frame, socket, ZMQ_DONTWAIT);
    } while (rc < 0 && errno == EINTR);
    return rc;
}

// Drop the rest of the current message, at most DRAIN_FRAMES_MAX frames of it; none is kept.
static int s_drain (zmq_edge_reader_t *reader)
{
    zmq_msg_t frame;
    zmq_msg_init (&frame);
    int rc = DT_ERR_MALFORMED;
    for (int i = 0; i < DRAIN_FRAMES_MAX && reader->draining; i++) {
        if (s_receive_frame (reader->socket, &frame) < 0) {
            rc = zmq_edge_error (errno);
            break;
        }
        reader->draining = zmq_msg_more (&frame);
    }
    zmq_msg_close (&frame);
    return rc;
}

static int s_refuse (zmq_edge_reader_t *reader, zmq_msg_t *frame, transport_counters_t *counters)
{
    counters->malformed++;
    reader->draining = zmq_msg_more (frame);
    return reader->draining ? s_drain (reader) : DT_ERR_MALFORMED;
}

static void s_release (void *owner)
{
    zmq_msg_close (owner);
    free (owner);
}

// Hand a frame out as the body of a message.
static void s_hand_out (zmq_msg_t *frame, transport_message_t *message)
{
    zmq_msg_t *owner = dt_malloc (sizeof *owner);
    zmq_msg_init (owner);
    zmq_msg_move (owner, frame);
    message->data = zmq_msg_data (owner);
    message->bytes = zmq_msg_size (owner);
    message->owner = owner;
    message->release = s_release;
}

// The number that whoever let the connection in gave it (security/zap_server_zmq.h). Asked of the
// body: libzmq 4.3.4 forgets the first frame's after a poll.
static uint64_t s_who (zmq_msg_t *body)
{
    const char *text = zmq_msg_gets (body, "User-Id");
    uint64_t who = 0;
    for (; text && *text >= '0' && *text <= '9'; text++) { // Several times as fast as strtoull.
        who = who * 10 + (uint64_t) (*text - '0');
    }
    return who;
}

// Read an envelope and a delimiter, of which *frame is the first frame. The body ends up in *frame.
static int s_receive_prefix (zmq_edge_reader_t *reader, transport_message_t *message,
                             zmq_msg_t *frame, transport_counters_t *counters)
{
    protocol_envelope_t envelope;
    envelope.frames = envelope.bytes = 0;
    do {
        const size_t bytes = zmq_msg_size (frame);
        if (message->delimiter || (bytes > 0 && !protocol_envelope_fits (&envelope, bytes))) {
            (void) transport_route_add_envelope (&message->route, envelope.data, envelope.bytes);
            return s_refuse (reader, frame, counters);
        }
        if (bytes > 0) {
            protocol_envelope_add (&envelope, zmq_msg_data (frame), bytes);
        }
        message->delimiter = bytes == 0;
        if (s_receive_frame (reader->socket, frame) < 0) {
            return zmq_edge_error (errno);
        }
    } while (zmq_msg_more (frame));
    const bool fits = envelope.bytes == 0 ||
                      transport_route_add_envelope (&message->route, envelope.data, envelope.bytes);
    return fits ? 0 : s_refuse (reader, frame, counters);
}

// Read the frames of one message. The body ends up in *frame.
static int s_receive_message (zmq_edge_reader_t *reader, bool delimiter,
                              transport_message_t *message, zmq_msg_t *frame,
                              transport_counters_t *counters)
{
    if (s_receive_frame (reader->socket, frame) < 0) {
        return zmq_edge_error (errno);
    }
    size_t route_bytes = zmq_msg_size (frame);
    if (!zmq_msg_more (frame) || route_bytes > TRANSPORT_ROUTE_BYTES_MAX) {
        return s_refuse (reader, frame, counters);
    }
    message->route.door = reader->door;
    message->route.bytes = (uint8_t) route_bytes;
    message->route.envelope_bytes = 0;
    memcpy (message->route.data, zmq_msg_data (frame), route_bytes);

    // The frames of a message arrive together, so a missing one is an error of the socket.
    if (s_receive_frame (reader->socket, frame) < 0) {
        return zmq_edge_error (errno);
    }
    message->delimiter = false;
    if (!zmq_msg_more (frame)) {
        return 0;
    }
    return delimiter ? s_receive_prefix (reader, message, frame, counters)
                     : s_refuse (reader, frame, counters);
}

int zmq_edge_receive_routed (zmq_edge_reader_t *reader, bool delimiter,
                             transport_message_t *message, transport_counters_t *counters)
{
    if (__builtin_expect (reader->draining, 0)) {
        return s_drain (reader);
    }
    // On the stack first: most calls that find nothing then cost no allocation.
    zmq_msg_t frame;
    zmq_msg_init (&frame);
    int rc = s_receive_message (reader, delimiter, message, &frame, counters);
    if (rc == 0) {
        message->who = reader->judged ? s_who (&frame) : 0;
        if (reader->meter) {
            zmq_census_report (reader->meter, &message->route, &frame, message->who);
        }
        s_hand_out (&frame, message);
        counters->received++;
        counters->received_bytes += message->bytes;
    }
    zmq_msg_close (&frame);
    return rc;
}

const char *zmq_edge_sender (const transport_message_t *message)
{
    const char *address = zmq_msg_gets (message->owner, "Peer-Address");
    return address ? address : "";
}

bool zmq_edge_has_sender_gone (const transport_message_t *message)
{
    struct pollfd source = {.fd = zmq_msg_get (message->owner, ZMQ_SRCFD), .events = POLLRDHUP};
    return poll (&source, 1, 0) > 0;
}

int zmq_edge_receive_plain (zmq_edge_reader_t *reader, transport_message_t *message,
                            transport_counters_t *counters)
{
    if (reader->draining) {
        return s_drain (reader);
    }
    zmq_msg_t frame;
    zmq_msg_init (&frame);
    int rc = s_receive_frame (reader->socket, &frame) < 0 ? zmq_edge_error (errno) : 0;
    if (rc == 0 && zmq_msg_more (&frame)) {
        rc = s_refuse (reader, &frame, counters);
    } else if (rc == 0) {
        s_hand_out (&frame, message);
    }
    zmq_msg_close (&frame);
    return rc;
}

// --- options and binding -------------------------------------------------------------------------

int zmq_edge_limit (void *socket, size_t frame_bytes_max)
{
    int64_t bytes_max = (int64_t) frame_bytes_max;
    return zmq_setsockopt (socket, ZMQ_MAXMSGSIZE, &bytes_max, sizeof bytes_max) ? errno : 0;
}

int zmq_edge_configure (void *socket, const zmq_edge_option_t *options, size_t count,
                        size_t frame_bytes_max)
{
    for (size_t i = 0; i < count; i++) {
        if (zmq_setsockopt (socket, options[i].option, &options[i].value,
                            sizeof options[i].value) != 0) {
            return errno;
        }
    }
    return zmq_edge_limit (socket, frame_bytes_max);
}

int zmq_edge_choose_threads (void *socket, uint64_t threads)
{
    return zmq_setsockopt (socket, ZMQ_AFFINITY, &threads, sizeof threads) ? errno : 0;
}

int zmq_edge_choose_callers (void *socket, bool only_this_process)
{
    const pid_t pid = getpid ();
    // A libzmq that cannot filter has no filter to clear either.
    (void) zmq_setsockopt (socket, ZMQ_IPC_FILTER_PID, NULL, 0);
    return only_this_process && zmq_setsockopt (socket, ZMQ_IPC_FILTER_PID, &pid, sizeof pid) != 0
               ? errno
               : 0;
}

int zmq_edge_bind_failed (const dt_env_t *env, const char *endpoint, int zmq_errno)
{
    switch (zmq_errno) {
    case EADDRINUSE:
        dt_log_error (env, "transport",
                      "cannot listen on %s: another process is using it; stop that process or "
                      "choose another port",
                      endpoint);
        return DT_ERR_IN_USE;
    case EACCES:
    case EPERM:
        dt_log_error (env, "transport",
                      "cannot listen on %s: not permitted (ports below 1024 require root or "
                      "CAP_NET_BIND_SERVICE)",
                      endpoint);
        return DT_ERR_PERMISSION;
    case EINVAL:
    case ENODEV:
    case EADDRNOTAVAIL:
    case EPROTONOSUPPORT:
    case ENOCOMPATPROTO:
    case ENAMETOOLONG:
    case ENOENT:
        dt_log_error (env, "transport", "cannot listen on %s: %s%s", endpoint,
                      zmq_strerror (zmq_errno),
                      strncmp (endpoint, "ipc://", 6) == 0
                          ? ""
                          : "; an endpoint looks like tcp://ADDRESS:PORT, where ADDRESS is * or an "
                            "address or interface of this machine");
        return DT_ERR_INVALID;
    default:
        dt_log_error (env, "transport", "cannot listen on %s: %s", endpoint,
                      zmq_strerror (zmq_errno));
        return DT_ERR_IO;
    }
}

bool zmq_edge_is_taken (const char *endpoint)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    const char *path = endpoint + strlen ("ipc://");
    if (strncmp (endpoint, "ipc://", 6) != 0 || strchr ("@*", *path) ||
        strlen (path) >= sizeof address.sun_path) {
        return false;
    }
    strcpy (address.sun_path, path);
    int fd = socket (AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    bool taken = fd >= 0 && (connect (fd, (struct sockaddr *) &address, sizeof address) == 0 ||
                             errno == EAGAIN); // its backlog is full
    if (fd >= 0) {
        close (fd);
    }
    return taken;
}

bool zmq_edge_is_ipv6 (const char *endpoint)
{
    return strncmp (endpoint, "tcp://[", 7) == 0;
}

// Interfaces are left alone: with IPv6 on, libzmq would take another one of their addresses.
static int s_choose_family (void *socket, const char *endpoint)
{
    int ipv6 = zmq_edge_is_ipv6 (endpoint) || strncmp (endpoint, "tcp://*:", 8) == 0;
    return zmq_setsockopt (socket, ZMQ_IPV6, &ipv6, sizeof ipv6) ? errno : 0;
}

static const char s_both[] = "tcp://[::]:", s_everywhere[] = "tcp://0.0.0.0:";

// Everywhere is called 0.0.0.0, which programs without IPv6 can connect to as well.
static void s_name_everywhere (const char *endpoint, char *bound)
{
    if (strncmp (endpoint, "tcp://*:", 8) == 0 && strncmp (bound, s_both, sizeof s_both - 1) == 0) {
        char port[8];
        snprintf (port, sizeof port, "%s", bound + sizeof s_both - 1);
        snprintf (bound, ZMQ_EDGE_ENDPOINT_BYTES_MAX, "%s%s", s_everywhere, port);
    }
}

int zmq_edge_bind (void *socket, const dt_env_t *env, const char *endpoint, int zmq_errno,
                   char bound[ZMQ_EDGE_ENDPOINT_BYTES_MAX])
{
    size_t bytes = ZMQ_EDGE_ENDPOINT_BYTES_MAX;
    if (zmq_errno == 0) {
        zmq_errno = s_choose_family (socket, endpoint);
    }
    if (zmq_errno == 0 && zmq_edge_is_taken (endpoint)) {
        zmq_errno = EADDRINUSE;
    }
    if (zmq_errno == 0 && (zmq_bind (socket, endpoint) != 0 ||
                           zmq_getsockopt (socket, ZMQ_LAST_ENDPOINT, bound, &bytes) != 0)) {
        zmq_errno = errno;
    }
    if (zmq_errno != 0) {
        return zmq_edge_bind_failed (env, endpoint, zmq_errno);
    }
    s_name_everywhere (endpoint, bound);
    return 0;
}

int zmq_edge_rebind (void *socket, const char *bound)
{
    char endpoint[ZMQ_EDGE_ENDPOINT_BYTES_MAX];
    snprintf (endpoint, sizeof endpoint, "%s", bound);
    if (zmq_unbind (socket, endpoint) != 0) {
        if (strncmp (bound, s_everywhere, sizeof s_everywhere - 1) != 0) {
            return errno;
        }
        snprintf (endpoint, sizeof endpoint, "%s%s", s_both, bound + sizeof s_everywhere - 1);
        if (zmq_unbind (socket, endpoint) != 0) {
            return errno;
        }
    }
    int zmq_errno = s_choose_family (socket, endpoint);
    for (int tries = 0; zmq_errno == 0 && zmq_bind (socket, endpoint) != 0; tries++) {
        if (errno != EADDRINUSE || tries == REBIND_TRIES) {
            return errno;
        }
        nanosleep (&(struct timespec){.tv_nsec = 200000}, NULL);
    }
    return zmq_errno;
}
