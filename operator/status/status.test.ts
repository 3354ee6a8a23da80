import { describe, expect, test } from '@jest/globals';
import { growth } from '../../datastore/testing/growth.ts';
import { edgestore, groupOf, reports } from '../testing.ts';
import { hasCaughtUp, lagOf } from '../replica/lag.ts';
import { computeStatus } from './status.ts';
import type { StatusInput } from './input.ts';

const pods = (...ready: boolean[]): StatusInput['pods'] =>
  ready.map((is, ordinal) => ({ name: `shop-${ordinal}`, ordinal, ready: is, image: 'i:1', problem: null }));
const input = (more: Partial<StatusInput> = {}): StatusInput => ({
  store: edgestore(),
  nowMs: Date.parse('2026-01-01T00:00:00Z'),
  clusterId: 'c1',
  desired: 3,
  current: 3,
  lastScaleTime: undefined,
  hibernated: false,
  volumes: new Map(),
  probe: { result: 'passed', message: 'm' },
  pods: pods(true, true, true),
  reports: reports([0, 1, 2]),
  primary: 'shop-0',
  drain: null,
  scaleInBlocked: null,
  updating: false,
  waitingFor: null,
  refused: null,
  problems: [],
  ...more,
});
const condition = (more: Partial<StatusInput>, type: string) =>
  computeStatus(input(more)).conditions?.find((one) => one.type === type);

describe('conditions', () => {
  test('an EdgeStore that matches its spec', () => {
    const status = computeStatus(input());
    expect(status).toMatchObject({
      phase: 'Ready',
      replicas: 3,
      readyReplicas: 3,
      clusterId: 'c1',
      image: 'i:1',
      selector: 'app.kubernetes.io/name=edgestore,app.kubernetes.io/instance=shop',
    });
    expect(status.conditions?.map(({ type, status: is }) => `${type}=${is}`)).toEqual([
      'Available=True',
      'Progressing=False',
      'Degraded=False',
      'Synced=True',
      'Replicating=True',
      'ScaleInBlocked=False',
      'WriteBound=False',
      'OpenToAll=True',
      'Ready=True',
      'Reconciling=False',
      'Stalled=False',
    ]);
  });
  test('scaling out never shows Degraded, even when a replica is a member before it is ready', () => {
    const before = computeStatus(input({ pods: pods(true, true), current: 2, desired: 2 }));
    const store = edgestore({}, before);
    expect(computeStatus(input({ store, pods: pods(true, true, false) }))).toMatchObject({
      phase: 'ScalingOut',
      replicaStatus: [{ state: 'Ready' }, { state: 'Ready' }, { state: 'Starting' }],
    });
    expect(condition({ store, pods: pods(true, true, false) }, 'Degraded')).toMatchObject({
      status: 'False',
    });
  });
  test('a replica that was ready before is missed, with and without a pod', () => {
    const store = edgestore({}, computeStatus(input()));
    expect(condition({ store, pods: pods(true, true, false) }, 'Degraded')).toMatchObject({
      status: 'True',
      reason: 'ReplicasNotReady',
      message: 'not ready: shop-2',
    });
    const missing = input({ store, pods: pods(true, true) });
    expect(computeStatus(missing)).toMatchObject({
      phase: 'Degraded',
      replicaStatus: [{ state: 'Ready' }, { state: 'Ready' }, { state: 'Missing', ready: false }],
    });
    // The next pod is still known to have been ready.
    const later = { store: edgestore({}, computeStatus(missing)), pods: pods(true, true, false) };
    expect(condition(later, 'Degraded')).toMatchObject({ status: 'True' });
    expect(condition({ ...later, updating: true }, 'Degraded')).toMatchObject({ status: 'False' });
  });
  test('a replica that was removed from the cluster or evicted is not healthy', () => {
    const store = edgestore({}, computeStatus(input()));
    const others = { store, pods: pods(true, true, false) };
    expect(condition({ ...others, reports: reports([0, 1]) }, 'Degraded')).toMatchObject({
      status: 'True',
      reason: 'ReplicaRemoved',
      message: 'no longer members of the cluster: shop-2',
    });
    const evicted = new Map(
      [...reports([0, 1, 2])].slice(0, 2).map(([ordinal, report]) => [
        ordinal,
        {
          ...report,
          configuration: {
            number: 11,
            members: report.configuration.members.map((member) =>
              member.slot === 2 ? { ...member, standing: 'evicted' as const } : member,
            ),
          },
        },
      ]),
    );
    expect(condition({ ...others, reports: evicted }, 'Degraded')).toMatchObject({
      reason: 'ReplicaEvicted',
    });
  });
  test('the reason of a pod that cannot start reaches the status, also before there is a cluster', () => {
    const problem = { reason: 'ErrImagePull', message: 'the image cannot be pulled' };
    const first = [{ name: 'shop-0', ordinal: 0, ready: false, image: 'i:1', problem }];
    const more = { pods: first, current: 1, clusterId: null, reports: new Map() };
    expect(condition(more, 'Degraded')).toMatchObject({
      status: 'True',
      reason: 'ErrImagePull',
      message: 'shop-0: the image cannot be pulled',
    });
    expect(computeStatus(input(more))).toMatchObject({
      phase: 'Degraded',
      replicaStatus: [{ problem: 'ErrImagePull: the image cannot be pulled' }],
    });
  });
  test('writeAcks above the number of replicas', () => {
    expect(condition({ store: edgestore({ writeAcks: 4 }) }, 'Degraded')).toMatchObject({
      status: 'True',
      reason: 'TooFewReplicas',
    });
  });
  test('an EdgeStore is Ready only when replication has been tested', () => {
    expect(computeStatus(input({ probe: { result: 'unknown', message: '' } })).phase).toBe('Starting');
    expect(computeStatus(input({ probe: { result: 'off', message: 'm' } })).phase).toBe('Ready');
    const failed = { result: 'failed', message: 'a write at shop-1 has not reached shop-2' } as const;
    expect(computeStatus(input({ probe: failed })).phase).toBe('Degraded');
    expect(condition({ probe: failed }, 'Degraded')).toMatchObject({
      reason: 'ProbeFailed',
      message: failed.message,
    });
    // A new operator keeps the result of the previous one until it has tested itself.
    const store = edgestore({}, computeStatus(input()));
    expect(computeStatus(input({ store, probe: { result: 'unknown', message: '' } })).phase).toBe('Ready');
    const off = computeStatus(input({ probe: { result: 'off', message: 'clients need a user' } }));
    const restarted = (generation: number) =>
      computeStatus(
        input({ store: edgestore({}, off, { generation }), probe: { result: 'unknown', message: '' } }),
      ).phase;
    expect([restarted(1), restarted(2)]).toEqual(['Ready', 'Starting']);
  });
  test('progress has a deadline, which starts again with every step', () => {
    const at = (time: string, store = edgestore(), ready = 1) =>
      computeStatus(
        input({
          store,
          nowMs: Date.parse(`2026-01-01T${time}Z`),
          pods: pods(true, ready > 1, false),
        }),
      );
    const progressing = (status: ReturnType<typeof computeStatus>) =>
      status.conditions?.find(({ type }) => type === 'Progressing');
    const first = at('00:00:00');
    expect(progressing(first)).toMatchObject({ status: 'True', reason: 'ScalingOut' });
    const second = at('00:09:00', edgestore({}, first), 2);
    expect(progressing(at('00:18:00', edgestore({}, second), 2))).toMatchObject({ status: 'True' });
    const late = at('00:20:00', edgestore({}, second), 2);
    expect(progressing(late)).toMatchObject({ status: 'False', reason: 'ProgressDeadlineExceeded' });
    expect(late.phase).toBe('Degraded');
    // The same state gives the same status, so nothing is written again and again.
    expect(at('00:30:00', edgestore({}, late), 2)).toEqual(late);
  });
  test('a hibernated EdgeStore is not degraded', () => {
    const more = { store: edgestore({ hibernated: true }), hibernated: true, current: 0, pods: [] };
    expect(computeStatus(input({ ...more, reports: new Map() }))).toMatchObject({ phase: 'Hibernated' });
    expect(condition({ ...more, reports: new Map() }, 'Available')).toMatchObject({ reason: 'Hibernated' });
  });
  test('a hibernated EdgeStore remembers its replicas, but not their volumes, which may be replaced', () => {
    const volumes = new Map([0, 1, 2].map((ordinal) => [ordinal, `c${ordinal}`]));
    const store = edgestore({ hibernated: true }, computeStatus(input({ volumes })));
    const stopped = computeStatus(
      input({ store, hibernated: true, current: 0, pods: [], reports: new Map(), desired: 1 }),
    );
    expect(stopped).toMatchObject({
      phase: 'Hibernated',
      replicas: 0,
      replicaStatus: [0, 1, 2].map((ordinal) => ({ name: `shop-${ordinal}`, state: 'Stopped' })),
    });
    expect(JSON.stringify(stopped)).not.toContain('"volume"');
  });
  test('the volume of a replica is recorded when its pod is ready, whether or not it responds', () => {
    const volumes = new Map([[0, 'new']]);
    const store = edgestore({}, { replicaStatus: computeStatus(input({ volumes })).replicaStatus ?? [] });
    const later = (ready: boolean, claims: ReadonlyMap<number, string>) =>
      computeStatus(input({ store, pods: pods(ready), reports: new Map(), volumes: claims }))
        .replicaStatus?.[0];
    expect(later(false, new Map([[0, 'newer']]))).toMatchObject({ volume: 'new' });
    expect(later(true, new Map([[0, 'newer']]))).toMatchObject({ volume: 'newer' });
    expect(later(true, new Map())).toMatchObject({ volume: 'new' });
  });
  test('a ready replica that has not answered once changes nothing; one that cannot be reached does', () => {
    const first = computeStatus(input());
    const store = edgestore({}, first);
    const silent = { store, reports: new Map([...reports([0, 1, 2])].slice(0, 2)) };
    expect(computeStatus(input(silent))).toEqual(first);
    const problems = [{ reason: 'ReplicaUnreachable', message: 'm' }];
    expect(condition({ ...silent, problems }, 'Synced')).toMatchObject({ status: 'False' });
  });
  test('a message of which only the figures change is not written again', () => {
    const full = (freeMebibytes: number) =>
      reports([0, 1, 2], { 0: { problems: [`disk is full: /data has ${freeMebibytes} MiB free`] } });
    const first = computeStatus(input({ reports: full(17) }));
    expect(computeStatus(input({ store: edgestore({}, first), reports: full(9) }))).toEqual(first);
  });
  test('the time to compare messages does not grow with the square of their digits', () => {
    const run = (size: number): void => {
      const long = reports([0, 1, 2], { 0: { problems: [`disk is full: ${'1'.repeat(size)}`] } });
      computeStatus(input({ store: edgestore({}, computeStatus(input({ reports: long }))), reports: long }));
    };
    expect(growth(run, 1_000)).toBeLessThan(64);
  });
  test('the condition Degraded names the command that helps', () => {
    const problems = ['no majority. Run: edgestore member force-remove 2'];
    const blocked = reports([0, 1], { 0: { alarms: ['NO-MAJORITY'], problems } });
    expect(condition({ reports: blocked }, 'Degraded')).toMatchObject({
      status: 'True',
      message: expect.stringContaining('shop-0: no majority. Run: edgestore member force-remove 2'),
    });
  });
  test('without TLS between replicas, alarms about that are accepted', () => {
    const alarms = reports([0, 1, 2], { 0: { alarms: ['insecurePeerPort', 'unprovenPeer'] } });
    const tls = { ...edgestore().spec.tls, peer: { source: 'None' } } as const;
    expect(condition({ reports: alarms }, 'Degraded')).toMatchObject({ status: 'True' });
    expect(condition({ reports: alarms, store: edgestore({ tls }) }, 'Degraded')).toMatchObject({
      status: 'False',
    });
  });
  test('no replica is ready any more', () =>
    expect(
      computeStatus(
        input({
          store: edgestore({}, computeStatus(input())),
          pods: pods(false, false, false),
          reports: new Map(),
        }),
      ),
    ).toMatchObject({
      phase: 'Degraded',
    }));
  test('a problem that a user must resolve first', () => {
    const refused = { reason: 'VolumesNotAdopted', message: 'x' };
    expect(
      computeStatus(input({ refused, current: null, clusterId: null, pods: [], reports: new Map() })),
    ).toMatchObject({ phase: 'Refused' });
    expect(condition({ refused, pods: [], reports: new Map() }, 'Available')).toMatchObject({
      status: 'False',
      reason: 'VolumesNotAdopted',
    });
  });
  test('lastTransitionTime changes only with the status of the condition', () => {
    const first = computeStatus(input());
    const later = computeStatus(
      input({ store: edgestore({}, first), nowMs: Date.parse('2026-01-01T01:00:00Z') }),
    );
    expect(later).toEqual(first);
    const changed = computeStatus(
      input({
        store: edgestore({}, first),
        nowMs: Date.parse('2026-01-01T01:00:00Z'),
        pods: pods(true, false, true),
      }),
    );
    expect(changed.conditions?.map((one) => one.lastTransitionTime.slice(11, 13))).toEqual([
      '00',
      '01',
      '01',
      '00',
      '00',
      '00',
      '00',
      '00',
      '01',
      '01',
      '00',
    ]);
  });
  test('a drain is part of the status', () =>
    expect(
      computeStatus(
        input({
          drain: { ordinal: 2, pod: 'shop-2', phase: 'Draining', since: 'x' },
          scaleInBlocked: { reason: 'PeersBehind', message: 'm' },
        }),
      ),
    ).toMatchObject({ phase: 'ScalingIn', drain: { ordinal: 2 } }));
});

describe('lag', () => {
  const behind = (lagSeconds: number, connected = true) =>
    reports([0, 1, 2], { 0: { peers: [{ name: 'shop-2', connected, lagSeconds }] } });
  test.each([
    [0, 'CaughtUp'],
    [4.9, 'CaughtUp'],
    [5, 'Behind'],
    [59, 'Behind'],
    [60, 'FarBehind'],
  ] as const)('%d s', (lag, bucket) => expect(lagOf('shop-2', behind(lag).values())).toBe(bucket));
  test('a small change of the lag does not change the status', () => {
    expect(computeStatus(input({ reports: behind(1.1) }))).toEqual(
      computeStatus(input({ reports: behind(3.7) })),
    );
  });
  test('Unknown if a peer is disconnected', () =>
    expect(lagOf('shop-2', behind(0, false).values())).toBe('Unknown'));
  test('a replica has caught up if it serves and all serving peers report a low lag', () => {
    expect(hasCaughtUp('shop-2', [...behind(1).values()])).toBe(true);
    expect(hasCaughtUp('shop-2', [...behind(6).values()])).toBe(false);
    expect(hasCaughtUp('shop-2', [...behind(0, false).values()])).toBe(false);
    expect(hasCaughtUp('shop-2', [...reports([0, 1, 2], { 2: { serving: false } }).values()])).toBe(false);
    expect(hasCaughtUp('shop-3', [...reports([0, 1, 2]).values()])).toBe(false);
  });
});

test('the status says whether the link to a hub is up, and a store without it is not degraded', () => {
  const store = edgestore({ fleet: { hub: 'wss://hub.example:2390', tokenSecretName: 'join' } });
  const statusWith = (...states: string[]) => {
    const linked = [...reports([0, 1, 2])].map(([i, report]) => {
      const fleet = { site: 'berlin', state: states[i]!, reason: `it is ${states[i]}` };
      return [i, { ...report, fleet }] as const;
    });
    return computeStatus(input({ store, reports: new Map(linked) }));
  };
  expect(statusWith('standby', 'carrying', 'waiting').fleet).toEqual({ site: 'berlin', connected: true });
  expect(statusWith('standby', 'waiting', 'disconnected')).toMatchObject({
    phase: 'Ready',
    fleet: { site: 'berlin', connected: false, message: 'it is waiting' },
  });
  expect(computeStatus(input({ store })).fleet?.connected).toBe(false);
  expect(computeStatus(input()).fleet).toBeUndefined();
});

describe('Available', () => {
  const group = { store: edgestore({ group: 'a' }), group: 'a' };
  const electing = groupOf(1, [1], { role: 'electing', primary: null });
  test.each<[string, Partial<StatusInput>, string]>([
    ['the primary is down', { pods: pods(false, true, true) }, 'NoPrimary'],
    ['the primary moves', { primary: undefined }, 'NoPrimary'],
    [
      'no write gets its second disk',
      { store: edgestore({ writeAcks: 2 }), pods: pods(true, false) },
      'TooFewReplicas',
    ],
    [
      'a group has no primary',
      { ...group, pods: pods(false, true), reports: reports([0, 1], [groupOf(0), electing]) },
      'NoPrimary',
    ],
  ])('is False while %s', (_, more, reason) => {
    expect(condition(more, 'Available')).toMatchObject({ status: 'False', reason });
    expect(computeStatus(input(more)).phase).not.toBe('Ready');
  });
  test('the primary of a group is that of the latest election', () => {
    const all = reports([0, 1, 2], [groupOf(0), groupOf(1, [1, 0, 2], { term: 2 }), groupOf(2)]);
    expect(computeStatus(input({ ...group, reports: all }))).toMatchObject({
      primary: 'shop-1',
      phase: 'Ready',
    });
  });
});

describe('OpenToAll', () => {
  const { tls } = edgestore().spec;
  const closed = edgestore({ tls: { ...tls, client: { ...tls.client, clientCertAuth: true } } });
  const policy = (enabled: boolean) =>
    edgestore({ networkPolicy: { enabled, clientFrom: [{ podSelector: {} }] } });
  test.each<[string, Partial<StatusInput>, string]>([
    ['certificates', { store: closed }, 'Certificates'],
    [
      'a replica that does not ask for them yet',
      { store: closed, reports: reports([0, 1], [{ clientAuth: 'none' }]) },
      'NoAuthentication',
    ],
    ['users', { reports: reports([0], [{ clientAuth: 'user' }]) }, 'Users'],
    ['a NetworkPolicy', { store: policy(true) }, 'NetworkPolicy'],
    ['a disabled NetworkPolicy', { store: policy(false) }, 'NoAuthentication'],
  ])('with %s', (_, more, reason) => expect(condition(more, 'OpenToAll')?.reason).toBe(reason));
});

describe('WriteBound', () => {
  const idle = { reads: 0, writes: 0, watchEvents: 0, sentBytes: 0 };
  test.each([
    [{ writes: 500, reads: 500 }, 'True'],
    [{ writes: 5 }, 'False'],
    [{ writes: 100, reads: 5_000 }, 'False'],
    [{ writes: 100, watchEvents: 50_000 }, 'False'],
    [{ writes: 100, reads: 10, sentBytes: 50e6 }, 'False'],
  ])('at %j a second it is %s', (load, status) =>
    expect(condition({ load: [{ ...idle, ...load }, idle, idle] }, 'WriteBound')?.status).toBe(status),
  );
  test('does not flap near the limit, nor while a new replica is measured', () => {
    const store = edgestore({}, computeStatus(input({ load: [{ ...idle, writes: 21 }] })));
    const loads = [[{ ...idle, writes: 19 }], null, [idle]];
    expect(loads.map((load) => condition({ store, load }, 'WriteBound')?.status)).toEqual([
      'True',
      'True',
      'False',
    ]);
  });
});

describe('readiness', () => {
  /** The conditions of kstatus that are True. */
  const verdict = (more: Partial<StatusInput>): string =>
    computeStatus(input(more))
      .conditions!.filter(
        ({ type, status }) => /^(Ready|Reconciling|Stalled)$/.test(type) && status === 'True',
      )
      .map(({ type, reason }) => `${type}: ${reason}`)
      .join();
  const problem = (reason: string, message = 'm') => ({ problems: [{ reason, message }] });
  const starting = { clusterId: null, current: 1, pods: pods(false), reports: new Map() };

  test.each<[Partial<StatusInput>, string]>([
    [starting, 'Reconciling: Starting'],
    [{ updating: true }, 'Reconciling: RollingUpdate'],
    [{ desired: 2 }, 'Reconciling: ScalingIn'],
    [{ hasFailed: true }, 'Reconciling: Applying'],
    [{ primary: undefined }, 'Reconciling: NoPrimary'],
    [{ probe: { result: 'unknown', message: '' } }, 'Reconciling: NotProbed'],
    [{ reports: reports([0, 1, 2], { 1: { alarms: ['NOSPACE'] } }) }, 'Reconciling: AlarmRaised'],
    [problem('ApplyFailed', 'failed calling webhook'), 'Reconciling: ApplyFailed'],
    [problem('ApplyFailed', 'Service "shop" is invalid'), 'Stalled: ApplyFailed'],
    [{ refused: { reason: 'VolumesNotAdopted', message: 'm' } }, 'Stalled: VolumesNotAdopted'],
    [{ scaleInBlocked: { reason: 'PeersBehind', message: 'm' } }, 'Stalled: PeersBehind'],
    [{ store: edgestore({ paused: true }), pods: pods(false) }, 'Stalled: NoReplicaReady'],
    [{ store: edgestore({ paused: true }) }, 'Ready: Paused'],
    [{ hibernated: true, current: 0, pods: [], reports: new Map() }, 'Ready: Hibernated'],
    [{ reports: reports([0, 1, 2], { 1: { alarms: ['lostCompareAndSwap'] } }) }, 'Ready: UpToDate'],
  ])('case %#', (more, expected) => expect(verdict(more)).toBe(expected));

  test('a failed backup is shown, but does not fail the upgrade that corrects it', () => {
    const store = edgestore({}, { backup: { problem: 'access denied' } });
    expect(computeStatus(input({ store }))).toMatchObject({ phase: 'Degraded', reason: 'BackupFailed' });
    expect(verdict({ store })).toBe('Ready: UpToDate');
  });

  test('a failed write leaves a store ready whose spec has not changed', () =>
    expect(verdict({ store: edgestore({}, computeStatus(input())), hasFailed: true })).toBe(
      'Ready: UpToDate',
    ));

  test('a store is Stalled after its deadline, and a new spec gets a new deadline', () => {
    const status = computeStatus(input(starting));
    const later = { ...starting, nowMs: input().nowMs + 3_600_000 };
    expect(verdict({ ...later, store: edgestore({}, status) })).toBe('Stalled: ProgressDeadlineExceeded');
    expect(verdict({ ...later, store: edgestore({}, status, { generation: 2 }) })).toBe(
      'Reconciling: Starting',
    );
  });
});
