#include "raft/engine/node_plan.h"

#include <stdio.h>

#include "raft/engine/node_members.h"
#include "transport/protocol/protocol_settings.h"

static int s_read_members (const dt_server_group_t *plan, raft_config_t *config,
                           node_complaint_t *why)
{
    const char *at = "";
    const char *reason = "";
    int rc = node_members_parse (plan->members, false, config, &at, &reason);
    if (rc == 0 && plan->observers) {
        rc = node_members_parse (plan->observers, true, config, &at, &reason);
    }
    return rc == 0 ? 0 : node_complain (why, "'%.60s': %s", at, reason);
}

// Settings with blanks between them.
static int s_read_settings (const char *text, group_settings_t *settings, node_complaint_t *why)
{
    char one[64]; // what is longer is cut, and then none
    int rc = 0;
    for (int used; rc == 0 && sscanf (text, " %63s%n", one, &used) == 1; text += used) {
        const char *reason;
        if (protocol_settings_read_text (one, settings, &reason) != 0) {
            rc = node_complain (why, "'%s': %s", one, reason);
        }
    }
    return rc;
}

int node_plan_read (const dt_server_group_t *plan, const raft_config_t *preset,
                    raft_config_t *config, node_complaint_t *why)
{
    *config = *preset;
    int rc = 0;
    if (plan->members) {
        *config = (raft_config_t){0};
        rc = s_read_members (plan, config, why);
    } else if (plan->observers) {
        rc = node_complain (
            why,
            "`observers` is set to '%.60s', but `members` is not set; list the voters in `members`",
            plan->observers);
    }
    if (rc == 0 && plan->settings) {
        rc = s_read_settings (plan->settings, &config->settings, why);
    }
    return rc;
}
