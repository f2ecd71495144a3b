#include "dtkv/server/restore/node_restore_share.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_hash.h"
#include "base/dt_memory.h"
#include "base/dt_resources_posix.h"
#include "dtkv/service/backup/backup_dir.h"
#include "raft/engine/node_memory.h"
#include "storage/node/group_catalog.h"

static const char s_part[] = "restore"; // In log lines.

// NULL if the backup does not say who had the group. All nodes get it then.
static const node_placed_t *s_placed (const node_restore_share_t *self, uint32_t group_id)
{
    const node_backup_group_t *group = node_backup_groups_find (self->groups, group_id);
    if (!self->placed || !group) {
        return NULL;
    }
    const node_placed_t *placed = &self->placed[group - self->groups->items];
    dt_assert (placed->group_id == group_id);
    return placed;
}

node_restore_fate_t node_restore_share_fate (const node_restore_share_t *self,
                                             const node_backup_group_t *group)
{
    if (!group->named && self->config->restores_named_only) {
        return NODE_RESTORE_UNWANTED;
    }
    const node_placed_t *placed = s_placed (self, group->group_id);
    return !placed || node_placed_has (placed, self->config->node_id) ? NODE_RESTORE_HERE
                                                                      : NODE_RESTORE_ELSEWHERE;
}

// Note which nodes had a group. They stay unknown for a node's data directory, and for a file that cannot
// be read. Loading the group reports what is wrong with that file.
static void s_read_members (node_placed_t *placed, const backup_reader_t *reader, const char *path)
{
    backup_group_t peeked = {0};
    const backup_group_t *group =
        reader ? backup_manifest_group (backup_reader_manifest (reader), placed->group_id) : NULL;
    if (!reader) {
        dt_buffer_t file = {0};
        dt_buffer_printf (&file, "%s/%s%c", path, backup_name (placed->group_id, false).text, 0);
        (void) backup_file_peek_at ((const char *) file.data, &peeked);
        group = peeked.bytes > 0 ? &peeked : NULL;
        dt_buffer_deinit (&file);
    }
    placed->bytes = group ? group->bytes : 0;
    for (size_t i = 0; group && i < group->members_count; i++) {
        const backup_member_t *member = &group->members[i];
        if (!node_placed_has (placed, member->node)) {
            (void) raft_node_list_add (member->is_voter ? &placed->voters : &placed->observers,
                                       member->node);
        }
    }
    backup_group_deinit (&peeked);
}

void node_restore_share_choose (node_restore_share_t *self, const backup_reader_t *reader,
                                const char *path)
{
    self->placed = dt_zalloc (self->groups->count + 1, sizeof *self->placed);
    for (size_t i = 0; i < self->groups->count; i++) {
        self->placed[i].group_id = self->groups->items[i].group_id;
        s_read_members (&self->placed[i], reader, path);
    }
    node_placement_choose (self->placed, self->groups->count, self->config->members);
    for (size_t i = 0; i < self->groups->count; i++) {
        if (node_restore_share_fate (self, &self->groups->items[i]) == NODE_RESTORE_ELSEWHERE) {
            dt_log_info (self->env, s_part,
                         "group %" PRIu32 " belongs on other nodes, such as node %" PRIu32,
                         self->placed[i].group_id, self->placed[i].voters.ids[0]);
            self->elsewhere++;
        }
    }
}

void node_restore_share_deinit (node_restore_share_t *self)
{
    free (self->placed);
    self->placed = NULL;
}

// --- members -------------------------------------------------------------------------------------

raft_config_t *node_restore_share_new_config (const node_restore_share_t *self, uint32_t group_id)
{
    raft_config_t *config = dt_memdup (self->config->members, sizeof *config);
    const node_placed_t *placed = s_placed (self, group_id);
    if (placed) {
        config->voters = placed->voters;
        config->observers = placed->observers;
        raft_config_forget_strangers (config);
    }
    return config;
}

static bool s_has_members (const node_restore_share_t *self, uint32_t group_id,
                           const raft_config_t *config)
{
    const node_placed_t *placed = s_placed (self, group_id);
    return !placed || (raft_node_list_equal (&placed->voters, &config->voters) &&
                       raft_node_list_equal (&placed->observers, &config->observers));
}

// A group that is on all nodes has the origin that earlier releases give it.
uint64_t node_restore_share_origin (const node_restore_share_t *self, uint32_t group_id,
                                    uint64_t origin)
{
    const node_placed_t *placed = s_placed (self, group_id);
    if (!placed || s_has_members (self, group_id, self->config->members)) {
        return origin;
    }
    const raft_node_list_t *lists[] = {&placed->voters, &placed->observers};
    for (size_t i = 0; i < 2; i++) {
        origin = dt_hash64 (lists[i]->ids, lists[i]->count * sizeof *lists[i]->ids, origin) | 1;
    }
    return origin;
}

// --- the node's list of groups -------------------------------------------------------------------

// Enter a restored group in the catalog, with all that have the same members and state machine.
static int s_enter_groups (const node_restore_share_t *self, group_catalog_t *catalog, vfs_t *vfs,
                           const node_backup_group_t *first)
{
    const uint64_t machine = first->machine;
    raft_config_t *config = node_restore_share_new_config (self, first->group_id);
    uint32_t *ids = dt_malloc (self->groups->count * sizeof *ids);
    size_t count = 0;
    for (size_t i = 0; i < self->groups->count; i++) {
        const node_backup_group_t *group = &self->groups->items[i];
        if (group->restored && group->machine == machine &&
            s_has_members (self, group->group_id, config)) {
            ids[count++] = group->group_id;
        }
    }
    dt_buffer_t definition = {0};
    if (machine != 0) {
        group_settings_give (&config->settings, GROUP_SETTING_MACHINE, machine);
        raft_config_raise (config, group_settings_level (&config->settings));
    }
    raft_config_encode (config, &definition);
    int rc = group_catalog_add_many (catalog, vfs, ids, count, definition.data, definition.bytes);
    rc = rc ? rc : group_catalog_move_many (catalog, vfs, ids, count, GROUP_SERVING);
    dt_buffer_deinit (&definition);
    free (config);
    free (ids);
    return rc;
}

// Nodes that start without the backup would found the first group again. Its entry keeps a definition,
// by which the keeper knows that it must stop them.
static int s_enter_first_elsewhere (const node_restore_share_t *self, group_catalog_t *catalog,
                                    vfs_t *vfs, uint32_t group_id)
{
    raft_config_t *config = node_restore_share_new_config (self, group_id);
    dt_buffer_t definition = {0};
    raft_config_encode (config, &definition);
    const int rc = group_catalog_add (catalog, vfs, group_id, definition.data, definition.bytes);
    dt_buffer_deinit (&definition);
    free (config);
    return rc ? rc : group_catalog_move (catalog, vfs, group_id, GROUP_REMOVED);
}

// With the catalog the node hosts every restored group, also those that its settings do not name. The
// groups of other nodes count as removed here, so that no setting makes this node found them again.
int node_restore_share_save (const node_restore_share_t *self, vfs_t *vfs, uint64_t cluster_id)
{
    const uint32_t first_group = self->config->groups_count > 0 ? self->config->groups[0] : 1;
    group_catalog_t *catalog = group_catalog_new (cluster_id, self->config->node_id);
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < self->groups->count; i++) {
        const node_backup_group_t *group = &self->groups->items[i];
        if (group->restored && !group_catalog_find (catalog, group->group_id)) {
            rc = s_enter_groups (self, catalog, vfs, group);
        } else if (node_restore_share_fate (self, group) != NODE_RESTORE_ELSEWHERE) {
            continue;
        } else if (group->group_id == first_group) {
            rc = s_enter_first_elsewhere (self, catalog, vfs, first_group);
        } else {
            group_catalog_recall (catalog, group->group_id, GROUP_REMOVED);
        }
    }
    if (rc == 0 && self->elsewhere > 0) {
        rc = group_catalog_save (catalog, vfs);
    }
    group_catalog_destroy (&catalog);
    return rc;
}

// --- warnings ------------------------------------------------------------------------------------

void node_restore_share_warn (const node_restore_share_t *self, bool has_group)
{
    const node_config_t *config = self->config;
    const node_memory_plan_t plan =
        node_memory_plan (&(node_memory_options_t){.found_bytes = dt_resources_memory (""),
                                                   .states_bytes = config->memory_max,
                                                   .history_bytes = config->history_bytes_total});
    if (plan.states_bytes > 0 && self->memory_bytes >= plan.states_bytes) {
        dt_log_warn (self->env, s_part,
                     "the groups of this node need %" PRIu64 " MiB of memory, but memory-max is "
                     "%" PRIu64 " MiB, so they would refuse writes; raise memory-max before you "
                     "start the node, or restore onto more nodes",
                     (self->memory_bytes >> 20) + 1, plan.states_bytes >> 20);
    }
    if (!has_group) {
        dt_log_warn (self->env, s_part,
                     "this node gets no group, because each group keeps its number of replicas. "
                     "Once the cluster runs, give the node its share with dtctl node add %" PRIu32,
                     config->node_id);
    }
}
