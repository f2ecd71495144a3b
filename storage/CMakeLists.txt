# The format of message files. The store needs it too.
dt_library (dt_storage_topic
    SOURCES topic/topic_block.c topic/topic_file.c topic/topic_manifest.c topic/topic_scan.c
            topic/topic_check.c
    LINK dt_base)

# The pure part: no clock, no file, no thread; everything outside comes through vfs and env.
dt_library (dt_storage
    SOURCES node/disk_reserve.c
            node/hard_state.c
            node/hard_state_slots.c
            log/log_bulk.c
            log/log_entry.c
            log/log_index.c
            log/log_record.c
            log/log_recovery.c
            log/log_recovery_cut.c
            log/log_recovery_repair.c
            log/log_aside.c
            log/log_recovery_verdict.c
            log/log_return.c
            log/log_sector.c
            log/log_segment.c
            log/log_spare.c
            log/log_store.c
            log/log_store_erase.c
            log/log_store_flush.c
            log/log_store_read.c
            log/log_store_trim.c
            log/log_tail.c
            node/data_dir.c
            node/data_dir_identity.c
            node/group_catalog.c
            node/group_steps.c
            node/hidden_groups.c
            node/record_file.c
            node/time_file.c
            node/data_dir_mark.c
            snapshot/snapshot_check.c
            snapshot/snapshot_file.c
            snapshot/snapshot_image.c
            snapshot/snapshot_reader.c
            snapshot/snapshot_store.c
            snapshot/snapshot_writer.c
            vfs/vfs_below.c vfs/vfs_tree.c node/machine_files.c
            vfs/vfs_bounded.c
    LINK dt_storage_topic dt_base)

# The edges to the operating system.
dt_library (dt_storage_posix
    SOURCES vfs/vfs_posix.c vfs/disk_kind_posix.c vfs/unlink_posix.c
    LINK dt_storage)

# The simulated disk: for the simulator and the tests.
dt_library (dt_storage_sim
    SOURCES vfs/vfs_sim.c vfs/vfs_sim_call.c vfs/vfs_sim_content.c vfs/vfs_sim_disk.c vfs/vfs_sim_file.c vfs/vfs_sim_names.c
    LINK dt_base)
set_target_properties (dt_storage_sim PROPERTIES INTERFACE_DT_SIMULATED ON COMPATIBLE_INTERFACE_BOOL DT_SIMULATED)

# The actor that owns a group's log and hard state.
dt_library (dt_storage_actor
    SOURCES node/disk_reserve_actor.c log/log_writer_actor.c log/log_writer_actor_disk.c log/log_writer_actor_open.c log/log_writer_actor_past.c log/log_writer_actor_erase.c
            log/log_writer_actor_journal.c log/log_journal_posix.c log/log_journal_actor.c
    LINK dt_storage dt_actors)

# The node's disk: calls suspend fibers.
dt_library (dt_storage_fiber
    SOURCES vfs/open_files.c vfs/vfs_uring.c
    LINK dt_storage_posix dt_fiber_real)

if (DT_ENGINE_ONLY)
    return ()
endif ()

# Offline inspection of a stopped node's data directory. The program itself is in dtkv/server/dtutl.
dt_need (JANSSON jansson)
dt_library (dt_dtutl
    SOURCES dtutl/dtutl.c dtutl/dtutl_index.c dtutl/dtutl_log.c dtutl/dtutl_output.c dtutl/dtutl_state.c dtutl/dtutl_vfs.c
            dtutl/dtutl_messages.c
    LINK dt_storage_posix dt_base64 dt_base_posix PkgConfig::JANSSON)
