// The endpoints at which a port for clients listens. Compiled for both ports: see port_fixture.h.

#include <check.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>
#include <zmq.h>

#include "base/dt_error.h"
#include "tests/run_suite.h"
#include "tests/transport/port_fixture.h"
#include "transport/zmtp/port_zmtp.h"
#include "transport/zmtp/zmtp_listener.h"

START_TEST (a_port_in_use_is_named)
{
    const char *endpoint = port_fixture_endpoint ();
    transport_port_t *second = NULL;
    ck_assert_int_eq (port_fixture_new (&second, endpoint, (port_zmq_options_t){0}), DT_ERR_IN_USE);
    ck_assert_ptr_null (second);
    ck_assert_ptr_nonnull (strstr (port_fixture_log, endpoint));
}
END_TEST

START_TEST (a_path_in_use_is_not_taken_away_and_one_that_was_left_is_free)
{
    char folder[] = "/tmp/dt-port-XXXXXX";
    char endpoint[64];
    ck_assert_ptr_nonnull (mkdtemp (folder));
    snprintf (endpoint, sizeof endpoint, "ipc://%s/port", folder);
    const port_zmq_options_t options = {0};
    transport_port_t *first = NULL;
    transport_port_t *second = NULL;
    // As a process that was killed leaves it: a socket that nobody listens at.
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    strcpy (address.sun_path, endpoint + strlen ("ipc://"));
    int left = socket (AF_UNIX, SOCK_STREAM, 0);
    ck_assert_int_eq (bind (left, (struct sockaddr *) &address, sizeof address), 0);
    close (left);
    ck_assert_int_eq (port_fixture_new (&first, endpoint, options), 0);
    ck_assert_int_eq (port_fixture_new (&second, endpoint, options), DT_ERR_IN_USE);
    first->close (&first);
    unlink (address.sun_path);
    ck_assert_int_eq (rmdir (folder), 0);
}
END_TEST

START_TEST (endpoints_that_are_none_are_refused)
{
    static const char *endpoints[] = {"",         "tcp://",           "tcp://127.0.0.1",
                                      "nonsense", "foo://1.2.3.4:56", "tcp://192.0.2.77:1"};
    for (int i = 0; i < 6; i++) {
        transport_port_t *port = NULL;
        port_fixture_log[0] = 0;
        ck_assert_int_eq (port_fixture_new (&port, endpoints[i], (port_zmq_options_t){0}),
                          DT_ERR_INVALID);
        ck_assert_ptr_nonnull (strstr (port_fixture_log, "cannot listen on"));
    }
}
END_TEST

START_TEST (ipc_endpoints_work)
{
    char folder[] = "/tmp/dt-port-XXXXXX", endpoint[64];
    ck_assert_ptr_nonnull (mkdtemp (folder));
    snprintf (endpoint, sizeof endpoint, "ipc://%s/port", folder);
    port_fixture_port->close (&port_fixture_port);
    port_fixture_open (endpoint, (port_zmq_options_t){0});
    void *client = port_fixture_client (ZMQ_DEALER);
    transport_message_t message;
    zmq_send (client, "x", 1, 0);
    ck_assert_int_eq (port_fixture_receive (&message), 0);
    transport_message_release (&message);
    zmq_close (client);
    port_fixture_port->close (&port_fixture_port);

    snprintf (endpoint, sizeof endpoint, "%s/port", folder);
    unlink (endpoint);
    ck_assert_int_eq (rmdir (folder), 0);
}
END_TEST

// A message to port_fixture_port by way of an address of this machine, with its port.
static void s_reach (const char *address)
{
    char endpoint[64];
    snprintf (endpoint, sizeof endpoint, "tcp://%s%s", address,
              strrchr (port_fixture_endpoint (), ':'));
    void *client = zmq_socket (port_fixture_context, ZMQ_DEALER);
    int ipv6 = address[0] == '[';
    zmq_setsockopt (client, ZMQ_IPV6, &ipv6, sizeof ipv6);
    ck_assert_int_eq (zmq_connect (client, endpoint), 0);
    transport_message_t message;
    zmq_send (client, "x", 1, 0);
    ck_assert_int_eq (port_fixture_receive (&message), 0);
    transport_message_release (&message);
    zmq_close (client);
}

static bool s_has_ipv6 (void)
{
    return access ("/proc/net/if_inet6", F_OK) == 0;
}

START_TEST (ipv6_endpoints_work)
{
    if (s_has_ipv6 ()) {
        port_fixture_port->close (&port_fixture_port);
        port_fixture_open ("tcp://[::1]:*", (port_zmq_options_t){0});
        s_reach ("[::1]");
    }
}
END_TEST

START_TEST (everywhere_is_ipv4_and_ipv6)
{
    port_fixture_port->close (&port_fixture_port);
    port_fixture_open ("tcp://*:*", (port_zmq_options_t){0});
    ck_assert_ptr_nonnull (strstr (port_fixture_endpoint (), "tcp://0.0.0.0:"));
    s_reach ("127.0.0.1");
    if (s_has_ipv6 ()) {
        s_reach ("[::1]");
    }
}
END_TEST

// Answer a message if there is one. Returns how many there were.
static int s_serve (transport_port_t *port)
{
    transport_message_t message;
    int rc = port->receive (port, &message);
    if (rc != 0) {
        ck_assert_int_eq (rc, DT_ERR_AGAIN);
        return 0;
    }
    dt_buffer_t body = {0};
    dt_buffer_append (&body, message.data, message.bytes);
    ck_assert_int_eq (port->send (port, &message.route, false, &body), 0);
    dt_buffer_deinit (&body);
    transport_message_release (&message);
    return 1;
}

START_TEST (ports_that_share_a_socket_serve_all_who_connect)
{
    enum { CLIENTS = 20, PORTS = 3 };
    zmtp_listener_t shared;
    ck_assert_int_eq (zmtp_listener_open (&shared, &port_fixture_env, "tcp://127.0.0.1:*", CLIENTS),
                      0);
    const port_zmq_listener_t listener = {.endpoint = shared.endpoint, .fd = shared.fd};
    const port_zmq_options_t options = {.listeners = &listener, .listeners_count = 1};
    transport_port_t *ports[PORTS];
    for (int i = 0; i < PORTS; i++) {
        ck_assert_int_eq (port_fixture_own ? port_zmtp_new (&ports[i], &port_fixture_env, &options)
                                           : port_zmq_new (&ports[i], port_fixture_context,
                                                           &port_fixture_env, &options),
                          0);
    }
    void *clients[CLIENTS] = {0};
    for (int i = 0; i < CLIENTS; i++) {
        clients[i] = port_fixture_client_at (shared.endpoint, ZMQ_DEALER);
        ck_assert_int_eq (zmq_send (clients[i], &i, sizeof i, 0), sizeof i);
    }
    for (int served = 0, tries = 0; served < CLIENTS; tries++) {
        ck_assert_int_lt (tries, WAIT_MS);
        for (int i = 0; i < PORTS; i++) {
            served += s_serve (ports[i]);
        }
        poll (NULL, 0, 1);
    }
    for (int i = 0; i < CLIENTS; i++) {
        int answer;
        ck_assert_int_eq (zmq_recv (clients[i], &answer, sizeof answer, 0), sizeof answer);
        ck_assert_int_eq (answer, i);
        zmq_close (clients[i]);
    }
    for (int i = 0; i < PORTS; i++) {
        ports[i]->close (&ports[i]);
    }
    zmtp_listener_close (&shared);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create (port_fixture_own ? "port_zmtp_endpoints" : "port_zmq_endpoints");
    TCase *tests = tcase_create ("endpoints");
    tcase_add_checked_fixture (tests, port_fixture_setup, port_fixture_teardown);
    tcase_add_test (tests, a_port_in_use_is_named);
    tcase_add_test (tests, a_path_in_use_is_not_taken_away_and_one_that_was_left_is_free);
    tcase_add_test (tests, endpoints_that_are_none_are_refused);
    tcase_add_test (tests, ipc_endpoints_work);
    tcase_add_test (tests, ipv6_endpoints_work);
    tcase_add_test (tests, everywhere_is_ipv4_and_ipv6);
    tcase_add_test (tests, ports_that_share_a_socket_serve_all_who_connect);
    suite_add_tcase (suite, tests);
    return run_suite (suite);
}
