# Light optimisation and the names of functions are enough for test programs. Otherwise hundreds of them would each get
# a copy of the product's debug information. The debug preset has all of it.
add_compile_options ("$<$<CONFIG:Release>:-O1;-g0>")
add_link_options ($<$<CONFIG:Release>:LINKER:--strip-debug>)

# lld links them in a third of the time. Do not use mold 1.10: a program whose code ends just before a page boundary
# then cannot start.
include (CheckLinkerFlag)
set (lld -fuse-ld=lld LINKER:--threads=1)
check_linker_flag (C "${lld}" DT_HAS_LLD)
if (DT_HAS_LLD)
    add_link_options (${lld})
endif ()

# What end-to-end tests find by its path in the build directory: the product, the demos, and the helpers that the
# folders below add.
add_custom_target (e2e_programs)
function (add_e2e_programs folder)
    get_property (targets DIRECTORY ${folder} PROPERTY BUILDSYSTEM_TARGETS)
    if (targets)
        add_dependencies (e2e_programs ${targets})
    endif ()
    get_property (folders DIRECTORY ${folder} PROPERTY SUBDIRECTORIES)
    list (REMOVE_ITEM folders ${CMAKE_CURRENT_SOURCE_DIR})
    foreach (inner IN LISTS folders)
        add_e2e_programs (${inner})
    endforeach ()
endfunction ()
add_e2e_programs (${PROJECT_SOURCE_DIR})

dt_need (CZMQ libczmq)
dt_need (JANSSON jansson)
dt_need (SODIUM libsodium)
dt_need (ZMQ libzmq)

include (planted.cmake)

# The helpers of the tests import Debian's Python packages, which another Python in PATH does not see.
set (Python3_EXECUTABLE /usr/bin/python3)

# dt_new_seeds (name count file [function...])
# Have the part `seeds` run an end-to-end test so many times, each with a new seed (lib.seed). The first
# run belongs to the part `stress`.
function (dt_new_seeds name count file)
    foreach (run RANGE 1 ${count})
        add_test (NAME ${name}_new_seed_${run}
                  COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/${file} ${CMAKE_BINARY_DIR} ${ARGN})
        set_tests_properties (${name}_new_seed_${run} PROPERTIES LABELS "e2e;seeds" ENVIRONMENT DT_SEED=new SKIP_RETURN_CODE 77)
    endforeach ()
    set_tests_properties (${name}_new_seed_1 PROPERTIES LABELS "e2e;stress")
endfunction ()

# Tests follow the folders; tests/<folder>/CMakeLists.txt lists what that folder is tested by.
foreach (folder IN LISTS DT_FOLDERS)
    if (EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${folder}/CMakeLists.txt)
        add_subdirectory (${folder})
    endif ()
endforeach ()

# The store's tests stand in several folders; those that are there are built.
if ("dtkv" IN_LIST DT_FOLDERS)
    foreach (folder admin backup reconciler client clients cluster config console machine queue node cli sim lin storm watch etcd e2e released python_client go_client java_client)
        if (EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${folder}/CMakeLists.txt)
            add_subdirectory (${folder})
        endif ()
    endforeach ()
endif ()
