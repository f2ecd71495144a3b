#include "transport/peer/peer_link.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "transport/peer/peer_moves.h"
#include "transport/security/zap_rules.h"

#define MS(n) (INT64_C (1000000) * (n))

#define RETRY_MIN_NS       MS (1)
#define HURRY_NS           MS (500) // between two makings out of turn
#define REMAKE_MAX_NS      MS (30000)
#define HELLOS_PER_SILENCE 4 // so that some may get lost before the node is taken for silent

peer_link_t *peer_link_new (peer_links_t *links, uint32_t node_id)
{
    peer_link_t *self = dt_zalloc (1, sizeof *self);
    self->links = links;
    self->node_id = node_id;
    self->listed_key = PEER_KNOWN_KEYS;
    self->remake_wait_ns = links->dead_after_ns;
    peer_identity_init (&self->identity, links->dead_after_ns);
    peer_queue_init (&self->queue, links->bytes_max);
    return self;
}

void peer_link_destroy (peer_link_t **self_p)
{
    peer_link_t *self = *self_p;
    *self_p = NULL;
    if (self) {
        for (int i = 0; i < PEER_CHANNELS; i++) {
            dt_buffer_deinit (&self->frames[i]);
        }
        peer_queue_deinit (&self->queue);
        peer_records_deinit (&self->search.records);
        free (self);
    }
}

bool peer_link_connected (const peer_link_t *self, int64_t now_ns)
{
    return self->heard_ns != 0 && now_ns - self->heard_ns <= self->links->dead_after_ns;
}

bool peer_link_is_proven (peer_link_t *self, uint64_t who, uint64_t boot_id, int64_t now_ns)
{
    self->known_by = PEER_KNOWN_BY_NONE;
    self->who = who;
    if (!self->links->port->closed) {
        return true;
    }
    // A recorded node key does not rule out a plain connection, because the operator may go back and
    // restart that node without the cluster key. But that is a new incarnation, which must answer at
    // the node's address before it is heard.
    if (who == ZAP_PLAIN_NODE) {
        return peer_port_allows_plain (self->links->port) && boot_id != self->keyed_boot_id;
    }
    if (who == 0) {
        return !peer_known_any (&self->known) || now_ns < self->keyless_until_ns;
    }
    if ((uint32_t) who == self->node_id) {
        int64_t late_ns = 2 * self->links->dead_after_ns;
        self->known_by = peer_known_hear (&self->known, who, late_ns, now_ns);
    }
    // An incarnation may begin with the cluster key. Once it has proved its node key, those refusals
    // must not count against the next one. Only its first proof clears them, so that a running node
    // does not hide an impostor.
    if (self->known_by != PEER_KNOWN_BY_NONE && boot_id != self->keyed_boot_id) {
        self->keyed_boot_id = boot_id;
        self->strange = (peer_refusals_t){0};
    }
    return self->known_by != PEER_KNOWN_BY_NONE;
}

bool peer_link_silent (const peer_link_t *self, int64_t now_ns)
{
    int64_t since_ns = self->heard_ns != 0 ? self->heard_ns : self->made_ns;
    return now_ns - since_ns >= self->links->silent_after_ns &&
           now_ns - since_ns >= self->its_silence_ns;
}

uint64_t peer_link_dropped (const peer_link_t *self)
{
    return self->lost + self->queue.dropped;
}

// --- making --------------------------------------------------------------------------------------

static void s_drop_frames (peer_link_t *self)
{
    for (int i = 0; i < PEER_CHANNELS; i++) {
        self->lost += self->packed[i];
        self->packed[i] = 0;
        dt_buffer_deinit (&self->frames[i]);
    }
    self->hello_due = true; // one may have been among them
}

// Frames packed before carry the epoch before, so they go.
static void s_make (peer_link_t *self, int64_t now_ns)
{
    peer_links_t *links = self->links;
    s_drop_frames (self);
    self->epoch = ++links->epochs;
    self->made_ns = now_ns;
    self->astray = false;
    self->refused_ns[PEER_CONTROL] = 0;
    self->refused_ns[PEER_BULK] = 0;
    peer_port_t *port = links->port;
    int rc = port->connect_outsider && !self->may_know_our_key
                 ? port->connect_outsider (port, self->node_id, self->endpoint)
                 : port->connect (port, self->node_id, self->endpoint);
    self->made = rc == 0;
    if (rc != 0) {
        dt_log_error (links->env, "peers", "cannot connect to node %" PRIu32 " at %s: %s%s",
                      self->node_id, self->endpoint, dt_error_text (rc),
                      rc == DT_ERR_INVALID ? "; an endpoint looks like tcp://ADDRESS:PORT"
                                           : "; the process may be out of sockets or open files");
    }
}

// The next wait is twice as long, give or take a quarter, so that nodes do not act in step.
static void s_make_anew (peer_link_t *self, int64_t now_ns)
{
    int64_t wait =
        self->remake_wait_ns < REMAKE_MAX_NS / 2 ? 2 * self->remake_wait_ns : REMAKE_MAX_NS;
    uint64_t quarter = (uint64_t) wait / 4 + 1;
    self->remake_wait_ns =
        wait - wait / 8 + (int64_t) dt_random_below (&self->links->random, quarter);
    s_make (self, now_ns);
}

void peer_link_open (peer_link_t *self, const char *endpoint, int64_t now_ns)
{
    if (self->open && strcmp (self->endpoint, endpoint) == 0) {
        return;
    }
    self->open = true;
    snprintf (self->endpoint, sizeof self->endpoint, "%s", endpoint);
    self->remake_wait_ns = self->links->dead_after_ns;
    peer_identity_readdress (&self->identity, now_ns);
    s_make (self, now_ns);
}

void peer_link_close (peer_link_t *self)
{
    if (!self->open) {
        return;
    }
    self->links->port->disconnect (self->links->port, self->node_id);
    s_drop_frames (self);
    peer_queue_drop_all (&self->queue);
    self->open = false;
    self->made = false;
    self->endpoint[0] = 0;
    self->answer = 0;
}

void peer_link_hurry (peer_link_t *self, int64_t now_ns)
{
    if (self->made && self->refused_ns[PEER_CONTROL] != 0 && now_ns - self->made_ns >= HURRY_NS) {
        s_make (self, now_ns);
    }
}

// --- sending -------------------------------------------------------------------------------------

void peer_link_push (peer_link_t *self, peer_message_t *message)
{
    if (!self->open) {
        self->lost++;
        peer_message_destroy (&message);
        return;
    }
    peer_queue_push (&self->queue, message);
}

static bool s_members_due (const peer_link_t *self, int64_t now_ns)
{
    return self->links->port->closed && self->links->members_count > 0 &&
           now_ns >= self->members_ns;
}

// Addresses go with every probe and its answer, so that a node is never verified without them.
static bool s_addresses_due (const peer_link_t *self, int64_t now_ns)
{
    return self->links->book_version > 0 && (now_ns >= self->moves.due_ns || self->answer ||
                                             peer_identity_probe_due (&self->identity, now_ns));
}

static void s_pack_link_parts (peer_link_t *self, dt_buffer_t *frame, int64_t now_ns)
{
    const dt_env_t *env = self->links->env;
    if (s_addresses_due (self, now_ns)) {
        peer_moves_pack (self, frame, now_ns);
    }
    if (self->hello_due) {
        peer_link_write (frame, PEER_LINK_HELLO, (uint64_t) (self->links->silent_after_ns / MS (1)));
        self->hello_due = false;
    }
    if (peer_identity_probe_due (&self->identity, now_ns)) {
        uint64_t nonce = peer_identity_probe (&self->identity, env->entropy (env), now_ns);
        peer_link_write (frame, PEER_LINK_PROBE, nonce);
    }
    if (self->answer) {
        peer_link_write (frame, PEER_LINK_PROBE_ANSWER, self->answer);
        self->answer = 0;
    }
    if (s_members_due (self, now_ns)) {
        peer_members_write (frame, self->links->members, self->links->members_count);
        if (self->links->renews) {
            peer_key_write (frame, &self->links->own);
        }
        self->members_ns = now_ns + self->links->dead_after_ns;
    }
}

// Fill the channel's frame if it is empty. False: there is nothing to send.
static bool s_pack (peer_link_t *self, peer_channel_t channel, int64_t now_ns)
{
    peer_links_t *links = self->links;
    dt_buffer_t *frame = &self->frames[channel];
    if (frame->bytes > 0) {
        return true;
    }
    bool link = channel == PEER_CONTROL &&
                (self->hello_due || self->answer || s_members_due (self, now_ns) ||
                 peer_identity_probe_due (&self->identity, now_ns) ||
                 s_addresses_due (self, now_ns));
    if (!link && self->queue.runs[channel].count == 0) {
        return false;
    }
    peer_header_write (frame, &(peer_header_t){
                                  .cluster_id = links->cluster_id,
                                  .from = links->node_id,
                                  .to = self->node_id,
                                  .boot_id = links->boot_id,
                                  .epoch = self->epoch,
                              });
    // A node whose directory is not recorded here must be able to judge each frame by itself.
    if (links->directory_id != 0 && (link || self->directory_id == 0)) {
        peer_directories_write (frame, &(peer_directories_t){.sender = links->directory_id,
                                                             .receiver = self->directory_id});
    }
    if (link) {
        s_pack_link_parts (self, frame, now_ns);
    }
    self->packed[channel] = peer_queue_pack (&self->queue, channel, frame);
    return true;
}

// Hand the channel's frame to the port. False: not taken.
static bool s_send (peer_link_t *self, peer_channel_t channel, int64_t now_ns)
{
    peer_port_t *port = self->links->port;
    dt_buffer_t *frame = &self->frames[channel];
    size_t bytes = frame->bytes;
    if (port->send (port, self->node_id, channel, frame) != 0) {
        if (self->refused_ns[channel] == 0) {
            self->refused_ns[channel] = now_ns;
        }
        return false;
    }
    self->packed[channel] = 0;
    self->refused_ns[channel] = 0;
    self->frames_sent++;
    self->bytes_sent += bytes;
    if (channel == PEER_CONTROL) {
        self->sent_ns = now_ns;
        self->remake_wait_ns = self->links->dead_after_ns;
    }
    return true;
}

void peer_link_flush (peer_link_t *self, int64_t now_ns)
{
    for (int channel = 0; channel < PEER_CHANNELS && self->made; channel++) {
        while (s_pack (self, (peer_channel_t) channel, now_ns) &&
               s_send (self, (peer_channel_t) channel, now_ns)) {
        }
    }
}

int64_t peer_link_retry_ns (const peer_link_t *self, int64_t now_ns)
{
    int64_t retry_ns = INT64_MAX;
    for (int channel = 0; channel < PEER_CHANNELS && self->made; channel++) {
        if (self->frames[channel].bytes == 0) {
            continue;
        }
        // The port does not say when it takes more. What was refused just now is soon taken.
        int64_t wait = (now_ns - self->refused_ns[channel]) / 4;
        wait = wait < RETRY_MIN_NS ? RETRY_MIN_NS : wait;
        if (wait < self->links->tick_ns && now_ns + wait < retry_ns) {
            retry_ns = now_ns + wait;
        }
    }
    return retry_ns;
}

// --- supervision ---------------------------------------------------------------------------------

static bool s_refused_for (const peer_link_t *self, int channel, int64_t ns, int64_t now_ns)
{
    return self->refused_ns[channel] != 0 && now_ns - self->refused_ns[channel] >= ns;
}

static void s_watch_silence (peer_link_t *self, int64_t now_ns)
{
    if (self->reached && !peer_link_connected (self, now_ns)) {
        self->reached = false;
        // Nodes without a common group close their links when they have no more calls to make.
        bool is_routine = self->listing.node_id != 0 && self->references == 0;
        dt_log (self->links->env, is_routine ? DT_LOG_INFO : DT_LOG_WARN, "peers",
                     "no message from node %" PRIu32 " for %" PRId64 " ms", self->node_id,
                     self->links->dead_after_ns / MS (1));
    }
}

// Reconnecting drops all that waits, so a full link to a node that is heard gets much more time.
static bool s_is_stuck (const peer_link_t *self, peer_channel_t channel, int64_t now_ns)
{
    peer_port_t *port = self->links->port;
    if (!s_refused_for (self, channel, self->remake_wait_ns, now_ns)) {
        return false;
    }
    return s_refused_for (self, channel, REMAKE_MAX_NS, now_ns) ||
           !peer_link_connected (self, now_ns) || !port->is_full ||
           !port->is_full (port, self->node_id, channel);
}

static void s_watch_refusals (peer_link_t *self, int64_t now_ns)
{
    peer_links_t *links = self->links;
    if (peer_link_connected (self, now_ns)) {
        self->remake_wait_ns = links->dead_after_ns; // it is there: no reason to be patient
    }
    bool control = s_is_stuck (self, PEER_CONTROL, now_ns);
    bool bulk = s_is_stuck (self, PEER_BULK, now_ns);
    bool failed = !self->made && now_ns - self->made_ns >= self->remake_wait_ns;
    if (control || bulk || failed) {
        dt_log_info (links->env, "peers",
                     "node %" PRIu32 " at %s has accepted no data for %" PRId64 " ms: reconnecting",
                     self->node_id, self->endpoint, self->remake_wait_ns / MS (1));
        s_make_anew (self, now_ns);
    }
}

// What comes back may do so at another address of its host.
static void s_follow (peer_link_t *self, int64_t now_ns)
{
    peer_port_t *port = self->links->port;
    bool works = peer_link_connected (self, now_ns) && !self->astray &&
                 !s_refused_for (self, PEER_CONTROL, HURRY_NS, now_ns);
    if (port->follow && port->follow (port, self->node_id, works)) {
        s_make (self, now_ns);
    }
}

// What waits for a node that is not there would be stale when it comes.
static void s_drop_stale (peer_link_t *self, int64_t now_ns)
{
    bool refused = s_refused_for (self, PEER_CONTROL, self->links->tick_ns, now_ns) ||
                   s_refused_for (self, PEER_BULK, self->links->tick_ns, now_ns);
    if ((refused || !self->made) && !peer_link_connected (self, now_ns)) {
        s_drop_frames (self);
        peer_queue_drop_all (&self->queue);
        self->refused_ns[PEER_BULK] = 0; // nobody tries again; control has hellos
    }
}

void peer_link_tick (peer_link_t *self, int64_t now_ns)
{
    s_watch_silence (self, now_ns);
    if (!self->open) {
        return;
    }
    s_watch_refusals (self, now_ns);
    s_follow (self, now_ns);
    s_drop_stale (self, now_ns);
    if (now_ns - self->sent_ns >= self->links->silent_after_ns / HELLOS_PER_SILENCE) {
        self->hello_due = true;
    }
    peer_link_flush (self, now_ns);
}
