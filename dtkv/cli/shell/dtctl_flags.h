// dtctl_flags - the flags of each command, with their help. Each list ends at one without a name.

#ifndef DTCTL_FLAGS_H
#define DTCTL_FLAGS_H

#include "dtkv/cli/text/dtctl_args.h"

extern const dtctl_flag_t dtctl_access_flags[], dtctl_audit_flags[], dtctl_batch_flags[],
    dtctl_cas_flags[], dtctl_complete_flags[], dtctl_config_flags[], dtctl_debug_flags[],
    dtctl_diff_flags[], dtctl_elect_flags[], dtctl_export_flags[], dtctl_get_flags[],
    dtctl_import_etcd_flags[], dtctl_import_flags[], dtctl_key_flags[], dtctl_list_flags[],
    dtctl_lock_flags[], dtctl_member_flags[], dtctl_mkdir_flags[], dtctl_mount_flags[],
    dtctl_node_flags[], dtctl_parents_flags[], dtctl_ping_flags[], dtctl_put_flags[],
    dtctl_quota_flags[], dtctl_remove_flags[], dtctl_revert_flags[], dtctl_session_flags[],
    dtctl_slow_flags[], dtctl_snapshot_flags[], dtctl_transaction_flags[], dtctl_tree_flags[],
    dtctl_unlock_flags[], dtctl_unmount_flags[], dtctl_watch_flags[];

extern const dtctl_flag_t dtctl_path_flags[], dtctl_token_flags[];
extern const dtctl_flag_t dtctl_apply_flags[], dtctl_backup_flags[];

extern const dtctl_flag_t dtctl_topic_flags[], dtctl_publish_flags[], dtctl_read_flags[];
extern const dtctl_flag_t dtctl_work_flags[], dtctl_queue_flags[], dtctl_timer_flags[];

#endif // DTCTL_FLAGS_H
