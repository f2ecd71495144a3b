// Exactly once: sessions, their numbers and acknowledgements.
//
// A session belongs to a group. The client has one of its own group, and one of each group in which
// subtrees live that it writes to, opened with the first such write. Numbers go on when a session
// is lost and another one opened; its first frames acknowledge all numbers below their own. A write
// that may have been carried out under a lost session is never sent under another one: its outcome
// is unknown.

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/client/request/client_ack.h"
#include "dtkv/client/request/client_complete.h"
#include "dtkv/client/request/client_pacer.h"
#include "dtkv/client/request/client_route.h"
#include "dtkv/client/request/client_session.h"
#include "dtkv/client/request/client_submit.h"
#include "dtkv/client/wire/client_code.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_operation.h"
#include "transport/protocol/protocol_request.h"

#define SESSION_RETRY_MS   200
#define SESSION_REFUSED_MS 1000
#define SESSION_DOUBLINGS  6 // of that pause, while the access rules deny a session

// --- which there are -----------------------------------------------------------------------------

void client_session_init (client_session_t *self, dt_client_t *client, uint32_t group)
{
    self->client = client;
    self->group = group;
    self->done = dt_zalloc (client->session_bits / 64, sizeof *self->done);
    atomic_init (&self->sequence, 1);
    atomic_init (&self->ack, 1);
}

void client_sessions_deinit (dt_client_t *self)
{
    free (self->session.done);
    free (self->session.pacer);
    client_session_t *session = atomic_load (&self->sessions);
    while (session) {
        client_session_t *next = session->next;
        free (session->done);
        free (session->pacer);
        free (session);
        session = next;
    }
}

client_session_t *client_session_of (dt_client_t *self, uint32_t group)
{
    if (__builtin_expect (group == self->session.group, 1)) {
        return &self->session;
    }
    client_session_t *session = atomic_load_explicit (&self->sessions, memory_order_acquire);
    while (session && session->group != group) {
        session = session->next;
    }
    return session;
}

client_session_t *client_session_need (dt_client_t *self, uint32_t group)
{
    client_session_t *session = client_session_of (self, group);
    if (__builtin_expect (session != NULL, 1)) {
        return session;
    }
    pthread_mutex_lock (&self->places_lock);
    session = client_session_of (self, group); // another thread's, just now
    if (!session && self->session_count < CLIENT_SESSIONS_MAX) {
        session = dt_zalloc (1, sizeof *session);
        client_session_init (session, self, group);
        session->next = atomic_load_explicit (&self->sessions, memory_order_relaxed);
        atomic_store_explicit (&self->sessions, session, memory_order_release);
        self->session_count++;
    }
    pthread_mutex_unlock (&self->places_lock);
    return session;
}

void client_note (dt_client_t *self, int code, int reason, const char *format, ...)
{
    pthread_mutex_lock (&self->lock);
    self->open_code = code;
    self->open_reason = reason;
    va_list arguments;
    va_start (arguments, format);
    vsnprintf (self->open_text, sizeof self->open_text, format, arguments);
    va_end (arguments);
    pthread_cond_broadcast (&self->room);
    pthread_mutex_unlock (&self->lock);
}

void client_note_no_session (dt_client_t *self, int code, const dt_result_t *result)
{
    const dt_bytes_t why = result->message;
    const int reason = dt_result_reason (result);
    const bool is_limited = !reason && code == DT_BUSY && why.bytes > 0;
    client_note (self, code, is_limited ? DT_REASON_OVER_SHARE : reason,
                 "cannot open a session: %s%s%.*s", dt_code_text (code), why.bytes ? ": " : "",
                 (int) why.bytes, why.bytes ? (const char *) why.data : "");
}

// --- opening and keeping -------------------------------------------------------------------------

// The numbered requests for which `maybe_only` does not hold or an earlier attempt was lost.
static void s_fail_numbered (client_session_t *self, bool maybe_only, const dt_result_t *cause)
{
    dt_client_t *client = self->client;
    for (uint32_t number = 0; number < client->slot_count; number++) {
        const client_slot_t *slot = &client->slots[number];
        client_frame_t *frame = atomic_load_explicit (&slot->frame, memory_order_acquire);
        if (!frame || client_frame_state (frame) == FRAME_FILLING || slot->sequence == 0 ||
            frame->key.group != self->group) {
            continue;
        }
        bool maybe = slot->flags & SLOT_MAYBE;
        bool under_way = client_frame_state (frame) == FRAME_SENT && !(slot->flags & SLOT_WAITING);
        if (maybe || (!maybe_only && !under_way)) {
            dt_result_t result = {.code = maybe ? DT_OUTCOME_UNKNOWN : cause->code,
                                  .message = cause->message,
                                  .leader_node_id = cause->leader_node_id,
                                  .leader_address = cause->leader_address};
            client_result_set_reason (&result, dt_result_reason (cause));
            if (!client_route_answered (client, number, &result)) {
                client_complete (client, number, &result);
            }
        }
    }
}

static bool s_is_permanent (int code)
{
    return code < DT_MALFORMED || code == DT_UNKNOWN_OPERATION || code == DT_UNKNOWN_GROUP ||
           code == DT_DENIED || code == DT_READ_ONLY || code == DT_MALFORMED || code == DT_INVALID;
}

// Each denied attempt is an entry in the group's log, and rules seldom change.
static void s_back_off (client_session_t *self)
{
    int64_t now_ms = self->client->loop->now_ms;
    uint32_t doublings = self->denials < SESSION_DOUBLINGS ? self->denials : SESSION_DOUBLINGS;
    self->denials = doublings + 1;
    self->retry_ms = now_ms + SESSION_REFUSED_MS;
    self->due_ms = now_ms + ((int64_t) SESSION_REFUSED_MS << doublings);
}

static void s_opened (void *user, const dt_result_t *result)
{
    client_session_t *self = user;
    dt_client_t *client = self->client;
    client_check_soon (client);
    uint64_t id, ttl_ms;
    if (result->code == DT_SUCCESS && dt_result_session (result, &id, &ttl_ms) && id) {
        self->state = SESSION_OPEN;
        self->denials = 0;
        self->gone_ms = 0;
        self->ttl_ms = ttl_ms ? ttl_ms : client->options.session_ttl_ms;
        self->due_ms = client->loop->now_ms + (int64_t) self->ttl_ms / 3;
        self->renewed = atomic_load (&self->ack);
        client->counters.sessions_opened++;
        atomic_store_explicit (&self->id, id, memory_order_relaxed);
        client_note (client, 0, 0, "%s", "");
        return;
    }
    int code = result->code == DT_SUCCESS ? DT_MALFORMED : result->code;
    self->state = SESSION_FAILED;
    self->due_ms = client->loop->now_ms + SESSION_RETRY_MS;
    if (code == DT_CLOSED) {
        return;
    }
    client_note_no_session (client, code, result);
    if (s_is_permanent (code)) {
        self->wanted = self == &client->session;
        self->due_ms = client->loop->now_ms + SESSION_REFUSED_MS;
        if (code == DT_DENIED) {
            s_back_off (self);
        }
        dt_result_t cause = *result;
        cause.code = code;
        s_fail_numbered (self, false, &cause);
    }
}

// A group that no node has known for a whole time to live is taken to be removed.
static bool s_has_lost_group (client_session_t *self, int code)
{
    const int64_t now_ms = self->client->loop->now_ms;
    if (code == DT_SUCCESS) {
        self->gone_ms = 0;
    } else if (code == DT_UNKNOWN_GROUP && self->gone_ms == 0) {
        self->gone_ms = now_ms;
    }
    return code == DT_UNKNOWN_GROUP && now_ms - self->gone_ms >= (int64_t) self->ttl_ms;
}

static void s_renewed (void *user, const dt_result_t *result)
{
    client_session_t *self = user;
    client_check_soon (self->client);
    // A group of a subtree that has left it may be gone for good: the next keepalive is soon
    // enough.
    bool gone = result->code == DT_UNKNOWN_GROUP && self != &self->client->session;
    if (result->code == DT_SESSION_UNKNOWN || s_has_lost_group (self, result->code)) {
        client_session_lost (self, atomic_load_explicit (&self->id, memory_order_relaxed));
    } else if (!dt_code_is_success (result->code) && self->state == SESSION_OPEN && !gone) {
        self->due_ms = self->client->loop->now_ms + SESSION_RETRY_MS;
    }
}

static bool s_ask (client_session_t *self, uint8_t operation, uint64_t number,
                   dt_callback_t *callback)
{
    dt_call_options_t options = {.group = self->group};
    client_call_t call = {operation, SLOT_SAFE | SLOT_INTERNAL, &options, callback, self, {0}};
    client_request_t request;
    uint8_t *place;
    if (client_request_begin (&request, self->client, &call, 1 + MSGPACK_HEADER_BYTES_MAX,
                              &place)) {
        return false;
    }
    place = msgpack_put_array (place, 1);
    place = msgpack_put_uint (place, number);
    client_request_end (&request, &call, place);
    return true;
}

static bool s_any_link_ready (const client_loop_t *self)
{
    for (uint32_t i = 0; i < self->link_count; i++) {
        if (self->links[i].state == LINK_READY) {
            return true;
        }
    }
    return false;
}

static void s_keep_alive (client_session_t *self)
{
    int64_t now_ms = self->client->loop->now_ms;
    self->due_ms = now_ms + (int64_t) self->ttl_ms / 3;
    const uint64_t before = self->renewed;
    self->renewed = atomic_load_explicit (&self->ack, memory_order_relaxed);
    enum { LABEL_BEATS = 10 }; // A node that has restarted learns the label only from a keepalive.
    const bool is_label_due = ++self->beats % LABEL_BEATS == 0;
    if (before != 0 && before != self->renewed && !is_label_due) { // Writes have renewed it.
        self->gone_ms = 0;
        return;
    }
    if (!s_ask (self, DT_OPERATION_SESSION_KEEPALIVE,
                atomic_load_explicit (&self->id, memory_order_relaxed), s_renewed)) {
        self->due_ms = now_ms + SESSION_RETRY_MS;
    }
}

// Open, renew and give up one. Returns when to look again.
static int64_t s_check_due (client_session_t *self)
{
    dt_client_t *client = self->client;
    if (self->pacer) {
        client_pacer_run (self);
    }
    if (self->state == SESSION_FAILED && client->loop->now_ms >= self->due_ms) {
        self->state = SESSION_NONE;
    }
    if (self->state == SESSION_NONE) {
        // A link that becomes ready, or a write, calls here again.
        if (!s_any_link_ready (client->loop) || !self->wanted) {
            return CLIENT_NEVER;
        }
        self->state = SESSION_OPENING;
        self->retry_ms = 0;
        if (!s_ask (self, DT_OPERATION_SESSION_OPEN, client->options.session_ttl_ms, s_opened)) {
            self->state = SESSION_FAILED;
            self->due_ms = client->loop->now_ms + SESSION_RETRY_MS;
        }
    } else if (self->state == SESSION_OPEN && client->loop->now_ms >= self->due_ms) {
        s_keep_alive (self);
    }
    if (self->state == SESSION_OPEN) {
        const int64_t ack_ms = client_ack_run (self);
        return ack_ms < self->due_ms ? ack_ms : self->due_ms;
    }
    return self->state == SESSION_OPENING ? CLIENT_NEVER : self->due_ms;
}

int64_t client_session_check_due (dt_client_t *self)
{
    if (!self->options.session) {
        return CLIENT_NEVER;
    }
    int64_t due_ms = s_check_due (&self->session);
    client_session_t *session = atomic_load_explicit (&self->sessions, memory_order_acquire);
    for (; session; session = session->next) {
        int64_t other_ms = s_check_due (session);
        due_ms = other_ms < due_ms ? other_ms : due_ms;
    }
    return due_ms;
}

void client_session_want (client_session_t *self)
{
    if (self->state == SESSION_FAILED && self->retry_ms != 0) {
        self->due_ms = self->retry_ms; // a write does not wait for the longer pause
        self->retry_ms = 0;
        client_check_soon (self->client);
    }
    if (!self->wanted) {
        self->wanted = true;
        client_check_soon (self->client);
    }
}

// --- numbers -------------------------------------------------------------------------------------

static uint64_t s_bit (const client_session_t *self, uint64_t sequence, uint64_t **word)
{
    uint64_t place = sequence & (self->client->session_bits - 1);
    *word = &self->done[place / 64];
    return 1ULL << (place % 64);
}

bool client_session_admits (const client_session_t *self, const client_frame_t *frame)
{
    uint64_t ack = atomic_load_explicit (&self->ack, memory_order_relaxed);
    uint64_t window = atomic_load_explicit (&self->client->session_window, memory_order_relaxed);
    if (self->pacer && !client_pacer_admits (self, frame->first)) {
        return false;
    }
    return frame->last == 0 || frame->last < ack + window || frame->first <= ack;
}

void client_session_completed (client_session_t *self, uint64_t sequence)
{
    uint64_t ack = atomic_load_explicit (&self->ack, memory_order_relaxed);
    dt_assert (sequence >= ack);
    dt_assert (sequence - ack < self->client->session_bits);
    uint64_t *word;
    uint64_t bit = s_bit (self, sequence, &word);
    *word |= bit;
    for (bit = s_bit (self, ack, &word); *word & bit; bit = s_bit (self, ack, &word)) {
        *word &= ~bit;
        ack++;
    }
    atomic_store_explicit (&self->ack, ack, memory_order_relaxed);
    if (self->pacer) {
        client_pacer_completed (self, sequence);
    }
}

// --- ends ----------------------------------------------------------------------------------------

void client_session_lost (client_session_t *self, uint64_t session_id)
{
    dt_client_t *client = self->client;
    if (session_id == 0 || atomic_load_explicit (&self->id, memory_order_relaxed) != session_id) {
        return;
    }
    atomic_store_explicit (&self->id, 0, memory_order_relaxed);
    self->state = SESSION_NONE;
    self->wanted = self == &client->session; // a group may be gone for good
    self->due_ms = client->loop->now_ms;
    client_check_soon (client);
    client->counters.sessions_lost++;
    const dt_bytes_t message = dt_text ("the session expired before the outcome was known");
    s_fail_numbered (self, true, &(dt_result_t){.code = DT_OUTCOME_UNKNOWN, .message = message});
    self->idle_ack.bytes = 0;
    client->object_hooks->session_lost (client, self);
    if (client->options.session_lost) {
        client->calling = true;
        client->options.session_lost (client->options.session_user, session_id);
        client->calling = false;
    }
}

static void s_say_goodbye (client_session_t *self)
{
    dt_client_t *client = self->client;
    uint64_t id = atomic_load_explicit (&self->id, memory_order_relaxed);
    if (id == 0) {
        return;
    }
    dt_buffer_t buffer = {0};
    protocol_request_t request = {.id = CLIENT_GOODBYE_ID,
                                  .operation = PROTOCOL_SESSION_CLOSE,
                                  .group = self->group,
                                  .timeout_ms = client->options.timeout_ms};
    protocol_header_write_strict (&buffer, client->task.client_id);
    protocol_request_open (&buffer, &request);
    msgpack_write_array (&buffer, 1);
    msgpack_write_uint (&buffer, id);
    protocol_request_close (&buffer, &request);
    // Nobody waits for answers, so every node is told: only the leader does it, and who leads may have
    // changed. If none of them gets it the session ends at its time to live, and keeps its locks so long.
    for (uint32_t i = 0; i < client->loop->link_count; i++) {
        if (client->loop->links[i].state == LINK_READY) {
            (void) client_link_say (client->loop, i, &buffer);
        }
    }
    dt_buffer_deinit (&buffer);
}

void client_sessions_say_goodbye (dt_client_t *self)
{
    s_say_goodbye (&self->session);
    client_session_t *session = atomic_load_explicit (&self->sessions, memory_order_acquire);
    for (; session; session = session->next) {
        s_say_goodbye (session);
    }
}
