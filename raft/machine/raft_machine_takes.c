// raft_machine_takes - remembers the connection of each take, and has the take ended when its worker is gone
// (docs/design/topics.md).
//
// Only the leader receives takes, so only it knows connections. What it knows decides which entries it
// proposes, and never what an entry does.

#include "base/dt_assert.h"
#include "raft/machine/raft_machine_internal.h"
#include "transport/protocol/msgpack_cursor.h"

#define REVIEW_EVERY_NS INT64_C (1000000000)

// A worker that has only lost its connection gets so long to show itself on a new one. If it reads its jobs at
// a follower, the leader hears of it only when it settles or extends them.
#define RETURN_NS          INT64_C (1000000000)
#define UNWANTED_RETURN_NS INT64_C (4000000000) // While no other worker waits.

typedef struct {
    uint64_t token;
    transport_presence_t presence; // Of the connection that has last asked for it or extended it.
    int64_t lease_ns;              // Known if `is_unsent`.
    int64_t gone_ns;               // Since when it holds jobs although that is closed; or 0.
    bool is_unsent;                // It has not had jobs while its connection was open.
    bool had_session;
    bool is_in_use; // The running review has come across it.
} s_take_t;

typedef struct {
    raft_machine_takes_t *takes;
    int64_t now_ns;
} s_review_t;

static size_t s_count (const raft_machine_takes_t *self)
{
    return self->items.bytes / sizeof (s_take_t);
}

static s_take_t *s_items (const raft_machine_takes_t *self)
{
    return (s_take_t *) (void *) self->items.data;
}

// The place of the first take that has at least this token.
static size_t s_place (const raft_machine_takes_t *self, uint64_t token)
{
    size_t low = 0;
    for (size_t high = s_count (self); low < high;) {
        const size_t middle = (low + high) / 2;
        if (s_items (self)[middle].token < token) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

static s_take_t *s_find (const raft_machine_takes_t *self, uint64_t token)
{
    const size_t at = s_place (self, token);
    return at < s_count (self) && s_items (self)[at].token == token ? &s_items (self)[at] : NULL;
}

static s_take_t *s_add (raft_machine_takes_t *self, s_take_t take)
{
    const size_t at = s_place (self, take.token);
    dt_buffer_append (&self->items, &take, sizeof take);
    s_take_t *place = &s_items (self)[at];
    memmove (place + 1, place, (s_count (self) - 1 - at) * sizeof take);
    *place = take;
    dt_assert (at == 0 || place[-1].token < take.token);
    return place;
}

// Returns the second element of an array: the token of take's reply, and of take_extend's request.
static uint64_t s_read_token (msgpack_cursor_t *cursor, const uint8_t *data, size_t bytes)
{
    msgpack_cursor_init (cursor, data, bytes);
    (void) msgpack_cursor_array (cursor);
    msgpack_cursor_skip (cursor, 1);
    return msgpack_cursor_uint (cursor);
}

void raft_machine_note_take (raft_machine_host_t *host, const net_requests_t *requests, uint32_t at)
{
    raft_machine_takes_t *self = &host->takes;
    const net_request_t *request = &requests->items[at];
    const bool is_new = request->operation == PROTOCOL_TAKE;
    msgpack_cursor_t cursor;
    const uint64_t token = is_new ? s_read_token (&cursor, host->body.data, host->body.bytes)
                                  : s_read_token (&cursor, request->body, request->body_bytes);
    const transport_presence_t presence = requests->clients[request->client].presence;
    s_take_t *take = s_find (self, token);
    if (!host->outbox || token == 0 || (!take && !presence.cell)) {
        return;
    }
    if (s_count (self) == 0 && !self->is_new_term) {
        self->due_ns = host->env->now_ns (host->env) + REVIEW_EVERY_NS;
    }
    const bool has_jobs = !is_new || msgpack_cursor_uint (&cursor) > 0;
    if (!take) {
        const uint64_t lease_ms = is_new ? msgpack_cursor_uint (&cursor) : 0;
        take = s_add (self, (s_take_t){.token = token,
                                       .lease_ns = (int64_t) lease_ms * 1000000,
                                       .is_unsent = is_new,
                                       .had_session = is_new && request->session_id != 0});
    }
    take->presence = presence;
    take->gone_ns = 0;
    if (has_jobs) {
        raft_machine_note_served (host, token);
    }
}

void raft_machine_note_reader (raft_machine_host_t *host, uint64_t token,
                               transport_presence_t presence, bool gets_jobs)
{
    s_take_t *take = s_find (&host->takes, token);
    if (take && transport_presence_is_gone (&take->presence) &&
        !transport_presence_is_gone (&presence)) {
        take->presence = presence;
        take->gone_ns = 0;
        take->is_unsent &= !gets_jobs;
    }
}

void raft_machine_note_served (raft_machine_host_t *host, uint64_t token)
{
    s_take_t *take = s_find (&host->takes, token);
    if (take && take->is_unsent) {
        take->is_unsent = transport_presence_is_gone (&take->presence);
        host->takes.due_ns = take->is_unsent ? 0 : host->takes.due_ns;
    }
}

void raft_machine_note_term (raft_machine_host_t *host, uint64_t term)
{
    host->takes.term = term;
    host->takes.is_new_term = host->outbox != NULL;
    host->takes.due_ns = 0;
}

static raft_take_verdict_t s_judge (void *argument, uint64_t token, raft_take_state_t state,
                                    bool is_wanted)
{
    const s_review_t *review = argument;
    s_take_t *take = s_find (review->takes, token);
    if (!take) { // A worker that waits since an earlier term asks again, if it is still there.
        return state == RAFT_TAKE_WAITS && review->takes->is_new_term ? RAFT_TAKE_STOPS_WAITING
                                                                      : RAFT_TAKE_STAYS;
    }
    take->is_in_use = true;
    take->had_session |= state == RAFT_TAKE_HOLDS_IN_SESSION;
    if (!transport_presence_is_gone (&take->presence)) {
        return RAFT_TAKE_STAYS;
    }
    if (state == RAFT_TAKE_WAITS) {
        return RAFT_TAKE_STOPS_WAITING;
    }
    take->gone_ns = take->gone_ns ? take->gone_ns : review->now_ns;
    if (take->is_unsent) { // The end of its lease would count as an attempt.
        const int64_t return_ns = is_wanted ? RETURN_NS : UNWANTED_RETURN_NS;
        const int64_t due_ns =
            take->gone_ns + (take->lease_ns / 2 < return_ns ? take->lease_ns / 2 : return_ns);
        if (review->now_ns < due_ns && due_ns < review->takes->due_ns) {
            review->takes->due_ns = due_ns;
        }
        return review->now_ns >= due_ns ? RAFT_TAKE_UNRECEIVED : RAFT_TAKE_STAYS;
    }
    const bool has_crashed = state == RAFT_TAKE_HOLDS && take->had_session &&
                             review->now_ns - take->gone_ns >= RETURN_NS;
    return has_crashed ? RAFT_TAKE_CRASHED : RAFT_TAKE_STAYS;
}

static void s_forget_unused (raft_machine_takes_t *self)
{
    size_t kept = 0;
    for (size_t i = 0; i < s_count (self); i++) {
        if (s_items (self)[i].is_in_use) {
            s_items (self)[i].is_in_use = false;
            s_items (self)[kept++] = s_items (self)[i];
        }
    }
    self->items.bytes = kept * sizeof (s_take_t);
    if (kept == 0) {
        dt_buffer_deinit (&self->items);
    }
}

int64_t raft_machine_takes_due_ns (const raft_machine_host_t *host)
{
    return host->takes.items.bytes > 0 || host->takes.is_new_term ? host->takes.due_ns
                                                                  : FIBER_FOREVER;
}

void raft_machine_review_takes (raft_machine_host_t *host)
{
    raft_machine_takes_t *self = &host->takes;
    if (raft_machine_takes_due_ns (host) == FIBER_FOREVER) {
        return;
    }
    s_review_t review = {self, host->env->now_ns (host->env)};
    if (review.now_ns < self->due_ns) {
        return;
    }
    self->due_ns = review.now_ns + REVIEW_EVERY_NS;
    dt_buffer_t payload = {0};
    const uint16_t operation = host->talk.review_takes (host->machine, s_judge, &review, &payload);
    if (operation != 0) {
        machine_copy_t *entry = raft_machine_message_new (MACHINE_PROPOSE);
        entry->operation = operation;
        entry->payload = payload;
        actor_answer (host->actor, host->group, &entry->message);
    }
    s_forget_unused (self);
    self->is_new_term = false;
}
