#include "transport/peer/peer_seed_zmq.h"

#include <string.h>
#include <zmq.h>

#include "transport/peer/peer_protocol.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_reply.h"
#include "transport/security/curve_zmq.h"
#include "transport/zmq_edge.h"

#define MS(n) (INT64_C (1000000) * (n))

#define ASK_EVERY_NS MS (250) // A node that is starting may not know its members yet.
#define MONITOR      "inproc://seed-monitor"

enum {
    FRAME_BYTES_MAX = 64 * 1024,
    POLL_MS = 50,
    HANDSHAKES_MAX = 3, // A node that is stopping can break one handshake, but not so many.
    HANDSHAKE_FAILED = ZMQ_EVENT_HANDSHAKE_FAILED_NO_DETAIL | ZMQ_EVENT_HANDSHAKE_FAILED_PROTOCOL,
};

typedef struct {
    const peer_seed_question_t *question;
    const dt_env_t *env;
    peer_seed_answer_t *answer;
    void *socket;                // A DEALER.
    void *monitor;               // Tells what happens to its connection.
    peer_seed_outcome_t outcome; // How far the attempt has come.
    int failures;                // Handshakes that have failed.
} s_attempt_t;

static void s_ask (const s_attempt_t *self)
{
    dt_buffer_t frame = {0};
    peer_seed_write (&frame, self->question->node_id, self->question->directory_id);
    (void) zmq_edge_send (self->socket, frame.data, frame.bytes, 0); // It is repeated anyway.
    dt_buffer_deinit (&frame);
}

static void s_on_frame (s_attempt_t *self, const uint8_t *data, size_t bytes)
{
    peer_frame_t frame;
    peer_part_t part;
    bool is_frame = peer_frame_read (&frame, data, bytes) == 0;
    while (is_frame && peer_frame_next (&frame, &part) == 1) {
        if (part.group == 0 && part.kind == PEER_LINK_SEED_ANSWER &&
            (part.bytes > PEER_SEED_NIL_BYTES || self->question->accepts_empty)) {
            self->answer->cluster_id = frame.header.cluster_id;
            self->answer->node_id = frame.header.from;
            dt_buffer_append (&self->answer->body, part.data, part.bytes);
            self->outcome = PEER_SEED_ANSWERED;
            return;
        }
    }
    peer_refusal_t refusal;
    protocol_reply_t reply;
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, data, bytes);
    if (peer_refusal_read (data, bytes, &refusal) == 0 && refusal.code == PEER_REFUSAL_CLUSTER) {
        self->outcome = PEER_SEED_TOO_OLD;
    } else if (protocol_reply_next (&cursor, &reply) == 1) {
        self->outcome = PEER_SEED_CLIENT_PORT;
    }
}

static void s_on_event (s_attempt_t *self, uint16_t event)
{
    if (event == ZMQ_EVENT_CONNECTED && self->outcome == PEER_SEED_UNREACHABLE) {
        self->outcome = PEER_SEED_NO_HANDSHAKE;
    } else if (event == ZMQ_EVENT_HANDSHAKE_SUCCEEDED) {
        self->outcome = PEER_SEED_SILENT;
    } else if (event == ZMQ_EVENT_HANDSHAKE_FAILED_AUTH) {
        // The other side has the cluster key but does not let it in. A peer port always would.
        self->outcome = PEER_SEED_CLIENT_PORT;
    } else if (event & HANDSHAKE_FAILED) {
        // After an error in the protocol, libzmq does not connect again.
        self->failures += event == ZMQ_EVENT_HANDSHAKE_FAILED_PROTOCOL ? HANDSHAKES_MAX : 1;
    }
}

static bool s_is_certain (peer_seed_outcome_t outcome)
{
    return outcome >= PEER_SEED_CLIENT_PORT;
}

// An event is two frames, and the first begins with its number.
static void s_receive (s_attempt_t *self)
{
    zmq_msg_t message;
    zmq_msg_init (&message);
    while (!s_is_certain (self->outcome) &&
           zmq_msg_recv (&message, self->monitor, ZMQ_DONTWAIT) >= 0) {
        uint16_t event;
        if (zmq_msg_more (&message) && zmq_msg_size (&message) >= sizeof event) {
            memcpy (&event, zmq_msg_data (&message), sizeof event);
            s_on_event (self, event);
        }
    }
    if (zmq_msg_recv (&message, self->socket, ZMQ_DONTWAIT) >= 0) {
        s_on_frame (self, zmq_msg_data (&message), zmq_msg_size (&message));
    }
    zmq_msg_close (&message);
}

static bool s_connect (s_attempt_t *self, void *context, const curve_pair_t *pair)
{
    const char *endpoint = self->question->endpoint;
    const zmq_edge_option_t integers[] = {
        {ZMQ_LINGER, 0},
        {ZMQ_SNDTIMEO, 0},
        {ZMQ_SNDHWM, 1},
        {ZMQ_IPV6, zmq_edge_is_ipv6 (endpoint)},
    };
    self->socket = zmq_socket (context, ZMQ_DEALER);
    self->monitor = zmq_socket (context, ZMQ_PAIR);
    return self->socket && self->monitor &&
           zmq_edge_configure (self->socket, integers, sizeof integers / sizeof *integers,
                               FRAME_BYTES_MAX) == 0 &&
           (!pair || curve_zmq_connect (self->socket, pair, &pair->public_key) == 0) &&
           zmq_socket_monitor (self->socket, MONITOR, ZMQ_EVENT_ALL) == 0 &&
           zmq_connect (self->monitor, MONITOR) == 0 && zmq_connect (self->socket, endpoint) == 0;
}

static void s_converse (s_attempt_t *self)
{
    int64_t ask_ns = 0;
    while (!s_is_certain (self->outcome) && self->failures < HANDSHAKES_MAX) {
        int64_t now_ns = self->env->now_ns (self->env);
        if (now_ns >= self->question->deadline_ns) {
            return;
        }
        if (self->outcome == PEER_SEED_SILENT && now_ns >= ask_ns) {
            s_ask (self);
            ask_ns = now_ns + ASK_EVERY_NS;
        }
        zmq_pollitem_t items[] = {{.socket = self->socket, .events = ZMQ_POLLIN},
                                  {.socket = self->monitor, .events = ZMQ_POLLIN}};
        (void) zmq_poll (items, 2, POLL_MS);
        s_receive (self);
    }
}

static void s_attempt (s_attempt_t *self, const curve_pair_t *pair)
{
    void *context = zmq_ctx_new ();
    if (!context) {
        return;
    }
    if (s_connect (self, context, pair)) {
        s_converse (self);
    }
    if (self->socket) {
        (void) zmq_socket_monitor (self->socket, NULL, 0);
        zmq_close (self->socket);
    }
    if (self->monitor) {
        zmq_close (self->monitor);
    }
    zmq_ctx_term (context);
}

peer_seed_outcome_t peer_seed_ask (const peer_seed_question_t *question, const dt_env_t *env,
                                   peer_seed_answer_t *answer)
{
    const curve_keyring_t *keys = question->keys;
    for (size_t i = 0;; i++) {
        s_attempt_t attempt = {.question = question, .env = env, .answer = answer};
        s_attempt (&attempt, keys->count > 0 ? &keys->pairs[i] : NULL);
        // While the cluster key is rotated, the other node may present either of the two.
        if (attempt.failures < HANDSHAKES_MAX || i + 1 >= keys->count) {
            return attempt.outcome;
        }
    }
}
