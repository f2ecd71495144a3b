#include "dtkv/cluster/crossing/cross_orphans.h"

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "raft/core/raft_room.h"
#include "raft/session/dtkv_helpers.h"
#include "transport/protocol/protocol_holds.h"

enum { QUIET_ROUNDS = 3 }; // An older coordinator touches its holds in every round.

typedef struct {
    const cross_port_t *port;
    dt_by_id_t *open;
    uint32_t group;
    dtkv_hold_t hold;    // Without its slices.
    uint32_t unanswered; // Of the steps that commit the other groups.
    bool has_failed;     // One of those has.
} s_orphan_t;

void cross_orphans_suspect (const dtkv_holds_t *holds, dt_buffer_t *suspects)
{
    const dtkv_hold_t *hold;
    for (size_t at = 0; (hold = dtkv_holds_at (holds, at)); at++) {
        if (hold->quiet_rounds + 1 >= QUIET_ROUNDS) {
            msgpack_write_uint (suspects, hold->node);
            msgpack_write_uint (suspects, hold->id);
        }
    }
}

void cross_orphans_spare (dtkv_holds_t *holds, msgpack_slice_t ids)
{
    msgpack_cursor_t cursor = dtkv_cursor_of (ids.data, holds->items.count > 0 ? ids.bytes : 0);
    for (uint64_t id; (id = msgpack_cursor_uint (&cursor)) != 0;) {
        dtkv_hold_t *hold = dtkv_holds_find (holds, id);
        if (hold) {
            hold->quiet_rounds = 0;
        }
    }
}

void cross_orphans_find (dtkv_holds_t *holds, dt_buffer_t *orphans)
{
    dtkv_hold_t *hold;
    for (size_t at = 0; (hold = dtkv_holds_at (holds, at)); at++) {
        if (++hold->quiet_rounds >= (hold->state == DTKV_HOLD_DOUBTFUL ? 1 : QUIET_ROUNDS)) {
            hold->quiet_rounds = 0;
            const dtkv_hold_t copy = {.id = hold->id,
                                      .ticket = hold->ticket,
                                      .since = hold->since,
                                      .stamp = hold->stamp,
                                      .state = hold->state,
                                      .home = hold->home,
                                      .forced = hold->forced,
                                      .tie.bytes = hold->tie.bytes,
                                      .body.bytes =
                                          hold->state == DTKV_HOLD_DECIDED ? hold->body.bytes : 0};
            dt_buffer_append (orphans, &copy, sizeof copy);
            dt_buffer_append (orphans, hold->body.data, copy.body.bytes);
            dt_buffer_append (orphans, hold->tie.data, copy.tie.bytes);
        }
    }
}

// A hold that an operator ends by force gets another key, so that it does not wait for a silent home.
// If two holds should ever have the same key, one waits for the other.
static uint64_t s_key (uint32_t group, const dtkv_hold_t *hold)
{
    return hold->id + ((uint64_t) group << 40) + ((uint64_t) hold->forced << 32);
}

static void s_end (s_orphan_t *self)
{
    const void *taken = dt_by_id_take (self->open, s_key (self->group, &self->hold));
    dt_assert (taken == self); // Otherwise nobody would ask about this hold again.
    free (self);
}

static void s_send (s_orphan_t *self, uint32_t group, dtkv_cross_step_t step, cross_heard_fn *fn)
{
    // The record of a decision goes only when all other groups have committed.
    dt_assert (step.kind != DTKV_CROSS_FORGET || (self->unanswered == 0 && !self->has_failed));
    step.needs = RAFT_ROOM_NONE;
    step.id = self->hold.id;
    self->port->send (self->port->argument, group, &step, fn, self);
}

// A step that came late may have made a second hold for a transaction. Only the one that has voted counts.
static bool s_is_listed (const s_orphan_t *self, msgpack_slice_t list)
{
    msgpack_cursor_t cursor = dtkv_cursor_of (list.data, list.bytes);
    bool is_listed = false;
    while (msgpack_cursor_left (&cursor) > 0) {
        const bool is_group = msgpack_cursor_uint (&cursor) == self->group;
        is_listed |= msgpack_cursor_uint (&cursor) == self->hold.ticket && is_group;
    }
    return is_listed;
}

static void s_on_answer (void *argument, const cross_heard_t *heard)
{
    s_orphan_t *self = argument;
    dt_assert (self->hold.state != DTKV_HOLD_WAITING);
    dt_assert (self->hold.state != DTKV_HOLD_DECIDED);
    const dtkv_verdict_t *verdict = heard->verdict;
    dtkv_cross_step_t step = {.kind = DTKV_CROSS_RELEASE, .ticket = self->hold.ticket};
    if (verdict && verdict->kind == DTKV_VERDICT_COMMITTED && s_is_listed (self, verdict->list)) {
        step.kind = DTKV_CROSS_COMMIT;
        step.tie = verdict->tie;
        step.stamp = verdict->stamp;
        step.decided_index = verdict->decided_index;
    } else if (!verdict && !self->port->is_abandoned (self->port->argument, self->hold.home)) {
        step.kind = DTKV_CROSS_DOUBT;
    }
    if (step.kind != DTKV_CROSS_DOUBT || self->hold.state != DTKV_HOLD_DOUBTFUL) {
        s_send (self, self->group, step, NULL);
    }
    s_end (self);
}

static void s_on_committed (void *argument, const cross_heard_t *heard)
{
    s_orphan_t *self = argument;
    dt_assert (self->unanswered > 0);
    self->has_failed |=
        heard && !heard->verdict && !self->port->is_abandoned (self->port->argument, heard->group);
    if (--self->unanswered > 0) {
        return;
    }
    if (!self->has_failed) {
        uint8_t id[MSGPACK_HEADER_BYTES_MAX];
        const size_t bytes = (size_t) (msgpack_put_uint (id, self->hold.id) - id);
        s_send (self, self->group,
                (dtkv_cross_step_t){.kind = DTKV_CROSS_FORGET, .forgotten = {id, bytes}}, NULL);
    }
    s_end (self);
}

static void s_commit_others (s_orphan_t *self, msgpack_cursor_t list, msgpack_slice_t tie)
{
    dt_assert (self->hold.state == DTKV_HOLD_DECIDED);
    self->unanswered = 1;
    while (msgpack_cursor_left (&list) > 0) {
        const uint32_t group = (uint32_t) msgpack_cursor_uint (&list);
        const uint64_t ticket = msgpack_cursor_uint (&list);
        self->unanswered++;
        s_send (self, group,
                (dtkv_cross_step_t){.kind = DTKV_CROSS_COMMIT,
                                    .ticket = ticket,
                                    .tie = tie,
                                    .stamp = self->hold.stamp,
                                    .decided_index = self->hold.decided_index},
                s_on_committed);
    }
    s_on_committed (self, NULL);
}

void cross_orphans_resolve (const cross_port_t *port, dt_by_id_t *open, uint32_t group,
                            const dt_buffer_t *orphans)
{
    for (size_t at = 0; at < orphans->bytes;) {
        dtkv_hold_t hold;
        memcpy (&hold, orphans->data + at, sizeof hold);
        const uint8_t *body = orphans->data + at + sizeof hold;
        at += sizeof hold + hold.body.bytes + hold.tie.bytes;
        if (dt_by_id_find (open, s_key (group, &hold))) {
            continue;
        }
        s_orphan_t *self = dt_malloc (sizeof *self);
        *self = (s_orphan_t){.port = port, .open = open, .group = group, .hold = hold};
        dt_by_id_add (open, s_key (group, &hold), self);
        if (self->hold.state == DTKV_HOLD_DECIDED) {
            s_commit_others (self, dtkv_cursor_of (body, self->hold.body.bytes),
                             (msgpack_slice_t){body + self->hold.body.bytes, self->hold.tie.bytes});
        } else if (self->hold.state == DTKV_HOLD_WAITING) {
            s_send (self, group, (dtkv_cross_step_t){.kind = DTKV_CROSS_DOUBT}, NULL);
            s_end (self);
        } else if (self->hold.forced != PROTOCOL_FORCED_NO) {
            const bool commits = self->hold.forced == PROTOCOL_FORCED_COMMIT;
            s_send (self, group,
                    (dtkv_cross_step_t){.kind = commits ? DTKV_CROSS_COMMIT : DTKV_CROSS_RELEASE,
                                        .ticket = self->hold.ticket},
                    NULL);
            s_end (self);
        } else {
            s_send (self, self->hold.home,
                    (dtkv_cross_step_t){.kind = DTKV_CROSS_ASK, .since = self->hold.since},
                    s_on_answer);
        }
    }
}
