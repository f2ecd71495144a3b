// Which requests are recorded as administrative acts, and how a flood of refusals is bounded.

#include <check.h>
#include <stdio.h>
#include <string.h>

#include "base/dt_escape.h"
#include "dtkv/server/audit/node_acts.h"
#include "tests/run_suite.h"
#include "transport/protocol/protocol_catalog.h"

enum { DENIED = -DT_ERR_DENIED };

static int64_t s_clock_ns;
static int s_lines;
static char s_last[1024];
static dt_buffer_t s_details; // What follows the last colon of each line.
static rules_board_t *s_rules;
static node_acts_t *s_acts;

static int64_t s_now (const dt_env_t *env)
{
    (void) env;
    return s_clock_ns;
}

static void s_log (const dt_env_t *env, dt_log_level_t level, const char *line)
{
    (void) env;
    (void) level;
    s_lines++;
    snprintf (s_last, sizeof s_last, "%s", line);
    dt_buffer_printf (&s_details, "%s", strrchr (line, ':') + 2);
}

static const dt_env_t s_env = {.now_ns = s_now, .wall_ms = s_now, .log = s_log};

static void s_begin (void)
{
    s_clock_ns = 0;
    s_rules = rules_board_new (&(rules_board_options_t){0});
    s_acts = node_acts_new (&s_env, NULL, s_rules);
}

static void s_end (void)
{
    node_acts_destroy (&s_acts);
    rules_board_destroy (&s_rules);
    dt_buffer_deinit (&s_details);
}

// Pass an answered request along the way that a net actor passes it. Returns the lines it causes.
static int s_answer (net_act_t request)
{
    net_witnessed_t witnessed = {0};
    s_lines = 0;
    if (net_is_worth_witnessing (request.operation, request.code)) {
        net_witnessed_add (&witnessed, &request, (msgpack_slice_t){0});
    }
    ck_assert_uint_eq (witnessed.denied, request.code == DENIED);
    net_witnessed_tell (&witnessed, &(net_witness_t){s_acts, node_acts_take_request});
    net_witnessed_deinit (&witnessed);
    return s_lines;
}

static int s_refuse (uint64_t who)
{
    return s_answer ((net_act_t){.who = who, .operation = PROTOCOL_GROUP_REMOVE, .code = DENIED});
}

START_TEST (each_operation_that_needs_operate_or_admin_is_recorded)
{
    char unrecorded[200] = "";
    for (uint32_t operation = 0; operation < PROTOCOL_ROWS; operation++) {
        const protocol_row_t *row = protocol_row (operation);
        int lines =
            row && (row->right == PROTOCOL_RIGHT_OPERATE || row->right == PROTOCOL_RIGHT_ADMIN);
        ck_assert_int_eq (s_answer ((net_act_t){.who = 2, .operation = operation, .code = DENIED}),
                          lines);
        int done = s_answer ((net_act_t){.who = 2, .operation = operation});
        ck_assert_int_le (done, lines);
        if (done < lines) {
            size_t used = strlen (unrecorded);
            snprintf (unrecorded + used, sizeof unrecorded - used, "%s ", row->name);
        }
    }
    // Only what changes nothing and reveals no value may succeed without a line.
    ck_assert_str_eq (unrecorded, "watch_list session_list session_nodes slow report node_settings "
                                  "cluster_get subtree_status subtree_check usage group_usage "
                                  "transaction_list ");
}
END_TEST

START_TEST (a_node_call_is_recorded_under_the_calling_node_unless_its_group_is_hidden)
{
    net_act_t call = {.who = 1, .by_node = 3, .operation = PROTOCOL_GROUP_REMOVE, .group_id = 7};
    ck_assert_int_eq (s_answer (call), 1);
    ck_assert_str_eq (s_last, "audit: node 3: group_remove, group 7: done");
    call.group_id = protocol_catalog_group (1);
    ck_assert_int_eq (s_answer (call), 0);
}
END_TEST

START_TEST (a_backup_has_one_line_wherever_it_begins)
{
    static const uint8_t first[] = {0x92, 17, 0}, later[] = {0x92, 17, 1};
    net_act_t request = {
        .who = 2, .operation = PROTOCOL_SNAPSHOT_READ, .group_id = 1, .body = {later, 3}};
    ck_assert_int_eq (s_answer (request), 1);
    ck_assert_str_eq (s_last, "audit: anyone (key 0000000000000002): snapshot_read, group 1: done: "
                              "index 17, offset 1");
    ck_assert_int_eq (s_answer (request), 0);
    request.who = 3;
    ck_assert_int_eq (s_answer (request), 1);
    request.group_id = 2;
    ck_assert_int_eq (s_answer (request), 1);
    request.body.data = first; // the same client saves it again
    ck_assert_int_eq (s_answer (request), 1);

    static const uint8_t blocks[] = {0x95, 17, 4, 0, 0, 1};
    request.operation = PROTOCOL_TOPIC_FILE_READ;
    request.body = (msgpack_slice_t){blocks, sizeof blocks};
    ck_assert_int_eq (s_answer (request), 0);
    request.who = 4; // This client takes messages without the snapshot.
    ck_assert_int_eq (s_answer (request), 1);
    ck_assert_int_eq (s_answer (request), 0);
}
END_TEST

START_TEST (any_body_can_be_described)
{
    for (unsigned bytes = 0; bytes <= UINT16_MAX; bytes++) {
        const uint8_t body[] = {0x92, (uint8_t) (bytes >> 8), (uint8_t) bytes, 0x91, 0xa1, 'x'};
        ck_assert_int_eq (
            s_answer ((net_act_t){.operation = PROTOCOL_CONFIG_SET, .body = {body, sizeof body}}),
            1);
    }
}
END_TEST

// Long details are escaped in pieces. The loop moves each of these bytes across the end of a piece.
START_TEST (long_details_are_recorded_as_if_they_were_escaped_at_once)
{
    static const char unit[] = "\xf0\x9f\x98\x80\xe2\x80\xae\xc3\xa9\x80\x80\x80\x80\"\n\xe2";
    dt_buffer_t details = {0};
    dt_buffer_t expected = {0};
    dt_buffer_t line = {0};
    dt_buffer_printf (&details, "%*s", _i, "");
    while (details.bytes < 10000) {
        dt_buffer_append (&details, unit, sizeof unit - 1);
    }
    const dtkv_act_t act = {.operation = "put", .details = {details.data, details.bytes}};
    node_acts_take_entry (s_acts, &act);
    dt_escape (&expected, details.data, details.bytes, "");
    ck_assert_uint_eq (s_details.bytes, expected.bytes);
    ck_assert_mem_eq (s_details.data, expected.data, expected.bytes);

    dt_buffer_clear (&expected);
    dt_escape_json_bytes (&expected, details.data, details.bytes);
    dtkv_act_write (&line, &act);
    ck_assert (memmem (line.data, line.bytes, expected.data, expected.bytes));
    dt_buffer_deinit (&details);
    dt_buffer_deinit (&expected);
    dt_buffer_deinit (&line);
}
END_TEST

START_TEST (refusals_over_the_limit_are_counted_in_one_line_when_the_period_ends)
{
    for (int i = 0; i < NODE_ACTS_LINES_MAX + 7; i++) {
        ck_assert_int_eq (s_refuse (2), i < NODE_ACTS_LINES_MAX);
    }
    ck_assert_int_eq (s_answer ((net_act_t){.who = 2, .operation = PROTOCOL_GROUP_REMOVE}), 1);
    ck_assert_int_eq (s_refuse (3), 1);
    s_clock_ns = NODE_ACTS_PERIOD_NS - 1;
    node_acts_watch (s_acts);
    ck_assert_int_eq (s_lines, 1);
    s_clock_ns++;
    node_acts_watch (s_acts);
    ck_assert_int_eq (s_lines, 2);
    ck_assert_ptr_nonnull (
        strstr (s_last, "(key 0000000000000002): refusals_left_out: done: 7 more"));
    ck_assert_int_eq (s_refuse (2), 1);
}
END_TEST

START_TEST (a_flood_from_ever_new_keys_is_bounded_too)
{
    int lines = 0;
    for (uint64_t key = 2; key < 5000; key++) {
        lines += s_refuse (key);
    }
    ck_assert_int_eq (lines, NODE_ACTS_KEYS_MAX + NODE_ACTS_LINES_MAX);
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("node_acts");
    tcase_add_checked_fixture (tcase, s_begin, s_end);
    tcase_add_test (tcase, each_operation_that_needs_operate_or_admin_is_recorded);
    tcase_add_test (tcase,
                    a_node_call_is_recorded_under_the_calling_node_unless_its_group_is_hidden);
    tcase_add_test (tcase, a_backup_has_one_line_wherever_it_begins);
    tcase_add_test (tcase, any_body_can_be_described);
    tcase_add_loop_test (tcase, long_details_are_recorded_as_if_they_were_escaped_at_once, 1, 17);
    tcase_add_test (tcase, refusals_over_the_limit_are_counted_in_one_line_when_the_period_ends);
    tcase_add_test (tcase, a_flood_from_ever_new_keys_is_bounded_too);
    Suite *suite = suite_create ("node_acts");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
