#include "dtkv/client/coordination/client_watch_merge.h"

#include <limits.h>
#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/client/coordination/client_watch_body.h"
#include "dtkv/client/wire/client_paths.h"
#include "transport/protocol/msgpack_writer.h"

// A part that is moving is awaited for ever.
enum {
    PATIENCE_FINDING = 20,  // A quarter of a second; then the groups are looked for again.
    PATIENCE_MOUNTING = 45, // Three seconds for the last step of a mount or an unmount.
};

static uint64_t s_known (uint64_t index)
{
    return index == CLIENT_NO_INDEX ? 0 : index;
}

// --- parts and their lanes -----------------------------------------------------------------------

static client_merge_lane_t *s_lane (const client_merge_t *self, uint32_t group)
{
    return dt_by_id_find (&self->by_group, group);
}

static bool s_has_lane (const client_merge_t *self, const client_part_t *part)
{
    return part && (part == self->parts.items || part->group != 0);
}

static dt_bytes_t s_parent (dt_bytes_t path)
{
    while (path.bytes > 0 && ((const char *) path.data)[--path.bytes] != '.') {
    }
    return path;
}

// The group of the lane that covers a path.
static uint32_t s_group_at (const client_merge_t *self, dt_bytes_t path)
{
    for (; path.bytes > self->parts.items->path.bytes; path = s_parent (path)) {
        const client_part_t *part = client_parts_find (&self->parts, path);
        if (s_has_lane (self, part)) {
            return part->group;
        }
    }
    return self->parts.items->group;
}

static size_t s_near_count (const client_merge_lane_t *lane)
{
    return lane->near.bytes / sizeof (client_part_t *);
}

static client_part_t *s_near (const client_merge_lane_t *lane, size_t i)
{
    return ((client_part_t **) lane->near.data)[i];
}

// Everything up to this index of its group has been taken for a part.
static uint64_t s_index (const client_merge_t *self, const client_part_t *part)
{
    const client_merge_lane_t *lane = s_has_lane (self, part) ? s_lane (self, part->group) : NULL;
    const uint64_t reached = lane ? s_known (lane->reached) : 0;
    return s_known (part->index) > reached ? s_known (part->index) : reached;
}

static bool s_is_settled (const client_merge_lane_t *lane, uint64_t ticket)
{
    return ticket <= lane->settled.ticket && s_known (lane->reached) >= lane->settled.index;
}

static bool s_is_found (const client_merge_t *self)
{
    const client_merge_lane_t *lane = self->lanes;
    while (lane && lane->horizon != CLIENT_NO_INDEX) {
        lane = lane->next;
    }
    return !lane;
}

// --- replacing lanes -----------------------------------------------------------------------------

// Mark a lane to be dropped with all that waits in it. Its parts keep how far they have been taken.
static void s_close (client_merge_t *self, client_merge_lane_t *lane)
{
    if (!lane || lane->is_closed) {
        return;
    }
    for (size_t i = 0; self->phase == CLIENT_MERGE_LIVE && i < s_near_count (lane); i++) {
        client_part_t *part = s_near (lane, i);
        part->index = part->group == lane->group ? s_index (self, part) : part->index;
    }
    lane->is_closed = true;
}

// Drop the closed lanes.
static void s_sweep (client_merge_t *self)
{
    for (client_merge_lane_t **link = &self->lanes; *link;) {
        client_merge_lane_t *lane = *link;
        if (!lane->is_closed) {
            link = &lane->next;
            continue;
        }
        *link = lane->next;
        if (s_lane (self, lane->group) == lane) {
            (void) dt_by_id_take (&self->by_group, lane->group);
        }
        dt_buffer_deinit (&lane->near);
        if (!lane->stream) {
            free (lane);
        }
    }
}

// Note a part in the lane that covers it, and in the one above. A lane that is new begins where the first
// of its own parts does.
static void s_assign (client_merge_t *self, client_part_t *part)
{
    const bool is_own = s_has_lane (self, part);
    client_merge_lane_t *above = s_lane (self, s_group_at (self, s_parent (part->path)));
    client_merge_lane_t *lane = is_own ? s_lane (self, part->group) : above;
    dt_buffer_append (&lane->near, (const void *) &part, sizeof (client_part_t *));
    if (above != lane) {
        dt_buffer_append (&above->near, (const void *) &part, sizeof (client_part_t *));
    }
    if (is_own && lane->generation == self->generation) {
        lane->rank = part->path.bytes < lane->rank ? part->path.bytes : lane->rank;
        if (self->phase == CLIENT_MERGE_LIVE && s_known (part->index) < lane->after) {
            lane->after = lane->reached = s_known (part->index);
        }
    }
}

static void s_add_lane (client_merge_t *self, uint32_t group, bool is_sequel)
{
    const client_merge_lane_t *old = dt_by_id_take (&self->by_group, group);
    client_merge_lane_t *lane = dt_malloc (sizeof *lane);
    *lane = (client_merge_lane_t){.next = self->lanes,
                                  .group = group,
                                  .generation = self->generation,
                                  .after = CLIENT_NO_INDEX,
                                  .passed = old ? old->passed : 0,
                                  .reached = CLIENT_NO_INDEX,
                                  .horizon = CLIENT_NO_INDEX,
                                  .rank = SIZE_MAX,
                                  .wants_state = self->phase == CLIENT_MERGE_LOADING,
                                  .is_sequel = is_sequel && self->phase == CLIENT_MERGE_LIVE};
    dt_by_id_add (&self->by_group, group, lane);
    self->lanes = lane;
}

// Give each group that has parts a lane, and no other. This must follow each change of the parts.
static void s_reopen (client_merge_t *self, bool is_sequel)
{
    for (size_t i = self->parts.count; i-- > 0;) {
        const client_part_t *part = &self->parts.items[i];
        const client_merge_lane_t *old = s_lane (self, part->group);
        if (s_has_lane (self, part) && (!old || old->is_closed)) {
            s_add_lane (self, part->group, is_sequel);
        }
    }
    for (client_merge_lane_t *lane = self->lanes; lane; lane = lane->next) {
        dt_buffer_clear (&lane->near);
    }
    for (size_t i = 0; i < self->parts.count; i++) {
        s_assign (self, &self->parts.items[i]);
    }
    for (client_merge_lane_t *lane = self->lanes; lane; lane = lane->next) {
        lane->is_closed |= s_near_count (lane) == 0;
    }
    s_sweep (self);
    self->generation++;
    dt_assert (s_lane (self, self->parts.items->group));
}

static void s_drop_all (client_merge_t *self)
{
    for (client_merge_lane_t *lane = self->lanes; lane; lane = lane->next) {
        lane->is_closed = true;
    }
    s_sweep (self);
}

// The watched path has been found in a group. False: that group has a lane already, so both are replaced.
static bool s_rename (client_merge_t *self, client_merge_lane_t *lane, uint32_t group)
{
    client_merge_lane_t *other = s_lane (self, group);
    if (other) {
        s_close (self, lane);
        s_close (self, other);
    } else {
        dt_by_id_add (&self->by_group, group, dt_by_id_take (&self->by_group, lane->group));
        lane->group = group;
    }
    self->parts.items->group = group;
    s_reopen (self, true);
    return !other;
}

// Close the lane of a group whose parts change. False: its state has been taken in part.
static bool s_touch (client_merge_t *self, uint32_t group, const client_merge_lane_t *spared)
{
    client_merge_lane_t *lane = s_lane (self, group);
    if (!lane || lane == spared) {
        return true;
    }
    s_close (self, lane);
    return self->phase != CLIENT_MERGE_LOADING || !lane->has_given;
}

// Apply what a node has said about parts. False: the watch has to restart.
static bool s_change (client_merge_t *self, dt_bytes_t news, const client_merge_lane_t *source)
{
    bool goes_on = true;
    client_part_t part;
    bool has_place;
    for (client_news_t all = client_watch_news (news);
         client_news_next (&all, &part, &has_place);) {
        const client_part_t *old = client_parts_find (&self->parts, part.path);
        if (!has_place || !old || old->group != part.group) {
            goes_on &= s_touch (self, s_group_at (self, part.path), source);
            goes_on &= s_touch (self, s_group_at (self, s_parent (part.path)), source);
            goes_on &= !has_place || s_touch (self, part.group, NULL);
        }
    }
    for (client_news_t all = client_watch_news (news);
         client_news_next (&all, &part, &has_place);) {
        const dt_bytes_t top = self->parts.items->path;
        if (part.path.bytes > top.bytes && !has_place) {
            client_parts_remove (&self->parts, part.path);
        } else if (has_place && client_path_is_within (part.path, top)) {
            client_parts_set (&self->parts, part);
        }
    }
    s_reopen (self, true);
    return goes_on;
}

static void s_stop (client_merge_t *self, client_merge_lane_t *lane, dt_bytes_t bytes)
{
    client_stop_t stop;
    const bool is_valid = client_watch_read_stop (bytes, &stop);
    dt_assert (is_valid);
    if (!stop.is_hold) {
        s_close (self, lane);
        (void) s_change (self, stop.news, lane);
        return;
    }
    lane->is_held = true;
    lane->is_held_for_move = stop.is_move;
    lane->hold = stop.path;
    client_merge_lane_t *other = s_lane (self, s_group_at (self, stop.path));
    if (!other->is_held) { // Its new stream says what the present is.
        s_close (self, other);
        s_reopen (self, true);
    }
}

// Whether a held lane waits, through other held lanes, for one that can continue.
static bool s_will_continue (client_merge_t *self, const client_merge_lane_t *lane)
{
    for (const client_merge_lane_t *each = self->lanes; each; each = each->next) {
        if (!lane || lane->is_closed || !lane->is_held) {
            return true;
        }
        lane = s_lane (self, s_group_at (self, lane->hold));
    }
    return false;
}

// Let the held lanes continue that have nothing more to wait for.
static void s_release (client_merge_t *self)
{
    bool has_released = false;
    for (client_merge_lane_t *lane = self->lanes; lane; lane = lane->next) {
        const client_merge_lane_t *other =
            lane->is_held ? s_lane (self, s_group_at (self, lane->hold)) : NULL;
        if (!other || other->is_closed) {
            continue;
        }
        // Nested mount points are removed from the inside, so the other lane may have to wait itself.
        if (!lane->is_held_for_move && other->is_held && s_will_continue (self, other)) {
            continue;
        }
        // Indexes rise across a move, so a lane that is held at a higher one has nothing to hand over.
        const uint64_t goal = other->is_held ? lane->reached : other->horizon;
        // A transaction that removes a mount point may have yet to commit in the other group.
        const bool is_final = lane->is_held_for_move || other->is_held ||
                              s_is_settled (other, goal) || other->settled.is_in_doubt;
        if ((s_known (other->reached) >= goal && is_final) ||
            (other->is_away && !lane->is_held_for_move)) {
            lane->passed = lane->reached + 1;
            s_close (self, lane);
            has_released = true;
        }
    }
    if (has_released) {
        s_reopen (self, true);
    }
}

// --- gathering -----------------------------------------------------------------------------------

// An entry that its group's lane does not bring may be in a part that another lane has yet to hand over.
// Mark those lanes, and return whether there is one.
static bool s_await_handover (client_merge_t *self, const client_missing_t *entry)
{
    bool may_come = false;
    for (client_merge_lane_t *lane = self->lanes; lane; lane = lane->next) {
        const bool is_other =
            entry->group == 0 || (lane->group != entry->source && lane->group != entry->group);
        if (is_other && !(entry->is_sought && s_is_settled (lane, lane->horizon))) {
            lane->is_awaited = may_come = true;
        }
    }
    return may_come;
}

// Reopen all streams, so that their horizons are later than what the gathering knows.
static void s_seek (client_merge_t *self)
{
    client_missing_t *missing;
    for (size_t i = client_watch_gather_missing (&self->gather, &missing); i-- > 0;) {
        missing[i].is_sought = true;
    }
    for (client_merge_lane_t *lane = self->lanes; lane; lane = lane->next) {
        s_close (self, lane);
    }
    s_reopen (self, true);
}

// A held lane needs the lane that it waits for.
static void s_await_holds (client_merge_t *self)
{
    for (const client_merge_lane_t *lane = self->lanes; lane;) {
        client_merge_lane_t *other =
            lane->is_awaited && lane->is_held ? s_lane (self, s_group_at (self, lane->hold)) : NULL;
        if (other && !other->is_awaited) {
            other->is_awaited = true;
            lane = self->lanes;
        } else {
            lane = lane->next;
        }
    }
}

// Forget the missing entries that will not come, and mark the lanes that the others need. False: none is left.
static bool s_lacks_entries (client_merge_t *self)
{
    client_missing_t *missing;
    const size_t count = client_watch_gather_missing (&self->gather, &missing);
    size_t kept = 0;
    bool is_seeking = false, must_seek = false;
    for (client_merge_lane_t *lane = self->lanes; lane; lane = lane->next) {
        lane->is_awaited = false;
    }
    for (size_t i = 0; i < count; i++) {
        client_merge_lane_t *own = missing[i].group != 0 ? s_lane (self, missing[i].group) : NULL;
        if (own && !s_is_settled (own, missing[i].ticket)) {
            own->is_awaited = true;
        } else if (s_await_handover (self, &missing[i])) {
            must_seek |= !missing[i].is_sought;
            is_seeking |= missing[i].is_sought;
        } else {
            continue;
        }
        missing[kept++] = missing[i];
    }
    self->gather.missing.bytes = kept * sizeof *missing;
    if (must_seek && !is_seeking) {
        s_seek (self);
        return s_lacks_entries (self);
    }
    s_await_holds (self);
    return kept > 0;
}

static void s_begin_gathering (client_merge_t *self, client_gathering_t gathering)
{
    dt_assert (self->gathering == CLIENT_GATHERS_NOTHING);
    dt_assert (self->gather.missing.bytes == 0);
    dt_buffer_clear (&self->cursor_before);
    if (gathering == CLIENT_GATHERS_WRITES) {
        self->index_before = client_merge_index (self);
        client_merge_write_cursor (self, &self->cursor_before);
    } else {
        self->index_before = 0;
        dt_buffer_append (&self->gather.missing, &(client_missing_t){0}, sizeof (client_missing_t));
    }
    self->gathering = gathering;
}

static client_merge_piece_t s_end_gathering (client_merge_t *self)
{
    const client_watch_gather_t *gather = &self->gather;
    dt_watch_event_t event = {.kind = self->gathering == CLIENT_GATHERS_STATE ? DT_WATCH_STATE_END
                                                                              : DT_WATCH_PROGRESS,
                              .index = s_index (self, self->parts.items)};
    if (gather->count > 0) {
        const uint8_t *changes = gather->changes.data;
        event.kind = DT_WATCH_CHANGES;
        event.count = gather->count;
        event.changes =
            (dt_iterator_t){changes, changes + gather->changes.bytes, event.count, false};
    }
    self->gathering = CLIENT_GATHERS_NOTHING;
    return (client_merge_piece_t){.event = event};
}

bool client_merge_is_in_doubt (const client_merge_t *self)
{
    const client_merge_lane_t *lane = self->gathering ? self->lanes : NULL;
    while (lane && !(lane->is_awaited && lane->settled.is_in_doubt && !lane->has_piece)) {
        lane = lane->next;
    }
    return lane != NULL;
}

// --- the interface -------------------------------------------------------------------------------

void client_merge_init (client_merge_t *self, client_parts_t *parts, bool initial)
{
    dt_assert (parts->count > 0);
    *self =
        (client_merge_t){.parts = *parts,
                         .phase = initial                                  ? CLIENT_MERGE_LOADING
                                  : parts->items->index == CLIENT_NO_INDEX ? CLIENT_MERGE_FINDING
                                                                           : CLIENT_MERGE_LIVE};
    *parts = (client_parts_t){0};
    s_reopen (self, false);
}

void client_merge_deinit (client_merge_t *self)
{
    s_drop_all (self);
    client_parts_deinit (&self->parts);
    client_watch_gather_deinit (&self->gather);
    dt_buffer_deinit (&self->cursor_before);
}

bool client_merge_is_live (const client_merge_t *self)
{
    return self->phase == CLIENT_MERGE_LIVE && self->gathering != CLIENT_GATHERS_STATE;
}

uint64_t client_merge_index (const client_merge_t *self)
{
    if (self->gathering) {
        return self->index_before;
    }
    return self->phase == CLIENT_MERGE_LIVE ? s_index (self, self->parts.items) : 0;
}

void client_merge_write_cursor (const client_merge_t *self, dt_buffer_t *out)
{
    if (self->gathering) {
        dt_buffer_append (out, self->cursor_before.data, self->cursor_before.bytes);
    }
    if (self->gathering || self->phase != CLIENT_MERGE_LIVE) {
        return;
    }
    client_part_t *parts = dt_memdup (self->parts.items, self->parts.count * sizeof *parts);
    for (size_t i = 0; i < self->parts.count; i++) {
        parts[i].index = s_index (self, &self->parts.items[i]);
    }
    client_cursor_write (parts, self->parts.count, out);
    free (parts);
}

void client_merge_restart (client_merge_t *self)
{
    client_parts_t parts = {0};
    client_parts_set (&parts, (client_part_t){self->parts.items->path, 0, CLIENT_NO_INDEX});
    client_parts_deinit (&self->parts);
    self->parts = parts;
    s_drop_all (self);
    self->gathering = CLIENT_GATHERS_NOTHING;
    self->phase = self->phase == CLIENT_MERGE_FINDING ? CLIENT_MERGE_FINDING : CLIENT_MERGE_LOADING;
    s_reopen (self, false);
}

void client_merge_write_request (const client_merge_t *self, const client_merge_lane_t *lane,
                                 dt_buffer_t *out)
{
    msgpack_write_array (out, 1 + (uint32_t) s_near_count (lane));
    msgpack_write_uint (out, lane->passed);
    for (size_t i = 0; i < s_near_count (lane); i++) {
        const client_part_t *part = s_near (lane, i);
        msgpack_write_array (out, 3);
        msgpack_write_bin (out, part->path.data, (uint32_t) part->path.bytes);
        msgpack_write_uint (out, part->group);
        if (self->parts.count == 1 || part->index == CLIENT_NO_INDEX) {
            msgpack_write_nil (out);
        } else {
            msgpack_write_uint (out, part->index);
        }
    }
}

unsigned client_merge_patience (const client_merge_t *self, const client_merge_lane_t *lane)
{
    if (self->phase != CLIENT_MERGE_LIVE) {
        return PATIENCE_FINDING;
    }
    for (size_t i = 0; i < s_near_count (lane); i++) {
        if (s_near (lane, i)->index == 0 && s_near (lane, i) != self->parts.items) {
            return PATIENCE_MOUNTING;
        }
    }
    return UINT_MAX;
}

bool client_merge_opened (client_merge_t *self, client_merge_lane_t *lane,
                          const client_merge_answer_t *answer)
{
    dt_assert (lane->stream);
    if (answer->is_anew && lane->has_given) {
        return false;
    }
    if (answer->is_anew) {
        lane->has_piece = false;
    } else if (lane->reached == CLIENT_NO_INDEX && !lane->wants_state) {
        lane->reached = answer->index;
    }
    lane->horizon = answer->index;
    lane->is_away = false;
    if (answer->group != lane->group && !s_rename (self, lane, answer->group)) {
        return true;
    }
    if (client_watch_news (answer->news).left > 0 && !s_change (self, answer->news, lane)) {
        return false;
    }
    if (self->phase == CLIENT_MERGE_FINDING && s_is_found (self)) {
        self->phase = CLIENT_MERGE_LIVE;
    }
    return true;
}

// The lane whose state is to be taken; NULL if all have given theirs.
static client_merge_lane_t *s_loading (const client_merge_t *self)
{
    client_merge_lane_t *first = NULL;
    for (client_merge_lane_t *lane = self->lanes; lane; lane = lane->next) {
        first = lane->wants_state && (!first || lane->rank < first->rank) ? lane : first;
    }
    return first;
}

// The lane whose piece is to be taken next.
static client_merge_lane_t *s_choose (client_merge_t *self)
{
    const bool is_live = self->phase == CLIENT_MERGE_LIVE;
    if (!is_live && !s_is_found (self)) {
        return NULL;
    }
    const client_merge_lane_t *loading = is_live ? NULL : s_loading (self);
    client_merge_lane_t *chosen = NULL;
    for (client_merge_lane_t *lane = self->lanes; lane; lane = lane->next) {
        const bool may_give =
            is_live ? !self->gathering || lane->is_awaited
                    : lane == loading || (!lane->wants_state && lane->piece.stop.bytes == 0);
        if (lane->has_piece && may_give && (!chosen || lane->piece.serial < chosen->piece.serial)) {
            chosen = lane;
        }
    }
    return chosen;
}

bool client_merge_take (client_merge_t *self, client_merge_piece_t *piece, void **stream)
{
    *stream = NULL;
    if (!self->gathering && (self->gather.seen.data || self->gather.missing.data)) {
        client_watch_gather_deinit (&self->gather);
    }
    s_release (self);
    if (self->gathering && !s_lacks_entries (self)) {
        *piece = s_end_gathering (self);
        return true;
    }
    client_merge_lane_t *lane = s_choose (self);
    if (!lane) {
        return false;
    }
    // With a single part, the other entries of a transaction were before the watch began,
    // unless it takes the part away.
    if (lane->piece.tie.bytes > 0 && self->phase == CLIENT_MERGE_LIVE && !self->gathering &&
        (self->parts.count > 1 || lane->piece.stop.bytes > 0)) {
        s_begin_gathering (self, CLIENT_GATHERS_WRITES);
    }
    *stream = lane->stream;
    const client_part_t *top = self->parts.items;
    *piece = lane->piece;
    lane->has_piece = false;
    lane->has_given = true;
    lane->reached = piece->reached == CLIENT_NO_INDEX ? lane->reached : piece->reached;
    // Another group's index would be a wrong position for a program that saves it.
    if (lane->group != top->group ||
        (self->parts.count > 1 && piece->event.index <= s_known (top->index))) {
        piece->event.index = s_index (self, top);
    }
    if (self->gathering) {
        client_watch_gather_note (&self->gather, lane->group, piece->tie);
    }
    if (self->gathering == CLIENT_GATHERS_WRITES) {
        client_watch_gather_keep (&self->gather, &piece->event);
        piece->event.kind = DT_WATCH_PROGRESS;
    }
    if (piece->event.kind == DT_WATCH_STATE_END) {
        lane->wants_state = false;
        self->phase = s_loading (self) ? CLIENT_MERGE_LOADING : CLIENT_MERGE_LIVE;
        if (!s_loading (self) && self->parts.count > 1) {
            s_begin_gathering (self, CLIENT_GATHERS_STATE);
        }
        piece->event.kind = client_merge_is_live (self) ? DT_WATCH_STATE_END : DT_WATCH_PROGRESS;
    }
    if (piece->stop.bytes > 0) {
        s_stop (self, lane, piece->stop);
    }
    return true;
}
