dt_test (test_backup SOURCES test_backup.c backup_fixture.c fake_cluster.c LINK dt_backup dt_base_posix)
target_link_options (test_backup PRIVATE LINKER:--wrap=fsync)
dt_test (test_backup_files SOURCES test_backup_files.c backup_fixture.c fake_cluster.c LINK dt_backup dt_base_posix)
# The test makes each of these calls fail, or crash, in turn.
target_link_options (test_backup_files PRIVATE
    LINKER:--wrap=renameat,--wrap=unlinkat,--wrap=linkat,--wrap=mkdirat,--wrap=fsync,--wrap=fdatasync)
dt_test (test_backup_messages SOURCES test_backup_messages.c fake_cluster.c LINK dt_node dt_storage_quiet dt_storage_sim)
dt_test (test_backup_dispute SOURCES test_backup_dispute.c LINK dt_backup)
dt_test (test_backup_space SOURCES test_backup_space.c LINK dt_backup)
dt_test (test_backup_topic SOURCES test_backup_topic.c LINK dt_backup dt_kv_model)
dt_test (test_backup_cut
    SOURCES test_backup_cut.c ../sim/sim_planted.c ${PROJECT_SOURCE_DIR}/dtkv/service/backup/backup_cut.c
    LINK dt_backup dt_cross_world)
target_compile_definitions (test_backup_cut PRIVATE DT_PLANTED_BUGS)
foreach (bug backup-without-pause backup-cut-unchecked)
    add_test (NAME backup_planted_${bug} COMMAND test_backup_cut)
    set_tests_properties (backup_planted_${bug} PROPERTIES ENVIRONMENT DT_PLANTED=${bug})
endforeach ()
dt_fuzz (fuzz_backup_manifest SOURCES fuzz_backup_manifest.c LINK dt_backup)
dt_fuzz (fuzz_backup_scan SOURCES fuzz_backup_scan.c LINK dt_backup)
dt_fuzz (fuzz_backup_tar SOURCES fuzz_backup_tar.c LINK dt_backup)
dt_fuzz (fuzz_backup_piece SOURCES fuzz_backup_piece.c LINK dt_backup)
dt_test (test_backup_moment
    SOURCES test_backup_moment.c ../sim/sim_planted.c ${PROJECT_SOURCE_DIR}/dtkv/service/backup/backup_moment.c
    LINK dt_backup dt_cross_world)
target_compile_definitions (test_backup_moment PRIVATE DT_PLANTED_BUGS)
# The test stamps and records every entry that the groups apply.
target_link_options (test_backup_moment PRIVATE LINKER:--wrap=dtkv_store_apply,--wrap=fsync)
foreach (bug moment-splits-transaction moment-splits-move)
    add_test (NAME backup_planted_${bug} COMMAND test_backup_moment)
    set_tests_properties (backup_planted_${bug} PROPERTIES ENVIRONMENT DT_PLANTED=${bug})
endforeach ()
