// raft_machine_past - the reads that wait for a replay of the past (raft_past.h).
//
// A group has at most one replay. A read that it cannot answer makes the next one, which serves the earlier
// readers too. A read waits for a second and is then refused, but the replay goes on, so the client can ask again.
//
// Readers (net_client_owner) share the places of the reads equally, and take turns for answers and for replays.
// If a common replay runs out of memory or meets damage, each reader gets one for itself for a while.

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
    READS_MAX = 64, // Further ones are told at once to ask again.
    READERS_MAX = 2 * READS_MAX,
    WAIT_MS = 1000,   // Of one read.
    IDLE_MS = 30000,  // A replay that nobody has asked for so long is dropped.
    PAUSE_MS = 200,   // A reader that had an answer so recently probably has more to ask,
    TURN_MS = 2000,   // and keeps the replay for this long, or for as long as it took to make.
    APART_MS = 60000, // So long, each reader gets a replay for itself.
    LOOK_MS = 100,    // Between checks of its memory.
    TEXT_BYTES = 320,
};

typedef struct {
    uint64_t owner;    // 0: the row is free.
    uint32_t reads;    // That are waiting.
    bool needs_oldest; // A later base has been too short for it.
    int64_t asked_ns, answered_ns;
    uint64_t answer, replay; // The numbers of its last ones, by which the turns go.
} s_reader_t;

typedef struct {
    net_requests_t *requests; // Owned: one read.
    s_reader_t *reader;
    raft_past_start_t start;
    uint64_t applied; // It must see this entry.
    int64_t due_ns;
    int lack; // Why the present replay has no answer; 0 if it has not been asked.
} s_read_t;

struct raft_machine_past {
    raft_replay_t *replay;        // Owned, or NULL.
    s_reader_t *reader;           // Whose turn that is,
    raft_past_start_t start;      // and where its read must begin.
    bool is_earlier;              // The replay begins earlier, for other readers.
    int64_t begun_ns, current_ns; // When it began, and when it was first current, or 0.
    int64_t apart_until_ns;
    int64_t asked_ns; // When a read came last.
    uint64_t answers;
    uint32_t count;
    s_read_t reads[READS_MAX];
    s_reader_t readers[READERS_MAX];
};

static raft_past_query_t s_query (const net_request_t *request)
{
    return (raft_past_query_t){request->operation, request->body, request->body_bytes};
}

static raft_past_start_t s_earlier (raft_past_start_t one, raft_past_start_t other)
{
    return (raft_past_start_t){MIN (one.wall_ms, other.wall_ms), MIN (one.index, other.index)};
}

static bool s_is_no_later (raft_past_start_t one, raft_past_start_t other)
{
    return one.wall_ms <= other.wall_ms && one.index <= other.index;
}

void raft_machine_expire_past (raft_machine_host_t *self, uint64_t now_ms)
{
    if (self->past && self->talk.past->expire) {
        atomic_store (&self->past->stale_ms, self->talk.past->expire (self->machine, now_ms));
    }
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
    if (!first) { // The file has all that was loaded, so nothing is dropped here.
        raft_machine_expire_past (self, 0);
    }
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
    const uint64_t kept_ms = self->talk.past->earliest_ms (self->machine, oldest);
    const uint64_t now_ms = (uint64_t) self->env->wall_ms (self->env);
    const uint64_t age_ms = self->past->budget->age_ms;
    return kept_ms != 0 && kept_ms + age_ms < now_ms
               ? now_ms - age_ms + raft_past_margin_ms (age_ms)
               : kept_ms;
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
static void s_refuse_failed (raft_machine_host_t *self, const net_requests_t *requests,
                             const raft_replay_t *replay)
{
    char text[TEXT_BYTES];
    if (replay->failure == DT_ERR_NO_MEMORY) {
        (void) snprintf (text, sizeof text,
                         "the node lacks the memory for a second copy of group %u, which it needs "
                         "to read its past: that takes %llu MiB, and %llu MiB are free; raise "
                         "memory-max, or give the node more memory",
                         self->group_id, (unsigned long long) (replay->needed_bytes >> 20) + 1,
                         (unsigned long long) replay->room_bytes >> 20);
    } else {
        (void) snprintf (
            text, sizeof text,
            replay->failure == DT_ERR_FOREIGN
                ? "this node's old log of group %u does not lead to its present state, "
                  "so the node does not trust it; a later time may work"
                : "the files with this node's past of group %u are damaged or gone; "
                  "a later time may work",
            self->group_id);
    }
    s_refuse (self, requests, 0, PROTOCOL_REASON_BEFORE_PAST, text);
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
    if (code == RAFT_PAST_TOO_SHORT || code == RAFT_PAST_NOT_RECORDED ||
        code == RAFT_PAST_CROWDED) {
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

static void s_drop_read (raft_machine_past_t *past, s_read_t *read)
{
    net_requests_free (read->requests);
    read->reader->reads--;
    *read = past->reads[--past->count];
}

static void s_put_off (raft_machine_host_t *self, s_read_t *read)
{
    s_refuse_for_now (self, read->requests, 0);
    s_drop_read (self->past_reads, read);
}

// A new reader takes the row of the one that has not asked for the longest time.
static s_reader_t *s_reader_of (raft_machine_past_t *past, uint64_t owner)
{
    s_reader_t *oldest = nullptr;
    for (s_reader_t *reader = past->readers; reader < past->readers + READERS_MAX; reader++) {
        if (reader->owner == owner) {
            return reader;
        }
        oldest = reader->reads == 0 && (!oldest || reader->asked_ns < oldest->asked_ns) ? reader
                                                                                        : oldest;
    }
    *oldest = (s_reader_t){.owner = owner};
    return oldest;
}

// If all places are taken, the reader that has the most gives one up.
static bool s_make_place (raft_machine_host_t *self, const s_reader_t *reader)
{
    raft_machine_past_t *past = self->past_reads;
    if (past->count < READS_MAX) {
        return true;
    }
    s_read_t *most = past->reads;
    for (s_read_t *read = past->reads; read < past->reads + past->count; read++) {
        most = read->reader->reads > most->reader->reads ? read : most;
    }
    if (most->reader->reads <= reader->reads + 1) {
        return false;
    }
    s_put_off (self, most);
    return true;
}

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
    s_reader_t *reader =
        s_reader_of (past, net_client_owner (&requests->clients[requests->items[at].client]));
    past->asked_ns = reader->asked_ns = self->env->now_ns (self->env);
    if (!s_make_place (self, reader)) {
        s_refuse_for_now (self, requests, at);
        return true;
    }
    reader->reads++;
    past->reads[past->count++] =
        (s_read_t){.requests = net_requests_copy (requests, at),
                   .reader = reader,
                   .start = start,
                   .applied = self->machine->ops->applied (self->machine),
                   .due_ns = MIN (past->asked_ns + WAIT_MS * MS, requests->deadline_ns)};
    self->past_due_ns = 0;
    return true;
}

// --- turns ---------------------------------------------------------------------------------------

// The read that is next to get a replay, among those that the present one cannot answer; or NULL.
static s_read_t *s_next_to_replay (raft_machine_past_t *past)
{
    s_read_t *next = nullptr;
    for (s_read_t *read = past->reads; read < past->reads + past->count; read++) {
        if ((read->lack != 0 || !past->replay) &&
            (!next || read->reader->replay < next->reader->replay)) {
            next = read;
        }
    }
    return next;
}

// The read that is next to be put to the replay, among those that it is far enough for; or NULL.
static s_read_t *s_next_to_answer (raft_machine_past_t *past)
{
    s_read_t *next = nullptr;
    for (s_read_t *read = past->reads; read < past->reads + past->count; read++) {
        if (read->lack == 0 && read->applied <= past->replay->applied &&
            (!next || read->reader->answer < next->reader->answer)) {
            next = read;
        }
    }
    return next;
}

// A command such as a revert is many reads in a row. It would need a replay for each if it lost this one
// in between.
static bool s_is_in_use (const raft_machine_past_t *past, const s_reader_t *next, int64_t now_ns)
{
    for (const s_reader_t *reader = past->readers; reader < past->readers + READERS_MAX; reader++) {
        if (reader != next && reader->answered_ns != 0 &&
            now_ns < reader->answered_ns + PAUSE_MS * MS) {
            return true;
        }
    }
    return false;
}

static void s_begin_replay (raft_machine_host_t *self, const s_read_t *next, int64_t now_ns)
{
    raft_machine_past_t *past = self->past_reads;
    const bool is_apart = now_ns < past->apart_until_ns;
    const raft_past_start_t own = next->reader->needs_oldest ? (raft_past_start_t){} : next->start;
    raft_past_start_t start =
        past->replay && !is_apart ? s_earlier (own, past->replay->start) : own;
    if (is_apart) {
        self->talk.past->forget_queries (self->machine);
    }
    for (s_read_t *read = past->reads; read < past->reads + past->count; read++) {
        read->lack = 0;
        if (read == next || !is_apart) {
            const raft_past_query_t query = s_query (read->requests->items);
            self->talk.past->note_query (self->machine, &query);
            start = read == next ? start : s_earlier (start, read->start);
        }
    }
    raft_replay_destroy (&past->replay);
    past->replay = raft_replay_new (self, start);
    past->reader = next->reader;
    past->reader->replay = past->replay->serial;
    past->start = next->start;
    past->is_earlier = !s_is_no_later (own, start);
    past->begun_ns = now_ns;
    past->current_ns = 0;
}

static void s_answer (raft_machine_host_t *self, s_read_t *read, int64_t now_ns)
{
    raft_machine_past_t *past = self->past_reads;
    read->reader->answer = ++past->answers;
    read->lack = s_ask (self, past->replay, read->requests);
    if (read->lack == 0) {
        read->reader->answered_ns = now_ns;
        s_drop_read (past, read);
    } else if (read->lack == RAFT_PAST_CROWDED) {
        past->apart_until_ns = now_ns + APART_MS * MS;
    } else if (read->lack == RAFT_PAST_TOO_SHORT &&
               s_is_no_later (past->replay->start, read->start)) {
        read->reader->needs_oldest = true;
    }
}

// Take one step for the reads. Returns false if they have to wait for another reader's turn to end.
static bool s_serve (raft_machine_host_t *self, int64_t now_ns)
{
    raft_machine_past_t *past = self->past_reads;
    const s_read_t *lacking = s_next_to_replay (past);
    const int64_t turn_ns = MAX (TURN_MS * MS, past->current_ns - past->begun_ns);
    s_read_t *next = s_next_to_answer (past);
    bool is_behind = false;
    for (const s_read_t *read = past->reads; read < past->reads + past->count; read++) {
        is_behind |= read->applied > past->replay->applied;
    }
    const bool is_idle =
        lacking && !next && !is_behind && !s_is_in_use (past, lacking->reader, now_ns);
    if (lacking && (is_idle || now_ns > past->current_ns + turn_ns)) {
        s_begin_replay (self, lacking, now_ns);
    } else if (next) {
        s_answer (self, next, now_ns);
    } else if (is_behind) {
        raft_replay_catch_up (past->replay);
    } else {
        return false;
    }
    return true;
}

// Reads that begin later than the one whose turn it was may not need the damaged files.
static void s_on_failure (raft_machine_host_t *self, int64_t now_ns)
{
    raft_machine_past_t *past = self->past_reads;
    const raft_replay_t *replay = past->replay;
    const bool lacks_memory = replay->failure == DT_ERR_NO_MEMORY;
    const bool is_outdated =
        replay->base < atomic_load (&self->past->index); // A later base is tried.
    if (!lacks_memory && !is_outdated) {
        past->apart_until_ns = now_ns + APART_MS * MS;
    }
    for (uint32_t i = past->count; i-- > 0;) {
        s_read_t *read = &past->reads[i];
        if (lacks_memory ||
            (!is_outdated && !past->is_earlier && s_is_no_later (read->start, past->start))) {
            s_refuse_failed (self, read->requests, replay);
            read->reader->needs_oldest = false;
            s_drop_read (past, read);
        }
    }
    raft_replay_destroy (&past->replay);
}

void raft_machine_serve_past (raft_machine_host_t *self)
{
    raft_machine_past_t *past = self->past_reads;
    if (!past->replay && past->count > 0) {
        s_begin_replay (self, s_next_to_replay (past), self->env->now_ns (self->env));
    }
    if (past->replay) {
        raft_replay_work (past->replay);
    }
    const int64_t now_ns = self->env->now_ns (self->env);
    bool has_more = !past->replay;
    if (past->replay && past->replay->state == RAFT_REPLAY_CURRENT) {
        if (past->current_ns == 0) { // Its reader may be about to ask again.
            past->current_ns = past->reader->answered_ns = now_ns;
        }
        has_more = past->count > 0 && s_serve (self, now_ns);
    } else if (past->replay && past->replay->state == RAFT_REPLAY_FAILED && past->count > 0) {
        s_on_failure (self, now_ns); // Otherwise the failure is kept for the reader's return.
        has_more = true;
    }
    for (uint32_t i = past->count; i-- > 0;) {
        if (past->reads[i].due_ns <= now_ns) {
            s_put_off (self, &past->reads[i]);
        }
    }
    if (self->ending ||
        (past->count == 0 && (!past->replay || now_ns > past->asked_ns + IDLE_MS * MS))) {
        raft_machine_end_past (self);
    } else {
        self->past_due_ns = has_more ? 0 : MIN (past->replay->due_ns, now_ns + LOOK_MS * MS);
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
        s_put_off (self, past->reads);
    }
    raft_replay_destroy (&past->replay);
    self->talk.past->forget_queries (self->machine);
    free (past);
    self->past_reads = NULL;
    self->past_due_ns = FIBER_FOREVER;
}
