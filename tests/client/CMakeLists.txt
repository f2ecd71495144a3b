add_library (dt_fake_server STATIC fake_server.c fake_store.c)
target_link_libraries (dt_fake_server PUBLIC dt_dtkv_core dt_transport_zmq dt_protocol dt_base_posix dt_base PkgConfig::ZMQ Threads::Threads)

dt_test (test_client_calls SOURCES test_client_calls.c client_fixture.c
         LINK dt_fake_server dt_client)
dt_test (test_client_errors SOURCES test_client_errors.c client_fixture.c
         LINK dt_fake_server dt_client)
dt_test (test_client_fork SOURCES test_client_fork.c client_fixture.c
         LINK dt_fake_server dt_client)
dt_test (test_client_members SOURCES test_client_members.c client_fixture.c
         LINK dt_fake_server dt_client)
dt_test (test_client_share SOURCES test_client_share.c client_fixture.c
         LINK dt_fake_server dt_client)
# Measures; it can be built against the released library, too.
dt_program (many_clients SOURCES many_clients.c LINK dt_client)
target_include_directories (many_clients PRIVATE ${PROJECT_SOURCE_DIR}/dtkv/client)
dt_test (test_client_nearest SOURCES test_client_nearest.c client_fixture.c
         LINK dt_fake_server dt_client)
dt_test (test_client_gather SOURCES test_client_gather.c client_fixture.c
         LINK dt_fake_server dt_client)
dt_test (test_client_txn SOURCES test_client_txn.c client_fixture.c
         LINK dt_fake_server dt_client)
dt_test (test_client_faults SOURCES test_client_faults.c client_fixture.c
         LINK dt_fake_server dt_client)
dt_test (test_client_repeat SOURCES test_client_repeat.c client_fixture.c
         LINK dt_fake_server dt_client)
dt_test (test_client_names SOURCES test_client_names.c client_fixture.c
                                   ${PROJECT_SOURCE_DIR}/tests/fake_names.c
         LINK dt_fake_server dt_client ${CMAKE_DL_LIBS})
dt_test (test_client_key SOURCES test_client_key.c client_fixture.c
         LINK dt_fake_server dt_client)
dt_test (test_client_session SOURCES test_client_session.c client_fixture.c
         LINK dt_fake_server dt_client)
dt_test (test_client_flow SOURCES test_client_flow.c client_fixture.c
         LINK dt_fake_server dt_client)
dt_test (test_client_temp SOURCES test_client_temp.c client_fixture.c
         LINK dt_fake_server dt_client)
dt_test (test_client_lock_state SOURCES test_client_lock_state.c client_fixture.c
         LINK dt_fake_server dt_client)
dt_test (test_client_watch_state SOURCES test_client_watch_state.c client_fixture.c
         LINK dt_fake_server dt_kv_model dt_client)
dt_fuzz (fuzz_client_watch SOURCES fuzz_client_watch.c LINK dt_client)
dt_test (test_client_plan SOURCES test_client_plan.c LINK dt_client dt_raft)
dt_fuzz (fuzz_protocol_admin SOURCES fuzz_protocol_admin.c LINK dt_client dt_raft)
if (EXISTS ${PROJECT_SOURCE_DIR}/dtkv/node/CMakeLists.txt)
    dt_test (test_client_group SOURCES test_client_group.c client_fixture.c node_fixture.c
             LINK dt_fake_server dt_node dt_client)
    dt_test (test_client_lock_object SOURCES test_client_lock_object.c client_fixture.c node_fixture.c
             LINK dt_fake_server dt_node dt_client)
    dt_test (test_client_watch_object SOURCES test_client_watch_object.c client_fixture.c node_fixture.c
             LINK dt_fake_server dt_node dt_client)
    dt_test (test_client_lease SOURCES test_client_lease.c client_fixture.c node_fixture.c
             LINK dt_fake_server dt_node dt_client)
    dt_test (test_client_range SOURCES test_client_range.c client_fixture.c node_fixture.c
             LINK dt_fake_server dt_node dt_client)
    dt_test (test_client_mount SOURCES test_client_mount.c client_fixture.c
             LINK dt_fake_server dt_node dt_client)
endif ()
dt_test (test_client_poll SOURCES test_client_poll.c client_fixture.c LINK dt_fake_server dt_client)

# The same facts hold for a client that its program polls: polled.c stands in for opening and closing.
foreach (name calls errors faults key lock_object members names nearest repeat session watch_object)
    if (TARGET test_client_${name})
        get_target_property (sources test_client_${name} SOURCES)
        get_target_property (libraries test_client_${name} LINK_LIBRARIES)
        dt_test (test_polled_${name} SOURCES ${sources} polled.c LINK ${libraries})
        foreach (function open open_with_key open_with_key_file close)
            target_link_options (test_polled_${name} PRIVATE LINKER:--wrap=dt_client_${function})
        endforeach ()
    endif ()
endforeach ()

dt_test (test_client_past SOURCES test_client_past.c client_fixture.c
         LINK dt_fake_server dt_client)
dt_test (test_client_frame SOURCES test_client_frame.c LINK dt_client)
dt_test (test_client_types SOURCES test_client_types.c LINK dt_client)
if (EXISTS ${PROJECT_SOURCE_DIR}/dtkv/bench/CMakeLists.txt)
    dt_test (test_bench SOURCES test_bench.c client_fixture.c
             LINK dt_fake_server dt_bench dt_client)
endif ()
