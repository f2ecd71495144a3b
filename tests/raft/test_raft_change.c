// Configurations as administrators ask for them: what cannot be one is refused, and says why.

#include <check.h>
#include <string.h>

#include "raft/group/raft_change.h"
#include "tests/raft/one_leader.h"
#include "tests/run_suite.h"
#include "transport/peer/peer_book.h"
#include "transport/protocol/msgpack_writer.h"

// Voters 1 and 2; node 2 is at these addresses.
static const char *s_read_after (const raft_config_t *now, const char *peer, const char *service,
                                 raft_config_t *config)
{
    static raft_plan_t plan;
    raft_config_t wanted = raft_config_sole (1);
    raft_node_list_add (&wanted.voters, 2);
    raft_node_info_t other = {.id = 2};
    strcpy (other.peer, peer);
    strcpy (other.service, service);
    raft_config_describe (&wanted, &(raft_node_info_t){.id = 1,
                                                       .peer = "tcp://10.0.0.1:9331",
                                                       .service = "tcp://10.0.0.1:9332"});
    raft_config_describe (&wanted, &other);
    dt_buffer_t body = {0};
    raft_change_write (&body, &wanted, 0, 0);
    const char *why = raft_change_read ((msgpack_slice_t){body.data, body.bytes}, &plan);
    *config = plan.config;
    dt_buffer_deinit (&body);
    return why ? why : raft_change_judge (config, now);
}

static const char *s_read (const char *peer, const char *service, raft_config_t *config)
{
    return s_read_after (NULL, peer, service, config);
}

START_TEST (change_becomes_a_configuration)
{
    raft_config_t config;
    ck_assert_ptr_null (s_read ("tcp://b:9331", "tcp://b:9332", &config));
    ck_assert_uint_eq (config.voters.count, 2);
    ck_assert_str_eq (raft_config_node (&config, 2)->service, "tcp://b:9332");
    ck_assert_ptr_null (s_read ("ipc://@two", "", &config)); // clients of it are nobody's business
}
END_TEST

START_TEST (address_where_nobody_can_go_is_refused)
{
    static const char *const wrong[] = {
        "b:9331",    "tcp://b",         "tcp://b:70000", "tcp://*:9331", "tcp://b:*",
        "tcp://b:0", "tcp://[::]:9331", "http://b:9331", "ipc://*",      "tcp://0.0.0.0:9331"};
    raft_config_t config;
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++) {
        const char *why = s_read (wrong[i], "tcp://b:9332", &config);
        ck_assert_msg (why && strstr (why, "looks like"), "%s: %s", wrong[i], why);
        why = s_read ("tcp://b:9331", wrong[i], &config);
        ck_assert_msg (why && strstr (why, "looks like"), "%s: %s", wrong[i], why);
    }
}
END_TEST

START_TEST (address_the_group_has_already_may_stay)
{
    raft_config_t now = {0}, config;
    raft_node_list_add (&now.voters, 2);
    raft_config_describe (
        &now, &(raft_node_info_t){.id = 2, .peer = "tcp://b:9331", .service = "tcp://*:9332"});
    ck_assert_ptr_null (s_read_after (&now, "tcp://b:9331", "tcp://*:9332", &config));
    ck_assert_ptr_nonnull (s_read_after (&now, "tcp://b:9331", "tcp://*:9333", &config));
    ck_assert_ptr_nonnull (s_read_after (&now, "tcp://*:9331", "tcp://*:9332", &config));
}
END_TEST

START_TEST (node_that_others_cannot_reach_is_refused)
{
    raft_config_t config;
    const char *why = s_read ("", "tcp://b:9332", &config);
    ck_assert (why && strstr (why, "no address for peer traffic"));
}
END_TEST

START_TEST (node_that_is_alone_needs_no_address)
{
    raft_config_t config = raft_config_sole (1);
    raft_config_describe (&config, &(raft_node_info_t){.id = 1});
    ck_assert_ptr_null (raft_change_judge (&config, NULL));
}
END_TEST

START_TEST (change_cut_anywhere_is_refused)
{
    static raft_plan_t plan;
    raft_config_t config = raft_config_sole (1);
    raft_config_describe (&config, &(raft_node_info_t){.id = 1, .peer = "tcp://a:1"});
    config.settings = group_settings_one (GROUP_SETTING_SLEEP_AFTER, 5000);
    dt_buffer_t body = {0};
    raft_change_write (&body, &config, 0, 900);
    ck_assert_ptr_null (raft_change_read ((msgpack_slice_t){body.data, body.bytes}, &plan));
    for (size_t bytes = 0; bytes < body.bytes; bytes++) {
        ck_assert_ptr_nonnull (raft_change_read ((msgpack_slice_t){body.data, bytes}, &plan));
    }
    dt_buffer_deinit (&body);
}
END_TEST

// [ voters 1 .. count, [], [ [ 1, an endpoint of so many bytes, "" ] ] ]
static bool s_takes (uint32_t count, size_t endpoint_bytes)
{
    static raft_plan_t plan;
    uint32_t ids[40];
    char endpoint[100] = "";
    for (uint32_t i = 0; i < count; i++) {
        ids[i] = i + 1;
    }
    memset (endpoint, 'x', endpoint_bytes);
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 3);
    protocol_ids_write (&body, ids, count);
    protocol_ids_write (&body, NULL, 0);
    msgpack_write_array (&body, 1);
    protocol_place_write (&body, 1, endpoint, "", 0);
    const char *why = raft_change_read ((msgpack_slice_t){body.data, body.bytes}, &plan);
    dt_buffer_deinit (&body);
    return !why;
}

START_TEST (more_than_32_nodes_or_95_bytes_are_refused)
{
    ck_assert (s_takes (32, 95));
    ck_assert (!s_takes (33, 95));
    ck_assert (!s_takes (32, 96));
    ck_assert (!s_takes (0, 95));
}
END_TEST

// Node 3 is on record at an address of its own. It has announced the one at which nodes 1 and 2 run.
START_TEST (member_that_announced_a_taken_address_blocks_no_change)
{
    leader_open ((leader_setup_t){.voters = 123});
    raft_config_t target = {0};
    raft_config_describe (&target, &(raft_node_info_t){.id = 3, .peer = "tcp://c:1"});
    leader_change ((raft_change_t){.kind = RAFT_CHANGE_MOVE, .target = &target});
    leader_ack (2);
    const raft_node_info_t third = *raft_config_node (leader_config (), 3);
    ck_assert_str_eq (third.peer, "tcp://c:1");

    static const dt_env_t quiet = {.log_level = DT_LOG_ERROR};
    peer_book_t *book = peer_book_new (&(peer_book_options_t){.env = &quiet, .node_id = 1});
    ck_assert_int_eq (peer_book_open (book, NULL, 0), 0);
    target = *leader_config ();
    raft_config_describe (&target, &(raft_node_info_t){.id = 3, .peer = "tcp://n:1"});
    raft_config_describe (&target, &(raft_node_info_t){.id = 4, .peer = "tcp://d:1"});
    ck_assert_ptr_nonnull (raft_change_judge_places (&target, core, book));

    peer_announcement_t moved = {.node_id = 3, .directory_id = third.directory_id, .serial = 1};
    peer_announcement_move (&moved, PEER_FOR_NODES, "tcp://c:1");
    peer_announcement_move (&moved, PEER_FOR_NODES, "tcp://n:1");
    peer_book_take (book, &moved, third.directory_id);
    ck_assert_ptr_null (raft_change_judge_places (&target, core, book));

    raft_config_describe (&target, &(raft_node_info_t){.id = 4, .peer = "tcp://n:1"});
    ck_assert_ptr_nonnull (raft_change_judge_places (&target, core, book));
    peer_book_destroy (&book);
    one_core_end ();
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("raft_change");
    TCase *tcase = tcase_create ("changes");
    tcase_add_test (tcase, change_becomes_a_configuration);
    tcase_add_test (tcase, address_where_nobody_can_go_is_refused);
    tcase_add_test (tcase, address_the_group_has_already_may_stay);
    tcase_add_test (tcase, node_that_others_cannot_reach_is_refused);
    tcase_add_test (tcase, node_that_is_alone_needs_no_address);
    tcase_add_test (tcase, change_cut_anywhere_is_refused);
    tcase_add_test (tcase, more_than_32_nodes_or_95_bytes_are_refused);
    tcase_add_test (tcase, member_that_announced_a_taken_address_blocks_no_change);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
