# Run by rules.test.ts: promtool test rules. Each alert fires once, and none does in a healthy cluster.

rule_files:
  - ../../../cluster-configs/monitoring/alerts.yaml

evaluation_interval: 15s

tests:
  - name: a healthy cluster
    interval: 15s
    input_series:
      - { series: 'up{job="lockkeeper",instance="a"}', values: "1x400" }
      - { series: 'lockkeeper_has_leader{cluster="c",node="1"}', values: "1x400" }
      - { series: 'lockkeeper_refuses_new_locks{cluster="c",node="1"}', values: "0x400" }
      - { series: 'lockkeeper_refuses_new_results{cluster="c",node="1"}', values: "0x400" }
      - { series: 'lockkeeper_free_bytes{cluster="c",node="1",resource="disk"}', values: "300x400" }
      - { series: 'lockkeeper_reserve_bytes{cluster="c",node="1",resource="disk"}', values: "100x400" }
      - { series: 'lockkeeper_free_bytes{cluster="c",node="1",resource="memory"}', values: "199x400" }
      - { series: 'lockkeeper_reserve_bytes{cluster="c",node="1",resource="memory"}', values: "100x400" }
      - { series: 'lockkeeper_log_write_in_progress_seconds{cluster="c",node="1"}', values: "0x400" }
      - { series: 'lockkeeper_log_write_seconds_bucket{cluster="c",node="1",le="0.005"}', values: "0+9x400" }
      - { series: 'lockkeeper_log_write_seconds_bucket{cluster="c",node="1",le="+Inf"}', values: "0+9x400" }
      - { series: 'lockkeeper_leader_changes_total{cluster="c",node="1"}', values: "1x100 2x300" }
      - { series: 'lockkeeper_peer_connected{cluster="c",node="1",peer="2"}', values: "1x400" }
      - { series: 'lockkeeper_fenced_off{cluster="c",node="1"}', values: "0x400" }
      - { series: 'lockkeeper_entries_behind{cluster="c",node="1"}', values: "0x400" }
      - { series: 'lockkeeper_certificate_expiry_timestamp_seconds{cluster="c",node="1"}', values: "0x400" }
      - {
          series: 'lockkeeper_certificate_expiry_timestamp_seconds{cluster="c",node="2"}',
          values: "9000000x400",
        }
      - {
          series: 'nodejs_eventloop_lag_max_seconds{job="lockkeeper",cluster="c",node="1"}',
          values: "0.012x400",
        }
      - {
          series: 'lockkeeper_lock_ended_total{cluster="c",node="1",prefix="",state="held",reason="expired"}',
          values: "3x400",
        }
      - { series: 'lockkeeper_longest_wait_seconds{cluster="c",node="1"}', values: "2592000x400" }
      - { series: 'lockkeeper_longest_lock_wait_seconds{cluster="c",node="1"}', values: "86400x400" }
      - { series: 'lockkeeper_other_cluster{cluster="c",node="1"}', values: "0x400" }
      # A node that was removed knows other members than the leader.
      - { series: 'lockkeeper_missing_voters{cluster="c",node="9"}', values: "1x400" }
      - { series: 'lockkeeper_is_leader{cluster="c",node="9"}', values: "0x400" }
      - { series: 'lockkeeper_gateway_restarts_total{cluster="c",node="1"}', values: "0x300 1x20 2x80" }
      - { series: 'lockkeeper_stored_results_bytes{cluster="c",node="1"}', values: "80x400" }
      - { series: 'lockkeeper_stored_results_quota_bytes{cluster="c",node="1"}', values: "100x400" }
    promql_expr_test:
      - { expr: "ALERTS", eval_time: 90m, exp_samples: [] }

  - name: a cluster in trouble
    interval: 15s
    input_series:
      - { series: 'up{job="lockkeeper",instance="a"}', values: "0x400" }
      - { series: 'lockkeeper_has_leader{cluster="c",node="1"}', values: "0x400" }
      - { series: 'lockkeeper_refuses_new_locks{cluster="c",node="1"}', values: "1x400" }
      - { series: 'lockkeeper_refuses_new_results{cluster="c",node="1"}', values: "1x400" }
      - { series: 'lockkeeper_free_bytes{cluster="c",node="1",resource="disk"}', values: "199x400" }
      - { series: 'lockkeeper_reserve_bytes{cluster="c",node="1",resource="disk"}', values: "100x400" }
      - { series: 'lockkeeper_free_bytes{cluster="c",node="1",resource="memory"}', values: "119x400" }
      - { series: 'lockkeeper_reserve_bytes{cluster="c",node="1",resource="memory"}', values: "100x400" }
      - { series: 'lockkeeper_log_write_in_progress_seconds{cluster="c",node="1"}', values: "3x400" }
      - { series: 'lockkeeper_leader_changes_total{cluster="c",node="1"}', values: "0+1x400" }
      - { series: 'lockkeeper_peer_connected{cluster="c",node="1",peer="2"}', values: "0x400" }
      - { series: 'lockkeeper_fenced_off{cluster="c",node="1"}', values: "1x400" }
      - { series: 'lockkeeper_entries_behind{cluster="c",node="1"}', values: "40x400" }
      - {
          series: 'lockkeeper_certificate_expiry_timestamp_seconds{cluster="c",node="1"}',
          values: "1000000x400",
        }
      - {
          series: 'nodejs_eventloop_lag_max_seconds{job="lockkeeper",cluster="c",node="1"}',
          values: "0.3x400",
        }
      - {
          series: 'lockkeeper_lock_ended_total{cluster="c",node="1",prefix="",state="held",reason="expired"}',
          values: "0+1x400",
        }
      - { series: 'lockkeeper_gateway_connections_refused_total{cluster="c",node="1"}', values: "0+1x400" }
      - { series: 'lockkeeper_longest_lock_wait_seconds{cluster="c",node="1"}', values: "700x400" }
      - { series: 'lockkeeper_other_cluster{cluster="c",node="1"}', values: "1x400" }
      - { series: 'lockkeeper_missing_voters{cluster="c",node="1"}', values: "1x400" }
      - { series: 'lockkeeper_is_leader{cluster="c",node="1"}', values: "1x400" }
      - { series: 'lockkeeper_gateway_restarts_total{cluster="c",node="1"}', values: "0x300 1x20 2x20 3x60" }
      - { series: 'lockkeeper_stored_results_bytes{cluster="c",node="1"}', values: "99x400" }
      - { series: 'lockkeeper_stored_results_quota_bytes{cluster="c",node="1"}', values: "100x400" }
      - { series: 'lockkeeper_longest_blocking_hold_seconds{cluster="c",node="1"}', values: "4000x400" }
      - { series: 'lockkeeper_leaderless_elections{cluster="c",node="1"}', values: "1x400" }
      - { series: 'lockkeeper_unknown_keys{cluster="c",node="1"}', values: "1x400" }
      - { series: 'lockkeeper_suspended_names{cluster="c",node="1"}', values: "1x400" }
      - { series: 'lockkeeper_failed_schedules{cluster="c",node="1"}', values: "1x400" }
      - { series: 'lockkeeper_overdue_schedules{cluster="c",node="1"}', values: "1x400" }
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 90m
        exp_samples:
          - { labels: '{alertname="LockkeeperNoLeader"}', value: 1 }
          - { labels: '{alertname="LockkeeperNoMajority"}', value: 1 }
          - { labels: '{alertname="LockkeeperNodeDown"}', value: 1 }
          - { labels: '{alertname="LockkeeperTooFewVoters"}', value: 1 }
          - { labels: '{alertname="LockkeeperRefusesNewLocks"}', value: 1 }
          - { labels: '{alertname="LockkeeperRefusesNewResults"}', value: 1 }
          - { labels: '{alertname="LockkeeperLowDisk"}', value: 1 }
          - { labels: '{alertname="LockkeeperLowMemory"}', value: 1 }
          - { labels: '{alertname="LockkeeperDiskStalls"}', value: 1 }
          - { labels: '{alertname="LockkeeperLeaderChanges"}', value: 1 }
          - { labels: '{alertname="LockkeeperPeerDisconnected"}', value: 1 }
          - { labels: '{alertname="LockkeeperFencedOff"}', value: 1 }
          - { labels: '{alertname="LockkeeperBehind"}', value: 1 }
          - { labels: '{alertname="LockkeeperCertificateExpires"}', value: 1 }
          - { labels: '{alertname="LockkeeperRefusesConnections"}', value: 1 }
          - { labels: '{alertname="LockkeeperEventLoopBlocked"}', value: 1 }
          - { labels: '{alertname="LockkeeperLocksLost"}', value: 1 }
          - { labels: '{alertname="LockkeeperTwoClusters"}', value: 1 }
          - { labels: '{alertname="LockkeeperGatewayRestarts"}', value: 1 }
          - { labels: '{alertname="LockkeeperResultQuota"}', value: 1 }
          - { labels: '{alertname="LockkeeperLongHold"}', value: 1 }
          - { labels: '{alertname="LockkeeperLeaderlessElection"}', value: 1 }
          - { labels: '{alertname="LockkeeperUnknownOutcome"}', value: 1 }
          - { labels: '{alertname="LockkeeperLongSuspension"}', value: 1 }
          - { labels: '{alertname="LockkeeperScheduleFailed"}', value: 1 }
          - { labels: '{alertname="LockkeeperScheduleOverdue"}', value: 1 }

  - name: one node crashes every minute, and another takes part in three rolling restarts
    interval: 1m
    input_series:
      - { series: 'up{job="lockkeeper",instance="a"}', values: "1x20" }
      - { series: 'process_start_time_seconds{job="lockkeeper",instance="a"}', values: "0+60x20" }
      - {
          series: 'process_start_time_seconds{job="lockkeeper",instance="b"}',
          values: "0x3 200x3 500x3 700x9",
        }
    promql_expr_test:
      - expr: 'count by (alertname, instance) (ALERTS{alertstate="firing"})'
        eval_time: 20m
        exp_samples: [{ labels: '{alertname="LockkeeperNodeRestarts",instance="a"}', value: 1 }]

  - name: the leader changes at each step of a rolling restart, and once more for a new disk
    interval: 15s
    input_series:
      - { series: 'up{job="lockkeeper",instance="a"}', values: "1x60" }
      - { series: 'lockkeeper_leader_changes_total{cluster="c",node="1"}', values: "5x20 6 0x3 1x3 2x3 3x30" }
      - { series: 'process_start_time_seconds{job="lockkeeper",cluster="c",node="1"}', values: "0x21 320x40" }
      - {
          series: 'process_start_time_seconds{job="lockkeeper",cluster="c",node="2"}',
          values: "0x26 400x7 520x30",
        }
      - { series: 'process_start_time_seconds{job="lockkeeper",cluster="c",node="3"}', values: "0x30 460x30" }
    promql_expr_test:
      - { expr: "count_over_time(ALERTS[15m])", eval_time: 15m, exp_samples: [] }

  - name: the leader changes four times without a restart, or every minute with one
    interval: 15s
    input_series:
      - { series: 'up{job="lockkeeper",instance="a"}', values: "1x40" }
      - { series: 'lockkeeper_leader_changes_total{cluster="c",node="1"}', values: "0x20 1 2 3 4x20" }
      - { series: 'process_start_time_seconds{job="lockkeeper",cluster="c",node="1"}', values: "0x40" }
      - { series: 'lockkeeper_leader_changes_total{cluster="d",node="1"}', values: "0+0.25x40" }
      - { series: 'process_start_time_seconds{job="lockkeeper",cluster="d",node="2"}', values: "0x20 300x20" }
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 10m
        exp_samples: [{ labels: '{alertname="LockkeeperLeaderChanges"}', value: 2 }]

  - name: a role is wrong for a minute in one cluster, and another refuses a single request
    interval: 15s
    input_series:
      - { series: 'up{job="lockkeeper",instance="a"}', values: "1x40" }
      - {
          series: 'lockkeeper_refusals_total{cluster="c",code="PERMISSION_DENIED"}',
          values: "0x8 1 2 3 4x30",
        }
      - { series: 'lockkeeper_refusals_total{cluster="d",code="PERMISSION_DENIED"}', values: "0x8 1x33" }
    promql_expr_test:
      - expr: 'group by (alertname, cluster) (count_over_time(ALERTS{alertstate="firing"}[10m]))'
        eval_time: 10m
        exp_samples: [{ labels: '{alertname="LockkeeperPermissionsDenied",cluster="c"}', value: 1 }]
      - { expr: "ALERTS", eval_time: 5m, exp_samples: [] }

  - name: results approach their limit in a small heap, locks take as much of another, and a third heap has room
    interval: 1m
    input_series:
      - { series: 'up{job="lockkeeper",instance="a"}', values: "1x10" }
      - { series: 'lockkeeper_free_bytes{node="1",resource="memory"}', values: "110000000x10" }
      - { series: 'lockkeeper_reserve_bytes{node="1",resource="memory"}', values: "83886080x10" }
      - { series: 'lockkeeper_stored_results{node="1"}', values: "27000x10" }
      - { series: 'lockkeeper_stored_results_bytes{node="1"}', values: "5000000x10" }
      - { series: 'lockkeeper_free_bytes{node="2",resource="memory"}', values: "110000000x10" }
      - { series: 'lockkeeper_reserve_bytes{node="2",resource="memory"}', values: "83886080x10" }
      - { series: 'lockkeeper_stored_results{node="2"}', values: "100x10" }
      - { series: 'lockkeeper_stored_results_bytes{node="2"}', values: "18500x10" }
      - { series: 'lockkeeper_free_bytes{node="3",resource="memory"}', values: "1400000000x10" }
      - { series: 'lockkeeper_reserve_bytes{node="3",resource="memory"}', values: "1073741824x10" }
      - { series: 'lockkeeper_stored_results{node="3"}', values: "800000x10" }
      - { series: 'lockkeeper_stored_results_bytes{node="3"}', values: "148000000x10" }
    promql_expr_test:
      - expr: 'count by (alertname, node) (ALERTS{alertstate="firing"})'
        eval_time: 10m
        exp_samples: [{ labels: '{alertname="LockkeeperLowMemory",node="1"}', value: 1 }]

  - name: expiring results make room again and again in one cluster, and another refuses new keys for a moment
    interval: 15s
    input_series:
      - { series: 'up{job="lockkeeper",instance="a"}', values: "1x40" }
      - { series: 'lockkeeper_refuses_new_results{cluster="c"}', values: "0x20 1 0 1 1 0 0 1 0 1 1 0 1 0" }
      - { series: 'lockkeeper_refuses_new_results{cluster="d"}', values: "0x20 1 0x11" }
    promql_expr_test:
      - expr: 'group by (alertname, cluster) (count_over_time(ALERTS{alertstate="firing"}[8m]))'
        eval_time: 8m
        exp_samples: [{ labels: '{alertname="LockkeeperRefusesNewResults",cluster="c"}', value: 1 }]

  - name: all pods are gone
    interval: 1m
    input_series:
      - { series: 'up{job="lockkeeper",instance="a"}', values: "1 1 stale" }
    promql_expr_test:
      - expr: 'count by (alertname, severity) (ALERTS{alertstate="firing"})'
        eval_time: 5m
        exp_samples: &gone [{ labels: '{alertname="LockkeeperNoTargets",severity="critical"}', value: 1 }]
      - expr: 'count by (alertname, severity) (ALERTS{alertstate="firing"})'
        eval_time: 90m
        exp_samples: *gone

  - name: all pods of one of two clusters are gone
    interval: 1m
    input_series:
      - { series: 'up{job="lockkeeper",cluster="c",instance="a"}', values: "1 1 stale" }
      - { series: 'up{job="lockkeeper",cluster="d",instance="b"}', values: "1x10" }
    promql_expr_test:
      - expr: 'count by (alertname, cluster) (ALERTS{alertstate="firing"})'
        eval_time: 5m
        exp_samples: [{ labels: '{alertname="LockkeeperNoTargets",cluster="c"}', value: 1 }]

  - name: two idle nodes write once a minute, and one write of the first is slow, and all of the second
    interval: 1m
    input_series:
      - { series: 'up{job="lockkeeper",instance="a"}', values: "1x20" }
      - { series: 'lockkeeper_log_write_seconds_bucket{node="1",le="0.25"}', values: "0+1x7 7+1x12" }
      - { series: 'lockkeeper_log_write_seconds_bucket{node="1",le="1"}', values: "0+1x20" }
      - { series: 'lockkeeper_log_write_seconds_bucket{node="1",le="+Inf"}', values: "0+1x20" }
      - { series: 'lockkeeper_log_write_seconds_count{node="1"}', values: "0+1x20" }
      - { series: 'lockkeeper_log_write_seconds_bucket{node="2",le="0.25"}', values: "0x20" }
      - { series: 'lockkeeper_log_write_seconds_bucket{node="2",le="1"}', values: "0+1x20" }
      - { series: 'lockkeeper_log_write_seconds_bucket{node="2",le="+Inf"}', values: "0+1x20" }
      - { series: 'lockkeeper_log_write_seconds_count{node="2"}', values: "0+1x20" }
    promql_expr_test:
      - expr: 'count by (alertname, node) (ALERTS{alertstate="firing"})'
        eval_time: 11m
        exp_samples: [{ labels: '{alertname="LockkeeperDiskStalls",node="2"}', value: 1 }]

  - name: without listed prefixes, a second failure raises a new alert, and its repair does not
    interval: 1m
    input_series:
      - { series: 'up{job="lockkeeper",instance="a"}', values: "1x20" }
      - { series: 'lockkeeper_failed_schedules{cluster="c",node="1"}', values: "0 1x3 2x3 1x3 0x3" }
      - {
          series: 'lockkeeper_schedule_new_failure_timestamp_seconds{cluster="c",node="1"}',
          values: "0 50x3 290x3 50x3 0x3",
        }
      - { series: 'lockkeeper_failed_schedules{cluster="c",node="2"}', values: "0 1x3 2x3 1x3 0x3" }
      - {
          series: 'lockkeeper_schedule_new_failure_timestamp_seconds{cluster="c",node="2"}',
          values: "0 50x3 290x3 50x3 0x3",
        }
    promql_expr_test:
      - expr: 'count by (alertname, name, failure) (ALERTS{alertstate="firing"})'
        eval_time: 0m
        exp_samples: []
      - expr: 'count by (alertname, name, failure) (ALERTS{alertstate="firing"})'
        eval_time: 3m
        exp_samples:
          - { labels: '{alertname="LockkeeperScheduleFailed",failure="50"}', value: 1 }
      - expr: 'count by (alertname, name, failure) (ALERTS{alertstate="firing"})'
        eval_time: 7m
        exp_samples:
          - { labels: '{alertname="LockkeeperScheduleFailed",failure="290"}', value: 1 }
      - expr: 'count by (alertname, name, failure) (ALERTS{alertstate="firing"})'
        eval_time: 11m
        exp_samples:
          - { labels: '{alertname="LockkeeperScheduleFailed",failure="290"}', value: 1 }
      - expr: 'count by (alertname, name, failure) (ALERTS{alertstate="firing"})'
        eval_time: 15m
        exp_samples: []

  - name: a listed schedule fails and raises one alert, and then one that is not listed fails
    interval: 1m
    input_series:
      - { series: 'up{job="lockkeeper",instance="a"}', values: "1x20" }
      - { series: 'lockkeeper_failed_schedules{cluster="c",node="1"}', values: "0 1x3 2x3 1x3" }
      - { series: 'lockkeeper_schedule_failed{cluster="c",node="1",name="payout"}', values: "0 1x7 0x3" }
      - { series: 'lockkeeper_schedule_failed{cluster="c",node="1",name="report"}', values: "0x12" }
      - {
          series: 'lockkeeper_schedule_new_failure_timestamp_seconds{cluster="c",node="1",name="payout"}',
          values: "0 50x7 0x3",
        }
      - {
          series: 'lockkeeper_schedule_new_failure_timestamp_seconds{cluster="c",node="1",name="report"}',
          values: "0x12",
        }
      - {
          series: 'lockkeeper_schedule_new_failure_timestamp_seconds{cluster="c",node="1"}',
          values: "0x4 290x7",
        }
    promql_expr_test:
      - expr: 'count by (alertname, name, failure) (ALERTS{alertstate="firing"})'
        eval_time: 3m
        exp_samples:
          - { labels: '{alertname="LockkeeperScheduleFailed",name="payout",failure="50"}', value: 1 }
      - expr: 'count by (alertname, name, failure) (ALERTS{alertstate="firing"})'
        eval_time: 11m
        exp_samples:
          - { labels: '{alertname="LockkeeperScheduleFailed",failure="290"}', value: 1 }
    alert_rule_test:
      - alertname: LockkeeperScheduleFailed
        eval_time: 7m
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c, name: payout, failure: "50" }
            exp_annotations:
              summary: The last run of the schedule payout in cluster c has failed or was interrupted.
              runbook: docs/operate/troubleshooting.md#lockkeeperschedulefailed
          - exp_labels: { severity: warning, cluster: c, failure: "290" }
            exp_annotations:
              summary: The last run of a schedule in cluster c has failed or was interrupted.
              runbook: docs/operate/troubleshooting.md#lockkeeperschedulefailed

  - name: a listed schedule is overdue and raises one alert, and then one that is not listed is overdue
    interval: 1m
    input_series:
      - { series: 'up{job="lockkeeper",instance="a"}', values: "1x20" }
      - { series: 'lockkeeper_overdue_schedules{cluster="c",node="1"}', values: "0 1x3 2x3" }
      - { series: 'lockkeeper_schedule_overdue{cluster="c",node="1",name="payout"}', values: "0 1x7" }
      - { series: 'lockkeeper_schedule_overdue{cluster="c",node="1",name="report"}', values: "0x8" }
    promql_expr_test:
      - expr: 'count by (alertname, name, failure) (ALERTS{alertstate="firing"})'
        eval_time: 3m
        exp_samples:
          - { labels: '{alertname="LockkeeperScheduleOverdue",name="payout"}', value: 1 }
    alert_rule_test:
      - alertname: LockkeeperScheduleOverdue
        eval_time: 7m
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c, name: payout }
            exp_annotations:
              summary: The schedule payout in cluster c has not begun a run that is due, or its run hangs.
              runbook: docs/operate/troubleshooting.md#lockkeeperscheduleoverdue
          - exp_labels: { severity: warning, cluster: c }
            exp_annotations:
              summary: A schedule in cluster c has not begun a run that is due, or its run hangs.
              runbook: docs/operate/troubleshooting.md#lockkeeperscheduleoverdue
