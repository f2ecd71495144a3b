#include "dtkv/service/cluster/admin_level.h"

#include <stdio.h>
#include <string.h>

#include "base/dt_level.h"
#include "transport/protocol/protocol_settings.h"

// The last release, and the highest level that it knows.
#define LAST_RELEASE "0.7.0"
enum { LAST_RELEASE_LEVEL = 13 };

const char *admin_level_oldest_version (admin_needs_t needs, const char *version)
{
    return needs.level <= LAST_RELEASE_LEVEL ? LAST_RELEASE : version;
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
    }
    return needs;
}

static uint32_t s_ask_level (admin_link_t *link, uint32_t group)
{
    const admin_node_t status = admin_link_status (link, group);
    return status.answers ? (uint32_t) status.level : 0;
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
    } else if (result && result->message.bytes > 0) {
        admin_take_text (why, ADMIN_WHY_BYTES, result->message);
    } else {
        (void) snprintf (why, ADMIN_WHY_BYTES, "%s", dt_code_text (code));
    }
    dt_result_free (&result);
    admin_link_close (&link);
    return code;
}
