// The operator, who starts and cancels moves. It knows where the subtrees really are when it decides,
// but its request may arrive much later.

#include "base/dt_assert.h"
#include "tests/sim/sim_moves_internal.h"

#define MS SIM_CLUSTER_MS

enum { AIM_WITHIN_MS = 30, CANCEL_WITHIN_MS = 80, LAGS_FOR_MS = 500 };

void sim_moves_tempt (sim_moves_t *self, uint32_t group)
{
    if (self->cluster->calm || self->aims_one_in == 0) {
        return;
    }
    if (self->laggard && !self->postponed.tree && sim_moves_chance (self, 3)) {
        self->laggard->start_ns = sim_moves_within (self, MS (AIM_WITHIN_MS));
        self->laggard = NULL;
    }
    if (sim_moves_chance (self, self->laggard ? 2 : 2 * self->aims_one_in)) {
        sim_moves_send (self, SIM_MOVES_NOBODY, sim_moves_leader (self, group),
                        (protocol_request_t){.operation = PROTOCOL_SNAPSHOT_TAKE, .group = group});
    }
    if (self->victim != 0 || !sim_moves_chance (self, self->aims_one_in)) {
        return;
    }
    self->victim = sim_moves_chance (self, 3) ? sim_moves_any_host (self, group)
                                              : sim_moves_leader (self, group);
    self->cluster->next_fault_ns =
        sim_moves_within (self, MS (AIM_WITHIN_MS) / (sim_moves_chance (self, 2) ? 10 : 1));
    self->totals->aimed++;
}

static void s_say_reply (sim_moves_t *self, sim_moves_client_t *client,
                         const protocol_reply_t *reply)
{
    sim_say (self, "%s of move %u: code %u %.*s", protocol_operation_name (client->call.operation),
             client->call.key, reply->code, (int) reply->message.bytes,
             reply->message.data ? (const char *) reply->message.data : "");
    if (reply->code != DTKV_SUCCESS && reply->code != DTKV_MOVED &&
        reply->code != -DT_ERR_BAD_CHANGE && reply->code != -DT_ERR_CHANGE_BUSY) {
        sim_moves_unexpected (self, client, reply);
    }
}

static void s_on_started (sim_moves_t *self, sim_moves_client_t *client,
                          const protocol_reply_t *reply)
{
    const sim_moves_move_t *move = &self->moves[client->call.key];
    s_say_reply (self, client, reply);
    if (reply->code != DTKV_SUCCESS) {
        self->totals->refusals++;
        return;
    }
    self->totals->back += move->target == move->holder;
    self->totals->onward += move->holder != 0 && move->target != move->holder;
    if (sim_moves_chance (self, 4)) {
        client->next_ns = sim_moves_within (self, MS (CANCEL_WITHIN_MS));
    }
}

// The group that holds the directory above a subtree; 0 in the middle of a switch.
static uint32_t s_parent_group (const sim_moves_tree_t *tree)
{
    return tree->parent ? tree->parent->home : SIM_MOVES_FIRST_GROUP;
}

void sim_moves_start (sim_moves_t *self, const sim_moves_tree_t *tree, uint32_t target)
{
    dt_assert (self->moves_count < SIM_MOVES_TOKENS_MAX);
    uint32_t token = ++self->moves_count;
    uint32_t holder = s_parent_group (tree) == tree->home ? 0 : s_parent_group (tree);
    if (holder == 0 && tree->parent && sim_moves_chance (self, 8)) {
        holder = SIM_MOVES_FIRST_GROUP; // It may be out of date: it has held the parent once.
    }
    self->moves[token] =
        (sim_moves_move_t){.tree = tree, .source = tree->home, .target = target, .holder = holder};
    sim_say (self, "move %u: %s from group %u to %u, holder %u", token, tree->path, tree->home,
             target, holder);
    if (self->uses_plans) {
        sim_moves_submit (self, &self->moves[token]);
        return;
    }
    sim_moves_call_t call = {.operation = PROTOCOL_SUBTREE_MOVE,
                             .group = tree->home,
                             .done = s_on_started,
                             .key = token};
    dt_buffer_t *body = sim_moves_call (self, &self->clients[SIM_MOVES_OPERATOR], call, 4);
    msgpack_write_text (body, tree->path);
    msgpack_write_uint (body, target);
    msgpack_write_uint (body, holder);
    msgpack_write_uint (body, token);
}

static void s_on_cancelled (sim_moves_t *self, sim_moves_client_t *client,
                            const protocol_reply_t *reply)
{
    sim_moves_move_t *move = &self->moves[client->call.key];
    s_say_reply (self, client, reply);
    move->is_cancelled = move->is_cancelled || reply->code == DTKV_SUCCESS;
    if (move->is_cancelled && move->has_switched) {
        sim_fail (self, "move %u is cancelled after it has switched", client->call.key);
    }
}

static void s_cancel (sim_moves_t *self, uint32_t group)
{
    const uint64_t token = self->groups[group].token;
    sim_moves_call_t call = {.operation = PROTOCOL_SUBTREE_CANCEL,
                             .group = group,
                             .done = s_on_cancelled,
                             .key = token <= self->moves_count ? (uint32_t) token : 0};
    msgpack_write_uint (sim_moves_call (self, &self->clients[SIM_MOVES_OPERATOR], call, 1), token);
}

// Ask one of the two groups whether the latest move is possible, whatever has become of it.
static void s_check (sim_moves_t *self)
{
    const sim_moves_move_t *move = &self->moves[self->moves_count];
    sim_moves_call_t call = {.operation = PROTOCOL_SUBTREE_CHECK,
                             .group = sim_moves_chance (self, 2) ? move->source : move->target,
                             .done = s_say_reply,
                             .key = self->moves_count};
    dt_buffer_t *body = sim_moves_call (self, &self->clients[SIM_MOVES_OPERATOR], call, 4);
    msgpack_write_text (body, move->tree->path);
    msgpack_write_uint (body, move->source);
    msgpack_write_uint (body, move->target);
    msgpack_write_uint (body, move->holder);
}

// A group that is moving this subtree out, or any subtree if `tree` is NULL; 0 if there is none.
static uint32_t s_find_source (const sim_moves_t *self, const sim_moves_tree_t *tree)
{
    for (uint32_t id = 1; id <= self->cluster->groups_count; id++) {
        const sim_moves_group_t *group = &self->groups[id];
        if (group->leaving && (!tree || group->leaving == tree)) {
            return id;
        }
    }
    return 0;
}

// A group cannot take a subtree if it mounts another group above the path.
static bool s_is_hopeless (const sim_moves_tree_t *tree, uint32_t target)
{
    return tree->parent && target != tree->parent->home && target == SIM_MOVES_FIRST_GROUP;
}

// 0 if the operator does nothing this time.
static uint32_t s_draw_target (sim_moves_t *self, const sim_moves_tree_t *tree)
{
    uint32_t count = self->spares_groups && tree == self->trees ? 2 : self->cluster->groups_count;
    dt_assert (count > 1);
    uint32_t steps = (uint32_t) dt_random_between (&self->random, 1, count - 1);
    uint32_t target = (tree->home - 1 + steps) % count + 1;
    return s_is_hopeless (tree, target) && !sim_moves_chance (self, 5) ? 0 : target;
}

// A leader keeps its log for followers that it has heard from lately. So a follower has to go down
// well before a move if it is to be sent a snapshot from the middle of that move.
static bool s_make_laggard (sim_moves_t *self, uint32_t group)
{
    sim_cluster_node_t *node = &self->cluster->nodes[sim_moves_any_host (self, group) - 1];
    if (!node->node || node->id == sim_moves_leader (self, group)) {
        return false;
    }
    sim_say (self, "node %u loses power, and falls behind in group %u", node->id, group);
    int64_t now_ns = sim_cluster_now_ns (self->cluster);
    int64_t silent_ns = MS (self->cluster->options.election_timeout_ms) * 3 / 2;
    sim_cluster_node_end (node, sim_node_crash, 1);
    node->start_ns = now_ns + silent_ns + MS (LAGS_FOR_MS);
    self->laggard = node;
    self->clients[SIM_MOVES_OPERATOR].next_ns = now_ns + silent_ns;
    return true;
}

static bool s_may_start (const sim_moves_t *self, const sim_moves_tree_t *tree)
{
    return tree->home != 0 && s_parent_group (tree) != 0 &&
           s_find_source (self, self->moves_overlap ? tree : NULL) == 0;
}

static void s_move_any (sim_moves_t *self)
{
    const sim_moves_tree_t *tree = &self->trees[dt_random_below (&self->random, SIM_MOVES_TREES)];
    uint32_t target = s_may_start (self, tree) ? s_draw_target (self, tree) : 0;
    if (target == 0) {
        return;
    }
    if (self->aims_one_in != 0 && sim_moves_chance (self, self->aims_one_in) &&
        s_make_laggard (self, sim_moves_chance (self, 3) ? tree->home : target)) {
        self->postponed = (sim_moves_move_t){.tree = tree, .target = target};
    } else {
        sim_moves_start (self, tree, target);
    }
}

void sim_moves_operate (sim_moves_t *self)
{
    self->clients[SIM_MOVES_OPERATOR].next_ns = sim_moves_within (self, self->operator_pause_ns);
    const sim_moves_move_t postponed = self->postponed;
    self->postponed.tree = NULL;
    uint32_t source = s_find_source (self, NULL);
    if (postponed.tree && s_may_start (self, postponed.tree)) {
        sim_moves_start (self, postponed.tree, postponed.target);
    } else if (self->uses_plans && sim_moves_tend_plans (self)) {
        return;
    } else if (!self->uses_plans && source != 0 && sim_moves_chance (self, 3)) {
        s_cancel (self, source);
    } else if (self->moves_count > 0 && sim_moves_chance (self, 10)) {
        s_check (self);
    } else {
        s_move_any (self);
    }
}
