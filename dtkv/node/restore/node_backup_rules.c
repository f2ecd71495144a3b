#include "dtkv/node/restore/node_backup_rules.h"

#include "base/dt_error.h"
#include "dtkv/machine/dtkv_machine.h"
#include "storage/node/data_dir.h"
#include "storage/node/record_file.h"
#include "storage/vfs/vfs_posix.h"

// The file holds [ record, seeds ] (raft/hosting/raft_keeper_rules.c). The seeds name nodes of the
// old cluster, so only the record is of use.
static rules_edition_t *s_read_record (const dt_buffer_t *content)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, content->data, content->bytes);
    uint32_t elements = msgpack_cursor_array (&cursor);
    msgpack_slice_t record = msgpack_cursor_bytes (&cursor);
    return elements > 0 && cursor.rc == 0 ? rules_edition_read_record (record.data, record.bytes)
                                          : NULL;
}

static int s_load (vfs_t *vfs, dt_buffer_t *content)
{
    data_dir_identity_t identity;
    const char *why = NULL;
    // Without an identity, a file that exists counts as another cluster's.
    bool has_identity = data_dir_read_identity (vfs, &identity, &why) == 0;
    return record_file_load (&rules_file, vfs, has_identity ? identity.cluster_id : 0, content);
}

rules_edition_t *node_backup_rules_load (const char *path, const dt_env_t *env)
{
    vfs_posix_t *vfs = NULL;
    dt_buffer_t content = {0};
    int rc = vfs_posix_new (path, env, &vfs);
    rc = rc ? rc : s_load (vfs_posix_vfs (vfs), &content);
    rules_edition_t *rules = rc == 0 ? s_read_record (&content) : NULL;
    if (!rules && rc != DT_ERR_NOT_FOUND) {
        dt_log_warn (env, "backup",
                     "%s/" RULES_FILE_NAME
                     " cannot be used (%s). Unless you also restore the group that stores the "
                     "access rules, each group keeps the rules that were in force at its last "
                     "write. Check the rules with dtctl access show",
                     path, dt_error_text (rc ? rc : DT_ERR_CORRUPT));
    }
    if (rules && rules->version.index == 0) {
        rules_edition_release (&rules);
    }
    dt_buffer_deinit (&content);
    vfs_posix_destroy (&vfs);
    return rules;
}

bool node_backup_rules_are_newer (const rules_edition_t *rules, const node_backup_t *backup)
{
    if (!dtkv_machine_is (backup->machine) || rules->version.group == backup->group_id) {
        return false;
    }
    const rules_version_t held =
        rules_version_of_store (backup->group_id, dtkv_machine_store (backup->machine));
    if (!held.in_force) {
        return rules->version.in_force;
    }
    if (!held.is_copy) {
        return false; // Rules that were made in the group are never replaced by a copy.
    }
    return held.group == rules->version.group ? rules->version.index > held.index
                                              : rules_version_outranks (&rules->version, &held);
}
