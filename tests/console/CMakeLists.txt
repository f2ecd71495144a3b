dt_test (test_console SOURCES test_console.c LINK dt_console_pure)
dt_fuzz (fuzz_console SOURCES fuzz_console.c LINK dt_console_pure dt_http_reader)
dt_fuzz (fuzz_console_frame SOURCES fuzz_console_frame.c LINK dt_console_pure dt_http_reader)
