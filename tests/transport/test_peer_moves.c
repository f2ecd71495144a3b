// Where the link to node 2 leads, and whose word about that node's address counts.

#include <check.h>
#include <stdio.h>
#include <string.h>

#include "tests/run_suite.h"
#include "transport/peer/peer_moves.h"
#include "transport/protocol/msgpack_writer.h"

#define MS(n) (INT64_C (1000000) * (n))
#define OLD   "tcp://old:9331"
#define NEW   "tcp://new:9331"

enum { NODE = 2, DIRECTORY = 22, BOOT = 7 };

static const curve_key_t s_key = {{2, 1}};
static const dt_env_t s_env = {.log_level = DT_LOG_ERROR};
static peer_port_t s_port;
static peer_links_t s_links;
static peer_table_t s_table;
static peer_link_t *s_peer;
static int64_t s_now_ns;

static int s_connect (peer_port_t *port, uint32_t node_id, const char *endpoint)
{
    (void) port;
    (void) node_id;
    (void) endpoint;
    return 0;
}

static void s_name (uint32_t group_id, const char *endpoint)
{
    if (!peer_table_group (&s_table, group_id)) {
        peer_table_add_group (&s_table, group_id, NULL);
    }
    peer_node_t node = {.node_id = NODE, .member = true, .key = s_key, .directory_id = DIRECTORY};
    snprintf (node.endpoint, sizeof node.endpoint, "%s", endpoint);
    peer_table_name (&s_table, &(peer_nodes_t){.group_id = group_id, .count = 1, .nodes = &node},
                     s_now_ns);
}

static void s_setup (void)
{
    s_now_ns = MS (1000000);
    s_port = (peer_port_t){.closed = true, .connect = s_connect};
    s_links = (peer_links_t){.env = &s_env,
                             .port = &s_port,
                             .node_id = 1,
                             .boot_id = 1,
                             .bytes_max = 1000,
                             .dead_after_ns = MS (3000)};
    s_links.book = peer_book_new (&(peer_book_options_t){.env = &s_env, .node_id = 1});
    ck_assert_int_eq (peer_book_open (s_links.book, NULL, 0), 0);
    s_table = (peer_table_t){.links = &s_links};
    s_name (1, OLD);
    s_peer = peer_table_find (&s_table, NODE);
    peer_moves_tick (&s_table, s_now_ns);
}

static void s_teardown (void)
{
    peer_table_deinit (&s_table);
    peer_book_destroy (&s_links.book);
}

// A process with this key and data directory offers NEW, and announces that it has left OLD.
static void s_announce (const curve_key_t *key, uint64_t directory_id, bool is_verified)
{
    peer_announcement_t announcement = {
        .node_id = NODE, .directory_id = directory_id, .serial = 1, .address = {OLD, ""}};
    peer_announcement_move (&announcement, PEER_FOR_NODES, NEW);
    dt_buffer_t body = {0};
    peer_whereabouts_write (&(peer_whereabouts_t){.directory_id = directory_id, .offers = {NEW}},
                            &body);
    msgpack_write_array (&body, 1);
    peer_announcement_write (&announcement, &body);
    const peer_part_t part = {.data = body.data, .bytes = body.bytes};
    (void) peer_link_is_proven (s_peer, key ? peer_known_who (NODE, key) : 0, BOOT, s_now_ns);
    peer_moves_take_offers (s_peer, &part, BOOT, s_now_ns);
    if (is_verified) {
        peer_moves_take_news (&s_table, s_peer, &part, s_now_ns);
    }
    dt_buffer_deinit (&body);
}

// Nobody takes what the link sends, for this long.
static void s_fail_for (int64_t ns)
{
    s_peer->refused_ns[PEER_CONTROL] = s_now_ns;
    s_now_ns += ns;
    peer_moves_tick (&s_table, s_now_ns);
}

START_TEST (an_offer_is_tried_only_once_the_recorded_address_has_failed)
{
    s_announce (&s_key, DIRECTORY, false);
    s_fail_for (MS (900));
    ck_assert_str_eq (s_peer->endpoint, OLD);
    s_fail_for (MS (100));
    ck_assert_str_eq (s_peer->endpoint, NEW);
    ck_assert_str_eq (peer_search_report (&s_peer->search, NEW).failed.peer, OLD);
    ck_assert (peer_moves_is_impostor (s_peer, DIRECTORY + 1));
    ck_assert (!peer_moves_is_impostor (s_peer, DIRECTORY));
}
END_TEST

START_TEST (another_key_or_data_directory_cannot_move_a_node)
{
    s_announce (NULL, DIRECTORY, true);
    s_announce (&(curve_key_t){{3, 1}}, DIRECTORY, true);
    s_announce (&s_key, DIRECTORY + 1, true);
    s_port.closed = false;
    s_announce (NULL, DIRECTORY + 1, true);
    s_fail_for (MS (1000));
    ck_assert_str_eq (s_peer->endpoint, OLD);
    ck_assert_uint_eq (peer_book_find (s_links.book, NODE, 0).serial, 0);
}
END_TEST

START_TEST (no_record_brings_an_old_address_back_but_a_proxy_is_used)
{
    s_announce (&s_key, DIRECTORY, true);
    peer_moves_tick (&s_table, s_now_ns);
    ck_assert_str_eq (s_peer->endpoint, NEW);
    s_name (1, NEW);
    s_name (1, OLD);
    s_name (2, OLD);
    s_name (PEER_GROUP_OF_NODE, OLD);
    s_fail_for (MS (1000));
    ck_assert_str_eq (s_peer->endpoint, NEW);
    s_name (1, "tcp://proxy:1");
    s_name (2, OLD);
    ck_assert_str_eq (s_peer->endpoint, "tcp://proxy:1");
}
END_TEST

START_TEST (corrected_settings_find_a_node_at_an_address_that_it_had_left)
{
    s_announce (&s_key, DIRECTORY, true);
    peer_moves_tick (&s_table, s_now_ns);
    s_peer->search.hint = peer_address_of (OLD, NULL);
    ck_assert_str_eq (s_peer->endpoint, NEW);
    s_fail_for (MS (1000));
    ck_assert_str_eq (s_peer->endpoint, OLD);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("peer_moves");
    TCase *tests = tcase_create ("peer_moves");
    tcase_add_checked_fixture (tests, s_setup, s_teardown);
    tcase_add_test (tests, an_offer_is_tried_only_once_the_recorded_address_has_failed);
    tcase_add_test (tests, another_key_or_data_directory_cannot_move_a_node);
    tcase_add_test (tests, no_record_brings_an_old_address_back_but_a_proxy_is_used);
    tcase_add_test (tests, corrected_settings_find_a_node_at_an_address_that_it_had_left);
    suite_add_tcase (suite, tests);
    return run_suite (suite);
}
