// The typed calls about groups, on a node inside the test.

#include <stdlib.h>
#include <string.h>

#include "dtkv/client/dt_client_group.h"
#include "tests/client/client_fixture.h"
#include "tests/client/node_fixture.h"
#include "tests/run_suite.h"

static dt_server_t *s_node;
static dt_client_t *s_client;
static dt_group_t s_group;
static dt_group_plan_t s_plan;

static void s_set_up (void)
{
    s_node = node_fixture_start ("sleep-after", "2s");
    dt_client_options_t options = node_fixture_options (s_node);
    s_client = fixture_open (&options);
    s_plan = (dt_group_plan_t){.voters = {1, {1}}};
}

static void s_tear_down (void)
{
    dt_client_close (&s_client);
    node_fixture_end (&s_node);
}

static void s_get (uint32_t group)
{
    const dt_call_options_t options = {.group = group};
    dt_result_t *result;
    ck_assert_int_eq (dt_client_group_get (s_client, &options, &result), DT_SUCCESS);
    ck_assert (dt_result_group (result, &s_group));
    dt_result_free (&result);
}

static dt_group_setting_t s_setting (const char *name)
{
    for (uint32_t i = 0; i < s_group.settings_count; i++) {
        if (strcmp (s_group.settings[i].name, name) == 0) {
            return s_group.settings[i];
        }
    }
    ck_abort_msg ("there is no setting %s", name);
}

START_TEST (group_tells_who_belongs_to_it_and_what_it_is_set_to)
{
    s_get (0);
    ck_assert_uint_eq (s_group.leader, 1);
    ck_assert_uint_eq (s_group.voters.count, 1);
    ck_assert_uint_eq (s_group.voters.ids[0], 1);
    ck_assert_uint_eq (s_group.members[0].id, 1);
    ck_assert (!s_group.joint);
    ck_assert_uint_eq (s_setting ("sleep-after").value, 2000);
    ck_assert (!s_setting ("sleep-after").given);
}
END_TEST

START_TEST (settings_are_given_and_taken_back)
{
    dt_group_setting_t wanted[] = {{"sleep-after", 0, true}, {"read-only", 1, true}};
    ck_assert_int_eq (dt_client_group_set (s_client, wanted, 2, NULL, NULL), DT_SUCCESS);
    s_get (0);
    ck_assert (s_setting ("sleep-after").given);
    ck_assert_uint_eq (s_setting ("sleep-after").value, 0);
    dt_result_t *result;
    ck_assert_int_eq (dt_client_put (s_client, dt_text ("a"), dt_text ("1"), NULL, &result),
                      DT_READ_ONLY);
    ck_assert_int_eq (result->outcome, DT_OUTCOME_NOT_DONE);
    dt_result_free (&result);
    wanted[1].given = false;
    ck_assert_int_eq (dt_client_group_set (s_client, &wanted[1], 1, NULL, NULL), DT_SUCCESS);
    ck_assert_int_eq (dt_client_put (s_client, dt_text ("a"), dt_text ("1"), NULL, NULL),
                      DT_SUCCESS);
}
END_TEST

START_TEST (session_is_refused_at_once_by_a_read_only_group)
{
    const dt_group_setting_t wanted = {"read-only", 1, true};
    ck_assert_int_eq (dt_client_group_set (s_client, &wanted, 1, NULL, NULL), DT_SUCCESS);
    dt_client_options_t options = node_fixture_options (s_node);
    options.session = true;
    options.connect_timeout_ms = 600000; // far more than the test may take
    dt_client_t *client;
    ck_assert_int_eq (dt_client_open (&client, &options, NULL, 0), DT_READ_ONLY);
}
END_TEST

START_TEST (setting_that_cannot_be_is_refused_with_the_limit)
{
    dt_group_setting_t wanted = {"snapshot-after", 5, true};
    dt_result_t *result;
    ck_assert_int_eq (dt_client_group_set (s_client, &wanted, 1, NULL, &result), DT_BAD_CHANGE);
    ck_assert_ptr_nonnull (memmem (result->message.data, result->message.bytes, "64KiB", 5));
    dt_result_free (&result);
    wanted.name = "no-such-thing";
    ck_assert_int_eq (dt_client_group_set (s_client, &wanted, 1, NULL, NULL), DT_BAD_CHANGE);
}
END_TEST

START_TEST (state_machine_of_a_group_stays)
{
    const dt_group_setting_t changes[] = {{"machine", 't', true}, {"machine", 0, false}};
    for (size_t i = 0; i < sizeof changes / sizeof *changes; i++) {
        dt_result_t *result;
        ck_assert_int_eq (dt_client_group_set (s_client, &changes[i], 1, NULL, &result),
                          DT_BAD_CHANGE);
        ck_assert_ptr_nonnull (
            memmem (result->message.data, result->message.bytes, "cannot be changed", 17));
        dt_result_free (&result);
    }
}
END_TEST

// The state of a group on the node; "" if it is not there.
static const char *s_state (uint32_t group)
{
    static char state[32];
    dt_result_t *result;
    dt_iterator_t iterator;
    state[0] = 0;
    ck_assert_int_eq (dt_client_group_list (s_client, NULL, &result), DT_SUCCESS);
    ck_assert (dt_result_hosted (result, &iterator));
    for (dt_hosted_t hosted; dt_hosted_next (&iterator, &hosted);) {
        if (hosted.group == group) {
            memcpy (state, hosted.state.data, hosted.state.bytes);
            state[hosted.state.bytes] = 0;
        }
    }
    ck_assert (!iterator.malformed);
    dt_result_free (&result);
    return state;
}

START_TEST (group_comes_starts_again_and_goes)
{
    const dt_call_options_t options = {.group = 7};
    s_plan.flags = DT_GROUP_CHECK;
    ck_assert_int_eq (dt_client_group_add (s_client, &s_plan, &options, NULL), DT_SUCCESS);
    ck_assert_str_eq (s_state (7), "");
    s_plan.flags = 0;
    ck_assert_int_eq (dt_client_group_add (s_client, &s_plan, &options, NULL), DT_SUCCESS);
    ck_assert_str_ne (s_state (7), "");
    ck_assert_int_eq (dt_client_put (s_client, dt_text ("a"), dt_text ("7"), &options, NULL),
                      DT_SUCCESS);
    ck_assert_int_eq (dt_client_group_restart (s_client, &options, NULL), DT_SUCCESS);
    ck_assert_int_eq (dt_client_get (s_client, dt_text ("a"), &options, NULL), DT_SUCCESS);
    dt_result_t *result;
    dt_bytes_t place;
    ck_assert_int_eq (dt_client_group_remove (s_client, &options, &result), DT_SUCCESS);
    ck_assert (dt_result_place (result, &place));
    ck_assert_ptr_nonnull (memmem (place.data, place.bytes, "/groups/removed-7", 17));
    dt_result_free (&result);
    ck_assert_str_eq (s_state (7), "");
    ck_assert_int_eq (dt_client_group_add (s_client, &s_plan, &options, NULL), DT_DENIED);
}
END_TEST

START_TEST (new_group_is_set_from_the_first_on)
{
    const dt_call_options_t options = {.group = 7};
    s_plan.settings_count = 2;
    s_plan.settings[0] = (dt_group_setting_t){"read-only", 1, true};
    s_plan.settings[1] = (dt_group_setting_t){"history-bytes-max", 1 << 20, true};
    ck_assert_int_eq (dt_client_group_add (s_client, &s_plan, &options, NULL), DT_SUCCESS);
    ck_assert_int_eq (dt_client_put (s_client, dt_text ("a"), dt_text ("1"), &options, NULL),
                      DT_READ_ONLY);
    s_get (7);
    ck_assert_uint_eq (s_setting ("history-bytes-max").value, 1 << 20);
    ck_assert (s_setting ("history-bytes-max").given);
    ck_assert (!s_setting ("sleep-after").given);
    // Again it is the same group; set otherwise it would be another one.
    ck_assert_int_eq (dt_client_group_add (s_client, &s_plan, &options, NULL), DT_SUCCESS);
    s_plan.settings_count = 1;
    ck_assert_int_eq (dt_client_group_add (s_client, &s_plan, &options, NULL), DT_BAD_CHANGE);
    const dt_group_setting_t taken = {"read-only", 0, false};
    ck_assert_int_eq (dt_client_group_set (s_client, &taken, 1, &options, NULL), DT_SUCCESS);
    ck_assert_int_eq (dt_client_group_restart (s_client, &options, NULL), DT_SUCCESS);
    ck_assert_int_eq (dt_client_put (s_client, dt_text ("a"), dt_text ("1"), &options, NULL),
                      DT_SUCCESS);
}
END_TEST

START_TEST (setting_that_cannot_be_keeps_a_group_away)
{
    const dt_call_options_t options = {.group = 7};
    s_plan.settings_count = 1;
    s_plan.settings[0] = (dt_group_setting_t){"snapshot-after", 5, true};
    dt_result_t *result;
    ck_assert_int_eq (dt_client_group_add (s_client, &s_plan, &options, &result), DT_BAD_CHANGE);
    ck_assert_ptr_nonnull (memmem (result->message.data, result->message.bytes, "64KiB", 5));
    dt_result_free (&result);
    ck_assert_str_eq (s_state (7), "");
}
END_TEST

START_TEST (snapshot_is_read_piece_by_piece)
{
    ck_assert_int_eq (dt_client_put (s_client, dt_text ("a"), dt_text ("1"), NULL, NULL),
                      DT_SUCCESS);
    dt_result_t *result;
    uint64_t index, bytes, whole;
    dt_bytes_t piece;
    ck_assert_int_eq (dt_client_snapshot_take (s_client, NULL, &result), DT_SUCCESS);
    ck_assert (dt_result_snapshot (result, &index, &bytes));
    ck_assert (!dt_result_piece (result, &piece, &whole)); // that is no piece
    dt_result_free (&result);
    uint64_t offset = 0;
    do {
        ck_assert_int_eq (dt_client_snapshot_read (s_client, index, offset, NULL, &result),
                          DT_SUCCESS);
        ck_assert (dt_result_piece (result, &piece, &whole));
        offset += piece.bytes;
        dt_result_free (&result);
    } while (offset < whole);
    ck_assert_uint_eq (offset, whole);
    ck_assert_int_eq (dt_client_snapshot_read (s_client, index + 1, 0, NULL, NULL), DT_NOT_FOUND);
}
END_TEST

START_TEST (members_change_in_one_step_or_two)
{
    uint32_t leader = 0;
    ck_assert_int_eq (dt_client_group_transfer (s_client, 1, NULL, &leader, NULL), DT_SUCCESS);
    ck_assert_uint_eq (leader, 1);
    s_plan.observers = (dt_node_ids_t){1, {2}};
    s_plan.members_count = 1;
    s_plan.members[0].id = 2;
    strcpy (s_plan.members[0].peer, "tcp://127.0.0.1:1");
    ck_assert_int_eq (dt_client_group_change (s_client, &s_plan, NULL, NULL), DT_SUCCESS);
    s_get (0);
    ck_assert_uint_eq (s_group.observers.ids[0], 2);
    s_plan.voters = (dt_node_ids_t){2, {1, 2}};
    s_plan.observers.count = 0;
    ck_assert_int_eq (dt_client_group_change (s_client, &s_plan, NULL, NULL), DT_NOT_CAUGHT_UP);
    ck_assert_int_eq (dt_client_group_commit (s_client, 0, NULL, NULL), DT_SUCCESS); // none waits
    ck_assert_int_eq (dt_client_group_abort (s_client, 0, NULL, NULL), DT_SUCCESS);
}
END_TEST

START_TEST (plan_that_cannot_be_written_is_refused)
{
    s_plan.voters.count = DT_GROUP_NODES_MAX + 1;
    ck_assert_int_eq (dt_client_group_change (s_client, &s_plan, NULL, NULL), DT_INVALID);
    s_plan.voters.count = 1;
    s_plan.settings_count = 1; // they are for new groups
    ck_assert_int_eq (dt_client_group_change (s_client, &s_plan, NULL, NULL), DT_INVALID);
    s_plan.settings_count = 0;
    s_plan.members_count = 1;
    memset (s_plan.members[0].peer, 'x', sizeof s_plan.members[0].peer);
    ck_assert_int_eq (dt_client_group_add (s_client, &s_plan, NULL, NULL), DT_INVALID);
}
END_TEST

int main (void)
{
    const TTest *const tests[] = {
        group_tells_who_belongs_to_it_and_what_it_is_set_to,
        settings_are_given_and_taken_back,
        session_is_refused_at_once_by_a_read_only_group,
        setting_that_cannot_be_is_refused_with_the_limit,
        state_machine_of_a_group_stays,
        group_comes_starts_again_and_goes,
        new_group_is_set_from_the_first_on,
        setting_that_cannot_be_keeps_a_group_away,
        snapshot_is_read_piece_by_piece,
        members_change_in_one_step_or_two,
        plan_that_cannot_be_written_is_refused,
    };
    Suite *suite = suite_create ("client_group");
    TCase *tcase = tcase_create ("client_group");
    tcase_add_checked_fixture (tcase, s_set_up, s_tear_down);
    for (size_t i = 0; i < sizeof tests / sizeof tests[0]; i++) {
        tcase_add_test (tcase, tests[i]);
    }
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
