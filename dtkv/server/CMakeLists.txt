if (NOT TARGET dt_node_objects OR NOT TARGET dt_backup) # Their folders have said which library is missing.
    return ()
endif ()
dt_need (JANSSON jansson)
dt_need (ZLIB zlib)

# A node with the store.
dt_library (dt_zones SOURCES zones/node_tzif.c zones/node_zones.c LINK dt_base)
set (links dt_crossing dt_backup dt_dtkv dt_zones PkgConfig::JANSSON PkgConfig::ZLIB)
file (GLOB sources CONFIGURE_DEPENDS audit/*.c restore/*.c store/*.c)
add_library (dt_node_store_objects OBJECT ${sources})
target_compile_options (dt_node_store_objects PRIVATE -fvisibility=hidden)
target_link_libraries (dt_node_store_objects PUBLIC ${links} dt_node_objects)

dt_library (dt_node LINK dt_node_store_objects dt_node_objects) # For dtd and the tests.
dt_node_library (node machine-check "Nodes of the Dongting configuration store inside an application"
                 LINK dt_node_store_objects dt_node_objects)

add_subdirectory (console)

# The offline tool. Scripts expect it in the folder of the storage layer.
dt_program (dtutl SOURCES dtutl/dtutl_main.c LINK dt_dtutl dt_dtkv_core)
set_target_properties (dtutl PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/storage)
dt_install_program (dtutl 8 "look at the files of a node that does not run")

# The node process.
dt_library (dt_dtd_text SOURCES dtd/dtd_environment.c LINK dt_base)
dt_program (dtd
    SOURCES dtd/dtd_backup.c dtd/dtd_backup_source.c dtd/dtd_extras.c dtd/dtd_metrics_cluster.c
            dtd/dtd.c dtd/dtd_config.c dtd/dtd_console.c dtd/dtd_gate.c dtd/dtd_http.c dtd/dtd_log.c dtd/dtd_metrics.c
            dtd/dtd_census.c dtd/dtd_first_rules.c dtd/dtd_rejoin.c
            dtd/dtd_metrics_topics.c dtd/dtd_notify.c dtd/dtd_past.c dtd/dtd_pid_file.c dtd/dtd_reach.c dtd/dtd_report.c dtd/dtd_settings.c
            dtd/dtd_getpid.c dtd/dtd_help.c
    LINK dt_node dt_backup dt_client dt_console dt_http dt_dtd_text)
set_target_properties (dtd PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/dtkv)
dt_install_program (dtd 8 "a node that keeps a replicated tree of keys and values")

install (FILES dtd/dongting.service COMPONENT programs DESTINATION lib/systemd/system)
