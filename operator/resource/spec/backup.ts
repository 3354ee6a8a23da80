/** `spec.backup` and `spec.bootstrap`. */
import {
  boolean,
  duration,
  integer,
  list,
  object,
  optional,
  text,
  type Infer,
  type ValidationRule,
} from '../schema.ts';
import { podTemplateFields } from './pod-template.ts';

const exactlyOne = (first: string, second: string): ValidationRule => ({
  // `import` is a reserved word of CEL.
  rule: `has(self.${first}) != has(self.${second})`.replace('.import', '.__import__'),
  message: `exactly one of ${first} and ${second} must be set`,
});

const nameOf = (description: string) => text(description, { minLength: 1 });

/** No part starts with a dot, so a path cannot leave its folder. */
const PATH = '^[A-Za-z0-9_][-A-Za-z0-9_.:=+@]*(/[A-Za-z0-9_][-A-Za-z0-9_.:=+@]*)*/?$';
const prefix = optional(text('Folder for the backups, such as the name of the site.', { pattern: PATH }));

const s3 = object('A bucket of S3-compatible storage.', {
  bucket: text('Name of the bucket, which must exist.', { pattern: '^[A-Za-z0-9][-A-Za-z0-9_.]*$' }),
  prefix,
  endpoint: optional(
    text('URL of the server. Defaults to Amazon S3.', { pattern: '^https?://[^/@ ]+(/[^ ]*)?$' }),
  ),
  region: optional(nameOf('Region of the bucket. Defaults to us-east-1.')),
  pathStyle: optional(
    boolean('Whether the bucket is in the path, not in the host name. Defaults to true if endpoint is set.'),
  ),
  credentialsSecretName: optional(
    nameOf(
      `Name of a Secret in the same namespace with the keys AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and,
       optionally, AWS_SESSION_TOKEN.`,
    ),
  ),
  serviceAccountName: optional(
    nameOf('ServiceAccount of the pods, for platforms that derive credentials from it.'),
  ),
  caSecretName: optional(nameOf('Name of a Secret whose key ca.crt verifies a server with a private CA.')),
});

const volume = object('A volume.', {
  claimName: nameOf('Name of a PersistentVolumeClaim in the same namespace, which must exist.'),
  prefix,
});

export const backupTarget = (description: string) =>
  object(
    description,
    { s3: optional(s3), volume: optional(volume) },
    { rules: [exactlyOne('s3', 'volume')] },
  );

export type BackupTarget = Infer<ReturnType<typeof backupTarget>>;

const podTemplate = optional(
  object(
    `Changes to the pod that does the work, merged as described for spec.podTemplate. Its container is called
     edgestore, and its volume for a temporary copy of the backup is called scratch.`,
    podTemplateFields,
  ),
);

export const BACKUP_TIMEOUT = '1h';

export const backup = object('Backups. They remain when the EdgeStore is deleted.', {
  target: backupTarget('Where to store backups. They are in the folder PREFIX/NAMESPACE/NAME/UID.'),
  schedule: optional(
    text(
      `When to create backups, in cron format, such as "0 3 * * *" or "@hourly". The first backup is created
       at once. Without a schedule, backups are created only on request, with an EdgeStoreBackup.`,
      { pattern: '^(@(hourly|daily|weekly|monthly|yearly)|[-0-9A-Za-z*/,]+( +[-0-9A-Za-z*/,]+){4})$' },
    ),
  ),
  timeZone: text('Time zone of the schedule, such as Europe/Berlin. Defaults to UTC.', {
    default: 'UTC',
    minLength: 1,
  }),
  suspend: boolean('Whether to suspend the schedule. Defaults to false.', { default: false }),
  retention: object(
    `Which scheduled backups to keep. Others are deleted after a successful one. Backups on request, and those
     of other EdgeStores, are never deleted.`,
    { count: integer('Number of scheduled backups to keep. Defaults to 7.', 1, 1_000, { default: 7 }) },
    { default: {} },
  ),
  timeout: duration(`How long a backup may wait, and how long it may run. Defaults to ${BACKUP_TIMEOUT}.`, {
    default: BACKUP_TIMEOUT,
  }),
  podTemplate,
});

const restore = object(
  'Restores a backup of an EdgeStore, or a snapshot of etcd.',
  {
    backupName: optional(nameOf('Name of an EdgeStoreBackup in the same namespace.')),
    source: optional(backupTarget('Where the file is, if there is no EdgeStoreBackup for it.')),
    path: optional(
      text(
        `Path of the file below the prefix of source. If it ends with a slash, as in NAMESPACE/NAME/, the
         newest backup below this folder is restored.`,
        { pattern: PATH, maxLength: 768 },
      ),
    ),
  },
  {
    rules: [
      exactlyOne('backupName', 'source'),
      { rule: 'has(self.source) == has(self.path)', message: 'source and path must be set together' },
    ],
  },
);

const importFrom = object(
  `Copies the keys, leases, users and roles of a running etcd or EdgeStore at one point in time. Later writes
   are not copied, so stop its clients first.`,
  {
    endpoints: list(
      'Client URLs. The first one that responds is used.',
      text('A URL with a port, such as https://etcd.example:2379.', { pattern: '^https?://[^/, ]+:[0-9]+$' }),
      { maxItems: 16, rules: [{ rule: 'size(self) > 0', message: 'at least one endpoint is required' }] },
    ),
    caSecretName: optional(nameOf('Name of a Secret whose key ca.crt verifies the server.')),
    certificateSecretName: optional(
      nameOf('Name of a Secret with a client certificate: tls.crt and tls.key.'),
    ),
    userSecretName: optional(
      nameOf('Name of a Secret with username and password of a user with the role root.'),
    ),
  },
);

export const bootstrap = object(
  `The initial data of a new EdgeStore. They are loaded once, before the first replica starts. Until then this
   field can be corrected; afterwards it has no effect, and can be removed.`,
  { restore: optional(restore), import: optional(importFrom), podTemplate },
  { rules: [exactlyOne('restore', 'import')] },
);
