# SPDX-License-Identifier: BSD-3-Clause
#
# What the alert rules say in which case, for promtool test rules.
rule_files: [../../docs/examples/duet.rules.yml]
evaluation_interval: 15s

tests:
  # All is well: an idle pair in which nobody has come yet, one that serves,
  # and a proxy.
  - interval: 15s
    input_series:
      - {series: 'up{job="duet",instance="a"}', values: '1x80'}
      - {series: 'duet_node_info{job="duet",instance="a",volume="v"}', values: '1x80'}
      - {series: 'duet_node_info{job="duet",instance="b",volume="v"}', values: '1x80'}
      - {series: 'duet_node_info{job="duet",instance="c",volume="w"}', values: '1x80'}
      - {series: 'duet_node_info{job="duet",instance="d",volume="w"}', values: '1x80'}
      - {series: 'duet_serving{job="duet",instance="a"}', values: '0x80'}
      - {series: 'duet_serving{job="duet",instance="b"}', values: '0x80'}
      - {series: 'duet_serving{job="duet",instance="c"}', values: '1x80'}
      - {series: 'duet_serving{job="duet",instance="d"}', values: '0x80'}
      - {series: 'duet_state{job="duet",instance="a",state="waiting"}', values: '0x80'}
      - {series: 'duet_state{job="duet",instance="b",state="candidate"}', values: '0x80'}
      - {series: 'duet_state{job="duet",instance="c",state="failed"}', values: '0x80'}
      - {series: 'duet_state{job="duet",instance="d",state="diverged"}', values: '0x80'}
      - {series: 'duet_members{job="duet",instance="c"}', values: '2x80'}
      - {series: 'duet_link_up{job="duet",instance="c"}', values: '1x80'}
      - {series: 'duet_disk_late_seconds{job="duet",instance="c"}', values: '0x80'}
      - {series: 'duet_request_errors_total{job="duet",instance="c",kind="read"}', values: '7x80'}
      - {series: 'duet_resync_active{job="duet",instance="c"}', values: '0x80'}
      - {series: 'duet_resync_done_bytes{job="duet",instance="c"}', values: '0x80'}
      - {series: 'duet_snapshots_one_copy{job="duet",instance="c"}', values: '0x40 2x40'}
      - {series: 'duet_snapshots_lost{job="duet",instance="c"}', values: '0x80'}
      - {series: 'duetproxy_session_live{job="duetproxy",instance="p"}', values: '1x80'}
      - {series: 'duetproxy_pause_seconds{job="duetproxy",instance="p"}', values: '0.5x80'}
      - {series: 'duetproxy_reconnects_total{job="duetproxy",instance="p"}', values: '2x80'}
    alert_rule_test:
      - {eval_time: 15m, alertname: DuetDown, exp_alerts: []}
      - {eval_time: 15m, alertname: DuetNobodyServes, exp_alerts: []}
      - {eval_time: 15m, alertname: DuetDiverged, exp_alerts: []}
      - {eval_time: 15m, alertname: DuetFailed, exp_alerts: []}
      - {eval_time: 15m, alertname: DuetDiskLate, exp_alerts: []}
      - {eval_time: 15m, alertname: DuetAlone, exp_alerts: []}
      - {eval_time: 15m, alertname: DuetLinkDown, exp_alerts: []}
      - {eval_time: 15m, alertname: DuetLinkFlaps, exp_alerts: []}
      - {eval_time: 15m, alertname: DuetResyncStalls, exp_alerts: []}
      - {eval_time: 15m, alertname: DuetSnapshotsOneCopy, exp_alerts: []}
      - {eval_time: 15m, alertname: DuetSnapshotsLost, exp_alerts: []}
      - {eval_time: 15m, alertname: DuetErrors, exp_alerts: []}
      - {eval_time: 15m, alertname: DuetProxyWaits, exp_alerts: []}
      - {eval_time: 15m, alertname: DuetProxyAlone, exp_alerts: []}
      - {eval_time: 15m, alertname: DuetProxyErrors, exp_alerts: []}
      - {eval_time: 15m, alertname: DuetProxyMoves, exp_alerts: []}

  # One path of a is down.  All paths of b are down: DuetLinkDown reports that.
  - interval: 15s
    input_series:
      - {series: 'duet_link_up{job="duet",instance="a"}', values: '1x24'}
      - {series: 'duet_path_up{job="duet",instance="a",address="x:1"}', values: '1x24'}
      - {series: 'duet_path_up{job="duet",instance="a",address="y:1"}', values: '1x4 0x20'}
      - {series: 'duet_link_up{job="duet",instance="b"}', values: '0x24'}
      - {series: 'duet_path_up{job="duet",instance="b",address="z:1"}', values: '0x24'}
    alert_rule_test:
      - {eval_time: 2m, alertname: DuetPathDown, exp_alerts: []}
      - eval_time: 5m
        alertname: DuetPathDown
        exp_alerts:
          - exp_labels: {severity: warning, job: duet, instance: a, address: 'y:1'}
            exp_annotations:
              summary: 'a: no path to y:1'
              description: >-
                The link uses another path. Check the cable, the switch and the
                firewall of this one.

  # Requests stall at a node, and later at a proxy.
  - interval: 15s
    input_series:
      - {series: 'duet_stalled{job="duet",instance="a"}', values: '0x4 1x3 0x8'}
      - {series: 'duetproxy_stalled{job="duetproxy",instance="p"}', values: '0x12 1x4'}
    alert_rule_test:
      - {eval_time: 30s, alertname: DuetRequestsStall, exp_alerts: []}
      - eval_time: 90s
        alertname: DuetRequestsStall
        exp_alerts:
          - exp_labels: {severity: critical, job: duet, instance: a}
            exp_annotations:
              summary: 'a: requests stall'
              description: >-
                A request has waited too long, or requests wait for seconds again
                and again. duetctl list on this host says what to check.
      - eval_time: 4m
        alertname: DuetRequestsStall
        exp_alerts:
          - exp_labels: {severity: critical, job: duetproxy, instance: p}
            exp_annotations:
              summary: 'p: requests stall'
              description: >-
                A request has waited too long, or requests wait for seconds again
                and again. duetctl list on this host says what to check.

  # A node is gone, the other is a candidate: nobody serves.
  - interval: 15s
    input_series:
      - {series: 'up{job="duet",instance="b"}', values: '1x4 0x20'}
      - {series: 'duet_node_info{job="duet",instance="a",volume="v"}', values: '1x24'}
      - {series: 'duet_serving{job="duet",instance="a"}', values: '1x4 0x20'}
      - {series: 'duet_state{job="duet",instance="a",state="candidate"}', values: '0x4 1x20'}
      - {series: 'duet_link_up{job="duet",instance="a"}', values: '1x4 0x20'}
    alert_rule_test:
      - {eval_time: 90s, alertname: DuetNobodyServes, exp_alerts: []}
      - eval_time: 4m
        alertname: DuetNobodyServes
        exp_alerts:
          - exp_labels: {severity: critical, volume: v}
            exp_annotations:
              summary: 'no node serves volume v'
              description: >-
                Run duetctl status on both nodes for the reason and what to do.
      - eval_time: 4m
        alertname: DuetDown
        exp_alerts:
          - exp_labels: {severity: warning, job: duet, instance: b}
            exp_annotations:
              summary: 'b does not answer'
              description: >-
                The process, its machine or the network is down. Restore it, and
                check with duetctl status that a node serves the volume.
      - eval_time: 5m
        alertname: DuetLinkDown
        exp_alerts:
          - exp_labels: {severity: warning, job: duet, instance: a}
            exp_annotations:
              summary: 'a has no link to its peer'
              description: >-
                duetctl status and the log of the node say why.

  # A resync that gets on, one that does not, and one that waits in the queue.
  - interval: 15s
    input_series:
      - {series: 'duet_resync_active{job="duet",instance="a"}', values: '1x60'}
      - {series: 'duet_resync_done_bytes{job="duet",instance="a"}', values: '5+1000x60'}
      - {series: 'duet_resync_active{job="duet",instance="b"}', values: '1x60'}
      - {series: 'duet_resync_done_bytes{job="duet",instance="b"}', values: '5x60'}
      - {series: 'duet_resync_active{job="duet",instance="c"}', values: '1x60'}
      - {series: 'duet_resync_done_bytes{job="duet",instance="c"}', values: '0x60'}
      - {series: 'duet_resync_waiting{job="duet",instance="c"}', values: '1x60'}
    alert_rule_test:
      - eval_time: 14m
        alertname: DuetResyncStalls
        exp_alerts:
          - exp_labels: {severity: warning, job: duet, instance: b}
            exp_annotations:
              summary: 'b: the resync makes no progress'
              description: >-
                No data was resynced for ten minutes. Check the peer's disk.

  # What is told at once.
  - interval: 15s
    input_series:
      - {series: 'duet_diverged{job="duet",instance="a"}', values: '0x4 1x8'}
      - {series: 'duet_state{job="duet",instance="b",state="failed"}', values: '0x4 1x8'}
      - {series: 'duetproxy_pause_seconds{job="duetproxy",instance="p"}', values: '0x4 12x8'}
    alert_rule_test:
      - eval_time: 75s
        alertname: DuetDiverged
        exp_alerts:
          - exp_labels: {severity: critical, job: duet, instance: a}
            exp_annotations:
              summary: 'a: the copies have diverged'
              description: >-
                Replication has stopped. Run duetctl discard on the node whose
                copy you want to discard. The command first shows what would be
                lost.
      - eval_time: 75s
        alertname: DuetFailed
        exp_alerts:
          - exp_labels: {severity: critical, job: duet, instance: b, state: failed}
            exp_annotations:
              summary: 'b: its copy has failed'
              description: >-
                The disk returned an error, hangs or is full. Fix the cause that
                duetctl status names, and restart the node to resync its copy.
      - eval_time: 75s
        alertname: DuetProxyWaits
        exp_alerts:
          - exp_labels: {severity: critical, job: duetproxy, instance: p}
            exp_annotations:
              summary: 'p: clients wait'
              description: >-
                No request was answered for 12s. The status of the proxy shows
                why each node does not serve.

  # Counters, a slow disk, an end that comes and goes.
  - interval: 15s
    input_series:
      - {series: 'duet_members{job="duet",instance="a"}', values: '1x80'}
      - {series: 'duet_serving{job="duet",instance="a"}', values: '1x80'}
      - {series: 'duet_disk_late_seconds{job="duet",instance="a"}', values: '0x4 3x80'}
      - {series: 'duet_link_up{job="duet",instance="a"}', values: '1 0 1 0 1 0 1 0 1 0 1x80'}
      - {series: 'duet_unrepaired_bytes{job="duet",instance="a"}', values: '4096x80'}
      - {series: 'duet_data_free_bytes{job="duet",instance="a"}', values: '5x80'}
      - {series: 'duet_data_disk_bytes{job="duet",instance="a"}', values: '100x80'}
      - {series: 'duet_data_used_bytes{job="duet",instance="a"}', values: '80x80'}
      - {series: 'duet_size_bytes{job="duet",instance="a"}', values: '90x80'}
      - {series: 'duet_request_errors_total{job="duet",instance="a",kind="write"}', values: '0x2 3x80'}
      - {series: 'duet_arbiter_reached{job="duet",instance="a"}', values: '0x80'}
      - {series: 'duet_arbiter_reached{job="duet",instance="b"}', values: '1x80'}
      - {series: 'duet_arbiter_writable{job="duet",instance="b"}', values: '0x80'}
      - {series: 'duet_fdatasync_duration_seconds_bucket{job="duet",instance="a",le="0.524288"}', values: '0x80'}
      - {series: 'duet_fdatasync_duration_seconds_bucket{job="duet",instance="a",le="1.048576"}', values: '0+10x80'}
      - {series: 'duet_fdatasync_duration_seconds_bucket{job="duet",instance="a",le="+Inf"}', values: '0+10x80'}
      - {series: 'duetproxy_session_live{job="duetproxy",instance="p"}', values: '0x80'}
      - {series: 'duetproxy_reconnects_total{job="duetproxy",instance="p"}', values: '0+1x80'}
      - {series: 'duetproxy_request_errors_total{job="duetproxy",instance="p",kind="read"}', values: '0x2 1x80'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 2m
        exp_samples:
          - {labels: '{alertname="DuetDiskLate"}', value: 1}
          - {labels: '{alertname="DuetLinkFlaps"}', value: 1}
          - {labels: '{alertname="DuetCopiesDiffer"}', value: 1}
          - {labels: '{alertname="DuetErrors"}', value: 1}
          - {labels: '{alertname="DuetArbiterAway"}', value: 1}
          - {labels: '{alertname="DuetArbiterReadOnly"}', value: 1}
          - {labels: '{alertname="DuetProxyAlone"}', value: 1}
          - {labels: '{alertname="DuetProxyErrors"}', value: 1}
          - {labels: '{alertname="DuetProxyMoves"}', value: 1}
      - expr: count by (alertname) (ALERTS{alertstate="firing",alertname=~"DuetAlone|DuetSlowFdatasync|DuetSpaceLow"})
        eval_time: 16m
        exp_samples:
          - {labels: '{alertname="DuetAlone"}', value: 1}
          - {labels: '{alertname="DuetSlowFdatasync"}', value: 1}
          - {labels: '{alertname="DuetSpaceLow"}', value: 1}

  # One of two mirrors is late.
  - interval: 15s
    input_series:
      - {series: 'duet_mirror_late{job="duet",instance="a",mirror="x"}', values: '1x80'}
      - {series: 'duet_mirror_late{job="duet",instance="a",mirror="y"}', values: '0x80'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="DuetMirrorLate"}', value: 1}

  # A node has lost a snapshot, and does not receive it again.
  - interval: 15s
    input_series:
      - {series: 'duet_snapshots_lost{job="duet",instance="a"}', values: '1x80'}
      - {series: 'duet_snapshots_one_copy{job="duet",instance="a"}', values: '1x80'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 16m
        exp_samples:
          - {labels: '{alertname="DuetSnapshotsLost"}', value: 1}
          - {labels: '{alertname="DuetSnapshotsOneCopy"}', value: 1}

  # Two hosts of a cluster report a dead host and a stopped volume.
  - interval: 15s
    input_series:
      - {series: 'duet_cluster_problem{job="duet-cluster",instance="a",severity="warning",kind="node down",subject="gamma"}', values: '1x40'}
      - {series: 'duet_cluster_problem{job="duet-cluster",instance="b",severity="warning",kind="node down",subject="gamma"}', values: '1x40'}
      - {series: 'duet_cluster_problem{job="duet-cluster",instance="a",severity="critical",kind="stopped",subject="vm2"}', values: '1x40'}
      - {series: 'duet_cluster_problem{job="duet-cluster",instance="b",severity="critical",kind="stopped",subject="vm2"}', values: '1x40'}
    alert_rule_test:
      - {eval_time: 2m, alertname: DuetClusterWarning, exp_alerts: []}
      - eval_time: 2m
        alertname: DuetClusterCritical
        exp_alerts:
          - exp_labels: {job: duet-cluster, severity: critical, kind: stopped, subject: vm2}
            exp_annotations: {summary: 'vm2: stopped', description: Run duetctl health on any host.}
      - eval_time: 6m
        alertname: DuetClusterWarning
        exp_alerts:
          - exp_labels: {job: duet-cluster, severity: warning, kind: node down, subject: gamma}
            exp_annotations: {summary: 'gamma: node down', description: Run duetctl health on any host.}
