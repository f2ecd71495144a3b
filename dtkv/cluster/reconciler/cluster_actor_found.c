// Makes the raft group of a new generation, and removes the replicas of other generations. The
// first leader of a new group fills it from the newest copy (reconciler.c).

#include <stdlib.h>

#include "dtkv/cluster/reconciler/reconciler.h"
#include "raft/core/raft_origin.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_admin.h"
#include "transport/protocol/protocol_catalog.h"
#include "transport/protocol/protocol_operation.h"

#define CHANGE_NS     CLUSTER_MS (5000)  // For a node to add a replica.
#define LATECOMERS_NS CLUSTER_MS (2000)  // For the remaining voters of the first group to answer.
#define ATTEMPT_NS    CLUSTER_MS (5000)  // For an earlier attempt to elect a leader.
#define ORPHAN_NS     CLUSTER_MS (60000) // Until a replica of a failed attempt is removed.

enum {
    SKIPPED_GENERATIONS_MAX = 8,
    BACKOFF_DOUBLINGS_MAX = 8,
};

// Send group_add to all voters, and stop at the first failure.
static int s_add_all (cluster_actor_t *self, const cluster_catalog_t *known,
                      const cluster_founding_t *founding, uint32_t flags)
{
    const cluster_ids_t *voters = &founding->voters;
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 4);
    protocol_ids_write (&body, voters->ids, voters->count);
    msgpack_write_array (&body, 0);
    msgpack_write_array (&body, voters->count);
    for (uint32_t i = 0; i < voters->count; i++) {
        const cluster_node_t *node = cluster_catalog_node (known, voters->ids[i]);
        protocol_place_write (&body, node->id, node->peer, "", 0);
    }
    msgpack_write_uint (&body, flags);
    int rc = 0;
    for (uint32_t i = 0; rc == 0 && i < voters->count; i++) {
        const raft_call_t call = {.node_id = voters->ids[i],
                                  .group_id = protocol_catalog_group (founding->generation),
                                  .operation = PROTOCOL_GROUP_ADD,
                                  .deadline_ns = fiber_now_ns () + CHANGE_NS};
        rc = cluster_actor_request (self, call, &body, NULL);
    }
    dt_buffer_deinit (&body);
    return rc;
}

// A node refuses a generation whose id it has used before. The founding then gets a higher one.
static int s_create (cluster_actor_t *self, const cluster_catalog_t *known,
                     cluster_founding_t *founding)
{
    self->surveys++;
    int rc = s_add_all (self, known, founding, PROTOCOL_GROUP_CHECK);
    for (int left = SKIPPED_GENERATIONS_MAX;
         left > 0 && rc == DT_ERR_DENIED && founding->generation < PROTOCOL_CATALOG_GENERATION_MAX;
         left--) {
        founding->generation++;
        rc = s_add_all (self, known, founding, PROTOCOL_GROUP_CHECK);
    }
    if (rc == 0) {
        dt_log_info (self->env, CLUSTER_LOG_PART,
                     "founding generation %u of the catalog with %u voters", founding->generation,
                     founding->voters.count);
        rc = s_add_all (self, known, founding, 0);
    }
    self->surveys--;
    return rc;
}

// Whether this node leads the first group of a cluster that has more than one node.
static bool s_is_founder (cluster_actor_t *self, const cluster_catalog_t *known,
                          cluster_ids_t *voters)
{
    size_t members = 0;
    for (size_t i = 0; i < known->nodes_count; i++) {
        members += known->nodes[i].state == CLUSTER_NODE_ACTIVE;
    }
    if ((members < 2 && !self->has_met_stranger) || cluster_actor_scan (self, false) != 0) {
        return false;
    }
    const cluster_replica_t *first =
        cluster_report_find (&self->report, cluster_actor_first_group (self));
    if (!first || !first->config || first->leader != self->facts.id) {
        return false;
    }
    // After a restore, the first group that this node lacks is on other nodes, and needs no stand-in.
    const raft_config_t *founders = self->options.contacts;
    if (self->first_group != 0 && first->group != self->first_group &&
        first->config->index >= RAFT_RESTORE_STEP && founders && founders->nodes_count > 1) {
        return false;
    }
    *voters = first->config->voters;
    return true;
}

// Generations are limited in number, so attempts that keep failing become rarer.
static int64_t s_patience_ns (uint32_t generation)
{
    if (generation == 1) {
        return LATECOMERS_NS;
    }
    uint32_t doublings = generation - 2;
    return ATTEMPT_NS << (doublings < BACKOFF_DOUBLINGS_MAX ? doublings : BACKOFF_DOUBLINGS_MAX);
}

void cluster_actor_found (cluster_actor_t *self, const cluster_catalog_t *known)
{
    cluster_ids_t voters;
    cluster_survey_t survey = {0};
    cluster_founding_t founding = {0};
    if (!self->is_founding && s_is_founder (self, known, &voters) &&
        cluster_actor_survey (self, known, true, &survey) == 0) {
        founding = cluster_founding_first (&survey, &voters);
    }
    free (survey.sightings);
    if (founding.voters.count == 0 || self->is_founding) {
        self->hasty_since_ns = 0;
        return;
    }
    int64_t now_ns = fiber_now_ns ();
    self->hasty_since_ns = self->hasty_since_ns ? self->hasty_since_ns : now_ns;
    if (now_ns < self->next_founding_ns ||
        (founding.is_hasty &&
         now_ns - self->hasty_since_ns < s_patience_ns (founding.generation))) {
        return;
    }
    self->is_founding = true;
    int rc = s_create (self, known, &founding);
    self->is_founding = false;
    self->hasty_since_ns = 0;
    self->next_founding_ns = fiber_now_ns () + ATTEMPT_NS;
    if (rc != 0) {
        dt_log_info (self->env, CLUSTER_LOG_PART, "the catalog could not be created yet: %s",
                     dt_error_text (rc));
    }
}

// The first greetings over new links may be lost, and the first survey may bring a copy that names
// more nodes. So there are two.
static int s_plan_again (cluster_actor_t *self, cluster_catalog_t *known,
                         cluster_founding_t *founding)
{
    int rc = 0;
    self->surveys++;
    for (int i = 0; rc == 0 && i < 2; i++) {
        cluster_survey_t survey = {0};
        cluster_catalog_deinit (known);
        rc = cluster_actor_known (self, known);
        rc = rc ? rc : cluster_actor_survey (self, known, true, &survey);
        *founding = cluster_founding_again (&survey, known);
        free (survey.sightings);
    }
    self->surveys--;
    return rc;
}

void cluster_actor_outgrow_rival (cluster_actor_t *self)
{
    if (self->is_founding || fiber_now_ns () < self->next_founding_ns) {
        return;
    }
    self->is_founding = true;
    cluster_catalog_t known = {0};
    cluster_founding_t founding;
    if (s_plan_again (self, &known, &founding) == 0 && founding.voters.count > 0 &&
        self->reconciler) {
        dt_log_warn (self->env, CLUSTER_LOG_PART,
                     "two catalogs of generation %u were made while their nodes could not reach "
                     "each other; keeping the settings of this node's catalog",
                     self->reconciler->generation);
        // After a failure, the reconciler meets the rival again and asks for another attempt.
        (void) s_create (self, &known, &founding);
    }
    self->next_founding_ns = fiber_now_ns () + 4 * ATTEMPT_NS;
    self->is_founding = false;
    cluster_catalog_deinit (&known);
}

static void s_rebuild (cluster_actor_t *self, const cluster_catalog_t *known,
                       cluster_founding_t *founding, int64_t deadline_ns, raft_call_reply_t *reply)
{
    int rc = s_create (self, known, founding);
    if (rc != 0) {
        cluster_actor_refuse (
            reply, DT_ERR_NO_QUORUM,
            "a node did not create its replica of the new catalog (%s); check the "
            "logs of the nodes and try again",
            dt_error_text (rc));
        return;
    }
    while (rc == 0 && (self->copy.generation < founding->generation ||
                       !cluster_actor_poller (self, CLUSTER_LONELY_NS))) {
        rc = fiber_condition_wait (self->changed, deadline_ns);
    }
    if (rc != 0) {
        cluster_actor_refuse (reply, DT_ERR_OUTCOME_UNKNOWN,
                              "generation %u of the catalog was created, but has no reconciler yet",
                              founding->generation);
    }
}

static bool s_hosts_data (const cluster_actor_t *self)
{
    for (size_t i = 0; i < self->report.count; i++) {
        if (!self->report.replicas[i].is_hidden) {
            return true;
        }
    }
    return false;
}

static void s_judge_rebuild (const cluster_actor_t *self, const cluster_catalog_t *known,
                             const cluster_founding_t *founding, raft_call_reply_t *reply)
{
    const cluster_node_t *own = cluster_catalog_node (known, self->facts.id);
    if (founding->reconciler != 0) {
        cluster_actor_refuse (reply, DT_ERR_BAD_CHANGE,
                              "the catalog does not need to be rebuilt: it has a quorum, and node "
                              "%u is its reconciler",
                              founding->reconciler);
    } else if (!own || !cluster_trust_has (known, own)) {
        cluster_actor_refuse (reply, DT_ERR_BAD_CHANGE,
                              "node %u is not a member of the cluster; ask a node that is",
                              self->facts.id);
    } else if (founding->informed != 0) {
        cluster_actor_refuse (reply, DT_ERR_BAD_CHANGE,
                              "node %u has a newer copy of the catalog and does not take requests "
                              "from this node, which may have been removed; ask that node",
                              founding->informed);
    } else if (founding->voters.count == 1 && founding->voters.ids[0] == own->id &&
               !s_hosts_data (self)) {
        // Nodes that have not heard of its admission ignore it, and would ignore its catalog too.
        cluster_actor_refuse (reply, DT_ERR_BAD_CHANGE,
                              "node %u hosts no group, and no other active node answers it; ask a "
                              "node that has data",
                              own->id);
    } else if (founding->voters.count == 0) {
        cluster_actor_refuse (reply, DT_ERR_BAD_CHANGE,
                              founding->generation ? "no node is ready to host the catalog"
                                                   : "the catalog has been rebuilt too many times");
    }
}

void cluster_actor_on_rebuild (cluster_actor_t *self, const raft_call_asked_t *asked,
                               raft_call_reply_t *reply)
{
    uint64_t is_dry_run;
    if (protocol_number_read ((msgpack_slice_t){asked->body, asked->bytes}, &is_dry_run) != 0 ||
        is_dry_run > 1) {
        cluster_actor_refuse (reply, DT_ERR_MALFORMED, "%s", protocol_row (asked->operation)->form);
        return;
    }
    if (self->is_founding) {
        cluster_actor_refuse (reply, DT_ERR_CHANGE_BUSY, "this node is already creating a catalog");
        return;
    }
    self->is_founding = true;
    cluster_catalog_t known = {0};
    cluster_founding_t founding;
    if (s_plan_again (self, &known, &founding) != 0) {
        reply->code = DT_ERR_STOPPING;
    } else {
        s_judge_rebuild (self, &known, &founding, reply);
    }
    if (reply->code == 0 && !is_dry_run) {
        s_rebuild (self, &known, &founding, asked->deadline_ns, reply);
    }
    if (reply->code == 0) {
        msgpack_write_array (&reply->body, 2);
        msgpack_write_uint (&reply->body, founding.generation);
        protocol_ids_write (&reply->body, founding.voters.ids, founding.voters.count);
    }
    self->is_founding = false;
    cluster_catalog_deinit (&known);
}

void cluster_actor_remove_outdated (cluster_actor_t *self)
{
    uint32_t count;
    uint32_t *hidden = raft_node_hidden_groups (self->node, &count);
    // A rebuild that failed halfway leaves replicas of a later generation than the one in use.
    bool has_orphan = count > 0 && cluster_actor_poller (self, CLUSTER_SILENT_NS) &&
                      protocol_catalog_generation (hidden[count - 1]) > self->copy.generation;
    int64_t now_ns = fiber_now_ns ();
    self->orphan_since_ns = !has_orphan             ? 0
                            : self->orphan_since_ns ? self->orphan_since_ns
                                                    : now_ns;
    for (uint32_t i = 0; i < count && now_ns >= self->next_removal_ns; i++) {
        uint32_t generation = protocol_catalog_generation (hidden[i]);
        bool is_orphan = has_orphan && generation > self->copy.generation &&
                         now_ns - self->orphan_since_ns > ORPHAN_NS;
        if ((generation < self->copy.generation || is_orphan) &&
            cluster_actor_remove_replica (self, hidden[i]) != 0) {
            self->next_removal_ns = now_ns + ORPHAN_NS;
        }
    }
    free (hidden);
}
