// When a catalog is founded, which of two catalogs counts, whom a node believes, and the settings.

#include <check.h>
#include <string.h>

#include "dtkv/cluster/reconciler/cluster_founding.h"
#include "tests/run_suite.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_catalog.h"

static cluster_sighting_t s_sightings[7];

// Nodes 1 to 7, of which the first `answering` answer.
static cluster_survey_t s_survey (uint32_t answering)
{
    for (uint32_t i = 0; i < 7; i++) {
        s_sightings[i] = (cluster_sighting_t){i + 1, i < answering, {.takes_requests = true}};
    }
    return (cluster_survey_t){s_sightings, 7};
}

static const cluster_ids_t s_three = {3, {1, 2, 3}};

START_TEST (founding_needs_a_majority_of_the_first_groups_voters)
{
    cluster_survey_t survey = s_survey (1);
    ck_assert_uint_eq (cluster_founding_first (&survey, &s_three).voters.count, 0);
    survey = s_survey (2);
    cluster_founding_t founding = cluster_founding_first (&survey, &s_three);
    ck_assert_uint_eq (founding.voters.count, 2);
    ck_assert (founding.is_hasty);
    s_sightings[1].welcome.takes_requests = false;
    ck_assert_uint_eq (cluster_founding_first (&survey, &s_three).voters.count, 0);
    survey = s_survey (7);
    founding = cluster_founding_first (&survey, &(cluster_ids_t){7, {1, 2, 3, 4, 5, 6, 7}});
    ck_assert_uint_eq (founding.voters.count, CLUSTER_FOUNDERS_MAX);
    ck_assert_uint_eq (founding.generation, 1);
    ck_assert (!founding.is_hasty);
}
END_TEST

START_TEST (a_copy_on_any_known_node_prevents_a_founding)
{
    cluster_survey_t survey = s_survey (7);
    s_sightings[6].welcome.stamp.generation = 1;
    ck_assert_uint_eq (cluster_founding_first (&survey, &s_three).voters.count, 0);
}
END_TEST

START_TEST (the_generation_of_an_earlier_attempt_is_not_used_again)
{
    cluster_survey_t survey = s_survey (3);
    s_sightings[2].welcome.hosted_generation = 1;
    cluster_founding_t founding = cluster_founding_first (&survey, &s_three);
    ck_assert_uint_eq (founding.generation, 2);
    ck_assert (founding.is_hasty);
    s_sightings[2].welcome.hosted_generation = PROTOCOL_CATALOG_GENERATION_MAX;
    ck_assert_uint_eq (cluster_founding_first (&survey, &s_three).voters.count, 0);
}
END_TEST

START_TEST (a_rebuild_uses_the_active_nodes_that_answer)
{
    cluster_catalog_t known = {0};
    const uint32_t states[] = {CLUSTER_NODE_DRAINING, CLUSTER_NODE_NEW, CLUSTER_NODE_ACTIVE,
                               CLUSTER_NODE_REMOVED, CLUSTER_NODE_ACTIVE};
    for (uint32_t i = 0; i < 5; i++) {
        cluster_catalog_put_node (&known, i + 1)->state = states[i];
    }
    cluster_survey_t survey = s_survey (4);
    s_sightings[0].welcome.stamp.generation = 4;
    cluster_founding_t founding = cluster_founding_again (&survey, &known);
    ck_assert_uint_eq (founding.generation, 5);
    ck_assert_uint_eq (founding.voters.count, 1);
    ck_assert_uint_eq (founding.voters.ids[0], 3);
    s_sightings[2].has_answered = false;
    s_sightings[1].welcome.reconciler = 5;
    founding = cluster_founding_again (&survey, &known);
    ck_assert_uint_eq (founding.voters.ids[0], 1);
    ck_assert_uint_eq (founding.reconciler, 5);
    cluster_catalog_deinit (&known);
}
END_TEST

START_TEST (a_node_that_missed_its_removal_learns_that_another_knows_more)
{
    const cluster_catalog_t known = {0};
    cluster_survey_t survey = s_survey (2);
    s_sightings[0].welcome.stamp = (cluster_stamp_t){.generation = 1, .version = 5};
    s_sightings[1].welcome.stamp = (cluster_stamp_t){.generation = 1, .version = 9};
    ck_assert_uint_eq (cluster_founding_again (&survey, &known).informed, 0);
    s_sightings[1].welcome.takes_requests = false;
    ck_assert_uint_eq (cluster_founding_again (&survey, &known).informed, 2);
    s_sightings[1].welcome.stamp.version = 5;
    ck_assert_uint_eq (cluster_founding_again (&survey, &known).informed, 0);
}
END_TEST

START_TEST (a_new_generation_keeps_what_no_report_could_restore)
{
    cluster_catalog_t catalog = {.generation = 1,
                                 .version = 9,
                                 .created_ms = 100,
                                 .settings.moves_max = 4,
                                 .backup.taken_ms = 150,
                                 .group.voters = s_three};
    cluster_catalog_put_node (&catalog, 3)->state = CLUSTER_NODE_REMOVED;
    cluster_catalog_put_plan (&catalog, 1)->state = CLUSTER_PLAN_DONE;
    cluster_catalog_put_plan (&catalog, 2)->state = CLUSTER_PLAN_RUNNING;
    cluster_catalog_put_plan (&catalog, 3)->state = CLUSTER_PLAN_QUEUED;
    cluster_founding_seed (&catalog, &(cluster_seed_t){.generation = 2, .now_ms = 200});
    ck_assert_uint_eq (catalog.created_ms, 100);
    ck_assert_uint_eq (catalog.settings.moves_max, 4);
    ck_assert_uint_eq (catalog.backup.taken_ms, 150);
    ck_assert_uint_eq (catalog.nodes[0].state, CLUSTER_NODE_REMOVED);
    ck_assert_uint_eq (catalog.group.id, protocol_catalog_group (2));
    ck_assert_uint_eq (catalog.group.voters.count, 0);
    ck_assert_uint_eq (catalog.plans[0].state, CLUSTER_PLAN_DONE);
    ck_assert_uint_eq (catalog.plans[1].state, CLUSTER_PLAN_CANCELLING);
    ck_assert (catalog.plans[1].has_failed);
    ck_assert_uint_eq (catalog.plans[2].state, CLUSTER_PLAN_FAILED);
    ck_assert_ptr_nonnull (strstr (catalog.plans[2].message, "rebuilt"));
    cluster_catalog_deinit (&catalog);
}
END_TEST

START_TEST (of_two_rivals_exactly_one_wins_and_neither_supersedes)
{
    const cluster_stamp_t older = {1, 9, 100, 2}, newer = {1, 8, 200, 50}, twin = {1, 7, 100, 3};
    ck_assert (!cluster_stamp_supersedes (&newer, &older));
    ck_assert (!cluster_stamp_supersedes (&older, &newer));
    ck_assert (cluster_stamp_beats (&older, &newer));
    ck_assert (!cluster_stamp_beats (&newer, &older));
    ck_assert (cluster_stamp_beats (&older, &twin) != cluster_stamp_beats (&twin, &older));
    ck_assert (cluster_stamp_supersedes (&(cluster_stamp_t){2, 5, 100, 1}, &newer));
    ck_assert (cluster_stamp_supersedes (&(cluster_stamp_t){1, 9, 100, 3}, &older));
}
END_TEST

START_TEST (a_late_write_does_not_replace_the_copy_of_a_successor)
{
    const cluster_stamp_t written = {2, 9, 100, 14};
    ck_assert (!cluster_stamp_write_replaces (&written, &(cluster_stamp_t){2, 9, 100, 15}));
    ck_assert (!cluster_stamp_write_replaces (&written, &(cluster_stamp_t){3, 7, 100, 1}));
    ck_assert (cluster_stamp_write_replaces (&written, &(cluster_stamp_t){2, 9, 100, 13}));
    ck_assert (cluster_stamp_write_replaces (&written, &(cluster_stamp_t){1, 7, 100, 50}));
    ck_assert (cluster_stamp_write_replaces (&written, &(cluster_stamp_t){2, 8, 200, 50}));
    ck_assert (cluster_stamp_write_replaces (&written, &(cluster_stamp_t){0}));
}
END_TEST

START_TEST (emptied_founders_are_not_believed)
{
    const cluster_stamp_t none = {0}, own = {1, 9, 100, 2};
    const cluster_stamp_t rebuilt = {2, 5, 100, 1}, refounded = {2, 6, 900, 1};
    ck_assert (cluster_trust_believes (&own, &(cluster_answerer_t){11, 11, rebuilt}));
    ck_assert (!cluster_trust_believes (&own, &(cluster_answerer_t){11, 12, refounded}));
    ck_assert (!cluster_trust_believes (&none, &(cluster_answerer_t){11, 12, refounded}));
    ck_assert (!cluster_trust_believes (&own, &(cluster_answerer_t){0, 12, refounded}));
    ck_assert (cluster_trust_believes (&own, &(cluster_answerer_t){0, 12, rebuilt}));
    ck_assert (cluster_trust_believes (&none, &(cluster_answerer_t){0, 12, own}));
}
END_TEST

START_TEST (a_new_node_is_trusted_only_while_it_hosts_the_catalog)
{
    const cluster_catalog_t catalog = {.group.voters = s_three};
    ck_assert (cluster_trust_has (&catalog, &(cluster_node_t){.id = 3, .state = CLUSTER_NODE_NEW}));
    ck_assert (
        !cluster_trust_has (&catalog, &(cluster_node_t){.id = 4, .state = CLUSTER_NODE_NEW}));
    ck_assert (
        !cluster_trust_has (&catalog, &(cluster_node_t){.id = 3, .state = CLUSTER_NODE_REMOVED}));
}
END_TEST

// Turn balancing on, and change one more setting.
static int s_set (cluster_settings_t *settings, const char *name, const char *value)
{
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 2);
    msgpack_write_array (&body, 2);
    msgpack_write_text (&body, "balance");
    msgpack_write_text (&body, "yes");
    msgpack_write_array (&body, 2);
    msgpack_write_text (&body, name);
    value ? msgpack_write_text (&body, value) : msgpack_write_nil (&body);
    char why[CLUSTER_TEXT_BYTES];
    int rc = cluster_settings_apply (settings, (msgpack_slice_t){body.data, body.bytes}, why);
    dt_buffer_deinit (&body);
    return rc;
}

START_TEST (settings_change_together_or_not_at_all)
{
    static const char *const wrong[][2] = {
        {"balance", "true"},         {"moves-max", "0"}, {"moves-max", "17"},
        {"moves-max", "2x"},         {"moves-max", ""},  {"leader-zone", "a b"},
        {"moves-max", "4294967298"}, {"balanse", "no"},
    };
    cluster_settings_t settings = {0};
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++) {
        ck_assert_int_eq (s_set (&settings, wrong[i][0], wrong[i][1]), DT_ERR_BAD_CHANGE);
        ck_assert (!settings.balances);
    }
    ck_assert_int_eq (s_set (&settings, "moves-max", "16"), 0);
    ck_assert (settings.balances);
    ck_assert_uint_eq (settings.moves_max, 16);
    ck_assert_int_eq (s_set (&settings, "moves-max", NULL), 0);
    ck_assert_uint_eq (settings.moves_max, 0);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("cluster_founding");
    TCase *tests = tcase_create ("cluster_founding");
    tcase_add_test (tests, founding_needs_a_majority_of_the_first_groups_voters);
    tcase_add_test (tests, a_copy_on_any_known_node_prevents_a_founding);
    tcase_add_test (tests, the_generation_of_an_earlier_attempt_is_not_used_again);
    tcase_add_test (tests, a_rebuild_uses_the_active_nodes_that_answer);
    tcase_add_test (tests, a_node_that_missed_its_removal_learns_that_another_knows_more);
    tcase_add_test (tests, a_new_generation_keeps_what_no_report_could_restore);
    tcase_add_test (tests, of_two_rivals_exactly_one_wins_and_neither_supersedes);
    tcase_add_test (tests, a_late_write_does_not_replace_the_copy_of_a_successor);
    tcase_add_test (tests, emptied_founders_are_not_believed);
    tcase_add_test (tests, a_new_node_is_trusted_only_while_it_hosts_the_catalog);
    tcase_add_test (tests, settings_change_together_or_not_at_all);
    suite_add_tcase (suite, tests);
    return run_suite (suite);
}
