#include "dtkv/service/cluster/admin_moved.h"

#include <pthread.h>

#include "dtkv/client/dt_client_group.h"
#include "dtkv/service/cluster/admin_subtree.h"

enum { S_ROUND_MAX = 32 }; // Each old address costs a second, so they are tried together.

typedef struct {
    service_caller_t *caller;
    const cluster_node_t *node;
    pthread_t thread;
    bool has_moved;
} s_question_t;

static void *s_ask (void *argument)
{
    s_question_t *question = argument;
    service_caller_t *caller = question->caller;
    dt_client_t *client = caller->open (caller, question->node->service);
    dt_limits_t limits;
    question->has_moved = !client || dt_client_limits (client, &limits) != DT_SUCCESS ||
                          limits.node_id != question->node->id;
    caller->close (caller, client);
    return NULL;
}

static bool s_lacks_leader (const cluster_catalog_t *catalog, uint32_t node_id)
{
    for (size_t i = 0; i < catalog->groups_count; i++) {
        if (catalog->groups[i].leader == 0 && cluster_group_has (&catalog->groups[i], node_id)) {
            return true;
        }
    }
    return false;
}

cluster_ids_t admin_moved_tell (service_caller_t *caller, const cluster_catalog_t *surveyed)
{
    cluster_ids_t moved = {0};
    service_ids_t named = {0};
    for (size_t next = 0; next < surveyed->nodes_count;) {
        s_question_t questions[S_ROUND_MAX];
        size_t count = 0;
        while (next < surveyed->nodes_count && count < S_ROUND_MAX) {
            const cluster_node_t *node = &surveyed->nodes[next++];
            s_question_t *question = &questions[count];
            *question = (s_question_t){.caller = caller, .node = node};
            if (node->is_up && node->service[0] && s_lacks_leader (surveyed, node->id)) {
                count += pthread_create (&question->thread, NULL, s_ask, question) == 0;
            }
        }
        for (size_t i = 0; i < count; i++) {
            pthread_join (questions[i].thread, NULL);
            if (questions[i].has_moved) {
                (void) cluster_ids_add (&moved, questions[i].node->id);
                service_ids_add (&named, questions[i].node->id);
            }
        }
    }
    if (named.count > 0) {
        service_warn (caller,
                      "%s answered, but not at the address%s that the cluster has on record. If "
                      "all addresses have changed, nothing is lost: correct the setting `members` "
                      "or `seed` on each node, and restart it. Revive a group only if its other "
                      "voters are gone for good",
                      service_ids_text (&named, "node"), named.count > 1 ? "es" : "");
    }
    return moved;
}

// A node that has lost its disk may have founded the group again, but not with the recorded directory.
static bool s_runs_replica (service_caller_t *caller, const cluster_node_t *node, uint32_t group)
{
    dt_client_t *client = caller->open (caller, node->service);
    const dt_call_options_t options = {.group = group, .timeout_ms = ADMIN_BRIEF_MS};
    dt_result_t *result = NULL;
    dt_group_t config;
    const bool is_read = client &&
                         dt_client_admin (client, DT_ADMIN_CONFIG_GET, dt_bytes (NULL, 0), &options,
                                          &result) == DT_SUCCESS &&
                         result->node_id == node->id && dt_result_group (result, &config);
    bool runs = false;
    for (uint32_t i = 0; is_read && i < config.members_count; i++) {
        const dt_group_node_t *member = &config.members[i];
        runs |= member->id == node->id && member->directory == node->directory_id;
    }
    dt_result_free (&result);
    caller->close (caller, client);
    return runs;
}

cluster_ids_t admin_moved_find_majority (service_caller_t *caller,
                                         const cluster_catalog_t *surveyed,
                                         const cluster_group_t *group)
{
    const cluster_node_t *up[CLUSTER_MEMBERS_MAX];
    uint32_t count = 0;
    for (uint32_t i = 0; i < group->voters.count; i++) {
        const cluster_node_t *node = cluster_catalog_node (surveyed, group->voters.ids[i]);
        if (node && node->is_up && node->directory_id != 0) {
            up[count++] = node;
        }
    }
    cluster_ids_t running = {0};
    for (uint32_t i = 0; 2 * count > group->voters.count && i < count; i++) {
        if (s_runs_replica (caller, up[i], group->id)) {
            (void) cluster_ids_add (&running, up[i]->id);
        }
    }
    return 2 * running.count > group->voters.count ? running : (cluster_ids_t){0};
}

static void s_add_common (service_ids_t *common, const cluster_ids_t *one,
                          const cluster_ids_t *other)
{
    for (uint32_t i = 0; i < one->count; i++) {
        if (cluster_ids_has (other, one->ids[i])) {
            service_ids_add (common, one->ids[i]);
        }
    }
}

service_ids_t admin_moved_find_missed (service_caller_t *caller, const cluster_catalog_t *surveyed,
                                       const cluster_ids_t *moved, const cluster_group_t *group,
                                       const cluster_ids_t *left_out)
{
    service_ids_t missed = {0};
    s_add_common (&missed, left_out, moved);
    for (size_t i = 0; missed.count == 0 && i < surveyed->groups_count; i++) {
        const cluster_group_t *each = &surveyed->groups[i];
        if (group ? each->id == group->id : each->leader == 0) {
            const cluster_ids_t majority = admin_moved_find_majority (caller, surveyed, each);
            s_add_common (&missed, left_out, &majority);
        }
    }
    return missed;
}
