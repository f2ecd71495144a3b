# Flags and helpers shared by every folder.

include (cmake/libraries.cmake)
find_package (Threads REQUIRED)
# Whatever links threads has DT_THREADS, through however many libraries unless one links them privately. Its tests
# also run under ThreadSanitizer.
set_target_properties (Threads::Threads PROPERTIES INTERFACE_DT_THREADS ON COMPATIBLE_INTERFACE_BOOL DT_THREADS)

# Only dtkv/service/config needs C++. A project that fetches this one can do without, and has only the libraries then.
if (NOT DT_CLIENT_ONLY AND NOT DT_ENGINE_ONLY)
    if (NOT PROJECT_IS_TOP_LEVEL)
        include (CheckLanguage)
        check_language (CXX)
    endif ()
    if (PROJECT_IS_TOP_LEVEL OR CMAKE_CXX_COMPILER)
        enable_language (CXX)
        set (CMAKE_CXX_STANDARD 23)
        set (CMAKE_CXX_STANDARD_REQUIRED ON)
        set (CMAKE_CXX_SCAN_FOR_MODULES OFF) # There are none, and ccache cannot cache the scan.
    else ()
        message (STATUS "dongting: no C++ compiler, so the programs cannot be built")
    endif ()
endif ()

# The presets make errors of warnings: for who works on this, not for who builds it with a later compiler.
add_compile_options (-Wall -Wextra -Wshadow -Wvla -fno-strict-aliasing
                     -fstack-clash-protection -fno-omit-frame-pointer
                     $<$<COMPILE_LANGUAGE:C>:-Wstrict-prototypes>
                     $<$<COMPILE_LANGUAGE:C>:-Wmissing-prototypes>)
add_compile_definitions (_GNU_SOURCE)
# Otherwise GCC lets {0} clear only the first member of a union. Our code and that of protobuf-c rely on all of it.
add_compile_options ($<$<COMPILE_LANG_AND_ID:C,GNU>:-fzero-init-padding-bits=unions>)

# GCC clears and copies structures of some 100 bytes by `rep stos` and `rep movs`, which take longer
# to begin than the rest takes; a decoded request has 232. Others do not, and do not know these options.
set (DT_STRATEGY vector_loop:320:noalign,libcall:-1:noalign)
set (DT_SHORT_COPIES -mmemset-strategy=${DT_STRATEGY} -mmemcpy-strategy=${DT_STRATEGY})
include (CheckCCompilerFlag)
check_c_compiler_flag ("${DT_SHORT_COPIES}" DT_HAS_SHORT_COPIES)
if (DT_HAS_SHORT_COPIES AND NOT CMAKE_BUILD_TYPE STREQUAL MinSizeRel)
    add_compile_options ("$<$<COMPILE_LANGUAGE:C>:${DT_SHORT_COPIES}>")
endif ()
include_directories (${PROJECT_SOURCE_DIR})

# ar has written the index of an archive, and ranlib would take as long to write it again.
set (CMAKE_C_ARCHIVE_CREATE "<CMAKE_AR> qcs <TARGET> <LINK_FLAGS> <OBJECTS>")
set (CMAKE_C_ARCHIVE_FINISH "")

if (DT_SANITIZE)
    # Reports name functions and lines. -g1 keeps these, and compiles faster than -g.
    add_compile_options (-fsanitize=${DT_SANITIZE} -fno-sanitize-recover=all -g1)
    add_link_options (-fsanitize=${DT_SANITIZE})
endif ()

if (DT_FUZZ)
    # Coverage in the code under test too, not only in the target: the fuzzer is blind without it.
    add_compile_options (-fsanitize=fuzzer-no-link)
endif ()

# dt_library (name LINK targets... SOURCES files...)
# One static archive per part of the house; link order follows the floors.
function (dt_library name)
    cmake_parse_arguments (ARG "" "" "SOURCES;LINK" ${ARGN})
    add_library (${name} STATIC ${ARG_SOURCES})
    target_link_libraries (${name} PUBLIC ${ARG_LINK})
endfunction ()

# dt_program (name LINK targets... SOURCES files...)
function (dt_program name)
    cmake_parse_arguments (ARG "" "" "SOURCES;LINK" ${ARGN})
    add_executable (${name} ${ARG_SOURCES})
    target_link_libraries (${name} PRIVATE ${ARG_LINK})
endfunction ()

# dt_link_check (name): a target whose sources use the check library.
function (dt_link_check name)
    pkg_check_modules (CHECK REQUIRED IMPORTED_TARGET check)
    target_link_libraries (${name} PRIVATE PkgConfig::CHECK)
    target_compile_options (${name} PRIVATE "SHELL:-include ${PROJECT_SOURCE_DIR}/tests/silent_check.h"
                                            "SHELL:-include ${PROJECT_SOURCE_DIR}/tests/patient_check.h"
                                            "SHELL:-include ${PROJECT_SOURCE_DIR}/tests/chosen_test.h")
endfunction ()

# dt_test (name LINK targets... SOURCES files...)
# A check program that ctest runs.
# It has the label `threads` if it links them, unless it runs on simulated parts, which have one thread.
function (dt_test name)
    cmake_parse_arguments (ARG "" "" "SOURCES;LINK" ${ARGN})
    add_executable (${name} ${ARG_SOURCES})
    target_link_libraries (${name} PRIVATE ${ARG_LINK})
    dt_link_check (${name})
    # A test's own code takes longer to optimise than to run.
    target_compile_options (${name} PRIVATE $<$<CONFIG:Release>:-O0>)
    add_test (NAME ${name} COMMAND ${name})
    set (threads $<TARGET_PROPERTY:${name},DT_THREADS>)
    set (simulated $<TARGET_PROPERTY:${name},DT_SIMULATED>)
    set_tests_properties (${name} PROPERTIES LABELS "$<$<AND:$<BOOL:${threads}>,$<NOT:$<BOOL:${simulated}>>>:threads>")
endfunction ()

# dt_schedule (regex [LABEL label] [COST seconds] [BUSY | ALONE] [ON_DISK])
# Tell scripts/test how to run the tests of this folder whose names match. tests/README.md lists the labels.
# Tests with a higher COST start first. A BUSY test counts as two jobs; no other test with time limits runs beside
# one that is ALONE. A test that is ON_DISK has its temporary files on a real disk instead of in memory.
function (dt_schedule regex)
    cmake_parse_arguments (ARG "ALONE;BUSY;ON_DISK" "LABEL;COST" "" ${ARGN})
    get_property (tests DIRECTORY PROPERTY TESTS)
    list (FILTER tests INCLUDE REGEX "${regex}")
    if (NOT tests)
        message (FATAL_ERROR "dt_schedule: no test of this folder matches ${regex}")
    endif ()
    if (ARG_LABEL)
        set_property (TEST ${tests} APPEND PROPERTY LABELS ${ARG_LABEL})
    endif ()
    if (ARG_COST)
        set_property (TEST ${tests} PROPERTY COST ${ARG_COST})
    endif ()
    if (ARG_BUSY)
        set_property (TEST ${tests} PROPERTY PROCESSORS 2)
    endif ()
    if (ARG_ALONE)
        set_property (TEST ${tests} PROPERTY RUN_SERIAL ON)
    endif ()
    if (ARG_ON_DISK)
        set_property (TEST ${tests} APPEND PROPERTY ENVIRONMENT TMPDIR=/var/tmp)
    endif ()
endfunction ()

# dt_fuzz (name LINK targets... SOURCES files...)
# A libFuzzer target; with DT_FUZZ off the same file is still compiled into a runner that replays
# its corpus (tests/fuzz_main.c), so that findings stay tested with every compiler.
function (dt_fuzz name)
    cmake_parse_arguments (ARG "" "" "SOURCES;LINK" ${ARGN})
    if (DT_FUZZ)
        add_executable (${name} ${ARG_SOURCES})
        target_compile_options (${name} PRIVATE -fsanitize=fuzzer)
        target_link_options (${name} PRIVATE -fsanitize=fuzzer)
    else ()
        if (NOT TARGET dt_fuzz_main)
            add_library (dt_fuzz_main OBJECT ${PROJECT_SOURCE_DIR}/tests/fuzz_main.c)
        endif ()
        add_executable (${name} ${ARG_SOURCES} $<TARGET_OBJECTS:dt_fuzz_main>)
        target_compile_options (${name} PRIVATE $<$<CONFIG:Release>:-O0>)
        add_test (NAME ${name} COMMAND ${name} ${PROJECT_SOURCE_DIR}/tests/corpus/${name})
    endif ()
    target_link_libraries (${name} PRIVATE ${ARG_LINK})
endfunction ()

# dt_install_program (name section summary)
# Install a program with its manual page, which is made of what its --help says; without the page if this
# machine cannot run it.
function (dt_install_program name section summary)
    if (NOT PROJECT_IS_TOP_LEVEL)
        return ()
    endif ()
    include (GNUInstallDirs)
    install (TARGETS ${name} COMPONENT programs)
    if (CMAKE_CROSSCOMPILING AND NOT CMAKE_CROSSCOMPILING_EMULATOR)
        return ()
    endif ()
    find_package (Python3 REQUIRED COMPONENTS Interpreter)
    set (page ${CMAKE_CURRENT_BINARY_DIR}/${name}.${section})
    set (script ${PROJECT_SOURCE_DIR}/cmake/man_page.py)
    add_custom_command (OUTPUT ${page} DEPENDS ${name} ${script} VERBATIM
        COMMAND ${Python3_EXECUTABLE} -B ${script} $<TARGET_FILE:${name}> ${section} ${summary} ${page}
                ${CMAKE_CROSSCOMPILING_EMULATOR})
    add_custom_target (${name}_man ALL DEPENDS ${page})
    install (FILES ${page} COMPONENT programs DESTINATION ${CMAKE_INSTALL_MANDIR}/man${section})
endfunction ()
