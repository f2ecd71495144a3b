# The demos: programs built against the public libraries and their headers, as an application would be, and scripts that
# check themselves and are tests.

# demo_program (folder name source [libraries...])
function (demo_program folder name source)
    add_executable (${name} ${folder}/${source})
    set_target_properties (${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR}/${folder})
    target_include_directories (${name} PRIVATE ${PROJECT_SOURCE_DIR}/dtkv/client ${PROJECT_SOURCE_DIR}/dtkv/node)
    target_link_libraries (${name} PRIVATE dongting_client ${ARGN})
endfunction ()

# demo_test (name script [arguments...])
function (demo_test name script)
    if (DT_TESTS)
        add_test (NAME demo_${name} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/${script} ${ARGN})
        set_tests_properties (demo_${name} PROPERTIES LABELS e2e TIMEOUT 120
                              ENVIRONMENT "BUILD_DIR=${PROJECT_BINARY_DIR}")
    endif ()
endfunction ()

foreach (topic basic batch transaction temporary watch)
    demo_program (kv demo_kv_${topic} ${topic}.c)
    demo_test (kv_${topic} kv/kv.sh ${topic})
endforeach ()
demo_program (lock demo_lock_count count.c)
demo_test (lock lock/lock.sh)
demo_program (election demo_election_candidate candidate.c)
demo_test (election election/election.sh)
demo_program (watch demo_watch_mirror mirror.c)
demo_test (watch watch/watch.sh)
demo_program (discovery demo_discovery discovery.c)
demo_test (discovery discovery/discovery.sh)
foreach (name failover config_change observer transfer catch_up backup)
    demo_test (cluster_${name} cluster/${name}.sh)
endforeach ()
demo_test (multi_raft multi-raft/multi_raft.sh)
demo_test (bank bank/bank.sh 1)
demo_test (mounts mounts/mounts.sh)
demo_test (scaling scaling/scaling.sh)
if (DT_TESTS)
    set_tests_properties (demo_scaling PROPERTIES TIMEOUT 300)
    dt_schedule ("^demo_scaling$" LABEL extended)
endif ()

add_subdirectory (queue)
demo_test (queue queue/queue.sh)

demo_program (embedded demo_embedded embedded.c dongting_node)
if (DT_TESTS)
    add_test (NAME demo_embedded COMMAND demo_embedded)
    # libzmq is not built with the sanitizer, which does not see how it hands messages over.
    set_tests_properties (demo_embedded PROPERTIES TIMEOUT 120 LABELS threads
                          ENVIRONMENT TSAN_OPTIONS=ignore_noninstrumented_modules=1)
endif ()
