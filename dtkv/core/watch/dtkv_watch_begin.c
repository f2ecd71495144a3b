// Where the parts of a new watch begin (dtkv_watch_parts.h).
//
// A watch without an after-index begins now, and is told the mount points in its parts. A watch that
// resumes has its parts from a cursor. They must lead to the present mount points by the stops in the
// history, or the watch has missed changes.

#include "base/dt_planted.h"
#include "dtkv/core/modules/migration/dtkv_migration.h"
#include "dtkv/core/tree/dtkv_tie.h"
#include "dtkv/core/watch/dtkv_watch_private.h"
#include "raft/session/dtkv_helpers.h"

enum { EVENT_COST = 32 }; // Of the budget, for an event or a switch that is looked at.

static const dtkv_mount_t *s_redirection (const dtkv_watches_t *self, const watch_part_t *part)
{
    return dtkv_mounts_above (&self->view.mounts, part->path.data, part->path.bytes);
}

static bool s_is_arriving (const dtkv_watches_t *self, const watch_part_t *part)
{
    const dt_buffer_t *path = &self->view.arriving;
    return path->bytes > 0 &&
           dtkv_path_is_below (part->path.data, part->path.bytes, path->data, path->bytes);
}

// Whether each part of another group that hangs in an own part is a mount point here.
static bool s_are_mounted (const dtkv_watches_t *self, const watch_parts_t *parts)
{
    for (const watch_part_t *part = parts->items; part < parts->items + parts->count; part++) {
        if (!part->is_own && part->above && part->above->is_own && !s_redirection (self, part)) {
            return false;
        }
    }
    return true;
}

// --- from now on ---------------------------------------------------------------------------------

static int s_find_here (const dtkv_watches_t *self, watch_part_t *part)
{
    const dtkv_mount_t *mount = s_redirection (self, part);
    if (!mount) {
        part->index = self->view.applied;
        return 0;
    }
    if (part->is_top) {
        return part->group == 0 ? DTKV_MOVED : DTKV_LAGGED;
    }
    if (mount->group == 0 || s_is_arriving (self, part)) {
        return DTKV_BUSY;
    }
    *part = (watch_part_t){.path = part->path,
                           .group = mount->group,
                           .index = WATCH_PART_NO_INDEX,
                           .above = part->above,
                           .is_news = true};
    return 0;
}

static int s_begin_now (dtkv_watches_t *self, watch_t *watch)
{
    watch_parts_t *parts = watch->stream->parts;
    for (uint32_t i = 0; i < parts->count; i++) {
        const int code = parts->items[i].is_own ? s_find_here (self, &parts->items[i]) : 0;
        if (code) {
            return code;
        }
    }
    if (!s_are_mounted (self, parts)) {
        return DTKV_LAGGED;
    }
    dt_buffer_t found = {0}; // Adding them at once would spoil the search.
    uint32_t position = 0;
    for (const dtkv_mount_t *mount; (mount = watch_next_mount (self, watch, &position));) {
        const watch_part_t *part = watch_parts_find (parts, mount->path, mount->path_bytes);
        if (part && part->is_own) {
            dt_buffer_append (&found, mount, sizeof *mount);
        }
        watch_spend (self, EVENT_COST);
    }
    const size_t count = found.bytes / sizeof (dtkv_mount_t);
    const bool fits = parts->count + count <= WATCH_PARTS_MAX;
    for (size_t i = 0; fits && i < count; i++) {
        const dtkv_mount_t *mount = (const dtkv_mount_t *) found.data + i;
        watch_parts_add (parts, (msgpack_slice_t){mount->path, mount->path_bytes}, mount->group);
    }
    dt_buffer_deinit (&found);
    (void) watch_parts_sort (parts);
    parts->start = self->view.applied;
    if (!fits) {
        self->why = "a watch can cover at most 16383 mount points of one group; watch a lower path";
    }
    return fits ? 0 : DTKV_TOO_MANY_WATCHES;
}

// --- from a position -----------------------------------------------------------------------------

// The switches after a part's index that took it along.
typedef struct {
    const dtkv_switch_t *arrival; // The one that continues from that index; or NULL.
    bool has_left;                // There is a departure.
} s_moves_t;

// The first entry after a part's index and before another that has removed its mounted directory; or 0.
// That leaves a mount point, but no switch.
static uint64_t s_find_end (dtkv_watches_t *self, const watch_part_t *part, uint64_t before)
{
    const dtkv_history_t *history = &self->view.mirror.history;
    const uint64_t end = dtkv_history_find (history, before - 1);
    for (uint64_t at = dtkv_history_find (history, part->index); at < end; at++) {
        const dtkv_event_t *event = dtkv_history_at (history, at);
        watch_spend (self, EVENT_COST);
        if (event->before_bytes == 0 && watch_event_has_mount (event) &&
            dtkv_path_is_below (part->path.data, part->path.bytes, event->path,
                                event->path_bytes) &&
            dtkv_history_tie_of (history, event->index).bytes > 0) {
            return event->index;
        }
    }
    return 0;
}

static bool s_has_ended (dtkv_watches_t *self, const watch_part_t *part, uint64_t before)
{
    return part->group != 0 && s_find_end (self, part, before) != 0;
}

// Whether this group has handed a watch over after a removal, and the search for its path has led back here.
// It would get the same removal again and again.
static bool s_has_returned (dtkv_watches_t *self, const watch_part_t *part)
{
    const uint64_t end =
        part->group == 0 ? s_find_end (self, part, self->view.mounts_index + 1) : 0;
    return end != 0 && watch_index_after_vote (self, end) == part->index;
}

// A directory above the part may have moved while the part was a mount point in it, and the indexes of
// that move say nothing about the part. So a switch at the part's own path counts most.
static s_moves_t s_find_moves (dtkv_watches_t *self, const watch_part_t *part)
{
    const dtkv_switches_t *switches = &self->view.switches;
    s_moves_t moves = {0};
    for (uint32_t i = 0; i < switches->count; i++) {
        const dtkv_switch_t *moved = &switches->items[i];
        if (moved->index <= part->index ||
            !dtkv_switch_covers (moved, part->path.data, part->path.bytes)) {
            continue;
        }
        const bool is_exact = part->is_own && dtkv_switch_translates (moved, part->index);
        if (is_exact ||
            (moved->is_arrival && moved->frozen_index <= part->index &&
             (moved->path_bytes == part->path.bytes ||
              (part->is_own && !moves.has_left && !s_has_ended (self, part, moved->index))))) {
            moves.arrival = moved;
        }
        moves.has_left |= !moved->is_arrival;
    }
    watch_spend (self, EVENT_COST * (1 + (size_t) switches->count));
    return moves;
}

// Whether an index is the one after another group's vote for a removal. That group hands its watches over
// with it. A higher one may be from any time after the commit.
static bool s_follows_vote (const dtkv_watches_t *self, const dtkv_event_t *removal, uint64_t index)
{
    const msgpack_slice_t tie = dtkv_history_tie_of (&self->view.mirror.history, removal->index);
    msgpack_cursor_t cursor = dtkv_cursor_of (tie.data, tie.bytes);
    for (dtkv_tie_member_t member; dtkv_tie_next (&cursor, &member);) {
        if (member.group != self->view.group && member.paths.bytes > 0 &&
            index == member.ticket + 1) {
            return true;
        }
    }
    return false;
}

// Let a watch whose mounted directory was removed continue with this group's share of that write. False:
// the path was mounted at the part's index, and the watch has not had the other group's share.
static bool s_place_after_removal (dtkv_watches_t *self, watch_part_t *part)
{
    const dtkv_history_t *history = &self->view.mirror.history;
    watch_spend (self,
                 EVENT_COST * (size_t) (history->next - dtkv_history_find (history, part->index)));
    // A mount point may be newer than the indexes of a group that is mounted further down.
    const bool is_foreign = dtkv_switches_is_foreign (&self->view.switches, NULL, part->index);
    for (const dtkv_event_t *end = dtkv_history_next_unmount (history, part->path, part->index);
         end; end = dtkv_history_next_unmount (history, part->path, end->index)) {
        const bool was_mounted =
            dtkv_image_modify_index (dtkv_event_before (end), end->before_bytes) <= part->index;
        const bool follows = s_follows_vote (self, end, part->index);
        if (follows && (was_mounted || is_foreign)) {
            part->index = end->index - 1;
            part->group = self->view.group;
            part->is_news = true;
            return true;
        }
        if (!is_foreign &&
            (follows || (was_mounted && dtkv_history_tie_of (history, end->index).bytes > 0))) {
            return false;
        }
    }
    return true;
}

// Let a part that comes from another group begin with its arrival.
static int s_place (dtkv_watches_t *self, watch_part_t *part)
{
    s_moves_t moves = s_find_moves (self, part);
    const bool is_redirected = s_redirection (self, part) != NULL;
    if (part->is_top && part->group == 0 &&
        !(moves.arrival && dtkv_switch_translates (moves.arrival, part->index))) {
        const bool fits =
            part->index >= self->view.mounts_index || s_place_after_removal (self, part);
        if (is_redirected && part->group == 0) { // This group is only on the way.
            return DTKV_MOVED;
        }
        if (!fits || s_has_returned (self, part)) {
            return DTKV_LAGGED;
        }
        moves = s_find_moves (self, part);
    }
    if (is_redirected && s_is_arriving (self, part) && part->is_own &&
        (!moves.has_left || self->view.has_arrived_whole)) {
        return DTKV_BUSY;
    }
    const bool is_foreign =
        moves.arrival ? !dtkv_switch_translates (moves.arrival, part->index)
                      : dtkv_switches_is_foreign (&self->view.switches, NULL, part->index);
    if (is_foreign && part->is_top) {
        return DTKV_COMPACTED; // A group that did not have the path gave this index out.
    }
    if (moves.arrival) {
        part->index = dt_planted (DT_PLANTED_SUBTREE_WATCH_SKIPS) ? self->view.applied
                                                                  : moves.arrival->index - 1;
        part->group = self->view.group;
        part->is_own = part->is_news = true;
    }
    return 0;
}

static bool s_is_just_mounted (const watch_part_t *part)
{
    return part->is_own && !part->is_top && part->index == 0 && !part->is_news;
}

// Let the parts that have just been mounted begin with the creation of their directories, so that all
// their keys come as events. False: the history does not reach back to one of them.
static bool s_find_creations (dtkv_watches_t *self, watch_parts_t *parts, uint32_t count)
{
    const dtkv_history_t *history = &self->view.mirror.history;
    for (uint64_t at = history->next; count > 0 && at-- > history->first;) {
        const dtkv_event_t *event = dtkv_history_at (history, at);
        watch_part_t *part = event->before_bytes == 0
                                 ? watch_parts_find (parts, event->path, event->path_bytes)
                                 : NULL;
        if (part && s_is_just_mounted (part) && part->path.bytes == event->path_bytes &&
            !watch_event_has_mount (event)) {
            part->index = event->index - 1;
            part->is_news = true;
            count--;
        }
        watch_spend (self, EVENT_COST);
    }
    return count == 0;
}

static int s_place_all (dtkv_watches_t *self, watch_parts_t *parts, uint64_t after)
{
    uint32_t mounted = 0;
    for (watch_part_t *part = parts->items; part < parts->items + parts->count; part++) {
        int code = 0;
        if (s_is_just_mounted (part)) {
            mounted++;
            code = s_redirection (self, part) ? DTKV_BUSY : 0; // The mount has one more step.
        } else if (part->is_own) {
            const bool is_later = part->index != WATCH_PART_NO_INDEX && part->index > after;
            part->index = is_later ? part->index : after;
            code = s_place (self, part);
        } else if (part->group == 0 && part->index != 0) {
            code = s_place (self, part);
        }
        if (code) {
            return code;
        }
    }
    return s_find_creations (self, parts, mounted) ? 0 : DTKV_LAGGED;
}

// Whether a part has left its group for this one, and has not been seen to arrive.
static bool s_awaits_part (const watch_parts_t *parts)
{
    for (uint32_t i = 0; i < parts->count; i++) {
        if (!parts->items[i].is_own && parts->items[i].group == 0) {
            return true;
        }
    }
    return false;
}

// Find the first stop now, if the parts are out of date. The stream finds it in any case, but a watch
// that has missed changes should not get some of them first.
static int s_check_way (dtkv_watches_t *self, watch_t *watch)
{
    const watch_parts_t *parts = watch->stream->parts;
    const dtkv_history_t *history = &self->view.mirror.history;
    watch_judge_switches (self, watch, 0);
    const bool awaits = s_awaits_part (parts);
    if (parts->stop_index == 0 && !awaits && s_are_mounted (self, parts) &&
        watch_parts_are_served (self, watch)) {
        return 0;
    }
    for (uint64_t at = dtkv_history_find (history, parts->start); at < history->next; at++) {
        const dtkv_event_t *event = dtkv_history_at (history, at);
        if (event->index > self->view.mounts_index ||
            (parts->stop_index != 0 && event->index >= parts->stop_index)) {
            break;
        }
        watch_judge_event (self, watch, event);
        watch_spend (self, EVENT_COST);
    }
    return parts->stop.bytes > 0 ? 0 : awaits && parts->stop_index == 0 ? DTKV_BUSY : DTKV_LAGGED;
}

static int s_resume (dtkv_watches_t *self, watch_t *watch, uint64_t after)
{
    watch_parts_t *parts = watch->stream->parts;
    const int code = s_place_all (self, parts, after);
    if (code) {
        return code;
    }
    parts->start = UINT64_MAX;
    for (const watch_part_t *part = parts->items; part < parts->items + parts->count; part++) {
        if (part->is_own && part->index > self->view.applied && parts->count > 1) {
            return DTKV_LAGGED; // The client notices this by itself only for a single part.
        }
        parts->start = part->is_own && part->index < parts->start ? part->index : parts->start;
    }
    const msgpack_slice_t path = {watch->place->path, watch->place->path_bytes};
    const watch_asked_t asked = {watch->stream->who, path, parts->start,
                                 watch->filters & WATCH_FILTER_PREVIOUS};
    return parts->start < watch_view_oldest (&self->view, &asked) ? DTKV_COMPACTED
                                                                  : s_check_way (self, watch);
}

int watch_begin_parts (dtkv_watches_t *self, watch_t *watch, const uint64_t *after)
{
    watch_parts_t *parts = watch->stream->parts;
    if (!watch_parts_page_from (parts, 0)) {
        return DTKV_LAGGED; // They are for another group.
    }
    return after ? s_resume (self, watch, *after) : s_begin_now (self, watch);
}
