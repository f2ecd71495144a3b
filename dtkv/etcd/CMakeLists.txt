# The gateway for programs written for etcd. It needs libraries that nothing else here does, and is left out without them.
foreach (package NGHTTP2:libnghttp2 PROTOBUFC:libprotobuf-c OPENSSL:openssl)
    string (REPLACE ":" ";" package ${package})
    list (GET package 0 name)
    list (GET package 1 module)
    pkg_check_modules (${name} QUIET IMPORTED_TARGET ${module})
    if (NOT ${name}_FOUND)
        list (APPEND missing ${module})
    endif ()
endforeach ()
find_program (DT_PROTOC_C protoc-c)
find_program (DT_PROTOC_GEN_C protoc-gen-c)
if (NOT DT_PROTOC_C AND DT_PROTOC_GEN_C) # later versions have it as a plugin only
    find_program (DT_PROTOC_C protoc)
endif ()
if (NOT DT_PROTOC_C)
    list (APPEND missing protoc-c)
endif ()
if (missing)
    list (JOIN missing ", " missing)
    message (STATUS "dongting: dtetcd, the gateway for etcd's API, is left out: there is no ${missing} (scripts/deps installs it)")
    return ()
endif ()

# The API's messages: proto/X.proto becomes proto/X.pb-c.h.
foreach (name authpb etcdserverpb healthpb mvccpb v3electionpb v3lockpb)
    set (proto dtkv/etcd/proto/${name})
    set (made ${PROJECT_BINARY_DIR}/${proto}.pb-c.c ${PROJECT_BINARY_DIR}/${proto}.pb-c.h)
    add_custom_command (OUTPUT ${made} DEPENDS ${PROJECT_SOURCE_DIR}/${proto}.proto VERBATIM
        COMMAND ${DT_PROTOC_C} -I${PROJECT_SOURCE_DIR} --c_out=${PROJECT_BINARY_DIR} ${PROJECT_SOURCE_DIR}/${proto}.proto)
    list (APPEND messages ${made})
endforeach ()
set_source_files_properties (${messages} PROPERTIES COMPILE_OPTIONS -w)
dt_library (dt_etcd_messages SOURCES ${messages} LINK PkgConfig::PROTOBUFC)
target_include_directories (dt_etcd_messages PUBLIC ${PROJECT_BINARY_DIR})

# The store behind the methods.
dt_library (dt_etcd_key SOURCES etcd_key.c LINK dt_base)
dt_library (dt_etcd_store
    SOURCES etcd_error.c etcd_login.c etcd_members.c etcd_range.c etcd_rows.c etcd_store.c etcd_txn_check.c etcd_txn_plan.c etcd_writes.c
    LINK dt_etcd_key dt_etcd_messages dt_client dt_transport_zmq dt_security dt_protocol dt_base PkgConfig::OPENSSL)

# KV, Cluster, Maintenance and Auth.
dt_library (dt_etcd_kv SOURCES etcd_auth.c etcd_cluster.c etcd_hash.c etcd_kv.c etcd_maintenance.c etcd_txn.c LINK dt_etcd_store dt_admin)

# Watch, Lease, Lock and Election.
dt_library (dt_etcd_live SOURCES etcd_contender.c etcd_election.c etcd_feed.c etcd_health.c etcd_lease.c etcd_lock.c etcd_watch.c etcd_watch_state.c LINK dt_etcd_store dt_etcd_messages dt_base)

# From a socket to a method. The pure parts, and HTTP above its bytes, are tested by themselves.
dt_library (dt_etcd_net
    SOURCES etcd_arena.c etcd_call.c etcd_connection.c etcd_gateway.c etcd_grpc.c etcd_grpc_form.c etcd_http1.c etcd_http2.c etcd_http_head.c etcd_json_read.c etcd_json_write.c
            etcd_loop.c etcd_metrics.c etcd_pulse.c etcd_router.c etcd_shape.c etcd_timers.c etcd_tls.c etcd_web.c
    LINK dt_etcd_store dt_base PkgConfig::NGHTTP2 PkgConfig::OPENSSL Threads::Threads)

dt_program (dtetcd
    SOURCES dtetcd.c dtetcd_listen.c dtetcd_options.c
    LINK dt_etcd_live dt_etcd_kv dt_etcd_net dt_etcd_store dt_http_listen dt_base_posix)
dt_install_program (dtetcd 8 "the gateway for programs that were written for etcd")
install (FILES dongting-etcd.service COMPONENT programs DESTINATION lib/systemd/system)
