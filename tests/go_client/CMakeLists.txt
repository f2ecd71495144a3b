# The Go package in dtkv/client/go. The tests are skipped on a machine without Go.
function (go_test name)
    add_test (NAME ${name}
              COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_go.py ${CMAKE_BINARY_DIR} ${ARGN})
    set_tests_properties (${name} PROPERTIES LABELS e2e SKIP_RETURN_CODE 77)
endfunction ()

go_test (go_client --except test_all_shared_cases test_shared_cases_on_slow_links)

# What a client of any language has to hold (tests/clients), with the faults.
go_test (clients_go test_all_shared_cases)
go_test (clients_go_slow_links test_shared_cases_on_slow_links)

dt_schedule ("^go_client$" LABEL script COST 25)
dt_schedule ("^clients_go" LABEL stress COST 70)
