// Coordinates the revival of a group (raft/core/raft_revival.h). Any node can, and it needs neither
// a reconciler nor a replica of the group. Nothing durable happens before the source takes the lead,
// and that one step is the whole revival.

#include <stdlib.h>
#include <string.h>

#include "base/dt_memory.h"
#include "dtkv/cluster/reconciler/reconciler.h"
#include "raft/group/raft_revival_wire.h"
#include "transport/protocol/protocol_catalog.h"
#include "transport/protocol/protocol_operation.h"
#include "transport/protocol/protocol_revival.h"

#define STEP_NS  CLUSTER_MS (2000)
#define PAUSE_NS CLUSTER_MS (20)

enum {
    LOOKS = 2, // The first call over a new link may be lost.
    SURVIVORS_MAX = 2 * RAFT_CONFIG_NODES_MAX,
};

// A look at all replicas. The fiber that began it may be cancelled, so its last user frees it.
typedef struct {
    cluster_actor_t *actor;
    uint32_t group;
    cluster_catalog_t known;
    int *codes; // For each known node, the result of the call; 0 if it was not asked.
    raft_survivor_t survivors[SURVIVORS_MAX];
    size_t count;
    size_t begun; // The known nodes that a fiber has taken.
    size_t users;
} s_look_t;

static void s_leave (s_look_t *look)
{
    if (--look->users == 0) {
        cluster_catalog_deinit (&look->known);
        free (look->codes);
        free (look);
    }
}

static int s_ask (cluster_actor_t *self, raft_call_t call, const raft_revival_step_t *step,
                  raft_call_reply_t *reply)
{
    dt_buffer_t body = {0};
    raft_revival_step_write (step, &body);
    call.operation = PROTOCOL_REPLICA_REVIVE;
    call.deadline_ns =
        fiber_now_ns () + (step->kind == RAFT_REVIVAL_LOOK ? CLUSTER_CALL_NS : STEP_NS);
    const int rc = cluster_actor_request (self, call, &body, reply);
    dt_buffer_deinit (&body);
    return rc;
}

static int s_look_at (cluster_actor_t *self, uint32_t node_id, uint32_t group,
                      raft_survivor_t *survivor)
{
    raft_call_reply_t reply = {0};
    int rc = s_ask (self, (raft_call_t){.node_id = node_id, .group_id = group},
                    &(raft_revival_step_t){.kind = RAFT_REVIVAL_LOOK}, &reply);
    if (rc == 0 &&
        !(raft_survivor_read (survivor, (msgpack_slice_t){reply.body.data, reply.body.bytes}) &&
          survivor->node == node_id)) {
        rc = DT_ERR_MALFORMED;
    }
    dt_buffer_deinit (&reply.body);
    return rc;
}

static bool s_is_worth_asking (const s_look_t *look, const cluster_node_t *node)
{
    const cluster_group_t *group = cluster_catalog_group (&look->actor->copy, look->group);
    return node->state != CLUSTER_NODE_REMOVED &&
           (node->id == look->actor->facts.id || cluster_trust_has (&look->known, node)) &&
           !(group && cluster_ids_has (&group->rivals, node->id));
}

static void s_run_looker (void *argument)
{
    s_look_t *look = argument;
    const size_t at = look->begun++;
    const cluster_node_t *node = &look->known.nodes[at];
    raft_survivor_t *survivor = dt_malloc (sizeof *survivor);
    int rc = s_is_worth_asking (look, node) ? DT_ERR_TIMEOUT : DT_ERR_UNKNOWN_GROUP;
    for (int i = 0; i < LOOKS && rc == DT_ERR_TIMEOUT; i++) {
        rc = s_look_at (look->actor, node->id, look->group, survivor);
    }
    // A node that has lost its disk may have founded another group with the same id.
    if (rc == 0 && (node->directory_id == 0 || node->directory_id == survivor->directory_id) &&
        look->count < SURVIVORS_MAX) {
        look->survivors[look->count++] = *survivor;
    }
    look->codes[at] = rc;
    free (survivor);
    fiber_condition_signal_all (look->actor->changed);
    s_leave (look);
}

// Returns 0, DT_ERR_CANCELLED, or DT_ERR_BUSY if not all nodes could be asked.
static int s_look (s_look_t *look)
{
    cluster_actor_t *self = look->actor;
    int rc = cluster_actor_known (self, &look->known);
    look->codes = dt_zalloc (look->known.nodes_count + 1, sizeof *look->codes);
    for (size_t i = 0; rc == 0 && i < look->known.nodes_count; i++) {
        const bool runs = cluster_actor_spawn ("looker", s_run_looker, look) != NULL;
        look->users += runs;
        rc = runs ? 0 : DT_ERR_BUSY;
    }
    while (rc == 0 && look->users > 1) {
        rc = fiber_condition_wait (self->changed, FIBER_FOREVER);
    }
    return rc;
}

// Why a node's answer leaves open what its replica has; NULL if it does not.
static const char *s_doubt (int code)
{
    switch (code) {
    case DT_ERR_UNKNOWN_OPERATION:
        return "runs an older version; upgrade it, or stop it to continue without its replica";
    case DT_ERR_DENIED:
        return "does not take requests from this node; ask another node, or stop that one";
    case DT_ERR_NOT_READY:
    case DT_ERR_BUSY:
    case DT_ERR_STOPPING:
    case DT_ERR_MALFORMED:
        return "cannot describe its replica now, and may be starting; try again, or stop it";
    default:
        return NULL; // It has answered, is down, has no replica, or its replica has failed.
    }
}

// A member that is up may have the best replica, or complete a quorum.
static bool s_refuse_doubts (const s_look_t *look, raft_call_reply_t *reply)
{
    const cluster_group_t *group = cluster_catalog_group (&look->actor->copy, look->group);
    for (size_t i = 0; i < look->known.nodes_count; i++) {
        const uint32_t id = look->known.nodes[i].id;
        bool is_member = group && cluster_group_has (group, id);
        for (size_t j = 0; j < look->count; j++) {
            is_member = is_member || raft_config_is_member (&look->survivors[j].config, id);
        }
        if (is_member && s_doubt (look->codes[i])) {
            cluster_actor_refuse (reply, DT_ERR_CHANGE_BUSY, "node %u %s", id,
                                  s_doubt (look->codes[i]));
            return true;
        }
    }
    return false;
}

static bool s_refuse_plan (const s_look_t *look, const raft_revival_plan_t *plan,
                           raft_call_reply_t *reply)
{
    if (plan->verdict == RAFT_REVIVAL_HAS_LEADER) {
        cluster_actor_refuse (reply, DT_ERR_BAD_CHANGE, "it is not lost: node %u leads it",
                              plan->witness->leader);
    } else if (plan->verdict == RAFT_REVIVAL_HAS_QUORUM) {
        cluster_actor_refuse (reply, DT_ERR_BAD_CHANGE,
                              "it is not lost: a majority of its voters is up, and can elect node "
                              "%u. If that does not happen, check their logs and the network",
                              plan->witness->node);
    } else if (s_refuse_doubts (look, reply)) {
        return true;
    } else if (plan->verdict == RAFT_REVIVAL_NO_SOURCE && look->actor->copy.generation == 0) {
        cluster_actor_refuse (
            reply, DT_ERR_NO_QUORUM,
            "this node has no catalog of the cluster, and finds no usable replica "
            "of it; ask a node that has a replica, or restore a backup");
    } else if (plan->verdict == RAFT_REVIVAL_NO_SOURCE) {
        cluster_actor_refuse (reply, DT_ERR_NO_QUORUM,
                              "no node that answers has a usable replica of it; start one that "
                              "has, or restore a backup");
    } else if (plan->verdict == RAFT_REVIVAL_BUSY) {
        cluster_actor_refuse (reply, DT_ERR_CHANGE_BUSY,
                              "node %u has the best replica, but cannot write to its log now; "
                              "check its disk and try again",
                              plan->witness->node);
    } else if (plan->verdict == RAFT_REVIVAL_USED_UP) {
        cluster_actor_refuse (reply, DT_ERR_TOO_BIG, "it has been revived too many times");
    }
    return plan->verdict != RAFT_REVIVAL_POSSIBLE;
}

static protocol_revived_nodes_t s_nodes (const raft_node_list_t *list)
{
    protocol_revived_nodes_t nodes = {.count = list->count};
    memcpy (nodes.ids, list->ids, list->count * sizeof *list->ids);
    return nodes;
}

static protocol_revived_t s_describe (const raft_revival_plan_t *plan)
{
    const raft_survivor_t *source = plan->witness;
    return (protocol_revived_t){
        .revival = plan->revival,
        .source = source->node,
        .last_index = source->last + source->index_offset,
        .last_wall_ms = source->last_wall_ms,
        .commit_index = source->commit + source->index_offset,
        .drops_commits = plan->drops_commits,
        .invited = s_nodes (&plan->invited),
        .left_out = s_nodes (&plan->left_out),
    };
}

// DT_ERR_BAD_CHANGE: the replica knows of another source for the plan's number.
static int s_tell (const s_look_t *look, const raft_revival_plan_t *plan,
                   const raft_survivor_t *survivor, raft_call_reply_t *reply)
{
    const bool leads = survivor == plan->witness;
    const raft_revival_step_t step = {
        .kind = leads ? RAFT_REVIVAL_LEAD : RAFT_REVIVAL_INVITE,
        .revival = plan->revival,
        .source = plan->witness->node,
        .commit = survivor->commit,
        .last = survivor->last,
        .last_term = survivor->last_term,
        .invited = leads ? plan->invited : (raft_node_list_t){0},
    };
    raft_call_reply_t answer = {0};
    const int rc =
        s_ask (look->actor, (raft_call_t){.node_id = survivor->node, .group_id = look->group},
               &step, &answer);
    if (rc != 0 && rc != DT_ERR_BAD_CHANGE) {
        cluster_actor_refuse (
            reply, leads && rc != DT_ERR_CHANGE_BUSY ? DT_ERR_OUTCOME_UNKNOWN : DT_ERR_CHANGE_BUSY,
            "node %u did not confirm its part (%.100s); it is safe to repeat", survivor->node,
            answer.text[0] ? answer.text : dt_error_text (rc));
    }
    dt_buffer_deinit (&answer.body);
    return rc;
}

// The source is durably the leader once it has committed the revival's first entry.
static void s_await (const s_look_t *look, const raft_revival_plan_t *plan, int64_t deadline_ns,
                     raft_call_reply_t *reply)
{
    raft_survivor_t *now = dt_malloc (sizeof *now);
    bool is_done = false;
    for (int rc = 0; !is_done && rc != DT_ERR_CANCELLED && fiber_now_ns () < deadline_ns;) {
        rc = fiber_sleep_until (fiber_now_ns () + PAUSE_NS);
        is_done = s_look_at (look->actor, plan->witness->node, look->group, now) == 0 &&
                  raft_term_revival (now->commit_term) >= plan->revival;
    }
    if (!is_done) {
        cluster_actor_refuse (reply, DT_ERR_OUTCOME_UNKNOWN,
                              "node %u has begun the revival, but does not serve the group yet",
                              plan->witness->node);
    }
    free (now);
}

static int s_tell_all (const s_look_t *look, const raft_revival_plan_t *plan,
                       raft_call_reply_t *reply)
{
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < look->count; i++) {
        if (raft_node_list_has (&plan->invited, look->survivors[i].node)) {
            rc = s_tell (look, plan, &look->survivors[i], reply);
        }
    }
    return rc ? rc : s_tell (look, plan, plan->witness, reply);
}

// A number that another source may have used is skipped, so that this revival supersedes that one.
static void s_carry_out (const s_look_t *look, raft_revival_plan_t *plan, int64_t deadline_ns,
                         raft_call_reply_t *reply)
{
    int rc = s_tell_all (look, plan, reply);
    while (rc == DT_ERR_BAD_CHANGE && plan->revival < RAFT_REVIVALS_MAX) {
        plan->revival++;
        rc = s_tell_all (look, plan, reply);
    }
    if (rc == 0) {
        s_await (look, plan, deadline_ns, reply);
    } else if (rc == DT_ERR_BAD_CHANGE) {
        plan->verdict = RAFT_REVIVAL_USED_UP;
        (void) s_refuse_plan (look, plan, reply);
    }
}

static void s_revive (const s_look_t *look, const protocol_revive_t *request, int64_t deadline_ns,
                      raft_call_reply_t *reply)
{
    const cluster_group_t *group = cluster_catalog_group (&look->actor->copy, look->group);
    raft_revival_plan_t plan =
        raft_revival_plan (look->survivors, look->count, group ? group->revival : 0);
    if (s_refuse_plan (look, &plan, reply)) {
        return;
    }
    protocol_revived_t revived = s_describe (&plan);
    if (request->source != 0 &&
        (request->source != revived.source || request->last_index != revived.last_index)) {
        cluster_actor_refuse (reply, DT_ERR_CHANGE_BUSY,
                              "its best replica has changed since the dry run; run the command "
                              "again");
    } else if (!request->is_dry_run) {
        s_carry_out (look, &plan, deadline_ns, reply);
        revived.revival = plan.revival;
    }
    if (reply->code == 0) {
        protocol_revived_write (&revived, &reply->body);
    }
}

// Why this node does not revive the group; NULL if it may.
static const char *s_objection (const cluster_actor_t *self, uint32_t group)
{
    if (cluster_actor_is_removed (self)) {
        return "this node was removed from the cluster; ask a node that is a member";
    }
    if (cluster_catalog_is_abandoned (&self->copy, group)) {
        return "the cluster has given it up";
    }
    return protocol_catalog_generation (group) && !group_catalog_find (self->options.catalog, group)
               ? "that id belongs to the catalog; use dtctl catalog rebuild"
               : NULL;
}

void cluster_actor_on_revive (cluster_actor_t *self, const raft_call_asked_t *asked,
                              raft_call_reply_t *reply)
{
    protocol_revive_t request;
    if (!protocol_revive_read (&request, (msgpack_slice_t){asked->body, asked->bytes})) {
        cluster_actor_refuse (reply, DT_ERR_MALFORMED, "%s", protocol_row (asked->operation)->form);
        return;
    }
    if (s_objection (self, request.group)) {
        cluster_actor_refuse (reply, DT_ERR_BAD_CHANGE, "%s", s_objection (self, request.group));
        return;
    }
    s_look_t *look = dt_zalloc (1, sizeof *look);
    look->actor = self;
    look->group = request.group;
    look->users = 1;
    self->surveys++;
    cluster_actor_relink (self);
    reply->code = s_look (look);
    if (reply->code == 0) {
        s_revive (look, &request, asked->deadline_ns, reply);
    }
    self->surveys--;
    s_leave (look);
}

// Such a replica normally hears it from the revived group, but that may have moved to other nodes.
void cluster_actor_supersede (cluster_actor_t *self)
{
    for (size_t i = 0; i < self->copy.groups_count; i++) {
        const cluster_group_t *group = &self->copy.groups[i];
        if (!cluster_ids_has (&group->superseded, self->facts.id)) {
            continue;
        }
        int failure;
        bool is_superseded;
        if (raft_node_group_state (self->node, group->id, &failure) != RAFT_NODE_GROUP_CLOSED &&
            failure == 0 &&
            raft_node_group_revival (self->node, group->id, &is_superseded) < group->revival) {
            // After a failure, the next round tries again.
            (void) s_ask (
                self, (raft_call_t){.node_id = self->facts.id, .group_id = group->id},
                &(raft_revival_step_t){.kind = RAFT_REVIVAL_SUPERSEDE, .revival = group->revival},
                NULL);
        }
    }
}
