# A machine written with the public header only, and what it is tried in.
dt_library (dt_tally SOURCES tally.c LINK dt_raft)

dt_test (test_session_machine SOURCES test_session_machine.c LINK dt_tally dt_dtkv)
dt_test (test_session_state SOURCES test_session_state.c LINK dt_tally dt_session_machine)
dt_fuzz (fuzz_session_machine SOURCES fuzz_session_machine.c LINK dt_tally dt_dtkv)
dt_test (test_machine_simple SOURCES test_machine_simple.c LINK dongting::engine-check)
dt_test (test_dt_machine SOURCES test_dt_machine.c LINK dt_tally dt_node dt_client)
dt_test (test_divergence SOURCES test_divergence.c LINK dt_tally dt_node dt_client)
dt_test (test_machine_check SOURCES test_machine_check.c LINK dt_machine_check dt_tally dt_dtkv dt_kv_model)

dt_test (test_watch_memory SOURCES test_watch_memory.c LINK dt_node dt_kv_model)
dt_test (test_machine_warnings SOURCES test_machine_warnings.c LINK dt_dtkv dt_kv_model)
dt_test (test_rules_board SOURCES test_rules_board.c LINK dt_dtkv dt_kv_model)
dt_test (test_rules_transfer SOURCES test_rules_transfer.c LINK dt_dtkv dt_kv_model)
dt_test (test_machine_rights SOURCES test_machine_rights.c LINK dt_tally dt_dtkv dt_kv_model)

pkg_check_modules (SQLITE QUIET sqlite3>=3.37)
if (SQLITE_FOUND)
    dt_test (test_sqlite_demo SOURCES test_sqlite_demo.c LINK demo_sqlite_machine dongting::engine-check)
endif ()
