/** The Jobs that run `edgestore backup`: one for each backup, and one that fills the first volume. */
import type { V1Container, V1EnvVar, V1Job, V1PodSpec, V1Volume } from '@kubernetes/client-node';
import { BACKUP_KIND, isScheduled, type EdgeStoreBackup } from '../resource/backup.ts';
import { API_VERSION, KIND, type EdgeStore } from '../resource/edgestore.ts';
import type { EdgeStoreSpec } from '../resource/spec.ts';
import type { BackupTarget } from '../resource/spec/backup.ts';
import { hashOf } from '../runtime/apply.ts';
import type { Plain } from '../plain.ts';
import type { KubeObject } from '../runtime/objects.ts';
import {
  ADMIN_PORT,
  CONTAINER,
  PROGRESS_PORT,
  VOLUME,
  adminSecretName,
  backupJobName,
  bootstrapJobName,
  claimName,
  clientScheme,
  labelsOf,
  mountedSecretName,
  podHost,
  workerLabels,
} from './names.ts';
import { mergeFields } from './pod-template.ts';
import { HOME, podTemplate, type PodTemplateInput } from './stateful-set.ts';

/** Label with the hash of a Job's pod template. It shows that the desired Job has changed. */
export const SPEC_LABEL = 'edgestore.dev/spec-hash';

/** The operator decides when to give up: a Job that does so deletes its pod, and the error with it. */
const UNLIMITED_RETRIES = 2 ** 31 - 1;

/** Where a volume with backups is mounted. */
const BACKUPS = '/backups';

/** What one concern adds to a pod. */
export interface PodPart {
  readonly args?: readonly string[];
  readonly env?: readonly Plain<V1EnvVar>[];
  readonly volume?: {
    readonly name: string;
    readonly mountPath: string;
    readonly source: Omit<Plain<V1Volume>, 'name'>;
  };
  readonly fields?: Partial<Plain<V1PodSpec>>;
}

/** Mounts a Secret, and sets environment variables to the paths of its keys. Nothing without a Secret. */
function secretFiles(name: string, secretName: string | undefined, keys: Record<string, string>): PodPart {
  if (secretName === undefined) return {};
  const mountPath = `/etc/edgestore/${name}`;
  const items = Object.values(keys).map((key) => ({ key, path: key }));
  return {
    volume: { name, mountPath, source: { secret: { secretName, items, defaultMode: 0o440 } } },
    env: Object.entries(keys).map(([variable, key]) => ({ name: variable, value: `${mountPath}/${key}` })),
  };
}

const secretValue = (
  variable: string,
  name: string | undefined,
  key = variable,
  optional = false,
): PodPart =>
  name === undefined
    ? {}
    : { env: [{ name: variable, valueFrom: { secretKeyRef: { name, key, optional } } }] };

const plainValue = (name: string, value: string | undefined): PodPart =>
  value === undefined ? {} : { env: [{ name, value }] };

const CA = { ETCDCTL_CACERT: 'ca.crt' };
const CERTIFICATE = { ETCDCTL_CERT: 'tls.crt', ETCDCTL_KEY: 'tls.key' };

/** The command, with access to a file of the target. */
export function fileAccess(
  command: 'create' | 'restore',
  { s3, volume }: BackupTarget,
  path: string,
): PodPart[] {
  const key = `${(s3 ?? volume)?.prefix?.replace(/\/?$/, '/') ?? ''}${path}`;
  if (s3 === undefined) {
    const source = {
      persistentVolumeClaim: { claimName: volume?.claimName ?? '', readOnly: command === 'restore' },
    };
    return [
      { args: [command, `${BACKUPS}/${key}`], volume: { name: 'backups', mountPath: BACKUPS, source } },
    ];
  }
  const { bucket, endpoint, pathStyle = endpoint !== undefined, credentialsSecretName: secret } = s3;
  return [
    { args: [command, `s3://${bucket}/${key}`, ...(pathStyle ? ['--s3-path-style'] : [])] },
    { fields: pick(s3, ['serviceAccountName']) },
    plainValue('AWS_ENDPOINT_URL_S3', endpoint),
    plainValue('AWS_REGION', s3.region),
    secretValue('AWS_ACCESS_KEY_ID', secret),
    secretValue('AWS_SECRET_ACCESS_KEY', secret),
    secretValue('AWS_SESSION_TOKEN', secret, 'AWS_SESSION_TOKEN', true),
    secretFiles('s3-ca', s3.caSecretName, { NODE_EXTRA_CA_CERTS: 'ca.crt' }),
  ];
}

/** The command, with access to the store that is imported. */
export const importAccess = (
  from: NonNullable<NonNullable<EdgeStoreSpec['bootstrap']>['import']>,
): PodPart[] => [
  { args: ['import', `--endpoints=${from.endpoints.join(',')}`] },
  secretFiles('source-ca', from.caSecretName, CA),
  secretFiles('source-tls', from.certificateSecretName, CERTIFICATE),
  secretValue('ETCDCTL_USER', from.userSecretName, 'username'),
  secretValue('ETCDCTL_PASSWORD', from.userSecretName, 'password'),
];

const pick = <T extends object, K extends keyof T>(from: T | undefined, names: readonly K[]): Pick<T, K> =>
  Object.fromEntries(Object.entries(from ?? {}).filter(([name]) => names.includes(name as K))) as Pick<T, K>;

/** Fields that a worker has in common with the replicas: it runs on the same nodes, and as the same user. */
const INHERITED = [
  'nodeSelector',
  'tolerations',
  'priorityClassName',
  'runtimeClassName',
  'schedulerName',
  'imagePullSecrets',
  'securityContext',
  'serviceAccountName',
  'dnsPolicy',
  'dnsConfig',
  'hostAliases',
  'automountServiceAccountToken',
  'enableServiceLinks',
] as const;

function workerJob(
  input: PodTemplateInput,
  task: 'backup' | 'bootstrap',
  owner: EdgeStore['metadata'],
  own: readonly PodPart[],
): KubeObject {
  const { metadata, spec: storeSpec } = input.store;
  const isBackup = task === 'backup';
  const replica = podTemplate(input).spec;
  // spec.podTemplate may have put anything here.
  const containers = [replica.containers].flat() as readonly (Plain<V1Container> | null)[];
  const container = containers.find((each) => each?.name === CONTAINER) ?? undefined;
  const parts: readonly PodPart[] = [
    ...own,
    { args: ['--result-file=/dev/termination-log', `--progress-port=${PROGRESS_PORT}`] },
    { volume: { name: 'scratch', mountPath: '/tmp', source: { emptyDir: {} } } },
  ];
  const volumes = parts.flatMap(({ volume }) => volume ?? []);
  const changes = storeSpec[task]?.podTemplate;
  const spec = mergeFields<Plain<V1PodSpec>>(
    {
      ...pick(replica, INHERITED),
      // A backup may share a node with a replica. The bootstrap decides where the first replica will run.
      affinity: isBackup ? pick(replica.affinity, ['nodeAffinity']) : replica.affinity,
      ...Object.fromEntries(parts.flatMap(({ fields = {} }) => Object.entries(fields))),
      restartPolicy: 'OnFailure',
      containers: [
        {
          ...pick(container, ['name', 'image', 'imagePullPolicy', 'securityContext']),
          args: ['backup', ...parts.flatMap(({ args = [] }) => args)],
          env: parts.flatMap(({ env = [] }) => env),
          // A restore needs less than a replica, but its node must have room for the first replica.
          resources: isBackup ? { requests: { cpu: '50m', memory: '128Mi' } } : container?.resources,
          terminationMessagePolicy: 'FallbackToLogsOnError',
          volumeMounts: volumes.map(({ name, mountPath }) => ({ name, mountPath })),
        },
      ],
      volumes: volumes.map(({ name, source }) => ({ name, ...source })),
    },
    changes?.spec ?? {},
  );
  const kind = isBackup ? BACKUP_KIND : KIND;
  const labels = { ...labelsOf(metadata.name), ...workerLabels(metadata.name, task) };
  const template = {
    metadata: { ...changes?.metadata, labels: { ...changes?.metadata?.labels, ...labels } },
    spec,
  };
  return {
    metadata: {
      name: (isBackup ? backupJobName : bootstrapJobName)(owner.name),
      namespace: metadata.namespace,
      labels: { ...storeSpec.commonLabels, ...labels, [SPEC_LABEL]: hashOf(template) },
      annotations: storeSpec.commonAnnotations ?? {},
      ownerReferences: [
        { apiVersion: API_VERSION, kind, name: owner.name, uid: owner.uid, controller: true },
      ],
    },
    // A pod is replaced only when it has ended, since both would write the same files.
    spec: { backoffLimit: UNLIMITED_RETRIES, podReplacementPolicy: 'Failed', template },
  } satisfies Plain<V1Job>;
}

/** @param replicas names of the pods to get the snapshot from, in order of preference */
export function backupJob(
  input: PodTemplateInput,
  backup: EdgeStoreBackup,
  replicas: readonly string[],
): KubeObject {
  const { store, clusterDomain } = input;
  const { target = {}, path = '' } = backup.status ?? {};
  const urls = replicas.map(
    (pod) => `${clientScheme(store)}://${podHost(store, pod, clusterDomain)}:${ADMIN_PORT}`,
  );
  const keep = isScheduled(backup, store) ? store.spec.backup?.retention.count : undefined;
  return workerJob(input, 'backup', backup.metadata, [
    ...fileAccess('create', target, path),
    { args: [`--endpoints=${urls.join(',')}`, '--admin-token-file=$(TOKEN_FILE)'] },
    { args: keep === undefined ? [] : [`--keep=${keep}`] },
    secretFiles('admin', adminSecretName(store.metadata.name), { TOKEN_FILE: 'token' }),
    secretFiles('client', mountedSecretName(store, 'client') ?? undefined, { ...CA, ...CERTIFICATE }),
  ]);
}

/** @param access from `fileAccess` or `importAccess` */
export function bootstrapJob(input: PodTemplateInput, access: readonly PodPart[]): KubeObject {
  const { metadata, spec } = input.store;
  const source = { persistentVolumeClaim: { claimName: claimName(metadata.name, 0) } };
  return workerJob(input, 'bootstrap', metadata, [
    ...access,
    { args: [`--data-dir=${HOME}/data`, `--slot=${spec.slotBase}`, `--id=${metadata.uid}`] },
    { volume: { name: VOLUME, mountPath: HOME, source } },
  ]);
}
