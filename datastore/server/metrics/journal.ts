/** Metrics of the journal. */
import type { JournalObserver } from '../../disk/journal/types.ts';
import type { MetricRegistry } from './metrics.ts';

export function journalMetrics(metrics: MetricRegistry): JournalObserver {
  const fsyncs = metrics.histogram('etcd_disk_wal_fsync_duration_seconds');
  const bytesWritten = metrics.counter('etcd_disk_wal_write_bytes_total');
  const commits = metrics.histogram('etcd_disk_backend_commit_duration_seconds');
  const snapshots = metrics.histogram('edgestore_snapshot_duration_seconds');
  let snapshotBytes = 0;
  metrics.read('edgestore_snapshot_bytes', () => snapshotBytes);
  return {
    fsync(seconds, bytes) {
      fsyncs.observe(seconds);
      bytesWritten.value += bytes;
    },
    commit: (seconds) => commits.observe(seconds),
    checkpoint(seconds, bytes) {
      snapshots.observe(seconds);
      snapshotBytes = bytes;
    },
  };
}
