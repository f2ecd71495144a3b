#include "dtkv/dtd/dtd_metrics_names.h"

#include <string.h>

static const struct {
    const char *name;
    const char *help;
} s_rows[] = {
    // The process.
    {"build_info", "Always 1. The label gives the version of the running program."},
    {"process_start_time_seconds", "Start time of the process, in seconds since 1970."},
    {"process_cpu_seconds_total", "CPU time used by the process."},
    {"thread_cpu_seconds_total", "CPU time used by threads, by thread name."},
    {"process_resident_memory_bytes", "Resident memory of the process."},
    {"process_open_fds", "Open file descriptors."},
    {"process_max_fds", "Limit on open file descriptors."},
    {"memory_bytes", "Memory used by the data of all groups."},
    {"memory_max_bytes", "Memory limit for data. Above it, writes that add data are refused."},
    {"insecure",
     "1 if other machines can connect without a client key and the setting insecure is not yes, "
     "or if the setting allow-plain is not none."},
    {"rules_stale", "1 if this node's access rules may be outdated because no other node has "
                    "answered its requests for them."},
    {"audit_failing",
     "1 if the audit file cannot be written and its lines are buffered in memory."},
    {"audit_lines_lost_total", "Audit lines missing from this node's audit file."},
    {"audit_waiting_bytes", "Bytes of audit lines that have not been written yet."},
    {"log_lines_lost_total", "Log lines dropped because the output was blocked or failed."},
    {"disk_free_bytes", "Free space on the disk of the data directory."},
    {"disk_size_bytes", "Size of the disk of the data directory."},
    {"up", "1 if the node answers its clients."},
    {"ready", "1 if the node and all of its groups are ready to serve requests."},
    {"groups", "Groups that the node hosts."},
    // The cluster as a whole.
    {"cluster_health_known",
     "1 if this node judges every group: it is the reconciler, or the only node."},
    {"cluster_has_reconciler", "1 if this node has recently heard from the leader of the catalog."},
    {"cluster_nodes", "Nodes of the cluster, without new and removed ones."},
    {"cluster_groups", "Groups of the cluster."},
    {"cluster_failures_tolerated", "How many more nodes may fail before any group loses its "
                                   "quorum. Negative if one has lost it."},
    {"cluster_groups_unavailable", "Groups that have no quorum or no leader."},
    {"cluster_groups_degraded",
     "Groups that serve clients, but have a member that is not healthy."},
    {"cluster_groups_at_zone_risk",
     "Groups that have most of their voters in one zone, although that could be avoided."},
    {"cluster_nodes_down", "Nodes that have replicas and do not answer."},
    {"cluster_catalog_failures_tolerated",
     "How many more nodes may fail before the catalog loses its quorum."},
    {"cluster_plans_running", "Plans that are queued or in progress."},
    {"cluster_plan_steps_done", "Steps that the plans in the catalog have completed."},
    {"cluster_plan_failed_timestamp_seconds",
     "Time when the plan that ended last has failed; 0 if it has not failed."},
    {"cluster_backup_timestamp_seconds",
     "Time of the newest complete backup that this node knows of; 0 if it knows of none."},
    {"cluster_created_timestamp_seconds",
     "Time when the catalog or this node's data directory was made, whichever is earlier."},
    // Scheduled backups.
    {"scheduled_backup_timestamp_seconds",
     "Time when this node's newest backup began; 0 if it has none."},
    {"scheduled_backup_duration_seconds",
     "Duration of the last backup that this process completed."},
    {"scheduled_backup_overdue_seconds", "For how long a backup has been due and not completed."},
    {"scheduled_backup_failing", "1 if the last backup, or the removal of old ones, has failed."},
    {"scheduled_backup_failures_total", "Failed attempts to take or remove a backup."},
    {"scheduled_backups_total", "Backups that this process has completed."},
    {"scheduled_backups_stored", "Complete backups of this node in backup-dir."},
    {"scheduled_backups_kept",
     "Backups that are never removed, because newer ones may lack some of their data."},
    // Clients.
    {"connections", "Open TCP connections, by endpoint."},
    {"connections_refused_total",
     "Connections refused because authentication failed, by endpoint."},
    {"connections_unencrypted_total", "Connections refused because they were not encrypted."},
    {"plain_connections",
     "Open unencrypted connections that allow-plain has admitted, by endpoint."},
    {"plain_connections_total",
     "Unencrypted connections that allow-plain has admitted, by endpoint."},
    {"requests_total", "Requests received."},
    {"requests_refused_total", "Requests refused before they reached a group."},
    {"requests_denied_total", "Requests denied by the access rules."},
    {"requests_busy_total", "Requests refused because too many were in flight."},
    {"requests_malformed_total", "Frames that contained a malformed request."},
    {"replies_lost_total",
     "Replies dropped because the client had disconnected or was not reading."},
    {"requests_in_flight", "Requests that have not been answered yet."},
    {"request_duration_seconds", "Request latency from arrival to reply, by operation."},
    {"commit_duration_seconds",
     "Latency from the start of a write until a quorum has the write on disk."},
    {"log_write_duration_seconds", "Latency of durable Raft log writes on this node."},
    {"peer_round_trip_seconds", "Round-trip time of heartbeats to another node."},
    // A group: how it serves.
    {"group_up", "1 if this node's replica of the group responds to requests."},
    {"group_role_leader", "1 if this node is the group's leader."},
    {"group_ready", "1 if this node can serve linearizable requests for the group."},
    {"group_leader", "Node id of the leader, or 0 if no leader is known."},
    {"group_leader_changes_total", "Leader changes seen by this node, including re-elections."},
    {"group_term", "Current Raft term of the group."},
    {"group_transfer_to", "Node id that leadership is being transferred to, or 0."},
    {"group_asleep", "1 if the group is idle and has stopped sending heartbeats."},
    {"group_retired", "1 if this node is no longer a member of the group."},
    {"group_joining", "1 if this replica does not know yet that it is a member of the group."},
    {"group_plain_clients", "Same as dongting_plain_connections at the endpoint for clients."},
    {"group_plain_peers", "Same as dongting_plain_connections at the endpoint for nodes."},
    {"group_rules_stale", "Same as dongting_rules_stale."},
    {"group_insecure", "Same as dongting_insecure."},
    {"group_writes_refused_total", "Writes that the group refused, or whose outcome is unknown."},
    {"group_reads_waiting", "Reads waiting for a quorum or for a log entry to be applied."},
    {"group_lease_seconds", "Time left on this node's read lease."},
    {"group_lease_ms", "Same as dongting_group_lease_seconds, in milliseconds."},
    {"group_clocks_ok",
     "1 if all members' clocks run at the same rate as the leader's. Reported by the leader."},
    {"group_level", "Feature level (cluster version) that the group uses."},
    {"group_level_known", "Highest feature level that all members support."},
    // A group: its members, as the leader sees them.
    {"group_member_active", "1 if the leader has heard from the member recently."},
    {"group_member_behind_entries",
     "Replication lag: log entries that the member does not have on disk."},
    // A group: its log.
    {"group_first_index", "Index of the first entry in the log."},
    {"group_last_index", "Index of the last entry in the log."},
    {"group_durable_index", "Index of the last entry on this node's disk."},
    {"group_commit_index", "Index of the last entry known to be committed."},
    {"group_applied_index", "Index of the last entry applied to the state machine."},
    {"group_config_index", "Index of the log entry that set the group's current membership."},
    {"group_compared_index", "Index at which the replicas' states were last compared."},
    {"group_uncommitted_bytes", "Bytes of log entries waiting for a quorum."},
    {"group_cluster_time_seconds",
     "The group's replicated clock, used to expire leases and sessions."},
    {"group_cluster_time_ms", "Same as dongting_group_cluster_time_seconds, in milliseconds."},
    {"group_log_writes_total", "Durable writes to the Raft log."},
    {"group_log_writes", "Same as dongting_group_log_writes_total."},
    {"group_log_writes_slow_total", "Durable writes to the Raft log that took over 10 ms."},
    {"group_log_writes_over_10ms", "Same as dongting_group_log_writes_slow_total."},
    {"group_log_write_seconds_total", "Time spent in durable writes to the Raft log."},
    {"group_log_write_us", "Same as dongting_group_log_write_seconds_total, in microseconds."},
    // A group: its disk, snapshots and backups.
    {"group_disk_ok", "1 if the group's disk is working."},
    {"group_disk_full", "1 if the group's disk is full."},
    {"group_repairing",
     "1 if this replica has lost log entries and is fetching them from other nodes."},
    {"group_astray", "1 if this replica has diverged and is waiting for a snapshot."},
    {"group_repairs_total", "Times that the log or state was repaired from other nodes."},
    {"group_snapshot_index",
     "Index of the last entry in the newest snapshot, or 0 if there is none."},
    {"group_snapshot_bytes", "Size of the newest snapshot."},
    {"group_snapshot_timestamp_seconds",
     "Time when this process last took or received a snapshot."},
    {"group_backup_timestamp_seconds",
     "Time when a client last fetched a full backup from this node."},
    // A group: its state.
    {"group_nodes", "Number of keys and directories."},
    {"group_bytes", "Bytes in the names and values of all keys and directories."},
    {"group_memory_bytes", "Memory used by the group's data."},
    {"group_sessions", "Open sessions."},
    {"group_kept_reply_bytes", "Replies that sessions keep until clients acknowledge them."},
    {"group_lock_contenders", "Number of clients that hold or wait for locks."},
    {"group_quotas", "Number of quotas that are set."},
    {"group_quotas_near", "Quotas that have reached their warning threshold."},
    {"group_quota_use_ratio", "Usage of the fullest quota, as a fraction of its limit."},
    {"group_watches", "Watches on this node."},
    {"group_watch_streams", "Connections with watches."},
    {"group_watch_bytes", "Memory counted for watches and their streams."},
    {"group_watch_lag", "Lag of the slowest watcher, in log entries."},
    {"group_history_bytes", "Memory used by the history of recent changes."},
    {"group_history_from", "Index at which the history of changes starts."},
    // A group: its topics.
    {"group_topics", "Number of topics."},
    {"group_topic_messages", "Messages that the group's topics keep."},
    {"group_topic_bytes", "Size of the group's topics."},
    {"group_topic_published_total",
     "Messages that this replica has appended since it started or loaded a snapshot."},
    {"group_topic_waiting_reads", "Reads that wait for a message on this node."},
    {"group_topic_disk_reads_total", "Reads of messages that could not be served from memory."},
    {"group_topic_unwritten_bytes", "Bytes of messages that wait to be written to their files."},
    {"group_topic_damaged_files", "Message files of this replica that need repair."},
    {"group_topic_repaired_blocks_total", "Blocks of message files repaired from other nodes."},
    {"group_topic_low_disk_node",
     "Id of a member whose disk is so full that publishes are refused, or 0."},
    {"group_queues", "Number of work queues."},
    {"group_queue_jobs", "Jobs that are held by a worker or wait for another attempt."},
    {"group_queue_dead_letters", "Dead letters of the group's queues."},
    {"group_queue_missed_messages", "Messages that were deleted before a queue had finished them."},
    {"group_queue_copied_bytes", "Memory used by the queues' own copies of messages."},
    // Individual topics and queues, as their leader sees them.
    {"topic_bytes", "Size of the topic."},
    {"topic_messages", "Messages that the topic keeps."},
    {"topic_published_total", "Messages published since the topic was added."},
    {"topic_consumer_lag_messages",
     "Messages from the consumer's position to the end of the topic, including deleted ones. "
     "For a queue, its unfinished messages."},
    {"queue_blocked", "Why the queue starts no new jobs: 1 paused, 2 max-open, 3 too many dead "
                      "letters, 4 too many jobs in the group. Otherwise 0."},
    {"queue_held_jobs", "Jobs that workers hold."},
    {"queue_delayed_jobs", "Jobs that wait for a backoff or delay to pass."},
    {"queue_dead_letters", "Dead letters of the queue."},
    {"queue_waiting_workers", "Workers that wait for a job."},
    {"queue_acknowledged_total", "Jobs acknowledged since the queue was added."},
    {"queue_failures_total", "Attempts that have failed since the queue was added."},
    {"queue_missed_total", "Messages that were deleted before the queue had finished them."},
    {"topic_series_complete",
     "1 if no topic or consumer was left out because of a limit or a failed request."},
};

const char *metrics_help (const char *name)
{
    for (size_t i = 0; i < sizeof s_rows / sizeof *s_rows; i++) {
        if (strcmp (s_rows[i].name, name) == 0) {
            return s_rows[i].help;
        }
    }
    return "A value reported by the group's state machine.";
}

static const metrics_item_t s_items[] = {
    {"cluster_time_ms", "group_cluster_time_seconds", 1e-3, true, false},
    {"lease_ms", "group_lease_seconds", 1e-3, true, false},
    {"log_writes", "group_log_writes_total", 1, true, false},
    {"log_writes_over_10ms", "group_log_writes_slow_total", 1, true, false},
    {"log_write_us", "group_log_write_seconds_total", 1e-6, true, false},
    {"leader_changes", "group_leader_changes_total", 1, false, false},
    {"writes_refused", "group_writes_refused_total", 1, false, false},
    {"repairs", "group_repairs_total", 1, false, false},
    {"snapshot_taken_ms", "group_snapshot_timestamp_seconds", 1e-3, false, true},
    {"backup_taken_ms", "group_backup_timestamp_seconds", 1e-3, false, true},
    {"quota_use_percent", "group_quota_use_ratio", 1e-2, false, false},
    {"topic_published", "group_topic_published_total", 1, false, false},
    {"topic_disk_reads", "group_topic_disk_reads_total", 1, false, false},
    {"topic_repaired_blocks", "group_topic_repaired_blocks_total", 1, false, false},
};

const metrics_item_t *metrics_item (const uint8_t *item, size_t bytes)
{
    for (size_t i = 0; i < sizeof s_items / sizeof *s_items; i++) {
        if (strlen (s_items[i].item) == bytes && memcmp (s_items[i].item, item, bytes) == 0) {
            return &s_items[i];
        }
    }
    return NULL;
}
