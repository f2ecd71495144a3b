dt_need (SODIUM libsodium)
dt_need (ZMQ libzmq)

include (GNUInstallDirs)
# From the pkg-config files to the prefix, wherever that is installed or moved to.
file (RELATIVE_PATH DT_PC_PREFIX /${CMAKE_INSTALL_LIBDIR}/pkgconfig /)
include (CMakePackageConfigHelpers)

# Compiled once, for both libraries. The layers are listed lowest first.
add_library (dt_client_objects OBJECT
    wire/client_code.c wire/client_endpoints.c wire/client_files.c wire/client_frame.c wire/client_key_file.c
    wire/client_plan.c wire/client_result.c wire/client_secret.c wire/client_wire_plain.c wire/client_wire_zmq.c
    wire/client_partition_rule.c wire/client_standby.c wire/client_timer_body.c wire/client_topic_body.c wire/client_work_body.c
    connection/client_fork.c connection/client_hello.c connection/client_hints.c connection/client_link.c
    connection/client_loop.c connection/client_loops.c connection/client_members.c connection/client_nearest.c
    request/client_complete.c request/client_doubt.c request/client_hooks.c request/client_io.c request/client_places.c
    request/client_direct.c request/client_silence.c request/client_trace.c
    request/client_refuse.c request/client_reply.c request/client_route.c request/client_session.c
    request/client_ack.c request/client_pacer.c request/client_submit.c request/client_word.c
    calls/client_call.c calls/client_command.c calls/client_gather.c calls/client_group.c calls/client_lease.c
    calls/client_count.c calls/client_diff.c calls/client_handover.c calls/client_patch.c calls/client_send.c
    calls/client_list.c calls/client_lock_call.c calls/client_mount.c calls/client_past.c calls/client_range.c
    calls/client_past_list.c calls/client_past_log.c
    calls/client_path.c calls/client_seek.c calls/client_track.c calls/client_typed.c calls/client_types_cache.c
    calls/client_walk.c
    calls/client_sync.c calls/client_temp.c calls/client_topic.c calls/client_topic_list.c calls/client_txn.c
    calls/client_publisher.c calls/client_reader.c calls/client_versions.c calls/client_versions_parts.c calls/client_work.c
    calls/client_named.c calls/client_partitioned.c calls/client_producer.c calls/client_producer_call.c calls/client_timer.c
    coordination/client_job_lease.c coordination/client_job_search.c coordination/client_thread.c coordination/client_worker.c
    coordination/client_worker_next.c coordination/client_worker_notice.c coordination/client_worker_release.c
    coordination/client_worker_settle.c coordination/client_worker_take.c
    coordination/client_election.c coordination/client_lock_object.c coordination/client_lock_state.c
    coordination/client_objects.c coordination/client_watch_body.c coordination/client_watch_object.c
    coordination/client_watch_io.c
    coordination/client_watch_cursor.c coordination/client_watch_events.c coordination/client_watch_merge.c
    coordination/client_watch_gather.c coordination/client_watch_piece.c coordination/client_watch_state.c
    mirror/client_children.c mirror/client_mirror.c mirror/client_tree.c mirror/client_value.c mirror/client_view.c
    open/dt_client.c)
target_compile_options (dt_client_objects PRIVATE -fvisibility=hidden)
target_link_libraries (dt_client_objects PRIVATE PkgConfig::SODIUM PkgConfig::ZMQ)

# For programs of this house.
dt_library (dt_client
    SOURCES $<TARGET_OBJECTS:dt_client_objects>
    LINK dt_transport_zmq dt_zmtp_stream dt_resolver dt_security dt_protocol dt_base dt_base_posix PkgConfig::SODIUM PkgConfig::ZMQ Threads::Threads)

# For everybody else: one shared library that shows nothing but the public header's calls.
add_library (dongting_client SHARED $<TARGET_OBJECTS:dt_client_objects>)
target_link_libraries (dongting_client PRIVATE dt_transport_zmq dt_zmtp_stream dt_resolver dt_security dt_protocol dt_base dt_base_posix PkgConfig::SODIUM PkgConfig::ZMQ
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
target_include_directories (dt_client_example PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})

set (DT_CLIENT_CMAKE_DIR ${CMAKE_INSTALL_LIBDIR}/cmake/dongting-client)
configure_file (dongting-client.pc.in dongting-client.pc @ONLY)
configure_package_config_file (dongting-client-config.cmake.in dongting-client-config.cmake
    INSTALL_DESTINATION ${DT_CLIENT_CMAKE_DIR})
write_basic_package_version_file (dongting-client-config-version.cmake
    COMPATIBILITY SameMajorVersion)
install (FILES ${PROJECT_SOURCE_DIR}/LICENSE COMPONENT client DESTINATION ${CMAKE_INSTALL_DOCDIR})
install (TARGETS dongting_client EXPORT dongting-client-targets COMPONENT client
    LIBRARY DESTINATION ${CMAKE_INSTALL_LIBDIR})
install (FILES dt_client.h dt_client_command.h dt_client_election.h dt_client_group.h dt_client_lease.h dt_client_lock.h dt_client_lock_object.h dt_client_mirror.h dt_client_mount.h dt_client_partition.h dt_client_past.h dt_client_patch.h dt_client_path.h dt_client_poll.h dt_client_producer.h dt_client_queue.h dt_client_range.h dt_client_timer.h dt_client_txn.h dt_client_typed.h dt_client_versions.h dt_client_watch.h dt_client_work.h
               ${PROJECT_BINARY_DIR}/include/dtkv/client/dt_client_types.h COMPONENT client
    DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}/dongting)
install (FILES ${CMAKE_CURRENT_BINARY_DIR}/dongting-client.pc COMPONENT client
    DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig)
install (EXPORT dongting-client-targets NAMESPACE dongting:: COMPONENT client
    DESTINATION ${DT_CLIENT_CMAKE_DIR})
install (FILES ${CMAKE_CURRENT_BINARY_DIR}/dongting-client-config.cmake
               ${CMAKE_CURRENT_BINARY_DIR}/dongting-client-config-version.cmake COMPONENT client
    DESTINATION ${DT_CLIENT_CMAKE_DIR})
