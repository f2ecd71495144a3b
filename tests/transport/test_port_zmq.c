// Ports for clients against real DEALER and REQ clients over loopback. Compiled twice: for the port on a
// ROUTER, and with PORT_ZMTP for the one that speaks the protocol itself. Clients notice no difference.

#include <check.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <zmq.h>

#include "base/dt_error.h"
#include "tests/run_suite.h"
#include "tests/transport/port_fixture.h"

START_TEST (dealer_gets_its_answers)
{
    void *client = port_fixture_client (ZMQ_DEALER);
    transport_message_t message;
    for (int i = 0; i < 100; i++) {
        ck_assert_int_eq (zmq_send (client, &i, sizeof i, 0), sizeof i);
    }
    for (int i = 0; i < 100; i++) {
        ck_assert_int_eq (port_fixture_receive (&message), 0);
        ck_assert (!message.delimiter);
        ck_assert_uint_eq (message.bytes, sizeof i);
        ck_assert_mem_eq (message.data, &i, sizeof i);
        ck_assert_int_eq (port_fixture_send (&message.route, false, message.data, message.bytes),
                          0);
        transport_message_release (&message);
    }
    for (int i = 0; i < 100; i++) {
        int answer;
        ck_assert_int_eq (zmq_recv (client, &answer, sizeof answer, 0), sizeof answer);
        ck_assert_int_eq (answer, i);
    }
    const transport_counters_t *counters = port_fixture_port->counters (port_fixture_port);
    ck_assert_uint_eq (counters->received, 100);
    ck_assert_uint_eq (counters->received_bytes, 400);
    ck_assert_uint_eq (counters->sent, 100);
    ck_assert_uint_eq (counters->malformed, 0);
    ck_assert_int_eq (port_fixture_port->receive (port_fixture_port, &message), DT_ERR_AGAIN);
    zmq_close (client);
}
END_TEST

START_TEST (req_gets_its_delimiter_back)
{
    void *client = port_fixture_client (ZMQ_REQ);
    transport_message_t message;
    for (int i = 0; i < 3; i++) {
        char answer[8];
        zmq_send (client, "ask", 3, 0);
        ck_assert_int_eq (port_fixture_receive (&message), 0);
        ck_assert (message.delimiter);
        ck_assert_mem_eq (message.data, "ask", 3);
        ck_assert_int_eq (port_fixture_send (&message.route, true, "answer", 6), 0);
        transport_message_release (&message);
        ck_assert_int_eq (zmq_recv (client, answer, sizeof answer, 0), 6);
    }
    zmq_close (client);
}
END_TEST

START_TEST (an_empty_body_is_a_message)
{
    void *client = port_fixture_client (ZMQ_DEALER);
    transport_message_t message;
    zmq_send (client, "", 0, 0);
    ck_assert_int_eq (port_fixture_receive (&message), 0);
    ck_assert (!message.delimiter);
    ck_assert_uint_eq (message.bytes, 0);
    transport_message_release (&message);
    zmq_close (client);
}
END_TEST

START_TEST (messages_outlive_the_port)
{
    void *client = port_fixture_client (ZMQ_DEALER);
    char body[5000];
    memset (body, 'x', sizeof body);
    transport_message_t message;
    zmq_send (client, body, sizeof body, 0);
    ck_assert_int_eq (port_fixture_receive (&message), 0);
    port_fixture_port->close (&port_fixture_port);
    dt_blob_t *blob =
        dt_blob_wrap ((void *) message.data, message.bytes, message.release, message.owner);
    ck_assert_mem_eq (dt_blob_data (blob), body, sizeof body);
    dt_blob_unref (&blob);
    zmq_close (client);
}
END_TEST

// Send frames of the given sizes as one message.
static void s_send_frames (void *client, const int *sizes, int count)
{
    static const char junk[300];
    for (int i = 0; i < count; i++) {
        ck_assert_int_eq (
            zmq_send (client, junk, (size_t) sizes[i], i + 1 < count ? ZMQ_SNDMORE : 0), sizes[i]);
    }
}

START_TEST (answers_sent_before_the_port_closed_arrive)
{
    enum { ANSWER_BYTES = 6 << 20, ANSWERS = 3 }; // more than the kernel takes at once
    port_fixture_port->close (&port_fixture_port);
    port_fixture_open ("tcp://127.0.0.1:*", (port_zmq_options_t){.client_bytes_max = 64 << 20});
    void *client = port_fixture_client (ZMQ_DEALER);
    char *answer = calloc (1, ANSWER_BYTES);
    transport_message_t message;
    zmq_send (client, "ask", 3, 0);
    ck_assert_int_eq (port_fixture_receive (&message), 0);
    for (int i = 0; i < ANSWERS; i++) {
        ck_assert_int_eq (port_fixture_send (&message.route, false, answer, ANSWER_BYTES), 0);
    }
    transport_message_release (&message);
    port_fixture_port->close (&port_fixture_port);
    for (int i = 0; i < ANSWERS; i++) {
        ck_assert_int_eq (zmq_recv (client, answer, ANSWER_BYTES, 0), ANSWER_BYTES);
    }
    free (answer);
    zmq_close (client);
}
END_TEST

START_TEST (messages_of_other_shapes_are_dropped_and_counted)
{
    void *client = port_fixture_client (ZMQ_DEALER);
    transport_message_t message;
    s_send_frames (client, (int[]){240, 2}, 2);
    s_send_frames (client, (int[]){0, 1, 2}, 3);
    s_send_frames (client, (int[]){0, 0, 0, 0, 0}, 5);
    zmq_send (client, "good", 4, 0);
    for (int i = 0; i < 3; i++) {
        ck_assert_int_eq (port_fixture_receive (&message), DT_ERR_MALFORMED);
    }
    ck_assert_int_eq (port_fixture_receive (&message), 0);
    ck_assert_mem_eq (message.data, "good", 4);
    transport_message_release (&message);
    ck_assert_uint_eq (port_fixture_port->counters (port_fixture_port)->malformed, 3);
    ck_assert_uint_eq (port_fixture_port->counters (port_fixture_port)->received, 1);
    zmq_close (client);
}
END_TEST

// Envelopes at each limit and just over it: frames of a size, then the last frame of the envelope.
static const struct {
    int frames, bytes, last_bytes;
    bool fits;
} s_envelopes[] = {
    {0, 0, 239, true},   {0, 0, 240, false}, {15, 14, 14, true},
    {15, 14, 15, false}, {16, 1, 1, false},
};

START_TEST (an_envelope_within_the_limits_comes_back)
{
    const int count = s_envelopes[_i].frames + 3;
    int sizes[20];
    for (int i = 0; i < count; i++) {
        sizes[i] = s_envelopes[_i].bytes;
    }
    sizes[count - 3] = s_envelopes[_i].last_bytes;
    sizes[count - 2] = 0;
    sizes[count - 1] = 100;
    void *client = port_fixture_client (ZMQ_DEALER);
    transport_message_t message;
    s_send_frames (client, sizes, count);
    ck_assert_int_eq (port_fixture_receive (&message), s_envelopes[_i].fits ? 0 : DT_ERR_MALFORMED);
    if (s_envelopes[_i].fits) {
        char frame[300];
        ck_assert_int_eq (
            port_fixture_send (&message.route, message.delimiter, message.data, message.bytes), 0);
        transport_message_release (&message);
        for (int i = 0; i < count; i++) {
            ck_assert_int_eq (zmq_recv (client, frame, sizeof frame, 0), sizes[i]);
        }
    }
    zmq_close (client);
}
END_TEST

START_TEST (a_flood_of_frames_is_dropped_in_stretches)
{
    void *client = port_fixture_client (ZMQ_DEALER);
    void *other = port_fixture_client (ZMQ_DEALER);
    transport_message_t message;
    for (int i = 0; i < 5000; i++) {
        zmq_send (client, "flood", 5, ZMQ_SNDMORE);
    }
    zmq_send (client, "end", 3, 0);
    zmq_send (client, "good", 4, 0);
    int stretches = 0, rc;
    while ((rc = port_fixture_receive (&message)) == DT_ERR_MALFORMED) {
        stretches++;
    }
    ck_assert_int_eq (rc, 0);
    ck_assert_mem_eq (message.data, "good", 4);
    transport_message_release (&message);
    ck_assert_int_ge (stretches, port_fixture_own ? 1 : 5);
    ck_assert_uint_eq (port_fixture_port->counters (port_fixture_port)->malformed, 1);
    zmq_send (other, "also", 4, 0);
    ck_assert_int_eq (port_fixture_receive (&message), 0);
    ck_assert_mem_eq (message.data, "also", 4);
    transport_message_release (&message);
    zmq_close (client);
    zmq_close (other);
}
END_TEST

START_TEST (a_client_that_is_gone_is_told)
{
    transport_route_t nobody = {.bytes = 5, .data = {0, 1, 2, 3, 4}};
    ck_assert_int_eq (port_fixture_send (&nobody, false, "x", 1), DT_ERR_NOT_FOUND);
    ck_assert_int_eq (port_fixture_send (&nobody, true, port_fixture_log, sizeof port_fixture_log),
                      DT_ERR_NOT_FOUND);

    void *client = port_fixture_client (ZMQ_DEALER);
    transport_message_t message;
    zmq_send (client, "x", 1, 0);
    ck_assert_int_eq (port_fixture_receive (&message), 0);
    transport_message_release (&message);
    zmq_close (client);
    int rc;
    uint64_t tries = 0;
    do { // until the end of the connection has been noticed
        rc = port_fixture_send (&message.route, false, "x", 1);
        zmq_poll (NULL, 0, 1);
    } while (rc == 0 && ++tries < WAIT_MS);
    ck_assert_int_eq (rc, DT_ERR_NOT_FOUND);
    ck_assert_uint_eq (port_fixture_port->counters (port_fixture_port)->gone, 3);
}
END_TEST

// Send to a client that does not read until it is refused; returns the bytes accepted.
static size_t s_fill (const transport_route_t *route, size_t bytes)
{
    uint8_t *body = calloc (1, bytes);
    size_t accepted = 0;
    int rc;
    while ((rc = port_fixture_send (route, false, body, bytes)) == 0) {
        accepted += bytes;
        ck_assert_uint_lt (accepted, (size_t) 1 << 30);
    }
    ck_assert_int_eq (rc, DT_ERR_BUSY);
    free (body);
    return accepted;
}

static void *s_lazy_client (void)
{
    void *client = zmq_socket (port_fixture_context, ZMQ_DEALER);
    int one = 1, small = 16384, zero = 0, wait = WAIT_MS;
    zmq_setsockopt (client, ZMQ_RCVHWM, &one, sizeof one);
    zmq_setsockopt (client, ZMQ_RCVBUF, &small, sizeof small);
    zmq_setsockopt (client, ZMQ_LINGER, &zero, sizeof zero);
    zmq_setsockopt (client, ZMQ_RCVTIMEO, &wait, sizeof wait);
    ck_assert_int_eq (zmq_connect (client, port_fixture_endpoint ()), 0);
    zmq_send (client, "x", 1, 0);
    return client;
}

// What the kernel and libzmq's own buffers may swallow of what was accepted.
#define KERNEL_BYTES_MAX ((size_t) 24 << 20)

START_TEST (a_client_that_never_reads_is_bounded_in_bytes)
{
    port_fixture_port->close (&port_fixture_port);
    port_fixture_open ("tcp://127.0.0.1:*", (port_zmq_options_t){.client_bytes_max = 4 << 20});
    void *client = s_lazy_client ();
    transport_message_t message;
    ck_assert_int_eq (port_fixture_receive (&message), 0);
    transport_message_release (&message);
    size_t large = s_fill (&message.route, 1 << 20);
    ck_assert_uint_ge (large, 4 << 20);
    ck_assert_uint_le (large, (4 << 20) + KERNEL_BYTES_MAX);
    ck_assert_uint_gt (port_fixture_port->counters (port_fixture_port)->busy, 0);

    // Others are served meanwhile.
    void *other = port_fixture_client (ZMQ_DEALER);
    char answer[8];
    zmq_send (other, "x", 1, 0);
    ck_assert_int_eq (port_fixture_receive (&message), 0);
    ck_assert_int_eq (port_fixture_send (&message.route, false, "answer", 6), 0);
    transport_message_release (&message);
    ck_assert_int_eq (zmq_recv (other, answer, sizeof answer, 0), 6);
    zmq_close (client);
    zmq_close (other);
}
END_TEST

START_TEST (a_new_envelope_gives_a_connection_no_more_room)
{
    port_fixture_port->close (&port_fixture_port);
    port_fixture_open ("tcp://127.0.0.1:*", (port_zmq_options_t){.client_bytes_max = 4 << 20});
    void *client = s_lazy_client ();
    transport_message_t message;
    ck_assert_int_eq (port_fixture_receive (&message), 0);
    transport_message_release (&message);
    size_t accepted = 0;
    for (uint8_t id = 0; id < 20; id++) {
        transport_route_t route;
        transport_route_copy (&route, &message.route);
        ck_assert (transport_route_add_envelope (&route, (uint8_t[]){1, id}, 2));
        accepted += s_fill (&route, 1 << 20);
    }
    ck_assert_uint_le (accepted, (4 << 20) + KERNEL_BYTES_MAX);
    zmq_close (client);
}
END_TEST

START_TEST (a_client_that_never_reads_is_bounded_in_messages)
{
    port_fixture_port->close (&port_fixture_port);
    port_fixture_open ("tcp://127.0.0.1:*", (port_zmq_options_t){.send_messages_max = 100});
    void *client = s_lazy_client ();
    transport_message_t message;
    ck_assert_int_eq (port_fixture_receive (&message), 0);
    transport_message_release (&message);
    size_t small = s_fill (&message.route, 200);
    ck_assert_uint_ge (small, 100 * 200);
    ck_assert_uint_le (small, 100 * 200 + KERNEL_BYTES_MAX);
    zmq_close (client);
}
END_TEST

START_TEST (ten_thousand_answers_at_once_are_taken_for_a_client)
{
    void *client = port_fixture_client (ZMQ_DEALER);
    transport_message_t message;
    zmq_send (client, "x", 1, 0);
    ck_assert_int_eq (port_fixture_receive (&message), 0);
    for (int round = 0; round < 3; round++) {
        char answer[16];
        for (int i = 0; i < 10000; i++) {
            ck_assert_int_eq (port_fixture_send (&message.route, false, "an answer", 9), 0);
        }
        for (int i = 0; i < 10000; i++) {
            ck_assert_int_eq (zmq_recv (client, answer, sizeof answer, 0), 9);
        }
    }
    transport_message_release (&message);
    zmq_close (client);
}
END_TEST

START_TEST (a_client_that_reads_again_is_served_again)
{
    port_fixture_port->close (&port_fixture_port);
    port_fixture_open ("tcp://127.0.0.1:*", (port_zmq_options_t){.client_bytes_max = 1 << 20});
    void *client = s_lazy_client ();
    transport_message_t message;
    ck_assert_int_eq (port_fixture_receive (&message), 0);
    transport_message_release (&message);
    size_t accepted = s_fill (&message.route, 100000);
    uint8_t *body = malloc (100000);
    for (size_t read = 0; read < accepted; read += 100000) {
        ck_assert_int_eq (port_fixture_client_receive (client, body, 100000), 100000);
    }
    int rc, tries = 0;
    while ((rc = port_fixture_send (&message.route, false, body, 100000)) == DT_ERR_BUSY &&
           ++tries < WAIT_MS) {
        zmq_poll (NULL, 0, 1);
    }
    ck_assert_int_eq (rc, 0);
    ck_assert_int_eq (zmq_recv (client, body, 100000, 0), 100000);
    free (body);
    zmq_close (client);
}
END_TEST

START_TEST (a_frame_over_the_limit_closes_that_client_only)
{
    port_fixture_port->close (&port_fixture_port);
    port_fixture_open ("tcp://127.0.0.1:*", (port_zmq_options_t){.frame_bytes_max = 1000});
    void *good = port_fixture_client (ZMQ_DEALER);
    void *bad = zmq_socket (port_fixture_context, ZMQ_DEALER);
    int zero = 0;
    zmq_setsockopt (bad, ZMQ_LINGER, &zero, sizeof zero);
    zmq_socket_monitor (bad, "inproc://bad", ZMQ_EVENT_DISCONNECTED);
    void *monitor = zmq_socket (port_fixture_context, ZMQ_PAIR);
    int wait = WAIT_MS;
    zmq_setsockopt (monitor, ZMQ_RCVTIMEO, &wait, sizeof wait);
    zmq_connect (monitor, "inproc://bad");
    zmq_connect (bad, port_fixture_endpoint ());

    static const char body[1001];
    transport_message_t message;
    zmq_send (good, body, 1000, 0);
    ck_assert_int_eq (port_fixture_receive (&message), 0);
    transport_route_t route;
    transport_route_copy (&route, &message.route);
    transport_message_release (&message);
    zmq_send (bad, body, 1001, 0);
    char event[6];
    ck_assert_int_eq (port_fixture_client_receive (monitor, event, sizeof event),
                      6); // bad was disconnected
    zmq_send (good, body, 1000, 0);
    ck_assert_int_eq (port_fixture_receive (&message), 0);
    ck_assert (transport_route_equal (&message.route, &route)); // good was not
    transport_message_release (&message);
    ck_assert_uint_eq (port_fixture_port->counters (port_fixture_port)->received, 2);
    zmq_close (bad);
    zmq_close (monitor);
    zmq_close (good);
}
END_TEST

static void *s_receive_elsewhere (void *argument)
{
    port_fixture_port->receive (port_fixture_port, argument);
    return NULL;
}

START_TEST (use_by_a_second_thread_aborts)
{
    transport_message_t message;
    ck_assert_int_eq (port_fixture_port->receive (port_fixture_port, &message), DT_ERR_AGAIN);
    pthread_t thread;
    pthread_create (&thread, NULL, s_receive_elsewhere, &message);
    pthread_join (thread, NULL);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create (port_fixture_own ? "port_zmtp" : "port_zmq");
    TCase *tests = tcase_create ("port");
    tcase_add_checked_fixture (tests, port_fixture_setup, port_fixture_teardown);
    tcase_add_test (tests, dealer_gets_its_answers);
    tcase_add_test (tests, req_gets_its_delimiter_back);
    tcase_add_test (tests, an_empty_body_is_a_message);
    tcase_add_test (tests, messages_outlive_the_port);
    tcase_add_test (tests, answers_sent_before_the_port_closed_arrive);
    tcase_add_test (tests, messages_of_other_shapes_are_dropped_and_counted);
    tcase_add_loop_test (tests, an_envelope_within_the_limits_comes_back, 0,
                         sizeof s_envelopes / sizeof *s_envelopes);
    tcase_add_test (tests, a_new_envelope_gives_a_connection_no_more_room);
    tcase_add_test (tests, a_flood_of_frames_is_dropped_in_stretches);
    tcase_add_test (tests, a_client_that_is_gone_is_told);
    tcase_add_test (tests, a_client_that_never_reads_is_bounded_in_bytes);
    tcase_add_test (tests, a_client_that_never_reads_is_bounded_in_messages);
    tcase_add_test (tests, ten_thousand_answers_at_once_are_taken_for_a_client);
    tcase_add_test (tests, a_client_that_reads_again_is_served_again);
    tcase_add_test (tests, a_frame_over_the_limit_closes_that_client_only);
    tcase_add_test_raise_signal (tests, use_by_a_second_thread_aborts, SIGABRT);
    suite_add_tcase (suite, tests);
    return run_suite (suite);
}
