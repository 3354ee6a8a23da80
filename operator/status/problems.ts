/** Everything that makes an EdgeStore Degraded. */
import { primaryServiceName } from '../desired/names.ts';
import { electedPrimary } from '../replica/group.ts';
import type { ReplicaReport } from '../replica/replica-api.ts';
import { isGroup, type EdgeStore } from '../resource/edgestore.ts';
import type { EdgeStoreReplicaStatus, ReplicaStateName } from '../resource/status.ts';
import type { Problem } from '../scale/plan.ts';
import type { StatusInput } from './input.ts';
import { imageTooOld, noFailover, noQuorum } from './quorum.ts';

/** Alarms about a peer port without TLS, which `tls.peer.source: None` accepts. */
const PEER_PORT_ALARMS: ReadonlySet<string> = new Set(['insecurePeerPort', 'unprovenPeer']);

/** Alarms with which a replica rejects requests. */
const REJECTING_ALARMS: ReadonlySet<string> = new Set(['NOSPACE', 'CORRUPT']);

function splitProblems(reports: readonly ReplicaReport[]): Problem[] {
  const parts = reports.flatMap(({ group }) =>
    group?.split === true
      ? [
          group.members
            .filter(({ inReach }) => inReach)
            .map(({ name }) => name)
            .sort()
            .join(', '),
        ]
      : [],
  );
  if (parts.length === 0) return [];
  const named = [...new Set(parts)].map((part) => `[${part}]`);
  // Those that the operator cannot ask either may have crashed, or may serve other clients.
  const message =
    named.length > 1
      ? `the group is split into ${named.join(' and ')}`
      : `${named[0]} have lost contact with the rest of the group, which has crashed or is cut off`;
  return [{ reason: 'GroupSplit', message }];
}

/** Problems in the reports of the replicas that get an Event of their own. */
export function reportedProblems(
  store: EdgeStore,
  clusterId: string | null,
  reports: readonly ReplicaReport[],
): Problem[] {
  // A replica with an empty volume has a provisional ID until it has joined.
  const foreign = reports.filter(
    (report) =>
      clusterId !== null &&
      report.clusterId !== clusterId &&
      (report.serving || report.configuration.number > 0),
  );
  return [
    ...foreign.map((report) => ({
      reason: 'ForeignVolume',
      message: `${report.name} has the data of cluster ${report.clusterId} instead of ${clusterId}`,
    })),
    ...splitProblems(reports),
    // The text names no replica: each raises the alarm, and one Event is enough.
    ...(reports.some(({ alarms }) => alarms.includes('lostCompareAndSwap'))
      ? [
          {
            reason: 'LostCompareAndSwap',
            isAdvisory: true,
            message:
              'conditional writes to the same version of a key have succeeded at two replicas, and ' +
              'one is lost (`edgestore conflicts` lists it). ' +
              (isGroup(store)
                ? 'The group was split, or the other write was made outside of it'
                : 'Connect clients that use compare-and-swap, ' +
                  `locks or elections to the Service ${primaryServiceName(store.metadata.name)}, or set spec.group`),
          },
        ]
      : []),
  ];
}

function podProblems({ pods, drain }: StatusInput): Problem[] {
  return pods.flatMap(({ name, ordinal, ready, problem }) =>
    problem === null || ordinal === drain?.ordinal
      ? []
      : [{ reason: problem.reason, message: `${name}: ${problem.message}`, isAdvisory: ready }],
  );
}

function memberProblems(replicas: readonly EdgeStoreReplicaStatus[]): Problem[] {
  const named = (state: ReplicaStateName): string =>
    replicas
      .filter((replica) => replica.state === state)
      .map(({ name }) => name)
      .join(', ');
  const [evicted, removed] = [named('Evicted'), named('Removed')];
  return [
    ...(evicted === ''
      ? []
      : [
          {
            reason: 'ReplicaEvicted',
            message: `evicted after being away for too long: ${evicted}. They join again when they return`,
          },
        ]),
    ...(removed === ''
      ? []
      : [{ reason: 'ReplicaRemoved', message: `no longer members of the cluster: ${removed}` }]),
  ];
}

/** Replicas that were ready before. One of them is being replaced during a rolling update. */
function notReady({ pods, updating }: StatusInput, replicas: readonly EdgeStoreReplicaStatus[]): Problem[] {
  const away = replicas.filter(({ state }) => state === 'NotReady' || state === 'Missing');
  if (away.length === 0 || (updating && away.length === 1)) return [];
  const unexplained = away.filter(
    ({ name }) => (pods.find((pod) => pod.name === name)?.problem ?? null) === null,
  );
  return unexplained.length === 0
    ? []
    : [
        {
          reason: 'ReplicasNotReady',
          message: `not ready: ${unexplained.map(({ name }) => name).join(', ')}`,
        },
      ];
}

/** While replicas start for the first time or wake up, some of them are there before the others. */
function quorumProblems(input: StatusInput, replicas: readonly EdgeStoreReplicaStatus[]): Problem[] {
  const isStarting = replicas.every(({ state }) => state === 'Starting');
  return [isStarting ? null : noQuorum(input), imageTooOld(input)].filter((problem) => problem !== null);
}

/** Whether a replica's problem needs no person: it passes by itself, or the operator has a better view. */
function isExpected({ updating, reports }: StatusInput, problem: string): boolean {
  if (problem.startsWith('the members of group ')) return updating;
  // Each member says so at its start, until it has reached the others.
  if (problem.startsWith('a new quorum group needs'))
    return electedPrimary([...reports.values()]) !== undefined;
  return problem.startsWith('no quorum:');
}

/** The most important problem first. */
export function allProblems(
  input: StatusInput,
  replicas: readonly EdgeStoreReplicaStatus[],
): readonly Problem[] {
  const { store, desired, refused, problems, reports, hibernated } = input;
  if (refused !== null) return [refused, ...problems];
  if (hibernated) return problems;
  const { writeAcks, federation, tls } = store.spec;
  const alarms = [...reports.values()].flatMap((report) =>
    report.alarms
      .filter((alarm) => tls.peer.source !== 'None' || !PEER_PORT_ALARMS.has(alarm))
      .filter((alarm) => alarm !== 'groupSettings' || !input.updating)
      .filter((alarm) => alarm !== 'noFailover')
      .map((alarm) => `${alarm} on ${report.name}`),
  );
  const isRejecting = [...reports.values()].some((report) =>
    report.alarms.some((alarm) => REJECTING_ALARMS.has(alarm)),
  );
  const tasks = [...reports.values()].flatMap((report) =>
    (report.problems ?? [])
      .filter((problem) => !isExpected(input, problem) && problem !== report.group?.witness?.problem)
      .map((problem) => `${report.name}: ${problem}`),
  );
  const { backup, bootstrap } = store.status ?? {};
  return [
    ...problems,
    ...(bootstrap?.phase === 'Failing'
      ? [{ reason: 'BootstrapFailing', message: `cannot load the initial data: ${bootstrap.message}` }]
      : []),
    ...quorumProblems(input, replicas),
    ...podProblems(input),
    ...memberProblems(replicas),
    ...notReady(input, replicas),
    // The CRD forbids it, but older EdgeStores may have it.
    ...(writeAcks <= desired || federation !== undefined
      ? []
      : [
          {
            reason: 'TooFewReplicas',
            message: `no write is acknowledged: writeAcks is ${writeAcks}, but replicas is ${desired}`,
          },
        ]),
    ...(input.probe.result === 'failed' ? [{ reason: 'ProbeFailed', message: input.probe.message }] : []),
    ...(alarms.length === 0
      ? []
      : [{ reason: 'AlarmRaised', message: `alarm ${alarms.join(', ')}`, isAdvisory: !isRejecting }]),
    ...[noFailover(input)].filter((problem) => problem !== null),
    ...(tasks.length === 0
      ? []
      : [{ reason: 'ActionRequired', message: tasks.join('; '), isAdvisory: true }]),
    ...(backup?.problem === undefined
      ? []
      : [{ reason: 'BackupFailed', message: backup.problem, isAdvisory: true }]),
  ];
}
