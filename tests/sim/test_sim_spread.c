// How long a change in one group takes to hold in another, in virtual time.
//
// The delay depends on when the nodes next ask each other. So each test makes many changes, at
// different moments of those rounds, and every one of them must arrive in time.

#include <check.h>
#include <stdio.h>
#include <string.h>

#include "base/dt_error.h"
#include "raft/session/dtkv_access.h"
#include "raft/session/dtkv_result.h"
#include "tests/run_suite.h"
#include "tests/sim/few_nodes.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_operation.h"

#define MS INT64_C (1000000)

enum { CHANGES = 20, SHIFT_MS = 37, SLEEP_MS = 300, SETTLE_MS = 5000 };

enum { ALICE = 2 }; // The number of her client key.

enum { DENIED = -DT_ERR_DENIED };

static few_nodes_t s_world;

static void s_setup (void)
{
    few_nodes_init (&s_world, 1);
}

static void s_teardown (void)
{
    few_nodes_deinit (&s_world);
}

static int64_t s_now_ns (void)
{
    return fiber_backend_sim_now_ns (s_world.lan.backend);
}

// A client sends a request with a path, and with a value unless that is NULL.
static uint32_t s_ask (uint32_t node, uint32_t group, uint32_t operation, const char *path,
                       const char *value)
{
    few_request_t request = {node, group, operation, {0}, true};
    msgpack_write_array (&request.body, value ? 3 : 1);
    msgpack_write_text (&request.body, path);
    if (value) {
        msgpack_write_text (&request.body, value);
        msgpack_write_uint (&request.body, PROTOCOL_FLAG_PARENTS);
    }
    const uint32_t code = few_nodes_ask (&s_world, request);
    return code == DTKV_SUCCESS_OVERWRITE ? DTKV_SUCCESS : code;
}

static void s_restart_all (bool has_cluster_actor)
{
    for (uint32_t id = 1; id <= FEW_NODES; id++) {
        few_nodes_kill (&s_world, id);
        s_world.nodes[id].has_cluster_actor = has_cluster_actor;
        s_world.nodes[id].sleep_after_ms = SLEEP_MS;
        few_nodes_start (&s_world, id);
    }
    few_nodes_pass (&s_world, SETTLE_MS);
}

static uint32_t s_leader (uint32_t group)
{
    for (uint32_t id = 1; id <= FEW_NODES; id++) {
        if (sim_node_core (s_world.lan.nodes[id].node, group) &&
            few_nodes_status (&s_world, id, group).ready) {
            return id;
        }
    }
    ck_abort_msg ("group %u has no leader", group);
}

static uint32_t s_put (uint32_t group, const char *path, const char *value)
{
    return s_ask (s_leader (group), group, PROTOCOL_PUT, path, value);
}

// --- access rules --------------------------------------------------------------------------------

typedef struct {
    const char *rules_voters; // Of group 1, which stores the rules.
    const char *guest_voters; // Of the group that has to learn of them.
    bool has_cluster_actor;
} s_layout_t;

static const s_layout_t s_layouts[] = {
    {"12", "3", false}, // Node 3 shares no group with the others, so it has to ask them.
    {"12", "3", true},
    {"123", "123", false},
    {"123", "123", true},
};

static void s_add_group (uint32_t group, const char *voters)
{
    for (const char *id = voters; *id; id++) {
        const few_request_t add = {(uint32_t) (*id - '0'), group, PROTOCOL_GROUP_ADD,
                                   few_nodes_members (voters, "", 0, 0), true};
        ck_assert_uint_eq (few_nodes_ask (&s_world, add), 0);
    }
}

static void s_set_rule (bool grants)
{
    char rule[100];
    snprintf (rule, sizeof rule, "key %016x%048d\n%s", ALICE, 0, grants ? "all key" : "all other");
    s_world.who = DTKV_ACCESS_LOCAL;
    ck_assert_uint_eq (s_put (1, DTKV_ACCESS_PATH_WHO ".alice", rule), DTKV_SUCCESS);
}

static void s_begin_with_rules (const s_layout_t *layout)
{
    s_add_group (FEW_GUEST, layout->guest_voters);
    if (!strchr (layout->rules_voters, '3')) {
        few_nodes_change (&s_world, 1, layout->rules_voters, "");
        const few_request_t removal = {3, 1, PROTOCOL_GROUP_REMOVE, {0}, true};
        ck_assert_msg (few_nodes_ask (&s_world, removal) == 0, "%s", s_world.text);
    }
    s_restart_all (layout->has_cluster_actor);
    ck_assert (sim_node_hosts (s_world.lan.nodes[3].node, 1) ==
               !!strchr (layout->rules_voters, '3'));
    s_set_rule (false);
    few_nodes_pass (&s_world, SETTLE_MS);
    ck_assert_uint_eq (s_put (FEW_GUEST, "key", "value"), DTKV_SUCCESS);
}

// Call this just after a change. No request reaches the guest group until the second is nearly over.
static bool s_holds_within_a_second (bool grants, bool writes)
{
    const int64_t deadline_ns = s_now_ns () + 980 * MS; // The reply may have waited for a step.
    few_nodes_pass (&s_world, 950);
    s_world.who = ALICE;
    const uint32_t code = s_ask (s_leader (FEW_GUEST), FEW_GUEST,
                                 writes ? PROTOCOL_PUT : PROTOCOL_GET, "key", writes ? "v" : NULL);
    ck_assert_msg (code == DTKV_SUCCESS || code == DENIED, "code %u: %s", code, s_world.text);
    ck_assert_int_le (s_now_ns (), deadline_ns);
    return code == (grants ? DTKV_SUCCESS : DENIED);
}

START_TEST (every_change_of_the_rules_holds_in_other_groups_within_a_second)
{
    s_begin_with_rules (&s_layouts[_i]);
    for (int i = 0; i < CHANGES; i++) {
        few_nodes_pass (&s_world, (int64_t) i * SHIFT_MS);
        s_set_rule (i % 2 == 0);
        ck_assert_msg (s_holds_within_a_second (i % 2 == 0, i % 4 < 2), "change %d is late", i);
    }
}
END_TEST

START_TEST (rules_that_spread_slowly_are_noticed)
{
    s_begin_with_rules (&s_layouts[0]);
    s_set_rule (true);
    sim_net_set_faults (s_world.lan.net, &(sim_net_faults_t){.delay_min_ns = 1000 * MS});
    ck_assert (!s_holds_within_a_second (true, _i == 1));
}
END_TEST

// --- quotas --------------------------------------------------------------------------------------

enum { INNER = FEW_GUEST + 1 };

static void s_mount (uint32_t parent, const char *path, uint32_t child)
{
    few_request_t request = {s_leader (parent), parent, PROTOCOL_MOUNT, {0}, true};
    msgpack_write_array (&request.body, 3);
    msgpack_write_text (&request.body, path);
    msgpack_write_uint (&request.body, child);
    msgpack_write_uint (&request.body, PROTOCOL_FLAG_PARENTS);
    ck_assert_uint_eq (few_nodes_ask (&s_world, request), DTKV_SUCCESS);
}

// Each mount point may take 0.25 s and a commit (docs/reference/SHARDING.md). The probe leaves no
// key behind.
static uint32_t s_grow_after_two_crossings (void)
{
    few_nodes_pass (&s_world, INT64_C (2) * (250 + 10));
    const uint32_t code = s_put (1, "app.new", "");
    if (code == DTKV_SUCCESS) {
        ck_assert_uint_eq (s_ask (s_leader (1), 1, PROTOCOL_REMOVE, "app.new", NULL), 0);
    }
    return code;
}

START_TEST (every_change_near_a_quota_crosses_two_mount_points_in_time)
{
    s_restart_all (true);
    s_add_group (FEW_GUEST, "123");
    s_add_group (INNER, "123");
    few_nodes_pass (&s_world, SETTLE_MS);
    s_mount (1, "app.x", FEW_GUEST);
    s_mount (FEW_GUEST, "app.x.n", INNER);
    ck_assert_uint_eq (s_put (INNER, "app.x.n.a", ""), DTKV_SUCCESS);
    ck_assert_uint_eq (s_put (1, "@quota.app", "keys 4"), DTKV_SUCCESS); // One key is free.
    for (int i = 0; i < CHANGES / 2; i++) {
        few_nodes_pass (&s_world, 1000 + (int64_t) i * SHIFT_MS);
        ck_assert_uint_eq (s_put (INNER, "app.x.n.b", ""), DTKV_SUCCESS);
        ck_assert_uint_eq (s_grow_after_two_crossings (), DTKV_OVER_QUOTA);
        ck_assert_uint_eq (s_ask (s_leader (INNER), INNER, PROTOCOL_REMOVE, "app.x.n.b", NULL), 0);
        ck_assert_uint_eq (s_grow_after_two_crossings (), DTKV_SUCCESS);
    }
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("sim_spread");
    TCase *tests = tcase_create ("sim_spread");
    tcase_add_checked_fixture (tests, s_setup, s_teardown);
    tcase_add_loop_test (tests, every_change_of_the_rules_holds_in_other_groups_within_a_second, 0,
                         sizeof s_layouts / sizeof *s_layouts);
    tcase_add_loop_test (tests, rules_that_spread_slowly_are_noticed, 0, 2);
    tcase_add_test (tests, every_change_near_a_quota_crosses_two_mount_points_in_time);
    suite_add_tcase (suite, tests);
    return run_suite (suite);
}
