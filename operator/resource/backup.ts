/** The EdgeStoreBackup resource: one backup of an EdgeStore. */
import { GROUP, VERSION, column, type EdgeStore } from './edgestore.ts';
import { choice, kubernetesObject, list, object, optional, text, whenAbsent, type Infer } from './schema.ts';
import { backupTarget } from './spec/backup.ts';
import { UNOBSERVED, conditionOf, observedGeneration, transferFields } from './status.ts';

export const BACKUP_KIND = 'EdgeStoreBackup';
export const BACKUP_PLURAL = 'edgestorebackups';

/** Marks the backups of a schedule. The value is the UID of the EdgeStore. */
export const SCHEDULE_LABEL = `${GROUP}/scheduled-for`;

/** A file is named after the backup. */
const NAME_MAX = 200;

const spec = object(
  'What to back up, and where to. Immutable.',
  {
    edgeStoreName: text('Name of an EdgeStore in the same namespace.', { minLength: 1 }),
    target: optional(
      backupTarget('Where to store the backup. Defaults to spec.backup.target of the EdgeStore.'),
    ),
  },
  { rules: [{ rule: 'self == oldSelf', message: 'spec is immutable: create another EdgeStoreBackup' }] },
);

const statusFields = {
  observedGeneration,
  phase: choice('State of the backup. Completed and Failed are final.', [
    'Pending',
    'Running',
    'Completed',
    'Failed',
  ]),
  ...transferFields,
  target: optional(backupTarget('Where the backup is stored.')),
  path: optional(text('Path of the file below the prefix of target.', { maxLength: 768 })),
  edgeStoreUID: optional(text('UID of the EdgeStore.', { maxLength: 64 })),
  edgeStoreSpec: optional(kubernetesObject('The spec of the EdgeStore, for `kubectl edgestore restore`.')),
  conditions: optional(
    list(
      'Conditions of the backup.',
      conditionOf(
        'Ready: the backup is complete. Reconciling: it is pending or running. Stalled: it has failed.',
      ),
      { keys: ['type'], maxItems: 16 },
    ),
  ),
};

const status = whenAbsent(
  object('Progress and result of the backup. Written by the operator.', statusFields),
  { phase: 'Pending', observedGeneration: UNOBSERVED },
);

export type BackupStatus = Infer<typeof status>;

export type EdgeStoreBackup = {
  readonly metadata: EdgeStore['metadata'];
  readonly spec: Infer<typeof spec>;
  readonly status?: BackupStatus;
};

export const isFinished = (backup: EdgeStoreBackup): boolean =>
  backup.status?.phase === 'Completed' || backup.status?.phase === 'Failed';

export const isScheduled = (backup: EdgeStoreBackup, store: EdgeStore): boolean =>
  backup.metadata.labels?.[SCHEDULE_LABEL] === store.metadata.uid;

/** The CRD in crds/. */
export const backupDefinition = (): object => ({
  apiVersion: 'apiextensions.k8s.io/v1',
  kind: 'CustomResourceDefinition',
  metadata: { name: `${BACKUP_PLURAL}.${GROUP}` },
  spec: {
    group: GROUP,
    scope: 'Namespaced',
    names: {
      kind: BACKUP_KIND,
      listKind: `${BACKUP_KIND}List`,
      plural: BACKUP_PLURAL,
      singular: 'edgestorebackup',
      // Not in the category edgestore, so that a command that deletes the category spares the backups.
      shortNames: ['estb'],
    },
    versions: [
      {
        name: VERSION,
        served: true,
        storage: true,
        subresources: { status: {} },
        additionalPrinterColumns: [
          column('EdgeStore', 'string', '.spec.edgeStoreName', 'Name of the EdgeStore'),
          column('Status', 'string', '.status.phase', 'State of the backup'),
          column('Keys', 'integer', '.status.keys', 'Number of keys'),
          column('Age', 'date', '.metadata.creationTimestamp', 'Time since the backup was requested'),
          column('Message', 'string', '.status.message', 'Progress, or what is wrong'),
          column('Location', 'string', '.status.location', 'Where the file is', 1),
        ],
        schema: {
          openAPIV3Schema: {
            type: 'object',
            description:
              'EdgeStoreBackup requests one backup of an EdgeStore, and records where it is. Deleting it ' +
              'cancels a running backup, but does not delete the file of a completed one.',
            required: ['spec'],
            properties: {
              apiVersion: { type: 'string', description: 'API group and version of this object.' },
              kind: { type: 'string', description: 'Kind of this object: EdgeStoreBackup.' },
              metadata: { type: 'object' },
              spec: spec.json,
              status: status.json,
            },
            'x-kubernetes-validations': [
              {
                rule: `size(self.metadata.name) <= ${NAME_MAX}`,
                message: `the name must have at most ${NAME_MAX} characters`,
              },
            ],
          },
        },
      },
    ],
  },
});
