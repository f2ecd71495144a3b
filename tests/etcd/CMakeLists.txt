# What people run on etcd. The gateway is asked, and by some of it etcd itself: what the tests expect is so there.
foreach (test python_etcd3 clientv3 patroni import_etcd etcdctl_of_etcd python_etcd3_of_etcd)
    string (REPLACE _of_etcd "" name ${test})
    add_test (NAME etcd_${test} # by the Python that has Debian's packages
              COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_${name}.py ${CMAKE_BINARY_DIR})
    set_tests_properties (etcd_${test} PROPERTIES LABELS e2e SKIP_RETURN_CODE 77 TIMEOUT 300)
    if (NOT test STREQUAL name)
        set_tests_properties (etcd_${test} PROPERTIES ENVIRONMENT TEST_PEER=etcd)
    endif ()
endforeach ()

# One function needs a real etcd beside the gateway, so it is a test of its own.
set (etcdctl /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_etcdctl.py ${CMAKE_BINARY_DIR})
set (mirror test_a_mirror_is_made_both_ways)
add_test (NAME etcd_etcdctl COMMAND ${etcdctl} --except ${mirror})
add_test (NAME etcd_etcdctl_mirror COMMAND ${etcdctl} ${mirror})
set_tests_properties (etcd_etcdctl etcd_etcdctl_mirror PROPERTIES LABELS e2e SKIP_RETURN_CODE 77 TIMEOUT 300)
dt_schedule ("^etcd_(clientv3|patroni|import_etcd|etcdctl_mirror|.*_of_etcd)$" LABEL extended)

# Moving from etcd, also under a running control plane of Kubernetes (scripts/deps-kubernetes).
foreach (name move kubernetes)
    add_test (NAME etcd_${name} COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_${name}.py ${CMAKE_BINARY_DIR})
    set_tests_properties (etcd_${name} PROPERTIES LABELS e2e SKIP_RETURN_CODE 77 TIMEOUT 600)
endforeach ()
dt_schedule ("^etcd_(move|kubernetes)$" LABEL extended)
dt_schedule ("^etcd_kubernetes$" COST 40)

# Left out where the gateway is.
if (NOT TARGET dt_etcd_key)
    return ()
endif ()

# The calls of etcd 3.5 and later, progress of watches, snapshots, and differences from etcd. They need no real etcd.
foreach (name api progress snapshot differences)
    add_test (NAME etcd_${name} COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_${name}.py ${CMAKE_BINARY_DIR})
    set_tests_properties (etcd_${name} PROPERTIES LABELS e2e SKIP_RETURN_CODE 77 TIMEOUT 300)
endforeach ()

# Probes, metrics, alarms and the member list.
add_test (NAME etcd_operations COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_operations.py ${CMAKE_BINARY_DIR})
set_tests_properties (etcd_operations PROPERTIES LABELS e2e SKIP_RETURN_CODE 77 TIMEOUT 300)

dt_test (test_etcd_key SOURCES test_etcd_key.c LINK dt_etcd_key)
dt_test (test_etcd_permit SOURCES test_etcd_permit.c LINK dt_etcd_rules)
dt_test (test_etcd_writes SOURCES test_etcd_writes.c LINK dt_etcd_store)
dt_test (test_etcd_watch_state SOURCES test_etcd_watch_state.c LINK dt_etcd_live dt_base)

# etcd's users and roles. One function needs a real etcd beside the gateway.
set (users /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_users.py ${CMAKE_BINARY_DIR})
add_test (NAME etcd_users COMMAND ${users} --except test_etcdctl_prints_the_same_as_with_etcd)
add_test (NAME etcd_users_as_etcd COMMAND ${users} test_etcdctl_prints_the_same_as_with_etcd)
set_tests_properties (etcd_users etcd_users_as_etcd PROPERTIES LABELS e2e SKIP_RETURN_CODE 77 TIMEOUT 300)
dt_schedule ("^etcd_users_as_etcd$" LABEL extended)

# Below the methods, with methods that answer by themselves.
dt_library (dt_etcd_fake SOURCES fake_methods.c fake_service.c LINK dt_etcd_net dt_base_posix)
dt_test (test_etcd_forms SOURCES test_etcd_forms.c LINK dt_etcd_fake)
dt_test (test_etcd_session SOURCES test_etcd_session.c LINK dt_etcd_fake)
dt_test (test_etcd_connection SOURCES test_etcd_connection.c LINK dt_etcd_fake)
dt_fuzz (fuzz_etcd_http SOURCES fuzz_etcd_http.c LINK dt_etcd_fake)
dt_fuzz (fuzz_etcd_json SOURCES fuzz_etcd_json.c LINK dt_etcd_fake)
if (TARGET dt_ctl_etcd_db)
    dt_fuzz (fuzz_etcd_db SOURCES fuzz_etcd_db.c LINK dt_ctl_etcd_db)
endif ()
dt_test (test_etcd_txn_check SOURCES test_etcd_txn_check.c LINK dt_etcd_store dt_etcd_net)

# Past revisions across restarts.
add_test (NAME etcd_past COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_past.py ${CMAKE_BINARY_DIR})
set_tests_properties (etcd_past PROPERTIES LABELS e2e SKIP_RETURN_CODE 77 TIMEOUT 300)

# Random requests to the gateway and to etcd, of what is asked and of what is told; edges; locks; watches when things break;
# names and passwords; the gateway as a process; histories under faults; clients that ask for much and take little.
foreach (name limits_and_ranges same_as_etcd live edges locks watch_faults logins as_a_process history floods)
    add_test (NAME etcd_${name} COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_${name}.py ${CMAKE_BINARY_DIR})
    set_tests_properties (etcd_${name} PROPERTIES LABELS e2e SKIP_RETURN_CODE 77 TIMEOUT 300)
endforeach ()
# TLS, settings, HTTP's details and refusals; the connections of logins.
foreach (name tls wire login_pool)
    add_test (NAME etcd_${name} COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_${name}.py ${CMAKE_BINARY_DIR})
    set_tests_properties (etcd_${name} PROPERTIES LABELS e2e SKIP_RETURN_CODE 77 TIMEOUT 300)
endforeach ()
dt_schedule ("^etcd_(same_as_etcd|live|edges|locks|history)$" LABEL extended) # these need etcd or Go
dt_schedule ("^etcd_(edges|history|watch_faults)$" COST 30)
add_test (NAME etcd_revisions COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_revisions.py ${CMAKE_BINARY_DIR})
set_tests_properties (etcd_revisions PROPERTIES LABELS e2e SKIP_RETURN_CODE 77 TIMEOUT 300)
dt_schedule ("^etcd_floods$" COST 200 ALONE) # it moves gigabytes against a deadline
