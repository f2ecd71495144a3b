// Connections to nodes: one wire each while it works, closed and made anew when it does not.

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>

#include "dtkv/client/connection/client_loop.h"
#include "dtkv/client/wire/client_files.h"

enum {
    KEY_READ_EVERY_MS = 100,  // at most, however many requests are denied
    HANDSHAKE_MS_MAX = 30000, // however steadily its bytes arrive
};

// On a thread that looked a host up.
static void s_found (void *loop)
{
    client_loop_t *self = loop;
    atomic_store (&self->names_poked, true);
    client_loop_wake (self);
}

void client_links_init (client_loop_t *self)
{
    const client_endpoints_t *endpoints = &self->config.endpoints;
    self->resolver = resolver_new (s_found, self);
    for (uint32_t i = 0; i < endpoints->count; i++) {
        memcpy (self->links[i].address, endpoints->addresses[i], sizeof self->links[i].address);
    }
    self->given = self->link_count = endpoints->count;
}

void client_links_deinit (client_loop_t *self)
{
    for (uint32_t i = 0; i < self->link_count; i++) {
        if (self->links[i].name) {
            resolver_close (self->resolver, &self->links[i].name);
        }
    }
    resolver_destroy (&self->resolver);
}

const resolver_name_t *client_links_unknown (const client_loop_t *self)
{
    for (uint32_t i = self->given; i < self->link_count; i++) {
        const resolver_name_t *name = self->links[i].name;
        if (name && resolver_name_unknown (name)) {
            return name;
        }
    }
    return NULL;
}

const client_link_t *client_links_limited (const client_loop_t *self)
{
    for (uint32_t i = 0; i < self->link_count; i++) {
        if (self->links[i].limit_ms > self->now_ms) {
            return &self->links[i];
        }
    }
    return NULL;
}

const client_link_t *client_links_refused (const client_loop_t *self)
{
    for (uint32_t i = 0; i < self->link_count; i++) {
        if (self->links[i].refusal) {
            return &self->links[i];
        }
    }
    return NULL;
}

static uint64_t s_mark (const client_loop_t *self, uint32_t number)
{
    return (uint64_t) self->links[number].epoch << 32 | number * CLIENT_WIRE_MARKS;
}

static client_wire_t *s_new_wire (client_loop_t *self, uint32_t number, const char *endpoint)
{
    const client_link_t *link = &self->links[number];
    const client_wire_options_t options = {
        .endpoint = endpoint,
        .frame_bytes_max = CLIENT_FRAME_BYTES_DEFAULT + 65536,
        .epoll = self->epoll,
        .mark = s_mark (self, number),
        .awaits_hang_up = self->config.polled,
    };
    if (link->state == LINK_ASKING) {
        return client_wire_ask_new (&options);
    }
    if (self->standby) {
        _Static_assert((int) CLIENT_LINKS_MAX <= (int) CLIENT_STANDBY_WIRES_MAX, "all links fit");
        // libzmq knows more forms of addresses. It starts its threads with its first socket.
        client_wire_t *wire = client_standby_wire_new (self->standby, &options);
        if (wire || !client_files_left (CLIENT_FILES_OF_THREADS + CLIENT_FILES_OF_CONNECTION)) {
            return wire;
        }
    }
    return self->zmq_context
               ? client_wire_zmq_new (&options, self->zmq_context, &self->secret, link->cluster_key)
               : client_wire_plain_new (&options);
}

void client_link_close (client_loop_t *self, uint32_t number, int linger_ms)
{
    client_link_t *link = &self->links[number];
    if (link->unread_status == CLIENT_WIRE_MESSAGE) {
        client_message_release (&link->unread);
    }
    link->unread_status = CLIENT_WIRE_QUIET;
    if (link->wire) {
        link->wire->close (link->wire, linger_ms);
        link->wire = NULL;
    }
}

// Wait before the next attempt.
static void s_back_off (client_loop_t *self, uint32_t number)
{
    client_link_t *link = &self->links[number];
    bool worked = link->state == LINK_READY;
    client_link_close (self, number, 0);
    link->state = LINK_BACKOFF;
    link->sign_ms = self->now_ms >= link->due_ms ? link->sign_ms : 0; // Silence is not a refusal.
    uint32_t shift = link->failures < 6 ? link->failures : 6;
    uint64_t wait_ms = (uint64_t) CLIENT_BACKOFF_MS_MIN << shift;
    wait_ms = wait_ms < CLIENT_BACKOFF_MS_MAX ? wait_ms : CLIENT_BACKOFF_MS_MAX;
    link->due_ms =
        self->now_ms + (int64_t) (wait_ms / 2 + dt_random_below (&self->random, wait_ms / 2));
    link->failures++;
    self->links_changes++;
    client_loop_activate_all (self);
    for (uint32_t i = 0; worked && i < self->clients_end; i++) {
        if (self->clients[i]) {
            self->hooks->link_lost (self->clients[i], number, link->epoch);
        }
    }
}

// Is there no node left that may let the client in? One that is down or far away gets a while.
static bool s_is_shut_out (const client_loop_t *self)
{
    for (uint32_t i = 0; i < self->given; i++) {
        const client_link_t *link = &self->links[i];
        bool is_late = link->state != LINK_BACKOFF && link->state != LINK_IDLE &&
                       self->now_ms - link->begun_ms >= CLIENT_OTHERS_MS;
        if (!link->refusal && link->failures < CLIENT_OTHERS_FAILURES && !is_late) {
            return false;
        }
    }
    return true;
}

static void s_fail (client_loop_t *self, uint32_t number, int code, const char *why)
{
    // That a node is down must not hide that another one wants a key.
    const client_link_t *link = &self->links[number];
    const client_link_t *refused = link->refusal ? link : client_links_refused (self);
    const client_link_t *limited = client_links_limited (self);
    if (refused) {
        const int final = refused->refuses_version ? DT_PROTOCOL_VERSION : DT_DENIED;
        client_loop_note (self, s_is_shut_out (self) ? final : DT_TIMEOUT,
                          refused->refuses_key ? DT_REASON_KEY_REFUSED : 0, "%s: %s",
                          refused->address, refused->refusal);
    } else if (limited) {
        client_loop_note (self, DT_TIMEOUT, limited->limit_reason, "%s: %s", limited->address,
                          limited->limit);
    } else {
        client_loop_note (self, code, 0, "%s: %s", link->address, why);
    }
    s_back_off (self, number);
}

void client_link_fail (client_loop_t *self, uint32_t number, int code, const char *why)
{
    client_link_t *link = &self->links[number];
    if (link->state != LINK_IDLE && link->state != LINK_BACKOFF) {
        link->refusal = NULL;
        s_fail (self, number, code, why);
    }
}

void client_link_refuse_version (client_loop_t *self, uint32_t number, const char *why)
{
    client_link_t *link = &self->links[number];
    (void) snprintf (self->refusal, sizeof self->refusal, "%s", why);
    link->refusal = self->refusal;
    link->refuses_key = false;
    link->refuses_version = true;
    s_fail (self, number, DT_PROTOCOL_VERSION, why);
}

// How long a connection may take. If its host has several addresses the others get their turn soon,
// as there may be no machine behind this one; next time it gets longer, as it may be far away.
static int64_t s_patience_ms (const client_link_t *link)
{
    int64_t wait_ms = (int64_t) CLIENT_PATIENCE_MS << (link->failures < 4 ? link->failures : 4);
    bool several = link->name->answer.count > 1 && wait_ms < CLIENT_HELLO_TIMEOUT_MS;
    return several ? wait_ms : CLIENT_HELLO_TIMEOUT_MS;
}

// Connect, to become READY or, as ASKING, to be greeted.
static void s_connect (client_loop_t *self, uint32_t number, client_link_state_t state,
                       const char *endpoint)
{
    client_link_t *link = &self->links[number];
    link->epoch++;
    link->silence = (client_silence_t){0};
    link->state = state;
    link->due_ms = self->now_ms + s_patience_ms (link);
    if (!client_files_left (CLIENT_FILES_OF_CONNECTION)) {
        client_link_fail (self, number, DT_TIMEOUT, CLIENT_NO_FILES);
        return;
    }
    link->wire = s_new_wire (self, number, endpoint);
    if (!link->wire) {
        client_link_fail (self, number, DT_TIMEOUT, zmq_strerror (errno));
    }
}

// Connect if the host's address is known.
static void s_resolve (client_loop_t *self, uint32_t number)
{
    resolver_name_t *name = self->links[number].name;
    const char *endpoint = resolver_name_connect (name);
    if (endpoint) {
        s_connect (self, number, LINK_CONNECTING, endpoint);
        return;
    }
    client_loop_note (self, DT_TIMEOUT, DT_REASON_UNKNOWN_HOST, "host '%s' is unknown: %s",
                      name->host, resolver_name_unknown (name));
    if (name->state != RESOLVER_RUNNING) {
        s_back_off (self, number);
    }
}

void client_link_start (client_loop_t *self, uint32_t number)
{
    client_link_t *link = &self->links[number];
    if (link->state != LINK_IDLE && link->state != LINK_BACKOFF) {
        return;
    }
    if (!link->name) {
        link->name = resolver_open (self->resolver, link->address);
    }
    int64_t now_ns = self->now_ms * 1000000;
    resolver_name_fails (link->name, now_ns);
    resolver_round (self->resolver, now_ns);
    link->state = LINK_RESOLVING;
    link->begun_ms = self->now_ms;
    link->sign_ms = link->failures == 0 ? self->now_ms : link->sign_ms;
    link->cluster_key = 0;
    link->due_ms = CLIENT_NEVER;
    self->check = true;
    s_resolve (self, number);
}

// Read the key file again. If its keys have changed, handshakes with the old keys are started over.
// A new client key ends the working connections too, so that all nodes see one identity.
static client_key_change_t s_read_key_file (client_loop_t *self, key_file_complaint_t *why)
{
    client_key_change_t change = client_key_file_read (&self->config.key_file, &self->secret, why);
    if (change == CLIENT_KEY_SAME || change == CLIENT_KEY_UNUSABLE) {
        return change;
    }
    atomic_store (&self->has_new_keys, true);
    self->check = true;
    for (uint32_t i = 0; i < self->link_count; i++) {
        client_link_t *link = &self->links[i];
        bool is_open = link->state == LINK_HELLO || link->state == LINK_READY;
        link->refusal = NULL;
        link->failures = 0;
        link->cluster_key = 0;
        if (link->wire && (!is_open || change == CLIENT_KEY_NEW_CLIENT)) {
            s_back_off (self, i);
        }
    }
    return change;
}

bool client_links_denied (client_loop_t *self)
{
    if (self->now_ms < self->key_read_due_ms) {
        return false;
    }
    self->key_read_due_ms = self->now_ms + KEY_READ_EVERY_MS;
    key_file_complaint_t why;
    return s_read_key_file (self, &why) == CLIENT_KEY_NEW_CLIENT;
}

static void s_refuse (client_loop_t *self, uint32_t number, client_end_t end)
{
    key_file_complaint_t why;
    const char *refusal = client_secret_refusal (&self->secret, end);
    client_key_change_t change = refusal ? s_read_key_file (self, &why) : CLIENT_KEY_SAME;
    if (change == CLIENT_KEY_NEW_CLUSTER || change == CLIENT_KEY_NEW_CLIENT) {
        return; // the link starts over with the new keys
    }
    if (change == CLIENT_KEY_UNUSABLE) {
        snprintf (self->refusal, sizeof self->refusal, "%.100s; %.290s", refusal, why.text);
        refusal = self->refusal;
    }
    self->links[number].refusal = refusal;
    self->links[number].refuses_key = end == CLIENT_END_REFUSED;
    self->links[number].refuses_version = false;
    if (end == CLIENT_END_MALFORMED) {
        s_fail (self, number, DT_MALFORMED, CLIENT_NO_NODE);
    } else {
        s_fail (self, number, DT_TIMEOUT, "cannot connect");
    }
}

// A connection did not come about. If the node may have another key than was looked for, go on to
// the next one, and behind the last find out whether it is keys at all: where one side encrypts and the
// other does not, both libzmqs may see it and hang up at once, and the slower one learns no more than where
// a key is wrong.
static void s_fail_handshake (client_loop_t *self, uint32_t number, client_end_t end)
{
    client_link_t *link = &self->links[number];
    if (end != CLIENT_END_KEY) {
        s_refuse (self, number, end);
        return;
    }
    client_link_close (self, number, 0);
    bool is_last = link->cluster_key + 1 >= self->secret.count;
    link->cluster_key += !is_last;
    // At the same address: a host may have several.
    s_connect (self, number, is_last ? LINK_ASKING : LINK_CONNECTING, link->name->endpoint);
}

// What it means that a node which hung up greets as it does.
static client_end_t s_explain_greeting (const client_loop_t *self, client_wire_status_t news,
                                        client_end_t end)
{
    bool encrypts = self->secret.count > 0;
    if (news == CLIENT_WIRE_OPENED) {
        return encrypts ? CLIENT_END_MECHANISM : CLIENT_END_ELSE;
    }
    if (end == CLIENT_END_MECHANISM) {
        return encrypts ? CLIENT_END_KEY : CLIENT_END_MECHANISM;
    }
    return CLIENT_END_ELSE;
}

static void s_lose (client_loop_t *self, uint32_t number)
{
    const client_link_t *link = &self->links[number];
    uint32_t epoch = link->epoch;
    // What arrived before the end still counts.
    while (link->epoch == epoch && self->hooks->receive (self, number, 64) > 0) {
    }
    if (link->epoch == epoch) {
        client_link_fail (self, number, DT_TIMEOUT, "connection lost");
    }
}

void client_link_look (client_loop_t *self, const struct epoll_event *event)
{
    uint32_t number = (uint32_t) event->data.u64 / CLIENT_WIRE_MARKS;
    client_link_t *link = &self->links[number];
    while (link->wire && link->epoch == event->data.u64 >> 32) { // not of a wire that is gone
        client_end_t end = CLIENT_END_ELSE;
        client_wire_status_t news = link->wire->look (link->wire, event, &end);
        if (news == CLIENT_WIRE_QUIET) {
            return;
        }
        if (link->state == LINK_ASKING) {
            s_refuse (self, number, s_explain_greeting (self, news, end));
        } else if (news == CLIENT_WIRE_OPENED) {
            client_hello_send (self, number);
        } else if (link->state == LINK_CONNECTING) {
            s_fail_handshake (self, number, end);
        } else {
            s_lose (self, number);
        }
    }
}

bool client_link_wait (client_loop_t *self, uint32_t number, int64_t deadline_ms)
{
    client_wire_t *wire = self->links[number].wire;
    struct pollfd waits[] = {{wire->fd, POLLIN | POLLRDHUP, 0}, {self->recall_fd, POLLIN, 0}};
    if (self->now_ms >= deadline_ms || poll (waits, 2, (int) (deadline_ms - self->now_ms)) != 1 ||
        waits[0].revents != POLLIN) {
        return false;
    }
    self->now_ms = client_now_ms ();
    const struct epoll_event event = {.events = EPOLLIN, .data.u64 = s_mark (self, number)};
    client_end_t end = CLIENT_END_ELSE;
    return wire->look (wire, &event, &end) == CLIENT_WIRE_QUIET;
}

static bool s_is_being_made (const client_link_t *link)
{
    return link->state == LINK_RESOLVING || link->state == LINK_CONNECTING ||
           link->state == LINK_ASKING || link->state == LINK_HELLO;
}

// Take up what was found of a link's host while it is being made.
static void s_follow (client_loop_t *self, uint32_t number)
{
    const client_link_t *link = &self->links[number];
    if (link->state == LINK_RESOLVING ||
        (s_is_being_made (link) && resolver_name_has_moved (link->name))) {
        client_link_close (self, number, 0);
        s_resolve (self, number);
    }
}

// A node that hangs, or a machine that is gone, is silent until the time limit: others may answer
// meanwhile.
static bool s_is_late (const client_loop_t *self, const client_link_t *link)
{
    return s_is_being_made (link) && self->now_ms - link->begun_ms >= CLIENT_PATIENCE_MS;
}

// A node that lags may not know a new key yet, so each configured node gets its chance.
bool client_links_refuse_key (const client_loop_t *self)
{
    bool is_refused = false;
    for (uint32_t i = 0; i < self->link_count; i++) {
        const client_link_t *link = &self->links[i];
        const bool is_silent =
            s_is_being_made (link) && self->now_ms - link->begun_ms >= CLIENT_OTHERS_MS / 2;
        const bool has_failed = link->failures > 0 || is_silent;
        if (link->state == LINK_HELLO || link->state == LINK_READY || (i < self->given && !has_failed)) {
            return false;
        }
        is_refused = is_refused || (link->refusal && link->refuses_key);
    }
    return is_refused;
}

// True if no link works, is being made in time, or is yet to be tried because nobody wants one.
static bool s_all_failed (const client_loop_t *self)
{
    bool failed = false;
    for (uint32_t i = 0; i < self->link_count; i++) {
        const client_link_t *link = &self->links[i];
        bool fails = link->state == LINK_BACKOFF || s_is_late (self, link);
        if (!fails && link->state != LINK_IDLE) {
            return false;
        }
        failed = failed || fails;
    }
    return failed;
}

int64_t client_link_heard_ms (const client_loop_t *self, uint32_t number)
{
    const client_wire_t *wire = self->links[number].wire;
    struct tcp_info info;
    socklen_t bytes = sizeof info;
    const bool is_known = wire &&
                          getsockopt (wire->socket, IPPROTO_TCP, TCP_INFO, &info, &bytes) == 0 &&
                          info.tcpi_state == TCP_ESTABLISHED;
    return is_known ? self->now_ms - info.tcpi_last_data_recv : 0;
}

// An encrypted connection takes five round trips, so its time limit restarts with each of them.
static void s_note_signs (client_loop_t *self, uint32_t number)
{
    client_link_t *link = &self->links[number];
    const int64_t heard_ms = client_link_heard_ms (self, number);
    const int64_t after_ms = heard_ms - link->begun_ms;
    // The kernel also counts the moment of connecting, which a frozen node gets too.
    if (after_ms >= CLIENT_PATIENCE_MS && after_ms < HANDSHAKE_MS_MAX) {
        link->sign_ms = heard_ms;
        link->due_ms = heard_ms + CLIENT_HELLO_TIMEOUT_MS;
    }
}

int64_t client_link_check_due (client_loop_t *self)
{
    int64_t next_ms = CLIENT_NEVER, sign_ms = 0;
    resolver_round (self->resolver, self->now_ms * 1000000);
    for (uint32_t i = 0; i < self->link_count; i++) {
        s_follow (self, i);
    }
    // An endpoint that refuses must not keep the next one from being tried, requests or not.
    if (s_all_failed (self)) {
        client_link_keep (self);
    }
    for (uint32_t i = 0; i < self->link_count; i++) {
        client_link_t *link = &self->links[i];
        if (s_is_late (self, link)) {
            s_note_signs (self, i);
        }
        sign_ms = link->sign_ms > sign_ms ? link->sign_ms : sign_ms;
        if (s_is_being_made (link) && self->now_ms >= link->due_ms) {
            client_link_fail (self, i, DT_TIMEOUT, "no answer");
        }
        // Only the link that is wanted is made anew; others when a lane turns to them.
        if (link->state == LINK_BACKOFF && self->now_ms >= link->due_ms) {
            link->state = LINK_IDLE;
            client_link_keep (self);
        }
        if (link->state != LINK_IDLE && link->due_ms < next_ms) {
            next_ms = link->due_ms;
        }
        const int64_t look_ms =
            (s_is_late (self, link) ? self->now_ms : link->begun_ms) + CLIENT_PATIENCE_MS;
        if (s_is_being_made (link) && look_ms < next_ms) {
            next_ms = look_ms;
        }
    }
    atomic_store (&self->sign_ms, sign_ms);
    return next_ms;
}

void client_links_start_all (client_loop_t *self)
{
    for (uint32_t i = 0; i < self->given; i++) {
        if (self->links[i].state == LINK_IDLE) {
            client_link_start (self, i);
        }
    }
}

void client_link_keep (client_loop_t *self)
{
    client_lane_t lane = {.link = UINT32_MAX};
    client_link_for_lane (self, &lane);
}

// The link itself if it may become READY soon, else -1.
static int s_usable (client_loop_t *self, uint32_t number)
{
    const client_link_t *link = &self->links[number];
    if (link->state == LINK_IDLE && link->address[0]) {
        client_link_start (self, number);
    }
    return !link->address[0] || link->state == LINK_BACKOFF || s_is_late (self, link)
               ? -1
               : (int) number;
}

bool client_link_is_usable (client_loop_t *self, uint32_t number)
{
    return s_usable (self, number) >= 0;
}

int client_link_for_lane (client_loop_t *self, client_lane_t *lane)
{
    uint32_t choices = client_link_choices (self, lane);
    if (lane->key.only_at) {
        const int chosen = client_nearest_choose (self, lane->key.at);
        return chosen >= 0 ? chosen : -1;
    }
    if (lane->key.at && self->now_ms >= lane->away_ms) {
        int chosen = client_nearest_choose (self, lane->key.at);
        if (chosen != CLIENT_NO_CHOICE) {
            lane->link = chosen >= 0 ? (uint32_t) chosen : lane->link;
            return chosen;
        }
    }
    if (lane->link >= choices) {
        lane->link = lane->key.home ? self->home : self->preferred;
    }
    if (__builtin_expect (self->links[lane->link].state == LINK_READY, 1)) {
        return (int) lane->link;
    }
    int usable = s_usable (self, lane->link);
    for (uint32_t i = 1; usable < 0 && i < choices; i++) {
        uint32_t other = (lane->link + i) % choices;
        if (self->links[other].state == LINK_READY) {
            usable = (int) other;
        }
    }
    for (uint32_t i = 1; usable < 0 && i < choices; i++) {
        usable = s_usable (self, (lane->link + i) % choices);
    }
    if (usable < 0) {
        return -1;
    }
    lane->link = (uint32_t) usable;
    return self->links[usable].state == LINK_READY ? usable : -1;
}

// "host:port" is taken for tcp.
static bool s_full_address (dt_bytes_t address, char *full)
{
    if (address.bytes == 0 || address.bytes + 7 > CLIENT_ADDRESS_BYTES_MAX ||
        memchr (address.data, 0, address.bytes)) {
        return false;
    }
    bool has_scheme = memmem (address.data, address.bytes, "://", 3) != NULL;
    snprintf (full, CLIENT_ADDRESS_BYTES_MAX, "%s%.*s", has_scheme ? "" : "tcp://",
              (int) address.bytes, (const char *) address.data);
    return strncmp (full, "tcp://", 6) == 0 || strncmp (full, "ipc://", 6) == 0;
}

int client_link_add (client_loop_t *self, const char *address)
{
    uint32_t place = self->given;
    while (place < self->link_count && self->links[place].address[0]) {
        place++;
    }
    if (place == CLIENT_LINKS_MAX) {
        return -1;
    }
    client_link_t *link = &self->links[place];
    snprintf (link->address, sizeof link->address, "%s", address);
    self->link_count += place == self->link_count;
    return (int) place;
}

int client_link_twin (client_loop_t *self, uint32_t number)
{
    const client_link_t *link = &self->links[number];
    for (uint32_t i = 0; i < self->link_count; i++) {
        const client_link_t *other = &self->links[i];
        if (i != number && strcmp (other->address, link->address) == 0) {
            const bool is_ready = s_usable (self, i) >= 0 && other->state == LINK_READY;
            return is_ready && other->node_id == link->node_id ? (int) i : -1;
        }
    }
    char address[CLIENT_ADDRESS_BYTES_MAX];
    memcpy (address, link->address, sizeof address);
    const int twin = client_link_add (self, address);
    if (twin >= 0) {
        self->links[twin].is_twin = true;
        self->links[twin].is_member = link->is_member; // So that both are forgotten together.
        self->links[twin].group = link->group;
        client_link_start (self, (uint32_t) twin);
    }
    return -1;
}

void client_link_forget (client_loop_t *self, uint32_t number)
{
    client_link_t *link = &self->links[number];
    uint32_t epoch = link->epoch; // frames remember it
    if (link->name) {
        resolver_close (self->resolver, &link->name);
    }
    *link = (client_link_t){.epoch = epoch, .due_ms = CLIENT_NEVER};
}

int client_link_of_leader (client_loop_t *self, uint32_t node_id, dt_bytes_t address)
{
    // Several links may stand for one node, and behind tunnels only some of them reach it.
    for (uint32_t i = 0; node_id && i < self->link_count; i++) {
        if (self->links[i].node_id == node_id && self->links[i].state == LINK_READY) {
            return (int) i;
        }
    }
    for (uint32_t i = 0; node_id && i < self->link_count; i++) {
        // Where it was said to be once it may not be any more: then the hint is newer.
        const client_link_t *link = &self->links[i];
        if (link->node_id == node_id && !link->is_member) {
            return (int) i;
        }
    }
    char full[CLIENT_ADDRESS_BYTES_MAX];
    if (!s_full_address (address, full)) {
        return -1;
    }
    for (uint32_t i = 0; i < self->link_count; i++) {
        if (strcmp (self->links[i].address, full) == 0) {
            return (int) i;
        }
    }
    return client_link_add (self, full);
}

bool client_link_say (client_loop_t *self, uint32_t number, const dt_buffer_t *frame)
{
    client_wire_t *wire = self->links[number].wire;
    return wire->send (wire, frame->data, frame->bytes, NULL);
}
