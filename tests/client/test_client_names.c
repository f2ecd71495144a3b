// Endpoints with host names, which fake_names.c knows or does not.

#include <arpa/inet.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "tests/client/client_fixture.h"
#include "tests/fake_names.h"
#include "tests/live_threads.h"
#include "tests/run_suite.h"

enum { FOR_EVER_MS = 60000 }; // longer than any test may take

static fake_server_t *server;
static char s_endpoints[200];

// Options for the server under other names: "tcp://a.test:port,tcp://b.test:port".
static dt_client_options_t s_options (const char *first, const char *second)
{
    const char *port = strrchr (fake_server_endpoint (server), ':');
    int bytes = snprintf (s_endpoints, sizeof s_endpoints, "tcp://%s%s", first, port);
    if (second) {
        snprintf (s_endpoints + bytes, sizeof s_endpoints - (size_t) bytes, ",tcp://%s%s", second,
                  port);
    }
    dt_client_options_t options = fixture_options (server, NULL);
    options.endpoints = s_endpoints;
    return options;
}

static int s_put (dt_client_t *client, uint32_t timeout_ms, dt_result_t **result)
{
    dt_call_options_t options = {.timeout_ms = timeout_ms};
    return dt_client_put (client, dt_text ("k"), dt_text ("v"), &options, result);
}

START_TEST (an_unknown_host_is_named)
{
    fake_names_say ("bad.test 0\n");
    dt_client_t *client;
    dt_client_options_t options = s_options ("bad.test", NULL);
    options.connect_timeout_ms = 200;
    char error[200];
    ck_assert_int_eq (dt_client_open (&client, &options, error, sizeof error), DT_TIMEOUT);
    ck_assert_str_eq (error, "host 'bad.test' is unknown: Name or service not known");
}
END_TEST

START_TEST (one_unknown_host_among_others_does_not_matter)
{
    fake_names_say ("bad.test 0\ngood.test 0 127.0.0.1\n");
    dt_client_options_t options = s_options ("bad.test", "good.test");
    dt_client_t *client = fixture_open (&options);
    ck_assert_int_eq (s_put (client, FOR_EVER_MS, NULL), DT_SUCCESS);
    dt_client_close (&client);
}
END_TEST

START_TEST (a_name_server_that_hangs_holds_up_neither_the_first_request_nor_the_end)
{
    fake_names_say ("hangs.test 600000 127.0.0.1\ngood.test 0 127.0.0.1\n");
    dt_client_options_t options = s_options ("good.test", NULL);
    dt_client_t *client = fixture_open (&options); // sanitizers start threads of their own with it
    dt_client_close (&client);
    int threads = live_threads ();
    options = s_options ("hangs.test", "good.test");
    client = fixture_open (&options);
    ck_assert_int_eq (s_put (client, FOR_EVER_MS, NULL), DT_SUCCESS);
    dt_client_close (&client);
    ck_assert_int_eq (live_threads (), threads);
    options = s_options ("hangs.test", NULL);
    options.connect_timeout_ms = 200;
    char error[200];
    ck_assert_int_eq (dt_client_open (&client, &options, error, sizeof error), DT_TIMEOUT);
    ck_assert_str_eq (error, "host 'hangs.test' is unknown: no name server answers");
}
END_TEST

START_TEST (a_host_that_moves_is_followed)
{
    fake_names_say ("moves.test 0 127.0.0.77\n"); // nobody listens there
    dt_client_options_t options = s_options ("moves.test", NULL);
    options.connect_timeout_ms = 0;
    dt_client_t *client = fixture_open (&options);
    ck_assert_int_eq (s_put (client, 200, NULL), DT_TIMEOUT);
    fake_names_say ("moves.test 0 127.0.0.1\n");
    ck_assert_int_eq (s_put (client, FOR_EVER_MS, NULL), DT_SUCCESS);
    dt_client_close (&client);
}
END_TEST

START_TEST (a_connection_comes_back_without_a_name_server)
{
    fake_names_say ("good.test 0 127.0.0.1\n");
    dt_client_options_t options = s_options ("good.test", NULL);
    dt_client_t *client = fixture_open (&options);
    fake_names_say ("good.test 600000\n");
    fake_server_down (server);
    fake_server_up (server);
    ck_assert_int_eq (dt_client_ping (client, NULL, NULL), DT_SUCCESS);
    dt_client_close (&client);
}
END_TEST

START_TEST (each_address_of_a_host_is_tried)
{
    fake_names_say ("many.test 0 127.0.0.77 127.0.0.78 127.0.0.1\n");
    dt_client_options_t options = s_options ("many.test", NULL);
    dt_client_t *client = fixture_open (&options);
    dt_client_close (&client);
}
END_TEST

START_TEST (an_address_where_nobody_answers_is_left_soon)
{
    int mute = socket (AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    struct sockaddr_in address = {.sin_family = AF_INET};
    address.sin_port = htons ((uint16_t) atoi (strrchr (fake_server_endpoint (server), ':') + 1));
    inet_pton (AF_INET, "127.0.0.77", &address.sin_addr);
    ck_assert_int_eq (bind (mute, (struct sockaddr *) &address, sizeof address), 0);
    ck_assert_int_eq (listen (mute, 10), 0);
    fake_names_say ("many.test 0 127.0.0.77 127.0.0.1\n");
    dt_client_options_t options = s_options ("many.test", NULL);
    options.connect_timeout_ms = 2500; // one attempt at a host with one address takes longer
    dt_client_t *client = fixture_open (&options);
    dt_client_close (&client);
    close (mute);
}
END_TEST

START_TEST (a_leader_at_an_unknown_host_is_told)
{
    fake_names_say ("n9.test 0\n");
    fake_server_rule (server, (fake_rule_t){.action = FAKE_CODE,
                                            .times = 1000,
                                            .code = DT_NOT_LEADER,
                                            .leader_node_id = 9,
                                            .leader_address = "tcp://n9.test:9332"});
    dt_client_options_t options = fixture_options (server, NULL);
    dt_client_t *client = fixture_open (&options);
    dt_result_t *result;
    ck_assert_int_ne (s_put (client, 300, &result), DT_SUCCESS);
    char text[400];
    snprintf (text, sizeof text, "%.*s", (int) result->message.bytes,
              (const char *) result->message.data);
    ck_assert_msg (strstr (text, "host 'n9.test'"), "message is \"%s\", code %d", text,
                   result->code);
    dt_result_free (&result);
    dt_client_close (&client);
}
END_TEST

static void s_setup (void)
{
    server = fake_server_new (1);
}

static void s_teardown (void)
{
    fake_server_destroy (&server);
    fake_names_say (NULL);
}

int main (void)
{
    Suite *suite = suite_create ("client_names");
    TCase *tests = tcase_create ("client_names");
    tcase_add_checked_fixture (tests, s_setup, s_teardown);
    tcase_add_test (tests, an_unknown_host_is_named);
    tcase_add_test (tests, one_unknown_host_among_others_does_not_matter);
    tcase_add_test (tests, a_name_server_that_hangs_holds_up_neither_the_first_request_nor_the_end);
    tcase_add_test (tests, a_host_that_moves_is_followed);
    tcase_add_test (tests, a_connection_comes_back_without_a_name_server);
    tcase_add_test (tests, each_address_of_a_host_is_tried);
    tcase_add_test (tests, an_address_where_nobody_answers_is_left_soon);
    tcase_add_test (tests, a_leader_at_an_unknown_host_is_told);
    suite_add_tcase (suite, tests);
    return run_suite (suite);
}
