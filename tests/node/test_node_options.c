// What is set reaches the engine and the machine.

#include <check.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include "base/dt_env_posix.h"
#include "dtkv/core/ops/dtkv_operation.h"
#include "raft/engine/node_machine.h"
#include "raft/engine/node_options.h"
#include "raft/session/dtkv_limits.h"
#include "raft/session/dtkv_result.h"
#include "tests/run_suite.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_operation.h"

static node_config_t s_config;
static node_texts_t s_texts;

// Load a configuration in which one setting is not as it is by default.
static void s_load (const char *name, const char *value)
{
    node_complaint_t why;
    int at = node_setting_find (name, strlen (name));
    ck_assert_int_ge (at, 0);
    ck_assert_int_eq (node_setting_set (&s_texts, at, value, NODE_SOURCE_FLAG, &why), 0);
    ck_assert_msg (node_config_load (&s_config, &s_texts, &why) == 0, "%s", why.text);
}

static void s_end (void)
{
    node_config_deinit (&s_config);
    node_texts_deinit (&s_texts);
}

static const struct {
    const char *name, *value;
    size_t place, bytes; // of the option
    uint64_t number;     // that it is then
} s_options[] = {
#define OPTION(member)                                                                             \
    offsetof (raft_node_options_t, member), sizeof ((raft_node_options_t *) 0)->member
    {"node-id", "7", OPTION (node_id), 7},
    {"election-time", "7s", OPTION (election_timeout_ms), 7000},
    {"heartbeat", "77ms", OPTION (heartbeat_ms), 77},
    {"sleep-after", "7s", OPTION (presets.values[GROUP_SETTING_SLEEP_AFTER]), 7000},
    {"read-lease", "no", OPTION (presets.values[GROUP_SETTING_READ_LEASE]), 0},
    {"snapshot-after", "7MiB", OPTION (presets.values[GROUP_SETTING_SNAPSHOT_AFTER]), 7 << 20},
    {"catch-up-rate", "7MiB", OPTION (catch_up_rate), 7 << 20},
    {"history-bytes-max", "7MiB", OPTION (presets.values[GROUP_SETTING_HISTORY_BYTES_MAX]),
     7 << 20},
    {"groups", "7,1", OPTION (default_group), 7},
    {"in-flight-max", "7", OPTION (limits.in_flight_max), 7},
    {"client-in-flight-max", "8", OPTION (shares.in_flight_max), 8},
    {"client-writes-max", "9", OPTION (shares.writes_max), 9},
    {"sessions-max", "7", OPTION (limits.sessions_max), 7},
};

static uint64_t s_take (size_t i)
{
    raft_node_options_t options = {0};
    uint64_t number = 0;
    node_options_take (&options, &s_config);
    memcpy (&number, (const char *) &options + s_options[i].place, s_options[i].bytes);
    return number;
}

START_TEST (each_setting_reaches_the_engine)
{
    for (size_t i = 0; i < sizeof s_options / sizeof *s_options; i++) {
        s_load (s_options[i].name, s_options[i].value);
        ck_assert_msg (s_take (i) == s_options[i].number, "%s", s_options[i].name);
        s_end ();
    }
}
END_TEST

// How a machine answers an operation with the body [ number ].
static int s_apply (dt_machine_t *machine, uint64_t index, uint16_t operation, uint64_t number)
{
    dt_buffer_t body = {0}, reply = {0};
    msgpack_write_array (&body, 1);
    msgpack_write_uint (&body, number);
    int code = machine->ops->apply (machine,
                                    &(dt_entry_t){
                                        .index = index,
                                        .cluster_time_ms = 1000,
                                        .type = DT_ENTRY_COMMAND,
                                        .operation = operation,
                                        .payload = body.data,
                                        .payload_bytes = (uint32_t) body.bytes,
                                    },
                                    &reply);
    dt_buffer_deinit (&body);
    dt_buffer_deinit (&reply);
    return code;
}

START_TEST (machines_take_as_many_sessions_as_are_set)
{
    dt_env_t env;
    dt_env_posix_init (&env, 2, DT_LOG_ERROR);
    s_load ("sessions-max", "2");
    dt_machine_t *machine = node_machine_new (&s_config, 1, NULL, &env, NULL);
    ck_assert_int_eq (s_apply (machine, 1, PROTOCOL_SESSION_OPEN, 5000), DTKV_SUCCESS);
    ck_assert_int_eq (s_apply (machine, 2, PROTOCOL_SESSION_OPEN, 5000), DTKV_SUCCESS);
    ck_assert_int_eq (s_apply (machine, 3, PROTOCOL_SESSION_OPEN, 5000), DTKV_TOO_MANY_SESSIONS);
    machine->ops->destroy (machine);
    s_end ();
}
END_TEST

static void s_copy_state (dt_machine_t *from, dt_machine_t *to)
{
    dt_buffer_t content = {0};
    bool done = false;
    dt_machine_snapshot_t *snapshot = from->ops->snapshot_begin (from);
    while (!done) {
        from->ops->snapshot_next (snapshot, 4096, &content, &done);
    }
    from->ops->snapshot_end (&snapshot);
    ck_assert_int_eq (to->ops->restore_begin (to), 0);
    ck_assert_int_eq (to->ops->restore_feed (to, content.data, content.bytes), 0);
    ck_assert_int_eq (to->ops->restore_finish (to), 0);
    dt_buffer_deinit (&content);
}

START_TEST (machines_count_the_memory_of_a_state_that_came_whole)
{
    dt_env_t env;
    raft_memory_t memory = {0};
    const node_machine_shares_t shares = {.memory = &memory};
    dt_env_posix_init (&env, 2, DT_LOG_ERROR);
    s_load ("sessions-max", "1000");
    dt_machine_t *one = node_machine_new (&s_config, 1, NULL, &env, NULL); // which does not count
    dt_machine_t *other = node_machine_new (&s_config, 1, NULL, &env, &shares);
    for (uint64_t index = 1; index <= 1000; index++) {
        ck_assert_int_eq (s_apply (one, index, PROTOCOL_SESSION_OPEN, 5000), DTKV_SUCCESS);
    }
    uint64_t before = atomic_load (&memory.bytes);
    s_copy_state (one, other);
    ck_assert_uint_gt (atomic_load (&memory.bytes), before + 1000 * sizeof (uint64_t));
    one->ops->destroy (one);
    other->ops->destroy (other);
    ck_assert_uint_eq (atomic_load (&memory.bytes), 0);
    s_end ();
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("node_options");
    TCase *tcase = tcase_create ("options");
    tcase_add_test (tcase, each_setting_reaches_the_engine);
    tcase_add_test (tcase, machines_take_as_many_sessions_as_are_set);
    tcase_add_test (tcase, machines_count_the_memory_of_a_state_that_came_whole);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
