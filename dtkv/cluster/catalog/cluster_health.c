#include "dtkv/cluster/catalog/cluster_health.h"

#include <stdlib.h>
#include <string.h>

#include "dtkv/cluster/catalog/cluster_topology.h"

static uint32_t s_count_healthy (const cluster_group_t *group, const cluster_ids_t *members)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < members->count; i++) {
        count += cluster_ids_has (&group->healthy, members->ids[i]);
    }
    return count;
}

static int s_tolerates (const cluster_group_t *group, const cluster_ids_t *voters)
{
    return (int) s_count_healthy (group, voters) - (int) (voters->count / 2 + 1);
}

int cluster_health_tolerates (const cluster_group_t *group)
{
    int tolerates = s_tolerates (group, &group->voters);
    if (group->next_voters.count == 0) {
        return tolerates;
    }
    // A joint configuration needs a majority of the old voters and one of the new voters.
    int next = s_tolerates (group, &group->next_voters);
    return next < tolerates ? next : tolerates;
}

bool cluster_health_is_degraded (const cluster_group_t *group)
{
    return s_count_healthy (group, &group->voters) < group->voters.count ||
           s_count_healthy (group, &group->observers) < group->observers.count ||
           s_count_healthy (group, &group->next_voters) < group->next_voters.count;
}

bool cluster_health_is_disabling (const char *sickness)
{
    return strcmp (sickness, "disk full") == 0 || strcmp (sickness, "disk stalled") == 0;
}

void cluster_health_discount_sick (cluster_catalog_t *catalog)
{
    for (size_t i = 0; i < catalog->nodes_count; i++) {
        const cluster_node_t *node = &catalog->nodes[i];
        if (node->is_disk_full || cluster_health_is_disabling (node->sickness)) {
            for (size_t k = 0; k < catalog->groups_count; k++) {
                cluster_ids_remove (&catalog->groups[k].healthy, node->id);
            }
        }
    }
}

typedef struct {
    const cluster_catalog_t *catalog;
    cluster_topology_t *topology;
    bool has_replicas[CLUSTER_NODES_MAX + 1]; // By the number of the node.
    // How many voters the active nodes can take within the zone rule, by whether the group is a
    // tree and by the limit for each zone. 0 until it is needed.
    uint32_t places[2][CLUSTER_MEMBERS_MAX / 2 + 1];
} s_survey_t;

static uint32_t s_count_places (const s_survey_t *survey, bool is_tree, uint32_t limit)
{
    uint8_t taken[CLUSTER_NODES_MAX] = {0};
    uint32_t places = 0;
    for (size_t i = 0; i < survey->catalog->nodes_count; i++) {
        const cluster_node_t *node = &survey->catalog->nodes[i];
        uint8_t *in_zone = &taken[survey->topology->zones[i]];
        if (node->state == CLUSTER_NODE_ACTIVE && (is_tree || node->is_embedded) &&
            *in_zone < limit) {
            ++*in_zone;
            places++;
        }
    }
    return places;
}

static bool s_is_at_zone_risk (s_survey_t *survey, const cluster_group_t *group)
{
    const uint32_t count = group->voters.count, limit = cluster_topology_zone_limit (count);
    uint16_t voters[CLUSTER_MEMBERS_MAX] = {0};
    for (uint32_t i = 0; i < count; i++) {
        voters[i] = cluster_topology_number (survey->topology, group->voters.ids[i]);
    }
    if (!cluster_topology_is_crowded (survey->topology, voters, count)) {
        return false;
    }
    uint32_t *places = &survey->places[group->is_tree][limit];
    *places = *places ? *places : s_count_places (survey, group->is_tree, limit);
    return *places >= count;
}

static void s_mark_hosts (s_survey_t *survey, const cluster_ids_t *members)
{
    for (uint32_t i = 0; i < members->count; i++) {
        survey->has_replicas[cluster_topology_number (survey->topology, members->ids[i])] = true;
    }
}

cluster_health_t cluster_health (const cluster_catalog_t *catalog)
{
    cluster_health_t health = {0};
    s_survey_t survey = {.catalog = catalog, .topology = cluster_topology_new (catalog)};
    for (size_t i = 0; i < catalog->groups_count; i++) {
        const cluster_group_t *group = &catalog->groups[i];
        const int tolerates = cluster_health_tolerates (group);
        if (i == 0 || tolerates < health.tolerates) {
            health.tolerates = tolerates;
            health.weakest_group = group->id;
        }
        if (tolerates < 0 || group->leader == 0) {
            health.groups_unavailable++;
        } else if (cluster_health_is_degraded (group)) {
            health.groups_degraded++;
        }
        health.groups_at_zone_risk += s_is_at_zone_risk (&survey, group);
        s_mark_hosts (&survey, &group->voters);
        s_mark_hosts (&survey, &group->observers);
        s_mark_hosts (&survey, &group->next_voters);
    }
    for (size_t i = 0; i < catalog->nodes_count; i++) {
        health.groups_unlisted += catalog->nodes[i].groups_unlisted;
        health.nodes_down += survey.has_replicas[i] && !catalog->nodes[i].is_up;
    }
    free (survey.topology);
    return health;
}

cluster_share_t cluster_health_share (const cluster_catalog_t *catalog, uint32_t node_id)
{
    cluster_share_t share = {0};
    for (size_t i = 0; i < catalog->groups_count; i++) {
        const cluster_group_t *group = &catalog->groups[i];
        if (cluster_group_has (group, node_id)) {
            share.replicas++;
            share.leaders += group->leader == node_id;
            share.bytes += group->bytes;
            share.load += group->load;
        }
    }
    return share;
}
