// The timers of sim_publishing. One client sets them all, so a timer that is gone must have fired.

#include <inttypes.h>

#include "tests/sim/sim_publishing.h"

// Note whether the call has found its timer.
static void s_note_found (sim_publisher_t *self, bool is_found)
{
    const uint32_t serial = self->timers[self->subject];
    sim_publication_t *timer = &self->run->messages[serial];
    sim_topics_expect (self->world, !is_found || serial != 0);
    if (serial && !is_found) {
        timer->seen_ns =
            timer->seen_ns ? timer->seen_ns : sim_cluster_now_ns (self->world->cluster);
        self->timers[self->subject] = 0;
    }
}

// The messages of the call's timer must never appear.
static void s_withdraw (sim_publisher_t *self)
{
    const uint32_t serial = self->timers[self->subject];
    sim_publication_t *timer = &self->run->messages[serial];
    sim_topics_refuse (self->world, &(sim_topics_call_t){.serial = serial, .count = timer->count});
    *timer = (sim_publication_t){0};
    self->timers[self->subject] = 0;
    self->run->totals->cancelled += serial != 0;
}

static void s_cancelled (sim_publisher_t *self, const protocol_reply_t *reply,
                         msgpack_cursor_t *body)
{
    sim_topics_expect (self->world, reply->code == 0);
    s_note_found (self, msgpack_cursor_bool (body));
    s_withdraw (self);
}

static void s_was_set (sim_publisher_t *self, const protocol_reply_t *reply, msgpack_cursor_t *body)
{
    (void) body;
    const sim_topics_call_t *call = &self->client->call;
    const bool may_create = call->count > 0 && self->mode != PROTOCOL_TOPIC_CHANGE;
    const bool may_change =
        self->mode == PROTOCOL_TOPIC_CREATE_OR_CHANGE || self->mode == PROTOCOL_TOPIC_CHANGE;
    const bool is_found =
        reply->code ==
        (self->mode == PROTOCOL_TOPIC_CREATE ? DTKV_IS_TOPIC : DTKV_SUCCESS_OVERWRITE);
    sim_topics_expect (self->world, is_found || reply->code == (may_create ? 0 : DTKV_NOT_FOUND));
    s_note_found (self, is_found);
    if (is_found ? !may_change : !may_create) {
        sim_topics_refuse (self->world, call);
        return;
    }
    if (call->count > 0) {
        s_withdraw (self);
        self->timers[self->subject] = call->serial;
        self->run->messages[call->serial].count = call->count;
    }
    sim_publication_t *timer = &self->run->messages[self->timers[self->subject]];
    timer->index = reply->index;
    timer->delay_ms = self->delay_ms;
    timer->begun_ns = self->client->call.begun_ns;
    self->timers[SIM_TIMER_NAMES] = 0;
    self->run->totals->moved += call->count == 0;
}

void sim_timers_draw (sim_publisher_t *self)
{
    const unsigned name = sim_publisher_below (self, SIM_TIMER_NAMES + 1);
    const bool has_name = name < SIM_TIMER_NAMES;
    self->subject = name;
    if (has_name && sim_publisher_below (self, 5) == 0) {
        sim_publishing_write (sim_publisher_begin_write (self, PROTOCOL_TIMER_CANCEL, s_cancelled),
                              "['trimmed' '%u']", name);
        return;
    }
    const bool moves = has_name && sim_publisher_below (self, 4) == 0;
    const unsigned delay_ms_max = sim_publisher_below (self, 4) ? 500 : 5000;
    self->delay_ms = sim_publisher_below (self, 8) ? sim_publisher_below (self, delay_ms_max) : 0;
    self->mode = has_name && !moves ? sim_publisher_below (self, 4) : 0;
    dt_buffer_t *body = sim_publisher_begin_write (self, PROTOCOL_TIMER_SET, s_was_set);
    sim_topics_write_path (body, 6, "trimmed");
    sim_publishing_write (body, has_name ? "'%u'" : "nil", name);
    if (moves) {
        msgpack_write_nil (body);
    } else {
        sim_topics_write_messages (self->world, &self->client->call, body);
    }
    msgpack_write_uint (body, self->delay_ms);
    msgpack_write_uint (body, 0);
    msgpack_write_uint (body, self->mode);
}

static void s_listed (sim_publisher_t *self, const protocol_reply_t *reply, msgpack_cursor_t *body)
{
    sim_topics_expect (self->world, reply->code == 0);
    msgpack_cursor_array (body);
    self->run->has_timers = msgpack_cursor_array (body) > 0;
}

void sim_timers_list (sim_publisher_t *self)
{
    sim_publishing_write (sim_publisher_begin (self, PROTOCOL_TIMER_LIST, s_listed), "['trimmed']");
    sim_topics_use_session (self->client, 0);
}

// Returns NULL, or what is wrong with a timer that had to fire.
static const char *s_objection (const sim_publisher_t *self, uint32_t serial)
{
    const sim_publication_t *timer = &self->run->messages[serial];
    for (uint32_t i = 0; i < timer->count; i++) {
        if (!self->world->messages[serial + i].topic || timer[i].offset != timer->offset + i) {
            return "has not published its messages as one batch";
        }
    }
    // A delay of 0 counts as 1 ms.
    for (uint32_t i = 1; i <= self->world->serial; i++) {
        const sim_publication_t *other = &self->run->messages[i];
        if (other->count && other->index < timer->index && other->delay_ms + 1 < timer->delay_ms &&
            other->offset > timer->offset) {
            return "has overtaken one that was due earlier";
        }
    }
    // The nodes' clocks may run fast, and count whole milliseconds.
    const int64_t delay_ns = SIM_CLUSTER_MS ((int64_t) timer->delay_ms - 1) / 100 * 98;
    return timer->seen_ns < timer->begun_ns + delay_ns ? "has fired early" : NULL;
}

void sim_timers_check (sim_publisher_t *self)
{
    for (uint32_t serial = 1; serial <= self->world->serial; serial++) {
        const sim_publication_t *timer = &self->run->messages[serial];
        const char *why = timer->count ? s_objection (self, serial) : NULL;
        if (why) {
            sim_fail (self->world, "the timer of index %" PRIu64 " %s", timer->index, why);
        }
        self->run->totals->fired += timer->count > 0;
    }
}
