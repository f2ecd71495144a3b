# Twins and tools shared by the tests of this folder.
dt_library (dt_storage_testing
    SOURCES log_harness.c vfs_fault.c
    LINK dt_storage_posix dt_storage_sim dt_base_posix)
dt_link_check (dt_storage_testing)

dt_test (test_vfs_posix SOURCES test_vfs_posix.c LINK dt_storage_testing dt_storage_quiet)
dt_test (test_hard_state SOURCES test_hard_state.c LINK dt_storage_testing)
dt_test (test_log_fault SOURCES test_log_fault.c LINK dt_storage_testing)
dt_test (test_log_recovery SOURCES test_log_recovery.c log_image.c LINK dt_storage_testing)
dt_test (test_log_torn SOURCES test_log_torn.c log_image.c LINK dt_storage_testing)
dt_test (test_log_recycled SOURCES test_log_recycled.c LINK dt_storage_testing)
dt_test (test_log_spare SOURCES test_log_spare.c LINK dt_storage_testing)
dt_test (test_log_bulk SOURCES test_log_bulk.c LINK dt_storage_testing)
dt_test (test_log_store SOURCES test_log_store.c LINK dt_storage_testing)
dt_test (test_log_flush SOURCES test_log_flush.c LINK dt_storage_testing)
dt_test (test_log_random SOURCES test_log_random.c LINK dt_storage_testing)

dt_test (test_log_writer SOURCES test_log_writer.c log_writer_world.c LINK dt_storage_actor dt_storage_sim)
dt_test (test_log_journal SOURCES test_log_journal.c log_writer_world.c LINK dt_storage_actor dt_storage_sim)
dt_plant (test_log_journal JOURNAL_ACK_BEFORE_SYNC JOURNAL_PAST_FLUSH JOURNAL_TRIMMED_EARLY JOURNAL_NOT_VOIDED
          JOURNAL_UNDECLARED JOURNAL_DAMAGE_IGNORED)
foreach (bug ack-before-sync past-flush trimmed-early not-voided undeclared damage-ignored)
    add_test (NAME log_journal_planted_${bug} COMMAND test_log_journal)
    set_tests_properties (log_journal_planted_${bug} PROPERTIES LABELS planted ENVIRONMENT DT_PLANTED=journal-${bug})
endforeach ()
dt_test (test_log_writer_repair SOURCES test_log_writer_repair.c log_writer_world.c LINK dt_storage_actor dt_storage_sim)
dt_test (test_log_writer_stall SOURCES test_log_writer_stall.c log_writer_world.c LINK dt_storage_actor dt_storage_sim)

dt_test (test_vfs_uring SOURCES test_vfs_uring.c LINK dt_storage_fiber dt_storage_quiet)
set_tests_properties (test_vfs_uring PROPERTIES LABELS threads) # the simulated disk is only compared with
dt_test (test_open_files
    SOURCES test_open_files.c ${PROJECT_SOURCE_DIR}/tests/actors/test_fiber_support.c
    LINK dt_storage_fiber dt_fiber dt_base)
dt_test (test_disk_reserve SOURCES test_disk_reserve.c LINK dt_storage_quiet)
dt_test (test_vfs_bounded SOURCES test_vfs_bounded.c vfs_fault.c LINK dt_storage_quiet)
dt_test (test_vfs_sim SOURCES test_vfs_sim.c disk_test.c LINK dt_storage_sim)
dt_test (test_vfs_sim_crash SOURCES test_vfs_sim_crash.c disk_test.c LINK dt_storage_sim)
dt_library (dt_storage_quiet SOURCES quiet_env.c LINK dt_storage dt_storage_sim)
dt_test (test_snapshot SOURCES test_snapshot.c LINK dt_storage_quiet)
dt_test (test_data_dir SOURCES test_data_dir.c LINK dt_storage_quiet)
dt_test (test_topic_blocks SOURCES test_topic_blocks.c LINK dt_storage_topic)
dt_fuzz (fuzz_topic_scan SOURCES fuzz_topic_scan.c LINK dt_storage_topic)
dt_test (test_rules_file SOURCES test_rules_file.c LINK dt_storage_quiet)
dt_test (test_group_catalog SOURCES test_group_catalog.c LINK dt_storage_quiet)
dt_fuzz (fuzz_snapshot_file SOURCES fuzz_snapshot_file.c LINK dt_storage_quiet)
dt_fuzz (fuzz_data_dir SOURCES fuzz_data_dir.c LINK dt_storage_quiet)
dt_fuzz (fuzz_group_catalog SOURCES fuzz_group_catalog.c LINK dt_storage)
dt_fuzz (fuzz_log_segment SOURCES fuzz_log_segment.c LINK dt_storage_quiet)
dt_fuzz (fuzz_hard_state SOURCES fuzz_hard_state.c LINK dt_storage_quiet)
if (TARGET dtutl)
    dt_test (test_dtutl SOURCES test_dtutl.c LINK dt_storage_quiet dt_storage_posix PkgConfig::JANSSON)
    target_compile_definitions (test_dtutl PRIVATE DTUTL_PATH="$<TARGET_FILE:dtutl>")
    add_dependencies (test_dtutl dtutl)
endif ()

dt_schedule ("^test_log_(bulk|random)$" LABEL slow)
