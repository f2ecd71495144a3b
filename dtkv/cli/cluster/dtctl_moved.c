#include "dtkv/cli/cluster/dtctl_moved.h"

#include <pthread.h>

#include "dtkv/cli/cluster/dtctl_nodes.h"
#include "dtkv/cli/cluster/dtctl_peers.h"

enum { S_ROUND_MAX = 32 }; // Each old address costs a second, so they are tried together.

typedef struct {
    const dtctl_t *ctl;
    const cluster_node_t *node;
    pthread_t thread;
    bool has_moved;
} s_question_t;

static void *s_ask (void *argument)
{
    s_question_t *question = argument;
    dt_client_t *client = dtctl_peers_open (question->ctl, question->node->service);
    dt_limits_t limits;
    question->has_moved = !client || dt_client_limits (client, &limits) != DT_SUCCESS ||
                          limits.node_id != question->node->id;
    dt_client_close (&client);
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

cluster_ids_t dtctl_moved_tell (const dtctl_t *ctl, const cluster_catalog_t *surveyed)
{
    cluster_ids_t moved = {0};
    dtctl_ids_t named = {0};
    for (size_t next = 0; next < surveyed->nodes_count;) {
        s_question_t questions[S_ROUND_MAX];
        size_t count = 0;
        while (next < surveyed->nodes_count && count < S_ROUND_MAX) {
            const cluster_node_t *node = &surveyed->nodes[next++];
            s_question_t *question = &questions[count];
            *question = (s_question_t){.ctl = ctl, .node = node};
            if (node->is_up && node->service[0] && s_lacks_leader (surveyed, node->id)) {
                count += pthread_create (&question->thread, NULL, s_ask, question) == 0;
            }
        }
        for (size_t i = 0; i < count; i++) {
            pthread_join (questions[i].thread, NULL);
            if (questions[i].has_moved) {
                (void) cluster_ids_add (&moved, questions[i].node->id);
                dtctl_ids_add (&named, questions[i].node->id);
            }
        }
    }
    if (named.count > 0) {
        dtctl_complain (
            "%s answered, but not at the address%s that the cluster has on record. If "
            "all addresses have changed, nothing is lost: correct the setting `members` "
            "or `seed` on each node, and restart it. Revive a group only if its other "
            "voters are gone for good",
            dtctl_ids_text (&named, "node"), named.count > 1 ? "es" : "");
    }
    return moved;
}

// A node that has lost its disk may have founded the group again, but not with the recorded directory.
static bool s_runs_replica (const dtctl_t *ctl, const cluster_node_t *node, uint32_t group)
{
    dt_client_t *client = dtctl_peers_open (ctl, node->service);
    const dt_call_options_t options = {.group = group, .timeout_ms = DTCTL_NODES_ASK_MS};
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
    dt_client_close (&client);
    return runs;
}

cluster_ids_t dtctl_moved_find_majority (const dtctl_t *ctl, const cluster_catalog_t *surveyed,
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
        if (s_runs_replica (ctl, up[i], group->id)) {
            (void) cluster_ids_add (&running, up[i]->id);
        }
    }
    return 2 * running.count > group->voters.count ? running : (cluster_ids_t){0};
}
