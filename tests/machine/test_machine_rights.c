// Who may use a state machine of an application: rules name its group, since it has no paths.

#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_level.h"
#include "base/dt_memory.h"
#include "dtkv/core/machine/dtkv_machine.h"
#include "dtkv/core/ops/dtkv_permit.h"
#include "raft/core/raft_config.h"
#include "raft/session/dtkv_result.h"
#include "raft/session/dtkv_rules.h"
#include "raft/session/machine/session_machine.h"
#include "tests/dtkv/kv_request.h"
#include "tests/machine/tally.h"
#include "tests/run_suite.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_operation.h"

enum { GROUP = 103, ALICE = 0xaa };

#define KEY_ALICE "key 00000000000000aa000000000000000000000000000000000000000000000000\n"

static kv_fixture_t s_source; // the group in which rules are made
static rules_board_t *s_board;
static dt_machine_t *s_machine;
static dt_buffer_t s_reply;
static uint64_t s_index;

static void s_set_up (void)
{
    const session_options_t options = {.limits = DTKV_LIMITS_DEFAULT, .group_id = GROUP};
    kv_fixture_init (&s_source, &DTKV_LIMITS_DEFAULT);
    s_source.context.principal = DTKV_ACCESS_LOCAL;
    s_source.context.proven = 1;
    s_board = rules_board_new (&(rules_board_options_t){0});
    s_machine = session_machine_new (tally_new (NULL), "tally", &options);
    s_index = 0;
}

static void s_tear_down (void)
{
    s_machine->ops->destroy (s_machine);
    rules_board_destroy (&s_board);
    kv_fixture_deinit (&s_source);
    dt_buffer_deinit (&s_reply);
}

static int s_apply (uint16_t operation, const dt_buffer_t *payload, uint64_t who)
{
    const dt_entry_t entry = {.type = DT_ENTRY_COMMAND,
                              .index = ++s_index,
                              .term = 1,
                              .operation = operation,
                              .payload = payload->data,
                              .payload_bytes = (uint32_t) payload->bytes,
                              .principal = who,
                              .proven = who != DTKV_ACCESS_NOBODY};
    dt_buffer_clear (&s_reply);
    return s_machine->ops->apply (s_machine, &entry, &s_reply);
}

// Give alice this grant, and have the machine's group take the rules over.
static void s_grant (const char *grant)
{
    char value[200];
    dt_buffer_t copy = {0};
    snprintf (value, sizeof value, KEY_ALICE "%s", grant);
    int code = kv_put (&s_source, "@access.who.alice", value, PROTOCOL_FLAG_PARENTS);
    ck_assert (code == DTKV_SUCCESS || code == DTKV_SUCCESS_OVERWRITE);
    rules_board_note (s_board, 1, dtkv_store_rules (s_source.store));
    ck_assert (rules_board_guard (s_board).lacks (s_board, GROUP, false));
    rules_board_guard (s_board).tell (s_board, NET_TELL_VERSION, &copy);
    ck_assert_int_eq (s_apply (DTKV_RULES_COPY, &copy, DTKV_ACCESS_NOBODY), DTKV_SUCCESS);
    dt_buffer_deinit (&copy);
}

static int s_add (uint64_t who)
{
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 2);
    msgpack_write_uint (&body, TALLY_ADD);
    msgpack_write_bin (&body, (uint8_t[]){3, 5}, 2);
    int code = s_apply (PROTOCOL_COMMAND, &body, who);
    dt_buffer_deinit (&body);
    return code;
}

static int s_get (uint64_t who)
{
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 2);
    msgpack_write_uint (&body, TALLY_GET);
    msgpack_write_bin (&body, (uint8_t[]){3}, 1);
    dt_buffer_clear (&s_reply);
    ck_assert (session_machine_tell_who (s_machine, who));
    int code = s_machine->ops->query (s_machine, PROTOCOL_QUERY, body.data, body.bytes, &s_reply);
    dt_buffer_deinit (&body);
    return code;
}

// What the counter has, for the administrator.
static uint8_t s_value (void)
{
    ck_assert_int_eq (s_get (DTKV_ACCESS_LOCAL), DTKV_SUCCESS);
    return s_reply.data[s_reply.bytes - 8];
}

START_TEST (commands_and_queries_of_a_machine_take_rights_on_its_group)
{
    static const struct {
        const char *grant;
        int command, query;
    } cases[] = {
        {"write group:103\nread group:103", DTKV_SUCCESS, DTKV_SUCCESS},
        {"read group:103", DTKV_DENIED, DTKV_SUCCESS},
        {"write group:103", DTKV_SUCCESS, DTKV_DENIED},
        {"all group:104\nall group:10\nall app", DTKV_DENIED, DTKV_DENIED},
        {"all .", DTKV_SUCCESS, DTKV_SUCCESS},
    };
    ck_assert_int_eq (s_add (DTKV_ACCESS_NOBODY), DTKV_SUCCESS); // there are no rules
    ck_assert_int_eq (s_get (DTKV_ACCESS_NOBODY), DTKV_SUCCESS);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        s_grant (cases[i].grant);
        uint8_t before = s_value ();
        ck_assert_int_eq (s_add (DTKV_ACCESS_NOBODY), DTKV_DENIED);
        ck_assert_int_eq (s_get (DTKV_ACCESS_NOBODY), DTKV_DENIED);
        ck_assert_uint_eq (s_reply.bytes, 1); // nil
        ck_assert_int_eq (s_add (ALICE), cases[i].command);
        ck_assert_int_eq (s_value () - before, cases[i].command == DTKV_DENIED ? 0 : 5);
        ck_assert_int_eq (s_get (ALICE), cases[i].query);
    }
}
END_TEST

// Open sessions until the machine refuses one. Returns their number.
static int s_open_sessions (uint64_t who)
{
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 1);
    msgpack_write_uint (&body, 5000);
    int count = 0;
    while (count < 95000 && s_apply (PROTOCOL_SESSION_OPEN, &body, who) == DTKV_SUCCESS) {
        count++;
    }
    dt_buffer_deinit (&body);
    return count;
}

static void s_raise_level (uint32_t level)
{
    dt_buffer_t payload = {0};
    raft_config_t *config = dt_zalloc (1, sizeof *config);
    raft_node_list_add (&config->voters, 1);
    raft_config_describe (config, &(raft_node_info_t){.id = 1, .peer = "tcp://node-1:9331"});
    raft_config_raise (config, level);
    raft_config_encode (config, &payload);
    const dt_entry_t entry = {.type = DT_ENTRY_CONFIG,
                              .index = ++s_index,
                              .payload = payload.data,
                              .payload_bytes = (uint32_t) payload.bytes};
    s_machine->ops->apply (s_machine, &entry, &s_reply);
    dt_buffer_deinit (&payload);
    free (config);
}

// The level comes with an entry, or after a snapshot.
START_TEST (a_machines_group_has_shares_of_sessions_from_their_level_on)
{
    s_raise_level (_i == 1 ? DT_LEVEL_CORRECTIONS : DT_LEVEL_CORRECTIONS - 1);
    if (_i == 2) {
        dtkv_machine_tell_level (s_machine, DT_LEVEL_CORRECTIONS);
    }
    s_source.context.index =
        10; // A principal made by entry 1 would have the administrator's number.
    s_grant ("write group:103");
    ck_assert_int_eq (s_open_sessions (DTKV_ACCESS_LOCAL), 95000);
    ck_assert_int_eq (s_open_sessions (ALICE), _i == 0 ? 5000 : 1250);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("machine_rights");
    TCase *tests = tcase_create ("machine_rights");
    tcase_add_checked_fixture (tests, s_set_up, s_tear_down);
    tcase_add_test (tests, commands_and_queries_of_a_machine_take_rights_on_its_group);
    tcase_add_loop_test (tests, a_machines_group_has_shares_of_sessions_from_their_level_on, 0, 3);
    suite_add_tcase (suite, tests);
    return run_suite (suite);
}
