# The pure parts of dtctl, which are tested by themselves.
dt_library (dt_ctl
    SOURCES dtctl_args.c dtctl_audit_line.c dtctl_bash.c dtctl_completion.c dtctl_family.c dtctl_line.c dtctl_lines.c dtctl_minder.c dtctl_msgpack.c dtctl_name.c dtctl_output.c dtctl_parse.c dtctl_path.c dtctl_row.c dtctl_rules.c
            dtctl_stages.c dtctl_statement.c dtctl_statement_json.c dtctl_target.c dtctl_text.c dtctl_walk.c dtctl_words.c
    LINK dt_protocol dt_base PkgConfig::JANSSON m)

dt_program (dtctl
    SOURCES dtctl.c dtctl_access.c dtctl_audit.c dtctl_batch.c dtctl_bring.c dtctl_child.c dtctl_cluster.c dtctl_commands.c dtctl_complete.c dtctl_debug.c dtctl_diff.c dtctl_door.c dtctl_export.c dtctl_fail.c dtctl_flags.c dtctl_forget.c dtctl_get.c dtctl_group.c dtctl_group_remove.c dtctl_groups.c
            dtctl_help.c dtctl_import.c dtctl_key.c dtctl_key_file.c dtctl_lock.c dtctl_member.c dtctl_mount.c dtctl_node.c dtctl_node_settings.c dtctl_nodes.c dtctl_open.c dtctl_progress.c dtctl_put.c dtctl_quota.c dtctl_range.c dtctl_remove.c dtctl_revert.c dtctl_session.c dtctl_session_list.c dtctl_settings.c dtctl_shell.c dtctl_slow.c
            dtctl_level.c
            dtctl_take.c dtctl_txn.c dtctl_watch.c dtctl_watch_list.c dtctl_writer.c
            dtctl_restore_plan.c dtctl_snapshot.c dtctl_snapshot_file.c dtctl_snapshot_restore.c dtctl_snapshot_status.c
            dtctl_snapshot_take.c
            dtctl_restore_scope.c
    LINK dt_ctl dt_admin dt_dtkv_core dt_client dt_storage_posix dt_base_posix PkgConfig::EDIT PkgConfig::ZLIB Threads::Threads)
# import-etcd needs the API's messages. libcurl is loaded when the command runs, not linked.
pkg_check_modules (CURL QUIET libcurl)
if (CURL_FOUND AND TARGET dt_etcd_messages)
    target_sources (dtctl PRIVATE dtctl_curl.c dtctl_etcd.c dtctl_import_etcd.c dtctl_mirror.c dtctl_mirror_batch.c dtctl_mirror_lease.c)
    target_link_libraries (dtctl PRIVATE dt_etcd_messages ${CMAKE_DL_LIBS})
else ()
    message (STATUS "dongting: dtctl has no import-etcd: there is no libcurl or protobuf-c (scripts/deps installs them)")
    target_sources (dtctl PRIVATE dtctl_import_etcd_none.c)
endif ()
dt_install_program (dtctl 1 "read and write the tree of a Dongting cluster, and run the cluster")
