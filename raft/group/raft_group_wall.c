// The replicas of a group with timers for a time of day compare their wall clocks (ADR 0065).
//
// A message can be delayed, so it only proves that its sender's clock is ahead. Each replica therefore
// tells all others, and the node whose clock is behind raises the alarm. Such timers need feature
// level 11, so no older node gets this message.
//
// The receiver answers with its own time. If most voters have answered that the leader's clock is ahead,
// the leader goes by their clocks, and keeps asking them until the difference is gone. A delayed answer
// only makes timers late.
//
// A message is lost unless both nodes have reached each other, and a quiet group does not repeat it. So
// a replica also asks each node that it reaches. Whichever of two replicas asks last gets through, and
// the answer completes the comparison. A wrong clock may have fired all timers by then, so the
// comparing outlasts them.

#include "raft/group/raft_group_internal.h"
#include "transport/protocol/msgpack_cursor.h"
#include "transport/protocol/msgpack_writer.h"

#define MS           INT64_C (1000000)
#define REPEAT_NS    (10000 * MS)
#define ASK_AGAIN_NS (2000 * MS)

typedef enum {
    PURPOSE_TELL = 0, // The answer to a time that was not ahead.
    PURPOSE_ASK = 1,  // The receiver answers in any case.
    PURPOSE_WARN = 2, // The answer to a time that was ahead.
} s_purpose_t;

static void s_send (raft_group_t *self, raft_node_id_t node_id, s_purpose_t purpose)
{
    peer_message_t *peer = peer_message_new ();
    peer->node_id = node_id;
    peer->group_id = self->options.group_id;
    peer->kind = RAFT_MESSAGE_WALL_TIME;
    peer->channel = PEER_CONTROL;
    msgpack_write_array (&peer->head, purpose == PURPOSE_TELL ? 1 : 2);
    msgpack_write_uint (&peer->head, (uint64_t) self->env->wall_ms (self->env));
    if (purpose != PURPOSE_TELL) {
        msgpack_write_uint (&peer->head, purpose);
    }
    actor_answer (self->actor, self->peers, &peer->message);
}

int64_t raft_group_wall_due_ns (const raft_group_t *self)
{
    const bool asks = self->wall.is_ahead && self->leader == self->options.node_id;
    return asks ? self->wall.told_ns + ASK_AGAIN_NS : RAFT_NEVER_NS;
}

void raft_group_note_wall_timers (raft_group_t *self, const machine_applied_t *applied)
{
    self->wall.has_timers = applied->wall_due_ms != UINT64_MAX;
    if (applied->used_wall_time) {
        self->wall.until_ns = self->env->now_ns (self->env) + RAFT_WALL_ALARM_MS * MS;
    }
}

static bool s_compares (const raft_group_t *self)
{
    const raft_group_wall_t *wall = &self->wall;
    return self->peers && (wall->has_timers ||
                           (wall->until_ns != 0 && self->env->now_ns (self->env) < wall->until_ns));
}

void raft_group_retell_wall_time (raft_group_t *self, raft_node_id_t node_id)
{
    const raft_config_at_t *at = raft_core_config (self->core);
    if (s_compares (self) && at && raft_config_is_member (&at->config, node_id)) {
        s_send (self, node_id, PURPOSE_ASK);
    }
}

void raft_group_tell_wall_time (raft_group_t *self)
{
    raft_group_wall_t *wall = &self->wall;
    if (!s_compares (self)) {
        return;
    }
    const int64_t now_ns = self->env->now_ns (self->env);
    const raft_term_t term = raft_core_last_term (self->core);
    if (term == wall->told_term && now_ns - wall->told_ns < REPEAT_NS &&
        now_ns < raft_group_wall_due_ns (self)) {
        return;
    }
    wall->told_term = term;
    wall->told_ns = now_ns;
    for (uint32_t i = 0; i < self->nodes.count; i++) {
        if (self->nodes.items[i].id != self->options.node_id) {
            s_send (self, self->nodes.items[i].id, PURPOSE_ASK);
        }
    }
}

void raft_group_limit_wall_time (raft_group_t *self, raft_event_t *event)
{
    raft_group_wall_t *wall = &self->wall;
    wall->is_ahead = false;
    if (wall->clocks.count == 0 || !wall->has_timers || !raft_core_config (self->core)) {
        return;
    }
    const uint64_t wall_ms = (uint64_t) raft_clocks_limit (
        &wall->clocks, &raft_core_config (self->core)->config.voters, (int64_t) event->wall_ms,
        (event->now_ns + event->suspended_ns) / MS);
    wall->is_ahead = wall_ms != event->wall_ms;
    event->wall_ms = wall_ms;
}

static void s_hear (raft_group_t *self, raft_node_id_t node_id, int64_t wall_ms, uint64_t purpose)
{
    const dt_env_t *env = self->env;
    const raft_clock_reading_t reading = {
        .node_id = node_id,
        .wall_ms = wall_ms,
        .own_wall_ms = env->wall_ms (env),
        .passed_ms = (env->now_ns (env) + dt_env_suspended_ns (env)) / MS,
        .is_warning = purpose == PURPOSE_WARN,
    };
    if (wall_ms - reading.own_wall_ms >= RAFT_WALL_JUMP_MS && purpose != PURPOSE_WARN) {
        s_send (self, node_id, PURPOSE_WARN);
    } else if (purpose == PURPOSE_ASK) {
        s_send (self, node_id, PURPOSE_TELL);
    }
    const raft_config_at_t *at = self->core ? raft_core_config (self->core) : NULL;
    if (!at) {
        return;
    }
    raft_clocks_hear (&self->wall.clocks, &at->config.voters, &reading);
    if (self->wall.is_ahead) { // A timer may be due by now.
        raft_group_propose_clock (self);
    }
}

void raft_group_on_wall_time (raft_group_t *self, peer_message_t *peer)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, peer->data, peer->bytes);
    const uint32_t elements = msgpack_cursor_array (&cursor);
    const uint64_t wall_ms = msgpack_cursor_uint_max (&cursor, INT64_MAX / 2);
    const uint64_t purpose = elements > 1 ? msgpack_cursor_uint (&cursor) : PURPOSE_TELL;
    if (elements > 0 && cursor.rc == 0 && !peer->stranger && self->options.measures) {
        raft_wall_watch_compare (self->options.measures->wall, peer->node_id, (int64_t) wall_ms);
        s_hear (self, peer->node_id, (int64_t) wall_ms, purpose);
    }
    peer_message_destroy (&peer);
}
