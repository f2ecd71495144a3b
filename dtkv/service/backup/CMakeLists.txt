dt_need (JANSSON jansson)
dt_need (SODIUM libsodium)
# The shared libarchive loads libxml2 and ICU. In the static one, the reader of tar needs no other library.
dt_need_plain (ARCHIVE archive archive.h libarchive.a)

file (GLOB sources CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} *.c)
dt_library (dt_backup
    SOURCES ${sources}
    LINK dt_cluster dt_dtkv_core dt_raft_core dt_base64 dt_base_posix dt_storage_posix dt_transport_zmq PkgConfig::JANSSON PkgConfig::SODIUM
         ${DT_ARCHIVE_LIBRARY} Threads::Threads)
target_include_directories (dt_backup SYSTEM PRIVATE ${DT_ARCHIVE_INCLUDE})
