# Prometheus alerting rules, explained in docs/MONITORING.md. They expect a scrape job named dongting (see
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
          description: "Start the node, or replace it. See docs/CLUSTER.md."

      - alert: DongtingNotReady
        expr: dongting_ready == 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} hosts a Raft group that is not ready to serve requests"
          description: "The node's /readyz page gives the reason. See docs/TROUBLESHOOTING.md."

      - alert: DongtingNobodyLeads
        expr: max by (group) (dongting_group_leader) == 0
        for: 30s
        labels: {severity: page}
        annotations:
          summary: "Group {{ $labels.group }} has no leader, so writes and linearizable reads fail"
          description: "Check that a majority of the voters are running and can reach each other. See docs/TROUBLESHOOTING.md."

      - alert: DongtingLeaderChanges
        expr: max by (group) (increase(dongting_group_leader_changes_total[15m])) > 3
        labels: {severity: ticket}
        annotations:
          summary: "Group {{ $labels.group }} has changed its leader more than 3 times in 15 minutes"
          description: "Run dtctl slow to look for disk or network stalls. See docs/TROUBLESHOOTING.md."

      - alert: DongtingRequestsSlow
        expr: histogram_quantile(0.99, sum by (le, instance, operation) (rate(dongting_request_duration_seconds_bucket{operation!~"snapshot_.*|config_.*|group_.*|transfer_leader"}[5m]))) > 0.5
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "The p99 latency of {{ $labels.operation }} on {{ $labels.instance }} is over 500 ms"
          description: "Run dtctl slow to see where the time is spent. See docs/TROUBLESHOOTING.md."

      - alert: DongtingRequestsRefused
        expr: rate(dongting_requests_busy_total[5m]) > 1
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} is refusing requests with BUSY"
          description: "Find the client that sends too many requests, or reduce the load on the node. See docs/TROUBLESHOOTING.md."

      - alert: DongtingMemberBehind
        expr: dongting_group_member_behind_entries > 10000
        for: 2m
        labels: {severity: ticket}
        annotations:
          summary: "Node {{ $labels.member }} is {{ $value }} entries behind in group {{ $labels.group }}"
          description: "Check whether the node is down, or whether its disk or network is too slow. See docs/TROUBLESHOOTING.md."

      - alert: DongtingDiskBad
        expr: dongting_group_disk_full == 1 or dongting_group_disk_ok == 0
        labels: {severity: page}
        annotations:
          summary: "The disk of group {{ $labels.group }} on {{ $labels.instance }} is full, has stalled or has failed"
          description: "Free disk space, or check the disk. See docs/TROUBLESHOOTING.md."

      - alert: DongtingDiskFillsUp
        expr: dongting_disk_free_bytes / dongting_disk_size_bytes < 0.1
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} has only {{ $value | humanizePercentage }} of its disk free"
          description: "Free disk space, or enlarge the disk. See docs/TROUBLESHOOTING.md."

      - alert: DongtingDiskSlow
        expr: rate(dongting_log_write_duration_seconds_sum[5m]) / rate(dongting_log_write_duration_seconds_count[5m]) > 0.01
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "A durable write on {{ $labels.instance }} takes {{ $value | humanizeDuration }} on average"
          description: "Check the disk and other programs that use it. See docs/TROUBLESHOOTING.md."

      - alert: DongtingMemoryFillsUp
        expr: dongting_memory_bytes / dongting_memory_max_bytes > 0.8
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of memory-max"
          description: "Remove keys, or raise memory-max and restart the node. At the limit, writes that add data fail with NO_MEMORY. See docs/TROUBLESHOOTING.md."

      - alert: DongtingQuotaNear
        expr: max by (group) (dongting_group_quotas_near) > 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "A quota in group {{ $labels.group }} is almost full"
          description: "Run dtctl quota show --near, then remove keys or raise the quota."

      - alert: DongtingWatchersBehind
        expr: dongting_group_watch_lag > 10000
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "A watcher on {{ $labels.instance }} is {{ $value }} entries behind"
          description: "Run dtctl watch --list to find the slow client. See docs/TROUBLESHOOTING.md."

      - alert: DongtingBackupOld
        expr: time() - max by (group) (max_over_time(dongting_group_backup_timestamp_seconds[30d])) > 7 * 86400
        for: 1h
        labels: {severity: ticket}
        annotations:
          summary: "Group {{ $labels.group }} has not been backed up for {{ $value | humanizeDuration }}"
          description: "Take a backup. See docs/BACKUP.md."

      - alert: DongtingRepaired
        expr: increase(dongting_group_repairs_total[1h]) > 0
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} lost data of group {{ $labels.group }} and recovered it from other nodes"
          description: "The cluster has lost nothing. Check this node's machine for disk or RAM faults. See docs/TROUBLESHOOTING.md."

      - alert: DongtingClocksDiffer
        expr: dongting_group_clocks_ok == 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "The clocks of the members of group {{ $labels.group }} run at different rates"
          description: "Check time synchronization on the nodes named in the leader's log."

      - alert: DongtingRefusedConnections
        expr: rate(dongting_connections_refused_total[5m]) > 1 or rate(dongting_connections_unencrypted_total[5m]) > 1
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} is refusing unauthenticated or unencrypted connections"
          description: "The node's log lists the addresses and public keys of the refused clients. See docs/SECURITY.md."

      - alert: DongtingInsecure
        expr: dongting_insecure == 1
        labels: {severity: ticket}
        annotations:
          summary: "Any client that can reach {{ $labels.instance }} has full access"
          description: "Set up a cluster key. See docs/SECURITY.md."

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
          description: "Check the log file, or the program that reads the node's standard error. See docs/MONITORING.md."
