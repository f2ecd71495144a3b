# Prometheus alerting rules, explained in docs/operate/MONITORING.md. They expect a scrape job named dongting (see
# monitoring/README.md). Severity `page` needs attention now; `ticket` needs attention this week.
groups:
  - name: dongting
    rules:
      - alert: DongtingNodeDown
        expr: up{job="dongting"} == 0 or dongting_up == 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} is down or does not answer its clients"
          description: "Start the node, or replace it. See docs/operate/CLUSTER.md."

      - alert: DongtingNotReady
        expr: dongting_ready == 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} hosts a Raft group that is not ready to serve requests"
          description: "The node's /readyz page gives the reason. See docs/operate/TROUBLESHOOTING.md."

      - alert: DongtingNobodyLeads
        expr: max by (group) (dongting_group_leader) == 0
        for: 30s
        labels: {severity: page}
        annotations:
          summary: "Group {{ $labels.group }} has no leader, so writes and linearizable reads fail"
          description: "Check that a majority of the voters are running and can reach each other. See docs/operate/TROUBLESHOOTING.md."

      # Only one node reports the health of the whole cluster. If none does, DongtingNoReconciler or
      # DongtingHealthUnknown fires.
      - alert: DongtingGroupsUnavailable
        expr: max(dongting_cluster_groups_unavailable) > 0
        for: 30s
        labels: {severity: page}
        annotations:
          summary: "{{ $value }} groups have no quorum or no leader"
          description: "Run dtctl cluster to find them, and start their nodes. See docs/operate/TROUBLESHOOTING.md."

      - alert: DongtingNoFailureTolerated
        expr: max(dongting_cluster_groups_degraded) > 0 and min(dongting_cluster_failures_tolerated) == 0
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "Replicas are not healthy, and one more failed node can make a group unavailable"
          description: "Run dtctl cluster, then start or replace the nodes that it names. See docs/operate/CLUSTER.md."

      - alert: DongtingGroupsDegraded
        expr: max(dongting_cluster_groups_degraded) > 0 unless min(dongting_cluster_failures_tolerated) == 0
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $value }} groups have a replica that is not healthy"
          description: "Run dtctl cluster, then start or replace the nodes that it names. See docs/operate/CLUSTER.md."

      - alert: DongtingClusterNodesDown
        expr: max(dongting_cluster_nodes_down) > 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $value }} nodes that have replicas do not answer the reconciler"
          description: "Run dtctl node ls, then start or replace the nodes that are down. See docs/operate/CLUSTER.md."

      - alert: DongtingZoneRisk
        expr: max(dongting_cluster_groups_at_zone_risk) > 0
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "The loss of one zone would stop {{ $value }} groups"
          description: "Run dtctl balance to spread their voters over the zones. See docs/operate/CLUSTER.md."

      - alert: DongtingNoReconciler
        expr: max(dongting_cluster_has_reconciler) == 0
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "The catalog has no reconciler, so plans do not advance and the cluster's health is not known"
          description: "Start the nodes that are down, or run dtctl catalog rebuild if they are lost. See docs/operate/CLUSTER.md."

      - alert: DongtingHealthUnknown
        expr: max(dongting_cluster_health_known) == 0 unless max(dongting_cluster_has_reconciler) == 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "No node that Prometheus scrapes reports the health of the whole cluster"
          description: "Scrape every node, finish any upgrade, and add new nodes that host groups. See docs/operate/MONITORING.md."

      - alert: DongtingPlanFailed
        expr: time() - (max(dongting_cluster_plan_failed_timestamp_seconds) > 0) < 86400
        labels: {severity: ticket}
        annotations:
          summary: "A plan failed {{ $value | humanizeDuration }} ago"
          description: "Run dtctl plan ls to see why, and submit it again. See docs/operate/CLUSTER.md."

      # The ranges bridge a change of the reconciler.
      - alert: DongtingPlanStuck
        expr: |
          max(max_over_time(dongting_cluster_plans_running[2m])) > 0
          unless max(max_over_time(dongting_cluster_plan_steps_done[5m])) > min(min_over_time(dongting_cluster_plan_steps_done[5m]))
        for: 25m
        labels: {severity: ticket}
        annotations:
          summary: "A plan has not completed a step for half an hour"
          description: "Run dtctl plan ls to see what it waits for. See docs/operate/CLUSTER.md."

      - alert: DongtingLeaderChanges
        expr: max by (group) (increase(dongting_group_leader_changes_total[15m])) > 3
        labels: {severity: ticket}
        annotations:
          summary: "Group {{ $labels.group }} has changed its leader more than 3 times in 15 minutes"
          description: "Run dtctl slow to look for disk or network stalls. See docs/operate/TROUBLESHOOTING.md."

      - alert: DongtingRequestsSlow
        expr: histogram_quantile(0.99, sum by (le, instance, operation) (rate(dongting_request_duration_seconds_bucket{operation!~"snapshot_.*|config_.*|group_.*|transfer_leader"}[5m]))) > 0.5
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "The p99 latency of {{ $labels.operation }} on {{ $labels.instance }} is over 500 ms"
          description: "Run dtctl slow to see where the time is spent. See docs/operate/TROUBLESHOOTING.md."

      - alert: DongtingRequestsRefused
        expr: rate(dongting_requests_busy_total[5m]) > 1
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} is refusing requests with BUSY"
          description: "Find the client that sends too many requests, or reduce the load on the node. See docs/operate/TROUBLESHOOTING.md."

      - alert: DongtingMemberBehind
        expr: dongting_group_member_behind_entries > 10000
        for: 2m
        labels: {severity: ticket}
        annotations:
          summary: "Node {{ $labels.member }} is {{ $value }} entries behind in group {{ $labels.group }}"
          description: "Check whether the node is down, or whether its disk or network is too slow. See docs/operate/TROUBLESHOOTING.md."

      - alert: DongtingDiskBad
        expr: dongting_group_disk_full == 1 or dongting_group_disk_ok == 0
        labels: {severity: page}
        annotations:
          summary: "The disk of group {{ $labels.group }} on {{ $labels.instance }} is full, has stalled or has failed"
          description: "Free disk space, or check the disk. See docs/operate/TROUBLESHOOTING.md."

      # The range keeps the alert firing while space is freed and filled again.
      - alert: DongtingNodeCannotWrite
        expr: min by (instance) (min_over_time(dongting_group_writes_ok[2m])) == 0
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} cannot store all writes"
          description: "Run dtctl cluster to see why. See docs/operate/TROUBLESHOOTING.md."

      - alert: DongtingDiskFillsUp
        expr: dongting_disk_free_bytes / dongting_disk_size_bytes < 0.1
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} has only {{ $value | humanizePercentage }} of its disk free"
          description: "Free disk space, or enlarge the disk. See docs/operate/TROUBLESHOOTING.md."

      - alert: DongtingDiskSlow
        expr: rate(dongting_log_write_duration_seconds_sum[5m]) / rate(dongting_log_write_duration_seconds_count[5m]) > 0.01
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "A durable write on {{ $labels.instance }} takes {{ $value | humanizeDuration }} on average"
          description: "Check the disk and other programs that use it. See docs/operate/TROUBLESHOOTING.md."

      - alert: DongtingMemoryFillsUp
        expr: dongting_memory_bytes / dongting_memory_max_bytes > 0.8
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of memory-max"
          description: "Remove keys, or raise memory-max and restart the node. At the limit, writes that add data fail with NO_MEMORY. See docs/operate/TROUBLESHOOTING.md."

      - alert: DongtingQuotaNear
        expr: max by (group) (dongting_group_quotas_near) > 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "A quota in group {{ $labels.group }} is almost full"
          description: "Run dtctl quota show --near, then remove keys or raise the quota."

      - alert: DongtingTransactionInDoubt
        expr: max by (group) (dongting_group_holds_in_doubt) > 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "Transactions in doubt block paths in group {{ $labels.group }}"
          description: "Run dtctl transactions, and restore the quorum of the home group that it names. See docs/operate/TROUBLESHOOTING.md."

      - alert: DongtingTransactionBroken
        expr: max by (group) (dongting_group_broken_promises_total) > 0
        labels: {severity: page}
        annotations:
          summary: "A part of a committed transaction has failed in group {{ $labels.group }}"
          description: "This is a bug. The node's log names the entry. See docs/operate/TROUBLESHOOTING.md."

      - alert: DongtingWatchersBehind
        expr: dongting_group_watch_lag > 10000
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "A watcher on {{ $labels.instance }} is {{ $value }} entries behind"
          description: "Run dtctl watch --list to find the slow client. See docs/operate/TROUBLESHOOTING.md."

      # A group's last backup is the later of its own snapshot and a complete backup that any node knows of. If there
      # was no complete backup, the time counts from the creation of the cluster. A time in the future is ignored.
      - alert: DongtingBackupOld
        expr: |
          time() - max by (group) (
            max_over_time(dongting_group_backup_timestamp_seconds[30d])
            or 0 * max by (group) (dongting_group_up) + on () group_left () (
              max(max_over_time(dongting_cluster_backup_timestamp_seconds[1d]) > 0 < time() + 3600)
              or min(dongting_cluster_created_timestamp_seconds)
            )
          ) > 7 * 86400
          and on (group) dongting_group_up
        for: 1h
        labels: {severity: ticket}
        annotations:
          summary: "Group {{ $labels.group }} has not been backed up for {{ $value | humanizeDuration }}"
          description: "Take a backup, or set backup-dir. See docs/operate/BACKUP.md."

      - alert: DongtingBackupFails
        expr: dongting_scheduled_backup_failing == 1 or dongting_scheduled_backup_overdue_seconds > 6 * 3600
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "The scheduled backups of {{ $labels.instance }} are failing or do not finish"
          description: "The node's log gives the cause. See docs/operate/BACKUP.md."

      - alert: DongtingRepaired
        expr: increase(dongting_group_repairs_total[1h]) > 0
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} lost data of group {{ $labels.group }} and recovered it from other nodes"
          description: "The cluster has lost nothing. Check this node's machine for disk or RAM faults. See docs/operate/TROUBLESHOOTING.md."

      - alert: DongtingMessagesDamaged
        expr: dongting_group_topic_damaged_files > 0
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} cannot repair {{ $value }} message files of group {{ $labels.group }}"
          description: "Start the group's other nodes, and read this node's log. See docs/operate/TROUBLESHOOTING.md."

      - alert: DongtingMessagesRepaired
        expr: increase(dongting_group_topic_repaired_blocks_total[1h]) > 0
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} repaired message files of group {{ $labels.group }} from other nodes"
          description: "Check this node's disk. See docs/operate/TROUBLESHOOTING.md."

      # The range keeps the alert firing while retention frees space and publishers fill it again.
      - alert: DongtingPublishesRefused
        expr: max by (group) (max_over_time(dongting_group_topic_low_disk_node[5m])) > 0
        labels: {severity: page}
        annotations:
          summary: "Group {{ $labels.group }} refuses publishes because the disk of node {{ $value }} is nearly full"
          description: "Trim or remove a topic, or add disk space. See docs/operate/TROUBLESHOOTING.md."

      # A queue is left out, because it can have its own copies of deleted messages.
      - alert: DongtingConsumerOvertaken
        expr: max by (group, topic, consumer) (dongting_topic_consumer_lag_messages - ignoring (consumer) group_left () dongting_topic_messages unless dongting_queue_blocked) > 0
        labels: {severity: ticket}
        annotations:
          summary: "{{ $value }} messages of {{ $labels.topic }} were deleted before {{ $labels.consumer }} read them"
          description: "Move or remove the consumer, and check the topic's retention. See docs/operate/MONITORING.md."

      # The group's total stands in if no queue with dead letters is reported by name.
      - alert: DongtingDeadLetters
        expr: >-
          max by (group, topic, consumer) (max_over_time(dongting_queue_dead_letters[2m])) > 0
          or on (group) max by (group) (dongting_group_queue_dead_letters) > 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "There are {{ $value }} dead letters in {{ if $labels.topic }}the queue {{ $labels.consumer }} of {{ $labels.topic }}{{ else }}group {{ $labels.group }}{{ end }}"
          description: "Read their causes with dtctl queue dead, then redrive or discard them. See docs/operate/TROUBLESHOOTING.md."

      # A queue's series move with the leader, so increase() would overlook a rise during an election.
      - alert: DongtingQueueMissedMessages
        expr: >-
          max by (group, topic, consumer) (dongting_queue_missed_total)
          - min by (group, topic, consumer) (min_over_time(dongting_queue_missed_total[1h])) > 0
          or on (group) max by (group) (dongting_group_queue_missed_messages)
          - min_over_time(max by (group) (dongting_group_queue_missed_messages)[1h:1m]) > 0
        labels: {severity: ticket}
        annotations:
          summary: "{{ $value }} messages were deleted before {{ if $labels.topic }}the queue {{ $labels.consumer }} of {{ $labels.topic }}{{ else }}a queue in group {{ $labels.group }}{{ end }} finished them"
          description: "Add workers, or lengthen the topic's retention. See docs/operate/TROUBLESHOOTING.md."

      - alert: DongtingQueueBlocked
        expr: max by (group, topic, consumer) (max_over_time(dongting_queue_blocked[2m])) >= 3
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "The queue {{ $labels.consumer }} of {{ $labels.topic }} has reached a limit and starts no new jobs"
          description: "dtctl queue show names the limit. Redrive or discard dead letters, or finish the jobs that others wait for. See docs/operate/TROUBLESHOOTING.md."

      # The ranges bridge a change of leader. A paused queue has the value 1 in dongting_queue_blocked.
      - alert: DongtingQueueStalled
        expr: >-
          min by (group, topic, consumer) (min_over_time(dongting_topic_consumer_lag_messages[5m])) > 0
          and max by (group, topic, consumer) (max_over_time(dongting_queue_acknowledged_total[5m]))
          == min by (group, topic, consumer) (min_over_time(dongting_queue_acknowledged_total[5m]))
          unless on (group, topic, consumer) dongting_queue_blocked == 1
        for: 25m
        labels: {severity: ticket}
        annotations:
          summary: "The queue {{ $labels.consumer }} of {{ $labels.topic }} has {{ $value }} unfinished messages and makes no progress"
          description: "Check that its workers run and succeed. See docs/operate/TROUBLESHOOTING.md."

      # Only the leader counts, because a restarted follower replays old reloads from its log.
      - alert: DongtingFeedReloaded
        expr: max by (group) (increase(dongting_group_topic_feed_reloads_total[1h]) and dongting_group_role_leader == 1) > 0
        labels: {severity: ticket}
        annotations:
          summary: "A change feed in group {{ $labels.group }} got a reload message instead of the changes of a large write"
          description: "Check that the feed's readers have read the subtree again. See docs/operate/MONITORING.md."

      # Kubernetes compacts every 5 minutes, up to a revision that is 5 minutes old, so it needs 10 minutes.
      # Only groups whose history-bytes-max was raised have a saved history.
      - alert: DongtingHistoryShort
        expr: min by (group) (dongting_group_history_age_seconds and dongting_group_history_full == 1 and dongting_group_history_saved == 1) < 600
        for: 1m
        labels: {severity: ticket}
        annotations:
          summary: "Group {{ $labels.group }} keeps only {{ $value | humanizeDuration }} of history, because its size limit drops changes that nobody has compacted"
          description: "Raise the group's history-bytes-max. See docs/operate/MONITORING.md."

      - alert: DongtingTopicsLeftOut
        expr: dongting_topic_series_complete == 0
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "The metrics of {{ $labels.instance }} lack some topics or consumers"
          description: "Raise metrics-topic-series. See docs/operate/MONITORING.md."

      - alert: DongtingFeedStopped
        expr: max by (group) (dongting_group_topic_feeds_stopped) > 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $value }} change feeds in group {{ $labels.group }} have stopped for lack of a permission"
          description: "The nodes' logs name them. Grant the permission, or set the source again. See docs/operate/MONITORING.md."

      - alert: DongtingTimersHeld
        expr: max by (group) (dongting_group_topic_timers_held) > 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $value }} timers or schedules in group {{ $labels.group }} are held for lack of a permission"
          description: "Grant the permission, or run dtctl timer resume. See docs/operate/MONITORING.md."

      # A schedule that waits tries again at least once a minute.
      - alert: DongtingSchedulesWait
        expr: max by (group) (increase(dongting_group_topic_schedule_waits_total[3m])) > 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "Schedules in group {{ $labels.group }} wait for space or for their principal's limit on writes"
          description: "The leader's log says why. Trim the topic, or raise the quota or the limit. See docs/operate/MONITORING.md."

      - alert: DongtingClocksDiffer
        expr: dongting_group_clocks_ok == 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "The clocks of the members of group {{ $labels.group }} run at different rates"
          description: "Check time synchronization on the nodes named in the leader's log."

      - alert: DongtingClockJumped
        expr: dongting_clock_jump_seconds > 0
        labels: {severity: ticket}
        annotations:
          summary: "The wall clock of {{ $labels.instance }} has jumped, or is behind another node's"
          description: "Timers for a time of day may fire early or late. Check time synchronization; dtctl cluster names the nodes."

      - alert: DongtingRefusedConnections
        expr: rate(dongting_connections_refused_total[5m]) > 1 or rate(dongting_connections_unencrypted_total[5m]) > 1
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} is refusing unauthenticated or unencrypted connections"
          description: "The node's log lists the addresses and public keys of the refused clients. See docs/operate/SECURITY.md."

      - alert: DongtingInsecure
        expr: dongting_insecure == 1
        labels: {severity: ticket}
        annotations:
          summary: "Any client that can reach {{ $labels.instance }} has full access"
          description: "Set up a cluster key, and set allow-plain to none. See docs/operate/SECURITY.md."

      - alert: DongtingSnapshotRejected
        expr: dongting_snapshot_alarms > 0
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} has rejected a snapshot that it cannot load"
          description: "Its log grows, and backups may fail. The node's log says why. See docs/operate/TROUBLESHOOTING.md."

      - alert: DongtingSettingAlarm
        expr: dongting_setting_alarms > 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} serves without a setting that it cannot use"
          description: "`dtctl cluster` names the setting, and the node's log says why. See docs/operate/RUNNING.md."

      - alert: DongtingOriginConflict
        expr: dongting_group_origin_conflict > 0
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} refuses node {{ $value }}, whose log of group {{ $labels.group }} has another origin"
          description: "The nodes were not all restored from the same backup. See docs/operate/TROUBLESHOOTING.md."

      - alert: DongtingRulesStale
        expr: dongting_rules_stale == 1
        for: 5m
        labels: {severity: page}
        annotations: {summary: "{{ $labels.instance }} may enforce outdated access rules; check the node's `members` setting"}

      - alert: DongtingAuditFails
        expr: dongting_audit_failing == 1 or increase(dongting_audit_lines_lost_total[1h]) > 0
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} cannot write its audit file, or has lost audit lines"
          description: "Free disk space for the audit file, and check its permissions."

      - alert: DongtingLogLinesLost
        expr: increase(dongting_log_lines_lost_total[1h]) > 0
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} is dropping log lines"
          description: "Check the log file, or the program that reads the node's standard error. See docs/operate/MONITORING.md."
