target_sources (dt_ctl PRIVATE
    dtctl_name.c dtctl_walk.c)
target_sources (dtctl PRIVATE
    dtctl_backup.c dtctl_backup_restore.c dtctl_restore.c dtctl_source.c
    dtctl_restore_quotas.c dtctl_restore_topics.c dtctl_restore_topics_run.c
    dtctl_export.c dtctl_import.c dtctl_restore_plan.c dtctl_restore_scope.c dtctl_snapshot.c dtctl_snapshot_file.c
    dtctl_snapshot_replace.c dtctl_snapshot_restore.c dtctl_snapshot_status.c dtctl_snapshot_take.c)
target_sources (dtctl PRIVATE
    dtctl_apply.c dtctl_changes_show.c dtctl_export_document.c dtctl_load.c)
target_link_libraries (dtctl PRIVATE dt_config)
