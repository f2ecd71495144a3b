# The pure consensus.
add_subdirectory (core)

# Its messages as bytes; pure.
dt_library (dt_raft_wire SOURCES hosting/raft_call_wire.c hosting/raft_hosts.c hosting/raft_seeds.c snapshot/raft_snapshot_wire.c group/raft_revival_wire.c group/raft_wire.c LINK dt_raft_core dt_protocol)

# Its actors, and the node that wires them together.
dt_library (dt_raft
    SOURCES group/raft_change.c group/raft_group_actor.c group/raft_group_admin.c group/raft_group_effects.c group/raft_group_peers.c group/raft_measures.c
            group/raft_group_recovery.c group/raft_group_replay.c group/raft_group_reply.c group/raft_group_rules.c machine/dt_machine.c hosting/raft_keeper_actor.c hosting/raft_keeper_changes.c hosting/raft_keeper_groups.c hosting/raft_keeper_hosts.c hosting/raft_keeper_settings.c
            machine/raft_machine_actor.c machine/raft_machine_messages.c machine/raft_machine_snapshots.c machine/raft_machine_streams.c node/raft_node.c node/raft_node_groups.c
            hosting/raft_calls.c hosting/raft_calls_grace.c hosting/raft_calls_serve.c
            hosting/raft_calls_stop.c hosting/raft_calls_thread.c hosting/raft_calls_trust.c
            hosting/raft_keeper_hubs.c hosting/raft_keeper_rules.c
            group/raft_group_addresses.c
            group/raft_group_backup.c group/raft_group_log_read.c group/raft_group_erasure.c
            machine/raft_machine_calls.c machine/raft_machine_held.c machine/raft_machine_pacing.c machine/raft_machine_reads.c machine/raft_turns.c
            machine/raft_machine_disk.c machine/raft_machine_report.c snapshot/raft_snapshot_resume.c
            node/raft_node_inspect.c
            machine/raft_machine_past.c machine/raft_replay.c node/raft_node_past.c snapshot/raft_snapshot_past.c
            ttl/raft_ttl_actor.c ttl/raft_times.c group/raft_group_time.c group/raft_wall_watch.c
            group/raft_clocks.c group/raft_group_wall.c
            group/raft_group_topics.c machine/raft_machine_topics.c machine/raft_machine_takes.c
            topic/raft_file.c topic/raft_files.c topic/raft_files_disk.c topic/raft_files_fetch.c topic/raft_files_mend.c
            topic/raft_files_peers.c topic/raft_files_read.c topic/raft_files_scrub.c topic/raft_files_tidy.c topic/raft_files_write.c
            machine/raft_push_pacer.c machine/raft_stream_routes.c
            machine/raft_watch_actor.c machine/raft_watch_messages.c machine/raft_watch_sender.c
            group/raft_group_admission.c
            group/raft_group_copies.c
            group/raft_group_machine.c
            group/raft_group_orphans.c
            group/raft_group_revival.c
            hosting/raft_calls_link.c hosting/raft_keeper_hidden.c hosting/raft_keeper_list.c hosting/raft_keeper_veto.c
            snapshot/raft_snapshot_actor.c snapshot/raft_snapshot_check.c snapshot/raft_snapshot_history.c
            snapshot/raft_snapshot_disk.c snapshot/raft_snapshot_read.c snapshot/raft_snapshot_receive.c snapshot/raft_snapshot_send.c
    LINK dt_raft_wire dt_raft_core dt_storage_actor dt_transport_actor dt_storage dt_security dt_protocol dt_actors)

# For tests of machines: the checker, and what it puts between the program and the C library.
dt_library (dt_machine_check SOURCES machine/dt_machine_check.c machine/dt_machine_place.c machine/dt_machine_scratch.c machine/dt_machine_world.c LINK dt_raft ${CMAKE_DL_LIBS})

# Sessions and access rules, which every group has. The first library is pure.
file (GLOB sources CONFIGURE_DEPENDS session/*.c)
dt_library (dt_session SOURCES ${sources} LINK dt_raft_core dt_security dt_protocol dt_base)
file (GLOB sources CONFIGURE_DEPENDS session/machine/*.c)
dt_library (dt_session_machine SOURCES ${sources} LINK dt_session dt_raft)
