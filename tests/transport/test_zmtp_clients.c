// What only the port that speaks ZeroMQ's protocol itself can get wrong: clients of old libraries, clients
// that are silent, many that come at once. What all ports do: test_port_zmq.c.

#include <arpa/inet.h>
#include <check.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>
#include <zmq.h>

#include "base/dt_env_posix.h"
#include "base/dt_error.h"
#include "tests/run_suite.h"
#include "transport/security/zap_rules.h"
#include "transport/zmtp/port_zmtp.h"

#define WAIT_MS 20000
#define HOUR_NS INT64_C (3600000000000)

static dt_env_t s_env;
static int64_t (*s_real_now_ns) (const dt_env_t *self);
static int64_t s_later_ns; // how far the port's clock is ahead
static transport_port_t *s_port;

static int64_t s_now_ns (const dt_env_t *self)
{
    return s_real_now_ns (self) + s_later_ns;
}

static void s_open (const port_zmq_listener_t *listener)
{
    port_zmq_options_t options = {.listeners = listener, .listeners_count = 1};
    ck_assert (port_zmtp_can (&options));
    ck_assert_int_eq (port_zmtp_new (&s_port, &s_env, &options), 0);
}

static void s_setup (void)
{
    dt_env_posix_init (&s_env, STDERR_FILENO, DT_LOG_ERROR);
    s_real_now_ns = s_env.now_ns;
    s_env.now_ns = s_now_ns;
    s_open (&(port_zmq_listener_t){.endpoint = "tcp://127.0.0.1:*"});
}

static void s_teardown (void)
{
    s_port->close (&s_port);
}

// Serve for a moment. True: *message came.
static bool s_serve (transport_message_t *message)
{
    int rc = s_port->receive (s_port, message);
    if (rc == DT_ERR_AGAIN) {
        poll (&(struct pollfd){.fd = s_port->poll_fd (s_port), .events = POLLIN}, 1, 10);
    }
    return rc == 0;
}

static void s_take (transport_message_t *message)
{
    int tries = 0;
    while (!s_serve (message)) {
        ck_assert_int_lt (++tries, WAIT_MS / 10);
    }
}

static int s_connect (void)
{
    struct sockaddr_in address = {
        .sin_family = AF_INET,
        .sin_port = htons ((uint16_t) atoi (strrchr (port_zmtp_endpoint (s_port, 0), ':') + 1)),
        .sin_addr.s_addr = htonl (INADDR_LOOPBACK),
    };
    int fd = socket (AF_INET, SOCK_STREAM, 0);
    ck_assert_int_eq (connect (fd, (struct sockaddr *) &address, sizeof address), 0);
    return fd;
}

// Serve until the client has as many bytes, or the connection's end: how many it has.
static size_t s_read (int fd, uint8_t *data, size_t bytes)
{
    transport_message_t message;
    size_t got = 0;
    for (int tries = 0; got < bytes && tries < WAIT_MS / 10; tries++) {
        ck_assert (!s_serve (&message));
        ssize_t more = recv (fd, data + got, bytes - got, MSG_DONTWAIT);
        if (more == 0) {
            break;
        }
        got += more > 0 ? (size_t) more : 0;
    }
    return got;
}

static bool s_has_ended (int fd)
{
    struct pollfd end = {.fd = fd, .events = POLLRDHUP};
    return poll (&end, 1, 0) == 1 && end.revents & (POLLRDHUP | POLLHUP);
}

static void *s_dealer (void *context, const char *endpoint)
{
    void *dealer = zmq_socket (context, ZMQ_DEALER);
    int zero = 0;
    zmq_setsockopt (dealer, ZMQ_LINGER, &zero, sizeof zero);
    ck_assert_int_eq (zmq_connect (dealer, endpoint), 0);
    return dealer;
}

#define SIGNATURE "\xff\0\0\0\0\0\0\0\1\x7f"

START_TEST (clients_of_old_libraries_are_answered)
{
    static const struct {
        const char *says, *hears;
        size_t says_bytes, hears_bytes;
    } olds[] = {
        {SIGNATURE "\1\5\0\2me\0\3ask", SIGNATURE "\3\6\0\0\0\6answer", 21, 22}, // 2.0
        {"\3\0me\4\0ask", SIGNATURE "\7\0answer", 9, 18},                        // 1.0
    };
    for (int i = 0; i < 2; i++) {
        transport_message_t message;
        uint8_t heard[64];
        int fd = s_connect ();
        ck_assert_int_eq (send (fd, olds[i].says, olds[i].says_bytes, 0), (int) olds[i].says_bytes);
        s_take (&message);
        ck_assert_uint_eq (message.bytes, 3);
        ck_assert_mem_eq (message.data, "ask", 3);
        transport_message_release (&message);
        dt_buffer_t answer = {0};
        dt_buffer_append (&answer, "answer", 6);
        ck_assert_int_eq (s_port->send (s_port, &message.route, false, &answer), 0);
        dt_buffer_deinit (&answer);
        ck_assert_uint_eq (s_read (fd, heard, olds[i].hears_bytes), olds[i].hears_bytes);
        ck_assert_mem_eq (heard, olds[i].hears, olds[i].hears_bytes);
        close (fd);
    }
}
END_TEST

static int s_told; // lines about connections that ended early

static void s_count_told (const dt_env_t *self, dt_log_level_t level, const char *line)
{
    (void) self;
    (void) level;
    s_told += strstr (line, "ended before they completed the handshake") != NULL;
}

START_TEST (who_leaves_on_hearing_the_mechanism_is_in_the_log_and_who_only_knocks_is_not)
{
    s_env.log = s_count_told;
    s_env.log_level = DT_LOG_WARN;
    for (int greets = 0; greets < 2; greets++) {
        uint8_t heard[128];
        int fd = s_connect ();
        if (greets) {
            ck_assert_int_eq (send (fd, SIGNATURE "\3", 11, 0), 11);
        }
        ck_assert_int_eq (shutdown (fd, SHUT_WR), 0);
        ck_assert_uint_eq (s_read (fd, heard, sizeof heard), greets ? 64 : 10);
        ck_assert_int_eq (s_told, greets);
        close (fd);
    }
}
END_TEST

START_TEST (who_says_nothing_is_gone_after_a_while)
{
    uint8_t heard[64];
    int fd = s_connect ();
    ck_assert_uint_eq (s_read (fd, heard, 10), 10);
    ck_assert (!s_has_ended (fd));
    s_later_ns = HOUR_NS;
    ck_assert_uint_eq (s_read (fd, heard, 1), 0);
    ck_assert (s_has_ended (fd));
    close (fd);
}
END_TEST

START_TEST (who_pings_says_how_long_he_may_be_silent)
{
    static const uint8_t ping[] = "\4\7\4PING\0\x64\4\4\3FOO"; // for 10 seconds
    uint8_t heard[64];
    transport_message_t message;
    int fds[2];
    for (int i = 0; i < 2; i++) { // the second one does not ping
        fds[i] = s_connect ();
        ck_assert_int_eq (send (fds[i], SIGNATURE "\1\5\0\0\0\1x", 17, 0), 17);
        s_take (&message);
        transport_message_release (&message);
        ck_assert_uint_eq (s_read (fds[i], heard, 14), 14);
    }
    ck_assert_int_eq (send (fds[0], ping, sizeof ping - 1, 0), sizeof ping - 1);
    ck_assert_uint_eq (s_read (fds[0], heard, 7), 7);
    ck_assert_mem_eq (heard, "\4\5\4PONG", 7);
    s_later_ns = HOUR_NS;
    ck_assert_uint_eq (s_read (fds[0], heard, 1), 0);
    ck_assert (s_has_ended (fds[0]));
    ck_assert (!s_has_ended (fds[1]));
    close (fds[0]);
    close (fds[1]);
}
END_TEST

START_TEST (clients_of_one_name_are_both_heard)
{
    void *context = zmq_ctx_new ();
    void *dealers[2];
    transport_route_t routes[2];
    for (int i = 0; i < 2; i++) {
        transport_message_t message;
        dealers[i] = zmq_socket (context, ZMQ_DEALER);
        zmq_setsockopt (dealers[i], ZMQ_ROUTING_ID, "same", 4);
        ck_assert_int_eq (zmq_connect (dealers[i], port_zmtp_endpoint (s_port, 0)), 0);
        zmq_send (dealers[i], "x", 1, 0);
        s_take (&message);
        transport_route_copy (&routes[i], &message.route);
        transport_message_release (&message);
    }
    ck_assert (!transport_route_equal (&routes[0], &routes[1]));
    zmq_close (dealers[0]);
    zmq_close (dealers[1]);
    zmq_ctx_term (context);
}
END_TEST

START_TEST (frames_of_all_sizes_arrive_whole)
{
    enum { LARGEST = 8 << 20 };
    void *context = zmq_ctx_new ();
    void *dealer = s_dealer (context, port_zmtp_endpoint (s_port, 0));
    uint8_t *body = malloc (LARGEST);
    for (size_t i = 0; i < LARGEST; i++) {
        body[i] = (uint8_t) (i * 2654435761u >> 13);
    }
    for (size_t bytes = 1; bytes <= LARGEST; bytes *= 2) {
        zmq_send (dealer, body, bytes, 0);
        zmq_send (dealer, body, bytes - 1, 0);
    }
    for (size_t bytes = 1; bytes <= LARGEST; bytes *= 2) {
        for (size_t less = 0; less < 2; less++) {
            transport_message_t message;
            s_take (&message);
            ck_assert_uint_eq (message.bytes, bytes - less);
            ck_assert (memcmp (message.data, body, message.bytes) == 0);
            transport_message_release (&message);
        }
    }
    free (body);
    zmq_close (dealer);
    zmq_ctx_term (context);
}
END_TEST

START_TEST (the_kernel_says_who_is_the_administrator)
{
    char folder[] = "/tmp/dt-port-XXXXXX", endpoint[64];
    ck_assert_ptr_nonnull (mkdtemp (folder));
    snprintf (endpoint, sizeof endpoint, "ipc://%s/sock", folder);
    s_port->close (&s_port);
    s_open (&(port_zmq_listener_t){.endpoint = endpoint, .domain = zap_domain_name (ZAP_LOCAL)});
    void *context = zmq_ctx_new ();
    void *dealer = s_dealer (context, endpoint);
    transport_message_t message;
    zmq_send (dealer, "x", 1, 0);
    s_take (&message);
    ck_assert_uint_eq (message.who, ZAP_ADMINISTRATOR);
    transport_message_release (&message);
    zmq_close (dealer);
    zmq_ctx_term (context);
    unlink (endpoint + strlen ("ipc://"));
    ck_assert_int_eq (rmdir (folder), 0);
}
END_TEST

START_TEST (who_comes_while_no_descriptor_is_left_is_heard_later)
{
    uint8_t heard[16];
    int fd = s_connect ();
    struct rlimit limit, low;
    ck_assert_int_eq (getrlimit (RLIMIT_NOFILE, &limit), 0);
    low = limit;
    low.rlim_cur = (rlim_t) fd + 1;
    ck_assert_int_eq (setrlimit (RLIMIT_NOFILE, &low), 0); // of this test's process only
    transport_message_t message;
    ck_assert (!s_serve (&message));
    struct pollfd port = {.fd = s_port->poll_fd (s_port), .events = POLLIN};
    ck_assert_int_eq (s_port->receive (s_port, &message), DT_ERR_AGAIN);
    ck_assert_int_eq (poll (&port, 1, 0), 0); // nothing tells of it again and again
    ck_assert_int_eq (setrlimit (RLIMIT_NOFILE, &limit), 0);
    ck_assert_uint_eq (s_read (fd, heard, 10), 10);
    close (fd);
}
END_TEST

START_TEST (what_libzmq_has_to_do_is_left_to_it)
{
    static const curve_pair_t pair;
    const port_zmq_listener_t listeners[] = {
        {.endpoint = "tcp://127.0.0.1:*", .pair = &pair},
        {.endpoint = "tcp://127.0.0.1:*", .domain = zap_domain_name (ZAP_CLIENTS)},
        {.endpoint = "tcp://lo:*"},
        {.endpoint = "ipc://*"},
    };
    for (int i = 0; i < 4; i++) {
        ck_assert (!port_zmtp_can (
            &(port_zmq_options_t){.listeners = &listeners[i], .listeners_count = 1}));
    }
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("zmtp_clients");
    TCase *tests = tcase_create ("zmtp_clients");
    tcase_add_checked_fixture (tests, s_setup, s_teardown);
    tcase_add_test (tests, clients_of_old_libraries_are_answered);
    tcase_add_test (tests,
                    who_leaves_on_hearing_the_mechanism_is_in_the_log_and_who_only_knocks_is_not);
    tcase_add_test (tests, who_says_nothing_is_gone_after_a_while);
    tcase_add_test (tests, who_pings_says_how_long_he_may_be_silent);
    tcase_add_test (tests, clients_of_one_name_are_both_heard);
    tcase_add_test (tests, frames_of_all_sizes_arrive_whole);
    tcase_add_test (tests, the_kernel_says_who_is_the_administrator);
    tcase_add_test (tests, who_comes_while_no_descriptor_is_left_is_heard_later);
    tcase_add_test (tests, what_libzmq_has_to_do_is_left_to_it);
    suite_add_tcase (suite, tests);
    return run_suite (suite);
}
