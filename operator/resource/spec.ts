/** The spec of an EdgeStore: the single source of the CRD's schema and of the TypeScript type. */
import type { V1Affinity, V1Toleration, V1TopologySpreadConstraint } from '@kubernetes/client-node';
import { groupLimits } from '../../datastore/base/group-limits.ts';
import {
  boolean,
  choice,
  duration,
  integer,
  intOrPercent,
  kubernetesList,
  kubernetesObject,
  list,
  object,
  optional,
  quantity,
  stringMap,
  text,
  type Infer,
} from './schema.ts';
import { networkPolicy, service } from './spec/access.ts';
import { autoscaling } from './spec/autoscaling.ts';
import { backup, bootstrap } from './spec/backup.ts';
import { federation } from './spec/federation.ts';
import { fleet } from './spec/fleet.ts';
import { REPLICAS_MAX, SLOT_BASE_MAX } from './spec/limits.ts';
import { monitoring } from './spec/monitoring.ts';
import { podTemplate } from './spec/pod-template.ts';
import { resources } from './spec/resources.ts';
import { storage } from './spec/storage.ts';
import { clientTls, peerTls } from './spec/tls.ts';
import { witness, witnessRules } from './spec/witness.ts';

const compaction = object(
  'Automatic compaction: how much history each replica keeps for watches and for reads at old revisions.',
  {
    mode: choice(
      'Whether retention is a duration (periodic) or a number of revisions (revision). Defaults to periodic.',
      ['periodic', 'revision'],
      { default: 'periodic' },
    ),
    retention: text(
      `How much history to keep: a duration such as 10m or, in mode revision, a number of revisions. 0
       disables automatic compaction. Defaults to 10m.`,
      { default: '10m', pattern: '^([0-9]+|([0-9]+(s|m|h))+)$', maxLength: 32 },
    ),
  },
  { default: {} },
);

const podDisruptionBudget = object(
  'A PodDisruptionBudget for the replicas.',
  {
    enabled: boolean('Whether to create the PodDisruptionBudget. Defaults to true.', { default: true }),
    maxUnavailable: optional(
      intOrPercent(
        `Number or percentage of replicas that may be unavailable during an eviction. Defaults to 1, or to 0
         while status.witness has a problem.`,
      ),
    ),
  },
  { default: {} },
);

export const specSchema = object(
  'Specification of the desired state of the EdgeStore.',
  {
    replicas: integer(
      `Desired number of replicas. If autoscaling is set, only the autoscaler changes the number: the operator
       ignores other changes of this field and reverts them, so leave it out of manifests. Defaults to 3.`,
      1,
      REPLICAS_MAX,
      { default: 3 },
    ),
    group: optional(
      text(
        `Makes the replicas a group with this name. A group behaves like one etcd: clients may use any replica
         through the Service NAME-client, and added replicas take over reads and watches. Set it if the
         replicas are at one site, because each write waits for a second replica. In a federation, each
         EdgeStore needs another name. It can be added, but not changed, and removed only from a merging group.
         If unset, each replica has its own revisions, and compare-and-swap, locks and elections need the
         Service NAME-primary.`,
        {
          pattern: '^[a-z0-9]([-a-z0-9]*[a-z0-9])?$',
          maxLength: 63,
          rules: [
            {
              rule: 'self == oldSelf',
              message: 'group cannot be renamed: during the rolling update, there would be two groups',
            },
          ],
        },
      ),
    ),
    withoutQuorum: optional(
      choice(
        `What the replicas of a group do when they reach no majority. stop makes a quorum group, which is as
         safe as etcd, and needs three replicas to survive the loss of one. continue makes a merging group, in
         which each part goes on alone, so that two clients can hold one lock. It can be changed while the
         group serves. If unset, a group keeps its kind and a new one merges, except that writeAcks above 1
         makes a quorum group of a new group, and of one in which it is a majority of the replicas, or of
         autoscaling.maxReplicas.`,
        ['stop', 'continue'],
      ),
    ),
    voters: optional(
      integer(
        `How many replicas of a quorum group vote, at most. The others serve clients, but no write waits for
         them. Defaults to 5, or to 3 if autoscaling.minReplicas is below 5, but to at least twice writeAcks
         minus 1.`,
        1,
        groupLimits.voters_max,
      ),
    ),
    witness: optional(witness),
    autoscaling: optional(autoscaling),
    paused: boolean(
      `Whether to pause the operator for this EdgeStore: it only updates the status, and does not scale,
       update or repair the replicas, nor renew certificates. The replicas keep running. Defaults to false.`,
      { default: false },
    ),
    hibernated: boolean(
      `Whether to stop all replicas and keep their volumes. When this is set to false, the replicas start
       again with their data. Defaults to false.`,
      { default: false },
    ),
    image: optional(
      text("Container image of the replicas. Defaults to the operator's --replica-image.", {
        minLength: 1,
        maxLength: 512,
      }),
    ),
    imagePullPolicy: optional(
      choice('When to pull the image. Defaults to the policy of Kubernetes for the tag of the image.', [
        'Always',
        'IfNotPresent',
        'Never',
      ]),
    ),
    imagePullSecrets: optional(
      list(
        'Secrets in the same namespace with credentials for the image registry.',
        object('Reference to a Secret.', { name: text('Name of the Secret.', { minLength: 1 }) }),
        { maxItems: 16 },
      ),
    ),
    resources: optional(resources),
    storage,
    backup: optional(backup),
    bootstrap: optional(bootstrap),
    tls: object(
      'TLS certificates of the client port and of the peer port.',
      { client: clientTls, peer: peerTls },
      { default: {} },
    ),
    quota: optional(
      quantity(
        `Maximum size of the store. At this size, a replica raises the alarm NOSPACE and rejects writes of
         its clients. Keep it below half of storage.size, or the volume fills first: the files need two to
         three times the size of the store. Defaults to a third of storage.size, but at most 2Gi.`,
      ),
    ),
    compaction,
    writeAcks: integer(
      `Number of replicas that must hold a write on disk before it is acknowledged. If too few of them can be
       reached, the client gets an error. Defaults to 1.`,
      1,
      REPLICAS_MAX,
      { default: 1 },
    ),
    evictAfter: optional(
      duration(
        `How long a replica may be unreachable before the others evict it, so that they can discard deleted
         keys. An evicted replica that returns joins again. 0s disables eviction. Defaults to 168h.`,
      ),
    ),
    maxConnectionAge: optional(
      duration(
        `Maximum age of a client connection, varied by up to 10 percent. The replica then asks the client to
         reconnect. Without a group, a connection with an open watch stays. New replicas get their share of
         clients without it (service.sessionAffinity). By default, connections do not expire.`,
      ),
    ),
    localKeys: optional(
      list(
        'Prefixes of keys that are not replicated: each replica, or with spec.group the group, keeps its own values.',
        text('A prefix.', { minLength: 1, maxLength: 1024 }),
        { maxItems: 64 },
      ),
    ),
    slotBase: integer(
      `First slot of the replicas: replica NAME-N has slot slotBase + N. With federation, the ranges of slots
       must not overlap. Immutable. Defaults to 0.`,
      0,
      SLOT_BASE_MAX,
      { default: 0, rules: [{ rule: 'self == oldSelf', message: 'slotBase is immutable' }] },
    ),
    drainTimeout: duration(
      `How long draining a replica may take before the condition ScaleInBlocked becomes True. The drain
       continues. Defaults to 10m.`,
      { default: '10m' },
    ),
    progressDeadline: duration(
      `How long creating, scaling or updating may make no progress before the condition Degraded becomes True
       with the reason ProgressDeadlineExceeded. The operator keeps trying. Defaults to 10m.`,
      { default: '10m' },
    ),
    probeInterval: duration(
      `How often the operator tests replication: it writes a key below /edgestore.dev/probe/ at each replica,
       and reads it at all others. It also does so after a pod has been replaced. 0s disables the test, and
       with it the condition Replicating. Defaults to 10m.`,
      { default: '10m' },
    ),
    terminationGracePeriodSeconds: integer(
      `Seconds that a replica has to shut down before it is killed. It spends up to two thirds of them on
       sending its last writes to the other replicas. Its pod gets 3 s more, in which it leaves the Services. Defaults
       to 60.`,
      10,
      3_600,
      { default: 60 },
    ),
    nodeSelector: optional(stringMap('Labels that a node must have to run a replica.')),
    affinity: optional(
      kubernetesObject<V1Affinity>(
        'Scheduling constraints, as in Kubernetes. By default, the replicas prefer different nodes.',
      ),
    ),
    tolerations: optional(
      kubernetesList<V1Toleration>('Tolerations of the pods, as in Kubernetes.', 'A Toleration of core/v1.'),
    ),
    topologySpreadConstraints: optional(
      kubernetesList<V1TopologySpreadConstraint>(
        `How the pods are spread over topology domains, as in Kubernetes. A constraint without labelSelector
         applies to the replicas of this EdgeStore.`,
        'A TopologySpreadConstraint of core/v1.',
      ),
    ),
    priorityClassName: optional(text('Name of the PriorityClass of the pods.', { minLength: 1 })),
    podLabels: optional(stringMap('Additional labels for the pods.')),
    podAnnotations: optional(stringMap('Additional annotations for the pods.')),
    podTemplate: optional(podTemplate),
    commonLabels: optional(
      stringMap('Additional labels for all objects of the EdgeStore, except pods and volumes.'),
    ),
    commonAnnotations: optional(
      stringMap('Additional annotations for all objects of the EdgeStore, except pods and volumes.'),
    ),
    service,
    podDisruptionBudget,
    monitoring,
    networkPolicy,
    federation: optional(federation),
    fleet: optional(fleet),
    logLevel: choice(
      'Lowest level of the messages that replicas log. Defaults to info.',
      ['debug', 'info', 'warn', 'error'],
      { default: 'info' },
    ),
    extraArgs: optional(
      list(
        `Additional flags for \`edgestore serve\`, each as --name=value. A replica does not start with an
         unknown flag. Not allowed, because the operator sets them: --listen-admin-urls, --admin-token-file,
         --recover-from-peers, --peer-insecure.`,
        text('A flag.', { pattern: '^--[a-z][a-z0-9-]*(=.*)?$', maxLength: 1024 }),
        { maxItems: 64 },
      ),
    ),
  },
  {
    default: {},
    rules: [
      ...witnessRules,
      ...['withoutQuorum', 'voters', 'witness'].flatMap((name) => [
        {
          rule: `!has(self.${name}) || has(self.group)`,
          message: `${name} needs group: without it, each replica writes alone`,
          fieldPath: `.${name}`,
        },
        {
          rule:
            `!has(self.${name}) || !has(self.extraArgs) || ` +
            "self.extraArgs.all(a, !a.startsWith('--without-quorum') && !a.startsWith('--group-voters'))",
          message: `with ${name}, extraArgs must have neither --without-quorum nor --group-voters`,
          fieldPath: '.extraArgs',
        },
      ]),
      {
        rule: '!has(self.bootstrap) || has(oldSelf.bootstrap)',
        message: 'bootstrap cannot be added after creation: data are only loaded into a new EdgeStore',
        fieldPath: '.bootstrap',
      },
      {
        rule: '!has(self.bootstrap) || !has(self.federation) || self.federation.founder',
        message: 'only the founder of a federation can have bootstrap: the others copy its data',
        fieldPath: '.bootstrap',
      },
      {
        rule: 'has(self.federation) == has(oldSelf.federation)',
        message: 'federation cannot be added or removed after creation',
        fieldPath: '.federation',
      },
      {
        rule: "!has(self.federation) || self.tls.peer.source != 'SelfSigned'",
        message: `federation requires certificates that the other clusters trust: set tls.peer.source to
                  Secret or CertManager, or to None on an isolated network`,
        fieldPath: '.tls',
      },
      {
        rule:
          '!has(self.autoscaling) || self.writeAcks <= self.autoscaling.minReplicas || ' +
          'has(self.federation)',
        message:
          'writeAcks must not exceed autoscaling.minReplicas: with fewer replicas, no write is acknowledged',
        fieldPath: '.writeAcks',
      },
      {
        // Other EdgeStores of a federation hold writes, too. The last line lets older ones be changed.
        rule:
          'has(self.autoscaling) || has(self.federation) || self.writeAcks <= self.replicas || ' +
          '(oldSelf.hasValue() && oldSelf.value().writeAcks == self.writeAcks && ' +
          'oldSelf.value().replicas == self.replicas)',
        optionalOldSelf: true,
        message: 'writeAcks must not exceed replicas: with fewer replicas, no write is acknowledged',
        fieldPath: '.writeAcks',
      },
    ],
  },
);

export type EdgeStoreSpec = Infer<typeof specSchema>;
