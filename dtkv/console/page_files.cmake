# Sets `pages` to a generated C file that contains the files of the web page.
set (page ${CMAKE_CURRENT_SOURCE_DIR}/page)
set (pages ${CMAKE_CURRENT_BINARY_DIR}/console_pages.c)
file (GLOB page_files CONFIGURE_DEPENDS ${page}/*)
add_custom_command (OUTPUT ${pages} DEPENDS ${page_files} ${CMAKE_CURRENT_SOURCE_DIR}/page.cmake VERBATIM
    COMMAND ${CMAKE_COMMAND} -DFOLDER=${page} -DOUT=${pages} -P ${CMAKE_CURRENT_SOURCE_DIR}/page.cmake)
