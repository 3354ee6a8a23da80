/** Test data: an EdgeStore with the defaults of the CRD, and reports of replicas. */
import type { GroupReport, ReplicaReport } from './replica/replica-api.ts';
import type { EdgeStore } from './resource/edgestore.ts';
import { specSchema, type EdgeStoreSpec } from './resource/spec.ts';
import type { EdgeStoreStatus } from './resource/status.ts';

const defaults = specSchema.json['default'] as EdgeStoreSpec;

export const edgestore = (
  spec: Partial<EdgeStoreSpec> = {},
  status?: EdgeStoreStatus,
  metadata: Partial<EdgeStore['metadata']> = {},
): EdgeStore => ({
  apiVersion: 'edgestore.dev/v1alpha1',
  kind: 'EdgeStore',
  metadata: {
    name: 'shop',
    namespace: 'edge',
    uid: 'uid-1',
    generation: 1,
    resourceVersion: '1',
    ...metadata,
  },
  spec: { ...structuredClone(defaults), ...spec },
  ...(status === undefined ? {} : { status }),
});

export const backupSpec: NonNullable<EdgeStoreSpec['backup']> = {
  target: { volume: { claimName: 'backups' } },
  schedule: '0 3 * * *',
  timeZone: 'UTC',
  suspend: false,
  retention: { count: 2 },
  timeout: '1h',
};

/** The report of a serving replica without lag, in a cluster whose members have the given ordinals. */
export const report = (
  ordinal: number,
  members: readonly number[],
  changes: Partial<ReplicaReport> = {},
  number = 10,
): ReplicaReport => ({
  name: `shop-${ordinal}`,
  slot: ordinal,
  memberId: `a${ordinal}`,
  log: `${ordinal}.1`,
  clusterId: 'c1',
  version: '0.2.0',
  revision: 512,
  serving: true,
  why: null,
  drain: { state: 'serving', lacking: [] },
  configuration: {
    number,
    members: members.map((of) => ({
      id: `a${of}`,
      name: `shop-${of}`,
      slot: of,
      log: `${of}.1`,
      standing: 'voting',
    })),
  },
  peers: members
    .filter((of) => of !== ordinal)
    .map((of) => ({ name: `shop-${of}`, connected: true, lagSeconds: 0 })),
  alarms: [],
  ...changes,
});

export const reports = (
  members: readonly number[],
  change: Readonly<Record<number, Partial<ReplicaReport>>> = {},
): Map<number, ReplicaReport> =>
  new Map(members.map((ordinal) => [ordinal, report(ordinal, members, change[ordinal] ?? {})]));

/** What a replica reports about its group of three. @param inReach ordinals, the primary first */
export const groupOf = (
  ordinal: number,
  inReach = [0, 1, 2],
  changes: Partial<GroupReport> = {},
): { group: GroupReport } => ({
  group: {
    name: 'a',
    role: ordinal === inReach[0] ? 'primary' : 'follower',
    primary: `shop-${inReach[0]}`,
    term: 1,
    members: [0, 1, 2].map((of) => ({ name: `shop-${of}`, inReach: inReach.includes(of) })),
    split: false,
    ...changes,
  },
});
