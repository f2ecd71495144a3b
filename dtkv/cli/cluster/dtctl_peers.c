#include "dtkv/cli/cluster/dtctl_peers.h"

#include <pthread.h>
#include <stdio.h>

enum { S_ROUND_MAX = 32 };

dt_client_t *dtctl_peers_find_catalog (const dtctl_t *ctl, const cluster_catalog_t *known,
                                       bool needs_reconciler)
{
    const uint32_t flags = needs_reconciler ? ADMIN_CLUSTER_FRESH : ADMIN_CLUSTER_LOCAL;
    admin_cluster_call_t call = {.timeout_ms = ctl->timeout_ms};
    for (size_t i = 0; i < known->nodes_count && !call.client; i++) {
        const cluster_node_t *node = &known->nodes[i];
        if (node->id == ctl->limits.node_id || node->state != CLUSTER_NODE_ACTIVE ||
            !node->service[0] || admin_hosts_is_old (node->version)) {
            continue;
        }
        cluster_catalog_t copy = {0};
        call.client = dtctl_peers_open (ctl, node->service);
        if (call.client &&
            (admin_cluster_get (&call, flags, &copy) != DT_SUCCESS || copy.generation == 0 ||
             copy.generation < known->generation || (needs_reconciler && copy.reconciler == 0))) {
            dt_client_close (&call.client);
        }
        cluster_catalog_deinit (&copy);
    }
    return call.client;
}

typedef struct {
    const dtctl_t *ctl;
    cluster_node_t *node;
    pthread_t thread;
    admin_hosts_t older; // What the node has heard from older nodes.
} s_question_t;

static void *s_ask_version (void *argument)
{
    s_question_t *question = argument;
    cluster_node_t *node = question->node;
    dt_client_t *client = dtctl_peers_open (question->ctl, node->service);
    dt_limits_t limits;
    if (client && dt_client_limits (client, &limits) == DT_SUCCESS && limits.node_id == node->id) {
        snprintf (node->version, sizeof node->version, "%s", limits.server_version);
        const dt_call_options_t options = {.timeout_ms = question->ctl->timeout_ms};
        dt_result_t *result = NULL;
        (void) admin_hosts_ask (&question->older, client, &options, &result);
        dt_result_free (&result);
    }
    dt_client_close (&client);
    return NULL;
}

bool dtctl_peers_ask_versions (const dtctl_t *ctl, cluster_catalog_t *catalog)
{
    bool lacks_groups = false;
    for (size_t next = 0; next < catalog->nodes_count;) {
        s_question_t questions[S_ROUND_MAX];
        size_t count = 0;
        while (next < catalog->nodes_count && count < S_ROUND_MAX) {
            cluster_node_t *node = &catalog->nodes[next++];
            s_question_t *question = &questions[count];
            *question = (s_question_t){.ctl = ctl, .node = node};
            if (node->is_up && node->service[0] && node->state != CLUSTER_NODE_NEW &&
                node->state != CLUSTER_NODE_REMOVED) {
                count += pthread_create (&question->thread, NULL, s_ask_version, question) == 0;
            }
        }
        for (size_t i = 0; i < count; i++) {
            pthread_join (questions[i].thread, NULL);
            admin_hosts_t *older = &questions[i].older;
            for (size_t at = 0; at < older->count; at++) {
                lacks_groups |= admin_host_is_unlisted (&older->items[at], catalog);
            }
            admin_hosts_deinit (older);
        }
    }
    return lacks_groups;
}
