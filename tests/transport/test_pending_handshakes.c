// Which connections are closed because their handshakes hold too much memory.

#include <check.h>
#include <stdlib.h>

#include "tests/run_suite.h"
#include "transport/security/pending_handshakes.h"

enum {
    CONNECTIONS = 32,
    MIB = 1 << 20,
    FRAME_BYTES_MAX = 8 * MIB,
    // What a node has written at these points of a handshake.
    GREETED = 64,
    PLAIN_READY = 107,
    WELCOMED = 234,
    REFUSED = 246,
    LET_IN = 301,
};

typedef struct {
    uint64_t received;
    uint64_t written;
    bool is_closed;
} s_connection_t;

static s_connection_t s_connections[CONNECTIONS]; // by descriptor
static pending_handshakes_t s_pending;

static bool s_measure (pending_handshake_t *connection)
{
    connection->received = s_connections[connection->fd].received;
    connection->written = s_connections[connection->fd].written;
    return !s_connections[connection->fd].is_closed;
}

static void s_close (const pending_handshake_t *connection)
{
    s_connections[connection->fd].is_closed = true;
}

static void s_accept (int fd, uint64_t received, uint64_t written)
{
    s_connections[fd] = (s_connection_t){.received = received, .written = written};
    pending_handshakes_add (&s_pending,
                            &(pending_handshake_t){.fd = fd, .frame_bytes_max = FRAME_BYTES_MAX});
}

static size_t s_enforce (int64_t now_ns)
{
    static const pending_handshake_ops_t ops = {.measure = s_measure, .close = s_close};
    return pending_handshakes_enforce (&s_pending, &ops, now_ns);
}

static void s_teardown (void)
{
    pending_handshakes_deinit (&s_pending);
}

START_TEST (an_encrypted_connection_may_send_little_until_it_is_let_in)
{
    s_pending.encrypted = true;
    s_accept (0, PENDING_HANDSHAKE_BYTES_MAX + 1, GREETED);
    s_accept (1, PENDING_HANDSHAKE_BYTES_MAX + 1, WELCOMED);
    s_accept (2, PENDING_HANDSHAKE_BYTES_MAX + 1, REFUSED);
    s_accept (3, FRAME_BYTES_MAX, LET_IN);
    s_accept (4, PENDING_HANDSHAKE_BYTES_MAX, WELCOMED);
    ck_assert_uint_eq (s_enforce (0), 3);
    ck_assert (!s_connections[3].is_closed && !s_connections[4].is_closed);
    ck_assert_uint_eq (s_pending.count, 1);
    s_connections[4].received++;
    ck_assert_uint_eq (s_enforce (0), 1);
    ck_assert_uint_eq (s_pending.count, 0);
}
END_TEST

START_TEST (over_the_limit_the_largest_plain_connections_are_closed)
{
    s_pending.encrypted = false;
    for (int fd = 0; fd < 20; fd++) {
        s_accept (fd, fd % 2 ? FRAME_BYTES_MAX : MIB, PLAIN_READY);
    }
    for (int i = 0; i < 10; i++) {
        pending_handshakes_succeeded (&s_pending);
    }
    ck_assert_uint_eq (s_enforce (0), 10);
    for (int fd = 0; fd < 20; fd += 2) {
        ck_assert (!s_connections[fd].is_closed);
    }
    ck_assert_uint_eq (s_enforce (0), 0);
}
END_TEST

START_TEST (plain_connections_count_only_as_far_as_handshakes_are_unfinished)
{
    s_pending.encrypted = false;
    for (int fd = 0; fd < 20; fd++) {
        s_accept (fd, FRAME_BYTES_MAX, PLAIN_READY);
    }
    for (int i = 0; i < 16; i++) {
        pending_handshakes_succeeded (&s_pending);
    }
    ck_assert_uint_eq (s_enforce (0), 0);
    for (int i = 0; i < 4; i++) {
        pending_handshakes_succeeded (&s_pending);
    }
    ck_assert_uint_eq (s_pending.count, 0);
}
END_TEST

START_TEST (a_plain_connection_that_has_certainly_finished_is_never_closed)
{
    s_pending.encrypted = false;
    for (int fd = 0; fd < 10; fd++) {
        s_accept (fd, FRAME_BYTES_MAX, PLAIN_READY + 20);                // got a reply
        s_accept (10 + fd, (uint64_t) 2 * FRAME_BYTES_MAX, PLAIN_READY); // sent several frames
    }
    ck_assert_uint_eq (s_enforce (0), 0);
    s_accept (0, 0, GREETED); // the descriptor is reused
    ck_assert_uint_eq (s_pending.count, 20);
    ck_assert_uint_eq (s_enforce (INT64_C (7000000000)), 0);
    ck_assert_uint_eq (s_pending.count, 0);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("pending_handshakes");
    TCase *tests = tcase_create ("pending_handshakes");
    tcase_add_checked_fixture (tests, NULL, s_teardown);
    tcase_add_test (tests, an_encrypted_connection_may_send_little_until_it_is_let_in);
    tcase_add_test (tests, over_the_limit_the_largest_plain_connections_are_closed);
    tcase_add_test (tests, plain_connections_count_only_as_far_as_handshakes_are_unfinished);
    tcase_add_test (tests, a_plain_connection_that_has_certainly_finished_is_never_closed);
    suite_add_tcase (suite, tests);
    return run_suite (suite);
}
