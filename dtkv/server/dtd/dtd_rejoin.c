#include "dtkv/server/dtd/dtd_rejoin.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/dt_memory.h"
#include "dtkv/cluster/catalog/cluster_rejoin.h"
#include "dtkv/server/dtd/dtd_census.h"
#include "raft/engine/node_seed.h"
#include "storage/node/data_dir.h"
#include "storage/node/record_file.h"
#include "storage/vfs/vfs_posix.h"

// A file that cannot be looked up is not known to be missing.
static bool s_lacks (const node_config_t *config, const char *name)
{
    dt_buffer_t path = {0};
    dt_buffer_printf (&path, "%s/%s", config->data_dir, name);
    const bool lacks = access ((const char *) path.data, F_OK) != 0 && errno == ENOENT;
    dt_buffer_deinit (&path);
    return lacks;
}

// The id with which the node has rejoined, or else the configured one. An identity that is damaged or
// another node's is reported when the node opens it.
static uint32_t s_stored_id (const node_config_t *config, const dt_env_t *env)
{
    vfs_posix_t *vfs = NULL;
    data_dir_identity_t identity;
    const char *reason;
    int rc = vfs_posix_new (config->data_dir, env, &vfs);
    rc = rc ? rc : data_dir_read_identity (vfs_posix_vfs (vfs), &identity, &reason);
    vfs_posix_destroy (&vfs);
    const bool has_rejoined =
        rc == 0 && identity.has_joined && identity.node_id % DT_REJOIN_STEP == config->node_id;
    return has_rejoined ? identity.node_id : config->node_id;
}

// The node's own entry in `members` says how others reach it, unless they know it where it listens.
static void s_keep_address (node_config_t *config, const raft_node_info_t *own)
{
    for (uint32_t i = 0; i < config->members->nodes_count; i++) {
        if (strcmp (config->members->nodes[i].peer, config->replicate) == 0 &&
            strcmp (own->peer, config->replicate) != 0) {
            return;
        }
    }
    if (own->peer[0]) {
        (void) raft_config_describe (config->members, own);
    }
}

static int s_join (node_config_t *config, const dtd_census_result_t *result, const dt_env_t *env,
                   node_complaint_t *why)
{
    const raft_node_info_t *entry = raft_config_node (config->members, config->node_id);
    raft_node_info_t own = entry ? *entry : (raft_node_info_t){0};
    own.id = config->node_id = result->node_id;
    config->names_members = config->names_groups = false;
    config->has_rejoined = true;
    if (result->witness.peer[0]) {
        free (config->seed);
        config->seed = dt_strdup (result->witness.peer);
    }
    const int rc = node_seed_resolve (config, env, why);
    if (rc == 0) {
        s_keep_address (config, &own);
    }
    return rc;
}

int dtd_rejoin_resolve (node_config_t *config, const dt_env_t *env, node_complaint_t *why)
{
    const bool is_empty = s_lacks (config, DATA_DIR_IDENTITY_NAME);
    if (is_empty && config->rejoin && !config->join && config->node_id >= DT_REJOIN_STEP) {
        return node_complain (why, "node-id: with `rejoin`, an initial member needs an id below %d",
                              DT_REJOIN_STEP);
    }
    const uint32_t stored_id = is_empty ? config->node_id : s_stored_id (config, env);
    dtd_census_result_t result = {.node_id = stored_id};
    // A crash can leave the new identity without the members.
    const bool must_ask = is_empty
                              ? config->rejoin && config->node_id < DT_REJOIN_STEP
                              : stored_id != config->node_id && s_lacks (config, SEED_FILE_NAME);
    if (must_ask && (config->names_members || *config->seed)) {
        const int rc = dtd_census_take (config, env, &result, why);
        if (rc != 0) {
            return rc;
        }
        config->is_expected = true;
        if (!s_lacks (config, DATA_DIR_IDENTITY_NAME)) { // The volume may have been mounted since.
            result.node_id = s_stored_id (config, env);
        } else if (result.node_id != config->node_id) {
            dt_log_warn (env, "rejoin",
                         "node %" PRIu32
                         " has been a member, but %s has no data. It rejoins as node "
                         "%" PRIu32,
                         config->node_id, config->data_dir, result.node_id);
        }
    }
    return result.node_id == config->node_id ? node_seed_resolve (config, env, why)
                                             : s_join (config, &result, env, why);
}
