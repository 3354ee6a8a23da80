# Tests when each alert fires: `promtool test rules charts/monitoring/alerts.promtool.yaml`.
# Notation of series: 'a+bxN' increases N times by b, 'axN' repeats a N times, '_xN' has no values.
rule_files: [../edgestore/rules/edgestore.yaml]
evaluation_interval: 1m

tests:
  - name: a healthy store raises no alert
    interval: 1m
    input_series:
      - { series: 'edgestore_replica_info{namespace="ns", job="ns/a", instance="a-0"}', values: '1x180' }
      - { series: 'edgestore_operator_drain_duration_seconds_count{instance="o-0"}', values: '0x180' }
      - { series: 'edgestore_operator_drain_duration_seconds_count{instance="o-1"}', values: '0x180' }
      - {
          series: 'edgestore_peer_connected{namespace="ns", job="ns/a", instance="a-0", peer="a-1"}',
          values: '1x180',
        }
      - {
          series: 'edgestore_peer_connected{namespace="ns", job="ns/a", instance="a-0", peer="a-2"}',
          values: '1x180',
        }
      - {
          series: 'edgestore_replication_lag_seconds{namespace="ns", job="ns/a", instance="a-0", peer="a-1"}',
          values: '0x60 8x60 0x60',
        }
      - {
          series: 'edgestore_replication_lag_seconds{namespace="ns", job="ns/a", instance="a-0", peer="a-2"}',
          values: '0x180',
        }
      - {
          series: 'edgestore_single_copy_seconds{namespace="ns", job="ns/a", instance="a-0"}',
          values: '0x60 8x60 0x60',
        }
      - {
          series: 'edgestore_digest_mismatch_total{namespace="ns", job="ns/a", instance="a-0", peer="a-1"}',
          values: '0x180',
        }
      - {
          series: 'edgestore_antientropy_runs_total{namespace="ns", job="ns/a", instance="a-0", peer="a-1"}',
          values: '0+12x180',
        }
      - {
          series: 'edgestore_gc_frontier_age_seconds{namespace="ns", job="ns/a", instance="a-0"}',
          values: '5x180',
        }
      - {
          series: 'etcd_mvcc_db_total_size_in_use_in_bytes{namespace="ns", job="ns/a", instance="a-0"}',
          values: '700x180',
        }
      - {
          series: 'etcd_server_quota_backend_bytes{namespace="ns", job="ns/a", instance="a-0"}',
          values: '1000x180',
        }
      - {
          series: 'etcd_debugging_mvcc_slow_watcher_total{namespace="ns", job="ns/a", instance="a-0"}',
          values: '0x60 3x5 0x120',
        }
      - {
          series:
            'etcd_disk_wal_fsync_duration_seconds_bucket{namespace="ns", job="ns/a", instance="a-0",
            le="0.004"}',
          values: '0+100x180',
        }
      - {
          series:
            'etcd_disk_wal_fsync_duration_seconds_bucket{namespace="ns", job="ns/a", instance="a-0",
            le="+Inf"}',
          values: '0+100x180',
        }
      - {
          series:
            'grpc_server_handling_seconds_bucket{namespace="ns", job="ns/a", instance="a-0",
            grpc_type="unary", grpc_method="Range", le="0.005"}',
          values: '0+100x180',
        }
      - {
          series:
            'grpc_server_handling_seconds_bucket{namespace="ns", job="ns/a", instance="a-0",
            grpc_type="unary", grpc_method="Range", le="+Inf"}',
          values: '0+100x180',
        }
      - {
          series: 'edgestore_resource_condition{namespace="ns", name="a", type="ScaleInBlocked"}',
          values: '0x60 1x10 0x110',
        }
      - {
          series: 'edgestore_resource_condition{namespace="ns", name="a", type="Available"}',
          values: '1x60 0x3 1x117',
        }
      - {
          series: 'edgestore_resource_condition{namespace="ns", name="a", type="Degraded"}',
          values: '0x60 1x10 0x110',
        }
      - { series: 'edgestore_resource_replicas{namespace="ns", name="a", state="desired"}', values: '3x180' }
      # A new leader takes over.
      - {
          series: 'leader_election_master_status{namespace="op", name="l", instance="o-0"}',
          values: '1x60 _x120',
        }
      - {
          series: 'leader_election_master_status{namespace="op", name="l", instance="o-1"}',
          values: '0x62 1x118',
        }
      - {
          series:
            'edgestore_resource_certificate_expiry_timestamp_seconds{namespace="ns", name="a", port="peer"}',
          values: '2000000x180',
        }
    promql_expr_test:
      - expr: count(ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples: []
      - expr: count(ALERTS{alertstate="firing"})
        eval_time: 175m
        exp_samples: []
      - expr: count(count_over_time(ALERTS{alertstate="firing"}[3h]))
        eval_time: 179m
        exp_samples: []

  - name: PeerDisconnected, outside Kubernetes
    interval: 1m
    input_series:
      - {
          series: 'edgestore_peer_connected{job="edge", instance="10.0.0.1:2379", peer="n2"}',
          values: '1x10 0x20',
        }
    alert_rule_test:
      - { alertname: PeerDisconnected, eval_time: 12m, exp_alerts: [] }
      - alertname: PeerDisconnected
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: warning, job: edge, instance: '10.0.0.1:2379', peer: n2 }
            exp_annotations:
              summary: A replica is disconnected from a peer.
              description:
                '10.0.0.1:2379 has been disconnected from n2 for 5 minutes. Writes pass between them through
                other replicas, or once they are connected again. A quorum group stops if it loses most of its
                voters.'
              runbook_url: https://edgestore.dev/docs/runbooks/PeerDisconnected.md

  - name: ReplicaNotServing, but not while draining
    interval: 1m
    input_series:
      - { series: 'edgestore_replica_info{namespace="ns", job="j", instance="a-0"}', values: '1x180' }
      - { series: 'edgestore_replica_info{namespace="ns", job="j", instance="a-1"}', values: '1x180' }
      - { series: 'etcd_server_has_leader{namespace="ns", job="j", instance="a-0"}', values: '1x10 0x20' }
      - { series: 'edgestore_drain_state{namespace="ns", job="j", instance="a-0"}', values: '0x30' }
      - { series: 'etcd_server_has_leader{namespace="ns", job="j", instance="a-1"}', values: '1x10 0x20' }
      - { series: 'edgestore_drain_state{namespace="ns", job="j", instance="a-1"}', values: '0x10 1x20' }
    alert_rule_test:
      - { alertname: ReplicaNotServing, eval_time: 12m, exp_alerts: [] }
      - alertname: ReplicaNotServing
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: critical, namespace: ns, job: j, instance: a-0 }
            exp_annotations:
              summary: A replica does not serve its clients.
              description:
                'ns/a-0 has not served for 5 minutes, although it is not being drained. Its clients must use
                another replica. If its group has lost its quorum, no member takes writes.'
              runbook_url: https://edgestore.dev/docs/runbooks/ReplicaNotServing.md

  - name: ReplicationLagHigh only for a connected peer; OnlyOneCopy
    interval: 1m
    input_series:
      - {
          series: 'edgestore_peer_connected{namespace="ns", job="j", instance="a-0", peer="a-1"}',
          values: '1x60',
        }
      - {
          series: 'edgestore_peer_connected{namespace="ns", job="j", instance="a-0", peer="a-2"}',
          values: '0x60',
        }
      - {
          series: 'edgestore_replication_lag_seconds{namespace="ns", job="j", instance="a-0", peer="a-1"}',
          values: '0x10 60+60x50',
        }
      - {
          series: 'edgestore_replication_lag_seconds{namespace="ns", job="j", instance="a-0", peer="a-2"}',
          values: '0+60x60',
        }
      - {
          series: 'edgestore_single_copy_seconds{namespace="ns", job="j", instance="a-0"}',
          values: '0x10 60+60x50',
        }
    alert_rule_test:
      - { alertname: OnlyOneCopy, eval_time: 10m, exp_alerts: [] }
      - alertname: ReplicationLagHigh
        eval_time: 30m
        exp_alerts:
          - exp_labels: { severity: warning, namespace: ns, job: j, instance: a-0, peer: a-1 }
            exp_annotations:
              summary: A connected peer is behind in replication.
              description: 'a-1 is connected to ns/a-0, but has not confirmed writes that are 20m 0s old.'
              runbook_url: https://edgestore.dev/docs/runbooks/ReplicationLagHigh.md
      - alertname: OnlyOneCopy
        eval_time: 30m
        exp_alerts:
          - exp_labels: { severity: critical, namespace: ns, job: j, instance: a-0 }
            exp_annotations:
              summary: Acknowledged writes are on one disk only.
              description:
                'No other replica holds the writes that ns/a-0 acknowledged 20m 0s ago. If its disk fails,
                they are lost.'
              runbook_url: https://edgestore.dev/docs/runbooks/OnlyOneCopy.md

  - name: NotConverging, different data
    interval: 1m
    input_series:
      - {
          series: 'edgestore_digest_mismatch_total{namespace="ns", job="j", instance="a-0", peer="a-1"}',
          values: '0x20 1x60',
        }
    alert_rule_test:
      - alertname: NotConverging
        eval_time: 22m
        exp_alerts:
          - exp_labels: { severity: critical, namespace: ns, job: j, instance: a-0, peer: a-1 }
            exp_annotations:
              summary: Two replicas with the same writes hold different data.
              description:
                'ns/a-0 and a-1 have received the same writes but hold different data. The cause is a bug or a
                disk fault. EdgeStore repairs the difference by exchanging the full state. Please report it.'
              runbook_url: https://edgestore.dev/docs/runbooks/NotConverging.md
      - { alertname: NotConverging, eval_time: 50m, exp_alerts: [] }

  - name: NotConverging, no anti-entropy runs; not while all peers are disconnected
    interval: 1m
    input_series:
      - {
          series: 'edgestore_peer_connected{namespace="ns", job="j", instance="a-0", peer="a-1"}',
          values: '1x120',
        }
      - {
          series: 'edgestore_antientropy_runs_total{namespace="ns", job="j", instance="a-0", peer="a-1"}',
          values: '0+10x30 300x90',
        }
      - {
          series: 'edgestore_peer_connected{namespace="ns", job="j", instance="b-0", peer="b-1"}',
          values: '0x120',
        }
      - {
          series: 'edgestore_antientropy_runs_total{namespace="ns", job="j", instance="b-0", peer="b-1"}',
          values: '7x120',
        }
    alert_rule_test:
      - { alertname: NotConverging, eval_time: 30m, exp_alerts: [] }
      - alertname: NotConverging
        eval_time: 60m
        exp_alerts:
          - exp_labels: { severity: warning, namespace: ns, job: j, instance: a-0 }
            exp_annotations:
              summary: A replica has stopped comparing its data with its peers.
              description:
                'ns/a-0 has completed no anti-entropy run for 15 minutes, although a peer was connected.
                Writes that were lost on a connection would not be detected.'
              runbook_url: https://edgestore.dev/docs/runbooks/NotConverging.md

  - name: GCStalled
    interval: 4m
    input_series:
      - {
          series: 'edgestore_gc_frontier_age_seconds{namespace="ns", job="j", instance="a-0"}',
          values: '0+240x500',
        }
    alert_rule_test:
      - { alertname: GCStalled, eval_time: 24h, exp_alerts: [] }
      - alertname: GCStalled
        eval_time: 26h
        exp_alerts:
          - exp_labels: { severity: warning, namespace: ns, job: j, instance: a-0 }
            exp_annotations:
              summary: Deleted keys cannot be discarded.
              description:
                'ns/a-0 cannot discard deleted keys: a member has not confirmed writes that are 1d 2h 0m 0s
                old. Memory and disk usage grow with each deletion until this member returns or is evicted.'
              runbook_url: https://edgestore.dev/docs/runbooks/GCStalled.md

  - name: GCStalled, critical when deleted keys fill the memory
    interval: 1m
    input_series:
      - {
          series: 'edgestore_kept_deletions_ratio{namespace="ns", job="j", instance="a-0"}',
          values: '0.5x10',
        }
      - {
          series: 'edgestore_kept_deletions_ratio{namespace="ns", job="j", instance="b-0"}',
          values: '0.4x10',
        }
    alert_rule_test:
      - alertname: GCStalled
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: critical, namespace: ns, job: j, instance: a-0 }
            exp_annotations:
              summary: Deleted keys are filling the memory.
              description:
                'ns/a-0 keeps deleted keys for a missing member, and they have reached half of their limit. At
                the limit, it refuses new keys. "edgestore status" names the member.'
              runbook_url: https://edgestore.dev/docs/runbooks/GCStalled.md

  - name: DiskFull
    interval: 1m
    input_series:
      - { series: 'edgestore_alarm{namespace="ns", job="j", instance="a-0", type="NOSPACE"}', values: '1x10' }
      - {
          series: 'edgestore_alarm{namespace="ns", job="j", instance="b-0", type="memberAway"}',
          values: '1x10',
        }
    alert_rule_test:
      - alertname: DiskFull
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: critical, namespace: ns, job: j, instance: a-0, type: NOSPACE }
            exp_annotations:
              summary: A replica rejects writes because its disk or its quota is full.
              description:
                'ns/a-0 rejects writes that add data (alarm NOSPACE). If its disk is full, it also stops
                taking the writes of other replicas, and its clients read old data.'
              runbook_url: https://edgestore.dev/docs/runbooks/DiskFull.md

  - name: RecordsDamaged, unless the repair follows soon
    interval: 1m
    input_series:
      - { series: 'edgestore_damaged_records{namespace="ns", job="j", instance="a-0"}', values: '2x10' }
      - { series: 'edgestore_damaged_records{namespace="ns", job="j", instance="b-0"}', values: '1x2 0x8' }
    alert_rule_test:
      - alertname: RecordsDamaged
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: critical, namespace: ns, job: j, instance: a-0 }
            exp_annotations:
              summary: A replica has damaged records on its disk.
              description: ns/a-0 cannot read some values, and has not been repaired from its peers.
              runbook_url: https://edgestore.dev/docs/runbooks/RecordsDamaged.md

  - name: DatabaseQuotaLowSpace, first warning, then critical; not without a quota
    interval: 1m
    input_series:
      - { series: 'edgestore_replica_info{namespace="ns", job="j", instance="a-0"}', values: '1x180' }
      - { series: 'edgestore_replica_info{namespace="ns", job="j", instance="b-0"}', values: '1x180' }
      - {
          series: 'etcd_mvcc_db_total_size_in_use_in_bytes{namespace="ns", job="j", instance="a-0"}',
          values: '850x60 960x60',
        }
      - {
          series: 'etcd_server_quota_backend_bytes{namespace="ns", job="j", instance="a-0"}',
          values: '1000x120',
        }
      - {
          series: 'etcd_mvcc_db_total_size_in_use_in_bytes{namespace="ns", job="j", instance="b-0"}',
          values: '850x120',
        }
      - {
          series: 'etcd_server_quota_backend_bytes{namespace="ns", job="j", instance="b-0"}',
          values: '-1x120',
        }
    alert_rule_test:
      - alertname: DatabaseQuotaLowSpace
        eval_time: 30m
        exp_alerts:
          - exp_labels: { severity: warning, namespace: ns, job: j, instance: a-0 }
            exp_annotations:
              summary: The store is approaching its quota.
              description:
                'ns/a-0 uses 85% of its quota. At 100%, it rejects the writes of its clients (alarm NOSPACE).'
              runbook_url: https://edgestore.dev/docs/runbooks/DatabaseQuotaLowSpace.md
      - alertname: DatabaseQuotaLowSpace
        eval_time: 90m
        exp_alerts:
          - exp_labels: { severity: warning, namespace: ns, job: j, instance: a-0 }
            exp_annotations:
              summary: The store is approaching its quota.
              description:
                'ns/a-0 uses 96% of its quota. At 100%, it rejects the writes of its clients (alarm NOSPACE).'
              runbook_url: https://edgestore.dev/docs/runbooks/DatabaseQuotaLowSpace.md
          - exp_labels: { severity: critical, namespace: ns, job: j, instance: a-0 }
            exp_annotations:
              summary: The store is about to reject writes.
              description:
                'ns/a-0 uses 96% of its quota. At 100%, it rejects the writes of its clients (alarm NOSPACE).'
              runbook_url: https://edgestore.dev/docs/runbooks/DatabaseQuotaLowSpace.md

  - name: FsyncSlow
    interval: 1m
    input_series:
      - { series: 'edgestore_replica_info{namespace="ns", job="j", instance="a-0"}', values: '1x180' }
      - { series: 'edgestore_replica_info{namespace="ns", job="j", instance="b-0"}', values: '1x180' }
      - {
          series:
            'etcd_disk_wal_fsync_duration_seconds_bucket{namespace="ns", job="j", instance="a-0", le="0.512"}',
          values: '0+0x60',
        }
      - {
          series:
            'etcd_disk_wal_fsync_duration_seconds_bucket{namespace="ns", job="j", instance="a-0", le="1.024"}',
          values: '0+100x60',
        }
      - {
          series:
            'etcd_disk_wal_fsync_duration_seconds_bucket{namespace="ns", job="j", instance="a-0", le="+Inf"}',
          values: '0+100x60',
        }
      - {
          series:
            'etcd_disk_wal_fsync_duration_seconds_bucket{namespace="ns", job="j", instance="b-0", le="4.096"}',
          values: '0+0x60',
        }
      - {
          series:
            'etcd_disk_wal_fsync_duration_seconds_bucket{namespace="ns", job="j", instance="b-0", le="8.192"}',
          values: '0+100x60',
        }
      - {
          series:
            'etcd_disk_wal_fsync_duration_seconds_bucket{namespace="ns", job="j", instance="b-0", le="+Inf"}',
          values: '0+100x60',
        }
    promql_expr_test:
      - expr: ALERTS{alertname="FsyncSlow", alertstate="firing"}
        eval_time: 30m
        exp_samples:
          - {
              labels:
                'ALERTS{alertname="FsyncSlow", alertstate="firing", severity="warning", namespace="ns",
                job="j", instance="a-0"}',
              value: 1,
            }
          - {
              labels:
                'ALERTS{alertname="FsyncSlow", alertstate="firing", severity="warning", namespace="ns",
                job="j", instance="b-0"}',
              value: 1,
            }
          - {
              labels:
                'ALERTS{alertname="FsyncSlow", alertstate="firing", severity="critical", namespace="ns",
                job="j", instance="b-0"}',
              value: 1,
            }

  - name: GRPCRequestsSlow by method, except for Defragment
    interval: 1m
    input_series:
      - { series: 'edgestore_replica_info{namespace="ns", job="j", instance="a-0"}', values: '1x180' }
      - {
          series:
            'grpc_server_handling_seconds_bucket{namespace="ns", job="j", instance="a-0", grpc_type="unary",
            grpc_method="Put", le="0.5"}',
          values: '0+0x60',
        }
      - {
          series:
            'grpc_server_handling_seconds_bucket{namespace="ns", job="j", instance="a-0", grpc_type="unary",
            grpc_method="Put", le="1"}',
          values: '0+100x60',
        }
      - {
          series:
            'grpc_server_handling_seconds_bucket{namespace="ns", job="j", instance="a-0", grpc_type="unary",
            grpc_method="Put", le="+Inf"}',
          values: '0+100x60',
        }
      - {
          series:
            'grpc_server_handling_seconds_bucket{namespace="ns", job="j", instance="a-0", grpc_type="unary",
            grpc_method="Defragment", le="5"}',
          values: '0+0x60',
        }
      - {
          series:
            'grpc_server_handling_seconds_bucket{namespace="ns", job="j", instance="a-0", grpc_type="unary",
            grpc_method="Defragment", le="10"}',
          values: '0+100x60',
        }
      - {
          series:
            'grpc_server_handling_seconds_bucket{namespace="ns", job="j", instance="a-0", grpc_type="unary",
            grpc_method="Defragment", le="+Inf"}',
          values: '0+100x60',
        }
    promql_expr_test:
      - expr: ALERTS{alertname="GRPCRequestsSlow", alertstate="firing"}
        eval_time: 30m
        exp_samples:
          - {
              labels:
                'ALERTS{alertname="GRPCRequestsSlow", alertstate="firing", severity="warning", namespace="ns",
                job="j", instance="a-0", grpc_method="Put"}',
              value: 1,
            }

  - name: LostCompareAndSwap, for an hour
    interval: 1m
    input_series:
      - series: 'edgestore_lost_compare_and_swaps_total{namespace="ns", job="j", instance="a-0"}'
        values: '0x10 1x90'
    alert_rule_test:
      - { alertname: LostCompareAndSwap, eval_time: 10m, exp_alerts: [] }
      - alertname: LostCompareAndSwap
        eval_time: 12m
        exp_alerts:
          - exp_labels: { severity: critical, namespace: ns, job: j, instance: a-0 }
            exp_annotations:
              summary: Two clients have both won the same compare-and-swap.
              description:
                'ns/a-0 has seen two conditional writes on one version of a key that both succeeded. One of
                them is lost. Clients that use compare-and-swap, locks or elections must all use one replica
                or group.'
              runbook_url: https://edgestore.dev/docs/runbooks/LostCompareAndSwap.md
      - { alertname: LostCompareAndSwap, eval_time: 75m, exp_alerts: [] }

  - name: ConflictNeedsPerson, until the objects are put right
    interval: 1m
    input_series:
      - series: 'edgestore_conflicts_needing_person{namespace="ns", job="j", instance="a-0"}'
        values: '0x5 2x10 0x10'
    alert_rule_test:
      - { alertname: ConflictNeedsPerson, eval_time: 6m, exp_alerts: [] }
      - alertname: ConflictNeedsPerson
        eval_time: 8m
        exp_alerts:
          - exp_labels: { severity: warning, namespace: ns, job: j, instance: a-0 }
            exp_annotations:
              summary: A reconnection has left objects that a person must put right.
              description: 'ns/a-0 knows of 2. "edgestore conflicts" names each, with its cure.'
              runbook_url: https://edgestore.dev/docs/runbooks/ConflictNeedsPerson.md
      - { alertname: ConflictNeedsPerson, eval_time: 18m, exp_alerts: [] }

  - name: WatchersSlow
    interval: 1m
    input_series:
      - { series: 'edgestore_replica_info{namespace="ns", job="j", instance="a-0"}', values: '1x180' }
      - {
          series: 'etcd_debugging_mvcc_slow_watcher_total{namespace="ns", job="j", instance="a-0"}',
          values: '2x60',
        }
    alert_rule_test:
      - { alertname: WatchersSlow, eval_time: 10m, exp_alerts: [] }
      - alertname: WatchersSlow
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: warning, namespace: ns, job: j, instance: a-0 }
            exp_annotations:
              summary: Watchers are behind.
              description:
                '2 watchers on ns/a-0 have been behind for 15 minutes. They miss no events, unless the history
                that they still have to read is compacted. Their clients must then list again.'
              runbook_url: https://edgestore.dev/docs/runbooks/WatchersSlow.md

  - name: ScaleInBlocked
    interval: 1m
    input_series:
      - {
          series: 'edgestore_resource_condition{namespace="ns", name="a", type="ScaleInBlocked"}',
          values: '0x10 1x40',
        }
      - { series: 'edgestore_resource_condition{namespace="ns", name="a", type="Available"}', values: '1x50' }
    alert_rule_test:
      - { alertname: ScaleInBlocked, eval_time: 15m, exp_alerts: [] }
      - alertname: ScaleInBlocked
        eval_time: 30m
        exp_alerts:
          - exp_labels: { severity: warning, namespace: ns, name: a, type: ScaleInBlocked }
            exp_annotations:
              summary: A replica cannot be drained for scaling in.
              description:
                'EdgeStore ns/a cannot scale in: the other replicas do not hold all writes of the replica to
                be removed. Its pod stays, and no data is lost.'
              runbook_url: https://edgestore.dev/docs/runbooks/ScaleInBlocked.md

  - name: EdgeStoreNotAvailable, but not while hibernated; EdgeStoreDegraded
    interval: 1m
    input_series:
      - {
          series: 'edgestore_resource_condition{namespace="ns", name="a", type="Available"}',
          values: '1x10 0x50',
        }
      - { series: 'edgestore_resource_replicas{namespace="ns", name="a", state="desired"}', values: '3x60' }
      - { series: 'edgestore_resource_condition{namespace="ns", name="b", type="Available"}', values: '0x60' }
      - { series: 'edgestore_resource_replicas{namespace="ns", name="b", state="desired"}', values: '0x60' }
      - {
          series: 'edgestore_resource_condition{namespace="ns", name="a", type="Degraded"}',
          values: '0x10 1x50',
        }
    alert_rule_test:
      - { alertname: EdgeStoreNotAvailable, eval_time: 12m, exp_alerts: [] }
      - alertname: EdgeStoreNotAvailable
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: critical, namespace: ns, name: a, type: Available }
            exp_annotations:
              summary: An EdgeStore does not serve its clients.
              description: 'EdgeStore ns/a has had no primary, or too few ready replicas, for 5 minutes.'
              runbook_url: https://edgestore.dev/docs/runbooks/EdgeStoreNotAvailable.md
      - { alertname: EdgeStoreDegraded, eval_time: 20m, exp_alerts: [] }
      - alertname: EdgeStoreDegraded
        eval_time: 30m
        exp_alerts:
          - exp_labels: { severity: warning, namespace: ns, name: a, type: Degraded }
            exp_annotations:
              summary: An EdgeStore needs attention.
              description:
                'EdgeStore ns/a has been degraded for 15 minutes. The message of its condition Degraded says
                why.'
              runbook_url: https://edgestore.dev/docs/runbooks/EdgeStoreDegraded.md

  - name: OperatorNotLeading, with a standby that cannot lead, and after all operators are gone
    interval: 1m
    input_series:
      - { series: 'edgestore_operator_drain_duration_seconds_count{instance="o-0"}', values: '0x180' }
      - { series: 'edgestore_operator_drain_duration_seconds_count{instance="o-1"}', values: '0x180' }
      - {
          series: 'edgestore_operator_drain_duration_seconds_count{job="b", instance="o-0"}',
          values: '0x10 _x50',
        }
      # Another operator, which does not lead either.
      - { series: 'leader_election_master_status{namespace="c", name="l", instance="x"}', values: '0x60' }
      - {
          series: 'leader_election_master_status{namespace="a", name="l", instance="o-0"}',
          values: '1x10 0x50',
        }
      - { series: 'leader_election_master_status{namespace="a", name="l", instance="o-1"}', values: '0x60' }
      - {
          series: 'leader_election_master_status{namespace="b", name="l", job="b", instance="o-0"}',
          values: '1x10 _x50',
        }
    alert_rule_test:
      - { alertname: OperatorNotLeading, eval_time: 12m, exp_alerts: [] }
      - alertname: OperatorNotLeading
        eval_time: 30m
        exp_alerts:
          - exp_labels: { severity: warning, namespace: a, name: l }
            exp_annotations: &notLeading
              summary: No operator manages the EdgeStores.
              description:
                'No operator has held the Lease l for 5 minutes. EdgeStores keep serving, but they are not
                scaled, updated or repaired, and their certificates are not renewed.'
              runbook_url: https://edgestore.dev/docs/runbooks/OperatorNotLeading.md
          - exp_labels: { severity: warning, namespace: b, name: l }
            exp_annotations: *notLeading

  - name: CertificateExpiring
    interval: 1m
    input_series:
      - {
          series:
            'edgestore_resource_certificate_expiry_timestamp_seconds{namespace="ns", name="a", port="peer"}',
          values: '871200x120',
        }
    alert_rule_test:
      - { alertname: CertificateExpiring, eval_time: 50m, exp_alerts: [] }
      - alertname: CertificateExpiring
        eval_time: 2h
        exp_alerts:
          - exp_labels: { severity: warning, namespace: ns, name: a, port: peer }
            exp_annotations:
              summary: A certificate expires within 14 days.
              description: 'The certificate of the peer port of EdgeStore ns/a expires in 10d 0h 0m 0s.'
              runbook_url: https://edgestore.dev/docs/runbooks/CertificateExpiring.md

  - name: BackupTooOld, but not for an EdgeStore whose backups succeed
    interval: 1m
    input_series:
      - series: 'edgestore_resource_backup_due_timestamp_seconds{namespace="ns", name="a"}'
        values: '0x120'
      - series: 'edgestore_resource_backup_due_timestamp_seconds{namespace="ns", name="b"}'
        values: '0x30 86400x90'
    alert_rule_test:
      - { alertname: BackupTooOld, eval_time: 70m, exp_alerts: [] }
      - alertname: BackupTooOld
        eval_time: 2h
        exp_alerts:
          - exp_labels: { severity: warning, namespace: ns, name: a }
            exp_annotations:
              summary: The last backup is older than the schedule allows.
              description: 'A backup of EdgeStore ns/a was due 2h 0m 0s ago, and none has succeeded since.'
              runbook_url: https://edgestore.dev/docs/runbooks/BackupTooOld.md

  - name: EdgeStoreNoPrimary, but not for a move, nor without replicas
    interval: 1m
    input_series:
      - { series: 'edgestore_resource_primary_ordinal{namespace="ns", name="a"}', values: '0 -1 1 1 -1x10' }
      - { series: 'edgestore_resource_replicas{namespace="ns", name="a", state="ready"}', values: '2x15' }
      - { series: 'edgestore_resource_primary_ordinal{namespace="ns", name="b"}', values: '-1x15' }
      - { series: 'edgestore_resource_replicas{namespace="ns", name="b", state="ready"}', values: '0x15' }
    alert_rule_test:
      - { alertname: EdgeStoreNoPrimary, eval_time: 1m, exp_alerts: [] }
      - alertname: EdgeStoreNoPrimary
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: critical, namespace: ns, name: a }
            exp_annotations:
              summary: An EdgeStore has ready replicas, but no primary.
              description: EdgeStore ns/a has had no ready primary for a minute. Requests that need it fail.
              runbook_url: https://edgestore.dev/docs/runbooks/EdgeStoreNoPrimary.md

  - name: NoFailover, but not for a voter that restarts
    interval: 1m
    input_series:
      - {
          series: 'edgestore_group_no_failover{namespace="ns", job="j", instance="a-0"}',
          values: '0 1 1 0 1x8',
        }
    alert_rule_test:
      - { alertname: NoFailover, eval_time: 6m, exp_alerts: [] }
      - alertname: NoFailover
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: warning, namespace: ns, job: j, instance: a-0 }
            exp_annotations:
              summary: The next fault would stop a group that has a witness.
              description: For 5 minutes, the group of ns/a-0 has lacked its witness or one of its two voters.
              runbook_url: https://edgestore.dev/docs/runbooks/NoFailover.md

  - name: GroupSplit, but not for a member that restarts after a crash
    interval: 1m
    input_series:
      - { series: 'edgestore_group_split{namespace="ns", job="j", instance="a-0"}', values: '0 1 1 0 1x5' }
    alert_rule_test:
      - { alertname: GroupSplit, eval_time: 2m, exp_alerts: [] }
      - alertname: GroupSplit
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: critical, namespace: ns, job: j, instance: a-0 }
            exp_annotations:
              summary: A group has lost contact with a member.
              description:
                ns/a-0 misses a member of its group. If that member is cut off but still runs, two clients may
                hold the same lock.
              runbook_url: https://edgestore.dev/docs/runbooks/GroupSplit.md

  - name: GroupSplit, for a split of ten seconds that no scrape has seen
    interval: 1m
    input_series:
      - { series: 'edgestore_group_split{namespace="ns", job="j", instance="a-0"}', values: '0x5' }
      - {
          series: 'edgestore_group_recent_splits{namespace="ns", job="j", instance="a-0"}',
          values: '0 0 1 1 0 0',
        }
    alert_rule_test:
      - { alertname: GroupSplit, eval_time: 1m, exp_alerts: [] }
      - alertname: GroupSplit
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: warning, namespace: ns, job: j, instance: a-0 }
            exp_annotations:
              summary: A group has had a primary without a majority.
              description:
                Within the last hour, a member of the group of ns/a-0 has served without a majority. Two
                clients may have held the same lock. "edgestore status" says who and when.
              runbook_url: https://edgestore.dev/docs/runbooks/GroupSplit.md

  - name: no ReplicaNotServing for the last member of a group, which serves alone
    interval: 1m
    input_series:
      - { series: 'edgestore_replica_info{namespace="ns", job="j", instance="a-0"}', values: '1x10' }
      - { series: 'etcd_server_has_leader{namespace="ns", job="j", instance="a-0"}', values: '0x10' }
      - { series: 'edgestore_drain_state{namespace="ns", job="j", instance="a-0"}', values: '0x10' }
      - {
          series: 'edgestore_group_serving_without_majority{namespace="ns", job="j", instance="a-0"}',
          values: '1x10',
        }
    alert_rule_test:
      - { alertname: ReplicaNotServing, eval_time: 10m, exp_alerts: [] }
