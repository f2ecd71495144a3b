// What the nodes' reports mean for the catalog, and how reports travel.

#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "dtkv/cluster/catalog/cluster_wire.h"
#include "dtkv/cluster/reconciler/cluster_fold.h"
#include "tests/run_suite.h"
#include "transport/protocol/msgpack_writer.h"

enum { NODES = 100, OWN_GROUP = 1000, DIRECTORY = 500 };

static cluster_source_t s_sources[NODES + 1]; // By node id.
static cluster_catalog_t s_catalog;
static cluster_fold_t s_options;

static void s_setup (void)
{
    s_catalog = (cluster_catalog_t){.generation = 1, .group.id = OWN_GROUP};
    s_options = (cluster_fold_t){.is_guarded = true};
}

static void s_teardown (void)
{
    for (size_t i = 0; i <= NODES; i++) {
        cluster_report_deinit (&s_sources[i].report);
        s_sources[i] = (cluster_source_t){0};
    }
    cluster_catalog_deinit (&s_catalog);
}

// Each digit is a node id.
static cluster_ids_t s_ids (const char *digits)
{
    cluster_ids_t ids = {0};
    for (; *digits; digits++) {
        cluster_ids_add (&ids, (uint32_t) (*digits - '0'));
    }
    return ids;
}

static const char *s_digits (const cluster_ids_t *ids)
{
    static char text[CLUSTER_MEMBERS_MAX + 1];
    for (uint32_t i = 0; i < ids->count; i++) {
        text[i] = (char) ('0' + ids->ids[i]);
    }
    text[ids->count] = 0;
    return text;
}

static cluster_source_t *s_source (uint32_t id)
{
    cluster_source_t *source = &s_sources[id];
    if (source->node_id == 0) {
        *source = (cluster_source_t){.node_id = id, .is_up = true};
        source->report.node =
            (cluster_node_t){.id = id, .directory_id = DIRECTORY + id, .version = "0.3.0"};
        snprintf (source->report.node.peer, CLUSTER_ENDPOINT_BYTES, "tcp://own:%u", id);
    }
    return source;
}

// A running replica whose leader is the first voter.
static cluster_replica_t *s_host (uint32_t node, uint32_t group, uint64_t index, const char *voters)
{
    cluster_replica_t *replica = cluster_report_put (&s_source (node)->report, group);
    free (replica->config);
    replica->config = cluster_config_new ((uint32_t) strlen (voters));
    replica->config->index = index;
    replica->config->voters = s_ids (voters);
    for (uint32_t i = 0; i < replica->config->count; i++) {
        cluster_member_t *member = &replica->config->members[i];
        member->id = replica->config->voters.ids[i];
        member->directory_id = DIRECTORY + member->id;
        snprintf (member->peer, sizeof member->peer, "tcp://configured:%u", member->id);
    }
    replica->state = CLUSTER_REPLICA_RUNNING;
    replica->term = 1;
    replica->leader = (uint32_t) (voters[0] - '0');
    replica->is_current = replica->is_tree = true;
    replica->is_hidden = group >= OWN_GROUP;
    replica->healthy = replica->leader == node ? s_ids (voters) : s_ids ("");
    return replica;
}

static void s_mount (cluster_replica_t *replica, const char *path, uint32_t group)
{
    dt_buffer_clear (&replica->mounts);
    msgpack_write_array (&replica->mounts, 1);
    msgpack_write_array (&replica->mounts, 2);
    msgpack_write_text (&replica->mounts, path);
    msgpack_write_uint (&replica->mounts, group);
}

static void s_remove (uint32_t node, uint32_t group)
{
    cluster_report_put (&s_source (node)->report, group)->state = CLUSTER_REPLICA_REMOVED;
}

static bool s_fold (void)
{
    cluster_source_t *sources[NODES];
    cluster_fold_t fold = s_options;
    fold.sources = sources;
    for (size_t i = 1; i <= NODES; i++) {
        if (s_sources[i].node_id != 0) {
            sources[fold.count++] = &s_sources[i];
        }
    }
    (void) cluster_fold (&fold, &s_catalog);
    return cluster_fold (&fold, &s_catalog);
}

static cluster_group_t *s_group (uint32_t id)
{
    return cluster_catalog_group (&s_catalog, id);
}

static cluster_node_t *s_node (uint32_t id)
{
    return cluster_catalog_node (&s_catalog, id);
}

START_TEST (members_that_do_not_report_appear_through_their_groups)
{
    s_host (1, 7, 3, "123");
    s_fold ();
    ck_assert_str_eq (s_digits (&s_group (7)->healthy), "123");
    ck_assert_uint_eq (s_node (3)->state, CLUSTER_NODE_ACTIVE);
    ck_assert (s_node (3)->is_up);
    ck_assert_str_eq (s_node (3)->version, "");
    ck_assert_str_eq (s_node (1)->version, "0.3.0");
    ck_assert_str_eq (s_node (1)->peer, "tcp://configured:1");
}
END_TEST

START_TEST (followers_speak_for_a_leader_that_does_not_report)
{
    s_mount (s_host (2, 7, 3, "123"), "eu", 8);
    s_fold ();
    ck_assert_uint_eq (s_group (7)->leader, 1);
    ck_assert_str_eq (s_digits (&s_group (7)->healthy), "12");
    ck_assert_uint_eq (s_catalog.mounts_count, 1);
}
END_TEST

START_TEST (an_older_configuration_never_replaces_a_newer_one)
{
    s_host (1, 7, 9, "124");
    s_fold ();
    s_host (1, 7, 3, "123");
    s_host (3, 7, 3, "123");
    s_fold ();
    ck_assert_str_eq (s_digits (&s_group (7)->voters), "124");
    ck_assert_uint_eq (s_node (3)->state, CLUSTER_NODE_NEW);
}
END_TEST

START_TEST (a_revival_outranks_every_configuration_of_the_lost_replicas)
{
    s_host (1, 7, 9, "123");
    s_fold ();
    s_host (3, 7, 5, "3")->config->revival = 1;
    s_fold ();
    s_host (1, 7, 12, "12");
    s_fold ();
    ck_assert_str_eq (s_digits (&s_group (7)->voters), "3");
    ck_assert_uint_eq (s_group (7)->leader, 3);
    ck_assert_str_eq (s_digits (&s_group (7)->superseded), "12");
    ck_assert_uint_eq (s_node (1)->state, CLUSTER_NODE_ACTIVE);

    s_remove (1, 7);
    s_fold ();
    ck_assert_str_eq (s_digits (&s_group (7)->superseded), "2");
}
END_TEST

START_TEST (a_second_revival_is_a_rival_even_before_it_has_a_leader)
{
    s_host (1, 7, 9, "123");
    s_fold ();
    s_host (3, 7, 10, "3")->config->revival = 1;
    s_fold ();
    cluster_replica_t *second = s_host (1, 7, 12, "12");
    second->config->revival = 1;
    second->leader = 0;
    s_fold ();
    ck_assert_str_eq (s_digits (&s_group (7)->voters), "3");
    ck_assert_str_eq (s_digits (&s_group (7)->rivals), "1");
}
END_TEST

START_TEST (the_leader_of_the_highest_term_counts)
{
    s_host (1, 7, 3, "123");
    cluster_replica_t *replica = s_host (2, 7, 3, "123");
    replica->term = replica->leader = 2;
    replica->healthy = s_ids ("23");
    s_fold ();
    ck_assert_uint_eq (s_group (7)->leader, 2);
    ck_assert_str_eq (s_digits (&s_group (7)->healthy), "23");
    s_host (3, 7, 3, "123")->state = CLUSTER_REPLICA_FAILED;
    s_fold ();
    ck_assert_str_eq (s_digits (&s_group (7)->healthy), "2");
}
END_TEST

START_TEST (silence_drops_no_group_node_or_mount_point)
{
    s_mount (s_host (1, 7, 3, "123"), "eu", 8);
    s_fold ();
    cluster_report_deinit (&s_sources[1].report);
    s_sources[1] = (cluster_source_t){0};
    s_options.is_fresh = s_options.forgets = true;
    s_fold ();
    ck_assert_uint_eq (s_group (7)->leader, 0);
    ck_assert_uint_eq (s_catalog.mounts_count, 1);
    ck_assert_uint_eq (s_catalog.nodes_count, 3);
    ck_assert (!s_node (1)->is_up);
}
END_TEST

START_TEST (a_replica_that_replays_its_log_changes_no_mount_point)
{
    cluster_replica_t *replica = s_host (1, 7, 3, "1");
    s_mount (replica, "eu", 8);
    s_fold ();
    dt_buffer_clear (&replica->mounts);
    replica->is_current = false;
    s_fold ();
    ck_assert_uint_eq (s_catalog.mounts_count, 1);
    replica->is_current = true;
    s_fold ();
    ck_assert_uint_eq (s_catalog.mounts_count, 0);
}
END_TEST

START_TEST (a_group_goes_when_most_voters_have_removed_it)
{
    s_mount (s_host (1, 7, 3, "123"), "eu", 8);
    s_host (3, 7, 3, "123");
    s_fold ();
    s_remove (1, 7);
    ck_assert (!s_fold ());
    s_remove (2, 7);
    ck_assert (s_fold ());
    ck_assert_ptr_nonnull (s_group (7));
    s_options.is_fresh = true;
    ck_assert (!s_fold ());
    ck_assert_ptr_null (s_group (7));
    ck_assert_uint_eq (s_catalog.mounts_count, 0);
    ck_assert_uint_eq (s_node (3)->state, CLUSTER_NODE_NEW);
}
END_TEST

START_TEST (a_group_that_has_moved_is_not_taken_for_removed)
{
    s_host (1, 7, 3, "1");
    s_fold ();
    s_remove (1, 7);
    ck_assert (s_fold ());
    s_host (4, 7, 9, "4");
    s_options.is_fresh = true;
    s_fold ();
    ck_assert_str_eq (s_digits (&s_group (7)->voters), "4");
}
END_TEST

START_TEST (states_that_operators_and_plans_have_set_stay)
{
    s_host (1, 7, 3, "12345");
    s_fold ();
    s_node (2)->was_added = true;
    s_node (3)->state = CLUSTER_NODE_DRAINING;
    s_node (4)->state = CLUSTER_NODE_REMOVED;
    s_host (1, 7, 4, "1");
    s_fold ();
    ck_assert_uint_eq (s_node (2)->state, CLUSTER_NODE_ACTIVE);
    ck_assert_uint_eq (s_node (3)->state, CLUSTER_NODE_DRAINING);
    ck_assert_uint_eq (s_node (4)->state, CLUSTER_NODE_REMOVED);
    ck_assert_uint_eq (s_node (5)->state, CLUSTER_NODE_NEW);
    s_host (1, 7, 5, "14");
    s_options.forgets = true;
    s_fold ();
    ck_assert_uint_eq (s_node (4)->state, CLUSTER_NODE_REMOVED);
    ck_assert_ptr_null (s_node (5));
}
END_TEST

// The original group is on node 5. Node 3 has founded another, which node 2 has joined.
START_TEST (a_second_group_of_one_id_never_displaces_the_first)
{
    const bool knows_founders = _i;
    s_host (1, 1, 3, "1235");
    s_host (5, 7, 3, "5")->founders = knows_founders ? 55 : 0;
    s_fold ();
    s_source (5)->is_up = false;
    s_host (3, 7, 9, "32")->founders = 33;
    s_host (2, 7, 9, "32");
    s_fold ();
    ck_assert_str_eq (s_digits (&s_group (7)->voters), "5");
    ck_assert_str_eq (s_digits (&s_group (7)->rivals), "23");
    s_source (3)->is_up = false;
    s_remove (2, 7);
    s_fold ();
    ck_assert_str_eq (s_digits (&s_group (7)->rivals), "3");
    s_remove (3, 7);
    s_fold ();
    ck_assert_str_eq (s_digits (&s_group (7)->voters), "5");
    ck_assert_str_eq (s_digits (&s_group (7)->rivals), "");
}
END_TEST

START_TEST (a_founder_that_was_left_behind_is_no_rival)
{
    s_host (1, 7, 3, "123")->founders = 11;
    s_fold ();
    s_host (4, 7, 20, "456");
    s_fold ();
    ck_assert_str_eq (s_digits (&s_group (7)->voters), "456");
    ck_assert_str_eq (s_digits (&s_group (7)->rivals), "");
}
END_TEST

START_TEST (an_abandoned_group_is_not_entered_again)
{
    s_catalog.abandoned = (cluster_abandoned_t){1, {7}};
    s_host (1, 7, 3, "1");
    s_fold ();
    ck_assert_ptr_null (s_group (7));
}
END_TEST

START_TEST (a_stranger_gains_no_trust_by_claiming_groups)
{
    cluster_replica_t *root = s_host (1, 7, 3, "1");
    s_host (4, 7, 99, "4");
    s_host (4, 8, 3, "45");
    s_source (4)->is_stranger = true;
    s_fold ();
    ck_assert_str_eq (s_digits (&s_group (7)->voters), "1");
    ck_assert_ptr_null (s_group (8));
    ck_assert_uint_eq (s_node (4)->state, CLUSTER_NODE_NEW);
    ck_assert_uint_eq (s_node (4)->groups_unlisted, 1);
    s_mount (root, "eu", 8);
    s_fold ();
    ck_assert_str_eq (s_digits (&s_group (7)->voters), "1");
    ck_assert_uint_eq (s_node (4)->state, CLUSTER_NODE_ACTIVE);
    ck_assert_uint_eq (s_node (5)->state, CLUSTER_NODE_ACTIVE);
}
END_TEST

START_TEST (unlisted_groups_are_remembered_until_their_node_is_removed)
{
    s_host (1, 7, 3, "1");
    s_host (4, 8, 3, "4");
    s_source (4)->is_stranger = true;
    s_fold ();

    // Another reconciler starts from the stored catalog, and never hears of node 4.
    dt_buffer_t stored = {0};
    cluster_wire_write (&s_catalog, CLUSTER_WIRE_STORED, &stored);
    cluster_catalog_deinit (&s_catalog);
    ck_assert_int_eq (cluster_wire_read (&s_catalog, stored.data, stored.bytes), 0);
    dt_buffer_deinit (&stored);
    s_sources[4].node_id = 0;
    s_options.forgets = true;
    s_fold ();
    ck_assert_ptr_nonnull (s_node (4));
    ck_assert_uint_eq (s_node (4)->groups_unlisted, 1);

    s_node (4)->state = CLUSTER_NODE_REMOVED;
    s_fold ();
    ck_assert_uint_eq (s_node (4)->groups_unlisted, 0);
}
END_TEST

START_TEST (without_access_rules_the_groups_of_strangers_are_entered)
{
    s_host (4, 8, 3, "4");
    s_host (4, OWN_GROUP + 1, 3, "4");
    s_source (4)->is_stranger = true;
    s_options.is_guarded = false;
    s_fold ();
    ck_assert_uint_eq (s_catalog.groups_count, 1);
    ck_assert_uint_eq (s_node (4)->state, CLUSTER_NODE_ACTIVE);
}
END_TEST

START_TEST (a_stranger_cannot_change_the_record_of_a_trusted_node)
{
    cluster_source_t *source = s_source (4);
    s_fold ();
    s_node (4)->was_added = true;
    s_fold ();
    source->is_stranger = true;
    source->report.node.key[0] = 1;
    strcpy (source->report.node.peer, "tcp://elsewhere:1");
    s_fold ();
    ck_assert_uint_eq (s_node (4)->key[0], 0);
    ck_assert_str_eq (s_node (4)->peer, "tcp://own:4");
    source->is_stranger = false;
    s_fold ();
    ck_assert_uint_eq (s_node (4)->key[0], 1);
    ck_assert_str_eq (s_node (4)->peer, "tcp://elsewhere:1");
}
END_TEST

START_TEST (strangers_are_limited_in_number)
{
    for (uint32_t id = 1; id <= NODES; id++) {
        s_source (id)->is_stranger = true;
    }
    s_fold ();
    ck_assert_uint_eq (s_catalog.nodes_count, CLUSTER_STRANGERS_MAX);
}
END_TEST

START_TEST (a_node_with_a_new_directory_is_new_until_it_has_left_the_catalogs_group)
{
    s_host (1, OWN_GROUP, 3, "123");
    s_host (1, 7, 3, "123");
    s_source (3);
    s_fold ();
    s_host (1, 7, 9, "123")->config->members[2].directory_id = 999;
    s_fold ();
    ck_assert_uint_eq (s_node (3)->directory_id, 999);
    ck_assert_str_eq (s_node (3)->version, "");
    ck_assert_uint_eq (s_node (3)->state, CLUSTER_NODE_NEW);
    s_host (1, OWN_GROUP, 4, "12");
    s_fold ();
    ck_assert_uint_eq (s_node (3)->state, CLUSTER_NODE_ACTIVE);
}
END_TEST

START_TEST (a_mirror_takes_only_the_changes_that_follow_what_it_has)
{
    cluster_report_t *own = &s_source (1)->report, mirror = {0};
    s_host (1, 7, 3, "123")->changed = 1;
    s_host (1, 8, 3, "123")->changed = own->sequence = 2;
    own->boot_id = 5;
    dt_buffer_t all = {0}, changes = {0};
    cluster_report_write (own, 0, &all);
    s_host (1, 8, 4, "12")->changed = own->sequence = 3;
    cluster_report_write (own, 2, &changes);
    ck_assert_uint_lt (changes.bytes, all.bytes * 2 / 3);
    ck_assert_int_eq (cluster_report_read (&mirror, changes.data, changes.bytes), DT_ERR_MALFORMED);
    for (size_t bytes = 0; bytes < all.bytes; bytes++) {
        ck_assert_int_eq (cluster_report_read (&mirror, all.data, bytes), DT_ERR_MALFORMED);
    }
    ck_assert_int_eq (cluster_report_read (&mirror, all.data, all.bytes), 0);
    ck_assert_int_eq (cluster_report_read (&mirror, changes.data, changes.bytes), 0);
    ck_assert_str_eq (s_digits (&cluster_report_find (&mirror, 7)->config->voters), "123");
    ck_assert_str_eq (s_digits (&cluster_report_find (&mirror, 8)->config->voters), "12");
    cluster_report_deinit (&mirror);
    dt_buffer_deinit (&all);
    dt_buffer_deinit (&changes);
}
END_TEST

START_TEST (a_node_that_was_drained_before_anyone_met_it_can_introduce_itself)
{
    s_host (1, 7, 5, "12")->config->members[1].directory_id = 0;
    s_fold ();
    cluster_catalog_node (&s_catalog, 2)->state = CLUSTER_NODE_DRAINED;
    s_host (1, 7, 6, "1");
    s_source (2)->is_stranger = true;
    s_fold ();
    s_fold ();
    ck_assert_uint_eq (cluster_catalog_node (&s_catalog, 2)->state, CLUSTER_NODE_NEW);
    ck_assert_uint_eq (cluster_catalog_node (&s_catalog, 2)->directory_id, DIRECTORY + 2);
}
END_TEST

START_TEST (a_removed_node_cannot_report_itself_back_in)
{
    s_host (1, 7, 3, "12");
    s_host (2, 7, 3, "12");
    s_fold ();
    s_host (1, 7, 4, "1");
    s_node (2)->state = CLUSTER_NODE_REMOVED;
    s_fold ();
    s_host (2, 7, 5, "21");
    s_host (2, 8, 1, "2");
    s_fold ();
    ck_assert_uint_eq (s_node (2)->state, CLUSTER_NODE_REMOVED);
    ck_assert_str_eq (s_digits (&s_group (7)->voters), "1");
    ck_assert_ptr_null (s_group (8));
}
END_TEST

START_TEST (a_node_that_has_lost_its_last_replica_cannot_describe_the_members)
{
    s_host (1, 7, 3, "12");
    s_host (2, 7, 3, "12");
    s_fold ();
    s_host (2, 7, 4, "2");
    s_fold ();
    ck_assert_uint_eq (s_node (1)->state, CLUSTER_NODE_NEW);
    s_host (1, 7, 4, "2")->config->members[0].directory_id = 1;
    s_fold ();
    ck_assert_uint_eq (s_node (2)->directory_id, DIRECTORY + 2);
}
END_TEST

static int s_read_as_introduction (const cluster_report_t *report, bool is_whole)
{
    dt_buffer_t written = {0};
    cluster_report_t read = {0};
    if (is_whole) {
        cluster_report_write (report, 0, &written);
    } else {
        cluster_report_write_introduction (report, &written);
    }
    int rc = cluster_report_read_introduction (&read, written.data, written.bytes);
    cluster_report_deinit (&read);
    dt_buffer_deinit (&written);
    return rc;
}

START_TEST (an_introduction_is_short_and_has_no_boot_id)
{
    cluster_report_t *report = &s_source (1)->report;
    s_host (1, 1, 3, "1");
    report->boot_id = 9;
    ck_assert_int_eq (s_read_as_introduction (report, false), 0);
    ck_assert_int_eq (s_read_as_introduction (report, true), DT_ERR_MALFORMED);
    report->boot_id = 0;
    for (uint32_t group = 2; group <= 65; group++) {
        s_host (1, group, 3, "1");
    }
    ck_assert_int_eq (s_read_as_introduction (report, false), 0);
    ck_assert_int_eq (s_read_as_introduction (report, true), DT_ERR_MALFORMED);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("cluster_fold");
    TCase *tests = tcase_create ("cluster_fold");
    tcase_add_checked_fixture (tests, s_setup, s_teardown);
    tcase_add_test (tests, a_node_that_was_drained_before_anyone_met_it_can_introduce_itself);
    tcase_add_test (tests, members_that_do_not_report_appear_through_their_groups);
    tcase_add_test (tests, followers_speak_for_a_leader_that_does_not_report);
    tcase_add_test (tests, an_older_configuration_never_replaces_a_newer_one);
    tcase_add_test (tests, a_revival_outranks_every_configuration_of_the_lost_replicas);
    tcase_add_test (tests, a_second_revival_is_a_rival_even_before_it_has_a_leader);
    tcase_add_test (tests, the_leader_of_the_highest_term_counts);
    tcase_add_test (tests, silence_drops_no_group_node_or_mount_point);
    tcase_add_test (tests, a_replica_that_replays_its_log_changes_no_mount_point);
    tcase_add_test (tests, a_group_goes_when_most_voters_have_removed_it);
    tcase_add_test (tests, a_group_that_has_moved_is_not_taken_for_removed);
    tcase_add_test (tests, states_that_operators_and_plans_have_set_stay);
    tcase_add_loop_test (tests, a_second_group_of_one_id_never_displaces_the_first, 0, 2);
    tcase_add_test (tests, a_founder_that_was_left_behind_is_no_rival);
    tcase_add_test (tests, an_abandoned_group_is_not_entered_again);
    tcase_add_test (tests, a_stranger_gains_no_trust_by_claiming_groups);
    tcase_add_test (tests, unlisted_groups_are_remembered_until_their_node_is_removed);
    tcase_add_test (tests, without_access_rules_the_groups_of_strangers_are_entered);
    tcase_add_test (tests, a_stranger_cannot_change_the_record_of_a_trusted_node);
    tcase_add_test (tests, strangers_are_limited_in_number);
    tcase_add_test (tests, a_node_with_a_new_directory_is_new_until_it_has_left_the_catalogs_group);
    tcase_add_test (tests, a_mirror_takes_only_the_changes_that_follow_what_it_has);
    tcase_add_test (tests, a_removed_node_cannot_report_itself_back_in);
    tcase_add_test (tests, a_node_that_has_lost_its_last_replica_cannot_describe_the_members);
    tcase_add_test (tests, an_introduction_is_short_and_has_no_boot_id);
    suite_add_tcase (suite, tests);
    return run_suite (suite);
}
