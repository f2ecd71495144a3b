#include "raft/engine/node_machine.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "raft/session/dtkv_config.h"
#include "raft/session/machine/session_machine.h"
#include "raft/engine/node_store.h"
#include "raft/machine/raft_machine_calls.h"
#include "raft/machine/raft_machine_lack.h"
#include "transport/protocol/protocol_settings.h"

static const char s_tree[] = "tree"; // what DtKV is called where machines have names

static uint32_t s_last (const dt_server_machine_t *machine)
{
    return machine->last > machine->group ? machine->last : machine->group;
}

static bool s_overlap (const dt_server_machine_t *one, const dt_server_machine_t *other)
{
    if (one->group == DT_SERVER_BY_NAME || other->group == DT_SERVER_BY_NAME) {
        return false;
    }
    return one->group == 0 || other->group == 0
               ? one->group == other->group
               : one->group <= s_last (other) && other->group <= s_last (one);
}

int node_machines_check (const dt_server_machine_t *machines, size_t count, node_complaint_t *why)
{
    for (size_t i = 0; i < count; i++) {
        const dt_server_machine_t *machine = &machines[i];
        size_t bytes = machine->name ? strlen (machine->name) : 0;
        if (bytes == 0 || bytes > SESSION_MACHINE_NAME_BYTES_MAX || !machine->create) {
            return node_complain (why,
                                  "machines: entry %zu in the list of state machines needs a name "
                                  "of 1 to %d bytes and a create function",
                                  i + 1, SESSION_MACHINE_NAME_BYTES_MAX);
        }
        if (machine->last != 0 && (machine->group == 0 || machine->last < machine->group)) {
            return node_complain (
                why, "machines: %.63s is assigned to groups %u to %u, which is not a valid range",
                machine->name, machine->group, machine->last);
        }
        for (size_t j = 0; j < i; j++) {
            if (s_overlap (&machines[j], machine)) {
                uint32_t both =
                    machines[j].group > machine->group ? machines[j].group : machine->group;
                return node_complain (why,
                                      "machines: %.63s and %.63s are both assigned to group %u",
                                      machines[j].name, machine->name, both);
            }
        }
    }
    return 0;
}

static const dt_server_machine_t *s_find_named (const node_config_t *config, uint64_t wanted)
{
    for (size_t i = 0; i < config->machines_count; i++) {
        if (protocol_setting_name_value (config->machines[i].name) == wanted) {
            return &config->machines[i];
        }
    }
    return NULL;
}

static bool s_exists (const node_config_t *config, uint64_t wanted)
{
    return s_find_named (config, wanted) || wanted == protocol_setting_name_value (s_tree);
}

const char *node_machine_lack (const node_config_t *config, const group_settings_t *settings)
{
    uint64_t wanted = settings->values[GROUP_SETTING_MACHINE];
    return wanted == 0 || s_exists (config, wanted)
               ? NULL
               : "the program that runs this node has no state machine with this name; dtd has "
                 "only `tree`";
}

static const dt_server_machine_t *s_find (const node_config_t *config, uint32_t group_id)
{
    const dt_server_machine_t *found = NULL;
    for (size_t i = 0; i < config->machines_count; i++) {
        const dt_server_machine_t *machine = &config->machines[i];
        bool named = group_id >= machine->group && group_id <= s_last (machine);
        if (named || (machine->group == 0 && !found)) {
            found = machine;
        }
    }
    return found;
}

// NULL: the tree.
static const dt_server_machine_t *s_choose (const node_config_t *config, uint32_t group_id,
                                            uint64_t wanted)
{
    return wanted != 0 && s_exists (config, wanted) ? s_find_named (config, wanted)
                                                    : s_find (config, group_id);
}

bool node_machine_is_tree (const node_config_t *config, uint32_t group_id,
                           const group_settings_t *settings)
{
    return !s_choose (config, group_id, settings ? settings->values[GROUP_SETTING_MACHINE] : 0);
}

const char *node_machine_lack_tree (const node_config_t *config, uint32_t group_id,
                                    const group_settings_t *settings)
{
    return node_store.new_tree || !node_machine_is_tree (config, group_id, settings)
               ? NULL
               : "the program has no state machine for this group, and libdongting-engine has no "
                 "tree; give the group a state machine, or link libdongting-node";
}

static void s_log_missing (const node_config_t *config, uint32_t group_id, uint64_t wanted,
                           const dt_env_t *env)
{
    if (wanted != 0 && !s_exists (config, wanted)) {
        char name[PROTOCOL_SETTING_NAME_BYTES];
        protocol_setting_name_text (wanted, name);
        dt_log_error (env, "groups",
                      "group %u was added with the state machine %s, which this program does not "
                      "have; start the application that provides it",
                      group_id, name);
    }
}

static dt_machine_t *s_create (const dt_server_machine_t *custom, uint32_t group_id,
                               const dt_env_t *env, dt_machine_disk_t *disk)
{
    dt_machine_t *machine = raft_machine_create (custom->create, custom->argument, group_id, disk);
    const char *lack = raft_machine_lack (machine, disk);
    if (!lack) {
        return machine;
    }
    dt_log_error (env, "groups", "the state machine %s of group %u cannot be used: %s (see dt_machine.h)",
                  custom->name, group_id, lack);
    if (raft_machine_can_destroy (machine)) {
        raft_machine_destroy (machine);
    }
    return NULL;
}

dt_machine_t *node_machine_new (const node_config_t *config, uint32_t group_id,
                                const group_settings_t *settings, const dt_env_t *env,
                                const node_machine_shares_t *shares)
{
    uint64_t wanted = settings ? settings->values[GROUP_SETTING_MACHINE] : 0;
    s_log_missing (config, group_id, wanted, env);
    const dt_server_machine_t *custom = s_choose (config, group_id, wanted);
    if (custom) {
        dt_machine_disk_t disk = {.size = sizeof disk};
        dt_machine_t *inner = s_create (custom, group_id, env, &disk);
        if (!inner || inner->ops->speaks_protocol) {
            return inner;
        }
        session_options_t options = {.limits = DTKV_LIMITS_DEFAULT,
                                     .node_sessions_max = (uint32_t) config->sessions_max,
                                     .group_id = group_id};
        if (shares && shares->store) {
            options.witness = node_store.witness (shares->store, group_id);
        }
        dt_machine_t *machine = session_machine_new (inner, custom->name, &options);
        if (disk.size > 0) {
            session_machine_use_disk (machine, &disk);
        }
        if (shares) {
            session_machine_heed (machine, shares->rules);
        }
        return machine;
    }
    dt_assert (node_store.new_tree);
    return node_store.new_tree (config, group_id, env, shares);
}

bool node_machine_locate (dt_machine_t *machine, session_location_t location)
{
    if (!machine || !session_machine_disk_ops.is_on_disk (machine)) {
        return false;
    }
    char *root = realpath (location.root, NULL);
    location.root = root ? root : location.root;
    session_machine_locate (machine, &location);
    free (root);
    return true;
}

void node_machine_limits (const node_config_t *config, protocol_limits_t *told)
{
    dtkv_limits_t limits = DTKV_LIMITS_DEFAULT;
    limits.sessions_max = (uint32_t) config->sessions_max;
    dtkv_machine_limits (&limits, told);
}
