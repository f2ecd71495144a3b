#include "dtkv/dtd/dtd_metrics_names.h"

#include <string.h>

static const struct {
    const char *name;
    const char *help;
} s_rows[] = {
    // The process.
    {"build_info", "1; the label says which version runs."},
    {"process_start_time_seconds", "When the process began, in seconds since 1970."},
    {"process_cpu_seconds_total", "Processor time that the process has used."},
    {"thread_cpu_seconds_total", "Processor time that threads of this name have used."},
    {"process_resident_memory_bytes", "Memory of the machine that the process takes."},
    {"process_open_fds", "File descriptors in use."},
    {"process_max_fds", "File descriptors that the process may have."},
    {"memory_bytes", "Memory that the states of all groups take."},
    {"memory_max_bytes", "Memory that they may take: then writes that add data are refused."},
    {"insecure", "1: others reach the node without a key, and its settings do not mean it."},
    {"audit_failing", "1: audit lines wait in memory, since the file does not take them."},
    {"audit_lines_lost_total", "Audit lines that this node's file lacks."},
    {"audit_waiting_bytes", "Audit lines that are not in the file yet."},
    {"log_lines_lost_total", "Lines of the log that nobody took or that could not be written."},
    {"disk_free_bytes", "Room on the disk of the data directory."},
    {"disk_size_bytes", "Size of the disk of the data directory."},
    {"up", "1: the node answers its clients."},
    {"ready", "1: the node and each of its groups serve."},
    {"groups", "Groups that the node hosts."},
    // Clients.
    {"connections", "Connections over TCP that are open, by the endpoint they came to."},
    {"connections_refused_total", "Connections refused for their key, by endpoint."},
    {"connections_unencrypted_total", "Connections refused for not being encrypted."},
    {"requests_total", "Requests received."},
    {"requests_refused_total", "Requests refused before they reached a group."},
    {"requests_denied_total", "Requests of any kind that the access rules denied."},
    {"requests_busy_total", "Requests refused since too many were in flight."},
    {"requests_malformed_total", "Frames of which a part was no request."},
    {"replies_lost_total", "Replies to clients that were gone or did not read."},
    {"requests_in_flight", "Requests that are not answered yet."},
    {"request_duration_seconds", "From a request's arrival to its reply, by operation."},
    {"commit_duration_seconds", "From the begin of a write until a quorum's disks had it."},
    {"log_write_duration_seconds", "Durable writes of logs to this node's disk."},
    {"peer_round_trip_seconds", "Until another node answered a heartbeat of this one."},
    // A group: how it serves.
    {"group_up", "1: the group answers on this node."},
    {"group_role_leader", "1: this node leads the group."},
    {"group_ready", "1: linearizable requests are answered here."},
    {"group_leader", "The number of the node that leads, 0: nobody known."},
    {"group_leader_changes_total", "How often this node saw somebody else begin to lead, or anew."},
    {"group_term", "The group's term."},
    {"group_transfer_to", "The node that is to lead next, 0: none."},
    {"group_asleep", "1: the group sends nothing, since nobody uses it."},
    {"group_retired", "1: this node has no part in the group any more."},
    {"group_insecure", "As dongting_insecure."},
    {"group_writes_refused_total", "Writes that the group refused, or whose outcome is unknown."},
    {"group_reads_waiting", "Reads that wait for a quorum or an entry."},
    {"group_lease_seconds", "So long reads are still answered here without asking."},
    {"group_lease_ms", "As dongting_group_lease_seconds, in milliseconds."},
    {"group_clocks_ok", "1: the other nodes' clocks go as fast as the leader's. Told by leaders."},
    {"group_level", "The version of what the group may use (feature level)."},
    {"group_level_known", "The version that all its members know."},
    // A group: its members, as the leader sees them.
    {"group_member_active", "1: the leader heard from the member lately."},
    {"group_member_behind_entries", "Entries of the log that the member lacks on its disk."},
    // A group: its log.
    {"group_first_index", "First entry in the log."},
    {"group_last_index", "Last entry in the log."},
    {"group_durable_index", "Last entry on this node's disk."},
    {"group_commit_index", "Last entry known to be committed."},
    {"group_applied_index", "Last entry in the state."},
    {"group_config_index", "Entry with the group's members."},
    {"group_compared_index", "Entry after which the nodes' states were compared last."},
    {"group_uncommitted_bytes", "Entries that wait for a quorum."},
    {"group_cluster_time_seconds", "The group's own clock, by which leases and sessions end."},
    {"group_cluster_time_ms", "As dongting_group_cluster_time_seconds, in milliseconds."},
    {"group_log_writes_total", "Durable writes of the log."},
    {"group_log_writes", "As dongting_group_log_writes_total."},
    {"group_log_writes_slow_total", "Of them, those that took over 10 ms."},
    {"group_log_writes_over_10ms", "As dongting_group_log_writes_slow_total."},
    {"group_log_write_seconds_total", "Time that durable writes of the log took."},
    {"group_log_write_us", "As dongting_group_log_write_seconds_total, in microseconds."},
    // A group: its disk and its copies.
    {"group_disk_ok", "1: the disk of the group works."},
    {"group_disk_full", "1: the disk is full."},
    {"group_repairing", "1: the log lost entries and gets them from the others."},
    {"group_astray", "1: the state differed from the others' and comes anew."},
    {"group_repairs_total", "Logs and states that were mended from the others."},
    {"group_snapshot_index", "Last entry in the newest snapshot, 0: there is none."},
    {"group_snapshot_bytes", "Size of the newest snapshot."},
    {"group_snapshot_timestamp_seconds", "When this process took or got its newest snapshot."},
    {"group_backup_timestamp_seconds", "When somebody last fetched a whole snapshot from here."},
    // A group: its state.
    {"group_nodes", "Keys and directories."},
    {"group_bytes", "Bytes of their names and values."},
    {"group_memory_bytes", "Memory that the state takes."},
    {"group_sessions", "Open sessions."},
    {"group_lock_contenders", "Who holds a lock or waits for one."},
    {"group_quotas", "Quotas in force."},
    {"group_quotas_near", "Quotas of which so much is used that they warn."},
    {"group_quota_use_ratio", "How much is used of the quota that is nearest to be full."},
    {"group_watches", "Watches at this node."},
    {"group_watch_streams", "Connections with watches."},
    {"group_watch_lag", "Entries that the slowest watcher is behind."},
    {"group_history_bytes", "Memory that the last changes take."},
    {"group_history_from", "Entry from which on changes are known."},
};

const char *metrics_help (const char *name)
{
    for (size_t i = 0; i < sizeof s_rows / sizeof *s_rows; i++) {
        if (strcmp (s_rows[i].name, name) == 0) {
            return s_rows[i].help;
        }
    }
    return "A number that the group's state machine tells.";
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
