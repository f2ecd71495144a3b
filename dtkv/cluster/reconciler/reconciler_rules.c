// Which of the editions of the access rules that nodes report goes into the catalog.

#include "base/dt_planted.h"
#include "dtkv/cluster/reconciler/reconciler.h"

// A node may host another group that has the same id, so the catalog must list it as a member.
static bool s_leads (const reconciler_node_t *node, uint32_t group_id)
{
    const uint32_t id = node->source.node_id;
    const cluster_group_t *group = cluster_catalog_group (&node->reconciler->view, group_id);
    const cluster_replica_t *replica = cluster_report_find (&node->source.report, group_id);
    return group && cluster_group_has (group, id) && replica && replica->leader == id;
}

static bool s_replaces (const reconciler_node_t *node, const rules_version_t *offered)
{
    const rules_version_t known = cluster_actor_rules_version (&node->reconciler->rules);
    const cluster_group_t *group = cluster_catalog_group (&node->reconciler->view, offered->group);
    if (offered->index == 0 || (group && cluster_ids_has (&group->rivals, node->source.node_id))) {
        return false;
    }
    // The rules may have been removed and made again in another group between two polls. Only the
    // leader of the former group can say that its rules no longer count.
    bool have_moved =
        known.in_force && offered->group != known.group && s_leads (node, known.group);
    return have_moved || cluster_actor_rules_follow (offered, &known) ||
           (s_leads (node, offered->group) && rules_version_outranks (offered, &known));
}

void reconciler_take_rules (reconciler_node_t *node, const cluster_polled_t *polled)
{
    reconciler_t *self = node->reconciler;
    const cluster_catalog_t *view = &self->view;
    if (polled->confirms_rules && polled->stamp.version == view->version &&
        s_leads (node, view->rules.index ? view->rules.group : view->first_group)) {
        self->rules_current_until_ns = fiber_now_ns () + CLUSTER_LONELY_NS;
    }
    const msgpack_slice_t content = polled->rules;
    if (content.bytes == 0 || content.bytes > CLUSTER_ACCESS_BYTES_MAX ||
        (dt_planted (DT_PLANTED_CATALOG_RULES_KEPT) && self->rules.index != 0)) {
        return;
    }
    dtkv_rules_t rules;
    if (dtkv_rules_read (&rules, content.data, content.bytes) &&
        s_replaces (node, &(rules_version_t){rules.group, rules.index, rules.in_force, false})) {
        const dt_buffer_t written = {.data = (uint8_t *) content.data, .bytes = content.bytes};
        cluster_access_copy (
            &self->rules, &(cluster_access_t){rules.group, rules.index, rules.in_force, written});
        self->is_dirty = true;
    }
}
