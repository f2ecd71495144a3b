// Work queues in a group that gets no further requests, which the preset queues never has.

#include <check.h>

#include "tests/run_suite.h"
#include "tests/sim/few_nodes.h"
#include "tests/sim/sim_queues.h"

enum { KEEP_MS = 10000, MESSAGES = 4 };

static few_nodes_t s_world;
static dt_buffer_t s_body;

static void s_ask (uint32_t operation)
{
    const uint32_t code = few_nodes_ask (&s_world, (few_request_t){1, 1, operation, s_body, true});
    ck_assert_msg (code == 0, "%s: %s", protocol_operation_name (operation), s_world.text);
    s_body = (dt_buffer_t){0};
}

static void s_fill_topic (void)
{
    sim_topics_write_path (&s_body, 3, "t");
    msgpack_write_uint (&s_body, PROTOCOL_TOPIC_CREATE);
    SIM_QUEUES_WRITE (&s_body, NULL, KEEP_MS);
    s_ask (PROTOCOL_TOPIC_SET);
    sim_topics_write_path (&s_body, 2, "t");
    msgpack_write_array (&s_body, MESSAGES);
    for (int i = 0; i < MESSAGES; i++) {
        sim_topics_write_path (&s_body, 1, i == 0 ? "stuck" : "other");
    }
    s_ask (PROTOCOL_PUBLISH);
}

START_TEST (a_quiet_group_copies_an_overtaken_job_before_retention_deletes_it)
{
    few_nodes_init (&s_world, 1);
    few_nodes_lead (&s_world, 1);
    s_fill_topic ();
    SIM_QUEUES_WRITE (&s_body, "t.q", MESSAGES);
    s_ask (PROTOCOL_TAKE);
    msgpack_cursor_t reply;
    msgpack_cursor_init (&reply, s_world.body.data, s_world.body.bytes);
    msgpack_cursor_array (&reply);
    msgpack_cursor_uint (&reply);
    const uint64_t token = msgpack_cursor_uint (&reply);
    SIM_QUEUES_WRITE (&s_body, "t.q", token, PROTOCOL_SETTLE_FAIL, 0, 1, 10 * KEEP_MS);
    s_ask (PROTOCOL_SETTLE);
    SIM_QUEUES_WRITE (&s_body, "t.q", token, PROTOCOL_SETTLE_ACK, 1, MESSAGES - 1);
    s_ask (PROTOCOL_SETTLE);

    few_nodes_pass (&s_world, 2 * KEEP_MS);
    ck_assert_uint_eq (sim_node_store (s_world.lan.nodes[1].node, 1)->tree.topics->sums.messages,
                       0);
    SIM_QUEUES_WRITE (&s_body, "t.q", 0, 0);
    s_ask (PROTOCOL_TAKE_READ);
    ck_assert (few_nodes_replied (&s_world, "stuck"));
    few_nodes_deinit (&s_world);
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("queues");
    tcase_add_test (tcase, a_quiet_group_copies_an_overtaken_job_before_retention_deletes_it);
    Suite *suite = suite_create ("sim_queues");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
