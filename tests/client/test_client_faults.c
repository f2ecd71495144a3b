// What the client makes of lost replies, refusals, redirects and nonsense.

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "tests/client/client_fixture.h"
#include "transport/protocol/protocol_hello.h"

static fake_server_t *server, *other;
static dt_client_t *client;

static void s_begin (bool two)
{
    server = fake_server_new (1);
    other = two ? fake_server_new (2) : NULL;
    dt_client_options_t options = fixture_options (server, other);
    client = fixture_open (&options);
}

static void s_end (void)
{
    dt_client_close (&client);
    fake_server_destroy (&server);
    fake_server_destroy (&other);
}

static int s_put (const dt_call_options_t *options, dt_result_t **result)
{
    return dt_client_put (client, dt_text ("k"), dt_text ("v"), options, result);
}

START_TEST (write_without_reply_ends_as_outcome_unknown)
{
    s_begin (false);
    fake_server_rule (server, (fake_rule_t){.action = FAKE_DROP, .times = 1});
    dt_call_options_t options = {.timeout_ms = 100};
    dt_result_t *result;
    ck_assert_int_eq (s_put (&options, &result), DT_OUTCOME_UNKNOWN);
    ck_assert_int_eq (result->outcome, DT_OUTCOME_UNCERTAIN);
    dt_result_free (&result);
    ck_assert_uint_eq (fake_server_writes (server), 1);
    s_end ();
}
END_TEST

START_TEST (read_without_reply_ends_as_timeout)
{
    s_begin (false);
    fake_server_rule (server, (fake_rule_t){.action = FAKE_DROP, .times = 1});
    dt_call_options_t options = {.timeout_ms = 100};
    dt_result_t *result;
    ck_assert_int_eq (dt_client_get (client, dt_text ("k"), &options, &result), DT_TIMEOUT);
    ck_assert_int_eq (result->outcome, DT_OUTCOME_NOT_DONE);
    dt_result_free (&result);
    s_end ();
}
END_TEST

START_TEST (late_reply_goes_to_nobody)
{
    s_begin (false);
    fake_server_rule (server, (fake_rule_t){.action = FAKE_HOLD, .times = 1});
    dt_call_options_t options = {.timeout_ms = 50};
    ck_assert_int_eq (dt_client_get (client, dt_text ("k"), &options, NULL), DT_TIMEOUT);
    fake_server_release (server);
    // It comes when the node gets round to it, somewhere among these.
    dt_client_stats_t stats = {0};
    for (int i = 0; i < 10000 && stats.stale_replies == 0; i++) {
        ck_assert_int_eq (dt_client_ping (client, NULL, NULL), DT_SUCCESS);
        dt_client_stats (client, &stats);
    }
    ck_assert_uint_eq (stats.stale_replies, 1);
    s_end ();
}
END_TEST

START_TEST (busy_and_not_ready_are_tried_again)
{
    s_begin (false);
    fake_server_rule (server, (fake_rule_t){.action = FAKE_CODE, .code = DT_BUSY, .times = 2});
    fake_server_rule (server, (fake_rule_t){.action = FAKE_CODE, .code = DT_NOT_READY, .times = 1});
    ck_assert_int_eq (s_put (NULL, NULL), DT_SUCCESS);
    ck_assert_uint_eq (fake_server_count (server, DT_OPERATION_PUT), 4);
    ck_assert_uint_eq (fake_server_writes (server), 1);
    s_end ();
}
END_TEST

static void s_answer (fake_server_t *node, uint32_t code, uint32_t times)
{
    fake_server_rule (node, (fake_rule_t){.action = FAKE_CODE, .code = code, .times = times});
}

// As while the nodes that are asked have just begun.
START_TEST (group_that_one_node_does_not_know_is_asked_for_at_the_other)
{
    s_begin (true);
    s_answer (server, DT_NOT_READY, 4);
    s_answer (server, DT_UNKNOWN_GROUP, 100000);
    s_answer (other, DT_NOT_READY, 4);
    ck_assert_int_eq (s_put (NULL, NULL), DT_SUCCESS);
    ck_assert_uint_eq (fake_server_writes (server), 0);
    ck_assert_uint_eq (fake_server_writes (other), 1);
    s_end ();
}
END_TEST

START_TEST (node_that_is_not_ready_is_left_for_another)
{
    s_begin (true);
    s_answer (server, DT_NOT_READY, 100000);
    ck_assert_int_eq (s_put (NULL, NULL), DT_SUCCESS);
    ck_assert_uint_eq (fake_server_writes (other), 1);
    s_end ();
}
END_TEST

START_TEST (group_that_no_node_knows_is_an_error_soon)
{
    s_begin (true);
    s_answer (server, DT_UNKNOWN_GROUP, 100000);
    s_answer (other, DT_UNKNOWN_GROUP, 100000);
    ck_assert_int_eq (s_put (NULL, NULL), DT_UNKNOWN_GROUP);
    ck_assert_uint_eq (fake_server_count (server, 0) + fake_server_count (other, 0), 2);
    s_end ();
}
END_TEST

START_TEST (busy_until_the_time_limit_is_certainly_not_done)
{
    s_begin (false);
    fake_server_rule (server, (fake_rule_t){.action = FAKE_CODE, .code = DT_BUSY, .times = 10000});
    dt_call_options_t options = {.timeout_ms = 150};
    dt_result_t *result;
    int code = s_put (&options, &result);
    ck_assert (code == DT_BUSY || code == DT_TIMEOUT); // that if the time ran out between attempts
    ck_assert_int_eq (result->outcome, DT_OUTCOME_NOT_DONE);
    dt_result_free (&result);
    s_end ();
}
END_TEST

static void s_assert_read_times_out (const char *message)
{
    dt_call_options_t options = {.timeout_ms = 1000};
    dt_result_t *result;
    ck_assert_int_eq (dt_client_get (client, dt_text ("k"), &options, &result), DT_TIMEOUT);
    ck_assert_uint_eq (result->message.bytes, strlen (message));
    ck_assert_mem_eq (result->message.data, message, strlen (message));
    dt_result_free (&result);
}

START_TEST (timeout_of_a_retry_names_the_refusal_before_it)
{
    s_begin (false);
    s_answer (server, DT_NOT_READY, 1);
    fake_server_rule (server, (fake_rule_t){.action = FAKE_IGNORE, .times = 2});
    s_assert_read_times_out ("no answer within the time limit; the last reply was: told to");
    s_assert_read_times_out ("no answer within the time limit"); // this one was never refused
    s_end ();
}
END_TEST

// A process that hangs still gets connections, from the kernel.
static int s_hang (char *endpoint, size_t room)
{
    struct sockaddr_in address = {.sin_family = AF_INET,
                                  .sin_addr.s_addr = htonl (INADDR_LOOPBACK)};
    socklen_t bytes = sizeof address;
    int fd = socket (AF_INET, SOCK_STREAM, 0);
    ck_assert_int_eq (bind (fd, (struct sockaddr *) &address, bytes), 0);
    ck_assert_int_eq (listen (fd, 10), 0);
    ck_assert_int_eq (getsockname (fd, (struct sockaddr *) &address, &bytes), 0);
    snprintf (endpoint, room, "tcp://127.0.0.1:%d", ntohs (address.sin_port));
    return fd;
}

START_TEST (node_that_says_nothing_holds_nobody_up)
{
    char silent[64], endpoints[200];
    int fd = s_hang (silent, sizeof silent);
    server = fake_server_new (1);
    snprintf (endpoints, sizeof endpoints, "%s,%s", silent, fake_server_endpoint (server));
    dt_client_options_t options = fixture_options (server, NULL);
    options.endpoints = endpoints;
    options.connect_timeout_ms = 2500; // less than one node gets to answer
    client = fixture_open (&options);
    ck_assert_int_eq (s_put (NULL, NULL), DT_SUCCESS);
    s_end ();
    close (fd);
}
END_TEST

START_TEST (redirect_follows_the_address)
{
    s_begin (false);
    other = fake_server_new (2);
    fake_rule_t rule = {.action = FAKE_CODE,
                        .code = DT_NOT_LEADER,
                        .operation = DT_OPERATION_PUT,
                        .times = 1,
                        .leader_node_id = 2,
                        .leader_address = fake_server_endpoint (other)};
    fake_server_rule (server, rule);
    ck_assert_int_eq (s_put (NULL, NULL), DT_SUCCESS);
    dt_result_t *result;
    ck_assert_int_eq (s_put (NULL, &result), DT_SUCCESS_OVERWRITE);
    ck_assert_uint_eq (result->node_id, 2);
    dt_result_free (&result);
    ck_assert_uint_eq (fake_server_writes (server), 0);
    ck_assert_uint_eq (fake_server_writes (other), 2);
    s_end ();
}
END_TEST

START_TEST (redirect_without_scheme_means_tcp)
{
    s_begin (false);
    other = fake_server_new (2);
    fake_rule_t rule = {.action = FAKE_CODE,
                        .code = DT_NOT_LEADER,
                        .times = 1,
                        .leader_address = fake_server_endpoint (other) + strlen ("tcp://")};
    fake_server_rule (server, rule);
    ck_assert_int_eq (s_put (NULL, NULL), DT_SUCCESS);
    ck_assert_uint_eq (fake_server_writes (other), 1);
    s_end ();
}
END_TEST

START_TEST (not_leader_without_hint_tries_the_other_endpoint)
{
    s_begin (true);
    fake_server_rule (server,
                      (fake_rule_t){.action = FAKE_CODE, .code = DT_NOT_LEADER, .times = 10000});
    ck_assert_int_eq (s_put (NULL, NULL), DT_SUCCESS);
    ck_assert_uint_eq (fake_server_writes (other), 1);
    s_end ();
}
END_TEST

START_TEST (what_changes_one_node_is_never_sent_to_another)
{
    const dt_admin_t operations[] = {DT_ADMIN_GROUP_ADD, DT_ADMIN_GROUP_REMOVE,
                                     DT_ADMIN_GROUP_RESTART};
    const uint32_t codes[] = {DT_UNKNOWN_GROUP, DT_NOT_LEADER, DT_STOPPING, DT_BUSY};
    s_begin (true);
    for (size_t i = 0; i < 3 * 4; i++) {
        fake_server_rule (
            server, (fake_rule_t){.action = FAKE_CODE,
                                  .code = codes[i / 3],
                                  .times = 1,
                                  .leader_address = i % 2 ? fake_server_endpoint (other) : NULL});
        ck_assert_int_eq (
            dt_client_admin (client, operations[i % 3], dt_bytes (NULL, 0), NULL, NULL),
            codes[i / 3]);
    }
    ck_assert_uint_eq (fake_server_count (server, 0), 12);
    ck_assert_uint_eq (fake_server_count (other, 0), 0);
    s_end ();
}
END_TEST

START_TEST (what_is_asked_of_a_node_goes_there_though_the_client_follows_a_leader)
{
    s_begin (false);
    other = fake_server_new (2);
    fake_server_rule (server, (fake_rule_t){.action = FAKE_CODE,
                                            .code = DT_NOT_LEADER,
                                            .times = 1,
                                            .leader_address = fake_server_endpoint (other)});
    ck_assert_int_eq (s_put (NULL, NULL), DT_SUCCESS);
    ck_assert_uint_eq (fake_server_count (other, 0), 1);
    const dt_call_options_t options = {.group = 7};
    dt_client_admin (client, DT_ADMIN_GROUP_ADD, dt_bytes (NULL, 0), &options, NULL);
    dt_client_admin (client, DT_ADMIN_GROUP_LIST, dt_bytes (NULL, 0), NULL, NULL);
    ck_assert_uint_eq (fake_server_count (server, DT_ADMIN_GROUP_ADD), 1);
    ck_assert_uint_eq (fake_server_count (server, DT_ADMIN_GROUP_LIST), 1);
    ck_assert_uint_eq (fake_server_count (other, 0), 1);
    s_end ();
}
END_TEST

START_TEST (question_to_a_node_goes_to_each_that_the_options_name)
{
    s_begin (true);
    fake_server_t *leader = fake_server_new (3);
    fake_server_rule (server, (fake_rule_t){.action = FAKE_CODE,
                                            .code = DT_NOT_READY,
                                            .operation = DT_OPERATION_PUT,
                                            .times = 1});
    fake_server_rule (other, (fake_rule_t){.action = FAKE_CODE,
                                           .code = DT_NOT_LEADER,
                                           .operation = DT_OPERATION_PUT,
                                           .times = 1,
                                           .leader_address = fake_server_endpoint (leader)});
    ck_assert_int_eq (s_put (NULL, NULL), DT_SUCCESS);
    fake_server_rule (other, (fake_rule_t){.action = FAKE_CODE,
                                           .code = DT_STOPPING,
                                           .operation = DT_ADMIN_GROUP_LIST,
                                           .times = 100000});
    dt_client_admin (client, DT_ADMIN_GROUP_LIST, dt_bytes (NULL, 0), NULL, NULL);
    ck_assert_uint_eq (fake_server_count (other, DT_ADMIN_GROUP_LIST), 1);
    ck_assert_uint_eq (fake_server_count (server, DT_ADMIN_GROUP_LIST), 1);
    s_end ();
    fake_server_destroy (&leader);
}
END_TEST

START_TEST (two_nodes_that_name_each_other_end_with_not_leader)
{
    s_begin (true);
    fake_server_rule (server, (fake_rule_t){.action = FAKE_CODE,
                                            .code = DT_NOT_LEADER,
                                            .times = 100000,
                                            .leader_address = fake_server_endpoint (other)});
    fake_server_rule (other, (fake_rule_t){.action = FAKE_CODE,
                                           .code = DT_NOT_LEADER,
                                           .times = 100000,
                                           .leader_address = fake_server_endpoint (server)});
    dt_call_options_t options = {.timeout_ms = 1000};
    int code = DT_TIMEOUT; // so it ends if its time is up in the middle of an attempt
    int calls = 0;
    for (; code == DT_TIMEOUT && calls < 10; calls++) {
        code = s_put (&options, NULL);
    }
    ck_assert_int_eq (code, DT_NOT_LEADER);
    ck_assert_int_lt ((int) (fake_server_count (server, 0) + fake_server_count (other, 0)),
                      100 * calls);
    s_end ();
}
END_TEST

START_TEST (unusable_leader_addresses_are_ignored)
{
    const char *addresses[] = {"", "inproc://x", "tcp://", "\x01\x02", "udp://1.2.3.4:5", "a"};
    for (size_t i = 0; i < sizeof addresses / sizeof *addresses; i++) {
        s_begin (false);
        fake_server_rule (server, (fake_rule_t){.action = FAKE_CODE,
                                                .code = DT_NOT_LEADER,
                                                .times = 1,
                                                .leader_address = addresses[i]});
        ck_assert_int_eq (s_put (NULL, NULL), DT_SUCCESS);
        s_end ();
    }
}
END_TEST

START_TEST (lost_connection_leaves_a_plain_write_unknown_and_repeats_a_read)
{
    s_begin (false);
    fake_server_rule (server, (fake_rule_t){.action = FAKE_DISCONNECT, .times = 2});
    ck_assert_int_eq (s_put (NULL, NULL), DT_OUTCOME_UNKNOWN);
    ck_assert_int_eq (dt_client_get (client, dt_text ("k"), NULL, NULL), DT_SUCCESS);
    ck_assert_uint_eq (fake_server_count (server, DT_OPERATION_PUT), 1);
    ck_assert_uint_eq (fake_server_count (server, DT_OPERATION_GET), 2);
    dt_client_stats_t stats;
    dt_client_stats (client, &stats);
    ck_assert_uint_ge (stats.disconnects, 2);
    s_end ();
}
END_TEST

START_TEST (client_reconnects_after_the_node_restarts)
{
    s_begin (false);
    ck_assert_int_eq (s_put (NULL, NULL), DT_SUCCESS);
    fake_server_down (server);
    dt_call_options_t options = {.timeout_ms = 100};
    int code = s_put (&options, NULL);
    ck_assert (code == DT_TIMEOUT || code == DT_OUTCOME_UNKNOWN);
    fake_server_up (server);
    ck_assert_int_eq (dt_client_get (client, dt_text ("k"), NULL, NULL), DT_SUCCESS);
    s_end ();
}
END_TEST

START_TEST (write_that_could_not_leave_is_never_sent_later)
{
    s_begin (false);
    fake_server_down (server);
    dt_call_options_t options = {.timeout_ms = 60};
    // The first may find the old connection still there; the client knows better after it.
    s_put (&options, NULL);
    ck_assert_int_eq (s_put (&options, NULL), DT_TIMEOUT);
    ck_assert_int_eq (s_put (&options, NULL), DT_TIMEOUT);
    uint64_t writes = fake_server_writes (server);
    fake_server_up (server);
    ck_assert_int_eq (dt_client_ping (client, NULL, NULL), DT_SUCCESS);
    ck_assert_uint_eq (fake_server_writes (server), writes);
    s_end ();
}
END_TEST

START_TEST (write_expired_in_a_shared_frame_is_not_carried_out)
{
    s_begin (false);
    fake_server_down (server);
    dt_call_options_t brief = {.timeout_ms = 60}, long_enough = {.timeout_ms = 20000};
    s_put (&brief, NULL); // from here on the client knows
    fixture_results_t *results = fixture_results_new ();
    dt_client_batch_begin (client);
    dt_client_put_async (client, dt_text ("brief"), dt_text ("v"), &brief, fixture_result, results);
    dt_client_put_async (client, dt_text ("long"), dt_text ("v"), &long_enough, fixture_result,
                         results);
    dt_client_batch_flush (client);
    fixture_results_wait (results, 1);
    ck_assert_uint_eq (fixture_results_with (results, DT_TIMEOUT), 1);
    fake_server_up (server);
    fixture_results_wait (results, 2);
    ck_assert_uint_eq (fixture_results_with (results, DT_SUCCESS), 1);
    ck_assert_int_eq (dt_client_get (client, dt_text ("brief"), NULL, NULL), DT_NOT_FOUND);
    ck_assert_int_eq (dt_client_get (client, dt_text ("long"), NULL, NULL), DT_SUCCESS);
    s_end ();
    fixture_results_destroy (&results);
}
END_TEST

START_TEST (requests_move_to_the_node_that_is_left)
{
    s_begin (true);
    ck_assert_int_eq (s_put (NULL, NULL), DT_SUCCESS);
    fake_server_down (server);
    ck_assert_int_eq (dt_client_get (client, dt_text ("x"), NULL, NULL), DT_NOT_FOUND);
    ck_assert_uint_eq (fake_server_count (other, DT_OPERATION_GET), 1);
    s_end ();
}
END_TEST

START_TEST (silent_node_makes_reads_go_elsewhere)
{
    server = fake_server_new (1);
    other = fake_server_new (2);
    fake_server_rule (server, (fake_rule_t){.action = FAKE_IGNORE, .times = 10000});
    dt_client_options_t options = fixture_options (server, other);
    options.attempt_timeout_ms = 50;
    client = fixture_open (&options);
    ck_assert_int_eq (dt_client_get (client, dt_text ("x"), NULL, NULL), DT_NOT_FOUND);
    ck_assert_uint_eq (fake_server_count (other, DT_OPERATION_GET), 1);
    s_end ();
}
END_TEST

// Have the other server say who leads, whoever asks.
static void s_say_leader (uint32_t id)
{
    static dt_buffer_t body;
    dt_buffer_clear (&body);
    protocol_status_open (&body, 1);
    protocol_status_add_uint (&body, "leader", id);
    fake_server_rule (other, (fake_rule_t){.action = FAKE_CODE,
                                           .operation = DT_ADMIN_CONFIG_GET,
                                           .times = 1000,
                                           .body = body.data,
                                           .body_bytes = body.bytes});
}

// A plain write at a server that is silent about it, without a time limit that matters.
static fixture_results_t *s_begin_silence (uint32_t leader)
{
    server = fake_server_new (1);
    other = fake_server_new (2);
    s_say_leader (leader);
    fake_server_rule (server, (fake_rule_t){.action = FAKE_HOLD, .times = 1});
    dt_client_options_t options = fixture_options (server, other);
    client = fixture_open (&options);
    dt_call_options_t patient = {.timeout_ms = 600000};
    fixture_results_t *results = fixture_results_new ();
    dt_client_put_async (client, dt_text ("k"), dt_text ("v"), &patient, fixture_result, results);
    return results;
}

START_TEST (silence_of_a_node_that_leads_no_more_ends_a_plain_write)
{
    fixture_results_t *results = s_begin_silence (2);
    fixture_results_wait (results, 1);
    ck_assert_uint_eq (fixture_results_with (results, DT_OUTCOME_UNKNOWN), 1);
    ck_assert_uint_eq (fake_server_writes (other), 0);
    ck_assert_int_eq (s_put (NULL, NULL), DT_SUCCESS); // the next one goes to the other node
    ck_assert_uint_eq (fake_server_writes (other), 1);
    s_end ();
    fixture_results_destroy (&results);
}
END_TEST

START_TEST (silent_leader_that_still_leads_is_waited_for)
{
    fixture_results_t *results = s_begin_silence (1);
    ck_assert (fake_server_wait (other, DT_ADMIN_CONFIG_GET, 2));
    ck_assert_uint_eq (fixture_results_count (results), 0);
    fake_server_release (server);
    fixture_results_wait (results, 1);
    ck_assert_uint_eq (fixture_results_with (results, DT_SUCCESS), 1);
    s_end ();
    fixture_results_destroy (&results);
}
END_TEST

START_TEST (slow_snapshot_at_a_follower_is_waited_for)
{
    server = fake_server_new (1);
    other = fake_server_new (2);
    s_say_leader (2);
    fake_server_rule (server, (fake_rule_t){.action = FAKE_CODE, .held = true, .times = 2});
    dt_client_options_t options = fixture_options (server, other);
    client = fixture_open (&options);
    dt_call_options_t patient = {.timeout_ms = 600000};
    fixture_results_t *results = fixture_results_new ();
    dt_client_snapshot_take_async (client, &patient, fixture_result, results);
    // The write behind it is given up, because another node leads.
    ck_assert_int_eq (s_put (&patient, NULL), DT_OUTCOME_UNKNOWN);
    fake_server_release (server);
    fixture_results_wait (results, 1);
    ck_assert_uint_eq (fixture_results_with (results, DT_SUCCESS), 1);
    s_end ();
    fixture_results_destroy (&results);
}
END_TEST

START_TEST (read_that_is_slow_everywhere_gets_twice_the_time_at_each_node)
{
    server = fake_server_new (1);
    other = fake_server_new (2);
    fake_server_rule (server, (fake_rule_t){.action = FAKE_IGNORE, .times = 10000});
    fake_server_rule (other, (fake_rule_t){.action = FAKE_IGNORE, .times = 10000});
    dt_client_options_t options = fixture_options (server, other);
    options.attempt_timeout_ms = 20;
    client = fixture_open (&options);
    dt_call_options_t limit = {.timeout_ms = 20 + 40 + 80 + 160 + 320};
    ck_assert_int_eq (dt_client_get (client, dt_text ("x"), &limit, NULL), DT_TIMEOUT);
    ck_assert_uint_le (fake_server_count (server, DT_OPERATION_GET) +
                           fake_server_count (other, DT_OPERATION_GET),
                       5);
    s_end ();
}
END_TEST

static void s_nonsense (fake_action_t action)
{
    s_begin (false);
    fake_server_rule (server, (fake_rule_t){.action = action, .times = 1});
    fake_server_rule (server, (fake_rule_t){.action = action, .times = 1});
    ck_assert_int_eq (s_put (NULL, NULL), DT_OUTCOME_UNKNOWN);
    ck_assert_int_eq (dt_client_get (client, dt_text ("k"), NULL, NULL), DT_SUCCESS);
    ck_assert_int_eq (s_put (NULL, NULL), DT_SUCCESS_OVERWRITE);
    s_end ();
}

START_TEST (garbage_ends_the_connection_not_the_client)
{
    s_nonsense (FAKE_GARBAGE);
}
END_TEST

START_TEST (truncated_reply_ends_the_connection_not_the_client)
{
    s_nonsense (FAKE_TRUNCATED);
}
END_TEST

START_TEST (message_of_two_frames_ends_the_connection_not_the_client)
{
    s_nonsense (FAKE_TWO_FRAMES);
}
END_TEST

START_TEST (oversize_message_ends_the_connection_not_the_client)
{
    s_nonsense (FAKE_OVERSIZE);
}
END_TEST

START_TEST (wrong_ids_are_counted_and_ignored)
{
    s_begin (false);
    fake_server_rule (server, (fake_rule_t){.action = FAKE_WRONG_ID, .times = 1});
    ck_assert_int_eq (s_put (NULL, NULL), DT_SUCCESS);
    ck_assert_int_eq (dt_client_ping (client, NULL, NULL), DT_SUCCESS);
    dt_client_stats_t stats;
    dt_client_stats (client, &stats);
    ck_assert_uint_eq (stats.stale_replies, 6);
    s_end ();
}
END_TEST

START_TEST (second_copy_of_a_reply_is_ignored)
{
    s_begin (false);
    fake_server_rule (server, (fake_rule_t){.action = FAKE_DUPLICATE, .times = 50});
    fixture_results_t *results = fixture_results_new ();
    for (int i = 0; i < 50; i++) {
        dt_client_ping_async (client, NULL, fixture_result, results);
    }
    fixture_results_wait (results, 50);
    ck_assert_int_eq (dt_client_ping (client, NULL, NULL), DT_SUCCESS);
    ck_assert_uint_eq (fixture_results_count (results), 50);
    s_end ();
    fixture_results_destroy (&results);
}
END_TEST

START_TEST (body_of_the_wrong_shape_is_refused_by_the_helpers)
{
    s_begin (false);
    dt_result_t *result;
    dt_node_t node;
    dt_iterator_t iterator;
    dt_batch_item_t item;
    uint64_t one, two;
    fake_server_rule (server, (fake_rule_t){.action = FAKE_BAD_BODY, .times = 4});
    ck_assert_int_eq (dt_client_status (client, NULL, &result), 0);
    ck_assert (!dt_result_status (result, &iterator));
    ck_assert (!dt_result_session (result, &one, &two));
    ck_assert (!dt_result_list (result, &iterator, NULL, NULL));
    ck_assert (!dt_result_node (result, &node));
    ck_assert (dt_result_batch (result, &iterator));
    ck_assert (!dt_batch_item_next (&iterator, &item));
    ck_assert (iterator.malformed);
    dt_result_free (&result);
    s_end ();
}
END_TEST

START_TEST (open_gives_up_at_its_time_limit)
{
    dt_client_options_t options;
    dt_client_options_init (&options);
    options.endpoints = "tcp://127.0.0.1:1";
    options.connect_timeout_ms = 150;
    char error[200] = "";
    ck_assert_int_eq (dt_client_open (&client, &options, error, sizeof error), DT_TIMEOUT);
    ck_assert_msg (strstr (error, "127.0.0.1:1"), "error is \"%s\"", error);
}
END_TEST

START_TEST (open_names_a_foreign_protocol_version)
{
    server = fake_server_new (1);
    fake_server_hello_code (server, DT_PROTOCOL_VERSION);
    dt_client_options_t options = fixture_options (server, NULL);
    char error[200] = "";
    ck_assert_int_eq (dt_client_open (&client, &options, error, sizeof error), DT_PROTOCOL_VERSION);
    ck_assert_msg (strstr (error, "version"), "error is \"%s\"", error);
    fake_server_destroy (&server);
}
END_TEST

START_TEST (open_goes_on_to_the_next_endpoint_when_one_refuses)
{
    server = fake_server_new (1);
    fake_server_down (server);
    other = fake_server_new (2);
    dt_client_options_t options = fixture_options (server, other);
    client = fixture_open (&options);
    ck_assert_int_eq (s_put (NULL, NULL), DT_SUCCESS);
    ck_assert_uint_eq (fake_server_writes (other), 1);
    s_end ();
}
END_TEST

START_TEST (open_without_waiting_works_once_a_node_is_there)
{
    server = fake_server_new (1);
    fake_server_down (server);
    dt_client_options_t options = fixture_options (server, NULL);
    options.connect_timeout_ms = 0;
    client = fixture_open (&options);
    dt_limits_t limits;
    ck_assert_int_eq (dt_client_limits (client, &limits), DT_NOT_READY);
    fake_server_up (server);
    ck_assert_int_eq (s_put (NULL, NULL), DT_SUCCESS);
    s_end ();
}
END_TEST

int main (void)
{
    const TTest *tests[] = {write_without_reply_ends_as_outcome_unknown,
                            read_without_reply_ends_as_timeout,
                            late_reply_goes_to_nobody,
                            busy_and_not_ready_are_tried_again,
                            busy_until_the_time_limit_is_certainly_not_done,
                            timeout_of_a_retry_names_the_refusal_before_it,
                            node_that_says_nothing_holds_nobody_up,
                            node_that_is_not_ready_is_left_for_another,
                            group_that_one_node_does_not_know_is_asked_for_at_the_other,
                            group_that_no_node_knows_is_an_error_soon,
                            redirect_follows_the_address,
                            redirect_without_scheme_means_tcp,
                            not_leader_without_hint_tries_the_other_endpoint,
                            what_changes_one_node_is_never_sent_to_another,
                            what_is_asked_of_a_node_goes_there_though_the_client_follows_a_leader,
                            question_to_a_node_goes_to_each_that_the_options_name,
                            two_nodes_that_name_each_other_end_with_not_leader,
                            unusable_leader_addresses_are_ignored,
                            lost_connection_leaves_a_plain_write_unknown_and_repeats_a_read,
                            client_reconnects_after_the_node_restarts,
                            write_that_could_not_leave_is_never_sent_later,
                            write_expired_in_a_shared_frame_is_not_carried_out,
                            requests_move_to_the_node_that_is_left,
                            slow_snapshot_at_a_follower_is_waited_for,
                            read_that_is_slow_everywhere_gets_twice_the_time_at_each_node,
                            silent_node_makes_reads_go_elsewhere,
                            silence_of_a_node_that_leads_no_more_ends_a_plain_write,
                            silent_leader_that_still_leads_is_waited_for,
                            garbage_ends_the_connection_not_the_client,
                            truncated_reply_ends_the_connection_not_the_client,
                            message_of_two_frames_ends_the_connection_not_the_client,
                            oversize_message_ends_the_connection_not_the_client,
                            wrong_ids_are_counted_and_ignored,
                            second_copy_of_a_reply_is_ignored,
                            body_of_the_wrong_shape_is_refused_by_the_helpers,
                            open_gives_up_at_its_time_limit,
                            open_names_a_foreign_protocol_version,
                            open_goes_on_to_the_next_endpoint_when_one_refuses,
                            open_without_waiting_works_once_a_node_is_there};
    return fixture_run ("client_faults", tests, sizeof tests / sizeof *tests);
}
