// The end of an attempt: result, next attempt, or "outcome unknown".
//
// What may be done after an attempt depends on what is known about it:
//     refused (the node says that it did nothing)   any request may be sent again
//     lost (no answer, or "perhaps")                only SLOT_SAFE ones: reads, numbered writes
// A write of which any attempt was lost is never reported as certainly not done.

#include <stdio.h>

#include "base/dt_assert.h"
#include "dtkv/client/request/client_ack.h"
#include "dtkv/client/request/client_complete.h"
#include "dtkv/client/request/client_direct.h"
#include "dtkv/client/request/client_pacer.h"
#include "dtkv/client/request/client_refuse.h"
#include "dtkv/client/request/client_route.h"
#include "dtkv/client/request/client_session.h"
#include "dtkv/client/request/client_silence.h"
#include "dtkv/client/request/client_submit.h"
#include "dtkv/client/wire/client_code.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_operation.h"

#define NO_ANSWER "no answer within the time limit"
#define SLOW_LINK "replies were still arriving over a slow link; give a longer timeout"

enum {
    EXPLANATION_BYTES = 1024,
    ANSWER_MS = 100,
    MEMBERS_MS = 20,    // A node gets so long to name the members of a group.
    OVERTIME_MS = 2000, // Each attempt at a write whose outcome is needed gets at least this long.
    PAUSED_MS = 500,    // A timer that is this late shows that the process has not been running.
};

static void s_set_due (dt_client_t *self, uint32_t number, int64_t due_ms)
{
    atomic_store_explicit (&self->due_ms[number], due_ms, memory_order_relaxed);
    if (due_ms < self->due_ms_next) {
        self->due_ms_next = due_ms;
    }
}

static client_frame_t *s_frame (const client_slot_t *slot)
{
    return atomic_load_explicit (&slot->frame, memory_order_acquire);
}

static void s_take_back (uint8_t *request)
{
    request[client_operation_end (request) - 1] = CLIENT_OPERATION_VOID;
}

static void s_free_slot (dt_client_t *self, uint32_t number)
{
    client_slot_t *slot = &self->slots[number];
    client_frame_t *frame = s_frame (slot);
    uint32_t group = frame->key.group;
    // A request that did not leave must not: the node answers an unknown operation, to nobody.
    if (client_frame_state (frame) != FRAME_SENT) {
        s_take_back (frame->data + slot->offset);
    }
    client_frame_release (frame);
    self->own.bytes -= slot->bytes;
    uint8_t flags = slot->flags;
    uint64_t sequence = slot->sequence;
    slot->generation = client_next_generation (slot->generation);
    atomic_store_explicit (&self->due_ms[number], CLIENT_NEVER, memory_order_relaxed);
    atomic_store_explicit (&slot->frame, NULL, memory_order_relaxed);
    client_free_push (self, flags & SLOT_INTERNAL ? &self->reserved : &self->own.free, number);
    if (sequence) {
        client_session_completed (client_session_of (self, group), sequence);
    }
}

// A code that only later versions know; from 64 on nothing is certain then.
static bool s_is_unheard_of (int code)
{
    return code >= DT_MALFORMED && code < DT_CLOSED && strcmp (dt_code_name (code), "UNKNOWN") == 0;
}

// Whether a request ends with this code if its group is down or gone.
static bool s_is_unserved (int code)
{
    return code == DT_TIMEOUT || code == DT_OUTCOME_UNKNOWN || code == DT_UNKNOWN_GROUP ||
           code == DT_NOT_LEADER || code == DT_NOT_READY;
}

static dt_outcome_t s_outcome (int code, uint8_t flags)
{
    if (dt_code_is_success (code)) {
        return DT_OUTCOME_DONE;
    }
    bool perhaps = code == DT_DISK_FAILED || s_is_unheard_of (code);
    if (code == DT_OUTCOME_UNKNOWN || (perhaps && (flags & SLOT_WRITE))) {
        return DT_OUTCOME_UNCERTAIN;
    }
    return DT_OUTCOME_NOT_DONE;
}

void client_complete (dt_client_t *self, uint32_t number, dt_result_t *result)
{
    client_slot_t *slot = &self->slots[number];
    result->operation = slot->operation;
    result->group = s_frame (slot)->key.group;
    result->outcome = s_outcome (result->code, slot->flags);
    if (result->code >= DT_MALFORMED && s_is_unserved (result->code)) {
        client_route_doubt (self, slot);
    }
    if (slot->flags & SLOT_WRITE && !(slot->flags & SLOT_INTERNAL) &&
        result->outcome != DT_OUTCOME_NOT_DONE) {
        atomic_fetch_add_explicit (&self->writes, 1, memory_order_relaxed);
    }
    if (slot->sequence && (result->body.bytes > CLIENT_ACK_IGNORED_BYTES ||
                           result->outcome == DT_OUTCOME_UNCERTAIN)) {
        client_ack_note (client_session_of (self, result->group), result);
    }
    if (result->index && result->code < DT_MALFORMED) {
        client_silence_note_progress (self, slot, s_frame (slot));
    }
    dt_callback_t *callback = slot->callback;
    void *user = slot->user;
    s_free_slot (self, number);
    self->counters.completed++;
    if (callback) {
        self->calling = true;
        callback (user, result);
        self->calling = false;
    }
}

void client_complete_code (dt_client_t *self, uint32_t number, int code, const char *message)
{
    dt_result_t result = {.code = code, .message = dt_text (message)};
    client_complete (self, number, &result);
}

// Complete with a code that says "not done", unless an earlier attempt may have done it.
static void s_complete_refused (dt_client_t *self, uint32_t number, dt_result_t *result)
{
    if (self->slots[number].flags & SLOT_MAYBE) {
        result->code = DT_OUTCOME_UNKNOWN;
    }
    client_complete (self, number, result);
}

int64_t client_backoff_ms (dt_client_t *self, const client_slot_t *slot)
{
    uint64_t base = 2ULL << slot->attempts;
    return (int64_t) (base + dt_random_below (&self->random, base));
}

void client_postpone (dt_client_t *self, uint32_t number, int64_t due_ms)
{
    client_slot_t *slot = &self->slots[number];
    slot->flags |= SLOT_WAITING;
    slot->generation = client_next_generation (slot->generation);
    s_set_due (self, number, due_ms);
}

static bool s_needs_outcome (const client_slot_t *slot)
{
    return slot->sequence &&
           (slot->callback == client_direct_done || slot->callback == client_outcome_done) &&
           atomic_load (&((client_direct_t *) slot->user)->needs_outcome);
}

// Leave time for an attempt after this delay, if only that can tell the caller what has happened.
static void s_prolong (const dt_client_t *self, client_slot_t *slot, int64_t delay_ms)
{
    const int64_t end_ms = self->loop->now_ms + delay_ms + OVERTIME_MS;
    if ((slot->flags & SLOT_MAYBE) && slot->deadline_ms < end_ms && s_needs_outcome (slot)) {
        slot->deadline_ms = end_ms;
    }
}

bool client_retry (dt_client_t *self, uint32_t number, int64_t delay_ms)
{
    client_slot_t *slot = &self->slots[number];
    s_prolong (self, slot, delay_ms);
    // A write that has only been refused is certainly not done. An attempt that the deadline cuts off
    // would turn that into an unknown outcome, so it is left time for its answer.
    const bool is_certain = (slot->flags & SLOT_WRITE) && !(slot->flags & SLOT_MAYBE);
    const int64_t answer_ms = !is_certain ? 0 : delay_ms < ANSWER_MS ? delay_ms : ANSWER_MS;
    if (self->loop->now_ms + delay_ms + answer_ms >= client_silence_deadline_ms (self, slot)) {
        return false;
    }
    if (slot->attempts < CLIENT_ATTEMPTS_MAX) {
        slot->attempts++;
    }
    if (delay_ms == 0) {
        client_resend (self, number);
        return true;
    }
    client_postpone (self, number, self->loop->now_ms + delay_ms);
    return true;
}

// A write that goes to another group gets a number of that group's session. False: there is none.
static bool s_number_anew (dt_client_t *self, client_slot_t *slot)
{
    client_session_t *session = client_session_need (self, slot->group);
    if (!session || client_session_span (session) >= self->session_bits) {
        return false;
    }
    slot->sequence = atomic_fetch_add_explicit (&session->sequence, 1, memory_order_relaxed);
    return true;
}

void client_resend (dt_client_t *self, uint32_t number)
{
    client_slot_t *slot = &self->slots[number];
    client_frame_t *from = s_frame (slot);
    client_key_t key = from->key;
    key.again = key.session;
    key.group = slot->group;
    key.is_diverted = slot->is_diverted;
    bool sent_on = (key.session && slot->sequence == 0) || key.group != from->key.group;
    if (sent_on && key.session && !s_number_anew (self, slot)) {
        client_complete_code (
            self, number, DT_BUSY,
            "too many writes are waiting for the group that holds this path; try again later");
        return;
    }
    client_lane_t *lane = client_lanes_find (&self->own.lanes, &key);
    if (!lane) {
        client_complete_code (self, number, DT_INVALID, CLIENT_TOO_MANY_LANES);
        return;
    }
    uint8_t *place =
        client_lane_reserve (lane, slot->bytes + CLIENT_ROUTE_BYTES, self->task.client_id);
    if (sent_on) {
        size_t bytes = client_route_rewrite (slot, from->data + slot->offset, place);
        self->own.bytes += (int64_t) bytes - slot->bytes;
        slot->bytes = (uint32_t) bytes;
    } else {
        memcpy (place, from->data + slot->offset, slot->bytes);
    }
    if (client_frame_state (from) != FRAME_SENT) {
        s_take_back (from->data + slot->offset);
    }
    slot->generation = client_next_generation (slot->generation);
    msgpack_put_fix_uint64 (place + 1, client_slot_id (self, number));
    const int64_t deadline_ms = client_silence_deadline_ms (self, slot);
    int64_t left_ms = deadline_ms - self->loop->now_ms;
    msgpack_put_fix_uint32 (place + slot->timeout_offset, left_ms > 1 ? (uint32_t) left_ms : 1);
    slot->offset = (uint32_t) (place - lane->open->data);
    slot->flags &= (uint8_t) ~SLOT_WAITING;
    client_lane_commit (lane, slot->bytes);
    atomic_store_explicit (&slot->frame, lane->open, memory_order_release);
    client_frame_release (from);
    client_side_mark (&self->own, lane);
    self->counters.retries++;
    int64_t due_ms = deadline_ms;
    const int64_t patience_ms = client_silence_first_ms (self, slot->operation);
    if ((slot->flags & SLOT_SAFE) && self->loop->now_ms + patience_ms < due_ms) {
        due_ms = self->loop->now_ms + patience_ms;
    }
    s_set_due (self, number, due_ms);
}

// The attempt may have been carried out. False: it must not be sent again.
static bool s_note_lost (dt_client_t *self, uint32_t number)
{
    client_slot_t *slot = &self->slots[number];
    if (slot->flags & SLOT_WRITE) {
        slot->flags |= SLOT_MAYBE;
    }
    if (!(slot->flags & SLOT_SAFE)) {
        return false;
    }
    if (slot->sequence == 0) {
        return true;
    }
    const client_frame_t *frame = s_frame (slot);
    const client_session_t *session = client_session_of (self, frame->key.group);
    return frame->session_id == atomic_load_explicit (&session->id, memory_order_relaxed);
}

// Say why a request found no node that takes it, if a node does not let the client in, the node it was
// sent on to cannot be reached, or a host is unknown. The result's message then points to `text`.
static void s_explain (const dt_client_t *self, const client_slot_t *slot, dt_result_t *result,
                       char text[EXPLANATION_BYTES])
{
    const resolver_name_t *name = client_links_unknown (self->loop);
    const client_link_t *refused = client_links_refused (self->loop);
    const client_link_t *limited = client_links_limited (self->loop);
    if (refused) {
        snprintf (text, EXPLANATION_BYTES, "%s: %s", refused->address, refused->refusal);
        client_result_set_reason (result, refused->refuses_key ? DT_REASON_KEY_REFUSED : 0);
    } else if (limited) {
        (void) snprintf (text, EXPLANATION_BYTES, "%s: %s", limited->address, limited->limit);
        client_result_set_reason (result, limited->limit_reason);
    } else if (client_hints_explain (&self->hints, self->loop, s_frame (slot)->key.group, text,
                                     EXPLANATION_BYTES)) {
        client_result_set_reason (result, DT_REASON_UNREACHABLE);
    } else if (name) {
        snprintf (text, EXPLANATION_BYTES, CLIENT_HOST_UNKNOWN, name->host,
                  resolver_name_unknown (name));
        client_result_set_reason (result, DT_REASON_UNKNOWN_HOST);
    } else {
        return;
    }
    result->message = dt_text (text);
}

static void s_redirect (dt_client_t *self, uint32_t number, dt_result_t *result, uint32_t link)
{
    client_slot_t *slot = &self->slots[number];
    const client_key_t *key = &s_frame (slot)->key;
    int leader = client_link_of_leader (self->loop, result->leader_node_id, result->leader_address);
    int64_t delay_ms = 0;
    self->counters.redirects++;
    client_hints_note (&self->hints, key->group, result, leader, self->loop->now_ms);
    if (client_hints_is_unreachable (&self->hints, self->loop, key->group)) {
        // One of the endpoints given may lead to that node by another way. Its hello will tell.
        client_links_start_all (self->loop);
    }
    if (leader >= 0 && (uint32_t) leader != link) {
        client_link_prefer (self, key, (uint32_t) leader);
        // Two nodes that name each other must not be asked in a tight loop.
        delay_ms = slot->attempts < 3 ? 0 : client_backoff_ms (self, slot);
    } else {
        client_link_leave (self, key, link);
        delay_ms = 10 + client_backoff_ms (self, slot);
    }
    if (!client_route_escapes (self, number) && !client_retry (self, number, delay_ms)) {
        char text[EXPLANATION_BYTES];
        s_explain (self, slot, result, text);
        s_complete_refused (self, number, result);
    }
}

// The session is gone: the request was not carried out now, and goes to the next session if it
// was not before.
static void s_session_unknown (dt_client_t *self, uint32_t number, dt_result_t *result)
{
    uint64_t session_id = s_frame (&self->slots[number])->session_id;
    client_session_t *session = client_session_of (self, s_frame (&self->slots[number])->key.group);
    if (self->slots[number].flags & SLOT_MAYBE) {
        s_complete_refused (self, number, result);
    } else if (!client_retry (self, number, 1)) {
        client_complete (self, number, result);
    }
    client_session_lost (session, session_id);
}

// What changes one node must not be done by another, which the next attempt might reach.
static bool s_is_final (const dt_client_t *self, const client_slot_t *slot,
                        const dt_result_t *result)
{
    if (slot->operation == PROTOCOL_RPC) {
        return result->code != DT_NOT_READY; // A node that has just started, and has run nothing.
    }
    bool others = self->loop->given > 1 || result->leader_address.bytes > 0;
    return others && protocol_is (slot->operation, PROTOCOL_KIND_NODE) &&
           !(slot->flags & SLOT_SAFE);
}

// The pause after BUSY. With an index it comes from the store, which has frozen a subtree for the end
// of a move. That is not overload, and must not lengthen the pauses that follow in the next group.
static int64_t s_busy_ms (dt_client_t *self, client_slot_t *slot, const dt_result_t *result)
{
    if (result->index == 0 || !(slot->flags & SLOT_WRITE)) {
        return client_backoff_ms (self, slot);
    }
    int64_t pause_ms = client_places_pause_ms (slot->freezes);
    slot->freezes += slot->freezes < UINT8_MAX;
    slot->attempts = 0;
    return pause_ms;
}

// Replicas keep different pasts. Send a request to each known node in turn, and leave its lane at the one
// that answers, for the next page. False if all have been asked.
static bool s_ask_next_replica (dt_client_t *self, uint32_t number, uint32_t link)
{
    client_slot_t *slot = &self->slots[number];
    const client_key_t *key = &s_frame (slot)->key;
    const uint32_t next = slot->strangers;
    if (next >= self->loop->link_count || next == CLIENT_LINKS_MAX - 1) {
        return false;
    }
    if (next == 0) {
        client_members_ask_of (self->loop, link, key->group);
    }
    slot->strangers++;
    client_link_prefer (self, key, next);
    return client_retry (self, number, next == 0 ? MEMBERS_MS : 0);
}

void client_answered (dt_client_t *self, uint32_t number, dt_result_t *result, uint32_t link)
{
    client_slot_t *slot = &self->slots[number];
    int64_t delay_ms = 0;
    if (client_trace_is_on (&self->trace)) {
        client_trace_note_failure (self, number, result);
    }
    if (s_is_final (self, slot, result)) {
        client_complete (self, number, result);
        return;
    }
    switch (result->code) {
    case DT_NOT_LEADER:
        s_redirect (self, number, result, link);
        return;
    case DT_UNKNOWN_GROUP:
        if (result->leader_address.bytes > 0) { // of a node that has it
            s_redirect (self, number, result, link);
            return;
        }
        if (slot->strangers + 1u <
            self->loop->link_count) { // nodes without a common group know little
            slot->strangers++;
            client_link_leave (self, &s_frame (slot)->key, link);
            if (client_retry (self, number, 0)) {
                return;
            }
        }
        // fallthrough
    case DT_MOVED:
    case DT_SPANS_GROUPS:
        if (client_route_answered (self, number, result)) {
            return;
        }
        break;
    case DT_SESSION_UNKNOWN:
        if (!slot->sequence) {
            break;
        }
        s_session_unknown (self, number, result);
        return;
    case DT_SESSION_SEQ_STALE:
        if (slot->sequence) {
            s_complete_refused (self, number, result);
            return;
        }
        break;
    case DT_OUTCOME_UNKNOWN:
    case DT_DISK_FAILED:
        if (!(slot->flags & SLOT_SAFE) || !s_note_lost (self, number)) {
            break;
        }
        if (result->code == DT_DISK_FAILED) {
            client_link_leave (self, &s_frame (slot)->key, link);
        }
        delay_ms = client_backoff_ms (self, slot);
        break;
    case DT_NOT_READY: // others may know more
    case DT_STOPPING:
    case DT_TOO_STALE:
        client_link_leave (self, &s_frame (slot)->key, link);
        if (client_route_escapes (self, number)) {
            return;
        }
        delay_ms = client_backoff_ms (self, slot);
        break;
    case DT_COMPACTED:
        if (dt_result_reason (result) == DT_REASON_BEFORE_PAST &&
            s_ask_next_replica (self, number, link)) {
            return;
        }
        break;
    case DT_BUSY:
        if (dt_result_reason (result) == DT_REASON_REPLAYING) {
            break; // The caller decides how long to wait (client_past.h).
        }
        // Opening the client may time out while its request for a session is still being retried.
        if ((slot->flags & SLOT_INTERNAL) && self->session.state == SESSION_OPENING) {
            client_note_no_session (self, DT_BUSY, result);
        }
        client_pacer_note_limit (self, number, result);
        delay_ms = s_busy_ms (self, slot, result);
        break;
    case DT_SESSION_WINDOW_FULL:
        client_pacer_note_limit (self, number, result);
        if (slot->sequence && client_pacer_refused (self, number)) {
            return;
        }
        delay_ms = slot->sequence ? client_backoff_ms (self, slot) : 0;
        break;
    default:
        break;
    }
    if (delay_ms && client_retry (self, number, delay_ms)) {
        client_hints_note_refusal (&self->hints, s_frame (slot)->key.group, result,
                                   self->loop->now_ms);
        return;
    }
    if (result->code >= 64 || delay_ms) {
        s_complete_refused (self, number, result);
    } else {
        client_complete (self, number, result);
    }
}

void client_lost (dt_client_t *self, uint32_t number)
{
    if (client_trace_is_on (&self->trace)) {
        client_trace_note_failure (self, number, NULL);
    }
    if (!s_note_lost (self, number)) {
        client_complete_code (self, number, DT_OUTCOME_UNKNOWN,
                              "the connection was lost before the reply");
    } else if (!client_retry (self, number, 0)) {
        bool maybe = self->slots[number].flags & SLOT_MAYBE;
        client_complete_code (self, number, maybe ? DT_OUTCOME_UNKNOWN : DT_TIMEOUT,
                              "the connection was lost before the reply");
    }
}

void client_lost_link (dt_client_t *self, uint32_t link, uint32_t epoch)
{
    self->counters.disconnects++;
    for (uint32_t number = 0; number < self->slot_count; number++) {
        const client_slot_t *slot = &self->slots[number];
        client_frame_t *frame = atomic_load_explicit (&slot->frame, memory_order_acquire);
        if (frame && client_frame_state (frame) == FRAME_SENT && frame->link == link &&
            frame->link_epoch == epoch && !(slot->flags & SLOT_WAITING)) {
            client_lost (self, number);
        }
    }
}

// The deadline may cut off a retry just after it was sent. The cause is then the refusal before it.
static void s_explain_late (const dt_client_t *self, const client_slot_t *slot, dt_result_t *result,
                            char text[EXPLANATION_BYTES])
{
    const char *refusal =
        client_hints_refusal (&self->hints, s_frame (slot)->key.group, self->loop->now_ms);
    if (slot->attempts > 0 && refusal) {
        snprintf (text, EXPLANATION_BYTES, NO_ANSWER "; the last reply was: %s", refusal);
        result->message = dt_text (text);
        client_result_set_reason (result, self->hints.refusal.reason);
    }
}

static void s_expire (dt_client_t *self, uint32_t number)
{
    const client_slot_t *slot = &self->slots[number];
    bool under_way =
        client_frame_state (s_frame (slot)) == FRAME_SENT && !(slot->flags & SLOT_WAITING);
    bool changes = (slot->flags & SLOT_WRITE) || !(slot->flags & SLOT_SAFE);
    bool unknown = (slot->flags & SLOT_MAYBE) || (changes && under_way);
    const client_limit_t *limit = under_way ? NULL : client_pacer_limit (self, number);
    char text[EXPLANATION_BYTES];
    dt_result_t result = {
        .code = unknown ? DT_OUTCOME_UNKNOWN : DT_TIMEOUT,
        .message = dt_text (limit ? limit->message : NO_ANSWER),
    };
    if (!limit) {
        s_explain_late (self, slot, &result, text);
    }
    s_explain (self, slot, &result, text);
    if (under_way && client_silence_is_receiving (self, s_frame (slot)->link)) {
        result.message = dt_text (SLOW_LINK);
    }
    self->counters.timeouts++;
    client_complete (self, number, &result);
}

// A node that is connected but silent: ask another one, where that is safe.
static void s_end_silence (dt_client_t *self, uint32_t number)
{
    client_slot_t *slot = &self->slots[number];
    client_frame_t *frame = s_frame (slot);
    const int64_t due_ms = client_frame_state (frame) == FRAME_SENT
                               ? client_silence_check (self, slot, frame)
                               : self->loop->now_ms + client_silence_step_ms (self);
    if (due_ms == 0) {
        client_lost (self, number);
    } else {
        const int64_t deadline_ms = client_silence_deadline_ms (self, slot);
        s_set_due (self, number, due_ms < deadline_ms ? due_ms : deadline_ms);
    }
}

static void s_check_slot (dt_client_t *self, uint32_t number, int64_t due_ms)
{
    client_slot_t *slot = &self->slots[number];
    client_frame_t *frame = s_frame (slot);
    const int64_t now_ms = self->loop->now_ms;
    if (!frame || client_frame_state (frame) == FRAME_FILLING) {
        // Just being submitted: it is ours with the next round.
        self->due_ms_next = now_ms;
        return;
    }
    const bool is_awaited = s_needs_outcome (slot) && client_frame_state (frame) == FRAME_SENT &&
                            !(slot->flags & SLOT_WAITING);
    client_silence_extend (self, slot, frame);
    const bool is_overdue = now_ms >= slot->deadline_ms;
    if (is_overdue || !is_awaited) {
        s_prolong (self, slot, 0);
    }
    if (is_awaited && now_ms - due_ms >= PAUSED_MS) {
        // The reply has probably arrived, and the session that could repeat it may have expired.
        s_set_due (self, number, now_ms + ANSWER_MS);
    } else if (is_awaited && is_overdue) {
        client_link_leave (self, &frame->key, frame->link);
        client_lost (self, number);
    } else if (now_ms >= client_silence_deadline_ms (self, slot)) {
        if (client_silence_is_in_overtime (self, slot, frame)) {
            s_set_due (self, number, now_ms + ANSWER_MS);
        } else {
            s_expire (self, number);
        }
    } else if (slot->flags & SLOT_WAITING) {
        if (client_pacer_due (self, number)) {
            client_resend (self, number);
        }
    } else {
        s_end_silence (self, number);
    }
}

// A pass over one word per slot costs less than a timer per request: requests rarely come due,
// and passes are only made when the earliest of them does.
void client_check_due (dt_client_t *self)
{
    self->due_ms_next = CLIENT_NEVER;
    for (uint32_t number = 0; number < self->slot_count; number++) {
        int64_t due_ms = atomic_load_explicit (&self->due_ms[number], memory_order_relaxed);
        if (due_ms <= self->loop->now_ms) {
            s_check_slot (self, number, due_ms);
        } else if (due_ms < self->due_ms_next) {
            self->due_ms_next = due_ms;
        }
    }
}

void client_expire_soon (dt_client_t *self)
{
    for (uint32_t number = 0; number < self->slot_count; number++) {
        client_slot_t *slot = &self->slots[number];
        client_frame_t *frame = atomic_load_explicit (&slot->frame, memory_order_acquire);
        if (!frame || client_frame_state (frame) == FRAME_FILLING) {
            continue;
        }
        bool under_way = client_frame_state (frame) == FRAME_SENT && !(slot->flags & SLOT_WAITING);
        bool changes = (slot->flags & SLOT_WRITE) || !(slot->flags & SLOT_SAFE);
        if (!(changes && under_way) && !(slot->flags & SLOT_INTERNAL)) {
            slot->deadline_ms = self->loop->now_ms;
            s_set_due (self, number, slot->deadline_ms);
        }
    }
    client_poke (self);
}

void client_complete_all (dt_client_t *self)
{
    for (uint32_t number = 0; number < self->slot_count; number++) {
        const client_slot_t *slot = &self->slots[number];
        client_frame_t *frame = s_frame (slot);
        if (!frame) {
            continue;
        }
        bool under_way = client_frame_state (frame) == FRAME_SENT && !(slot->flags & SLOT_WAITING);
        bool changes = (slot->flags & SLOT_WRITE) || !(slot->flags & SLOT_SAFE);
        bool unknown = (slot->flags & SLOT_MAYBE) || (changes && under_way);
        client_complete_code (self, number, unknown ? DT_OUTCOME_UNKNOWN : DT_CLOSED,
                              "the client was closed");
    }
}
