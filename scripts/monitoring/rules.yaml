# Alerts on the metrics of Lockstep, for rule_files of Prometheus.
# Give the nodes of each deployment a job of their own, whose name begins with lockstep.
# Page a person for the severity critical. docs/monitoring.md lists those alerts.
groups:
  - name: lockstep-nodes
    rules:
      - alert: LockstepNodeDown
        expr: 'up{job=~"lockstep.*"} == 0'
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.instance }} is unreachable."
          runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/runbooks.md#one-node-is-gone
      - alert: LockstepNoLeader
        expr: max by (job) (lockstep_raft_leader_known) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No node knows a leader. Failovers and volume changes are impossible until quorum is restored."
          runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/runbooks.md#there-is-no-leader
      - alert: LockstepNoVoterToSpare
        expr: max by (job) (lockstep_raft_failure_tolerance) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Losing one more voter would break the quorum and stop all changes."
          runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/runbooks.md#one-node-is-gone
      - alert: LockstepSiteNotSpared
        expr: |
          max by (job, site) (lockstep_raft_survives_site) == 0
          and
          max by (job, site) (max_over_time(lockstep_raft_survives_site[1d])) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The loss of site {{ $labels.site }} would now break the quorum. Earlier today it would not."
          runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/monitoring.md#check-failover-readiness
      - alert: LockstepNodeNotReady
        expr: lockstep_ready == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.instance }} is not ready to serve. lockstep status says why."
          runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/runbooks.md#states-of-a-member
      - alert: LockstepDiskHangs
        expr: lockstep_disk_stalled == 1
        labels: {severity: warning}
        annotations:
          summary: "The disk of node {{ $labels.instance }} does not answer."
          runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/runbooks.md#when-an-agent-does-not-start-or-ends-by-itself
      - alert: LockstepDiskFills
        expr: lockstep_disk_free_bytes < 4 * lockstep_disk_reserve_bytes
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.instance }} has {{ $value | humanize1024 }}B left on disk. It will soon refuse new volumes."
          runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/runbooks.md#when-an-agent-does-not-start-or-ends-by-itself
      - alert: LockstepErrors
        expr: |
          sum by (job) (rate(lockstep_http_request_duration_seconds_count{code=~"5..", route!~"/readyz|/healthcheck|/internal/.*"}[5m]))
          /
          sum by (job) (rate(lockstep_http_request_duration_seconds_count{route!~"/readyz|/healthcheck|/internal/.*"}[5m]))
          > 0.05
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the requests fail."
          runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/monitoring.md#logs
  - name: lockstep-clusters
    rules:
      - alert: LockstepClusterDown
        expr: |
          max by (job, cluster) (lockstep_cluster_members{state="current"}) == 0
          or
          max by (job, cluster) (lockstep_site_state{state="lost"})
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Cluster {{ $labels.cluster }} is down: its active site is lost, or no member works. lockstep status says what to do."
          runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/failover.md#recover-from-a-site-loss
      - alert: LockstepClusterHeld
        expr: max by (job, cluster) (lockstep_cluster_held) == 1
        labels: {severity: critical}
        annotations:
          summary: "Cluster {{ $labels.cluster }} is held to prevent split brain until a failover succeeds."
          runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/runbooks.md#a-cluster-is-held
      - alert: LockstepStorageAhead
        expr: max by (job, cluster) (lockstep_cluster_ahead) == 1
        labels: {severity: warning}
        annotations:
          summary: "The storage of cluster {{ $labels.cluster }} is ahead of the Raft log. The cluster refuses failovers."
          runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/runbooks.md#the-storage-is-ahead
      - alert: LockstepDriverStuck
        expr: lockstep_driver_stuck == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Driver processes of {{ $labels.host }} cannot be killed. Failovers are blocked until the node is powered off."
          runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/runbooks.md#a-driver-is-stuck
      - alert: LockstepMembersNotCurrent
        expr: 'max by (job, cluster, state) (lockstep_cluster_members{state!="current"}) > 0'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Cluster {{ $labels.cluster }} has members in state {{ $labels.state }}: {{ $value }}."
          runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/runbooks.md#states-of-a-member
      - alert: LockstepClusterDisabled
        expr: max by (job, cluster) (lockstep_cluster_disabled) == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "Cluster {{ $labels.cluster }} takes no new volumes. After a failover, lockstep cluster enable allows them."
          runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/failover.md#fail-over
      - alert: LockstepMoveUnfinished
        expr: 'max by (job, phase) (lockstep_move{phase=~"checking|exporting"}) == 1'
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "The migration from or to Cinder has stopped in phase {{ $labels.phase }}, and users cannot write. Repeat lockstep import finish or lockstep export."
          runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/from-cinder.md#cut-over
      - alert: LockstepFailoverSlow
        expr: 'max by (job, phase) (lockstep_failovers{phase=~"draining|promoting|switching"}) > 0'
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "A failover has been {{ $labels.phase }} for ten minutes."
          runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/failover.md#phases-of-a-failover
      - alert: LockstepFailoverFailed
        expr: |
          max by (job) (lockstep_failovers{phase="failed"})
          >
          max by (job) (lockstep_failovers{phase="failed"} offset 10m)
        labels: {severity: warning}
        annotations:
          summary: "A failover has failed. lockstep history failovers list names it."
          runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/failover.md#phases-of-a-failover
      - alert: LockstepOldSiteOpen
        expr: 'max by (job, cluster, backend_id) (lockstep_cluster_old_site{state="open"}) == 1'
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Site {{ $labels.backend_id }}, which cluster {{ $labels.cluster }} has left, is back and still writable: risk of split brain."
          runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/failover.md#after-a-forced-failover
      - alert: LockstepOldSiteWaits
        expr: 'max by (job, cluster, backend_id) (lockstep_cluster_old_site{state="closed"}) == 1'
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "Site {{ $labels.backend_id }} is not replicating cluster {{ $labels.cluster }} until you run lockstep reprotect."
          runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/failover.md#after-a-forced-failover
  - name: lockstep-replication
    rules:
      - alert: LockstepTargetNotReady
        expr: max by (job, cluster, backend_id) (lockstep_replication_target_ready) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Target {{ $labels.backend_id }} of cluster {{ $labels.cluster }} is not ready. An operator sees why with lockstep failover --dry-run."
          runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/failover.md#fail-over
      - alert: LockstepSwitchedByHand
        expr: max by (job, cluster) (lockstep_cluster_stray_volumes) > 0
        labels: {severity: warning}
        annotations:
          summary: "Volumes of cluster {{ $labels.cluster }} were promoted or demoted manually, and cannot be attached. Run lockstep cluster settle."
          runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/runbooks.md#a-volume-was-switched-at-the-storage
      - alert: LockstepReplicationMisconfigured
        expr: max by (job, cluster) (lockstep_cluster_setup_faults) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The storage of cluster {{ $labels.cluster }} is misconfigured, has stalled, or lacks capacity. lockstep status shows the fault and its fix."
          runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/monitoring.md#check-failover-readiness
      - alert: LockstepPoolFull
        expr: max by (job, cluster, backend_id) (lockstep_site_full) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The pool of cluster {{ $labels.cluster }} at site {{ $labels.backend_id }} is full, and accepts no writes. lockstep status shows the cause and its fix."
          runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/runbooks.md#a-pool-is-full
      - alert: LockstepJournalsFillPool
        expr: min by (job, cluster, backend_id) (lockstep_journal_until_full_seconds) < 86400
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Replication of cluster {{ $labels.cluster }} is behind, and its journals will fill the pool at site {{ $labels.backend_id }} within a day. Then no instance can write."
          runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/runbooks.md#journals-are-filling-the-pool
      - alert: LockstepGroupUnprotected
        expr: max by (job, cluster) (lockstep_group_replications_broken) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A group of cluster {{ $labels.cluster }} is active at another site, and is not replicated from there."
          runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/monitoring.md#check-failover-readiness
      - alert: LockstepGroupLagHigh
        expr: max by (job, cluster) (lockstep_group_lag_seconds) > 300
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A group of cluster {{ $labels.cluster }} is active at another site, and its replicas are over 5 minutes behind."
          runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/monitoring.md#check-failover-readiness
      - alert: LockstepLagHigh
        expr: min by (job, cluster, backend_id) (lockstep_replication_lag_seconds) > 300
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A forced failover of cluster {{ $labels.cluster }} to {{ $labels.backend_id }} would lose the writes of the last {{ $value | humanizeDuration }}."
          runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/monitoring.md#check-failover-readiness
      - alert: LockstepPointGap
        expr: min by (job, cluster, backend_id, cause) (lockstep_points_gaps) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Instances of cluster {{ $labels.cluster }} lack a recent recovery point of all their disks at {{ $labels.backend_id }} ({{ $labels.cause }}). Type: lockstep points status"
          runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/monitoring.md#check-failover-readiness
      - alert: LockstepPointsTooRare
        expr: min by (job, cluster) (lockstep_points_too_rare) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Cluster {{ $labels.cluster }} takes recovery points less often than its settings or its RPO target need. Type: lockstep points status"
          runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/monitoring.md#check-failover-readiness
      - alert: LockstepHistoryGap
        expr: min by (job, cluster) (lockstep_points_history_gaps) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "No recovery point joins the history of some instances of cluster {{ $labels.cluster }}. Type: lockstep points status"
          runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/monitoring.md#check-failover-readiness
      - alert: LockstepRollbackStuck
        expr: min by (job, cluster) (lockstep_points_stuck_rollbacks) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Volumes of cluster {{ $labels.cluster }} are blocked, because they cannot return to their recovery point. Type: lockstep points status"
          runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/monitoring.md#check-failover-readiness
      - alert: LockstepLagUnknown
        expr: time() - max by (job, cluster, backend_id) (lockstep_replication_measured_timestamp_seconds) > 300
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The storage has not reported for {{ $value | humanizeDuration }} how {{ $labels.backend_id }} replicates cluster {{ $labels.cluster }}."
          runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/monitoring.md#check-failover-readiness
  - name: lockstep-servers
    rules:
      - alert: LockstepRunStopped
        expr: 'max by (job, cluster) (lockstep_run{state="stopped"}) == 1'
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "A run of cluster {{ $labels.cluster }} has stopped at a failed step, and instances may be down. lockstep history runs list names it."
          runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/runbooks.md#a-run-has-stopped
      - alert: LockstepRunWaiting
        expr: 'max by (job, cluster) (lockstep_run_waiting) == 1'
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "A run of cluster {{ $labels.cluster }} is retrying a step, and instances may be down. lockstep status names the fault."
          runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/runbooks.md#a-run-keeps-retrying
      - alert: LockstepGuardFaulty
        expr: 'max by (job) (lockstep_guards_faulty) > 0'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The guard of a compute host has a problem, so it may pause instances or fail to fence. lockstep guard list names it."
          runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/runbooks.md#a-guard-has-a-problem
      - alert: LockstepRunSlow
        expr: 'max by (job, cluster) (lockstep_run{state="running"}) == 1'
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "A run of cluster {{ $labels.cluster }} has been in progress for 30 minutes. lockstep history runs list names it."
          runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/runbooks.md#a-run-has-stopped
      - alert: LockstepServersBlocked
        expr: 'max by (job, cluster) (lockstep_servers_blocked) > 0'
        for: 35m
        labels: {severity: warning}
        annotations:
          summary: "Cluster {{ $labels.cluster }} has instances that a failover could not recover: {{ $value }}. lockstep instances list {{ $labels.cluster }} --mode forced says why."
          runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/runbooks.md#instances-cannot-be-recovered
      - alert: LockstepServersUnknown
        expr: 'max by (job, cluster) (lockstep_servers_unknown / lockstep_servers_checked) > 0.5'
        for: 35m
        labels: {severity: warning}
        annotations:
          summary: "It is unknown for most instances of cluster {{ $labels.cluster }} whether a failover could recover them. lockstep instances list {{ $labels.cluster }} --mode forced says why."
          runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/runbooks.md#instances-cannot-be-recovered
      - alert: LockstepServersUnchecked
        expr: 'max by (job, instance, cluster) (lockstep_servers_check_failed) == 1'
        for: 35m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.instance }} cannot query Nova for the instances of cluster {{ $labels.cluster }}. Its log says why."
          runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/runbooks.md#instances-cannot-be-recovered
  - name: lockstep-drills
    rules:
      - alert: LockstepAutoRefused
        expr: 'max by (job, cluster) (lockstep_auto_state{state="refused"}) == 1'
        labels: {severity: warning}
        annotations:
          summary: "The active site of cluster {{ $labels.cluster }} is unreachable, but the auto-failover policy is not failing over."
          runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/auto.md#when-it-alerts
      - alert: LockstepAutoDue
        expr: 'max by (job, cluster) (lockstep_auto_state{state="due"}) == 1'
        labels: {severity: warning}
        annotations:
          summary: "The auto-failover policy of cluster {{ $labels.cluster }} advises a failover."
          runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/auto.md#when-it-alerts
      - alert: LockstepAutoUnready
        expr: 'max by (job, cluster) (lockstep_auto_state{state=~"unready|disarmed|unknown"}) == 1'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The auto-failover policy of cluster {{ $labels.cluster }} could not fail over today."
          runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/auto.md#when-it-alerts
      - alert: LockstepPromiseBroken
        expr: 'max by (job, cluster, backend_id) (lockstep_promise_broken{breach="loss"}) == 1'
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "A forced failover of cluster {{ $labels.cluster }} to {{ $labels.backend_id }} would exceed the RPO target."
          runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/runbooks.md#rpo-target-or-drill-schedule-missed
      - alert: LockstepDrillFailed
        expr: 'max by (job, cluster, backend_id) (lockstep_promise_broken{breach="drill_failed"}) == 1'
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "A drill of cluster {{ $labels.cluster }} at {{ $labels.backend_id }} has failed. lockstep history drills list names it."
          runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/runbooks.md#rpo-target-or-drill-schedule-missed
      - alert: LockstepDrillOverdue
        expr: 'max by (job, cluster, backend_id) (lockstep_promise_broken{breach="drill_overdue"}) == 1'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "No drill of cluster {{ $labels.cluster }} at {{ $labels.backend_id }} has passed within the drill schedule."
          runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/runbooks.md#rpo-target-or-drill-schedule-missed
      - alert: LockstepDrillNotCleanedUp
        expr: 'max by (job, cluster) (lockstep_drill_clean_up_failing) == 1'
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "A drill of cluster {{ $labels.cluster }} cannot remove its copies. lockstep status says why."
          runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/runbooks.md#rpo-target-or-drill-schedule-missed
  - name: lockstep-verification
    rules:
      - alert: LockstepReplicaDiffers
        expr: 'max by (job, cluster) (lockstep_verification_volumes{result="differs"}) > 0'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A replica in cluster {{ $labels.cluster }} differs from its volume, and is not repaired. Run lockstep cluster verification show."
          runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/runbooks.md#a-replica-differs-from-its-volume
      - alert: LockstepSnapshotDamaged
        expr: 'max by (job, cluster) (lockstep_verification_changed_snapshots) > 0'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A failover of cluster {{ $labels.cluster }} would change the data of a snapshot. Run lockstep cluster verification show."
          runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/runbooks.md#a-replica-differs-from-its-volume
      - alert: LockstepVerificationOverdue
        expr: 'max by (job, cluster) (lockstep_verification_volumes{result="overdue"}) > 0'
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "Replicas in cluster {{ $labels.cluster }} were not verified within the period. Run lockstep cluster verification show."
          runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/runbooks.md#verification-is-overdue
      - alert: LockstepChangesNotCompared
        expr: 'max by (job, cluster) (lockstep_verification_changes_volumes{result="late"} or lockstep_verification_late_snapshots > 0) > 0'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The comparison of changed data in cluster {{ $labels.cluster }} is late. Run lockstep cluster verification show."
          runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/runbooks.md#verification-is-overdue
      - alert: LockstepVerificationTooSlow
        expr: 'max by (job, cluster) (lockstep_verification_enabled * lockstep_verification_pass_seconds / lockstep_verification_period_seconds) > 1'
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "Cluster {{ $labels.cluster }} has more data than it can verify within the period. Raise the rate or the period."
          runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/runbooks.md#verification-is-overdue
  - name: lockstep-files
    rules:
      - alert: LockstepCertificateExpires
        expr: lockstep_tls_not_after_timestamp_seconds - time() < 30 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The {{ $labels.use }} certificate of node {{ $labels.instance }} expires in {{ $value | humanizeDuration }}."
          runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/security.md#renew-certificates
      - alert: LockstepCertificateEnds
        expr: lockstep_tls_not_after_timestamp_seconds - time() < 3 * 86400
        labels: {severity: critical}
        annotations:
          summary: "The {{ $labels.use }} certificate of node {{ $labels.instance }} expires in {{ $value | humanizeDuration }}. The other nodes will then refuse it."
          runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/security.md#renew-certificates
      - alert: LockstepReloadFailed
        expr: lockstep_reload_failed == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.instance }} cannot read its new {{ $labels.files }} and uses the previous ones."
          runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/security.md#reload-certificates-tokens-and-policies
      - alert: LockstepEntriesLost
        expr: lockstep_raft_entries_lost == 1
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.instance }} had committed changes that the leader lacks."
          runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/runbooks.md#committed-entries-are-lost
      - alert: LockstepNoBackups
        expr: max by (job) (lockstep_snapshot_interval_seconds) == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "No node of {{ $labels.job }} saves state backups."
          runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/state-backups.md#scheduled-backups
      - alert: LockstepVolumeBackupFailed
        expr: max by (job) (lockstep_backup_failing_volumes) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The newest backup of some volumes in {{ $labels.job }} has failed or is not restorable."
          runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/backups.md#monitor-backups
      - alert: LockstepVolumeBackupOverdue
        expr: max by (job, schedule) (lockstep_backup_schedule_overdue_volumes) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Backup schedule {{ $labels.schedule }} has not backed up some volumes for two periods."
          runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/backups.md#monitor-backups
      - alert: LockstepVolumeBackupOnSiteOnly
        expr: max by (job, schedule) (lockstep_backup_schedule_on_site_only_volumes) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Backup schedule {{ $labels.schedule }} has no recent off-site backup of some volumes."
          runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/backups.md#monitor-backups
      - alert: LockstepVolumeLeftBackupSchedule
        expr: max by (job, schedule) (lockstep_backup_schedule_unscheduled_volumes) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Some volumes have left backup schedule {{ $labels.schedule }}, and get no backups."
          runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/backups.md#monitor-backups
      - alert: LockstepRetentionChangePending
        expr: max by (job) (lockstep_retention_delayed_changes) > 0
        labels: {severity: critical}
        annotations:
          summary: "The retention lock of {{ $labels.job }} is delaying a change that can destroy data."
          runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/ransomware.md#respond-to-a-delayed-change
      - alert: LockstepRetainedVolumesFillPool
        expr: max by (job, cluster) (lockstep_retained_in_full_pools_bytes) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Retained deleted volumes take space in a nearly full pool of {{ $labels.cluster }}."
          runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/deleted-volumes.md#free-the-space
      - alert: LockstepSnapshotOld
        expr: |
          time() - lockstep_snapshot_saved_timestamp_seconds > 2 * lockstep_snapshot_interval_seconds
          and
          lockstep_snapshot_interval_seconds > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.instance }} is failing to save state backups."
          runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/state-backups.md#scheduled-backups
      - alert: LockstepWebhookFailing
        expr: max by (job, webhook) (lockstep_webhook_failing) == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The receiver of the webhook {{ $labels.webhook }} accepts no events."
          runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/webhooks.md#delivery
      - alert: LockstepNotificationsFailing
        expr: max by (job) (lockstep_notifications_failing) == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The leader cannot send notifications."
          runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/runbooks.md#notifications-are-not-sent
      - alert: LockstepOutboxFilling
        expr: max by (job) (lockstep_notifications_outbox_ratio) > 0.5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The notification outbox is more than half full."
          runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/runbooks.md#notifications-are-not-sent
      - alert: LockstepNotificationsLost
        expr: max by (job) (increase(lockstep_notifications_lost_total[1h])) > 0
        labels: {severity: warning}
        annotations:
          summary: "The outbox is full, and notifications are lost."
          runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/runbooks.md#notifications-are-not-sent
      - alert: LockstepAuditIncomplete
        expr: increase(lockstep_audit_dropped_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.instance }} could not write all audit records."
          runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/security.md#rotation-and-missing-records
      - alert: LockstepLoginsRejected
        expr: 'sum by (job) (rate(lockstep_http_request_duration_seconds_count{code="401"}[5m])) > 0.5'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The nodes reject {{ $value | humanize }} logins per second."
          runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/security.md#rotation-and-missing-records
