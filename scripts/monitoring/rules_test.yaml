# Each alert stays silent while its deployment is healthy, and fires when it is not.
#
#     promtool test rules scripts/monitoring/rules_test.yaml
rule_files: [rules.yaml]
tests:
  - name: LockstepNodeDown
    interval: 1m
    input_series:
      - {series: 'up{instance="node1:9776", job="lockstep"}', values: '1+0x10 0+0x80'}
    alert_rule_test:
      - {eval_time: 10m, alertname: LockstepNodeDown}
      - eval_time: 15m
        alertname: LockstepNodeDown
        exp_alerts:
          - exp_labels: {severity: warning, job: lockstep, instance: "node1:9776"}
            exp_annotations:
              summary: "Node node1:9776 is unreachable."
              runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/runbooks.md#one-node-is-gone
  - name: LockstepNoLeader
    interval: 1m
    input_series:
      - {series: 'lockstep_raft_leader_known{instance="node1:9776", job="lockstep"}', values: '1+0x10 0+0x80'}
      - {series: 'lockstep_raft_leader_known{instance="node2:9776", job="lockstep"}', values: '0+0x90'}
    alert_rule_test:
      - {eval_time: 10m, alertname: LockstepNoLeader}
      - eval_time: 15m
        alertname: LockstepNoLeader
        exp_alerts:
          - exp_labels: {severity: critical, job: lockstep}
            exp_annotations:
              summary: "No node knows a leader. Failovers and volume changes are impossible until quorum is restored."
              runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/runbooks.md#there-is-no-leader
  - name: LockstepNoVoterToSpare
    interval: 1m
    input_series:
      - {series: 'lockstep_raft_failure_tolerance{instance="node1:9776", job="lockstep"}', values: '1+0x10 0+0x80'}
    alert_rule_test:
      - {eval_time: 10m, alertname: LockstepNoVoterToSpare}
      - eval_time: 20m
        alertname: LockstepNoVoterToSpare
        exp_alerts:
          - exp_labels: {severity: warning, job: lockstep}
            exp_annotations:
              summary: "Losing one more voter would break the quorum and stop all changes."
              runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/runbooks.md#one-node-is-gone
  - name: LockstepSiteNotSpared
    interval: 1m
    input_series:
      - {series: 'lockstep_raft_survives_site{site="north", instance="node1:9776", job="lockstep"}', values: '1+0x10 0+0x80'}
      - {series: 'lockstep_raft_survives_site{site="south", instance="node1:9776", job="lockstep"}', values: '0+0x90'}
    alert_rule_test:
      - {eval_time: 10m, alertname: LockstepSiteNotSpared}
      - eval_time: 20m
        alertname: LockstepSiteNotSpared
        exp_alerts:
          - exp_labels: {severity: warning, job: lockstep, site: north}
            exp_annotations:
              summary: "The loss of site north would now break the quorum. Earlier today it would not."
              runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/monitoring.md#check-failover-readiness
  - name: LockstepNodeNotReady
    interval: 1m
    input_series:
      - {series: 'lockstep_ready{instance="node1:9776", job="lockstep"}', values: '1+0x10 0+0x80'}
    alert_rule_test:
      - {eval_time: 10m, alertname: LockstepNodeNotReady}
      - eval_time: 20m
        alertname: LockstepNodeNotReady
        exp_alerts:
          - exp_labels: {severity: warning, job: lockstep, instance: "node1:9776"}
            exp_annotations:
              summary: "Node node1:9776 is not ready to serve. lockstep status says why."
              runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/runbooks.md#states-of-a-member
  - name: LockstepDiskHangs
    interval: 1m
    input_series:
      - {series: 'lockstep_disk_stalled{instance="node1:9776", job="lockstep"}', values: '0+0x10 1+0x80'}
    alert_rule_test:
      - {eval_time: 10m, alertname: LockstepDiskHangs}
      - eval_time: 11m
        alertname: LockstepDiskHangs
        exp_alerts:
          - exp_labels: {severity: warning, job: lockstep, instance: "node1:9776"}
            exp_annotations:
              summary: "The disk of node node1:9776 does not answer."
              runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/runbooks.md#when-an-agent-does-not-start-or-ends-by-itself
  - name: LockstepDiskFills
    interval: 1m
    input_series:
      - {series: 'lockstep_disk_free_bytes{instance="node1:9776", job="lockstep"}', values: '1073741824+0x10 100663296+0x80'}
      - {series: 'lockstep_disk_reserve_bytes{instance="node1:9776", job="lockstep"}', values: '33554432+0x90'}
    alert_rule_test:
      - {eval_time: 10m, alertname: LockstepDiskFills}
      - eval_time: 20m
        alertname: LockstepDiskFills
        exp_alerts:
          - exp_labels: {severity: warning, job: lockstep, instance: "node1:9776"}
            exp_annotations:
              summary: "Node node1:9776 has 96MiB left on disk. It will soon refuse new volumes."
              runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/runbooks.md#when-an-agent-does-not-start-or-ends-by-itself
  - name: LockstepErrors
    interval: 1m
    input_series:
      - {series: 'lockstep_http_request_duration_seconds_count{code="200", route="/v1/status", instance="node1:9776", job="lockstep"}', values: '0+90x90'}
      - {series: 'lockstep_http_request_duration_seconds_count{code="503", route="/v1/status", instance="node1:9776", job="lockstep"}', values: '0+0x10 10+10x80'}
      - {series: 'lockstep_http_request_duration_seconds_count{code="503", route="/readyz", instance="node1:9776", job="lockstep"}', values: '0+90x90'}
    alert_rule_test:
      - {eval_time: 10m, alertname: LockstepErrors}
      - eval_time: 40m
        alertname: LockstepErrors
        exp_alerts:
          - exp_labels: {severity: warning, job: lockstep}
            exp_annotations:
              summary: "10% of the requests fail."
              runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/monitoring.md#logs
  - name: LockstepClusterDown without a member
    interval: 1m
    input_series:
      - {series: 'lockstep_cluster_members{cluster="prod@files", state="current", instance="node1:9776", job="lockstep"}', values: '2+0x10 0+0x80'}
    alert_rule_test:
      - {eval_time: 11m, alertname: LockstepClusterDown}
      - eval_time: 12m
        alertname: LockstepClusterDown
        exp_alerts:
          - exp_labels: {severity: critical, job: lockstep, cluster: "prod@files"}
            exp_annotations:
              summary: "Cluster prod@files is down: its active site is lost, or no member works. lockstep status says what to do."
              runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/failover.md#recover-from-a-site-loss
  - name: LockstepClusterDown with a lost site
    interval: 1m
    input_series:
      - {series: 'lockstep_cluster_members{cluster="prod@files", state="current", instance="node1:9776", job="lockstep"}', values: '2+0x90'}
      - {series: 'lockstep_site_state{cluster="prod@files", backend_id="default", state="lost", instance="node1:9776", job="lockstep"}', values: '_x11 1+0x79'}
    alert_rule_test:
      - {eval_time: 11m, alertname: LockstepClusterDown}
      - eval_time: 12m
        alertname: LockstepClusterDown
        exp_alerts:
          - exp_labels: {severity: critical, job: lockstep, cluster: "prod@files"}
            exp_annotations:
              summary: "Cluster prod@files is down: its active site is lost, or no member works. lockstep status says what to do."
              runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/failover.md#recover-from-a-site-loss
  - name: LockstepClusterHeld
    interval: 1m
    input_series:
      - {series: 'lockstep_cluster_held{cluster="prod@files", instance="node1:9776", job="lockstep"}', values: '0+0x10 1+0x80'}
    alert_rule_test:
      - {eval_time: 10m, alertname: LockstepClusterHeld}
      - eval_time: 11m
        alertname: LockstepClusterHeld
        exp_alerts:
          - exp_labels: {severity: critical, job: lockstep, cluster: "prod@files"}
            exp_annotations:
              summary: "Cluster prod@files is held to prevent split brain until a failover succeeds."
              runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/runbooks.md#a-cluster-is-held
  - name: LockstepStorageAhead
    interval: 1m
    input_series:
      - {series: 'lockstep_cluster_ahead{cluster="prod@files", instance="node1:9776", job="lockstep"}', values: '0+0x10 1+0x80'}
    alert_rule_test:
      - {eval_time: 10m, alertname: LockstepStorageAhead}
      - eval_time: 11m
        alertname: LockstepStorageAhead
        exp_alerts:
          - exp_labels: {severity: warning, job: lockstep, cluster: "prod@files"}
            exp_annotations:
              summary: "The storage of cluster prod@files is ahead of the Raft log. The cluster refuses failovers."
              runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/runbooks.md#the-storage-is-ahead
  - name: LockstepDriverStuck
    interval: 1m
    input_series:
      - {series: 'lockstep_driver_stuck{host="node1@files", instance="node1:9776", job="lockstep"}', values: '0+0x10 1+0x80'}
    alert_rule_test:
      - {eval_time: 10m, alertname: LockstepDriverStuck}
      - eval_time: 13m
        alertname: LockstepDriverStuck
        exp_alerts:
          - exp_labels: {severity: warning, job: lockstep, instance: "node1:9776", host: "node1@files"}
            exp_annotations:
              summary: "Driver processes of node1@files cannot be killed. Failovers are blocked until the node is powered off."
              runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/runbooks.md#a-driver-is-stuck
  - name: LockstepMembersNotCurrent
    interval: 1m
    input_series:
      - {series: 'lockstep_cluster_members{cluster="prod@files", state="current", instance="node1:9776", job="lockstep"}', values: '3+0x90'}
      - {series: 'lockstep_cluster_members{cluster="prod@files", state="error", instance="node1:9776", job="lockstep"}', values: '0+0x10 2+0x80'}
    alert_rule_test:
      - {eval_time: 10m, alertname: LockstepMembersNotCurrent}
      - eval_time: 20m
        alertname: LockstepMembersNotCurrent
        exp_alerts:
          - exp_labels: {severity: warning, job: lockstep, cluster: "prod@files", state: error}
            exp_annotations:
              summary: "Cluster prod@files has members in state error: 2."
              runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/runbooks.md#states-of-a-member
  - name: LockstepClusterDisabled
    interval: 1m
    input_series:
      - {series: 'lockstep_cluster_disabled{cluster="prod@files", instance="node1:9776", job="lockstep"}', values: '0+0x10 1+0x80'}
    alert_rule_test:
      - {eval_time: 10m, alertname: LockstepClusterDisabled}
      - eval_time: 80m
        alertname: LockstepClusterDisabled
        exp_alerts:
          - exp_labels: {severity: warning, job: lockstep, cluster: "prod@files"}
            exp_annotations:
              summary: "Cluster prod@files takes no new volumes. After a failover, lockstep cluster enable allows them."
              runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/failover.md#fail-over
  - name: LockstepMoveUnfinished
    interval: 1m
    input_series:
      - {series: 'lockstep_move{phase="importing", instance="node1:9776", job="lockstep"}', values: '1+0x40 0+0x50'}
      - {series: 'lockstep_move{phase="checking", instance="node1:9776", job="lockstep"}', values: '0+0x40 1+0x50'}
    alert_rule_test:
      - {eval_time: 40m, alertname: LockstepMoveUnfinished}
      - eval_time: 80m
        alertname: LockstepMoveUnfinished
        exp_alerts:
          - exp_labels: {severity: warning, job: lockstep, phase: checking}
            exp_annotations:
              summary: "The migration from or to Cinder has stopped in phase checking, and users cannot write. Repeat lockstep import finish or lockstep export."
              runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/from-cinder.md#cut-over
  - name: LockstepFailoverSlow
    interval: 1m
    input_series:
      - {series: 'lockstep_failovers{phase="done", instance="node1:9776", job="lockstep"}', values: '7+0x90'}
      - {series: 'lockstep_failovers{phase="promoting", instance="node1:9776", job="lockstep"}', values: '0+0x10 1+0x80'}
    alert_rule_test:
      - {eval_time: 10m, alertname: LockstepFailoverSlow}
      - eval_time: 25m
        alertname: LockstepFailoverSlow
        exp_alerts:
          - exp_labels: {severity: critical, job: lockstep, phase: promoting}
            exp_annotations:
              summary: "A failover has been promoting for ten minutes."
              runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/failover.md#phases-of-a-failover
  - name: LockstepFailoverFailed
    interval: 1m
    input_series:
      - {series: 'lockstep_failovers{phase="failed", instance="node1:9776", job="lockstep"}', values: '2+0x10 3+0x80'}
    alert_rule_test:
      - {eval_time: 10m, alertname: LockstepFailoverFailed}
      - eval_time: 12m
        alertname: LockstepFailoverFailed
        exp_alerts:
          - exp_labels: {severity: warning, job: lockstep}
            exp_annotations:
              summary: "A failover has failed. lockstep history failovers list names it."
              runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/failover.md#phases-of-a-failover
  - name: LockstepOldSiteOpen
    interval: 1m
    input_series:
      - {series: 'lockstep_cluster_old_site{cluster="prod@files", backend_id="default", state="unreachable", instance="node1:9776", job="lockstep"}', values: '1+0x10'}
      - {series: 'lockstep_cluster_old_site{cluster="prod@files", backend_id="default", state="open", instance="node1:9776", job="lockstep"}', values: '_x10 1+0x80'}
    alert_rule_test:
      - {eval_time: 10m, alertname: LockstepOldSiteOpen}
      - eval_time: 15m
        alertname: LockstepOldSiteOpen
        exp_alerts:
          - exp_labels: {severity: critical, job: lockstep, cluster: "prod@files", backend_id: default}
            exp_annotations:
              summary: "Site default, which cluster prod@files has left, is back and still writable: risk of split brain."
              runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/failover.md#after-a-forced-failover
  - name: LockstepOldSiteWaits
    interval: 1m
    input_series:
      - {series: 'lockstep_cluster_old_site{cluster="prod@files", backend_id="default", state="resyncing", instance="node1:9776", job="lockstep"}', values: '1+0x10'}
      - {series: 'lockstep_cluster_old_site{cluster="prod@files", backend_id="default", state="closed", instance="node1:9776", job="lockstep"}', values: '_x10 1+0x80'}
    alert_rule_test:
      - {eval_time: 10m, alertname: LockstepOldSiteWaits}
      - eval_time: 80m
        alertname: LockstepOldSiteWaits
        exp_alerts:
          - exp_labels: {severity: warning, job: lockstep, cluster: "prod@files", backend_id: default}
            exp_annotations:
              summary: "Site default is not replicating cluster prod@files until you run lockstep reprotect."
              runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/failover.md#after-a-forced-failover
  - name: LockstepTargetNotReady
    interval: 1m
    input_series:
      - {series: 'lockstep_replication_target_ready{cluster="prod@files", backend_id="site-b", host="node1@files", instance="node1:9776", job="lockstep"}', values: '1+0x10 0+0x80'}
      - {series: 'lockstep_replication_target_ready{cluster="prod@files", backend_id="site-b", host="node2@files", instance="node2:9776", job="lockstep"}', values: '0+0x90'}
    alert_rule_test:
      - {eval_time: 10m, alertname: LockstepTargetNotReady}
      - eval_time: 20m
        alertname: LockstepTargetNotReady
        exp_alerts:
          - exp_labels: {severity: warning, job: lockstep, cluster: "prod@files", backend_id: site-b}
            exp_annotations:
              summary: "Target site-b of cluster prod@files is not ready. An operator sees why with lockstep failover --dry-run."
              runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/failover.md#fail-over
  - name: LockstepLagHigh
    interval: 1m
    input_series:
      - {series: 'lockstep_replication_lag_seconds{cluster="prod@files", backend_id="site-b", host="node1@files", instance="node1:9776", job="lockstep"}', values: '2+0x10 600+0x80'}
    alert_rule_test:
      - {eval_time: 10m, alertname: LockstepLagHigh}
      - eval_time: 20m
        alertname: LockstepLagHigh
        exp_alerts:
          - exp_labels: {severity: warning, job: lockstep, cluster: "prod@files", backend_id: site-b}
            exp_annotations:
              summary: "A forced failover of cluster prod@files to site-b would lose the writes of the last 10m 0s."
              runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/monitoring.md#check-failover-readiness
  - name: LockstepPointGap
    interval: 1m
    input_series:
      - {series: 'lockstep_points_gaps{cluster="prod@files", backend_id="site-b", cause="overdue", instance="node1:9776", job="lockstep"}', values: '0+0x10 2+0x80'}
    alert_rule_test:
      - {eval_time: 15m, alertname: LockstepPointGap}
      - eval_time: 17m
        alertname: LockstepPointGap
        exp_alerts:
          - exp_labels: {severity: warning, job: lockstep, cluster: "prod@files", backend_id: site-b, cause: overdue}
            exp_annotations:
              summary: "Instances of cluster prod@files lack a recent recovery point of all their disks at site-b (overdue). Type: lockstep points status"
              runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/monitoring.md#check-failover-readiness
  - name: LockstepPointsTooRare
    interval: 1m
    input_series:
      - {series: 'lockstep_points_too_rare{cluster="prod@files", instance="node1:9776", job="lockstep"}', values: '0+0x10 1+0x80'}
    alert_rule_test:
      - {eval_time: 25m, alertname: LockstepPointsTooRare}
      - eval_time: 27m
        alertname: LockstepPointsTooRare
        exp_alerts:
          - exp_labels: {severity: warning, job: lockstep, cluster: "prod@files"}
            exp_annotations:
              summary: "Cluster prod@files takes recovery points less often than its settings or its RPO target need. Type: lockstep points status"
              runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/monitoring.md#check-failover-readiness
  - name: LockstepHistoryGap
    interval: 1m
    input_series:
      - {series: 'lockstep_points_history_gaps{cluster="prod@files", instance="node1:9776", job="lockstep"}', values: '0+0x10 2+0x80'}
    alert_rule_test:
      - {eval_time: 15m, alertname: LockstepHistoryGap}
      - eval_time: 17m
        alertname: LockstepHistoryGap
        exp_alerts:
          - exp_labels: {severity: warning, job: lockstep, cluster: "prod@files"}
            exp_annotations:
              summary: "No recovery point joins the history of some instances of cluster prod@files. Type: lockstep points status"
              runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/monitoring.md#check-failover-readiness
  - name: LockstepRollbackStuck
    interval: 1m
    input_series:
      - {series: 'lockstep_points_stuck_rollbacks{cluster="prod@files", instance="node1:9776", job="lockstep"}', values: '0+0x10 1+0x80'}
    alert_rule_test:
      - {eval_time: 15m, alertname: LockstepRollbackStuck}
      - eval_time: 17m
        alertname: LockstepRollbackStuck
        exp_alerts:
          - exp_labels: {severity: warning, job: lockstep, cluster: "prod@files"}
            exp_annotations:
              summary: "Volumes of cluster prod@files are blocked, because they cannot return to their recovery point. Type: lockstep points status"
              runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/monitoring.md#check-failover-readiness
  - name: LockstepLagUnknown
    interval: 1m
    input_series:
      - {series: 'lockstep_replication_measured_timestamp_seconds{cluster="prod@files", backend_id="site-b", host="node1@files", instance="node1:9776", job="lockstep"}', values: '0+60x10 600+0x80'}
    alert_rule_test:
      - {eval_time: 10m, alertname: LockstepLagUnknown}
      - eval_time: 25m
        alertname: LockstepLagUnknown
        exp_alerts:
          - exp_labels: {severity: warning, job: lockstep, cluster: "prod@files", backend_id: site-b}
            exp_annotations:
              summary: "The storage has not reported for 15m 0s how site-b replicates cluster prod@files."
              runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/monitoring.md#check-failover-readiness
  - name: LockstepCertificateExpires
    interval: 1m
    input_series:
      - {series: 'lockstep_tls_not_after_timestamp_seconds{use="node", instance="node1:9776", job="lockstep"}', values: '2593800+0x130'}
    alert_rule_test:
      - {eval_time: 10m, alertname: LockstepCertificateExpires}
      - eval_time: 2h
        alertname: LockstepCertificateExpires
        exp_alerts:
          - exp_labels: {severity: warning, job: lockstep, instance: "node1:9776", use: node}
            exp_annotations:
              summary: "The node certificate of node node1:9776 expires in 29d 22h 30m 0s."
              runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/security.md#renew-certificates
  - name: LockstepCertificateEnds
    interval: 1m
    input_series:
      - {series: 'lockstep_tls_not_after_timestamp_seconds{use="node", instance="node1:9776", job="lockstep"}', values: '261000+0x70'}
    alert_rule_test:
      - {eval_time: 10m, alertname: LockstepCertificateEnds}
      - eval_time: 1h
        alertname: LockstepCertificateEnds
        exp_alerts:
          - exp_labels: {severity: critical, job: lockstep, instance: "node1:9776", use: node}
            exp_annotations:
              summary: "The node certificate of node node1:9776 expires in 2d 23h 30m 0s. The other nodes will then refuse it."
              runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/security.md#renew-certificates
  - name: LockstepReloadFailed
    interval: 1m
    input_series:
      - {series: 'lockstep_reload_failed{files="tokens", instance="node1:9776", job="lockstep"}', values: '0+0x10 1+0x80'}
    alert_rule_test:
      - {eval_time: 10m, alertname: LockstepReloadFailed}
      - eval_time: 15m
        alertname: LockstepReloadFailed
        exp_alerts:
          - exp_labels: {severity: warning, job: lockstep, instance: "node1:9776", files: tokens}
            exp_annotations:
              summary: "Node node1:9776 cannot read its new tokens and uses the previous ones."
              runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/security.md#reload-certificates-tokens-and-policies
  - name: LockstepEntriesLost
    interval: 1m
    input_series:
      - {series: 'lockstep_raft_entries_lost{instance="node1:9776", job="lockstep"}', values: '0+0x10 1+0x10'}
    alert_rule_test:
      - {eval_time: 5m, alertname: LockstepEntriesLost}
      - eval_time: 15m
        alertname: LockstepEntriesLost
        exp_alerts:
          - exp_labels: {severity: warning, job: lockstep, instance: "node1:9776"}
            exp_annotations:
              summary: "Node node1:9776 had committed changes that the leader lacks."
              runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/runbooks.md#committed-entries-are-lost
  - name: LockstepNoBackups
    interval: 1m
    input_series:
      - {series: 'lockstep_snapshot_interval_seconds{instance="node1:9776", job="lockstep"}', values: '600+0x30 0+0x60'}
      - {series: 'lockstep_snapshot_interval_seconds{instance="node2:9776", job="lockstep"}', values: '0+0x90'}
    alert_rule_test:
      - {eval_time: 25m, alertname: LockstepNoBackups}
      - eval_time: 50m
        alertname: LockstepNoBackups
        exp_alerts:
          - exp_labels: {severity: warning, job: lockstep}
            exp_annotations:
              summary: "No node of lockstep saves state backups."
              runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/state-backups.md#scheduled-backups
  - name: LockstepVolumeBackupFailed
    interval: 1m
    input_series:
      - {series: 'lockstep_backup_failing_volumes{instance="node1:9776", job="lockstep"}', values: '0+0x30 2+0x60'}
    alert_rule_test:
      - {eval_time: 25m, alertname: LockstepVolumeBackupFailed}
      - eval_time: 50m
        alertname: LockstepVolumeBackupFailed
        exp_alerts:
          - exp_labels: {severity: warning, job: lockstep}
            exp_annotations:
              summary: "The newest backup of some volumes in lockstep has failed or is not restorable."
              runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/backups.md#monitor-backups
  - name: LockstepVolumeBackupOverdue
    interval: 1m
    input_series:
      - {series: 'lockstep_backup_schedule_overdue_volumes{instance="node1:9776", job="lockstep", schedule="nightly"}', values: '0+0x30 2+0x60'}
    alert_rule_test:
      - {eval_time: 25m, alertname: LockstepVolumeBackupOverdue}
      - eval_time: 50m
        alertname: LockstepVolumeBackupOverdue
        exp_alerts:
          - exp_labels: {severity: warning, job: lockstep, schedule: nightly}
            exp_annotations:
              summary: "Backup schedule nightly has not backed up some volumes for two periods."
              runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/backups.md#monitor-backups
  - name: LockstepVolumeBackupOnSiteOnly
    interval: 1m
    input_series:
      - {series: 'lockstep_backup_schedule_on_site_only_volumes{instance="node1:9776", job="lockstep", schedule="nightly"}', values: '0+0x30 2+0x60'}
    alert_rule_test:
      - {eval_time: 25m, alertname: LockstepVolumeBackupOnSiteOnly}
      - eval_time: 50m
        alertname: LockstepVolumeBackupOnSiteOnly
        exp_alerts:
          - exp_labels: {severity: warning, job: lockstep, schedule: nightly}
            exp_annotations:
              summary: "Backup schedule nightly has no recent off-site backup of some volumes."
              runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/backups.md#monitor-backups
  - name: LockstepVolumeLeftBackupSchedule
    interval: 1m
    input_series:
      - {series: 'lockstep_backup_schedule_unscheduled_volumes{instance="node1:9776", job="lockstep", schedule="nightly"}', values: '0+0x30 2+0x60'}
    alert_rule_test:
      - {eval_time: 25m, alertname: LockstepVolumeLeftBackupSchedule}
      - eval_time: 50m
        alertname: LockstepVolumeLeftBackupSchedule
        exp_alerts:
          - exp_labels: {severity: warning, job: lockstep, schedule: nightly}
            exp_annotations:
              summary: "Some volumes have left backup schedule nightly, and get no backups."
              runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/backups.md#monitor-backups
  - name: LockstepRetentionChangePending
    interval: 1m
    input_series:
      - {series: 'lockstep_retention_delayed_changes{instance="node1:9776", job="lockstep"}', values: '0+0x30 2+0x60'}
    alert_rule_test:
      - {eval_time: 25m, alertname: LockstepRetentionChangePending}
      - eval_time: 32m
        alertname: LockstepRetentionChangePending
        exp_alerts:
          - exp_labels: {severity: critical, job: lockstep}
            exp_annotations:
              summary: "The retention lock of lockstep is delaying a change that can destroy data."
              runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/ransomware.md#respond-to-a-delayed-change
  - name: LockstepRetainedVolumesFillPool
    interval: 1m
    input_series:
      - {series: 'lockstep_retained_in_full_pools_bytes{instance="node1:9776", job="lockstep", cluster="prod@ceph"}', values: '0+0x30 2+0x60'}
    alert_rule_test:
      - {eval_time: 25m, alertname: LockstepRetainedVolumesFillPool}
      - eval_time: 50m
        alertname: LockstepRetainedVolumesFillPool
        exp_alerts:
          - exp_labels: {severity: warning, job: lockstep, cluster: prod@ceph}
            exp_annotations:
              summary: "Retained deleted volumes take space in a nearly full pool of prod@ceph."
              runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/deleted-volumes.md#free-the-space
  - name: LockstepSnapshotOld
    interval: 1m
    input_series:
      - {series: 'lockstep_snapshot_saved_timestamp_seconds{instance="node1:9776", job="lockstep"}', values: '0+60x10 600+0x80'}
      - {series: 'lockstep_snapshot_interval_seconds{instance="node1:9776", job="lockstep"}', values: '600+0x90'}
      - {series: 'lockstep_snapshot_saved_timestamp_seconds{instance="node2:9776", job="lockstep"}', values: '0+0x90'}
      - {series: 'lockstep_snapshot_interval_seconds{instance="node2:9776", job="lockstep"}', values: '0+0x90'}
    alert_rule_test:
      - {eval_time: 10m, alertname: LockstepSnapshotOld}
      - eval_time: 50m
        alertname: LockstepSnapshotOld
        exp_alerts:
          - exp_labels: {severity: warning, job: lockstep, instance: "node1:9776"}
            exp_annotations:
              summary: "Node node1:9776 is failing to save state backups."
              runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/state-backups.md#scheduled-backups
  - name: LockstepWebhookFailing
    interval: 1m
    input_series:
      - {series: 'lockstep_webhook_failing{webhook="pager", instance="node1:9776", job="lockstep"}', values: '0+0x10 1+0x10 0+0x70'}
      - {series: 'lockstep_webhook_failing{webhook="pager", instance="node2:9776", job="lockstep"}', values: '0+0x20 1+0x70'}
    alert_rule_test:
      - {eval_time: 20m, alertname: LockstepWebhookFailing}
      - eval_time: 30m
        alertname: LockstepWebhookFailing
        exp_alerts:
          - exp_labels: {severity: warning, job: lockstep, webhook: pager}
            exp_annotations:
              summary: "The receiver of the webhook pager accepts no events."
              runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/webhooks.md#delivery
  - name: LockstepNotificationsFailing
    interval: 1m
    input_series:
      - {series: 'lockstep_notifications_failing{instance="node1:9776", job="lockstep"}', values: '0+0x10 1+0x5 0+0x70'}
      - {series: 'lockstep_notifications_failing{instance="node2:9776", job="lockstep"}', values: '0+0x15 1+0x70'}
    alert_rule_test:
      - {eval_time: 20m, alertname: LockstepNotificationsFailing}
      - eval_time: 22m
        alertname: LockstepNotificationsFailing
        exp_alerts:
          - exp_labels: {severity: warning, job: lockstep}
            exp_annotations:
              summary: "The leader cannot send notifications."
              runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/runbooks.md#notifications-are-not-sent
  - name: LockstepOutboxFilling
    interval: 1m
    input_series:
      - {series: 'lockstep_notifications_outbox_ratio{instance="node1:9776", job="lockstep"}', values: '0.5+0x10 0.6+0x70'}
    alert_rule_test:
      - {eval_time: 15m, alertname: LockstepOutboxFilling}
      - eval_time: 17m
        alertname: LockstepOutboxFilling
        exp_alerts:
          - exp_labels: {severity: warning, job: lockstep}
            exp_annotations:
              summary: "The notification outbox is more than half full."
              runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/runbooks.md#notifications-are-not-sent
  - name: LockstepNotificationsLost
    interval: 1m
    input_series:
      - {series: 'lockstep_notifications_lost_total{instance="node1:9776", job="lockstep"}', values: '4+0x10 9+0x70'}
    alert_rule_test:
      - {eval_time: 10m, alertname: LockstepNotificationsLost}
      - eval_time: 12m
        alertname: LockstepNotificationsLost
        exp_alerts:
          - exp_labels: {severity: warning, job: lockstep}
            exp_annotations:
              summary: "The outbox is full, and notifications are lost."
              runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/runbooks.md#notifications-are-not-sent
  - name: LockstepAuditIncomplete
    interval: 1m
    input_series:
      - {series: 'lockstep_audit_dropped_total{instance="node1:9776", job="lockstep"}', values: '4+0x10 5+0x80'}
    alert_rule_test:
      - {eval_time: 10m, alertname: LockstepAuditIncomplete}
      - eval_time: 12m
        alertname: LockstepAuditIncomplete
        exp_alerts:
          - exp_labels: {severity: warning, job: lockstep, instance: "node1:9776"}
            exp_annotations:
              summary: "Node node1:9776 could not write all audit records."
              runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/security.md#rotation-and-missing-records
  - name: LockstepLoginsRejected
    interval: 1m
    input_series:
      - {series: 'lockstep_http_request_duration_seconds_count{code="401", route="/v1/status", instance="node1:9776", job="lockstep"}', values: '0+6x10 60+60x80'}
    alert_rule_test:
      - {eval_time: 10m, alertname: LockstepLoginsRejected}
      - eval_time: 25m
        alertname: LockstepLoginsRejected
        exp_alerts:
          - exp_labels: {severity: warning, job: lockstep}
            exp_annotations:
              summary: "The nodes reject 1 logins per second."
              runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/security.md#rotation-and-missing-records
  - name: LockstepRunStopped
    interval: 1m
    input_series:
      - {series: 'lockstep_run{state="stopped", cluster="prod@files", instance="node1:9776", job="lockstep"}', values: '0+0x10 1+0x80'}
    alert_rule_test:
      - {eval_time: 11m, alertname: LockstepRunStopped}
      - eval_time: 13m
        alertname: LockstepRunStopped
        exp_alerts:
          - exp_labels: {severity: critical, job: lockstep, cluster: prod@files}
            exp_annotations:
              summary: "A run of cluster prod@files has stopped at a failed step, and instances may be down. lockstep history runs list names it."
              runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/runbooks.md#a-run-has-stopped
  - name: LockstepRunWaiting
    interval: 1m
    input_series:
      - {series: 'lockstep_run_waiting{cluster="prod@files", instance="node1:9776", job="lockstep"}', values: '0+0x10 1+0x80'}
    alert_rule_test:
      - {eval_time: 11m, alertname: LockstepRunWaiting}
      - eval_time: 13m
        alertname: LockstepRunWaiting
        exp_alerts:
          - exp_labels: {severity: critical, job: lockstep, cluster: prod@files}
            exp_annotations:
              summary: "A run of cluster prod@files is retrying a step, and instances may be down. lockstep status names the fault."
              runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/runbooks.md#a-run-keeps-retrying
  - name: LockstepGuardFaulty
    interval: 1m
    input_series:
      - {series: 'lockstep_guards_faulty{instance="node1:9776", job="lockstep"}', values: '0+0x10 1+0x80'}
    alert_rule_test:
      - {eval_time: 15m, alertname: LockstepGuardFaulty}
      - eval_time: 17m
        alertname: LockstepGuardFaulty
        exp_alerts:
          - exp_labels: {severity: warning, job: lockstep}
            exp_annotations:
              summary: "The guard of a compute host has a problem, so it may pause instances or fail to fence. lockstep guard list names it."
              runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/runbooks.md#a-guard-has-a-problem
  - name: LockstepRunSlow
    interval: 1m
    input_series:
      - {series: 'lockstep_run{state="running", cluster="prod@files", instance="node1:9776", job="lockstep"}', values: '0+0x10 1+0x80'}
    alert_rule_test:
      - {eval_time: 40m, alertname: LockstepRunSlow}
      - eval_time: 42m
        alertname: LockstepRunSlow
        exp_alerts:
          - exp_labels: {severity: warning, job: lockstep, cluster: prod@files}
            exp_annotations:
              summary: "A run of cluster prod@files has been in progress for 30 minutes. lockstep history runs list names it."
              runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/runbooks.md#a-run-has-stopped
  - name: LockstepServersBlocked
    interval: 1m
    input_series:
      - {series: 'lockstep_servers_blocked{backend_id="site-b", cluster="prod@files", instance="node1:9776", job="lockstep"}', values: '0+0x10 2+0x80'}
    alert_rule_test:
      - {eval_time: 45m, alertname: LockstepServersBlocked}
      - eval_time: 47m
        alertname: LockstepServersBlocked
        exp_alerts:
          - exp_labels: {severity: warning, job: lockstep, cluster: prod@files}
            exp_annotations:
              summary: "Cluster prod@files has instances that a failover could not recover: 2. lockstep instances list prod@files --mode forced says why."
              runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/runbooks.md#instances-cannot-be-recovered
  - name: LockstepServersUnknown
    interval: 1m
    input_series:
      - {series: 'lockstep_servers_unknown{backend_id="site-b", cluster="prod@files", instance="node1:9776", job="lockstep"}', values: '1+0x10 9+0x80'}
      - {series: 'lockstep_servers_checked{backend_id="site-b", cluster="prod@files", instance="node1:9776", job="lockstep"}', values: '10+0x90'}
    alert_rule_test:
      - {eval_time: 45m, alertname: LockstepServersUnknown}
      - eval_time: 47m
        alertname: LockstepServersUnknown
        exp_alerts:
          - exp_labels: {severity: warning, job: lockstep, cluster: prod@files}
            exp_annotations:
              summary: "It is unknown for most instances of cluster prod@files whether a failover could recover them. lockstep instances list prod@files --mode forced says why."
              runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/runbooks.md#instances-cannot-be-recovered
  - name: LockstepServersUnchecked
    interval: 1m
    input_series:
      - {series: 'lockstep_servers_check_failed{backend_id="site-b", cluster="prod@files", instance="node1:9776", job="lockstep"}', values: '0+0x10 1+0x80'}
    alert_rule_test:
      - {eval_time: 45m, alertname: LockstepServersUnchecked}
      - eval_time: 47m
        alertname: LockstepServersUnchecked
        exp_alerts:
          - exp_labels: {severity: warning, job: lockstep, cluster: prod@files, instance: "node1:9776"}
            exp_annotations:
              summary: "Node node1:9776 cannot query Nova for the instances of cluster prod@files. Its log says why."
              runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/runbooks.md#instances-cannot-be-recovered
  - name: LockstepSwitchedByHand
    interval: 1m
    input_series:
      - {series: 'lockstep_cluster_stray_volumes{cluster="prod@files", instance="node1:9776", job="lockstep"}', values: '0+0x10 1+0x80'}
    alert_rule_test:
      - {eval_time: 10m, alertname: LockstepSwitchedByHand}
      - eval_time: 11m
        alertname: LockstepSwitchedByHand
        exp_alerts:
          - exp_labels: {severity: warning, job: lockstep, cluster: prod@files}
            exp_annotations:
              summary: "Volumes of cluster prod@files were promoted or demoted manually, and cannot be attached. Run lockstep cluster settle."
              runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/runbooks.md#a-volume-was-switched-at-the-storage
  - name: LockstepReplicaDiffers
    interval: 1m
    input_series:
      - {series: 'lockstep_verification_volumes{cluster="prod@files", result="differs", instance="node1:9776", job="lockstep"}', values: '0+0x10 1+0x80'}
      - {series: 'lockstep_verification_volumes{cluster="prod@files", result="verified", instance="node1:9776", job="lockstep"}', values: '5+0x90'}
    alert_rule_test:
      - {eval_time: 15m, alertname: LockstepReplicaDiffers}
      - eval_time: 17m
        alertname: LockstepReplicaDiffers
        exp_alerts:
          - exp_labels: {severity: warning, job: lockstep, cluster: prod@files}
            exp_annotations:
              summary: "A replica in cluster prod@files differs from its volume, and is not repaired. Run lockstep cluster verification show."
              runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/runbooks.md#a-replica-differs-from-its-volume
  - name: LockstepSnapshotDamaged
    interval: 1m
    input_series:
      - {series: 'lockstep_verification_changed_snapshots{cluster="prod@files", instance="node1:9776", job="lockstep"}', values: '0+0x10 1+0x80'}
    alert_rule_test:
      - {eval_time: 15m, alertname: LockstepSnapshotDamaged}
      - eval_time: 17m
        alertname: LockstepSnapshotDamaged
        exp_alerts:
          - exp_labels: {severity: warning, job: lockstep, cluster: prod@files}
            exp_annotations:
              summary: "A failover of cluster prod@files would change the data of a snapshot. Run lockstep cluster verification show."
              runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/runbooks.md#a-replica-differs-from-its-volume
  - name: LockstepVerificationOverdue
    interval: 1m
    input_series:
      - {series: 'lockstep_verification_volumes{cluster="prod@files", result="overdue", instance="node1:9776", job="lockstep"}', values: '0+0x10 1+0x80'}
      - {series: 'lockstep_verification_volumes{cluster="prod@files", result="pending", instance="node1:9776", job="lockstep"}', values: '5+0x90'}
    alert_rule_test:
      - {eval_time: 40m, alertname: LockstepVerificationOverdue}
      - eval_time: 42m
        alertname: LockstepVerificationOverdue
        exp_alerts:
          - exp_labels: {severity: warning, job: lockstep, cluster: prod@files}
            exp_annotations:
              summary: "Replicas in cluster prod@files were not verified within the period. Run lockstep cluster verification show."
              runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/runbooks.md#verification-is-overdue
  - name: LockstepChangesNotCompared
    interval: 1m
    input_series:
      - {series: 'lockstep_verification_changes_volumes{cluster="prod@ceph", result="late", instance="node1:9776", job="lockstep"}', values: '0+0x10 1+0x10 0+0x40'}
      - {series: 'lockstep_verification_changes_volumes{cluster="prod@ceph", result="pending", instance="node1:9776", job="lockstep"}', values: '5+0x60'}
      - {series: 'lockstep_verification_late_snapshots{cluster="prod@ceph", instance="node1:9776", job="lockstep"}', values: '0+0x40 1+0x20'}
    alert_rule_test:
      - {eval_time: 15m, alertname: LockstepChangesNotCompared}
      - eval_time: 17m
        alertname: LockstepChangesNotCompared
        exp_alerts:
          - exp_labels: {severity: warning, job: lockstep, cluster: prod@ceph}
            exp_annotations:
              summary: "The comparison of changed data in cluster prod@ceph is late. Run lockstep cluster verification show."
              runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/runbooks.md#verification-is-overdue
      - {eval_time: 40m, alertname: LockstepChangesNotCompared}
      - eval_time: 50m
        alertname: LockstepChangesNotCompared
        exp_alerts:
          - exp_labels: {severity: warning, job: lockstep, cluster: prod@ceph}
            exp_annotations:
              summary: "The comparison of changed data in cluster prod@ceph is late. Run lockstep cluster verification show."
              runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/runbooks.md#verification-is-overdue
  - name: LockstepVerificationTooSlow
    interval: 1m
    input_series:
      - {series: 'lockstep_verification_enabled{cluster="prod@files", instance="node1:9776", job="lockstep"}', values: '1+0x90'}
      - {series: 'lockstep_verification_period_seconds{cluster="prod@files", instance="node1:9776", job="lockstep"}', values: '100+0x90'}
      - {series: 'lockstep_verification_pass_seconds{cluster="prod@files", instance="node1:9776", job="lockstep"}', values: '90+0x10 110+0x80'}
    alert_rule_test:
      - {eval_time: 40m, alertname: LockstepVerificationTooSlow}
      - eval_time: 42m
        alertname: LockstepVerificationTooSlow
        exp_alerts:
          - exp_labels: {severity: warning, job: lockstep, cluster: prod@files}
            exp_annotations:
              summary: "Cluster prod@files has more data than it can verify within the period. Raise the rate or the period."
              runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/runbooks.md#verification-is-overdue
  - name: LockstepGroupUnprotected
    interval: 1m
    input_series:
      - {series: 'lockstep_group_replications_broken{cluster="prod@files", instance="node1:9776", job="lockstep"}', values: '0+0x10 1+0x80'}
    alert_rule_test:
      - {eval_time: 15m, alertname: LockstepGroupUnprotected}
      - eval_time: 17m
        alertname: LockstepGroupUnprotected
        exp_alerts:
          - exp_labels: {severity: warning, job: lockstep, cluster: prod@files}
            exp_annotations:
              summary: "A group of cluster prod@files is active at another site, and is not replicated from there."
              runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/monitoring.md#check-failover-readiness
  - name: LockstepReplicationMisconfigured
    interval: 1m
    input_series:
      - {series: 'lockstep_cluster_setup_faults{cluster="prod@files", instance="node1:9776", job="lockstep"}', values: '0+0x10 1+0x80'}
    alert_rule_test:
      - {eval_time: 15m, alertname: LockstepReplicationMisconfigured}
      - eval_time: 17m
        alertname: LockstepReplicationMisconfigured
        exp_alerts:
          - exp_labels: {severity: warning, job: lockstep, cluster: prod@files}
            exp_annotations:
              summary: "The storage of cluster prod@files is misconfigured, has stalled, or lacks capacity. lockstep status shows the fault and its fix."
              runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/monitoring.md#check-failover-readiness
  - name: LockstepPoolFull
    interval: 1m
    input_series:
      - {series: 'lockstep_site_full{cluster="prod@ceph", backend_id="default", instance="node1:9776", job="lockstep"}', values: '0+0x90'}
      - {series: 'lockstep_site_full{cluster="prod@ceph", backend_id="site-b", instance="node1:9776", job="lockstep"}', values: '0+0x10 1+0x80'}
    alert_rule_test:
      - {eval_time: 11m, alertname: LockstepPoolFull}
      - eval_time: 13m
        alertname: LockstepPoolFull
        exp_alerts:
          - exp_labels: {severity: critical, job: lockstep, cluster: prod@ceph, backend_id: site-b}
            exp_annotations:
              summary: "The pool of cluster prod@ceph at site site-b is full, and accepts no writes. lockstep status shows the cause and its fix."
              runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/runbooks.md#a-pool-is-full
  - name: LockstepJournalsFillPool
    interval: 1m
    input_series:
      - {series: 'lockstep_journal_until_full_seconds{cluster="prod@ceph", backend_id="default", instance="node1:9776", job="lockstep"}', values: '87030-60x90'}
    alert_rule_test:
      - {eval_time: 15m, alertname: LockstepJournalsFillPool}
      - eval_time: 17m
        alertname: LockstepJournalsFillPool
        exp_alerts:
          - exp_labels: {severity: critical, job: lockstep, cluster: prod@ceph, backend_id: default}
            exp_annotations:
              summary: "Replication of cluster prod@ceph is behind, and its journals will fill the pool at site default within a day. Then no instance can write."
              runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/runbooks.md#journals-are-filling-the-pool
  - name: LockstepGroupLagHigh
    interval: 1m
    input_series:
      - {series: 'lockstep_group_lag_seconds{cluster="prod@files", instance="node1:9776", job="lockstep"}', values: '0+0x10 400+0x80'}
    alert_rule_test:
      - {eval_time: 15m, alertname: LockstepGroupLagHigh}
      - eval_time: 17m
        alertname: LockstepGroupLagHigh
        exp_alerts:
          - exp_labels: {severity: warning, job: lockstep, cluster: prod@files}
            exp_annotations:
              summary: "A group of cluster prod@files is active at another site, and its replicas are over 5 minutes behind."
              runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/monitoring.md#check-failover-readiness
  - name: LockstepAutoRefused
    interval: 1m
    input_series:
      - {series: 'lockstep_auto_state{state="ready", cluster="prod@files", instance="node1:9776", job="lockstep"}', values: '1+0x9 stale'}
      - {series: 'lockstep_auto_state{state="refused", cluster="prod@files", instance="node1:9776", job="lockstep"}', values: '_x10 1+0x20'}
    alert_rule_test:
      - {eval_time: 9m, alertname: LockstepAutoRefused}
      - eval_time: 11m
        alertname: LockstepAutoRefused
        exp_alerts:
          - exp_labels: {severity: warning, job: lockstep, cluster: prod@files}
            exp_annotations:
              summary: "The active site of cluster prod@files is unreachable, but the auto-failover policy is not failing over."
              runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/auto.md#when-it-alerts
  - name: LockstepAutoDue
    interval: 1m
    input_series:
      - {series: 'lockstep_auto_state{state="ready", cluster="prod@files", instance="node1:9776", job="lockstep"}', values: '1+0x9 stale'}
      - {series: 'lockstep_auto_state{state="due", cluster="prod@files", instance="node1:9776", job="lockstep"}', values: '_x10 1+0x20'}
    alert_rule_test:
      - {eval_time: 9m, alertname: LockstepAutoDue}
      - eval_time: 11m
        alertname: LockstepAutoDue
        exp_alerts:
          - exp_labels: {severity: warning, job: lockstep, cluster: prod@files}
            exp_annotations:
              summary: "The auto-failover policy of cluster prod@files advises a failover."
              runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/auto.md#when-it-alerts
  - name: LockstepAutoUnready
    interval: 1m
    input_series:
      - {series: 'lockstep_auto_state{state="ready", cluster="prod@files", instance="node1:9776", job="lockstep"}', values: '1+0x9 stale'}
      - {series: 'lockstep_auto_state{state="unready", cluster="prod@files", instance="node1:9776", job="lockstep"}', values: '_x10 1+0x20'}
    alert_rule_test:
      - {eval_time: 9m, alertname: LockstepAutoUnready}
      - eval_time: 16m
        alertname: LockstepAutoUnready
        exp_alerts:
          - exp_labels: {severity: warning, job: lockstep, cluster: prod@files}
            exp_annotations:
              summary: "The auto-failover policy of cluster prod@files could not fail over today."
              runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/auto.md#when-it-alerts
  - name: LockstepPromiseBroken
    interval: 1m
    input_series:
      - {series: 'lockstep_promise_broken{breach="loss", backend_id="site-b", cluster="prod@files", instance="node1:9776", job="lockstep"}', values: '0+0x10 1+0x80'}
    alert_rule_test:
      - {eval_time: 15m, alertname: LockstepPromiseBroken}
      - eval_time: 17m
        alertname: LockstepPromiseBroken
        exp_alerts:
          - exp_labels: {severity: critical, job: lockstep, cluster: prod@files, backend_id: site-b}
            exp_annotations:
              summary: "A forced failover of cluster prod@files to site-b would exceed the RPO target."
              runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/runbooks.md#rpo-target-or-drill-schedule-missed
  - name: LockstepDrillFailed
    interval: 1m
    input_series:
      - {series: 'lockstep_promise_broken{breach="drill_failed", backend_id="site-b", cluster="prod@files", instance="node1:9776", job="lockstep"}', values: '0+0x10 1+0x80'}
    alert_rule_test:
      - {eval_time: 11m, alertname: LockstepDrillFailed}
      - eval_time: 13m
        alertname: LockstepDrillFailed
        exp_alerts:
          - exp_labels: {severity: warning, job: lockstep, cluster: prod@files, backend_id: site-b}
            exp_annotations:
              summary: "A drill of cluster prod@files at site-b has failed. lockstep history drills list names it."
              runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/runbooks.md#rpo-target-or-drill-schedule-missed
  - name: LockstepDrillOverdue
    interval: 1m
    input_series:
      - {series: 'lockstep_promise_broken{breach="drill_overdue", backend_id="site-b", cluster="prod@files", instance="node1:9776", job="lockstep"}', values: '0+0x10 1+0x80'}
    alert_rule_test:
      - {eval_time: 15m, alertname: LockstepDrillOverdue}
      - eval_time: 17m
        alertname: LockstepDrillOverdue
        exp_alerts:
          - exp_labels: {severity: warning, job: lockstep, cluster: prod@files, backend_id: site-b}
            exp_annotations:
              summary: "No drill of cluster prod@files at site-b has passed within the drill schedule."
              runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/runbooks.md#rpo-target-or-drill-schedule-missed
  - name: LockstepDrillNotCleanedUp
    interval: 1m
    input_series:
      - {series: 'lockstep_drill_clean_up_failing{cluster="prod@files", instance="node1:9776", job="lockstep"}', values: '0+0x10 1+0x80'}
    alert_rule_test:
      - {eval_time: 40m, alertname: LockstepDrillNotCleanedUp}
      - eval_time: 42m
        alertname: LockstepDrillNotCleanedUp
        exp_alerts:
          - exp_labels: {severity: warning, job: lockstep, cluster: prod@files}
            exp_annotations:
              summary: "A drill of cluster prod@files cannot remove its copies. lockstep status says why."
              runbook_url: https://github.com/lockstep-storage/lockstep/blob/main/docs/runbooks.md#rpo-target-or-drill-schedule-missed
