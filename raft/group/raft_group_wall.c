// The replicas of a group tell each other their wall clocks, for raft_clocks.h (docs/design/raft.md).
//
//     [ wall-ms, purpose, confirmed-ms, asked-ms ]
//
// An answer repeats the question's asked-ms, which shows how long it took.
//
// A candidate's question precedes its request for votes, so it has answers before it writes an entry. In a
// group with timers for a time of day, followers ask too, and a node that is behind another raises the alarm.

#include "raft/group/raft_group_internal.h"
#include "transport/protocol/msgpack_codec.h"

#define MS           INT64_C (1000000)
#define REPEAT_NS    (10000 * MS)
#define ASK_AGAIN_NS (2000 * MS)

// Any other purpose is an answer too.
typedef enum { PURPOSE_TELL = 0, PURPOSE_ASK = 1 } s_purpose_t;

typedef struct {
    uint64_t wall_ms, purpose, confirmed_ms, asked_ms;
} s_message_t;

static void s_ms (msgpack_codec_t codec, uint64_t *ms)
{
    msgpack_codec_u64 (codec, ms);
    msgpack_codec_require (codec, *ms <= INT64_MAX / 4);
}

static void s_message (msgpack_codec_t codec, s_message_t *self)
{
    (void) msgpack_codec_enter (codec, 4, 0);
    s_ms (codec, &self->wall_ms);
    msgpack_codec_u64 (codec, &self->purpose);
    s_ms (codec, &self->confirmed_ms);
    s_ms (codec, &self->asked_ms);
}

static int64_t s_passed_ms (const raft_group_t *self)
{
    return (self->env->now_ns (self->env) + dt_env_suspended_ns (self->env)) / MS;
}

static void s_send (raft_group_t *self, raft_node_id_t node_id, s_purpose_t purpose,
                    int64_t asked_ms)
{
    const raft_clocks_t *clocks = &self->wall.clocks;
    const int64_t confirmed_ms = clocks->is_confirmed ? s_passed_ms (self) + clocks->offset_ms : 0;
    peer_message_t *peer = peer_message_new ();
    peer->node_id = node_id;
    peer->group_id = self->options.group_id;
    peer->kind = RAFT_MESSAGE_WALL_TIME;
    peer->channel = PEER_CONTROL;
    s_message (msgpack_writing (&peer->head),
               &(s_message_t){(uint64_t) self->env->wall_ms (self->env), purpose,
                              (uint64_t) confirmed_ms, (uint64_t) asked_ms});
    actor_answer (self->actor, self->peers, &peer->message);
}

static void s_ask (raft_group_t *self, raft_node_id_t node_id)
{
    s_send (self, node_id, PURPOSE_ASK, s_passed_ms (self));
}

static bool s_can_ask (const raft_group_t *self)
{
    return self->peers && self->core && raft_core_founded_level (self->core) > 0;
}

// Whether other clocks have a say.
static bool s_has_other_voters (const raft_group_t *self)
{
    return s_can_ask (self) && raft_core_config (self->core)->config.voters.count > 1;
}

static bool s_is_in_doubt (const raft_group_t *self)
{
    return !raft_clocks_agree (&self->wall.clocks) && s_has_other_voters (self) &&
           raft_core_role (self->core) == RAFT_LEADER;
}

uint64_t raft_group_wall_ms (raft_group_t *self, int64_t passed_ns)
{
    raft_group_wall_t *wall = &self->wall;
    const int64_t own_ms = self->env->wall_ms (self->env);
    if (self->options.measures) {
        raft_wall_watch_see (self->options.measures->wall, passed_ns, own_ms);
    }
    if (!s_has_other_voters (self)) {
        wall->clocks.has_started = false;
    }
    wall->must_ask |= raft_clocks_see (&wall->clocks, own_ms - passed_ns / MS);
    return (uint64_t) (passed_ns / MS + wall->clocks.offset_ms);
}

int64_t raft_group_wall_shift_ms (const raft_group_t *self)
{
    const bool asks = self->wall.has_timers || raft_core_role (self->core) == RAFT_LEADER;
    return asks ? self->wall.clocks.offset_ms - self->wall.clocks.own_offset_ms : 0;
}

bool raft_group_awaits_clocks (const raft_group_t *self)
{
    return self->wall.has_timers && !self->wall.has_heard && s_has_other_voters (self);
}

int64_t raft_group_wall_due_ns (const raft_group_t *self)
{
    return self->wall.has_timers && s_is_in_doubt (self) ? self->wall.round_ns + ASK_AGAIN_NS
                                                         : RAFT_NEVER_NS;
}

void raft_group_note_wall_timers (raft_group_t *self, bool has_timers)
{
    self->wall.must_ask |= has_timers && !self->wall.had_timers;
    self->wall.had_timers |= has_timers;
    self->wall.has_timers = has_timers;
}

void raft_group_retell_wall_time (raft_group_t *self, raft_node_id_t node_id)
{
    if (self->wall.has_timers && s_can_ask (self) &&
        raft_config_is_member (&raft_core_config (self->core)->config, node_id)) {
        s_ask (self, node_id);
    }
}

void raft_group_compare_clocks (raft_group_t *self, int64_t now_ns, bool has_applied)
{
    raft_group_wall_t *wall = &self->wall;
    const raft_role_t role = raft_core_role (self->core);
    if (!wall->has_timers && role != RAFT_LEADER && role != RAFT_CANDIDATE) {
        return;
    }
    const raft_term_t term = raft_core_term (self->core);
    const int64_t waited_ns = now_ns - wall->round_ns;
    const bool is_due = wall->must_ask || term != wall->round_term ||
                        (has_applied && waited_ns >= REPEAT_NS) ||
                        (waited_ns >= ASK_AGAIN_NS && s_is_in_doubt (self));
    if (!is_due || !s_can_ask (self)) {
        return;
    }
    wall->must_ask = false;
    wall->had_timers = wall->has_timers;
    wall->round_term = term;
    wall->round_ns = now_ns;
    for (uint32_t i = 0; i < self->nodes.count; i++) {
        if (self->nodes.items[i].id != self->options.node_id) {
            s_ask (self, self->nodes.items[i].id);
        }
    }
}

static void s_hear (raft_group_t *self, const raft_clock_reading_t *reading, bool is_answer)
{
    raft_group_wall_t *wall = &self->wall;
    if (wall->has_timers && self->options.measures) {
        raft_wall_watch_compare (self->options.measures->wall, reading->node_id, reading->wall_ms);
    }
    if (!s_has_other_voters (self)) {
        return;
    }
    const raft_clocks_group_t group = {self->options.node_id,
                                       &raft_core_config (self->core)->config.voters,
                                       (int64_t) self->last_wall_ms};
    (void) raft_group_wall_ms (self, reading->passed_ms * MS);
    raft_clocks_hear (&wall->clocks, &group, reading);
    wall->has_heard |= wall->clocks.count > 0 ||
                       (is_answer && raft_node_list_has (group.voters, reading->node_id));
    if (wall->has_timers && raft_core_role (self->core) == RAFT_LEADER) {
        raft_group_propose_clock (self); // A timer may be due by now.
    }
}

void raft_group_on_wall_time (raft_group_t *self, peer_message_t *peer)
{
    const msgpack_codec_t codec = MSGPACK_READING (peer->data, peer->bytes);
    s_message_t message;
    s_message (codec, &message);
    if (codec.in->rc == 0 && !peer->stranger) {
        const bool is_answer = message.purpose != PURPOSE_ASK;
        const int64_t asked_ms = (int64_t) message.asked_ms, passed_ms = s_passed_ms (self);
        const raft_clock_reading_t reading = {
            .node_id = peer->node_id,
            .wall_ms = (int64_t) message.wall_ms,
            .confirmed_ms = (int64_t) message.confirmed_ms,
            .passed_ms = passed_ms,
            .is_prompt =
                is_answer && asked_ms <= passed_ms && passed_ms - asked_ms < RAFT_WALL_JUMP_MS,
        };
        s_hear (self, &reading, is_answer);
        if (!is_answer) {
            s_send (self, peer->node_id, PURPOSE_TELL, asked_ms);
        }
    }
    peer_message_destroy (&peer);
}
