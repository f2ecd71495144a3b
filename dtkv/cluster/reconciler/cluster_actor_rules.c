// The access rules on their way into the catalog and out of it, on every node. The reconciler's side
// is reconciler_rules.c.
//
// An edition from the catalog never makes the node sure of the rules. The catalog lags behind the
// rules group, so a node that starts could otherwise accept a client key that was just revoked.

#include "base/dt_planted.h"
#include "dtkv/cluster/reconciler/reconciler.h"

rules_version_t cluster_actor_rules_version (const cluster_access_t *rules)
{
    return (rules_version_t){rules->group, rules->index, rules->in_force, false};
}

// Indexes order only the editions of one group. Between groups, rules_version_outranks would let
// rules that were removed long ago replace those that were made since in another group.
bool cluster_actor_rules_follow (const rules_version_t *offered, const rules_version_t *known)
{
    return (known->index == 0 || offered->group == known->group) &&
           rules_version_outranks (offered, known);
}

bool cluster_actor_rules (const cluster_actor_t *self, rules_version_t *version)
{
    const net_guard_t *guard = &self->options.guard;
    bool is_sure = raft_node_knows_rules (self->node);
    *version = (rules_version_t){0};
    if (guard->write_version) {
        dt_buffer_t written = {0};
        guard->write_version (guard->argument, &written);
        is_sure = rules_version_read (version, written.data, written.bytes) && is_sure;
        dt_buffer_deinit (&written);
    }
    return is_sure;
}

bool cluster_actor_has_current_rules (void *argument)
{
    cluster_actor_t *self = argument;
    return self->env->now_ns (self->env) < atomic_load (&self->rules_current_until_ns);
}

// A node that has no copy yet believes any catalog from an address in its settings. The indexes of a
// rules group that was founded again may be higher than those of the real one.
bool cluster_actor_doubts_rules (const cluster_actor_t *self, const cluster_catalog_t *catalog)
{
    const uint32_t group_id = catalog->rules.index ? catalog->rules.group : catalog->first_group;
    const cluster_group_t *group = cluster_catalog_group (catalog, group_id);
    for (size_t i = 0; i < catalog->nodes_count; i++) {
        const cluster_node_t *node = &catalog->nodes[i];
        if ((!group || cluster_group_has (group, node->id)) &&
            raft_node_doubts (self->node, node->id, node->directory_id)) {
            return true;
        }
    }
    return false;
}

void cluster_actor_take_rules (cluster_actor_t *self, bool are_current)
{
    if (cluster_actor_doubts_rules (self, &self->copy)) {
        return;
    }
    const net_guard_t *guard = &self->options.guard;
    const cluster_access_t *rules = &self->copy.rules;
    const rules_version_t offered = cluster_actor_rules_version (rules);
    rules_version_t known;
    (void) cluster_actor_rules (self, &known);
    // Even a current catalog lags, so it never displaces the rules that are in force in another
    // group. They may have been made there a moment ago.
    bool is_news = are_current && !known.in_force ? rules_version_outranks (&offered, &known)
                                                  : cluster_actor_rules_follow (&offered, &known);
    if (is_news && guard->hear && !dt_planted (DT_PLANTED_CATALOG_RULES_IGNORED)) {
        (void) guard->hear (guard->argument, rules->content.data, rules->content.bytes);
        (void) cluster_actor_rules (self, &known);
    }
    // Of large rules the catalog has only the version, so a node that is behind has to keep asking.
    if (are_current &&
        (offered.index == 0 || (offered.group == known.group && offered.index <= known.index))) {
        atomic_store (&self->rules_current_until_ns,
                      self->env->now_ns (self->env) + CLUSTER_LONELY_NS);
    }
}

static bool s_leads (const cluster_actor_t *self, uint32_t group)
{
    const cluster_replica_t *replica = cluster_report_find (&self->report, group);
    return replica && replica->is_current && replica->leader == self->facts.id;
}

// While the rules group's leader reports, the other nodes do not, so a change is sent only once.
bool cluster_actor_report_rules (const cluster_actor_t *self, bool are_current, dt_buffer_t *rules)
{
    const net_guard_t *guard = &self->options.guard;
    const rules_version_t listed = cluster_actor_rules_version (&self->copy.rules);
    rules_version_t own;
    if (!cluster_actor_rules (self, &own) || !guard->tell || own.is_copy) {
        return false;
    }
    bool leads = s_leads (self, own.group);
    bool is_news = leads ? rules_version_outranks (&own, &listed)
                         : !are_current && cluster_actor_rules_follow (&own, &listed);
    bool have_moved = listed.in_force && own.group != listed.group && s_leads (self, listed.group);
    if (is_news || have_moved) {
        guard->tell (guard->argument, NET_TELL_CATALOG, rules);
    }
    return leads && own.index == listed.index && (own.index == 0 || own.group == listed.group);
}
