// Node calls over real encrypted sockets, between two nodes that share no group.

#include <check.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>
#include <zmq.h>

#include "actors/actor_system.h"
#include "base/dt_env_posix.h"
#include "base/dt_error.h"
#include "tests/run_suite.h"
#include "transport/peer/peer_actor.h"
#include "transport/peer/peer_port_zmq.h"
#include "transport/peer/peer_protocol.h"
#include "transport/security/curve_zmq.h"
#include "transport/security/zap_server_zmq.h"
#include "transport/transport_context.h"

#define MS(n) (INT64_C (1000000) * (n))

enum { CALLER = 1, CALLED = 2, TRIES = 1200 };

const char *__tsan_default_options (void);
const char *__tsan_default_options (void)
{
    return "ignore_noninstrumented_modules=1";
}

typedef struct {
    void *context;
    zap_server_t *judge;
    curve_keyring_t own;
    peers_t *peers;
    peer_listing_t listing; // How the other node would list it.
} s_node_t;

static dt_env_t s_env;
static s_node_t s_nodes[CALLED + 1]; // By id.
static actor_t *s_actor;             // Runs the test, and gets the calls of both nodes.
static atomic_bool s_is_done;

static void s_open (actor_host_t *host, uint32_t id, const curve_keyring_t *cluster)
{
    s_node_t *node = &s_nodes[id];
    node->own.count = 1;
    ck_assert_int_eq (curve_zmq_make_pair (&node->own.pairs[0]), 0);
    node->context = transport_zmq_context_new (&s_env, 1, 64);
    ck_assert_int_eq (zap_server_start (&node->judge, node->context, &s_env), 0);
    peer_port_t *port;
    const peer_port_zmq_options_t options = {
        .endpoint = "tcp://127.0.0.1:*", .keys = cluster, .own = &node->own, .judge = node->judge};
    ck_assert_int_eq (peer_port_zmq_new (&port, node->context, &s_env, &options), 0);
    node->listing = (peer_listing_t){.node_id = id, .key = node->own.pairs[0].public_key};
    snprintf (node->listing.endpoint, sizeof node->listing.endpoint, "%s",
              peer_port_zmq_endpoint (port));
    node->peers = peers_new (host, &(peers_options_t){.name = "peers",
                                                      .port = port,
                                                      .cluster_id = 7,
                                                      .node_id = id,
                                                      .own = node->listing.key,
                                                      .boot_id = id,
                                                      .dead_after_ms = 500});
    peers_set_calls (node->peers, s_actor);
}

// Have the other node list this one.
static void s_list (uint32_t id, bool is_trusted)
{
    peer_listed_t *listed = peer_listed_new (1);
    listed->nodes[0] = s_nodes[id].listing;
    listed->nodes[0].is_trusted = is_trusted;
    actor_answer (s_actor, peers_actor (s_nodes[CALLER + CALLED - id].peers), &listed->message);
}

// Call until a call has proved this key and its reply has come back.
static void s_expect_round_trip (curve_key_t key)
{
    static uint64_t round;
    round++;
    for (int i = 0; i < TRIES; i++) {
        peer_call_t *call = peer_call_new (CALLED, PEER_LINK_CALL);
        actor_answer (s_actor, peers_actor (s_nodes[CALLER].peers), &call->base.message);
        int64_t deadline_ns = fiber_now_ns () + MS (50);
        for (actor_message_t *message; actor_receive (s_actor, &message, deadline_ns) == 0;) {
            const peer_call_t *got = (const peer_call_t *) message;
            bool is_reply = got->base.kind == PEER_LINK_CALL_REPLY &&
                            memcmp (got->base.data, &round, sizeof round) == 0;
            if (got->base.kind == PEER_LINK_CALL && !got->is_early &&
                curve_key_compare (&got->key, &key) == 0) {
                ck_assert (got->needs_key);
                peer_call_t *reply = peer_call_new (CALLER, PEER_LINK_CALL_REPLY);
                reply->base.is_answer = !got->has_link;
                reply->route = got->route;
                dt_buffer_append (&reply->base.head, &round, sizeof round);
                actor_answer (s_actor, peers_actor (s_nodes[CALLED].peers), &reply->base.message);
            }
            actor_message_free (&message);
            if (is_reply) {
                return;
            }
        }
    }
    ck_abort_msg ("round trip %d never succeeded", (int) round);
}

static void s_run (void *argument)
{
    (void) argument;
    s_node_t *caller = &s_nodes[CALLER];
    s_list (CALLED, false);
    s_expect_round_trip ((curve_key_t){{0}}); // A stranger proves only the cluster key.

    s_list (CALLER, true);
    s_list (CALLED, true);
    const curve_key_t old_key = caller->listing.key;
    s_expect_round_trip (old_key);

    caller->own.pairs[1] = caller->own.pairs[0];
    caller->own.count = 2;
    ck_assert_int_eq (curve_zmq_make_pair (&caller->own.pairs[0]), 0);
    peers_take_own (caller->peers, &caller->own);
    // Within this time the link tries the new key, which the other node does not know yet.
    (void) fiber_sleep_until (fiber_now_ns () + MS (1200));
    s_expect_round_trip (old_key);
    ck_assert (!peers_own_is_known (caller->peers));

    caller->listing.key = caller->own.pairs[0].public_key;
    s_list (CALLER, true);
    s_expect_round_trip (caller->listing.key);
    while (!peers_own_is_known (caller->peers)) {
        (void) fiber_sleep_until (fiber_now_ns () + MS (20));
    }
    atomic_store (&s_is_done, true);
}

START_TEST (a_stranger_becomes_trusted_and_renews_its_key)
{
    actor_system_init_process ();
    dt_env_posix_init (&s_env, STDERR_FILENO, DT_LOG_ERROR);
    curve_keyring_t cluster = {.count = 1};
    ck_assert_int_eq (curve_zmq_make_pair (&cluster.pairs[0]), 0);
    actor_system_t *system = actor_system_new (&s_env);
    actor_host_t *host = actor_system_add_host (system, "test", false);
    s_actor = actor_new (host, &(actor_options_t){.name = "test", .run = s_run});
    s_open (host, CALLER, &cluster);
    s_open (host, CALLED, &cluster);
    actor_system_start (system);
    while (!atomic_load (&s_is_done)) {
        usleep (10000);
    }
    actor_system_join (system);
    for (uint32_t id = CALLER; id <= CALLED; id++) {
        peers_destroy (&s_nodes[id].peers);
        zap_server_stop (&s_nodes[id].judge);
        zmq_ctx_term (s_nodes[id].context);
    }
    actor_system_destroy (&system);
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("peer_calls");
    tcase_add_test (tcase, a_stranger_becomes_trusted_and_renews_its_key);
    Suite *suite = suite_create ("peer_calls");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
