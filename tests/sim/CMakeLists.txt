# The simulator: a whole node in one thread, on a simulated disk, clock and port.
dt_library (dt_sim
    SOURCES sim_clock.c sim_node.c sim_port.c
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
dt_test (test_sim_history SOURCES test_sim_history.c LINK dt_sim_few)
dt_test (test_sim_spread SOURCES test_sim_spread.c LINK dt_sim_few)
dt_test (test_sim_unloadable
    SOURCES test_sim_unloadable.c sim_planted.c ${PROJECT_SOURCE_DIR}/dtkv/core/dtkv_snapshot.c
            ${PROJECT_SOURCE_DIR}/raft/snapshot/raft_snapshot_disk.c
            ${PROJECT_SOURCE_DIR}/storage/snapshot/snapshot_writer.c
    LINK dt_sim_few)
target_compile_definitions (test_sim_unloadable PRIVATE DT_PLANTED_BUGS)
dt_test (test_sim_calls SOURCES test_sim_calls.c calls_world.c LINK dt_sim dt_base_posix dt_raft)

dt_library (dt_sim_world
    SOURCES sim_check.c sim_client.c sim_main.c sim_rules.c sim_shrink.c sim_tenant.c sim_watcher.c sim_world.c
    LINK dt_sim dt_kv_model dt_watch_judge)

# Several nodes on one network.
dt_library (dt_sim_cluster
    SOURCES sim_cluster.c sim_cluster_check.c sim_cluster_faults.c sim_cluster_guest.c sim_cluster_left.c sim_cluster_rot.c sim_cluster_members.c
            sim_cluster_node.c sim_cluster_settings.c sim_register.c
    LINK dt_sim_world dt_lin)
dt_program (dtsim_cluster SOURCES dtsim_cluster.c LINK dt_sim_cluster)
add_test (NAME dtsim_cluster_sample COMMAND dtsim_cluster --seeds 30)

# The same with the cluster actor, and an operator who uses plans.
dt_library (dt_sim_plans
    SOURCES sim_plans.c sim_plans_ask.c sim_plans_catalog.c sim_plans_faults.c sim_plans_groups.c sim_plans_hand.c
            sim_plans_operator.c sim_plans_order.c
    LINK dt_sim_cluster)
dt_program (dtsim_plans SOURCES dtsim_plans.c LINK dt_sim_plans)
set (planted cluster_actor_copy.c cluster_actor_greet.c cluster_fold.c cluster_trust.c reconciler_plans.c
             reconciler_plans_life.c reconciler_plans_requests.c reconciler_plans_turn.c reconciler_step.c
             reconciler_step_rules.c)
list (TRANSFORM planted PREPEND ${PROJECT_SOURCE_DIR}/dtkv/reconciler/)
dt_program (dtsim_plans_planted
    SOURCES dtsim_plans.c sim_main.c sim_planted.c ${planted}
            ${PROJECT_SOURCE_DIR}/raft/hosting/raft_calls_trust.c
            ${PROJECT_SOURCE_DIR}/raft/node/raft_node.c
    LINK dt_sim_plans)
target_compile_definitions (dtsim_plans_planted PRIVATE DT_PLANTED_BUGS)

# Subtrees that move between groups while clients use them.
dt_library (dt_sim_moves
    SOURCES sim_moves.c sim_moves_call.c sim_moves_claim.c sim_moves_client.c sim_moves_look.c sim_moves_operator.c
            sim_moves_plans.c sim_moves_watch.c
    LINK dt_sim_cluster)
dt_program (dtsim_moves SOURCES dtsim_moves.c LINK dt_sim_moves)
dt_program (dtsim_moves_planted
    SOURCES dtsim_moves.c sim_main.c sim_planted.c $<TARGET_OBJECTS:dt_dtkv_planted>
            ${PROJECT_SOURCE_DIR}/dtkv/reconciler/migrator_source.c
            ${PROJECT_SOURCE_DIR}/dtkv/reconciler/migrator_target.c
    LINK dt_sim_moves)
target_compile_definitions (dtsim_moves_planted PRIVATE DT_PLANTED_BUGS)

# Topics and their message files.
dt_library (dt_sim_topic_disk SOURCES sim_topic_disk.c LINK dt_sim)
dt_library (dt_sim_topics SOURCES sim_topics.c sim_topics_client.c sim_topics_judge.c LINK dt_sim_cluster dt_sim_topic_disk)
dt_test (test_sim_topics SOURCES test_sim_topics.c LINK dt_sim_few dt_sim_topic_disk)
dt_program (dtsim_topics SOURCES dtsim_topics.c LINK dt_sim_topics)
set (planted disk.c fetch.c read.c tidy.c write.c)
list (TRANSFORM planted PREPEND ${PROJECT_SOURCE_DIR}/raft/topic/raft_files_)
dt_program (dtsim_topics_planted
    SOURCES dtsim_topics.c sim_main.c sim_planted.c ${planted} $<TARGET_OBJECTS:dt_dtkv_planted>
    LINK dt_sim_topics)
target_compile_definitions (dtsim_topics_planted PRIVATE DT_PLANTED_BUGS)

# The same world with work queues.
dt_library (dt_sim_queues
    SOURCES sim_queues.c sim_queues_history.c sim_queues_operator.c sim_queues_order.c sim_queues_worker.c
    LINK dt_sim_topics)
dt_test (test_sim_queues SOURCES test_sim_queues.c LINK dt_sim_few dt_sim_queues)
dt_program (dtsim_queues SOURCES dtsim_queues.c LINK dt_sim_queues)
dt_program (dtsim_queues_planted
    SOURCES dtsim_queues.c sim_main.c sim_planted.c $<TARGET_OBJECTS:dt_dtkv_planted>
    LINK dt_sim_queues)
target_compile_definitions (dtsim_queues_planted PRIVATE DT_PLANTED_BUGS)

# The same world with timers, named producers and change feeds.
dt_library (dt_sim_publishing
    SOURCES sim_publishing.c sim_publishing_feed.c sim_publishing_producer.c sim_publishing_source.c
            sim_publishing_timer.c
    LINK dt_sim_topics)
dt_program (dtsim_publishing SOURCES dtsim_publishing.c LINK dt_sim_publishing)
dt_program (dtsim_publishing_planted
    SOURCES dtsim_publishing.c sim_main.c sim_planted.c $<TARGET_OBJECTS:dt_dtkv_planted>
    LINK dt_sim_publishing)
target_compile_definitions (dtsim_publishing_planted PRIVATE DT_PLANTED_BUGS)

# The size and the speed of a large cluster.
dt_program (dtsim_scale SOURCES dtsim_scale.c LINK dt_sim)

# A cluster with access rules.
dt_library (dt_sim_access SOURCES sim_access.c sim_access_judge.c sim_restore.c LINK dt_sim_world)
dt_program (dtsim_access SOURCES dtsim_access.c LINK dt_sim_access)
dt_program (dtsim_access_planted
    SOURCES dtsim_access.c sim_main.c sim_planted.c
            ${PROJECT_SOURCE_DIR}/dtkv/machine/rules_board.c
            ${PROJECT_SOURCE_DIR}/dtkv/reconciler/cluster_actor_rules.c
            ${PROJECT_SOURCE_DIR}/dtkv/reconciler/reconciler_rules.c
            ${PROJECT_SOURCE_DIR}/raft/hosting/raft_keeper_hubs.c
            ${PROJECT_SOURCE_DIR}/raft/hosting/raft_keeper_rules.c
    LINK dt_sim_access)
target_compile_definitions (dtsim_access_planted PRIVATE DT_PLANTED_BUGS)

dt_program (dtsim SOURCES dtsim.c LINK dt_sim_world)

# The same with planted bugs: these objects stand before the archives' members of the same names.
add_library (dt_sim_planted OBJECT
    sim_main.c
    ${PROJECT_SOURCE_DIR}/storage/log/log_record.c
    ${PROJECT_SOURCE_DIR}/storage/log/log_sector.c
    ${PROJECT_SOURCE_DIR}/storage/log/log_store_flush.c)
target_compile_definitions (dt_sim_planted PRIVATE DT_PLANTED_BUGS)
dt_program (dtsim_planted
    SOURCES dtsim.c sim_planted.c $<TARGET_OBJECTS:dt_sim_planted> $<TARGET_OBJECTS:dt_dtkv_planted>
            ${PROJECT_SOURCE_DIR}/storage/log/log_recovery_verdict.c
    LINK dt_sim_world)
target_compile_definitions (dtsim_planted PRIVATE DT_PLANTED_BUGS)
add_library (dt_raft_planted OBJECT sim_planted.c ${PROJECT_SOURCE_DIR}/raft/group/raft_group_actor.c
                                    ${PROJECT_SOURCE_DIR}/transport/peer/peer_table.c)
target_compile_definitions (dt_raft_planted PRIVATE DT_PLANTED_BUGS)
set (raft_planted $<TARGET_OBJECTS:dt_raft_planted> $<TARGET_OBJECTS:dt_raft_core_planted>)
dt_program (dtsim_cluster_planted
    SOURCES dtsim_cluster.c ${raft_planted} $<TARGET_OBJECTS:dt_sim_planted> $<TARGET_OBJECTS:dt_dtkv_planted>
            ${PROJECT_SOURCE_DIR}/raft/snapshot/raft_snapshot_receive.c
            ${PROJECT_SOURCE_DIR}/storage/node/group_catalog.c
            ${PROJECT_SOURCE_DIR}/storage/node/hard_state_slots.c
    LINK dt_sim_cluster)
target_compile_definitions (dtsim_cluster_planted PRIVATE DT_PLANTED_BUGS)

# Scripts for what chance brings together too rarely, with and without the planted bug.
dt_test (test_sim_cluster SOURCES test_sim_cluster.c ${raft_planted} LINK dt_sim)
target_compile_definitions (test_sim_cluster PRIVATE DT_PLANTED_BUGS)

# A state machine that takes time for its work.
dt_test (test_sim_turns
    SOURCES test_sim_turns.c sim_planted.c ${PROJECT_SOURCE_DIR}/raft/machine/raft_machine_actor.c
            ${PROJECT_SOURCE_DIR}/raft/machine/raft_machine_pacing.c
            ${PROJECT_SOURCE_DIR}/dtkv/core/ops/dtkv_transact.c
            ${PROJECT_SOURCE_DIR}/raft/ttl/raft_ttl_actor.c
            ${PROJECT_SOURCE_DIR}/transport/net/net_windows.c
    LINK dt_sim)
target_compile_definitions (test_sim_turns PRIVATE DT_PLANTED_BUGS)

# Two processes: other addresses, other memory, another environment.
foreach (program dtsim dtsim_cluster)
    add_test (NAME ${program}_in_two_processes
              COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/two_processes.sh $<TARGET_FILE:${program}> 20)
endforeach ()

add_test (NAME dtsim_plans_sample COMMAND dtsim_plans --seeds 3)
add_test (NAME dtsim_plans_many COMMAND dtsim_plans --once --from 4 --seeds 60)
add_test (NAME dtsim_moves_sample COMMAND dtsim_moves --seeds 7)
add_test (NAME dtsim_moves_many COMMAND dtsim_moves --once --from 8 --seeds 100)
add_test (NAME dtsim_topics_sample COMMAND dtsim_topics --seeds 6)
add_test (NAME dtsim_topics_many COMMAND dtsim_topics --once --from 7 --seeds 50)
add_test (NAME dtsim_queues_sample COMMAND dtsim_queues --seeds 4)
add_test (NAME dtsim_queues_many COMMAND dtsim_queues --once --from 5 --seeds 30)
add_test (NAME dtsim_publishing_sample COMMAND dtsim_publishing --seeds 3)
add_test (NAME dtsim_publishing_many COMMAND dtsim_publishing --once --from 4 --seeds 25)
# A key below a temporary directory was attached to a session. With seed 51, no snapshot could be loaded
# after that. With seed 230, the end of the session crashed the node.
add_test (NAME dtsim_publishing_regression_51 COMMAND dtsim_publishing --once --seed 51)
add_test (NAME dtsim_publishing_regression_230 COMMAND dtsim_publishing --once --seed 230)
add_test (NAME dtsim_scale_small COMMAND dtsim_scale 9 30)
add_test (NAME dtsim_access_sample COMMAND dtsim_access --once --seeds 40)
# Seed 18: a node without an address at its hubs was not answered for three seconds after a restart.
add_test (NAME dtsim_access_regression_18 COMMAND dtsim_access --seed 18)
# Seed 96: a node that had never been told the rules began a group, and then served it to everyone.
add_test (NAME dtsim_access_regression_96 COMMAND dtsim_access --seed 96)
add_test (NAME dtsim_sample COMMAND dtsim --seeds 120)
file (STRINGS regressions.txt lines REGEX "^[0-9]+")
foreach (line IN LISTS lines)
    string (REGEX MATCH "^[0-9]+" seed "${line}")
    add_test (NAME dtsim_regression_${seed} COMMAND dtsim --seed ${seed})
endforeach ()
file (STRINGS cluster_regressions.txt lines REGEX "^[0-9]+")
foreach (line IN LISTS lines)
    string (REGEX MATCH "^[0-9]+" seed "${line}")
    add_test (NAME dtsim_cluster_regression_${seed} COMMAND dtsim_cluster --seed ${seed})
endforeach ()
file (STRINGS plans_regressions.txt lines REGEX "^[0-9]+")
foreach (line IN LISTS lines)
    string (REGEX MATCH "^[0-9]+" seed "${line}")
    add_test (NAME dtsim_plans_regression_${seed} COMMAND dtsim_plans --once --seed ${seed})
endforeach ()
file (STRINGS moves_regressions.txt lines REGEX "^[0-9]+")
foreach (line IN LISTS lines)
    string (REGEX MATCH "^[0-9]+" seed "${line}")
    add_test (NAME dtsim_moves_regression_${seed} COMMAND dtsim_moves --once --seed ${seed})
endforeach ()
# A failing seed tells which of its faults it takes.
add_test (NAME dtsim_cluster_shrinks
          COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/planted_seed.sh $<TARGET_FILE:dtsim_cluster_planted> --shrink
                  config-not-rolled-back 2000)
set_tests_properties (dtsim_cluster_shrinks PROPERTIES PASS_REGULAR_EXPRESSION
                      "[1-9] of [0-9]+ faults are enough: --only [0-9]")
# Each planted bug is found, and the real code passes the seed that found it. The search ends at
# that seed, so a high limit costs nothing and survives changes that shift the seeds.
function (sim_planted program bug)
    add_test (NAME ${program}_planted_${bug}
              COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/planted_seed.sh $<TARGET_FILE:${program}_planted>
                      $<TARGET_FILE:${program}> ${bug} 2000 ${ARGN})
endfunction ()
foreach (bug unknown-rules-are-none rules-forgotten rules-asked-once seeds-not-asked catalog-rules-ignored
             catalog-rules-kept)
    sim_planted (dtsim_access ${bug})
endforeach ()
foreach (bug source-removed-early steps-forgotten plan-forgotten done-with-group-left token-ignored step-not-undone
             leftover-forgotten old-copy-taken copy-not-saved copy-saved-at-rest mounts-kept untrusted-obeyed
             catalog-is-vital)
    sim_planted (dtsim_plans ${bug})
endforeach ()
foreach (bug attached-early freeze-leaks changes-untracked retry-redirected offset-kept guest-expires deadline-kept
             watch-skips cancelled-late sender-believed not-resumed copy-kept holder-forgotten guest-stays)
    sim_planted (dtsim_moves subtree-${bug})
endforeach ()
foreach (bug abort-publishes snapshot-early directory-unsynced removed-early not-fetched block-unverified)
    sim_planted (dtsim_topics topic-${bug})
endforeach ()
foreach (bug token-unchecked abort-settles session-keeps-jobs dead-not-kept copy-misplaced retry-frees-key)
    sim_planted (dtsim_queues queue-${bug})
endforeach ()
foreach (bug timer-fires-twice producer-sequence-unchecked feed-keeps-aborted)
    sim_planted (dtsim_publishing ${bug})
endforeach ()
foreach (bug ack-before-sync skip-directory-sync no-crc-chain retry-sync snapshot-without-sessions
             no-noop truncate-on-stale-append commit-uncapped vote-before-durable no-stickiness
             config-not-rolled-back settings-dropped stranger-not-told lease-while-asleep promise-shared
             retry-happens-again lock-granted-twice release-without-token
             removed-forgotten older-vote-believed
             guard-not-checked ttl-early session-nodes-left
             watch-slow-loses watch-entry-split watch-resume-repeats watch-initial-gap
             watch-progress-early cluster-time-from-boot expiry-forgotten time-stands-still mount-not-checked move-not-counted)
    sim_planted (dtsim_cluster ${bug})
endforeach ()
foreach (bug ack-before-sync skip-directory-sync no-crc-chain rot-cut-off retry-sync durable-past-hole former-life-counts mute-sectors-left
             snapshot-without-sessions
             retry-happens-again lock-granted-twice release-without-token
             guard-not-checked ttl-early session-nodes-left
             watch-slow-loses watch-entry-split watch-resume-repeats watch-initial-gap
             watch-progress-early mount-not-checked move-not-counted
             access-not-nested access-of-the-past snapshot-without-rules session-of-all reply-shares-forgotten)
    sim_planted (dtsim ${bug})
endforeach ()

dt_schedule ("^dtsim_" LABEL simulation)
dt_schedule ("planted|shrinks|^dtsim_(plans|moves|topics|queues|publishing)_(many|regression)" LABEL extended)
dt_schedule ("_sample$|_in_two_processes$" COST 10)
