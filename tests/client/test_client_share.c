// Clients of one process that share an I/O thread and connections: nobody notices, but for the speed.

#include <pthread.h>
#include <stdio.h>
#include <time.h>

#include "dtkv/client/dt_client_watch.h"
#include "tests/client/client_fixture.h"
#include "tests/live_threads.h"
#include "transport/protocol/protocol_operation.h"

enum { MANY = 50, THREADS = 8, ROUNDS = 40 }; // the server has room for 64 sessions

static fake_server_t *s_server;
static dt_client_t *s_clients[MANY];

static dt_client_t *s_open (const char *name, bool session)
{
    dt_client_options_t options = fixture_options (s_server, NULL);
    options.name = name;
    options.session = session;
    return fixture_open (&options);
}

static int s_put (dt_client_t *client)
{
    return dt_client_put (client, dt_text ("k"), dt_text ("v"), NULL, NULL);
}

START_TEST (many_take_the_threads_and_files_of_one)
{
    s_server = fake_server_new (1);
    int none = live_threads ();
    s_clients[0] = s_open ("a", false);
    int threads = live_threads (), files = fixture_count_entries ("/proc/self/fd");
    for (int i = 1; i < MANY; i++) {
        s_clients[i] = s_open ("a", true);
        ck_assert (dt_code_is_success (s_put (s_clients[i])));
        ck_assert_uint_ne (dt_client_session_id (s_clients[i]), 0);
        ck_assert_uint_ne (dt_client_session_id (s_clients[i]),
                           dt_client_session_id (s_clients[i - 1]));
    }
    ck_assert_int_eq (live_threads (), threads);
    ck_assert_int_eq (fixture_count_entries ("/proc/self/fd"), files);
    dt_client_t *other = s_open ("b", false);
    ck_assert_int_gt (live_threads (), threads);
    dt_client_close (&other);
    for (int i = 0; i < MANY; i++) {
        dt_client_close (&s_clients[i]);
    }
    ck_assert_int_eq (live_threads (), none);
    fake_server_destroy (&s_server);
}
END_TEST

START_TEST (one_that_ends_takes_only_its_own_requests_along)
{
    s_server = fake_server_new (1);
    dt_client_t *first = s_open ("a", false), *second = s_open ("a", false);
    fixture_results_t *ended = fixture_results_new (), *kept = fixture_results_new ();
    fake_server_rule (s_server, (fake_rule_t){.action = FAKE_HOLD, .times = 2});
    dt_client_get_async (first, dt_text ("x"), NULL, fixture_result, ended);
    dt_client_get_async (second, dt_text ("x"), NULL, fixture_result, kept);
    ck_assert (fake_server_wait (s_server, DT_OPERATION_GET, 2));
    dt_client_close (&first);
    ck_assert_uint_eq (fixture_results_with (ended, DT_CLOSED), 1);
    first = s_open ("a", false); // may have its place, but not its answer
    fake_server_release (s_server);
    fixture_results_wait (kept, 1);
    ck_assert_uint_eq (fixture_results_with (kept, DT_NOT_FOUND), 1);
    ck_assert_int_eq (dt_client_get (first, dt_text ("x"), NULL, NULL), DT_NOT_FOUND);
    ck_assert_uint_eq (fixture_results_count (ended), 1);
    dt_client_close (&first);
    dt_client_close (&second);
    fixture_results_destroy (&ended);
    fixture_results_destroy (&kept);
    fake_server_destroy (&s_server);
}
END_TEST

typedef struct {
    dt_client_t *other;
    fixture_results_t *results;
    int opened, used;
} s_errand_t;

// Opens a client, uses another one, and closes both.
static void s_run_errand (void *user, const dt_result_t *result)
{
    s_errand_t *errand = user;
    dt_client_options_t options = fixture_options (s_server, NULL);
    options.name = "a";
    dt_client_t *client;
    errand->opened = dt_client_open (&client, &options, NULL, 0);
    errand->used = dt_client_get (errand->other, dt_text ("x"), NULL, NULL);
    dt_client_get_async (errand->other, dt_text ("x"), NULL, fixture_result, errand->results);
    dt_client_close (&errand->other);
    dt_client_close (&client);
    fixture_result (errand->results, result);
}

START_TEST (a_callback_may_open_and_close_others)
{
    s_server = fake_server_new (1);
    dt_client_t *client = s_open ("a", false);
    s_errand_t errand = {s_open ("a", false), fixture_results_new (), -1, -1};
    dt_client_get_async (client, dt_text ("x"), NULL, s_run_errand, &errand);
    fixture_results_wait (errand.results, 2);
    ck_assert_int_eq (errand.opened, DT_SUCCESS);
    ck_assert_int_eq (errand.used, DT_INVALID); // it would wait for itself
    ck_assert_uint_eq (fixture_results_with (errand.results, DT_CLOSED), 1);
    ck_assert_int_eq (dt_client_get (client, dt_text ("x"), NULL, NULL), DT_NOT_FOUND);
    dt_client_close (&client);
    fixture_results_destroy (&errand.results);
    fake_server_destroy (&s_server);
}
END_TEST

static void *s_come_and_go (void *user)
{
    dt_client_options_t options = *(const dt_client_options_t *) user;
    for (int i = 0; i < ROUNDS; i++) {
        options.session = i % 8 == 0;
        dt_client_t *client = fixture_open (&options);
        for (int j = 0; j < 5; j++) {
            ck_assert (dt_code_is_success (s_put (client)));
        }
        dt_client_close (&client);
    }
    return NULL;
}

START_TEST (clients_come_and_go_beside_each_other)
{
    pthread_t threads[THREADS];
    s_server = fake_server_new (1);
    dt_client_options_t options = fixture_options (s_server, NULL);
    for (int i = 0; i < THREADS; i++) {
        pthread_create (&threads[i], NULL, s_come_and_go, &options);
    }
    for (int i = 0; i < THREADS; i++) {
        pthread_join (threads[i], NULL);
    }
    ck_assert_uint_eq (fake_server_writes (s_server), THREADS * ROUNDS * 5);
    fake_server_destroy (&s_server);
}
END_TEST

START_TEST (a_new_client_finds_another_node_where_the_shared_one_is_silent)
{
    s_server = fake_server_new (1);
    fake_server_t *other = fake_server_new (2);
    dt_client_options_t options = fixture_options (s_server, other);
    dt_client_t *first = fixture_open (&options);
    fake_server_rule (
        s_server,
        (fake_rule_t){.action = FAKE_IGNORE, .operation = DT_OPERATION_HELLO, .times = 9});
    dt_client_t *second = fixture_open (&options);
    ck_assert_int_eq (dt_client_get (second, dt_text ("x"), NULL, NULL), DT_NOT_FOUND);
    dt_client_close (&second);
    dt_client_close (&first);
    fake_server_destroy (&other);
    fake_server_destroy (&s_server);
}
END_TEST

static void s_destroy_at_its_end (void *user, dt_watch_t *watch, const dt_watch_event_t *event)
{
    if (event->kind == DT_WATCH_ENDED) {
        dt_watch_destroy (&watch);
        ++*(int *) user;
    }
}

START_TEST (a_watch_may_be_destroyed_when_it_hears_that_its_client_ends)
{
    s_server = fake_server_new (1);
    dt_client_t *stays = s_open ("a", false);
    fake_server_rule (s_server, (fake_rule_t){FAKE_IGNORE, PROTOCOL_WATCH_OPEN, .times = 1000});
    int ended = 0;
    for (int i = 1; i <= 300; i++) {
        dt_client_t *client = s_open ("a", false);
        dt_watch_t *watch;
        const dt_watch_options_t options = {
            .initial = true, .callback = s_destroy_at_its_end, .user = &ended};
        ck_assert_int_eq (dt_watch_new (&watch, client, &options), DT_SUCCESS);
        dt_client_close (&client);
        ck_assert_int_eq (ended, i);
        ck_assert (dt_code_is_success (s_put (stays)));
    }
    dt_client_close (&stays);
    fake_server_destroy (&s_server);
}
END_TEST

int main (void)
{
    const TTest *tests[] = {many_take_the_threads_and_files_of_one,
                            one_that_ends_takes_only_its_own_requests_along,
                            a_callback_may_open_and_close_others,
                            clients_come_and_go_beside_each_other,
                            a_new_client_finds_another_node_where_the_shared_one_is_silent,
                            a_watch_may_be_destroyed_when_it_hears_that_its_client_ends};
    return fixture_run ("client_share", tests, sizeof tests / sizeof *tests);
}
