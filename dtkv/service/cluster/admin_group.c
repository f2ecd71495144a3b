#include "dtkv/service/cluster/admin_group.h"

#include <string.h>

#include "dtkv/service/cluster/admin_change.h"

const char *admin_group_role (const dt_group_t *config, uint32_t id)
{
    if (id == config->leader) {
        return "leader";
    }
    if (admin_change_has (&config->voters, id)) {
        return config->joint && !admin_change_has (&config->next_voters, id) ? "leaving" : "voter";
    }
    return admin_change_has (&config->next_voters, id) ? "joining" : "observer";
}

const char *admin_group_state (const dt_group_t *config, const dt_group_node_t *member)
{
    return member->id == config->leader ? "-"
           : !member->followed          ? "?"
           : member->repairing          ? "repairing"
           : !member->active            ? "silent"
                                        : member->state;
}

bool admin_group_is_read_only (const dt_group_t *config)
{
    for (uint32_t i = 0; i < config->settings_count; i++) {
        if (strcmp (config->settings[i].name, "read-only") == 0) {
            return config->settings[i].value != 0;
        }
    }
    return false;
}

dt_group_node_t admin_group_member (const dt_group_t *config, uint32_t id)
{
    for (uint32_t i = 0; i < config->members_count; i++) {
        if (config->members[i].id == id) {
            return config->members[i];
        }
    }
    return (dt_group_node_t){.id = id};
}

// Only the leader follows the others.
bool admin_group_is_from_leader (const dt_group_t *config)
{
    bool follows = config->leader != 0 && config->members_count <= 1;
    for (uint32_t i = 0; i < config->members_count; i++) {
        follows = follows || config->members[i].followed;
    }
    return follows;
}

uint64_t admin_group_last (const dt_group_t *config)
{
    uint64_t last = 0;
    for (uint32_t i = 0; i < config->members_count; i++) {
        last = config->members[i].match > last ? config->members[i].match : last;
    }
    return last;
}

int admin_group_spare (const dt_group_t *config, const dt_node_ids_t *well)
{
    int spare = admin_change_spare (&config->voters, well);
    int next = config->joint ? admin_change_spare (&config->next_voters, well) : spare;
    return next < spare ? next : spare;
}

dt_node_ids_t admin_group_alive (const dt_group_t *config)
{
    dt_node_ids_t alive = {0};
    for (uint32_t i = 0; i < config->members_count; i++) {
        if (config->members[i].active || config->members[i].id == config->leader) {
            alive.ids[alive.count++] = config->members[i].id;
        }
    }
    return alive;
}

bool admin_group_lives (const dt_group_t *config, const dt_node_ids_t *voters)
{
    const dt_node_ids_t alive = admin_group_alive (config);
    return admin_change_spare (voters, &alive) >= 0;
}
