// A group service stands in front of the cluster actor, and must hide nothing from it.

#include <check.h>

#include "dtkv/cluster/crossing/group_service.h"
#include "tests/run_suite.h"

static void s_note_request (void *asker, uint32_t node_id)
{
    *(uint32_t *) asker = node_id;
}

START_TEST (the_service_behind_hears_of_requests)
{
    uint32_t asker = 0;
    raft_node_options_t node = {.catalog = (group_catalog_t *) &asker, // It is not looked at.
                                .cluster = {.argument = &asker, .on_request = s_note_request}};
    group_service_t first = {0}, second = {0};
    group_service_serve (&first, NULL, &node);
    group_service_serve (&second, NULL, &node);
    ck_assert (node.cluster.on_request);
    node.cluster.on_request (node.cluster.argument, 7);
    ck_assert_uint_eq (asker, 7);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("group_service");
    TCase *tests = tcase_create ("group_service");
    tcase_add_test (tests, the_service_behind_hears_of_requests);
    suite_add_tcase (suite, tests);
    return run_suite (suite);
}
