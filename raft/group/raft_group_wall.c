// The replicas of a group with timers for a time of day compare their wall clocks (ADR 0065).
//
// A message can be delayed, so it only proves that its sender's clock is ahead. Each replica therefore
// tells all others, and the node whose clock is behind raises the alarm. Such timers need feature
// level 11, so no older node gets this message.

#include "raft/group/raft_group_internal.h"
#include "transport/protocol/msgpack_cursor.h"
#include "transport/protocol/msgpack_writer.h"

#define REPEAT_NS (10 * INT64_C (1000000000))

void raft_group_tell_wall_time (raft_group_t *self)
{
    const int64_t now_ns = self->env->now_ns (self->env);
    const raft_term_t term = raft_core_last_term (self->core);
    if (!self->peers || (term == self->wall_told_term && now_ns - self->wall_told_ns < REPEAT_NS)) {
        return;
    }
    self->wall_told_term = term;
    self->wall_told_ns = now_ns;
    for (uint32_t i = 0; i < self->nodes.count; i++) {
        if (self->nodes.items[i].id == self->options.node_id) {
            continue;
        }
        peer_message_t *peer = peer_message_new ();
        peer->node_id = self->nodes.items[i].id;
        peer->group_id = self->options.group_id;
        peer->kind = RAFT_MESSAGE_WALL_TIME;
        peer->channel = PEER_CONTROL;
        msgpack_write_array (&peer->head, 1);
        msgpack_write_uint (&peer->head, (uint64_t) self->env->wall_ms (self->env));
        actor_answer (self->actor, self->peers, &peer->message);
    }
}

void raft_group_on_wall_time (raft_group_t *self, peer_message_t *peer)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, peer->data, peer->bytes);
    const bool has_time = msgpack_cursor_array (&cursor) > 0;
    const uint64_t wall_ms = msgpack_cursor_uint_max (&cursor, INT64_MAX / 2);
    if (has_time && cursor.rc == 0 && !peer->stranger && self->options.measures) {
        raft_wall_watch_compare (self->options.measures->wall, peer->node_id, (int64_t) wall_ms);
    }
    peer_message_destroy (&peer);
}
