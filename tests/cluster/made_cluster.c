#include "tests/cluster/made_cluster.h"

#include <stdio.h>
#include <string.h>

#include "dtkv/cluster/catalog/cluster_health.h"

cluster_node_t *made_node (cluster_catalog_t *catalog, uint32_t id, const char *zone)
{
    cluster_node_t *node = cluster_catalog_put_node (catalog, id);
    node->state = CLUSTER_NODE_ACTIVE;
    node->is_up = true;
    node->directory_id = UINT64_MAX - id;
    memset (node->key, 0x5a, sizeof node->key);
    snprintf (node->peer, sizeof node->peer, "tcp://node-%u.example.com:9331", id);
    snprintf (node->service, sizeof node->service, "tcp://node-%u.example.com:9332", id);
    snprintf (node->zone, sizeof node->zone, "%s", zone);
    snprintf (node->version, sizeof node->version, "0.3.0");
    return node;
}

void made_nodes (cluster_catalog_t *catalog, const char *zones)
{
    for (uint32_t i = 0; zones[i]; i++) {
        made_node (catalog, i + 1, (char[]){zones[i] == '-' ? '\0' : zones[i], '\0'});
    }
}

cluster_group_t *made_group (cluster_catalog_t *catalog, uint32_t id, const char *voters)
{
    cluster_group_t *group = cluster_catalog_put_group (catalog, id);
    *group = (cluster_group_t){.id = id, .is_tree = true};
    for (const char *digit = voters; *digit; digit++) {
        cluster_ids_add (&group->voters, (uint32_t) (*digit - '0'));
    }
    group->leader = *voters ? (uint32_t) (*voters - '0') : 0;
    group->healthy = group->voters;
    return group;
}

// From 1 to 100, with as many below 10 as above.
static uint64_t s_skewed (dt_random_t *random)
{
    return dt_random_between (random, 1, 10) * (dt_random_chance (random, 1, 2) ? 10 : 1);
}

void made_weights (cluster_group_t *group, dt_random_t *random)
{
    group->bytes = 10 * MIB * s_skewed (random);
    group->load = 100 * s_skewed (random);
}

void made_down (cluster_catalog_t *catalog, uint32_t id)
{
    cluster_catalog_node (catalog, id)->is_up = false;
    for (size_t i = 0; i < catalog->groups_count; i++) {
        cluster_group_t *group = &catalog->groups[i];
        cluster_ids_remove (&group->healthy, id);
        if (cluster_health_tolerates (group) < 0) {
            group->leader = 0;
        }
        for (uint32_t k = 0; group->leader == id; k++) {
            const uint32_t voter = group->voters.ids[(k + i) % group->voters.count];
            group->leader = cluster_ids_has (&group->healthy, voter) ? voter : id;
        }
    }
}

static bool s_shares_zone (const cluster_group_t *group, uint32_t id, uint32_t zones)
{
    for (uint32_t i = 0; zones >= 3 && i < group->voters.count; i++) {
        if (group->voters.ids[i] % zones == id % zones) {
            return true;
        }
    }
    return false;
}

void made_cluster (cluster_catalog_t *catalog, made_shape_t shape)
{
    dt_random_t random;
    dt_random_init (&random, shape.seed);
    for (uint32_t id = 1; id <= shape.nodes; id++) {
        char zone[16] = "";
        if (shape.zones) {
            snprintf (zone, sizeof zone, "zone-%u", id % shape.zones);
        }
        made_node (catalog, id, zone);
    }
    for (uint32_t id = 1; id <= shape.groups; id++) {
        cluster_group_t *group = made_group (catalog, id, "");
        while (group->voters.count < 3) {
            group->leader = (uint32_t) dt_random_between (&random, 1, shape.nodes);
            if (!s_shares_zone (group, group->leader, shape.zones)) {
                cluster_ids_add (&group->voters, group->leader);
            }
        }
        group->healthy = group->voters;
        group->config_index = dt_random_below (&random, 100000000);
        made_weights (group, &random);
    }
}

static void s_sample_plan (cluster_plan_t *plan)
{
    plan->token = UINT64_C (0xfedcba9876543210);
    plan->goal = (cluster_goal_t){CLUSTER_PLAN_REPLACE, CLUSTER_PLAN_SHRINK, 2, 70000, 5, {0}};
    plan->state = CLUSTER_PLAN_CANCELLING;
    plan->steps_done = 11;
    plan->steps_total = 300;
    plan->steps_count = 2;
    plan->steps[0] = (cluster_step_t){CLUSTER_STEP_MOVE, 1, 2, 70000, 3};
    plan->steps[1] = (cluster_step_t){CLUSTER_STEP_LEAD, 900, 3, 1, 0};
    plan->created_ms = UINT64_C (1700000001000);
    plan->ended_ms = UINT64_C (1700000002000);
    plan->has_failed = true;
    strcpy (plan->asked_by, "operator");
    strcpy (plan->message, "node 70000 is down");
}

void made_sample (cluster_catalog_t *catalog)
{
    *catalog = (cluster_catalog_t){
        .cluster_id = UINT64_C (0x0123456789abcdef),
        .generation = 2,
        .version = 41,
        .created_ms = UINT64_C (1700000000000),
        .first_group = 1,
        .rules_group = 900,
        .tending = {CLUSTER_STEP_ADD, UINT32_MAX - 2, 0, 3, 1},
        .settings = {.balances = true, .moves_max = 4, .leader_zone = "a"},
        .backup = {.taken_ms = UINT64_C (1700000003000), .node = 3},
        .reconciler = 1,
    };
    catalog->group = *made_group (catalog, UINT32_MAX - 2, "12");
    cluster_catalog_drop_group (catalog, UINT32_MAX - 2);

    made_nodes (catalog, "ab-");
    cluster_node_t *node = made_node (catalog, 70000, "c");
    memset (node->key, 0, sizeof node->key);
    node->state = CLUSTER_NODE_DRAINING;
    node->is_embedded = node->is_disk_full = true;
    node->is_up = false;
    node->memory_bytes = 5 * MIB;
    node->memory_bytes_max = 8192 * MIB;
    catalog->nodes[0].was_added = true;

    made_group (catalog, 1, "123");
    cluster_group_t *group = made_group (catalog, 900, "312");
    group->is_tree = false;
    group->config_index = UINT64_C (5000000000);
    group->observers = (cluster_ids_t){1, {70000}};
    group->leftovers = (cluster_ids_t){2, {8, 9}};
    group->is_changing = true;
    group->next_voters = (cluster_ids_t){3, {1, 3, 70000}};
    group->healthy = (cluster_ids_t){2, {1, 3}};
    group->bytes = 3 * MIB;
    group->load = 1234;

    cluster_catalog_put_mount (catalog, 1, "/jobs", 5)->group = 900;
    cluster_catalog_put_mount (catalog, 900, "/jobs/\0\xff", 8)->group = 7;
    cluster_catalog_put_plan (catalog, 6)->state = CLUSTER_PLAN_DONE;
    s_sample_plan (cluster_catalog_put_plan (catalog, 7));
}

#define SAME(field)       (one->field == other->field)
#define SAME_TEXT(field)  (strcmp (one->field, other->field) == 0)
#define SAME_BYTES(field) (memcmp (&one->field, &other->field, sizeof one->field) == 0)

static bool s_nodes_equal (const cluster_node_t *one, const cluster_node_t *other)
{
    return SAME (id) && SAME (state) && SAME_TEXT (peer) && SAME_TEXT (service) &&
           SAME_TEXT (zone) && SAME_TEXT (version) && SAME (directory_id) && SAME_BYTES (key) &&
           SAME (is_embedded) && SAME (was_added) && SAME (is_up) && SAME (memory_bytes) &&
           SAME (memory_bytes_max) && SAME (is_disk_full) && SAME (disk_free_bytes);
}

static bool s_groups_equal (const cluster_group_t *one, const cluster_group_t *other)
{
    return SAME (id) && SAME (config_index) && SAME_BYTES (voters) && SAME_BYTES (observers) &&
           SAME (is_tree) && SAME_BYTES (leftovers) && SAME (leader) && SAME (is_changing) &&
           SAME_BYTES (next_voters) && SAME_BYTES (healthy) && SAME (bytes) && SAME (load);
}

static bool s_mounts_equal (const cluster_mount_t *one, const cluster_mount_t *other)
{
    return SAME (path_bytes) && memcmp (one->path, other->path, one->path_bytes + 1) == 0 &&
           SAME (parent) && SAME (group);
}

static bool s_plans_equal (const cluster_plan_t *one, const cluster_plan_t *other)
{
    return SAME (id) && SAME (token) && SAME_BYTES (goal) && SAME (state) && SAME (steps_done) &&
           SAME (steps_total) && SAME (steps_count) && SAME_BYTES (steps) && SAME (created_ms) &&
           SAME (ended_ms) && SAME_TEXT (asked_by) && SAME_TEXT (message) && SAME (has_failed);
}

static bool s_rules_equal (const cluster_access_t *one, const cluster_access_t *other)
{
    return SAME (group) && SAME (index) && SAME (in_force) && SAME (content.bytes) &&
           (one->content.bytes == 0 ||
            memcmp (one->content.data, other->content.data, one->content.bytes) == 0);
}

bool made_equal (const cluster_catalog_t *one, const cluster_catalog_t *other)
{
    bool is_equal = SAME (cluster_id) && SAME (generation) && SAME (version) && SAME (created_ms) &&
                    SAME (first_group) && SAME (rules_group) && SAME_BYTES (tending) &&
                    s_groups_equal (&one->group, &other->group) && SAME (settings.balances) &&
                    SAME (settings.moves_max) && SAME_TEXT (settings.leader_zone) &&
                    SAME (backup.taken_ms) && SAME (backup.node) && SAME (reconciler) &&
                    SAME (nodes_count) && SAME (groups_count) && SAME (mounts_count) &&
                    SAME (plans_count) && s_rules_equal (&one->rules, &other->rules);
    for (size_t i = 0; is_equal && i < one->nodes_count; i++) {
        is_equal = s_nodes_equal (&one->nodes[i], &other->nodes[i]);
    }
    for (size_t i = 0; is_equal && i < one->groups_count; i++) {
        is_equal = s_groups_equal (&one->groups[i], &other->groups[i]);
    }
    for (size_t i = 0; is_equal && i < one->mounts_count; i++) {
        is_equal = s_mounts_equal (&one->mounts[i], &other->mounts[i]);
    }
    for (size_t i = 0; is_equal && i < one->plans_count; i++) {
        is_equal = s_plans_equal (&one->plans[i], &other->plans[i]);
    }
    return is_equal;
}

static void s_unobserved (cluster_group_t *group)
{
    group->leader = 0;
    group->is_changing = false;
    group->next_voters = group->healthy = (cluster_ids_t){0};
    group->bytes = group->load = 0;
}

void made_unobserved (cluster_catalog_t *catalog)
{
    catalog->reconciler = 0;
    s_unobserved (&catalog->group);
    for (size_t i = 0; i < catalog->groups_count; i++) {
        s_unobserved (&catalog->groups[i]);
    }
    for (size_t i = 0; i < catalog->nodes_count; i++) {
        cluster_node_t *node = &catalog->nodes[i];
        node->is_up = node->is_disk_full = false;
        node->memory_bytes = node->memory_bytes_max = node->disk_free_bytes = 0;
    }
}

const char *made_steps_text (const cluster_step_t *steps, size_t count)
{
    static char text[1024];
    size_t used = 0;
    text[0] = 0;
    for (size_t i = 0; i < count && used < sizeof text; i++) {
        used += (size_t) snprintf (text + used, sizeof text - used, "%s%u:%u%c%u", i ? " " : "",
                                   steps[i].group, steps[i].from,
                                   steps[i].kind == CLUSTER_STEP_LEAD ? '^' : '>', steps[i].to);
    }
    return text;
}
