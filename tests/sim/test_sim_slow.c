// Slow is not dead: whole nodes on thin links, and on disks that are throttled, paused or rolled back.
//
// The rule of progress: work that fits is done in about the time that its bytes need, under the same
// leaders, with one entry for each write, and with no byte sent more than about twice.

#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_planted.h"
#include "tests/sim/sim_lan.h"
#include "tests/sim/sim_rate.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_operation.h"

#define MS(n) (INT64_C (1000000) * (n))

enum { NODES = 3, GROUPS = 2, KB = 1000, MB = 1000 * KB, VALUE_BYTES = 100 * KB, STEP_MS = 10 };

typedef struct {
    uint32_t election_ms;
    uint32_t sleep_after_ms;
    uint64_t snapshot_after_bytes; // 0: the log is never compacted.
} s_setup_t;

static struct {
    s_setup_t setup;
    sim_lan_t lan;
    raft_config_t founders;
    sim_rate_t disks[NODES + 1];
    uint64_t received[NODES + 1]; // The bytes that node 1 has sent to each node.
    uint32_t asked, succeeded;
    protocol_stages_t stages; // Of the last reply.
    dt_buffer_t log;
} s;

static void s_log (const sim_lan_node_t *node, dt_log_level_t level, const char *line)
{
    dt_buffer_printf (&s.log, "%s\n", line);
    if (getenv ("DT_VERBOSE")) {
        sim_lan_print (node, level, line);
    }
}

static bool s_logged (const char *text)
{
    return memmem (s.log.data, s.log.bytes, text, strlen (text));
}

static void s_delay (void *disk, vfs_sim_op_t op, uint64_t bytes, int64_t stall_ns)
{
    if (op == VFS_SIM_WRITE || op == VFS_SIM_SYNC) {
        stall_ns += MS (1) + sim_rate_take (disk, bytes, sim_lan_now_ns (&s.lan));
        (void) fiber_sleep_until (fiber_now_ns () + stall_ns);
    }
}

static void s_on_frame (void *unused, uint32_t from, uint32_t to, const uint8_t *data, size_t bytes)
{
    (void) unused;
    (void) data;
    s.received[to] += from == 1 ? bytes : 0;
}

static void s_on_reply (void *unused, uint32_t client, const uint8_t *data, size_t bytes)
{
    (void) unused;
    (void) client;
    msgpack_cursor_t cursor = sim_wire_cursor (data, bytes);
    protocol_reply_t reply;
    while (protocol_reply_next (&cursor, &reply) == 1) {
        s.succeeded += reply.code == 0;
        if (reply.stages.bytes > 0) {
            msgpack_cursor_t stages = sim_wire_cursor (reply.stages.data, reply.stages.bytes);
            protocol_stages_read (&stages, &s.stages);
        }
    }
}

static void s_start (uint32_t id)
{
    const uint64_t after_bytes = s.setup.snapshot_after_bytes;
    sim_lan_start (&s.lan.nodes[id],
                   &(sim_node_options_t){
                       .delay = s_delay,
                       .delay_argument = &s.disks[id],
                       .reply = s_on_reply,
                       .segment_bytes = after_bytes ? 1 << 18 : 1 << 22,
                       .snapshot_after_bytes = after_bytes ? after_bytes : 1 << 30,
                       .in_flight_max = 1000,
                       .store = {.limits = DTKV_LIMITS_DEFAULT},
                       .election_timeout_ms = s.setup.election_ms,
                       .sleep_after_ms = s.setup.sleep_after_ms,
                       .bootstrap = &s.founders,
                       .net = s.lan.net,
                       .groups = {{.group_id = 1}, {.group_id = 2}},
                       .groups_count = GROUPS,
                   });
}

static raft_status_t s_status (uint32_t id, uint32_t group)
{
    raft_status_t status = {0};
    sim_node_t *node = s.lan.nodes[id].node;
    if (node && sim_node_core (node, group)) {
        raft_core_status (sim_node_core (node, group), &status);
    }
    return status;
}

// Consumes the body.
static void s_ask (uint32_t id, uint32_t group, uint32_t operation, dt_buffer_t *body)
{
    sim_wire_send (sim_node_port (s.lan.nodes[id].node), 1,
                   &(protocol_request_t){.id = ++s.asked,
                                         .operation = operation,
                                         .group = group,
                                         .timeout_ms = 100000,
                                         .want_stages = true,
                                         .body = {body->data, body->bytes}});
    dt_buffer_deinit (body);
}

// Put new keys into group 1, at node 1.
static void s_put (uint32_t count, size_t bytes)
{
    static const uint8_t value[VALUE_BYTES];
    for (uint32_t i = 0; i < count; i++) {
        char key[16];
        snprintf (key, sizeof key, "k%u", s.asked);
        dt_buffer_t body = {0};
        msgpack_write_array (&body, 2);
        msgpack_write_text (&body, key);
        msgpack_write_bin (&body, value, bytes);
        s_ask (1, 1, PROTOCOL_PUT, &body);
        sim_lan_pass (&s.lan, 2);
    }
}

// Node 1 leads both groups. A round trip takes 40 ms.
static void s_open (s_setup_t setup)
{
    memset (&s, 0, sizeof s);
    s.setup = setup;
    s.lan = (sim_lan_t){.count = NODES, .log_level = DT_LOG_INFO, .log = s_log};
    sim_lan_init (&s.lan, 1);
    sim_net_watch (s.lan.net, s_on_frame, NULL);
    sim_net_set_faults (s.lan.net, &(sim_net_faults_t){.delay_min_ns = MS (20)});
    for (uint32_t id = 1; id <= NODES; id++) {
        sim_lan_list (&s.founders, &s.founders.voters, id);
    }
    for (uint32_t id = 1; id <= NODES; id++) {
        s_start (id);
    }
    sim_lan_pass (&s.lan, INT64_C (3) * setup.election_ms);
    for (uint32_t group = 1; group <= GROUPS; group++) {
        dt_buffer_t body = {0};
        msgpack_write_array (&body, 1);
        msgpack_write_uint (&body, 1);
        s_ask (s_status (1, group).leader, group, PROTOCOL_TRANSFER_LEADER, &body);
        sim_lan_pass (&s.lan, 1000);
        ck_assert (s_status (1, group).ready);
    }
    dt_buffer_clear (&s.log);
}

static void s_close (void)
{
    sim_lan_deinit (&s.lan);
    dt_buffer_deinit (&s.log);
    dt_planted_bug = DT_PLANTED_NONE;
}

static bool s_is_done (void)
{
    bool is_done = s.succeeded == s.asked;
    for (uint32_t id = 2; id <= NODES; id++) {
        is_done &= !s.lan.nodes[id].node || s_status (id, 1).applied == s_status (1, 1).last;
    }
    return is_done;
}

// "ok", or how the rule of progress is broken for work of so many bytes.
static const char *s_progress (uint64_t bytes, int64_t within_ms)
{
    for (int64_t ms = 0; ms < within_ms && !s_is_done (); ms += STEP_MS) {
        sim_lan_pass (&s.lan, STEP_MS);
    }
    return s_logged ("campaign") || s_logged ("step down") ? "a leader was lost"
           : s.received[3] > 2 * bytes                     ? "too much was sent"
           : !s_is_done ()                                 ? "the work is not done"
                                                           : "ok";
}

static void s_pause (uint32_t id, int64_t ms)
{
    s.disks[id].free_ns = sim_lan_now_ns (&s.lan) + MS (ms);
}

// The last run has the planted bug.
START_TEST (a_burst_crosses_thin_links_once_and_its_trace_names_them)
{
    const int64_t rate = _i == 0 ? 200 * KB : MB, count = 40, bytes = count * VALUE_BYTES;
    s_open ((s_setup_t){.election_ms = 1000});
    dt_planted_bug = _i == 2 ? DT_PLANTED_HEARTBEATS_QUEUE : DT_PLANTED_NONE;
    sim_net_limit (s.lan.net, 1, 2, rate);
    sim_net_limit (s.lan.net, 1, 3, rate);
    const raft_index_t before = s_status (1, 1).last;
    s_put (count, VALUE_BYTES);
    sim_lan_pass (&s.lan, 500);
    for (int i = 0; i < 30; i++) { // Many flushes follow while the large writes wait.
        s_put (1, 1);
        sim_lan_pass (&s.lan, 50);
    }
    if (_i != 2) {
        ck_assert (s.stages.is_link_full);
        ck_assert_uint_lt (s.stages.durable_us - s.stages.taken_us, 200000); // The stage `disk`.
    }
    ck_assert_str_eq (s_progress (bytes, bytes * 1200 / rate),
                      _i == 2 ? "a leader was lost" : "ok");
    ck_assert (_i == 2 || s_status (1, 1).last == before + count + 30);
    ck_assert (_i == 2 || !s_logged ("far behind"));
}
END_TEST

// From the log, from a snapshot, and with the planted bug.
START_TEST (a_node_catches_up_over_a_thin_link)
{
    const int64_t rate = _i == 1 ? 200 * KB : 50 * KB, count = _i == 1 ? 50 : 10;
    const int64_t bytes = count * VALUE_BYTES;
    s_open ((s_setup_t){.election_ms = 1000, .snapshot_after_bytes = _i == 1 ? MB : 0});
    dt_planted_bug = _i == 2 ? DT_PLANTED_PROBE_REPEATED : DT_PLANTED_NONE;
    sim_lan_end (&s.lan.nodes[3], sim_node_kill);
    sim_lan_pass (&s.lan, 2000);
    s_put (count, VALUE_BYTES);
    sim_lan_pass (&s.lan, 5000);
    sim_net_limit (s.lan.net, 1, 3, rate);
    s.received[3] = 0;
    s_start (3);
    ck_assert_str_eq (s_progress (bytes, bytes * 1500 / rate),
                      _i == 2 ? "too much was sent" : "ok");
    ck_assert (s_logged ("snapshot installed") == (_i == 1));
}
END_TEST

// That of the leader, or all.
START_TEST (a_throttled_disk_is_not_stalled)
{
    const int64_t rate = 3000000, count = 80, bytes = count * VALUE_BYTES;
    s_open ((s_setup_t){.election_ms = 1000});
    for (uint32_t id = 1; id <= (_i ? NODES : 1); id++) {
        s.disks[id].bytes_per_second = rate;
    }
    s_put (count, VALUE_BYTES);
    const int64_t zeros = 7 << 22; // A young log begins seven segments for this burst.
    ck_assert_str_eq (s_progress (bytes, (bytes + zeros) * 1200 / rate), "ok");
    ck_assert (!s_logged ("has not finished a write"));
    ck_assert (!s.stages.is_link_full);
    ck_assert_uint_gt (s.stages.durable_us, s.stages.answered_us / 2);
}
END_TEST

START_TEST (a_pause_below_the_election_time_keeps_the_leader)
{
    s_open ((s_setup_t){.election_ms = 8000});
    s_pause (1, 7000);
    s_put (1, 1);
    ck_assert_str_eq (s_progress (MB, 7200), "ok");
}
END_TEST

// The leader's disk is the last to resume. In some runs a node is down, or nobody writes at first.
START_TEST (writes_continue_as_soon_as_all_disks_do)
{
    const uint32_t election_ms = _i & 1 ? 4000 : 1000;
    const int64_t pause_ms = (int64_t[]){15, 25, 200}[_i / 8] * election_ms / 10;
    s_open ((s_setup_t){.election_ms = election_ms});
    if (_i & 2) {
        sim_lan_end (&s.lan.nodes[3], sim_node_kill);
    }
    for (uint32_t id = 1; id <= NODES; id++) {
        s_pause (id, pause_ms + (id == 1 ? 200 : 0));
    }
    const uint64_t time_ms = raft_core_time_ms (sim_node_core (s.lan.nodes[1].node, 1));
    s_put (_i & 4 ? 0 : 1, 1);
    sim_lan_pass (&s.lan, pause_ms);
    s_put (1, 1);
    ck_assert_str_eq (s_progress (MB, 400), "ok");
    ck_assert ((_i & 4) || s_status (1, 1).cluster_time_ms < time_ms + UINT64_C (2) * election_ms);
}
END_TEST

START_TEST (a_leader_whose_disk_hangs_alone_hands_over)
{
    s_open ((s_setup_t){.election_ms = 8000});
    s_pause (1, 100000);
    s_put (1, 1);
    sim_lan_pass (&s.lan, 8400);
    ck_assert (s_status (2, 1).ready || s_status (3, 1).ready);
}
END_TEST

// Its disk is slow, or its link.
START_TEST (a_voter_is_behind_until_it_has_caught_up)
{
    s_open ((s_setup_t){.election_ms = 1000, .sleep_after_ms = 2000});
    sim_lan_pass (&s.lan, 100000);
    s.disks[3].bytes_per_second = _i ? 0 : 200 * KB;
    sim_net_limit (s.lan.net, 1, 3, _i ? 100 * KB : 0);
    for (int i = 0; i < 60; i++) {
        s_put (1, VALUE_BYTES);
        sim_lan_pass (&s.lan, 300);
        ck_assert (!s_status (1, 1).is_behind && !s_status (2, 1).is_behind);
        ck_assert (i > 10 || !s_status (3, 1).is_behind);
        ck_assert (i < 50 || s_status (3, 1).is_behind);
    }
    ck_assert (s_logged ("the link to it is full") == _i);
    ck_assert_str_eq (s_progress (UINT64_C (60) * VALUE_BYTES, 100000), "ok");
    ck_assert (!s_status (3, 1).is_behind);
}
END_TEST

// Node 3 goes down, and its disk is reset to what it held before some writes.
static void s_roll_back (void)
{
    vfs_sim_disk_t *image = vfs_sim_disk_clone (s.lan.nodes[3].disk, 1);
    for (int i = 0; i < 20; i++) {
        s_put (1, VALUE_BYTES);
        sim_lan_pass (&s.lan, 100);
    }
    sim_lan_pass (&s.lan, 5000);
    sim_lan_end (&s.lan.nodes[3], sim_node_kill);
    vfs_sim_disk_destroy (&s.lan.nodes[3].disk);
    s.lan.nodes[3].disk = image;
    s.received[3] = 0;
}

// The group is idle or asleep, and its log is complete or compacted.
START_TEST (a_rolled_back_follower_is_named_and_repaired)
{
    s_open ((s_setup_t){1000, _i & 1 ? 1000 : 0, _i & 2 ? VALUE_BYTES : 0});
    s_roll_back ();
    s_start (3);
    ck_assert_str_eq (s_progress (UINT64_C (20) * VALUE_BYTES, 5000), "ok");
    ck_assert (s_logged ("node 3 has lost entries"));
    ck_assert (s_logged ("snapshot installed") == (_i >= 2));
    sim_lan_end (&s.lan.nodes[2], sim_node_kill);
    s_put (1, 1);
    ck_assert_str_eq (s_progress (UINT64_C (20) * VALUE_BYTES, 500), "ok");
}
END_TEST

// The third voter might lead a later term, by a vote that node 3 has forgotten.
START_TEST (a_rolled_back_follower_waits_for_the_other_voter_even_after_a_restart)
{
    s_open ((s_setup_t){.election_ms = 4000});
    s_roll_back ();
    sim_lan_end (&s.lan.nodes[2], sim_node_kill);
    for (int life = 0; life < 2; life++) {
        sim_lan_end (&s.lan.nodes[3], sim_node_crash);
        s_start (3);
        sim_lan_pass (&s.lan, 20000);
        ck_assert_uint_gt (s_status (3, 1).repair_until, 0);
        ck_assert (!s_status (1, 1).ready);
    }
    s_start (2);
    sim_lan_pass (&s.lan, 20000);
    ck_assert (s_is_done ());
    ck_assert_uint_eq (s_status (3, 1).repair_until, 0);
}
END_TEST

START_TEST (late_and_repeated_rejections_are_no_rollback)
{
    s_open ((s_setup_t){.election_ms = 1000});
    sim_net_set_faults (s.lan.net, &(sim_net_faults_t){.delay_mean_ns = MS (30),
                                                       .duplicate_ppm = 300000,
                                                       .reorder_ppm = 300000});
    s_put (500, 1);
    sim_lan_pass (&s.lan, 5000);
    ck_assert (s_is_done ());
    ck_assert (!s_logged ("rolled back"));
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("sim_slow");
    TCase *tests = tcase_create ("slow");
    tcase_add_checked_fixture (tests, NULL, s_close);
    tcase_add_loop_test (tests, a_burst_crosses_thin_links_once_and_its_trace_names_them, 0, 3);
    tcase_add_loop_test (tests, a_node_catches_up_over_a_thin_link, 0, 3);
    tcase_add_loop_test (tests, a_throttled_disk_is_not_stalled, 0, 2);
    tcase_add_test (tests, a_pause_below_the_election_time_keeps_the_leader);
    tcase_add_loop_test (tests, writes_continue_as_soon_as_all_disks_do, 0, 24);
    tcase_add_test (tests, a_leader_whose_disk_hangs_alone_hands_over);
    tcase_add_loop_test (tests, a_voter_is_behind_until_it_has_caught_up, 0, 2);
    tcase_add_loop_test (tests, a_rolled_back_follower_is_named_and_repaired, 0, 4);
    tcase_add_test (tests, a_rolled_back_follower_waits_for_the_other_voter_even_after_a_restart);
    tcase_add_test (tests, late_and_repeated_rejections_are_no_rollback);
    suite_add_tcase (suite, tests);
    SRunner *runner = srunner_create (suite);
    srunner_run_all (runner, CK_NORMAL);
    const int failed = srunner_ntests_failed (runner);
    srunner_free (runner);
    return failed == 0 ? 0 : 1;
}
