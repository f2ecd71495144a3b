#include "dtkv/cluster/catalog/cluster_lineage.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/dt_assert.h"
#include "dtkv/cluster/catalog/cluster_health.h"

void cluster_lineage_describe (const cluster_group_t *group, char why[CLUSTER_TEXT_BYTES])
{
    dt_assert (group->rivals.count > 0);
    const uint32_t node = group->rivals.ids[0];
    snprintf (why, CLUSTER_TEXT_BYTES,
              "group %" PRIu32 " exists twice: node %" PRIu32 " hosts a different group with the "
              "same id. Export what you need from it, then run `dtctl group rm %" PRIu32
              " --on %" PRIu32 "`",
              group->id, node, group->id, node);
}

bool cluster_lineage_has_rivals (const cluster_catalog_t *catalog, char why[CLUSTER_TEXT_BYTES])
{
    for (size_t i = 0; i < catalog->groups_count; i++) {
        if (catalog->groups[i].rivals.count > 0) {
            cluster_lineage_describe (&catalog->groups[i], why);
            return true;
        }
    }
    return false;
}

bool cluster_lineage_is_mounted (const cluster_catalog_t *catalog, uint32_t group_id)
{
    for (size_t i = 0; i < catalog->mounts_count; i++) {
        if (catalog->mounts[i].group == group_id) {
            return true;
        }
    }
    return false;
}

// Why the group must not be abandoned; NULL if it may be.
static const char *s_objection (const cluster_catalog_t *catalog, uint32_t group_id)
{
    const cluster_group_t *group = cluster_catalog_group (catalog, group_id);
    if (!group) {
        return "the cluster's catalog does not list it";
    }
    if (group_id == catalog->first_group || group_id == catalog->rules_group) {
        return "it holds the root of the tree or the access rules; run `dtctl group revive` "
               "instead";
    }
    if (group->leader != 0 && cluster_health_tolerates (group) >= 0) {
        return "it has a leader, so it is not lost; remove it without --force";
    }
    // Every node would drop its replica of the other group, too.
    if (group->rivals.count > 0) {
        return "another group has the same id; see `dtctl cluster`, and remove that one first";
    }
    if (cluster_lineage_is_mounted (catalog, group_id)) {
        return "it is mounted. If a replica survives, run `dtctl group revive` to keep the "
               "data; otherwise run `dtctl unmount --force` first";
    }
    return catalog->abandoned.count == CLUSTER_ABANDONED_MAX
               ? "the catalog cannot remember any more abandoned groups"
               : NULL;
}

bool cluster_lineage_abandon (cluster_catalog_t *catalog, uint32_t group_id,
                              char why[CLUSTER_TEXT_BYTES])
{
    if (cluster_catalog_is_abandoned (catalog, group_id)) {
        return true;
    }
    const char *objection = s_objection (catalog, group_id);
    if (objection) {
        snprintf (why, CLUSTER_TEXT_BYTES, "group %" PRIu32 " was not given up: %s", group_id,
                  objection);
        return false;
    }
    catalog->abandoned.groups[catalog->abandoned.count++] = group_id;
    cluster_catalog_drop_group (catalog, group_id);
    return true;
}

void cluster_lineage_drop_removed (cluster_catalog_t *catalog, uint32_t group_id)
{
    const cluster_group_t *group = cluster_catalog_group (catalog, group_id);
    for (uint32_t i = 0; group && i < group->leftovers.count; i++) {
        const uint32_t node_id = group->leftovers.ids[i];
        if (!cluster_ids_has (&group->rivals, node_id)) {
            cluster_lineage_add_orphan (catalog, (cluster_orphan_t){group_id, node_id});
        }
    }
    cluster_catalog_drop_group (catalog, group_id);
}

void cluster_lineage_add_orphan (cluster_catalog_t *catalog, cluster_orphan_t orphan)
{
    cluster_orphans_t *orphans = &catalog->orphans;
    (void) cluster_lineage_forget_orphan (catalog, orphan);
    if (orphans->count < CLUSTER_ORPHANS_MAX) {
        orphans->items[orphans->count++] = orphan;
    }
}

// Returns the orphan's position, or the count if it is not there.
static uint32_t s_find_orphan (const cluster_orphans_t *orphans, cluster_orphan_t orphan)
{
    uint32_t i = 0;
    while (i < orphans->count &&
           (orphans->items[i].group != orphan.group || orphans->items[i].node != orphan.node)) {
        i++;
    }
    return i;
}

bool cluster_lineage_has_orphan (const cluster_catalog_t *catalog, cluster_orphan_t orphan)
{
    return s_find_orphan (&catalog->orphans, orphan) < catalog->orphans.count;
}

bool cluster_lineage_forget_orphan (cluster_catalog_t *catalog, cluster_orphan_t orphan)
{
    cluster_orphans_t *orphans = &catalog->orphans;
    const uint32_t i = s_find_orphan (orphans, orphan);
    if (i == orphans->count) {
        return false;
    }
    cluster_orphan_t *item = &orphans->items[i];
    memmove (item, item + 1, (--orphans->count - i) * sizeof *item);
    return true;
}

bool cluster_lineage_has_remains (const cluster_catalog_t *catalog, uint32_t node_id)
{
    // A new node loses the catalog's trust as it leaves the catalog's group, before the step has
    // deleted its replica.
    const cluster_node_t *leaving = cluster_catalog_node (catalog, catalog->tending.from);
    if (leaving && leaving->id == node_id && leaving->state == CLUSTER_NODE_NEW) {
        return true;
    }
    for (uint32_t i = 0; i < catalog->orphans.count; i++) {
        if (catalog->orphans.items[i].node == node_id) {
            return true;
        }
    }
    for (size_t i = 0; i < catalog->groups_count; i++) {
        if (cluster_ids_has (&catalog->groups[i].leftovers, node_id)) {
            return true;
        }
    }
    return cluster_ids_has (&catalog->group.leftovers, node_id);
}
