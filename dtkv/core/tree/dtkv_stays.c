#include "dtkv/core/tree/dtkv_stays.h"

#include <stdlib.h>

#include "dtkv/core/tree/dtkv_tie.h"
#include "raft/session/dtkv_cost.h"
#include "raft/session/dtkv_helpers.h"
#include "raft/session/dtkv_path.h"

bool dtkv_event_mounts (const dtkv_event_t *event)
{
    return event->before_bytes == 0 &&
           dtkv_image_group (dtkv_event_after (event), event->after_bytes) != 0;
}

// Unlike an unmount, a removal is a transaction with the mounted group.
bool dtkv_event_unmounts (const dtkv_history_t *history, const dtkv_event_t *event)
{
    return dtkv_event_unmounted_group (event) &&
           dtkv_history_tie_of (history, event->index).bytes == 0;
}

// The index in a group's own log at which it agreed to a transaction; 0 if it had no share in it.
static uint64_t s_find_vote (msgpack_slice_t tie, uint32_t group)
{
    msgpack_cursor_t cursor = dtkv_cursor_of (tie.data, tie.bytes);
    for (dtkv_tie_member_t member; dtkv_tie_next (&cursor, &member);) {
        if (member.group == group) {
            return member.ticket;
        }
    }
    return 0;
}

// A removal ends the mount points in the directory, and then leaves a mark if that was mounted itself.
static void s_add_event (dt_buffer_t *turns, const dtkv_moments_t *moments,
                         const dtkv_event_t *event)
{
    const msgpack_slice_t tie = dtkv_history_tie_of (moments->history, event->index);
    dtkv_turn_t *last = turns->bytes ? (dtkv_turn_t *) (turns->data + turns->bytes) - 1 : NULL;
    dtkv_turn_t turn = {.index = event->index,
                        .link = tie.bytes ? s_find_vote (tie, moments->group) : event->index,
                        .peer = dtkv_event_unmounted_group (event),
                        .event = event};
    if (dtkv_event_mounts (event)) {
        turn.kind = DTKV_TURN_MOUNTED;
    } else if (turn.peer != 0) {
        turn.kind = tie.bytes ? DTKV_TURN_INHERITED : DTKV_TURN_UNMOUNTED;
        turn.peer_link = s_find_vote (tie, turn.peer);
    } else if (tie.bytes == 0 || event->after_bytes == 0) {
        return;
    } else if (last && last->index == event->index) {
        last->kind = last->peer ? DTKV_TURN_PASSED : DTKV_TURN_REMOVED;
        return;
    } else {
        turn.kind = DTKV_TURN_REMOVED;
    }
    dt_buffer_append (turns, &turn, sizeof turn);
}

static bool s_moves (const dtkv_switch_t *moved, const dtkv_moments_t *moments)
{
    const msgpack_slice_t path = moments->path;
    bool moves = dtkv_switch_covers (moved, path.data, path.bytes);
    msgpack_cursor_t cursor = dtkv_cursor_of (moved->mounts.data, moved->mounts.bytes);
    for (dtkv_switch_mount_t mount; moves && dtkv_switch_next_mount (&cursor, &mount);) {
        raft_pacer_charge (moments->pacer, DTKV_COST_VISIT_NS);
        moves = !dtkv_path_is_below (path.data, path.bytes, mount.path.data, mount.path.bytes);
    }
    return moves;
}

static int s_compare (const void *one, const void *other)
{
    const dtkv_turn_t *a = one, *b = other;
    return (a->index > b->index) - (a->index < b->index);
}

void dtkv_stays_init (dtkv_stays_t *self, const dtkv_moments_t *moments,
                      const dtkv_switches_t *switches)
{
    const msgpack_slice_t path = moments->path;
    dt_buffer_t turns = {0};
    size_t at = 0;
    for (const dtkv_event_t *event; (event = dtkv_history_next_of_mount (moments->history, &at));) {
        raft_pacer_charge (moments->pacer, DTKV_COST_VISIT_NS);
        if (dtkv_path_is_below (path.data, path.bytes, event->path, event->path_bytes)) {
            s_add_event (&turns, moments, event);
        }
    }
    for (uint32_t i = 0; i < switches->count; i++) {
        const dtkv_switch_t *moved = &switches->items[i];
        const dtkv_turn_t turn = {moved->is_arrival ? DTKV_TURN_ARRIVED : DTKV_TURN_DEPARTED,
                                  .index = moved->index,
                                  .link = moved->index,
                                  .peer = moved->peer,
                                  .peer_link = moved->source_index,
                                  .moved = moved};
        if (s_moves (moved, moments)) {
            dt_buffer_append (&turns, &turn, sizeof turn);
        }
    }
    *self = (dtkv_stays_t){(dtkv_turn_t *) turns.data, turns.bytes / sizeof (dtkv_turn_t)};
    if (self->count > 1) {
        qsort (self->turns, self->count, sizeof *self->turns, s_compare);
    }
}

void dtkv_stays_deinit (dtkv_stays_t *self)
{
    free (self->turns);
}

dtkv_stay_t dtkv_stays_at (const dtkv_stays_t *self, uint64_t index)
{
    size_t at = 0;
    while (at < self->count && self->turns[at].index <= index) {
        at++;
    }
    return (dtkv_stay_t){at > 0 ? &self->turns[at - 1] : NULL,
                         at < self->count ? &self->turns[at] : NULL};
}
