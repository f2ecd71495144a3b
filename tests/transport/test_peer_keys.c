// By which keys a node is known, and which it shows, while it changes its own.

#include <check.h>
#include <stdlib.h>

#include "tests/run_suite.h"
#include "transport/peer/peer_keys.h"
#include "transport/peer/peer_known.h"

enum { NODE = 3, LATE_NS = 1000, OLD = 10, NEW = 20, STRANGE = 40 };

static peer_known_t s_known;
static int64_t s_now_ns;
static peer_known_by_t s_by;

static void s_setup (void)
{
    s_known = (peer_known_t){0};
    s_now_ns = 5000;
}

static curve_key_t s_key (uint8_t number)
{
    return (curve_key_t){{number}};
}

static uint8_t s_add (uint8_t number)
{
    curve_key_t key = s_key (number);
    return peer_known_add (&s_known, &key);
}

static bool s_hear (uint8_t number)
{
    curve_key_t key = s_key (number);
    s_by = peer_known_hear (&s_known, peer_known_who (NODE, &key), LATE_NS, s_now_ns);
    return s_by != PEER_KNOWN_BY_NONE;
}

START_TEST (both_keys_count_until_the_new_one_is_heard)
{
    uint8_t old = s_add (OLD);
    ck_assert (s_hear (OLD) && !s_hear (NEW));
    s_add (NEW);
    peer_known_drop (&s_known, old);
    s_now_ns += 100 * LATE_NS;
    ck_assert (s_hear (OLD)); // the node waits for other groups
    ck_assert (s_hear (NEW));
    s_now_ns += LATE_NS - 1;
    ck_assert (s_hear (OLD)); // on its way
    s_now_ns += 1;
    ck_assert (!s_hear (OLD) && s_hear (NEW));
}
END_TEST

START_TEST (a_replaced_key_is_heard_for_a_while_but_is_not_current)
{
    curve_key_t old_key = s_key (OLD), new_key = s_key (NEW);
    uint8_t old = s_add (OLD);
    s_add (NEW);
    ck_assert (peer_known_is_current (&s_known, peer_known_who (NODE, &old_key)));
    peer_known_drop (&s_known, old);
    ck_assert (s_hear (OLD));
    ck_assert (!peer_known_is_current (&s_known, peer_known_who (NODE, &old_key)));
    ck_assert (peer_known_is_current (&s_known, peer_known_who (NODE, &new_key)));
}
END_TEST

START_TEST (who_keeps_to_the_old_key_is_told_of_the_new_one)
{
    uint8_t old = s_add (OLD);
    s_add (NEW);
    ck_assert (s_hear (OLD));
    s_now_ns += 2 * LATE_NS;
    ck_assert (s_hear (OLD) && s_by == PEER_KNOWN_BY_THIS); // a group still has it
    peer_known_drop (&s_known, old);
    ck_assert (s_hear (OLD) && s_by == PEER_KNOWN_BY_THIS); // it has just been changed
    s_now_ns += LATE_NS;
    ck_assert (s_hear (OLD) && s_by == PEER_KNOWN_BY_OLD);
    ck_assert (s_hear (NEW) && s_by == PEER_KNOWN_BY_THIS);
}
END_TEST

START_TEST (a_key_that_one_group_still_has_counts)
{
    uint8_t one = s_add (OLD), other = s_add (OLD);
    s_add (NEW);
    peer_known_drop (&s_known, one);
    ck_assert (s_hear (NEW));
    s_now_ns += 2 * LATE_NS;
    ck_assert (s_hear (OLD));
    s_add (NEW);
    peer_known_drop (&s_known, other);
    ck_assert (s_hear (NEW));
    s_now_ns += 2 * LATE_NS;
    ck_assert (!s_hear (OLD));
}
END_TEST

START_TEST (a_change_that_was_taken_back_leaves_the_old_key)
{
    uint8_t old = s_add (OLD);
    uint8_t new = s_add (NEW);
    peer_known_drop (&s_known, old);
    s_add (OLD);
    peer_known_drop (&s_known, new);
    ck_assert (s_hear (NEW) && s_hear (OLD));
    s_now_ns += 2 * LATE_NS;
    ck_assert (!s_hear (NEW) && s_hear (OLD));
    s_add (NEW);
    ck_assert (s_hear (NEW));
}
END_TEST

START_TEST (who_was_taken_out_is_known_and_others_are_not)
{
    ck_assert (!peer_known_any (&s_known) && s_hear (OLD)); // nobody knows better
    peer_known_drop (&s_known, s_add (OLD));
    s_now_ns += 100 * LATE_NS;
    ck_assert (peer_known_any (&s_known) && s_hear (OLD) && !s_hear (STRANGE));
}
END_TEST

START_TEST (more_keys_than_there_is_room_for_harm_nobody)
{
    uint8_t places[PEER_KNOWN_KEYS + 1];
    for (size_t i = 0; i <= PEER_KNOWN_KEYS; i++) {
        places[i] = s_add ((uint8_t) (i + 1));
    }
    ck_assert (s_hear (1) && s_hear (PEER_KNOWN_KEYS) && !s_hear (PEER_KNOWN_KEYS + 1));
    for (size_t i = 0; i <= PEER_KNOWN_KEYS; i++) {
        peer_known_drop (&s_known, places[i]);
    }
    ck_assert_uint_lt (s_add (STRANGE), PEER_KNOWN_KEYS);
    ck_assert (s_hear (STRANGE));
}
END_TEST

// The number of the key that a way shows.
static uint8_t s_way (const peer_keys_t *keys, size_t way)
{
    curve_key_t theirs;
    return peer_keys_way (keys, way, &theirs)->public_key.bytes[0];
}

START_TEST (the_newest_key_is_shown_when_all_groups_know_it_and_the_others_are_tried)
{
    enum { CLUSTER = 1 };
    peer_keys_t keys = {.cluster = {.count = 1}, .own = {.count = 2}};
    keys.cluster.pairs[0].public_key = s_key (CLUSTER);
    keys.own.pairs[0].public_key = s_key (NEW);
    keys.own.pairs[1].public_key = s_key (OLD);
    ck_assert_uint_eq (peer_keys_ways (&keys), 1);
    ck_assert_uint_eq (s_way (&keys, 0), CLUSTER);
    keys.proves = true;
    ck_assert_uint_eq (peer_keys_ways (&keys), 3);
    ck_assert_uint_eq (s_way (&keys, 0), OLD);
    ck_assert_uint_eq (s_way (&keys, 1), NEW);
    ck_assert_uint_eq (s_way (&keys, 2), CLUSTER);
    keys.renewed = true;
    ck_assert_uint_eq (s_way (&keys, 0), NEW);
    ck_assert_uint_eq (s_way (&keys, 1), OLD);
    ck_assert_uint_eq (s_way (&keys, 3), NEW);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("peer_keys");
    TCase *tests = tcase_create ("peer_keys");
    tcase_add_checked_fixture (tests, s_setup, NULL);
    tcase_add_test (tests, both_keys_count_until_the_new_one_is_heard);
    tcase_add_test (tests, a_replaced_key_is_heard_for_a_while_but_is_not_current);
    tcase_add_test (tests, who_keeps_to_the_old_key_is_told_of_the_new_one);
    tcase_add_test (tests, a_key_that_one_group_still_has_counts);
    tcase_add_test (tests, a_change_that_was_taken_back_leaves_the_old_key);
    tcase_add_test (tests, who_was_taken_out_is_known_and_others_are_not);
    tcase_add_test (tests, more_keys_than_there_is_room_for_harm_nobody);
    tcase_add_test (tests,
                    the_newest_key_is_shown_when_all_groups_know_it_and_the_others_are_tried);
    suite_add_tcase (suite, tests);
    return run_suite (suite);
}
