/** A valid object of each kind that merges by field, and the themes of its kind. */
import { below, themeBelow, type Edit, type Json, type JsonObject, type Theme } from './edit.ts';
import { podThemes } from './pod-themes.ts';

export interface Subject {
  /** Without metadata. */
  readonly object: JsonObject & { readonly apiVersion: string; readonly kind: string };
  readonly resource: string;
  /** Its name in the keys of the store, if that is not `resource`. */
  readonly stored?: string;
  readonly isClusterWide?: boolean;
  /** Every run makes all pairs of their edits. */
  readonly themes?: readonly Theme[];
  /** Random rounds draw from these, too. The kind may refuse some of their edits. */
  readonly furtherThemes?: readonly Theme[];
  /** Objects that kube-apiserver accepts, but that no controller writes. */
  readonly isImpossible?: (object: JsonObject) => boolean;
}

const text = (kibibytes: number): string => 'x'.repeat(kibibytes * 1024);
const annotation = (name: string, value: string): Edit => ({ [`metadata/annotations/${name}`]: value });
const spec = (edit: Edit): Edit => below('spec', edit);

export const metadataTheme: Theme = {
  name: 'metadata',
  edits: [
    annotation('a', text(150)),
    annotation('b', text(150)),
    { 'metadata/finalizers/+': 'orphan' },
    { 'metadata/finalizers/+': 'foregroundDeletion' },
    ...['a', 'b'].map((name) => ({
      'metadata/ownerReferences/+': { apiVersion: 'v1', kind: 'Node', name, uid: name, controller: true },
    })),
  ],
};

const labels = { app: 'a', tier: 'a' };
const containers = ['a', 'b'].map((name) => ({ name, image: 'example.test/image' }));
const template = { metadata: { labels }, spec: { containers } };
const jobTemplate = { spec: { containers, restartPolicy: 'Never' } };
const inTemplate = (path: string): Theme[] => podThemes.map((theme) => themeBelow(path, theme));

const workload = (kind: string): Subject => ({
  object: { apiVersion: 'apps/v1', kind, spec: { selector: { matchLabels: { app: 'a' } }, template } },
  resource: `${kind.toLowerCase()}s`,
  furtherThemes: inTemplate('spec/template'),
});

const deadlines: Theme = {
  name: 'deadlines',
  edits: [spec({ minReadySeconds: 500 }), spec({ progressDeadlineSeconds: 100 }), spec({ replicas: 3 })],
};

const selectors: Theme = {
  name: 'selectors',
  edits: [spec({ 'selector/tier': 'a' }), spec({ 'template/metadata/labels/tier': 'b' })],
};

const onExitOfB = { action: 'FailJob', onExitCodes: { containerName: 'b', operator: 'In', values: [1] } };
const completions: Theme = {
  name: 'completions',
  base: { completionMode: 'Indexed', completions: 5 },
  edits: [
    { completionMode: 'NonIndexed' },
    { completions: 2 },
    { backoffLimitPerIndex: 1, maxFailedIndexes: 4 },
    { 'successPolicy/rules': [{ succeededCount: 4 }] },
    { 'podFailurePolicy/rules': [onExitOfB] },
    { podReplacementPolicy: 'TerminatingOrFailed' },
    { 'template/spec/restartPolicy': 'OnFailure' },
    { 'template/spec/containers/1': undefined },
  ],
};
const restarts: Theme = {
  name: 'restarts',
  base: { 'template/spec/restartPolicy': 'OnFailure', completions: 5 },
  edits: [
    { 'template/spec/restartPolicy': 'Never' },
    {
      'template/spec/containers/0/resizePolicy': [{ resourceName: 'cpu', restartPolicy: 'RestartContainer' }],
    },
    { parallelism: 200_000 },
    { completionMode: 'Indexed' },
  ],
};
const suspendedJob: Theme = {
  name: 'a suspended Job',
  base: spec({ suspend: true, completionMode: 'Indexed', completions: 2, parallelism: 2 }),
  edits: [
    spec({ suspend: false }),
    spec({ completions: 4, parallelism: 4 }),
    spec({ parallelism: 6 }),
    spec({ 'template/spec/nodeSelector/a': 'a' }),
  ],
};

const [START, END] = ['2026-01-01T00:00:00Z', '2026-01-02T00:00:00Z'];
const conditions = (...types: readonly string[]): Json => types.map((type) => ({ type, status: 'True' }));
const endsOfJob: Theme = {
  name: 'ends of a Job',
  base: { status: { startTime: START } },
  edits: [
    { succeeded: 1, completionTime: END, conditions: conditions('SuccessCriteriaMet', 'Complete') },
    { failed: 7, conditions: conditions('FailureTarget', 'Failed') },
    { failed: 7, conditions: conditions('FailureTarget') },
    { succeeded: 1, conditions: conditions('SuccessCriteriaMet') },
    { active: 1, ready: 1 },
  ].map((edit: Edit) => below('status', edit)),
};

const indexes: Theme = {
  name: 'indexes of a Job',
  base: {
    ...spec({ completionMode: 'Indexed', completions: 4, parallelism: 4, backoffLimitPerIndex: 0 }),
    status: { startTime: START, failedIndexes: '' },
  },
  edits: [
    below('status', { completedIndexes: '0,3', succeeded: 2 }),
    below('status', { failedIndexes: '3', failed: 1 }),
    below('status', { 'uncountedTerminatedPods/succeeded': ['a'] }),
    below('status', { 'uncountedTerminatedPods/failed': ['a'] }),
    spec({ completions: 2, parallelism: 2 }),
    spec({ suspend: true }),
  ],
};

/** The controller counts the successes of an indexed Job by its indexes, and so does a merge. */
function countsOtherThanItsIndexes(job: JsonObject): boolean {
  const { spec: { completionMode } = {}, status: { succeeded = 0, completedIndexes = '' } = {} } = job as {
    spec?: { completionMode?: string };
    status?: { succeeded?: number; completedIndexes?: string };
  };
  return completionMode === 'Indexed' && succeeded !== completedIndexes.split(',').filter(Boolean).length;
}

const gatedPod: Theme = {
  name: 'a pod that waits',
  base: spec({ schedulingGates: [{ name: 'a' }] }),
  edits: [
    spec({ schedulingGates: undefined }),
    spec({ 'nodeSelector/a': 'a' }),
    spec({ 'containers/0/image': 'example.test/other' }),
    { 'metadata/labels/a': 'a' },
  ],
};

const bounds: Theme = {
  name: 'bounds',
  edits: [spec({ minReplicas: 8 }), spec({ maxReplicas: 5 })],
};

const backend = { service: { name: 'a', port: { number: 80 } } };
const backends: Theme = {
  name: 'backends',
  edits: [
    spec({ rules: undefined }),
    spec({ defaultBackend: undefined }),
    spec({ 'defaultBackend/service/port': { name: 'web' } }),
    spec({ 'defaultBackend/service/port/number': 81 }),
    spec({ defaultBackend: { resource: { kind: 'Bucket', name: 'a' } } }),
  ],
};

const loadBalancers: Theme = {
  name: 'load balancers',
  base: spec({ type: 'LoadBalancer', sessionAffinity: 'ClientIP' }),
  edits: [
    spec({ type: 'NodePort' }),
    { 'status/loadBalancer/ingress': [{ ip: '192.0.2.7' }] },
    spec({ loadBalancerSourceRanges: ['10.1.0.0/24'] }),
    annotation('service.beta.kubernetes.io~1load-balancer-source-ranges', '10.1.0.0/24'),
    spec({ sessionAffinity: 'None' }),
    spec({ 'sessionAffinityConfig/clientIP/timeoutSeconds': 60 }),
    annotation('service.kubernetes.io~1topology-mode', 'Auto'),
    annotation('service.kubernetes.io~1topology-aware-hints', 'Disabled'),
  ],
};

const data = (value: (text: string) => string, ...more: readonly Edit[]): Theme => ({
  name: 'data',
  edits: [{ 'data/a': value(text(600)) }, { 'data/b': value(text(600)) }, { immutable: true }, ...more],
});
const base64 = (plain: string): string => Buffer.from(plain).toString('base64');
const credentials: Theme = {
  name: 'credentials',
  base: { type: 'kubernetes.io/basic-auth', data: { username: 'YQ==', password: 'YQ==' } },
  edits: [{ 'data/username': undefined }, { 'data/password': undefined }],
};

const assignments: Theme = {
  name: 'assignments',
  edits: [
    spec({ podCIDR: '10.1.0.0/24', podCIDRs: ['10.1.0.0/24'] }),
    spec({ providerID: 'a' }),
    spec({ 'taints/+': { key: 'a', value: 'a', effect: 'NoSchedule' } }),
    spec({ 'taints/+': { key: 'a', value: 'b', effect: 'NoSchedule' } }),
  ],
};

const core = (kind: string, fields: JsonObject, more: Partial<Subject> = {}): Subject => ({
  object: { apiVersion: 'v1', kind, ...fields },
  resource: `${kind.toLowerCase()}s`,
  ...more,
});

const RBAC = 'rbac.authorization.k8s.io';
const access = (kind: string, fields: Readonly<Record<string, Json>>): Subject => ({
  object: { apiVersion: `${RBAC}/v1`, kind, ...fields },
  resource: `${kind.toLowerCase()}s`,
  isClusterWide: kind.startsWith('Cluster'),
});
const rules = [{ apiGroups: [''], resources: ['pods'], verbs: ['get'] }];
const binding = {
  roleRef: { apiGroup: RBAC, kind: 'ClusterRole', name: 'view' },
  subjects: [{ apiGroup: RBAC, kind: 'User', name: 'a' }],
};

export const builtinSubjects: readonly Subject[] = [
  { ...workload('Deployment'), themes: [deadlines, ...inTemplate('spec/template')], furtherThemes: [] },
  workload('ReplicaSet'),
  workload('StatefulSet'),
  workload('DaemonSet'),
  core(
    'ReplicationController',
    { spec: { selector: { app: 'a' }, template } },
    { stored: 'controllers', themes: [selectors], furtherThemes: inTemplate('spec/template') },
  ),
  {
    object: { apiVersion: 'batch/v1', kind: 'Job', spec: { template: jobTemplate } },
    resource: 'jobs',
    themes: [suspendedJob, endsOfJob, indexes],
    furtherThemes: [themeBelow('spec', completions)],
    isImpossible: countsOtherThanItsIndexes,
  },
  {
    object: {
      apiVersion: 'batch/v1',
      kind: 'CronJob',
      spec: { schedule: '0 * * * *', jobTemplate: { spec: { template: jobTemplate } } },
    },
    resource: 'cronjobs',
    themes: [completions, restarts].map((theme) => themeBelow('spec/jobTemplate/spec', theme)),
    furtherThemes: inTemplate('spec/jobTemplate/spec/template'),
  },
  {
    object: {
      apiVersion: 'autoscaling/v2',
      kind: 'HorizontalPodAutoscaler',
      spec: { scaleTargetRef: { apiVersion: 'apps/v1', kind: 'Deployment', name: 'a' }, maxReplicas: 10 },
    },
    resource: 'horizontalpodautoscalers',
    themes: [bounds],
  },
  {
    object: {
      apiVersion: 'networking.k8s.io/v1',
      kind: 'Ingress',
      spec: { defaultBackend: backend, rules: [{ host: 'a.example.test' }] },
    },
    resource: 'ingresses',
    stored: 'ingress',
    themes: [backends],
  },
  core('Pod', { spec: { containers } }, { themes: [gatedPod] }),
  core(
    'Service',
    { spec: { selector: labels, ports: [{ name: 'a', port: 80 }] } },
    { stored: 'services/specs', themes: [loadBalancers] },
  ),
  core(
    'ConfigMap',
    { data: { c: 'c' } },
    { themes: [metadataTheme, data(String, { 'binaryData/a': 'YQ==' })] },
  ),
  core('Secret', { data: { c: 'YQ==' } }, { themes: [data(base64), credentials] }),
  core('ServiceAccount', { secrets: [{ name: 'a' }] }),
  core('Node', { spec: {} }, { stored: 'minions', isClusterWide: true, themes: [assignments] }),
  core('Namespace', {}, { isClusterWide: true }),
  access('Role', { rules }),
  access('ClusterRole', { rules }),
  access('RoleBinding', binding),
  access('ClusterRoleBinding', binding),
  // Of the kinds that merge as a whole, the finalizers are combined.
  core('LimitRange', { spec: { limits: [] } }, { themes: [metadataTheme] }),
];
