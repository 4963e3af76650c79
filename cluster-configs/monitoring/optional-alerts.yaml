# Load this file next to alerts.yaml only if none of your programs waits for a lock on purpose, as a standby does. A node cannot tell
# that from any other wait.

groups:
  - name: lockkeeper-optional
    rules:
      - alert: LockkeeperLongWait
        expr: max by (cluster) (lockkeeper_longest_lock_wait_seconds) > 600
        labels:
          severity: info
        annotations:
          summary: "A request of cluster {{ $labels.cluster }} has waited for {{ $value | humanizeDuration }}."
          runbook: docs/operate/troubleshooting.md#lockkeeperlongwait
