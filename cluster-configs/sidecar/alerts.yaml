# Alerts for Prometheus, from /metrics of all sidecars of an election. With several clusters, give their targets the label "cluster".

groups:
  - name: lockkeeper-sidecar
    rules:
      - alert: LockkeeperSidecarNoLeader
        # An election is remembered for an hour, so this also fires when none of its sidecars replies.
        expr: |
          group by (cluster, election) (max_over_time(lockkeeper_sidecar_is_leader[1h]))
          unless
          max by (cluster, election) (lockkeeper_sidecar_is_leader) == 1
        # This must exceed the TTL, the lock delay and the time of --on-elected together.
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "No sidecar leads the election {{ $labels.election }}."
          runbook: docs/use/sidecar.md#metrics-and-alerts
      - alert: LockkeeperSidecarDemotionFailed
        expr: lockkeeper_sidecar_demotion_failed == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "--on-lost has failed on {{ $labels.instance }}, which may still act as the leader of {{ $labels.election }}."
          runbook: docs/use/sidecar.md#metrics-and-alerts
