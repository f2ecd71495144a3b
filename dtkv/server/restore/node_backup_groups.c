#include "dtkv/server/restore/node_backup_groups.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "base/dt_sorted.h"
#include "dtkv/service/backup/backup_dir.h"
#include "storage/node/data_dir.h"
#include "storage/node/group_catalog.h"
#include "storage/vfs/vfs_posix.h"

const node_backup_group_t *node_backup_groups_find (const node_backup_groups_t *self,
                                                    uint32_t group_id)
{
    return dt_sorted_find (self->items, self->count, sizeof *self->items, group_id);
}

node_backup_group_t *node_backup_groups_add (node_backup_groups_t *self, uint32_t group_id)
{
    return dt_sorted_put (&self->items, &self->count, sizeof *self->items, group_id);
}

void node_backup_groups_name (node_backup_groups_t *self, const node_config_t *config)
{
    for (size_t i = 0; i < config->groups_count; i++) {
        node_backup_groups_add (self, config->groups[i])->named = true;
    }
}

void node_backup_groups_deinit (node_backup_groups_t *self)
{
    free (self->items);
    *self = (node_backup_groups_t){0};
}

// --- reading a directory -------------------------------------------------------------------------

// A search for names of the form PREFIX ID SUFFIX.
typedef struct {
    node_backup_groups_t *groups;
    const group_catalog_t *catalog; // Its word counts for the groups it knows. May be NULL.
    const char *prefix;
    const char *suffix;
} s_search_t;

static void s_note_name (void *argument, const char *name, bool is_directory)
{
    const s_search_t *search = argument;
    (void) is_directory; // a link to either will do
    size_t skipped = strlen (search->prefix);
    if (strncmp (name, search->prefix, skipped) != 0 || name[skipped] < '1' ||
        name[skipped] > '9') {
        return;
    }
    char *end;
    unsigned long long id = strtoull (name + skipped, &end, 10);
    if (id <= UINT32_MAX && strcmp (end, search->suffix) == 0 &&
        !(search->catalog && group_catalog_find (search->catalog, (uint32_t) id))) {
        (void) node_backup_groups_add (search->groups, (uint32_t) id);
    }
}

static void s_add_catalog (node_backup_groups_t *self, const group_catalog_t *catalog)
{
    size_t count;
    const group_entry_t *entries = group_catalog_entries (catalog, &count);
    raft_config_t *first = dt_malloc (sizeof *first);
    for (size_t i = 0; i < count; i++) {
        const group_entry_t *entry = &entries[i];
        if (entry->state == GROUP_REMOVING || entry->state == GROUP_REMOVED) {
            continue;
        }
        node_backup_group_t *group = node_backup_groups_add (self, entry->group_id);
        if (entry->bytes > 0 && raft_config_decode (entry->definition, entry->bytes, first) == 0) {
            group->machine = first->settings.values[GROUP_SETTING_MACHINE];
        }
    }
    free (first);
}

// Identity and catalog may be damaged or missing. The directories of the groups then tell alone.
static int s_list (node_backup_groups_t *self, vfs_t *vfs)
{
    data_dir_identity_t identity;
    group_catalog_t *catalog = NULL;
    const char *why = NULL;
    bool has_identity = data_dir_read_identity (vfs, &identity, &why) == 0;
    if (has_identity &&
        group_catalog_load (vfs, identity.cluster_id, identity.node_id, &catalog, &why) == 0) {
        s_add_catalog (self, catalog);
    }
    int rc = vfs->ops->list (vfs, "groups", s_note_name, &(s_search_t){self, catalog, "", ""});
    group_catalog_destroy (&catalog);
    if (rc == DT_ERR_NOT_FOUND) {
        rc =
            vfs->ops->list (vfs, "", s_note_name, &(s_search_t){self, NULL, "group-", ".snapshot"});
    }
    return rc;
}

int node_backup_groups_list (node_backup_groups_t *self, const char *path, const dt_env_t *env)
{
    vfs_posix_t *vfs = NULL;
    int rc = vfs_posix_new (path, env, &vfs);
    if (rc == 0) {
        rc = s_list (self, vfs_posix_vfs (vfs));
    }
    vfs_posix_destroy (&vfs);
    if (rc != 0) {
        dt_log_error (env, "backup", "cannot list the groups in %s: %s", path, dt_error_text (rc));
    }
    return rc;
}

// --- a directory with a manifest -----------------------------------------------------------------

void node_backup_manifest_list (const backup_reader_t *reader, const node_config_t *config,
                                node_backup_groups_t *groups)
{
    const backup_manifest_t *manifest = backup_reader_manifest (reader);
    for (size_t i = 0; i < manifest->groups_count; i++) {
        (void) node_backup_groups_add (groups, manifest->groups[i].id);
    }
    node_backup_groups_name (groups, config);
}

static int s_check_group (backup_reader_t *reader, uint32_t id, bool salvage, const dt_env_t *env)
{
    const backup_group_t *listed = backup_manifest_group (backup_reader_manifest (reader), id);
    if (listed) {
        const int rc = backup_reader_check_file (reader, listed);
        return rc || salvage ? rc : backup_reader_verify_messages (reader, listed);
    }
    dt_log_error (
        env, BACKUP_LOG_PART,
        "the backup has no group %" PRIu32
        ", but the setting `groups` (default: 1) lists that group. List only the backup's "
        "groups in --groups, and use the same list when you start the node",
        id);
    return DT_ERR_INVALID;
}

// Every fault is logged, and the first is returned.
static int s_check (backup_reader_t *reader, const node_config_t *config, bool salvage,
                    const dt_env_t *env)
{
    node_backup_groups_t groups = {0};
    node_backup_manifest_list (reader, config, &groups);
    int first_rc = config->restores_named_only ? 0 : backup_reader_check_layout (reader);
    for (size_t i = 0; i < groups.count; i++) {
        if (groups.items[i].named || !config->restores_named_only) {
            int rc = s_check_group (reader, groups.items[i].group_id, salvage, env);
            first_rc = first_rc ? first_rc : rc;
        }
    }
    node_backup_groups_deinit (&groups);
    if (first_rc == DT_ERR_CORRUPT) {
        dt_log_error (env, BACKUP_LOG_PART,
                      "nothing is restored, because the backup is not intact. Use another backup, "
                      "or list only the intact groups in --groups. If only message files are "
                      "damaged, --salvage restores everything else");
    }
    return first_rc;
}

int node_backup_manifest_open (const node_config_t *config, const char *path, bool salvage,
                               const dt_env_t *env, backup_reader_t **reader_p)
{
    if (!backup_dir_is_managed (path)) {
        if (config->restore_key_file) {
            dt_log_warn (env, BACKUP_LOG_PART, "%s is not encrypted, so the key is not used", path);
        }
        return 0;
    }
    const backup_reader_options_t options = {
        .directory = path, .key_file = config->restore_key_file, .env = env, .shares_key = true};
    backup_reader_t *reader = NULL;
    int rc = backup_reader_open (&options, &reader);
    rc = rc ? rc : backup_reader_require_key (reader);
    rc = rc ? rc : s_check (reader, config, salvage, env);
    if (rc != 0) {
        backup_reader_close (&reader);
        return rc;
    }
    *reader_p = reader;
    return 0;
}
