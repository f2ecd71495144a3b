# etcd_test (name file [argument...]): an end-to-end test, run by the Python that has Debian's packages.
function (etcd_test name file)
    add_test (NAME etcd_${name}
              COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_${file}.py ${CMAKE_BINARY_DIR} ${ARGN})
    set_tests_properties (etcd_${name} PROPERTIES LABELS e2e SKIP_RETURN_CODE 77)
endfunction ()

# Programs that people run on etcd, and moving from etcd.
foreach (name python_etcd3 clientv3 patroni import_etcd move kubernetes helm)
    etcd_test (${name} ${name})
endforeach ()

etcd_test (import_conflicts import_busy test_a_backlog_does_not_overwrite_newer_writes)
etcd_test (import_busy import_busy --except test_a_backlog_does_not_overwrite_newer_writes)
dt_schedule ("^etcd_import_busy$" LABEL zones)

# The same tests against etcd itself show that they expect the right results.
foreach (name etcdctl python_etcd3)
    etcd_test (${name}_of_etcd ${name})
    set_tests_properties (etcd_${name}_of_etcd PROPERTIES ENVIRONMENT TEST_PEER=etcd)
endforeach ()

# One function needs a real etcd beside the gateway, so it is a test of its own.
etcd_test (etcdctl etcdctl --except test_a_mirror_is_made_both_ways)
etcd_test (etcdctl_mirror etcdctl test_a_mirror_is_made_both_ways)
dt_schedule ("^etcd_(clientv3|import_conflicts|import_etcd|move|etcdctl_mirror|.*_of_etcd)$" LABEL etcd)
dt_schedule ("^etcd_(patroni|kubernetes|helm)$" LABEL peers)
dt_schedule ("^etcd_(kubernetes|helm)$" COST 40)

# Left out where the gateway is.
if (NOT TARGET dt_etcd_key)
    return ()
endif ()

dt_test (test_etcd_key SOURCES test_etcd_key.c LINK dt_etcd_key)
dt_test (test_etcd_permit SOURCES test_etcd_permit.c LINK dt_etcd_auth dt_etcd_rules dt_etcd_api dt_etcd_net)
dt_test (test_etcd_writes SOURCES test_etcd_writes.c LINK dt_etcd_store)
dt_test (test_etcd_retention SOURCES test_etcd_retention.c LINK dt_etcd_store)
dt_test (test_etcd_watch_state SOURCES test_etcd_watch_state.c LINK dt_etcd_api dt_base)
dt_test (test_etcd_txn_check SOURCES test_etcd_txn_check.c LINK dt_etcd_store dt_etcd_net)
dt_test (test_etcd_lease_shares LINK dt_protocol dt_base dt_etcd_messages
         SOURCES test_etcd_lease_shares.c ${PROJECT_SOURCE_DIR}/dtkv/etcd/store/etcd_lease_shares.c
                 ${PROJECT_SOURCE_DIR}/dtkv/etcd/rpc/etcd_shares.c)
dt_test (test_etcd_teams SOURCES test_etcd_teams.c LINK dt_etcd_api dt_etcd_fake dt_node_fixture)
if (TARGET dt_service_etcd)
    dt_fuzz (fuzz_etcd_db SOURCES fuzz_etcd_db.c LINK dt_etcd_db)
    set (mirror etcd_mirror.c mirror_batch.c mirror_cursor.c mirror_lease.c mirror_receipt.c mirror_record.c
                mirror_request.c mirror_revision.c mirror_write.c)
    list (TRANSFORM mirror PREPEND ${PROJECT_SOURCE_DIR}/dtkv/service/etcd/)
    dt_test (test_etcd_mirror SOURCES test_etcd_mirror.c ${mirror} LINK dt_etcd_db)
endif ()

# Below the methods, with methods that answer by themselves.
dt_library (dt_etcd_fake SOURCES fake_methods.c fake_service.c LINK dt_etcd_net dt_base_posix)
dt_test (test_etcd_forms SOURCES test_etcd_forms.c LINK dt_etcd_fake)
dt_test (test_etcd_session SOURCES test_etcd_session.c LINK dt_etcd_fake)
dt_test (test_etcd_connection SOURCES test_etcd_connection.c LINK dt_etcd_fake)
dt_test (test_etcd_shares SOURCES test_etcd_shares.c LINK dt_etcd_fake dt_etcd_auth)
dt_fuzz (fuzz_etcd_http SOURCES fuzz_etcd_http.c LINK dt_etcd_fake)
dt_fuzz (fuzz_etcd_json SOURCES fuzz_etcd_json.c LINK dt_etcd_fake)

# The gateway as a process. The first line of each file says what it tests.
foreach (name alarms api as_a_process differences edges floods group history limits_and_ranges live locks
              login_pool operations past progress revisions same_as_etcd snapshot tls watch_faults wire)
    etcd_test (${name} ${name})
endforeach ()
dt_new_seeds (etcd_live 20 test_live.py)
etcd_test (cut_off cut_off)
etcd_test (settings settings)
dt_schedule ("^etcd_settings$" LABEL sanitized)
set (token_tests test_the_token_of_a_principal_is_valid_for_24_hours test_a_token_in_use_outlasts_its_24_hours)
etcd_test (logins logins --except ${token_tests})
etcd_test (logins_clock logins ${token_tests})
etcd_test (users users --except test_etcdctl_prints_the_same_as_with_etcd)
etcd_test (users_as_etcd users test_etcdctl_prints_the_same_as_with_etcd)
dt_schedule ("^etcd_(same_as_etcd|users_as_etcd|live|edges|locks|history)$" LABEL etcd) # these need etcd or Go
dt_schedule ("^etcd_(api|etcdctl|logins|wire)$" LABEL quick)
dt_schedule ("^etcd_logins$" LABEL slow)
dt_schedule ("^etcd_(edges|history|watch_faults)$" COST 30)
dt_schedule ("^etcd_floods$" COST 200 ALONE) # it moves gigabytes against a deadline

# Not the tests that load the machine, that mostly run other programs, or that preload a library.
dt_schedule ("^etcd_(api|as_a_process|differences|edges|etcdctl|group|limits_and_ranges|live|locks|logins)$" LABEL sanitized)
dt_schedule ("^etcd_(login_pool|move|operations|past|progress|revisions|same_as_etcd|snapshot|tls|users|watch_faults|wire)$"
             LABEL sanitized)
