# Alerts for Prometheus. docs/operate/troubleshooting.md says for each of them what it means and what to do.

groups:
  - name: lockkeeper
    rules:
      - alert: LockkeeperNoLeader
        expr: max by (cluster) (lockkeeper_has_leader) == 0
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: "Cluster {{ $labels.cluster }} has no leader: locks can be neither acquired nor released."
          runbook: docs/operate/troubleshooting.md#lockkeepernoleader
      - alert: LockkeeperNoMajority
        # With several clusters, give their targets the label "cluster".
        expr: sum by (cluster) (up{job="lockkeeper"}) <= count by (cluster) (up{job="lockkeeper"}) / 2
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: "Only {{ $value }} nodes reply, too few for a majority: locks can be neither acquired nor released."
          runbook: docs/operate/troubleshooting.md#lockkeepernomajority
      - alert: LockkeeperNoTargets
        # A pod without an address is not a target, so it has no `up` at all. The second half notices one of several clusters.
        expr: |
          group by (cluster) (
            absent(up{job="lockkeeper"})
            or
            group by (cluster) (max_over_time(up{job="lockkeeper"}[1h])) unless group by (cluster) (up{job="lockkeeper"})
          )
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "Prometheus finds no node of the cluster: all of them are gone, or nothing monitors them."
          runbook: docs/operate/troubleshooting.md#lockkeepernotargets
      - alert: LockkeeperNodeDown
        expr: up{job="lockkeeper"} == 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "The node at {{ $labels.instance }} does not reply. A cluster of three survives the loss of one."
          runbook: docs/operate/troubleshooting.md#lockkeepernodedown
      - alert: LockkeeperTooFewVoters
        # Only the leader is sure to know the members. Their number is even for a moment whenever a node is replaced.
        expr: max by (cluster) (lockkeeper_missing_voters and lockkeeper_is_leader == 1) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "Cluster {{ $labels.cluster }} has fewer voters than it is meant to have, so it survives fewer failures."
          runbook: docs/operate/troubleshooting.md#lockkeepertoofewvoters
      - alert: LockkeeperNodeRestarts
        # Each start resets the `for` of the other alerts. An upgrade, its rollback and a second attempt are three restarts.
        expr: changes(process_start_time_seconds{job="lockkeeper"}[30m]) > 3
        labels:
          severity: warning
        annotations:
          summary: "The node at {{ $labels.instance }} has restarted {{ $value }} times in half an hour."
          runbook: docs/operate/troubleshooting.md#lockkeepernoderestarts
      - alert: LockkeeperRefusesNewLocks
        expr: max by (cluster) (lockkeeper_refuses_new_locks) == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "Cluster {{ $labels.cluster }} refuses new sessions and locks, because too many nodes have too little disk space or memory."
          runbook: docs/operate/troubleshooting.md#lockkeeperrefusesnewlocks
      - alert: LockkeeperRefusesNewResults
        # Each result that expires makes room for another, so the refusals of a full heap come and go.
        expr: max by (cluster) (avg_over_time(lockkeeper_refuses_new_results[5m])) > 0.1
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: "Cluster {{ $labels.cluster }} starts no work of once for new keys, because stored results fill the heaps of its nodes."
          runbook: docs/operate/troubleshooting.md#lockkeeperrefusesnewresults
      - alert: LockkeeperLowDisk
        expr: lockkeeper_free_bytes{resource="disk"} < 2 * lockkeeper_reserve_bytes
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The disk of node {{ $labels.node }} of cluster {{ $labels.cluster }} has {{ $value | humanize1024 }}B left."
          runbook: docs/operate/troubleshooting.md#lockkeeperlowdisk
      - alert: LockkeeperLowMemory
        # In a small heap, new keys of once are refused before the first condition holds. The second one warns ahead of that,
        # if results take a sixteenth of the heap. See docs/reference/limits.md for the figures.
        expr: |
          lockkeeper_free_bytes{resource="memory"} < 1.2 * lockkeeper_reserve_bytes
          or (
            lockkeeper_free_bytes{resource="memory"} < lockkeeper_reserve_bytes + clamp_max(lockkeeper_reserve_bytes * 3 / 8, 96 * 2^20)
            and ignoring (resource)
            700 * lockkeeper_stored_results + lockkeeper_stored_results_bytes > ignoring (resource) lockkeeper_reserve_bytes{resource="memory"} / 8
          )
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The heap of node {{ $labels.node }} of cluster {{ $labels.cluster }} has {{ $value | humanize1024 }}B left."
          runbook: docs/operate/troubleshooting.md#lockkeeperlowmemory
      - alert: LockkeeperDiskStalls
        expr: |
          lockkeeper_log_write_in_progress_seconds > 1
          or
          histogram_quantile(0.99, rate(lockkeeper_log_write_seconds_bucket[5m])) > 0.25
          and
          increase(lockkeeper_log_write_seconds_count[5m]) - ignoring (le) increase(lockkeeper_log_write_seconds_bucket{le="0.25"}[5m]) > 2
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "Writes to the log of node {{ $labels.node }} of cluster {{ $labels.cluster }} take {{ $value | humanizeDuration }}."
          runbook: docs/operate/troubleshooting.md#lockkeeperdiskstalls
      - alert: LockkeeperLeaderChanges
        # A node that stops hands over its leadership, so each restarted node excuses one change. `increase` extrapolates, hence the half.
        expr: |
          max by (cluster) (increase(lockkeeper_leader_changes_total[10m])) > 3.5
          unless
          max by (cluster) (increase(lockkeeper_leader_changes_total[10m]))
            <= 3.5 + count by (cluster) (changes(process_start_time_seconds{job="lockkeeper"}[10m]) > 0)
        labels:
          severity: warning
        annotations:
          summary: "Cluster {{ $labels.cluster }} had {{ $value | humanize }} new leaders in ten minutes."
          runbook: docs/operate/troubleshooting.md#lockkeeperleaderchanges
      - alert: LockkeeperPeerDisconnected
        expr: lockkeeper_peer_connected == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Nodes {{ $labels.node }} and {{ $labels.peer }} of cluster {{ $labels.cluster }} are not connected."
          runbook: docs/operate/troubleshooting.md#lockkeeperpeerdisconnected
      - alert: LockkeeperFencedOff
        expr: lockkeeper_fenced_off == 1
        for: 10m
        labels:
          severity: critical
        annotations:
          summary: "Node {{ $labels.node }} of cluster {{ $labels.cluster }} may have lost data, and has not rejoined."
          runbook: docs/operate/troubleshooting.md#lockkeeperfencedoff
      - alert: LockkeeperTwoClusters
        expr: max by (cluster) (lockkeeper_other_cluster) == 1
        labels:
          severity: critical
        annotations:
          summary: "Two clusters have the name {{ $labels.cluster }}, and each may grant the same lock."
          runbook: docs/operate/troubleshooting.md#lockkeepertwoclusters
      - alert: LockkeeperBehind
        expr: lockkeeper_entries_behind > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Node {{ $labels.node }} of cluster {{ $labels.cluster }} is {{ $value }} log entries behind."
          runbook: docs/operate/troubleshooting.md#lockkeeperbehind
      - alert: LockkeeperCertificateExpires
        expr: (lockkeeper_certificate_expiry_timestamp_seconds > 0) - time() < 14 * 86400
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "A certificate of node {{ $labels.node }} of cluster {{ $labels.cluster }} expires in {{ $value | humanizeDuration }}."
          runbook: docs/operate/troubleshooting.md#lockkeepercertificateexpires
      - alert: LockkeeperRefusesConnections
        expr: increase(lockkeeper_gateway_connections_refused_total[10m]) > 0
        labels:
          severity: warning
        annotations:
          summary: "Node {{ $labels.node }} of cluster {{ $labels.cluster }} has no memory for further connections."
          runbook: docs/operate/troubleshooting.md#lockkeeperrefusesconnections
      - alert: LockkeeperGatewayRestarts
        expr: increase(lockkeeper_gateway_restarts_total[30m]) > 2.5
        labels:
          severity: warning
        annotations:
          summary: "The gateway of node {{ $labels.node }} of cluster {{ $labels.cluster }} keeps restarting, which disconnects its clients."
          runbook: docs/operate/troubleshooting.md#lockkeepergatewayrestarts
      - alert: LockkeeperEventLoopBlocked
        expr: nodejs_eventloop_lag_max_seconds{job="lockkeeper"} > 0.2
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Node {{ $labels.node }} of cluster {{ $labels.cluster }} reacts {{ $value | humanizeDuration }} late."
          runbook: docs/operate/troubleshooting.md#lockkeepereventloopblocked
      - alert: LockkeeperPermissionsDenied
        # A single refusal has left the window before the alert fires. Unlike a range, the offset also works with one scrape a minute.
        expr: |
          max by (cluster) (
            lockkeeper_refusals_total{code="PERMISSION_DENIED"} - lockkeeper_refusals_total{code="PERMISSION_DENIED"} offset 1m
          ) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "Cluster {{ $labels.cluster }} has refused {{ $value }} requests in a minute, because no role allows them."
          runbook: docs/operate/troubleshooting.md#lockkeeperpermissionsdenied
      - alert: LockkeeperLocksLost
        expr: sum by (cluster, prefix) (max by (cluster, prefix, reason) (increase(lockkeeper_lock_ended_total{state="held",reason="expired"}[15m]))) > 0
        labels:
          severity: info
        annotations:
          summary: "Holders of {{ $value | humanize }} locks of cluster {{ $labels.cluster }} did not renew their sessions in time."
          runbook: docs/operate/troubleshooting.md#lockkeeperlockslost
      - alert: LockkeeperLongHold
        expr: max by (cluster) (lockkeeper_longest_blocking_hold_seconds) > 3600
        labels:
          severity: info
        annotations:
          summary: "A lock of cluster {{ $labels.cluster }} keeps others out, and has been held for {{ $value | humanizeDuration }}."
          runbook: docs/operate/troubleshooting.md#lockkeeperlonghold
      - alert: LockkeeperLeaderlessElection
        expr: max by (cluster) (lockkeeper_leaderless_elections) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value }} elections of cluster {{ $labels.cluster }} have candidates, but no leader."
          runbook: docs/operate/troubleshooting.md#lockkeeperleaderlesselection
      - alert: LockkeeperUnknownOutcome
        expr: max by (cluster) (lockkeeper_unknown_keys) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The outcome of {{ $value }} keys of cluster {{ $labels.cluster }} is unknown."
          runbook: docs/operate/troubleshooting.md#lockkeeperunknownoutcome
      - alert: LockkeeperScheduleFailed
        # A schedule with one of metrics.prefixes has its own alert, and all others share one without a name. A new failure changes
        # the label "failure", which makes a new alert. max_over_time keeps the label when the newer of two failures is repaired.
        # The last line serves nodes before 0.12.0.
        expr: |
          count_values by (cluster, name) ("failure",
            max by (cluster, name) (max_over_time(lockkeeper_schedule_new_failure_timestamp_seconds[1d]))
            and on (cluster, name) (
              lockkeeper_schedule_failed > 0
              or (lockkeeper_failed_schedules > 0 unless lockkeeper_failed_schedules <= sum without (name) (lockkeeper_schedule_failed))
            )
          )
          or on (cluster) max by (cluster) (lockkeeper_failed_schedules) > 0
        labels:
          severity: warning
        annotations:
          summary: "The last run of {{ with $labels.name }}the schedule {{ . }}{{ else }}a schedule{{ end }} in cluster {{ $labels.cluster }} has failed or was interrupted."
          runbook: docs/operate/troubleshooting.md#lockkeeperschedulefailed
      - alert: LockkeeperScheduleOverdue
        # A schedule with one of metrics.prefixes has its own alert, and all others share one without a name.
        expr: |
          max by (cluster, name) (
            lockkeeper_schedule_overdue > 0
            or (lockkeeper_overdue_schedules > 0 unless lockkeeper_overdue_schedules <= sum without (name) (lockkeeper_schedule_overdue))
          )
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ with $labels.name }}The schedule {{ . }}{{ else }}A schedule{{ end }} in cluster {{ $labels.cluster }} has not begun a run that is due, or its run hangs."
          runbook: docs/operate/troubleshooting.md#lockkeeperscheduleoverdue
      - alert: LockkeeperResultQuota
        expr: max by (cluster) (lockkeeper_stored_results_bytes / lockkeeper_stored_results_quota_bytes) > 0.9
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "Stored results of cluster {{ $labels.cluster }} use {{ $value | humanizePercentage }} of their quota. When it is full, no work of once starts."
          runbook: docs/operate/troubleshooting.md#lockkeeperresultquota
      - alert: LockkeeperLongSuspension
        expr: max by (cluster) (lockkeeper_suspended_names) > 0
        for: 1h
        labels:
          severity: info
        annotations:
          summary: "{{ $value }} names of cluster {{ $labels.cluster }} are suspended."
          runbook: docs/operate/troubleshooting.md#lockkeeperlongsuspension
