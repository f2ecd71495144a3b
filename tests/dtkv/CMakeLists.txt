# The model and the programs that drive it; the simulator uses them too.
dt_library (dt_kv_model
    SOURCES
        kv_model.c kv_model_batch.c kv_model_body.c kv_model_decode.c kv_model_expire.c kv_model_guard.c access_model.c
        kv_model_lock.c kv_model_mount.c kv_model_move.c kv_model_quota.c kv_model_range.c kv_model_read.c kv_model_reply.c kv_model_request.c
        kv_model_session.c kv_model_temporary.c kv_model_tree.c kv_model_txn.c kv_model_write.c
        kv_move.c kv_program.c kv_program_range.c kv_program_txn.c kv_readers.c kv_request.c kv_topic_move.c
        dtkv_watch_local.c
    LINK dt_dtkv_core)

dt_test (test_dtkv_model SOURCES test_dtkv_model.c LINK dt_kv_model)
dt_test (test_dtkv_queue_model SOURCES test_dtkv_queue_model.c queue_model.c LINK dt_kv_model)
dt_test (test_dtkv_snapshot SOURCES test_dtkv_snapshot.c LINK dt_kv_model)
dt_test (test_dtkv_snapshot_check SOURCES test_dtkv_snapshot_check.c LINK dt_kv_model dt_storage)
dt_test (test_dtkv_ops SOURCES test_dtkv_ops.c LINK dt_kv_model)
dt_test (test_dtkv_range SOURCES test_dtkv_range.c LINK dt_kv_model)
dt_test (test_dtkv_sweep SOURCES test_dtkv_sweep.c LINK dt_kv_model)
dt_test (test_dtkv_large_values SOURCES test_dtkv_large_values.c LINK dt_kv_model)
dt_test (test_dtkv_estimate SOURCES test_dtkv_estimate.c LINK dt_kv_model)
dt_test (test_dtkv_publishing SOURCES test_dtkv_publishing.c LINK dt_kv_model)
dt_test (test_dtkv_queue SOURCES test_dtkv_queue.c LINK dt_kv_model)
dt_test (test_dtkv_topic SOURCES test_dtkv_topic.c LINK dt_kv_model)
dt_fuzz (fuzz_dtkv_topic SOURCES fuzz_dtkv_topic.c LINK dt_kv_model)
dt_test (test_dtkv_room SOURCES test_dtkv_room.c LINK dt_kv_model)
dt_test (test_dtkv_limits SOURCES test_dtkv_limits.c LINK dt_kv_model)
dt_test (test_dtkv_txn SOURCES test_dtkv_txn.c LINK dt_kv_model)
dt_test (test_dtkv_event_order SOURCES test_dtkv_event_order.c LINK dt_dtkv_core)
dt_test (test_dtkv_gap SOURCES test_dtkv_gap.c LINK dt_dtkv_core)
dt_test (test_dtkv_long_read
    SOURCES test_dtkv_long_read.c ../sim/sim_planted.c ${PROJECT_SOURCE_DIR}/dtkv/core/dtkv_long_read.c
    LINK dt_kv_model)
target_compile_definitions (test_dtkv_long_read PRIVATE DT_PLANTED_BUGS)
dt_test (test_dtkv_patch
    SOURCES test_dtkv_patch.c ../sim/sim_planted.c ${PROJECT_SOURCE_DIR}/dtkv/core/ops/dtkv_patch.c
    LINK dt_kv_model)
target_compile_definitions (test_dtkv_patch PRIVATE DT_PLANTED_BUGS)
dt_test (test_dtkv_mount SOURCES test_dtkv_mount.c LINK dt_kv_model)
dt_test (test_dtkv_quota SOURCES test_dtkv_quota.c LINK dt_kv_model)
dt_test (test_dtkv_tables SOURCES test_dtkv_tables.c permit_fixture.c LINK dt_kv_model dt_reconciler_rules)
dt_test (test_dtkv_exchange SOURCES test_dtkv_exchange.c LINK dt_kv_model)
dt_fuzz (fuzz_dtkv_remote SOURCES fuzz_dtkv_remote.c LINK dt_kv_model)
dt_test (test_dtkv_migrate SOURCES test_dtkv_migrate.c LINK dt_kv_model)
dt_test (test_dtkv_raise_index
    SOURCES test_dtkv_raise_index.c ../sim/sim_planted.c ${PROJECT_SOURCE_DIR}/dtkv/core/ops/dtkv_raise_index.c
    LINK dt_kv_model)
target_compile_definitions (test_dtkv_raise_index PRIVATE DT_PLANTED_BUGS)
add_test (NAME dtkv_planted_raise-keeps-past COMMAND test_dtkv_raise_index)
set_tests_properties (dtkv_planted_raise-keeps-past PROPERTIES ENVIRONMENT DT_PLANTED=raise-keeps-past)
dt_test (test_dtkv_put_imported SOURCES test_dtkv_put_imported.c LINK dt_kv_model)
dt_test (test_dtkv_types SOURCES test_dtkv_types.c LINK dt_kv_model)
dt_test (test_dtkv_history_seek SOURCES test_dtkv_history_seek.c LINK dt_kv_model)
dt_test (test_dtkv_topic_move SOURCES test_dtkv_topic_move.c LINK dt_kv_model)
dt_test (test_dtkv_topic_move_model SOURCES test_dtkv_topic_move_model.c LINK dt_kv_model)
dt_test (test_dtkv_migrate_model SOURCES test_dtkv_migrate_model.c LINK dt_kv_model)
dt_test (test_dtkv_guests SOURCES test_dtkv_guests.c LINK dt_kv_model)
dt_test (test_dtkv_watch_switch SOURCES test_dtkv_watch_switch.c LINK dt_kv_model)
dt_fuzz (fuzz_dtkv_step SOURCES fuzz_dtkv_step.c LINK dt_kv_model)
dt_test (test_dtkv_order SOURCES test_dtkv_order.c LINK dt_dtkv_core)
dt_test (test_dtkv_history SOURCES test_dtkv_history.c LINK dt_kv_model)
dt_test (test_dtkv_history_stream
    SOURCES test_dtkv_history_stream.c ../sim/sim_planted.c ${PROJECT_SOURCE_DIR}/dtkv/core/dtkv_history_stream.c
    LINK dt_kv_model)
target_compile_definitions (test_dtkv_history_stream PRIVATE DT_PLANTED_BUGS)
add_test (NAME dtkv_planted_history-loss-unnoticed COMMAND test_dtkv_history_stream)
set_tests_properties (dtkv_planted_history-loss-unnoticed PROPERTIES ENVIRONMENT DT_PLANTED=history-loss-unnoticed)
dt_fuzz (fuzz_dtkv_history SOURCES fuzz_dtkv_history.c LINK dt_kv_model)
dt_test (test_dtkv_history_images SOURCES test_dtkv_history_images.c LINK dt_kv_model Threads::Threads)
dt_test (test_dtkv_session SOURCES test_dtkv_session.c LINK dt_kv_model)
dt_test (test_dtkv_reply_shares SOURCES test_dtkv_reply_shares.c LINK dt_kv_model)
dt_test (test_dtkv_session_list SOURCES test_dtkv_session_list.c LINK dt_kv_model)

dt_test (test_dtkv_guarded SOURCES test_dtkv_guarded.c LINK dt_kv_model)
# The same with planted bugs, each of which they must find.
foreach (test guarded watch sweep topic_move_model)
    dt_program (test_dtkv_${test}_planted SOURCES test_dtkv_${test}.c LINK dt_kv_model)
    dt_link_check (test_dtkv_${test}_planted)
    dt_plant_all (test_dtkv_${test}_planted dtkv/core)
endforeach ()
foreach (bug access-not-nested snapshot-without-rules session-of-all)
    add_test (NAME dtkv_planted_${bug} COMMAND test_dtkv_guarded_planted)
    set_tests_properties (dtkv_planted_${bug} PROPERTIES ENVIRONMENT DT_PLANTED=${bug})
endforeach ()
foreach (bug range-undo-not-counted removed-not-in-snapshot)
    add_test (NAME dtkv_planted_${bug} COMMAND test_dtkv_sweep_planted)
    set_tests_properties (dtkv_planted_${bug} PROPERTIES ENVIRONMENT DT_PLANTED=${bug})
endforeach ()
foreach (bug subtree-topic-unfrozen subtree-file-name-kept subtree-topic-time-kept)
    add_test (NAME dtkv_planted_${bug} COMMAND test_dtkv_topic_move_model_planted)
    set_tests_properties (dtkv_planted_${bug} PROPERTIES ENVIRONMENT DT_PLANTED=${bug})
endforeach ()
dt_test (test_dtkv_versions
    SOURCES test_dtkv_versions.c ../sim/sim_planted.c
        ${PROJECT_SOURCE_DIR}/dtkv/core/tree/dtkv_rows.c ${PROJECT_SOURCE_DIR}/dtkv/core/tree/dtkv_versions.c
    LINK dt_kv_model)
target_compile_definitions (test_dtkv_versions PRIVATE DT_PLANTED_BUGS)
foreach (bug version-not-in-snapshot version-loss-unnoticed)
    add_test (NAME dtkv_planted_${bug} COMMAND test_dtkv_versions)
    set_tests_properties (dtkv_planted_${bug} PROPERTIES ENVIRONMENT DT_PLANTED=${bug})
endforeach ()
add_test (NAME dtkv_planted_access-of-the-past COMMAND test_dtkv_watch_planted)
set_tests_properties (dtkv_planted_access-of-the-past PROPERTIES ENVIRONMENT DT_PLANTED=access-of-the-past)
dt_schedule ("^dtkv_planted_" LABEL planted)
dt_test (test_dtkv_permit SOURCES test_dtkv_permit.c permit_fixture.c LINK dt_kv_model)
dt_test (test_dtkv_permit_rules SOURCES test_dtkv_permit_rules.c permit_fixture.c LINK dt_kv_model)
dt_test (test_dtkv_permit_sessions SOURCES test_dtkv_permit_sessions.c permit_fixture.c LINK dt_kv_model)
dt_test (test_dtkv_tracks
    SOURCES test_dtkv_tracks.c ../sim/sim_planted.c ${PROJECT_SOURCE_DIR}/dtkv/core/tree/dtkv_tracks.c
    LINK dt_kv_model)
target_compile_definitions (test_dtkv_tracks PRIVATE DT_PLANTED_BUGS)
add_test (NAME dtkv_planted_track-keeps-aborted COMMAND test_dtkv_tracks)
set_tests_properties (dtkv_planted_track-keeps-aborted PROPERTIES ENVIRONMENT DT_PLANTED=track-keeps-aborted)
dt_test (test_dtkv_orphans SOURCES test_dtkv_orphans.c LINK dt_kv_model)
dt_test (test_dtkv_access SOURCES test_dtkv_access.c LINK dt_kv_model)
dt_fuzz (fuzz_dtkv_rules SOURCES fuzz_dtkv_rules.c LINK dt_kv_model)
dt_fuzz (fuzz_dtkv_access SOURCES fuzz_dtkv_access.c LINK dt_dtkv_core)
dt_test (test_dtkv_audit SOURCES test_dtkv_audit.c LINK dt_kv_model)
dt_test (test_dtkv_lock SOURCES test_dtkv_lock.c LINK dt_kv_model)
dt_test (test_dtkv_temporary SOURCES test_dtkv_temporary.c LINK dt_kv_model)
dt_test (test_dtkv_attached SOURCES test_dtkv_attached.c LINK dt_kv_model)
dt_test (test_dtkv_watch SOURCES test_dtkv_watch.c LINK dt_kv_model)
dt_test (test_dtkv_watch_range SOURCES test_dtkv_watch_range.c LINK dt_dtkv_core)
dt_test (test_dtkv_watch_model SOURCES test_dtkv_watch_model.c LINK dt_kv_model)
file (GLOB watch_sources CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/dtkv/core/watch/*.c)
dt_test (test_dtkv_watch_model_sliced SOURCES test_dtkv_watch_model.c ${watch_sources} LINK dt_kv_model)
target_compile_definitions (test_dtkv_watch_model_sliced PRIVATE WATCH_BUDGET_DIVISOR=1024)
dt_test (test_dtkv_watch_turns SOURCES test_dtkv_watch_turns.c LINK dt_kv_model)

dt_test (test_dtd_text SOURCES test_dtd_text.c LINK dt_dtd_text)
dt_fuzz (fuzz_dtd_config SOURCES fuzz_dtd_config.c LINK dt_dtd_text)
dt_fuzz (fuzz_dtkv_watch SOURCES fuzz_dtkv_watch.c LINK dt_kv_model)
dt_fuzz (fuzz_dtkv_apply SOURCES fuzz_dtkv_apply.c LINK dt_kv_model PkgConfig::JANSSON)
dt_fuzz (fuzz_dtkv_restore SOURCES fuzz_dtkv_restore.c LINK dt_kv_model)

