// Which group a request goes to: where its paths live, as far as the client knows, and on to where
// a node says they do.
//
// A group knows nothing of what others hold. So a request of several paths goes down only
// as far as all of them do: to the lowest group above them. A request is sent on
// only after an answer that says that it did nothing.

#include <stdio.h>

#include "base/dt_assert.h"
#include "dtkv/client/connection/client_fork.h"
#include "dtkv/client/dt_client_mount.h"
#include "dtkv/client/request/client_complete.h"
#include "dtkv/client/request/client_route.h"
#include "dtkv/client/request/client_session.h"
#include "dtkv/client/request/client_submit.h"
#include "dtkv/client/wire/client_body.h"
#include "dtkv/client/wire/client_code.h"

enum {
    HOPS_AT_ONCE = 4,     // then a mount point is being changed: wait
    SHOWN_BYTES_MAX = 80, // of a path in a message
};

void client_route_add (dt_client_t *self, client_route_t *route, dt_bytes_t path, bool entry)
{
    static const client_places_t none;
    if (!atomic_load_explicit (&self->has_mounts, memory_order_relaxed) ||
        client_is_inherited (self->process)) {
        client_places_route (&none, route, path);
        return;
    }
    if (entry && path.bytes) {
        const uint8_t *data = path.data;
        const uint8_t *dot = memrchr (data, '.', path.bytes);
        path.bytes = dot ? (size_t) (dot - data) : 0;
    }
    pthread_mutex_lock (&self->places_lock);
    client_places_route (&self->places, route, path);
    pthread_mutex_unlock (&self->places_lock);
}

bool client_route_crosses (const dt_client_t *self, const dt_call_options_t *options)
{
    return options->group == 0 || options->group == self->options.group;
}

uint32_t client_route_group (dt_client_t *self, const client_call_t *call,
                             const dt_call_options_t *options, bool *follow)
{
    uint32_t own = self->options.group;
    client_route_t route = call->route;
    *follow = route.any && client_route_crosses (self, options);
    if (!*follow) {
        return options->group ? options->group : own;
    }
    for (size_t i = 0; i < options->guard_count; i++) {
        client_route_add (self, &route, options->guards[i].path, false);
    }
    return route.group ? route.group : own;
}

uint32_t client_route_of (dt_client_t *self, dt_bytes_t path)
{
    client_route_t route = {0};
    client_route_add (self, &route, path, false);
    return route.group ? route.group : self->options.group;
}

void client_route_learn (dt_client_t *self, dt_bytes_t mount, uint32_t group)
{
    pthread_mutex_lock (&self->places_lock);
    if (group) {
        client_places_learn (&self->places, mount, group);
    } else {
        client_places_forget (&self->places, mount);
    }
    atomic_store_explicit (&self->has_mounts, self->places.count > 0, memory_order_relaxed);
    pthread_mutex_unlock (&self->places_lock);
}

void client_route_forget (dt_client_t *self, uint32_t group)
{
    pthread_mutex_lock (&self->places_lock);
    client_places_forget_group (&self->places, group);
    atomic_store_explicit (&self->has_mounts, self->places.count > 0, memory_order_relaxed);
    pthread_mutex_unlock (&self->places_lock);
}

// --- the link of a lane --------------------------------------------------------------------------

// The lane of first or later attempts; NULL: there is none yet, and there are too many.
static client_lane_t *s_lane (dt_client_t *self, const client_key_t *key, bool again)
{
    client_key_t variant = *key;
    variant.again = again;
    return client_lanes_find (&self->own.lanes, &variant);
}

void client_link_prefer (dt_client_t *self, const client_key_t *key, uint32_t link)
{
    for (int again = 0; again <= key->session; again++) {
        client_lane_t *lane = s_lane (self, key, again);
        if (lane) {
            lane->link = link;
            lane->away_ms = self->loop->now_ms + CLIENT_AWAY_MS;
        }
    }
}

void client_link_leave (dt_client_t *self, const client_key_t *key, uint32_t link)
{
    for (int again = 0; again <= key->session; again++) {
        client_lane_t *lane = s_lane (self, key, again);
        if (lane && (lane->link == link || lane->link >= self->loop->link_count)) {
            lane->link = (link + 1) % client_link_choices (self->loop, lane);
            lane->away_ms = self->loop->now_ms + CLIENT_AWAY_MS;
        }
    }
}

// --- sending on ----------------------------------------------------------------------------------

// What a message says of [ path, group or nil ]; nil: the group that was asked, 0 the client's.
static void s_describe (msgpack_cursor_t *cursor, uint32_t asked, dt_buffer_t *text)
{
    uint32_t elements = msgpack_cursor_array (cursor);
    msgpack_slice_t path = msgpack_cursor_bytes (cursor);
    size_t shown = path.bytes < SHOWN_BYTES_MAX ? path.bytes : SHOWN_BYTES_MAX;
    dt_buffer_append (text, path.data, shown);
    dt_buffer_printf (text, path.bytes > shown ? "... lives in " : " lives in ");
    uint32_t group = msgpack_cursor_take_nil (cursor)
                         ? asked
                         : (uint32_t) msgpack_cursor_uint_max (cursor, UINT32_MAX);
    if (group == 0) {
        dt_buffer_printf (text, "the client's group");
    } else {
        dt_buffer_printf (text, "group %u", (unsigned) group);
    }
    for (; elements > 2 && !cursor->rc; elements--) {
        msgpack_cursor_skip (cursor, 1);
    }
}

// Name two paths that cannot be in one request.
static void s_explain_span (dt_client_t *self, uint32_t asked, dt_result_t *result)
{
    asked = asked == self->options.group ? 0 : asked;
    msgpack_cursor_t cursor;
    dt_buffer_t *text = &self->route_text;
    msgpack_cursor_init (&cursor, result->body.data, result->body.bytes);
    dt_buffer_clear (text);
    if (msgpack_cursor_array (&cursor) >= 2) {
        s_describe (&cursor, asked, text);
        dt_buffer_printf (text, ", ");
        s_describe (&cursor, asked, text);
    }
    if (!cursor.rc && result->message.bytes == 0) {
        result->message = dt_bytes (text->data, text->bytes);
    }
}

// The body of MOVED is [ mount-point, group, other mount points ? ].
static void s_learn_others (dt_client_t *self, const dt_result_t *result, uint32_t group)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, result->body.data, result->body.bytes);
    (void) msgpack_cursor_array (&cursor);
    (void) msgpack_cursor_bytes (&cursor);
    (void) msgpack_cursor_uint (&cursor);
    for (uint32_t left = msgpack_cursor_array (&cursor); left > 0 && !cursor.rc; left--) {
        const msgpack_slice_t mount = msgpack_cursor_bytes (&cursor);
        if (!cursor.rc) {
            client_route_learn (self, dt_bytes (mount.data, mount.bytes), group);
        }
    }
}

// The group to ask next. False: the answer is final.
static bool s_next_group (dt_client_t *self, client_slot_t *slot, uint32_t asked,
                          dt_result_t *result, uint32_t *group)
{
    uint32_t own = self->options.group;
    dt_bytes_t mount;
    switch (result->code) {
    case DT_MOVED:
        if (!dt_result_moved (result, &mount, group)) {
            return false;
        }
        client_route_learn (self, mount, *group);
        s_learn_others (self, result, *group);
        slot->flags |= *group ? SLOT_LED : 0;
        *group = *group ? *group : own;
        return true;
    case DT_SPANS_GROUPS:
        // Below the mount point that led here are others.
        if (asked == own || (slot->flags & SLOT_LED)) {
            s_explain_span (self, asked, result);
            return false;
        }
        break;
    case DT_UNKNOWN_GROUP:
        break;
    default:
        return false;
    }
    // What was remembered does not hold any more.
    client_route_forget (self, asked);
    slot->flags &= (uint8_t) ~SLOT_LED;
    *group = own;
    return asked != own;
}

bool client_route_answered (dt_client_t *self, uint32_t number, dt_result_t *result)
{
    client_slot_t *slot = &self->slots[number];
    client_frame_t *frame = atomic_load_explicit (&slot->frame, memory_order_acquire);
    uint32_t asked = frame->key.group;
    uint32_t group;
    // A group that is gone cannot say whether it did what an earlier attempt asked for.
    bool certain = result->code < DT_MALFORMED || !(slot->flags & SLOT_MAYBE);
    if (!(slot->flags & SLOT_FOLLOW) || !certain ||
        !s_next_group (self, slot, asked, result, &group)) {
        return false;
    }
    // What has not left yet, for want of a session, must be taken out of its frame now.
    bool at_once = slot->hops < HOPS_AT_ONCE || client_frame_state (frame) != FRAME_SENT;
    int64_t delay_ms = at_once ? 0 : client_places_pause_ms (slot->hops - HOPS_AT_ONCE);
    // One more try needs time for its answer: a write that is under way at the end may have happened.
    if (self->loop->now_ms + 5 * delay_ms >= slot->deadline_ms) {
        result->message =
            dt_text ("a mount or unmount is in progress or was interrupted; if it was "
                     "interrupted, run it again");
        if (result->code == DT_MOVED) {
            client_result_set_switching (result);
        }
        return false;
    }
    if (slot->sequence) {
        client_session_completed (client_session_of (self, asked), slot->sequence);
        slot->sequence = 0;
    }
    slot->flags &= (uint8_t) ~SLOT_MAYBE;
    slot->group = group;
    slot->strangers = 0;
    slot->attempts = 0; // The next group's leader is searched for without the pauses of this one.
    slot->freezes = 0;
    slot->hops += slot->hops < UINT16_MAX;
    return client_retry (self, number, delay_ms);
}

static bool s_is_remembered (const dt_client_t *self, const client_slot_t *slot)
{
    return (slot->flags & (SLOT_FOLLOW | SLOT_LED)) == SLOT_FOLLOW &&
           slot->group != self->options.group;
}

void client_route_doubt (dt_client_t *self, const client_slot_t *slot)
{
    if (s_is_remembered (self, slot)) {
        client_route_forget (self, slot->group);
    }
}

static bool s_start_over (dt_client_t *self, uint32_t number)
{
    client_route_doubt (self, &self->slots[number]);
    return s_is_remembered (self, &self->slots[number]) &&
           client_route_answered (self, number, &(dt_result_t){.code = DT_UNKNOWN_GROUP});
}

bool client_route_escapes (dt_client_t *self, uint32_t number)
{
    const client_slot_t *slot = &self->slots[number];
    if (slot->attempts < CLIENT_ATTEMPTS_MAX || slot->group == self->options.group) {
        return false;
    }
    // The writes that wait for a session make no attempts of their own.
    const bool opens = slot->operation == PROTOCOL_SESSION_OPEN && (slot->flags & SLOT_INTERNAL);
    for (uint32_t i = 0; opens && i < self->slot_count; i++) {
        const client_slot_t *write = &self->slots[i];
        client_frame_t *frame = atomic_load_explicit (&write->frame, memory_order_acquire);
        if (frame && client_frame_state (frame) == FRAME_TAKEN && write->sequence != 0 &&
            write->group == slot->group) {
            (void) s_start_over (self, i);
        }
    }
    return s_start_over (self, number);
}

size_t client_route_rewrite (client_slot_t *slot, const uint8_t *from, uint8_t *place)
{
    const uint8_t *start = place;
    const uint8_t *end = from + slot->bytes;
    const uint8_t *body = from + slot->timeout_offset;
    const size_t group_offset = client_operation_end (from);
    memcpy (place, from, group_offset);
    place = msgpack_put_uint (place + group_offset, slot->group);
    slot->timeout_offset = (uint8_t) (place - start);
    // With a number in the session the options begin with it: [ ..., body, { 1: number, ...
    const uint8_t *rest = body;
    if (slot->sequence) {
        msgpack_cursor_t cursor;
        msgpack_cursor_init (&cursor, body, (size_t) (end - body));
        msgpack_cursor_uint (&cursor);                    // time limit
        msgpack_cursor_skip (&cursor, MSGPACK_DEPTH_MAX); // body
        msgpack_cursor_map (&cursor);
        msgpack_cursor_uint (&cursor);
        size_t bytes = (size_t) (cursor.place - body);
        msgpack_cursor_uint (&cursor);
        memcpy (place, body, bytes);
        dt_assert (cursor.rc == 0); // written by client_request_end
        place = msgpack_put_uint (place + bytes, slot->sequence);
        rest = cursor.place;
    }
    memcpy (place, rest, (size_t) (end - rest));
    return (size_t) (place - start) + (size_t) (end - rest);
}
