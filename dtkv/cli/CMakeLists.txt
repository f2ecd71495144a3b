dt_need (EDIT libedit)
dt_need (JANSSON jansson)
dt_need (SODIUM libsodium)
dt_need (ZLIB zlib)

# dt_ctl has the parts of dtctl that are tested by themselves. dtctl has all other files.
file (GLOB tested CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} text/*.c)
list (APPEND tested
    access/dtctl_audit_groups.c
    access/dtctl_audit_line.c
    cluster/dtctl_stages.c
    cluster/dtctl_trace.c
    data/dtctl_statement.c
    files/dtctl_name.c
    files/dtctl_walk.c
    program/dtctl_echo.c
    run/dtctl_family.c
    run/dtctl_supervisor.c
    shell/dtctl_bash.c
    shell/dtctl_completion.c)
dt_library (dt_ctl SOURCES ${tested} LINK dt_service dt_protocol dt_storage_posix dt_base PkgConfig::JANSSON m)

file (GLOB_RECURSE sources CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} *.c)
list (REMOVE_ITEM sources ${tested})
list (FILTER sources EXCLUDE REGEX "^(bench|etcd)/")

set_property (DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS prepare/install)
file (READ prepare/install script HEX)
string (REGEX REPLACE ".." "0x\\0," script "${script}")
file (GENERATE OUTPUT install_script.c CONTENT "const char dtctl_install_script[] = {${script}0};\n")

dt_program (dtctl
    SOURCES ${sources} ${CMAKE_CURRENT_BINARY_DIR}/install_script.c etcd/dtctl_import_etcd_command.c
    LINK dt_ctl dt_service dt_backup dt_template dt_config dt_dtkv_core dt_client dt_raft_core dt_storage_posix dt_base_posix
         PkgConfig::EDIT PkgConfig::ZLIB PkgConfig::SODIUM Threads::Threads)
add_subdirectory (etcd)
dt_install_program (dtctl 1 "read and write the tree of a Dongting cluster, and run the cluster")
