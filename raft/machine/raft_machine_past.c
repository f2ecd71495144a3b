// raft_machine_past - the reads that wait for a replay of the past (raft_past.h).
//
// A group has at most one replay. A read that it cannot answer makes the next one, which serves the earlier
// readers too. A read waits for a second and is then refused, but the replay goes on, so the client can ask again.

#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

#include "base/dt_calendar.h"
#include "base/dt_memory.h"
#include "raft/machine/raft_replay.h"
#include "transport/protocol/protocol_code.h"
#include "transport/protocol/protocol_hello.h"

#define MS INT64_C (1000000)

enum {
    READS_MAX = 64,   // Further ones are told at once to ask again.
    WAIT_MS = 1000,   // Of one read.
    IDLE_MS = 30000,  // A replay that nobody has asked for so long is dropped,
    FAILED_MS = 2000, // and one that has failed sooner.
    LOOK_MS = 100,    // Between checks of its memory.
    TEXT_BYTES = 200,
};

typedef struct {
    net_requests_t *requests; // Owned: one read.
    raft_past_start_t start;
    uint64_t applied; // It must see this entry.
    int64_t due_ns;
} s_read_t;

struct raft_machine_past {
    raft_replay_t *replay; // Owned, or NULL.
    int64_t asked_ns;      // When a read came last.
    uint32_t count;
    s_read_t reads[READS_MAX];
};

static raft_past_query_t s_query (const net_request_t *request)
{
    return (raft_past_query_t){request->operation, request->body, request->body_bytes};
}

static raft_past_start_t s_earlier (raft_past_start_t one, raft_past_start_t other)
{
    return (raft_past_start_t){MIN (one.wall_ms, other.wall_ms), MIN (one.index, other.index)};
}

void raft_machine_note_past (raft_machine_host_t *self, const log_entry_t *first)
{
    raft_past_gauge_t *gauge = self->past;
    if (!gauge) {
        return;
    }
    atomic_store_explicit (&gauge->has_revisions, self->talk.past->has_revisions (self->machine),
                           memory_order_relaxed);
    atomic_store (&gauge->applied, self->applied);
    if (first && atomic_load (&gauge->written_ms) == 0) {
        const uint64_t now_ms = (uint64_t) self->env->wall_ms (self->env);
        atomic_store (&gauge->written_ms, first->wall_ms ? MIN (first->wall_ms, now_ms) : now_ms);
    }
}

// --- replies -------------------------------------------------------------------------------------

static uint64_t s_earliest_ms (const raft_machine_host_t *self)
{
    const raft_past_start_t oldest = {atomic_load (&self->past->wall_ms),
                                      atomic_load (&self->past->index)};
    return self->talk.past->earliest_ms (self->machine, oldest);
}

uint32_t raft_machine_past_status (const raft_machine_host_t *self, dt_buffer_t *map)
{
    if (!self->past) {
        return 0;
    }
    protocol_status_add_uint (map, "past_from_ms", s_earliest_ms (self));
    protocol_status_add_uint (map, "past_bytes", atomic_load (&self->past->bytes));
    return 2;
}

static void s_refuse (raft_machine_host_t *self, const net_requests_t *requests, uint32_t at,
                      uint16_t reason, const char *text)
{
    const net_answer_t answer = {
        .code = protocol_code (reason)->refines, .reason = reason, .text = text};
    net_replies_add (raft_machine_replies_to (self, requests->net), requests, at, &answer);
}

static void s_refuse_too_old (raft_machine_host_t *self, const net_requests_t *requests,
                              uint32_t at)
{
    char time[DT_CALENDAR_BYTES], text[TEXT_BYTES];
    dt_calendar_write (s_earliest_ms (self), time);
    (void) snprintf (text, sizeof text,
                     "the past of group %u does not reach that far; the earliest time is %.*s",
                     self->group_id, DT_CALENDAR_BYTES, time);
    s_refuse (self, requests, at, PROTOCOL_REASON_BEFORE_PAST, text);
}

static void s_refuse_for_now (raft_machine_host_t *self, const net_requests_t *requests,
                              uint32_t at)
{
    s_refuse (self, requests, at, PROTOCOL_REASON_REPLAYING, "the node is still reading its past");
}

// Another replica may do better, which is what this reason tells the client.
static void s_refuse_failed (raft_machine_host_t *self, const net_requests_t *requests, int failure)
{
    s_refuse (self, requests, 0, PROTOCOL_REASON_BEFORE_PAST,
              failure == DT_ERR_NO_MEMORY
                  ? "the node lacks the memory for a second copy of the group, which it needs to "
                    "read its past; give it more memory"
                  : "the files with this node's past are damaged or gone; a later time may work");
}

// Returns 0 if the read is answered, or else what ops.ask has returned.
static int s_ask (raft_machine_host_t *self, const raft_replay_t *replay,
                  const net_requests_t *requests)
{
    const net_request_t *request = requests->items;
    const raft_past_query_t query = s_query (request);
    dt_buffer_clear (&self->body);
    self->talk.tell_who (self->machine, request->proven ? request->principal : 0);
    raft_machine_begin_timing (self);
    const int code = self->talk.past->ask (self->machine, replay->machine, &query, &self->body);
    (void) raft_machine_end_timing (self);
    if (code == RAFT_PAST_TOO_SHORT && replay->is_oldest) {
        s_refuse_too_old (self, requests, 0);
        return 0;
    }
    if (code == RAFT_PAST_TOO_SHORT || code == RAFT_PAST_NOT_RECORDED) {
        return code;
    }
    const dt_buffer_t *why = self->talk.why (replay->machine);
    const bool has_text = code > 0 && why->bytes > 0;
    const net_answer_t answer = {
        .code = code,
        .index = replay->applied + self->talk.index_offset (replay->machine),
        .body = self->body.data,
        .body_bytes = self->body.bytes,
        .text = has_text ? (const char *) why->data : NULL,
        .reason = has_text ? protocol_why_reason (why, code) : 0,
    };
    net_replies_add (raft_machine_replies_to (self, requests->net), requests, 0, &answer);
    return 0;
}

// --- waiting -------------------------------------------------------------------------------------

bool raft_machine_ask_past (raft_machine_host_t *self, const net_requests_t *requests, uint32_t at,
                            int code)
{
    const raft_past_query_t query = s_query (&requests->items[at]);
    raft_past_start_t start;
    if (self->ending || !self->talk.past->wants_replay (self->machine, &query, code, &start)) {
        return false;
    }
    // In a sharded tree, the path may have been in another group then.
    if (start.wall_ms != 0 && start.wall_ms < atomic_load (&self->past->wall_ms) &&
        atomic_load (&self->past->index) > 0 && !self->talk.is_sharded (self->machine)) {
        s_refuse_too_old (self, requests, at);
        return true;
    }
    if (!self->past_reads) {
        self->past_reads = dt_zalloc (1, sizeof *self->past_reads);
    }
    raft_machine_past_t *past = self->past_reads;
    past->asked_ns = self->env->now_ns (self->env);
    if (past->count == READS_MAX) {
        s_refuse_for_now (self, requests, at);
        return true;
    }
    past->reads[past->count++] = (s_read_t){
        net_requests_copy (requests, at), start, self->machine->ops->applied (self->machine),
        MIN (past->asked_ns + WAIT_MS * MS, requests->deadline_ns)};
    self->past_due_ns = 0;
    return true;
}

static void s_drop_read (raft_machine_past_t *past, uint32_t at)
{
    net_requests_free (past->reads[at].requests);
    past->reads[at] = past->reads[--past->count];
}

static void s_begin_replay (raft_machine_host_t *self, raft_past_start_t start)
{
    raft_machine_past_t *past = self->past_reads;
    for (uint32_t i = 0; i < past->count; i++) {
        start = s_earlier (start, past->reads[i].start);
    }
    raft_replay_destroy (&past->replay);
    past->replay = raft_replay_new (self, start);
}

// Answer one read, or else prepare the replay for those that are left.
static void s_serve (raft_machine_host_t *self)
{
    raft_machine_past_t *past = self->past_reads;
    raft_replay_t *replay = past->replay;
    raft_past_start_t start = replay->start;
    bool needs_another = false;
    for (uint32_t i = 0; i < past->count; i++) {
        const s_read_t *read = &past->reads[i];
        if (read->applied > replay->applied) {
            continue;
        }
        const int lack = s_ask (self, replay, read->requests);
        if (lack == 0) {
            s_drop_read (past, i);
            return;
        }
        needs_another = true;
        // Its own start has been tried, so only the oldest base is left.
        if (lack == RAFT_PAST_TOO_SHORT && read->start.wall_ms >= replay->start.wall_ms &&
            read->start.index >= replay->start.index) {
            start = (raft_past_start_t){0};
        }
    }
    if (needs_another) {
        s_begin_replay (self, start);
    } else {
        raft_replay_catch_up (replay);
    }
}

static void s_on_failure (raft_machine_host_t *self)
{
    raft_machine_past_t *past = self->past_reads;
    const int failure = past->replay->failure;
    const bool is_outdated = past->replay->base < atomic_load (&self->past->index);
    raft_replay_destroy (&past->replay);
    while (!is_outdated && past->count > 0) { // Otherwise a later base is tried.
        s_refuse_failed (self, past->reads->requests, failure);
        s_drop_read (past, 0);
    }
}

static int64_t s_due_ns (const raft_machine_past_t *past, int64_t now_ns)
{
    const bool can_serve =
        past->count > 0 && (!past->replay || past->replay->state >= RAFT_REPLAY_CURRENT);
    return can_serve ? 0 : MIN (past->replay->due_ns, now_ns + LOOK_MS * MS);
}

void raft_machine_serve_past (raft_machine_host_t *self)
{
    raft_machine_past_t *past = self->past_reads;
    if (!past->replay && past->count > 0) {
        s_begin_replay (self, past->reads->start);
    }
    if (past->replay) {
        raft_replay_work (past->replay);
    }
    const raft_replay_state_t state = past->replay ? past->replay->state : RAFT_REPLAY_FAILED;
    if (past->count > 0 && state == RAFT_REPLAY_CURRENT) {
        s_serve (self);
    } else if (past->count > 0 && state == RAFT_REPLAY_FAILED) {
        s_on_failure (self);
    }
    const int64_t now_ns = self->env->now_ns (self->env);
    for (uint32_t i = past->count; i-- > 0;) {
        if (past->reads[i].due_ns <= now_ns) {
            s_refuse_for_now (self, past->reads[i].requests, 0);
            s_drop_read (past, i);
        }
    }
    const int64_t idle_ns = (state == RAFT_REPLAY_FAILED ? FAILED_MS : IDLE_MS) * MS;
    if (self->ending ||
        (past->count == 0 && (!past->replay || now_ns > past->asked_ns + idle_ns))) {
        raft_machine_end_past (self);
    } else {
        self->past_due_ns = s_due_ns (past, now_ns);
    }
    raft_machine_send_replies (self);
}

void raft_machine_take_past (raft_machine_host_t *self, actor_message_t *message)
{
    raft_replay_take (self->past_reads ? self->past_reads->replay : NULL, message);
}

void raft_machine_end_past (raft_machine_host_t *self)
{
    raft_machine_past_t *past = self->past_reads;
    if (!past) {
        return;
    }
    while (past->count > 0) {
        s_refuse_for_now (self, past->reads->requests, 0);
        s_drop_read (past, 0);
    }
    raft_replay_destroy (&past->replay);
    self->talk.past->forget_queries (self->machine);
    free (past);
    self->past_reads = NULL;
    self->past_due_ns = FIBER_FOREVER;
}
