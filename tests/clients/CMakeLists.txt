# What a client of any language has to hold; suite.py runs the cases with the C client here.
dt_program (clients_runner SOURCES runner.c runner_calls.c runner_parts.c runner_publishing.c runner_queues.c runner_sessions.c runner_topics.c runner_txn.c LINK dt_client PkgConfig::JANSSON Threads::Threads)
set_target_properties (clients_runner PROPERTIES OUTPUT_NAME runner)

dt_test (test_documents SOURCES test_documents.c LINK dt_client PkgConfig::JANSSON)
target_compile_definitions (test_documents PRIVATE DOCUMENTS_FILE="${CMAKE_CURRENT_SOURCE_DIR}/documents.json")

dt_test (test_merges SOURCES test_merges.c LINK dt_client PkgConfig::JANSSON)
target_compile_definitions (test_merges PRIVATE MERGES_FILE="${CMAKE_CURRENT_SOURCE_DIR}/merges.json")

# The name server of every runner. It is loaded into Python and Node.js too, so it has no sanitizer.
add_library (clients_names MODULE ${PROJECT_SOURCE_DIR}/tests/fake_names.c)
target_compile_options (clients_names PRIVATE -fno-sanitize=all)
target_link_options (clients_names PRIVATE -fno-sanitize=all)
target_link_libraries (clients_names PRIVATE ${CMAKE_DL_LIBS})
add_dependencies (clients_runner clients_names)
add_dependencies (e2e_programs clients_names)

add_test (NAME clients_c
          COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/suite.py --build ${CMAKE_BINARY_DIR}
                  $<TARGET_FILE:clients_runner>)
add_test (NAME clients_c_guarded
          COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/suite.py --build ${CMAKE_BINARY_DIR} --guarded
                  $<TARGET_FILE:clients_runner>)
set_tests_properties (clients_c clients_c_guarded PROPERTIES LABELS e2e)

# The JavaScript package: its runner, and the tests of its core. Skipped without Node.js or npm's registry.
set (js ${PROJECT_SOURCE_DIR}/dtkv/client/js)
set (deps_js ${PROJECT_SOURCE_DIR}/scripts/deps-js)
add_test (NAME clients_js
          COMMAND ${deps_js} ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/suite.py --build ${CMAKE_BINARY_DIR}
                  node ${js}/test/runner.js)
add_test (NAME clients_js_guarded
          COMMAND ${deps_js} ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/suite.py --build ${CMAKE_BINARY_DIR} --guarded
                  node ${js}/test/runner.js)
add_test (NAME clients_js_core COMMAND ${deps_js} npm --prefix ${js} test)
add_test (NAME clients_js_installed
          COMMAND ${Python3_EXECUTABLE} -B ${PROJECT_SOURCE_DIR}/tests/e2e/test_javascript.py ${CMAKE_BINARY_DIR})
set_tests_properties (clients_js clients_js_guarded clients_js_core clients_js_installed PROPERTIES LABELS e2e SKIP_RETURN_CODE 77)

# The cases in which a subtree moves. They are marked "alone", as is the next one, so the runs above leave them out.
set (moves ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/suite.py --build ${CMAKE_BINARY_DIR} --guarded --case moves --case unnoticed --case lowest_group --case left_group)
set (python_runner ${PROJECT_SOURCE_DIR}/tests/python_client/runner.py)
add_test (NAME clients_moves_c COMMAND ${moves} $<TARGET_FILE:clients_runner>)
add_test (NAME clients_moves_js COMMAND ${deps_js} ${moves} node ${js}/test/runner.js)
add_test (NAME clients_moves_sync COMMAND ${moves} ${python_runner} sync)
add_test (NAME clients_moves_asyncio COMMAND ${moves} ${python_runner} asyncio)
set_tests_properties (clients_moves_c clients_moves_js clients_moves_sync clients_moves_asyncio
                      PROPERTIES LABELS e2e SKIP_RETURN_CODE 77)

# The cases with slow links.
set (slow ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/suite.py --build ${CMAKE_BINARY_DIR} --case slow_write)
add_test (NAME clients_slow_write_c COMMAND ${slow} $<TARGET_FILE:clients_runner>)
foreach (name start read watch job burst neighbour or_frozen)
    list (APPEND slow --case slow_${name})
endforeach ()
add_test (NAME clients_zones_c COMMAND ${slow} $<TARGET_FILE:clients_runner>)
add_test (NAME clients_zones_c_encrypted COMMAND ${slow} --guarded $<TARGET_FILE:clients_runner>)
add_test (NAME clients_zones_js COMMAND ${deps_js} ${slow} --guarded node ${js}/test/runner.js)
add_test (NAME clients_zones_sync COMMAND ${slow} ${python_runner} sync)
add_test (NAME clients_zones_asyncio COMMAND ${slow} --guarded ${python_runner} asyncio)
add_test (NAME clients_zones_programs
          COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_slow_programs.py ${CMAKE_BINARY_DIR})
add_test (NAME clients_zones_links
          COMMAND ${deps_js} /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_slow_links.py ${CMAKE_BINARY_DIR})
set_tests_properties (clients_slow_write_c clients_zones_c clients_zones_c_encrypted clients_zones_js clients_zones_sync
                      clients_zones_asyncio clients_zones_programs clients_zones_links
                      PROPERTIES LABELS e2e SKIP_RETURN_CODE 77)

# The case of watches above subtrees that move, and the same at random.
set (merged ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/suite.py --build ${CMAKE_BINARY_DIR} --guarded --case merged_watches)
add_test (NAME clients_merged_c COMMAND ${merged} $<TARGET_FILE:clients_runner>)
add_test (NAME clients_merged_js COMMAND ${deps_js} ${merged} node ${js}/test/runner.js)
add_test (NAME clients_merged_sync COMMAND ${merged} ${python_runner} sync)
add_test (NAME clients_merged_random
          COMMAND ${deps_js} /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_merged_watches.py ${CMAKE_BINARY_DIR})
set_tests_properties (clients_merged_c clients_merged_js clients_merged_sync clients_merged_random
                      PROPERTIES LABELS e2e SKIP_RETURN_CODE 77)

# The cases again, with every directory mounted and moving.
set (sharded ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/suite.py --build ${CMAKE_BINARY_DIR} --sharded)
add_test (NAME clients_sharded_c COMMAND ${sharded} $<TARGET_FILE:clients_runner>)
add_test (NAME clients_sharded_js COMMAND ${deps_js} ${sharded} node ${js}/test/runner.js)
add_test (NAME clients_sharded_sync COMMAND ${sharded} ${python_runner} sync)
add_test (NAME clients_sharded_asyncio COMMAND ${sharded} ${python_runner} asyncio)
set_tests_properties (clients_sharded_c clients_sharded_js clients_sharded_sync clients_sharded_asyncio
                      PROPERTIES LABELS "e2e;sharded" SKIP_RETURN_CODE 77)

add_test (NAME clients_switch
          COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_switch.py ${CMAKE_BINARY_DIR})
set_tests_properties (clients_switch PROPERTIES LABELS e2e)

add_test (NAME clients_generated COMMAND ${Python3_EXECUTABLE} -B ${PROJECT_SOURCE_DIR}/scripts/make-clients --check)

# With Debian's pyzmq and msgpack.
add_test (NAME clients_vectors
          COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/vectors.py ${CMAKE_BINARY_DIR})
set_tests_properties (clients_vectors PROPERTIES LABELS e2e)

set (large /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_large_replies.py ${CMAKE_BINARY_DIR})
add_test (NAME clients_large_replies COMMAND ${large} --except test_javascript)
add_test (NAME clients_large_replies_js COMMAND ${deps_js} ${large} test_javascript)
set_tests_properties (clients_large_replies clients_large_replies_js PROPERTIES LABELS e2e SKIP_RETURN_CODE 77)
add_dependencies (e2e_programs clients_runner)

add_test (NAME clients_partitions
          COMMAND ${deps_js} /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_partitions.py ${CMAKE_BINARY_DIR})
set_tests_properties (clients_partitions PROPERTIES LABELS e2e SKIP_RETURN_CODE 77)

dt_program (mirror_reader SOURCES mirror_reader.c LINK dt_client)
add_dependencies (e2e_programs mirror_reader)
add_test (NAME clients_mirrors
          COMMAND ${deps_js} /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_mirrors.py ${CMAKE_BINARY_DIR})
set_tests_properties (clients_mirrors PROPERTIES LABELS e2e SKIP_RETURN_CODE 77)

dt_program (typed_writer SOURCES typed_writer.c LINK dt_client PkgConfig::JANSSON)
add_dependencies (e2e_programs typed_writer)
add_test (NAME clients_values
          COMMAND ${deps_js} /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_values.py ${CMAKE_BINARY_DIR})
set_tests_properties (clients_values PROPERTIES LABELS e2e SKIP_RETURN_CODE 77)

# The benchmarks need Redis, so they are a test of their own.
set (beyond /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_beyond_cases.py ${CMAKE_BINARY_DIR})
set (benchmarks test_the_benchmark_of_python_goes_to_its_end test_the_benchmark_of_javascript_goes_to_its_end)
add_test (NAME clients_beyond_cases COMMAND ${beyond} --except ${benchmarks})
add_test (NAME clients_benchmarks COMMAND ${beyond} ${benchmarks})
set_tests_properties (clients_beyond_cases clients_benchmarks PROPERTIES LABELS e2e SKIP_RETURN_CODE 77)

dt_schedule ("^clients_benchmarks$" LABEL benchmarks)
dt_schedule ("^clients_(c|c_guarded|js|js_guarded|js_core|vectors)$" LABEL quick)
dt_schedule ("^clients_(c|js)$" LABEL slow COST 70) # These have the cases with faults.
dt_schedule ("_guarded$" COST 30)
dt_schedule ("^clients_js_installed$" LABEL packages)
dt_schedule ("^clients_(merged_random|mirrors|moves_(asyncio|js|sync)|partitions)$" LABEL stress)
dt_schedule ("^clients_sharded_" COST 200)
dt_schedule ("^clients_zones_" LABEL zones COST 100)
dt_schedule ("^clients_generated$" LABEL script)
