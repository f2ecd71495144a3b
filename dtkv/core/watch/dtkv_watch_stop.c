// Which events a watch with parts gets, and where its stream stops (dtkv_watch_parts.h).
//
// Moves are judged from the list of switches as soon as they are known, because their events may be above
// the watched path. Every other entry is judged just before its events are sent. The earliest stop counts.

#include "base/dt_assert.h"
#include "base/dt_planted.h"
#include "dtkv/core/tree/dtkv_tie.h"
#include "dtkv/core/watch/dtkv_watch_private.h"
#include "raft/session/dtkv_helpers.h"
#include "transport/protocol/msgpack_writer.h"

enum {
    PART_COST = 64, // Of the budget, for a part, a mount point or an event that is looked at.
    MIXED_EVENTS_MAX = 4096, // So many events of an entry can cause a hold.
};

// --- events --------------------------------------------------------------------------------------

static bool s_makes_mount (const dtkv_event_t *event)
{
    return watch_image_is_mount (dtkv_event_after (event), event->after_bytes);
}

static bool s_ends_mount (const dtkv_event_t *event)
{
    return watch_image_is_mount (dtkv_event_before (event), event->before_bytes);
}

// The next event of the entry, if it is at the same path; or NULL.
static const dtkv_event_t *s_sequel (const dtkv_history_t *history, const dtkv_event_t *event)
{
    const dtkv_event_t *next =
        event->position + 1 < history->next ? dtkv_history_at (history, event->position + 1) : NULL;
    return next && next->index == event->index &&
                   dtkv_bytes_compare (next->path, next->path_bytes, event->path,
                                       event->path_bytes) == 0
               ? next
               : NULL;
}

bool watch_event_has_mount (const dtkv_event_t *event)
{
    return s_makes_mount (event) || s_ends_mount (event);
}

// A transaction leaves a mount point only where it has removed a mounted directory.
static bool s_is_removal (const dtkv_watches_t *self, const dtkv_event_t *mount)
{
    return dtkv_history_tie_of (&self->view.mirror.history, mount->index).bytes > 0;
}

// Otherwise, the directory that a mount point replaces stays, as far as a watch can tell.
static bool s_is_hidden (const dtkv_watches_t *self, const dtkv_event_t *event)
{
    if (event->index > self->view.mounts_index) {
        return false;
    }
    const dtkv_event_t *sequel = s_sequel (&self->view.mirror.history, event);
    return watch_event_has_mount (event) ||
           (sequel && s_makes_mount (sequel) && !s_is_removal (self, sequel));
}

// The own part that has to hear of what an entry does at a path; or NULL.
static watch_part_t *s_concerned (const watch_parts_t *parts, msgpack_slice_t path, uint64_t index)
{
    watch_part_t *part = watch_parts_find (parts, path.data, path.bytes);
    return part && part->is_own && part->index < index ? part : NULL;
}

static msgpack_slice_t s_path (const dtkv_event_t *event)
{
    return (msgpack_slice_t){event->path, event->path_bytes};
}

static bool s_is_whole (const watch_parts_t *parts)
{
    return parts->count == 1 && parts->items->is_top;
}

bool watch_parts_want (const dtkv_watches_t *self, const watch_parts_t *parts,
                       const dtkv_event_t *event)
{
    return (s_is_whole (parts) || s_concerned (parts, s_path (event), event->index)) &&
           !s_is_hidden (self, event);
}

// --- stops ---------------------------------------------------------------------------------------

static bool s_is_before_stop (const watch_parts_t *parts, uint64_t index)
{
    return index > parts->start && (parts->stop_index == 0 || index < parts->stop_index);
}

// Returns the buffer for what the client is told. If that stays empty, the watch has missed changes.
static dt_buffer_t *s_stop (dtkv_watches_t *self, watch_t *watch, uint64_t index, bool is_after)
{
    watch_parts_t *parts = watch->stream->parts;
    parts->stop_index = index;
    dt_buffer_clear (&parts->stop);
    watch->until = is_after || index == 1 ? index : index - 1;
    watch_sweep_begin (self, watch->stream, WATCH_SWEEP_MOUNTS);
    return &parts->stop;
}

static void s_miss (dtkv_watches_t *self, watch_t *watch, uint64_t index)
{
    (void) s_stop (self, watch, index, false);
}

// The parts of a handover.
typedef struct {
    dt_buffer_t items;
    uint32_t count;
} s_news_t;

static void s_set (s_news_t *news, msgpack_slice_t path, uint32_t group, uint64_t index)
{
    watch_part_write (&news->items, path, group, index);
    news->count++;
}

// The part above takes the subtree over.
static void s_dissolve (s_news_t *news, const watch_part_t *part)
{
    msgpack_write_array (&news->items, 1);
    msgpack_write_bin (&news->items, part->path.data, (uint32_t) part->path.bytes);
    news->count++;
}

// Consumes the news. Initial state that is half sent has to begin again.
static void s_hand_over (dtkv_watches_t *self, watch_t *watch, uint64_t index, s_news_t *news)
{
    if (news->count > 0 && watch->paging) {
        s_miss (self, watch, index);
    } else if (news->count > 0) {
        dt_buffer_t *stop = s_stop (self, watch, index, true);
        msgpack_write_array (stop, 1);
        msgpack_write_array (stop, news->count);
        dt_buffer_append (stop, news->items.data, news->items.bytes);
    }
    dt_buffer_deinit (&news->items);
}

// False: the client has already waited for that entry.
static bool s_hold (dtkv_watches_t *self, watch_t *watch, uint64_t index, msgpack_slice_t path,
                    bool is_move)
{
    if (index <= watch->stream->parts->passed) {
        return false;
    }
    dt_buffer_t *stop = s_stop (self, watch, index, false);
    if (!watch->paging) {
        msgpack_write_array (stop, 3);
        msgpack_write_array (stop, 0);
        msgpack_write_bin (stop, path.data, (uint32_t) path.bytes);
        msgpack_write_bool (stop, is_move);
    }
    return true;
}

// --- moves ---------------------------------------------------------------------------------------

// `top` is the highest watched path that has left.
static void s_judge_departure (dtkv_watches_t *self, watch_t *watch, const dtkv_switch_t *moved,
                               msgpack_slice_t top)
{
    const watch_parts_t *parts = watch->stream->parts;
    const watch_part_t *holder = s_concerned (parts, top, moved->index);
    s_news_t news = {0};
    if (holder && moved->group == 0 && holder->path.bytes < top.bytes) {
        s_miss (self, watch, moved->index); // It is mounted in a tree that the watch is not in.
        return;
    }
    if (holder) {
        const uint64_t skipped = dt_planted (DT_PLANTED_WATCH_DEPARTURE_SKIPS) ? 1 << 28 : 0;
        // A search for the watched path would miss the target if the path has moved on from there.
        const bool is_watched = holder->is_top && holder->path.bytes == top.bytes;
        s_set (&news, top, is_watched ? moved->peer : moved->group, moved->index + skipped);
    }
    for (const watch_part_t *part = parts->items; part < parts->items + parts->count; part++) {
        if (!part->is_own || part == holder || part->index >= moved->index ||
            !dtkv_switch_covers (moved, part->path.data, part->path.bytes)) {
            continue;
        }
        if (part->above && part->above->is_own && part->above->index < moved->index) {
            s_dissolve (&news, part);
        } else {
            // A part without a group is found only by an arrival at its own path.
            s_set (&news, part->path, moved->peer, moved->index);
        }
    }
    s_hand_over (self, watch, moved->index, &news);
}

// Stop unless the client knows that the parts which a directory joins are here. True: it has stopped.
static bool s_judge_enclaves (dtkv_watches_t *self, watch_t *watch, const dtkv_switch_t *moved,
                              const watch_part_t *arrived)
{
    msgpack_cursor_t cursor = dtkv_cursor_of (moved->enclaves.data, moved->enclaves.bytes);
    while (moved->enclaves.bytes > 0 && msgpack_cursor_left (&cursor) > 0) {
        const msgpack_slice_t path = msgpack_cursor_bytes (&cursor);
        const watch_part_t *part = watch_parts_find (watch->stream->parts, path.data, path.bytes);
        if (!watch_covers (watch, path.data, path.bytes) || (part != arrived && part->is_own)) {
            continue;
        }
        if (part == arrived || !s_hold (self, watch, moved->index, path, true)) {
            s_miss (self, watch, moved->index);
        }
        return true;
    }
    return false;
}

// `top` is the highest watched path that has arrived.
static void s_judge_arrival (dtkv_watches_t *self, watch_t *watch, const dtkv_switch_t *moved,
                             msgpack_slice_t top)
{
    const watch_parts_t *parts = watch->stream->parts;
    const watch_part_t *holder = watch_parts_find (parts, top.data, top.bytes);
    if (!holder || !holder->is_own) {
        (void) s_hold (self, watch, moved->index, top, true);
        return;
    }
    if (holder->index >= moved->index) {
        return;
    }
    if (holder->path.bytes < top.bytes || holder->index != moved->index - 1) {
        s_miss (self, watch, moved->index);
        return;
    }
    if (s_judge_enclaves (self, watch, moved, holder)) {
        return;
    }
    s_news_t news = {0};
    for (const watch_part_t *part = parts->items; part < parts->items + parts->count; part++) {
        if (part->is_own && part->index <= moved->index && part->above && part->above->is_own &&
            part->above->index <= moved->index) {
            s_dissolve (&news, part);
        }
    }
    s_hand_over (self, watch, moved->index, &news);
}

void watch_judge_switches (dtkv_watches_t *self, watch_t *watch, uint64_t after)
{
    const watch_parts_t *parts = watch->stream->parts;
    const dtkv_switches_t *switches = &self->view.switches;
    const msgpack_slice_t watched = {watch->place->path, watch->place->path_bytes};
    for (uint32_t i = 0; i < switches->count; i++) {
        const dtkv_switch_t *moved = &switches->items[i];
        const bool is_inside = dtkv_switch_covers (moved, watched.data, watched.bytes);
        if (moved->index <= after || !s_is_before_stop (parts, moved->index) ||
            !(is_inside || watch_covers (watch, moved->path, moved->path_bytes))) {
            continue;
        }
        self->budget -= PART_COST * (int64_t) parts->count;
        (moved->is_arrival ? s_judge_arrival : s_judge_departure) (
            self, watch, moved,
            is_inside ? watched : (msgpack_slice_t){moved->path, moved->path_bytes});
    }
}

// --- mounts and unmounts -------------------------------------------------------------------------

// The group that the image of a mount point names.
static uint32_t s_group (const dtkv_event_t *event)
{
    msgpack_cursor_t cursor = dtkv_cursor_of (dtkv_event_after (event), event->after_bytes);
    uint32_t group = 0;
    (void) msgpack_cursor_array (&cursor);
    (void) msgpack_cursor_uint (&cursor);
    const msgpack_slice_t value = msgpack_cursor_bytes (&cursor);
    (void) dtkv_mount_read (value.data, value.bytes, &group);
    return group;
}

uint64_t watch_index_after_vote (const dtkv_watches_t *self, uint64_t commit)
{
    const msgpack_slice_t tie = dtkv_history_tie_of (&self->view.mirror.history, commit);
    msgpack_cursor_t cursor = dtkv_cursor_of (tie.data, tie.bytes);
    for (dtkv_tie_member_t member; dtkv_tie_next (&cursor, &member);) {
        if (member.group == self->view.group && member.ticket < commit) {
            return member.ticket + 1;
        }
    }
    return commit;
}

// The watched path may have left with this mount point. After a removal, it continues in the group above.
static void s_leave_at_mount (dtkv_watches_t *self, watch_t *watch, const dtkv_event_t *mount,
                              s_news_t *news)
{
    const watch_part_t *holder =
        watch_parts_find (watch->stream->parts, mount->path, mount->path_bytes);
    if (s_is_removal (self, mount) && (!holder || holder->path.bytes == mount->path_bytes)) {
        s_set (news, (msgpack_slice_t){watch->place->path, watch->place->path_bytes}, 0,
               watch_index_after_vote (self, mount->index));
    } else {
        (void) s_stop (self, watch, mount->index, s_is_removal (self, mount));
    }
}

// An unmount begins with a mount point of group 0 in the place of the part.
static void s_judge_mount (dtkv_watches_t *self, watch_t *watch, const dtkv_event_t *event,
                           s_news_t *news)
{
    const watch_part_t *holder = s_concerned (watch->stream->parts, s_path (event), event->index);
    if (!holder) {
        return;
    }
    const uint32_t group = s_group (event);
    const bool is_part = holder->path.bytes == event->path_bytes;
    if (is_part ? holder->is_top || group != 0 : group == 0) {
        s_leave_at_mount (self, watch, event, news);
    } else {
        s_set (news, s_path (event), group, 0);
    }
}

static void s_judge_unmount (dtkv_watches_t *self, watch_t *watch, const dtkv_event_t *event,
                             s_news_t *news)
{
    watch_part_t *part = watch_parts_find (watch->stream->parts, event->path, event->path_bytes);
    const watch_part_t *above = part && part->path.bytes == event->path_bytes ? part->above : part;
    if (!above || !above->is_own || above->index >= event->index) {
        return;
    }
    if (part != above && part->group == 0 && part->index == 0) {
        part->is_own = true; // For the event of the new directory.
        part->index = event->index - 1;
        s_dissolve (news, part);
    } else if (part == above || !s_hold (self, watch, event->index, s_path (event), false)) {
        s_miss (self, watch, event->index); // The other group has not given the subtree up.
    }
}

// Only moves replace a directory or a mount point in one event.
static bool s_mounts_or_unmounts (const dtkv_event_t *event)
{
    return (event->before_bytes == 0 || event->after_bytes == 0) && watch_event_has_mount (event);
}

static void s_judge_either (dtkv_watches_t *self, watch_t *watch, const dtkv_event_t *event,
                            s_news_t *news)
{
    const bool mounts = event->before_bytes == 0;
    const watch_place_t *place = watch->place;
    const msgpack_slice_t watched = {place->path, place->path_bytes};
    const bool is_above =
        dtkv_path_is_below (watched.data, watched.bytes, event->path, event->path_bytes);
    if (is_above && dtkv_event_unmounted_group (event) && s_is_removal (self, event) &&
        s_concerned (watch->stream->parts, watched, event->index - 1)) {
        s_miss (self, watch, event->index); // The path was not here at the watch's index.
    } else if (watch_covers (watch, event->path, event->path_bytes)) {
        (mounts ? s_judge_mount : s_judge_unmount) (self, watch, event, news);
    } else if (mounts && is_above && s_concerned (watch->stream->parts, watched, event->index)) {
        s_leave_at_mount (self, watch, event, news);
    }
}

// A transaction can remove many mount points, which make one handover.
void watch_judge_event (dtkv_watches_t *self, watch_t *watch, const dtkv_event_t *event)
{
    const watch_parts_t *parts = watch->stream->parts;
    const dtkv_history_t *history = &self->view.mirror.history;
    if (!s_mounts_or_unmounts (event) || !s_is_before_stop (parts, event->index)) {
        return;
    }
    s_news_t news = {0};
    const uint64_t end = dtkv_history_find (history, event->index);
    for (uint64_t at = event->position; at < end && s_is_before_stop (parts, event->index); at++) {
        self->budget -= PART_COST;
        if (s_mounts_or_unmounts (dtkv_history_at (history, at))) {
            s_judge_either (self, watch, dtkv_history_at (history, at), &news);
        }
    }
    news.count = s_is_before_stop (parts, event->index) ? news.count : 0;
    s_hand_over (self, watch, event->index, &news);
}

// A group does not know where it is mounted. So a write that also changes something outside the own parts
// is the only sign here of a new part, and would otherwise arrive in two halves.
static void s_judge_mixture (dtkv_watches_t *self, watch_t *watch, uint64_t begin, uint64_t end)
{
    const watch_parts_t *parts = watch->stream->parts;
    const dtkv_event_t *foreign = NULL;
    bool has_own = false;
    for (uint64_t at = begin; at < end && at < begin + MIXED_EVENTS_MAX; at++) {
        const dtkv_event_t *event = dtkv_history_at (&self->view.mirror.history, at);
        self->budget -= PART_COST;
        if (watch_covers (watch, event->path, event->path_bytes) && !s_is_hidden (self, event)) {
            const watch_part_t *part = watch_parts_find (parts, event->path, event->path_bytes);
            has_own |= part && part->is_own && part->index < event->index;
            foreign = part && part->is_own ? foreign : event;
        }
    }
    if (has_own && foreign && s_is_before_stop (parts, foreign->index)) {
        (void) s_hold (self, watch, foreign->index, s_path (foreign), false);
    }
}

void watch_judge_entry (dtkv_watches_t *self, watch_t *watch, uint64_t index)
{
    const watch_parts_t *parts = watch->stream->parts;
    const dtkv_history_t *history = &self->view.mirror.history;
    const bool may_mount = index <= self->view.mounts_index;
    const bool may_mix = !s_is_whole (parts) && !watch->paging;
    if (!(may_mount || may_mix) || !s_is_before_stop (parts, index)) {
        return;
    }
    const uint64_t begin = dtkv_history_find (history, index - 1);
    const uint64_t end = dtkv_history_find (history, index);
    dt_assert (begin < end);
    // Outside a transaction, a mount is the last event of its entry, and an unmount the last but one.
    const bool has_tie = dtkv_history_at (history, end - 1)->has_tie;
    for (uint64_t at = end - begin > 1 && !has_tie ? end - 2 : begin; may_mount && at < end; at++) {
        watch_judge_event (self, watch, dtkv_history_at (history, at));
    }
    if (may_mix && end - begin > 1) {
        s_judge_mixture (self, watch, begin, end);
    }
}

// --- the present mount points --------------------------------------------------------------------

const dtkv_mount_t *watch_next_mount (dtkv_watches_t *self, const watch_t *watch,
                                      uint32_t *position)
{
    const dtkv_mounts_t *mounts = &self->view.mounts;
    const watch_place_t *place = watch->place;
    if (mounts->count == 0 || watch->depth == 0) {
        return NULL;
    }
    if (*position == 0) {
        *position = dtkv_mounts_before (mounts, place->path, place->path_bytes);
    }
    for (const dtkv_mount_t *mount;
         (mount = dtkv_mounts_at (mounts, (*position)++)) &&
         dtkv_path_is_below (mount->path, mount->path_bytes, place->path, place->path_bytes);) {
        self->budget -= PART_COST;
        if (mount->group != 0 && watch_covers (watch, mount->path, mount->path_bytes)) {
            return mount;
        }
    }
    return NULL;
}

bool watch_parts_are_served (dtkv_watches_t *self, const watch_t *watch)
{
    const watch_parts_t *parts = watch->stream->parts;
    self->budget -= PART_COST * (int64_t) parts->count;
    for (const watch_part_t *part = parts->items; part < parts->items + parts->count; part++) {
        if (part->is_own &&
            dtkv_mounts_above (&self->view.mounts, part->path.data, part->path.bytes)) {
            return false;
        }
    }
    uint32_t position = 0;
    for (const dtkv_mount_t *mount; (mount = watch_next_mount (self, watch, &position));) {
        const watch_part_t *part = watch_parts_find (parts, mount->path, mount->path_bytes);
        if (part && part->is_own) {
            return false;
        }
    }
    return true;
}
