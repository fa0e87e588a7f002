# SPDX-License-Identifier: BSD-3-Clause
#
# Alert rules for Prometheus.  A pair or a cluster needs one target for each
# host, at the address of host-http=:
#
#   scrape_configs:
#     - job_name: duet-cluster
#       static_configs: [{targets: ['alpha:17099', 'beta:17099']}]
#   rule_files: [duet.rules.yml]
#
# Without pair.conf, scrape the http= addresses of the nodes and the proxies:
#
#     - job_name: duet
#       scrape_interval: 5s
#       static_configs: [{targets: ['alpha:7180', 'beta:7180']}]
#     - job_name: duetproxy
#       scrape_interval: 5s
#       static_configs: [{targets: ['client:7181']}]
#
# docs/metrics.md describes the metrics, and duetctl(1) the states.  An alert is
# critical if clients are affected or an operator has to act.
groups:
  - name: duet
    rules:
      - alert: DuetDown
        expr: up{job=~"duet|duetproxy|duet-cluster"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} does not answer'
          description: >-
            The process, its machine or the network is down. Restore it, and
            check with duetctl status that a node serves the volume.

      - alert: DuetNobodyServes
        expr: >-
          max by (volume) (duet_serving * on (job, instance)
            group_left (volume) duet_node_info) == 0
          and on (volume)
          max by (volume) (
            max by (job, instance) (
              duet_state{state=~"waiting|syncing|candidate|diverged|failed"})
            * on (job, instance) group_left (volume) duet_node_info) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'no node serves volume {{ $labels.volume }}'
          description: >-
            Run duetctl status on both nodes for the reason and what to do.

      - alert: DuetDiverged
        expr: >-
          duet_state{state="diverged"} == 1 or duet_diverged == 1
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.instance }}: the copies have diverged'
          description: >-
            Replication has stopped. Run duetctl discard on the node whose copy
            you want to discard. The command first shows what would be lost.

      - alert: DuetFailed
        expr: duet_state{state="failed"} == 1
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.instance }}: its copy has failed'
          description: >-
            The disk returned an error, hangs or is full. Fix the cause that
            duetctl status names, and restart the node to resync its copy.

      - alert: DuetDiskLate
        expr: duet_disk_late_seconds > 0
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.instance }}: its disk does not answer'
          description: >-
            A disk operation has been pending for
            {{ $value | humanizeDuration }}.

      - alert: DuetRequestsStall
        expr: duet_stalled == 1 or duetproxy_stalled == 1
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.instance }}: requests stall'
          description: >-
            A request has waited too long, or requests wait for seconds again
            and again. duetctl list on this host says what to check.

      - alert: DuetAlone
        expr: duet_members == 1 and on (job, instance) duet_serving == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} serves alone'
          description: >-
            Only this node has all acknowledged writes. The peer is down or is
            being resynced.

      - alert: DuetLinkDown
        expr: duet_link_up == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} has no link to its peer'
          description: >-
            duetctl status and the log of the node say why.

      - alert: DuetPathDown
        expr: duet_path_up == 0 and on (job, instance) duet_link_up == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }}: no path to {{ $labels.address }}'
          description: >-
            The link uses another path. Check the cable, the switch and the
            firewall of this one.

      - alert: DuetLinkFlaps
        expr: changes(duet_link_up[15m]) > 6
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }}: the link is flapping'
          description: >-
            Look at the network between the nodes; dead= may be too short
            for it.

      - alert: DuetResyncStalls
        expr: >-
          duet_resync_active == 1 and on (job, instance)
          min_over_time(duet_resync_active[10m]) == 1 and on (job, instance)
          changes(duet_resync_done_bytes[10m]) == 0 unless on (job, instance)
          max_over_time(duet_resync_waiting[10m]) == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }}: the resync makes no progress'
          description: >-
            No data was resynced for ten minutes. Check the peer's disk.

      - alert: DuetCopiesDiffer
        expr: duet_unrepaired_bytes > 0
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }}: a comparison found differences'
          description: >-
            {{ $value | humanize1024 }}B differ between the copies: a disk or a
            program has changed a copy. See duetctl(1), verify.

      - alert: DuetSnapshotsOneCopy
        expr: duet_snapshots_one_copy > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }}: snapshots have one copy'
          description: >-
            Only one node has these snapshots, so they are unavailable if it
            fails. duetctl status names them. The other node receives them if it
            is in sync and has space.

      - alert: DuetSnapshotsLost
        expr: duet_snapshots_lost > 0
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} has lost snapshots'
          description: >-
            Run duetctl snapshot list. If the peer has a snapshot, this node
            receives it again. Otherwise, delete the snapshot.

      - alert: DuetMirrorLate
        expr: duet_mirror_late == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }}: mirror {{ $labels.mirror }} is late'
          description: >-
            The copy at the other site is older than its interval allows.
            duetctl mirror list shows its age and the reason.

      - alert: DuetSpaceLow
        expr: >-
          duet_data_free_bytes < 0.1 * duet_data_disk_bytes
          and duet_data_free_bytes < duet_size_bytes - duet_data_used_bytes
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }}: space for the volume runs out'
          description: >-
            {{ $value | humanize1024 }}B are free in the file system of the data
            file, which is less than the volume may need. Free some space, or
            writes to this copy will fail.

      - alert: DuetSlowFdatasync
        expr: >-
          histogram_quantile(0.99, sum by (job, instance, le)
            (rate(duet_fdatasync_duration_seconds_bucket[5m]))) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }}: its disk is slow'
          description: >-
            One in a hundred fdatasyncs takes {{ $value | humanizeDuration }}
            or more, and each write waits for one on both nodes.

      - alert: DuetErrors
        expr: sum by (job, instance) (increase(duet_request_errors_total[5m])) > 0
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} has answered with errors'
          description: >-
            Errors during a failover are harmless, because proxies repeat these
            requests. For other errors, read the log of the node.

      - alert: DuetArbiterAway
        expr: duet_arbiter_reached == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }}: etcd does not answer'
          description: >-
            The volume works while both nodes are up, but stops if a node or the
            link fails. Check etcd.

      - alert: DuetArbiterReadOnly
        expr: duet_arbiter_reached == 1 and duet_arbiter_writable == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }}: etcd refuses writes'
          description: >-
            The volume stops if a node or the link fails now. Most often the
            space quota of etcd is used up: the node's status has the reason.

  # Each host reports the same problems, so these rules omit the instance.
  - name: duet-cluster
    rules:
      - alert: DuetClusterCritical
        expr: >-
          max by (job, kind, subject) (duet_cluster_problem{severity="critical"})
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.subject }}: {{ $labels.kind }}'
          description: Run duetctl health on any host.

      - alert: DuetClusterWarning
        expr: >-
          max by (job, kind, subject) (duet_cluster_problem{severity="warning"})
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.subject }}: {{ $labels.kind }}'
          description: Run duetctl health on any host.

  - name: duetproxy
    rules:
      - alert: DuetProxyWaits
        expr: duetproxy_pause_seconds > 10
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.instance }}: clients wait'
          description: >-
            No request was answered for {{ $value | humanizeDuration }}. The
            status of the proxy shows why each node does not serve.

      - alert: DuetProxyAlone
        expr: duetproxy_session_live == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.instance }}: no node serves this proxy'
          description: >-
            The status of the proxy shows why each node does not serve.

      - alert: DuetProxyErrors
        expr: >-
          sum by (job, instance)
            (increase(duetproxy_request_errors_total[5m])) > 0
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.instance }}: clients got errors'
          description: >-
            A node answered with an error, or a request reached the time limit
            of give-up=.

      - alert: DuetProxyMoves
        expr: increase(duetproxy_reconnects_total[15m]) > 5
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} reconnects often'
          description: >-
            Clients wait at each reconnect. Check the network, and whether
            timeout= is too short for the disks.
