# End-to-end tests: real processes, each with its own temporary directory and ports.

foreach (name access alarms audit backup cluster completion console debian debug dtctl dtctl_output dtctl_watch group_moves groups import_export keys kv lanes lib lin names one_endpoint package page proxy quota quota_mounts restore service settings shell sleep slow stalled_disk start_stop
              handshakes key_changes topics_http queues_http publishing_http
              apply types founders backup_cluster backup_replace
              dtctl_programs front_ends removals
              backup_distance backup_log backup_log_cluster backup_schedule overview
              any_name take_over presets deps
              advice first_use indexes group_guards
              dtctl_careful dtctl_limits dtctl_publishing dtctl_queues dtctl_topics dtctl_typed dtctl_nodes)
    add_test (NAME e2e_${name}
              COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/test_${name}.py
                      ${CMAKE_BINARY_DIR})
    set_tests_properties (e2e_${name} PROPERTIES LABELS e2e SKIP_RETURN_CODE 77)
endforeach ()

# The HTTP API, and the console's page in a browser.
file (GLOB files CONFIGURE_DEPENDS test_http_*.py test_page_*.py)
foreach (file IN LISTS files)
    string (REGEX REPLACE ".*/test_(.*)[.]py$" "e2e_\\1" name ${file})
    add_test (NAME ${name} COMMAND /usr/bin/python3 -B ${file} ${CMAKE_BINARY_DIR})
    set_tests_properties (${name} PROPERTIES LABELS e2e SKIP_RETURN_CODE 77)
endforeach ()

# These speak the protocol themselves, with Debian's pyzmq and msgpack.
foreach (name applications bad_input dtctl_exit_codes dtctl_life dtctl_requests faults limits lock mounts node_set python_demo replicas rights security strangers temporary watch
              addresses
              consumers consumers_java
              homes lineage rules_unknown large_rules
              engine rejoin revive prepare prepare_hosts
              seed shares usage move_topics
              bystander greedy team
              unloadable host_limits rejoin_memory
              recovery
              spread
              cross cross_operator tree_reads room health
              wall_clock schedules zmq_api zmq_api_cluster zmq_repeats
              turns topics queues versions erasure own_past
              wire topics_faults topics_large backup_publishing
              restore_topics retained_past backup_time backup_outages going_back
              backup_protocol backup_topics audit_acts revocation secrets undo undo_period)
    add_test (NAME e2e_${name}
              COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_${name}.py
                      ${CMAKE_BINARY_DIR})
    set_tests_properties (e2e_${name} PROPERTIES LABELS e2e SKIP_RETURN_CODE 77)
endforeach ()

set (polls /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_polls.py ${CMAKE_BINARY_DIR})
add_test (NAME e2e_polls COMMAND ${polls} --except test_waits_end_in_time_without_a_quorum)
add_test (NAME e2e_polls_outage COMMAND ${polls} test_waits_end_in_time_without_a_quorum)
set_tests_properties (e2e_polls e2e_polls_outage PROPERTIES LABELS e2e SKIP_RETURN_CODE 77)
dt_schedule ("^e2e_polls_outage$" LABEL zones ALONE)
dt_schedule ("^e2e_rejoin_memory$" LABEL zones)

set (zmq_demos /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_zmq_demos.py ${CMAKE_BINARY_DIR})
set (zmq_languages test_ruby test_php test_java)
add_test (NAME e2e_zmq_demos COMMAND ${zmq_demos} --except ${zmq_languages})
add_test (NAME e2e_zmq_languages COMMAND ${zmq_demos} ${zmq_languages})
set_tests_properties (e2e_zmq_demos e2e_zmq_languages PROPERTIES LABELS e2e)

# Each function moves gigabytes, so the longest ones are tests of their own.
set (memory_cap /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_memory_cap.py ${CMAKE_BINARY_DIR})
set (cap_encrypted test_an_encrypted_port_and_admin_socket_survive_a_memory_cap)
set (cap_console test_the_console_survives_a_memory_cap)
add_test (NAME e2e_memory_cap COMMAND ${memory_cap} --except ${cap_encrypted} ${cap_console})
add_test (NAME e2e_memory_cap_encrypted COMMAND ${memory_cap} ${cap_encrypted})
add_test (NAME e2e_memory_cap_console COMMAND ${memory_cap} ${cap_console})
set_tests_properties (e2e_memory_cap e2e_memory_cap_encrypted e2e_memory_cap_console
                      PROPERTIES LABELS e2e SKIP_RETURN_CODE 77)

add_test (NAME e2e_workers
          COMMAND ${PROJECT_SOURCE_DIR}/scripts/deps-js /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_workers.py ${CMAKE_BINARY_DIR})
foreach (name worker_styles app_hosts too_old)
    add_test (NAME e2e_${name}
              COMMAND ${PROJECT_SOURCE_DIR}/scripts/deps-js /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_${name}.py ${CMAKE_BINARY_DIR})
endforeach ()
set_tests_properties (e2e_workers e2e_worker_styles e2e_app_hosts e2e_too_old PROPERTIES LABELS e2e SKIP_RETURN_CODE 77)

# One function needs Node.js, so it is a test of its own.
set (subtree_clients /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_subtree_clients.py ${CMAKE_BINARY_DIR})
add_test (NAME e2e_subtree_clients COMMAND ${subtree_clients} --except test_javascript_follows_a_subtree)
add_test (NAME e2e_subtree_clients_js
          COMMAND ${PROJECT_SOURCE_DIR}/scripts/deps-js ${subtree_clients} test_javascript_follows_a_subtree)
set_tests_properties (e2e_subtree_clients e2e_subtree_clients_js PROPERTIES LABELS e2e SKIP_RETURN_CODE 77)

set (refusals /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_refusals.py ${CMAKE_BINARY_DIR})
add_test (NAME e2e_refusals COMMAND ${refusals} --except test_javascript_names_limits_and_frees_watches)
add_test (NAME e2e_refusals_js
          COMMAND ${PROJECT_SOURCE_DIR}/scripts/deps-js ${refusals} test_javascript_names_limits_and_frees_watches)
set_tests_properties (e2e_refusals e2e_refusals_js PROPERTIES LABELS e2e SKIP_RETURN_CODE 77)

add_test (NAME e2e_session_labels
          COMMAND ${PROJECT_SOURCE_DIR}/scripts/deps-js /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_session_labels.py ${CMAKE_BINARY_DIR})
set_tests_properties (e2e_session_labels PROPERTIES LABELS e2e SKIP_RETURN_CODE 77)

# A name server for test_names.py, loaded before the programs' libraries.
add_library (fake_names MODULE ${PROJECT_SOURCE_DIR}/tests/fake_names.c)
target_link_libraries (fake_names PRIVATE ${CMAKE_DL_LIBS})

# A libzmq without encryption for test_security.py.
add_library (fake_plain MODULE ${PROJECT_SOURCE_DIR}/tests/fake_plain.c)
target_link_libraries (fake_plain PRIVATE ${CMAKE_DL_LIBS})
add_dependencies (e2e_programs fake_names fake_plain)

# A clock that jumps and a file system that hangs, for test_backup_schedule.py and tests/etcd.
add_library (fake_host MODULE ${PROJECT_SOURCE_DIR}/tests/fake_host.c)
add_dependencies (e2e_programs fake_host)

# Many processors and a huge limit on open files, for test_host_limits.py.
add_library (fake_limits MODULE ${PROJECT_SOURCE_DIR}/tests/fake_limits.c)
add_dependencies (e2e_programs fake_limits)

# Disks that fail, lose or share what is on them.
foreach (name damaged_disk power_cut salvage)
    add_test (NAME e2e_${name}
              COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/test_${name}.py
                      ${CMAKE_BINARY_DIR})
    set_tests_properties (e2e_${name} PROPERTIES LABELS e2e SKIP_RETURN_CODE 77)
endforeach ()

# The reconciler waits half a minute before it replaces a replica, so that is a test of its own.
set (hidden ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/test_hidden_group.py ${CMAKE_BINARY_DIR})
set (replaced test_a_damaged_replica_is_replaced_while_the_node_serves)
add_test (NAME e2e_hidden_group COMMAND ${hidden} --except ${replaced})
add_test (NAME e2e_hidden_group_damage COMMAND ${hidden} ${replaced})
set_tests_properties (e2e_hidden_group e2e_hidden_group_damage PROPERTIES LABELS e2e)

# One function needs Prometheus, so it is a test of its own.
set (metrics ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/test_metrics.py ${CMAKE_BINARY_DIR})
set (promtool test_prometheus_has_nothing_to_say_against_the_names)
add_test (NAME e2e_metrics COMMAND ${metrics} --except ${promtool})
add_test (NAME e2e_metrics_promtool COMMAND ${metrics} ${promtool})
set_tests_properties (e2e_metrics e2e_metrics_promtool PROPERTIES LABELS e2e SKIP_RETURN_CODE 77)

# One function copies large snapshots slowly, so it is a test of its own.
set (plans ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/test_plans.py ${CMAKE_BINARY_DIR})
set (slow_move test_a_move_is_cancelled_overruled_and_resumed_by_another_reconciler)
add_test (NAME e2e_plans COMMAND ${plans} --except ${slow_move})
add_test (NAME e2e_plans_slow_move COMMAND ${plans} ${slow_move})
set_tests_properties (e2e_plans e2e_plans_slow_move PROPERTIES LABELS e2e SKIP_RETURN_CODE 77)

# One function waits until a move gives up its target, so it is a test of its own.
set (backup_moves /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_backup_moves.py ${CMAKE_BINARY_DIR})
set (lost_target test_a_move_fails_if_its_target_is_not_restored)
add_test (NAME e2e_backup_moves COMMAND ${backup_moves} --except ${lost_target})
add_test (NAME e2e_backup_moves_lost_target COMMAND ${backup_moves} ${lost_target})
set_tests_properties (e2e_backup_moves e2e_backup_moves_lost_target PROPERTIES LABELS e2e)

# One function restarts a whole cluster, so it is a test of its own.
set (moves ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/test_move_subtree.py ${CMAKE_BINARY_DIR})
set (restart test_a_plan_is_cancelled_and_survives_a_restart_of_all_nodes)
add_test (NAME e2e_move_subtree COMMAND ${moves} --except ${restart})
add_test (NAME e2e_move_subtree_restart COMMAND ${moves} ${restart})
set_tests_properties (e2e_move_subtree e2e_move_subtree_restart PROPERTIES LABELS e2e)

# The functions that wait for nodes to be missed are a test of their own.
set (catalog /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_catalog.py ${CMAKE_BINARY_DIR})
set (absences test_a_node_that_has_lost_its_key_cannot_report_another_one
              test_a_copy_is_taken_only_from_a_node_that_proves_its_key
              test_a_node_that_was_down_finds_the_catalog_after_its_founder_has_gone
              test_a_member_that_cannot_be_reached_is_told_what_to_do)
add_test (NAME e2e_catalog COMMAND ${catalog} --except ${absences})
add_test (NAME e2e_catalog_absences COMMAND ${catalog} ${absences})
set_tests_properties (e2e_catalog e2e_catalog_absences PROPERTIES LABELS e2e SKIP_RETURN_CODE 77)

# Each variant of turning on encryption restarts every node, so the variants are a test of their own.
set (encrypt /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_encrypt.py ${CMAKE_BINARY_DIR})
set (variants test_the_operator_can_go_back_after_node_keys_were_recorded test_a_node_without_replicas_stays_trusted)
add_test (NAME e2e_encrypt COMMAND ${encrypt} --except ${variants})
add_test (NAME e2e_encrypt_variants COMMAND ${encrypt} ${variants})
set_tests_properties (e2e_encrypt e2e_encrypt_variants PROPERTIES LABELS e2e)

# The commands of the manual. The pages about clusters wait for nodes to be missed, so they are a test of their own.
set (manual /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_manual.py ${CMAKE_BINARY_DIR})
add_test (NAME e2e_manual COMMAND ${manual} --except test_cluster test_groups)
add_test (NAME e2e_manual_clusters COMMAND ${manual} test_cluster test_groups)
set_tests_properties (e2e_manual e2e_manual_clusters PROPERTIES LABELS e2e SKIP_RETURN_CODE 77 COST 60)

# The same across three distant zones, with default settings; and work across groups on slow links and disks.
add_test (NAME zones_manual COMMAND env DT_ZONES=1 ${manual} --except test_cluster test_groups test_backup)
add_test (NAME zones_manual_clusters COMMAND env DT_ZONES=1 ${manual} test_cluster test_groups test_backup)
add_test (NAME zones_crossing COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_slow_crossing.py ${CMAKE_BINARY_DIR})
add_test (NAME zones_pauses COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_paused_volumes.py ${CMAKE_BINARY_DIR})
add_test (NAME zones_peers COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_slow_peers.py ${CMAKE_BINARY_DIR})
set_tests_properties (zones_manual zones_peers zones_manual_clusters zones_crossing zones_pauses PROPERTIES LABELS "e2e;zones" SKIP_RETURN_CODE 77 COST 200)

# One short run of each benchmark script. A script that has no function in test_benchmarks.py fails.
file (GLOB scripts CONFIGURE_DEPENDS RELATIVE ${PROJECT_SOURCE_DIR}/scripts ${PROJECT_SOURCE_DIR}/scripts/bench*)
list (FILTER scripts EXCLUDE REGEX "[.~]")
foreach (script IN LISTS scripts ITEMS bench-cross bench-greedy bench-zmq-api) # Those three are in tests/bench.
    string (REPLACE - _ name ${script})
    add_test (NAME script_${name}
              COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_benchmarks.py ${CMAKE_BINARY_DIR} test_${name})
    set_tests_properties (script_${name} PROPERTIES LABELS e2e SKIP_RETURN_CODE 77)
endforeach ()

# The same commands go to a plain node and to a sharded one. The last two use new seeds.
set (twins ${PROJECT_SOURCE_DIR}/scripts/deps-js /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/twins.py ${CMAKE_BINARY_DIR})
add_test (NAME e2e_twins COMMAND ${twins} --stories --seed 0 --count 6)
add_test (NAME twins_new_seeds COMMAND ${twins} --seconds 120)
add_test (NAME twins_long COMMAND ${twins} --seconds 900)
set_tests_properties (e2e_twins twins_new_seeds PROPERTIES LABELS "e2e;sharded" SKIP_RETURN_CODE 77 COST 120)
set_tests_properties (twins_long PROPERTIES LABELS "e2e;seeds" SKIP_RETURN_CODE 77 COST 900)

foreach (name e2e_nested_past nested_past_long)
    add_test (NAME ${name} COMMAND ${PROJECT_SOURCE_DIR}/scripts/deps-js /usr/bin/python3 -B
                                   ${CMAKE_CURRENT_SOURCE_DIR}/test_nested_past.py ${CMAKE_BINARY_DIR})
    set_tests_properties (${name} PROPERTIES LABELS e2e SKIP_RETURN_CODE 77)
endforeach ()
set_tests_properties (nested_past_long PROPERTIES LABELS "e2e;sharded" ENVIRONMENT DT_STORIES=150)

dt_new_seeds (e2e_audit 3 test_audit.py test_three_nodes_have_the_same_lines_after_many_kills)
dt_new_seeds (e2e_power_cut 3 test_power_cut.py test_nothing_is_lost_whenever_the_power_goes)
dt_schedule ("^e2e_power_cut_new_seed" ON_DISK)

# Configuration and queues again, with every directory mounted and moving.
function (sharded_run name script)
    add_test (NAME sharded_${name} COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/${script} ${ARGN})
    set_tests_properties (sharded_${name} PROPERTIES LABELS "e2e;sharded" SKIP_RETURN_CODE 77)
endfunction ()
function (sharded_test name)
    sharded_run (${name} sharded.py test_${name}.py ${CMAKE_BINARY_DIR} ${ARGN})
endfunction ()
# These save a snapshot file, which a sharded tree refuses.
sharded_test (dtctl_typed --except test_an_unset_variable_widens_no_removal_and_drops_no_condition)
sharded_test (import_export --except test_a_file_that_is_overwritten_keeps_its_acl)
sharded_test (types test_a_restore_unmasks_nothing test_the_page_learns_which_messages_of_a_feed_are_secret)
sharded_test (queues_http --except
    test_metrics_count_unfinished_messages_in_a_mounted_group # It places its own mount point.
    test_rates_ages_and_cancellations_survive_a_restart) # It reads the metrics of group 1.
sharded_test (dtctl_programs --except
    test_a_watch_survives_an_endless_or_huge_expression # It waits for the limit, and groups do not matter.
    test_a_write_to_several_layers_is_seen_whole) # It places its own mount point.
sharded_test (apply --except
    test_a_document_covers_mount_points # It places its own.
    test_a_restore_in_several_transactions_removes_typed_keys) # A snapshot file has one group.
sharded_test (http_documents --except
    test_mount_points_are_read_and_written # It places its own.
    test_the_log_shows_types_and_an_undo_loses_nothing_unasked) # An undo cannot find the other end of a rename across groups.
# These place their own mount points, need a quota without slack, or send a patch to one group over the wire.
sharded_test (versions --except test_a_subtree_keeps_versions_in_several_groups
              test_the_index_of_a_write_across_groups_is_one_of_the_log
              test_revert_leaves_out_what_was_unmounted_since test_revert_covers_mounted_subtrees_whose_past_is_known
              test_versions_count_in_the_quota test_types_outlast_the_count_and_their_loss_is_reported)
sharded_test (dtctl_topics --except
    test_topics_behind_mount_points # It places its own.
    test_export_and_tree_recognize_a_mounted_topic # It moves the topic itself.
    test_listings_show_what_belongs_to_a_topic) # A listing shows a mount point as such.
sharded_test (dtctl_queues --except
    # These three stop or remove the group in which they have put the topic.
    test_workers_and_followers_outlast_the_hosts_of_a_group test_an_unknown_group_ends_workers_and_followers
    test_workers_outlast_a_read_only_group
    test_a_revert_and_a_restore_leave_a_queue_alone # A snapshot file, and an index that is used at another path.
    test_a_full_disk_quota_names_the_remedy) # The groups below a new quota learn of it a moment later.

# These functions of test_queues.py run with a mounted topic that stays where it is.
set (still
    # A move ends a waiting take. The libraries then send another one, but these two speak the protocol themselves.
    test_a_waiting_worker_hears_of_everything_that_ends_its_wait
    test_a_timer_survives_a_crash_and_reaches_a_waiting_worker
    # A move waits while messages are damaged, or while there is no memory for its copy.
    test_damaged_messages_become_dead_letters_and_stop_no_worker
    test_an_ordered_queue_learns_the_keys_of_a_backlog_while_the_memory_is_full)
sharded_run (queues sharded_queues.py ${CMAKE_BINARY_DIR} --except ${still})
sharded_run (queues_still sharded_queues.py ${CMAKE_BINARY_DIR} --still ${still})

# Projects outside the checkout. The functions that compile a whole library run before a release.
if (NOT DT_SANITIZE AND NOT DT_FUZZ)
    set (cheap test_the_counter_builds_from_the_installed_engine_and_outlives_its_leader
               test_the_handler_of_the_reference_answers_a_plain_socket
               test_the_patterns_for_fibers_print_what_the_reference_says
               test_each_library_configures_without_the_libraries_of_the_others)
    set (embed ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/test_embed.py ${CMAKE_BINARY_DIR})
    add_test (NAME e2e_embed COMMAND ${embed} ${cheap})
    add_test (NAME e2e_embed_builds COMMAND ${embed} --except ${cheap})
    set_tests_properties (e2e_embed e2e_embed_builds PROPERTIES LABELS e2e)
    dt_schedule ("^e2e_embed_builds$" LABEL packages ALONE)

    set (page test_the_page_moves_a_shard_back_and_forth_and_evens_out_leaders)
    set (shards ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/test_shards.py ${CMAKE_BINARY_DIR})
    add_test (NAME e2e_engine_shards COMMAND ${shards} ${page})
    add_test (NAME e2e_engine_shards_faults COMMAND ${shards} --except ${page})
    set_tests_properties (e2e_engine_shards e2e_engine_shards_faults PROPERTIES LABELS e2e)
    dt_schedule ("^e2e_engine_shards_faults$" LABEL zones)
endif ()

set (stream /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_backup_stream.py ${CMAKE_BINARY_DIR})
add_test (NAME e2e_backup_stream COMMAND ${stream} --except test_rclone_takes_backups_to_s3_and_back)
add_test (NAME e2e_backup_s3 COMMAND ${stream} test_rclone_takes_backups_to_s3_and_back)
set_tests_properties (e2e_backup_stream e2e_backup_s3 PROPERTIES LABELS e2e SKIP_RETURN_CODE 77)
dt_schedule ("^e2e_backup_s3$" LABEL peers)
dt_schedule ("^e2e_backup_log_cluster$" LABEL stress)
dt_schedule ("^e2e_backup_distance$" LABEL zones)

# The default suite tries each feature once, through the files that take a few seconds.
set (quick addresses
           any_name apply backup_cluster backup_protocol bad_input completion debug dtctl dtctl_careful dtctl_exit_codes
           dtctl_life dtctl_output dtctl_programs dtctl_queues dtctl_requests dtctl_topics dtctl_typed dtctl_watch
           handshakes hidden_group http_documents http_keys http_locks http_openapi http_shares http_tls keys kv lib
           limits metrics mounts one_endpoint overview publishing_http queues restore revocation settings shell take_over temporary types
           unloadable watch wire zmq_api)
list (APPEND quick restore_topics)
list (APPEND quick consumers)
list (APPEND quick advice first_use)
list (JOIN quick "|" quick)
dt_schedule ("^e2e_(${quick})$" LABEL quick)
dt_schedule ("^e2e_(addresses|backup_cluster|dtctl_programs|dtctl_queues|mounts)$" LABEL slow COST 40)
dt_schedule ("^e2e_(advice|bad_input|debug|metrics|overview|restore|revocation|temporary|types|wire)$" LABEL slow)
dt_schedule ("^e2e_(dtctl_(exit_codes|watch)|http_(documents|locks|shares))$" LABEL slow)
dt_schedule ("^e2e_(apply|dtctl|dtctl_topics|types)$" COST 15)
dt_schedule ("^script_bench" LABEL benchmarks ALONE ON_DISK)
dt_schedule ("^e2e_(alarms|app_hosts|consumers_java|metrics_promtool|http_examples|zmq_languages)$" LABEL peers)
dt_schedule ("^e2e_(debian|package|prepare_hosts)$" LABEL packages ON_DISK)
dt_schedule ("^e2e_presets$" LABEL packages)
dt_schedule ("^e2e_(audit|catalog_absences|greedy|lin|manual_clusters|memory_cap.*|nested_past|quota_mounts)$" LABEL stress)
dt_schedule ("^e2e_(rejoin|revive|spread|start_stop|worker_styles)$" LABEL stress)
dt_schedule ("^e2e_(applications|dtctl_nodes|encrypt_variants|faults|founders|group_moves|groups|lanes|lineage)$" LABEL stress)
dt_schedule ("^e2e_(move_topics|plans|power_cut|recovery|replicas|rules_unknown|salvage|strangers|topics_large|workers)$"
             LABEL stress)
dt_schedule ("^e2e_page" LABEL browser)
dt_schedule ("^e2e_(damaged_disk|kv|power_cut|salvage|stalled_disk|topics_large)$" ON_DISK)
dt_schedule ("^e2e_(backup_moves_lost_target|catalog_absences|hidden_group_damage|plans_slow_move)$" COST 60)
dt_schedule ("^e2e_(cluster|faults|groups|lock|move_subtree|revive|rules_unknown)$" COST 100)
dt_schedule ("^e2e_(catalog|dtctl_nodes|founders|health|lineage|plans|rejoin|spread|worker_styles|workers)$" COST 60)
dt_schedule ("^e2e_(access|audit|backup|bad_input|debian|greedy|import_export|key_changes|page|power_cut)$" COST 30)
dt_schedule ("^e2e_(quota|quota_mounts|rights|salvage|security|start_stop)$" COST 30)
dt_schedule ("^e2e_(applications|lin|replicas)$" COST 100 BUSY) # these must reach a certain load

# test_shards.py builds this itself. The target tells the linters how it is compiled.
add_library (shard_node OBJECT EXCLUDE_FROM_ALL shard_node.c)

set (journal ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/test_journal.py ${CMAKE_BINARY_DIR})
add_test (NAME e2e_journal COMMAND ${journal} --except test_only_several_groups_on_a_slow_disk_use_it)
add_test (NAME zones_journal COMMAND ${journal} test_only_several_groups_on_a_slow_disk_use_it)
set_tests_properties (e2e_journal PROPERTIES LABELS e2e SKIP_RETURN_CODE 77)
set_tests_properties (zones_journal PROPERTIES LABELS "e2e;zones" SKIP_RETURN_CODE 77)
