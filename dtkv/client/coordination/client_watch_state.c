#include "dtkv/client/coordination/client_watch_state.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/client/coordination/client_watch_piece.h"
#include "dtkv/client/request/client_places.h"

enum {
    RETRY_MS_MIN = 20,
    RETRY_MS_MAX = 1000,
    MUTE_BEATS_MAX = 3, // without a push: then the stream is given up
    AHEAD_PUSHES = 256, // the node sends no more than that ahead, and no more than a window
    ACK_PUSHES = AHEAD_PUSHES / 4,
    BEAT_GRID_MS = 256,
    HOPS_AT_ONCE = 3, // then the new group is not ready yet: pause between them
    HOPS_QUIET = 30,  // about a second; then the user is told that the watch is away
};

static dt_bytes_t s_copy (dt_bytes_t bytes)
{
    return dt_bytes (bytes.bytes ? dt_memdup (bytes.data, bytes.bytes) : NULL, bytes.bytes);
}

void client_watch_state_init (client_watch_state_t *self, const dt_watch_options_t *options,
                              uint64_t seed)
{
    *self = (client_watch_state_t){.options = *options, .answer_ms = INT64_MAX, .horizon = UINT64_MAX};
    self->options.path = s_copy (options->path);
    dt_random_init (&self->random, seed);
    self->wants_state = options->initial;
    self->has_index = options->resume && !options->initial;
    self->index = self->taken = self->has_index ? options->after_index : 0;
}

void client_watch_state_set_range (client_watch_state_t *self, const dt_range_t *range)
{
    self->ranged = true;
    self->range = *range;
    self->range.from = s_copy (range->from);
    self->range.to = range->to_end ? dt_bytes (NULL, 0) : s_copy (range->to);
}

void client_watch_state_arrive (client_watch_state_t *self, uint32_t group, bool is_shown)
{
    dt_assert (self->has_index);
    self->arriving = self->connected = true;
    self->target = group;
    self->at_target = group != 0;
    self->shown = is_shown;
}

// --- pieces --------------------------------------------------------------------------------------

void client_watch_state_deinit (client_watch_state_t *self)
{
    while (self->first) {
        client_watch_piece_pop (self);
    }
    client_watch_piece_free (&self->held);
    dt_buffer_deinit (&self->parts);
    dt_buffer_deinit (&self->stop);
    free (self->limit);
    free ((void *) self->options.path.data);
    free ((void *) self->range.from.data);
    free ((void *) self->range.to.data);
}

// A piece that begins with the push read last, of `push_bytes`.
static client_watch_piece_t *s_new_piece (const client_watch_state_t *self,
                                          dt_watch_event_kind_t kind, size_t push_bytes)
{
    client_watch_piece_t *piece = dt_zalloc (1, sizeof *piece);
    piece->kind = kind;
    piece->epoch = self->epoch;
    piece->seq_before = self->seq - (push_bytes > 0);
    piece->bytes_before = self->bytes - push_bytes;
    return piece;
}

static void s_queue (client_watch_state_t *self, client_watch_piece_t *piece, uint64_t index)
{
    piece->index = index;
    piece->serial = self->serial;
    self->waiting_bytes += client_watch_piece_weight (piece);
    *(self->last ? &self->last->next : &self->first) = piece;
    self->last = piece;
}

void client_watch_state_forget (client_watch_state_t *self)
{
    while (self->first != self->last) {
        client_watch_piece_pop (self);
    }
    self->given_count = 0;
}

// --- leaving a node ------------------------------------------------------------------------------

static void s_enter (client_watch_state_t *self, client_watch_phase_t phase, int code)
{
    self->phase = phase;
    self->code = code;
    self->answer_ms = INT64_MAX;
    client_watch_piece_free (&self->held); // it comes again, whole
}

// Ask the next group or node on the way to a subtree's new place.
static void s_hop (client_watch_state_t *self, int64_t now_ms)
{
    s_enter (self, CLIENT_WATCH_APART, DT_MOVED);
    self->due_ms = now_ms;
    if (self->hops >= HOPS_AT_ONCE) {
        self->due_ms += client_places_pause_ms (self->hops - HOPS_AT_ONCE);
    }
    self->hops++;
}

// The new group may be on other nodes, and so new that not every node has heard of it.
static bool s_seeks_host (const client_watch_state_t *self, int code)
{
    return code == DT_UNKNOWN_GROUP && self->arriving && self->hops < HOPS_QUIET;
}

void client_watch_state_lost (client_watch_state_t *self, int64_t now_ms, int code)
{
    if (!client_watch_state_is_served (self)) {
        return;
    }
    if (s_seeks_host (self, code)) {
        s_hop (self, now_ms);
        return;
    }
    s_enter (self, CLIENT_WATCH_APART, code);
    int64_t pause_ms = RETRY_MS_MIN << (self->failures < 10 ? self->failures : 10);
    pause_ms = pause_ms < RETRY_MS_MAX ? pause_ms : RETRY_MS_MAX;
    self->due_ms =
        now_ms + pause_ms / 2 + (int64_t) dt_random_below (&self->random, (uint64_t) pause_ms);
    self->failures++;
}

void client_watch_state_end (client_watch_state_t *self, int code)
{
    s_enter (self, CLIENT_WATCH_OVER, code);
    self->shown_end = false;
}

static void s_want_state (client_watch_state_t *self)
{
    self->wants_state = true;
    self->has_index = false;
    self->arriving = false;
}

// What it should go on with cannot be had.
static void s_miss (client_watch_state_t *self, int code)
{
    s_enter (self, CLIENT_WATCH_GAP, code);
    self->shown_end = false;
}

// This node cannot serve the watch, others perhaps can: a history is a node's own.
static void s_refused (client_watch_state_t *self, int64_t now_ms, unsigned nodes, int code)
{
    self->refusals++;
    self->compacted |= code == DT_COMPACTED;
    client_watch_state_lost (self, now_ms, code);
    if (self->refusals < nodes) {
        return;
    }
    if (!self->compacted) {
        client_watch_state_end (self, code);
    } else {
        s_miss (self, DT_COMPACTED);
    }
    self->refusals = 0;
    self->compacted = false;
}

// Each node has its own limits, so all are asked before the user is told. The watch keeps trying,
// because streams that it or an earlier program has left behind may be what fills the limit.
static void s_limited (client_watch_state_t *self, int64_t now_ms, unsigned nodes,
                       dt_bytes_t message)
{
    free (self->limit);
    self->limit = dt_zalloc (message.bytes + 1, 1);
    if (message.bytes > 0) {
        memcpy (self->limit, message.data, message.bytes);
    }
    client_watch_state_lost (self, now_ms, DT_TOO_MANY_WATCHES);
    self->limited++;
    self->tells_limit |= self->limited == nodes;
}

static void s_lower (uint64_t *index, uint64_t limit)
{
    *index = *index < limit ? *index : limit;
}

// Continue in another group after `index`. The old group's later indexes, which a push may have
// carried, would skip the first changes in the new one.
static void s_hand_over (client_watch_state_t *self, uint64_t index, uint32_t target)
{
    bool awaited =
        self->options.awaits && self->options.resume && self->options.after_index > index;
    self->index = awaited ? self->options.after_index : index;
    s_lower (&self->taken, self->index);
    for (client_watch_piece_t *piece = self->first; piece; piece = piece->next) {
        s_lower (&piece->index, self->index);
    }
    self->arriving = true;
    self->target = target;
}

bool client_watch_state_moved (client_watch_state_t *self, int64_t now_ms,
                               const client_watch_moved_t *moved)
{
    if (!client_watch_state_is_served (self)) {
        return false;
    }
    if (moved->pushed && moved->seq != self->seq + 1) {
        client_watch_state_lost (self, now_ms, DT_LAGGED);
        return false;
    }
    bool complete = moved->complete && self->phase == CLIENT_WATCH_LIVE && !self->held;
    bool was_here = self->settled;
    s_hop (self, now_ms);
    self->failures = self->refusals = 0;
    self->compacted = false;
    self->settled = false;
    if (self->wants_state) {
        s_want_state (self);
    } else if (complete) {
        s_hand_over (self, moved->index, moved->group);
    } else if (was_here) {
        s_miss (self, DT_MOVED);
    }
    self->at_target = moved->group != 0 && moved->group == self->target;
    return true;
}

bool client_watch_state_is_hopping (const client_watch_state_t *self)
{
    return self->arriving && self->connected && self->failures <= 1 && self->hops < HOPS_QUIET;
}

void client_watch_state_ask (client_watch_state_t *self)
{
    self->asks = true;
    self->horizon = UINT64_MAX;
}

// --- what comes ----------------------------------------------------------------------------------

// Up to which push, and byte, of the stream everything was taken. The pushes of an incomplete entry
// count as taken, because the node sends the rest of the entry only when they are acknowledged.
static void s_consumed (const client_watch_state_t *self, uint64_t *seq, uint64_t *bytes)
{
    const client_watch_piece_t *piece = self->first;
    while (piece && piece->epoch != self->epoch) {
        piece = piece->next;
    }
    *seq = piece ? piece->seq_before : self->seq;
    *bytes = piece ? piece->bytes_before : self->bytes;
    if (*seq < self->acked_seq) { // The piece was acknowledged in part while it was incomplete.
        *seq = self->acked_seq;
        *bytes = self->acked_bytes;
    }
}

// The node may not begin with more before what it sent was taken.
static bool s_is_ahead (const client_watch_state_t *self)
{
    uint64_t seq, bytes;
    s_consumed (self, &seq, &bytes);
    return self->seq - seq >= AHEAD_PUSHES || self->bytes - bytes >= self->options.window_bytes;
}

static void s_note_index (client_watch_state_t *self, uint64_t index)
{
    self->index = self->has_index && self->index > index ? self->index : index;
    self->has_index = true;
}

// A run of pushes is one piece, so that entries are whole.
static int s_take_changes (client_watch_state_t *self, const client_push_t *push, size_t push_bytes,
                           uint64_t index)
{
    bool state = push->kind == CLIENT_PUSH_STATE;
    if (!self->held) {
        self->held = s_new_piece (self, state ? DT_WATCH_STATE : DT_WATCH_CHANGES, push_bytes);
    }
    client_watch_piece_t *piece = self->held;
    if ((piece->kind == DT_WATCH_STATE) != state) {
        return DT_MALFORMED; // an entry was not ended
    }
    if (piece->items.bytes + push->items.bytes > CLIENT_WATCH_ENTRY_BYTES_MAX) {
        return DT_TOO_BIG;
    }
    dt_buffer_append (&piece->items, push->items.data, push->items.bytes);
    piece->left += push->count;
    if (push->kind == CLIENT_PUSH_CHANGES_MORE) {
        return 0;
    }
    self->held = NULL;
    if (!self->wants_state) {
        s_note_index (self, index);
    }
    s_queue (self, piece, self->wants_state ? 0 : self->index);
    return 0;
}

static int s_take_push (client_watch_state_t *self, const client_push_t *push, size_t push_bytes,
                        uint64_t index)
{
    bool changes = push->kind == CLIENT_PUSH_CHANGES || push->kind == CLIENT_PUSH_CHANGES_MORE ||
                   push->kind == CLIENT_PUSH_STATE;
    if (changes) {
        return s_take_changes (self, push, push_bytes, index);
    }
    if (push->kind == CLIENT_PUSH_ENDED || push->kind == CLIENT_PUSH_ANEW) {
        client_watch_piece_free (&self->held); // The rest of that entry will not come.
    }
    if (self->held) {
        return DT_MALFORMED;
    }
    switch (push->kind) {
    case CLIENT_PUSH_STATE_END:
        if (!self->wants_state) {
            return DT_MALFORMED;
        }
        self->wants_state = false;
        s_note_index (self, push->index);
        s_queue (self, s_new_piece (self, DT_WATCH_STATE_END, push_bytes), push->index);
        return 0;
    case CLIENT_PUSH_CUT_OFF:
        self->due_ms = 0; // for how long, its next answer tells
        // fallthrough
    case CLIENT_PUSH_PROGRESS:
        if (!self->wants_state) {
            s_note_index (self, index);
        }
        return 0;
    case CLIENT_PUSH_ANEW:
        s_want_state (self);
        s_queue (self, s_new_piece (self, DT_WATCH_STATE_BEGIN, push_bytes), 0);
        return 0;
    case CLIENT_PUSH_ENDED:
        if (!self->wants_state) {
            s_note_index (self, push->index);
        }
        // A watch that keeps to one group must be refused next time, not ended again and again.
        self->settled = self->settled && push->code != DT_MOVED;
        return push->code ? push->code : DT_MALFORMED;
    default:
        return DT_MALFORMED;
    }
}

static int s_take_stop (client_watch_state_t *self, const client_push_t *push)
{
    if (self->held || self->wants_state || self->parts.bytes == 0) {
        return DT_MALFORMED;
    }
    dt_buffer_append (&self->stop, push->stop.data, push->stop.bytes);
    s_enter (self, CLIENT_WATCH_OVER, 0);
    self->shown_end = true;
    return 0;
}

static void s_note_settled (client_watch_state_t *self, const client_push_t *push, uint64_t index)
{
    const bool ends_entry = push->kind == CLIENT_PUSH_CHANGES || push->kind == CLIENT_PUSH_PROGRESS ||
                            push->kind == CLIENT_PUSH_CUT_OFF;
    const uint64_t ticket = push->settled < index ? push->settled : index;
    if (ends_entry && !self->wants_state && push->stop.bytes == 0 && ticket > 0) {
        self->entries = (client_settled_t){index, ticket, push->is_in_doubt};
    }
}

static void s_pushed (client_watch_state_t *self, int64_t now_ms, const dt_result_t *reply)
{
    client_push_t push;
    int code = 0;
    if (!client_watch_read_push (reply->body, &push)) {
        code = DT_MALFORMED;
    } else if (push.kind == CLIENT_PUSH_OPENED) {
        code = self->phase == CLIENT_WATCH_OPENING && push.seq ? 0 : DT_MALFORMED;
        self->stream = code ? 0 : push.seq;
        self->phase = CLIENT_WATCH_ADDING;
        self->answer_ms = INT64_MAX;
    } else if (push.seq != self->seq + 1) {
        code = DT_LAGGED; // the connection lost one
    } else {
        bool goes_on = self->held || push.kind == CLIENT_PUSH_STATE_END;
        bool ahead = !goes_on && s_is_ahead (self);
        self->seq++;
        self->mute_beats = 0;
        self->bytes += reply->body.bytes;
        self->applied = push.applied;
        if (ahead) {
            code = DT_MALFORMED;
        } else if (self->phase == CLIENT_WATCH_LIVE) {
            s_note_settled (self, &push, reply->index);
            code = s_take_push (self, &push, reply->body.bytes, reply->index);
            code = code || push.stop.bytes == 0 ? code : s_take_stop (self, &push);
        } else if (push.kind != CLIENT_PUSH_PROGRESS && push.kind != CLIENT_PUSH_CUT_OFF) {
            code = DT_MALFORMED;
        }
    }
    if (code == DT_TOO_BIG) {
        client_watch_state_end (self, code);
    } else if (code == DT_LAGGED && push.spans_move && push.seq == self->seq) {
        // No other node could continue the watch either.
        client_watch_state_lost (self, now_ms, DT_MOVED);
        s_miss (self, DT_MOVED);
    } else if (code) {
        client_watch_state_lost (self, now_ms, code);
    }
}

static void s_added (client_watch_state_t *self, int64_t now_ms, unsigned nodes,
                     const dt_result_t *reply)
{
    int code;
    uint64_t oldest;
    if (!client_watch_read_added (reply->body, &code, &oldest)) {
        client_watch_state_lost (self, now_ms, DT_MALFORMED);
        return;
    }
    switch (code) {
    case 0:
        break;
    case DT_COMPACTED:
        self->oldest = oldest && (!self->oldest || oldest < self->oldest) ? oldest : self->oldest;
        s_refused (self, now_ms, nodes, code);
        return;
    case DT_TOO_MANY_WATCHES:
        s_limited (self, now_ms, nodes, reply->message);
        return;
    case DT_BUSY: // A part is on its way to this group.
    case DT_LAGGED:
        s_hop (self, now_ms);
        self->failures = 0;
        if (code == DT_LAGGED || self->hops > self->patience) {
            s_miss (self, DT_MOVED);
        }
        return;
    default:
        client_watch_state_end (self, code);
        return;
    }
    self->horizon = self->asks ? UINT64_MAX : reply->index;
    if (!self->wants_state && self->has_index && reply->index < self->index &&
        !self->options.awaits) {
        // The node knows of all that was ever acknowledged, and the store has not come so far: it was
        // restored, or the index is another one's. Its changes would be kept back until it has.
        client_watch_state_lost (self, now_ms, DT_CLIENT_REQ_ERROR);
        self->oldest = reply->index;
        s_miss (self, DT_CLIENT_REQ_ERROR);
        return;
    }
    self->phase = CLIENT_WATCH_LIVE;
    self->code = 0;
    self->settled = true;
    self->limited = 0;
    self->tells_limit = false;
    free (self->limit);
    self->limit = NULL;
    self->failures = self->refusals = self->hops = 0;
    self->compacted = false;
    self->oldest = 0;
    self->due_ms = (now_ms + CLIENT_WATCH_BEAT_MS) | (BEAT_GRID_MS - 1); // many share one beat
    if (self->wants_state) {
        s_queue (self, s_new_piece (self, DT_WATCH_STATE_BEGIN, 0), 0);
    } else if (!self->has_index) {
        s_note_index (self, reply->index);
        self->taken = self->index;
    } else if (self->arriving) {
        s_queue (self, s_new_piece (self, DT_WATCH_READY, 0), self->index);
    }
    self->arriving = false;
}

// Asking the same node again has no prospect.
static bool s_is_refusal (int code)
{
    switch (code) {
    case DT_CLIENT_REQ_ERROR:
    case DT_MALFORMED:
    case DT_PROTOCOL_VERSION:
    case DT_UNKNOWN_OPERATION:
    case DT_UNKNOWN_GROUP:
    case DT_DENIED:
        return true;
    default:
        return false;
    }
}

void client_watch_state_reply (client_watch_state_t *self, int64_t now_ms, unsigned nodes,
                               client_watch_send_t sent, const dt_result_t *reply)
{
    if (!client_watch_state_is_served (self)) {
        return;
    }
    if (s_is_refusal (reply->code) && !s_seeks_host (self, reply->code)) {
        s_refused (self, now_ms, nodes, reply->code);
    } else if (reply->code == DT_TOO_MANY_WATCHES) {
        s_limited (self, now_ms, nodes, reply->message);
    } else if (reply->code) {
        client_watch_state_lost (self, now_ms, reply->code);
    } else if (sent == CLIENT_WATCH_SEND_OPEN) {
        s_pushed (self, now_ms, reply);
    } else {
        self->answer_ms = INT64_MAX;
        if (self->phase == CLIENT_WATCH_ADDING) {
            s_added (self, now_ms, nodes, reply);
        } else if (sent == CLIENT_WATCH_SEND_ADD) {
            self->horizon = self->asks ? UINT64_MAX : reply->index;
        } else if (sent == CLIENT_WATCH_SEND_ACK && !self->first &&
                   ++self->mute_beats >= MUTE_BEATS_MAX) {
            // A node that may push does so every second. If the connection had no room for its last
            // pushes, it waits for their acknowledgement for ever, and no later one shows the gap.
            client_watch_state_lost (self, now_ms, DT_LAGGED);
        }
    }
}

// --- what is sent --------------------------------------------------------------------------------

static bool s_must_ack (const client_watch_state_t *self)
{
    uint64_t seq, bytes;
    s_consumed (self, &seq, &bytes);
    return seq - self->acked_seq >= ACK_PUSHES ||
           bytes - self->acked_bytes >= self->options.window_bytes / 4;
}

static client_watch_send_t s_ask (client_watch_state_t *self, int64_t now_ms, int limit_ms,
                                  client_watch_send_t send)
{
    self->answer_ms = now_ms + limit_ms + CLIENT_WATCH_SILENCE_MS;
    return send;
}

static bool s_may_open (const client_watch_state_t *self)
{
    return self->waiting_bytes < self->options.window_bytes;
}

static client_watch_send_t s_open (client_watch_state_t *self, int64_t now_ms)
{
    self->epoch++;
    self->phase = CLIENT_WATCH_OPENING;
    self->mute_beats = 0;
    self->stream = self->seq = self->bytes = self->acked_seq = self->acked_bytes = 0;
    return s_ask (self, now_ms, CLIENT_WATCH_OPEN_LIMIT_MS, CLIENT_WATCH_SEND_OPEN);
}

client_watch_send_t client_watch_state_next (client_watch_state_t *self, int64_t now_ms,
                                             bool connected)
{
    if (now_ms >= self->answer_ms) {
        client_watch_state_lost (self, now_ms, DT_TIMEOUT);
    }
    self->connected = connected;
    bool waits = self->answer_ms != INT64_MAX;
    switch (self->phase) {
    case CLIENT_WATCH_APART:
        return connected && now_ms >= self->due_ms && s_may_open (self) ? s_open (self, now_ms)
                                                                        : CLIENT_WATCH_SEND_NONE;
    case CLIENT_WATCH_ADDING:
        return waits ? CLIENT_WATCH_SEND_NONE
                     : s_ask (self, now_ms, CLIENT_WATCH_OPEN_LIMIT_MS, CLIENT_WATCH_SEND_ADD);
    case CLIENT_WATCH_LIVE:
        if (self->asks && !waits) {
            self->asks = false;
            return s_ask (self, now_ms, CLIENT_WATCH_OPEN_LIMIT_MS, CLIENT_WATCH_SEND_ADD);
        }
        if (waits || (now_ms < self->due_ms && !s_must_ack (self))) {
            return CLIENT_WATCH_SEND_NONE;
        }
        s_consumed (self, &self->acked_seq, &self->acked_bytes);
        self->due_ms = (now_ms + CLIENT_WATCH_BEAT_MS) | (BEAT_GRID_MS - 1);
        return s_ask (self, now_ms, CLIENT_WATCH_ACK_LIMIT_MS, CLIENT_WATCH_SEND_ACK);
    default:
        return CLIENT_WATCH_SEND_NONE;
    }
}

// Whether the index is one from which the group that is asked has promised to continue.
static bool s_resumes (const client_watch_state_t *self)
{
    return self->has_index && (self->settled || (self->arriving && self->at_target));
}

void client_watch_state_write (const client_watch_state_t *self, client_watch_send_t send,
                               dt_buffer_t *body)
{
    switch (send) {
    case CLIENT_WATCH_SEND_OPEN:
        client_watch_write_open (body, self->options.window_bytes);
        break;
    case CLIENT_WATCH_SEND_ADD:
        if (self->phase == CLIENT_WATCH_LIVE) {
            client_watch_write_ask (body, self->stream);
            break;
        }
        client_watch_write_add (body, self->stream, &self->options,
                                self->ranged ? &self->range : NULL, self->wants_state,
                                self->has_index ? &self->index : NULL, s_resumes (self),
                                dt_bytes (self->parts.data, self->parts.bytes));
        break;
    default:
        client_watch_write_ack (body, self->stream, self->acked_seq);
        break;
    }
}

int64_t client_watch_state_due (const client_watch_state_t *self)
{
    switch (self->phase) {
    case CLIENT_WATCH_APART:
        return self->connected && s_may_open (self) ? self->due_ms : INT64_MAX;
    case CLIENT_WATCH_OPENING:
        return self->answer_ms;
    case CLIENT_WATCH_ADDING:
    case CLIENT_WATCH_LIVE:
        if (self->answer_ms != INT64_MAX) {
            return self->answer_ms;
        }
        return self->phase == CLIENT_WATCH_ADDING || self->asks || s_must_ack (self) ? 0
                                                                                     : self->due_ms;
    default:
        return INT64_MAX;
    }
}

void client_watch_state_check (const client_watch_state_t *self)
{
    size_t bytes = 0;
    bool anew = false; // the user is yet to hear of a state, whose index may be lower than theirs
    for (const client_watch_piece_t *piece = self->first; piece; piece = piece->next) {
        bytes += client_watch_piece_weight (piece);
        anew |= piece->kind == DT_WATCH_STATE_BEGIN;
        dt_assert (piece->next || piece == self->last);
        dt_assert (piece->epoch <= self->epoch);
        dt_assert (piece->left == 0 || piece->place < piece->items.bytes);
    }
    dt_assert (bytes == self->waiting_bytes);
    dt_assert (!self->held || self->phase == CLIENT_WATCH_LIVE);
    dt_assert (self->acked_seq <= self->seq);
    dt_assert (!self->arriving || (self->has_index && !self->settled));
    dt_assert (!self->has_index || anew || self->taken <= self->index);
}
