// Message files on three whole nodes, under fixed sequences of faults. Node 1 leads at first.

#include <check.h>
#include <stdio.h>

#include "dtkv/core/modules/topics/dtkv_topics.h"
#include "storage/storage_bytes.h"
#include "tests/run_suite.h"
#include "tests/sim/few_nodes.h"
#include "tests/sim/sim_topic_disk.h"
#include "transport/peer/peer_protocol.h"
#include "transport/protocol/protocol_operation.h"

// With its encoding, a message fills one block, so offsets and the numbers of blocks are the same.
enum { VALUE_BYTES = TOPIC_BLOCK_PAYLOAD_BYTES - TOPIC_MESSAGE_HEADER_BYTES - 4, BATCH = 10 };

// Overwrites a u32 in the body of the next peer message of a kind.
typedef struct {
    uint8_t kind;
    uint32_t at;
    uint32_t value;
} s_garble_t;

static few_nodes_t s_world;
static uint64_t s_end;         // Of the topic.
static uint64_t s_sent_blocks; // Between nodes.
static uint8_t s_salt;         // Of the messages' bytes.
static s_garble_t s_garble;

static void s_on_frame (void *argument, uint32_t from, uint32_t to, const uint8_t *data,
                        size_t bytes)
{
    (void) argument;
    (void) from;
    (void) to;
    peer_frame_t frame;
    peer_part_t part;
    const int rc = peer_frame_read (&frame, data, bytes);
    while (rc == 0 && peer_frame_next (&frame, &part) == 1) {
        s_sent_blocks += part.kind == RAFT_MESSAGE_FILE_BLOCKS ? part.bytes / TOPIC_BLOCK_BYTES : 0;
        if (part.group == 1 && part.kind == s_garble.kind) {
            bytes_put_u32 ((uint8_t *) part.data + s_garble.at, s_garble.value);
            s_garble.kind = 0;
        }
    }
}

static dt_buffer_t s_body (uint32_t elements)
{
    dt_buffer_t body = {0};
    msgpack_write_array (&body, elements);
    msgpack_write_text (&body, "t");
    return body;
}

static uint32_t s_ask (uint32_t node, uint32_t operation, dt_buffer_t body)
{
    return few_nodes_ask (&s_world, (few_request_t){node, 1, operation, body, true});
}

static void s_publish (uint32_t count)
{
    for (const uint64_t end = s_end + count; s_end < end;) {
        dt_buffer_t body = s_body (2);
        msgpack_write_array (&body, BATCH);
        for (int i = 0; i < BATCH; i++) {
            uint8_t value[VALUE_BYTES];
            memset (value, (uint8_t) (s_salt + s_end++), sizeof value);
            msgpack_write_array (&body, 1);
            msgpack_write_bin (&body, value, sizeof value);
        }
        ck_assert_uint_eq (s_ask (1, PROTOCOL_PUBLISH, body), 0);
    }
}

static void s_trim_all (void)
{
    dt_buffer_t body = s_body (2);
    msgpack_write_uint (&body, s_end);
    ck_assert_uint_eq (s_ask (1, PROTOCOL_TOPIC_TRIM, body), 0);
}

// Read one message, and check its bytes if that succeeds.
static int s_read (uint32_t node, uint64_t offset)
{
    dt_buffer_t body = s_body (4);
    msgpack_write_uint (&body, PROTOCOL_START_OFFSET);
    msgpack_write_uint (&body, offset);
    msgpack_write_uint (&body, 1);
    const uint32_t code = s_ask (node, PROTOCOL_TOPIC_READ, body);
    uint8_t value[VALUE_BYTES];
    memset (value, (uint8_t) (s_salt + offset), sizeof value);
    ck_assert (code != 0 || memmem (s_world.body.data, s_world.body.bytes, value, sizeof value));
    return -(int) code;
}

static vfs_sim_disk_t *s_disk (uint32_t node)
{
    return s_world.lan.nodes[node].disk;
}

static const dtkv_store_t *s_store (uint32_t node)
{
    return sim_node_store (s_world.lan.nodes[node].node, 1);
}

static topic_file_id_t s_file (void)
{
    return dtkv_topics_at (s_store (1)->tree.topics, 0)->files->extent.id;
}

static void s_damage (uint32_t node, sim_topic_damage_t damage, uint64_t block)
{
    ck_assert (
        sim_topic_disk_damage (s_disk (node), damage, s_file (), block * TOPIC_BLOCK_BYTES + 99));
}

static void s_restart (uint32_t node)
{
    few_nodes_crash (&s_world, node);
    few_nodes_start (&s_world, node);
}

// Afterwards, the running nodes have a snapshot of everything, and no block is in memory.
static void s_settle (void)
{
    few_nodes_pass (&s_world, 7000);
    for (uint32_t node = 1; node <= FEW_NODES; node++) {
        if (s_world.lan.nodes[node].node) {
            ck_assert_uint_eq (s_ask (node, PROTOCOL_SNAPSHOT_TAKE, (dt_buffer_t){0}), 0);
        }
    }
}

static void s_expect_durable (uint32_t node)
{
    dt_buffer_t lacking = {0};
    sim_topic_disk_lacking (s_disk (node), &s_world.lan.nodes[node].env, &lacking);
    ck_assert_uint_eq (lacking.bytes, 0);
}

static const char *s_lacks (uint32_t node)
{
    const dtkv_store_t *store = s_store (node);
    return store->tree.topics->count == 0 || dtkv_topics_at (store->tree.topics, 0)->end != s_end
               ? "it is behind"
               : sim_topic_disk_compare (s_disk (node), store);
}

static void s_await_files (uint32_t node, int seconds)
{
    for (const char *why; (why = s_lacks (node)); seconds--) {
        ck_assert_msg (seconds > 0, "node %u: %s", node, why);
        few_nodes_pass (&s_world, 1000);
    }
    s_expect_durable (node);
}

static void s_setup_with (uint64_t seed)
{
    s_end = s_sent_blocks = 0;
    few_nodes_init (&s_world, seed);
    few_nodes_lead (&s_world, 1);
    few_nodes_pass (&s_world, 1000);
    sim_net_watch (s_world.lan.net, s_on_frame, NULL);
    dt_buffer_t body = s_body (3);
    msgpack_write_uint (&body, PROTOCOL_TOPIC_CREATE);
    msgpack_write_array (&body, 0);
    ck_assert_uint_eq (s_ask (1, PROTOCOL_TOPIC_SET, body), 0);
    s_publish (40);
    s_settle ();
}

static void s_setup (void)
{
    s_setup_with (1);
}

static void s_teardown (void)
{
    few_nodes_deinit (&s_world);
}

// Node 3 stays down, and will need a snapshot.
static void s_leave_behind (uint32_t messages)
{
    few_nodes_crash (&s_world, 3);
    few_nodes_pass (&s_world, 3000);
    s_publish (messages);
    s_settle ();
}

// Node 3 lacks 600 blocks. The restart ends the credit that lets new blocks go beyond the pace.
static void s_begin_paced_transfer (uint64_t bytes_per_second)
{
    s_leave_behind (600);
    for (uint32_t node = 1; node <= FEW_NODES; node++) {
        s_world.nodes[node].catch_up_rate = bytes_per_second;
        s_restart (node);
    }
    few_nodes_crash (&s_world, 3);
    few_nodes_lead (&s_world, 1);
    few_nodes_start (&s_world, 3);
}

// --- power cuts and failing disks

// Each of these makes node 3 change its disk.
static void s_cause_snapshot (void)
{
    s_publish (20);
}

static void s_cause_removal (void)
{
    s_trim_all ();
    s_publish (10);
}

static void s_cause_transfer (void)
{
    s_cause_removal ();
    s_leave_behind (140);
    few_nodes_start (&s_world, 3);
}

static void s_cut_power_and_recover (void)
{
    for (uint32_t node = 1; node <= FEW_NODES; node++) {
        few_nodes_crash (&s_world, node);
    }
    for (uint32_t node = 1; node <= FEW_NODES; node++) {
        few_nodes_start (&s_world, node);
        s_expect_durable (node);
    }
    for (uint32_t node = 1; node <= FEW_NODES; node++) {
        s_await_files (node, 90);
    }
    ck_assert (!few_nodes_logged (&s_world, "repairing"));
}

START_TEST (a_power_cut_at_any_step_of_a_snapshot_removal_or_transfer_loses_nothing)
{
    static void (*const causes[]) (void) = {s_cause_snapshot, s_cause_removal, s_cause_transfer};
    uint64_t step = 0;
    for (bool is_cut = true; is_cut; s_teardown ()) {
        const bool transfers = causes[_i] == s_cause_transfer;
        s_setup_with (++step);
        vfs_sim_crash_at (s_disk (3), transfers ? 0 : step);
        causes[_i]();
        if (transfers) {
            vfs_sim_crash_at (s_disk (3), step);
        }
        for (int ms = 0; ms < 6000 && !vfs_sim_stopped (s_disk (3)); ms++) {
            few_nodes_pass (&s_world, 1);
        }
        is_cut = vfs_sim_stopped (s_disk (3));
        vfs_sim_crash_at (s_disk (3), 0);
        s_cut_power_and_recover ();
        ck_assert_int_eq (s_read (3, s_end - 1), 0);
        ck_assert (!transfers || s_sent_blocks > 0);
    }
    ck_assert_uint_gt (step, 10);
}
END_TEST

// Step 0 is the moment of the acknowledgement. A snapshot and a removal follow.
START_TEST (a_power_cut_at_any_step_of_the_leader_after_an_acknowledgement_loses_nothing)
{
    uint64_t step = 0;
    for (bool is_cut = true; is_cut; step++) {
        s_setup_with (step + 1);
        s_cause_removal ();
        vfs_sim_crash_at (s_disk (1), step);
        for (int ms = 0; step > 0 && ms < 6000 && !vfs_sim_stopped (s_disk (1)); ms++) {
            few_nodes_pass (&s_world, 1);
        }
        is_cut = step == 0 || vfs_sim_stopped (s_disk (1));
        vfs_sim_crash_at (s_disk (1), 0);
        s_cut_power_and_recover ();
        ck_assert_int_eq (s_read (1, s_end - 1), 0);
        s_teardown ();
    }
    ck_assert_uint_gt (step, 10);
}
END_TEST

// After a failed sync, the cache shows blocks that no later sync will write.
START_TEST (a_transfer_does_not_trust_blocks_whose_sync_has_failed)
{
    s_leave_behind (140);
    few_nodes_start (&s_world, 3);
    for (int ms = 0; s_sent_blocks == 0; ms++) {
        ck_assert_int_lt (ms, 10000);
        sim_net_set_faults (s_world.lan.net, &(sim_net_faults_t){.delay_min_ns = 5000000});
        few_nodes_pass (&s_world, 1);
    }
    vfs_sim_fail_at (s_disk (3), VFS_SIM_SYNC, 1, DT_ERR_IO);
    few_nodes_pass (&s_world, 100);
    ck_assert (few_nodes_logged (&s_world, "cannot write the message files"));
    few_nodes_kill (&s_world, 3);
    few_nodes_start (&s_world, 3);
    s_await_files (3, 20);
}
END_TEST

START_TEST (an_idle_follower_removes_a_file_that_nothing_names)
{
    vfs_sim_t *mount = vfs_sim_mount (s_disk (3), "", NULL, NULL);
    vfs_t *vfs = vfs_sim_vfs (mount);
    vfs_file_t *file;
    ck_assert_int_eq (vfs->ops->open (vfs, sim_topic_path ((topic_file_id_t){1, 0}).text,
                                      VFS_WRITE | VFS_CREATE, &file),
                      0);
    vfs_sim_unmount (&mount);
    few_nodes_kill (&s_world, 3);
    few_nodes_isolate (&s_world, 3, true);
    few_nodes_start (&s_world, 3);
    few_nodes_pass (&s_world, 100000);
    ck_assert_int_eq (few_nodes_count_files (&s_world, 3, SIM_TOPIC_DIRECTORY), 2);
    few_nodes_isolate (&s_world, 3, false);
    s_await_files (3, 90);
}
END_TEST

// --- damage

START_TEST (two_replicas_that_are_damaged_in_different_blocks_repair_each_other)
{
    few_nodes_crash (&s_world, 3);
    s_damage (1, SIM_TOPIC_ROT, 5);
    s_damage (2, SIM_TOPIC_UNREADABLE, 6);
    s_damage (1, SIM_TOPIC_CUT, 30);
    ck_assert_int_eq (s_read (1, 5), DT_ERR_NOT_READY);
    s_await_files (1, 1);
    s_await_files (2, 1);
    ck_assert_int_eq (s_read (1, 5), 0);
    ck_assert_int_eq (s_read (2, 6), 0);
}
END_TEST

START_TEST (a_sole_node_names_the_offsets_that_it_has_lost)
{
    few_nodes_change (&s_world, 1, "1", "");
    s_damage (1, SIM_TOPIC_ROT, 5);
    s_damage (1, SIM_TOPIC_UNREADABLE, 6);
    ck_assert_int_eq (s_read (1, 5), DT_ERR_NOT_READY);
    few_nodes_pass (&s_world, 1000);
    ck_assert_int_eq (s_read (1, 5), DT_ERR_CORRUPT);
    ck_assert_msg (strstr (s_world.text, "offsets 5 to 6 are damaged"), "%s", s_world.text);
    ck_assert_int_eq (s_read (1, 4), 0);
    ck_assert_int_eq (s_read (1, 7), 0);
}
END_TEST

static void s_read_all (uint32_t node)
{
    for (uint64_t offset = 0, retries = 0; offset < s_end; offset++) {
        for (int rc; (rc = s_read (node, offset)) != 0; few_nodes_pass (&s_world, 100)) {
            ck_assert_int_eq (rc, DT_ERR_NOT_READY);
            ck_assert_uint_lt (retries++, 100);
        }
    }
}

// The leader also has to fill node 3, which needs blocks that the leader has lost.
START_TEST (a_leader_with_a_damaged_file_neither_serves_nor_spreads_the_damage)
{
    static const sim_topic_damage_t damages[] = {SIM_TOPIC_ROT, SIM_TOPIC_CUT, SIM_TOPIC_DELETED};
    s_leave_behind (140);
    s_damage (1, damages[_i / 2], 100);
    few_nodes_start (&s_world, 3);
    if (_i % 2) {
        s_await_files (3, 30);
    }
    for (uint32_t node = 1; node <= FEW_NODES; node++) {
        s_read_all (node);
        s_await_files (node, 30);
    }
}
END_TEST

START_TEST (a_sole_node_never_takes_a_cut_or_missing_file_for_a_shorter_topic)
{
    few_nodes_change (&s_world, 1, "1", "");
    s_damage (1, _i ? SIM_TOPIC_CUT : SIM_TOPIC_DELETED, 30);
    s_restart (1);
    few_nodes_pass (&s_world, 5000);
    s_publish (10);
    ck_assert_int_eq (s_read (1, _i ? 30 : 0), DT_ERR_CORRUPT);
    ck_assert_msg (strstr (s_world.text, _i ? "offsets 30 to " : "offsets 0 to "), "%s",
                   s_world.text);
    ck_assert_msg (strstr (s_world.text, "continue at offset 40"), "%s", s_world.text);
    ck_assert_int_eq (s_read (1, 40), 0);
}
END_TEST

START_TEST (the_scrub_finds_rot_that_nobody_reads)
{
    s_damage (2, SIM_TOPIC_ROT, 17);
    s_await_files (2, 610);
    ck_assert_uint_eq (s_sent_blocks, 1);
}
END_TEST

START_TEST (a_start_or_a_write_finds_that_a_file_is_cut_or_missing)
{
    s_damage (2, _i % 2 ? SIM_TOPIC_CUT : SIM_TOPIC_DELETED, 17);
    if (_i < 2) {
        few_nodes_kill (&s_world, 2);
        few_nodes_start (&s_world, 2);
    } else {
        s_publish (20);
    }
    s_await_files (2, 10);
}
END_TEST

START_TEST (a_file_from_another_history_is_never_served_and_is_replaced)
{
    static uint8_t foreign[40 * TOPIC_BLOCK_BYTES];
    const sim_topic_path_t path = sim_topic_path (s_file ());
    vfs_sim_t *mount = vfs_sim_mount (s_disk (1), "", NULL, NULL);
    vfs_file_t *file;
    size_t bytes;
    ck_assert_int_eq (
        vfs_sim_vfs (mount)->ops->open (vfs_sim_vfs (mount), path.text, VFS_READ, &file), 0);
    ck_assert_int_eq (file->ops->read (file, foreign, sizeof foreign, 0, &bytes), 0);
    vfs_sim_unmount (&mount);
    s_teardown ();
    s_salt++;
    s_setup ();
    mount = vfs_sim_mount (s_disk (2), "", NULL, NULL);
    ck_assert_int_eq (
        vfs_sim_vfs (mount)->ops->open (vfs_sim_vfs (mount), path.text, VFS_WRITE, &file), 0);
    ck_assert_int_eq (file->ops->write_sync (file, foreign, bytes, 0), 0);
    vfs_sim_unmount (&mount);

    few_nodes_crash (&s_world, 3);
    s_damage (1, SIM_TOPIC_ROT, 5);
    s_restart (2);
    few_nodes_pass (&s_world, 30000);
    ck_assert_int_eq (s_read (2, 5), DT_ERR_CORRUPT);
    ck_assert_int_eq (s_read (1, 5), DT_ERR_CORRUPT);
    few_nodes_start (&s_world, 3);
    s_await_files (1, 30);
    s_await_files (2, 30);
    few_nodes_pass (&s_world, 100);
    ck_assert_int_eq (s_read (2, 5), 0);
}
END_TEST

// The older snapshot names a file that has been removed since.
START_TEST (a_node_falls_back_on_its_older_snapshot)
{
    s_cause_removal ();
    s_settle ();
    s_await_files (3, 5);
    char newest[64];
    snprintf (newest, sizeof newest, "groups/1/snapshots/%020llu",
              (unsigned long long) few_nodes_status (&s_world, 3, 1).snapshot);
    few_nodes_kill (&s_world, 3);
    ck_assert (vfs_sim_rot_random (s_disk (3), newest, NULL, 0, NULL));
    few_nodes_start (&s_world, 3);
    s_settle ();
    ck_assert (few_nodes_logged (&s_world, "1 of 2 snapshots are damaged"));
    s_await_files (3, 5);
    ck_assert_int_eq (s_read (3, 40), 0);
}
END_TEST

static const s_garble_t s_garbles[] = {
    {RAFT_MESSAGE_FILE_ASK, 0, 2},     {RAFT_MESSAGE_FILE_ASK, 20, UINT32_MAX},
    {RAFT_MESSAGE_FILE_ASK, 24, 0},    {RAFT_MESSAGE_FILE_ASK, 24, 129},
    {RAFT_MESSAGE_FILE_BLOCKS, 0, 0},  {RAFT_MESSAGE_FILE_BLOCKS, 24, 1},
    {RAFT_MESSAGE_FILE_BLOCKS, 24, 3}, {RAFT_MESSAGE_FILE_BLOCKS, 500, 0},
};

// Past the head, only the checksum of a block shows that something is wrong.
START_TEST (a_malformed_message_about_files_only_delays_a_repair)
{
    s_garble = s_garbles[_i];
    s_damage (2, SIM_TOPIC_CUT, 38);
    ck_assert_int_eq (s_read (2, 38), DT_ERR_NOT_READY);
    s_await_files (2, 3);
    ck_assert_uint_eq (s_garble.kind, 0);
    ck_assert (few_nodes_logged (&s_world, "ignoring a malformed message") == (s_garble.at < 28));
}
END_TEST

// --- transfers

START_TEST (a_node_that_was_away_fetches_only_what_it_lacks)
{
    enum { UNDISTURBED, NEW_LEADER, POWER_CUT, PIECE = 128 };
    s_begin_paced_transfer (UINT64_C (1024) * 1024);
    for (int i = 0; s_sent_blocks < 300; i++) {
        ck_assert_int_lt (i, 1000);
        few_nodes_pass (&s_world, 100);
    }
    few_nodes_pass (&s_world, 50);
    ck_assert_uint_lt (s_sent_blocks, 600);
    if (_i == NEW_LEADER) {
        few_nodes_crash (&s_world, 1);
    } else if (_i == POWER_CUT) {
        s_restart (3);
    }
    s_await_files (3, 30);
    ck_assert_uint_le (s_sent_blocks, 600 + (_i == POWER_CUT ? PIECE : 0));
}
END_TEST

// One piece takes 16 s, which is longer than a node waits for an answer. The node repeats its request
// every second, so a repeat also crosses the answer.
START_TEST (a_slow_transfer_sends_each_block_once)
{
    s_begin_paced_transfer (UINT64_C (32) * 1024);
    s_await_files (3, 120);
    ck_assert_uint_eq (s_sent_blocks, 600);
}
END_TEST

START_TEST (a_leader_that_gave_up_a_dropped_file_takes_a_snapshot_that_it_can_send)
{
    s_leave_behind (140);
    s_trim_all ();
    s_publish (10);
    const vfs_sim_faults_t full = {.capacity_bytes = 1};
    vfs_sim_set_faults (s_disk (1), &full);
    const sim_topic_path_t dropped = sim_topic_path ((topic_file_id_t){s_file ().topic, 0});
    few_nodes_pass (&s_world, 10000);
    ck_assert_int_eq (vfs_sim_rot (s_disk (1), dropped.text, 0, 1), DT_ERR_NOT_FOUND);
    vfs_sim_set_faults (s_disk (1), NULL);
    few_nodes_lead (&s_world, 1);
    few_nodes_start (&s_world, 3);
    s_await_files (3, 20);
}
END_TEST

// --- one sick node

static void s_restart_as_dtd (void)
{
    for (uint32_t node = 1; node <= FEW_NODES; node++) {
        s_world.nodes[node].reserve_bytes = UINT64_C (256) * 1024;
        s_world.nodes[node].checks_files = true;
        s_restart (node);
    }
    few_nodes_lead (&s_world, 1);
    few_nodes_pass (&s_world, 1000);
}

START_TEST (a_full_follower_counts_as_down)
{
    s_restart_as_dtd ();
    vfs_sim_set_faults (s_disk (3), &(vfs_sim_faults_t){.capacity_bytes = 1});
    for (int i = 0; i < 30; i++) {
        s_publish (20);
        few_nodes_pass (&s_world, 300);
    }
    ck_assert_int_eq (s_read (3, s_end - 1), DT_ERR_NOT_LEADER);
    vfs_sim_set_faults (s_disk (3), NULL);
    s_await_files (3, 60);
}
END_TEST

START_TEST (a_node_whose_files_are_deleted_stops_and_harms_nobody)
{
    static const char *const paths[] = {"groups", "groups/1", "groups/1/log",
                                        "groups/1/hard_state"};
    s_restart_as_dtd ();
    few_nodes_delete (&s_world, 3, paths[_i / 2]);
    for (int i = 0; i < 4; i++) {
        s_publish (_i % 2 ? BATCH : 0);
        few_nodes_pass (&s_world, 1000);
    }
    ck_assert (sim_node_group_has_failed (s_world.lan.nodes[3].node, 1));
    s_publish (BATCH);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("sim_topics");
    TCase *tcase = tcase_create ("files");
    tcase_add_checked_fixture (tcase, s_setup, s_teardown);
    tcase_add_test (tcase, a_transfer_does_not_trust_blocks_whose_sync_has_failed);
    tcase_add_test (tcase, an_idle_follower_removes_a_file_that_nothing_names);
    tcase_add_test (tcase, two_replicas_that_are_damaged_in_different_blocks_repair_each_other);
    tcase_add_test (tcase, a_sole_node_names_the_offsets_that_it_has_lost);
    tcase_add_loop_test (tcase, a_leader_with_a_damaged_file_neither_serves_nor_spreads_the_damage,
                         0, 6);
    tcase_add_loop_test (tcase, a_sole_node_never_takes_a_cut_or_missing_file_for_a_shorter_topic,
                         0, 2);
    tcase_add_test (tcase, the_scrub_finds_rot_that_nobody_reads);
    tcase_add_loop_test (tcase, a_start_or_a_write_finds_that_a_file_is_cut_or_missing, 0, 4);
    tcase_add_test (tcase, a_file_from_another_history_is_never_served_and_is_replaced);
    tcase_add_test (tcase, a_node_falls_back_on_its_older_snapshot);
    tcase_add_loop_test (tcase, a_malformed_message_about_files_only_delays_a_repair, 0,
                         sizeof s_garbles / sizeof *s_garbles);
    tcase_add_loop_test (tcase, a_node_that_was_away_fetches_only_what_it_lacks, 0, 3);
    tcase_add_test (tcase, a_slow_transfer_sends_each_block_once);
    tcase_add_test (tcase, a_full_follower_counts_as_down);
    tcase_add_loop_test (tcase, a_node_whose_files_are_deleted_stops_and_harms_nobody, 0, 8);
    tcase_add_test (tcase, a_leader_that_gave_up_a_dropped_file_takes_a_snapshot_that_it_can_send);
    suite_add_tcase (suite, tcase);
    tcase = tcase_create ("power cuts");
    tcase_add_loop_test (
        tcase, a_power_cut_at_any_step_of_a_snapshot_removal_or_transfer_loses_nothing, 0, 3);
    tcase_add_test (tcase,
                    a_power_cut_at_any_step_of_the_leader_after_an_acknowledgement_loses_nothing);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
