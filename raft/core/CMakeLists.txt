# The pure core of the engine: no I/O, no clock, no thread. It shares the log's entries with storage, and
# nothing else of it, and the table of settings with the client protocol.
dt_library (dt_raft_core
    SOURCES raft_divergence.c raft_catch_up.c raft_check.c raft_clock.c raft_commit.c raft_config.c raft_config_stack.c raft_core.c raft_effects.c
            raft_election.c raft_log.c raft_message.c raft_options.c raft_propose.c raft_quorum.c raft_read.c raft_repair.c
            raft_snapshot.c raft_follow.c raft_install.c raft_lag.c raft_lease.c raft_moments.c raft_rollback.c raft_stall.c raft_level.c raft_membership.c raft_origin.c raft_peer.c raft_replica.c raft_replicate.c raft_retire.c raft_revival.c raft_revival_plan.c raft_room.c raft_sleep.c raft_succession.c raft_time.c raft_trace.c raft_transfer.c raft_types.c
    LINK dt_storage dt_protocol)
