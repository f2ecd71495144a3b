#include "transport/peer/peer_port_zmq.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <zmq.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "transport/peer/peer_keys.h"
#include "transport/resolver.h"
#include "transport/security/curve_zmq.h"
#include "transport/security/zap_rules.h"
#include "transport/zmq_edge.h"

enum {
    REFUSALS_MAX = 16, // unread
};

// A node that shows a key is mostly reached by then. If that was not it, the next one has twice as
// long, up to 64 times: networks may be slow, and the node may not be there. Followers have to be back before they elect another
// leader.
#define KEY_TRIED_NS (INT64_C (100000000))
#define KEY_TRIES    6

// A link that moves to this node's own key starts with the patience of so many tries. The other node
// almost certainly accepts that key, so giving up on a slow handshake would only prolong the silence.
#define KEY_TRIES_RENEWING 3

// The others hear of this node's key when it does.
#define PROVE_AFTER_NS (INT64_C (1000000000))
#define RENEW_EVERY_NS (INT64_C (300000000))

// A node that offers encryption may have another cluster key. Each attempt interrupts the plain link
// for a few seconds, so a failed one is not repeated for this long.
#define ENCRYPT_AGAIN_NS (INT64_C (30000000000))

typedef struct {
    uint32_t node_id;
    uint32_t serial; // tells accounts of this link from those of its predecessors
    zmq_edge_reader_t channels[PEER_CHANNELS]; // DEALERs, owned; none: its address is not known yet
    resolver_name_t *name;                     // of the node's host, owned
    bool complained;                           // that its host is not found
    int tries;                                 // of keys, since it took something
    size_t way;                // of s_ways, by which its channels are connected
    curve_key_t shown, theirs; // public keys of that
    int64_t renew_ns;          // there is a better one from then on; 0: there is none
    int64_t refused_ns;        // it takes nothing since then; 0: it does
    bool took;                 // something, by these channels
    bool is_outsider;          // presents only the cluster key; see connect_outsider
    bool is_plain;             // It is not encrypted although this node has keys; `way` is unused.
    int64_t encrypt_ns;        // Offers to encrypt are ignored before this time.
} s_link_t;

typedef struct {
    peer_port_t base;
    const dt_env_t *env;
    void *context;                   // borrowed
    peer_port_zmq_options_t options; // defaults filled in
    peer_keys_t keys;                //
    zmq_edge_reader_t router;        // owned
    const void *owner;               // mark of the thread that uses the port; NULL until first use
    s_link_t *links;                 // owned
    int links_count;                 //
    resolver_t *resolver;            // owned
    uint32_t serials;                // given to links so far
    port_zmq_ledger_t *ledger;       // owned
    transport_counters_t counters;   //
    char endpoint[ZMQ_EDGE_ENDPOINT_BYTES_MAX]; // bound to
} s_port_t;

static inline s_port_t *s_self (peer_port_t *base)
{
    s_port_t *self = (s_port_t *) base;
    if (!self->owner) {
        self->owner = zmq_edge_thread ();
    }
    dt_assert (self->owner == zmq_edge_thread ()); // sockets are not thread safe [ZMQ-14]
    return self;
}

void peer_port_zmq_hand_over (peer_port_t *base)
{
    s_self (base)->owner = NULL;
}

static s_link_t *s_find (s_port_t *self, uint32_t node_id)
{
    for (int i = 0; i < self->links_count; i++) {
        if (self->links[i].node_id == node_id) {
            return &self->links[i];
        }
    }
    return NULL;
}

// A plain link carries nothing from the moment that plain connections are no longer allowed.
static bool s_is_forbidden (const s_port_t *self, const s_link_t *link)
{
    return link->is_plain && !peer_port_allows_plain (&self->base);
}

// --- links ---------------------------------------------------------------------------------------

static void s_close_channels (s_link_t *link)
{
    for (int i = 0; i < PEER_CHANNELS; i++) {
        if (link->channels[i].socket) {
            zmq_close (link->channels[i].socket);
        }
        link->channels[i] = (zmq_edge_reader_t){0};
    }
}

// How many ways a link tries in turn. They are the last ones of peer_keys_way.
static size_t s_ways (const s_port_t *self, const s_link_t *link)
{
    return link->is_outsider ? self->keys.cluster.count : peer_keys_ways (&self->keys);
}

// Options take effect at connect [ZMQ-3]. No heartbeats: they abort the process when a finite
// queue is full [ZMQ-4]; the owner's hellos and TCP find dead peers.
static int s_configure_dealer (const s_port_t *self, s_link_t *link, void *socket,
                               const char *endpoint)
{
    const zmq_edge_option_t integers[] = {
        {ZMQ_LINGER, 0},                               // what is not sent dies with the link
        {ZMQ_IMMEDIATE, 1},                            // nothing waits for the peer's next life
        {ZMQ_SNDTIMEO, 0},                             // nothing blocks, even by mistake
        {ZMQ_RCVTIMEO, 0},                             //
        {ZMQ_SNDHWM, self->options.send_messages_max}, //
        {ZMQ_RCVHWM, REFUSALS_MAX},                    //
        {ZMQ_RECONNECT_IVL, 50},                       // libzmq adds some at random ...
        {ZMQ_RECONNECT_IVL_MAX, 1000},                 // ... and doubles it up to here
        {ZMQ_CONNECT_TIMEOUT, 3000},                   //
        {ZMQ_HANDSHAKE_IVL, 3000},                     // a listener that says nothing
        {ZMQ_HEARTBEAT_IVL, 0},                        // see above
        {ZMQ_TCP_KEEPALIVE, 1},                        //
        {ZMQ_TCP_KEEPALIVE_IDLE, 5},                   //
        {ZMQ_TCP_KEEPALIVE_INTVL, 2},                  //
        {ZMQ_TCP_KEEPALIVE_CNT, 3},                    //
        {ZMQ_TCP_MAXRT, 4000},                         // a peer cut off with bytes in flight
        {ZMQ_IPV6, zmq_edge_is_ipv6 (endpoint)},       //
    };
    int zmq_errno = zmq_edge_choose_threads (socket, self->options.io_threads);
    size_t ways = s_ways (self, link);
    link->shown = link->theirs = (curve_key_t){{0}};
    if (zmq_errno == 0 && ways > 0 && !link->is_plain) {
        size_t way = peer_keys_ways (&self->keys) - ways + link->way % ways;
        const curve_pair_t *pair = peer_keys_way (&self->keys, way, &link->theirs);
        link->shown = pair->public_key;
        zmq_errno = curve_zmq_connect (socket, pair, &link->theirs);
    }
    return zmq_errno ? zmq_errno
                     : zmq_edge_configure (socket, integers, sizeof integers / sizeof *integers,
                                           self->options.frame_bytes_max + CURVE_FRAME_BYTES_MORE);
}

static int s_open_channel (const s_port_t *self, s_link_t *link, zmq_edge_reader_t *channel,
                           const char *endpoint)
{
    channel->socket = zmq_socket (self->context, ZMQ_DEALER);
    if (!channel->socket) {
        return errno == ETERM ? DT_ERR_CLOSED : DT_ERR_BUSY;
    }
    int zmq_errno = s_configure_dealer (self, link, channel->socket, endpoint);
    if (zmq_errno != 0) {
        return zmq_edge_error (zmq_errno);
    }
    if (zmq_connect (channel->socket, endpoint) != 0) {
        return errno == ETERM ? DT_ERR_CLOSED : errno == EMTHREAD ? DT_ERR_BUSY : DT_ERR_INVALID;
    }
    return 0;
}

static void s_forget (s_port_t *self, s_link_t *link)
{
    s_close_channels (link);
    resolver_close (self->resolver, &link->name);
    *link = self->links[--self->links_count];
}

static void s_disconnect (peer_port_t *base, uint32_t node_id)
{
    s_port_t *self = s_self (base);
    s_link_t *link = s_find (self, node_id);
    if (link) {
        s_forget (self, link);
    }
}

// Open the channels to the host's address, as far as one is known.
static int s_open_channels (s_port_t *self, s_link_t *link)
{
    resolver_name_t *name = link->name;
    bool moved = name->endpoint[0] && resolver_name_has_moved (name);
    const char *endpoint = resolver_name_connect (name);
    if (moved) {
        dt_log_info (self->env, "transport", "node %" PRIu32 " at %s: trying %s now", link->node_id,
                     name->given, endpoint);
    }
    link->refused_ns = 0;
    link->renew_ns = 0;
    link->took = false;
    int rc = 0;
    for (int i = 0; i < PEER_CHANNELS && endpoint && rc == 0; i++) {
        rc = s_open_channel (self, link, &link->channels[i], endpoint);
    }
    return rc;
}

static bool s_has_old_keys (const s_port_t *self, const s_link_t *link)
{
    return peer_keys_ways (&self->keys) > 0 && link->channels[PEER_CONTROL].socket &&
           !link->is_plain &&
           !(peer_keys_has (&self->keys, &link->shown) &&
             curve_keyring_has (&self->keys.cluster, &link->theirs));
}

// Choose how a link connects next. A plain connection is the last resort, after every pair of keys.
static void s_choose_way (const s_port_t *self, s_link_t *link)
{
    bool has_failed = link->refused_ns != 0 && link->renew_ns == 0;
    bool allows_plain = peer_port_allows_plain (&self->base);
    if (link->is_plain) {
        link->is_plain = allows_plain && !has_failed && link->renew_ns == 0;
        link->way = 0;
    } else if (has_failed && !s_has_old_keys (self, link)) {
        // The node may want another key. After a change of keys, the first way is still untried.
        link->way++;
        link->is_plain = allows_plain && link->way % s_ways (self, link) == 0;
    }
}

static int s_make_link (s_port_t *self, uint32_t node_id, const char *endpoint, bool is_outsider)
{
    s_link_t *link = s_find (self, node_id);
    if (strlen (endpoint) >= RESOLVER_GIVEN_BYTES) {
        return DT_ERR_INVALID;
    }
    if (link && strcmp (link->name->given, endpoint) != 0) {
        s_forget (self, link);
        link = NULL;
    }
    if (link) {
        s_choose_way (self, link);
        link->tries += link->refused_ns != 0 && link->tries < KEY_TRIES;
        if (link->renew_ns != 0 && self->keys.cluster.count == 1 &&
            link->tries < KEY_TRIES_RENEWING) {
            link->tries = KEY_TRIES_RENEWING;
        }
        s_close_channels (link);
        resolver_name_hurry (link->name); // perhaps the node was heard, though not reached
    } else if (self->links_count == self->options.links_max) {
        return DT_ERR_BUSY;
    } else {
        link = &self->links[self->links_count++];
        *link = (s_link_t){.node_id = node_id, .name = resolver_open (self->resolver, endpoint)};
        link->is_outsider = is_outsider;
        resolver_round (self->resolver, self->env->now_ns (self->env));
    }
    link->serial = ++self->serials;
    int rc = s_open_channels (self, link);
    if (rc == DT_ERR_INVALID) {
        s_forget (self, link);
    } else if (rc != 0) {
        s_close_channels (link); // the address stays known
    }
    return rc;
}

static int s_connect (peer_port_t *base, uint32_t node_id, const char *endpoint)
{
    return s_make_link (s_self (base), node_id, endpoint, false);
}

static int s_connect_outsider (peer_port_t *base, uint32_t node_id, const char *endpoint)
{
    return s_make_link (s_self (base), node_id, endpoint, true);
}

static void s_complain (const s_port_t *self, s_link_t *link)
{
    const resolver_answer_t *answer = &link->name->answer;
    if (answer->why[0] && !link->complained) {
        dt_log_warn (self->env, "transport", "node %" PRIu32 ": host '%s' is unknown: %s%s%s",
                     link->node_id, link->name->host, answer->why,
                     link->name->endpoint[0] ? "; still trying " : "", link->name->endpoint);
    }
    link->complained = answer->why[0];
}

// The node that a link leads to took nothing since it was tried in one way: it may want another key.
static bool s_tries_next_way (const s_port_t *self, const s_link_t *link, int64_t now_ns)
{
    bool allows_plain = peer_port_allows_plain (&self->base);
    int tries = allows_plain && link->tries > KEY_TRIES_RENEWING ? KEY_TRIES_RENEWING : link->tries;
    return s_ways (self, link) + allows_plain > 1 && link->refused_ns != 0 &&
           now_ns - link->refused_ns >= KEY_TRIED_NS << tries;
}

static bool s_follow (peer_port_t *base, uint32_t node_id, bool works)
{
    s_port_t *self = s_self (base);
    int64_t now_ns = self->env->now_ns (self->env);
    resolver_round (self->resolver, now_ns);
    s_link_t *link = s_find (self, node_id);
    if (!link) {
        return false;
    }
    bool renew = link->renew_ns != 0 && now_ns >= link->renew_ns;
    bool rekey = renew || s_has_old_keys (self, link) || s_is_forbidden (self, link) ||
                 s_tries_next_way (self, link, now_ns);
    if (works) {
        resolver_name_works (link->name);
        return rekey;
    }
    resolver_name_fails (link->name, now_ns);
    s_complain (self, link);
    return rekey || resolver_name_has_moved (link->name);
}

// --- frames --------------------------------------------------------------------------------------

static int s_receive (peer_port_t *base, transport_message_t *message)
{
    s_port_t *self = s_self (base);
    return zmq_edge_receive_routed (&self->router, false, message, &self->counters);
}

// Libzmq's queues are per socket, and so are the accounts.
static void s_account_key (const s_link_t *link, peer_channel_t channel, transport_route_t *key)
{
    const uint32_t words[] = {link->node_id, link->serial, (uint32_t) channel};
    key->door = 0;
    key->bytes = sizeof words;
    key->envelope_bytes = 0;
    memcpy (key->data, words, sizeof words);
}

static int s_send_body (s_port_t *self, s_link_t *link, peer_channel_t channel, dt_buffer_t *frame)
{
    void *socket = link->channels[channel].socket;
    if (!socket || s_is_forbidden (self, link)) {
        return DT_ERR_AGAIN;
    }
    if (frame->bytes < ZMQ_EDGE_COUNTED_BYTES_MIN) {
        if (zmq_edge_send (socket, frame->data, frame->bytes, 0) < 0) {
            return zmq_edge_error (errno);
        }
        dt_buffer_clear (frame);
        return 0;
    }
    transport_route_t key;
    s_account_key (link, channel, &key);
    port_zmq_account_t *account = port_zmq_ledger_admit (self->ledger, &key, frame->bytes);
    return account ? zmq_edge_send_counted (socket, account, frame) : DT_ERR_AGAIN;
}

// A socket takes messages only once its handshake has succeeded (ZMQ_IMMEDIATE).
static bool s_is_writable (const s_link_t *link, peer_channel_t channel)
{
    void *socket = link->channels[channel].socket;
    int events = 0;
    size_t bytes = sizeof events;
    return socket && zmq_getsockopt (socket, ZMQ_EVENTS, &events, &bytes) == 0 &&
           (events & ZMQ_POLLOUT);
}

static bool s_is_full (peer_port_t *base, uint32_t node_id, peer_channel_t channel)
{
    const s_link_t *link = s_find (s_self (base), node_id);
    return link && s_is_writable (link, channel);
}

static int s_send (peer_port_t *base, uint32_t node_id, peer_channel_t channel, dt_buffer_t *frame)
{
    dt_assert ((unsigned) channel < PEER_CHANNELS);
    s_port_t *self = s_self (base);
    s_link_t *link = s_find (self, node_id);
    if (!link) {
        self->counters.gone++;
        return DT_ERR_NOT_FOUND;
    }
    size_t bytes = frame->bytes;
    int rc = s_send_body (self, link, channel, frame);
    if (rc == 0) {
        self->counters.sent++;
        self->counters.sent_bytes += bytes;
        link->refused_ns = 0;
        link->tries = 0;
        link->took = true;
        link->encrypt_ns = link->is_plain ? link->encrypt_ns : 0;
    } else if (rc == DT_ERR_AGAIN) {
        self->counters.busy++;
        link->refused_ns = link->refused_ns ? link->refused_ns : self->env->now_ns (self->env);
        if (link->took && (s_is_writable (link, PEER_CONTROL) || s_is_writable (link, PEER_BULK))) {
            link->refused_ns = 0; // The key is accepted, so trying another would only drop the queue.
        }
    }
    return rc;
}

// A route that is gone or that does not read gets none; after the route the body never blocks.
static void s_send_refusal (peer_port_t *base, const transport_route_t *route, const uint8_t *data,
                            size_t bytes)
{
    s_port_t *self = s_self (base);
    if (zmq_edge_send (self->router.socket, route->data, route->bytes, ZMQ_SNDMORE) >= 0) {
        (void) zmq_edge_send (self->router.socket, data, bytes, 0);
    }
}

static int s_receive_refusal (peer_port_t *base, uint32_t *node_id, transport_message_t *message)
{
    s_port_t *self = s_self (base);
    for (int i = 0; i < self->links_count; i++) {
        if (s_is_forbidden (self, &self->links[i])) {
            continue;
        }
        for (int channel = 0; channel < PEER_CHANNELS; channel++) {
            int rc = zmq_edge_receive_plain (&self->links[i].channels[channel], message,
                                             &self->counters);
            if (rc == 0) {
                *node_id = self->links[i].node_id;
                return 0;
            }
        }
    }
    return DT_ERR_AGAIN;
}

// Encrypted frames are longer.
static int s_guard_router (const s_port_t *self)
{
    void *socket = self->router.socket;
    size_t bytes_max = self->options.frame_bytes_max + CURVE_FRAME_BYTES_MORE;
    int zmq_errno = curve_zmq_listen (socket, &self->keys.cluster.pairs[0]);
    zmq_errno = zmq_errno ? zmq_errno : curve_zmq_ask (socket, zap_domain_name (ZAP_NODES));
    return zmq_errno ? zmq_errno : zmq_edge_limit (socket, bytes_max);
}

static void s_let_in (const s_port_t *self)
{
    if (self->options.judge && self->keys.cluster.count > 0) {
        key_table_t table = {0};
        peer_keys_table (&self->keys, &table);
        zap_server_set (self->options.judge, ZAP_NODES, &table);
    }
}

static bool s_is_pinned (const s_port_t *self, uint32_t node_id)
{
    for (size_t i = 0; i < self->keys.pins_count; i++) {
        if (self->keys.pins[i].node_id == node_id) {
            return true;
        }
    }
    return false;
}

static void s_pin (peer_port_t *base, const peer_pin_t *pins, size_t count)
{
    s_port_t *self = s_self (base);
    dt_assert (count <= PEER_PINS_MAX);
    self->keys.pins_count = count;
    if (count > 0) {
        memcpy (self->keys.pins, pins, count * sizeof *pins);
    }
    s_let_in (self);
    for (int i = 0; i < self->links_count; i++) {
        s_link_t *link = &self->links[i];
        if (link->is_outsider && s_is_pinned (self, link->node_id)) { // it shares a group now
            link->is_outsider = false;
            link->way = 0;
            bool renews = self->keys.proves && !link->is_plain;
            link->renew_ns = renews ? self->env->now_ns (self->env) + PROVE_AFTER_NS : 0;
        }
    }
}

// Whether a link shows the key by which this node is likeliest known.
static bool s_shows_best (const s_port_t *self, const s_link_t *link)
{
    curve_key_t theirs;
    const curve_pair_t *best = peer_keys_way (&self->keys, 0, &theirs);
    return curve_key_compare (&link->shown, &best->public_key) == 0;
}

static void s_prove (peer_port_t *base, uint32_t node_id)
{
    s_port_t *self = s_self (base);
    int64_t now_ns = self->env->now_ns (self->env);
    bool is_new = !self->keys.proves;
    self->keys.proves = self->keys.own.count > 0;
    for (int i = 0; i < self->links_count && self->keys.proves; i++) {
        s_link_t *link = &self->links[i];
        // A node without a cluster key has no use for the node key, so its link is not disturbed.
        if ((link->is_outsider || link->is_plain) && link->node_id != node_id) {
            continue;
        }
        link->is_outsider = false;
        bool proven = s_shows_best (self, link);
        if (!proven && (is_new || link->node_id == node_id)) {
            link->renew_ns = is_new ? now_ns + PROVE_AFTER_NS : now_ns;
            link->way = 0;
        } else if (proven && link->node_id == node_id && self->keys.own.count > 1) {
            link->renew_ns = now_ns; // it knows the other one only
            link->way = self->keys.cluster.count;
        }
    }
}

static void s_encrypt (peer_port_t *base, uint32_t node_id)
{
    s_port_t *self = s_self (base);
    s_link_t *link = s_find (self, node_id);
    int64_t now_ns = self->env->now_ns (self->env);
    if (link && link->is_plain && now_ns >= link->encrypt_ns) {
        link->renew_ns = now_ns;
        link->encrypt_ns = now_ns + ENCRYPT_AGAIN_NS;
    }
}

static void s_take_own (peer_port_t *base, const curve_keyring_t *own)
{
    s_port_t *self = s_self (base);
    self->keys.own = *own;
    self->keys.renewed = false;
}

// One link after the other, so that the others hear this node all the while.
static void s_renew (peer_port_t *base, bool all_know)
{
    s_port_t *self = s_self (base);
    if (self->keys.renewed == all_know) {
        return;
    }
    self->keys.renewed = all_know;
    int64_t renew_ns = self->env->now_ns (self->env) + PROVE_AFTER_NS;
    for (int i = 0; i < self->links_count && self->keys.proves; i++) {
        s_link_t *link = &self->links[i];
        if (link->is_outsider || link->is_plain) {
            continue;
        }
        link->way = 0;
        if (!s_shows_best (self, link)) {
            link->renew_ns = renew_ns;
            renew_ns += RENEW_EVERY_NS;
        }
    }
}

static bool s_renewed (peer_port_t *base)
{
    s_port_t *self = s_self (base);
    const curve_key_t *newest = &self->keys.own.pairs[0].public_key;
    for (int i = 0; i < self->links_count; i++) {
        const s_link_t *link = &self->links[i];
        if (!s_is_pinned (self, link->node_id)) {
            continue; // It shares no group with this node, so it never learns this node's key.
        }
        if (!link->took || link->refused_ns != 0 || curve_key_compare (&link->shown, newest) != 0) {
            return false;
        }
    }
    return true;
}

static void s_take_keys (peer_port_t *base, const curve_keyring_t *keys)
{
    s_port_t *self = s_self (base);
    dt_assert (self->keys.cluster.count > 0 && keys->count > 0);
    const curve_key_t *shown = &keys->pairs[0].public_key;
    bool same = curve_key_compare (shown, &self->keys.cluster.pairs[0].public_key) == 0;
    self->keys.cluster = *keys;
    s_let_in (self);
    for (int i = 0; i < self->links_count; i++) {
        self->links[i].way = 0;
    }
    int zmq_errno = same ? 0 : s_guard_router (self);
    if (!same && zmq_errno == 0) {
        zmq_errno = zmq_edge_rebind (self->router.socket, self->endpoint);
    }
    if (zmq_errno != 0) {
        dt_log_error (self->env, "transport",
                      "cannot listen on %s with the new key: %s; restart the node", self->endpoint,
                      zmq_strerror (zmq_errno));
    }
}

static void *s_poll_socket (peer_port_t *base)
{
    return ((s_port_t *) base)->router.socket;
}

static const transport_counters_t *s_counters (peer_port_t *base)
{
    return &((s_port_t *) base)->counters;
}

// --- the port ------------------------------------------------------------------------------------

static void s_close (peer_port_t **base_p)
{
    s_port_t *self = (s_port_t *) *base_p;
    *base_p = NULL;
    if (!self) {
        return;
    }
    while (self->links_count > 0) {
        s_forget (self, &self->links[self->links_count - 1]);
    }
    resolver_destroy (&self->resolver);
    if (self->router.socket) {
        zap_server_unwatch (self->router.socket);
        zmq_close (self->router.socket);
    }
    port_zmq_ledger_destroy (&self->ledger);
    free (self->links);
    curve_wipe (&self->keys, sizeof self->keys);
    free (self);
}

static int s_configure_router (const s_port_t *self)
{
    const zmq_edge_option_t integers[] = {
        {ZMQ_ROUTER_MANDATORY, 1}, // errors instead of silent loss
        {ZMQ_ROUTER_HANDOVER, 0},  // a route cannot be taken from the connection that has it
        {ZMQ_LINGER, 0},
        {ZMQ_SNDTIMEO, 0},
        {ZMQ_RCVTIMEO, 0},
        {ZMQ_SNDHWM, REFUSALS_MAX},
        {ZMQ_RCVHWM, self->options.receive_messages_max},
        {ZMQ_HANDSHAKE_IVL, 3000},
        {ZMQ_HEARTBEAT_IVL, 0},
        {ZMQ_TCP_KEEPALIVE, 1},
        {ZMQ_TCP_KEEPALIVE_IDLE, 5},
        {ZMQ_TCP_KEEPALIVE_INTVL, 2},
        {ZMQ_TCP_KEEPALIVE_CNT, 3},
        {ZMQ_TCP_MAXRT, 4000},
    };
    int zmq_errno = zmq_edge_choose_threads (self->router.socket, self->options.io_threads);
    return zmq_errno ? zmq_errno
                     : zmq_edge_configure (self->router.socket, integers,
                                           sizeof integers / sizeof *integers,
                                           self->options.frame_bytes_max);
}

// Each listener keeps the options that the socket had when it was bound, so one ROUTER serves both
// mechanisms. The judge marks the plain connections, and a sender cannot override that mark.
static int s_listen_plain (s_port_t *self)
{
    dt_assert (self->keys.cluster.count > 0);
    dt_assert (self->options.judge);
    void *socket = self->router.socket;
    char bound[ZMQ_EDGE_ENDPOINT_BYTES_MAX];
    zap_server_admit_plain_nodes (self->options.judge);
    return zmq_edge_bind (socket, self->env, self->options.plain_endpoint,
                          curve_zmq_listen (socket, NULL), bound);
}

static int s_open (s_port_t *self)
{
    self->router.socket = zmq_socket (self->context, ZMQ_ROUTER);
    if (!self->router.socket) {
        dt_log_error (self->env, "transport", "cannot create a socket for %s: %s",
                      self->options.endpoint, zmq_strerror (errno));
        return DT_ERR_IO;
    }
    int zmq_errno = s_configure_router (self);
    if (zmq_errno == 0 && self->keys.cluster.count > 0) {
        self->router.judged = true;
        self->base.closed = true;
        zmq_errno = s_guard_router (self);
    }
    if (zmq_errno == 0) {
        zmq_errno = zmq_edge_choose_callers (self->router.socket, self->options.plain != NULL);
    }
    if (self->options.judge) {
        zap_server_watch_peers (self->options.judge, self->router.socket, self->base.closed,
                                self->options.frame_bytes_max);
        self->router.meter = self->options.meter;
    }
    int rc = zmq_edge_bind (self->router.socket, self->env, self->options.endpoint, zmq_errno,
                            self->endpoint);
    return rc == 0 && self->options.plain ? s_listen_plain (self) : rc;
}

static void s_fill_in (peer_port_zmq_options_t *options)
{
#define DEFAULT(member, value) options->member = options->member ? options->member : (value)
    DEFAULT (frame_bytes_max, PEER_FRAME_BYTES_MAX);
    DEFAULT (receive_messages_max, 64);
    DEFAULT (send_messages_max, 1000);
    DEFAULT (link_bytes_max, (size_t) 16 << 20);
    DEFAULT (links_max, 192);
#undef DEFAULT
}

int peer_port_zmq_new (peer_port_t **self_p, void *zmq_context, const dt_env_t *env,
                       const peer_port_zmq_options_t *options)
{
    dt_assert (zmq_context);
    dt_assert (options->endpoint);
    s_port_t *self = dt_zalloc (1, sizeof *self);
    self->base = (peer_port_t){
        .plain = options->plain,
        .receive = s_receive,
        .connect = s_connect,
        .connect_outsider = s_connect_outsider,
        .follow = s_follow,
        .disconnect = s_disconnect,
        .send = s_send,
        .is_full = s_is_full,
        .send_refusal = s_send_refusal,
        .receive_refusal = s_receive_refusal,
        .take_keys = s_take_keys,
        .pin = s_pin,
        .prove = s_prove,
        .encrypt = s_encrypt,
        .take_own = s_take_own,
        .renew = s_renew,
        .renewed = s_renewed,
        .poll_socket = s_poll_socket,
        .counters = s_counters,
        .close = s_close,
    };
    self->env = env;
    self->context = zmq_context;
    self->options = *options;
    s_fill_in (&self->options);
    if (options->keys) {
        self->keys.cluster = *options->keys;
    }
    if (options->own) {
        self->keys.own = *options->own;
    }
    s_let_in (self);
    self->links = dt_zalloc ((size_t) self->options.links_max, sizeof *self->links);
    self->resolver = resolver_new (NULL, NULL);
    size_t total = self->options.link_bytes_max * PEER_CHANNELS * (size_t) self->options.links_max;
    self->ledger = port_zmq_ledger_new (self->options.link_bytes_max, total, env->entropy (env));
    peer_port_t *base = &self->base;
    int rc = s_open (self);
    if (rc != 0) {
        s_close (&base);
        return rc;
    }
    *self_p = base;
    return 0;
}

const char *peer_port_zmq_endpoint (const peer_port_t *self)
{
    return ((const s_port_t *) self)->endpoint;
}
