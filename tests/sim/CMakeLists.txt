# The simulator: a whole node in one thread, on a simulated disk, clock and port.
dt_library (dt_sim
    SOURCES sim_clock.c sim_database.c sim_fingerprint.c sim_lan.c sim_node.c sim_port.c sim_wire.c
    LINK dt_sim_net dt_node dt_dtkv dt_storage_sim dt_fiber)

# The network between simulated nodes.
dt_library (dt_sim_net
    SOURCES sim_net.c sim_net_partition.c sim_net_port.c
    LINK dt_fiber dt_protocol)
set_target_properties (dt_sim_net PROPERTIES INTERFACE_DT_SIMULATED ON COMPATIBLE_INTERFACE_BOOL DT_SIMULATED)

dt_test (test_sim_net SOURCES test_sim_net.c LINK dt_sim_net dt_transport_actor dt_actors)

dt_test (test_sim_node SOURCES test_sim_node.c one_node.c LINK dt_sim dt_base_posix demo_queue_machine dt_raft)

dt_test (test_sim_keeper SOURCES test_sim_keeper.c one_node.c LINK dt_sim dt_base_posix dt_raft)

# Three nodes that a test drives by hand.
dt_library (dt_sim_few SOURCES few_nodes.c LINK dt_sim dt_raft PkgConfig::CHECK)
dt_test (test_sim_hidden SOURCES test_sim_hidden.c LINK dt_sim_few)
dt_test (test_sim_return SOURCES test_sim_return.c LINK dt_sim_few)
dt_test (test_sim_revive SOURCES test_sim_revive.c LINK dt_sim_few)
dt_test (test_sim_damaged_start SOURCES test_sim_damaged_start.c LINK dt_sim_few)
dt_test (test_sim_history SOURCES test_sim_history.c LINK dt_sim_few)
dt_test (test_sim_past SOURCES test_sim_past.c LINK dt_sim_few)
dt_plant (test_sim_past PAST_CUT_LATE PAST_CUT_GUESSED)
foreach (bug past-cut-late past-cut-guessed)
    add_test (NAME sim_past_planted_${bug} COMMAND test_sim_past)
    set_tests_properties (sim_past_planted_${bug} PROPERTIES LABELS planted
        ENVIRONMENT "DT_PLANTED=${bug};DT_TEST=any_moment_is_answered_exactly_under_crashes_moves_and_clock_jumps")
endforeach ()
dt_test (test_sim_time SOURCES test_sim_time.c LINK dt_sim_few)
dt_test (test_sim_backup_memory SOURCES test_sim_backup_memory.c LINK dt_sim_few)
dt_test (test_sim_late_open SOURCES test_sim_late_open.c LINK dt_sim_few)
dt_test (test_sim_first_group SOURCES test_sim_first_group.c LINK dt_sim_few)
dt_test (test_sim_spread SOURCES test_sim_spread.c LINK dt_sim_few)
dt_test (test_sim_unloadable
    SOURCES test_sim_unloadable.c sim_planted.c ${PROJECT_SOURCE_DIR}/dtkv/core/dtkv_snapshot.c
            ${PROJECT_SOURCE_DIR}/raft/snapshot/raft_snapshot_disk.c
            ${PROJECT_SOURCE_DIR}/storage/snapshot/snapshot_writer.c
    LINK dt_sim_few)
target_compile_definitions (test_sim_unloadable PRIVATE DT_PLANTED_BUGS)
dt_test (test_sim_database
    SOURCES test_sim_database.c sim_planted.c sim_restore.c ${PROJECT_SOURCE_DIR}/storage/node/machine_files.c
            ${PROJECT_SOURCE_DIR}/raft/session/machine/session_machine_disk.c
    LINK dt_sim_few)
target_compile_definitions (test_sim_database PRIVATE DT_PLANTED_BUGS)
dt_test (test_sim_calls SOURCES test_sim_calls.c calls_world.c LINK dt_sim dt_base_posix dt_raft)
dt_test (test_sim_sleep SOURCES test_sim_sleep.c LINK dt_sim dt_raft)

dt_library (dt_sim_world
    SOURCES sim_check.c sim_client.c sim_rules.c sim_shrink.c sim_tenant.c sim_watcher.c sim_world.c
    LINK dt_sim dt_kv_model dt_watch_judge)

# Several nodes on one network.
dt_library (dt_sim_cluster
    SOURCES sim_cluster.c sim_cluster_check.c sim_cluster_faults.c sim_cluster_guest.c sim_cluster_left.c sim_cluster_rot.c sim_cluster_members.c
            sim_cluster_node.c sim_cluster_settings.c sim_director.c sim_register.c
    LINK dt_sim_world dt_lin)

# The same with the cluster actor, and an operator who uses plans.
dt_library (dt_sim_plans
    SOURCES sim_plans.c sim_plans_ask.c sim_plans_catalog.c sim_plans_faults.c sim_plans_groups.c sim_plans_hand.c
            sim_plans_operator.c sim_plans_order.c
    LINK dt_sim_cluster)

# What must hold for the replicas of a group, whatever its entries mean.
dt_library (dt_sim_ledger SOURCES sim_ledger.c sim_pools.c sim_revoked.c LINK dt_sim)

# Clients whose requests span groups.
dt_library (dt_sim_cross
    SOURCES sim_cross.c sim_cross_call.c sim_cross_learn.c sim_cross_steps.c sim_cross_work.c
    LINK dt_sim_cluster)

# Subtrees that move between groups while clients use them.
dt_library (dt_sim_moves
    SOURCES sim_moves.c sim_moves_call.c sim_moves_claim.c sim_moves_client.c sim_moves_feeds.c sim_moves_look.c
            sim_moves_merged.c sim_moves_operator.c sim_moves_plans.c sim_moves_streams.c sim_moves_versions.c
            sim_moves_watch.c
    LINK dt_sim_cross dt_sim_ledger dt_client)

# Topics and their message files.
dt_library (dt_sim_topic_disk SOURCES sim_topic_disk.c LINK dt_sim)
dt_library (dt_sim_topics SOURCES sim_topics.c sim_topics_client.c sim_topics_judge.c LINK dt_sim_cluster dt_sim_topic_disk)
dt_test (test_sim_topics SOURCES test_sim_topics.c LINK dt_sim_few dt_sim_topic_disk)

# The same world with work queues.
dt_library (dt_sim_queues
    SOURCES sim_queues.c sim_queues_history.c sim_queues_operator.c sim_queues_order.c sim_queues_rate.c sim_queues_worker.c
    LINK dt_sim_topics)
dt_test (test_sim_queues SOURCES test_sim_queues.c LINK dt_sim_few dt_sim_queues)

# The same world with timers, named producers and change feeds.
dt_library (dt_sim_publishing
    SOURCES sim_publishing.c sim_publishing_feed.c sim_publishing_producer.c sim_publishing_source.c
            sim_publishing_timer.c sim_schedules.c
    LINK dt_sim_topics)

# A cluster with access rules.
dt_library (dt_sim_access SOURCES sim_access.c sim_access_judge.c sim_restore.c LINK dt_sim_world)

# Requests of every operation: against a store alone, and against a whole cluster.
dt_library (dt_sim_all
    SOURCES sim_all.c sim_all_addresses.c sim_all_backup.c sim_all_calls.c sim_all_deadlines.c sim_all_dump.c sim_all_members.c
            sim_all_revive.c
            sim_all_imports.c sim_all_topics.c sim_all_types.c
            sim_coverage.c sim_generator.c sim_generator_rules.c sim_generator_words.c sim_generator_write.c
            sim_origins.c sim_store.c ${PROJECT_SOURCE_DIR}/dtkv/server/dtd/dtd_backup_source.c
    LINK dt_sim_access dt_sim_cross dt_sim_ledger dt_sim_plans dt_service)

# The simulator, and the same with planted bugs.
set (worlds dt_sim_access dt_sim_all dt_sim_moves dt_sim_publishing dt_sim_queues)
dt_program (dtsim SOURCES dtsim.c sim_main.c LINK ${worlds})
dt_program (dtsim_planted SOURCES dtsim.c sim_main.c LINK ${worlds})
dt_plant_all (dtsim_planted)

# The size and the speed of a large cluster.
dt_program (dtsim_scale SOURCES dtsim_scale.c sim_load.c LINK dt_sim dt_client)
add_test (NAME dtsim_scale_small COMMAND dtsim_scale 9 30)
add_test (NAME dtsim_scale_load COMMAND dtsim_scale 6 12 --load 10 4 10)
# An overloaded root group must stay above the 1,000 transactions that six nodes do in a simulated second.
add_test (NAME dtsim_scale_flat COMMAND dtsim_scale 30 60 --load 10 60)
add_test (NAME dtsim_scale_flat_long COMMAND dtsim_scale 100 200 --load 10 200)
add_test (NAME dtsim_scale_early_long COMMAND dtsim_scale 65 130 --early-load 10 130)
set_tests_properties (dtsim_scale_flat dtsim_scale_flat_long dtsim_scale_early_long
    PROPERTIES FAIL_REGULAR_EXPRESSION "\n[0-9]?[0-9]?[0-9] transactions/s")

# Scripts for what chance brings together too rarely, with and without the planted bug.
dt_test (test_sim_cluster SOURCES test_sim_cluster.c LINK dt_sim)
dt_plant (test_sim_cluster CLOCK_OF_THE_TIMER WAKE_UP_LOST FULL_IS_STALLED STALE_GOES_BACK STRANGERS_BELIEVED)

# Thin links, and disks that are throttled, paused or rolled back.
dt_test (test_sim_slow SOURCES test_sim_slow.c LINK dt_sim dt_raft)
dt_plant (test_sim_slow PROBE_REPEATED HEARTBEATS_QUEUE)

# A state machine that takes time for its work.
dt_test (test_sim_turns SOURCES test_sim_turns.c turns_world.c LINK dt_sim)
dt_plant (test_sim_turns READS_UNSLICED APPLY_UNSLICED WINDOW_UNBOUNDED)
dt_test (test_sim_slices SOURCES test_sim_slices.c turns_world.c LINK dt_sim)
dt_plant (test_sim_slices REQUEST_UNSLICED WORK_NOT_SUMMED)
dt_test (test_sim_ttl SOURCES test_sim_ttl.c turns_world.c LINK dt_sim)
dt_plant (test_sim_ttl TTL_KEEPS_LATER)
dt_test (test_sim_rejoin SOURCES test_sim_rejoin.c LINK dt_sim dt_raft)
dt_plant (test_sim_rejoin REJOINS_AS_ITSELF)
dt_plant (test_sim_time ONE_CLOCK_BELIEVED)

# sim_preset (name SAMPLE seeds MANY seeds LONG seeds [OPTIONS of the sample...] [LONG_OPTIONS...] PLANTED bugs...)
# The tests of a preset. The three series follow each other, from seed 1 on. Only the sample may run each seed twice.
# Each planted bug must be found, and the real code must pass the seed that found it.
function (sim_preset name)
    cmake_parse_arguments (ARG "" "SAMPLE;MANY;LONG" "OPTIONS;LONG_OPTIONS;PLANTED" ${ARGN})
    set (run dtsim --preset ${name})
    math (EXPR many_from "1 + ${ARG_SAMPLE}")
    math (EXPR long_from "${many_from} + ${ARG_MANY}")
    add_test (NAME dtsim_${name}_sample COMMAND ${run} --seeds ${ARG_SAMPLE} ${ARG_OPTIONS})
    add_test (NAME dtsim_${name}_many COMMAND ${run} --once --from ${many_from} --seeds ${ARG_MANY})
    add_test (NAME dtsim_${name}_long COMMAND ${run} --once --from ${long_from} --seeds ${ARG_LONG} ${ARG_LONG_OPTIONS})
    set_tests_properties (dtsim_${name}_long PROPERTIES TIMEOUT 7200)
    set (file ${CMAKE_CURRENT_SOURCE_DIR}/${name}_regressions.txt)
    if (name STREQUAL node)
        set (file ${CMAKE_CURRENT_SOURCE_DIR}/regressions.txt)
    endif ()
    if (EXISTS ${file})
        set_property (DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${file})
        file (STRINGS ${file} lines REGEX "^[0-9]+")
    endif ()
    foreach (line IN LISTS lines)
        if (line MATCHES "^[0-9]+") # A semicolon in a line splits it.
            add_test (NAME dtsim_${name}_regression_${CMAKE_MATCH_0} COMMAND ${run} --once --seed ${CMAKE_MATCH_0})
        endif ()
    endforeach ()
    foreach (bug IN LISTS ARG_PLANTED)
        add_test (NAME dtsim_${name}_planted_${bug}
                  COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/planted_seed.sh $<TARGET_FILE:dtsim_planted>
                          $<TARGET_FILE:dtsim> ${bug} 2000 --preset ${name})
    endforeach ()
endfunction ()

set (store_bugs snapshot-without-sessions retry-happens-again lock-granted-twice release-without-token
                guard-not-checked ttl-early session-nodes-left watch-slow-loses watch-entry-split watch-resume-repeats
                watch-initial-gap watch-progress-early mount-not-checked move-not-counted
                ack-before-sync skip-directory-sync no-crc-chain retry-sync)
sim_preset (all SAMPLE 16 MANY 50 LONG 2000 OPTIONS --once --cover PLANTED version-rename-misread jobs-not-charged
    time-forgotten revived-takes-old old-address-wins restored-follows-empty
    topic-restore-loses-jobs imported-version-lost type-outlives-key type-stays-behind mark-stays-behind)
sim_preset (store SAMPLE 100 MANY 600 LONG 50000 OPTIONS --cover PLANTED version-rename-misread jobs-not-charged
    feed-outlives-right timer-outlives-right take-outlives-right job-outlives-right lock-outlives-right
    backlog-starts-over)
sim_preset (node SAMPLE 30 MANY 90 LONG 1000
    PLANTED ${store_bugs} rot-cut-off durable-past-hole former-life-counts mute-sectors-left access-not-nested
            access-of-the-past snapshot-without-rules session-of-all reply-shares-forgotten)
sim_preset (cluster SAMPLE 10 MANY 20 LONG 500
    PLANTED ${store_bugs} no-noop truncate-on-stale-append commit-uncapped vote-before-durable no-stickiness
            config-not-rolled-back settings-dropped stranger-not-told lease-while-asleep promise-shared
            removed-forgotten older-vote-believed cluster-time-from-boot expiry-forgotten time-stands-still
            leadership-told-early)
sim_preset (access SAMPLE 4 MANY 30 LONG 300
    PLANTED unknown-rules-are-none rules-forgotten rules-asked-once seeds-not-asked catalog-rules-ignored
            catalog-rules-kept rule-changes-unchecked publisher-settles)
sim_preset (plans SAMPLE 2 MANY 9 LONG 300
    PLANTED source-removed-early steps-forgotten plan-forgotten done-with-group-left token-ignored step-not-undone
            leftover-forgotten old-copy-taken copy-not-saved copy-saved-at-rest mounts-kept untrusted-obeyed
            catalog-is-vital removed-node-joins)
sim_preset (moves SAMPLE 3 MANY 20 LONG 300 LONG_OPTIONS --cover
    PLANTED subtree-attached-early subtree-freeze-leaks subtree-changes-untracked subtree-retry-redirected
            subtree-offset-kept subtree-guest-expires subtree-deadline-kept subtree-watch-skips subtree-cancelled-late
            subtree-sender-believed subtree-not-resumed subtree-copy-kept subtree-holder-forgotten subtree-guest-stays
            cross-reads-unclaimed cross-grants-twice cross-writes-pass cross-decision-unrecorded cross-holds-unsaved
            cross-switch-ignores cross-read-unchecked feed-parcel-repeated feed-overtaken)
sim_preset (watches SAMPLE 2 MANY 8 LONG 300 PLANTED watch-settles-early watch-departure-skips)
sim_preset (topics SAMPLE 4 MANY 16 LONG 300
    PLANTED topic-abort-publishes topic-snapshot-early topic-directory-unsynced topic-removed-early topic-not-fetched
            topic-block-unverified)
sim_preset (queues SAMPLE 3 MANY 12 LONG 300
    PLANTED queue-token-unchecked queue-abort-settles queue-session-keeps-jobs queue-dead-not-kept queue-copy-misplaced
            queue-retry-frees-key queue-retry-unlimited)
sim_preset (publishing SAMPLE 3 MANY 12 LONG 300
    PLANTED timer-fires-twice producer-sequence-unchecked feed-keeps-aborted)
sim_preset (schedules SAMPLE 3 MANY 12 LONG 300 PLANTED schedule-set-skips)

# The simulator finds each known fault (sim_main.h) as soon as it does not excuse it.
file (STRINGS sim_main.h rows REGEX "^    X \\(")
set_property (DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS sim_main.h)
string (REGEX MATCHALL "\"[a-z-]+\"" faults "${rows}")
string (REPLACE "\"" "" faults "${faults}")
foreach (fault IN LISTS faults)
    add_test (NAME dtsim_all_known_${fault}
              COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/planted_seed.sh $<TARGET_FILE:dtsim> $<TARGET_FILE:dtsim>
                      --known=${fault} 2000 --preset all)
endforeach ()

# Most of these seeds use the journal (sim_node.h), as do those of campaigns.
add_test (NAME dtsim_node_journal_sample COMMAND dtsim --preset node --from 1799400000000000 --seeds 15)
add_test (NAME dtsim_cluster_journal_sample COMMAND dtsim --preset cluster --once --from 1799400000000000 --seeds 8)
add_test (NAME dtsim_all_journal_many COMMAND dtsim --preset all --once --from 1799400000000000 --seeds 30)

# These seeds have limited bandwidth (sim_cluster_faults.c).
add_test (NAME dtsim_all_throttled_many COMMAND dtsim --preset all --once --from 68 --seeds 3)

# Two processes: other addresses, other memory, another environment.
foreach (preset all node cluster)
    add_test (NAME dtsim_${preset}_in_two_processes
              COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/two_processes.sh $<TARGET_FILE:dtsim> 2 --preset ${preset})
endforeach ()

# A failing seed tells which of its faults it takes.
add_test (NAME dtsim_cluster_shrinks
          COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/planted_seed.sh $<TARGET_FILE:dtsim_planted> --shrink
                  config-not-rolled-back 2000 --preset cluster)
set_tests_properties (dtsim_cluster_shrinks PROPERTIES PASS_REGULAR_EXPRESSION
                      "[1-9] of [0-9]+ faults are enough: --only [0-9]")

add_test (NAME dtsim_database_long COMMAND test_sim_database)
set_tests_properties (dtsim_database_long PROPERTIES ENVIRONMENT DATABASE_SEEDS=300 TIMEOUT 7200)

dt_schedule ("^dtsim_" LABEL simulation)
dt_schedule ("^dtsim_.*_(planted_.*|known_.*|shrinks|regression_.*)$" LABEL planted)
dt_schedule ("^dtsim_.*_many$" LABEL new-seeds)
dt_schedule ("^dtsim_.*_long$" LABEL seeds COST 100)
dt_schedule ("_sample$|_in_two_processes$" COST 10)
dt_schedule ("^test_sim_(database|rejoin|topics|turns)$" LABEL slow)
dt_schedule ("^dtsim_(scale_flat|all_in_two_processes|plans_sample|watches_sample)$" LABEL slow)
