# What several programs share: printing, and the model of a host with its naive twin.
dt_library (raft_test_model SOURCES one_core.c one_leader.c raft_model.c raft_model_effects.c raft_print.c LINK dt_raft_core)

dt_test (test_raft_config SOURCES test_raft_config.c LINK dt_raft_core)
dt_test (test_raft_lanes SOURCES test_raft_lanes.c)
dt_test (test_raft_quorum SOURCES test_raft_quorum.c LINK dt_raft_core)
dt_test (test_raft_log SOURCES test_raft_log.c LINK raft_test_model)
dt_test (test_raft_core SOURCES test_raft_core.c LINK raft_test_model)
dt_test (test_raft_settings SOURCES test_raft_settings.c LINK raft_test_model)
dt_test (test_raft_votes SOURCES test_raft_votes.c LINK raft_test_model)
dt_test (test_raft_revival_steps SOURCES test_raft_revival_steps.c LINK raft_test_model)
dt_test (test_raft_rules SOURCES test_raft_rules.c LINK raft_test_model)
dt_test (test_raft_replica SOURCES test_raft_replica.c LINK raft_test_model)
dt_test (test_raft_grant SOURCES test_raft_grant.c LINK raft_test_model)
dt_test (test_raft_backup_time SOURCES test_raft_backup_time.c LINK raft_test_model)
dt_test (test_raft_machine_stall SOURCES test_raft_machine_stall.c LINK raft_test_model)
dt_test (test_raft_lease SOURCES test_raft_lease.c LINK raft_test_model)
dt_test (test_raft_level SOURCES test_raft_level.c LINK raft_test_model)
dt_test (test_raft_succession SOURCES test_raft_succession.c LINK raft_test_model)
dt_test (test_raft_snapshot_policy SOURCES test_raft_snapshot_policy.c LINK raft_test_model)
dt_test (test_raft_catch_up SOURCES test_raft_catch_up.c LINK raft_test_model)
dt_test (test_raft_random SOURCES test_raft_random.c LINK raft_test_model)

# Clusters of cores in one thread. Links no core: some programs have one with planted bugs.
dt_library (raft_cluster_world
    SOURCES raft_cluster.c raft_cluster_check.c raft_cluster_disk.c raft_cluster_ends.c
            raft_cluster_faults.c raft_cluster_host.c raft_cluster_joiners.c raft_cluster_lost.c raft_cluster_roll.c
            raft_cluster_readers.c raft_cluster_room.c raft_cluster_schemes.c raft_cluster_sleep.c raft_cluster_strays.c
            raft_cluster_time.c raft_cluster_upgrades.c)

# Golden traces: every scenario is a test; raft_scenario --rewrite FILE accepts what changed.
dt_program (raft_scenario SOURCES raft_scenario.c raft_cluster_script.c
            LINK raft_cluster_world raft_test_model dt_raft_wire)
file (GLOB scenarios CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/tests/scenarios/raft_*.txt)
foreach (scenario IN LISTS scenarios)
    get_filename_component (name ${scenario} NAME_WE)
    add_test (NAME scenario_${name} COMMAND raft_scenario ${scenario})
endforeach ()

dt_fuzz (fuzz_raft_config SOURCES fuzz_raft_config.c LINK dt_raft_core)
dt_fuzz (fuzz_raft_step SOURCES fuzz_raft_step.c LINK raft_test_model)

# Clusters of cores under faults; the second program has the planted bugs.
dt_program (raft_cluster_run SOURCES raft_cluster_main.c LINK raft_cluster_world dt_raft_wire dt_raft_core)
dt_program (raft_cluster_planted SOURCES raft_cluster_main.c LINK raft_cluster_world dt_raft_wire dt_raft_core)
dt_plant_all (raft_cluster_planted raft/core)
add_test (NAME raft_cluster_sample COMMAND raft_cluster_run --seeds 25)
add_test (NAME raft_cluster_ends COMMAND raft_cluster_run --ends --seeds 25)
add_test (NAME raft_cluster_upgrades COMMAND raft_cluster_run --upgrades --seeds 25)
add_test (NAME raft_cluster_strays COMMAND raft_cluster_run --strays --seeds 25)
add_test (NAME raft_cluster_readers COMMAND raft_cluster_run --readers --seeds 25)
add_test (NAME raft_cluster_joiners COMMAND raft_cluster_run --joiners --seeds 25)
file (STRINGS cluster_regressions.txt lines REGEX "^[0-9]+")
foreach (line IN LISTS lines)
    string (REGEX MATCH "^[0-9]+" seed "${line}")
    string (REGEX MATCHALL "--[a-z]+" flags "${line}")
    add_test (NAME raft_cluster_regression_${seed} COMMAND raft_cluster_run --seed ${seed} ${flags})
endforeach ()
# Each planted bug is found, by faults at random or by schemes, and the real code passes the seed
# that found it. The search ends at that seed, so a high limit costs nothing.
function (raft_planted bug)
    add_test (NAME raft_cluster_planted_${bug}
              COMMAND ${PROJECT_SOURCE_DIR}/tests/sim/planted_seed.sh $<TARGET_FILE:raft_cluster_planted>
                      $<TARGET_FILE:raft_cluster_run> ${bug} 1000 ${ARGN})
endfunction ()
foreach (bug snapshot-without-config vote-before-durable commit-uncapped no-noop truncate-on-stale-append
             config-not-rolled-back ack-last-index stale-goes-back handover-tried-once
             stall-keeps-clients)
    raft_planted (${bug} --plain)
endforeach ()
foreach (bug no-stickiness restart-forgets-promise lease-without-drift lease-through-suspend
             clocks-not-compared single-quorum-in-joint commit-old-term read-round-reused
             lease-while-asleep promise-shared wake-up-lost needed-node-waits catch-up-too-slow
             repairing-votes repairing-counts strangers-disk-votes lease-without-guard
             time-stands-still time-of-another-log lease-of-own-timeout)
    raft_planted (${bug})
endforeach ()
raft_planted (level-not-asked --upgrades)
raft_planted (level-too-low --upgrades)
raft_planted (memory-of-others --ends)
foreach (bug replica-from-receipt replica-no-voter replica-over-term replica-removed-early)
    raft_planted (${bug} --readers)
endforeach ()
raft_planted (successor-forgotten --joiners)
raft_planted (states-not-compared --strays)
raft_planted (disks-of-others --ends)

# Snapshot actors, node to node.
dt_library (raft_snapshot_world
    SOURCES snapshot_machine.c snapshot_world.c snapshot_world_disk.c snapshot_world_pipe.c
    LINK dt_raft dt_storage_sim dt_fiber)
dt_test (test_raft_snapshot SOURCES test_raft_snapshot.c LINK raft_snapshot_world)
dt_test (test_raft_machine_actor SOURCES test_raft_machine_actor.c LINK dt_raft dt_fiber dt_base_posix)
dt_test (test_raft_ttl_actor SOURCES test_raft_ttl_actor.c LINK dt_raft dt_fiber dt_base_posix)
dt_test (test_raft_times SOURCES test_raft_times.c LINK dt_raft dt_fiber dt_base_posix dt_storage_sim)
dt_test (test_raft_clocks SOURCES test_raft_clocks.c LINK dt_raft)
dt_test (test_raft_turns SOURCES test_raft_turns.c LINK dt_raft)
dt_test (test_raft_change SOURCES test_raft_change.c LINK dt_raft raft_test_model)
dt_test (test_raft_wire SOURCES test_raft_wire.c LINK dt_raft_wire)
dt_test (test_raft_snapshot_wire SOURCES test_raft_snapshot_wire.c LINK dt_raft_wire)
dt_test (test_raft_hosts SOURCES test_raft_hosts.c LINK dt_raft_wire)
dt_test (test_raft_seeds SOURCES test_raft_seeds.c LINK dt_raft_wire)
dt_test (test_raft_revival SOURCES test_raft_revival.c LINK dt_raft_wire)
dt_fuzz (fuzz_raft_call_wire SOURCES fuzz_raft_call_wire.c LINK dt_raft_wire)
dt_fuzz (fuzz_raft_hosts SOURCES fuzz_raft_hosts.c LINK dt_raft_wire)
dt_fuzz (fuzz_raft_snapshot_wire SOURCES fuzz_raft_snapshot_wire.c LINK dt_raft_wire)

# Power cuts of the receiver at every change of its disk; the planted bug must be found by the same.
dt_program (raft_snapshot_crash SOURCES raft_snapshot_crash.c LINK raft_snapshot_world)
add_test (NAME raft_snapshot_crash COMMAND raft_snapshot_crash)
dt_program (raft_snapshot_crash_planted
    SOURCES raft_snapshot_crash.c ${PROJECT_SOURCE_DIR}/tests/sim/sim_planted.c
            ${PROJECT_SOURCE_DIR}/raft/snapshot/raft_snapshot_receive.c
    LINK raft_snapshot_world)
target_compile_definitions (raft_snapshot_crash_planted PRIVATE DT_PLANTED_BUGS)
add_test (NAME raft_snapshot_crash_planted COMMAND raft_snapshot_crash_planted)
dt_fuzz (fuzz_raft_wire SOURCES fuzz_raft_wire.c LINK dt_raft_wire)

dt_schedule ("^raft_(cluster_|snapshot_crash)" LABEL simulation)
dt_schedule ("planted" LABEL planted)
dt_schedule ("^raft_cluster_(readers|sample|strays|upgrades)$" COST 15)
dt_schedule ("^raft_(cluster_(ends|readers|strays|upgrades)|snapshot_crash)$" LABEL slow)
dt_schedule ("^test_raft_snapshot$" LABEL slow)
