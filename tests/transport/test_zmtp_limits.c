// Each limit on the memory and time that clients can take at the node's own ZMTP port is reached here,
// with many connections. Most tests use a unix socket, whose kernel buffers are small and do not grow.
// The port's clock moves only when a test moves it.

#include <check.h>
#include <linux/filter.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/dt_env_posix.h"
#include "base/dt_error.h"
#include "tests/run_suite.h"
#include "transport/zmtp/port_zmtp.h"
#include "transport/zmtp/zmtp_address.h"

#define KIB       ((size_t) 1024)
#define MIB       (1024 * KIB)
#define SECOND_NS INT64_C (1000000000)
#define SIGNATURE "\xff\0\0\0\0\0\0\0\1\x7f"
#define ZEROS_16  "\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0"
#define GREETING  SIGNATURE "\3\0NULL" ZEROS_16 ZEROS_16 ZEROS_16
#define HANDSHAKE GREETING "\4\6\5READY"

enum { CLIENTS = 40, WAIT_ROUNDS = 6000, ROUND_MS = 10, PORT_HANDSHAKE_BYTES = 107 };

typedef struct {
    size_t sent;             // of the frame that s_push writes
    int fd;                  // the client's end
    transport_route_t route; // the port's name for it
} s_client_t;

static dt_env_t s_env;
static int64_t s_now;
static transport_port_t *s_port;
static size_t s_messages; // handed out by the port
static transport_route_t s_last_route;
static uint8_t s_zeros[MIB];
static s_client_t s_clients[CLIENTS];

static int64_t s_now_ns (const dt_env_t *self)
{
    (void) self;
    return s_now;
}

static void s_open_at (const char *endpoint, port_zmq_options_t options)
{
    const port_zmq_listener_t listener = {.endpoint = endpoint};
    options.listeners = &listener;
    options.listeners_count = 1;
    dt_env_posix_init (&s_env, STDERR_FILENO, DT_LOG_ERROR);
    s_env.now_ns = s_now_ns;
    s_now = SECOND_NS;
    s_messages = 0;
    ck_assert_int_eq (port_zmtp_new (&s_port, &s_env, &options), 0);
}

static char s_folder[32], s_path[64];

static void s_open (port_zmq_options_t options)
{
    char endpoint[80];
    snprintf (endpoint, sizeof endpoint, "ipc://%s", s_path);
    s_open_at (endpoint, options);
}

static void s_setup (void)
{
    snprintf (s_folder, sizeof s_folder, "/tmp/dt-limits-XXXXXX");
    ck_assert_ptr_nonnull (mkdtemp (s_folder));
    snprintf (s_path, sizeof s_path, "%s/port", s_folder);
    for (int i = 0; i < CLIENTS; i++) {
        s_clients[i] = (s_client_t){.fd = -1};
    }
}

static void s_close (s_client_t *client)
{
    if (client->fd >= 0) {
        close (client->fd);
    }
    client->fd = -1;
}

static void s_teardown (void)
{
    for (int i = 0; i < CLIENTS; i++) {
        s_close (&s_clients[i]);
    }
    s_port->close (&s_port);
    unlink (s_path);
    ck_assert_int_eq (rmdir (s_folder), 0);
}

// Let the port work until it has nothing to do, after waiting at most wait_ms for something.
static void s_serve (int wait_ms)
{
    struct pollfd port = {.fd = s_port->poll_fd (s_port), .events = POLLIN};
    for (; poll (&port, 1, wait_ms) > 0; wait_ms = 0) {
        transport_message_t message;
        while (s_port->receive (s_port, &message) == 0) {
            s_messages++;
            transport_route_copy (&s_last_route, &message.route);
            transport_message_release (&message);
        }
    }
}

// Let the port's timer fire, which it does every second while the port waits for anything.
static void s_tick (void)
{
    s_serve (0);
    s_serve (1500);
}

static void s_say (const s_client_t *client, const void *data, size_t bytes)
{
    ck_assert_int_eq (send (client->fd, data, bytes, MSG_NOSIGNAL), (ssize_t) bytes);
    s_serve (0);
}

static void s_connect (s_client_t *client)
{
    zmtp_address_t address;
    const socklen_t bytes = zmtp_address_read (&address, port_zmtp_endpoint (s_port, 0));
    client->fd = socket (address.any.sa_family, SOCK_STREAM, 0);
    ck_assert_int_eq (connect (client->fd, &address.any, bytes), 0);
}

// Read all that the port has for a client. Returns how many bytes that was.
static size_t s_drain (const s_client_t *client)
{
    static uint8_t data[64 * KIB];
    size_t all = 0;
    for (ssize_t bytes; (bytes = recv (client->fd, data, sizeof data, MSG_DONTWAIT)) > 0;) {
        all += (size_t) bytes;
        s_serve (0);
    }
    return all;
}

// Connect, shake hands and send a first message.
static void s_join (s_client_t *client)
{
    const size_t before = s_messages;
    s_connect (client);
    s_say (client, HANDSHAKE "\0\1x", sizeof HANDSHAKE + 2);
    for (int round = 0; s_messages == before; round++) {
        ck_assert_int_lt (round, WAIT_ROUNDS);
        s_serve (ROUND_MS);
    }
    transport_route_copy (&client->route, &s_last_route);
    ck_assert_int_eq (
        recv (client->fd, (uint8_t[PORT_HANDSHAKE_BYTES]){0}, PORT_HANDSHAKE_BYTES, MSG_WAITALL),
        PORT_HANDSHAKE_BYTES);
}

static void s_join_all (void)
{
    for (int i = 0; i < CLIENTS; i++) {
        s_join (&s_clients[i]);
    }
}

static bool s_has_ended (const s_client_t *client)
{
    return poll (&(struct pollfd){.fd = client->fd, .events = POLLRDHUP}, 1, 0) == 1;
}

static void s_say_header (const s_client_t *client, uint8_t flags, uint64_t bytes)
{
    uint8_t header[9] = {flags | 2};
    for (int i = 0; i < 8; i++) {
        header[8 - i] = (uint8_t) (bytes >> 8 * i);
    }
    s_say (client, header, sizeof header);
}

// --- handshakes ----------------------------------------------------------------------------------

START_TEST (a_handshake_has_five_seconds_wherever_it_stops_and_however_it_trickles)
{
    s_open ((port_zmq_options_t){0});
    s_join (&s_clients[0]);
    for (int i = 1; i < CLIENTS; i++) {
        s_connect (&s_clients[i]);
        s_say (&s_clients[i], HANDSHAKE, (size_t) i * (sizeof HANDSHAKE - 3) / (CLIENTS - 1));
    }
    s_now += 4 * SECOND_NS;
    s_tick ();
    for (int i = 1; i < CLIENTS; i++) {
        s_say (&s_clients[i], &HANDSHAKE[(size_t) i * (sizeof HANDSHAKE - 3) / (CLIENTS - 1)], 1);
    }
    s_now += SECOND_NS;
    s_tick ();
    for (int i = 0; i < CLIENTS; i++) {
        ck_assert_msg (s_has_ended (&s_clients[i]) == (i > 0), "client %d", i);
    }
}
END_TEST

START_TEST (a_large_frame_in_a_handshake_ends_it_at_once)
{
    static const struct {
        const char *before;
        size_t before_bytes, bytes;
        uint8_t flags;
        bool ends;
    } frames[] = {
        {GREETING, sizeof GREETING - 1, 8192, 4, false}, // a command
        {GREETING, sizeof GREETING - 1, 8193, 4, true},
        {GREETING, sizeof GREETING - 1, MIB, 0, true}, // a message before READY
        {SIGNATURE "\1\5", 12, MIB, 0, true},          // an identity of ZMTP 2.0
    };
    s_open ((port_zmq_options_t){0});
    s_connect (s_clients);
    s_say (s_clients, frames[_i].before, frames[_i].before_bytes);
    s_say_header (s_clients, frames[_i].flags, frames[_i].bytes);
    ck_assert_int_eq (s_has_ended (s_clients), frames[_i].ends);
}
END_TEST

// --- input ---------------------------------------------------------------------------------------

START_TEST (a_frame_may_have_eight_mebibytes_and_no_more)
{
    s_open ((port_zmq_options_t){0});
    for (int i = 0; i < 2; i++) {
        s_join (&s_clients[i]);
        s_say_header (&s_clients[i], 0, 8 * MIB + (size_t) i);
        ck_assert_int_eq (s_has_ended (&s_clients[i]), i);
    }
}
END_TEST

// Write as much of the first `bytes` of a frame's content as the port reads. True: it read them all.
static bool s_push (s_client_t *client, size_t bytes)
{
    ssize_t more = 1;
    while (client->sent < bytes && more > 0) {
        const size_t left = bytes - client->sent;
        more = send (client->fd, s_zeros, left < MIB ? left : MIB, MSG_DONTWAIT | MSG_NOSIGNAL);
        client->sent += more > 0 ? (size_t) more : 0;
        s_serve (0);
    }
    return client->sent == bytes;
}

// Each of the first clients sends a frame but for its last byte. Returns how many the port took.
static int s_begin_frames (int clients, size_t bytes)
{
    int taken = 0;
    for (int i = 0; i < clients; i++) {
        s_clients[i].sent = 0;
        s_say_header (&s_clients[i], 0, bytes);
        taken += s_push (&s_clients[i], bytes - 1);
    }
    return taken;
}

START_TEST (unfinished_frames_share_a_budget_and_all_arrive_in_turn)
{
    s_open ((port_zmq_options_t){.frame_bytes_max = MIB, .total_bytes_max = 8 * MIB});
    s_join_all ();
    for (int round = 0; round < 2; round++) { // the second finds all of the budget given back
        s_messages = 0;
        ck_assert_int_eq (s_begin_frames (CLIENTS - 1, MIB), 7); // each has a header too
        s_say (&s_clients[CLIENTS - 1], "\0\1x", 3);
        ck_assert_uint_eq (s_messages, 1); // small messages do not wait
        for (int i = 0; i < CLIENTS - 1; i++) {
            ck_assert (s_push (&s_clients[i], MIB));
        }
        ck_assert_uint_eq (s_messages, CLIENTS);
    }
}
END_TEST

START_TEST (the_default_budget_holds_31_of_the_largest_frames)
{
    s_open ((port_zmq_options_t){0});
    s_join_all ();
    int taken = 0;
    for (int i = 0; i < CLIENTS; i++) {
        s_say_header (&s_clients[i], 0, 8 * MIB);
        taken += s_push (&s_clients[i], MIB);
    }
    ck_assert_int_eq (taken, 31);
}
END_TEST

START_TEST (a_client_that_leaves_gives_back_its_claim)
{
    s_open ((port_zmq_options_t){.frame_bytes_max = MIB, .total_bytes_max = MIB});
    s_join_all ();
    ck_assert_int_eq (s_begin_frames (7, MIB), 4); // the least that a budget holds
    s_close (&s_clients[4]);                       // waits
    s_serve (0);
    ck_assert (!s_push (&s_clients[5], MIB - 1));
    s_close (&s_clients[0]); // has memory
    s_serve (0);
    ck_assert (s_push (&s_clients[5], MIB - 1));
    ck_assert (!s_push (&s_clients[6], MIB - 1));
}
END_TEST

START_TEST (a_stalled_frame_makes_way_only_when_another_waits)
{
    s_open ((port_zmq_options_t){.frame_bytes_max = MIB, .total_bytes_max = MIB});
    s_join_all ();
    s_say_header (&s_clients[3], 0, MIB); // and nothing more
    ck_assert_int_eq (s_begin_frames (3, MIB), 3);
    s_now += 3 * SECOND_NS; // too long for nothing, but not for a mebibyte
    s_close (&s_clients[5]);
    s_connect (&s_clients[5]); // its handshake keeps the timer running
    s_tick ();
    ck_assert (!s_has_ended (&s_clients[3]));
    for (int i = 6; i < 8; i++) {
        s_say_header (&s_clients[i], 0, MIB);
    }
    s_close (&s_clients[5]);
    s_tick ();
    for (int i = 0; i < 4; i++) {
        ck_assert_int_eq (s_has_ended (&s_clients[i]), i == 3);
    }
    ck_assert (s_push (&s_clients[6], MIB - 1));
    ck_assert (!s_has_ended (&s_clients[7]));
}
END_TEST

// --- output --------------------------------------------------------------------------------------

static int s_reply (const s_client_t *client, size_t bytes)
{
    dt_buffer_t body = {0};
    memset (dt_buffer_reserve (&body, bytes), 0, bytes);
    body.bytes = bytes;
    const int rc = s_port->send (s_port, &client->route, false, &body);
    dt_buffer_deinit (&body);
    return rc;
}

// Send replies until one is refused. Returns the bytes that were accepted.
static size_t s_fill (const s_client_t *client, size_t bytes)
{
    size_t accepted = 0;
    int rc;
    while ((rc = s_reply (client, bytes)) == 0 && accepted < 32 * MIB) {
        accepted += bytes;
    }
    ck_assert_int_eq (rc, DT_ERR_BUSY);
    return accepted;
}

// The most that the kernel takes of what is sent to one client.
static size_t s_kernel_bytes (void)
{
    int bytes = 0;
    ck_assert_int_eq (
        getsockopt (s_clients[0].fd, SOL_SOCKET, SO_SNDBUF, &bytes, &(socklen_t){sizeof bytes}), 0);
    return (size_t) bytes + 64 * KIB;
}

START_TEST (a_client_that_does_not_read_is_kept_eight_mebibytes)
{
    const size_t bytes = _i ? 100 * KIB : KIB;
    s_open ((port_zmq_options_t){0});
    s_join (s_clients);
    const size_t accepted = s_fill (s_clients, bytes);
    ck_assert_uint_ge (accepted, 8 * MIB - 200 * KIB);
    ck_assert_uint_le (accepted, 8 * MIB + s_kernel_bytes ());
    s_now += 3600 * SECOND_NS;
    s_tick ();
    ck_assert_uint_eq (s_drain (s_clients), accepted / bytes * (bytes + 9));
}
END_TEST

static size_t s_fill_all (size_t bytes)
{
    size_t accepted = 0;
    for (int i = 0; i < CLIENTS; i++) {
        accepted += s_fill (&s_clients[i], bytes);
    }
    return accepted;
}

START_TEST (all_clients_together_are_kept_the_total_and_give_it_back)
{
    s_open ((port_zmq_options_t){.total_bytes_max = 32 * MIB});
    s_join_all ();
    const size_t accepted = s_fill_all (MIB);
    ck_assert_uint_ge (accepted, 30 * MIB);
    ck_assert_uint_le (accepted, 32 * MIB);
    ck_assert_int_eq (s_reply (&s_clients[CLIENTS - 1], 4 * KIB), 0); // the kernel takes it whole
    for (int i = 0; i < CLIENTS; i++) {
        if (i % 3 == 0) {
            s_drain (&s_clients[i]);
            continue;
        }
        if (i % 3 == 1) {
            s_say (&s_clients[i], "\x40\0", 2); // unknown flags: the port closes the connection
        }
        s_close (&s_clients[i]);
        s_join (&s_clients[i]);
    }
    ck_assert_uint_eq (s_fill_all (MIB), accepted);
}
END_TEST

START_TEST (clients_that_do_not_read_leave_a_quarter_of_the_default_total_to_others)
{
    s_open ((port_zmq_options_t){0});
    s_join_all ();
    size_t accepted = 0;
    for (int i = 0; i < CLIENTS; i++) {
        const size_t bytes = s_fill (&s_clients[i], MIB);
        ck_assert_uint_ge (bytes, MIB);
        accepted += bytes;
    }
    ck_assert_uint_ge (accepted, 192 * MIB);
    ck_assert_uint_le (accepted, (192 + CLIENTS / 2) * MIB);
}
END_TEST

START_TEST (pongs_that_nobody_reads_count_against_both_limits)
{
    static const uint8_t ping[] = "\4\27\4PING\0\0" ZEROS_16;
    static uint8_t pings[1000][sizeof ping - 1];
    for (int i = 0; i < 1000; i++) {
        memcpy (pings[i], ping, sizeof *pings);
    }
    s_open ((port_zmq_options_t){.client_bytes_max = MIB, .total_bytes_max = MIB});
    for (int i = 0; i < 2; i++) {
        s_join (&s_clients[i]);
        for (int round = 0; round < 100; round++) { // asks for 2.3 MB
            s_say (&s_clients[i], pings, sizeof pings);
        }
    }
    ck_assert_uint_le (s_drain (&s_clients[1]), s_kernel_bytes ());
    const size_t first = s_drain (&s_clients[0]);
    ck_assert_uint_ge (first, MIB - KIB);
    ck_assert_uint_le (first, MIB + s_kernel_bytes ());
}
END_TEST

// Both clients stop reading. The machine of the first then stops answering: before its window has
// closed, so that TCP retransmits, or after that, so that TCP probes the window.
START_TEST (a_dead_client_is_closed_and_one_that_only_pauses_is_not)
{
    struct sock_filter drop = BPF_STMT (BPF_RET | BPF_K, 0);
    const struct sock_fprog deaf = {.len = 1, .filter = &drop};
    s_open_at ("tcp://127.0.0.1:*", (port_zmq_options_t){.silence_ms = 100});
    s_join (&s_clients[0]);
    s_join (&s_clients[1]);
    s_fill (&s_clients[1], MIB);
    if (_i) {
        s_fill (&s_clients[0], MIB);
        s_serve (300);
    }
    ck_assert_int_eq (
        setsockopt (s_clients[0].fd, SOL_SOCKET, SO_ATTACH_FILTER, &deaf, sizeof deaf), 0);
    s_fill (&s_clients[0], MIB);
    for (int round = 0; s_reply (&s_clients[0], 1) != DT_ERR_NOT_FOUND; round++) {
        ck_assert_int_lt (round, WAIT_ROUNDS);
        s_serve (ROUND_MS);
    }
    ck_assert_int_ne (s_reply (&s_clients[1], 1), DT_ERR_NOT_FOUND);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("zmtp_limits");
    TCase *tests = tcase_create ("zmtp_limits");
    tcase_add_checked_fixture (tests, s_setup, s_teardown);
    tcase_add_test (tests, a_handshake_has_five_seconds_wherever_it_stops_and_however_it_trickles);
    tcase_add_loop_test (tests, a_large_frame_in_a_handshake_ends_it_at_once, 0, 4);
    tcase_add_test (tests, a_frame_may_have_eight_mebibytes_and_no_more);
    tcase_add_test (tests, unfinished_frames_share_a_budget_and_all_arrive_in_turn);
    tcase_add_test (tests, the_default_budget_holds_31_of_the_largest_frames);
    tcase_add_test (tests, a_client_that_leaves_gives_back_its_claim);
    tcase_add_test (tests, a_stalled_frame_makes_way_only_when_another_waits);
    tcase_add_loop_test (tests, a_client_that_does_not_read_is_kept_eight_mebibytes, 0, 2);
    tcase_add_test (tests, all_clients_together_are_kept_the_total_and_give_it_back);
    tcase_add_test (tests, clients_that_do_not_read_leave_a_quarter_of_the_default_total_to_others);
    tcase_add_test (tests, pongs_that_nobody_reads_count_against_both_limits);
    tcase_add_loop_test (tests, a_dead_client_is_closed_and_one_that_only_pauses_is_not, 0, 2);
    suite_add_tcase (suite, tests);
    return run_suite (suite);
}
