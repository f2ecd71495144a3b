#include "storage/node/hidden_groups.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_error.h"
#include "storage/node/group_steps.h"
#include "storage/vfs/vfs_below.h"

static const char s_part[] = "catalog"; // In log lines.

int hidden_groups_make_directories (vfs_t *vfs)
{
    int rc = vfs->ops->mkdir (vfs, HIDDEN_GROUPS_DIRECTORY);
    rc = rc ? rc : vfs->ops->sync_directory (vfs, "");
    rc = rc ? rc : vfs->ops->mkdir (vfs, HIDDEN_GROUPS_DIRECTORY "/groups");
    return rc ? rc : vfs->ops->sync_directory (vfs, HIDDEN_GROUPS_DIRECTORY);
}

// A group that has a directory may have voted, so it must never begin anew. It counts as SERVING,
// and fails if its hard state is missing. The names are listed in byte order, so N comes before
// removed-N and takes precedence.
static void s_recall (void *argument, const char *name, bool is_directory)
{
    static const char removed[] = "removed-";
    group_catalog_t *catalog = argument;
    bool is_removed = strncmp (name, removed, sizeof removed - 1) == 0;
    uint32_t group_id = 0;
    if (is_directory &&
        data_dir_parse_group (name + (is_removed ? sizeof removed - 1 : 0), &group_id) &&
        group_id != 0) {
        group_catalog_recall (catalog, group_id, is_removed ? GROUP_REMOVED : GROUP_SERVING);
    }
}

// Fill an empty list from the directories. `load_rc` says why the file could not be used.
static int s_rebuild (group_catalog_t *catalog, vfs_t *vfs, const dt_env_t *env, int load_rc)
{
    int rc = vfs->ops->list (vfs, "groups", s_recall, catalog);
    if (rc != 0 && rc != DT_ERR_NOT_FOUND) {
        return rc;
    }
    size_t count = 0;
    (void) group_catalog_entries (catalog, &count);
    if (count == 0 && load_rc == DT_ERR_NOT_FOUND) {
        return 0;
    }
    dt_log_warn (env, s_part,
                 HIDDEN_GROUPS_DIRECTORY "/" GROUP_CATALOG_NAME " in the data directory cannot be "
                                         "used (%s); rebuilding it from the directories beside it",
                 dt_error_text (load_rc));
    return group_catalog_save (catalog, vfs);
}

static int s_finish_changes (group_catalog_t *catalog, vfs_t *vfs)
{
    size_t count = 0;
    int rc = 0;
    (void) group_catalog_entries (catalog, &count);
    for (size_t i = 0; rc == 0 && i < count; i++) {
        const group_entry_t entry = group_catalog_entries (catalog, &count)[i];
        if (entry.state == GROUP_REMOVING) {
            rc = group_steps_put_away (catalog, vfs, entry.group_id);
        }
        if (rc == 0 && (entry.state == GROUP_REMOVING || entry.state == GROUP_REMOVED)) {
            rc = data_dir_discard_removed (vfs, entry.group_id);
        }
    }
    size_t left = 0;
    rc = rc ? rc : group_steps_make_directories (catalog, vfs);
    return rc ? rc : group_steps_settle (catalog, vfs, &left);
}

group_catalog_t *hidden_groups_load (vfs_t *outer, const dt_env_t *env,
                                     const data_dir_identity_t *identity)
{
    vfs_below_t below;
    vfs_t *vfs = vfs_below_init (&below, outer, HIDDEN_GROUPS_DIRECTORY);
    group_catalog_t *catalog = NULL;
    const char *why = NULL;
    int rc = group_catalog_load (vfs, identity->cluster_id, identity->node_id, &catalog, &why);
    if (rc != 0 && rc != DT_ERR_NEWER_FORMAT) {
        catalog = group_catalog_new (identity->cluster_id, identity->node_id);
        rc = s_rebuild (catalog, vfs, env, rc);
    }
    size_t count = 0;
    if (rc == 0) {
        (void) group_catalog_entries (catalog, &count);
    }
    if (count > 0) {
        // A killed process may have left names in the cache only [DISK-9].
        rc = hidden_groups_make_directories (outer);
        rc = rc ? rc : vfs->ops->sync_directory (vfs, "groups");
    }
    if (rc != 0) {
        dt_log_warn (env, s_part,
                     "the directory `" HIDDEN_GROUPS_DIRECTORY "` in the data directory cannot be "
                     "used (%s), so this node holds no replica of the cluster's catalog. Its "
                     "groups are not affected. Fix the cause and restart the node",
                     dt_error_text (rc));
        group_catalog_destroy (&catalog);
        return NULL;
    }
    rc = s_finish_changes (catalog, vfs);
    if (rc != 0) {
        dt_log_warn (env, s_part,
                     "cannot finish adding or removing a replica of the cluster's catalog (%s); "
                     "check the disk",
                     dt_error_text (rc));
    }
    return catalog;
}
