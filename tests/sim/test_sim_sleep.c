// A member returns to a sleeping group whose leader was added while it was away.
//
// The member has no address for that leader, so the leader's node cannot hear that it is back.

#include <check.h>
#include <stdlib.h>

#include "raft/group/raft_change.h"
#include "tests/run_suite.h"
#include "tests/sim/sim_lan.h"
#include "transport/protocol/protocol_operation.h"

enum { NODES = 4, AWAY = 1, NEWCOMER = 4, GROUP = 1, ELECTION_MS = 300, SETTLE_MS = 3000 };

// Each list is a string of node ids.
typedef struct {
    const char *voters;
    const char *observers;
} s_members_t;

static const struct {
    s_members_t before, after;
    bool is_encrypted;
    int timeouts; // The member has caught up after so many election timeouts.
} s_cases[] = {
    {{"123", ""}, {"1234", ""}, false, 5},     // A voter campaigns.
    {{"123", ""}, {"1234", ""}, true, 10 + 5}, // The others vouch for the leader only every 3 s.
    {{"23", "1"}, {"234", "1"}, false, 5},     // An observer asks the voters that it knows.
    {{"2", "1"}, {"4", "1"}, false, 40 + 5}    // No follower is left to tell the leader.
};

static sim_lan_t s_lan;
static raft_config_t s_founders;

static raft_config_t s_config (s_members_t members)
{
    raft_config_t config = {0};
    for (const char *id = members.voters; *id; id++) {
        sim_lan_list (&config, &config.voters, (uint32_t) (*id - '0'));
    }
    for (const char *id = members.observers; *id; id++) {
        sim_lan_list (&config, &config.observers, (uint32_t) (*id - '0'));
    }
    return config;
}

static void s_on_reply (void *argument, uint32_t client, const uint8_t *data, size_t bytes)
{
    (void) argument;
    (void) client;
    msgpack_cursor_t cursor = sim_wire_cursor (data, bytes);
    protocol_reply_t reply;
    ck_assert_int_eq (protocol_reply_next (&cursor, &reply), 1);
    ck_assert_msg (reply.code == 0, "refused with code %u: %.*s", reply.code,
                   (int) reply.message.bytes, (const char *) reply.message.data);
}

static void s_start (uint32_t id)
{
    const bool is_founder = raft_config_is_member (&s_founders, id);
    sim_lan_start (&s_lan.nodes[id], &(sim_node_options_t){
                                         .reply = s_on_reply,
                                         .segment_bytes = UINT64_C (64) * 1024,
                                         .snapshot_after_bytes = UINT64_C (64) * 1024,
                                         .in_flight_max = 1000,
                                         .store = {.limits = DTKV_LIMITS_DEFAULT},
                                         .election_timeout_ms = ELECTION_MS,
                                         .sleep_after_ms = ELECTION_MS,
                                         .bootstrap = is_founder ? &s_founders : NULL,
                                         .contacts = &s_founders,
                                         .net = s_lan.net,
                                         .groups = {{.group_id = GROUP}},
                                         .groups_count = 1,
                                     });
}

static raft_status_t s_status (uint32_t id)
{
    raft_status_t status;
    raft_core_status (sim_node_core (s_lan.nodes[id].node, GROUP), &status);
    return status;
}

// Send a request to the leader, and let the group settle. The body is consumed.
static void s_tell_leader (uint32_t operation, dt_buffer_t *body)
{
    const uint32_t leader = s_status (2).leader;
    ck_assert_uint_ne (leader, 0);
    sim_wire_send (
        sim_node_port (s_lan.nodes[leader].node), 1,
        &(protocol_request_t){
            .id = 1, .operation = operation, .group = GROUP, .body = {body->data, body->bytes}});
    dt_buffer_deinit (body);
    sim_lan_pass (&s_lan, SETTLE_MS);
}

static void s_change (raft_config_t config)
{
    dt_buffer_t body = {0};
    raft_change_write (&body, &config, PROTOCOL_CHANGE_AUTO_COMMIT, 0);
    s_tell_leader (PROTOCOL_CONFIG_PREPARE, &body);
}

static void s_have_newcomer_lead (s_members_t members)
{
    raft_config_t with_observer = s_founders;
    sim_lan_list (&with_observer, &with_observer.observers, NEWCOMER);
    s_change (with_observer);
    s_change (s_config (members));
    if (s_status (NEWCOMER).role != RAFT_LEADER) {
        dt_buffer_t body = {0};
        msgpack_write_array (&body, 2);
        msgpack_write_uint (&body, NEWCOMER);
        msgpack_write_uint (&body, 0);
        s_tell_leader (PROTOCOL_TRANSFER_LEADER, &body);
    }
    ck_assert_int_eq (s_status (NEWCOMER).role, RAFT_LEADER);
}

START_TEST (a_member_that_returns_finds_a_sleeping_leader_that_it_does_not_know)
{
    s_lan = (sim_lan_t){.count = NODES, .log_level = DT_LOG_INFO};
    s_lan.log = getenv ("SIM_LOG") ? sim_lan_print : NULL;
    sim_lan_init (&s_lan, 1);
    if (s_cases[_i].is_encrypted) {
        sim_net_encrypt (s_lan.net);
    }
    s_founders = s_config (s_cases[_i].before);
    for (uint32_t id = 1; id <= NODES; id++) {
        s_start (id);
    }
    sim_lan_pass (&s_lan, SETTLE_MS);
    ck_assert_uint_gt (s_status (AWAY).commit, 0);
    sim_lan_end (&s_lan.nodes[AWAY], sim_node_kill);
    sim_lan_pass (&s_lan, SETTLE_MS);
    s_have_newcomer_lead (s_cases[_i].after);
    ck_assert (s_status (NEWCOMER).asleep);

    s_start (AWAY);
    sim_lan_pass (&s_lan, (int64_t) s_cases[_i].timeouts * ELECTION_MS);
    ck_assert_uint_eq (s_status (AWAY).leader, NEWCOMER);
    ck_assert_uint_eq (s_status (AWAY).commit, s_status (NEWCOMER).commit);
    sim_lan_pass (&s_lan, SETTLE_MS);
    ck_assert (s_status (AWAY).asleep && s_status (NEWCOMER).asleep);
    sim_lan_deinit (&s_lan);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("sim_sleep");
    TCase *tests = tcase_create ("sim_sleep");
    tcase_add_loop_test (tests, a_member_that_returns_finds_a_sleeping_leader_that_it_does_not_know,
                         0, sizeof s_cases / sizeof *s_cases);
    suite_add_tcase (suite, tests);
    return run_suite (suite);
}
