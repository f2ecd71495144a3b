// Goals come from clients, so every field is checked. One that the kind does not use must be 0.

#include "dtkv/cluster/catalog/cluster_guard.h"
#include "dtkv/cluster/catalog/cluster_phases.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "dtkv/cluster/catalog/cluster_health.h"
#include "dtkv/cluster/catalog/cluster_lineage.h"

static const struct {
    uint32_t flags; // Those that it accepts.
    bool has_node;
    bool has_successor;
    bool has_replicas;
} s_kinds[] = {
    [CLUSTER_PLAN_ADD] = {CLUSTER_PLAN_EMPTY, true, false, true},
    [CLUSTER_PLAN_DRAIN] = {CLUSTER_PLAN_SHRINK, true, false, false},
    [CLUSTER_PLAN_REMOVE] = {CLUSTER_PLAN_SHRINK, true, false, false},
    [CLUSTER_PLAN_REPLACE] = {0, true, true, false},
    [CLUSTER_PLAN_BALANCE] = {CLUSTER_PLAN_LEADERS_ONLY | CLUSTER_PLAN_SHRINK, false, false, true},
    [CLUSTER_PLAN_SUBTREE] = {CLUSTER_PLAN_TO_PARENT, false, false, false},
};

__attribute__ ((format (printf, 2, 3))) static bool s_refuse (char *why, const char *format, ...)
{
    va_list arguments;
    va_start (arguments, format);
    vsnprintf (why, CLUSTER_TEXT_BYTES, format, arguments);
    va_end (arguments);
    return false;
}

static bool s_check_fields (const cluster_goal_t *goal, char *why)
{
    if (goal->kind < CLUSTER_PLAN_ADD || goal->kind >= sizeof s_kinds / sizeof *s_kinds) {
        return s_refuse (why, "plans of kind %" PRIu32 " are not known here; upgrade the nodes",
                         goal->kind);
    }
    const char *name = cluster_plan_kind_name (goal->kind);
    const bool lacks_number = goal->kind == CLUSTER_PLAN_BALANCE && goal->replicas == 0;
    const uint32_t foreign =
        goal->flags & (~s_kinds[goal->kind].flags | (lacks_number ? CLUSTER_PLAN_SHRINK : 0));
    if (foreign != 0) {
        return s_refuse (why, "%s does not take the flags 0x%" PRIx32 "; leave them out", name,
                         foreign);
    }
    if ((goal->node != 0) != s_kinds[goal->kind].has_node) {
        return s_refuse (why, "%s %s the id of a node", name,
                         goal->node ? "does not take" : "needs");
    }
    if ((goal->successor != 0) != s_kinds[goal->kind].has_successor) {
        return s_refuse (why, "%s %s the id of a successor", name,
                         goal->successor ? "does not take" : "needs");
    }
    if (goal->replicas != 0 && !s_kinds[goal->kind].has_replicas) {
        return s_refuse (why, "%s does not change the number of replicas; use `dtctl balance`",
                         name);
    }
    if (goal->replicas != 0 && (goal->flags & ~(uint32_t) CLUSTER_PLAN_SHRINK) != 0) {
        return s_refuse (why, "a plan that moves no replicas cannot add any; leave out --replicas");
    }
    if (goal->replicas > CLUSTER_MEMBERS_MAX) {
        return s_refuse (why, "a group can have at most %d voters, not %" PRIu32,
                         CLUSTER_MEMBERS_MAX, goal->replicas);
    }
    if (goal->successor != 0 && goal->successor == goal->node) {
        return s_refuse (why,
                         "node %" PRIu32 " cannot replace itself; start the new node with an "
                         "id of its own",
                         goal->node);
    }
    return true;
}

static bool s_check_arriving (const cluster_catalog_t *catalog, uint32_t id, char *why)
{
    const cluster_node_t *node = cluster_catalog_node (catalog, id);
    if (!node) {
        return s_refuse (why,
                         "node %" PRIu32 " is not known to the cluster; start dtd with --seed, "
                         "and wait until `dtctl node ls` shows it",
                         id);
    }
    if (cluster_guard_node (catalog, id, why)) {
        return false;
    }
    if (node->state == CLUSTER_NODE_DRAINING) {
        return s_refuse (why, "node %" PRIu32 " is being drained; wait for that plan, or cancel it",
                         id);
    }
    return true;
}

static bool s_check_leaving (const cluster_catalog_t *catalog, const cluster_goal_t *goal,
                             char *why)
{
    const cluster_node_t *node = cluster_catalog_node (catalog, goal->node);
    if (!node) {
        return s_refuse (why,
                         "node %" PRIu32 " is not known to the cluster; `dtctl node ls` lists "
                         "the nodes",
                         goal->node);
    }
    const bool is_empty = cluster_health_share (catalog, node->id).replicas == 0;
    // A leader that has not heard of the removal can add the node. It must be possible to undo that.
    if (node->state == CLUSTER_NODE_REMOVED && is_empty) {
        return s_refuse (why,
                         "node %" PRIu32 " was already removed; `dtctl node ls` lists the "
                         "nodes",
                         node->id);
    }
    // A drained node is trusted, so draining a stranger would admit it.
    if (node->state == CLUSTER_NODE_NEW && goal->kind == CLUSTER_PLAN_DRAIN && is_empty) {
        return s_refuse (why,
                         "node %" PRIu32 " has not been added and has nothing to drain; stop "
                         "it, or use `dtctl node remove`",
                         node->id);
    }
    return true;
}

// Adding a node is one of several steps towards the number, but balancing has to reach it.
static bool s_check_replicas (const cluster_catalog_t *catalog, uint32_t replicas, char *why)
{
    uint32_t active = 0;
    for (size_t i = 0; i < catalog->nodes_count; i++) {
        active += catalog->nodes[i].state == CLUSTER_NODE_ACTIVE;
    }
    return replicas <= active ||
           s_refuse (why,
                     "%" PRIu32 " replicas need as many active nodes, but the cluster has "
                     "%" PRIu32 "; add nodes first with `dtctl node add`",
                     replicas, active);
}

// Only the groups can judge the path, so a plan with a wrong one is accepted, and then fails.
static bool s_check_subtree (const cluster_catalog_t *catalog, const cluster_subtree_t *subtree,
                             char *why)
{
    if (subtree->path_bytes == 0 || subtree->source == 0 || subtree->target == 0 ||
        subtree->source == subtree->target) {
        return s_refuse (why, "move-subtree needs a path and two different groups");
    }
    const uint32_t ids[] = {subtree->source, subtree->target, subtree->holder};
    for (size_t i = 0; i < sizeof ids / sizeof *ids && ids[i] != 0; i++) {
        if (!cluster_catalog_group (catalog, ids[i])) {
            return s_refuse (why,
                             "group %" PRIu32
                             " is not known to the cluster; `dtctl group ls` lists the groups",
                             ids[i]);
        }
    }
    return true;
}

// Moving replicas could mix two groups of one id. But a dead node must remain replaceable, and its
// removal is the only way to end a rivalry that it is part of.
static bool s_may_ignore_rivals (const cluster_catalog_t *catalog, const cluster_goal_t *goal)
{
    const cluster_node_t *node = cluster_catalog_node (catalog, goal->node);
    const bool removes = goal->kind == CLUSTER_PLAN_REMOVE || goal->kind == CLUSTER_PLAN_REPLACE;
    return (goal->flags & CLUSTER_PLAN_EMPTY) || (removes && node && !node->is_up);
}

bool cluster_goal_check (const cluster_catalog_t *catalog, const cluster_goal_t *goal,
                         char why[CLUSTER_TEXT_BYTES])
{
    if (!s_check_fields (goal, why)) {
        return false;
    }
    if (!s_may_ignore_rivals (catalog, goal) && cluster_lineage_has_rivals (catalog, why)) {
        return false;
    }
    if (goal->kind == CLUSTER_PLAN_SUBTREE) {
        return s_check_subtree (catalog, &goal->subtree, why);
    }
    if (goal->kind == CLUSTER_PLAN_BALANCE) {
        return s_check_replicas (catalog, goal->replicas, why);
    }
    if (goal->kind == CLUSTER_PLAN_ADD) {
        return s_check_arriving (catalog, goal->node, why);
    }
    return s_check_leaving (catalog, goal, why) &&
           (goal->successor == 0 || s_check_arriving (catalog, goal->successor, why));
}

void cluster_goal_describe (const cluster_goal_t *goal, dt_buffer_t *out)
{
    const cluster_subtree_t *subtree = &goal->subtree;
    dt_buffer_printf (out, "%s", cluster_plan_kind_name (goal->kind));
    if (subtree->path_bytes > 0) {
        dt_buffer_append (out, " ", 1);
        dt_buffer_append (out, subtree->path, subtree->path_bytes);
        dt_buffer_printf (out, " from group %" PRIu32 " to group %" PRIu32, subtree->source,
                          subtree->target);
    }
    if (goal->node != 0) {
        dt_buffer_printf (out, " node %" PRIu32, goal->node);
    }
    if (goal->successor != 0) {
        dt_buffer_printf (out, " with node %" PRIu32, goal->successor);
    }
    if (goal->replicas != 0) {
        dt_buffer_printf (out, " --replicas %" PRIu32, goal->replicas);
    }
    dt_buffer_printf (out, "%s%s%s", goal->flags & CLUSTER_PLAN_SHRINK ? " --shrink" : "",
                      goal->flags & CLUSTER_PLAN_EMPTY ? " --empty" : "",
                      goal->flags & CLUSTER_PLAN_LEADERS_ONLY ? " --leaders-only" : "");
}
