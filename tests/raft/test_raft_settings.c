// One core: a group's settings, and changes made from an outdated configuration.

#include <check.h>

#include "base/dt_error.h"
#include "tests/raft/one_core.h"
#include "tests/raft/raft_print.h"
#include "tests/run_suite.h"

// Answered with rc; in force at the end. True: a snapshot was begun.
static bool s_set (group_setting_t setting, uint64_t value, bool taken, int rc)
{
    raft_change_t change = {.kind = RAFT_CHANGE_SET};
    if (taken) {
        change.settings.taken = 1u << setting;
    } else {
        group_settings_give (&change.settings, setting, value);
    }
    one_core_step_at (
        10, (raft_event_t){.kind = RAFT_EVENT_CONFIG_CHANGE, .config_change = {NULL, change}});
    bool snapshot = one_core_find (RAFT_EFFECT_SNAPSHOT);
    raft_status_t status;
    raft_core_status (core, &status);
    if (status.last > status.durable) {
        one_core_step_at (10, (raft_event_t){.kind = RAFT_EVENT_APPENDED,
                                             .appended = {.index = status.last, .term = 1}});
    }
    const raft_effect_t *answer = one_core_find (RAFT_EFFECT_CONFIG_ANSWER);
    ck_assert_ptr_nonnull (answer);
    ck_assert_int_eq (answer->config_answer.rc, rc);
    if (rc == 0) {
        ck_assert_uint_eq (answer->config_answer.index, raft_core_config (core)->index);
    }
    return snapshot;
}

START_TEST (settings_are_in_force_once_set_and_the_nodes_own_once_taken_back)
{
    one_core_new ((raft_core_options_t){
        .presets = group_settings_one (GROUP_SETTING_SNAPSHOT_AFTER, UINT64_C (1) << 40)});
    one_core_lead ();
    one_core_step_at (
        1, (raft_event_t){.kind = RAFT_EVENT_PROPOSE, .propose.batch = raft_print_batch (9, 1000)});
    one_core_step_at (
        1, (raft_event_t){.kind = RAFT_EVENT_APPENDED, .appended = {.index = 11, .term = 1}});
    one_core_step_at (1, (raft_event_t){.kind = RAFT_EVENT_APPLIED, .applied = {.index = 11}});
    ck_assert_ptr_null (one_core_find (RAFT_EFFECT_SNAPSHOT));
    ck_assert (s_set (GROUP_SETTING_SNAPSHOT_AFTER, 5000, false, 0)); // 9000 bytes are enough now
    raft_index_t index = raft_core_config (core)->index;
    s_set (GROUP_SETTING_SNAPSHOT_AFTER, 5000, false, 0); // again: no entry
    ck_assert_uint_eq (raft_core_config (core)->index, index);
    s_set (GROUP_SETTING_SNAPSHOT_AFTER, 0, true, 0);
    ck_assert_uint_eq (raft_core_config (core)->config.settings.given, 0); // checked after the step
    one_core_end ();
}
END_TEST

START_TEST (read_only_group_refuses_commands_and_lets_nothing_expire)
{
    one_core_new ((raft_core_options_t){0});
    one_core_lead ();
    s_set (GROUP_SETTING_READ_ONLY, 1, false, 0);
    raft_index_t last = raft_core_config (core)->index;
    one_core_step_at (20,
                      (raft_event_t){.kind = RAFT_EVENT_APPLIED, .applied = {last, .due_ms = 30}});
    one_core_step_at (500, (raft_event_t){.kind = RAFT_EVENT_CLOCK});
    ck_assert_ptr_null (one_core_find (RAFT_EFFECT_APPEND));
    one_core_step_at (
        500, (raft_event_t){.kind = RAFT_EVENT_PROPOSE, .propose.batch = raft_print_batch (1, 1)});
    ck_assert_int_eq (one_core_find (RAFT_EFFECT_REFUSE)->refuse.rc, DT_ERR_READ_ONLY);
    s_set (GROUP_SETTING_READ_ONLY, 0, true, 0);
    ck_assert_int_le (raft_core_clock_due_ns (core), 500 * 1000000);
    one_core_step_at (500, (raft_event_t){.kind = RAFT_EVENT_CLOCK});
    raft_status_t status;
    raft_core_status (core, &status);
    ck_assert_uint_eq (status.last, last + 2); // what was due comes at once
    one_core_end ();
}
END_TEST

START_TEST (setting_that_members_may_not_know_raises_the_level_or_is_refused)
{
    for (uint32_t known = 1; known <= 2; known++) {
        one_core_new ((raft_core_options_t){.level = known});
        one_core_lead ();
        raft_change_t change = {.kind = RAFT_CHANGE_SET, .level = 2};
        change.settings = group_settings_one (GROUP_SETTING_READ_LEASE, 0);
        one_core_step_at (
            10, (raft_event_t){.kind = RAFT_EVENT_CONFIG_CHANGE, .config_change = {NULL, change}});
        const raft_config_t *now = &raft_core_config (core)->config;
        const raft_effect_t *answer = one_core_find (RAFT_EFFECT_CONFIG_ANSWER);
        ck_assert_uint_eq (now->level, known == 2 ? 2 : 0);
        ck_assert (group_settings_has (&now->settings, GROUP_SETTING_READ_LEASE) == (known == 2));
        ck_assert (known == 2 || answer->config_answer.rc == DT_ERR_UNKNOWN_OPERATION);
        one_core_end ();
    }
}
END_TEST

START_TEST (settings_are_not_set_where_nobody_leads)
{
    one_core_new ((raft_core_options_t){0});
    one_core_step_at (0, (raft_event_t){.kind = RAFT_EVENT_START});
    s_set (GROUP_SETTING_SLEEP_AFTER, 5000, false, DT_ERR_NOT_LEADER);
    one_core_end ();
}
END_TEST

// Add observer 2, as somebody says who read the configuration at this index.
static void s_add_observer (raft_index_t made_from, int rc)
{
    raft_config_t target = raft_config_sole (1);
    raft_node_list_add (&target.observers, 2);
    raft_change_t change = {.kind = RAFT_CHANGE_PREPARE, .made_from = made_from, .target = &target};
    one_core_step_at (
        10, (raft_event_t){.kind = RAFT_EVENT_CONFIG_CHANGE, .config_change = {NULL, change}});
    raft_status_t status;
    raft_core_status (core, &status);
    if (status.last > status.durable) {
        one_core_step_at (10, (raft_event_t){.kind = RAFT_EVENT_APPENDED,
                                             .appended = {.index = status.last, .term = 1}});
    }
    ck_assert_int_eq (one_core_find (RAFT_EFFECT_CONFIG_ANSWER)->config_answer.rc, rc);
}

START_TEST (change_made_from_an_old_configuration_is_refused_unless_it_is_done)
{
    one_core_new ((raft_core_options_t){0});
    one_core_lead ();
    raft_index_t old = raft_core_config (core)->index;
    s_set (GROUP_SETTING_SLEEP_AFTER, 5000, false, 0);
    s_add_observer (old, DT_ERR_CHANGE_BUSY);
    ck_assert_uint_eq (raft_core_config (core)->config.observers.count, 0);
    s_add_observer (raft_core_config (core)->index, 0);
    ck_assert_uint_eq (raft_core_config (core)->config.observers.count, 1);
    s_add_observer (old, 0); // its answer was lost
    one_core_end ();
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("settings");
    tcase_add_test (tcase, settings_are_in_force_once_set_and_the_nodes_own_once_taken_back);
    tcase_add_test (tcase, read_only_group_refuses_commands_and_lets_nothing_expire);
    tcase_add_test (tcase, setting_that_members_may_not_know_raises_the_level_or_is_refused);
    tcase_add_test (tcase, settings_are_not_set_where_nobody_leads);
    tcase_add_test (tcase, change_made_from_an_old_configuration_is_refused_unless_it_is_done);
    Suite *suite = suite_create ("raft_settings");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
