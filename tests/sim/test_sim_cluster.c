// Three whole nodes driven by hand: faults that chance brings together too rarely.
//
// The program is compiled with the planted bugs; none is active unless a test plants it, and then
// what the test before it says is no longer so.

#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_error.h"
#include "base/dt_planted.h"
#include "tests/run_suite.h"
#include "tests/sim/sim_lan.h"
#include "transport/peer/peer_protocol.h"
#include "transport/protocol/protocol_operation.h"
#include "transport/protocol/protocol_reply.h"
#include "transport/protocol/protocol_request.h"

enum {
    NODES = 3,
    GROUP = 1,
    OWN = 10,
    CLIENT = 5,
    ELECTION_MS = 500,
    SLEEP_MS = 200,
    WAIT_MS = 20000
};

#define MS INT64_C (1000000)

typedef struct s_world s_world_t;

typedef sim_lan_node_t s_node_t;

struct s_world {
    sim_lan_t lan;
    raft_config_t config;
    bool own;               // each node hosts group OWN + id too, of which the others know nothing
    uint32_t group;         // that is asked
    uint8_t read_mode;      // and how
    uint64_t reserve_bytes; // of the disks
    s_node_t *nodes;        // of the lan; [id - 1]
    uint64_t last_id;       // of requests
    uint64_t asked;         // the last request
    bool answered;          // the last one was
    uint32_t code;          // and how
    uint64_t named;         // the node that the answer names
    char value[16];         // what a get found
};

// --- the world -----------------------------------------------------------------------------------

static void s_on_reply (void *argument, uint32_t client, const uint8_t *data, size_t bytes)
{
    s_world_t *self = argument;
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, data, bytes);
    protocol_reply_t reply;
    ck_assert_uint_eq (client, CLIENT);
    ck_assert_int_eq (protocol_reply_next (&cursor, &reply), 1);
    if (reply.id != self->asked) {
        return; // nobody waits for it any more
    }
    self->answered = true;
    self->code = reply.code;
    self->named = reply.leader_node_id;
    msgpack_cursor_init (&cursor, reply.body.data, reply.body.bytes);
    if (reply.code == 0 && msgpack_cursor_array (&cursor) >= 2) {
        msgpack_cursor_uint (&cursor);
        msgpack_slice_t found = msgpack_cursor_bytes (&cursor);
        snprintf (self->value, sizeof self->value, "%.*s", (int) found.bytes,
                  (const char *) found.data);
    }
}

// Start a node, with the disk that it had before if there is one.
static void s_start_node (s_world_t *self, uint32_t id)
{
    sim_lan_start (&self->nodes[id - 1], &(sim_node_options_t){
        .reply = s_on_reply,
        .reply_argument = self,
        .reserve_bytes = self->reserve_bytes,
        .segment_bytes = 64 * 1024,
        .snapshot_after_bytes = 64 * 1024,
        .in_flight_max = 1000,
        .store = {.limits = DTKV_LIMITS_DEFAULT},
        .election_timeout_ms = ELECTION_MS,
        .sleep_after_ms = SLEEP_MS,
        .bootstrap = &self->config,
        .net = self->lan.net,
        .groups = {{.group_id = GROUP}, {.group_id = OWN + id}},
        .groups_count = self->own ? 2 : 1,
    });
}

static void s_init_world (s_world_t *self, uint64_t seed)
{
    *self = (s_world_t){.lan = {.count = NODES, .log_level = DT_LOG_INFO}, .group = GROUP};
    self->lan.log = getenv ("SIM_LOG") ? sim_lan_print : NULL; // nodes that are killed say a lot
    self->nodes = &self->lan.nodes[1];
    sim_lan_init (&self->lan, seed);
    for (uint32_t id = 1; id <= NODES; id++) {
        sim_lan_list (&self->config, &self->config.voters, id);
    }
}

static void s_init (s_world_t *self)
{
    s_init_world (self, 1);
    for (uint32_t id = 1; id <= NODES; id++) {
        s_start_node (self, id);
    }
}

// Let time pass until what() is so; false: it is not so after wait_ms.
static bool s_wait (s_world_t *self, bool (*what) (s_world_t *), int64_t wait_ms)
{
    int64_t until_ns = fiber_backend_sim_now_ns (self->lan.backend) + wait_ms * MS;
    while (!what (self) && fiber_backend_sim_now_ns (self->lan.backend) < until_ns) {
        ck_assert_uint_eq (sim_lan_step (&self->lan, until_ns), 0);
    }
    return what (self);
}

// --- what tests ask ------------------------------------------------------------------------------

static raft_status_t s_status (const s_node_t *node)
{
    const raft_core_t *core = node->node ? sim_node_core (node->node, GROUP) : NULL;
    raft_status_t status = {0};
    if (core) {
        raft_core_status (core, &status);
    }
    return status;
}

// The node that leads and is not frozen; NULL: none.
static s_node_t *s_leader (s_world_t *self)
{
    for (uint32_t i = 0; i < NODES; i++) {
        raft_status_t status = s_status (&self->nodes[i]);
        if (!self->nodes[i].frozen && status.role == RAFT_LEADER && status.ready) {
            return &self->nodes[i];
        }
    }
    return NULL;
}

static bool s_is_led (s_world_t *self)
{
    return s_leader (self) != NULL;
}

// A new leader refuses clients until it has applied its log, and so knows the access rules.
static bool s_serves (s_world_t *self)
{
    return s_is_led (self) && sim_node_ready (s_leader (self)->node);
}

static bool s_never (s_world_t *self)
{
    (void) self;
    return false;
}

static bool s_is_answered (s_world_t *self)
{
    return self->answered;
}

static bool s_all_sleep (s_world_t *self)
{
    bool all = true;
    for (uint32_t i = 0; i < NODES; i++) {
        all = all && s_status (&self->nodes[i]).asleep;
    }
    return all;
}

static void s_write_request (s_world_t *self, dt_buffer_t *frame, uint16_t operation,
                             const char *key, const char *value)
{
    dt_buffer_t body = {0};
    self->asked = ++self->last_id;
    msgpack_write_array (&body, value ? 2 : 1);
    msgpack_write_text (&body, key);
    if (value) {
        msgpack_write_text (&body, value);
    }
    protocol_request_write (frame, &(protocol_request_t){.id = self->asked,
                                                         .operation = operation,
                                                         .group = self->group,
                                                         .timeout_ms = 2000,
                                                         .read_mode = self->read_mode,
                                                         .body = {body.data, body.bytes}});
    dt_buffer_deinit (&body);
}

static void s_send (s_world_t *self, s_node_t *node, dt_buffer_t *frame)
{
    self->answered = false;
    sim_port_push (sim_node_port (node->node), CLIENT, frame->data, frame->bytes);
    dt_buffer_deinit (frame);
}

// Ask a node for something about a key, with a value if there is one; the answer comes later.
static void s_ask_for (s_world_t *self, s_node_t *node, uint16_t operation, const char *key,
                       const char *value)
{
    dt_buffer_t frame = {0};
    s_write_request (self, &frame, operation, key, value);
    s_send (self, node, &frame);
}

// Ask a node for a key, or give it a value.
static void s_ask (s_world_t *self, s_node_t *node, const char *key, const char *value)
{
    s_ask_for (self, node, value ? PROTOCOL_PUT : PROTOCOL_GET, key, value);
}

static void s_put (s_world_t *self, const char *key, const char *value)
{
    ck_assert (s_wait (self, s_serves, WAIT_MS));
    s_ask (self, s_leader (self), key, value);
    ck_assert (s_wait (self, s_is_answered, WAIT_MS));
    ck_assert_uint_le (self->code, 3); // made, or replaced
}

// --- a leader that stood still -------------------------------------------------------------------

// A leader stands still, as under SIGSTOP, and is cut off. Another one takes a write. What does the
// first one answer that was asked in the moment it wakes up?
static bool s_woken_leader_serves_old (void)
{
    s_world_t world;
    s_init (&world);
    s_put (&world, "key", "old");
    s_wait (&world, s_never, 200); // so that all nodes know that there are no access rules
    s_node_t *first = s_leader (&world);
    first->frozen = true;
    for (uint32_t id = 1; id <= NODES; id++) {
        sim_net_cut (world.lan.net, first->id, id, true);
        sim_net_cut (world.lan.net, id, first->id, true);
    }
    s_put (&world, "key", "new");
    s_ask (&world, first, "key", NULL);
    first->frozen = false;
    ck_assert (s_wait (&world, s_is_answered, WAIT_MS));
    bool old = world.code == 0 && strcmp (world.value, "old") == 0;
    sim_lan_deinit (&world.lan);
    return old;
}

START_TEST (a_leader_that_wakes_up_replaced_serves_nothing_old) // [LEASE-4]
{
    ck_assert (!s_woken_leader_serves_old ());
}
END_TEST

START_TEST (clock_of_the_timer_is_found)
{
    dt_planted_bug = DT_PLANTED_CLOCK_OF_THE_TIMER;
    ck_assert (s_woken_leader_serves_old ());
}
END_TEST

// --- a leader that dies while all sleep ----------------------------------------------------------

static bool s_sleepers_replace_their_leader (void)
{
    s_world_t world;
    s_init (&world);
    s_put (&world, "key", "value");
    ck_assert (s_wait (&world, s_all_sleep, WAIT_MS));
    for (uint32_t i = 0; i < NODES; i++) {
        if (s_status (&world.nodes[i]).role == RAFT_LEADER) {
            sim_lan_end (&world.nodes[i], sim_node_kill);
        }
    }
    bool replaced = s_wait (&world, s_is_led, 3 * ELECTION_MS);
    sim_lan_deinit (&world.lan);
    return replaced;
}

START_TEST (a_leader_that_dies_while_all_sleep_is_replaced_at_once) // [RAFT-33]
{
    ck_assert (s_sleepers_replace_their_leader ());
}
END_TEST

START_TEST (wake_up_lost_is_found)
{
    dt_planted_bug = DT_PLANTED_WAKE_UP_LOST;
    ck_assert (!s_sleepers_replace_their_leader ());
}
END_TEST

// --- disks that are full -------------------------------------------------------------------------

enum { LONG_BYTES = 8000, KEYS = 20, TRIES = 200 };

static const char *s_long_value (void)
{
    static char value[LONG_BYTES + 1];
    memset (value, 'v', LONG_BYTES);
    return value;
}

// Give a key a long value, or take it away; the code.
static uint32_t s_write_long (s_world_t *self, int key, bool removes)
{
    char path[16];
    snprintf (path, sizeof path, "long-%d", key);
    s_node_t *leader = s_leader (self);
    if (!leader) {
        return -DT_ERR_NOT_READY;
    }
    s_ask_for (self, leader, removes ? PROTOCOL_REMOVE : PROTOCOL_PUT, path,
               removes ? NULL : s_long_value ());
    ck_assert (s_wait (self, s_is_answered, WAIT_MS));
    return self->code;
}

static void s_leave_room (s_world_t *self, uint64_t bytes)
{
    for (uint32_t i = 0; i < NODES; i++) {
        vfs_sim_disk_t *disk = self->nodes[i].disk;
        vfs_sim_set_faults (
            disk, &(vfs_sim_faults_t){.capacity_bytes = vfs_sim_used_bytes (disk) + bytes});
    }
}

// Whether the leader stays and answers reads while entries wait for room.
static bool s_full_leader_reads (void)
{
    s_world_t world;
    s_init (&world);
    s_put (&world, "key", "value");
    s_leave_room (&world, 0);
    dt_buffer_t frame = {0};
    for (int i = 0; i < KEYS; i++) { // more than the log has room for, before it can say so
        s_write_request (&world, &frame, PROTOCOL_PUT, "long", s_long_value ());
    }
    s_send (&world, s_leader (&world), &frame);
    s_wait (&world, s_never, 10 * ELECTION_MS);
    s_node_t *leader = s_leader (&world);
    bool reads = leader && s_status (leader).hard_state.term == 1;
    if (reads) {
        ck_assert_uint_lt (s_status (leader).durable, s_status (leader).last);
        s_ask (&world, leader, "key", NULL);
        reads = s_wait (&world, s_is_answered, ELECTION_MS) && world.code == 0;
    }
    sim_lan_deinit (&world.lan);
    return reads;
}

START_TEST (leaders_of_full_disks_stay_and_answer_reads)
{
    ck_assert (s_full_leader_reads ());
}
END_TEST

START_TEST (full_is_stalled_is_found)
{
    dt_planted_bug = DT_PLANTED_FULL_IS_STALLED;
    ck_assert (!s_full_leader_reads ());
}
END_TEST

START_TEST (a_cluster_with_full_disks_frees_itself)
{
    s_world_t world;
    s_init_world (&world, 1);
    world.reserve_bytes = 256 * 1024;
    for (uint32_t id = 1; id <= NODES; id++) {
        s_start_node (&world, id);
    }
    s_put (&world, "key", "value");
    s_leave_room (&world, 256 * 1024);
    int keys = 0;
    uint32_t code = 0;
    for (int tries = 0; tries < TRIES && code != -DT_ERR_NO_SPACE; tries++) {
        code = s_write_long (&world, keys, false);
        keys += code <= 3;
        s_wait (&world, s_never, code <= 3 ? 0 : 100); // leaders leave disks that are fuller
    }
    ck_assert_uint_eq (code, -DT_ERR_NO_SPACE);
    for (int key = 0; key < keys; key++) {
        ck_assert_uint_eq (s_write_long (&world, key, true), 0);
    }
    for (int tries = 0; tries < TRIES && code > 3; tries++) {
        s_wait (&world, s_never, 100);
        code = s_write_long (&world, 0, false);
    }
    ck_assert_uint_le (code, 3);
    sim_lan_deinit (&world.lan);
}
END_TEST

// --- a node that restarts without the others -----------------------------------------------------

// What the first leader answers stale reads with, once it does, after a power cut of all. rested:
// clients had stayed away before.
static uint32_t s_lone_node_answers (bool rested)
{
    s_world_t world;
    s_init (&world);
    s_put (&world, "other", "value");
    ck_assert (s_wait (&world, s_all_sleep, WAIT_MS));
    s_put (&world, "key", "value");
    ck_assert (!rested || s_wait (&world, s_all_sleep, WAIT_MS));
    uint32_t id = s_leader (&world)->id;
    for (uint32_t i = 0; i < NODES; i++) {
        sim_lan_end (&world.nodes[i], sim_node_crash);
    }
    s_start_node (&world, id);
    world.read_mode = PROTOCOL_READ_STALE;
    int64_t until_ns = fiber_backend_sim_now_ns (world.lan.backend) + 6 * ELECTION_MS * MS;
    do {
        s_wait (&world, s_never, 10);
        s_ask (&world, &world.nodes[id - 1], "key", NULL);
        ck_assert (s_wait (&world, s_is_answered, WAIT_MS));
    } while (world.code >= 64 && fiber_backend_sim_now_ns (world.lan.backend) < until_ns);
    sim_lan_deinit (&world.lan);
    return world.code;
}

START_TEST (a_node_left_alone_shows_after_a_power_cut_what_it_had)
{
    ck_assert_uint_eq (s_lone_node_answers (true), 0);
}
END_TEST

START_TEST (a_node_left_alone_does_not_say_that_the_last_write_never_was)
{
    ck_assert_uint_eq (s_lone_node_answers (false), -DT_ERR_NOT_READY);
}
END_TEST

// Each write stores its own time. The power cut comes at ten points of a second, and each node in turn
// restarts alone.
START_TEST (a_node_left_alone_lacks_at_most_the_last_second_of_writes)
{
    s_world_t world;
    s_init (&world);
    s_put (&world, "time", "0");
    const int64_t start_ns = fiber_backend_sim_now_ns (world.lan.backend);
    long last_ms = 0;
    while (last_ms < 2000 + 100 * _i) {
        char value[24];
        s_wait (&world, s_never, 20);
        last_ms = (fiber_backend_sim_now_ns (world.lan.backend) - start_ns) / MS;
        snprintf (value, sizeof value, "%ld", last_ms);
        s_put (&world, "time", value);
    }
    for (uint32_t i = 0; i < NODES; i++) {
        sim_lan_end (&world.nodes[i], sim_node_crash);
    }
    world.read_mode = PROTOCOL_READ_STALE;
    for (uint32_t i = 0; i < NODES; i++) {
        s_start_node (&world, i + 1);
        s_wait (&world, s_never, 11 * ELECTION_MS);
        s_ask (&world, &world.nodes[i], "time", NULL);
        ck_assert (s_wait (&world, s_is_answered, WAIT_MS));
        ck_assert_uint_eq (world.code, 0);
        ck_assert_int_le (last_ms - strtol (world.value, NULL, 10), 1000);
        sim_lan_end (&world.nodes[i], sim_node_crash);
    }
    sim_lan_deinit (&world.lan);
}
END_TEST

START_TEST (stale_goes_back_is_found)
{
    dt_planted_bug = DT_PLANTED_STALE_GOES_BACK;
    ck_assert_uint_eq (s_lone_node_answers (false), DTKV_NOT_FOUND);
}
END_TEST

// --- who has which group -------------------------------------------------------------------------

START_TEST (nodes_that_begin_together_hear_what_each_other_one_hosts)
{
    s_world_t world;
    s_init_world (&world, (uint64_t) _i);
    world.own = true;
    for (uint32_t id = 1; id <= NODES; id++) {
        s_start_node (&world, id);
        s_wait (&world, s_never, 10 * _i);
    }
    s_wait (&world, s_never, 5000);
    for (uint32_t asked = 1; asked <= NODES; asked++) {
        for (uint32_t id = 1; id <= NODES; id++) {
            if (id != asked) {
                world.group = OWN + id;
                s_ask (&world, &world.nodes[asked - 1], "key", NULL);
                ck_assert (s_wait (&world, s_is_answered, WAIT_MS));
                ck_assert_uint_eq (world.code, 67);
                ck_assert_uint_eq (world.named, id);
            }
        }
    }
    sim_lan_deinit (&world.lan);
}
END_TEST

// --- who was taken out ---------------------------------------------------------------------------

// Say to a node, as one that has the cluster's key and is no member, that it leads in a new term.
static void s_claim_to_lead (peer_port_t *port, const s_node_t *to, uint64_t term)
{
    dt_buffer_t frame = {0}, body = {0};
    msgpack_write_array (&body, 5); // nothing before it, nothing committed, round 1, no entries
    for (uint32_t i = 0; i < 5; i++) {
        msgpack_write_uint (&body, i == 3);
    }
    peer_header_write (&frame, &(peer_header_t){.cluster_id = SIM_NODE_CLUSTER_ID,
                                                .from = NODES + 1,
                                                .to = to->id,
                                                .boot_id = 4711,
                                                .epoch = 1});
    peer_part_write (&frame, GROUP, RAFT_MESSAGE_APPEND, term, body.bytes);
    dt_buffer_append (&frame, body.data, body.bytes);
    ck_assert_int_eq (port->send (port, to->id, PEER_CONTROL, &frame), 0);
    dt_buffer_deinit (&frame);
    dt_buffer_deinit (&body);
}

static bool s_stranger_deposes_the_leader (void)
{
    s_world_t world;
    s_init_world (&world, 1);
    sim_net_encrypt (world.lan.net);
    for (uint32_t id = 1; id <= NODES; id++) {
        s_start_node (&world, id);
    }
    s_put (&world, "key", "value");
    s_node_t *leader = s_leader (&world);
    uint64_t term = s_status (leader).hard_state.term;
    peer_port_t *port = sim_net_open (world.lan.net, NODES + 1, "tcp://node-4:9331");
    ck_assert_int_eq (port->connect (port, leader->id, leader->address.peer), 0);
    ck_assert (!s_wait (&world, s_never, 100));
    s_claim_to_lead (port, leader, term + 1);
    ck_assert (!s_wait (&world, s_never, 100));
    bool deposed = s_status (leader).hard_state.term != term;
    port->close (&port);
    sim_lan_deinit (&world.lan);
    return deposed;
}

START_TEST (who_is_no_member_deposes_no_leader_though_it_has_the_clusters_key)
{
    ck_assert (!s_stranger_deposes_the_leader ());
}
END_TEST

START_TEST (strangers_believed_is_found)
{
    dt_planted_bug = DT_PLANTED_STRANGERS_BELIEVED;
    ck_assert (s_stranger_deposes_the_leader ());
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("sim_cluster");
    TCase *tests = tcase_create ("sim_cluster");
    tcase_add_test (tests, a_leader_that_wakes_up_replaced_serves_nothing_old);
    tcase_add_test (tests, clock_of_the_timer_is_found);
    tcase_add_test (tests, a_leader_that_dies_while_all_sleep_is_replaced_at_once);
    tcase_add_test (tests, wake_up_lost_is_found);
    tcase_add_test (tests, leaders_of_full_disks_stay_and_answer_reads);
    tcase_add_test (tests, full_is_stalled_is_found);
    tcase_add_test (tests, a_cluster_with_full_disks_frees_itself);
    tcase_add_test (tests, a_node_left_alone_shows_after_a_power_cut_what_it_had);
    tcase_add_loop_test (tests, a_node_left_alone_lacks_at_most_the_last_second_of_writes, 0, 10);
    tcase_add_test (tests, a_node_left_alone_does_not_say_that_the_last_write_never_was);
    tcase_add_test (tests, stale_goes_back_is_found);
    tcase_add_loop_test (tests, nodes_that_begin_together_hear_what_each_other_one_hosts, 1, 10);
    tcase_add_test (tests, who_is_no_member_deposes_no_leader_though_it_has_the_clusters_key);
    tcase_add_test (tests, strangers_believed_is_found);
    suite_add_tcase (suite, tests);
    return run_suite (suite);
}
