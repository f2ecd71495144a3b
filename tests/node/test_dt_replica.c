#include <check.h>
#include <ftw.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/dt_error.h"
#include "raft/engine/dt_replica.h"
#include "raft/engine/node_local_limits.h"
#include "tests/created_server.h"
#include "tests/node/counter_machine.h"
#include "tests/run_suite.h"
#include "tests/temporary_directory.h"

enum { WAIT_MS = 30000, NODES_MAX = 4, TICKETS = 1 << 20 };
enum { ADD = 1, SLOW, HOLD, CALL_BACK, TICKET }; // Operations.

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
    dt_server_machine_t machine;
    dt_server_t *server;
    dt_replica_t *replica;
    _Atomic uint64_t term, count_at_gain;
    atomic_int notices;
    uint8_t applied[TICKETS]; // How often each ticket was.
} s_node_t;

static char s_place[64];
static const char *s_placement = "compact";
static const char *s_thread = "own";
static s_node_t s_nodes[NODES_MAX + 1]; // By id.
static s_node_t *const s_first = &s_nodes[1];
static atomic_bool s_holds, s_is_held;
static atomic_int s_done, s_warnings;
static char s_warning[512];
static const dt_replica_request_t s_add = {.operation = ADD, .timeout_ms = WAIT_MS};

static void s_hold (void)
{
    s_is_held = true;
    UNTIL (!s_holds);
}

static void s_before_apply (dt_machine_t *machine, const dt_entry_t *entry)
{
    s_node_t *node = (s_node_t *) machine;
    if (entry->operation == SLOW) {
        usleep (60000);
    } else if (entry->operation == HOLD) {
        s_hold ();
    } else if (entry->operation == TICKET) {
        int ticket;
        memcpy (&ticket, entry->payload, sizeof ticket);
        node->applied[ticket]++;
    } else if (entry->operation == CALL_BACK) {
        ck_assert_int_eq (dt_replica_call (node->replica, &s_add, NULL), DT_SERVER_USAGE);
        ck_assert_int_eq (dt_replica_catch_up (node->replica, 0), DT_SERVER_USAGE);
        ck_assert_int_eq (dt_replica_metrics (node->replica, &(char *){NULL}), DT_SERVER_USAGE);
        ck_assert_int_eq (dt_server_stop (&node->server, WAIT_MS), DT_SERVER_USAGE);
        ck_assert_int_eq (dt_server_group_add (node->server, 2, NULL, NULL, 0), DT_SERVER_USAGE);
    }
}

static void s_on_log (void *argument, dt_server_log_level_t level, const char *line)
{
    if (argument == s_first && level == DT_SERVER_LOG_WARN && strstr (line, "slow apply")) {
        snprintf (s_warning, sizeof s_warning, "%s", line);
        s_warnings++;
    }
}

static void s_on_leadership (void *argument, uint64_t term)
{
    s_node_t *node = argument;
    ck_assert (node->notices == 0 || (term == 0) != (node->term == 0));
    node->count_at_gain = node->counter.count;
    node->term = term;
    node->notices++;
    UNTIL (!s_holds);
}

static const char *s_member (int id)
{
    static char text[200];
    snprintf (text, sizeof text, "%d=ipc://@%s/peer%d,ipc://@%s/%d", id, s_place, id, s_place, id);
    return text;
}

// Nodes 1 to `founders` found group 1, and others join. Without founders, the node has no peer port.
static void s_start (int id, int founders)
{
    char number[16], directory[100], service[120], peer[120], members[800] = "";
    snprintf (number, sizeof number, "%d", id);
    snprintf (directory, sizeof directory, "%s/%d", s_place, id);
    snprintf (service, sizeof service, "ipc://@%s", directory);
    snprintf (peer, sizeof peer, "ipc://@%s/peer%d", s_place, id);
    for (int i = 1, at = 0; i <= founders; i++) {
        at += snprintf (members + at, sizeof members - (size_t) at, "%s ", s_member (i));
    }
    const dt_server_setting_t settings[] = {
        {"machine-thread", s_thread}, {"data-dir", directory},
        {"service", service},         {"disk-reserve", "1MiB"},
        {"placement", s_placement},   {"node-id", number},
        {"cluster-id", "7"},          {"replicate", peer},
        {"members", members},         {"join", id > founders ? "yes" : "no"},
    };
    s_node_t *node = &s_nodes[id];
    dt_replica_close (&node->replica);
    memset (node, 0, sizeof *node);
    node->counter.before_apply = s_before_apply;
    node->machine = (dt_server_machine_t){1, "counter", counter_machine_create, node, 0};
    const dt_server_options_t options = {settings, founders ? 10 : 5, s_on_log,
                                         node,     &node->machine,    1};
    char error[512] = "";
    ck_assert_msg (created_server_start (&node->server, &options, error, sizeof error) == 0, "%s",
                   error);
    ck_assert_int_eq (dt_replica_open (&node->replica, node->server, 1), 0);
    ck_assert_int_eq (dt_replica_on_leadership (node->replica, s_on_leadership, node), 0);
}

static int s_leader (void)
{
    for (int id = 1;; id = id % NODES_MAX + 1) {
        if (s_nodes[id].term != 0) {
            return id;
        }
        usleep (1000);
    }
}

// Returns the leader.
static int s_start_all (int count)
{
    for (int id = 1; id <= count; id++) {
        s_start (id, count > 1 ? count : 0);
    }
    return s_leader ();
}

static void s_stop (int id)
{
    ck_assert_int_eq (dt_server_stop (&s_nodes[id].server, WAIT_MS), 0);
    ck_assert_uint_eq (s_nodes[id].term, 0);
}

static uint64_t s_count_in (const dt_replica_reply_t *reply)
{
    uint64_t count;
    ck_assert_uint_eq (reply->bytes, sizeof count);
    memcpy (&count, reply->data, sizeof count);
    return count;
}

static uint64_t s_call (int id, dt_replica_kind_t kind, uint16_t operation)
{
    const dt_replica_request_t request = {kind, operation, .timeout_ms = WAIT_MS};
    dt_replica_reply_t reply;
    const int error = dt_replica_call (s_nodes[id].replica, &request, &reply);
    ck_assert_msg (error == 0, "%d: %s", error, reply.data);
    ck_assert_int_eq (reply.result, -operation);
    const uint64_t count = s_count_in (&reply);
    ck_assert_uint_gt (reply.index, count);
    free (reply.data);
    return count;
}

static int s_try (int id, dt_replica_request_t request)
{
    return dt_replica_call (s_nodes[id].replica, &request, NULL);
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
    for (int id = 1; id <= NODES_MAX; id++) {
        s_stop (id);
        dt_replica_close (&s_nodes[id].replica);
    }
    nftw (s_place, s_unlink, 16, FTW_DEPTH | FTW_PHYS);
}

// --- requests ------------------------------------------------------------------------------------

// The argument points to the expected error.
static void s_expect_error (void *argument, int error, const dt_replica_reply_t *reply)
{
    ck_assert_msg (error == *(int *) argument, "%d: %s", error, reply->data);
    s_done++;
}

START_TEST (every_member_takes_commands_and_reads_them)
{
    const int follower = s_start_all (3) % 3 + 1;
    for (int id = 1; id <= 3; id++) {
        ck_assert_uint_eq (s_call (id, DT_REPLICA_COMMAND, ADD), id);
        ck_assert_uint_eq (s_call (id % 3 + 1, DT_REPLICA_READ, 7), id);
    }
    static char large[DT_REPLICA_PAYLOAD_BYTES_MAX];
    ck_assert_int_eq (
        s_try (follower, (dt_replica_request_t){.payload = large, sizeof large, WAIT_MS}), 0);
    int success = 0;
    for (int i = 0; i < DT_REPLICA_IN_FLIGHT_MAX; i++) {
        ck_assert_int_eq (
            dt_replica_submit (s_nodes[follower].replica, &s_add, s_expect_error, &success), 0);
    }
    UNTIL (s_done == DT_REPLICA_IN_FLIGHT_MAX);
    ck_assert_uint_eq (s_call (follower, DT_REPLICA_READ, 0), 4 + DT_REPLICA_IN_FLIGHT_MAX);
}
END_TEST

START_TEST (without_a_quorum_only_stale_reads_work)
{
    const int leader = s_start_all (2);
    s_call (leader, DT_REPLICA_COMMAND, ADD);
    s_stop (3 - leader);
    UNTIL (s_nodes[leader].term == 0);
    ck_assert_int_eq (s_try (leader, (dt_replica_request_t){DT_REPLICA_READ, .timeout_ms = 100}),
                      DT_SERVER_TIMEOUT);
    ck_assert_int_eq (dt_replica_catch_up (s_nodes[leader].replica, 100), DT_SERVER_TIMEOUT);
    ck_assert_uint_eq (s_call (leader, DT_REPLICA_READ_STALE, 0), 1);
}
END_TEST

START_TEST (a_timeout_is_an_unknown_outcome_only_if_the_command_was_sent)
{
    s_thread = "shared"; // A held machine then keeps the node from sending.
    s_start_all (1);
    s_holds = true;
    ck_assert_int_eq (s_try (1, (dt_replica_request_t){.operation = HOLD, .timeout_ms = 500}),
                      DT_REPLICA_OUTCOME_UNKNOWN);
    UNTIL (s_is_held);
    int timeout = DT_SERVER_TIMEOUT;
    ck_assert_int_eq (dt_replica_submit (s_first->replica, &(dt_replica_request_t){.timeout_ms = 1},
                                         s_expect_error, &timeout),
                      0);
    usleep (2000);
    s_holds = false;
    UNTIL (s_done == 1);
    ck_assert_uint_eq (s_call (1, DT_REPLICA_COMMAND, ADD), 2);
}
END_TEST

static void s_expect_next (void *argument, int error, const dt_replica_reply_t *reply)
{
    (void) argument;
    ck_assert_int_eq (error, 0);
    const int turn = ++s_done;
    ck_assert_uint_eq (s_count_in (reply), turn);
    ck_assert_int_eq (reply->result, turn == 1 ? -HOLD : -100 - turn);
}

START_TEST (submitted_commands_are_bounded_and_keep_their_order)
{
    s_start_all (1);
    s_holds = true;
    for (int turn = 1; turn <= DT_REPLICA_IN_FLIGHT_MAX; turn++) {
        // Different timeouts make several batches.
        const dt_replica_request_t request = {.operation = turn == 1 ? HOLD : 100 + turn,
                                              .timeout_ms = WAIT_MS + turn};
        ck_assert_int_eq (dt_replica_submit (s_first->replica, &request, s_expect_next, NULL), 0);
    }
    ck_assert_int_eq (dt_replica_submit (s_first->replica, &s_add, s_expect_next, NULL),
                      DT_REPLICA_BUSY);
    s_holds = false;
    UNTIL (s_done == DT_REPLICA_IN_FLIGHT_MAX);
    ck_assert_uint_eq (s_call (1, DT_REPLICA_COMMAND, ADD), DT_REPLICA_IN_FLIGHT_MAX + 1);
}
END_TEST

START_TEST (each_command_of_a_batch_gets_its_own_refusal)
{
    s_start_all (1);
    dt_replica_t *tree, *missing;
    ck_assert_int_eq (dt_server_group_add (s_first->server, 2, NULL, NULL, 0), 0);
    ck_assert_int_eq (dt_replica_open (&tree, s_first->server, 2), 0);
    ck_assert_int_eq (dt_replica_open (&missing, s_first->server, 3), 0);
    ck_assert_int_eq (dt_replica_catch_up (tree, WAIT_MS), 0);
    struct {
        dt_replica_t *replica;
        uint16_t operation;
        int error;
    } cases[] = {
        {s_first->replica, HOLD, 0}, // The others queue up behind it.
        {s_first->replica, ADD, 0},
        {s_first->replica, COUNTER_REFUSED, DT_SERVER_INVALID},
        {s_first->replica, ADD, 0},
        {tree, ADD, DT_SERVER_INVALID},
        {tree, ADD, DT_SERVER_INVALID},
        {missing, ADD, DT_SERVER_UNKNOWN_GROUP},
        {missing, ADD, DT_SERVER_UNKNOWN_GROUP},
    };
    const int count = sizeof cases / sizeof *cases;
    s_holds = true;
    for (int i = 0; i < count; i++) {
        const dt_replica_request_t request = {.operation = cases[i].operation,
                                              .timeout_ms = WAIT_MS};
        ck_assert_int_eq (
            dt_replica_submit (cases[i].replica, &request, s_expect_error, &cases[i].error), 0);
        UNTIL (s_is_held);
    }
    dt_replica_close (&tree);
    dt_replica_close (&missing);
    s_holds = false;
    UNTIL (s_done == count);
    ck_assert_uint_eq (s_first->counter.count, 3);
}
END_TEST

START_TEST (wrong_arguments_are_refused)
{
#define SAME(name) ck_assert_int_eq (DT_REPLICA_##name, DT_ERR_##name)
    SAME (BUSY);
    SAME (NO_SPACE);
    SAME (TOO_BIG);
    SAME (OUTCOME_UNKNOWN);
    SAME (READ_ONLY);
    SAME (NO_MEMORY);
    s_start_all (1);
    dt_replica_t *none;
    const int errors[] = {
        dt_replica_open (NULL, s_first->server, 1),
        dt_replica_open (&none, NULL, 1),
        dt_replica_open (&none, s_first->server, 0),
        dt_replica_call (NULL, &s_add, NULL),
        dt_replica_call (s_first->replica, NULL, NULL),
        s_try (1, (dt_replica_request_t){.kind = 3}),
        s_try (1, (dt_replica_request_t){.bytes = 1}),
        dt_replica_submit (s_first->replica, &s_add, NULL, NULL),
        dt_replica_catch_up (NULL, 0),
        dt_replica_metrics (s_first->replica, NULL),
        dt_replica_on_leadership (s_first->replica, s_on_leadership, NULL),
        dt_replica_set_member (s_first->replica, NULL, DT_REPLICA_VOTER, 0, NULL, 0),
        dt_replica_set_member (s_first->replica, "4294967297", DT_REPLICA_VOTER, 0, NULL, 0),
        dt_replica_set_member (s_first->replica, "2=", DT_REPLICA_VOTER, 0, NULL, 0),
    };
    for (size_t i = 0; i < sizeof errors / sizeof *errors; i++) {
        ck_assert_msg (errors[i] == DT_SERVER_USAGE, "case %zu: %d", i, errors[i]);
    }
    ck_assert_int_eq (s_try (1, (dt_replica_request_t){.payload = "", SIZE_MAX}),
                      DT_REPLICA_TOO_BIG);
    // The node has no peer port.
    ck_assert_int_eq (
        dt_replica_set_member (s_first->replica, s_member (2), DT_REPLICA_OBSERVER, 0, NULL, 0),
        DT_SERVER_BAD_CHANGE);
    dt_replica_reply_t reply;
    dt_replica_call (s_first->replica, &(dt_replica_request_t){.operation = COUNTER_REFUSED},
                     &reply);
    ck_assert_str_eq (reply.data, "the counter has no such operation");
    free (reply.data);
}
END_TEST

static void s_call_from_callback (void *argument, int error, const dt_replica_reply_t *reply)
{
    (void) argument;
    ck_assert_int_eq (error, 0);
    ck_assert_int_eq (dt_server_stop (&s_first->server, WAIT_MS), DT_SERVER_USAGE);
    ck_assert_uint_eq (s_call (1, DT_REPLICA_COMMAND, CALL_BACK), s_count_in (reply) + 1);
    s_holds = true;
    s_hold ();
}

static void s_on_quick_reply (void *argument, int error, const dt_replica_reply_t *reply)
{
    (void) argument;
    char scratch[1 << 20]; // More than a fiber's stack.
    explicit_bzero (scratch, sizeof scratch);
    ck_assert_int_eq (error, 0);
    ck_assert_int_eq (dt_replica_call (s_first->replica, &s_add, NULL), DT_SERVER_USAGE);
    s_done = (int) s_count_in (reply);
}

START_TEST (callbacks_may_wait_and_machines_may_not)
{
    s_start_all (1);
    ck_assert_int_eq (dt_replica_submit (s_first->replica, &s_add, s_call_from_callback, NULL), 0);
    UNTIL (s_is_held);
    ck_assert_uint_eq (s_call (1, DT_REPLICA_COMMAND, ADD), 3);
    const dt_replica_request_t quick = {.timeout_ms = WAIT_MS, .is_done_quick = true};
    ck_assert_int_eq (dt_replica_submit (s_first->replica, &quick, s_on_quick_reply, NULL), 0);
    UNTIL (s_done == 4);
    ck_assert_int_eq (dt_server_stop (&s_first->server, 300), DT_SERVER_TIMEOUT);
    s_holds = false;
}
END_TEST

// --- stops ---------------------------------------------------------------------------------------

static atomic_int s_tickets;
static atomic_bool s_is_enough;
static int s_outcomes[TICKETS];

static void s_note_outcome (void *argument, int error, const dt_replica_reply_t *reply)
{
    (void) reply;
    *(int *) argument = error;
    s_done++;
}

// Every eighth command waits for its reply, and every third has hardly any time.
static void *s_send_tickets (void *replica)
{
    for (int i = 0; !s_is_enough && i < TICKETS / 3; i++) {
        const int ticket = s_tickets++;
        const dt_replica_request_t request = {DT_REPLICA_COMMAND, TICKET,          &ticket,
                                              sizeof ticket,      i % 3 ? 500 : 1, false};
        const int error =
            i % 8 ? dt_replica_submit (replica, &request, s_note_outcome, &s_outcomes[ticket])
                  : dt_replica_call (replica, &request, NULL);
        if (error != 0 || i % 8 == 0) {
            s_note_outcome (&s_outcomes[ticket], error, NULL);
            usleep (500);
        }
    }
    return NULL;
}

START_TEST (outcomes_are_true_while_the_leader_stops)
{
    s_placement = _i ? "spread" : "compact";
    const int leader = s_start_all (3);
    const int other = leader % 3 + 1;
    pthread_t threads[3];
    for (int i = 0; i < 3; i++) {
        pthread_create (&threads[i], NULL, s_send_tickets, s_nodes[i + 1].replica);
    }
    UNTIL (s_nodes[other].counter.count > 1000);
    s_stop (leader);
    const uint64_t count = s_call (other, DT_REPLICA_COMMAND, ADD);
    UNTIL (s_nodes[other].counter.count > count + 1000);
    s_is_enough = true;
    for (int i = 0; i < 3; i++) {
        pthread_join (threads[i], NULL);
    }
    UNTIL (s_done == s_tickets);
    ck_assert_int_eq (dt_replica_catch_up (s_nodes[other].replica, WAIT_MS), 0);
    s_stop (other);
    for (int i = 0; i < s_tickets; i++) {
        const int applied = s_nodes[other].applied[i];
        if (s_outcomes[i] == DT_REPLICA_OUTCOME_UNKNOWN ? applied > 1 : applied != !s_outcomes[i]) {
            ck_abort_msg ("a command with the outcome %d was applied %d times", s_outcomes[i],
                          applied);
        }
    }
    ck_assert_int_eq (s_try (leader, s_add), DT_SERVER_STOPPING);
    ck_assert_int_eq (dt_replica_metrics (s_nodes[leader].replica, &(char *){NULL}),
                      DT_SERVER_STOPPING);
}
END_TEST

// --- leadership and members ----------------------------------------------------------------------

START_TEST (a_gain_and_a_catch_up_wait_for_earlier_entries)
{
    s_placement = "spread";
    s_start_all (1);
    for (int i = 0; i < 4; i++) {
        s_call (1, DT_REPLICA_COMMAND, SLOW);
    }
    s_stop (1);
    s_start (1, 0);
    ck_assert_int_eq (dt_replica_catch_up (s_first->replica, WAIT_MS), 0);
    ck_assert_uint_eq (s_first->counter.count, 4);
    s_leader ();
    ck_assert_uint_eq (s_first->count_at_gain, 4);
}
END_TEST

START_TEST (a_late_and_slow_listener_misses_no_loss)
{
    s_start_all (1);
    const uint64_t term = s_first->term;
    dt_replica_close (&s_first->replica);
    s_first->notices = 0;
    s_holds = true;
    ck_assert_int_eq (dt_replica_open (&s_first->replica, s_first->server, 1), 0);
    ck_assert_int_eq (dt_replica_on_leadership (s_first->replica, s_on_leadership, s_first), 0);
    UNTIL (s_first->notices == 1);
    ck_assert_uint_eq (s_first->term, term);
    ck_assert_int_eq (dt_server_group_restart (s_first->server, 1, NULL, 0), 0);
    s_call (1, DT_REPLICA_COMMAND, ADD);
    s_holds = false;
    UNTIL (s_first->notices == 3);
    ck_assert_uint_gt (s_first->term, term);
}
END_TEST

static void s_set (int at, const char *member, dt_replica_role_t role, int expected)
{
    char why[256] = "";
    const int error =
        dt_replica_set_member (s_nodes[at].replica, member, role, WAIT_MS, why, sizeof why);
    ck_assert_msg (error == expected, "%s as %d: %d: %s", member, role, error, why);
}

START_TEST (members_are_added_promoted_and_removed)
{
    for (int id = 1; id <= 3; id++) {
        s_start (id, 1);
    }
    s_set (1, "1", DT_REPLICA_REMOVED, DT_SERVER_BAD_CHANGE);
    s_set (1, "2", DT_REPLICA_VOTER, DT_SERVER_BAD_CHANGE);
    s_set (1, s_member (2), DT_REPLICA_OBSERVER, 0);
    ck_assert_uint_eq (s_call (2, DT_REPLICA_COMMAND, ADD), 1);
    s_set (2, s_member (3), DT_REPLICA_VOTER, 0);
    s_set (2, s_member (3), DT_REPLICA_VOTER, 0);
    s_set (3, "2", DT_REPLICA_VOTER, 0);
    s_set (3, "3", DT_REPLICA_REMOVED, 0);
    s_set (2, "1", DT_REPLICA_REMOVED, 0);
    UNTIL (s_nodes[2].term != 0 && s_first->term == 0);
    ck_assert_int_eq (s_try (1, s_add), DT_SERVER_UNKNOWN_GROUP);
    ck_assert_int_eq (s_try (1, (dt_replica_request_t){.kind = DT_REPLICA_READ_STALE}),
                      DT_SERVER_UNKNOWN_GROUP);
    s_stop (1);
    s_stop (3);
    ck_assert_uint_eq (s_call (2, DT_REPLICA_COMMAND, ADD), 2);
}
END_TEST

// --- shards --------------------------------------------------------------------------------------

START_TEST (groups_that_are_stuck_leave_room_for_another)
{
    enum { STUCK = 200 };
    node_load_t load = {0};
    raft_call_t call = {.bytes = _i ? 1 << 20 : 1};
    int taken[STUCK + 1] = {0};
    for (call.group_id = 1; call.group_id <= STUCK; call.group_id++) {
        while (node_load_add (&load, &call, true)) {
            taken[call.group_id]++;
        }
        ck_assert_int_gt (taken[call.group_id], call.group_id == 2);
    }
    ck_assert_int_eq (taken[1], _i ? 16 : DT_REPLICA_IN_FLIGHT_MAX);
    ck_assert_uint_le (load.counts[true], 2 * taken[1] + STUCK);
    for (call.group_id = 1; call.group_id <= STUCK; call.group_id++) {
        while (taken[call.group_id]-- > 0) {
            node_load_remove (&load, &call, true);
        }
    }
    ck_assert_ptr_null (load.next);
}
END_TEST

START_TEST (a_program_sees_its_members_and_groups)
{
    s_start (1, 1);
    s_start (2, 1);
    uint32_t leader = 9;
    dt_replica_member_t *members;
    size_t count;
    ck_assert_int_eq (dt_replica_leader (s_nodes[2].replica, &leader), 0);
    ck_assert_uint_eq (leader, 0);
    ck_assert_int_eq (dt_replica_members (s_nodes[2].replica, &members, &count), DT_SERVER_TIMEOUT);
    s_set (1, s_member (2), DT_REPLICA_OBSERVER, 0);
    ck_assert_int_eq (dt_replica_members (s_first->replica, &members, &count), 0);
    ck_assert_uint_eq (count, 2);
    ck_assert (members[0].id == 1 && members[0].role == DT_REPLICA_VOTER);
    ck_assert (members[1].id == 2 && members[1].role == DT_REPLICA_OBSERVER);
    ck_assert (strstr (members[1].peer, "/peer2"));
    ck_assert_str_eq (members[1].service, strchr (s_member (2), ',') + 1);
    free (members);
    ck_assert_int_eq (dt_replica_transfer_leader (s_first->replica, 2, WAIT_MS, NULL, 0),
                      DT_SERVER_BAD_CHANGE);
    dt_server_hosted_t *groups;
    ck_assert_int_eq (dt_server_groups (s_first->server, &groups, &count), 0);
    ck_assert (count == 1 && groups[0].group == 1 && groups[0].state == DT_SERVER_GROUP_LEADING);
    free (groups);

    // A returning node may name itself as an observer, more than once.
    char first[200];
    snprintf (first, sizeof first, "%s", s_member (1));
    const dt_server_group_t plan = {.members = first, .observers = s_member (2)};
    ck_assert_int_eq (dt_server_group_remove (s_nodes[2].server, 1, NULL, 0), 0);
    ck_assert_int_eq (dt_server_group_add (s_nodes[2].server, 1, &plan, NULL, 0), 0);
    ck_assert_int_eq (dt_server_group_add (s_nodes[2].server, 1, &plan, NULL, 0), 0);
}
END_TEST

static const char *s_in_groups (const char *rest)
{
    static char path[200];
    snprintf (path, sizeof path, "%s/1/groups/%s", s_place, rest);
    return path;
}

START_TEST (a_snapshot_that_fails_is_an_error)
{
    s_start_all (1);
    s_call (1, DT_REPLICA_COMMAND, ADD);
    uint64_t index = 0, again = 0;
    ck_assert_int_eq (dt_replica_snapshot (s_first->replica, &index, WAIT_MS, NULL, 0), 0);
    ck_assert_int_eq (dt_replica_snapshot (s_first->replica, &again, WAIT_MS, NULL, 0), 0);
    ck_assert (index > 1 && again >= index);
    s_call (1, DT_REPLICA_COMMAND, ADD);
    nftw (s_in_groups ("1/snapshots"), s_unlink, 16, FTW_DEPTH | FTW_PHYS);
    ck_assert_int_eq (mknod (s_in_groups ("1/snapshots"), S_IFREG | 0600, 0), 0);
    char why[256] = "";
    ck_assert_int_eq (dt_replica_snapshot (s_first->replica, NULL, WAIT_MS, why, sizeof why),
                      DT_SERVER_IO);
    ck_assert_ptr_nonnull (strstr (why, "the node's log"));
}
END_TEST

START_TEST (a_discard_deletes_folders_keeps_the_vote_and_follows_no_link)
{
    s_start_all (1);
    ck_assert_int_eq (mkdir (s_in_groups ("1/own"), 0700), 0);
    ck_assert_int_eq (mkdir (s_in_groups ("1/own/log"), 0700), 0);
    ck_assert_int_eq (mknod (s_in_groups ("1/own/log/hard_state"), S_IFREG | 0600, 0), 0);
    ck_assert_int_eq (symlink (s_place, s_in_groups ("1/own/.link")), 0);
    ck_assert_int_eq (dt_server_group_discard (s_first->server, 1, NULL, 0), DT_SERVER_BAD_CHANGE);
    ck_assert_int_eq (dt_server_group_discard (s_first->server, 2, NULL, 0),
                      DT_SERVER_UNKNOWN_GROUP);
    ck_assert_int_eq (dt_server_group_remove (s_first->server, 1, NULL, 0), 0);
    for (int i = 0; i < 2; i++) {
        ck_assert_int_eq (dt_server_group_discard (s_first->server, 1, NULL, 0), 0);
    }
    ck_assert_int_ne (access (s_in_groups ("removed-1/own"), F_OK), 0);
    ck_assert_int_eq (rmdir (s_in_groups ("removed-1/log")), 0);
    ck_assert_int_eq (access (s_in_groups ("removed-1/hard_state"), F_OK), 0);
}
END_TEST

// --- what operators see --------------------------------------------------------------------------

START_TEST (metrics_have_the_names_of_dtd)
{
    s_start_all (1);
    pthread_setname_np (pthread_self (), "my\"thread");
    char *text;
    ck_assert_int_eq (dt_replica_metrics (s_first->replica, &text), 0);
    ck_assert (strstr (text, "\ndongting_group_role_leader{group=\"1\"} 1\n"));
    ck_assert (strstr (text, "\n# TYPE dongting_commit_duration_seconds histogram\n"));
    ck_assert (strstr (text, "\ndongting_ready 1\n"));
    ck_assert (!strstr (text, "my\"thread"));
    free (text);
}
END_TEST

START_TEST (slow_applies_are_named_once)
{
    s_start_all (1);
    s_call (1, DT_REPLICA_COMMAND, SLOW);
    s_call (1, DT_REPLICA_COMMAND, SLOW);
    s_stop (1);
    ck_assert_int_eq (s_warnings, 1);
    ck_assert (strstr (s_warning, "the state machine counter of group 1 took "));
    ck_assert (strstr (s_warning, " ms for operation 2;"));
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("dt_replica");
    TCase *tcase = tcase_create ("replicas");
    tcase_add_checked_fixture (tcase, s_set_up, s_tear_down);
    tcase_add_test (tcase, every_member_takes_commands_and_reads_them);
    tcase_add_test (tcase, without_a_quorum_only_stale_reads_work);
    tcase_add_test (tcase, a_timeout_is_an_unknown_outcome_only_if_the_command_was_sent);
    tcase_add_test (tcase, submitted_commands_are_bounded_and_keep_their_order);
    tcase_add_test (tcase, each_command_of_a_batch_gets_its_own_refusal);
    tcase_add_test (tcase, wrong_arguments_are_refused);
    tcase_add_test (tcase, callbacks_may_wait_and_machines_may_not);
    tcase_add_loop_test (tcase, outcomes_are_true_while_the_leader_stops, 0, 2);
    tcase_add_test (tcase, a_gain_and_a_catch_up_wait_for_earlier_entries);
    tcase_add_test (tcase, a_late_and_slow_listener_misses_no_loss);
    tcase_add_test (tcase, members_are_added_promoted_and_removed);
    tcase_add_loop_test (tcase, groups_that_are_stuck_leave_room_for_another, 0, 2);
    tcase_add_test (tcase, a_program_sees_its_members_and_groups);
    tcase_add_test (tcase, a_snapshot_that_fails_is_an_error);
    tcase_add_test (tcase, a_discard_deletes_folders_keeps_the_vote_and_follows_no_link);
    tcase_add_test (tcase, metrics_have_the_names_of_dtd);
    tcase_add_test (tcase, slow_applies_are_named_once);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
