import { describe, expect, test } from '@jest/globals';
import { CallMetrics } from './calls.ts';
import { metricNamesOf, type MetricName } from './definitions.ts';
import { Histogram, MetricRegistry } from './metrics.ts';
import { Telemetry } from './telemetry.ts';
import { emptyStats } from '../../replication/gossip/types.ts';

const identity = {
  name: 'a',
  slot: 3,
  memberId: 255n,
  clusterId: 16n,
  version: '0.1.0',
  etcdVersion: '3.7.3',
  nodeVersion: 'v24',
};
const figures = {
  totalBytes: 100,
  usedBytes: 50,
  quotaBytes: 1000,
  writtenBytes: new Map([['/registry/pods/', 1]]),
  diskBytes: 70,
  keys: 5,
  revision: 9,
  compactRevision: 4,
  leases: 1,
  watchers: 2,
  watchStreams: 1,
  slowWatchers: 0,
  pendingEvents: 0,
  eventsSent: 8,
  puts: 12,
  deletes: 2,
  conflicts: [{ kind: 'opaque', rule: 'last-writer', count: 2 }],
  connections: 1,
  calls: 2,
  clientMemoryBytes: 0,
  alarms: ['NOSPACE'],
  serving: true,
  drainState: 0,
  mergePending: 0,
  lostSwaps: 0,
  needingPerson: 0,
  keptDeletionsRatio: 0.25,
  damagedRecords: 0,
};
const peer = {
  ...emptyStats('b'),
  connected: true,
  connects: 3,
  dialFailures: 1,
  rttMs: 50,
  clockSkewMs: -20,
  lagMs: 1500,
  unackedRecords: 4,
  unackedBytes: 400,
  framesSent: 7,
  framesReceived: 6,
  framesApplied: 5,
  framesKnown: 1,
  bytesSent: 700,
  bytesReceived: 600,
  pullsDone: 2,
};

function telemetry(): Telemetry {
  const t = new Telemetry({ extensive: true, process: true });
  t.identify(identity);
  t.attachStore(() => figures);
  t.attachPeers(
    () => [peer],
    () => ({
      singleCopy: { records: 3, ageMs: 2_500 },
      frontierAgeMs: 4_000,
      behindMs: 7_000,
      tombstones: 6,
    }),
  );
  t.convergence.observe(0.03);
  return t;
}

/**
 * Parses the exposition text: series → value. Throws on malformed lines, series without a TYPE, and
 * duplicates.
 */
function parse(text: string): Map<string, number> {
  const series = new Map<string, number>();
  const types = new Map<string, string>();
  for (const line of text.split('\n')) {
    if (line === '' || line.startsWith('# HELP ')) continue;
    const type = /^# TYPE (\S+) (counter|gauge|histogram|summary)$/.exec(line);
    if (type !== null) {
      if (types.has(type[1] ?? '')) throw new Error(`duplicate TYPE: ${line}`);
      types.set(type[1] ?? '', type[2] ?? '');
      continue;
    }
    const match = /^([a-zA-Z_:][a-zA-Z0-9_:]*)(\{[^{}]*\})? (\S+)$/.exec(line);
    const name = match?.[1] ?? '';
    if (match === null || (Number.isNaN(Number(match[3])) && match[3] !== 'Nan'))
      throw new Error(`malformed: ${line}`);
    if (!types.has(name) && types.get(name.replace(/_(bucket|sum|count)$/, '')) !== 'histogram')
      throw new Error(`no TYPE: ${line}`);
    const key = name + (match[2] ?? '');
    if (series.has(key)) throw new Error(`duplicate: ${key}`);
    series.set(key, Number(match[3]));
  }
  return series;
}

const scrape = async (t: Telemetry): Promise<Map<string, number>> => parse(await t.metrics.text());

describe('a scrape', () => {
  test('is well-formed and has all values', async () => {
    const t = telemetry();
    const put = { service: 'etcdserverpb.KV', name: 'Put', type: 'unary' } as const;
    const labels = 'grpc_method="Put",grpc_service="etcdserverpb.KV",grpc_type="unary"';
    t.calls.started(put);
    t.calls.received(put, 10);
    t.calls.sent(put, 20);
    t.calls.handled(put, 0, 0.02);
    t.calls.handled(put, 8, 0.001);
    t.journal.fsync(0.003, 4096);
    t.journal.commit(0.004);
    t.journal.checkpoint(1, 1_000_000);
    const series = await scrape(t);
    expect(Object.fromEntries(series)).toMatchObject({
      [`grpc_server_started_total{${labels}}`]: 1,
      [`grpc_server_handled_total{grpc_code="OK",${labels}}`]: 1,
      [`grpc_server_handled_total{grpc_code="ResourceExhausted",${labels}}`]: 1,
      [`grpc_server_handling_seconds_bucket{${labels},le="0.005"}`]: 1,
      [`grpc_server_handling_seconds_count{${labels}}`]: 2,
      etcd_network_client_grpc_received_bytes_total: 10,
      'etcd_disk_wal_fsync_duration_seconds_bucket{le="0.004"}': 1,
      'etcd_disk_wal_fsync_duration_seconds_bucket{le="0.002"}': 0,
      etcd_disk_wal_write_bytes_total: 4096,
      etcd_debugging_mvcc_current_revision: 9,
      'edgestore_merge_conflicts_total{kind="opaque",rule="last-writer"}': 2,
      edgestore_lost_writes_total: 2,
      'edgestore_alarm{type="NOSPACE"}': 1,
      edgestore_single_copy_ops: 3,
      edgestore_single_copy_seconds: 2.5,
      edgestore_gc_frontier_age_seconds: 4,
      edgestore_behind_seconds: 7,
      edgestore_tombstones: 6,
      edgestore_kept_deletions_ratio: 0.25,
      'edgestore_convergence_seconds_bucket{le="0.032"}': 1,
      'edgestore_convergence_seconds_bucket{le="0.016"}': 0,
      'edgestore_peer_connected{peer="b"}': 1,
      'edgestore_peer_reconnects_total{peer="b"}': 2,
      'edgestore_replication_lag_seconds{peer="b"}': 1.5,
      'etcd_network_peer_sent_bytes_total{To="b"}': 700,
      'etcd_server_version{server_version="3.7.3"}': 1,
      'etcd_server_id{server_id="ff"}': 1,
    });
    expect(series.has('nodejs_eventloop_lag_seconds')).toBe(true);
    expect(series.get('process_resident_memory_bytes')).toBeGreaterThan(0);
  });

  test('computes shared figures once, also for requests that arrive together', async () => {
    const metrics = new MetricRegistry();
    let computed = 0;
    const figure = metrics.oncePerScrape(() => ++computed);
    metrics.read('edgestore_client_connections', figure);
    metrics.read('edgestore_calls_in_flight', figure);
    await Promise.all([metrics.text(), metrics.text()]);
    expect(await metrics.text()).toContain('edgestore_calls_in_flight 2');
    expect(computed).toBe(2);
  });

  test('provides exactly the metrics of the table', () => {
    const own = telemetry().metrics.provided.filter((name) => !/^(process|nodejs)_/.test(name));
    expect(own.toSorted()).toEqual(metricNamesOf('replica').toSorted());
  });

  test('has the duration of calls only with --metrics extensive', async () => {
    const t = new Telemetry({ extensive: false, process: false });
    t.calls.handled({ service: 's', name: 'm', type: 'unary' }, 0, 1);
    expect([...(await scrape(t)).keys()].some((key) => key.startsWith('grpc_server_handling_seconds'))).toBe(
      false,
    );
  });

  test('rejects duplicate and unknown names', () => {
    const metrics = new MetricRegistry();
    metrics.counter('etcd_disk_wal_write_bytes_total');
    expect(() => metrics.counter('etcd_disk_wal_write_bytes_total')).toThrow('already been registered');
    expect(() => metrics.counter('nonsense' as MetricName)).toThrow('not in the table');
  });

  test('shows declared methods before their first call', async () => {
    const metrics = new MetricRegistry();
    new CallMetrics(metrics, false).declare([{ service: 's', name: 'm', type: 'bidi_stream' }]);
    expect(
      parse(await metrics.text()).get(
        'grpc_server_handled_total{grpc_code="OK",grpc_method="m",grpc_service="s",grpc_type="bidi_stream"}',
      ),
    ).toBe(0);
  });
});

test('upper bounds of histogram buckets are inclusive, as in Prometheus', () => {
  const histogram = new Histogram([1, 2]);
  for (const value of [0.5, 1, 1.5, 2, 3]) histogram.observe(value);
  expect(
    histogram.samples('h', {}).map(({ metricName, labels, value }) => [metricName, labels['le'], value]),
  ).toEqual([
    ['h_bucket', '1', 2],
    ['h_bucket', '2', 4],
    ['h_bucket', '+Inf', 5],
    ['h_sum', undefined, 8],
    ['h_count', undefined, 5],
  ]);
});
