// State machines that block their thread. With an argument, the tests that wait for a stall run instead.

#include <check.h>
#include <ftw.h>
#include <malloc.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "raft/engine/dt_replica.h"
#include "tests/created_server.h"
#include "tests/node/counter_machine.h"
#include "tests/run_suite.h"
#include "tests/temporary_directory.h"

enum { WAIT_MS = 60000, NODES = 3, GROUPS = 3, NAME_BYTES = 16, MIB = 1024 * 1024 };

// The test case's time limit ends a wait that is in vain.
#define UNTIL(condition)                                                                           \
    while (!(condition)) {                                                                         \
        usleep (1000);                                                                             \
    }

// libzmq is not built with the sanitizer, which does not see how it hands messages over.
const char *__tsan_default_options (void);
const char *__tsan_default_options (void)
{
    return "ignore_noninstrumented_modules=1";
}

typedef struct {
    counter_machine_t counter;
    atomic_bool blocks, is_blocked;
    char creator[NAME_BYTES], thread[NAME_BYTES]; // Of `create` and of `apply`.
    dt_replica_t *replica;
    _Atomic uint64_t term; // 0 unless it leads.
} s_group_t;

typedef struct {
    s_group_t groups[GROUPS + 1]; // By id.
    dt_server_machine_t machines[GROUPS];
    dt_server_t *server;
    atomic_bool has_logged_stall;
} s_node_t;

static char s_place[64];
static s_node_t s_nodes[NODES + 1]; // By id.
static const dt_replica_request_t s_add = {.timeout_ms = WAIT_MS};

static void s_before_apply (dt_machine_t *machine, const dt_entry_t *entry)
{
    (void) entry;
    s_group_t *group = (s_group_t *) machine;
    pthread_getname_np (pthread_self (), group->thread, NAME_BYTES);
    group->is_blocked = group->blocks;
    UNTIL (!group->blocks);
}

static dt_machine_t *s_create (void *argument)
{
    s_group_t *group = argument;
    pthread_getname_np (pthread_self (), group->creator, NAME_BYTES);
    group->counter.before_apply = s_before_apply;
    return counter_machine_create (&group->counter);
}

static void s_on_log (void *argument, dt_server_log_level_t level, const char *line)
{
    (void) level;
    if (strstr (line, "the state machine counter of group 1 is stalled")) {
        ((s_node_t *) argument)->has_logged_stall = true;
    }
}

static void s_on_leadership (void *argument, uint64_t term)
{
    ((s_group_t *) argument)->term = term;
}

static void s_on_reply (void *argument, int error, const dt_replica_reply_t *reply)
{
    (void) argument;
    (void) error;
    (void) reply;
}

static s_group_t *s_open (int id, uint32_t group_id)
{
    s_group_t *group = &s_nodes[id].groups[group_id];
    ck_assert_int_eq (dt_replica_open (&group->replica, s_nodes[id].server, group_id), 0);
    ck_assert_int_eq (dt_replica_on_leadership (group->replica, s_on_leadership, group), 0);
    return group;
}

// Returns the node's group 1.
static s_group_t *s_start (int id, int voters, const char *placement, const char *thread)
{
    char number[16], directory[100], service[120], peer[120], members[800], error[512] = "";
    snprintf (number, sizeof number, "%d", id);
    snprintf (directory, sizeof directory, "%s/%d", s_place, id);
    snprintf (service, sizeof service, "ipc://@%s", directory);
    snprintf (peer, sizeof peer, "ipc://@%s/peer%d", s_place, id);
    for (int i = 1, at = 0; i <= voters; i++) {
        at += snprintf (members + at, sizeof members - (size_t) at,
                        "%d=ipc://@%s/peer%d,ipc://@%s/%d ", i, s_place, i, s_place, i);
    }
    const dt_server_setting_t settings[] = {
        {"data-dir", directory},  {"service", service}, {"disk-reserve", "1MiB"},
        {"placement", placement}, {"node-id", number},  {"cluster-id", "7"},
        {"replicate", peer},      {"members", members}, {"machine-thread", thread},
    };
    s_node_t *node = &s_nodes[id];
    for (uint32_t i = 1; i <= GROUPS; i++) {
        node->machines[i - 1] = (dt_server_machine_t){i, "counter", s_create, &node->groups[i], 0};
    }
    const dt_server_options_t options = {settings, thread ? 9 : 8, s_on_log,
                                         node,     node->machines, GROUPS};
    ck_assert_msg (created_server_start (&node->server, &options, error, sizeof error) == 0, "%s",
                   error);
    return s_open (id, 1);
}

static void s_stop (int id)
{
    for (int i = 1; i <= GROUPS; i++) {
        s_nodes[id].groups[i].blocks = false;
    }
    ck_assert_int_eq (dt_server_stop (&s_nodes[id].server, WAIT_MS), 0);
    for (int i = 1; i <= GROUPS; i++) {
        dt_replica_close (&s_nodes[id].groups[i].replica);
    }
}

static void s_block (s_group_t *group)
{
    group->blocks = true;
    ck_assert_int_eq (dt_replica_submit (group->replica, &s_add, s_on_reply, NULL), 0);
    UNTIL (group->is_blocked);
}

static bool s_has_metric (const s_group_t *group, const char *line)
{
    char *text = NULL;
    ck_assert_int_eq (dt_replica_metrics (group->replica, &text), 0);
    const bool has = strstr (text, line);
    free (text);
    return has;
}

static int s_unlink (const char *path, const struct stat *status, int kind, struct FTW *where)
{
    (void) status;
    (void) kind;
    (void) where;
    return remove (path);
}

static void s_set_up (void)
{
    temporary_directory (s_place, sizeof s_place);
}

static void s_tear_down (void)
{
    for (int id = 1; id <= NODES; id++) {
        s_stop (id);
    }
    nftw (s_place, s_unlink, 16, FTW_DEPTH | FTW_PHYS);
}

static const struct {
    const char *placement, *setting, *creator, *threads[GROUPS];
} s_placements[] = {
    {"compact", NULL, "app", {"app", "app", "app"}},
    {"spread", NULL, "app", {"app", "app", "app"}},
    {"2", NULL, "app-1", {"app-1", "app-2", "app-2"}},
    {"compact", "shared", "node", {"node", "node", "node"}},
    {"spread", "shared", "disk", {"machine", "machine", "machine"}},
    {"2", "shared", "lane-1", {"lane-1", "lane-2", "lane-2"}},
};

START_TEST (machines_of_a_lane_share_a_thread)
{
    s_start (1, 1, s_placements[_i].placement, s_placements[_i].setting);
    for (uint32_t id = 1; id <= GROUPS; id++) {
        if (id > 1) {
            ck_assert_int_eq (dt_server_group_add (s_nodes[1].server, id, NULL, NULL, 0), 0);
            ck_assert_str_eq (s_open (1, id)->creator, s_placements[_i].creator);
        }
        const s_group_t *group = &s_nodes[1].groups[id];
        ck_assert_int_eq (dt_replica_call (group->replica, &s_add, NULL), 0);
        ck_assert_str_eq (group->thread, s_placements[_i].threads[id - 1]);
    }
}
END_TEST

START_TEST (status_and_trees_do_not_wait_for_a_busy_machine)
{
    s_group_t *group = s_start (1, 1, "compact", NULL);
    s_block (group);
    UNTIL (s_has_metric (group, "group_machine_busy{group=\"1\"} 1"));
    ck_assert_int_eq (dt_server_group_add (s_nodes[1].server, GROUPS + 1, NULL, NULL, 0), 0);
    ck_assert_int_eq (dt_server_check (s_nodes[1].server), 0);
    group->blocks = false;
    UNTIL (s_has_metric (group, "sessions{group=\"1\"} 0"));
}
END_TEST

static size_t s_heap_bytes (void)
{
    const struct mallinfo2 heap = mallinfo2 ();
    return heap.uordblks + heap.hblkhd;
}

START_TEST (replay_waits_for_a_busy_machine)
{
    enum { ENTRIES = 96 };
    static const char payload[MIB / 2];
    const dt_replica_request_t large = {
        .payload = payload, .bytes = sizeof payload, .timeout_ms = WAIT_MS};
    s_group_t *group = s_start (1, 1, "compact", NULL);
    for (int i = 0; i < ENTRIES; i++) {
        ck_assert_int_eq (dt_replica_call (group->replica, &large, NULL), 0);
    }
    s_stop (1);
    const size_t before = s_heap_bytes ();
    group->blocks = true;
    s_start (1, 1, "compact", NULL);
    UNTIL (group->is_blocked && s_has_metric (group, "group_machine_busy{"));
    ck_assert_uint_lt (s_heap_bytes (), before + ENTRIES * sizeof payload / 2);
    group->blocks = false;
    UNTIL (group->counter.count == ENTRIES);
}
END_TEST

static int s_leader_besides (int other)
{
    int id = 1;
    while (id == other || s_nodes[id].groups[1].term == 0) {
        id = id % NODES + 1;
        usleep (1000);
    }
    return id;
}

START_TEST (hung_leader_is_named_and_replaced_and_still_votes)
{
    for (int id = 1; id <= NODES; id++) {
        s_start (id, NODES, "compact", NULL);
    }
    const int first = s_leader_besides (0);
    s_group_t *hung = &s_nodes[first].groups[1];
    s_block (hung);
    sleep (11);
    ck_assert (hung->term != 0 && !s_nodes[first].has_logged_stall);
    const int second = s_leader_besides (first);
    UNTIL (s_nodes[first].has_logged_stall && hung->term == 0);
    UNTIL (s_has_metric (hung, "group_writes_ok{group=\"1\"} 0"));
    s_stop (second);
    const int third = s_leader_besides (first);
    ck_assert_int_eq (dt_replica_call (s_nodes[third].groups[1].replica, &s_add, NULL), 0);
    hung->blocks = false;
    ck_assert_int_eq (dt_replica_catch_up (hung->replica, WAIT_MS), 0);
    ck_assert_uint_eq (hung->counter.count, 2);
}
END_TEST

START_TEST (hung_sole_voter_is_named_and_goes_on)
{
    s_group_t *group = s_start (1, 1, "compact", NULL);
    s_block (group);
    UNTIL (s_nodes[1].has_logged_stall);
    group->blocks = false;
    ck_assert_int_eq (dt_replica_call (group->replica, &s_add, NULL), 0);
    ck_assert_uint_eq (group->term, 1);
}
END_TEST

int main (int argc, char **argv)
{
    (void) argv;
    TCase *tcase = tcase_create ("machines");
    tcase_add_checked_fixture (tcase, s_set_up, s_tear_down);
    if (argc > 1) {
        tcase_add_test (tcase, hung_leader_is_named_and_replaced_and_still_votes);
        tcase_add_test (tcase, hung_sole_voter_is_named_and_goes_on);
    } else {
        tcase_add_loop_test (tcase, machines_of_a_lane_share_a_thread, 0,
                             sizeof s_placements / sizeof *s_placements);
        tcase_add_test (tcase, status_and_trees_do_not_wait_for_a_busy_machine);
        tcase_add_test (tcase, replay_waits_for_a_busy_machine);
    }
    Suite *suite = suite_create ("slow_machine");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
