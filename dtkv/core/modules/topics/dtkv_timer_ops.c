// timer_set, timer_cancel, timer_get and timer_list.

#include <inttypes.h>
#include <stdio.h>

#include "base/dt_assert.h"
#include "dtkv/core/modules/quotas/dtkv_quota.h"
#include "dtkv/core/modules/topics/dtkv_message.h"
#include "dtkv/core/modules/topics/dtkv_publish.h"
#include "dtkv/core/modules/topics/dtkv_schedule_ops.h"
#include "dtkv/core/modules/topics/dtkv_timer.h"
#include "dtkv/core/modules/topics/dtkv_topic_member.h"
#include "transport/protocol/protocol_revoked.h"

static void s_decode_set (dtkv_request_t *request, dtkv_decoder_t *decoder)
{
    msgpack_cursor_t *cursor = &decoder->cursor;
    if (!msgpack_cursor_take_nil (cursor)) {
        request->publish.name = msgpack_cursor_bytes (cursor);
    }
    const bool has_messages = !msgpack_cursor_take_nil (cursor);
    if (has_messages && !dtkv_publish_decode_messages (request, decoder)) {
        return;
    }
    dtkv_require (cursor,
                  has_messages ? request->publish.count > 0 : request->publish.name.data != NULL);
    // Older releases would ignore the last two arguments, but they refuse this nil.
    const bool repeats = msgpack_cursor_take_nil (cursor);
    request->publish.delay_ms = repeats ? 0 : msgpack_cursor_uint (cursor);
    request->publish.time_ms = dtkv_decoder_optional (decoder, UINT64_MAX);
    request->publish.mode = dtkv_decoder_optional (decoder, PROTOCOL_TOPIC_CREATE_OR_KEEP);
    if (repeats) {
        dtkv_require (cursor, has_messages && request->publish.name.data &&
                                  request->publish.time_ms == 0 && dtkv_decoder_more (decoder));
        request->publish.cron = msgpack_cursor_bytes (cursor);
        if (dtkv_decoder_more (decoder)) {
            request->publish.zone = msgpack_cursor_bytes (cursor);
        }
    }
}

static int s_refuse_missing (dt_buffer_t *why)
{
    return dtkv_refuse (why, DTKV_NOT_FOUND,
                        "the topic has no such timer; it may have fired or been cancelled");
}

static int s_lifetime (dtkv_context_t *self, const dtkv_request_t *request,
                       dtkv_lifetime_t *lifetime)
{
    const uint64_t wall_ms = self->change.wall_ms;
    uint64_t due_ms;
    if (__builtin_add_overflow (request->publish.time_ms ? request->publish.time_ms : wall_ms,
                                request->publish.delay_ms, &due_ms) ||
        due_ms > wall_ms + DTKV_TTL_MS_MAX) {
        return dtkv_refuse (self->why, DTKV_INVALID_TTL, "a timer must be due within 100 years");
    }
    lifetime->ttl_ms = due_ms > wall_ms ? due_ms - wall_ms : 1;
    const bool is_wall =
        request->publish.time_ms != 0 && self->has_wall_timers && due_ms < DTKV_DEADLINE_WALL;
    lifetime->deadline_ms = is_wall ? DTKV_DEADLINE_WALL + due_ms : self->now_ms + lifetime->ttl_ms;
    return 0;
}

// A schedule is moved only to take it over. It then finds its next time itself.
static int s_lifetime_of_resumed (dtkv_context_t *self, const dtkv_node_t *timer,
                                  dtkv_lifetime_t *lifetime)
{
    const dtkv_lifetime_t old = dtkv_node_lifetime (timer);
    if (!dtkv_timer_lacks (self->tree->rules, timer) && !dtkv_timer_is_held (&old, self->now_ms)) {
        return dtkv_refuse (self->why, DTKV_INVALID_VALUE,
                            "the timer repeats, so it cannot be moved; set it again, or cancel it");
    }
    *lifetime = (dtkv_lifetime_t){.ttl_ms = 1, .deadline_ms = self->now_ms + 1};
    return 0;
}

static void s_pack (const dtkv_request_t *request, dt_buffer_t *value)
{
    dt_buffer_t scratch = {0};
    msgpack_cursor_t cursor = request->items;
    msgpack_write_array (value, (uint32_t) request->publish.count);
    for (uint64_t i = 0; i < request->publish.count; i++) {
        const dtkv_message_t message = dtkv_message_read (&cursor);
        const msgpack_slice_t stored = dtkv_message_stored (&message, &scratch);
        dt_buffer_append (value, stored.data, stored.bytes);
    }
    dt_assert (cursor.rc == 0);
    dt_buffer_deinit (&scratch);
}

static int s_store (dtkv_context_t *self, dtkv_member_t *timer, const dtkv_request_t *request,
                    dtkv_lifetime_t *lifetime)
{
    const bool repeats = request->publish.cron.data != NULL;
    size_t limit = (size_t) self->limits->value_bytes_max + PROTOCOL_TIMER_EXTRA_BYTES;
    limit = limit < DTKV_VALUE_BYTES_CEILING ? limit : DTKV_VALUE_BYTES_CEILING;
    limit -= repeats ? DTKV_SCHEDULE_BYTES_MAX : 0; // It grows when it gets its zone's offsets.
    dt_buffer_t value = {0};
    int code = repeats ? dtkv_schedule_begin (self, request, timer->node, &value, lifetime) : 0;
    if (code) {
        return code;
    }
    s_pack (request, &value);
    if (value.bytes > limit) {
        code = dtkv_refuse (
            self->why, DTKV_VALUE_TOO_LONG,
            "the timer's messages have %zu bytes, but the limit is %zu; use several timers",
            value.bytes, limit);
    } else if (timer->node) {
        code = dtkv_quota_judge_value (self, timer->node, &timer->path, value.bytes);
    }
    code = code ? code : dtkv_member_store (timer, self, &value, lifetime);
    dt_buffer_deinit (&value);
    if (code == 0 && !dtkv_zone_is_utc (request->publish.zone)) {
        dtkv_schedule_note (self->tree, &timer->path);
    }
    (void) dtkv_topics_open (self->tree->topics, timer->topic); // It counts its timers again.
    return code;
}

// Whoever moves a timer that could not fire becomes its principal.
static void s_move (dtkv_context_t *self, const dtkv_member_t *timer,
                    const dtkv_lifetime_t *lifetime)
{
    if (!dtkv_timer_lacks (self->tree->rules, timer->node)) {
        dtkv_tree_renew (self->tree, &self->change, timer->node, &timer->path, lifetime);
        return;
    }
    dt_buffer_t value = {0};
    dt_buffer_append (&value, dtkv_node_value (timer->node), timer->node->value_bytes);
    dtkv_tree_overwrite_for (self->tree, &self->change, timer->node, &timer->path, value.data,
                             value.bytes, lifetime);
    dt_buffer_deinit (&value);
}

static int s_set (dtkv_context_t *self, dtkv_member_t *timer, const dtkv_request_t *request)
{
    const bool exists = timer->node != NULL;
    if (!exists &&
        (request->publish.count == 0 || request->publish.mode == PROTOCOL_TOPIC_CHANGE)) {
        return s_refuse_missing (self->why);
    }
    if (exists && request->publish.mode == PROTOCOL_TOPIC_CREATE) {
        return dtkv_refuse (self->why, DTKV_IS_TOPIC, "the timer already exists");
    }
    if (exists && request->publish.mode == PROTOCOL_TOPIC_CREATE_OR_KEEP) {
        return DTKV_SUCCESS_OVERWRITE;
    }
    dtkv_lifetime_t lifetime = {0};
    int code = request->publish.name.data ? dtkv_member_judge_name (timer, self->why) : 0;
    if (code == 0 && request->publish.count == 0 && dtkv_node_is_schedule (timer->node)) {
        code = s_lifetime_of_resumed (self, timer->node, &lifetime);
    } else if (code == 0) {
        code = s_lifetime (self, request, &lifetime);
    }
    code = code ? code : dtkv_publish_judge (self, timer->topic, request);
    if (code == 0 && request->publish.count == 0) {
        s_move (self, timer, &lifetime);
    } else if (code == 0) {
        code = s_store (self, timer, request, &lifetime);
    }
    return code == 0 && exists ? DTKV_SUCCESS_OVERWRITE : code;
}

// Timers of one entry that are due together fire in the order of their names, so the counter is padded.
int dtkv_timer_set (dtkv_context_t *self, const dtkv_request_t *request)
{
    dtkv_request_t named = *request;
    const uint64_t index =
        dtkv_part_is_promised (self->part) ? self->part->tried_index : self->change.index;
    char name[40];
    dtkv_member_t timer = {0};
    int code;
    do { // A timer that was restored from another group may have the name that is made up here.
        if (!request->publish.name.data) {
            const int bytes = snprintf (name, sizeof name, "@%" PRIu64 "-%06" PRIu32, index,
                                        self->unnamed_timers++);
            named.publish.name = (msgpack_slice_t){(const uint8_t *) name, (size_t) bytes};
        }
        dtkv_member_deinit (&timer);
        code = dtkv_member_find (&timer, self->tree, &named, PROTOCOL_TOPIC_TIMERS, self->why);
    } while (!request->publish.name.data && timer.node);
    code = code ? code : s_set (self, &timer, request);
    dtkv_member_deinit (&timer);
    if (code != DTKV_SUCCESS && code != DTKV_SUCCESS_OVERWRITE) {
        return dtkv_reply_nil (self, code);
    }
    msgpack_write_bin (self->body, named.publish.name.data, (uint32_t) named.publish.name.bytes);
    return code;
}

int dtkv_timer_cancel (dtkv_context_t *self, const dtkv_request_t *request)
{
    dtkv_member_t timer;
    const int code =
        dtkv_member_find (&timer, self->tree, request, PROTOCOL_TOPIC_TIMERS, self->why);
    if (code == 0) {
        msgpack_write_bool (self->body, timer.node != NULL);
    }
    if (timer.node) {
        dtkv_tree_remove (self->tree, &self->change, timer.node, &timer.path);
        (void) dtkv_topics_open (self->tree->topics, timer.topic);
    }
    dtkv_member_deinit (&timer);
    return code ? dtkv_reply_nil (self, code) : DTKV_SUCCESS;
}

// A schedule that has just been set shows the time that it will get from the leader.
static uint64_t s_next_ms (const dtkv_view_t *view, const dtkv_node_t *node,
                           dtkv_schedule_t *schedule)
{
    if (schedule->zone.count == 0 &&
        !dtkv_zone_look_up (&schedule->zone, &view->tree->topics->zones, schedule->zone_name,
                            node->modify_ms)) {
        return 0;
    }
    return dtkv_schedule_next_ms (schedule);
}

static void s_describe (const dtkv_view_t *view, const dtkv_node_t *node, dt_buffer_t *out)
{
    msgpack_cursor_t messages;
    dtkv_schedule_t schedule;
    const bool repeats = dtkv_schedule_read (&schedule, node);
    const bool is_wall = dtkv_node_expiry (node) == DTKV_EXPIRY_WALL_TIMERS;
    const dtkv_lifetime_t lifetime = dtkv_node_lifetime (node);
    const uint32_t lacks = dtkv_timer_lacks (view->permit ? view->permit->access : NULL, node);
    const bool is_held = dtkv_timer_is_held (&lifetime, view->now_ms);
    const uint32_t revoked =
        lacks | (is_held || (lacks && view->tree->rules) ? PROTOCOL_REVOKED_STOPPED : 0);
    const uint64_t at_ms = repeats   ? s_next_ms (view, node, &schedule)
                           : is_wall ? lifetime.deadline_ms - DTKV_DEADLINE_WALL
                                     : 0;
    const uint32_t elements = repeats ? 9 : revoked ? 7 : 5 + is_wall;
    msgpack_write_array (out, elements);
    msgpack_write_bin (out, dtkv_node_name (node), node->name_bytes);
    msgpack_write_uint (out,
                        repeats ? dtkv_left (at_ms, view->wall_ms ? view->wall_ms : node->modify_ms)
                        : is_held ? 0
                                  : dtkv_view_left_ms (view, node));
    msgpack_write_uint (out, dtkv_timer_messages (node, &messages));
    msgpack_write_uint (out, dtkv_timer_batch (node).bytes);
    msgpack_write_uint (out, node->modify_ms);
    if (elements > 5) {
        msgpack_write_uint (out, at_ms);
    }
    if (elements > 6) {
        msgpack_write_uint (out, revoked);
    }
    if (repeats) {
        msgpack_write_bin (out, schedule.text.data, (uint32_t) schedule.text.bytes);
        msgpack_write_bin (out, schedule.zone_name.data, (uint32_t) schedule.zone_name.bytes);
    }
}

int dtkv_timer_get (const dtkv_view_t *view, const dtkv_request_t *request, dt_buffer_t *reply)
{
    dtkv_member_t timer;
    const int code =
        dtkv_member_find (&timer, view->tree, request, PROTOCOL_TOPIC_TIMERS, view->why);
    const dtkv_node_t *node = timer.node;
    dtkv_member_deinit (&timer);
    if (!node) {
        msgpack_write_nil (reply);
        return code ? code : s_refuse_missing (view->why);
    }
    msgpack_write_array (reply, 2);
    s_describe (view, node, reply);
    const msgpack_slice_t messages = dtkv_timer_batch (node);
    dt_buffer_append (reply, messages.data, messages.bytes);
    return DTKV_SUCCESS;
}

int dtkv_timer_list (const dtkv_view_t *view, const dtkv_request_t *request, dt_buffer_t *reply)
{
    return dtkv_member_list (view, request, PROTOCOL_TOPIC_TIMERS, s_describe, reply);
}

static void s_weigh (dtkv_work_t *work, msgpack_cursor_t arguments)
{
    msgpack_cursor_skip (&arguments, DTKV_INNER_DEPTH);
    if (!msgpack_cursor_take_nil (&arguments)) {
        work->items += msgpack_cursor_array (&arguments) / DTKV_COST_MESSAGES_PER_ITEM;
    }
}

// The reply has no part for each message. A later operation may read the timer's key.
static void s_size_reply (const dtkv_request_t *request, dtkv_reply_size_t *size)
{
    const uint64_t more = request->publish.cron.data ? DTKV_SCHEDULE_BYTES_MAX : 0;
    *size = (dtkv_reply_size_t){request->publish.name.bytes, request->publish.bytes + more, false};
}

static uint64_t s_estimate (const dtkv_context_t *context, const dtkv_request_t *request)
{
    return dtkv_publish_estimate (context, request) +
           (request->publish.cron.data ? 4 * DTKV_COST_ITEM_NS : 0);
}

DTKV_WRITE (timer_set, 4, s_decode_set,
            .traits = DTKV_PUBLISHES | DTKV_FOR_PUBLISHERS | DTKV_CLAIMS_END,
            .members = PROTOCOL_TOPIC_TIMERS, .too_long = DTKV_MESSAGE_TOO_LONG, .weigh = s_weigh,
            .estimate = s_estimate, .size_reply = s_size_reply);
DTKV_WRITE (timer_cancel, 2, dtkv_member_decode, .traits = DTKV_FOR_PUBLISHERS | DTKV_CLAIMS_END,
            .members = PROTOCOL_TOPIC_TIMERS);
DTKV_READ (timer_get, 2, dtkv_member_decode, .traits = DTKV_CLAIMS_END);
DTKV_READ (timer_list, 1, dtkv_member_decode_list, .traits = DTKV_CLAIMS_END);
