include (GNUInstallDirs)
# From the pkg-config files to the prefix, wherever that is installed or moved to.
file (RELATIVE_PATH DT_PC_PREFIX /${CMAKE_INSTALL_LIBDIR}/pkgconfig /)
include (CMakePackageConfigHelpers)

# Compiled once, for both libraries.
add_library (dt_client_objects OBJECT
    client_hints.c
    dt_client.c client_call.c client_command.c client_complete.c client_doubt.c client_election.c client_endpoints.c client_files.c client_fork.c client_frame.c client_gather.c client_group.c client_hello.c client_io.c client_lease.c client_link.c
    client_key_file.c
    client_list.c client_lock_call.c client_lock_object.c client_lock_state.c client_loop.c client_loops.c client_members.c client_mount.c client_nearest.c client_past.c client_places.c client_plan.c client_range.c client_refuse.c client_reply.c client_result.c client_route.c client_secret.c client_session.c client_submit.c
    client_sync.c client_temp.c client_txn.c client_watch_body.c client_watch_object.c client_watch_piece.c client_watch_state.c client_wire_plain.c client_wire_zmq.c)
target_compile_options (dt_client_objects PRIVATE -fvisibility=hidden)
target_link_libraries (dt_client_objects PRIVATE PkgConfig::ZMQ)

# For programs of this house.
dt_library (dt_client
    SOURCES $<TARGET_OBJECTS:dt_client_objects>
    LINK dt_transport_zmq dt_zmtp_stream dt_resolver dt_security dt_protocol dt_base dt_base_posix PkgConfig::ZMQ Threads::Threads)

# For everybody else: one shared library that shows nothing but the public header's calls.
add_library (dongting_client SHARED $<TARGET_OBJECTS:dt_client_objects>)
target_link_libraries (dongting_client PRIVATE dt_transport_zmq dt_zmtp_stream dt_resolver dt_security dt_protocol dt_base dt_base_posix PkgConfig::ZMQ
                                               Threads::Threads)
target_link_options (dongting_client PRIVATE LINKER:--exclude-libs,ALL)
add_library (dongting::client ALIAS dongting_client)
target_include_directories (dongting_client INTERFACE
    $<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}> $<BUILD_INTERFACE:${PROJECT_BINARY_DIR}/include/dtkv/client>
    $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}/dongting>)
set_target_properties (dongting_client PROPERTIES
    OUTPUT_NAME dongting-client EXPORT_NAME client
    VERSION ${PROJECT_VERSION} SOVERSION ${PROJECT_VERSION_MAJOR})

dt_program (dt_client_example SOURCES example.c LINK dt_client)

set (DT_CLIENT_CMAKE_DIR ${CMAKE_INSTALL_LIBDIR}/cmake/dongting-client)
configure_file (dongting-client.pc.in dongting-client.pc @ONLY)
configure_package_config_file (dongting-client-config.cmake.in dongting-client-config.cmake
    INSTALL_DESTINATION ${DT_CLIENT_CMAKE_DIR})
write_basic_package_version_file (dongting-client-config-version.cmake
    COMPATIBILITY SameMajorVersion)
install (TARGETS dongting_client EXPORT dongting-client-targets COMPONENT client
    LIBRARY DESTINATION ${CMAKE_INSTALL_LIBDIR})
install (FILES dt_client.h dt_client_command.h dt_client_election.h dt_client_group.h dt_client_lease.h dt_client_lock.h dt_client_lock_object.h dt_client_mount.h dt_client_past.h dt_client_poll.h dt_client_range.h dt_client_txn.h dt_client_watch.h
               ${PROJECT_BINARY_DIR}/include/dtkv/client/dt_client_types.h COMPONENT client
    DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}/dongting)
install (FILES ${CMAKE_CURRENT_BINARY_DIR}/dongting-client.pc COMPONENT client
    DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig)
install (EXPORT dongting-client-targets NAMESPACE dongting:: COMPONENT client
    DESTINATION ${DT_CLIENT_CMAKE_DIR})
install (FILES ${CMAKE_CURRENT_BINARY_DIR}/dongting-client-config.cmake
               ${CMAKE_CURRENT_BINARY_DIR}/dongting-client-config-version.cmake COMPONENT client
    DESTINATION ${DT_CLIENT_CMAKE_DIR})
