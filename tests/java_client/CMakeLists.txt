# The Java client in dtkv/client/java, with a JDK and Debian's Gson. The first test to run compiles it.
function (java_test name)
    add_test (NAME ${name}
              COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_programs.py ${CMAKE_BINARY_DIR} ${ARGN})
    set_tests_properties (${name} PROPERTIES LABELS e2e SKIP_RETURN_CODE 77)
endfunction ()

# This one has every test that the others do not name.
java_test (java_client --except test_all_shared_cases test_shared_cases_on_slow_links test_totals_stay_exact
           test_a_mirror_loads_a_large_subtree test_another_project_uses_the_installed_jar)
java_test (java_load test_totals_stay_exact test_a_mirror_loads_a_large_subtree)
java_test (java_install test_another_project_uses_the_installed_jar)
java_test (clients_java test_all_shared_cases)
java_test (clients_java_slow_links test_shared_cases_on_slow_links)

dt_schedule ("^java_client$" LABEL quick COST 30 BUSY)
dt_schedule ("^java_install$" LABEL packages)
dt_schedule ("^java_load$" LABEL peers COST 25 BUSY)
dt_schedule ("^clients_java" LABEL peers COST 80)
