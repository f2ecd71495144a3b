#include "dtkv/cli/dtctl_reach.h"

#include <stdlib.h>

#include "base/dt_level.h"
#include "base/dt_memory.h"
#include "dtkv/client/dt_client_group.h"
#include "dtkv/service/cluster/admin_node.h"

enum { S_CONNECT_MS = 1000, S_ASK_MS = 2000 };

dt_client_t *dtctl_peers_open (const dtctl_t *ctl, const char *endpoints)
{
    dt_client_options_t options;
    dt_client_options_init (&options);
    options.endpoints = endpoints;
    options.name = "dtctl plan"; // It must not share the connections of the command's client.
    options.connect_timeout_ms = S_CONNECT_MS;
    dtctl_secret_t secret; // dtctl_open changes it, and several threads may be here.
    dtctl_secret_copy (&secret, &ctl->secret);
    dt_client_t *client = NULL;
    dt_limits_t limits;
    char error[DTCTL_ERROR_BYTES];
    if (dtctl_open (&secret, &client, &options, error, sizeof error) != DT_SUCCESS ||
        dt_client_limits (client, &limits) != DT_SUCCESS ||
        limits.cluster_id != ctl->limits.cluster_id) {
        dt_client_close (&client);
    }
    dtctl_secret_deinit (&secret);
    return client;
}

static uint32_t s_ask_level (dt_client_t *client, dt_call_options_t options)
{
    options.timeout_ms = options.timeout_ms < S_ASK_MS ? options.timeout_ms : S_ASK_MS;
    admin_node_t state = {0};
    dt_result_t *result = NULL;
    if (dt_code_is_success (dt_client_status (client, &options, &result))) {
        admin_node_read (&state, result);
    }
    dt_result_free (&result);
    return state.answers ? (uint32_t) state.level : 0;
}

uint32_t dtctl_level_of_group (dtctl_t *self, uint32_t group)
{
    // A client follows the referral to another node for a configuration, but not for a status.
    dt_call_options_t options = dtctl_call_options (self, 0);
    options.group = group;
    options.timeout_ms = self->timeout_ms;
    dt_group_t *config = dt_zalloc (1, sizeof *config);
    dt_result_t *result = NULL;
    const bool has_members = dt_client_group_get (self->client, &options, &result) == DT_SUCCESS &&
                             dt_result_group (result, config);
    const bool is_here = has_members && result->node_id == self->limits.node_id;
    uint32_t level = is_here ? s_ask_level (self->client, options) : 0;
    for (uint32_t i = 0; has_members && level == 0 && i < config->members_count; i++) {
        const char *service = config->members[i].service;
        dt_client_t *client = service[0] ? dtctl_peers_open (self, service) : NULL;
        level = client ? s_ask_level (client, options) : 0;
        dt_client_close (&client);
    }
    dt_result_free (&result);
    free (config);
    return level;
}

bool dtctl_level_warn_of_delay (dtctl_t *self, uint32_t group)
{
    const uint32_t level = dtctl_level_of_group (self, group);
    const bool is_delay = level > 0 && level < DT_LEVEL_WALL_TIME;
    if (is_delay) {
        dtctl_complain ("warning: the topic's group is below feature level %d, so the time of day "
                        "was stored as a delay, which an outage makes late. Upgrade all nodes, run "
                        "dtctl level raise, and then set or move the timer again",
                        DT_LEVEL_WALL_TIME);
    }
    return is_delay;
}
