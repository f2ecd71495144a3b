# What watchers are told, judged by what happened.
dt_library (dt_watch_judge
    SOURCES watch_judge.c watch_truth.c
    LINK dt_dtkv_core)
dt_test (test_watch_judge SOURCES test_watch_judge.c LINK dt_watch_judge dt_kv_model)
dt_program (watch_check SOURCES watch_check.c LINK dt_watch_judge dt_dtkv PkgConfig::JANSSON)
add_dependencies (e2e_programs watch_check)
