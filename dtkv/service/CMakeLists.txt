dt_need (JANSSON jansson)
dt_need (SIMDJSON simdjson)
dt_need (SODIUM libsodium)

file (GLOB_RECURSE sources CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} *.c)
list (FILTER sources EXCLUDE REGEX "^(backup|config|etcd)/") # Libraries of their own.
dt_library (dt_service
    SOURCES ${sources} service_json_load.cpp
    LINK dt_backup dt_cluster dt_config dt_dtkv_core dt_client dt_protocol dt_url dt_base_posix dt_base
         PkgConfig::JANSSON PkgConfig::SIMDJSON PkgConfig::SODIUM Threads::Threads)
