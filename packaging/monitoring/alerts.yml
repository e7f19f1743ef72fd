# Prometheus alert rules. Scrape each cluster as one job whose name contains "quorate".
# `runbook` is a path in the repository, in the tarball, and under /usr/share/doc/quorate.
groups:
  - name: quorate-platform
    rules:
      - alert: QuorateClusterDown
        expr: max by (job) (up{job=~".*quorate.*"}) == 0 or absent(up{job=~".*quorate.*"})
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Prometheus cannot scrape any member of a cluster.
          runbook: docs/operating/failures.md#failure-modes

      - alert: QuorateNoLeader
        expr: max by (job, service) (quorate_service_has_leader) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.service }} has no leader in {{ $labels.job }}, so writes fail."
          runbook: docs/operating/troubleshooting.md#messages

      - alert: QuorateMemberDown
        expr: up{job=~".*quorate.*"} == 0 and on (job) up == 1
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is down. The cluster may not tolerate another failure."
          runbook: docs/operating/failures.md#failure-modes

      - alert: QuorateMemberNotServing
        expr: quorate_service_serving == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not serve the clients of {{ $labels.service }}."
          runbook: docs/operating/failures.md#a-member-that-is-behind

      - alert: QuorateMemberDisconnected
        expr: min by (job) (etcd_network_active_peers{job=~".*quorate.*"}) == 0 unless on (job) up == 0
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: "Members of {{ $labels.job }} are not connected. The network is partitioned, or a member has lost its data."
          runbook: docs/operating/troubleshooting.md#messages

      - alert: QuorateMemberRestarting
        expr: changes(process_start_time_seconds{job=~".*quorate.*"}[15m]) >= 5
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has restarted at least five times in 15 minutes. Check its log."
          runbook: docs/operating/failures.md#failure-modes

      - alert: QuorateRestartBlocked
        expr: quorate_restart_blocked == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} would not come back after a restart. quorate doctor names the file."
          runbook: docs/operating/monitoring.md#certificates-and-configuration-files

      - alert: QuorateCertificateExpiring
        expr: quorate_certificate_expiry_timestamp_seconds - time() < 30 * 86400
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.file }} on {{ $labels.instance }} expires within 30 days, or has expired."
          runbook: docs/operating/monitoring.md#certificates-and-configuration-files

      - alert: QuorateFrequentElections
        expr: max by (job) (increase(etcd_server_leader_changes_seen_total{job=~".*quorate.*"}[15m])) > 5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The leader of {{ $labels.job }} changes frequently. quorate doctor has the causes."
          runbook: docs/operating/failures.md#repeated-elections

      - alert: QuorateSlowDisk
        expr: histogram_quantile(0.99, rate(etcd_disk_wal_fsync_duration_seconds_bucket{job=~".*quorate.*"}[5m])) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The p99 latency of WAL syncs on {{ $labels.instance }} is above 500 ms."
          runbook: docs/operating/hardware.md#disk

      - alert: QuorateLogRepairStalled
        expr: quorate_groups_in_repair > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has a damaged log, and is still waiting for repair from its peers."
          runbook: docs/operating/failures.md#damaged-log

      - alert: QuorateRollbackRepairStalled
        expr: quorate_disk_rolled_back > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} was rolled back, and its repair is still waiting."
          runbook: docs/operating/disaster-recovery.md#if-no-leader-is-elected

      - alert: QuorateHistoryForked
        expr: quorate_quarantined + quorate_diverged_peers > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has other data than some of its peers."
          runbook: docs/operating/disaster-recovery.md#after-a-fork

      - alert: QuorateReplicasDiffer
        expr: increase(quorate_replica_mismatches_total[1h]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} took part in a comparison that found different data on the members."
          runbook: docs/operating/failures.md#data-inconsistency

      - alert: QuorateResourceNearlyFull
        expr: quorate_resource_nearly_full > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is running out of {{ $labels.resource }}."
          runbook: docs/operating/monitoring.md#full-resources

      - alert: QuorateResourceFull
        expr: quorate_resource_full > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has run out of {{ $labels.resource }}, and may refuse writes or clients."
          runbook: docs/operating/monitoring.md#full-resources

      - alert: QuorateAuditRecordsDropped
        expr: increase(quorate_audit_dropped_records_total{reason!="rate_limited"}[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has dropped audit records ({{ $labels.reason }})."
          runbook: docs/operating/audit-log.md#dropped-records
      - alert: QuorateClientMemoryExhausted
        expr: increase(quorate_client_memory_cut_offs_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} disconnects clients to stay within --max-client-memory-bytes."
          runbook: docs/reference/limits.md#total-client-memory

  - name: quorate-etcd
    rules:
      - alert: QuorateEtcdQuotaNearlyFull
        expr: max by (job) (etcd_mvcc_db_total_size_in_bytes{job=~".*quorate.*"} / (etcd_server_quota_backend_bytes > 0)) > 0.8
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The database of {{ $labels.job }} uses more than 80% of its quota."
          runbook: docs/operating/disk-and-memory.md#space-quota

      - alert: QuorateEtcdNoSpace
        expr: max by (job) (etcd_debugging_server_alarms{job=~".*quorate.*", alarm_type="NOSPACE"}) > 0
        labels: {severity: critical}
        annotations:
          summary: "The NOSPACE alarm is active in {{ $labels.job }}, so etcd writes fail."
          runbook: docs/operating/disk-and-memory.md#space-quota

      - alert: QuorateEtcdCorrupt
        expr: max by (job) (etcd_debugging_server_alarms{job=~".*quorate.*", alarm_type="CORRUPT"}) > 0
        labels: {severity: critical}
        annotations:
          summary: "The members of {{ $labels.job }} have different data, so etcd writes fail."
          runbook: docs/operating/failures.md#data-inconsistency

      - alert: QuorateEtcdRequestsFailing
        expr: |
          sum by (job) (rate(grpc_server_handled_total{job=~".*quorate.*", grpc_type="unary", grpc_code=~"Unavailable|DeadlineExceeded|Internal"}[5m]))
            / sum by (job) (rate(grpc_server_handled_total{job=~".*quorate.*", grpc_type="unary"}[5m])) > 0.05
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "More than 5% of the etcd requests to {{ $labels.job }} fail or time out."
          runbook: docs/operating/troubleshooting.md#messages

  - name: quorate-zookeeper
    rules:
      - alert: QuorateZooKeeperRejectsConnections
        expr: rate(connection_rejected{job=~".*quorate.*"}[5m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} rejects ZooKeeper clients because a connection limit is reached."
          runbook: docs/reference/limits.md#zookeeper-client-port

  - name: quorate-ranges
    rules:
      - alert: QuorateRangesUnavailable
        expr: max by (job, key_space) (quorate_ranges_unwell{problem=~"no_majority|no_leader|lost_child"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Ranges of the {{ $labels.key_space }} keyspace in {{ $labels.job }} have no quorum or no leader."
          runbook: docs/ranges/operations.md#monitoring

      - alert: QuorateRangesUnderReplicated
        expr: max by (job, key_space) (quorate_ranges_unwell{problem="few_replicas"}) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "Ranges of the {{ $labels.key_space }} keyspace in {{ $labels.job }} have had too few replicas for an hour."
          runbook: docs/ranges/operations.md#node-failure

  - name: quorate-transactions
    rules:
      - alert: QuorateGarbageCollectionBlocked
        expr: max by (job) (quorate_txn_safe_point_overdue_seconds) > 3600
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The GC safe point of {{ $labels.job }} is more than an hour overdue, so disk usage grows."
          runbook: docs/ranges/transactions.md#monitoring

  - name: quorate-backups
    rules:
      - alert: QuorateBackupFailing # looks back, because a repository that is too small fails and succeeds in turns
        expr: max by (job, task) (avg_over_time(quorate_backup_failing[10m])) > 0.25
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The backup of {{ $labels.job }} fails at the task {{ $labels.task }}. quorate doctor has the reason."
          runbook: docs/operating/backups.md#monitoring
      - alert: QuorateBackupOverdue # looks back a week, because a restarted member knows of no backup
        expr: >
          time() - max by (job, service) (max_over_time(quorate_backup_restorable_timestamp_seconds[7d]))
          > (max by (job, service) (max_over_time(quorate_backup_max_age_seconds[7d])) > 0)
        labels: {severity: warning}
        annotations:
          summary: "The last restorable point of {{ $labels.service }} in {{ $labels.job }} is too old."
          runbook: docs/operating/backups.md#monitoring
