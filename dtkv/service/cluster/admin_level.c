#include "dtkv/service/cluster/admin_level.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/dt_level.h"
#include "transport/protocol/protocol_settings.h"

// The earlier releases, oldest first, with the highest level that each one knows.
static const struct {
    const char *version;
    uint32_t level;
    bool loads_all_it_writes;
} s_releases[] = {
    {"0.1.0", DT_LEVEL_FIRST, false},     {"0.2.0", DT_LEVEL_ATTACHED, false},
    {"0.3.0", DT_LEVEL_TOPICS, false},    {"0.4.0", DT_LEVEL_CORRECTIONS, true},
    {"0.5.0", DT_LEVEL_MANY_RATES, true}, {"0.6.0", DT_LEVEL_MANY_RATES, true},
};

const char *admin_level_oldest_version (admin_needs_t needs, const char *version)
{
    for (size_t i = 0; i < sizeof s_releases / sizeof *s_releases; i++) {
        if (needs.level <= s_releases[i].level &&
            (!needs.obstacle[0] || s_releases[i].loads_all_it_writes)) {
            return s_releases[i].version;
        }
    }
    return version;
}

bool admin_level_can_go_back (admin_needs_t needs, const char *version)
{
    return strcmp (admin_level_oldest_version (needs, version), version) != 0;
}

admin_needs_t admin_level_of_node (const admin_probe_t *probe)
{
    admin_needs_t needs = {.level = probe->has_answered ? DT_LEVEL_FIRST : 0};
    for (size_t i = 0; i < probe->replicas_count; i++) {
        const admin_replica_t *replica = &probe->replicas[i];
        const admin_node_t *status = &replica->status;
        if (!status->answers && replica->state != ADMIN_HOSTED_REMOVED) {
            return (admin_needs_t){0};
        }
        needs.level = status->level > needs.level ? (uint32_t) status->level : needs.level;
        needs.can_rise |= status->level_known > status->level;
        if (status->downgrade_obstacle[0]) {
            (void) snprintf (needs.obstacle, sizeof needs.obstacle, "%s in group %" PRIu32,
                             status->downgrade_obstacle, replica->group.id);
        }
    }
    return needs;
}

static uint32_t s_ask_level (admin_link_t *link, uint32_t group)
{
    const admin_node_t status = admin_link_status (link, group);
    return status.answers ? (uint32_t) status.level : 0;
}

uint32_t admin_level_of_group (const admin_cluster_source_t *source, uint32_t group)
{
    // A client follows the referral to another node for a configuration, but not for a status.
    const dt_call_options_t options = {.group = group, .timeout_ms = source->timeout_ms};
    admin_link_t link;
    dt_group_t config;
    const bool has_members =
        admin_link_home (&link, source) == DT_SUCCESS &&
        admin_link_ask (&link, DT_ADMIN_CONFIG_GET, dt_bytes (NULL, 0), options) == DT_SUCCESS &&
        dt_result_group (&link.result, &config);
    const bool is_here = has_members && link.result.node_id == link.limits.node_id;
    uint32_t level = is_here ? s_ask_level (&link, group) : 0;
    admin_link_close (&link);
    for (uint32_t i = 0; has_members && level == 0 && i < config.members_count; i++) {
        level = admin_link_try (&link, source, config.members[i].service)
                    ? s_ask_level (&link, group)
                    : 0;
        admin_link_close (&link);
    }
    return level;
}

int admin_level_raise (const admin_cluster_source_t *source, const admin_probe_t *host,
                       uint32_t group, uint32_t *level, char why[ADMIN_WHY_BYTES])
{
    const dt_group_setting_t raise = {.name = PROTOCOL_RAISE_LEVEL, .value = 1, .given = true};
    const dt_call_options_t options = {.group = group, .timeout_ms = source->timeout_ms};
    admin_link_t link;
    dt_result_t *result = NULL;
    int code = admin_link_open (&link, source, (admin_address_t){.endpoint = host->endpoint});
    code = code ? code : dt_client_group_set (link.client, &raise, 1, &options, &result);
    if (dt_code_is_success (code)) {
        code = DT_SUCCESS;
        *level = s_ask_level (&link, group);
    } else if (code == DT_BAD_CHANGE && result) { // It takes the request for an unknown setting.
        (void) snprintf (why, ADMIN_WHY_BYTES, "node %" PRIu32 " runs an older version: upgrade it",
                         result->node_id);
    } else if (result && result->message.bytes > 0) {
        admin_take_text (why, ADMIN_WHY_BYTES, result->message);
    } else {
        (void) snprintf (why, ADMIN_WHY_BYTES, "%s", dt_code_text (code));
    }
    dt_result_free (&result);
    admin_link_close (&link);
    return code;
}
