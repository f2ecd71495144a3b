// Connections on real sockets: who stays and who goes, and what a client that does not read costs.

#include <check.h>
#include <fcntl.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/dt_memory.h"
#include "dtkv/etcd/etcd_connection.h"
#include "dtkv/etcd/etcd_gateway.h"
#include "tests/etcd/fake_service.h"
#include "tests/run_suite.h"

static etcd_service_t s_service;
static etcd_shares_t s_shares;
static etcd_buffers_t s_buffers;
static etcd_connection_t *s_connection; // NULL once it is closed

static void s_on_closed (void *owner, etcd_connection_t *connection)
{
    (void) owner;
    ck_assert_ptr_eq (connection, s_connection);
    s_connection = NULL;
}

// Returns the client's end.
static int s_connect (void)
{
    int ends[2];
    ck_assert_int_eq (socketpair (AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends), 0);
    s_service = (etcd_service_t){.loop = tcp_loop_new (fake_env ()),
                                 .router = etcd_router_new (fake_tables)};
    etcd_shares_init (&s_shares, 0);
    s_service.shares = &s_shares;
    s_service.limits = ETCD_REQUEST_LIMITS_DEFAULT;
    etcd_arena_init (&s_service.arena);
    s_buffers = (etcd_buffers_t){.in = dt_malloc (ETCD_GATEWAY_IN_BYTES)};
    s_connection = etcd_connection_new (&s_service, &s_buffers, NULL, ends[0]);
    ck_assert_ptr_nonnull (s_connection);
    s_connection->on_closed = s_on_closed;
    return ends[1];
}

static void s_end (int client)
{
    close (client);
    if (s_connection) {
        etcd_connection_close (s_connection);
    }
    tcp_loop_destroy (&s_service.loop);
    etcd_router_destroy ((etcd_router_t **) &s_service.router);
    etcd_arena_deinit (&s_service.arena);
    free (s_buffers.in);
    dt_buffer_deinit (&s_buffers.out);
    dt_buffer_deinit (&s_service.wire);
    ck_assert_uint_eq (fake_calls, 0);
    ck_assert_uint_eq (s_service.held_bytes, 0);
}

static void s_say (int client, const char *text)
{
    ck_assert_int_eq (write (client, text, strlen (text)), (ssize_t) strlen (text));
    tcp_loop_turn (s_service.loop, 1000);
}

// Whether the connection is there after the client was silent for so long.
static bool s_lasts (int64_t silent_ms)
{
    s_connection->heard_ms = tcp_loop_now_ms (s_service.loop) - silent_ms;
    etcd_connection_look (s_connection);
    tcp_loop_turn (s_service.loop, 0);
    return s_connection != NULL;
}

START_TEST (who_says_nothing_has_ten_seconds)
{
    int client = s_connect ();
    ck_assert (s_lasts (9000));
    s_say (client, "PRI * HTTP/2.0\r\n"); // half of a beginning
    ck_assert (s_lasts (9000));
    ck_assert (!s_lasts (11000));
    s_end (client);
}
END_TEST

START_TEST (who_has_no_call_goes_after_a_while)
{
    static const char *const texts[] = {
        "GET /version HTTP/1.1\r\n\r\n",
        "POST /v3/kv/range HTTP/1.1\r\nContent-Length: 100\r\n\r\n{"};
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
        int client = s_connect ();
        s_say (client, texts[i]);
        ck_assert (s_lasts (2 * 60 * 1000));
        ck_assert (!s_lasts (4 * 60 * 1000));
        s_end (client);
    }
    int client = s_connect ();
    s_say (client, ETCD_HTTP2_PREFACE);
    ck_assert (s_lasts (20 * 60 * 1000));
    ck_assert (!s_lasts (40 * 60 * 1000));
    s_end (client);
}
END_TEST

START_TEST (who_has_a_call_stays)
{
    int client = s_connect ();
    s_say (client, "POST /v3/lease/grant HTTP/1.1\r\n\r\n");
    ck_assert_uint_eq (fake_calls, 1);
    ck_assert (s_lasts (INT64_C (24) * 3600 * 1000));
    close (client);
    tcp_loop_turn (s_service.loop, 1000);
    ck_assert_ptr_null (s_connection);
    ck_assert_uint_eq (fake_calls, 0);
    s_end (-1);
}
END_TEST

START_TEST (who_does_not_read_costs_a_bounded_buffer)
{
    enum { BLOB = 100 * 1024 * 1024 };
    int client = s_connect ();
    fake_blob_bytes = BLOB;
    s_say (client, "POST /v3/maintenance/snapshot HTTP/1.1\r\n\r\n");
    for (int i = 0; i < 100; i++) {
        tcp_loop_turn (s_service.loop, 0);
    }
    ck_assert_uint_gt (s_connection->unsent.bytes, 0);
    ck_assert_uint_le (s_connection->unsent.bytes + s_service.held_bytes,
                       2 * ETCD_CALL_WAITING_HIGH);
    // Then it reads all of it.
    static char part[256 * 1024];
    size_t got = 0;
    char last[5] = "";
    while (strcmp (last, "\r\n\r\n") != 0 || got < BLOB) {
        ssize_t bytes = read (client, part, sizeof part);
        if (bytes >= 4) {
            memcpy (last, part + bytes - 4, 4);
        }
        got += bytes > 0 ? (size_t) bytes : 0;
        tcp_loop_turn (s_service.loop, 0);
    }
    ck_assert_uint_eq (fake_calls, 0);
    s_end (client);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("etcd_connection");
    TCase *tcase = tcase_create ("connection");
    tcase_add_test (tcase, who_says_nothing_has_ten_seconds);
    tcase_add_test (tcase, who_has_no_call_goes_after_a_while);
    tcase_add_test (tcase, who_has_a_call_stays);
    tcase_add_test (tcase, who_does_not_read_costs_a_bounded_buffer);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
