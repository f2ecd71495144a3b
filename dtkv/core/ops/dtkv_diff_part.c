// A part is one stay of a path in a group (dtkv_stays.h). A diff begins with the present stay, and goes
// back along the chain until it has found both of its indexes. From there it goes forward, and each part
// follows all the keys that it has had: to the target of a move, and to the heir of a removal. A subtree
// that was mounted at the start has a chain of its own, in which the ends of the diff are found by time.
//
// The indexes of a key rise along its chain, so parts may overlap. A link that is missing is a refusal.

#include "dtkv/core/ops/dtkv_diff_part.h"

#include <inttypes.h>

#include "base/dt_assert.h"
#include "dtkv/core/modules/cross/dtkv_cross_state.h"
#include "dtkv/core/modules/migration/dtkv_migration.h"
#include "dtkv/core/ops/dtkv_definition.h"
#include "dtkv/core/tree/dtkv_past.h"
#include "dtkv/core/tree/dtkv_stays.h"
#include "dtkv/core/tree/dtkv_tie.h"
#include "raft/session/dtkv_cost.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_past.h"

#define NOW UINT64_MAX

// Which stay a ticket asks for.
typedef enum {
    WAY_LAST = 1,    // The group's last one. Clients know this number, and the next.
    WAY_CREATED = 3, // It began in order to be mounted.
    WAY_BACK,        // It ended with the link.
    WAY_ARRIVED,     // It began after the source had switched at the link.
    WAY_INHERITED,   // It began with the removal that the group voted for at the link.
    WAY_OUTER, // None: it had a directory above the path until the link, and may know an index.
} s_way_t;

typedef enum {
    CUT_TIME,    // It is found by its time and its anchor.
    CUT_INDEX,   // A group gave out the index while it had the path.
    CUT_OPEN,    // No group has claimed the index yet. The anchor, if any, says whom to ask last.
    CUT_OFFERED, // A group with a mount point above the path has dated it, in case none does.
} s_cut_kind_t;

// One end of the whole diff.
typedef struct {
    uint64_t kind; // An s_cut_kind_t.
    uint64_t index;
    uint64_t time_ms; // 0 if it is not known.
    dtkv_anchor_t anchor;
    bool is_given; // The client has named its time.
} s_cut_t;

typedef struct {
    uint64_t way;  // An s_way_t.
    uint64_t link; // For WAY_CREATED: how much longer the path is than that of the mount point.
    uint64_t base;
    s_cut_t from, to;
} s_ticket_t;

typedef struct {
    dtkv_diff_part_t *part;
    const dtkv_view_t *view;
    const dtkv_request_t *request;
    msgpack_slice_t path;
    dtkv_moments_t moments;
    s_ticket_t ticket;
    dtkv_stays_t stays;
    dtkv_stay_t stay;
} s_search_t;

int dtkv_refuse_foreign_index (dt_buffer_t *why, uint64_t index)
{
    return dtkv_refuse (why, PROTOCOL_REASON_FOREIGN_INDEX,
                        "index %" PRIu64
                        " belongs to another group than this path, or to a write that a "
                        "restore has undone; use an index that dtctl log shows for this path",
                        index);
}

dtkv_moments_t dtkv_view_moments (const dtkv_view_t *view, msgpack_slice_t path)
{
    return (dtkv_moments_t){.history = view->history,
                            .dates = view->dates,
                            .decisions = view->decisions,
                            .setbacks = view->setbacks,
                            .now_ms = view->wall_ms,
                            .group = view->tree->group_id,
                            .path = path,
                            .applied_index = view->applied_index,
                            .walks = &view->pasts->walks,
                            .pacer = view->tree->pacer};
}

static int s_refuse_lost (const s_search_t *self)
{
    if (self->request->scan.ticket.bytes == 0) {
        return DTKV_COMPACTED;
    }
    return dtkv_refuse (self->view->why, DTKV_COMPACTED,
                        "the history of group %" PRIu32 " does not reach back that far",
                        self->view->tree->group_id);
}

static int s_refuse_uncertain (const s_search_t *self)
{
    if (self->ticket.from.is_given || self->ticket.to.is_given) {
        return dtkv_refuse (self->view->why, PROTOCOL_REASON_FOREIGN_INDEX,
                            "a write in group %" PRIu32 " may have come before or after that time, "
                            "because it spans groups or a clock was set back; try a nearby time",
                            self->view->tree->group_id);
    }
    return dtkv_refuse (self->view->why, PROTOCOL_REASON_FOREIGN_INDEX,
                        "the clocks cannot show whether a write in group %" PRIu32
                        " came before or after that index",
                        self->view->tree->group_id);
}

// --- tickets -------------------------------------------------------------------------------------

enum { TICKET_NUMBERS_COUNT = 13 };

// The fields of a ticket, in the order of its encoding. The request's `marked` follow, if it has any.
#define TICKET_NUMBERS(ticket)                                                                     \
    {&(ticket)->way,                                                                               \
     &(ticket)->from.index,                                                                        \
     &(ticket)->to.index,                                                                          \
     &(ticket)->from.time_ms,                                                                      \
     &(ticket)->to.time_ms,                                                                        \
     &(ticket)->link,                                                                              \
     &(ticket)->base,                                                                              \
     &(ticket)->from.kind,                                                                         \
     &(ticket)->to.kind,                                                                           \
     &(ticket)->from.anchor.group,                                                                 \
     &(ticket)->from.anchor.index,                                                                 \
     &(ticket)->to.anchor.group,                                                                   \
     &(ticket)->to.anchor.index}

void dtkv_diff_part_read_marks (msgpack_slice_t ticket, uint64_t marked[2])
{
    msgpack_cursor_t cursor = dtkv_cursor_of (ticket.data, ticket.bytes);
    for (size_t i = 0; i < TICKET_NUMBERS_COUNT; i++) {
        (void) msgpack_cursor_uint (&cursor);
    }
    for (size_t i = 0; i < 2; i++) {
        const uint64_t index = msgpack_cursor_uint (&cursor);
        marked[i] = cursor.rc == 0 && protocol_past_is_marked (index) ? index : 0;
    }
}

static s_cut_t s_first_cut (uint64_t index, uint64_t marked)
{
    const uint64_t time_ms = protocol_past_time_ms (marked);
    return time_ms ? (s_cut_t){CUT_TIME, .time_ms = time_ms, .is_given = true}
                   : (s_cut_t){CUT_OPEN, .index = index};
}

static int s_read_ticket (s_search_t *self)
{
    const dtkv_scan_request_t *scan = &self->request->scan;
    s_ticket_t *ticket = &self->ticket;
    if (scan->ticket.bytes == 0) {
        *ticket = (s_ticket_t){WAY_LAST, .from = s_first_cut (scan->index, scan->marked[0]),
                               .to.time_ms = NOW};
        if (scan->to_index != 0 || protocol_past_time_ms (scan->marked[1]) != 0) {
            ticket->to = s_first_cut (scan->to_index, scan->marked[1]);
        }
        return 0;
    }
    msgpack_cursor_t cursor = dtkv_cursor_of (scan->ticket.data, scan->ticket.bytes);
    uint64_t *const numbers[] = TICKET_NUMBERS (ticket);
    _Static_assert (sizeof numbers / sizeof *numbers == TICKET_NUMBERS_COUNT, "the marks follow");
    for (size_t i = 0; i < TICKET_NUMBERS_COUNT; i++) {
        *numbers[i] = msgpack_cursor_uint (&cursor);
    }
    if ((scan->marked[0] | scan->marked[1]) != 0) {
        ticket->from.is_given = protocol_past_time_ms (msgpack_cursor_uint (&cursor)) != 0;
        ticket->to.is_given = protocol_past_time_ms (msgpack_cursor_uint (&cursor)) != 0;
    }
    const bool is_by_time = (ticket->way == WAY_LAST || ticket->way == WAY_CREATED) &&
                            ticket->from.kind == CUT_TIME && ticket->to.kind == CUT_TIME;
    const bool is_known = is_by_time || (ticket->way >= WAY_BACK && ticket->way <= WAY_OUTER);
    return msgpack_cursor_finished (&cursor) && is_known ? 0 : DTKV_CLIENT_REQ_ERROR;
}

static s_cut_t s_by_time (s_cut_t cut)
{
    return (s_cut_t){CUT_TIME, .time_ms = cut.time_ms, .anchor = cut.anchor,
                     .is_given = cut.is_given};
}

static s_ticket_t s_ticket_to (const s_search_t *self, s_way_t way, uint64_t link)
{
    const s_ticket_t *own = &self->ticket;
    return way < WAY_BACK
               ? (s_ticket_t){way, link, own->base, s_by_time (own->from), s_by_time (own->to)}
               : (s_ticket_t){way, link, own->base, own->from, own->to};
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
    const uint64_t *marked = self->request->scan.marked;
    for (size_t i = 0; i < 2 && (marked[0] | marked[1]) != 0; i++) {
        msgpack_write_uint (&encoded, marked[i]);
    }
    msgpack_write_array (out, 3);
    msgpack_write_bin (out, path.data, (uint32_t) path.bytes);
    msgpack_write_uint (out, group);
    msgpack_write_bin (out, encoded.data, (uint32_t) encoded.bytes);
    dt_buffer_deinit (&encoded);
    self->part->referral_count++;
}

// --- the stay ------------------------------------------------------------------------------------

static bool s_is_kind (const dtkv_turn_t *turn, dtkv_turn_kind_t kind)
{
    return turn && turn->kind == kind;
}

// The mount point or mark that redirects the path now; or NULL.
static const dtkv_mount_t *s_redirection (const s_search_t *self)
{
    return dtkv_mounts_above (&self->view->tree->mounts, self->path.data, self->path.bytes);
}

static bool s_is_asked_for (const s_search_t *self, const dtkv_turn_t *turn)
{
    switch (self->ticket.way) {
    case WAY_ARRIVED:
        return turn->kind == DTKV_TURN_ARRIVED && turn->peer_link == self->ticket.link;
    case WAY_INHERITED:
        return turn->kind == DTKV_TURN_INHERITED && turn->link == self->ticket.link;
    case WAY_BACK:
        return dtkv_turn_is_loss (turn) && turn->link == self->ticket.link;
    default:
        return dtkv_turn_is_loss (turn) && s_redirection (self);
    }
}

// Whether a directory was created as the parent of a subtree that has arrived. Its keys have no events then.
static bool s_has_received (const s_search_t *self, uint64_t created)
{
    const dtkv_switches_t *switches = self->view->switches;
    for (uint32_t i = 0; i < switches->count; i++) {
        const dtkv_switch_t *moved = &switches->items[i];
        if (moved->index > created &&
            dtkv_switch_is_below (moved, self->path.data, self->path.bytes)) {
            return moved->is_arrival;
        }
    }
    return false;
}

static int s_find_creation (s_search_t *self)
{
    const dtkv_history_t *history = self->view->history;
    for (uint64_t position = history->next; position > history->first; position--) {
        const dtkv_event_t *event = dtkv_history_at (history, position - 1);
        raft_pacer_charge (self->moments.pacer, DTKV_COST_VISIT_NS);
        if (event->before_bytes == 0 && event->path_bytes + self->ticket.link == self->path.bytes &&
            s_is_below (self->path, dtkv_event_path (event)) && !dtkv_event_is_of_mount (event)) {
            self->stay.end = dtkv_stays_at (&self->stays, event->index).end;
            self->ticket.from = (s_cut_t){CUT_INDEX, .index = event->index - 1};
            return s_has_received (self, event->index) ? s_refuse_lost (self) : 0;
        }
    }
    return s_refuse_lost (self);
}

// Whether the group has yet to carry out the transaction that it voted for at the link.
static bool s_is_to_commit (const s_search_t *self)
{
    const dtkv_hold_t *hold;
    for (size_t at = 0; (hold = dtkv_holds_at (&self->view->tree->cross->holds, at)); at++) {
        if (hold->ticket == self->ticket.link) {
            return hold->state != DTKV_HOLD_DECIDED;
        }
    }
    return false;
}

// Returns 0 or a refusal. The stay has no beginning if the group was asked as an heir, and is none.
static int s_find_stay (s_search_t *self)
{
    const s_ticket_t *ticket = &self->ticket;
    const dtkv_tree_t *tree = self->view->tree;
    if (ticket->way == WAY_CREATED) {
        return s_find_creation (self);
    }
    for (size_t i = self->stays.count; i-- > 0;) {
        const dtkv_turn_t *turn = &self->stays.turns[i];
        if (s_is_asked_for (self, turn)) {
            self->stay = dtkv_stays_at (&self->stays, turn->index - dtkv_turn_is_loss (turn));
            return 0;
        }
    }
    // The other group may have switched or committed just now.
    const bool is_arriving = tree->migration->arrival.attempt != 0 && s_redirection (self) &&
                             s_is_below (self->path, dtkv_slice_of (&tree->hidden.path));
    if (ticket->way == WAY_LAST) {
        self->stay = dtkv_stays_at (&self->stays, NOW);
        return is_arriving ? DTKV_BUSY : 0;
    }
    if (ticket->way == WAY_ARRIVED) {
        return is_arriving ? DTKV_BUSY : s_refuse_lost (self);
    }
    if (s_is_to_commit (self)) {
        return DTKV_BUSY;
    }
    const bool is_whole = self->view->history->bytes_max &&
                          ticket->link > dtkv_history_complete_after (self->view->history);
    return ticket->way == WAY_INHERITED && is_whole ? 0 : s_refuse_lost (self);
}

// --- the ends of the part ------------------------------------------------------------------------

// Note the time of an index of this group. False if a transaction may be on either side of it.
static bool s_date (const s_search_t *self, s_cut_t *cut)
{
    const bool is_strict = cut == &self->ticket.from && self->request->scan.margin_ms > 0;
    const bool is_certain = !dtkv_moments_straddle (&self->moments, cut->index, is_strict);
    cut->time_ms = is_certain ? dtkv_moments_time_of (&self->moments, cut->index) : 0;
    cut->anchor = dtkv_moments_anchor_of (&self->moments, cut->index);
    return is_certain;
}

// A removed directory has no index of its own for the state before the removal. So the indexes of the
// groups that had a mount point above it count too.
static void s_offer (const s_search_t *self, s_cut_t *cut, msgpack_slice_t directory,
                     uint64_t until)
{
    const dtkv_switches_t *switches = self->view->switches;
    const dtkv_switch_t *arrival =
        dtkv_switches_last_arrival (switches, directory.data, directory.bytes, until);
    if (cut->kind != CUT_OPEN || cut->index > until) {
        return;
    }
    if (arrival && cut->index < arrival->index) {
        cut->anchor =
            cut->anchor.group ? cut->anchor : (dtkv_anchor_t){arrival->peer, arrival->source_index};
    } else if (cut->index >= dtkv_history_oldest (self->view->history) &&
               !dtkv_switches_is_foreign (switches, NULL, cut->index)) {
        cut->kind = CUT_OFFERED;
        (void) s_date (self, cut);
    }
}

// Ask the group that had such a mount point before. Meanwhile, `base` names a group that has had the path.
static int s_refer_outer (const s_search_t *self, const s_cut_t *cut, uint64_t had_path)
{
    if (cut->anchor.group == 0) {
        return dtkv_refuse_foreign_index (self->view->why, cut->index);
    }
    s_ticket_t ticket = s_ticket_to (self, WAY_OUTER, cut->anchor.index);
    ticket.base = had_path;
    s_refer (self, self->path, (uint32_t) cut->anchor.group, ticket);
    return 0;
}

static int s_date_as_outer (s_search_t *self)
{
    s_ticket_t *ticket = &self->ticket;
    const dtkv_switch_t *moved = dtkv_switches_next (self->view->switches, self->path.data,
                                                     self->path.bytes, ticket->link - 1);
    if (!moved || moved->index != ticket->link) {
        return s_refuse_lost (self);
    }
    s_cut_t *const cuts[] = {&ticket->from, &ticket->to}, *open = NULL;
    for (size_t i = 0; i < 2; i++) {
        cuts[i]->anchor = cuts[i]->kind == CUT_OPEN ? (dtkv_anchor_t){0} : cuts[i]->anchor;
        s_offer (self, cuts[i], (msgpack_slice_t){moved->path, moved->path_bytes}, moved->index);
        open = cuts[i]->kind == CUT_OPEN ? cuts[i] : open;
    }
    const uint64_t had_path = ticket->base;
    if (open) {
        return s_refer_outer (self, open, had_path);
    }
    ticket->base = 0;
    s_refer (self, self->path, (uint32_t) had_path, s_ticket_to (self, WAY_LAST, 0));
    return 0;
}

// Claim an index if it is from this stay. One that is lower is left to the earlier stays.
static int s_claim (const s_search_t *self, s_cut_t *cut)
{
    const dtkv_turn_t *begin = self->stay.begin, *end = self->stay.end;
    const dtkv_switch_t *arrival = s_is_kind (begin, DTKV_TURN_ARRIVED) ? begin->moved : NULL;
    if (cut->kind < CUT_OPEN ||
        (begin && cut->index < (arrival ? arrival->frozen_index : begin->index))) {
        return 0;
    }
    const uint64_t index = dtkv_most (cut->index, begin ? begin->index : 0);
    const bool is_foreign = (end && index > end->index) ||
                            dtkv_switches_is_foreign (self->view->switches, arrival, cut->index);
    if (is_foreign || index < dtkv_history_oldest (self->view->history)) {
        if (cut->kind == CUT_OFFERED) {
            *cut = s_by_time (*cut);
            return 0;
        }
        return is_foreign || cut->anchor.group ? s_refer_outer (self, cut, self->moments.group)
                                               : s_refuse_lost (self);
    }
    *cut = (s_cut_t){CUT_INDEX, .index = index};
    if (!s_date (self, cut)) {
        return s_refuse_uncertain (self);
    }
    if (end && index < end->index) { // The path did not change between a vote and its commit.
        cut->index = dtkv_least (index, end->link);
    } else if (end && end->kind == DTKV_TURN_REMOVED) { // The heir has its share at another index.
        *cut = s_by_time (*cut);
    }
    return 0;
}

// Find a cut in this group's log, but not behind the stay. `since` is the lowest index that matters, or NOW.
static int s_locate (const s_search_t *self, const s_cut_t *cut, uint64_t since, uint64_t *index)
{
    const dtkv_turn_t *end = self->stay.end;
    *index = end ? end->index : self->view->applied_index;
    if (cut->kind == CUT_INDEX) {
        *index = end && cut->index > end->link ? end->index : cut->index;
        return 0;
    }
    if (cut->time_ms == NOW) {
        return 0;
    }
    if (cut->time_ms == 0) {
        return dtkv_refuse (
            self->view->why, PROTOCOL_REASON_FOREIGN_INDEX,
            "the history no longer shows the time of that index, or the clock has been set back");
    }
    // A state from before the group began is more likely a slip than a wish to remove everything.
    const bool is_listing = self->request->flags & PROTOCOL_FLAG_PREVIOUS;
    const dtkv_moment_t moment = {cut->time_ms,
                                  cut->anchor,
                                  self->request->scan.margin_ms,
                                  .is_given = cut->is_given,
                                  .needs_group = cut->is_given && !is_listing,
                                  .is_bounded = since != NOW,
                                  .since = since != NOW ? since : 0,
                                  .until = *index};
    switch (dtkv_moments_find (&self->moments, moment, index)) {
    case DTKV_MOMENT_LOST:
        return s_refuse_lost (self);
    case DTKV_MOMENT_UNCERTAIN:
        return s_refuse_uncertain (self);
    default:
        return 0;
    }
}

// --- the other parts -----------------------------------------------------------------------------

// Refer to the stay before a turn.
static void s_refer_back (s_search_t *self, const dtkv_turn_t *turn)
{
    s_cut_t *from = &self->ticket.from, *to = &self->ticket.to;
    const dtkv_turn_t *own = dtkv_turn_is_loss (turn) && turn != self->stay.end ? turn : NULL;
    if (!own && !turn->moved) {
        const uint8_t *top = turn->event->path, *dot = memrchr (top, '.', turn->event->path_bytes);
        const msgpack_slice_t parent = {top, dot ? (size_t) (dot - top) : 0};
        s_offer (self, from, parent, turn->index - 1);
        s_offer (self, to, parent, turn->index - 1);
        // A group that got the path by a mount does not know where it was before.
        const dtkv_turn_t *mount = dtkv_stays_at (&self->stays, turn->index - 1).begin;
        if (s_is_kind (mount, DTKV_TURN_MOUNTED) && from->kind != CUT_OPEN &&
            (from->anchor.group == self->moments.group
                 ? from->anchor.index < mount->index
                 : from->time_ms < dtkv_event_time_ms (mount->event))) {
            own = mount;
        }
    }
    if (own) { // A mount does not keep the indexes rising.
        *to = to->kind == CUT_INDEX ? s_by_time (*to) : *to;
        *from = from->kind == CUT_INDEX ? s_by_time (*from) : *from;
    }
    const uint32_t group = own ? self->moments.group : turn->peer;
    s_refer (self, self->path, turn->kind == DTKV_TURN_UNMOUNTED ? 0 : group,
             s_ticket_to (self, WAY_BACK, own ? own->link : turn->peer_link));
}

// Refer to the group that a plain `mount` has given a path. Its orders cannot be compared after a move.
static void s_refer_created (const s_search_t *self, msgpack_slice_t path,
                             const dtkv_event_t *mount)
{
    s_ticket_t ticket = s_ticket_to (self, WAY_CREATED, path.bytes - mount->path_bytes);
    ticket.base += mount->index;
    const bool has_moved =
        dtkv_switches_next (self->view->switches, path.data, path.bytes, mount->index);
    s_refer (self, path,
             has_moved ? 0 : dtkv_image_group (dtkv_event_after (mount), mount->after_bytes),
             ticket);
}

// The heir is one of the groups that have changed a directory above the path in the same transaction.
static void s_refer_heirs (const s_search_t *self)
{
    const msgpack_slice_t tie = dtkv_history_tie_of (self->view->history, self->stay.end->index);
    msgpack_cursor_t members = dtkv_cursor_of (tie.data, tie.bytes);
    for (dtkv_tie_member_t member; dtkv_tie_next (&members, &member);) {
        msgpack_cursor_t paths = dtkv_cursor_of (member.paths.data, member.paths.bytes);
        bool is_above = false;
        while (!is_above && paths.rc == 0 && msgpack_cursor_left (&paths) > 0) {
            is_above = s_is_below (self->path, msgpack_cursor_bytes (&paths));
        }
        if (is_above && member.group != self->moments.group) {
            s_refer (self, self->path, member.group,
                     s_ticket_to (self, WAY_INHERITED, member.ticket));
        }
    }
}

// Whether keys that left at an index may have changed elsewhere during the diff. Only writes are placed
// in time with certainty, so an end that was found by time rules nothing out.
static bool s_may_go_on (const s_search_t *self, uint64_t index)
{
    return index <= self->part->to || self->ticket.to.kind == CUT_TIME;
}

static void s_refer_forward (const s_search_t *self, const dtkv_turn_t *end)
{
    if (!s_may_go_on (self, end->index)) {
        return;
    }
    if (end->kind == DTKV_TURN_DEPARTED) {
        s_refer (self, self->path, end->peer, s_ticket_to (self, WAY_ARRIVED, end->link));
    } else if (end->kind == DTKV_TURN_REMOVED) {
        s_refer_heirs (self);
    } else if (end->kind != DTKV_TURN_MOUNTED || end->index <= self->part->from) {
        s_refer (self, self->path, 0, self->ticket);
    } else if (end->index <= self->part->to) {
        s_refer_created (self, self->path, end->event);
    }
}

// Refer to a subtree if it was mounted at the index `start`.
static void s_refer_mounted (const s_search_t *self, dtkv_switch_mount_t mount, uint64_t start)
{
    raft_pacer_charge (self->moments.pacer, DTKV_COST_ITEM_NS);
    if (mount.group != 0 && mount.modify_index <= start && s_is_below (mount.path, self->path)) {
        s_refer (self, mount.path, mount.group, s_ticket_to (self, WAY_LAST, 0));
    }
}

// A mount point that was there at the start has changed since, has left in a directory, or is still there.
// The next three functions take these cases in turn. `start` is 0 if an earlier part has done so.
static void s_refer_for_events (const s_search_t *self, uint64_t start, uint64_t after,
                                uint64_t last)
{
    const dtkv_history_t *history = self->view->history;
    size_t at = 0;
    for (const dtkv_event_t *event; (event = dtkv_history_next_of_mount (history, &at));) {
        dtkv_switch_mount_t mount = {
            dtkv_event_path (event),
            .group = dtkv_image_group (dtkv_event_before (event), event->before_bytes)};
        raft_pacer_charge (self->moments.pacer, DTKV_COST_VISIT_NS);
        if (event->index <= after || event->index > last || mount.path.bytes == self->path.bytes ||
            !s_is_below (mount.path, self->path)) {
            continue;
        }
        if (mount.group != 0) {
            mount.modify_index =
                dtkv_image_modify_index (dtkv_event_before (event), event->before_bytes);
            s_refer_mounted (self, mount, start);
            mount.group = dtkv_image_group (dtkv_event_after (event), event->after_bytes);
            s_refer_mounted (self, mount, start); // A repair may lead it elsewhere without a move.
        }
        if (event->index <= self->part->to &&
            (dtkv_event_mounts (event) || dtkv_event_unmounts (history, event))) {
            s_refer_created (self, mount.path, event);
        }
    }
}

static void s_refer_for_departures (const s_search_t *self, uint64_t start, uint64_t after,
                                    uint64_t last)
{
    const dtkv_switches_t *switches = self->view->switches;
    for (uint32_t i = 0; i < switches->count; i++) {
        const dtkv_switch_t *moved = &switches->items[i];
        if (moved->is_arrival || moved->index <= after || moved->index > last) {
            continue;
        }
        msgpack_cursor_t cursor = dtkv_cursor_of (moved->mounts.data, moved->mounts.bytes);
        for (dtkv_switch_mount_t mount; dtkv_switch_next_mount (&cursor, &mount);) {
            s_refer_mounted (self, mount, start);
        }
        if (dtkv_switch_is_below (moved, self->path.data, self->path.bytes) &&
            s_may_go_on (self, moved->index)) {
            s_ticket_t ticket = s_ticket_to (self, WAY_ARRIVED, moved->index);
            ticket.to = s_by_time (ticket.to);
            s_refer (self, (msgpack_slice_t){moved->path, moved->path_bytes}, moved->peer, ticket);
        }
    }
}

static void s_refer_for_tree (const s_search_t *self, uint64_t start)
{
    const dtkv_tree_t *tree = self->view->tree;
    const dt_ranked_t *mounts = &tree->mounts.items;
    const size_t end = dtkv_by_path_end (mounts, self->path.data, self->path.bytes);
    for (size_t i = dtkv_by_path_before (mounts, self->path.data, self->path.bytes); i < end; i++) {
        s_refer_mounted (self, dtkv_switch_mount_at (tree, i), start);
    }
}

// --- the part ------------------------------------------------------------------------------------

// Whether the path had left before the part began, by a turn that the history has lost.
static bool s_had_left (const s_search_t *self)
{
    const dtkv_mount_t *mark = self->stay.end ? NULL : s_redirection (self);
    const dtkv_node_t *node =
        mark ? dtkv_tree_find (self->view->tree, mark->path, mark->path_bytes) : NULL;
    return mark && (!node || mark->group != 0 || node->modify_index <= self->part->from);
}

// Answer for the stay from the index `start` on, which may be before it.
static int s_answer (s_search_t *self, uint64_t start)
{
    const dtkv_history_t *history = self->view->history;
    const dtkv_turn_t *begin = self->stay.begin, *end = self->stay.end;
    dtkv_diff_part_t *part = self->part;
    const bool is_later = begin && start < begin->index;
    // The write that removes a directory may put new keys in its place.
    part->from = is_later ? begin->index - (begin->kind == DTKV_TURN_INHERITED) : start;
    part->base = self->ticket.base;
    part->ceiling = end ? end->link : NOW;
    if (!history->bytes_max || part->from < dtkv_history_oldest (history) || s_had_left (self)) {
        return s_refuse_lost (self);
    }
    const int code = s_locate (self, &self->ticket.to, part->from, &part->to);
    if (code != 0) {
        return code;
    }
    // The directory has been made again since that mount, or the heir's index is not above the removal's.
    if ((self->ticket.way == WAY_CREATED && part->to <= part->from) ||
        (is_later && begin->index <= begin->peer_link)) {
        return s_refuse_uncertain (self);
    }
    const uint64_t last = end ? end->index : NOW, after = dtkv_least (part->from, last - 1);
    s_refer_for_events (self, is_later ? 0 : after, after, last);
    s_refer_for_departures (self, is_later ? 0 : after, after, last);
    if (end) {
        s_refer_forward (self, end);
    } else if (!is_later) {
        s_refer_for_tree (self, after);
    }
    return 0;
}

// The result is before the stay if the start of the diff is.
static int s_locate_start (const s_search_t *self, uint64_t *start)
{
    const dtkv_turn_t *begin = self->stay.begin;
    const bool is_whole = begin && begin->index > dtkv_history_complete_after (self->view->history);
    return s_locate (self, &self->ticket.from, is_whole ? begin->index - 1 : NOW, start);
}

int dtkv_diff_part_locate (const dtkv_view_t *view, const dtkv_request_t *request, uint64_t time_ms,
                           uint64_t *index)
{
    const msgpack_slice_t path = {request->path.data, request->path.bytes};
    s_search_t search = {NULL, view, request, path, .moments = dtkv_view_moments (view, path)};
    search.ticket.from = s_first_cut (0, PROTOCOL_PAST_TIME | time_ms);
    dtkv_stays_init (&search.stays, &search.moments, view->switches);
    search.stay = dtkv_stays_at (&search.stays, NOW);
    int code = s_locate_start (&search, index);
    if (code == 0 && search.stay.begin && *index < search.stay.begin->index) {
        code = dtkv_refuse (view->why, PROTOCOL_REASON_BEFORE_MOVE,
                            "the subtree has changed groups since then");
    }
    dtkv_stays_deinit (&search.stays);
    return code;
}

static int s_find (s_search_t *self)
{
    s_ticket_t *ticket = &self->ticket;
    int code = s_find_stay (self);
    const dtkv_turn_t *begin = self->stay.begin;
    if (code != 0 || (ticket->way == WAY_INHERITED && !begin)) {
        return code;
    }
    const bool may_go_back = ticket->way == WAY_LAST || ticket->way == WAY_BACK;
    if (may_go_back && s_is_kind (self->stay.end, DTKV_TURN_PASSED)) {
        s_refer_back (self, self->stay.end);
        return 0;
    }
    code = s_claim (self, &ticket->to);
    code = code || self->part->referral_count ? code : s_claim (self, &ticket->from);
    if (code != 0 || self->part->referral_count > 0) {
        return code;
    }
    uint64_t start = 0;
    if (ticket->from.kind < CUT_OPEN && ticket->to.kind < CUT_OPEN) {
        code = s_locate_start (self, &start);
    }
    if (code == 0 && may_go_back && begin && start < begin->index) {
        s_refer_back (self, begin);
        return 0;
    }
    return code ? code : s_answer (self, start);
}

int dtkv_diff_part_find (dtkv_diff_part_t *self, const dtkv_view_t *view,
                         const dtkv_request_t *request)
{
    const msgpack_slice_t path = {request->path.data, request->path.bytes};
    s_search_t search = {self, view, request, path, .moments = dtkv_view_moments (view, path)};
    *self = (dtkv_diff_part_t){0};
    dtkv_stays_init (&search.stays, &search.moments, view->switches);
    int code = s_read_ticket (&search);
    code = code                             ? code
           : search.ticket.way == WAY_OUTER ? s_date_as_outer (&search)
                                            : s_find (&search);
    dtkv_stays_deinit (&search.stays);
    dt_assert ((self->referral_count == 0) == (self->referrals.bytes == 0));
    return code == 0 && self->referrals.bytes > request->bytes_max
               ? dtkv_refuse (view->why, PROTOCOL_REASON_REPLY_TOO_LARGE,
                              "there are too many mount points below this path; compare smaller "
                              "subtrees one by one")
               : code;
}

void dtkv_diff_part_deinit (dtkv_diff_part_t *self)
{
    dt_buffer_deinit (&self->referrals);
}

uint64_t dtkv_diff_part_order (const dtkv_diff_part_t *self, const dtkv_event_t *event)
{
    return self->base + dtkv_least (event->index, self->ceiling);
}
