#include "dtkv/etcd/rpc/etcd_call_internal.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/etcd/rpc/etcd_error.h"
#include "dtkv/etcd/rpc/etcd_list.h"
#include "dtkv/etcd/rpc/etcd_shape.h"
#include "dtkv/service/etcd/proto/etcdserverpb.pb-c.h"

enum {
    KEPT_BYTES = 16 * 1024, // of a buffer, for the next call in its place
    SMALL_BYTES = 4096,     // an answer that is sent however much its connection holds
    TINY_BYTES = 64,        // the same for a request, such as the cancellation of a watch
    IDLE_BYTES = 16 << 20,
    FEW_CONNECTIONS = 64,
};

// --- what is held --------------------------------------------------------------------------------

// An empty buffer is kept for the next message only as long as its owner holds little.
static void s_release (etcd_call_t *self, dt_buffer_t *buffer)
{
    if (buffer->bytes == 0 && buffer->capacity > KEPT_BYTES &&
        self->payer.account->used[PROTOCOL_POOL_GATEWAY_BYTES - ETCD_POOL_FIRST] > IDLE_BYTES) {
        dt_buffer_deinit (buffer);
    }
}

bool etcd_call_keep (etcd_call_t *self, const void *data, size_t bytes)
{
    if (self->in.bytes + bytes > TINY_BYTES && etcd_call_is_over (self, 0)) {
        etcd_error_refuse (self, ETCD_ERROR_TOO_MANY_REQUESTS);
        return false;
    }
    dt_buffer_append (&self->in, data, bytes);
    etcd_call_account (self);
    return true;
}

void etcd_call_drop (etcd_call_t *self, size_t bytes)
{
    dt_assert (bytes <= self->in.bytes);
    self->in.bytes -= bytes;
    if (self->in.bytes > 0) {
        memmove (self->in.data, self->in.data + bytes, self->in.bytes);
    }
    s_release (self, &self->in);
    etcd_call_account (self);
}

void etcd_call_charge (etcd_call_t *self, ptrdiff_t bytes)
{
    dt_assert (bytes >= 0 || (size_t) -bytes <= self->charged);
    self->charged += (size_t) bytes;
    etcd_call_account (self);
}

// Is more waiting for the client than so much, or than there is room for?
static bool s_is_above (const etcd_call_t *self, size_t bytes)
{
    return etcd_call_waiting (self) > (etcd_call_is_over (self, 0) ? 0 : bytes);
}

bool etcd_call_is_full (const etcd_call_t *self)
{
    return self->full;
}

void etcd_call_take (etcd_call_t *self, size_t bytes)
{
    dt_assert (bytes <= self->out.bytes - self->taken);
    self->taken += bytes;
    if (self->taken == self->out.bytes) {
        self->taken = 0;
        dt_buffer_clear (&self->out);
        s_release (self, &self->out);
    }
    etcd_call_account (self);
    if (self->full && !s_is_above (self, ETCD_CALL_WAITING_LOW)) {
        self->full = false;
        if (self->known && self->route->method->on_room) {
            self->route->method->on_room (self);
        }
    }
}

// --- lifecycle -----------------------------------------------------------------------------------

void etcd_call_init (etcd_call_t *self, etcd_link_t *link, etcd_carrier_t *send)
{
    self->link = link;
    self->send = send;
    self->in_need_leader.call = self->in_group.call = self;
    link->calls++;
    etcd_call_set_payer (self, link->account ? link->account : &link->service->shares->strangers,
                         false);
}

void etcd_call_join (etcd_call_t *self, etcd_call_group_t *group)
{
    if (!self->in_group.at) {
        ETCD_LIST_PUSH (&group->first, &self->in_group);
    }
}

void etcd_call_group_end (etcd_call_group_t *group, etcd_code_t code, const char *text)
{
    while (group->first) {
        etcd_call_member_t *member = group->first;
        ETCD_LIST_REMOVE (member);
        etcd_call_refuse (member->call, code, "%s", text);
    }
}

void etcd_call_group_each (etcd_call_group_t *group, void (*each) (etcd_call_t *call))
{
    etcd_call_group_t rest = *group;
    group->first = NULL;
    if (rest.first) {
        rest.first->at = &rest.first;
    }
    while (rest.first) {
        etcd_call_member_t *member = rest.first;
        ETCD_LIST_REMOVE (member);
        ETCD_LIST_PUSH (&group->first, member);
        each (member->call);
    }
}

static void s_forget (etcd_call_t *self, etcd_code_t code)
{
    if (self->known) {
        if (self->hold) {
            self->link->service->gate->on_gone (self);
        }
        ETCD_LIST_REMOVE (&self->in_group);
        self->known = false;
        self->link->known--;
        etcd_tally_end (self->route->tally, code,
                        tcp_loop_now_ms (self->link->service->loop) - self->begun_ms);
        tcp_timer_stop (&self->limit);
    }
}

// A method that has the call hears that it is gone.
static void s_tell_gone (etcd_call_t *self, etcd_code_t code)
{
    if (self->known) {
        s_forget (self, code);
        if (self->delivered && self->route->method->on_gone) {
            self->route->method->on_gone (self);
        }
    }
}

// Nobody is charged for the buffers that wait for the next call, so many connections keep only small ones.
static void s_keep_buffer (const etcd_call_t *self, dt_buffer_t *buffer)
{
    const bool is_crowded = self->link->service->connections > FEW_CONNECTIONS;
    dt_buffer_clear (buffer);
    if (buffer->capacity > (is_crowded ? KEPT_BYTES / 16 : KEPT_BYTES)) {
        dt_buffer_deinit (buffer);
    }
}

void etcd_call_deinit (etcd_call_t *self)
{
    s_tell_gone (self, ETCD_CANCELLED);
    tcp_timer_stop (&self->limit);
    ETCD_LIST_REMOVE (&self->in_need_leader);
    ETCD_LIST_REMOVE (&self->in_group);
    if (self->notes) {
        self->link->service->gate->on_deinit (self);
    }
    s_keep_buffer (self, &self->in);
    s_keep_buffer (self, &self->out);
    dt_buffer_deinit (&self->early);
    self->taken = 0;
    self->charged = 0;
    etcd_call_settle (self);
    self->link->admitted -= self->is_admitted;
    self->link->calls--;
    free (self->token);
    free (self->text);
    *self = (etcd_call_t){.in = self->in, .out = self->out};
}

void etcd_call_free (etcd_call_t *self)
{
    dt_buffer_deinit (&self->in);
    dt_buffer_deinit (&self->out);
}

// --- what the client says ------------------------------------------------------------------------

bool etcd_call_admit (etcd_call_t *self, const etcd_route_t *route)
{
    if (self->link->pages_only && !route->method->on_page) {
        etcd_call_refuse (self, ETCD_UNIMPLEMENTED, "this port serves only probes and metrics");
        return false;
    }
    self->route = route;
    if (self->link->service->stops) {
        etcd_error_refuse (self, ETCD_ERROR_STOPPED);
        return false;
    }
    self->head_bytes = self->token ? strlen (self->token) : 0;
    if (!etcd_call_identify (self)) {
        return false;
    }
    if ((self->link->calls > ETCD_LINK_CALLS_MAX && !etcd_payer_is_spared (self->payer)) ||
        etcd_call_is_over (self, 0)) {
        etcd_error_refuse (self, ETCD_ERROR_TOO_MANY_REQUESTS);
        return false;
    }
    self->is_admitted = true;
    self->link->admitted++;
    return true;
}

// The gateway's copy of the users may be older than a stranger's token. So a large body is neither refused
// nor parsed until the gate has read the users again.
void etcd_call_receive (etcd_call_t *self, const uint8_t *data, size_t bytes)
{
    if (self->ended) {
        return;
    }
    self->received += bytes;
    if (!self->is_suspended && (self->received <= ETCD_STRANGER_BYTES_MAX ||
                                !etcd_call_is_stranger (self) || self->route->method->on_page)) {
        self->form->hear (self, data, bytes);
    } else if (etcd_call_is_over (self, 0)) {
        etcd_error_refuse (self, ETCD_ERROR_TOO_MANY_REQUESTS);
    } else {
        dt_buffer_append (&self->early, data, bytes);
        etcd_call_account (self);
        if (!self->is_suspended) {
            self->is_suspended = true;
            self->link->service->gate->on_stranger (self);
        }
    }
}

void etcd_call_receive_end (etcd_call_t *self)
{
    self->has_early_end = self->is_suspended;
    if (!self->ended && !self->is_suspended) {
        self->form->hear_end (self);
    }
}

void etcd_call_resume (etcd_call_t *self)
{
    dt_buffer_t early = self->early;
    dt_buffer_init (&self->early);
    self->is_suspended = false;
    etcd_call_account (self);
    self->form->hear (self, early.data, early.bytes);
    dt_buffer_deinit (&early);
    if (self->has_early_end) {
        etcd_call_receive_end (self);
    }
}

static void s_on_limit (void *call)
{
    etcd_call_refuse (call, ETCD_DEADLINE_EXCEEDED, "context deadline exceeded");
}

void etcd_call_set_limit (etcd_call_t *self, int64_t limit_ms)
{
    tcp_timer_start (self->link->service->loop, &self->limit, limit_ms, s_on_limit, self);
}

void etcd_call_need_leader (etcd_call_t *self)
{
    etcd_service_t *service = self->link->service;
    if (service->leaderless) {
        etcd_error_refuse (self, ETCD_ERROR_NO_LEADER);
    } else if (self->route->method->streams) {
        ETCD_LIST_PUSH (&service->need_leader.first, &self->in_need_leader);
    }
}

void etcd_service_set_led (etcd_service_t *self, bool led)
{
    self->leaderless = !led;
    if (!led) {
        etcd_call_group_end (&self->need_leader, ETCD_UNAVAILABLE,
                             etcd_error_text (ETCD_ERROR_NO_LEADER));
    }
}

static void s_make_known (etcd_call_t *self)
{
    if (!self->known) {
        self->known = true;
        self->link->known++;
        self->route->tally->begun++;
        self->begun_ms = tcp_loop_now_ms (self->link->service->loop);
    }
}

void etcd_call_hear_page (etcd_call_t *self, const char *query)
{
    s_make_known (self);
    self->delivered = true;
    self->route->method->on_page (self, query);
}

static bool s_cancels_watch (const ProtobufCMessage *message)
{
    return message->descriptor == &etcdserverpb__watch_request__descriptor &&
           ((const Etcdserverpb__WatchRequest *) message)->request_union_case ==
               ETCDSERVERPB__WATCH_REQUEST__REQUEST_UNION_CANCEL_REQUEST;
}

// Give a message to the gate or the method. What they ask of the nodes meanwhile is charged to the caller.
static void s_pass (etcd_call_t *self, const ProtobufCMessage *message, etcd_gate_t *gate)
{
    etcd_shares_t *shares = self->link->service->shares;
    const etcd_method_t *method = self->route->method;
    // A stream of watches has one request under way, however many messages it gets.
    if ((!self->delivered || method->finishes) &&
        etcd_shares_is_over (shares, self->payer, PROTOCOL_POOL_GATEWAY_REQUEST_BYTES, 0)) {
        etcd_error_refuse (self, ETCD_ERROR_TOO_MANY_REQUESTS);
        return;
    }
    const etcd_payer_t outer = shares->payer;
    shares->payer = self->payer;
    shares->request_bytes = self->message_bytes;
    if (gate) {
        gate->on_message (gate, self, message);
    } else {
        self->delivered = true;
        method->on_message (self, message);
    }
    shares->payer = outer;
    shares->request_bytes = 0;
}

static void s_hear_message (etcd_call_t *self, const ProtobufCMessage *message)
{
    if (self->heard && !self->route->method->on_end) {
        etcd_call_refuse (self, ETCD_INTERNAL, "this method takes only one request message");
        return;
    }
    // Who goes on asking takes no answers, or asks faster than the cluster answers.
    if (self->heard && (self->full || self->charged > 0) &&
        etcd_call_is_over (self, s_cancels_watch (message) ? ETCD_FINISHING_BYTES : 0)) {
        etcd_error_refuse (self, ETCD_ERROR_TOO_MANY_REQUESTS);
        return;
    }
    self->heard = true;
    self->route->tally->received++;
    s_make_known (self);
    if (!self->route->method->on_end) {
        self->head_bytes += self->message_bytes;
        etcd_call_account (self);
    }
    s_pass (self, message, self->link->service->gate);
}

void etcd_call_deliver (etcd_call_t *self, const ProtobufCMessage *message, const char *denial)
{
    self->denial = denial;
    if (!etcd_call_is_stranger (self) || etcd_call_identify (self)) { // The users may be newer now.
        s_pass (self, message, NULL);
    }
}

void etcd_call_hear (etcd_call_t *self, const void *data, size_t bytes)
{
    if (self->ended) {
        return;
    }
    if (bytes > etcd_call_limits (self)->bytes) {
        etcd_error_refuse (self, ETCD_ERROR_REQUEST_TOO_LARGE);
        return;
    }
    const ProtobufCMessageDescriptor *type = self->route->method->request;
    const etcd_shape_t shape =
        self->route->needs_check ? etcd_shape_of (type, data, bytes) : ETCD_SHAPE_GOOD;
    if (shape == ETCD_SHAPE_ZERO_BYTE) {
        etcd_call_refuse (self, ETCD_INVALID_ARGUMENT, "%s",
                          "etcdserver: a name or a password cannot contain a zero byte");
        return;
    }
    etcd_arena_t *arena = &self->link->service->arena;
    ProtobufCMessage *message = NULL;
    if (shape == ETCD_SHAPE_GOOD) {
        message = protobuf_c_message_unpack (type, &arena->allocator, bytes, data);
    }
    if (message) {
        self->message_bytes = arena->used + arena->more_bytes;
        s_hear_message (self, message);
    } else {
        etcd_call_refuse (self, ETCD_INTERNAL, "grpc: error unmarshalling request: not a valid %s",
                          type->name);
    }
    etcd_arena_clear (arena);
}

void etcd_call_hear_end (etcd_call_t *self)
{
    if (self->ended) {
        return;
    }
    if (self->hold) {
        self->holds_end = true;
    } else if (self->route->method->on_end) {
        s_make_known (self);
        self->delivered = true;
        self->route->method->on_end (self);
    } else if (!self->heard) {
        etcd_call_refuse (self, ETCD_INTERNAL, "the request has no message");
    }
}

void etcd_call_end_hold (etcd_call_t *self)
{
    self->hold = NULL;
    if (self->holds_end) {
        self->holds_end = false;
        etcd_call_hear_end (self);
    }
}

// --- what the client hears -----------------------------------------------------------------------

static void s_end (etcd_call_t *self, etcd_code_t code, const char *text)
{
    self->ended = true;
    self->charged = 0;
    dt_buffer_deinit (&self->early);
    self->code = code;
    self->text = text ? dt_strdup (text) : NULL;
    self->form->end (self);
    etcd_call_account (self);
}

void etcd_call_refuse (etcd_call_t *self, etcd_code_t code, const char *format, ...)
{
    if (self->ended) {
        return;
    }
    char text[256];
    va_list arguments;
    va_start (arguments, format);
    vsnprintf (text, sizeof text, format, arguments);
    va_end (arguments);
    if (!self->known && self->route) { // Alerts about failed calls must see this one too.
        self->route->tally->begun++;
        etcd_tally_end (self->route->tally, code, 0);
    }
    s_tell_gone (self, code);
    s_end (self, code, text);
}

void etcd_call_stop (etcd_call_t *self)
{
    const etcd_method_t *method = self->route ? self->route->method : NULL;
    if (method && (method->streams || method->on_end)) {
        etcd_error_refuse (self, ETCD_ERROR_STOPPED);
    }
}

// A stream may be refilled for ever before its client has taken the last byte.
static void s_drop_taken (etcd_call_t *self)
{
    size_t waiting = etcd_call_waiting (self);
    if (self->taken > waiting) {
        memmove (self->out.data, self->out.data + self->taken, waiting);
        self->out.bytes = waiting;
        self->taken = 0;
    }
}

void etcd_call_answer (etcd_call_t *self, const ProtobufCMessage *answer)
{
    dt_assert (self->known);
    dt_assert (answer->descriptor == self->route->method->answer);
    s_drop_taken (self);
    self->route->tally->sent++;
    self->form->answer (self, answer);
    etcd_call_account (self);
    self->full = self->full || s_is_above (self, ETCD_CALL_WAITING_HIGH);
}

void etcd_call_end (etcd_call_t *self, etcd_code_t code, const char *text)
{
    dt_assert (self->known);
    dt_assert (code == ETCD_OK || text);
    s_forget (self, code);
    s_end (self, code, text);
}

bool etcd_call_offer (etcd_call_t *self, const ProtobufCMessage *answer)
{
    // Thousands of calls may have been let in before the first of their answers came. This one may have
    // written something, which only that error leaves open; clients repeat a read after it.
    if (etcd_call_is_over (self, 0) && protobuf_c_message_get_packed_size (answer) > SMALL_BYTES) {
        etcd_error_end (self, ETCD_ERROR_TIMEOUT);
        return false;
    }
    etcd_call_answer (self, answer);
    return true;
}

void etcd_call_reply (etcd_call_t *self, const ProtobufCMessage *answer)
{
    if (etcd_call_offer (self, answer)) {
        etcd_call_end (self, ETCD_OK, NULL);
    }
}

const etcd_request_limits_t *etcd_call_limits (const etcd_call_t *self)
{
    return &self->link->service->limits;
}

struct etcd_compactor *etcd_call_compactor (const etcd_call_t *self)
{
    return self->link->service->compactor;
}

const etcd_version_t *etcd_call_version (const etcd_call_t *self)
{
    return &self->link->service->version;
}

size_t etcd_call_waiting (const etcd_call_t *self)
{
    return self->out.bytes - self->taken;
}

size_t etcd_call_message_bytes (const etcd_call_t *self)
{
    return self->message_bytes;
}

size_t *etcd_call_backlogs_bytes (const etcd_call_t *self)
{
    return &self->link->service->backlogs_bytes;
}

const etcd_method_t *etcd_call_method (const etcd_call_t *self)
{
    return self->route->method;
}

void *etcd_call_context (const etcd_call_t *self)
{
    return self->context;
}

void etcd_call_set_context (etcd_call_t *self, void *context)
{
    self->context = context;
}

const char *etcd_call_user_token (const etcd_call_t *self)
{
    static const char prefix[] = ETCD_USER_TOKEN_PREFIX;
    return self->token && strncmp (self->token, prefix, sizeof prefix - 1) == 0 ? self->token
                                                                                : NULL;
}

const char *etcd_call_token (const etcd_call_t *self)
{
    return etcd_call_user_token (self) ? NULL : self->token;
}

const char *etcd_call_denial (const etcd_call_t *self)
{
    return self->denial;
}

bool etcd_call_is_leaderless (const etcd_call_t *self)
{
    return self->link->service->leaderless;
}

tcp_loop_t *etcd_call_loop (const etcd_call_t *self)
{
    return self->link->service->loop;
}

etcd_store_t *etcd_call_store (const etcd_call_t *self)
{
    return self->link->service->store;
}
