# Sets `pages` to a generated C file that contains the files of the web page.
set (page ${CMAKE_CURRENT_SOURCE_DIR}/page)
set (pages ${CMAKE_CURRENT_BINARY_DIR}/console_pages.c)
file (GLOB page_files CONFIGURE_DEPENDS ${page}/*)

# The editor is the system's CodeMirror 5. Its script and the modes that the page uses become one file.
find_path (CODEMIRROR_DIR mode/toml/toml.js NO_CMAKE_FIND_ROOT_PATH
           PATH_SUFFIXES share/javascript/codemirror share/nodejs/codemirror lib/node_modules/codemirror)
if (EXISTS ${CODEMIRROR_DIR}/lib/codemirror.js)
    set (scripts lib/codemirror.js mode/javascript/javascript.js mode/toml/toml.js mode/yaml/yaml.js)
    list (TRANSFORM scripts PREPEND ${CODEMIRROR_DIR}/)
    set (style ${CODEMIRROR_DIR}/lib/codemirror.css)
else ()
    message (STATUS "dongting: no CodeMirror 5 (-DCODEMIRROR_DIR), so the console edits values in a plain text area")
    set (scripts ${CMAKE_CURRENT_SOURCE_DIR}/plain_editor/editor.js)
    set (style ${CMAKE_CURRENT_SOURCE_DIR}/plain_editor/editor.css)
endif ()
set (library ${CMAKE_CURRENT_BINARY_DIR}/library)
configure_file (${style} ${library}/codemirror.css COPYONLY)
add_custom_command (OUTPUT ${library}/codemirror.js DEPENDS ${scripts}
    COMMAND ${CMAKE_COMMAND} -E cat ${scripts} > ${library}/codemirror.js)
list (APPEND page_files ${library}/codemirror.js ${library}/codemirror.css)

add_custom_command (OUTPUT ${pages} DEPENDS ${page_files} ${CMAKE_CURRENT_SOURCE_DIR}/page.cmake VERBATIM
    COMMAND ${CMAKE_COMMAND} -DFOLDER=${page} -DLIBRARY=${library} -DOUT=${pages} -P ${CMAKE_CURRENT_SOURCE_DIR}/page.cmake)
