#include "dtkv/client/coordination/client_watch_piece.h"

#include <stdlib.h>

#include "base/dt_assert.h"

void client_watch_piece_free (client_watch_piece_t **piece_p)
{
    if (*piece_p) {
        dt_buffer_deinit (&(*piece_p)->items);
        free (*piece_p);
        *piece_p = NULL;
    }
}

size_t client_watch_piece_weight (const client_watch_piece_t *piece)
{
    return sizeof *piece + piece->items.bytes;
}

void client_watch_piece_pop (client_watch_state_t *self)
{
    client_watch_piece_t *piece = self->first;
    self->first = piece->next;
    self->last = self->first ? self->last : NULL;
    self->waiting_bytes -= client_watch_piece_weight (piece);
    client_watch_piece_free (&piece);
}

// The event before was dealt with.
static void s_finish (client_watch_state_t *self)
{
    client_watch_piece_t *piece = self->first;
    if (self->given_count == 0) {
        return;
    }
    if (piece->kind == DT_WATCH_STATE_BEGIN) {
        self->taken = 0;
    }
    // Not beyond what the push vouches for, whatever its items say: a stream goes on from there.
    uint64_t given = self->given_index < piece->index ? self->given_index : piece->index;
    if (piece->left > self->given_count) {
        piece->left -= self->given_count;
        piece->place = (size_t) (self->given_end - piece->items.data);
        self->taken = piece->index ? given : self->taken;
    } else {
        // What else the push says to have happened up to piece->index is told as progress.
        self->taken = !piece->index ? self->taken : piece->left ? given : piece->index;
        client_watch_piece_pop (self);
    }
    self->given_count = 0;
}

// The changes of one entry, or all nodes of a page.
static void s_give_changes (client_watch_state_t *self, dt_watch_event_t *event)
{
    const client_watch_piece_t *piece = self->first;
    const uint8_t *place = piece->items.data + piece->place;
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, place, piece->items.bytes - piece->place);
    const bool has_tie = client_watch_read_tie (&cursor, &self->given_index, &self->given_tie);
    place = cursor.place;
    for (self->given_count = has_tie; self->given_count < piece->left; self->given_count++) {
        msgpack_cursor_t ahead = cursor;
        dt_watch_change_t change;
        uint64_t index;
        client_watch_read_change (&ahead, &index, &change);
        // The items were checked when they came, so only the next tie cannot be read as a change.
        if (ahead.rc != 0 ||
            (self->given_count && index != self->given_index && piece->kind == DT_WATCH_CHANGES)) {
            break;
        }
        self->given_index = index;
        cursor = ahead;
    }
    dt_assert (self->given_count > 0);
    self->given_end = cursor.place;
    event->index = self->given_index;
    event->count = self->given_count - has_tie;
    event->changes = (dt_iterator_t){place, cursor.place, event->count, false};
}

static void s_give_piece (client_watch_state_t *self, dt_watch_event_t *event)
{
    event->kind = self->first->kind;
    event->index = self->first->index;
    if (self->first->left) {
        s_give_changes (self, event);
    } else {
        self->given_count = 1;
    }
}

// What there is to say when no changes wait.
static bool s_give_status (client_watch_state_t *self, dt_watch_event_t *event)
{
    bool progress = self->has_index && self->index > self->taken;
    self->taken = event->index = progress ? self->index : self->taken;
    if (self->stop.bytes > 0) {
        return false;
    }
    if (self->phase == CLIENT_WATCH_GAP || self->phase == CLIENT_WATCH_OVER) {
        bool news = !self->shown_end;
        event->kind = self->phase == CLIENT_WATCH_GAP ? DT_WATCH_GAP : DT_WATCH_ENDED;
        event->code = self->code;
        event->oldest_index = self->phase == CLIENT_WATCH_GAP ? self->oldest : 0;
        self->shown_end = true;
        self->tells_limit = self->shown = false;
        return news;
    }
    if (self->tells_limit) {
        event->kind = DT_WATCH_AWAY;
        event->code = DT_TOO_MANY_WATCHES;
        self->tells_limit = self->shown = false;
        return true;
    }
    if (self->shown && self->phase != CLIENT_WATCH_LIVE && !client_watch_state_is_hopping (self)) {
        event->kind = DT_WATCH_AWAY;
        event->code = self->code;
        self->shown = false;
        return true;
    }
    event->kind = DT_WATCH_PROGRESS;
    return progress && self->options.progress;
}

bool client_watch_state_take (client_watch_state_t *self, dt_watch_event_t *event)
{
    s_finish (self);
    self->given_tie = dt_bytes (NULL, 0);
    *event = (dt_watch_event_t){.index = self->taken};
    if (!self->shown && (self->phase == CLIENT_WATCH_LIVE || self->first || self->stop.bytes > 0)) {
        self->shown = true;
        if (!self->first || self->first->kind != DT_WATCH_READY) {
            event->kind = DT_WATCH_READY;
            return true;
        }
    }
    if (self->first) {
        s_give_piece (self, event);
        return true;
    }
    return s_give_status (self, event);
}
