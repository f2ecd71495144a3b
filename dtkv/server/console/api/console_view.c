#include "dtkv/server/console/api/console_view.h"

#include "dtkv/service/cluster/admin_group.h"

#include <stdio.h>

enum { SURVEY_MS = 3000, ASK_MS = 1000 };

static int s_open (void *context, dt_client_t **client_p, const dt_client_options_t *options,
                   char why[ADMIN_WHY_BYTES])
{
    const console_asker_t *asker = context;
    why[0] = 0;
    return console_clients_open (asker->clients, asker->authorization, options, client_p);
}

admin_cluster_source_t console_view_source (const console_asker_t *asker)
{
    return (admin_cluster_source_t){.client = asker->client,
                                    .endpoints = console_clients_endpoint (asker->clients),
                                    .open = s_open,
                                    .context = (void *) asker,
                                    .timeout_ms = SURVEY_MS};
}

static int s_take (void *context, dt_client_t **client_p, const dt_client_options_t *options,
                   char why[ADMIN_WHY_BYTES])
{
    const console_asker_t *asker = context;
    char error[CONSOLE_ERROR_BYTES] = "";
    int reason;
    const int code = console_clients_take (asker->clients, asker->authorization, options->endpoints,
                                           client_p, &reason, error);
    snprintf (why, ADMIN_WHY_BYTES, "%s", code == DT_DENIED ? error : "");
    return code;
}

static void s_give_back (void *context, dt_client_t *client)
{
    console_clients_give_back (((const console_asker_t *) context)->clients, client);
}

admin_cluster_source_t console_view_shared_source (const console_asker_t *asker)
{
    admin_cluster_source_t source = console_view_source (asker);
    source.open = s_take;
    source.close = s_give_back;
    source.timeout_ms = ASK_MS;
    return source;
}

// Take the leader's own answer. Returns false if there is none.
static bool s_ask_leader (const console_asker_t *asker, uint32_t group, dt_group_t *config)
{
    const dt_group_node_t leader = admin_group_member (config, config->leader);
    const admin_cluster_source_t source = console_view_shared_source (asker);
    const dt_call_options_t options = {.group = group, .timeout_ms = ASK_MS};
    admin_link_t link;
    const bool answers = admin_link_try (&link, &source, leader.service) &&
                         admin_read_config (link.client, options, config, NULL) == DT_SUCCESS;
    admin_link_close (&link);
    return answers;
}

int console_view_next_config (const console_asker_t *asker, uint32_t group, dt_group_t *config,
                              bool *asks_leader, dt_result_t **result)
{
    const int code =
        admin_read_config (asker->client, (dt_call_options_t){.group = group}, config, result);
    if (code == DT_SUCCESS && *asks_leader && config->leader != 0) {
        *asks_leader = s_ask_leader (asker, group, config);
    }
    return code;
}

int console_view_config (const console_asker_t *asker, uint32_t group, dt_group_t *config,
                         dt_result_t **result)
{
    return console_view_next_config (asker, group, config, &(bool){true}, result);
}
