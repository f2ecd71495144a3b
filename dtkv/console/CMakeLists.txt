include (page_files.cmake)

# The pure parts, which are tested by themselves.
file (GLOB pure CONFIGURE_DEPENDS console_*json.c)
list (APPEND pure console_condition.c console_guard.c console_path.c console_status.c)
list (TRANSFORM pure REPLACE ".*/" "")
dt_library (dt_console_pure SOURCES ${pure} LINK dt_cluster dt_client dt_base PkgConfig::JANSSON)

file (GLOB sources CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} console*.c)
list (REMOVE_ITEM sources ${pure})
dt_library (dt_console
    SOURCES ${sources} ${pages}
    LINK dt_console_pure dt_admin dt_document dt_client dt_http dt_base_posix dt_base PkgConfig::JANSSON Threads::Threads)
