# dt_ctl has the parts of dtctl that are tested by themselves. Each folder adds its files to the two targets.
dt_library (dt_ctl LINK dt_protocol dt_base PkgConfig::JANSSON m)
dt_program (dtctl
    SOURCES dtctl.c dtctl_caller.c dtctl_fail.c dtctl_key_file.c dtctl_open.c dtctl_progress.c dtctl_range.c
            dtctl_omission.c dtctl_reach.c dtctl_survey.c dtctl_take.c dtctl_topics.c dtctl_writer.c
    LINK dt_ctl dt_admin dt_document dt_backup dt_dtkv_core dt_client dt_raft_core dt_storage_posix dt_base_posix PkgConfig::EDIT PkgConfig::ZLIB
         PkgConfig::SODIUM Threads::Threads)
foreach (folder text data queue run program files cluster access etcd shell)
    add_subdirectory (${folder})
endforeach ()
dt_install_program (dtctl 1 "read and write the tree of a Dongting cluster, and run the cluster")
