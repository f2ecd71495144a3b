// The indexes of a path rise across moves, so the parts before and after a move are joined exactly. A
// subtree that was in another group all along has no index in common with this one, and is found by time.
//
// A diff begins at the group that has the path now. If the path has arrived since the start, that group
// only refers back to the source. The group that had the path at the start then refers forward again.
// Parts may overlap, which does no harm.
//
// A mounted directory that is removed comes back without a switch. Its group has the events of the removal,
// and the group that had the mount point continues with higher indexes.

#include "dtkv/core/ops/dtkv_diff_part.h"

#include <inttypes.h>

#include "base/dt_assert.h"
#include "dtkv/core/ops/dtkv_definition.h"
#include "dtkv/core/tree/dtkv_cost.h"
#include "dtkv/core/tree/dtkv_history_moments.h"
#include "dtkv/core/tree/dtkv_switches.h"
#include "dtkv/core/tree/dtkv_tie.h"
#include "transport/protocol/msgpack_writer.h"

#define NOW UINT64_MAX

typedef enum {
    FROM_INDEX,   // `from` is an index of the group that had the path then.
    FROM_TIME,    // The part begins at `from_ms`.
    FROM_ARRIVAL, // It begins when the path arrived, after the source had switched at `from`.
    FROM_CREATION, // It begins when the path was created here to be mounted. Clients know this number.
} s_start_t;

typedef struct {
    uint64_t start; // An s_start_t.
    uint64_t from;
    uint64_t to;                          // 0: the part ends at `to_ms`.
    uint64_t from_ms, to_ms;              // The ends of the whole diff; 0 if they are not known.
    dtkv_anchor_t from_anchor, to_anchor; // The same ends, for transactions.
    uint64_t until; // On the way back: the index at which the path left this group.
    uint64_t base;
    uint64_t ceiling; // If the subtree was removed during the diff: the last order before that.
    uint64_t removed; // The index of its removal in the group that has the path since; or 0.
} s_ticket_t;

typedef struct {
    dtkv_diff_part_t *part;
    const dtkv_view_t *view;
    const dtkv_request_t *request;
    msgpack_slice_t path;
    dtkv_moments_t moments;
    s_ticket_t ticket;
    const dtkv_event_t *origin; // The removal at which the part begins; or NULL.
    bool ends_in_origin;        // The diff or this group's share ends there, so the part is empty.
} s_search_t;

int dtkv_refuse_foreign_index (dt_buffer_t *why, uint64_t index)
{
    return dtkv_refuse (why, PROTOCOL_REASON_FOREIGN_INDEX,
                        "index %" PRIu64 " belongs to another group than this path; use an index "
                        "from a read or write at this path",
                        index);
}

dtkv_moments_t dtkv_view_moments (const dtkv_view_t *view, msgpack_slice_t path)
{
    return (dtkv_moments_t){.history = view->history,
                            .dates = view->dates,
                            .decisions = view->decisions,
                            .setbacks = view->setbacks,
                            .now_ms = view->wall_ms,
                            .group = view->tree->migration.group_id,
                            .path = path,
                            .applied_index = view->applied_index,
                            .pacer = view->tree->pacer};
}

// The fields of a ticket, in the order of its encoding.
#define TICKET_NUMBERS(ticket)                                                                     \
    {                                                                                              \
        &(ticket)->start, &(ticket)->from, &(ticket)->to, &(ticket)->from_ms, &(ticket)->to_ms,    \
            &(ticket)->until, &(ticket)->base, &(ticket)->ceiling, &(ticket)->removed,             \
            &(ticket)->from_anchor.group, &(ticket)->from_anchor.index,                            \
            &(ticket)->to_anchor.group, &(ticket)->to_anchor.index                                 \
    }

static bool s_read_ticket (s_ticket_t *ticket, const dtkv_scan_request_t *scan)
{
    if (scan->ticket.bytes == 0) {
        *ticket = (s_ticket_t){FROM_INDEX, scan->index, scan->to_index,
                               .to_ms = scan->to_index ? 0 : NOW};
        return true;
    }
    msgpack_cursor_t cursor = dtkv_cursor_of (scan->ticket.data, scan->ticket.bytes);
    uint64_t *const numbers[] = TICKET_NUMBERS (ticket);
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++) {
        *numbers[i] = msgpack_cursor_uint (&cursor);
    }
    return msgpack_cursor_finished (&cursor) && ticket->start <= FROM_CREATION;
}

static bool s_is_below (msgpack_slice_t path, msgpack_slice_t top)
{
    return dtkv_path_is_below (path.data, path.bytes, top.data, top.bytes);
}

// The group 0 says that nobody knows what became of the subtree.
static void s_refer (const s_search_t *self, msgpack_slice_t path, uint32_t group,
                     s_ticket_t ticket)
{
    const msgpack_slice_t after = self->request->after;
    dt_buffer_t *out = &self->part->referrals;
    if (path.bytes == self->path.bytes && ticket.start != FROM_ARRIVAL) {
        self->part->refers_back = true;
    }
    if (out->bytes > self->request->bytes_max ||
        (dtkv_path_compare (path.data, path.bytes, after.data, after.bytes) < 0 &&
         !s_is_below (after, path))) {
        return;
    }
    const uint64_t *const numbers[] = TICKET_NUMBERS (&ticket);
    dt_buffer_t encoded = {0};
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++) {
        msgpack_write_uint (&encoded, *numbers[i]);
    }
    msgpack_write_array (out, 3);
    msgpack_write_bin (out, path.data, (uint32_t) path.bytes);
    msgpack_write_uint (out, group);
    msgpack_write_bin (out, encoded.data, (uint32_t) encoded.bytes);
    dt_buffer_deinit (&encoded);
    self->part->referral_count++;
}

// A ticket for a subtree below the path, which ends at the same time as this part.
static s_ticket_t s_below (const s_search_t *self, s_start_t start)
{
    const s_ticket_t *own = &self->ticket;
    return (s_ticket_t){start,
                        .from_ms = own->from_ms,
                        .to_ms = own->to_ms,
                        .from_anchor = own->from_anchor,
                        .to_anchor = own->to_anchor,
                        .base = own->base,
                        .ceiling = own->ceiling,
                        .removed = own->removed};
}

// --- removed mount points ------------------------------------------------------------------------

static void s_collect_unmounts (const s_search_t *self)
{
    dt_assert (self->part->unmounts.bytes == 0); // s_next_unmount relies on their order.
    const dtkv_history_t *history = self->view->history;
    for (uint64_t i = dtkv_history_find (history, self->part->from);
         i < history->next && dtkv_history_at (history, i)->index <= history->unmounted_index;
         i++) {
        const dtkv_event_t *event = dtkv_history_at (history, i);
        const msgpack_slice_t path = dtkv_event_path (event);
        raft_pacer_charge (self->moments.pacer, DTKV_COST_VISIT_NS);
        if (dtkv_event_unmounted_group (event) &&
            (s_is_below (path, self->path) || s_is_below (self->path, path))) {
            dt_buffer_append (&self->part->unmounts, &event, sizeof (const dtkv_event_t *));
        }
    }
}

// The first of those events that is at or above a path, from an index on; or NULL.
static const dtkv_event_t *s_next_unmount (const dtkv_diff_part_t *part, const dtkv_view_t *view,
                                           msgpack_slice_t path, uint64_t index)
{
    const dtkv_event_t *const *events = (const dtkv_event_t *const *) part->unmounts.data;
    for (size_t i = 0; i < part->unmounts.bytes / sizeof (const dtkv_event_t *); i++) {
        raft_pacer_charge (view->tree->pacer, DTKV_COST_VISIT_NS);
        if (events[i]->index >= index && s_is_below (path, dtkv_event_path (events[i]))) {
            return events[i];
        }
    }
    return NULL;
}

// Unlike an unmount, a removal is a transaction with the mounted group.
static bool s_is_removal (const s_search_t *self, const dtkv_event_t *unmount)
{
    return unmount && dtkv_history_tie_of (self->view->history, unmount->index).bytes > 0;
}

// Whether there is a mount point, or the mark of a subtree that has gone, at or above a path after an event.
static bool s_leads_away (const dtkv_event_t *event, msgpack_slice_t path)
{
    return s_is_below (path, dtkv_event_path (event)) && event->after_bytes > 0 &&
           dtkv_image_flags (dtkv_event_after (event), event->after_bytes) & DTKV_NODE_MOUNT;
}

// Whether a removal has given the path to this group. A group that lost its own directory in the same write
// has not raised its index above the mounted group's, so that index means nothing there.
static bool s_is_heir (const s_search_t *self, const dtkv_event_t *removal)
{
    const dtkv_history_t *history = self->view->history;
    const uint64_t first = dtkv_history_find (history, removal->index - 1);
    for (uint64_t i = dtkv_history_find (history, removal->index); i > first; i--) {
        raft_pacer_charge (self->moments.pacer, DTKV_COST_VISIT_NS);
        if (s_leads_away (dtkv_history_at (history, i - 1), dtkv_event_path (removal))) {
            return false;
        }
    }
    return true;
}

// The index in a group's own log at which it agreed to a removal; or `otherwise` if it had no share in it.
static uint64_t s_find_vote (const s_search_t *self, const dtkv_event_t *removal, uint32_t group,
                             uint64_t otherwise)
{
    const msgpack_slice_t tie = dtkv_history_tie_of (self->view->history, removal->index);
    msgpack_cursor_t cursor = dtkv_cursor_of (tie.data, tie.bytes);
    for (dtkv_tie_member_t member; dtkv_tie_next (&cursor, &member);) {
        if (member.group == group) {
            return member.ticket;
        }
    }
    return otherwise;
}

// Refer to a group that was mounted at an index. If the subtree has been removed since, it ends there.
static void s_refer_mounted (const s_search_t *self, msgpack_slice_t path, uint32_t group,
                             uint64_t index, s_ticket_t ticket)
{
    const dtkv_event_t *end = s_next_unmount (self->part, self->view, path, index);
    if (s_is_removal (self, end)) {
        // Referrals can lead back here. They would never end if each round lowered the ceiling.
        const bool is_known = ticket.ceiling != 0 && end->index >= ticket.removed;
        const bool ends_here = !is_known && s_is_heir (self, end);
        ticket.removed = ends_here ? end->index : ticket.removed;
        // The group may have got the path again since, or a directory above it.
        ticket.until =
            ticket.start == FROM_TIME ? s_find_vote (self, end, group, ticket.removed) : 0;
        if (ends_here && end->index <= self->part->to) {
            ticket.to = 0;
            ticket.to_ms = NOW;
            ticket.ceiling = dtkv_diff_part_order (self->part, end) - 1;
        }
    }
    s_refer (self, path, group, ticket);
}

// An index that this group has skipped may be one of a group whose directory has been removed since. That
// group judges it. False if there is no such group, or if the ticket has come back from it. The search
// for the removal begins behind `after`.
static bool s_refer_to_origin (s_search_t *self, uint64_t index, uint64_t after)
{
    const s_ticket_t *ticket = &self->ticket;
    const dtkv_event_t *end = dtkv_history_next_unmount (self->view->history, self->path, after);
    while (end && end->index <= index && s_is_heir (self, end)) {
        end = dtkv_history_next_unmount (self->view->history, self->path, end->index);
    }
    if (!s_is_removal (self, end) ||
        (ticket->until != 0 && ticket->until <= end->index &&
         (s_is_heir (self, end) ||
          ticket->until != s_find_vote (self, end, self->moments.group, 0)))) {
        return false;
    }
    dt_assert (!self->origin);
    s_ticket_t earlier = *ticket;
    const bool is_heir = s_is_heir (self, end);
    if (!is_heir && ticket->removed == 0) {
        return false;
    }
    earlier.removed = is_heir ? end->index : ticket->removed;
    earlier.until = s_find_vote (self, end, dtkv_event_unmounted_group (end), earlier.removed);
    self->ends_in_origin = !is_heir || (ticket->to != 0 && ticket->to < end->index);
    if (!self->ends_in_origin) {
        earlier.to = 0;
        earlier.to_ms = NOW;
        earlier.ceiling = dtkv_diff_part_order (self->part, end) - 1;
    }
    s_refer (self, self->path, dtkv_event_unmounted_group (end), earlier);
    self->origin = end;
    self->ticket.from = end->index - 1;
    return true;
}

// The first entry of the part after which this group no longer had the path; or else NOW.
static uint64_t s_find_leaving (const s_search_t *self)
{
    const dtkv_history_t *history = self->view->history;
    for (uint64_t i = dtkv_history_find (history, self->part->from); i < history->next; i++) {
        const dtkv_event_t *event = dtkv_history_at (history, i);
        raft_pacer_charge (self->moments.pacer, DTKV_COST_VISIT_NS);
        if (s_leads_away (event, self->path)) {
            return event->index;
        }
    }
    return NOW;
}

// --- the ends of the part ------------------------------------------------------------------------

static int s_refuse_lost (const s_search_t *self)
{
    return dtkv_refuse (self->view->why, DTKV_COMPACTED,
                        "the history of group %" PRIu32 " does not reach back that far",
                        self->view->tree->migration.group_id);
}

static int s_refuse_uncertain (const s_search_t *self)
{
    return dtkv_refuse (self->view->why, PROTOCOL_REASON_FOREIGN_INDEX,
                        "the clocks cannot show whether a write in group %" PRIu32
                        " came before or after that index",
                        self->view->tree->migration.group_id);
}

static int s_find_by_time (const s_search_t *self, dtkv_moment_t moment, uint64_t *index)
{
    if (moment.time_ms == 0) {
        return dtkv_refuse (
            self->view->why, PROTOCOL_REASON_FOREIGN_INDEX,
            "the history no longer shows the time of that index, or the clock has been set back");
    }
    moment.margin_ms = self->request->scan.margin_ms;
    switch (dtkv_moments_find (&self->moments, moment, index)) {
    case DTKV_MOMENT_LOST:
        return s_refuse_lost (self);
    case DTKV_MOMENT_UNCERTAIN:
        return s_refuse_uncertain (self);
    default:
        return 0;
    }
}

// No arrival after this index matters for the start. One that follows a departure may have brought only a
// directory above the path, and its source knows nothing of the time before.
static uint64_t s_find_stay_end (const s_search_t *self)
{
    const dtkv_switches_t *switches = self->view->switches;
    const s_ticket_t *ticket = &self->ticket;
    const uint64_t until = ticket->until ? ticket->until : NOW;
    for (uint32_t i = 0; ticket->start == FROM_TIME && i < switches->count; i++) {
        const dtkv_switch_t *moved = &switches->items[i];
        const dtkv_moment_t moment = {moved->wall_ms, .margin_ms = self->request->scan.margin_ms};
        if (!moved->is_arrival && moved->index < until &&
            dtkv_moment_follows (moment, ticket->from_ms) &&
            dtkv_switch_covers (moved, self->path.data, self->path.bytes)) {
            return moved->index;
        }
    }
    return until;
}

// The arrival that the ticket is about, or else the last one of the path; or NULL.
static const dtkv_switch_t *s_find_arrival (const s_search_t *self)
{
    const dtkv_switches_t *switches = self->view->switches;
    const s_ticket_t *ticket = &self->ticket;
    if (ticket->start != FROM_ARRIVAL) {
        return dtkv_switches_last_arrival (switches, self->path.data, self->path.bytes,
                                           s_find_stay_end (self));
    }
    for (uint32_t i = 0; i < switches->count; i++) {
        const dtkv_switch_t *moved = &switches->items[i];
        if (moved->is_arrival && moved->source_index == ticket->from &&
            s_is_below (self->path, (msgpack_slice_t){moved->path, moved->path_bytes})) {
            return moved;
        }
    }
    return NULL;
}

static bool s_began_before (const s_search_t *self, const dtkv_switch_t *arrival)
{
    const s_ticket_t *ticket = &self->ticket;
    const dtkv_moment_t moment = {ticket->from_ms, .margin_ms = self->request->scan.margin_ms};
    return ticket->start == FROM_INDEX
               ? ticket->from < arrival->frozen_index
               : ticket->start == FROM_TIME && !dtkv_moment_follows (moment, arrival->wall_ms);
}

static int s_find_creation (const s_search_t *self, uint64_t *from)
{
    const dtkv_history_t *history = self->view->history;
    for (uint64_t position = history->next; position > history->first; position--) {
        const dtkv_event_t *event = dtkv_history_at (history, position - 1);
        raft_pacer_charge (self->moments.pacer, DTKV_COST_VISIT_NS);
        if (event->before_bytes == 0 && event->path_bytes == self->path.bytes &&
            s_is_below (dtkv_event_path (event), self->path) && !dtkv_event_is_of_mount (event)) {
            *from = event->index - 1;
            return 0;
        }
    }
    return s_refuse_lost (self);
}

static int s_find_from (const s_search_t *self, const dtkv_switch_t *arrival, uint64_t *from)
{
    const s_ticket_t *ticket = &self->ticket;
    const dtkv_tree_t *tree = self->view->tree;
    const msgpack_slice_t hidden = {tree->hidden.path.data, tree->hidden.path.bytes};
    switch (ticket->start) {
    case FROM_TIME:
        // The part must include the departure, which refers forward again.
        return s_find_by_time (self,
                               (dtkv_moment_t){ticket->from_ms, ticket->from_anchor,
                                               .until = ticket->until ? ticket->until - 1 : 0},
                               from);
    case FROM_CREATION:
        return s_find_creation (self, from);
    case FROM_ARRIVAL:
        if (!arrival) { // The source may have switched just now.
            return tree->migration.arrival.attempt != 0 && s_is_below (self->path, hidden)
                       ? DTKV_BUSY
                       : s_refuse_lost (self);
        }
        *from = arrival->index;
        return 0;
    default:
        dt_assert (ticket->start == FROM_INDEX);
        *from = arrival && ticket->from < arrival->index ? arrival->index : ticket->from;
        return 0;
    }
}

// Whether the path was behind a mount point at an index. It then did not come along with an arrival there.
static bool s_was_mounted (const s_search_t *self, uint64_t index)
{
    const dtkv_history_t *history = self->view->history;
    for (uint64_t i = dtkv_history_find (history, index); i < history->next; i++) {
        const dtkv_event_t *event = dtkv_history_at (history, i);
        raft_pacer_charge (self->moments.pacer, DTKV_COST_VISIT_NS);
        if (dtkv_event_is_of_mount (event) && s_is_below (self->path, dtkv_event_path (event))) {
            return dtkv_image_group (dtkv_event_before (event), event->before_bytes) != 0;
        }
    }
    return false;
}

// Whether a removal had taken the path from this group before an index. It has left a mark then.
static bool s_was_removed (const s_search_t *self, uint64_t index)
{
    const dtkv_tree_t *tree = self->view->tree;
    const dtkv_mount_t *mark = dtkv_mounts_above (&tree->mounts, self->path.data, self->path.bytes);
    const dtkv_node_t *node =
        mark && mark->group == 0 ? dtkv_tree_find (tree, mark->path, mark->path_bytes) : NULL;
    return self->ticket.removed != 0 && node && dtkv_node_is_mount (node) &&
           node->modify_index < index;
}

// Refuse the ticket's indexes if they are foreign, and date those that the group gave out itself.
static int s_date (s_search_t *self, const dtkv_switch_t *arrival)
{
    s_ticket_t *ticket = &self->ticket;
    const uint64_t indexes[] = {ticket->from, ticket->to};
    uint64_t *const times[] = {&ticket->from_ms, &ticket->to_ms};
    dtkv_anchor_t *const anchors[] = {&ticket->from_anchor, &ticket->to_anchor};
    bool ends_elsewhere = false;
    for (size_t i = 2; i-- > 0 && !self->origin;) {
        if (*times[i] != 0) {
            continue;
        }
        const bool is_earlier = arrival && indexes[i] < arrival->index;
        if ((is_earlier && s_was_mounted (self, arrival->index) &&
             s_refer_to_origin (self, indexes[i], arrival->index)) ||
            (is_earlier && indexes[i] < arrival->frozen_index)) {
            continue;
        }
        const bool is_ahead = ticket->removed != 0 && (indexes[i] > self->view->applied_index ||
                                                       (i == 0 && ticket->from > ticket->until));
        if (is_ahead || dtkv_switches_is_foreign (self->view->switches, arrival, indexes[i])) {
            // Only an heir's removal has a higher index than all of the mounted group's.
            const uint64_t after =
                arrival && !is_earlier && ticket->removed != 0 ? arrival->index : indexes[i];
            if (s_refer_to_origin (self, indexes[i], after)) {
                continue;
            }
            return dtkv_refuse_foreign_index (self->view->why, indexes[i]);
        }
        if (s_was_removed (self, indexes[i])) {
            return dtkv_refuse_foreign_index (self->view->why, indexes[i]);
        }
        const bool is_strict = i == 0 && self->request->scan.margin_ms > 0;
        if (dtkv_moments_straddle (&self->moments, indexes[i], is_strict)) {
            return s_refuse_uncertain (self);
        }
        *times[i] =
            is_earlier ? arrival->wall_ms : dtkv_moments_time_of (&self->moments, indexes[i]);
        *anchors[i] = dtkv_moments_anchor_of (&self->moments, indexes[i]);
        if (i == 1) {
            ends_elsewhere = s_was_mounted (self, is_earlier ? arrival->index : ticket->to);
        }
    }
    // The group that had the path at the end cannot compare that index with its own, so it needs the times.
    if (ends_elsewhere && ticket->from_ms == 0) {
        return dtkv_refuse_foreign_index (self->view->why, ticket->to);
    }
    ticket->to = ends_elsewhere ? 0 : ticket->to;
    return 0;
}

// --- the other parts -----------------------------------------------------------------------------

static void s_refer_departures (const s_search_t *self)
{
    const dtkv_switches_t *switches = self->view->switches;
    uint64_t left = 0; // A directory that leaves after the path does not take it along.
    for (uint32_t i = 0; i < switches->count; i++) {
        const dtkv_switch_t *moved = &switches->items[i];
        if (moved->index <= self->part->from ||
            (self->part->ceiling != 0 && moved->index > self->part->to)) {
            continue;
        }
        s_ticket_t ticket = s_below (self, FROM_ARRIVAL);
        ticket.from = moved->index;
        if (dtkv_switch_covers (moved, self->path.data, self->path.bytes)) {
            const dtkv_event_t *back = s_next_unmount (self->part, self->view, self->path, left);
            const bool takes_path = left == 0 || (back && back->index < moved->index);
            // Otherwise it takes the mount point, and a removal may give the path to its group. That has
            // not happened if the way back has led to an earlier departure.
            const bool may_inherit = self->ticket.until == 0 || self->ticket.until >= moved->index;
            ticket.to = takes_path ? self->ticket.to : 0;
            if (!moved->is_arrival && (takes_path || may_inherit)) {
                s_refer_mounted (self, self->path, moved->peer, moved->index, ticket);
            }
            left = moved->is_arrival ? 0 : moved->index;
        } else if (!moved->is_arrival &&
                   dtkv_switch_is_below (moved, self->path.data, self->path.bytes)) {
            // A part that is empty may still have taken mount points along.
            ticket.to = moved->index > self->part->to ? moved->index : 0;
            s_refer_mounted (self, (msgpack_slice_t){moved->path, moved->path_bytes}, moved->peer,
                             moved->index, ticket);
        }
    }
}

// The mount points that led to an enclave have vanished when its directory arrived around it.
static void s_refer_enclaves (const s_search_t *self, const dtkv_switch_t *arrival)
{
    s_ticket_t ticket = s_below (self, FROM_TIME);
    ticket.until = arrival->index; // It may have left and come again since.
    msgpack_cursor_t cursor = dtkv_cursor_of (arrival->enclaves.data, arrival->enclaves.bytes);
    while (arrival->enclaves.bytes > 0 && msgpack_cursor_left (&cursor) > 0) {
        const msgpack_slice_t enclave = msgpack_cursor_bytes (&cursor);
        const bool is_inside = s_is_below (enclave, self->path);
        if (is_inside || s_is_below (self->path, enclave)) {
            s_refer (self, is_inside ? enclave : self->path, self->view->tree->migration.group_id,
                     ticket);
        }
    }
}

// Whether a mount point may have been there when the diff began.
static bool s_is_old (const s_search_t *self, msgpack_slice_t path, uint64_t modify_index)
{
    if (modify_index <= self->part->from) {
        return true;
    }
    const dtkv_switch_t *next =
        dtkv_switches_next (self->view->switches, path.data, path.bytes, modify_index);
    return next && next->is_arrival && next->path_bytes < path.bytes; // It came with its directory.
}

// `path` is that of the event, or that of the part if the event is above it.
static void s_refer_for_event (const s_search_t *self, const dtkv_event_t *event,
                               msgpack_slice_t path)
{
    const uint32_t before = dtkv_image_group (dtkv_event_before (event), event->before_bytes);
    const uint32_t after = dtkv_image_group (dtkv_event_after (event), event->after_bytes);
    if (before &&
        s_is_old (self, dtkv_event_path (event),
                  dtkv_image_modify_index (dtkv_event_before (event), event->before_bytes))) {
        s_refer_mounted (self, path, before, event->index, s_below (self, FROM_TIME));
        if (after) { // A mount point is changed a little later than its subtree moves on.
            s_refer_mounted (self, path, after, event->index, s_below (self, FROM_TIME));
        }
    }
    const bool mounts = after && event->before_bytes == 0;
    const bool unmounts = before && event->after_bytes == 0 && !s_is_removal (self, event);
    if ((mounts || unmounts) && event->index <= self->part->to) {
        // Unlike a move, these do not keep the indexes of the path rising.
        s_ticket_t ticket = s_below (self, FROM_CREATION);
        ticket.base += event->index;
        const bool has_moved =
            dtkv_switches_next (self->view->switches, path.data, path.bytes, event->index);
        s_refer_mounted (self, path, has_moved ? 0 : after, event->index, ticket);
    }
}

static void s_refer_mounts (const s_search_t *self)
{
    const dtkv_history_t *history = self->view->history;
    const dtkv_tree_t *tree = self->view->tree;
    const dt_ranked_t *mounts = &tree->mounts.items;
    for (uint64_t i = dtkv_history_find (history, self->part->from); i < history->next; i++) {
        const dtkv_event_t *event = dtkv_history_at (history, i);
        raft_pacer_charge (tree->pacer, DTKV_COST_VISIT_NS);
        const msgpack_slice_t path = dtkv_event_path (event);
        const bool is_inside = s_is_below (path, self->path);
        if (!(is_inside || s_is_below (self->path, path)) || !dtkv_event_is_of_mount (event) ||
            event == self->origin) {
            continue;
        }
        if (is_inside || (event->before_bytes > 0 && !self->part->refers_back) ||
            s_next_unmount (self->part, self->view, path, event->index)) {
            s_refer_for_event (self, event, is_inside ? path : self->path);
        }
    }
    const size_t end = dtkv_by_path_end (mounts, self->path.data, self->path.bytes);
    for (size_t i = dtkv_by_path_before (mounts, self->path.data, self->path.bytes); i < end; i++) {
        const dtkv_mount_t *mount = dt_ranked_at (mounts, i);
        const msgpack_slice_t path = {mount->path, mount->path_bytes};
        raft_pacer_charge (tree->pacer, DTKV_COST_ITEM_NS);
        if (mount->group == 0) {
            continue;
        }
        const dtkv_node_t *node = dtkv_tree_find (tree, path.data, path.bytes);
        dt_assert (node);
        dt_assert (dtkv_node_is_mount (node));
        if (s_is_old (self, path, node->modify_index)) {
            s_refer (self, path, mount->group, s_below (self, FROM_TIME));
        }
    }
}

// Whether another group had the path when the part began.
static bool s_began_elsewhere (const s_search_t *self, const dtkv_switch_t *next)
{
    return (next && next->is_arrival && next->index <= self->part->leaving) ||
           s_was_mounted (self, self->part->from);
}

static int s_find (s_search_t *self)
{
    const dtkv_view_t *view = self->view;
    dtkv_diff_part_t *part = self->part;
    const dtkv_switch_t *arrival = s_find_arrival (self);
    int code = self->ticket.start == FROM_INDEX ? s_date (self, arrival) : 0;
    if (self->ends_in_origin) {
        return code;
    }
    if (code == 0 && arrival && s_began_before (self, arrival)) {
        self->ticket.until = arrival->source_index;
        s_refer (self, self->path, arrival->peer, self->ticket);
        return 0;
    }
    if (self->origin) { // The whole subtree was here then, so the later parts need no earlier time.
        self->ticket.from_ms = dtkv_moments_time_of (&self->moments, self->origin->index);
        self->ticket.from_anchor = dtkv_moments_anchor_of (&self->moments, self->origin->index);
    }
    code = code ? code : s_find_from (self, arrival, &part->from);
    if (code != 0) {
        return code;
    }
    part->to = self->ticket.to ? self->ticket.to : view->applied_index;
    const uint64_t oldest = dtkv_history_oldest (view->history);
    const bool is_first = self->request->scan.ticket.bytes == 0;
    if (!view->history->bytes_max || part->from < oldest || (is_first && part->to < oldest)) {
        return is_first ? DTKV_COMPACTED : s_refuse_lost (self);
    }
    part->leaving = !is_first || view->switches->count ? s_find_leaving (self) : NOW;
    if (self->ticket.start == FROM_ARRIVAL && self->ticket.to != 0 && part->to < part->leaving &&
        (part->to > view->applied_index ||
         dtkv_switches_is_foreign (view->switches, arrival, part->to))) {
        return dtkv_refuse_foreign_index (view->why, part->to);
    }
    if (part->ceiling != 0) {
        part->to = part->leaving < view->applied_index ? part->leaving : view->applied_index;
    } else if (self->ticket.to == 0 && self->ticket.to_ms != NOW) {
        const dtkv_moment_t end = {self->ticket.to_ms, self->ticket.to_anchor, .is_end = true,
                                   .since = part->from};
        code = s_find_by_time (self, end, &part->to);
    }
    s_collect_unmounts (self);
    // What the heir has written since the removal must not be put below the ceiling.
    const dtkv_event_t *end = s_next_unmount (part, view, self->path, self->ticket.removed);
    if (part->ceiling != 0 && end && end->index == self->ticket.removed && end->index < part->to) {
        part->to = end->index;
    }
    // An end after the path has left is another group's index, which says nothing about later arrivals.
    const dtkv_switch_t *next =
        dtkv_switches_next (view->switches, self->path.data, self->path.bytes, part->from);
    if (next && !next->is_arrival && next->index < self->ticket.to &&
        !s_next_unmount (part, view, self->path, next->index)) {
        part->to = next->index;
    }
    s_refer_departures (self);
    s_refer_mounts (self);
    if (arrival && arrival->index == part->from && self->ticket.from < arrival->index) {
        s_refer_enclaves (self, arrival);
    }
    // Without events or a referral, the answer would say that nothing changed in that time.
    if (code == 0 && !part->refers_back && s_began_elsewhere (self, next)) {
        return dtkv_refuse (view->why, PROTOCOL_REASON_BEFORE_MOVE,
                            "the subtree has changed groups since then, and group %" PRIu32
                            " cannot show where it was; compare a directory above it",
                            view->tree->migration.group_id);
    }
    return code;
}

int dtkv_diff_part_find (dtkv_diff_part_t *self, const dtkv_view_t *view,
                         const dtkv_request_t *request)
{
    const msgpack_slice_t path = {request->path.data, request->path.bytes};
    s_search_t search = {self, view, request, path, .moments = dtkv_view_moments (view, path)};
    *self = (dtkv_diff_part_t){0};
    if (!s_read_ticket (&search.ticket, &request->scan)) {
        return DTKV_CLIENT_REQ_ERROR;
    }
    self->base = search.ticket.base;
    self->ceiling = search.ticket.ceiling;
    const int code = s_find (&search);
    dt_assert ((self->referral_count == 0) == (self->referrals.bytes == 0));
    return code == 0 && self->referrals.bytes > request->bytes_max
               ? dtkv_refuse (view->why, PROTOCOL_REASON_REPLY_TOO_LARGE,
                              "there are too many mount points below this path; compare smaller "
                              "subtrees one by one")
               : code;
}

void dtkv_diff_part_deinit (dtkv_diff_part_t *self)
{
    dt_buffer_deinit (&self->unmounts);
    dt_buffer_deinit (&self->referrals);
}

uint64_t dtkv_diff_part_order (const dtkv_diff_part_t *self, const dtkv_event_t *event)
{
    const uint64_t order = self->base + event->index;
    return self->ceiling != 0 && order > self->ceiling ? self->ceiling : order;
}

bool dtkv_diff_part_shows (const dtkv_diff_part_t *self, const dtkv_view_t *view,
                           const dtkv_event_t *event)
{
    const dtkv_switches_t *switches = view->switches;
    bool is_here = !dtkv_event_is_of_mount (event);
    if (!is_here || switches->count == 0) {
        return is_here;
    }
    raft_pacer_charge (view->tree->pacer, (uint64_t) switches->count * DTKV_COST_VISIT_NS);
    for (uint32_t i = 0; i < switches->count; i++) {
        const dtkv_switch_t *moved = &switches->items[i];
        if (event->index <= self->leaving && moved->index > self->leaving) {
            break;
        }
        if (moved->index > self->from &&
            dtkv_switch_covers (moved, event->path, event->path_bytes)) {
            if (moved->index >= event->index) {
                return is_here && !moved->is_arrival;
            }
            const dtkv_event_t *back =
                s_next_unmount (self, view, dtkv_event_path (event), moved->index);
            is_here = moved->is_arrival || (back && back->index <= event->index);
        }
    }
    return is_here;
}
