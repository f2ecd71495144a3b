// A client that its program polls, on the test's one thread. What it has in common with others is tested by
// their tests (polled.c).

#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/dt_memory.h"
#include "dtkv/client/dt_client_poll.h"
#include "dtkv/client/wire/client_wire.h"
#include "tests/client/client_fixture.h"
#include "tests/live_threads.h"

enum { PATIENCE_MS = 10000, LARGE_BYTES = 900 * 1000 };

typedef struct {
    dt_client_t *client;
    pthread_t thread; // that polls
    unsigned count;   // of results
    int code;         // of the last
    size_t bytes;     // of its body
    int run_code;     // what running the client gave in its callback
    int pause_ms;     // how long the callback takes
} s_heard_t;

static void s_on_result (void *user, const dt_result_t *result)
{
    s_heard_t *heard = user;
    ck_assert (pthread_equal (heard->thread, pthread_self ()));
    heard->count++;
    heard->code = result->code;
    heard->bytes = result->body.bytes;
    heard->run_code = dt_client_run (heard->client);
    (void) poll (NULL, 0, heard->pause_ms);
}

static s_heard_t s_open (const dt_client_options_t *options)
{
    s_heard_t heard = {.thread = pthread_self ()};
    char error[200];
    int code = dt_client_open_polled (&heard.client, options, NULL, error, sizeof error);
    ck_assert_msg (code == DT_SUCCESS, "open gave %d: %s", code, error);
    return heard;
}

static bool s_is_readable (const s_heard_t *heard, int wait_ms)
{
    return poll (&(struct pollfd){.fd = dt_client_fd (heard->client), .events = POLLIN}, 1,
                 wait_ms) == 1;
}

// The client runs only when its descriptor says so.
static void s_run_until (s_heard_t *heard, unsigned count)
{
    while (heard->count < count) {
        ck_assert (s_is_readable (heard, PATIENCE_MS));
        ck_assert_int_eq (dt_client_run (heard->client), DT_SUCCESS);
    }
}

static void s_put (s_heard_t *heard, dt_bytes_t value, const dt_call_options_t *options)
{
    int code =
        dt_client_put_async (heard->client, dt_text ("a"), value, options, s_on_result, heard);
    ck_assert_int_eq (code, 0);
}

START_TEST (nothing_happens_until_the_program_runs_it)
{
    fake_server_t *server = fake_server_new (1);
    dt_client_options_t options = fixture_options (server, NULL);
    int threads = live_threads ();
    s_heard_t heard = s_open (&options);
    ck_assert_int_eq (live_threads (), threads);
    s_put (&heard, dt_text ("1"), NULL);
    ck_assert (s_is_readable (&heard, 0));
    ck_assert_uint_eq (fake_server_count (server, DT_OPERATION_PUT), 0);
    ck_assert_int_eq (dt_client_run (heard.client), DT_SUCCESS);
    ck_assert (fake_server_wait (server, DT_OPERATION_PUT, 1));
    s_run_until (&heard, 1);
    ck_assert_int_eq (heard.code, DT_SUCCESS);
    ck_assert_int_eq (heard.run_code, DT_INVALID);
    dt_client_close (&heard.client);
    fake_server_destroy (&server);
}
END_TEST

START_TEST (one_with_nothing_to_do_leaves_its_program_alone)
{
    fake_server_t *server = fake_server_new (1);
    dt_client_options_t options = fixture_options (server, NULL);
    s_heard_t heard = s_open (&options);
    s_put (&heard, dt_text ("1"), NULL);
    s_run_until (&heard, 1);
    for (int runs = 0; s_is_readable (&heard, 50); runs++) {
        ck_assert_int_lt (runs, 10);
        dt_client_run (heard.client);
    }
    dt_client_close (&heard.client);
    fake_server_destroy (&server);
}
END_TEST

START_TEST (a_time_limit_makes_the_descriptor_readable)
{
    fake_server_t *server = fake_server_new (1);
    dt_client_options_t options = fixture_options (server, NULL);
    s_heard_t heard = s_open (&options);
    fake_server_rule (server, (fake_rule_t){FAKE_IGNORE, DT_OPERATION_PUT, .times = 3});
    s_put (&heard, dt_text ("1"), &(dt_call_options_t){.timeout_ms = 600000});
    for (unsigned count = 1; count <= 2; count++) { // the timer is brought forward, and set anew
        s_put (&heard, dt_text ("1"), &(dt_call_options_t){.timeout_ms = 100});
        ck_assert_int_eq (dt_client_run (heard.client), DT_SUCCESS);
        s_run_until (&heard, count);
        ck_assert_int_eq (heard.code, DT_OUTCOME_UNKNOWN);
    }
    dt_client_close (&heard.client);
    ck_assert_uint_eq (heard.count, 3);
    fake_server_destroy (&server);
}
END_TEST

START_TEST (the_thread_that_runs_it_cannot_wait_for_it)
{
    fake_server_t *server = fake_server_new (1);
    dt_client_options_t options = fixture_options (server, NULL);
    options.in_flight_max = 1;
    s_heard_t heard = s_open (&options);
    ck_assert_int_eq (dt_client_ping (heard.client, NULL, NULL), DT_INVALID);
    ck_assert_str_eq (dt_client_why (),
                      "a blocking call is not allowed on the thread that runs a polled client");
    heard.pause_ms = 30; // The run then ends with the callback, and must still free the slot.
    for (unsigned count = 1; count <= 2; count++) {
        s_put (&heard, dt_text ("1"), NULL);
        ck_assert_int_eq (dt_client_ping_async (heard.client, NULL, NULL, NULL), DT_BUSY);
        s_run_until (&heard, count);
    }
    dt_client_close (&heard.client);
    fake_server_destroy (&server);
}
END_TEST

static void *s_run_in_batch (void *client)
{
    dt_client_batch_begin (client);
    ck_assert_int_eq (dt_client_run (client), DT_INVALID);
    dt_client_batch_flush (client);
    return NULL;
}

START_TEST (it_is_not_run_in_a_batch)
{
    fake_server_t *server = fake_server_new (1);
    dt_client_options_t options = fixture_options (server, NULL);
    s_heard_t heard = s_open (&options);
    pthread_t other;
    ck_assert_int_eq (pthread_create (&other, NULL, s_run_in_batch, heard.client), 0);
    pthread_join (other, NULL);
    dt_client_close (&heard.client);
    fake_server_destroy (&server);
}
END_TEST

START_TEST (more_than_the_socket_takes_goes_there_and_back)
{
    enum { COUNT = 30, GETS = 8 }; // the port keeps 8 MiB for a client
    fake_server_t *server = fake_server_new (1);
    dt_client_options_t options = fixture_options (server, NULL);
    options.timeout_ms = options.attempt_timeout_ms = 50000;
    s_heard_t heard = s_open (&options);
    void *value = dt_zalloc (1, LARGE_BYTES);
    for (int i = 0; i < COUNT; i++) {
        s_put (&heard, dt_bytes (value, LARGE_BYTES), NULL);
    }
    s_run_until (&heard, COUNT);
    ck_assert_uint_eq (fake_server_writes (server), COUNT);
    for (int i = 0; i < GETS; i++) {
        ck_assert_int_eq (
            dt_client_get_async (heard.client, dt_text ("a"), NULL, s_on_result, &heard), 0);
    }
    s_run_until (&heard, COUNT + GETS);
    ck_assert_int_eq (heard.code, DT_SUCCESS);
    ck_assert_uint_gt (heard.bytes, LARGE_BYTES);
    free (value);
    dt_client_close (&heard.client);
    fake_server_destroy (&server);
}
END_TEST

START_TEST (one_that_never_ran_is_closed_and_leaves_no_descriptor)
{
    dt_client_options_t options;
    dt_client_options_init (&options);
    options.endpoints = "ipc://@dongting-test-nobody";
    options.connect_timeout_ms = 0;
    int files = fixture_count_entries ("/proc/self/fd");
    s_heard_t heard = s_open (&options);
    s_put (&heard, dt_text ("1"), NULL);
    dt_client_close (&heard.client);
    ck_assert_uint_eq (heard.count, 1);
    ck_assert_int_eq (heard.code, DT_CLOSED);
    ck_assert_int_eq (fixture_count_entries ("/proc/self/fd"), files);
}
END_TEST

enum { ENDPOINT_BYTES = 128 };

// Listen under a name that the system chooses.
static int s_listen (char endpoint[ENDPOINT_BYTES])
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    socklen_t bytes = sizeof address;
    int listener = socket (AF_UNIX, SOCK_STREAM, 0);
    ck_assert_int_eq (bind (listener, (struct sockaddr *) &address, sizeof (sa_family_t)), 0);
    ck_assert_int_eq (getsockname (listener, (struct sockaddr *) &address, &bytes), 0);
    ck_assert_int_eq (listen (listener, 1), 0);
    snprintf (endpoint, ENDPOINT_BYTES, "ipc://@%s", address.sun_path + 1);
    return listener;
}

static void *s_close_wire (void *wire)
{
    ((client_wire_t *) wire)->close (wire, 5 * PATIENCE_MS);
    return NULL;
}

START_TEST (what_was_said_last_arrives_though_replies_are_unread)
{
    char endpoint[ENDPOINT_BYTES];
    int listener = s_listen (endpoint);
    int epoll = epoll_create1 (EPOLL_CLOEXEC);
    client_wire_t *wire =
        client_wire_plain_new (&(client_wire_options_t){.endpoint = endpoint, .epoll = epoll});
    int node = accept (listener, NULL, NULL);
    ck_assert_int_eq (send (node, "unread", 6, 0), 6);
    uint8_t *data = dt_zalloc (1, LARGE_BYTES);
    ck_assert (wire->send (wire, data, LARGE_BYTES, NULL));
    pthread_t thread;
    ck_assert_int_eq (pthread_create (&thread, NULL, s_close_wire, wire), 0);
    ssize_t bytes;
    size_t heard = 0;
    while ((bytes = recv (node, data, LARGE_BYTES, 0)) > 0) {
        heard += (size_t) bytes;
    }
    ck_assert_int_eq (bytes, 0); // an end, not a reset
    ck_assert_uint_gt (heard, LARGE_BYTES);
    close (node);
    pthread_join (thread, NULL);
    free (data);
    close (epoll);
    close (listener);
}
END_TEST

static void *s_answer_as_http (void *listener)
{
    static const char answer[] = "HTTP/1.1 400 Bad Request\r\n\r\n";
    int fd = accept (*(int *) listener, NULL, NULL);
    (void) send (fd, answer, sizeof answer - 1, MSG_NOSIGNAL);
    for (char byte; read (fd, &byte, 1) == 1;) {
    }
    close (fd);
    return NULL;
}

START_TEST (a_port_that_speaks_something_else_is_named)
{
    char endpoint[ENDPOINT_BYTES], error[300];
    int listener = s_listen (endpoint);
    pthread_t thread;
    ck_assert_int_eq (pthread_create (&thread, NULL, s_answer_as_http, &listener), 0);
    dt_client_options_t options;
    dt_client_options_init (&options);
    options.endpoints = endpoint;
    dt_client_t *client;
    ck_assert_int_eq (dt_client_open_polled (&client, &options, NULL, error, sizeof error),
                      DT_MALFORMED);
    ck_assert_ptr_nonnull (strstr (error, "check that this address is a node's client endpoint"));
    pthread_join (thread, NULL);
    close (listener);
}
END_TEST

START_TEST (a_forked_child_takes_nothing_from_it)
{
    fake_server_t *server = fake_server_new (1);
    dt_client_options_t options = fixture_options (server, NULL);
    s_heard_t heard = s_open (&options);
    s_put (&heard, dt_text ("1"), NULL);
    pid_t child = fork ();
    if (child == 0) {
        _exit (dt_client_run (heard.client) == DT_CLOSED && dt_client_fd (heard.client) < 0 ? 0
                                                                                            : 1);
    }
    int status;
    ck_assert_int_eq (waitpid (child, &status, 0), child);
    ck_assert_int_eq (status, 0);
    s_run_until (&heard, 1);
    ck_assert_int_eq (heard.code, DT_SUCCESS);
    dt_client_close (&heard.client);
    fake_server_destroy (&server);
}
END_TEST

START_TEST (one_with_a_thread_is_not_polled)
{
    fake_server_t *server = fake_server_new (1);
    dt_client_options_t options = fixture_options (server, NULL);
    s_heard_t polled = s_open (&options);
    dt_client_t *client = fixture_open (&options); // it does not join the other's loop
    ck_assert_int_eq (dt_client_ping (client, NULL, NULL), DT_SUCCESS);
    ck_assert_int_eq (dt_client_fd (client), -1);
    ck_assert_int_eq (dt_client_run (client), DT_INVALID);
    dt_client_close (&client);
    dt_client_close (&polled.client);
    fake_server_destroy (&server);
}
END_TEST

int main (void)
{
    const TTest *const tests[] = {
        nothing_happens_until_the_program_runs_it,
        one_with_nothing_to_do_leaves_its_program_alone,
        a_time_limit_makes_the_descriptor_readable,
        the_thread_that_runs_it_cannot_wait_for_it,
        it_is_not_run_in_a_batch,
        more_than_the_socket_takes_goes_there_and_back,
        one_that_never_ran_is_closed_and_leaves_no_descriptor,
        what_was_said_last_arrives_though_replies_are_unread,
        a_port_that_speaks_something_else_is_named,
        a_forked_child_takes_nothing_from_it,
        one_with_a_thread_is_not_polled,
    };
    return fixture_run ("client_poll", tests, sizeof tests / sizeof *tests);
}
