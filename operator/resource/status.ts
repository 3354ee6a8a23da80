/**
 * The status of an EdgeStore. It contains no values that change continuously, so that the operator does not
 * write to an idle EdgeStore.
 */
import {
  boolean,
  choice,
  integer,
  largeInteger,
  list,
  object,
  optional,
  text,
  whenAbsent,
  type Infer,
} from './schema.ts';

export const conditionTypes = [
  'Available',
  'Progressing',
  'Degraded',
  'Synced',
  'Replicating',
  'ScaleInBlocked',
  'WriteBound',
  'OpenToAll',
  'HasQuorum',
  'Ready',
  'Reconciling',
  'Stalled',
] as const;

/** @param types says what each type means */
export const conditionOf = (types: string) =>
  object('A condition, as metav1.Condition.', {
    type: text(`Type of the condition. ${types}`, { maxLength: 316 }),
    status: choice('Whether the condition applies.', ['True', 'False', 'Unknown']),
    reason: text('Machine-readable reason for the status, in CamelCase.', { maxLength: 1024 }),
    message: text('Human-readable details.', { maxLength: 32_768 }),
    lastTransitionTime: text('When the status of the condition last changed.', { maxLength: 64 }),
    observedGeneration: integer(
      'The metadata.generation that the condition was determined from.',
      0,
      2_147_483_647,
    ),
  });

/**
 * The default of `status.observedGeneration`. kstatus takes a resource without any status for ready, as a new
 * one would be until the operator has seen it.
 */
export const UNOBSERVED = -1;

export const observedGeneration = optional(
  integer(
    'The metadata.generation that the operator last acted on; -1 until it has seen the resource.',
    UNOBSERVED,
    2_147_483_647,
  ),
);

const condition = conditionOf(
  `Ready: the EdgeStore matches its spec and, unless it is hibernated, serves clients. Reconciling: it is not
     ready yet. Stalled: it will not become ready without a person. Available: clients can read and write. Progressing: the operator is
     creating, scaling or updating replicas. Degraded: something needs attention; message says what. Synced:
     every replica has caught up with the others. Replicating: a test write at each replica was read at
     all others. ScaleInBlocked: a replica cannot be drained within spec.drainTimeout. WriteBound: most of the
     load is writes, so more replicas would not help. OpenToAll: any pod can read and delete all data.
     HasQuorum, only in a group: it is a quorum group, and most of its voters reach each other.`,
);

/** Lag is reported in steps: an exact value would change, and be written, every few seconds. */
export const lagBuckets = ['CaughtUp', 'Behind', 'FarBehind', 'Unknown'] as const;

export const replicaStates = [
  'Starting',
  'Ready',
  'NotReady',
  'Draining',
  'Stopped',
  'Evicted',
  'Removed',
  'Missing',
] as const;

const replica = object('Status of one replica.', {
  name: text('Name of the pod.'),
  slot: integer('Slot of the replica: spec.slotBase plus the ordinal of the pod.', 0, 255),
  memberId: optional(text('Member ID, in hexadecimal, as in `edgestore member list`.', { maxLength: 16 })),
  incarnation: optional(
    text(
      `Slot and incarnation of the log that the replica writes. The incarnation changes when the replica
       starts with an empty or restored volume.`,
      { maxLength: 32 },
    ),
  ),
  volume: optional(
    text('UID of the PersistentVolumeClaim from which the replica last served.', { maxLength: 64 }),
  ),
  ready: boolean('Whether the pod is ready, that is, receives connections of clients.'),
  state: optional(
    choice(
      `Starting: has not been ready yet. NotReady: has been ready, but is not any more. Draining: is being
       removed. Stopped: is hibernated. Evicted: the others have evicted it, because it was away for too long.
       Removed: it is no longer a member of the cluster. Missing: its pod does not exist.`,
      replicaStates,
    ),
  ),
  problem: optional(
    text('Why the pod is not ready, as Kubernetes reports it, for example ErrImagePull.', {
      maxLength: 2_048,
    }),
  ),
  lag: choice(
    `How old the oldest write is that another replica has and this one does not. CaughtUp: less than 5
     seconds. Behind: less than 60 seconds. FarBehind: 60 seconds or more. Unknown: no replica could report
     it.`,
    lagBuckets,
  ),
  version: optional(text('Version of EdgeStore that the replica runs.', { maxLength: 64 })),
});

const drain = object(
  'The replica that is being removed. After a restart, the operator continues the drain from this record.',
  {
    ordinal: integer('Ordinal of the pod.', 0, 255),
    pod: text('Name of the pod.'),
    memberId: optional(text('Member ID of the replica, in hexadecimal.', { maxLength: 16 })),
    phase: choice(
      `Draining: the replica hands over its data to the others. Removed: the replica has left the cluster;
       its pod and its volume are being deleted.`,
      ['Draining', 'Removed'],
    ),
    since: text('When the drain started.', { maxLength: 64 }),
    configuration: optional(
      integer(
        `Number of the first cluster configuration without the replica. The operator ignores reports that are
         based on an earlier one.`,
        0,
        2_147_483_647,
      ),
    ),
  },
);

const time = (description: string) => optional(text(description, { maxLength: 64 }));

/** What the status of a backup and that of a bootstrap have in common. */
export const transferFields = {
  message: optional(text('The progress, or what is wrong.', { maxLength: 2_048 })),
  startTime: time('When the work started.'),
  completionTime: time('When the work ended.'),
  location: optional(
    text('URL of the file, its path with the volume at /backups, or the imported endpoint.', {
      maxLength: 2_048,
    }),
  ),
  revision: optional(largeInteger('Revision of the data in the store that they are from.')),
  keys: optional(largeInteger('Number of keys.')),
  sizeBytes: optional(largeInteger('Size of the file.')),
};

const bootstrap = object('Progress and result of spec.bootstrap.', {
  phase: choice(
    `Failing: the last attempt has failed, and more follow. Skipped: the EdgeStore has adopted volumes with
     data. Completed and Skipped are final.`,
    ['Running', 'Failing', 'Completed', 'Skipped'],
  ),
  ...transferFields,
});

const backup = object('Summary of the backups. Each EdgeStoreBackup has the details of one.', {
  lastSuccessTime: time('When the last successful backup ended.'),
  lastSuccessName: optional(text('Name of the last successful EdgeStoreBackup.')),
  lastScheduleTime: time('When the schedule last started a backup.'),
  nextScheduleTime: time('When the schedule starts the next backup.'),
  dueTime: time('The first time of the schedule after the last success. In the past, a backup is missing.'),
  problem: optional(text('Why scheduled backups do not succeed.', { maxLength: 4_096 })),
});

const fleet = object('The link to the hub of a fleet.', {
  site: optional(text('Name of the site at the hub. Set once it has joined.', { maxLength: 64 })),
  connected: boolean('Whether a replica carries the link.'),
  message: optional(text('Why none does.', { maxLength: 2_048 })),
});

const statusFields = {
  observedGeneration,
  replicas: optional(integer('Number of pods that exist.', 0, 256)),
  readyReplicas: optional(integer('Number of pods that are ready.', 0, 256)),
  desiredReplicas: optional(
    integer(
      'Desired number of replicas. With autoscaling, this is the number that the autoscaler has chosen.',
      0,
      256,
    ),
  ),
  lastScaleTime: optional(
    text('When the autoscaler last changed the number of replicas, as its status says.', { maxLength: 64 }),
  ),
  lastProgressTime: optional(
    text('While Progressing is True: when the EdgeStore last came closer to its spec.', { maxLength: 64 }),
  ),
  selector: optional(text('Label selector of the pods, for the scale subresource.', { maxLength: 1024 })),
  phase: optional(
    choice(
      `Summary of the conditions, for \`kubectl get\`. Refused: the operator does nothing until the problem
       that Degraded describes has been resolved.`,
      [
        'Pending',
        'Bootstrapping',
        'Starting',
        'Ready',
        'ScalingOut',
        'ScalingIn',
        'Updating',
        'Degraded',
        'Paused',
        'Hibernated',
        'Refused',
        'Deleting',
      ],
    ),
  ),
  reason: optional(
    text('The reason of Degraded or, without that, why the EdgeStore is not ready. For `kubectl get`.', {
      maxLength: 1024,
    }),
  ),
  clusterId: optional(
    text('Cluster ID, in hexadecimal. Set once the first replica has created the cluster.', {
      maxLength: 16,
    }),
  ),
  image: optional(text('Container image of the replicas, as soon as all run the same.', { maxLength: 512 })),
  primary: optional(
    text(
      `The pod that the group has elected or, without a group, that the Service NAME-primary leads to. Absent
       while there is none.`,
    ),
  ),
  group: optional(
    text(
      'The name in spec.group, once the replicas have formed the group. From then on, clients may use any.',
    ),
  ),
  groupKind: optional(
    choice('Whether the group stops without a quorum, or each part goes on and is merged later.', [
      'Quorum',
      'Merging',
    ]),
  ),
  voters: optional(
    list('The replicas that vote in a quorum group.', text('Name of a pod.'), { maxItems: 256 }),
  ),
  witness: optional(
    object('What the voters say about their witness.', {
      inSync: list('The replicas that may go on alone.', text('Name of a pod.'), { maxItems: 256 }),
      problem: optional(text('Why the next fault would stop the group. Unset if either voter may fail.')),
    }),
  ),
  drain: optional(drain),
  bootstrap: optional(bootstrap),
  backup: optional(backup),
  fleet: optional(fleet),
  conditions: optional(list('Conditions of the EdgeStore.', condition, { keys: ['type'], maxItems: 16 })),
  replicaStatus: optional(list('Status of each replica.', replica, { keys: ['name'], maxItems: 256 })),
};

export const statusSchema = whenAbsent(
  object('Observed state of the EdgeStore. Written by the operator.', statusFields),
  { observedGeneration: UNOBSERVED },
);

export type EdgeStoreStatus = Infer<typeof statusSchema>;
export type BootstrapStatus = Infer<typeof bootstrap>;
export type BackupOverview = Infer<typeof backup>;
export type Condition = Infer<typeof condition>;
export type ConditionType = (typeof conditionTypes)[number];
export type LagBucket = (typeof lagBuckets)[number];
export type EdgeStoreReplicaStatus = Infer<typeof replica>;
export type DrainRecord = Infer<typeof drain>;
export type ReplicaStateName = (typeof replicaStates)[number];
export type Phase = NonNullable<EdgeStoreStatus['phase']>;
