// Encrypted links between nodes: only who has the cluster's key is heard, also while it is changed.

#include <check.h>
#include <stdlib.h>
#include <string.h>
#include <zmq.h>

#include "base/dt_env_posix.h"
#include "base/dt_error.h"
#include "tests/run_suite.h"
#include "transport/peer/peer_port_zmq.h"
#include "transport/security/curve_zmq.h"
#include "transport/security/zap_server_zmq.h"
#include "transport/transport_context.h"

enum { WAIT_MS = 20000, FRAME_BYTES = 100000, NODES = 2 };

const char *__tsan_default_options (void);
const char *__tsan_default_options (void)
{
    return "ignore_noninstrumented_modules=1";
}

// A node's end: processes have contexts of their own.
typedef struct {
    void *context;
    zap_server_t *judge;
    peer_port_t *port;
} s_node_t;

static dt_env_t s_env;
static curve_pair_t s_pairs[3];
static s_node_t s_nodes[NODES];

static void s_ignore_log (const dt_env_t *self, dt_log_level_t level, const char *line)
{
    (void) self;
    (void) level;
    (void) line;
}

// Start a node with the pairs of these numbers, the first shown; "": it has no key.
static void s_start (s_node_t *self, const char *pairs)
{
    curve_keyring_t ring = {.count = strlen (pairs)};
    key_table_t table = {0};
    for (size_t i = 0; i < ring.count; i++) {
        ring.pairs[i] = s_pairs[pairs[i] - '0'];
        key_table_put (&table, &ring.pairs[i].public_key, 0);
    }
    self->context = transport_zmq_context_new (&s_env, 1, 64);
    ck_assert_int_eq (zap_server_start (&self->judge, self->context, &s_env), 0);
    zap_server_set (self->judge, ZAP_NODES, &table);
    const peer_port_zmq_options_t options = {
        .endpoint = "tcp://127.0.0.1:*", .frame_bytes_max = FRAME_BYTES, .keys = &ring};
    ck_assert_int_eq (peer_port_zmq_new (&self->port, self->context, &s_env, &options), 0);
}

static void s_setup (void)
{
    dt_env_posix_init (&s_env, -1, DT_LOG_ERROR);
    s_env.log = s_ignore_log;
    for (int i = 0; i < 3; i++) {
        ck_assert_int_eq (curve_zmq_make_pair (&s_pairs[i]), 0);
    }
}

static void s_teardown (void)
{
    for (int i = 0; i < NODES; i++) {
        s_nodes[i].port->close (&s_nodes[i].port);
        zap_server_stop (&s_nodes[i].judge);
        zmq_ctx_term (s_nodes[i].context);
    }
}

// Have the first node send to the second, as the owner of a port does. False: it is not heard.
static bool s_is_heard (size_t bytes, int wait_ms)
{
    peer_port_t *one = s_nodes[0].port, *two = s_nodes[1].port;
    const char *endpoint = peer_port_zmq_endpoint (two);
    ck_assert_int_eq (one->connect (one, 2, endpoint), 0);
    for (int ms = 0; ms < wait_ms; ms++) {
        dt_buffer_t frame = {0};
        memset (dt_buffer_reserve (&frame, bytes), 1, bytes);
        frame.bytes = bytes;
        bool sent = one->send (one, 2, PEER_CONTROL, &frame) == 0;
        dt_buffer_deinit (&frame);
        if (!sent && one->follow (one, 2, false)) {
            ck_assert_int_eq (one->connect (one, 2, endpoint), 0);
        }
        transport_message_t message;
        if (two->receive (two, &message) == 0) {
            bool found = message.bytes == bytes; // not one sent before
            ck_assert_uint_eq (message.who, 0);
            transport_message_release (&message);
            if (found) {
                return true;
            }
        }
        zmq_poll (NULL, 0, 1);
    }
    return false;
}

START_TEST (nodes_with_one_key_hear_each_other)
{
    s_start (&s_nodes[0], "0");
    s_start (&s_nodes[1], "0");
    ck_assert (s_is_heard (1, WAIT_MS));
    ck_assert (s_is_heard (FRAME_BYTES, WAIT_MS));
}
END_TEST

START_TEST (who_has_not_the_clusters_key_is_not_heard)
{
    static const char *const cases[][2] = {{"", "0"}, {"1", "0"}, {"0", ""}, {"1", "02"}};
    s_start (&s_nodes[0], cases[_i][0]);
    s_start (&s_nodes[1], cases[_i][1]);
    ck_assert (!s_is_heard (1, 700));
}
END_TEST

// Each step of a change: who has the new key already, and who shows it.
START_TEST (while_the_key_is_changed_all_hear_each_other)
{
    static const char *const cases[][2] = {{"0", "01"},  {"01", "0"}, {"01", "10"}, {"10", "01"},
                                           {"10", "10"}, {"10", "1"}, {"10", "0"}};
    s_start (&s_nodes[0], cases[_i][0]);
    s_start (&s_nodes[1], cases[_i][1]);
    ck_assert (s_is_heard (1, WAIT_MS));
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("peer_curve");
    TCase *tests = tcase_create ("peer_curve");
    tcase_add_checked_fixture (tests, s_setup, s_teardown);
    tcase_add_test (tests, nodes_with_one_key_hear_each_other);
    tcase_add_loop_test (tests, who_has_not_the_clusters_key_is_not_heard, 0, 4);
    tcase_add_loop_test (tests, while_the_key_is_changed_all_hear_each_other, 0, 7);
    suite_add_tcase (suite, tests);
    return run_suite (suite);
}
