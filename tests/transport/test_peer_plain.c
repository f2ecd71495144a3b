// Links between nodes while encryption is being turned on: who hears whom, and as whom.

#include <check.h>
#include <stddef.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>
#include <zmq.h>

#include "base/dt_env_posix.h"
#include "tests/run_suite.h"
#include "transport/peer/peer_link.h"
#include "transport/peer/peer_port_zmq.h"
#include "transport/security/curve_zmq.h"
#include "transport/transport_context.h"
#include "transport/zmtp/zmtp_relay.h"

enum { WAIT_MS = 20000, SILENCE_MS = 700, NODES = 2 };

#define NOT_HEARD UINT64_MAX

typedef enum { NO_KEY, MIXED, STRICT } s_mode_t;

const char *__tsan_default_options (void);
const char *__tsan_default_options (void)
{
    return "ignore_noninstrumented_modules=1";
}

typedef struct {
    void *context;          // Each process has its own.
    zap_server_t *judge;    // Of that context.
    plain_endpoint_t plain; // Used only by a MIXED node.
    zmtp_relay_t *relay;    // NULL unless the node is MIXED.
    peer_port_t *port;      // NULL until the node is started.
} s_node_t;

static dt_env_t s_env;
static curve_keyring_t s_keys;
static s_node_t s_nodes[NODES];
static uint8_t s_serial; // Tells the frames of one s_hear from those of earlier ones.

static void s_setup (void)
{
    dt_env_posix_init (&s_env, -1, DT_LOG_ERROR);
    memset (s_nodes, 0, sizeof s_nodes);
    s_keys.count = 1;
    ck_assert_int_eq (curve_zmq_make_pair (&s_keys.pairs[0]), 0);
}

static void s_teardown (void)
{
    for (int i = 0; i < NODES && s_nodes[i].port; i++) {
        s_nodes[i].port->close (&s_nodes[i].port);
        zap_server_stop (&s_nodes[i].judge);
        zmq_ctx_term (s_nodes[i].context);
        zmtp_relay_stop (&s_nodes[i].relay);
    }
}

static void s_start (s_node_t *self, s_mode_t mode)
{
    self->context = transport_zmq_context_new (&s_env, 1, 64);
    ck_assert_int_eq (zap_server_start (&self->judge, self->context, &s_env), 0);
    peer_port_zmq_options_t options = {
        .endpoint = "tcp://127.0.0.1:*",
        .keys = mode == NO_KEY ? NULL : &s_keys,
        .judge = self->judge,
    };
    if (mode == MIXED) {
        self->plain.is_allowed = true;
        const zmtp_relay_options_t relay = {options.endpoint, "peer", &self->plain, 32};
        ck_assert_int_eq (zmtp_relay_start (&self->relay, &s_env, &relay), 0);
        options.endpoint = zmtp_relay_inner (self->relay, false);
        options.plain_endpoint = zmtp_relay_inner (self->relay, true);
        options.plain = &self->plain;
    }
    ck_assert_int_eq (peer_port_zmq_new (&self->port, self->context, &s_env, &options), 0);
}

static void s_connect (void)
{
    const s_node_t *to = &s_nodes[1];
    const char *endpoint =
        to->relay ? zmtp_relay_endpoint (to->relay) : peer_port_zmq_endpoint (to->port);
    ck_assert_int_eq (s_nodes[0].port->connect (s_nodes[0].port, 2, endpoint), 0);
}

// The first node sends to the second, as the owner of a port does. Returns as whom it is heard.
static uint64_t s_hear (int wait_ms)
{
    peer_port_t *one = s_nodes[0].port, *two = s_nodes[1].port;
    uint64_t who = NOT_HEARD;
    s_serial++;
    for (int ms = 0; ms < wait_ms && who == NOT_HEARD; ms++) {
        if (one->follow (one, 2, false)) {
            s_connect ();
        }
        dt_buffer_t frame = {0};
        dt_buffer_append (&frame, &s_serial, 1);
        (void) one->send (one, 2, PEER_CONTROL, &frame);
        dt_buffer_deinit (&frame);
        transport_message_t message;
        while (two->receive (two, &message) == 0) {
            who = message.data[0] == s_serial ? message.who : who;
            transport_message_release (&message);
        }
        zmq_poll (NULL, 0, 1);
    }
    return who;
}

// The first attempt fails at once, as it does while the other node is down.
static void s_fall_back_to_plain (void)
{
    peer_port_t *port = s_nodes[0].port;
    for (int tries = 0; s_hear (WAIT_MS) != ZAP_PLAIN_NODE; tries++) {
        ck_assert_int_lt (tries, 100);
        s_connect ();
        dt_buffer_t frame = {0};
        dt_buffer_append (&frame, "", 1);
        (void) port->send (port, 2, PEER_CONTROL, &frame);
        dt_buffer_deinit (&frame);
        s_connect ();
    }
}

START_TEST (a_mixed_node_talks_to_nodes_with_and_without_a_key)
{
    static const struct {
        s_mode_t from, to;
        uint64_t who;
    } cases[] = {
        {NO_KEY, MIXED, ZAP_PLAIN_NODE},
        {MIXED, NO_KEY, 0},
        {STRICT, MIXED, 0},
        {MIXED, STRICT, 0},
    };
    s_start (&s_nodes[0], cases[_i].from);
    s_start (&s_nodes[1], cases[_i].to);
    s_connect ();
    ck_assert_uint_eq (s_hear (WAIT_MS), cases[_i].who);
}
END_TEST

START_TEST (after_the_mode_nothing_plain_is_sent_or_heard)
{
    s_start (&s_nodes[0], _i ? MIXED : NO_KEY);
    s_start (&s_nodes[1], _i ? NO_KEY : MIXED);
    s_connect ();
    ck_assert_uint_ne (s_hear (WAIT_MS), NOT_HEARD);
    s_nodes[_i ? 0 : 1].plain.is_allowed = false;
    ck_assert_uint_eq (s_hear (SILENCE_MS), NOT_HEARD);
}
END_TEST

START_TEST (an_offer_moves_a_plain_link_to_encryption)
{
    s_start (&s_nodes[0], MIXED);
    s_start (&s_nodes[1], MIXED);
    s_connect ();
    s_fall_back_to_plain ();
    s_nodes[0].port->encrypt (s_nodes[0].port, 2);
    ck_assert_uint_eq (s_hear (WAIT_MS), 0);
}
END_TEST

// Whether a connection to an inner listener is greeted. Safe to call after a fork.
static bool s_is_greeted (const char *endpoint)
{
    const char *name = endpoint + strlen ("ipc://@");
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    memcpy (address.sun_path + 1, name, strlen (name));
    socklen_t bytes = (socklen_t) (offsetof (struct sockaddr_un, sun_path) + 1 + strlen (name));
    int fd = socket (AF_UNIX, SOCK_STREAM, 0);
    char byte;
    bool is_greeted =
        connect (fd, (struct sockaddr *) &address, bytes) == 0 && recv (fd, &byte, 1, 0) == 1;
    close (fd);
    return is_greeted;
}

START_TEST (another_process_cannot_bypass_the_relay)
{
    s_start (&s_nodes[0], MIXED);
    const char *inner = zmtp_relay_inner (s_nodes[0].relay, true);
    ck_assert (s_is_greeted (inner));
    pid_t child = fork ();
    if (child == 0) {
        _exit (s_is_greeted (inner));
    }
    int status;
    ck_assert_int_eq (waitpid (child, &status, 0), child);
    ck_assert_int_eq (status, 0);
}
END_TEST

START_TEST (a_plain_frame_does_not_pass_for_an_incarnation_that_proved_its_key)
{
    enum { RUNNING = 7, RESTARTED = 8 };
    plain_endpoint_t plain = {.is_allowed = true};
    peer_port_t port = {.closed = true, .plain = &plain};
    peer_links_t links = {.env = &s_env, .port = &port, .bytes_max = 1024, .dead_after_ns = 1000};
    peer_link_t *link = peer_link_new (&links, 2);
    const curve_key_t *key = &s_keys.pairs[0].public_key;
    ck_assert (peer_link_is_proven (link, ZAP_PLAIN_NODE, RUNNING, 1));
    peer_known_add (&link->known, key);
    ck_assert (peer_link_is_proven (link, peer_known_who (2, key), RUNNING, 2));
    ck_assert (!peer_link_is_proven (link, ZAP_PLAIN_NODE, RUNNING, 3));
    ck_assert (peer_link_is_proven (link, ZAP_PLAIN_NODE, RESTARTED, 4));
    ck_assert_int_eq (link->known_by, PEER_KNOWN_BY_NONE); // So it cannot announce a new node key.
    plain.is_allowed = false;
    ck_assert (!peer_link_is_proven (link, ZAP_PLAIN_NODE, RESTARTED, 5));
    peer_link_destroy (&link);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("peer_plain");
    TCase *tests = tcase_create ("peer_plain");
    tcase_add_checked_fixture (tests, s_setup, s_teardown);
    tcase_add_loop_test (tests, a_mixed_node_talks_to_nodes_with_and_without_a_key, 0, 4);
    tcase_add_loop_test (tests, after_the_mode_nothing_plain_is_sent_or_heard, 0, 2);
    tcase_add_test (tests, an_offer_moves_a_plain_link_to_encryption);
    tcase_add_test (tests, another_process_cannot_bypass_the_relay);
    tcase_add_test (tests, a_plain_frame_does_not_pass_for_an_incarnation_that_proved_its_key);
    suite_add_tcase (suite, tests);
    return run_suite (suite);
}
