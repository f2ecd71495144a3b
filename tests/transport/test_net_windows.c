// The limit on the work that one owner has in a log.

#include <check.h>

#include "tests/run_suite.h"
#include "transport/net/net_windows.h"

enum { LARGE_BYTES = 1024 * 1024 };

static const net_window_key_t s_alice = {1, 1, NET_CLASS_WORK}, s_bob = {2, 1, NET_CLASS_WORK},
                              s_alice_elsewhere = {1, 2, NET_CLASS_WORK};
static const net_weight_t s_light = {0}, s_half = {.us = NET_WINDOW_US / 2},
                          s_open = {.us = 1, .is_open_ended = true};

static net_windows_t s_windows;
static net_backlog_t s_backlog;
static uint64_t s_last_id;
static bool s_is_strict;
static uint8_t s_body[LARGE_BYTES];

static void s_teardown (void)
{
    net_windows_deinit (&s_windows);
    ck_assert_uint_eq (s_windows.held_bytes, 0);
    s_backlog = (net_backlog_t){0};
    s_last_id = 0;
    s_is_strict = false;
}

static net_window_verdict_t s_offer_bytes (net_window_key_t key, net_weight_t weight, size_t bytes)
{
    const net_client_t client = {.who = key.owner};
    const protocol_request_t request = {.id = ++s_last_id, .body = {s_body, bytes}};
    return net_windows_offer (
        &s_windows, key,
        &(net_window_write_t){
            {NET_WRITE, 1, NULL}, &client, &request, weight, 1, s_is_strict, &s_backlog});
}

static net_window_verdict_t s_offer (net_window_key_t key, net_weight_t weight)
{
    return s_offer_bytes (key, weight, 1);
}

// Answer a load of Alice. Returns the load that this releases, whose ids must follow *id.
static net_load_t s_answer (net_load_t load, uint64_t *id)
{
    net_load_t released = {0};
    net_windows_answered (&s_windows, s_alice, &(net_refund_t){.load = load}, 0);
    for (net_requests_t *requests; (requests = net_windows_release (&s_windows, s_alice));) {
        for (uint32_t i = 0; i < requests->count; i++) {
            *id += 1;
            ck_assert_uint_eq (requests->items[i].id, *id);
            net_load_add (&released, requests->items[i].weight);
        }
        net_requests_free (requests);
    }
    return released;
}

START_TEST (a_full_window_holds_back_only_its_owners_writes_to_its_group)
{
    ck_assert_int_eq (s_offer (s_alice, s_half), NET_WINDOW_PASSED);
    ck_assert_int_eq (s_offer (s_alice, s_half), NET_WINDOW_PASSED);
    ck_assert_int_eq (s_offer (s_alice, s_light), NET_WINDOW_PASSED);
    ck_assert_int_eq (s_offer (s_alice, s_half), NET_WINDOW_HELD);
    ck_assert_int_eq (s_offer (s_alice, s_light), NET_WINDOW_HELD);
    ck_assert_int_eq (s_offer (s_bob, s_half), NET_WINDOW_PASSED);
    ck_assert_int_eq (s_offer (s_alice_elsewhere, s_half), NET_WINDOW_PASSED);
    uint64_t id = 3;
    ck_assert_uint_eq (s_answer ((net_load_t){.us = s_half.us}, &id).us, s_half.us);
    ck_assert_uint_eq (s_answer ((net_load_t){.us = NET_WINDOW_US}, &id).us, 1);
    ck_assert_uint_eq (s_windows.held_bytes, 0);
    ck_assert_int_eq (s_offer (s_alice, s_light), NET_WINDOW_PASSED);
}
END_TEST

START_TEST (a_long_write_is_alone_in_a_strict_window)
{
    const net_weight_t whole = {.us = NET_WINDOW_US};
    s_is_strict = true;
    ck_assert_int_eq (s_offer (s_bob, whole), NET_WINDOW_PASSED);
    ck_assert_int_eq (s_offer (s_alice, s_half), NET_WINDOW_PASSED);
    ck_assert_int_eq (s_offer (s_alice, whole), NET_WINDOW_HELD);
    ck_assert_int_eq (s_offer (s_alice, s_half), NET_WINDOW_HELD);
    ck_assert_int_eq (s_offer (s_alice, whole), NET_WINDOW_HELD);
    uint64_t id = 2;
    ck_assert_uint_eq (s_answer ((net_load_t){.us = s_half.us}, &id).us, whole.us);
    ck_assert_uint_eq (s_answer ((net_load_t){.us = whole.us}, &id).us, s_half.us);
    ck_assert_uint_eq (s_answer ((net_load_t){.us = s_half.us}, &id).us, whole.us);
}
END_TEST

START_TEST (the_window_follows_the_time_that_open_ended_writes_take)
{
    for (int i = 0; i < 1000; i++) {
        ck_assert_int_eq (s_offer (s_alice, s_open), i < 1 ? NET_WINDOW_PASSED : NET_WINDOW_HELD);
    }
    const uint32_t took_us[] = {1, 1, 1, 1, 20000, 0, 5000};
    const uint32_t next[] = {4, 16, NET_WINDOW_OPEN_ENDED_MAX, NET_WINDOW_OPEN_ENDED_MAX, 1, 1, 4};
    net_load_t load = {.us = 1, .open_ended = 1};
    uint64_t id = 1;
    for (size_t i = 0; i < sizeof next / sizeof *next; i++) {
        load.longest_us = took_us[i];
        load = s_answer (load, &id);
        ck_assert_uint_eq (load.open_ended, next[i]);
    }
}
END_TEST

START_TEST (held_bytes_are_limited_but_no_owner_is_locked_out)
{
    for (uint64_t owner = 1; owner <= 5; owner++) {
        size_t held = 0;
        net_window_verdict_t verdict;
        do {
            verdict =
                s_offer_bytes ((net_window_key_t){owner, 1, NET_CLASS_WORK}, s_half, LARGE_BYTES);
            held += verdict == NET_WINDOW_HELD;
        } while (verdict != NET_WINDOW_FULL);
        ck_assert_uint_eq (held, owner < 5 ? NET_WINDOW_HELD_BYTES_MAX / LARGE_BYTES : 1);
    }
    net_windows_forget (&s_windows, 2);
    ck_assert_uint_ge (s_windows.held_bytes, NET_WINDOWS_HELD_BYTES_MAX);
    net_windows_forget (&s_windows, 1);
    ck_assert_uint_eq (s_windows.held_bytes, 0);
}
END_TEST

// Offer a write of one of Alice's connections. Returns the class of its window.
static net_class_t s_offer_as (uint8_t connection, net_class_t of_class,
                               net_window_verdict_t wanted)
{
    const net_client_t client = {
        .route = {.bytes = 1, .data = {connection}}, .terms.of_class = of_class, .owner = 1};
    const protocol_request_t request = {.body = {s_body, 1}};
    const net_window_key_t key = net_windows_choose (&s_windows, &client, 1);
    const net_window_write_t write = {{NET_WRITE, 1, NULL}, &client,   &request, s_open, 1,
                                      s_is_strict,          &s_backlog};
    ck_assert_int_eq (net_windows_offer (&s_windows, key, &write), wanted);
    return key.of_class;
}

START_TEST (upkeep_passes_held_work_but_only_renewals_overtake_their_own_connection)
{
    s_offer_as (1, NET_CLASS_WORK, NET_WINDOW_PASSED);
    s_offer_as (1, NET_CLASS_WORK, NET_WINDOW_HELD);
    s_offer_as (1, NET_CLASS_RENEWAL, NET_WINDOW_PASSED);
    ck_assert_int_eq (s_offer_as (1, NET_CLASS_RELEASE, NET_WINDOW_HELD), NET_CLASS_WORK);
    s_offer_as (2, NET_CLASS_RELEASE, NET_WINDOW_PASSED);
    // Upkeep has a window too, and later work does not overtake it.
    ck_assert_int_eq (s_offer_as (2, NET_CLASS_RELEASE, NET_WINDOW_HELD), NET_CLASS_RELEASE);
    ck_assert_int_eq (s_offer_as (2, NET_CLASS_WORK, NET_WINDOW_HELD), NET_CLASS_RELEASE);
    while (s_offer_bytes (s_alice, s_half, LARGE_BYTES) != NET_WINDOW_FULL) {
    }
    s_offer_as (1, NET_CLASS_RELEASE, NET_WINDOW_HELD);
}
END_TEST

enum { VALUE_BYTES = 100000, CHARGED_BYTES = VALUE_BYTES + NET_CHARGED_BYTES_MORE, VALUES = 600 };
static const net_weight_t s_value = {.us = 200, .is_charged = true};

// Alice writes many values at once, through a link that takes so long for each and for a round trip.
// Returns when the last is answered, and the most that were in the log.
static int64_t s_load (int64_t each_ms, int64_t round_trip_ms, uint64_t *most)
{
    int64_t due_ms[VALUES] = {0};
    int64_t now_ms = 0;
    int64_t free_ms = 0;
    for (int i = 0; i < VALUES; i++) {
        ck_assert_int_ne (s_offer_bytes (s_alice, s_value, VALUE_BYTES), NET_WINDOW_FULL);
    }
    *most = 0;
    for (uint64_t done = 0, sent = 0; done < VALUES; done++) {
        net_backlog_time (&s_backlog, now_ms * 1000000);
        for (; sent < done + s_backlog.bytes / CHARGED_BYTES; sent++) {
            free_ms = (free_ms > now_ms ? free_ms : now_ms) + each_ms;
            due_ms[sent] = free_ms + round_trip_ms;
        }
        *most = sent - done > *most ? sent - done : *most;
        now_ms = due_ms[done];
        const net_refund_t refund = {.use.bytes = CHARGED_BYTES, .load.us = s_value.us};
        net_windows_answered (&s_windows, s_alice, &refund, now_ms * 1000000);
        for (net_requests_t *next; (next = net_windows_release (&s_windows, s_alice));) {
            net_requests_free (next);
        }
    }
    ck_assert_uint_eq (s_backlog.owners, 0);
    return now_ms;
}

START_TEST (a_slow_log_is_kept_busy_with_less_than_a_second_of_bytes)
{
    uint64_t most;
    ck_assert_int_eq (s_load (40, 1, &most), VALUES * 40 + 1);
    ck_assert_uint_lt (most * 40, 1000);
}
END_TEST

START_TEST (a_link_that_has_become_slow_is_noticed_before_its_backlog_is_answered)
{
    enum { EACH_MS = 100, BYTES = 100000, BACKLOG = 32 };
    net_backlog_t backlog = {.bytes = (uint64_t) BACKLOG * BYTES, .owners = 1};
    backlog.limit = backlog.bytes;
    net_backlog_time (&backlog, 0);
    for (int64_t now_ms = EACH_MS; now_ms <= (int64_t) BACKLOG * EACH_MS; now_ms += EACH_MS) {
        net_backlog_answered (&backlog, BYTES, now_ms * 1000000);
        backlog.bytes += net_backlog_has_room (&backlog, backlog.bytes) ? BYTES : 0;
        net_backlog_time (&backlog, now_ms * 1000000);
    }
    ck_assert_uint_le (backlog.bytes / BYTES * EACH_MS, 1000);
}
END_TEST

START_TEST (a_long_fat_link_is_full_after_two_round_trips)
{
    uint64_t most;
    ck_assert_int_le (s_load (2, 80, &most), VALUES * 2 + 80 + 2 * 80);
}
END_TEST

START_TEST (a_full_backlog_lets_other_owners_and_small_writes_of_other_connections_pass)
{
    s_is_strict = _i; // As for a team.
    while (s_offer_bytes (s_alice, s_value, VALUE_BYTES) == NET_WINDOW_PASSED) {
    }
    ck_assert_int_eq (s_offer (s_alice, s_light), NET_WINDOW_HELD);
    ck_assert_int_eq (s_offer_bytes (s_bob, s_value, VALUE_BYTES), NET_WINDOW_PASSED);
    s_offer_as (2, NET_CLASS_WORK, NET_WINDOW_PASSED);
}
END_TEST

static net_window_verdict_t s_offer_value_on (uint8_t connection, size_t bytes)
{
    const net_client_t client = {.route = {.bytes = 1, .data = {connection}}, .owner = 1};
    const protocol_request_t request = {.body = {s_body, bytes}};
    const net_window_write_t write = {{NET_WRITE, 1, NULL}, &client,   &request, s_value, 1,
                                      s_is_strict,          &s_backlog};
    return net_windows_offer (&s_windows, s_alice, &write);
}

START_TEST (modest_writes_of_other_connections_pass_a_bulk_load_but_do_not_starve_it)
{
    enum { MODEST_BYTES = 64 * 1024 };
    s_is_strict = _i;
    for (int i = 0; i < VALUES; i++) {
        s_offer_value_on (1, MODEST_BYTES);
    }
    ck_assert_uint_lt (s_backlog.bytes, NET_BACKLOG_BYTES_FIRST + MODEST_BYTES);
    ck_assert_int_eq (s_offer_value_on (2, VALUE_BYTES), NET_WINDOW_HELD);
    ck_assert_int_eq (s_offer_value_on (2, MODEST_BYTES), NET_WINDOW_HELD);

    // For each write that is answered, a new connection offers another.
    const net_refund_t refund = {.use.bytes = MODEST_BYTES + NET_CHARGED_BYTES_MORE,
                                 .load.us = s_value.us};
    uint32_t passed = 0;
    uint32_t released = 0;
    for (uint8_t connection = 3; connection < 203; connection++) {
        passed += s_offer_value_on (connection, MODEST_BYTES) == NET_WINDOW_PASSED;
        ck_assert_uint_gt (passed, 0);
        ck_assert_uint_lt (s_backlog.bytes, 2ULL * NET_BACKLOG_BYTES_FIRST);
        net_windows_answered (&s_windows, s_alice, &refund, 0);
        for (net_requests_t *next; (next = net_windows_release (&s_windows, s_alice));) {
            released += next->count;
            net_requests_free (next);
        }
    }
    ck_assert_uint_ge (passed, 100);
    ck_assert_uint_ge (released, 60);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("net_windows");
    TCase *facts = tcase_create ("facts");
    tcase_add_checked_fixture (facts, NULL, s_teardown);
    tcase_add_test (facts, a_full_window_holds_back_only_its_owners_writes_to_its_group);
    tcase_add_test (facts, a_long_write_is_alone_in_a_strict_window);
    tcase_add_test (facts, the_window_follows_the_time_that_open_ended_writes_take);
    tcase_add_test (facts, held_bytes_are_limited_but_no_owner_is_locked_out);
    tcase_add_test (facts, upkeep_passes_held_work_but_only_renewals_overtake_their_own_connection);
    tcase_add_test (facts, a_slow_log_is_kept_busy_with_less_than_a_second_of_bytes);
    tcase_add_test (facts, a_link_that_has_become_slow_is_noticed_before_its_backlog_is_answered);
    tcase_add_test (facts, a_long_fat_link_is_full_after_two_round_trips);
    tcase_add_loop_test (
        facts, a_full_backlog_lets_other_owners_and_small_writes_of_other_connections_pass, 0, 2);
    tcase_add_loop_test (
        facts, modest_writes_of_other_connections_pass_a_bulk_load_but_do_not_starve_it, 0, 2);
    suite_add_tcase (suite, facts);
    return run_suite (suite);
}
