target_sources (dt_ctl PRIVATE
    dtctl_statement.c dtctl_statement_json.c)
target_sources (dtctl PRIVATE
    dtctl_path_command.c
    dtctl_batch.c dtctl_diff.c dtctl_forget.c dtctl_get.c dtctl_put.c dtctl_remove.c dtctl_revert.c
    dtctl_log.c dtctl_raise_index.c dtctl_txn.c dtctl_versions.c)
