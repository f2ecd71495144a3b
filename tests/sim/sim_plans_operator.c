// What the operator asks of the cluster as a whole. Its ideas mostly make sense for the newest
// catalog, but it does not wait for one plan to end before it submits the next.

#include <stdio.h>

#include "dtkv/cluster/catalog/cluster_lineage.h"
#include "tests/sim/sim_plans_internal.h"
#include "transport/protocol/protocol_operation.h"

enum { IDEAS_OPEN_MAX = 6, QUEUE_MAX = 3, NODES_LEAST = 3 };

// --- plans ---------------------------------------------------------------------------------------

static bool s_is_same_goal (const cluster_goal_t *one, const cluster_goal_t *other)
{
    return one->kind == other->kind && one->flags == other->flags && one->node == other->node &&
           one->successor == other->successor && one->replicas == other->replicas;
}

void sim_plans_see_accepted (sim_plans_t *self, const protocol_reply_t *reply)
{
    cluster_plan_t plan;
    msgpack_cursor_t cursor = sim_wire_fields (reply);
    cluster_wire_read_plan (&plan, &cursor);
    if (cursor.rc == 0 && plan.id == 0) {
        return; // It was a dry run.
    }
    if (cursor.rc != 0 || plan.token == 0 || plan.token > self->submits_count ||
        !s_is_same_goal (&plan.goal, &self->submits[plan.token - 1].goal)) {
        sim_fail (self, "plan_submit is answered with a plan that nobody has submitted");
        return;
    }
    sim_plans_submit_t *submit = &self->submits[plan.token - 1];
    if (submit->id != 0 && submit->id != plan.id && submit->generation == self->newest.generation) {
        sim_fail (self, "one request was accepted as plan %u and as plan %u", (unsigned) submit->id,
                  (unsigned) plan.id);
    }
    submit->id = plan.id;
}

static void s_on_submitted (sim_plans_t *self, const sim_plans_ask_t *ask,
                            const protocol_reply_t *reply)
{
    (void) ask;
    self->totals->refusals += reply && reply->code != 0;
}

static void s_ask_for_plan (sim_plans_t *self, const cluster_goal_t *goal, uint64_t token,
                            bool is_dry_run)
{
    sim_plans_ask_t ask = {.operation = PROTOCOL_PLAN_SUBMIT, .done = s_on_submitted};
    sim_wire_write_plan (&ask.body, goal, token, is_dry_run);
    sim_plans_ask (self, &ask);
    sim_say (self, "request %u: %s%s node=%u successor=%u flags=%u replicas=%u",
             (unsigned) self->serials, is_dry_run ? "dry run of " : "",
             cluster_plan_kind_name (goal->kind), goal->node, goal->successor, goal->flags,
             goal->replicas);
}

void sim_plans_submit (sim_plans_t *self, const cluster_goal_t *goal)
{
    if (self->submits_count == SIM_PLANS_SUBMITS_MAX) {
        return;
    }
    self->submits[self->submits_count++] =
        (sim_plans_submit_t){.goal = *goal,
                             .submitted_ns = sim_cluster_now_ns (self->cluster),
                             .active = sim_plans_in_state (self, CLUSTER_NODE_ACTIVE),
                             .generation = self->newest.generation};
    if (goal->flags & CLUSTER_PLAN_SHRINK) {
        self->may_shrink |= sim_nodes_of (goal->node);
    }
    s_ask_for_plan (self, goal, self->submits_count, false);
}

// The nodes that could be added.
static sim_nodes_t s_spare (const sim_plans_t *self)
{
    sim_nodes_t nodes = sim_plans_in_state (self, CLUSTER_NODE_NEW) |
                        sim_plans_in_state (self, CLUSTER_NODE_DRAINED);
    return nodes & ~sim_nodes_of (self->stranger) & ~sim_plans_lost (self);
}

// The lost machines that the catalog still counts on, and that no plan is about to remove.
static sim_nodes_t s_dead (const sim_plans_t *self)
{
    sim_nodes_t dead = sim_plans_lost (self) & (sim_plans_in_state (self, CLUSTER_NODE_ACTIVE) |
                                                sim_plans_in_state (self, CLUSTER_NODE_DRAINING) |
                                                sim_plans_in_state (self, CLUSTER_NODE_DRAINED));
    // A command that was under way during a removal may have made the removed node a voter.
    for (uint32_t i = 0; i < self->cluster->groups_count; i++) {
        if (sim_plans_group_lives (self, &self->groups[i])) {
            dead |=
                self->groups[i].committed.voters & sim_plans_in_state (self, CLUSTER_NODE_REMOVED);
        }
    }
    for (size_t i = 0; i < self->newest.plans_count; i++) {
        const cluster_plan_t *plan = &self->newest.plans[i];
        if (!cluster_plan_has_ended (plan) &&
            (plan->goal.kind == CLUSTER_PLAN_REMOVE || plan->goal.kind == CLUSTER_PLAN_REPLACE)) {
            dead &= ~sim_nodes_of (plan->goal.node);
        }
    }
    return dead;
}

static cluster_goal_t s_draw_departure (sim_plans_t *self, uint32_t kind)
{
    sim_nodes_t active = sim_plans_in_state (self, CLUSTER_NODE_ACTIVE);
    cluster_goal_t goal = {.kind = kind, .node = sim_plans_any (self, active)};
    sim_nodes_t drained = sim_plans_in_state (self, CLUSTER_NODE_DRAINED);
    if (kind == CLUSTER_PLAN_REMOVE && drained && sim_plans_chance (self, 2)) {
        goal.node = sim_plans_any (self, drained);
    } else if (kind == CLUSTER_PLAN_REPLACE) {
        bool is_spare = s_spare (self) && !sim_plans_chance (self, 6);
        goal.successor = sim_plans_any (self, is_spare ? s_spare (self) : active);
    } else if (!self->loses_machines && sim_plans_chance (self, 4)) {
        // A group that has shrunk might not survive the loss of a machine.
        goal.flags = CLUSTER_PLAN_SHRINK;
    }
    return goal;
}

static cluster_goal_t s_draw_goal (sim_plans_t *self)
{
    static const uint32_t kinds[] = {CLUSTER_PLAN_ADD,     CLUSTER_PLAN_ADD,    CLUSTER_PLAN_ADD,
                                     CLUSTER_PLAN_DRAIN,   CLUSTER_PLAN_DRAIN,  CLUSTER_PLAN_REMOVE,
                                     CLUSTER_PLAN_REPLACE, CLUSTER_PLAN_BALANCE};
    uint32_t kind = kinds[dt_random_below (&self->random, sizeof kinds / sizeof *kinds)];
    bool is_small = sim_nodes_count (sim_plans_in_state (self, CLUSTER_NODE_ACTIVE)) <= NODES_LEAST;
    if (is_small && s_spare (self) && !sim_plans_chance (self, 4)) {
        kind = CLUSTER_PLAN_ADD;
    } else if (kind == CLUSTER_PLAN_ADD && !s_spare (self)) {
        kind = is_small ? CLUSTER_PLAN_BALANCE : CLUSTER_PLAN_DRAIN;
    }
    if (kind != CLUSTER_PLAN_ADD && kind != CLUSTER_PLAN_BALANCE) {
        return s_draw_departure (self, kind);
    }
    cluster_goal_t goal = {.kind = kind};
    goal.node = kind == CLUSTER_PLAN_ADD ? sim_plans_any (self, s_spare (self)) : 0;
    if (sim_plans_chance (self, 5)) {
        goal.flags = kind == CLUSTER_PLAN_ADD ? CLUSTER_PLAN_EMPTY : CLUSTER_PLAN_LEADERS_ONLY;
    } else if (sim_plans_chance (self, 4)) {
        goal.replicas = sim_plans_chance (self, 4) ? 5 : 3;
    }
    return goal;
}

static void s_repair (sim_plans_t *self)
{
    cluster_goal_t goal = {.kind = CLUSTER_PLAN_REMOVE,
                           .node = sim_plans_any (self, s_dead (self))};
    if (s_spare (self) && self->repairs % 4 < 2) {
        goal.kind = CLUSTER_PLAN_REPLACE;
        goal.successor = sim_plans_any (self, s_spare (self));
    } else if (self->cluster->calm && self->repairs % 4 == 3) {
        goal.flags = CLUSTER_PLAN_SHRINK; // The remaining nodes may be too few.
    }
    self->repairs++;
    sim_plans_submit (self, &goal);
}

void sim_plans_repair (sim_plans_t *self)
{
    if (s_dead (self) && sim_plans_asks_open (self) == 0) {
        s_repair (self);
    }
}

// With access rules, the catalog does not believe in a group that is only on new nodes and is not mounted.
static sim_nodes_t s_hosts_of_unlisted (const sim_plans_t *self, const sim_plans_group_t *group)
{
    const cluster_catalog_t *catalog = &self->newest;
    bool is_unlisted =
        catalog->rules.in_force && sim_plans_group_lives (self, group) &&
        (group->committed.voters & ~sim_plans_in_state (self, CLUSTER_NODE_NEW)) == 0;
    for (size_t i = 0; i < catalog->mounts_count; i++) {
        is_unlisted &= catalog->mounts[i].group != group->id;
    }
    return is_unlisted ? group->committed.voters : 0;
}

void sim_plans_add_left_out (sim_plans_t *self)
{
    sim_nodes_t nodes = 0;
    for (uint32_t i = 0; i < self->cluster->groups_count; i++) {
        nodes |= s_hosts_of_unlisted (self, &self->groups[i]);
    }
    // A new node is not told of a rebuilt catalog, so it keeps its replica of the old one.
    for (uint32_t i = 0; i < self->catalogs_count; i++) {
        nodes |= self->catalogs[i].id != self->newest.group.id ? self->catalogs[i].hosts : 0;
    }
    nodes &= sim_plans_in_state (self, CLUSTER_NODE_NEW) & s_spare (self);
    if (nodes != 0 && sim_plans_asks_open (self) == 0) {
        sim_plans_submit (self, &(cluster_goal_t){.kind = CLUSTER_PLAN_ADD,
                                                  .node = sim_plans_any (self, nodes),
                                                  .flags = CLUSTER_PLAN_EMPTY});
    }
}

// --- other operations ----------------------------------------------------------------------------

static void s_cancel (sim_plans_t *self)
{
    const cluster_catalog_t *catalog = &self->newest;
    uint64_t back = dt_random_below (&self->random, QUEUE_MAX);
    size_t place = catalog->plans_count - 1;
    while (back-- > 0 && place > 0 && !cluster_plan_has_ended (&catalog->plans[place - 1])) {
        place--;
    }
    sim_plans_ask_t ask = {.operation = PROTOCOL_PLAN_CANCEL};
    msgpack_write_array (&ask.body, 1);
    msgpack_write_uint (&ask.body, catalog->plans[place].id);
    sim_plans_ask (self, &ask);
    sim_say (self, "request %u: cancel plan %u", (unsigned) self->serials,
             (unsigned) catalog->plans[place].id);
}

static void s_ask_setting (sim_plans_t *self, const char *name, const char *value)
{
    sim_plans_ask_t ask = {.operation = PROTOCOL_CLUSTER_SET};
    msgpack_write_array (&ask.body, 1);
    msgpack_write_array (&ask.body, 2);
    msgpack_write_text (&ask.body, name);
    if (value) {
        msgpack_write_text (&ask.body, value);
    } else {
        msgpack_write_nil (&ask.body);
    }
    sim_plans_ask (self, &ask);
    sim_say (self, "request %u: set %s=%s", (unsigned) self->serials, name,
             value ? value : "default");
}

static void s_set (sim_plans_t *self)
{
    static const char *const choices[][2] = {
        {"balance", "yes"}, {"balance", "yes"},   {"balance", "no"},    {"moves-max", "1"},
        {"moves-max", "4"}, {"leader-zone", "a"}, {"leader-zone", NULL}};
    const char *const *choice =
        choices[dt_random_below (&self->random, sizeof choices / sizeof *choices)];
    s_ask_setting (self, choice[0], choice[1]);
}

void sim_plans_abandon_remains (sim_plans_t *self)
{
    for (uint32_t i = 0; i < self->cluster->groups_count; i++) {
        const sim_plans_group_t *group = &self->groups[i];
        const sim_nodes_t voters = group->committed.voters;
        const uint32_t lost = sim_nodes_count (voters & sim_plans_lost (self));
        if (!sim_plans_group_lives (self, group) && 2 * lost > sim_nodes_count (voters) &&
            cluster_catalog_group (&self->newest, group->id) && sim_plans_asks_open (self) == 0) {
            char id[16];
            snprintf (id, sizeof id, "%u", group->id);
            s_ask_setting (self, CLUSTER_ABANDON_GROUP, id);
        }
    }
}

static void s_on_catalog (sim_plans_t *self, const sim_plans_ask_t *ask,
                          const protocol_reply_t *reply)
{
    (void) ask;
    if (!reply || reply->code != 0) {
        return;
    }
    cluster_catalog_t catalog = {0};
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, reply->body.data, reply->body.bytes);
    msgpack_slice_t bytes = msgpack_cursor_bytes (&cursor);
    if (cluster_wire_read (&catalog, bytes.data, bytes.bytes) != 0) {
        sim_fail (self, "the reply to cluster_get is not a catalog");
    }
    cluster_catalog_deinit (&catalog);
}

static void s_get (sim_plans_t *self)
{
    static const uint32_t flags[] = {0, PROTOCOL_CLUSTER_FRESH, PROTOCOL_CLUSTER_LOCAL,
                                     PROTOCOL_CLUSTER_PLANS};
    sim_plans_ask_t ask = {.operation = PROTOCOL_CLUSTER_GET, .done = s_on_catalog};
    msgpack_write_array (&ask.body, 1);
    msgpack_write_uint (&ask.body, flags[dt_random_below (&self->random, 4)]);
    sim_plans_ask (self, &ask);
}

void sim_plans_rebuild (sim_plans_t *self)
{
    sim_plans_ask_t ask = {.operation = PROTOCOL_CATALOG_REBUILD};
    msgpack_write_array (&ask.body, 0);
    sim_plans_ask (self, &ask);
    sim_say (self, "request %u: rebuild the catalog", (unsigned) self->serials);
}

// --- ideas ---------------------------------------------------------------------------------------

static uint32_t s_queued (const sim_plans_t *self)
{
    uint32_t count = 0;
    for (size_t i = 0; i < self->newest.plans_count; i++) {
        count += !cluster_plan_has_ended (&self->newest.plans[i]);
    }
    return count;
}

static void s_plan (sim_plans_t *self)
{
    cluster_goal_t goal = s_draw_goal (self);
    if (s_dead (self) && sim_plans_chance (self, 2)) {
        s_repair (self);
    } else if (sim_plans_chance (self, 10)) {
        s_ask_for_plan (self, &goal, SIM_PLANS_DRY_TOKEN, true);
    } else if (self->submits_count < SIM_PLANS_SUBMITS_MAX / 4) {
        sim_plans_submit (self, &goal);
    }
}

// A removed machine is switched off, and a new one is started, from time to time.
static void s_tend_machines (sim_plans_t *self)
{
    sim_nodes_t removed = sim_plans_in_state (self, CLUSTER_NODE_REMOVED) & sim_plans_up (self);
    if (removed && sim_plans_chance (self, 2)) {
        sim_plans_switch_off (self, sim_plans_any (self, removed));
    } else if (!s_spare (self) && self->cluster->nodes_count < SIM_CLUSTER_NODES_MAX - 2) {
        sim_plans_add_node (self);
    }
}

void sim_plans_operate (sim_plans_t *self)
{
    if (sim_plans_asks_open (self) >= IDEAS_OPEN_MAX) {
        return;
    }
    uint64_t idea = dt_random_below (&self->random, 20);
    if (idea < 9 && self->newest.generation != 0 && s_queued (self) < QUEUE_MAX) {
        s_plan (self);
    } else if (idea < 11 && s_queued (self) > 0 && sim_plans_chance (self, 2)) {
        s_cancel (self);
    } else if (idea == 11) {
        s_set (self);
    } else if (idea == 12) {
        s_get (self);
    } else if (idea == 13) {
        s_tend_machines (self);
    } else if (idea == 14 && self->loses_machines) {
        sim_plans_lose_any (self);
    } else if (idea == 15 && self->stranger) {
        sim_plans_intrude (self, self->stranger);
    } else if (idea > 15 && self->works_by_hand) {
        sim_plans_work_by_hand (self);
    }
}
