#include "dtkv/client/request/client_silence.h"

#include "dtkv/client/request/client_doubt.h"
#include "dtkv/client/request/client_route.h"
#include "transport/protocol/protocol_request.h"

enum {
    BYTES_PER_S_MIN = 16 * 1024, // No link or disk is assumed to be slower.
    LEADER_FACTOR = 2,           // A leader that answers pings gets so many times the patience.
    SILENCES_MAX = 20,           // By then even the shortest attempt outlasts the longest timeout.
    SILENT_SHARE = 5,            // A brief wait gives a silent node this part of the patience.
    BRIEF_ROUND_TRIPS = 4,       // It is longer by so many, which allows for redirects.
};

static int64_t s_later (int64_t a_ms, int64_t b_ms)
{
    return a_ms > b_ms ? a_ms : b_ms;
}

static bool s_needs_leader (const client_slot_t *slot)
{
    return (slot->flags & SLOT_WRITE) || client_is_renewal (slot->operation) ||
           slot->operation == PROTOCOL_SESSION_OPEN;
}

static client_progress_t *s_progress (dt_client_t *self, const client_slot_t *slot)
{
    return &self->progress[slot->group % CLIENT_PROGRESS_GROUPS][s_needs_leader (slot)];
}

void client_silence_note_progress (dt_client_t *self, const client_slot_t *slot,
                                   const client_frame_t *frame)
{
    if (!client_is_renewal (slot->operation)) {
        *s_progress (self, slot) =
            (client_progress_t){slot->group, frame->link, frame->sent_ms, self->loop->now_ms};
    }
}

static bool s_has_served (const client_progress_t *last, const client_frame_t *frame)
{
    return last->done_ms && last->group == frame->key.group && last->link == frame->link;
}

void client_silence_extend (dt_client_t *self, client_slot_t *slot, const client_frame_t *frame)
{
    const client_progress_t *last = s_progress (self, slot);
    const bool is_in_line = (slot->flags & (SLOT_WRITE | SLOT_WAITING)) == SLOT_WRITE &&
                            client_frame_state (frame) == FRAME_SENT &&
                            s_has_served (last, frame) && last->sent_ms <= frame->sent_ms &&
                            last->done_ms > frame->sent_ms;
    if (is_in_line && self->loop->now_ms >= slot->deadline_ms &&
        atomic_load (&self->waits_in_line)) {
        slot->deadline_ms = s_later (slot->deadline_ms, last->done_ms + self->options.timeout_ms);
    }
}

// How long the writes and large reads that all clients have in flight on a link may take.
static int64_t s_load_ms (const client_loop_t *loop, uint32_t link)
{
    int64_t bytes = 0;
    for (uint32_t i = 0; i < loop->clients_end; i++) {
        const dt_client_t *client = client_of_task (loop->clients[i]);
        for (uint32_t number = 0; client && number < client->slot_count; number++) {
            const client_slot_t *slot = &client->slots[number];
            const client_frame_t *frame = atomic_load_explicit (&slot->frame, memory_order_acquire);
            if (frame && client_frame_state (frame) == FRAME_SENT && frame->link == link &&
                ((slot->flags & SLOT_WRITE) || slot->bytes >= BYTES_PER_S_MIN)) {
                bytes += slot->bytes;
            }
        }
    }
    return bytes / BYTES_PER_S_MIN * 1000;
}

static void s_ping (client_loop_t *loop, uint32_t link)
{
    dt_buffer_t frame = {0};
    protocol_header_write_strict (&frame, loop->client_id);
    protocol_request_write (
        &frame, &(protocol_request_t){.id = CLIENT_PING_ID, .operation = PROTOCOL_PING});
    (void) client_link_say (loop, link, &frame);
    dt_buffer_deinit (&frame);
}

void client_silence_note_pong (client_loop_t *loop, uint32_t link)
{
    client_silence_t *silence = &loop->links[link].silence;
    silence->clear_ms = s_later (silence->clear_ms, silence->pinged_ms);
    silence->heard_ms = loop->now_ms;
    silence->pinged_ms = 0;
}

// Whether a recent ping was answered: the node runs, and nothing holds up its replies.
static bool s_is_clear (const dt_client_t *self, const client_silence_t *silence)
{
    return self->loop->now_ms - silence->clear_ms < client_silence_step_ms (self) * 5 / 2;
}

bool client_silence_is_backed_up (dt_client_t *self, uint32_t link)
{
    const int64_t now_ms = self->loop->now_ms;
    client_silence_t *silence = &self->loop->links[link].silence;
    if (now_ms - silence->checked_ms >= client_silence_step_ms (self)) {
        silence->checked_ms = now_ms;
        silence->pinged_ms = silence->pinged_ms ? silence->pinged_ms : now_ms;
        silence->load_ms = s_load_ms (self->loop, link);
        silence->heard_ms = s_later (silence->heard_ms, client_link_heard_ms (self->loop, link));
        s_ping (self->loop, link);
    }
    const bool receives = now_ms - silence->heard_ms < self->options.attempt_timeout_ms;
    const bool sends = now_ms - s_later (silence->heard_ms, silence->pinged_ms) < silence->load_ms;
    return !s_is_clear (self, silence) && (receives || sends);
}

bool client_silence_is_receiving (const dt_client_t *self, uint32_t link)
{
    const int64_t pinged_ms = self->loop->links[link].silence.pinged_ms;
    const int64_t heard_ms = client_link_heard_ms (self->loop, link);
    return pinged_ms && heard_ms - pinged_ms >= client_silence_step_ms (self) &&
           self->loop->now_ms - heard_ms < self->options.attempt_timeout_ms;
}

int64_t client_silence_connecting_ms (const dt_client_t *self)
{
    return atomic_load (&self->loop->sign_ms) +
           s_later (self->options.attempt_timeout_ms, self->patience_ms / SILENT_SHARE);
}

int64_t client_silence_deadline_ms (const dt_client_t *self, const client_slot_t *slot)
{
    if (!slot->is_brief) {
        return slot->deadline_ms;
    }
    int64_t end_ms = s_later (slot->deadline_ms, client_silence_connecting_ms (self));
    for (uint32_t i = 0; i < self->loop->link_count; i++) {
        const client_link_t *link = &self->loop->links[i];
        if (link->state == LINK_READY) {
            const int64_t trips_ms = BRIEF_ROUND_TRIPS * link->round_trip_ns / 1000000;
            end_ms = s_later (end_ms, s_later (slot->deadline_ms, link->ready_ms) + trips_ms);
        }
    }
    const int64_t last_ms = slot->deadline_ms + self->patience_ms;
    return end_ms < last_ms ? end_ms : last_ms;
}

// Messages are asked for again and again, so a read that gave up would only fill the link with copies.
// The reply to a settle waits behind the jobs of the client's other workers.
bool client_silence_is_in_overtime (dt_client_t *self, const client_slot_t *slot,
                                    const client_frame_t *frame)
{
    if (client_frame_state (frame) != FRAME_SENT || (slot->flags & SLOT_WAITING)) {
        return false;
    }
    const int64_t now_ms = self->loop->now_ms;
    if (slot->is_brief && now_ms < frame->sent_ms + self->patience_ms / SILENT_SHARE) {
        return true;
    }
    const bool may_wait = slot->operation == PROTOCOL_TOPIC_READ ||
                          slot->operation == PROTOCOL_TAKE_READ ||
                          slot->operation == PROTOCOL_SETTLE ||
                          (slot->is_brief && now_ms < frame->sent_ms + self->patience_ms);
    // The reply would have come before that to a ping which was sent after the deadline.
    const client_silence_t *silence = &self->loop->links[frame->link].silence;
    return may_wait && silence->clear_ms < slot->deadline_ms &&
           client_silence_is_backed_up (self, frame->link) &&
           silence->heard_ms > frame->sent_ms + client_silence_step_ms (self);
}

// Choose a second connection to the same node for a renewal or a take. False: there is none yet.
static bool s_divert (dt_client_t *self, client_slot_t *slot, const client_frame_t *frame)
{
    const int64_t pinged_ms = self->loop->links[frame->link].silence.pinged_ms;
    const bool is_late =
        pinged_ms && self->loop->now_ms - pinged_ms >= client_silence_step_ms (self);
    const int twin =
        is_late && !slot->is_diverted ? client_link_twin (self->loop, frame->link) : -1;
    if (twin >= 0) {
        client_key_t key = frame->key;
        key.is_diverted = slot->is_diverted = true;
        client_link_prefer (self, &key, (uint32_t) twin);
    }
    return twin >= 0;
}

// A request that must not be sent again. Another leader proves nothing while a large write may still
// be on its way to a follower, which will refuse it.
static int64_t s_check_unsafe (dt_client_t *self, const client_slot_t *slot,
                               const client_frame_t *frame, bool has_led)
{
    if (self->loop->link_count < 2 || !client_doubt_applies (slot)) {
        return CLIENT_NEVER;
    }
    if (!has_led && frame->bytes >= BYTES_PER_S_MIN &&
        client_silence_is_backed_up (self, frame->link)) {
        return self->loop->now_ms + client_silence_step_ms (self);
    }
    return client_doubt (self, frame);
}

int64_t client_silence_check (dt_client_t *self, client_slot_t *slot, const client_frame_t *frame)
{
    const client_progress_t *last = s_progress (self, slot);
    const bool has_served = s_has_served (last, frame);
    if (!(slot->flags & SLOT_SAFE)) {
        return s_check_unsafe (self, slot, frame, has_served);
    }
    const bool is_renewal = client_is_renewal (slot->operation);
    const bool is_overtaken = has_served && last->sent_ms > frame->sent_ms;
    const bool moves_up = has_served && !is_overtaken && !is_renewal;
    const int64_t since_ms = s_later (frame->sent_ms, moves_up ? last->done_ms : 0);
    const int64_t now_ms = self->loop->now_ms;
    if (now_ms - since_ms < client_silence_first_ms (self, slot->operation)) {
        return since_ms + client_silence_first_ms (self, slot->operation);
    }
    const bool is_backed_up = client_silence_is_backed_up (self, frame->link);
    // The lease of a take's jobs runs, and cannot be extended before the reply has brought its token.
    if (is_backed_up && (is_renewal || slot->operation == PROTOCOL_TAKE) &&
        s_divert (self, slot, frame)) {
        return 0;
    }
    const client_silence_t *silence = &self->loop->links[frame->link].silence;
    const int64_t base_ms = self->options.attempt_timeout_ms;
    const bool backs_off = s_is_clear (self, silence) || !s_needs_leader (slot);
    int64_t patience_ms = backs_off ? base_ms << slot->silences : base_ms;
    if (backs_off && s_needs_leader (slot) && !is_overtaken) {
        patience_ms = LEADER_FACTOR * patience_ms + silence->load_ms;
    }
    // At the only node, a request is worth repeating only if its reply seems to have been dropped.
    const bool may_help = self->loop->link_count > 1 || (is_overtaken && s_needs_leader (slot));
    if (now_ms - since_ms >= patience_ms && !is_backed_up && may_help) {
        if (backs_off && slot->silences < SILENCES_MAX) {
            slot->silences += s_needs_leader (slot) ? 2 : 1;
        }
        client_link_leave (self, &frame->key, frame->link);
        return 0;
    }
    if (now_ms - since_ms >= base_ms && s_needs_leader (slot)) {
        (void) client_doubt (self, frame);
    }
    return now_ms + client_silence_step_ms (self);
}
