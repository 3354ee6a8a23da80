# Generated from charts/monitoring/ by npm run generate. Do not edit.
groups:
  - name: edgestore.replicas
    rules:
      - alert: ReplicaNotServing
        expr: ((etcd_server_has_leader and on (namespace, job, instance) edgestore_replica_info) == 0) and (edgestore_drain_state == 0 unless edgestore_group_serving_without_majority == 1)
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: A replica does not serve its clients.
          description: '{{ if $labels.namespace }}{{ $labels.namespace }}/{{ end }}{{ $labels.instance }} has not served for 5 minutes, although it is not being drained. Its clients must use another replica. If its group has lost its quorum, no member takes writes.'
          runbook_url: https://edgestore.dev/docs/runbooks/ReplicaNotServing.md
      - alert: PeerDisconnected
        expr: edgestore_peer_connected == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A replica is disconnected from a peer.
          description: '{{ if $labels.namespace }}{{ $labels.namespace }}/{{ end }}{{ $labels.instance }} has been disconnected from {{ $labels.peer }} for 5 minutes. Writes pass between them through other replicas, or once they are connected again. A quorum group stops if it loses most of its voters.'
          runbook_url: https://edgestore.dev/docs/runbooks/PeerDisconnected.md
      - alert: GroupSplit
        expr: edgestore_group_split == 1
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: A group has lost contact with a member.
          description: '{{ if $labels.namespace }}{{ $labels.namespace }}/{{ end }}{{ $labels.instance }} misses a member of its group. If that member is cut off but still runs, two clients may hold the same lock.'
          runbook_url: https://edgestore.dev/docs/runbooks/GroupSplit.md
      - alert: GroupSplit
        expr: edgestore_group_recent_splits > 0
        for: 0m
        labels:
          severity: warning
        annotations:
          summary: A group has had a primary without a majority.
          description: Within the last hour, a member of the group of {{ if $labels.namespace }}{{ $labels.namespace }}/{{ end }}{{ $labels.instance }} has served without a majority. Two clients may have held the same lock. "edgestore status" says who and when.
          runbook_url: https://edgestore.dev/docs/runbooks/GroupSplit.md
      - alert: NoFailover
        expr: edgestore_group_no_failover == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The next fault would stop a group that has a witness.
          description: For 5 minutes, the group of {{ if $labels.namespace }}{{ $labels.namespace }}/{{ end }}{{ $labels.instance }} has lacked its witness or one of its two voters.
          runbook_url: https://edgestore.dev/docs/runbooks/NoFailover.md
      - alert: ReplicationLagHigh
        expr: (edgestore_replication_lag_seconds > 60) and on (namespace, job, instance, peer) edgestore_peer_connected == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A connected peer is behind in replication.
          description: '{{ $labels.peer }} is connected to {{ if $labels.namespace }}{{ $labels.namespace }}/{{ end }}{{ $labels.instance }}, but has not confirmed writes that are {{ $value | humanizeDuration }} old.'
          runbook_url: https://edgestore.dev/docs/runbooks/ReplicationLagHigh.md
      - alert: NotConverging
        expr: increase(edgestore_digest_mismatch_total[15m]) > 0
        for: 0m
        labels:
          severity: critical
        annotations:
          summary: Two replicas with the same writes hold different data.
          description: '{{ if $labels.namespace }}{{ $labels.namespace }}/{{ end }}{{ $labels.instance }} and {{ $labels.peer }} have received the same writes but hold different data. The cause is a bug or a disk fault. EdgeStore repairs the difference by exchanging the full state. Please report it.'
          runbook_url: https://edgestore.dev/docs/runbooks/NotConverging.md
      - alert: NotConverging
        expr: (sum by (namespace, job, instance) (increase(edgestore_antientropy_runs_total[15m])) == 0) and on (namespace, job, instance) max by (namespace, job, instance) (min_over_time(edgestore_peer_connected[15m])) == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A replica has stopped comparing its data with its peers.
          description: '{{ if $labels.namespace }}{{ $labels.namespace }}/{{ end }}{{ $labels.instance }} has completed no anti-entropy run for 15 minutes, although a peer was connected. Writes that were lost on a connection would not be detected.'
          runbook_url: https://edgestore.dev/docs/runbooks/NotConverging.md
      - alert: GCStalled
        expr: edgestore_gc_frontier_age_seconds > 86400
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: Deleted keys cannot be discarded.
          description: '{{ if $labels.namespace }}{{ $labels.namespace }}/{{ end }}{{ $labels.instance }} cannot discard deleted keys: a member has not confirmed writes that are {{ $value | humanizeDuration }} old. Memory and disk usage grow with each deletion until this member returns or is evicted.'
          runbook_url: https://edgestore.dev/docs/runbooks/GCStalled.md
      - alert: GCStalled
        expr: edgestore_kept_deletions_ratio >= 0.5
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: Deleted keys are filling the memory.
          description: '{{ if $labels.namespace }}{{ $labels.namespace }}/{{ end }}{{ $labels.instance }} keeps deleted keys for a missing member, and they have reached half of their limit. At the limit, it refuses new keys. "edgestore status" names the member.'
          runbook_url: https://edgestore.dev/docs/runbooks/GCStalled.md
      - alert: OnlyOneCopy
        expr: edgestore_single_copy_seconds > 300
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: Acknowledged writes are on one disk only.
          description: No other replica holds the writes that {{ if $labels.namespace }}{{ $labels.namespace }}/{{ end }}{{ $labels.instance }} acknowledged {{ $value | humanizeDuration }} ago. If its disk fails, they are lost.
          runbook_url: https://edgestore.dev/docs/runbooks/OnlyOneCopy.md
      - alert: LostCompareAndSwap
        expr: increase(edgestore_lost_compare_and_swaps_total[1h]) > 0
        for: 0m
        labels:
          severity: critical
        annotations:
          summary: Two clients have both won the same compare-and-swap.
          description: '{{ if $labels.namespace }}{{ $labels.namespace }}/{{ end }}{{ $labels.instance }} has seen two conditional writes on one version of a key that both succeeded. One of them is lost. Clients that use compare-and-swap, locks or elections must all use one replica or group.'
          runbook_url: https://edgestore.dev/docs/runbooks/LostCompareAndSwap.md
      - alert: ConflictNeedsPerson
        expr: edgestore_conflicts_needing_person > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: A reconnection has left objects that a person must put right.
          description: '{{ if $labels.namespace }}{{ $labels.namespace }}/{{ end }}{{ $labels.instance }} knows of {{ $value }}. "edgestore conflicts" names each, with its cure.'
          runbook_url: https://edgestore.dev/docs/runbooks/ConflictNeedsPerson.md
      - alert: DatabaseQuotaLowSpace
        expr: (etcd_mvcc_db_total_size_in_use_in_bytes and on (namespace, job, instance) edgestore_replica_info) / ((etcd_server_quota_backend_bytes and on (namespace, job, instance) edgestore_replica_info) > 0) > 0.8
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: The store is approaching its quota.
          description: '{{ if $labels.namespace }}{{ $labels.namespace }}/{{ end }}{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its quota. At 100%, it rejects the writes of its clients (alarm NOSPACE).'
          runbook_url: https://edgestore.dev/docs/runbooks/DatabaseQuotaLowSpace.md
      - alert: DatabaseQuotaLowSpace
        expr: (etcd_mvcc_db_total_size_in_use_in_bytes and on (namespace, job, instance) edgestore_replica_info) / ((etcd_server_quota_backend_bytes and on (namespace, job, instance) edgestore_replica_info) > 0) > 0.95
        for: 10m
        labels:
          severity: critical
        annotations:
          summary: The store is about to reject writes.
          description: '{{ if $labels.namespace }}{{ $labels.namespace }}/{{ end }}{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its quota. At 100%, it rejects the writes of its clients (alarm NOSPACE).'
          runbook_url: https://edgestore.dev/docs/runbooks/DatabaseQuotaLowSpace.md
      - alert: DiskFull
        expr: edgestore_alarm{type="NOSPACE"} == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: A replica rejects writes because its disk or its quota is full.
          description: '{{ if $labels.namespace }}{{ $labels.namespace }}/{{ end }}{{ $labels.instance }} rejects writes that add data (alarm NOSPACE). If its disk is full, it also stops taking the writes of other replicas, and its clients read old data.'
          runbook_url: https://edgestore.dev/docs/runbooks/DiskFull.md
      - alert: RecordsDamaged
        expr: edgestore_damaged_records > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: A replica has damaged records on its disk.
          description: '{{ if $labels.namespace }}{{ $labels.namespace }}/{{ end }}{{ $labels.instance }} cannot read some values, and has not been repaired from its peers.'
          runbook_url: https://edgestore.dev/docs/runbooks/RecordsDamaged.md
      - alert: FsyncSlow
        expr: histogram_quantile(0.99, sum by (namespace, job, instance, le) ((rate(etcd_disk_wal_fsync_duration_seconds_bucket[5m]) and on (namespace, job, instance) edgestore_replica_info))) > 0.5
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: The disk is slow.
          description: The 99th percentile of the duration of an fsync of the journal on {{ if $labels.namespace }}{{ $labels.namespace }}/{{ end }}{{ $labels.instance }} is {{ $value | humanizeDuration }}. Every write waits for an fsync.
          runbook_url: https://edgestore.dev/docs/runbooks/FsyncSlow.md
      - alert: FsyncSlow
        expr: histogram_quantile(0.99, sum by (namespace, job, instance, le) ((rate(etcd_disk_wal_fsync_duration_seconds_bucket[5m]) and on (namespace, job, instance) edgestore_replica_info))) > 2
        for: 10m
        labels:
          severity: critical
        annotations:
          summary: The disk is so slow that requests time out.
          description: The 99th percentile of the duration of an fsync of the journal on {{ if $labels.namespace }}{{ $labels.namespace }}/{{ end }}{{ $labels.instance }} is {{ $value | humanizeDuration }}. Every write waits for an fsync.
          runbook_url: https://edgestore.dev/docs/runbooks/FsyncSlow.md
      - alert: GRPCRequestsSlow
        expr: histogram_quantile(0.99, sum by (namespace, job, instance, grpc_method, le) ((rate(grpc_server_handling_seconds_bucket{grpc_type="unary", grpc_method!~"Defragment|LeaseGrant|MemberAdd|MemberRemove"}[5m]) and on (namespace, job, instance) edgestore_replica_info))) > 0.5
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: Requests are slow.
          description: The 99th percentile of the duration of {{ $labels.grpc_method }} requests on {{ if $labels.namespace }}{{ $labels.namespace }}/{{ end }}{{ $labels.instance }} is {{ $value | humanizeDuration }}.
          runbook_url: https://edgestore.dev/docs/runbooks/GRPCRequestsSlow.md
      - alert: WatchersSlow
        expr: (etcd_debugging_mvcc_slow_watcher_total and on (namespace, job, instance) edgestore_replica_info) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: Watchers are behind.
          description: '{{ $value }} watchers on {{ if $labels.namespace }}{{ $labels.namespace }}/{{ end }}{{ $labels.instance }} have been behind for 15 minutes. They miss no events, unless the history that they still have to read is compacted. Their clients must then list again.'
          runbook_url: https://edgestore.dev/docs/runbooks/WatchersSlow.md
  - name: edgestore.operator
    rules:
      - alert: EdgeStoreNotAvailable
        expr: (edgestore_resource_condition{type="Available"} == 0) and on (namespace, name) edgestore_resource_replicas{state="desired"} > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: An EdgeStore does not serve its clients.
          description: EdgeStore {{ $labels.namespace }}/{{ $labels.name }} has had no primary, or too few ready replicas, for 5 minutes.
          runbook_url: https://edgestore.dev/docs/runbooks/EdgeStoreNotAvailable.md
      - alert: EdgeStoreNoPrimary
        expr: (edgestore_resource_primary_ordinal < 0) and on (namespace, name) edgestore_resource_replicas{state="ready"} > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: An EdgeStore has ready replicas, but no primary.
          description: EdgeStore {{ $labels.namespace }}/{{ $labels.name }} has had no ready primary for a minute. Requests that need it fail.
          runbook_url: https://edgestore.dev/docs/runbooks/EdgeStoreNoPrimary.md
      - alert: EdgeStoreDegraded
        expr: edgestore_resource_condition{type="Degraded"} == 1
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: An EdgeStore needs attention.
          description: EdgeStore {{ $labels.namespace }}/{{ $labels.name }} has been degraded for 15 minutes. The message of its condition Degraded says why.
          runbook_url: https://edgestore.dev/docs/runbooks/EdgeStoreDegraded.md
      - alert: OperatorNotLeading
        expr: (sum by (namespace, name) ((leader_election_master_status and on (job, instance) edgestore_operator_drain_duration_seconds_count)) or sum by (namespace, name) ((last_over_time(leader_election_master_status[1d]) and on (job, instance) last_over_time(edgestore_operator_drain_duration_seconds_count[1d])) * 0)) == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: No operator manages the EdgeStores.
          description: No operator has held the Lease {{ $labels.name }} for 5 minutes. EdgeStores keep serving, but they are not scaled, updated or repaired, and their certificates are not renewed.
          runbook_url: https://edgestore.dev/docs/runbooks/OperatorNotLeading.md
      - alert: CertificateExpiring
        expr: edgestore_resource_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: A certificate expires within 14 days.
          description: The certificate of the {{ $labels.port }} port of EdgeStore {{ $labels.namespace }}/{{ $labels.name }} expires in {{ $value | humanizeDuration }}.
          runbook_url: https://edgestore.dev/docs/runbooks/CertificateExpiring.md
      - alert: BackupTooOld
        expr: time() - edgestore_resource_backup_due_timestamp_seconds > 3600
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: The last backup is older than the schedule allows.
          description: A backup of EdgeStore {{ $labels.namespace }}/{{ $labels.name }} was due {{ $value | humanizeDuration }} ago, and none has succeeded since.
          runbook_url: https://edgestore.dev/docs/runbooks/BackupTooOld.md
      - alert: ScaleInBlocked
        expr: edgestore_resource_condition{type="ScaleInBlocked"} == 1
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: A replica cannot be drained for scaling in.
          description: 'EdgeStore {{ $labels.namespace }}/{{ $labels.name }} cannot scale in: the other replicas do not hold all writes of the replica to be removed. Its pod stays, and no data is lost.'
          runbook_url: https://edgestore.dev/docs/runbooks/ScaleInBlocked.md
