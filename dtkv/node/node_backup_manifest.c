#include "dtkv/node/node_backup_manifest.h"

#include <inttypes.h>

#include "base/dt_error.h"
#include "dtkv/backup/backup_dir.h"

void node_backup_manifest_list (const backup_reader_t *reader, const node_config_t *config,
                                node_backup_groups_t *groups)
{
    const backup_manifest_t *manifest = backup_reader_manifest (reader);
    for (size_t i = 0; i < manifest->groups_count; i++) {
        (void) node_backup_groups_add (groups, manifest->groups[i].id);
    }
    for (size_t i = 0; i < config->groups_count; i++) {
        node_backup_groups_add (groups, config->groups[i])->named = true;
    }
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
        .directory = path, .key_file = config->restore_key_file, .env = env};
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
