# Today's version is compared with the last release in the file `releases`, and opens the data of all of them. `build`
# makes a release from the git history. If the history lacks it, the tests that need its programs are skipped.
#
# Some speak the protocol themselves, with Debian's pyzmq and msgpack: hence Debian's Python.
#
# A test whose name ends in _all is too slow for CI, and is run before a release.
function (released_test name version)
    set (environment DT_RELEASE=${version})
    string (REGEX REPLACE "_all$" "" file ${name})
    if (NOT file STREQUAL name)
        list (APPEND environment DT_ALL=1)
    endif ()
    add_test (NAME released_${name}_${version}
              COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_${file}.py ${CMAKE_BINARY_DIR})
    set_tests_properties (released_${name}_${version} PROPERTIES
                          LABELS e2e ENVIRONMENT "${environment}" SKIP_RETURN_CODE 77 ${ARGN})
endfunction ()

set_property (DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS releases)
file (STRINGS releases versions)
list (TRANSFORM versions REPLACE " .*" "")
list (GET versions -1 last)

# These need no history.
foreach (version IN LISTS versions)
    set (names kept logs)
    if (version VERSION_GREATER_EQUAL 0.3.0)
        list (APPEND names kept_cluster kept_formats)
    endif ()
    foreach (name IN LISTS names)
        released_test (${name} ${version})
    endforeach ()
endforeach ()
released_test (surface ${last})
dt_program (replay_log SOURCES replay_log.c LINK dt_node)
target_link_options (replay_log PRIVATE -Wl,--wrap=dtkv_config_read)
add_dependencies (e2e_programs replay_log)

add_test (NAME released_build_${last} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/build ${last})
set_tests_properties (released_build_${last} PROPERTIES
                      LABELS e2e FIXTURES_SETUP released_${last} SKIP_RETURN_CODE 77 TIMEOUT 3600)
foreach (name applied_files backups clients data everything_all examples gateway going_back group_ids guarded_upgrade
              level libraries mixture packages_all prepared programs programs_all reads_across subtree suite upgrade)
    released_test (${name} ${last} FIXTURES_REQUIRED released_${last})
endforeach ()

foreach (name formats frozen_suite)
    add_test (NAME released_${name}
              COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_${name}.py ${CMAKE_BINARY_DIR})
    set_tests_properties (released_${name} PROPERTIES LABELS e2e)
endforeach ()

released_test (suite_all ${last} FIXTURES_REQUIRED released_${last} TIMEOUT 7200)

get_property (tests DIRECTORY PROPERTY TESTS)
foreach (test IN LISTS tests)
    if (test MATCHES "^released_packages_")
        dt_schedule ("^${test}$" LABEL packages ON_DISK)
    elseif (test MATCHES "_all_")
        dt_schedule ("^${test}$" LABEL released-suite)
    else ()
        dt_schedule ("^${test}$" LABEL last-release)
    endif ()
endforeach ()
# It kills a node between two syncs, which take no time in memory.
dt_schedule ("^released_everything_" ON_DISK)
dt_schedule ("^released_build_" COST 1000 ALONE)
dt_schedule ("^released_(clients|mixture|programs)_" COST 100)
dt_schedule ("^released_programs_" BUSY) # these run four test files at a time
dt_schedule ("^released_suite_" ALONE)

dt_new_seeds (released_mixture 1 test_mixture.py)
set_property (TEST released_mixture_new_seed_1 APPEND PROPERTY ENVIRONMENT DT_RELEASE=${last})
set_property (TEST released_mixture_new_seed_1 PROPERTY FIXTURES_REQUIRED released_${last})
