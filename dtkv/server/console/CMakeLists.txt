dt_need (JANSSON jansson)

include (page_files.cmake)

# The pure parts, which are tested by themselves.
file (GLOB pure CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} api/console_*json.c)
list (APPEND pure api/console_condition.c api/console_guard.c api/console_names.c api/console_path.c
     api/console_samples.c api/console_trends.c zmq/console_frame.c zmq/console_msgpack.c)
dt_library (dt_console_pure SOURCES ${pure} LINK dt_service dt_cluster dt_client dt_base PkgConfig::JANSSON Threads::Threads)

file (GLOB sources CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} console.c api/*.c zmq/*.c)
list (REMOVE_ITEM sources ${pure})
dt_library (dt_console
    SOURCES ${sources} ${pages}
    LINK dt_console_pure dt_service dt_client dt_http dt_transport_zmq dt_base_posix dt_base PkgConfig::JANSSON Threads::Threads)
