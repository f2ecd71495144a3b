# The store. The manual shows where dtbench and the node libraries are built, so those places stay.
add_subdirectory (core)
if (NOT DT_ENGINE_ONLY)
    foreach (part service/config cluster/catalog cluster/reconciler cluster/crossing service/backup client service etcd
                  service/etcd server/console cli)
        add_subdirectory (${part})
    endforeach ()
    add_subdirectory (cli/bench bench)
endif ()

# The store as a state machine of raft. The replay of a backup's log needs only the first part.
dt_library (dt_dtkv_config SOURCES core/machine/dtkv_config.c LINK dt_dtkv_core dt_raft_core)
dt_library (dt_dtkv
    SOURCES core/machine/dtkv_machine.c core/machine/rules_board.c core/machine/session_machine.c core/machine/session_machine_snapshot.c
            core/machine/machine_history.c core/machine/machine_past.c core/machine/machine_removals.c core/machine/machine_warnings.c core/machine/rules_edition.c core/machine/rules_transfer.c
            core/machine/session_machine_disk.c
            core/machine/watch_feed.c core/machine/watch_memory.c
    LINK dt_dtkv_config dt_dtkv_core dt_raft dt_protocol)

# A node, and what applications see of it.
add_subdirectory (server/node node)
if (NOT TARGET dt_node)
    return ()
endif ()

# The offline tool. Scripts expect it in the folder of the storage layer.
dt_program (dtutl SOURCES server/dtutl/dtutl_main.c LINK dt_dtutl dt_dtkv_core)
set_target_properties (dtutl PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/storage)
dt_install_program (dtutl 8 "look at the files of a node that does not run")

# The node process.
dt_library (dt_dtd_text SOURCES server/dtd/dtd_environment.c LINK dt_base)
dt_program (dtd
    SOURCES server/dtd/dtd_backup.c server/dtd/dtd_backup_source.c server/dtd/dtd_extras.c server/dtd/dtd_metrics_cluster.c
            server/dtd/dtd.c server/dtd/dtd_config.c server/dtd/dtd_console.c server/dtd/dtd_gate.c server/dtd/dtd_http.c server/dtd/dtd_log.c server/dtd/dtd_metrics.c
            server/dtd/dtd_census.c server/dtd/dtd_first_rules.c server/dtd/dtd_rejoin.c
            server/dtd/dtd_metrics_topics.c server/dtd/dtd_notify.c server/dtd/dtd_past.c server/dtd/dtd_pid_file.c server/dtd/dtd_reach.c server/dtd/dtd_report.c server/dtd/dtd_settings.c
            server/dtd/dtd_getpid.c server/dtd/dtd_help.c
    LINK dt_node dt_backup dt_client dt_console dt_http dt_dtd_text)
dt_install_program (dtd 8 "a node that keeps a replicated tree of keys and values")

install (FILES server/dtd/dongting.service COMPONENT programs DESTINATION lib/systemd/system)
