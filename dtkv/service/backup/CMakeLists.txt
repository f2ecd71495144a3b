dt_need (JANSSON jansson)
dt_need (SODIUM libsodium)

file (GLOB sources CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} *.c)
dt_library (dt_backup
    SOURCES ${sources}
    LINK dt_cluster dt_dtkv_core dt_raft_core dt_base64 dt_base_posix dt_storage_posix dt_transport_zmq PkgConfig::JANSSON PkgConfig::SODIUM
         Threads::Threads)
