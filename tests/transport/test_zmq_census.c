// Whether a connection counts as present when its frame is handed out late.

#include <check.h>
#include <fcntl.h>
#include <unistd.h>

#include "tests/run_suite.h"
#include "transport/zmq_census.h"

// libzmq is not instrumented, so ThreadSanitizer cannot see how it synchronizes its threads.
const char *__tsan_default_options (void);
const char *__tsan_default_options (void)
{
    return "ignore_noninstrumented_modules=1";
}

START_TEST (a_frame_counts_as_presence_only_while_its_connection_is_open)
{
    const bool is_late = _i;
    void *context = zmq_ctx_new ();
    void *server = zmq_socket (context, ZMQ_ROUTER);
    void *client = zmq_socket (context, ZMQ_DEALER);
    char endpoint[64];
    size_t bytes = sizeof endpoint;
    ck_assert_int_eq (zmq_bind (server, "tcp://127.0.0.1:*"), 0);
    ck_assert_int_eq (zmq_getsockopt (server, ZMQ_LAST_ENDPOINT, endpoint, &bytes), 0);
    ck_assert_int_eq (zmq_connect (client, endpoint), 0);
    ck_assert_int_eq (zmq_send (client, "x", 1, 0), 1);

    transport_route_t route = {0};
    route.bytes = (uint8_t) zmq_recv (server, route.data, sizeof route.data, 0);
    zmq_msg_t frame;
    zmq_msg_init (&frame);
    ck_assert_int_eq (zmq_msg_recv (&frame, server, 0), 1);
    if (is_late) {
        zmq_close (client);
        while (fcntl (zmq_msg_get (&frame, ZMQ_SRCFD), F_GETFD) >= 0) {
            usleep (1000);
        }
    }

    zmq_census_t *census = zmq_census_new (NULL, NULL);
    zmq_census_meter_t *meter = zmq_census_meter (census);
    zmq_census_report (meter, &route, &frame, 0);
    const transport_presence_t presence = zmq_census_presence (meter, &route);
    ck_assert_ptr_nonnull (presence.cell);
    ck_assert_int_eq (transport_presence_is_gone (&presence), is_late);

    zmq_census_destroy (&census);
    zmq_msg_close (&frame);
    if (!is_late) {
        zmq_close (client);
    }
    zmq_close (server);
    zmq_ctx_term (context);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("zmq_census");
    TCase *tcase = tcase_create ("presence");
    tcase_add_loop_test (tcase, a_frame_counts_as_presence_only_while_its_connection_is_open, 0, 2);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
