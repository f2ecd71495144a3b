# The gateway for programs written for etcd. It needs libraries that nothing else here does, and is left out without them.
foreach (package NGHTTP2:libnghttp2 PROTOBUFC:libprotobuf-c CRYPT:libcrypt)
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

dt_need (OPENSSL openssl)
dt_need (SODIUM libsodium)

# The API's messages: proto/X.proto becomes proto/X.pb-c.h.
foreach (name authpb dongtingpb etcdserverpb healthpb leasepb mvccpb userspb v3electionpb v3lockpb)
    set (proto dtkv/service/etcd/proto/${name})
    set (made ${PROJECT_BINARY_DIR}/${proto}.pb-c.c ${PROJECT_BINARY_DIR}/${proto}.pb-c.h)
    add_custom_command (OUTPUT ${made} DEPENDS ${PROJECT_SOURCE_DIR}/${proto}.proto VERBATIM
        COMMAND ${DT_PROTOC_C} -I${PROJECT_SOURCE_DIR} --c_out=${PROJECT_BINARY_DIR} ${PROJECT_SOURCE_DIR}/${proto}.proto)
    list (APPEND messages ${made})
endforeach ()
set_source_files_properties (${messages} PROPERTIES COMPILE_OPTIONS -w)
dt_library (dt_etcd_messages SOURCES ${messages} LINK PkgConfig::PROTOBUFC)
target_include_directories (dt_etcd_messages PUBLIC ${PROJECT_BINARY_DIR})

foreach (folder rpc store auth api)
    add_subdirectory (${folder})
endforeach ()

# Listeners and connections.
dt_library (dt_etcd_net SOURCES etcd_connection.c etcd_gateway.c etcd_health_check.c
    LINK dt_etcd_store dt_etcd_rpc dt_tcp_tls dt_base Threads::Threads)

dt_program (dtetcd
    SOURCES dtetcd.c dtetcd_listen.c dtetcd_options.c dtetcd_url.c
    LINK dt_etcd_api dt_etcd_net dt_etcd_store dt_tcp dt_base_posix)
dt_install_program (dtetcd 8 "the gateway for programs that were written for etcd")
install (FILES dongting-etcd.service COMPONENT programs DESTINATION lib/systemd/system)
