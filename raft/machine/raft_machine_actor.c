#include "raft/machine/raft_machine_actor.h"

#include <stdlib.h>
#include <string.h>

#include "actors/actor_host.h"
#include "actors/fiber/fiber_dispatcher.h"
#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "base/dt_planted.h"
#include "raft/machine/raft_machine_calls.h"
#include "raft/machine/raft_machine_internal.h"
#include "storage/log/log_writer_actor.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_code.h"
#include "transport/protocol/protocol_index.h"
#include "transport/protocol/protocol_operation.h"

enum {
    WAITING_MAX = 1000,         // queries that wait for a change
    AHEAD = 16,                 // requests the machine is told of before they come
    REPLIES_BYTES = 512 * 1024, // replies are sent once they are more
    TRAIL_MS = 1,               // between looks at a trail that is behind
    MARK_MS = 1000,             // of cluster time: the state's digest is told so often
    PLAIN_NS = 500,             // The charge for a get or a put, plus 1 ns for each byte.
    SLOW_ENTRY_NS = 50000000,   // Half of the default time between heartbeats.
    ROUNDS_OWED_MAX = 8,        // Enough for a request to pass through all actors of a thread.
};

// The index that the reply to a read has.
static uint64_t s_read_index (const raft_machine_host_t *self)
{
    return self->machine->ops->applied (self->machine) + raft_machine_index_offset (self);
}

// --- replies -------------------------------------------------------------------------------------

static void s_reply (raft_machine_host_t *self, const net_requests_t *requests, uint32_t at,
                     int code, uint64_t index)
{
    const net_request_t *request = &requests->items[at];
    // These two have code 0 even if some of the watches, or the oldest changes, were refused.
    const bool may_refuse = code > 0 || request->operation == PROTOCOL_WATCH_ADD ||
                            request->operation == PROTOCOL_VERSIONS_LOG;
    net_answer_t answer = {
        .code = code,
        .index = index,
        .body = self->body.data,
        .body_bytes = self->body.bytes,
    };
    const dt_buffer_t *why = may_refuse && self->talk.why ? self->talk.why (self->machine) : NULL;
    if (why && why->bytes > 0) {
        answer.text = (const char *) why->data;
        answer.reason = protocol_why_reason (why, code);
    }
    if (request->want_digest) {
        answer.has_digest = true;
        answer.digest = self->machine->ops->digest (self->machine);
    }
    if (__builtin_expect (request->tracked_id != 0, 0) && self->talk.changed) {
        answer.changed = self->talk.changed (self->machine, request->tracked_id);
    }
    if (request->want_stages && self->passed) {
        answer.passed = self->passed;
        answer.now_ns = self->env->now_ns (self->env);
    }
    net_replies_add (raft_machine_replies_to (self, requests->net), requests, at, &answer);
}

// Of a batch that is being answered. They went together, so one is named: that with the longest
// answer, which is likely what the others had to wait for; of several the last.
typedef struct {
    uint32_t at;
    int code; // its
    size_t body_bytes;
} s_heaviest_t;

static inline void s_weigh (s_heaviest_t *self, uint32_t at, int code, const dt_buffer_t *body)
{
    if (body->bytes >= self->body_bytes) {
        *self = (s_heaviest_t){at, code, body->bytes};
    }
}

static void s_tell_slow (raft_machine_host_t *self, const net_requests_t *requests, uint32_t count,
                         const s_heaviest_t *heaviest)
{
    int64_t now_ns = count > 0 ? self->env->now_ns (self->env) : 0;
    if (count > 0 && net_requests_are_slow (requests, now_ns)) {
        const net_end_t end = {heaviest->at, count, heaviest->code, self->passed};
        net_replies_tell_slow (raft_machine_replies_to (self, requests->net), requests, &end,
                               now_ns);
    }
}

// --- digests to be compared ----------------------------------------------------------------------
// Replicas are compared by what their state was after one entry (raft/core/raft_divergence.c). So that
// all take it after the same ones, the entries' own time decides, and the end of a burst.

// Before an entry is applied.
static void s_pass_time (raft_machine_host_t *self, const log_entry_t *entry)
{
    uint64_t span = entry->cluster_time_ms / MARK_MS + 1;
    if (span != self->mark_span) {
        if (self->mark_span != 0) {
            raft_machine_take_mark (self, entry->index - 1);
        }
        self->mark_span = span;
    }
}

// Replies can be far larger than requests: hand over what there is before it is more than a few
// frames, and let the net actor send it.
static void s_bound_replies (raft_machine_host_t *self)
{
    if (self->replies && self->replies->bytes > REPLIES_BYTES) {
        raft_machine_send_replies (self);
        fiber_yield ();
    }
}

// --- queries that wait ---------------------------------------------------------------------------

static void s_tell_who (raft_machine_host_t *self, const net_request_t *request)
{
    if (self->talk.tell_who) {
        self->talk.tell_who (self->machine, request->proven ? request->principal : 0);
    }
}

// False: it is to be answered now, with what there is.
static bool s_let_wait (raft_machine_host_t *self, const net_requests_t *requests, uint32_t at)
{
    if (self->ending || self->waiting_count == WAITING_MAX) {
        return false;
    }
    if (!self->waiting) {
        self->waiting = dt_zalloc (WAITING_MAX, sizeof *self->waiting);
    }
    self->waiting[self->waiting_count++] = net_requests_copy (requests, at);
    return true;
}

// True: it was answered.
static bool s_ask_again (raft_machine_host_t *self, const net_requests_t *requests, bool last_time)
{
    const net_request_t *request = requests->items;
    dt_buffer_clear (&self->body);
    s_tell_who (self, request);
    int code = self->machine->ops->query (self->machine, request->operation, request->body,
                                          request->body_bytes, &self->body);
    code = raft_machine_end_query (self, code);
    if (code == DT_MACHINE_LATER && !last_time) {
        return false;
    }
    s_reply (self, requests, 0, code == DT_MACHINE_LATER ? 0 : code, s_read_index (self));
    return true;
}

// Ask for all that wait, if anything changed, or if their time has come.
static void s_ask_waiting (raft_machine_host_t *self)
{
    bool changed = self->asked_at != self->applied;
    int64_t now_ns = self->waiting_count > 0 ? self->env->now_ns (self->env) : 0;
    self->asked_at = self->applied;
    for (size_t i = self->waiting_count; i-- > 0;) {
        net_requests_t *requests = self->waiting[i];
        bool last_time = self->ending || requests->deadline_ns <= now_ns;
        if ((changed || last_time) && s_ask_again (self, requests, last_time)) {
            self->waiting[i] = self->waiting[--self->waiting_count];
            net_requests_free (requests);
        }
    }
    raft_machine_send_replies (self);
}

// When streams and those who wait want to be looked at.
static int64_t s_wake_at_ns (const raft_machine_host_t *self)
{
    int64_t wake_at_ns = self->push_at_ns < self->rest_ns ? self->push_at_ns : self->rest_ns;
    if (self->last_chunk) {
        wake_at_ns = self->env->now_ns (self->env) + TRAIL_MS * INT64_C (1000000);
    }
    const int64_t topics_ns = raft_machine_topics_due_ns (self);
    wake_at_ns = topics_ns < wake_at_ns ? topics_ns : wake_at_ns;
    const int64_t takes_ns = raft_machine_takes_due_ns (self);
    wake_at_ns = takes_ns < wake_at_ns ? takes_ns : wake_at_ns;
    wake_at_ns = self->held_due_ns < wake_at_ns ? self->held_due_ns : wake_at_ns;
    wake_at_ns = self->past_due_ns < wake_at_ns ? self->past_due_ns : wake_at_ns;
    wake_at_ns = self->chunk_due_ns < wake_at_ns ? self->chunk_due_ns : wake_at_ns;
    wake_at_ns = self->commit_ns < wake_at_ns ? self->commit_ns : wake_at_ns;
    for (size_t i = 0; i < self->waiting_count; i++) {
        if (self->waiting[i]->deadline_ns < wake_at_ns) {
            wake_at_ns = self->waiting[i]->deadline_ns;
        }
    }
    return wake_at_ns;
}

// --- slices --------------------------------------------------------------------------------------
// Reading the clock would add a tenth to the cost of a get or a put, so these two are charged by their
// size. All other requests are timed.

// Pass on the results of the work so far.
static void s_settle (raft_machine_host_t *self)
{
    if (__builtin_expect (self->held.bytes > 0, 0)) {
        raft_machine_retry_held (self);
    }
    raft_machine_send_replies (self);
    if (self->disk) {
        raft_machine_commit_if_due (self);
    }
    raft_machine_tell_applied (self, false);
    raft_machine_settle_topics (self);
    raft_machine_review_takes (self);
    s_ask_waiting (self);
    raft_machine_finish_snapshot (self);
    if (self->ending) {
        raft_machine_end_streams (self);
    }
    if (__builtin_expect (self->past_reads != NULL, 0)) {
        const int64_t spent_ns = self->spent_ns; // It has a slice of its own, or reads would starve.
        raft_machine_serve_past (self);
        self->spent_ns = spent_ns;
    }
    raft_machine_push (self);
    if (__builtin_expect (self->frees_replay, 0) && !self->push_more) {
        self->frees_replay = false;
        atomic_fetch_add (&self->held_budget->releases, 1);
    }
    if (self->chunk_due_ns != FIBER_FOREVER && self->env->now_ns (self->env) >= self->chunk_due_ns) {
        raft_machine_snapshot_next (self);
    }
}

// A request needs a round of the dispatcher for each actor that it passes. If a long request ran in
// each of these rounds, others would wait for it many times. So a slice that was too long is followed
// by more rounds without one, provided that other fibers can use them.
static void s_end_slice (raft_machine_host_t *self)
{
    const int64_t rounds = self->spent_ns / RAFT_MACHINE_SLICE_NS;
    if (rounds > self->rounds_owed) {
        self->rounds_owed = rounds < ROUNDS_OWED_MAX ? (uint32_t) rounds : ROUNDS_OWED_MAX;
    }
    self->spent_ns = 0;
}

static bool s_gives_way (raft_machine_host_t *self)
{
    if (self->rounds_owed > 0 &&
        fiber_dispatcher_ready (actor_host_dispatcher (actor_host_of (self->actor)))) {
        self->rounds_owed--;
        return true;
    }
    self->rounds_owed = 0;
    return false;
}

static void s_yield_slice (raft_machine_host_t *self)
{
    s_end_slice (self);
    do {
        fiber_yield ();
    } while (s_gives_way (self));
}

// Between two entries, when the slice is used up. Entries and deferred reads get equal time.
static void s_pause_applying (raft_machine_host_t *self, uint64_t applied)
{
    const net_passed_t *passed = self->passed;
    self->passed = NULL;
    self->applied = applied;
    self->reads_ahead_ns = self->turns ? self->reads_ahead_ns - self->spent_ns : 0;
    s_settle (self);
    s_yield_slice (self);
    if (self->turns && self->reads_ahead_ns <= 0) {
        raft_machine_serve_reads (self);
        self->reads_ahead_ns = self->spent_ns;
        raft_machine_send_replies (self);
        s_yield_slice (self);
    }
    self->passed = passed;
}

// --- entries and reads ---------------------------------------------------------------------------

_Static_assert((int) DT_ENTRY_NOOP == (int) LOG_ENTRY_NOOP, "one numbering");
_Static_assert((int) DT_ENTRY_CONFIG == (int) LOG_ENTRY_CONFIG, "one numbering");
_Static_assert((int) DT_ENTRY_COMMAND == (int) LOG_ENTRY_COMMAND, "one numbering");
_Static_assert((int) DT_ENTRY_CLOCK == (int) LOG_ENTRY_CLOCK, "one numbering");

_Static_assert(sizeof (dt_entry_t) == sizeof (log_entry_t), "one layout");
_Static_assert(offsetof (dt_entry_t, session_ack) == offsetof (log_entry_t, session_ack), "too");
_Static_assert(offsetof (dt_entry_t, payload) == offsetof (log_entry_t, payload), "too");
_Static_assert(offsetof (dt_entry_t, operation) == offsetof (log_entry_t, operation), "too");
_Static_assert(offsetof (dt_entry_t, type) == offsetof (log_entry_t, type), "too");
_Static_assert(offsetof (dt_entry_t, proven) == offsetof (log_entry_t, proven), "too");

// Copied whole: field by field, a machine that looks at two of them at once waits for the second.
static dt_entry_t s_shown (const log_entry_t *entry)
{
    dt_entry_t shown;
    memcpy (&shown, entry, sizeof shown);
    return shown;
}

// The entries from one on are not carried out here. They are committed: other nodes do.
static void s_stop (raft_machine_host_t *self, const machine_apply_t *apply, uint64_t from)
{
    const net_requests_t *requests = apply->silent ? NULL : apply->batch->origin;
    dt_buffer_clear (&self->body);
    for (uint64_t i = from; requests && i <= apply->last; i++) {
        const log_entry_t *logged = log_batch_entry (apply->batch, i);
        s_reply (self, requests, (uint32_t) (logged - apply->batch->entries),
                 DT_ERR_OUTCOME_UNKNOWN, 0);
    }
    if (!self->stopped) {
        self->stopped = true;
        self->applied = from - 1;
        const char *why = dt_machine_failure ();
        dt_log_error (self->env, actor_name (self->actor),
                      "the state machine cannot apply entry %llu (protocol operation %u) "
                      "and has stopped%s%s",
                      (unsigned long long) from, log_batch_entry (apply->batch, from)->operation,
                      why ? ": " : "", why ? why : "");
        raft_machine_tell_applied (self, true);
    }
}

static void s_foresee_entries (raft_machine_host_t *self, const machine_apply_t *apply,
                               uint64_t from)
{
    dt_coming_t coming[AHEAD];
    size_t count = 0;
    for (uint64_t i = from; i <= apply->last && count < AHEAD; i++) {
        const log_entry_t *entry = log_batch_entry (apply->batch, i);
        coming[count++] = (dt_coming_t){entry->payload, entry->payload_bytes, entry->operation};
    }
    self->machine->ops->foresee (self->machine, coming, count);
}

// The audit file or the message files are written more slowly than the machine fills them.
static void s_await_room (raft_machine_host_t *self)
{
    while ((self->side_effects.has_room &&
            !self->side_effects.has_room (self->side_effects.context)) ||
           (self->topic_gate && raft_topic_gate_delays_entries (self->topic_gate) && !self->ending)) {
        raft_machine_send_outbox (self);
        raft_machine_send_replies (self);
        if (fiber_sleep_until (self->env->now_ns (self->env) + TRAIL_MS * INT64_C (1000000)) != 0) {
            return; // the node stops
        }
    }
}

static void s_apply (raft_machine_host_t *self, const machine_apply_t *apply)
{
    s_await_room (self);
    const dt_machine_ops_t *ops = self->machine->ops;
    const net_requests_t *requests = apply->silent ? NULL : apply->batch->origin;
    if (self->stopped) {
        s_stop (self, apply, apply->first);
        return;
    }
    if (apply->silent) {
        raft_machine_note_loaded (self, log_batch_payload_bytes (apply->batch));
    } else if (self->loaded_bytes > 0) {
        raft_machine_end_loading (self);
    }
    s_heaviest_t heaviest = {0};
    self->passed = &apply->passed;
    for (uint64_t i = apply->first; i <= apply->last; i++) {
        if (ops->foresee && (i - apply->first) % AHEAD == 0 && i < apply->last) {
            s_foresee_entries (self, apply, i);
        }
        if (__builtin_expect (self->spent_ns >= RAFT_MACHINE_SLICE_NS, 0) &&
            !dt_planted (DT_PLANTED_APPLY_UNSLICED)) {
            s_pause_applying (self, i - 1);
        }
        const log_entry_t *logged = log_batch_entry (apply->batch, i);
        s_pass_time (self, logged);
        const dt_entry_t entry = s_shown (logged);
        dt_buffer_clear (&self->body);
        const uint64_t sender =
            requests ? requests->items[logged - apply->batch->entries].client_id : 0;
        if (sender != self->sender && self->talk.tell_sender) {
            self->talk.tell_sender (self->machine, self->sender = sender);
        }
        int code;
        int64_t timed_ns = -1;
        if (__builtin_expect (entry.operation == PROTOCOL_PUT, 1)) {
            self->spent_ns += PLAIN_NS + entry.payload_bytes;
            self->is_putting = true;
            code = ops->apply (self->machine, &entry, &self->body);
            self->is_putting = false;
            if (__builtin_expect (self->is_timing, 0)) {
                (void) raft_machine_end_timing (self);
            }
        } else {
            raft_machine_begin_timing (self);
            code = ops->apply (self->machine, &entry, &self->body);
            timed_ns = raft_machine_end_timing (self);
            if (__builtin_expect (timed_ns >= SLOW_ENTRY_NS, 0)) {
                raft_machine_warn_slow (self, &entry, timed_ns);
            }
            if ((entry.operation == PROTOCOL_TAKE || entry.operation == PROTOCOL_TAKE_EXTEND) &&
                requests && code == 0) {
                raft_machine_note_take (self, requests,
                                        (uint32_t) (logged - apply->batch->entries));
            }
        }
        if (__builtin_expect (code == DT_MACHINE_STOP, 0)) {
            s_stop (self, apply, i);
            self->passed = NULL;
            return;
        }
        if (requests) {
            uint64_t index = ops->reply_index ? ops->reply_index (self->machine) : entry.index;
            uint32_t at = (uint32_t) (logged - apply->batch->entries);
            if (__builtin_expect (entry.operation == PROTOCOL_SESSION_CLOSE, 0)) {
                requests->items[at].min_index = index; // The relay may answer in the group's place.
            }
            if (raft_machine_may_pass_on (&requests->items[at], code) &&
                raft_machine_pass_on (self, requests, at)) {
                continue;
            }
            // A repeated take has an earlier index. Its reply stays short, so that it surely arrives.
            if (__builtin_expect (entry.operation == PROTOCOL_TAKE, 0) && code == 0 &&
                index == s_read_index (self)) {
                s_tell_who (self, &requests->items[at]);
                if (raft_machine_forward_take (self, requests, at, index, timed_ns)) {
                    s_weigh (&heaviest, at, code, &self->body);
                    continue;
                }
            }
            s_reply (self, requests, at, code, index);
            if (timed_ns >= 0 && requests->items[at].weight.is_open_ended) {
                net_replies_note_work (self->replies, timed_ns);
            }
            s_weigh (&heaviest, at, code, &self->body);
            s_bound_replies (self);
        }
    }
    self->applied = apply->last;
    raft_machine_note_past (self, log_batch_entry (apply->batch, apply->first));
    if (log_batch_entry (apply->batch, apply->last)->term != self->takes.term) {
        raft_machine_note_term (self, log_batch_entry (apply->batch, apply->last)->term);
    }
    if (requests) {
        s_tell_slow (self, requests, (uint32_t) (apply->last - apply->first + 1), &heaviest);
    }
    self->passed = NULL;
}

static void s_foresee_queries (raft_machine_host_t *self, const net_requests_t *requests,
                               uint32_t from, uint32_t to)
{
    dt_coming_t coming[AHEAD];
    size_t count = 0;
    for (uint32_t i = from; i < to && count < AHEAD; i++) {
        const net_request_t *request = &requests->items[i];
        coming[count++] = (dt_coming_t){request->body, (uint32_t) request->body_bytes,
                                        (uint16_t) request->operation};
    }
    self->machine->ops->foresee (self->machine, coming, count);
}

static int s_query_timed (raft_machine_host_t *self, const net_requests_t *requests,
                          const net_request_t *request)
{
    const dt_machine_ops_t *ops = self->machine->ops;
    raft_machine_begin_timing (self);
    int code = ops->is_stream && ops->is_stream (self->machine, request->operation)
                   ? raft_machine_stream_request (self, requests, request)
                   : raft_machine_query (self, request);
    (void) raft_machine_end_timing (self);
    return code;
}

static void s_refuse_lost_index (raft_machine_host_t *self, const net_requests_t *requests,
                                 uint32_t at, uint64_t index)
{
    const net_answer_t answer = {
        .code = protocol_code (PROTOCOL_REASON_FOREIGN_INDEX)->refines,
        .reason = PROTOCOL_REASON_FOREIGN_INDEX,
        .index = index,
        .text = PROTOCOL_INDEX_LOST_TEXT,
    };
    net_replies_add (raft_machine_replies_to (self, requests->net), requests, at, &answer);
    s_bound_replies (self);
}

uint32_t raft_machine_read (raft_machine_host_t *self, const net_requests_t *requests,
                            uint32_t from, uint32_t to, int64_t limit_ns)
{
    const dt_machine_ops_t *ops = self->machine->ops;
    uint64_t index = s_read_index (self);
    s_heaviest_t heaviest = {0};
    uint32_t waiting = 0;
    self->passed = &requests->passed;
    if (self->reads_stale != (requests->read_mode == PROTOCOL_READ_STALE) && self->talk.tell_stale) {
        self->talk.tell_stale (self->machine, self->reads_stale = !self->reads_stale);
    }
    uint32_t i = from;
    for (; i < to && self->spent_ns < limit_ns; i++) {
        if (i % AHEAD == 0 && ops->foresee && i + 1 < to) {
            s_foresee_queries (self, requests, i, to);
        }
        const net_request_t *request = &requests->items[i];
        if (__builtin_expect (protocol_index_may_be_lost (request->min_index, index), 0)) {
            s_refuse_lost_index (self, requests, i, index);
            continue;
        }
        dt_buffer_clear (&self->body);
        s_tell_who (self, request);
        int code;
        if (__builtin_expect (request->operation == PROTOCOL_GET, 1)) {
            code = ops->query (self->machine, PROTOCOL_GET, request->body, request->body_bytes,
                               &self->body);
            self->spent_ns += PLAIN_NS + (int64_t) self->body.bytes;
        } else {
            code = s_query_timed (self, requests, request);
            if (self->progress.is_long) {
                break;
            }
            if (code == RAFT_READ_PLANNED && self->outbox) {
                raft_machine_take_plan (self, requests, i, index);
                code = RAFT_MACHINE_FORWARDED;
            }
            if (code == RAFT_MACHINE_FORWARDED ||
                (code > 0 && self->past && raft_machine_ask_past (self, requests, i, code))) {
                waiting++;
                continue;
            }
        }
        if (raft_machine_may_pass_on (request, code) && raft_machine_pass_on (self, requests, i)) {
            waiting++;
            continue;
        }
        if (code == DT_MACHINE_LATER) {
            if (s_let_wait (self, requests, i)) {
                waiting++;
                continue;
            }
            code = 0;
        }
        s_reply (self, requests, i, code, index);
        s_weigh (&heaviest, i, code, &self->body);
        s_bound_replies (self);
    }
    s_tell_slow (self, requests, i - from - waiting, &heaviest);
    self->passed = NULL;
    return i;
}

void raft_machine_on_reads (raft_machine_host_t *self, net_requests_t *requests)
{
    // Deferred reads get this time too, so no read sees a key that an earlier one saw expired.
    if (self->talk.tell_time) {
        self->talk.tell_time (self->machine, requests->cluster_ms);
    }
    if (self->talk.tell_wall_time) {
        const int64_t wall_ms = self->env->wall_ms (self->env) + requests->wall_shift_ms;
        self->talk.tell_wall_time (self->machine, (uint64_t) wall_ms);
    }
    const int64_t limit_ns =
        dt_planted (DT_PLANTED_READS_UNSLICED) ? INT64_MAX : RAFT_MACHINE_SLICE_NS;
    const uint32_t done =
        self->turns ? 0 : raft_machine_read (self, requests, 0, requests->count, limit_ns);
    if (done < requests->count) {
        raft_machine_defer_reads (self, requests, done);
    } else {
        net_requests_free (requests);
    }
}

static void s_status (raft_machine_host_t *self, machine_status_t *status)
{
    status->count += self->machine->ops->status (self->machine, &status->pairs);
    status->count += raft_machine_topic_status (self, &status->pairs);
    status->count += raft_machine_past_status (self, &status->pairs);
    if (raft_machine_stream_status (self, status)) {
        return;
    }
    dt_buffer_clear (&self->body);
    msgpack_write_map (&self->body, status->count);
    dt_buffer_append (&self->body, status->pairs.data, status->pairs.bytes);
    s_reply (self, status->requests, 0, 0, status->index);
}

// The group has kept the request, and answers it (raft_group_machine.h).
static void s_tell_status (raft_machine_host_t *self, machine_status_t *part)
{
    part->count = self->machine->ops->status (self->machine, &part->pairs);
    actor_answer (self->actor, self->group, &part->message);
}

static void s_tell_orphans (raft_machine_host_t *self, machine_orphans_t *orphans)
{
    orphans->count = self->talk.orphans (self->machine, orphans->session_ids, MACHINE_ORPHANS_MAX);
    actor_answer (self->actor, self->group, &orphans->message);
}

// All that waits is run again, and so has its permission checked.
static void s_on_rules (raft_machine_host_t *self)
{
    self->asked_at = 0;
    raft_machine_wake_topic_waits (self);
    if (self->talk.wants_rules && self->talk.wants_rules (self->machine)) {
        actor_answer (self->actor, self->group, raft_machine_message_new (MACHINE_RULES));
    }
}

// --- the fiber -----------------------------------------------------------------------------------

static void s_handle (raft_machine_host_t *self, actor_message_t *message)
{
    switch (message->type) {
    case MACHINE_APPLY:
        s_apply (self, (machine_apply_t *) message);
        break;
    case NET_READ:
        raft_machine_on_reads (self, (net_requests_t *) message);
        return;
    case MACHINE_STATUS:
        if (!((machine_status_t *) message)->requests) {
            s_tell_status (self, (machine_status_t *) message);
            return;
        }
        s_status (self, (machine_status_t *) message);
        break;
    case MACHINE_LED:
        raft_machine_tell_led (self, ((machine_led_t *) message)->led);
        break;
    case MACHINE_SETTINGS:
        if (self->talk.tell_settings) {
            self->talk.tell_settings (self->machine, &((machine_settings_t *) message)->settings);
        }
        break;
    case MACHINE_ORPHANS:
        s_tell_orphans (self, (machine_orphans_t *) message);
        return;
    case MACHINE_RULES:
        s_on_rules (self);
        break;
    case MACHINE_COPY:
        raft_machine_plan_copy (self, (machine_copy_t *) message);
        return;
    case MACHINE_SNAPSHOT:
        raft_machine_snapshot_begin (self, (machine_snapshot_t *) message);
        return;
    case MACHINE_SNAPSHOT_NEXT:
        if (self->ends_overtaken == 0) {
            raft_machine_snapshot_next (self);
        }
        break;
    case MACHINE_SNAPSHOT_END:
        if (self->ends_overtaken == 0) {
            raft_machine_snapshot_end (self);
        } else {
            self->ends_overtaken--;
        }
        break;
    case MACHINE_HISTORY_NEXT:
        if (self->ends_overtaken == 0) {
            raft_machine_history_next (self, (machine_history_next_t *) message);
        }
        break;
    case MACHINE_HISTORY_LOAD:
        raft_machine_history_load (self, (machine_restore_t *) message);
        break;
    case MACHINE_RESTORE:
        raft_machine_restore (self, (machine_restore_t *) message);
        break;
    case MACHINE_OPEN:
        raft_machine_open (self, (machine_open_t *) message);
        return;
    case MACHINE_BASE:
    case LOG_WRITER_READ_DONE:
        raft_machine_take_past (self, message);
        return;
    case WATCH_QUERY:
    case WATCH_IDLE:
        raft_watch_sender_handle (self->to_watch, message);
        break;
    default:
        dt_unreachable ();
    }
    actor_message_free (&message);
}

// Nobody waits here for entries that other nodes proposed, but their leader waits for this node's
// disk: what came with the same message is written first, and the disk works while the machine
// applies.
static void s_let_others_go_first (const actor_message_t *message)
{
    if (message->type == MACHINE_APPLY && !((const machine_apply_t *) message)->batch->origin) {
        fiber_yield ();
    }
}

static void s_run (void *argument)
{
    raft_machine_host_t *self = argument;
    raft_machine_tell_led (self, false);
    for (;;) {
        actor_message_t *message;
        int rc;
        if (self->push_more || self->turns || self->past_due_ns == 0) {
            fiber_yield ();
            rc = actor_receive (self->actor, &message, 0);
        } else {
            rc = actor_receive (self->actor, &message, s_wake_at_ns (self));
        }
        if (rc == DT_ERR_CLOSED) {
            break;
        }
        if (rc == 0) {
            s_let_others_go_first (message);
        }
        while (rc == 0) {
            s_handle (self, message);
            rc = actor_try_receive (self->actor, &message);
        }
        raft_machine_send_replies (self);
        if (self->turns && self->spent_ns < RAFT_MACHINE_SLICE_NS && !s_gives_way (self)) {
            raft_machine_serve_reads (self);
            raft_machine_send_replies (self);
            self->rounds_owed = 1;
        }
        s_end_slice (self);
        raft_machine_rest (self);
        s_settle (self);
    }
    raft_machine_end_topic_waits (self);
    raft_machine_refuse_reads (self, DT_ERR_STOPPING, NULL);
    raft_machine_refuse_held (self, DT_ERR_STOPPING);
    raft_machine_end_past (self);
    raft_machine_send_replies (self);
    raft_machine_close_streams (self);
    if (self->disk) {
        raft_machine_close (self);
    }
}

raft_machine_host_t *raft_machine_host_new (actor_host_t *host,
                                            const raft_machine_host_options_t *options)
{
    raft_machine_host_t *self = dt_zalloc (1, sizeof *self);
    self->env = options->env ? options->env : actor_host_env (host);
    self->machine = options->machine;
    self->talk = options->talk;
    self->relay = options->relay;
    self->held_due_ns = FIBER_FOREVER;
    self->past = options->past;
    self->log_writer = options->log_writer;
    self->held_budget = options->held_budget;
    self->past_due_ns = FIBER_FOREVER;
    self->chunk_due_ns = FIBER_FOREVER;
    self->commit_ns = FIBER_FOREVER;
    self->disk = raft_machine_is_on_disk (&self->talk, self->machine) ? self->talk.disk : NULL;
    self->watch = options->watch;
    self->topic_gate = options->topic_gate;
    self->outbox = self->topic_gate ? self->talk.outbox (self->machine) : NULL;
    self->grow_heap = options->grow_heap;
    self->side_effects = options->trail;
    self->group_id = options->group_id;
    self->push_at_ns = FIBER_FOREVER;
    self->rest_ns = FIBER_FOREVER;
    self->mark_told = true;
    raft_machine_offer_pacer (self);
    self->actor = actor_new (host, &(actor_options_t){
                                       .name = options->name,
                                       .run = s_run,
                                       .stack_bytes = options->stack_bytes,
                                       .argument = self,
                                   });
    return self;
}

void raft_machine_host_connect (raft_machine_host_t *self, actor_t *group, actor_t *snapshot,
                                actor_t *net)
{
    self->group = group;
    self->snapshot = snapshot;
    self->net = net;
}

void raft_machine_host_destroy (raft_machine_host_t **self_p)
{
    raft_machine_host_t *self = *self_p;
    *self_p = NULL;
    if (self) {
        if (self->reading) {
            raft_machine_snapshot_end (self);
        }
        for (size_t i = 0; i < self->waiting_count; i++) {
            net_requests_free (self->waiting[i]);
        }
        free (self->waiting);
        raft_watch_sender_destroy (&self->to_watch);
        raft_machine_destroy (self->machine);
        raft_stream_routes_deinit (&self->routes);
        dt_buffer_deinit (&self->takes.items);
        dt_buffer_deinit (&self->body);
        free (self);
    }
}

static void s_set_ending (void *argument)
{
    raft_machine_host_t *self = argument;
    self->ending = true;
    actor_wake (self->actor);
}

void raft_machine_host_end_streams (raft_machine_host_t *self)
{
    // If it is not taken any more, the actor has ended, and its streams with it.
    (void) fiber_group_post (actor_group (self->actor), s_set_ending, self);
}

actor_t *raft_machine_host_actor (raft_machine_host_t *self)
{
    return self->actor;
}

dt_machine_t *raft_machine_host_machine (raft_machine_host_t *self)
{
    return self->machine;
}
