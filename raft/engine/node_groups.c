#include "raft/engine/node_groups.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_buffer.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "raft/node/raft_node.h"
#include "raft/engine/node_machine.h"
#include "storage/node/data_dir.h"
#include "storage/node/group_steps.h"
#include "transport/protocol/protocol_catalog.h"

static const char s_part[] = "groups"; // in log lines

// What is needed at every step.
typedef struct {
    node_groups_t *groups;
    vfs_t *vfs;
    const dt_env_t *env;
    const node_config_t *config;
} s_work_t;

static int s_say (const s_work_t *work, int rc, const char *why)
{
    const char *remedy = "check the disk";
    if (rc == DT_ERR_NEWER_FORMAT) {
        remedy = "run the version that wrote it, or a later one";
    } else if (rc == DT_ERR_CORRUPT || rc == DT_ERR_FOREIGN) {
        remedy = "restore the file " GROUP_CATALOG_NAME ", or replace the node under a new id";
    }
    dt_log_error (work->env, s_part, "%s: %s (%s): %s", work->config->data_dir, why,
                  dt_error_text (rc), remedy);
    return rc;
}

static bool s_is_named (const node_config_t *config, uint32_t group_id)
{
    for (size_t i = 0; i < config->groups_count; i++) {
        if (config->groups[i] == group_id) {
            return true;
        }
    }
    return false;
}

// What a catalog knows and the settings do not.
typedef struct {
    const node_config_t *config;
    char name[64]; // of a directory; "": there is none
} s_stranger_t;

static void s_note_stranger (void *argument, const char *name, bool is_directory)
{
    s_stranger_t *stranger = argument;
    char *end;
    unsigned long id = strtoul (name, &end, 10);
    bool named = *end == 0 && s_is_named (stranger->config, (uint32_t) id);
    if (is_directory && !named && strcmp (name, "lost+found") != 0) {
        snprintf (stranger->name, sizeof stranger->name, "%s", name);
    }
}

// There is no catalog. If there was one, the node would forget the groups that were added, and take
// back those that were removed.
static int s_see_catalog_lost (const s_work_t *work)
{
    s_stranger_t stranger = {.config = work->config};
    int rc = work->vfs->ops->list (work->vfs, "groups", s_note_stranger, &stranger);
    if (rc != 0 || !stranger.name[0]) {
        return rc == DT_ERR_NOT_FOUND ? 0 : rc;
    }
    dt_log_error (work->env, s_part,
                  "%s/groups/%s exists, but the file " GROUP_CATALOG_NAME
                  ", which lists this node's groups, is missing. Restore that file, or replace the "
                  "node under a new id. If you have just restored a backup, list all of its groups "
                  "in the setting `groups`",
                  work->config->data_dir, stranger.name);
    return DT_ERR_CORRUPT;
}

static int s_open_catalog (const s_work_t *work, uint64_t cluster_id)
{
    const char *why = "";
    uint32_t node_id = work->config->node_id;
    int rc = group_catalog_load (work->vfs, cluster_id, node_id, &work->groups->catalog, &why);
    if (rc == DT_ERR_NOT_FOUND) {
        work->groups->catalog = group_catalog_new (cluster_id, node_id);
        return s_see_catalog_lost (work);
    }
    return rc == 0 ? 0 : s_say (work, rc, why);
}

// --- what is half done ---------------------------------------------------------------------------

static int s_finish_removal (const s_work_t *work, uint32_t group_id)
{
    char path[DATA_DIR_PATH_BYTES];
    data_dir_removed_path (path, group_id);
    int rc = group_steps_put_away (work->groups->catalog, work->vfs, group_id);
    if (rc == 0) {
        dt_log_info (work->env, s_part, "the removal of group %u is complete; its data is in %s/%s",
                     group_id, work->config->data_dir, path);
    }
    return rc;
}

static int s_finish_removals (const s_work_t *work)
{
    size_t count;
    int rc = 0;
    (void) group_catalog_entries (work->groups->catalog, &count);
    for (size_t i = 0; rc == 0 && i < count; i++) {
        const group_entry_t *entry = &group_catalog_entries (work->groups->catalog, &count)[i];
        if (entry->state == GROUP_REMOVING) {
            rc = s_finish_removal (work, entry->group_id);
        }
    }
    return rc == 0 ? 0 : s_say (work, rc, "cannot finish removing a group");
}

static int s_settle (const s_work_t *work)
{
    size_t left;
    int rc = group_steps_settle (work->groups->catalog, work->vfs, &left);
    work->groups->is_unsettled = rc == DT_ERR_NO_SPACE;
    if (work->groups->is_unsettled) {
        return 0; // The groups are complete, and the catalog can record that later.
    }
    return rc == 0 ? 0 : s_say (work, rc, "cannot finish creating a group");
}

// --- the groups of the settings ------------------------------------------------------------------

// A group that got a reserved id from an earlier release keeps it, also through a restore.
static int s_refuse_reserved (const s_work_t *work)
{
    for (size_t i = 0; i < work->config->groups_count; i++) {
        uint32_t group_id = work->config->groups[i];
        if (!protocol_is_catalog_group (group_id) ||
            group_catalog_find (work->groups->catalog, group_id)) {
            continue;
        }
        bool exists = false;
        int rc = group_steps_has_hard_state (work->vfs, group_id, &exists);
        if (rc != 0) {
            return s_say (work, rc, "cannot read the directory of a group");
        }
        if (!exists) {
            dt_log_error (work->env, s_part,
                          "the setting `groups` lists %u, but the ids " PROTOCOL_CATALOG_IDS
                          " are reserved for the cluster's catalog; choose another id",
                          group_id);
            return DT_ERR_USAGE;
        }
    }
    return 0;
}

static int s_check_machine (const s_work_t *work, uint32_t group_id,
                            const group_settings_t *settings)
{
    const char *lack = node_machine_lack_tree (work->config, group_id, settings);
    if (lack) {
        dt_log_error (work->env, s_part, "cannot host group %u: %s", group_id, lack);
    }
    return lack ? DT_ERR_USAGE : 0;
}

// Those the catalog does not know yet; all in one change of it.
static int s_enter (const s_work_t *work)
{
    const node_config_t *config = work->config;
    group_catalog_t *catalog = work->groups->catalog;
    uint32_t *ids = dt_malloc ((config->groups_count + 1) * sizeof *ids);
    size_t count = 0;
    int rc = 0;
    for (size_t i = 0; i < config->groups_count; i++) {
        if (!group_catalog_find (catalog, config->groups[i])) {
            ids[count++] = config->groups[i];
            rc = rc ? rc : s_check_machine (work, config->groups[i], NULL);
        }
    }
    if (rc != 0) {
        free (ids);
        return rc;
    }
    if (count > 0) {
        dt_buffer_t definition = {0};
        if (!config->join) {
            raft_config_encode (config->members, &definition);
        }
        rc = group_catalog_add_many (catalog, work->vfs, ids, count, definition.data,
                                     definition.bytes);
        dt_buffer_deinit (&definition);
    }
    free (ids);
    return rc == 0
               ? 0
               : s_say (
                     work, rc,
                     "cannot add the groups listed in the setting `groups` to the node's catalog");
}

static int s_make_directories (const s_work_t *work)
{
    int rc = group_steps_make_directories (work->groups->catalog, work->vfs);
    return rc == 0 ? 0 : s_say (work, rc, "cannot create the directories of new groups");
}

// --- what is hosted ------------------------------------------------------------------------------

static raft_config_t *s_copy_config (const raft_config_t *config)
{
    raft_config_t *copy = dt_malloc (sizeof *copy);
    *copy = *config;
    return copy;
}

// A node that forgets how it voted can undo what was acknowledged: such a group is not begun anew,
// and fails alone.
static int s_check_hard_state (const s_work_t *work, uint32_t group_id)
{
    bool has = false;
    int rc = group_steps_has_hard_state (work->vfs, group_id, &has);
    if (rc == 0 && !has) {
        work->groups->lost++;
        dt_log_error (work->env, s_part,
                      "this node hosted group %u, but %s/groups/%u/hard_state is missing, so its "
                      "data is lost. Restore the data and start the node again; if the node is "
                      "still running for other groups, run dtctl group restart %u instead. If you "
                      "cannot restore the data, replace this node (dtctl member replace)",
                      group_id, work->config->data_dir, group_id, group_id);
    }
    return rc;
}

// What was written down when the group came; NULL: nothing.
static int s_read_definition (const s_work_t *work, const group_entry_t *entry,
                              raft_config_t **config)
{
    *config = NULL;
    if (entry->bytes == 0) {
        return 0;
    }
    *config = dt_malloc (sizeof **config);
    if (raft_config_decode (entry->definition, entry->bytes, *config) == 0) {
        return 0;
    }
    free (*config);
    *config = NULL;
    return s_say (work, DT_ERR_CORRUPT, "a group in the catalog has no configuration");
}

static int s_host (const s_work_t *work, const group_entry_t *entry, bool named)
{
    node_groups_t *self = work->groups;
    int rc = entry->state == GROUP_CREATING ? 0 : s_check_hard_state (work, entry->group_id);
    node_group_t group = {.group_id = entry->group_id, .existed = entry->state == GROUP_SERVING};
    if (rc == 0 && !group.existed && self->is_unsettled) {
        rc = group_steps_has_hard_state (work->vfs, group.group_id, &group.existed);
    }
    rc = rc ? rc : s_read_definition (work, entry, &group.first);
    if (group.first) {
        group.settings = group.first->settings;
    }
    rc = rc ? rc : s_check_machine (work, group.group_id, &group.settings);
    // A founder whose replica has returned waits for the members of that time, and founds nothing.
    bool has_returned = group.first && group.existed && !work->config->join &&
                        !raft_config_is_member (group.first, work->config->node_id);
    if (named && !has_returned) { // the settings know better where the nodes are now
        free (group.first);
        group.first = work->config->join ? NULL : s_copy_config (work->config->members);
    }
    self->groups = dt_realloc (self->groups, (self->count + 1) * sizeof *self->groups);
    self->groups[self->count++] = group;
    return rc;
}

static int s_host_named (const s_work_t *work)
{
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < work->config->groups_count; i++) {
        uint32_t group_id = work->config->groups[i];
        const group_entry_t *entry = group_catalog_find (work->groups->catalog, group_id);
        if (entry->state == GROUP_REMOVED && entry->bytes > 0) {
            dt_log_info (work->env, s_part, "the restore has given group %u to other nodes", group_id);
        } else if (entry->state == GROUP_REMOVED) {
            dt_log_warn (work->env, s_part,
                         "group %u was removed from this node and will not be started; remove it "
                         "from the setting `groups`",
                         group_id);
        } else {
            rc = s_host (work, entry, true);
        }
    }
    return rc;
}

static int s_host_others (const s_work_t *work)
{
    size_t count;
    int rc = 0;
    const group_entry_t *entries = group_catalog_entries (work->groups->catalog, &count);
    for (size_t i = 0; rc == 0 && i < count; i++) {
        if (entries[i].state != GROUP_REMOVED && !s_is_named (work->config, entries[i].group_id)) {
            dt_log_info (
                work->env, s_part,
                "group %u is hosted on this node, although the setting `groups` does not list it",
                entries[i].group_id);
            rc = s_host (work, &entries[i], false);
        }
    }
    return rc;
}

int node_groups_load (node_groups_t *self, vfs_t *vfs, const dt_env_t *env,
                      const node_config_t *config, uint64_t cluster_id)
{
    *self = (node_groups_t){0};
    s_work_t work = {self, vfs, env, config};
    int rc = s_open_catalog (&work, cluster_id);
    if (rc == 0) {
        rc = s_finish_removals (&work);
    }
    if (rc == 0) {
        rc = s_refuse_reserved (&work);
    }
    if (rc == 0) {
        rc = s_enter (&work);
    }
    if (rc == 0) {
        rc = s_settle (&work); // a directory that is older than its catalog has groups already
    }
    if (rc == 0) {
        rc = s_make_directories (&work);
    }
    if (rc == 0) {
        rc = s_host_named (&work);
    }
    if (rc == 0) {
        rc = s_host_others (&work);
    }
    if (rc == 0 && self->lost > 0 && self->lost == self->count) {
        rc = DT_ERR_CORRUPT; // nothing is left to serve
    }
    if (rc == 0 && self->count > RAFT_NODE_GROUPS_MAX) {
        rc = DT_ERR_TOO_BIG;
        dt_log_error (env, s_part,
                      "%s: this node has %zu groups to host, but a node can host at most %d",
                      config->data_dir, self->count, RAFT_NODE_GROUPS_MAX);
    }
    return rc;
}

int node_groups_settle (node_groups_t *self, vfs_t *vfs, const dt_env_t *env,
                        const node_config_t *config)
{
    return s_settle (&(s_work_t){self, vfs, env, config});
}

void node_groups_deinit (node_groups_t *self)
{
    for (size_t i = 0; i < self->count; i++) {
        free (self->groups[i].first);
    }
    free (self->groups);
    group_catalog_destroy (&self->catalog);
    group_catalog_destroy (&self->hidden);
    *self = (node_groups_t){0};
}
