// Watches as objects, on a node inside the test.

#include <check.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "dtkv/client/dt_client_watch.h"
#include "tests/client/client_fixture.h"
#include "tests/client/node_fixture.h"
#include "tests/run_suite.h"

enum { WAIT_MS = 20000 };

static dt_server_t *node;
static dt_client_t *client;

static void s_start_node (void)
{
    node = node_fixture_start ("history-bytes-max", "256KiB");
}

static void s_set_up (void)
{
    s_start_node ();
    dt_client_options_t options = node_fixture_options (node);
    client = fixture_open (&options);
}

static void s_tear_down (void)
{
    dt_client_close (&client);
    node_fixture_end (&node);
}

static uint64_t s_put (const char *path, const char *value)
{
    dt_call_options_t parents = {.flags = DT_PARENTS};
    dt_result_t *result;
    ck_assert (dt_code_is_success (
        dt_client_put (client, dt_text (path), dt_text (value), &parents, &result)));
    uint64_t index = result->index;
    dt_result_free (&result);
    return index;
}

static dt_watch_t *s_watch (dt_watch_options_t options)
{
    dt_watch_t *watch;
    ck_assert_int_eq (dt_watch_new (&watch, client, &options), DT_SUCCESS);
    return watch;
}

// The next event, of this kind.
static dt_watch_event_t s_next (dt_watch_t *watch, dt_watch_event_kind_t kind)
{
    dt_watch_event_t event;
    ck_assert_int_eq (dt_watch_next (watch, WAIT_MS, &event), DT_SUCCESS);
    ck_assert_msg (event.kind == kind, "kind %d instead of %d, code %d", event.kind, kind,
                   event.code);
    return event;
}

// The changes of an event, as "+path=value -path".
static const char *s_text (const dt_watch_event_t *event)
{
    static char text[400];
    dt_iterator_t changes = event->changes;
    size_t used = 0;
    text[0] = 0;
    for (dt_watch_change_t change; dt_watch_change_next (&changes, &change);) {
        const char *sign = change.removed ? "-" : "+", *equals = change.node.has_value ? "=" : "";
        used += (size_t) snprintf (
            text + used, sizeof text - used, "%s%s%.*s%s%.*s", used ? " " : "", sign,
            (int) change.path.bytes, (const char *) change.path.data, equals,
            (int) change.node.value.bytes, (const char *) change.node.value.data);
        ck_assert_uint_lt (used, sizeof text);
    }
    ck_assert (!changes.malformed);
    return text;
}

START_TEST (changes_of_one_entry_come_together_and_entries_in_order)
{
    s_put ("before", "1");
    dt_watch_t *watch = s_watch ((dt_watch_options_t){.path = dt_text ("a")});
    s_next (watch, DT_WATCH_READY);
    s_put ("b", "1");
    uint64_t index = s_put ("a.b", "1");
    s_put ("a.c", "2");
    dt_call_options_t recursive = {.flags = DT_RECURSIVE};
    ck_assert_int_eq (dt_client_remove (client, dt_text ("a"), &recursive, NULL), DT_SUCCESS);
    dt_watch_event_t event = s_next (watch, DT_WATCH_CHANGES);
    ck_assert_str_eq (s_text (&event), "+a +a.b=1");
    ck_assert_uint_eq (event.index, index);
    event = s_next (watch, DT_WATCH_CHANGES);
    ck_assert_str_eq (s_text (&event), "+a.c=2");
    event = s_next (watch, DT_WATCH_CHANGES);
    ck_assert_str_eq (s_text (&event), "-a.c -a.b -a");
    ck_assert_int_eq (dt_watch_next (watch, 0, &event), DT_TIMEOUT);
    dt_watch_destroy (&watch);
    dt_watch_destroy (&watch);
}
END_TEST

START_TEST (state_comes_first_and_its_end_is_marked)
{
    s_put ("a.b", "1");
    uint64_t index = s_put ("a.c", "2");
    dt_watch_t *watch = s_watch (
        (dt_watch_options_t){.path = dt_text ("a"), .depth = DT_WATCH_CHILDREN, .initial = true});
    s_next (watch, DT_WATCH_READY);
    s_next (watch, DT_WATCH_STATE_BEGIN);
    dt_watch_event_t event = s_next (watch, DT_WATCH_STATE);
    ck_assert_str_eq (s_text (&event), "+a +a.b=1 +a.c=2");
    dt_watch_status_t status;
    dt_watch_status (watch, &status);
    ck_assert_uint_eq (status.index, 0);
    event = s_next (watch, DT_WATCH_STATE_END);
    ck_assert_uint_ge (event.index, index);
    s_put ("a.d.e", "3");
    event = s_next (watch, DT_WATCH_CHANGES);
    ck_assert_str_eq (s_text (&event), "+a.d");
    dt_watch_destroy (&watch);
}
END_TEST

START_TEST (who_asks_how_far_a_watch_is_hears_it_at_once)
{
    dt_watch_t *watch = s_watch ((dt_watch_options_t){.path = dt_text ("a"), .progress = true});
    s_next (watch, DT_WATCH_READY);
    // Nodes say so once a second: ten times take ten, unless it is asked for.
    time_t start = time (NULL);
    for (int i = 0; i < 10; i++) {
        s_put ("a", "1"); // may come with the word that nothing else happened up to `index`
        uint64_t index = s_put ("b", "1");
        dt_watch_ask (watch);
        dt_watch_event_t event;
        do {
            ck_assert_int_eq (dt_watch_next (watch, WAIT_MS, &event), DT_SUCCESS);
        } while (event.kind != DT_WATCH_PROGRESS || event.index < index);
    }
    ck_assert_int_lt (time (NULL) - start, 9);
    dt_watch_destroy (&watch);
}
END_TEST

START_TEST (slow_application_takes_a_window_of_memory_and_sees_its_lag)
{
    enum { WINDOW = 4096, PUTS = 30 };
    static char value[1500];
    memset (value, 'v', sizeof value - 1);
    dt_watch_t *watch = s_watch ((dt_watch_options_t){.window_bytes = WINDOW});
    s_next (watch, DT_WATCH_READY);
    uint64_t index = 0;
    for (int i = 0; i < PUTS; i++) {
        index = s_put ("a", value);
    }
    dt_watch_status_t status;
    time_t begin = time (NULL);
    for (int i = 0; i < PUTS; i++) {
        dt_watch_event_t event = s_next (watch, DT_WATCH_CHANGES);
        dt_watch_status (watch, &status);
        ck_assert_uint_le (status.waiting_bytes, 2 * WINDOW);
        ck_assert_uint_eq (event.index, index - PUTS + 1 + (uint64_t) i);
    }
    ck_assert_uint_eq (status.index, index - 1); // the last is being dealt with
    ck_assert_uint_eq (status.applied_index, index);
    // The node hears at once that there is room again; with the next beat it were 16 s.
    ck_assert_int_lt (time (NULL) - begin, 8);
    dt_watch_destroy (&watch);
}
END_TEST

START_TEST (watch_goes_on_over_a_restart_of_its_node)
{
    dt_watch_t *watch = s_watch ((dt_watch_options_t){.path = dt_text ("a")});
    s_next (watch, DT_WATCH_READY);
    s_put ("a", "1");
    s_next (watch, DT_WATCH_CHANGES);
    s_put ("a", "2");
    ck_assert_int_eq (dt_server_stop (&node, WAIT_MS), 0);
    s_start_node ();
    s_put ("a", "3");
    for (int seen = 2; seen <= 3;) {
        dt_watch_event_t event;
        ck_assert_int_eq (dt_watch_next (watch, WAIT_MS, &event), DT_SUCCESS);
        if (event.kind == DT_WATCH_CHANGES) {
            ck_assert_str_eq (s_text (&event), seen++ == 2 ? "+a=2" : "+a=3");
        } else {
            ck_assert (event.kind == DT_WATCH_AWAY || event.kind == DT_WATCH_READY);
        }
    }
    dt_watch_destroy (&watch);
}
END_TEST

START_TEST (what_nobody_remembers_is_a_gap_and_the_state_closes_it)
{
    static char value[10000];
    memset (value, 'v', sizeof value - 1);
    uint64_t index = s_put ("a", "1");
    for (int i = 0; i < 30; i++) {
        s_put ("b", value);
    }
    dt_watch_options_t options = {.path = dt_text ("a"), .resume = true, .after_index = index};
    dt_watch_t *watch = s_watch (options);
    dt_watch_event_t event = s_next (watch, DT_WATCH_GAP);
    ck_assert_uint_eq (event.index, index);
    ck_assert_uint_gt (event.oldest_index, index);
    ck_assert_int_eq (dt_watch_next (watch, 0, &event), DT_TIMEOUT);
    ck_assert_int_eq (dt_watch_restart (watch), DT_SUCCESS);
    ck_assert_int_eq (dt_watch_restart (watch), DT_INVALID);
    s_next (watch, DT_WATCH_READY);
    s_next (watch, DT_WATCH_STATE_BEGIN);
    event = s_next (watch, DT_WATCH_STATE);
    ck_assert_str_eq (s_text (&event), "+a=1");
    s_next (watch, DT_WATCH_STATE_END);
    dt_watch_destroy (&watch);
    options.restart = true;
    watch = s_watch (options);
    s_next (watch, DT_WATCH_READY);
    s_next (watch, DT_WATCH_STATE_BEGIN);
    dt_watch_destroy (&watch);
}
END_TEST

START_TEST (an_index_that_the_store_never_reached_is_a_gap)
{
    uint64_t index = s_put ("a", "1");
    dt_watch_options_t options = {
        .path = dt_text ("a"), .resume = true, .after_index = index + 1000000};
    dt_watch_t *watch = s_watch (options);
    dt_watch_event_t event = s_next (watch, DT_WATCH_GAP);
    ck_assert_int_eq (event.code, DT_CLIENT_REQ_ERROR);
    ck_assert_uint_eq (event.index, index + 1000000);
    ck_assert_uint_ge (event.oldest_index, index);
    ck_assert_uint_lt (event.oldest_index, index + 1000);
    ck_assert_int_eq (dt_watch_restart (watch), DT_SUCCESS);
    s_next (watch, DT_WATCH_READY);
    s_next (watch, DT_WATCH_STATE_BEGIN);
    s_next (watch, DT_WATCH_STATE);
    event = s_next (watch, DT_WATCH_STATE_END);
    ck_assert_uint_lt (event.index, index + 1000);
    dt_watch_destroy (&watch);
    options.after_index = s_put ("a", "2") + 2;
    options.awaits = true;
    watch = s_watch (options);
    s_next (watch, DT_WATCH_READY);
    for (index = 0; index <= options.after_index;) {
        index = s_put ("a", "3");
    }
    event = s_next (watch, DT_WATCH_CHANGES);
    ck_assert_uint_gt (event.index, options.after_index);
    dt_watch_destroy (&watch);
}
END_TEST

// Counts, and ends its watch with the third change.
static atomic_int heard;

static void s_hear (void *user, dt_watch_t *watch, const dt_watch_event_t *event)
{
    dt_watch_t **own = user;
    dt_watch_event_t other;
    ck_assert_int_eq (dt_watch_next (watch, 0, &other), DT_INVALID);
    if (event->kind == DT_WATCH_CHANGES && ++heard == 3) {
        dt_watch_destroy (own);
    }
}

START_TEST (callback_hears_until_it_ends_the_watch)
{
    static dt_watch_t *watch;
    dt_watch_options_t options = {.resume = true, .callback = s_hear, .user = &watch};
    s_put ("a", "1");
    s_put ("a", "2");
    s_put ("a", "3");
    s_put ("a", "4");
    ck_assert_int_eq (dt_watch_new (&watch, client, &options), DT_SUCCESS);
    dt_watch_t *other = s_watch ((dt_watch_options_t){.resume = true});
    s_next (other, DT_WATCH_READY);
    while (heard < 3) {
        s_put ("b", "1");
        s_next (other, DT_WATCH_CHANGES);
    }
    s_put ("a", "5");
    ck_assert_int_eq (heard, 3);
    dt_watch_destroy (&other);
}
END_TEST

START_TEST (watch_outlives_its_client_and_says_so)
{
    dt_watch_t *watch = s_watch ((dt_watch_options_t){0}),
               *early = s_watch ((dt_watch_options_t){0});
    dt_watch_event_t event = s_next (watch, DT_WATCH_READY);
    s_put ("a", "1");
    s_next (watch, DT_WATCH_CHANGES);
    dt_watch_destroy (&early);
    dt_client_close (&client);
    event = s_next (watch, DT_WATCH_ENDED);
    ck_assert_int_eq (event.code, DT_CLOSED);
    ck_assert_int_eq (dt_watch_next (watch, WAIT_MS, &event), DT_CLOSED);
    dt_watch_destroy (&watch);
}
END_TEST

START_TEST (wrong_options_and_paths_are_refused)
{
    dt_watch_t *watch;
    const dt_watch_options_t wrong[] = {
        {.depth = (dt_watch_depth_t) 3}, {.filters = 16},     {.window_bytes = 100},
        {.window_bytes = (8 << 20) + 1}, {.path = {NULL, 1}}, {.path = {"", 65536}}};
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++) {
        ck_assert_int_eq (dt_watch_new (&watch, client, &wrong[i]), DT_INVALID);
        ck_assert_ptr_null (watch);
    }
    watch = s_watch ((dt_watch_options_t){.path = dt_text ("a..b")});
    dt_watch_event_t event = s_next (watch, DT_WATCH_ENDED);
    ck_assert_int_eq (event.code, DT_INVALID_KEY);
    dt_watch_destroy (&watch);
    watch = s_watch ((dt_watch_options_t){.group = 77});
    event = s_next (watch, DT_WATCH_ENDED);
    ck_assert_int_eq (event.code, DT_UNKNOWN_GROUP);
    dt_watch_destroy (&watch);
}
END_TEST

START_TEST (node_that_does_not_answer_is_left_for_another)
{
    fake_server_t *silent = fake_server_new (1), *other = fake_server_new (2);
    fake_rule_t ignore = {.action = FAKE_IGNORE, .operation = 77, .times = 1000};
    fake_rule_t refuse = {.action = FAKE_CODE, .operation = 77, .times = 1000, .code = 76};
    fake_server_rule (silent, ignore);
    fake_server_rule (other, refuse);
    dt_client_options_t options = fixture_options (silent, other);
    dt_client_t *asks = fixture_open (&options);
    dt_watch_t *watch;
    ck_assert_int_eq (dt_watch_new (&watch, asks, &(dt_watch_options_t){.initial = true}), DT_SUCCESS);
    ck_assert (fake_server_wait (silent, 77, 1));
    ck_assert (fake_server_wait (other, 77, 1));
    dt_watch_destroy (&watch);
    dt_client_close (&asks);
    fake_server_destroy (&silent);
    fake_server_destroy (&other);
}
END_TEST

START_TEST (watch_from_now_has_begun_or_failed_when_it_is_returned)
{
    fake_server_t *silent = fake_server_new (1);
    fake_server_rule (silent, (fake_rule_t){.action = FAKE_IGNORE, .operation = 77, .times = 1000});
    dt_client_options_t options = fixture_options (silent, NULL);
    options.timeout_ms = 200;
    dt_client_t *asks = fixture_open (&options);
    dt_watch_t *watch;
    ck_assert_int_eq (dt_watch_new (&watch, asks, &(dt_watch_options_t){0}), DT_TIMEOUT);
    ck_assert_ptr_null (watch);
    dt_client_close (&asks);
    fake_server_destroy (&silent);
}
END_TEST

START_TEST (stream_that_opens_too_late_is_ended)
{
    fake_server_t *server = fake_server_new (1);
    fake_server_rule (server, (fake_rule_t){.action = FAKE_HOLD, .operation = 77, .times = 1});
    dt_client_options_t options = fixture_options (server, NULL);
    dt_client_t *asks = fixture_open (&options);
    dt_watch_t *watch;
    ck_assert_int_eq (dt_watch_new (&watch, asks, &(dt_watch_options_t){.initial = true}), DT_SUCCESS);
    ck_assert (fake_server_wait (server, 77, 1));
    dt_watch_destroy (&watch);
    ck_assert_int_eq (dt_client_ping (asks, NULL, NULL), DT_SUCCESS); // it has heard of that
    fake_server_release (server);
    ck_assert (fake_server_wait (server, 78, 1));
    dt_client_close (&asks);
    fake_server_destroy (&server);
}
END_TEST

// Needs the client's lock while the thread that ends its watch is in a batch.
static atomic_int called, batched;

static void s_need_lock (void *user, dt_watch_t *watch, const dt_watch_event_t *event)
{
    (void) watch;
    (void) event;
    called = 1;
    while (!batched) {
    }
    dt_client_stats_t stats;
    dt_client_stats (user, &stats);
}

START_TEST (watches_come_and_go_inside_a_batch)
{
    dt_watch_t *hears, *watch;
    dt_watch_options_t options = {.callback = s_need_lock, .user = client};
    ck_assert_int_eq (dt_watch_new (&hears, client, &options), DT_SUCCESS);
    while (!called) {
    }
    dt_client_batch_begin (client);
    batched = 1;
    dt_watch_destroy (&hears);
    watch = s_watch ((dt_watch_options_t){0});
    dt_watch_destroy (&watch);
    watch = s_watch ((dt_watch_options_t){0});
    dt_watch_event_t event;
    ck_assert_int_eq (dt_watch_next (watch, 0, &event), DT_INVALID);
    ck_assert_int_eq (dt_watch_restart (watch), DT_INVALID);
    dt_client_batch_flush (client);
    s_next (watch, DT_WATCH_READY);
    dt_watch_destroy (&watch);
}
END_TEST

int main (void)
{
    const TTest *const tests[] = {
        changes_of_one_entry_come_together_and_entries_in_order,
        state_comes_first_and_its_end_is_marked,
        slow_application_takes_a_window_of_memory_and_sees_its_lag,
        who_asks_how_far_a_watch_is_hears_it_at_once,
        watch_goes_on_over_a_restart_of_its_node,
        what_nobody_remembers_is_a_gap_and_the_state_closes_it,
        an_index_that_the_store_never_reached_is_a_gap,
        callback_hears_until_it_ends_the_watch,
        watch_outlives_its_client_and_says_so,
        wrong_options_and_paths_are_refused,
        node_that_does_not_answer_is_left_for_another,
        watch_from_now_has_begun_or_failed_when_it_is_returned,
        stream_that_opens_too_late_is_ended,
        watches_come_and_go_inside_a_batch,
    };
    Suite *suite = suite_create ("client_watch_object");
    TCase *tcase = tcase_create ("client_watch_object");
    tcase_add_checked_fixture (tcase, s_set_up, s_tear_down);
    for (size_t i = 0; i < sizeof tests / sizeof tests[0]; i++) {
        tcase_add_test (tcase, tests[i]);
    }
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
