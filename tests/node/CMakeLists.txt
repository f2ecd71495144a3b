dt_test (test_node_audit SOURCES test_node_audit.c LINK dt_node)
dt_test (test_node_acts SOURCES test_node_acts.c LINK dt_node)
dt_test (test_node_audit_snapshot SOURCES test_node_audit_snapshot.c LINK dt_node dt_client)
dt_fuzz (fuzz_node_audit SOURCES fuzz_node_audit.c LINK dt_node)
dt_test (test_node_config SOURCES test_node_config.c LINK dt_node)
dt_test (test_node_memory SOURCES test_node_memory.c LINK dt_node)
dt_test (test_node_threads SOURCES test_node_threads.c LINK dt_node)
dt_test (test_slow_machine SOURCES test_slow_machine.c counter_machine.c LINK dt_node)
add_test (NAME hung_machine COMMAND test_slow_machine hung)
set_tests_properties (hung_machine PROPERTIES LABELS "e2e;zones")
add_dependencies (e2e_programs test_slow_machine)
dt_test (test_node_options SOURCES test_node_options.c LINK dt_node)
dt_test (test_node_groups SOURCES test_node_groups.c LINK dt_node dt_storage_quiet dt_storage_sim)
dt_test (test_node_placement SOURCES test_node_placement.c LINK dt_node)
dt_test (test_node_restore SOURCES test_node_restore.c LINK dt_node dt_storage_quiet dt_storage_sim)
dt_test (test_dt_replica SOURCES test_dt_replica.c counter_machine.c LINK dt_node)
dt_test (test_dt_fiber SOURCES test_dt_fiber.c LINK dt_node)
if (NOT DT_SANITIZE AND NOT DT_FUZZ) # Sanitizers enlarge stacks, and catch faults themselves.
    dt_test (test_dt_fiber_stacks SOURCES test_dt_fiber_stacks.c LINK dt_node)
    dt_schedule ("^test_dt_fiber_stacks$" LABEL zones)
endif ()
dt_program (test_dt_fiber_exceptions SOURCES test_dt_fiber_exceptions.cpp LINK dt_node)
add_test (NAME test_dt_fiber_exceptions COMMAND test_dt_fiber_exceptions)
dt_test (test_dt_rpc SOURCES test_dt_rpc.c counter_machine.c LINK dt_node dt_client)
dt_test (test_node_guest SOURCES test_node_guest.c counter_machine.c LINK dt_node PkgConfig::CZMQ)
dt_test (test_dt_server SOURCES test_dt_server.c ../backup/fake_cluster.c LINK dt_node dt_client)

# docs/reference/SETTINGS.md is generated from the tables that this program prints.
dt_program (settings_table SOURCES settings_table.c LINK dt_node)
add_dependencies (e2e_programs settings_table)
add_test (NAME reference_settings
          COMMAND ${Python3_EXECUTABLE} -B ${PROJECT_SOURCE_DIR}/scripts/make-reference --check ${CMAKE_BINARY_DIR} SETTINGS.md)
set_tests_properties (reference_settings PROPERTIES LABELS "e2e;quick")

# These pages are generated from the sources, and need no program.
add_test (NAME reference_metrics
          COMMAND ${Python3_EXECUTABLE} -B ${PROJECT_SOURCE_DIR}/scripts/make-reference --check ${CMAKE_BINARY_DIR} METRICS.md)
add_test (NAME reference_codes
          COMMAND ${Python3_EXECUTABLE} -B ${PROJECT_SOURCE_DIR}/scripts/make-reference --check ${CMAKE_BINARY_DIR} CODES.md)
add_test (NAME reference_ledger
          COMMAND ${Python3_EXECUTABLE} -B ${PROJECT_SOURCE_DIR}/scripts/make-reference --check ${CMAKE_BINARY_DIR} LEDGER.md)
add_test (NAME reference_operations
          COMMAND ${Python3_EXECUTABLE} -B ${PROJECT_SOURCE_DIR}/scripts/make-reference --check ${CMAKE_BINARY_DIR} OPERATIONS.md)
set_tests_properties (reference_metrics reference_codes reference_ledger reference_operations PROPERTIES LABELS "e2e;quick")

# The public header is C and C++ of its own: nothing else of the house is included.
add_library (dt_server_header_alone OBJECT header_alone.c)
set_target_properties (dt_server_header_alone PROPERTIES INCLUDE_DIRECTORIES ${PROJECT_SOURCE_DIR}/raft/engine)

# What is installed is enough to build and run a program outside of this tree.
if (NOT DT_SANITIZE AND NOT DT_FUZZ)
    add_test (NAME install_and_build COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/install_and_build.sh ${CMAKE_BINARY_DIR})
    add_test (NAME fetch_content COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/fetch_content.sh)
    set_tests_properties (install_and_build fetch_content PROPERTIES LABELS "e2e;packages")
endif ()

# One program with each library, for tests/e2e/test_engine.py.
foreach (library engine node)
    dt_program (tally_${library} SOURCES tally_node.c ../machine/tally.c LINK dongting::${library})
    add_dependencies (e2e_programs tally_${library})
endforeach ()

dt_schedule ("^test_dt_(replica|rpc|server)$" LABEL slow)
