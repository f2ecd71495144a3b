dt_library (dt_lin
    SOURCES lin_history.c lin_index.c lin_judge.c lin_key.c lin_register.c lin_serial.c lin_wgl.c lin_window.c
    LINK dt_base)
dt_program (lin_check SOURCES lin_check.c LINK dt_lin)
dt_program (lin_serial_check SOURCES lin_serial_check.c LINK dt_lin)

dt_test (test_lin_history SOURCES test_lin_history.c LINK dt_lin)
dt_test (test_lin_files SOURCES test_lin_files.c LINK dt_lin)
target_compile_definitions (test_lin_files PRIVATE
    LIN_HISTORIES="${CMAKE_CURRENT_SOURCE_DIR}/histories")
dt_test (test_lin_random SOURCES test_lin_random.c LINK dt_lin)
dt_test (test_lin_serial SOURCES test_lin_serial.c LINK dt_lin)
dt_fuzz (fuzz_lin_history SOURCES fuzz_lin_history.c LINK dt_lin)

dt_program (lin_load SOURCES lin_load.c lin_load_client.c LINK dt_lin dt_client Threads::Threads)
add_dependencies (e2e_programs lin_check lin_load lin_serial_check)
