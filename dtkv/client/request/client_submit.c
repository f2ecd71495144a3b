// Slots, lanes and flow control: the way in.

#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "base/dt_assert.h"
#include "base/dt_hash.h"
#include "base/dt_memory.h"
#include "dtkv/client/connection/client_fork.h"
#include "dtkv/client/request/client_direct.h"
#include "dtkv/client/request/client_doubt.h"
#include "dtkv/client/request/client_pin.h"
#include "dtkv/client/request/client_refuse.h"
#include "dtkv/client/request/client_route.h"
#include "dtkv/client/request/client_session.h"
#include "dtkv/client/request/client_silence.h"
#include "dtkv/client/request/client_submit.h"
#include "dtkv/client/wire/client_body.h"
#include "transport/protocol/protocol.h"
#include "transport/protocol/protocol_operation.h"

// Array header, id, operation, group, time limit.
#define PREFIX_BYTES_MAX (1 + 9 + 2 + 5 + 5)
// Map header, session number, session, minimum index, read mode, digest, age.
#define OPTIONS_BYTES_MAX (1 + 10 + 10 + 10 + 2 + 2 + 2 + 10 + 6 + 2)
#define GUARDS_MAX        16

bool client_on_io_thread (const dt_client_t *self)
{
    return atomic_load_explicit (&self->loop->runner, memory_order_relaxed) == pthread_self ();
}

bool client_in_batch (dt_client_t *self)
{
    return atomic_load_explicit (&self->batch_owner, memory_order_relaxed) == pthread_self ();
}

int client_may_wait (dt_client_t *self)
{
    if (client_is_inherited (self->process)) {
        return client_refuse (DT_CLOSED, CLIENT_NO_CHILD);
    }
    if (client_on_io_thread (self) || client_in_batch (self)) {
        return client_refuse (DT_INVALID,
                              "a blocking call is not allowed in a callback or in a batch");
    }
    return atomic_load_explicit (&self->loop->thread, memory_order_relaxed) == pthread_self ()
               ? client_refuse (
                     DT_INVALID,
                     "a blocking call is not allowed on the thread that runs a polled client")
               : 0;
}

dt_pausable_t *client_on_fiber (const dt_client_t *self)
{
    return self->loop->config.polled &&
                   atomic_load_explicit (&self->loop->thread, memory_order_relaxed) == pthread_self ()
               ? dt_pausable
               : NULL;
}

bool client_enter (dt_client_t *self)
{
    bool entered = !client_in_batch (self);
    if (entered) {
        pthread_mutex_lock (&self->lock);
    }
    return entered;
}

void client_exit (dt_client_t *self, bool entered)
{
    if (entered) {
        pthread_mutex_unlock (&self->lock);
    }
}

int dt_client_limits (dt_client_t *self, dt_limits_t *limits)
{
    if (client_is_inherited (self->process)) {
        return client_refuse (DT_CLOSED, CLIENT_NO_CHILD);
    }
    bool entered = client_enter (self);
    bool seen = self->hello_seen;
    if (seen) {
        *limits = self->limits;
    }
    client_exit (self, entered);
    return seen ? DT_SUCCESS : DT_NOT_READY;
}

bool client_leave_batch (dt_client_t *self, pthread_mutex_t *mutex)
{
    bool inside = client_in_batch (self);
    if (inside) {
        pthread_mutex_unlock (mutex);
        dt_client_batch_flush (self);
        pthread_mutex_lock (mutex);
    }
    return inside;
}

void client_poke (dt_client_t *self)
{
    client_loop_t *loop = self->loop;
    if (atomic_load (&self->task.poked) || atomic_exchange (&self->task.poked, true)) {
        return; // the loop has yet to look at what came before
    }
    self->task.next_poked = atomic_load (&loop->poked);
    while (!atomic_compare_exchange_weak (&loop->poked, &self->task.next_poked, &self->task)) {
    }
    client_loop_wake (loop);
}

void client_check_soon (dt_client_t *self)
{
    self->task.check = true;
    client_loop_activate (self->loop, &self->task);
}

void client_free_push (dt_client_t *self, client_free_t *list, uint32_t slot)
{
    self->slots[slot].next_free = list->first;
    if (list->count == 0) {
        list->last = slot;
    }
    list->first = slot;
    list->count++;
}

uint32_t client_free_pop (dt_client_t *self, client_free_t *list)
{
    if (list->count == 0) {
        return CLIENT_NO_SLOT;
    }
    uint32_t slot = list->first;
    list->first = self->slots[slot].next_free;
    list->count--;
    return slot;
}

void client_free_splice (dt_client_t *self, client_free_t *to, client_free_t *from)
{
    if (from->count == 0) {
        return;
    }
    if (to->count == 0) {
        to->last = from->last;
    } else {
        self->slots[from->last].next_free = to->first;
    }
    to->first = from->first;
    to->count += from->count;
    from->count = 0;
}

static bool s_key_equal (const client_key_t *a, const client_key_t *b)
{
    return a->group == b->group && a->principal == b->principal && a->session == b->session &&
           a->again == b->again && a->home == b->home && a->at == b->at &&
           a->only_at == b->only_at && a->is_diverted == b->is_diverted;
}

static size_t s_key_place (const client_lanes_t *lanes, const client_key_t *key)
{
    uint64_t word =
        dt_hash_mix (key->principal ^ (uint64_t) key->at << 40 ^
                     ((uint64_t) key->group << 2 | (uint64_t) key->again << 1 | key->session));
    size_t place = (size_t) word & (lanes->capacity - 1);
    while (lanes->table[place] && !s_key_equal (&lanes->table[place]->key, key)) {
        place = (place + 1) & (lanes->capacity - 1);
    }
    return place;
}

static void s_lanes_rebuild (client_lanes_t *lanes, size_t capacity)
{
    client_lanes_t larger = *lanes;
    larger.capacity = capacity;
    larger.table = dt_zalloc (larger.capacity, sizeof *larger.table);
    for (size_t i = 0; i < lanes->capacity; i++) {
        if (lanes->table[i]) {
            larger.table[s_key_place (&larger, &lanes->table[i]->key)] = lanes->table[i];
        }
    }
    free (lanes->table);
    *lanes = larger;
}

client_lane_t *client_lanes_find (client_lanes_t *lanes, const client_key_t *key)
{
    if (__builtin_expect (lanes->recent && s_key_equal (&lanes->recent->key, key), 1)) {
        return lanes->recent;
    }
    if (lanes->count * 2 >= lanes->capacity) {
        s_lanes_rebuild (lanes, lanes->capacity ? lanes->capacity * 2 : 16);
    }
    size_t place = s_key_place (lanes, key);
    if (!lanes->table[place]) {
        // The I/O thread must find room for every lane of the others, beside those of callbacks.
        if (lanes->count == (lanes->own ? 2 * CLIENT_LANES_MAX : CLIENT_LANES_MAX)) {
            return NULL;
        }
        client_lane_t *lane = dt_zalloc (1, sizeof *lane);
        lane->key = *key;
        lane->link = UINT32_MAX;
        lane->own = lanes->own;
        lanes->table[place] = lane;
        lanes->count++;
    }
    lanes->recent = lanes->table[place];
    lanes->recent->is_used = true;
    return lanes->recent;
}

void client_lanes_sweep (client_lanes_t *lanes)
{
    const size_t count = lanes->count;
    lanes->recent = NULL;
    for (size_t i = 0; i < lanes->capacity; i++) {
        client_lane_t *lane = lanes->table[i];
        if (lane && lane->key.principal && !lane->is_used && !lane->dirty) {
            client_lane_deinit (lane);
            free (lane);
            lanes->table[i] = NULL;
            lanes->count--;
        } else if (lane) {
            lane->is_used = false;
            lane->route = NULL;
        }
    }
    if (lanes->count < count) {
        s_lanes_rebuild (lanes, lanes->capacity);
    }
}

void client_lanes_deinit (client_lanes_t *lanes)
{
    for (size_t i = 0; i < lanes->capacity; i++) {
        if (lanes->table[i]) {
            client_lane_deinit (lanes->table[i]);
            free (lanes->table[i]);
        }
    }
    free (lanes->table);
    *lanes = (client_lanes_t){0};
}

// Does a session carry out the operation once? It does not what is about sessions themselves.
static bool s_can_be_numbered (uint32_t operation)
{
    return protocol_is (operation, PROTOCOL_KIND_WRITE) && !protocol_is_of_sessions (operation);
}

static bool s_is_numbered (const dt_client_t *client, const client_call_t *call,
                           const dt_call_options_t *options)
{
    return client->options.session && (call->flags & SLOT_WRITE) && !options->no_session &&
           options->session == 0 &&
           (options->group == 0 || options->group == client->options.group) &&
           s_can_be_numbered (call->operation);
}

// `session` NULL: the request is not numbered.
static bool s_has_room (dt_client_t *client, size_t bytes, const client_session_t *session,
                        bool is_renewal)
{
    client_side_t *side = &client->shared;
    if (side->free.count <= (is_renewal ? 0 : client->renewers)) {
        return false;
    }
    if (side->bytes > 0 && !is_renewal &&
        side->bytes + (int64_t) bytes > (int64_t) client->options.in_flight_bytes_max) {
        return false;
    }
    return !session || client_session_span (session) < client->session_bits;
}

// Wait for room under the lock, which is given up meanwhile, in a batch too.
static int s_wait_room (const client_request_t *self, size_t bytes, const client_session_t *session)
{
    dt_client_t *client = self->client;
    const int64_t deadline_ms = self->deadline_ms;
    pthread_t owner = atomic_load_explicit (&client->batch_owner, memory_order_relaxed);
    struct timespec until = {deadline_ms / 1000, deadline_ms % 1000 * 1000000};
    while (!client->closing && !s_has_room (client, bytes, session, self->is_renewal)) {
        if (client_on_fiber (client) && client_now_ms () < deadline_ms) {
            client_poke (client);
            pthread_mutex_unlock (&client->lock);
            dt_pause_ms (1);
            pthread_mutex_lock (&client->lock);
            continue;
        }
        if (client->options.nonblocking && (!client->others_may_wait || client_may_wait (client))) {
            // The I/O thread may sit on slots; the next call finds them.
            client_poke (client);
            return DT_BUSY;
        }
        if (client_now_ms () >= deadline_ms) {
            return DT_TIMEOUT;
        }
        client->waiters++;
        client->renewers += self->is_renewal;
        client_poke (client);
        atomic_store_explicit (&client->batch_owner, 0, memory_order_relaxed);
        pthread_cond_timedwait (&client->room, &client->lock, &until);
        atomic_store_explicit (&client->batch_owner, owner, memory_order_relaxed);
        client->waiters--;
        client->renewers -= self->is_renewal;
    }
    return client->closing ? DT_CLOSED : 0;
}

// Get a slot for another thread; the lock is held on success.
static int s_admit_shared (client_request_t *self, size_t bytes, const client_session_t *session)
{
    dt_client_t *client = self->client;
    self->side = &client->shared;
    self->locked = client_enter (client);
    int rc = 0;
    if (__builtin_expect (client->closing || !s_has_room (client, bytes, session, self->is_renewal), 0)) {
        rc = s_wait_room (self, bytes, session);
    }
    if (rc) {
        client_exit (client, self->locked);
        return rc;
    }
    self->slot = client_free_pop (client, &client->shared.free);
    return 0;
}

// Get a slot for a callback, or for the client itself.
static int s_admit_own (client_request_t *self, size_t bytes, const client_session_t *session)
{
    dt_client_t *client = self->client;
    self->side = &client->own;
    self->locked = false;
    if (client->stop) {
        return DT_CLOSED;
    }
    if (self->is_renewal && client->reserved.count > CLIENT_RESERVED_SLOTS / 2) {
        self->flags |= SLOT_INTERNAL;
    }
    if (self->flags & SLOT_INTERNAL) {
        self->slot = client_free_pop (client, &client->reserved);
        return self->slot == CLIENT_NO_SLOT ? DT_BUSY : 0;
    }
    if (session && client_session_span (session) >= client->session_bits) {
        return DT_BUSY;
    }
    if (client->own.bytes + (int64_t) bytes > (int64_t) client->options.in_flight_bytes_max) {
        return DT_BUSY; // more than was freed since the last round, and the limit on top
    }
    if (client->own.free.count == 0) {
        pthread_mutex_lock (&client->lock);
        if (!client->options.nonblocking) {
            client_free_splice (client, &client->own.free, &client->shared.free);
        } else if (client->shared.free.count > 0) {
            // One only: other threads cannot wait to get the rest back.
            client_free_push (client, &client->own.free,
                              client_free_pop (client, &client->shared.free));
        }
        pthread_mutex_unlock (&client->lock);
    }
    self->slot = client_free_pop (client, &client->own.free);
    return self->slot == CLIENT_NO_SLOT ? DT_BUSY : 0;
}

static void s_give_back (client_request_t *self)
{
    dt_client_t *client = self->client;
    client_free_push (client, self->flags & SLOT_INTERNAL ? &client->reserved : &self->side->free,
                      self->slot);
    client_exit (client, self->locked);
}

// Array header to time limit. Id and time limit have a fixed width: later attempts change them.
static uint8_t *s_write_prefix (client_request_t *self, uint8_t operation, uint32_t group,
                                uint32_t timeout_ms, uint8_t *place)
{
    uint64_t id = client_slot_id (self->client, self->slot);
    place = msgpack_put_array (place, 5);
    place = msgpack_put_fix_uint64 (place, id);
    place = msgpack_put_uint (place, operation);
    place = msgpack_put_uint (place, group);
    self->timeout_offset = (uint8_t) (place - self->start);
    return msgpack_put_fix_uint32 (place, timeout_ms);
}

// A frame leaves when all its numbers are inside the session's window: none spans more than half.
static void s_split_window (client_request_t *self)
{
    const client_frame_t *open = self->lane->open;
    uint64_t window = atomic_load_explicit (&self->client->session_window, memory_order_relaxed);
    uint64_t half = window > 1 ? window / 2 : 1;
    if (open && open->last && open->last / half != self->sequence / half) {
        client_lane_close (self->lane);
    }
}

// With these, a caller expects a removal to take less, or nothing.
#define READ_FLAGS (DT_COUNT_ONLY | DT_DIRECTORIES_ONLY | DT_MOUNTS_ONLY)

static const char *s_refuse_guards (const client_call_t *call, const dt_call_options_t *options)
{
    if (options->guard_count > GUARDS_MAX) {
        return "a write may have at most 16 guards";
    }
    if (options->guards && options->guard_count == 0 && (call->flags & SLOT_WRITE)) {
        return "guards is set, but guard_count is 0; give the count, or set guards to NULL";
    }
    if ((options->flags & READ_FLAGS) && (call->operation == DT_OPERATION_REMOVE ||
                                          call->operation == DT_OPERATION_BATCH_REMOVE ||
                                          call->operation == DT_OPERATION_RANGE_REMOVE)) {
        return "a removal does not take the flags that narrow a listing, such as DT_COUNT_ONLY";
    }
    if (options->guard_count && !(call->flags & SLOT_WRITE)) {
        return "only writes take guards";
    }
    for (size_t i = 0; i < options->guard_count; i++) {
        if (!options->guards || !client_bytes_valid (options->guards[i].path)) {
            return CLIENT_NO_BYTES;
        }
    }
    return NULL;
}

// What is wrong with a call's options; NULL: nothing.
static const char *s_refuse (const client_call_t *call, const dt_call_options_t *options,
                             uint32_t timeout_ms)
{
    if (timeout_ms > CLIENT_TIMEOUT_MS_MAX) {
        return "timeout_ms must not exceed 600000";
    }
    if (options->read_mode > DT_READ_STALE) {
        return "read_mode is not valid";
    }
    return s_refuse_guards (call, options);
}

static size_t s_guards_room (const dt_call_options_t *options)
{
    size_t room = options->guard_count ? 3 * MSGPACK_HEADER_BYTES_MAX : 0;
    for (size_t i = 0; i < options->guard_count; i++) {
        room += 1 + client_room (options->guards[i].path) + MSGPACK_HEADER_BYTES_MAX;
    }
    return room;
}

// The body of `guarded` up to the operation's own: [ [ [ path, token ] ... ], operation,
static uint8_t *s_write_guards (const dt_call_options_t *options, uint8_t operation, uint8_t *place)
{
    place = msgpack_put_array (place, 3);
    place = msgpack_put_array (place, (uint32_t) options->guard_count);
    for (size_t i = 0; i < options->guard_count; i++) {
        place = msgpack_put_array (place, 2);
        place = client_put_bytes (place, options->guards[i].path);
        place = msgpack_put_uint (place, options->guards[i].token);
    }
    return msgpack_put_uint (place, operation);
}

// Is it about the node that answers, and not about the group? What nodes name as others does not do.
static bool s_is_for_node (uint32_t operation)
{
    return operation == PROTOCOL_STATUS || protocol_is (operation, PROTOCOL_KIND_NODE) ||
           protocol_is (operation, PROTOCOL_KIND_PORT);
}

void client_pin (dt_client_t *self, uint32_t node_id)
{
    atomic_store_explicit (&self->pinned, node_id, memory_order_relaxed);
}

// The node that the program wants its request answered by.
static uint32_t s_at (const dt_client_t *client, const client_call_t *call)
{
    bool reads =
        protocol_is (call->operation, PROTOCOL_KIND_READ) && !(call->flags & SLOT_INTERNAL);
    const uint32_t pinned = atomic_load_explicit (&client->pinned, memory_order_relaxed);
    return reads ? atomic_load_explicit (&client->read_at, memory_order_relaxed)
           : call->flags & SLOT_INTERNAL ? 0 : pinned;
}

// A renewal may happen twice, so it goes without a number rather than wait behind other writes. That of
// a lock names its session, which only this group knows.
static bool s_overtakes (client_request_t *self, uint8_t operation, const client_session_t *session)
{
    const dt_client_t *client = self->client;
    const uint64_t id = atomic_load (&session->id);
    const bool is_congested =
        client_session_span (session) > atomic_load (&client->session_window) / 2 ||
        (client_on_io_thread (client) && session->pacer);
    if (!is_congested || id == 0) {
        return false;
    }
    self->flags = (self->flags & ~SLOT_WRITE) | SLOT_SAFE;
    if (operation == PROTOCOL_LOCK_RENEW) {
        self->session_id = id;
        self->flags &= ~SLOT_FOLLOW;
    }
    return true;
}

int client_request_begin (client_request_t *self, dt_client_t *client, const client_call_t *call,
                          size_t body_bytes, uint8_t **place)
{
    if (client_is_inherited (client->process)) {
        return client_refuse (DT_CLOSED, CLIENT_NO_CHILD);
    }
    static const dt_call_options_t defaults;
    const dt_call_options_t *options = call->options ? call->options : &defaults;
    uint32_t timeout_ms = options->timeout_ms ? options->timeout_ms : client->options.timeout_ms;
    const char *wrong = s_refuse (call, options, timeout_ms);
    if (wrong) {
        return client_refuse (DT_INVALID, wrong);
    }
    size_t bytes = PREFIX_BYTES_MAX + OPTIONS_BYTES_MAX + s_guards_room (options) + body_bytes;
    self->label = protocol_takes_label (call->operation) ? client->label : NULL;
    bytes += self->label ? 1 + MSGPACK_HEADER_BYTES_MAX + PROTOCOL_LABEL_BYTES_MAX : 0;
    if (bytes + CLIENT_HEADER_SESSION_BYTES >
        atomic_load_explicit (&client->frame_bytes_max, memory_order_relaxed)) {
        return client_refuse (
            DT_TOO_BIG,
            "the request is larger than the node's limit for one frame (frame_bytes_max)");
    }
    bool own = client_on_io_thread (client);
    bool follow;
    bool numbered = s_is_numbered (client, call, options);
    uint32_t group = client_route_group (client, call, options, &follow);
    self->sessions_here = client_route_stays (client, call, options);
    if (self->sessions_here) {
        group = options->group ? options->group : client->options.group;
    }
    client_session_t *session = numbered ? client_session_need (client, group) : NULL;
    if (numbered && !session) {
        return client_refuse (
            DT_INVALID, "the client already has sessions in 1024 other groups, which is the limit");
    }
    self->client = client;
    self->options = options;
    self->deadline_ms = (own ? client->loop->now_ms : client_now_ms ()) + timeout_ms;
    self->flags = call->flags | (follow ? SLOT_FOLLOW : 0);
    self->session_id = options->session;
    self->is_renewal =
        call->operation == PROTOCOL_LOCK_RENEW || call->operation == PROTOCOL_TAKE_EXTEND;
    if (self->is_renewal && session && s_overtakes (self, call->operation, session)) {
        numbered = false;
        session = NULL;
    }
    int rc = own ? s_admit_own (self, bytes, session) : s_admit_shared (self, bytes, session);
    if (rc) {
        return rc;
    }
    client_key_t key = {options->principal,
                        group,
                        numbered,
                        call->flags & SLOT_ASIDE,
                        s_is_for_node (call->operation) && !call->route.seeks_host,
                        call->route.node ? call->route.node : s_at (client, call),
                        call->route.node != 0,
                        false};
    self->lane = client_lanes_find (&self->side->lanes, &key);
    if (!self->lane) {
        s_give_back (self);
        return client_refuse (DT_INVALID, CLIENT_TOO_MANY_LANES);
    }
    self->sequence = 0;
    if (numbered) {
        self->sequence = atomic_fetch_add_explicit (&session->sequence, 1, memory_order_relaxed);
        self->flags |= SLOT_SAFE;
        s_split_window (self);
    }
    self->start = client_lane_reserve (self->lane, bytes, client->task.client_id);
    // The node gives up a little earlier, so that its own word about the outcome arrives in time.
    bool guarded = options->guard_count > 0;
    *place = s_write_prefix (self, guarded ? DT_OPERATION_GUARDED : call->operation, key.group,
                             timeout_ms - timeout_ms / 16, self->start);
    if (guarded) {
        *place = s_write_guards (options, call->operation, *place);
    }
    return 0;
}

// An option that is 0 is left out.
static uint8_t *s_put_pair (uint8_t *place, uint32_t key, uint64_t value)
{
    return value ? msgpack_put_uint (msgpack_put_uint (place, key), value) : place;
}

static uint8_t *s_write_options (const client_request_t *self, uint8_t *place)
{
    const dt_call_options_t *options = self->options;
    const uint64_t tracked_id = atomic_load_explicit (&self->client->tracked_id, memory_order_relaxed);
    unsigned count = (self->sequence != 0) + (self->session_id != 0) + (options->min_index != 0) +
                     (options->read_mode != 0) + options->want_digest + (options->max_age_ms != 0) +
                     options->want_stages + (tracked_id != 0) + self->sessions_here +
                     (self->label != NULL);
    if (count == 0) {
        return place;
    }
    msgpack_put_array (self->start, 6);
    place = msgpack_put_map (place, count);
    place = s_put_pair (place, PROTOCOL_OPTION_SESSION_SEQ, self->sequence);
    if (options->session != 0) {
        self->client->names_sessions = true;
    }
    place = s_put_pair (place, PROTOCOL_OPTION_SESSION_ID, self->session_id);
    place = s_put_pair (place, PROTOCOL_OPTION_MIN_INDEX, options->min_index);
    place = s_put_pair (place, PROTOCOL_OPTION_READ_MODE, options->read_mode);
    if (options->want_digest) {
        place = msgpack_put_true (msgpack_put_uint (place, PROTOCOL_OPTION_WANT_DIGEST));
    }
    if (options->want_stages) {
        place = msgpack_put_true (msgpack_put_uint (place, PROTOCOL_OPTION_WANT_STAGES));
    }
    if (self->sessions_here) {
        place = msgpack_put_true (msgpack_put_uint (place, PROTOCOL_OPTION_SESSIONS_HERE));
    }
    if (self->label) {
        place = client_put_bytes (msgpack_put_uint (place, PROTOCOL_OPTION_LABEL),
                                  dt_text (self->label));
    }
    place = s_put_pair (place, PROTOCOL_OPTION_WANT_CHANGED, tracked_id);
    return s_put_pair (place, PROTOCOL_OPTION_MAX_AGE_MS, options->max_age_ms);
}

// When the slot is to be looked at first: silence of a node ends an attempt early where safe, and
// makes others be asked about it where not.
static int64_t s_first_due (const client_request_t *self, uint8_t operation)
{
    const dt_client_options_t *options = &self->client->options;
    int64_t timeout_ms =
        self->options->timeout_ms ? self->options->timeout_ms : options->timeout_ms;
    int64_t silence_ms = self->flags & SLOT_SAFE ? client_silence_first_ms (self->client, operation)
                                                 : CLIENT_DOUBT_MS;
    return self->deadline_ms - timeout_ms + (silence_ms < timeout_ms ? silence_ms : timeout_ms);
}

void client_request_end (client_request_t *self, const client_call_t *call, uint8_t *place)
{
    dt_client_t *client = self->client;
    client_slot_t *slot = &client->slots[self->slot];
    client_frame_t *frame = self->lane->open;
    place = s_write_options (self, place);
    slot->callback = call->callback;
    slot->user = call->user;
    slot->deadline_ms = self->deadline_ms;
    slot->sequence = self->sequence;
    slot->offset = (uint32_t) (self->start - frame->data);
    slot->bytes = (uint32_t) (place - self->start);
    slot->group = self->lane->key.group;
    slot->operation = call->operation;
    slot->flags = self->flags;
    slot->timeout_offset = self->timeout_offset;
    slot->attempts = 0;
    slot->strangers = 0;
    slot->hops = slot->freezes = slot->silences = 0;
    slot->is_diverted = false;
    slot->is_brief = client_silence_is_brief (client, self->options->timeout_ms, self->flags);
    int64_t due_ms = s_first_due (self, call->operation);
    atomic_store_explicit (&client->due_ms[self->slot], due_ms, memory_order_relaxed);
    client_lane_commit (self->lane, slot->bytes);
    if (self->sequence) {
        frame->first = frame->first ? frame->first : self->sequence;
        frame->last = self->sequence;
    }
    atomic_store_explicit (&slot->frame, frame, memory_order_release);
    client_side_t *side = self->side;
    if (due_ms < side->due_ms) {
        side->due_ms = due_ms;
    }
    side->bytes += slot->bytes;
    side->submitted++;
    client_side_mark (side, self->lane);
    if (side == &client->own) {
        client_loop_activate (client->loop, &client->task);
    } else if (call->callback == client_direct_done &&
               (self->locked || ((const client_direct_t *) call->user)->earlier)) {
        atomic_store_explicit (&client->batch_owner, 0, memory_order_relaxed);
        client_direct_submit (client, self->slot);
    } else if (self->locked) {
        client_poke (client);
        pthread_mutex_unlock (&client->lock);
    }
}

void dt_client_batch_begin (dt_client_t *self)
{
    if (client_may_wait (self)) {
        return;
    }
    pthread_mutex_lock (&self->lock);
    atomic_store_explicit (&self->batch_owner, pthread_self (), memory_order_relaxed);
}

void dt_client_batch_flush (dt_client_t *self)
{
    if (client_is_inherited (self->process) || client_on_io_thread (self) ||
        !client_in_batch (self)) {
        return;
    }
    atomic_store_explicit (&self->batch_owner, 0, memory_order_relaxed);
    client_poke (self);
    pthread_mutex_unlock (&self->lock);
}
