// The relay, between raw sockets: which inner listener gets a connection, and what arrives there.

#include <check.h>
#include <errno.h>
#include <poll.h>
#include <stddef.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/dt_env_posix.h"
#include "tests/run_suite.h"
#include "transport/security/pending_handshakes.h"
#include "transport/zmtp/zmtp_address.h"
#include "transport/zmtp/zmtp_opening.h"
#include "transport/zmtp/zmtp_relay.h"

enum { WAIT_MS = 20000, GREETING_BYTES = 64, CONNECTIONS_MAX = 3 };

typedef struct {
    int client; // The client's socket.
    int server; // The socket that an inner listener has accepted for it.
} s_pair_t;

static dt_env_t s_env;
static plain_endpoint_t s_plain;
static zmtp_relay_t *s_relay;
static int s_listeners[2]; // Encrypted, then plain.

static void s_setup (void)
{
    dt_env_posix_init (&s_env, -1, DT_LOG_ERROR);
    s_plain = (plain_endpoint_t){.is_allowed = true};
    const zmtp_relay_options_t options = {"tcp://127.0.0.1:*", "test", &s_plain, CONNECTIONS_MAX};
    ck_assert_int_eq (zmtp_relay_start (&s_relay, &s_env, &options), 0);
    for (int i = 0; i < 2; i++) {
        const char *name = zmtp_relay_inner (s_relay, i) + strlen ("ipc://@");
        struct sockaddr_un address = {.sun_family = AF_UNIX};
        memcpy (address.sun_path + 1, name, strlen (name));
        socklen_t bytes = (socklen_t) (offsetof (struct sockaddr_un, sun_path) + 1 + strlen (name));
        s_listeners[i] = socket (AF_UNIX, SOCK_STREAM, 0);
        ck_assert_int_eq (bind (s_listeners[i], (struct sockaddr *) &address, bytes), 0);
        ck_assert_int_eq (listen (s_listeners[i], 8), 0);
    }
}

static void s_teardown (void)
{
    zmtp_relay_stop (&s_relay);
    ck_assert_uint_eq (s_plain.open, 0);
    close (s_listeners[0]);
    close (s_listeners[1]);
}

static bool s_is_readable (int fd, int wait_ms)
{
    return poll (&(struct pollfd){.fd = fd, .events = POLLIN}, 1, wait_ms) == 1;
}

static void s_send (int fd, const void *data, size_t bytes)
{
    ck_assert_int_eq (send (fd, data, bytes, MSG_NOSIGNAL), (ssize_t) bytes);
}

static void s_expect (int fd, const void *expected, size_t bytes)
{
    uint8_t found[GREETING_BYTES];
    ck_assert_int_eq (recv (fd, found, bytes, MSG_WAITALL), (ssize_t) bytes);
    ck_assert_mem_eq (found, expected, bytes);
}

static void s_expect_end (int fd)
{
    uint8_t ignored[4096];
    do {
        ck_assert (s_is_readable (fd, WAIT_MS));
    } while (recv (fd, ignored, sizeof ignored, 0) > 0);
    close (fd);
}

static int s_connect (void)
{
    zmtp_address_t address;
    socklen_t bytes = zmtp_address_read (&address, zmtp_relay_endpoint (s_relay));
    int fd = socket (AF_INET, SOCK_STREAM, 0);
    ck_assert_int_eq (connect (fd, &address.any, bytes), 0);
    return fd;
}

// Exchange greetings as libzmq does, and require that the given inner listener gets the connection.
static s_pair_t s_greet (const char *mechanism, bool reaches_plain)
{
    uint8_t greeting[GREETING_BYTES] = {0xff, [8] = 1, 0x7f, 3, 1};
    memcpy (greeting + 12, mechanism, strlen (mechanism));
    s_pair_t pair = {.client = s_connect ()};
    s_send (pair.client, greeting, 10);
    s_expect (pair.client, greeting, ZMTP_OPENING_PROMPT_BYTES);
    s_send (pair.client, greeting + 10, sizeof greeting - 10);
    ck_assert (s_is_readable (s_listeners[reaches_plain], WAIT_MS));
    pair.server = accept (s_listeners[reaches_plain], NULL, NULL);
    s_expect (pair.server, greeting, sizeof greeting);
    s_send (pair.server, greeting, sizeof greeting);
    s_expect (pair.client, greeting + ZMTP_OPENING_PROMPT_BYTES,
              sizeof greeting - ZMTP_OPENING_PROMPT_BYTES);
    return pair;
}

START_TEST (only_the_null_mechanism_reaches_the_plain_listener)
{
    s_greet ("CURVE", false);
    s_greet ("NULLX", false);
    ck_assert_uint_eq (s_plain.total, 0);
    s_greet ("NULL", true);
    ck_assert_uint_eq (s_plain.open, 1);
    ck_assert_uint_eq (s_plain.total, 1);
}
END_TEST

START_TEST (a_client_that_names_no_mechanism_hears_the_encrypted_listener)
{
    const uint8_t greeting[GREETING_BYTES] = {0xff, [8] = 1, 0x7f, 3, 1, 'C', 'U', 'R', 'V', 'E'};
    const int client = s_connect ();
    s_send (client, greeting, ZMTP_OPENING_PROMPT_BYTES);
    ck_assert (s_is_readable (s_listeners[0], WAIT_MS));
    const int server = accept (s_listeners[0], NULL, NULL);
    s_expect (server, greeting, ZMTP_OPENING_PROMPT_BYTES);
    s_send (server, greeting, sizeof greeting);
    s_expect (client, greeting, sizeof greeting);
}
END_TEST

START_TEST (forbidding_closes_plain_connections_and_keeps_encrypted_ones)
{
    s_pair_t plain = s_greet ("NULL", true), encrypted = s_greet ("CURVE", false);
    s_plain.is_allowed = false;
    (void) send (plain.client, "late", 4, MSG_NOSIGNAL);
    char byte;
    ck_assert_int_le (recv (plain.server, &byte, 1, 0), 0);
    s_expect_end (plain.client);
    s_send (encrypted.client, "more", 4);
    s_expect (encrypted.server, "more", 4);
    int client = s_connect ();
    ck_assert (s_is_readable (s_listeners[false], WAIT_MS));
    s_send (accept (s_listeners[false], NULL, NULL), "unchanged", 9);
    s_expect (client, "unchanged", 9);
    ck_assert_uint_eq (s_plain.open, 0);
}
END_TEST

// The sender fills every buffer on the way before the receiver starts to read.
START_TEST (a_slow_reader_gets_every_byte_and_delays_nobody_else)
{
    s_pair_t pair = s_greet ("NULL", true);
    int from = _i ? pair.client : pair.server, to = _i ? pair.server : pair.client;
    static const uint8_t opening[] = {4, 0, 2, [7] = 0x7f, [10] = 0}; // The rest is one long frame.
    s_send (from, opening, sizeof opening);
    s_expect (to, opening, sizeof opening);
    static uint8_t chunk[251 * 256];
    for (size_t i = 0; i < sizeof chunk; i++) {
        chunk[i] = (uint8_t) (i % 251);
    }
    size_t sent = 0;
    while (poll (&(struct pollfd){.fd = from, .events = POLLOUT}, 1, 100) == 1) {
        ssize_t bytes = send (from, chunk + sent % 251, sizeof chunk - 251, MSG_DONTWAIT);
        ck_assert (bytes > 0 || errno == EAGAIN);
        sent += bytes > 0 ? (size_t) bytes : 0;
    }
    s_greet ("CURVE", false);
    static uint8_t found[sizeof chunk - 251];
    for (size_t received = 0; received < sent;) {
        ssize_t bytes = recv (to, found, sizeof found, 0);
        ck_assert_int_gt (bytes, 0);
        ck_assert (memcmp (found, chunk + received % 251, (size_t) bytes) == 0);
        received += (size_t) bytes;
    }
    close (from);
    s_expect_end (to);
}
END_TEST

START_TEST (oversized_handshakes_are_closed)
{
    static const uint8_t command[PENDING_HANDSHAKE_BYTES_MAX] = {6,
                                                                 [6] = 1}; // It announces 64 KiB.
    s_pair_t plain = s_greet ("NULL", true), encrypted = s_greet ("CURVE", false);
    s_send (plain.client, command, 9);
    s_expect_end (plain.client);
    s_send (encrypted.client, command, sizeof command);
    s_expect_end (encrypted.client);
}
END_TEST

START_TEST (an_endless_plain_message_is_closed)
{
    // An envelope and a long body; then a part, and a command, which does not end the message.
    static const uint8_t whole[] = {1, 1, 'e', 1, 0, 2, [13] = 2, 1, 1}, part[] = {1, 0, 4, 0};
    s_pair_t pair = s_greet ("NULL", true);
    for (int i = 0; i < 300; i++) {
        s_send (pair.client, whole, 1 + i % (sizeof whole - 1));
        s_expect (pair.server, whole, 1 + i % (sizeof whole - 1));
        const uint8_t *rest = whole + 1 + i % (sizeof whole - 1);
        s_send (pair.client, rest, (size_t) (whole + sizeof whole - rest));
        s_expect (pair.server, rest, (size_t) (whole + sizeof whole - rest));
    }
    uint8_t parts[300][sizeof part];
    for (int i = 0; i < 300; i++) {
        memcpy (parts[i], part, sizeof part);
    }
    s_send (pair.client, parts, sizeof parts);
    s_expect_end (pair.client);
}
END_TEST

START_TEST (connections_over_the_limit_wait_for_a_free_place)
{
    s_pair_t first = s_greet ("NULL", true);
    for (int i = 1; i < CONNECTIONS_MAX; i++) {
        s_greet ("CURVE", false);
    }
    int waiting = s_connect ();
    ck_assert (!s_is_readable (waiting, 250));
    close (first.client);
    s_expect (waiting, zmtp_opening_prompt, sizeof zmtp_opening_prompt);
    s_expect_end (waiting); // It never names a mechanism.
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("zmtp_relay");
    TCase *tests = tcase_create ("zmtp_relay");
    tcase_add_checked_fixture (tests, s_setup, s_teardown);
    tcase_add_test (tests, only_the_null_mechanism_reaches_the_plain_listener);
    tcase_add_test (tests, a_client_that_names_no_mechanism_hears_the_encrypted_listener);
    tcase_add_test (tests, forbidding_closes_plain_connections_and_keeps_encrypted_ones);
    tcase_add_loop_test (tests, a_slow_reader_gets_every_byte_and_delays_nobody_else, 0, 2);
    tcase_add_test (tests, oversized_handshakes_are_closed);
    tcase_add_test (tests, an_endless_plain_message_is_closed);
    tcase_add_test (tests, connections_over_the_limit_wait_for_a_free_place);
    suite_add_tcase (suite, tests);
    return run_suite (suite);
}
