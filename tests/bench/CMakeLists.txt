# The benchmarks that are not installed. Scripts expect them beside dtbench.
set (CMAKE_RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/dtkv/bench)

dt_program (bare_bench SOURCES bare_bench.c bare_dialect.c LINK dt_bench)
dt_need (ZMQ libzmq)
dt_need (URING liburing)
dt_program (floor_bench SOURCES floor_bench.c floor_bench_link.c floor_bench_node.c LINK PkgConfig::ZMQ PkgConfig::URING)
dt_program (event_bench SOURCES event_bench.c LINK dt_bench dt_dtkv_core)
dt_program (kv_core_bench SOURCES kv_core_bench.c core_bench.c LINK dt_dtkv_core dt_base_posix)
dt_program (step_core_bench SOURCES step_core_bench.c core_bench.c LINK dt_dtkv_core dt_base_posix)
dt_program (entry_bench SOURCES entry_bench.c core_bench.c LINK dt_dtkv_core dt_base_posix)
dt_program (queue_core_bench SOURCES queue_core_bench.c core_bench.c LINK dt_dtkv_core dt_base_posix)
dt_program (watch_core_bench SOURCES watch_core_bench.c core_bench.c ../dtkv/dtkv_watch_local.c
    LINK dt_dtkv_core dt_base_posix)
dt_program (snapshot_bench
    SOURCES snapshot_bench.c
    LINK dt_dtkv dt_storage_fiber dt_base_posix)

dt_library (dt_topic_bench SOURCES topic_bench.c LINK dt_base_posix Threads::Threads)
dt_program (topic_bench SOURCES topic_bench_dongting.c LINK dt_topic_bench dt_client)
# The driver for another message queue is built if its client library is installed.
set (peers redis nats rabbitmq)
set (modules hiredis>=0.14 libnats>=3.4 librabbitmq>=0.10)
foreach (peer module IN ZIP_LISTS peers modules)
    pkg_check_modules (PEER_${peer} QUIET IMPORTED_TARGET ${module})
    if (PEER_${peer}_FOUND)
        dt_program (topic_bench_${peer} SOURCES topic_bench_${peer}.c LINK dt_topic_bench PkgConfig::PEER_${peer})
    endif ()
endforeach ()

dt_program (features_bench SOURCES features/features.c LINK dt_client)

dt_program (counter_bench SOURCES counter_bench.c counter_bench_dongting.c ../node/counter_machine.c LINK dongting_engine)
pkg_check_modules (PEER_raft QUIET IMPORTED_TARGET raft>=0.15 libuv)
if (PEER_raft_FOUND)
    dt_program (counter_bench_libraft SOURCES counter_bench.c counter_bench_libraft.c LINK PkgConfig::PEER_raft)
    include (CheckStructHasMember)
    check_struct_has_member ("struct raft_uv_transport" version raft/uv.h DT_RAFT_TRANSPORT_HAS_VERSION)
    if (DT_RAFT_TRANSPORT_HAS_VERSION)
        target_compile_definitions (counter_bench_libraft PRIVATE DT_RAFT_TRANSPORT_HAS_VERSION)
    endif ()
endif ()

pkg_check_modules (PEER_dqlite QUIET IMPORTED_TARGET dqlite)
if (PEER_dqlite_FOUND)
    dt_program (sqlite_bench SOURCES sqlite_bench.c LINK dongting_client PkgConfig::PEER_dqlite)
endif ()
