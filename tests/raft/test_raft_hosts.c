// What nodes tell of the groups they host, and who is named to those who ask.

#include <check.h>
#include <stdlib.h>

#include "base/dt_error.h"
#include "raft/hosting/raft_hosts.h"
#include "tests/run_suite.h"

static raft_hosts_t s_hosts;

static void s_setup (void)
{
    s_hosts = (raft_hosts_t){0};
}

static void s_teardown (void)
{
    raft_hosts_deinit (&s_hosts);
}

static int s_tell (uint32_t node_id, const char *service, const uint32_t *groups, uint32_t count)
{
    dt_buffer_t body = {0};
    raft_hosts_write (&body, service, groups, count, NULL);
    int rc = raft_hosts_take (&s_hosts, node_id, body.data, body.bytes);
    dt_buffer_deinit (&body);
    return rc;
}

START_TEST (who_hosts_a_group_is_named_in_turn)
{
    ck_assert_ptr_null (raft_hosts_find (&s_hosts, 5));
    ck_assert_int_eq (s_tell (1, "tcp://a:1", (uint32_t[]){1, 5}, 2), 0);
    ck_assert_int_eq (s_tell (2, "tcp://b:1", (uint32_t[]){5}, 1), 0);
    ck_assert_int_eq (s_tell (3, "", NULL, 0), 0);
    uint32_t first = raft_hosts_find (&s_hosts, 5)->node_id;
    ck_assert_uint_eq (first + raft_hosts_find (&s_hosts, 5)->node_id, 3);
    ck_assert_uint_eq (raft_hosts_find (&s_hosts, 5)->node_id, first);
    ck_assert_str_eq (raft_hosts_find (&s_hosts, 1)->service, "tcp://a:1");
    ck_assert_ptr_null (raft_hosts_find (&s_hosts, 2));
}
END_TEST

START_TEST (what_a_node_tells_replaces_what_it_told)
{
    ck_assert_int_eq (s_tell (1, "tcp://a:1", (uint32_t[]){1, 5}, 2), 0);
    ck_assert_int_eq (s_tell (1, "tcp://a:1", (uint32_t[]){1}, 1), 0);
    ck_assert_ptr_null (raft_hosts_find (&s_hosts, 5));
    ck_assert_uint_eq (s_hosts.count, 1);
    ck_assert (raft_hosts_has_told (&s_hosts, 1));
    ck_assert (!raft_hosts_has_told (&s_hosts, 2));
}
END_TEST

START_TEST (groups_out_of_order_and_other_bytes_change_nothing)
{
    ck_assert_int_eq (s_tell (1, "tcp://a:1", (uint32_t[]){1, 5}, 2), 0);
    ck_assert_int_eq (s_tell (1, "tcp://a:1", (uint32_t[]){5, 1}, 2), DT_ERR_MALFORMED);
    ck_assert_int_eq (raft_hosts_take (&s_hosts, 1, (const uint8_t *) "\x92\xa0", 2),
                      DT_ERR_MALFORMED);
    ck_assert_uint_eq (raft_hosts_find (&s_hosts, 5)->node_id, 1);
}
END_TEST

START_TEST (nodes_remembered_are_bounded)
{
    for (uint32_t node = 1; node <= RAFT_HOSTS_NODES_MAX + 1; node++) {
        ck_assert_int_eq (s_tell (node, "", &node, 1), 0);
    }
    ck_assert_uint_eq (s_hosts.count, RAFT_HOSTS_NODES_MAX);
    ck_assert_ptr_null (raft_hosts_find (&s_hosts, 1));
    ck_assert_uint_eq (raft_hosts_find (&s_hosts, 2)->node_id, 2);
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("raft_hosts");
    tcase_add_checked_fixture (tcase, s_setup, s_teardown);
    tcase_add_test (tcase, who_hosts_a_group_is_named_in_turn);
    tcase_add_test (tcase, what_a_node_tells_replaces_what_it_told);
    tcase_add_test (tcase, groups_out_of_order_and_other_bytes_change_nothing);
    tcase_add_test (tcase, nodes_remembered_are_bounded);
    Suite *suite = suite_create ("raft_hosts");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
