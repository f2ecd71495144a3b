// Synchronous calls that borrow the connection, and the reading that goes on during a slow callback.
// Each test runs with a plain and with an encrypted client.

#include <linux/tcp.h>
#include <netinet/in.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "dtkv/client/calls/client_sync.h"
#include "dtkv/client/wire/client_secret.h"
#include "tests/client/client_fixture.h"
#include "tests/run_suite.h"
#include "transport/security/curve_zmq.h"

enum { CALLS_MAX = 5000, VALUE_BYTES = 256 * 1024, VALUES = 16, FILES_MAX = 256 };

static fake_server_t *s_server;
static dt_client_t *s_client;
static fixture_results_t *s_results;
static pthread_t s_completer; // The thread that ran the last callback.
static sigset_t s_blocked;    // Its signal mask at that time.

static void s_open_plain (void)
{
    s_server = fake_server_new (1);
    const dt_client_options_t options = fixture_options (s_server, NULL);
    s_client = fixture_open (&options);
    s_results = fixture_results_new ();
}

static void s_open_encrypted (void)
{
    curve_pair_t node;
    key_file_t file = {.kind = KEY_FILE_CLIENT, .own.count = 1, .cluster_key_count = 1};
    ck_assert_int_eq (curve_zmq_make_pair (&node), 0);
    ck_assert_int_eq (curve_zmq_make_pair (&file.own.pairs[0]), 0);
    file.cluster_keys[0] = node.public_key;
    key_table_t clients = {0};
    key_table_put (&clients, &file.own.pairs[0].public_key, 7);
    s_server = fake_server_new_encrypted (1, &node, &clients);
    dt_buffer_t text = {0};
    key_file_format (&file, &text);
    const dt_client_options_t options = fixture_options (s_server, NULL);
    ck_assert_int_eq (
        dt_client_open_with_key (&s_client, &options, dt_bytes (text.data, text.bytes), NULL, 0),
        0);
    dt_buffer_deinit (&text);
    s_results = fixture_results_new ();
}

static void s_close (void)
{
    dt_client_close (&s_client);
    fixture_results_destroy (&s_results);
    fake_server_destroy (&s_server);
}

static void s_note_thread (void *waiter, const dt_result_t *result)
{
    s_completer = pthread_self ();
    pthread_sigmask (SIG_SETMASK, NULL, &s_blocked);
    client_waiter_done (waiter, result);
}

// Make calls until one needs no I/O thread. The next call will most likely borrow the loop too.
static void s_reach_direct_calls (void)
{
    for (int i = 0; i < CALLS_MAX; i++) {
        client_waiter_t waiter;
        client_direct_t direct = {.callback = s_note_thread, .user = &waiter};
        ck_assert_int_eq (client_waiter_init (&waiter, s_client, NULL), 0);
        const int rc = dt_client_ping_async (s_client, NULL, client_direct_done, &direct);
        ck_assert_int_eq (client_waiter_wait (&waiter, rc), DT_SUCCESS);
        if (pthread_equal (s_completer, pthread_self ())) {
            return;
        }
        sched_yield ();
    }
    ck_abort_msg ("every reply went through the I/O thread");
}

static void *s_get (void *code)
{
    *(int *) code = dt_client_get (s_client, dt_text ("x"), NULL, NULL);
    return NULL;
}

static void s_hold_gets (uint32_t times)
{
    fake_server_rule (s_server, (fake_rule_t){FAKE_HOLD, DT_OPERATION_GET, .times = times});
}

START_TEST (a_caller_runs_no_callback_of_another_request)
{
    s_hold_gets (2);
    client_waiter_t other;
    ck_assert_int_eq (client_waiter_init (&other, s_client, NULL), 0);
    const int rc = dt_client_get_async (s_client, dt_text ("x"), NULL, s_note_thread, &other);
    s_reach_direct_calls ();
    pthread_t caller;
    int code = -1;
    ck_assert_int_eq (pthread_create (&caller, NULL, s_get, &code), 0);
    ck_assert (fake_server_wait (s_server, DT_OPERATION_GET, 2));
    fake_server_release (s_server);
    ck_assert_int_eq (client_waiter_wait (&other, rc), DT_NOT_FOUND);
    ck_assert (!pthread_equal (s_completer, caller));
    pthread_join (caller, NULL);
    ck_assert_int_eq (code, DT_NOT_FOUND);
}
END_TEST

START_TEST (the_io_thread_takes_over_after_a_fault)
{
    const fake_action_t faults[] = {FAKE_CODE, FAKE_DUPLICATE, FAKE_WRONG_ID, FAKE_TWO_FRAMES};
    for (size_t i = 0; i < sizeof faults / sizeof *faults; i++) {
        s_reach_direct_calls ();
        fake_server_rule (s_server, (fake_rule_t){faults[i], .times = 1, .code = DT_BUSY});
        ck_assert_int_eq (dt_client_get (s_client, dt_text ("x"), NULL, NULL), DT_NOT_FOUND);
    }
    s_reach_direct_calls ();
    s_hold_gets (1);
    const dt_call_options_t soon = {.timeout_ms = 30};
    ck_assert_int_eq (dt_client_get (s_client, dt_text ("x"), &soon, NULL), DT_TIMEOUT);
}
END_TEST

START_TEST (a_call_needs_little_stack)
{
    pthread_attr_t small;
    pthread_attr_init (&small);
    ck_assert_int_eq (pthread_attr_setstacksize (&small, sysconf (_SC_THREAD_STACK_MIN)), 0);
    s_reach_direct_calls ();
    pthread_t caller;
    int code = -1;
    ck_assert_int_eq (pthread_create (&caller, &small, s_get, &code), 0);
    pthread_join (caller, NULL);
    pthread_attr_destroy (&small);
    ck_assert_int_eq (code, DT_NOT_FOUND);
}
END_TEST

START_TEST (no_signal_handler_runs_while_the_loop_is_borrowed)
{
    s_reach_direct_calls ();
    ck_assert (sigismember (&s_blocked, SIGUSR1));
    pthread_sigmask (SIG_SETMASK, NULL, &s_blocked);
    ck_assert (!sigismember (&s_blocked, SIGUSR1));
}
END_TEST

// Whether this process has read so many bytes from one of its TCP sockets.
static bool s_has_read (uint64_t bytes)
{
    for (int fd = 0; fd < FILES_MAX; fd++) {
        struct tcp_info info = {0};
        int unread;
        if (getsockopt (fd, IPPROTO_TCP, TCP_INFO, &info, &(socklen_t){sizeof info}) == 0 &&
            ioctl (fd, FIONREAD, &unread) == 0 && info.tcpi_bytes_received >= bytes + unread) {
            return true;
        }
    }
    return false;
}

static void s_wait_for_values (void *user, const dt_result_t *result)
{
    fake_server_release (s_server);
    while (!s_has_read ((uint64_t) VALUES * VALUE_BYTES)) {
        (void) poll (NULL, 0, 1);
    }
    fixture_result (user, result);
}

START_TEST (replies_are_read_during_a_slow_callback)
{
    static const uint8_t value[VALUE_BYTES];
    ck_assert_int_eq (
        dt_client_put (s_client, dt_text ("x"), dt_bytes (value, sizeof value), NULL, NULL), 0);
    s_hold_gets (VALUES);
    for (int i = 0; i < VALUES; i++) {
        dt_client_get_async (s_client, dt_text ("x"), NULL, fixture_result, s_results);
    }
    ck_assert (fake_server_wait (s_server, DT_OPERATION_GET, VALUES));
    dt_client_ping_async (s_client, NULL, s_wait_for_values, s_results);
    fixture_results_wait (s_results, VALUES + 1);
    ck_assert_uint_eq (fixture_results_with (s_results, DT_SUCCESS), VALUES + 1);
}
END_TEST

static TCase *s_case (const char *name, SFun open_client)
{
    TCase *tcase = tcase_create (name);
    tcase_add_checked_fixture (tcase, open_client, s_close);
    tcase_add_test (tcase, a_caller_runs_no_callback_of_another_request);
    tcase_add_test (tcase, the_io_thread_takes_over_after_a_fault);
    tcase_add_test (tcase, a_call_needs_little_stack);
    tcase_add_test (tcase, no_signal_handler_runs_while_the_loop_is_borrowed);
    tcase_add_test (tcase, replies_are_read_during_a_slow_callback);
    return tcase;
}

int main (void)
{
    Suite *suite = suite_create ("client_direct");
    suite_add_tcase (suite, s_case ("plain", s_open_plain));
    suite_add_tcase (suite, s_case ("encrypted", s_open_encrypted));
    return run_suite (suite);
}
