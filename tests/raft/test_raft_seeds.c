// The list of nodes that a node asks for the access rules: its bytes, and which list wins.

#include <check.h>
#include <stdlib.h>

#include "raft/hosting/raft_seeds.h"

static raft_seeds_t s_known, s_offered;

static void s_fill (raft_seeds_t *seeds, uint32_t group_id, raft_index_t index, raft_node_id_t id)
{
    *seeds = (raft_seeds_t){.group_id = group_id, .index = index, .count = 2};
    seeds->nodes[0] = (raft_node_info_t){.id = id, .peer = "tcp://a:1", .service = "tcp://a:2"};
    seeds->nodes[1] = (raft_node_info_t){.id = id + 1, .peer = "tcp://b:1"};
}

static bool s_travels (size_t missing_bytes)
{
    dt_buffer_t bytes = {0};
    raft_seeds_write (&s_offered, &bytes);
    bool is_read = missing_bytes <= bytes.bytes &&
                   raft_seeds_read (&s_known, bytes.data, bytes.bytes - missing_bytes);
    dt_buffer_deinit (&bytes);
    return is_read;
}

START_TEST (seeds_are_read_as_they_were_written)
{
    s_fill (&s_offered, 7, 300, 4);
    s_offered.is_from_leader = true;
    s_offered.nodes[0].directory_id = UINT64_MAX;
    ck_assert (s_travels (0));
    ck_assert_uint_eq (s_known.nodes[0].directory_id, UINT64_MAX);
    ck_assert_uint_eq (s_known.group_id, 7);
    ck_assert_uint_eq (s_known.index, 300);
    ck_assert (s_known.is_from_leader);
    ck_assert_uint_eq (s_known.count, 2);
    ck_assert_uint_eq (s_known.nodes[1].id, 5);
    ck_assert_str_eq (s_known.nodes[0].service, "tcp://a:2");
    ck_assert_str_eq (s_known.nodes[1].peer, "tcp://b:1");
    ck_assert_str_eq (s_known.nodes[1].service, "");
}
END_TEST

START_TEST (short_bytes_and_wrong_ids_are_refused)
{
    s_fill (&s_offered, 7, 300, 4);
    for (size_t missing = 1; missing < 64; missing++) {
        ck_assert (!s_travels (missing));
    }
    s_offered.nodes[1].id = 4;
    ck_assert (!s_travels (0));
    s_offered.nodes[1].id = 0;
    ck_assert (!s_travels (0));
}
END_TEST

START_TEST (an_older_list_is_taken_only_from_the_leader)
{
    s_fill (&s_known, 1, 100, 1);
    s_fill (&s_offered, 1, 99, 4);
    ck_assert (!raft_seeds_take (&s_known, &s_offered));
    ck_assert (raft_seeds_have (&s_known, 1));
    s_offered.is_from_leader = true;
    ck_assert (raft_seeds_take (&s_known, &s_offered));
    ck_assert (raft_seeds_have (&s_known, 4));
    ck_assert (!raft_seeds_have (&s_known, 1));
    ck_assert (!s_known.is_from_leader);
    ck_assert (!raft_seeds_take (&s_known, &s_offered));
}
END_TEST

START_TEST (a_newer_list_or_that_of_another_group_is_taken_unless_it_is_empty)
{
    s_fill (&s_known, 1, 100, 1);
    s_fill (&s_offered, 1, 101, 4);
    ck_assert (raft_seeds_take (&s_known, &s_offered));
    s_fill (&s_offered, 2, 5, 8);
    ck_assert (raft_seeds_take (&s_known, &s_offered));
    s_offered = (raft_seeds_t){.group_id = 2, .index = 6};
    ck_assert (!raft_seeds_take (&s_known, &s_offered));
    ck_assert (raft_seeds_have (&s_known, 8));
}
END_TEST

START_TEST (only_a_member_with_another_recorded_directory_is_disowned)
{
    s_fill (&s_known, 1, 100, 1);
    s_known.nodes[0].directory_id = 7;
    ck_assert (raft_seeds_disown (&s_known, 1, 8));
    ck_assert (!raft_seeds_disown (&s_known, 1, 7));
    ck_assert (!raft_seeds_disown (&s_known, 1, 0)); // an older version does not say which it has
    ck_assert (!raft_seeds_disown (&s_known, 2, 8));
    ck_assert (!raft_seeds_disown (&s_known, 3, 8));
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("raft_seeds");
    TCase *facts = tcase_create ("facts");
    tcase_add_test (facts, seeds_are_read_as_they_were_written);
    tcase_add_test (facts, short_bytes_and_wrong_ids_are_refused);
    tcase_add_test (facts, an_older_list_is_taken_only_from_the_leader);
    tcase_add_test (facts, a_newer_list_or_that_of_another_group_is_taken_unless_it_is_empty);
    tcase_add_test (facts, only_a_member_with_another_recorded_directory_is_disowned);
    suite_add_tcase (suite, facts);
    SRunner *runner = srunner_create (suite);
    srunner_run_all (runner, CK_ENV);
    int failed = srunner_ntests_failed (runner);
    srunner_free (runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
