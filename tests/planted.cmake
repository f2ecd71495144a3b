# Programs with planted bugs (base/dt_planted.h).
#
# Only the product's files that call dt_planted are compiled a second time. In a link, their objects take the place of
# the archives' members of the same names.

set (find_planted grep -rlE --include=*.c --include=*.h --exclude=dt_planted.h dt_planted\\W ${DT_FOLDERS})
set (planted_list ${CMAKE_CURRENT_BINARY_DIR}/planted_files.txt)
execute_process (COMMAND ${find_planted} COMMAND sort WORKING_DIRECTORY ${PROJECT_SOURCE_DIR} OUTPUT_FILE ${planted_list})
file (STRINGS ${planted_list} DT_PLANTED_FILES)
if (DT_PLANTED_FILES MATCHES "[^;]*\\.h(;|$)")
    message (FATAL_ERROR "dt_planted may be used only in .c files, not in ${CMAKE_MATCH_0}")
endif ()
list (TRANSFORM DT_PLANTED_FILES PREPEND ${PROJECT_SOURCE_DIR}/)
set (DT_PLANTED_SWITCH ${CMAKE_CURRENT_SOURCE_DIR}/sim/sim_planted.c)

# A new bug changes the table, and so renews the list. The build stops if the list is out of date for another reason.
set_property (DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/base/dt_planted.h)
add_custom_target (dt_planted_list
    COMMAND ${find_planted} | sort | diff ${planted_list} -
    COMMENT "Checking which files use dt_planted (if they have changed, run cmake again)"
    WORKING_DIRECTORY ${PROJECT_SOURCE_DIR} VERBATIM)

add_library (dt_planted OBJECT ${DT_PLANTED_FILES} ${DT_PLANTED_SWITCH})
target_compile_definitions (dt_planted PRIVATE DT_PLANTED_BUGS)
add_dependencies (dt_planted dt_planted_list)

# dt_plant_all (target [pattern])
# Give a program all planted bugs, or those of the folders that match a pattern. Its tests need the label `planted`.
function (dt_plant_all target)
    target_sources (${target} PRIVATE "$<FILTER:$<TARGET_OBJECTS:dt_planted>,INCLUDE,${ARGN}/|sim_planted>")
    target_compile_definitions (${target} PRIVATE DT_PLANTED_BUGS)
endfunction ()

# dt_plant (target BUG...)
# Give a test of the default suite a few planted bugs. It compiles the files that have them by itself.
function (dt_plant target)
    list (JOIN ARGN | bugs)
    execute_process (COMMAND grep -lwE "DT_PLANTED_(${bugs})" ${DT_PLANTED_FILES} OUTPUT_VARIABLE files
                     OUTPUT_STRIP_TRAILING_WHITESPACE)
    string (REPLACE "\n" ";" files "${files}")
    target_sources (${target} PRIVATE ${files} ${DT_PLANTED_SWITCH})
    target_compile_definitions (${target} PRIVATE DT_PLANTED_BUGS)
endfunction ()
