#include "dtkv/cluster/catalog/cluster_guard.h"

#include <stdarg.h>
#include <stdio.h>

#include "dtkv/cluster/catalog/cluster_lineage.h"

__attribute__ ((format (printf, 2, 3))) static bool s_forbid (char *why, const char *format, ...)
{
    va_list arguments;
    va_start (arguments, format);
    vsnprintf (why, CLUSTER_TEXT_BYTES, format, arguments);
    va_end (arguments);
    return true;
}

bool cluster_guard_node (const cluster_catalog_t *catalog, uint32_t node_id,
                         char why[CLUSTER_TEXT_BYTES])
{
    const cluster_node_t *node = cluster_catalog_node (catalog, node_id);
    return node && node->state == CLUSTER_NODE_REMOVED &&
           s_forbid (why,
                     "node %u was removed, and its id cannot be used again; start it with a new id "
                     "and an empty data directory",
                     node_id);
}

bool cluster_guard_group (const cluster_catalog_t *catalog, uint32_t group_id,
                          char why[CLUSTER_TEXT_BYTES])
{
    return cluster_catalog_is_abandoned (catalog, group_id) &&
           s_forbid (why, "group %u was given up, and its id cannot be used again", group_id);
}

bool cluster_guard_joining (const cluster_catalog_t *catalog, uint32_t group_id,
                            char why[CLUSTER_TEXT_BYTES])
{
    const cluster_group_t *group = cluster_catalog_group (catalog, group_id);
    if (!group || group->rivals.count == 0) {
        return false;
    }
    cluster_lineage_describe (group, why);
    return true;
}

bool cluster_guard_founding (const cluster_catalog_t *catalog, uint32_t group_id, uint32_t node_id,
                             char why[CLUSTER_TEXT_BYTES])
{
    const cluster_group_t *group = cluster_catalog_group (catalog, group_id);
    return group && !cluster_group_has (group, node_id) &&
           s_forbid (why,
                     "group %u already exists on other nodes. Use another id, or change its "
                     "members with dtctl --group %u member",
                     group_id, group_id);
}
