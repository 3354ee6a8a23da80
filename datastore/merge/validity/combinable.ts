/**
 * The structs of Kubernetes whose fields may come from different siblings, each with the conditions under
 * which kube-apiserver accepts that. Any other struct must be as in one sibling.
 *
 * The conditions follow the validation of Kubernetes 1.36 (`pkg/apis/GROUP/validation`), and
 * e2e/kubernetes/validity tests them against kube-apiserver. They are part of the merge rules.
 */
import { isFolded, nodeAt, textAt, type TreeNode } from '../tree.ts';
import { checks } from '../checks/checks.ts';
import {
  anyOf,
  either,
  needs,
  together,
  unchanged,
  valuesAt,
  when,
  type Precondition,
  type Path,
} from './conditions.ts';
import { inContainers, podStructs } from './pods.ts';
import { annotationsFit, dataFits } from './sizes.ts';

const numberOf = (node: TreeNode | undefined): number | undefined =>
  node?.kind === 'number' ? Number(node.text) : undefined;
const annotations = (names: RegExp): Path => ['metadata', 'annotations', names];
const passes =
  (check: string): Precondition =>
  ({ merged }) =>
    checks[check]!(merged) === undefined;

const workload = [passes('pod-template')];

const readyBeforeDeadline: Precondition = ({ merged }) =>
  (numberOf(nodeAt(merged, 'minReadySeconds')) ?? 0) <
  (numberOf(nodeAt(merged, 'progressDeadlineSeconds')) ?? Infinity);

/** Kubernetes limits the parallelism of some indexed Jobs to this. */
const PARALLELISM_ALWAYS_ALLOWED = 10_000;
const completion = [
  'completionMode',
  'completions',
  'backoffLimitPerIndex',
  'maxFailedIndexes',
  'successPolicy',
  'podFailurePolicy',
  'podReplacementPolicy',
];

const data = ['data', 'binaryData'];

export const combinable: Readonly<Record<string, readonly Precondition[]>> = {
  ObjectMeta: [annotationsFit],
  ...podStructs,

  Deployment: workload,
  DeploymentSpec: [readyBeforeDeadline],
  ReplicaSet: workload,
  ReplicaSetSpec: [],
  DaemonSet: workload,
  DaemonSetSpec: [],
  StatefulSet: workload,
  StatefulSetSpec: [],
  StatefulSetPersistentVolumeClaimRetentionPolicy: [],
  ReplicationController: workload,
  ReplicationControllerSpec: [
    either(unchanged('selector'), together('selector', 'template.metadata.labels')),
  ],

  Job: workload,
  JobSpec: [
    together(...completion),
    when(
      'parallelism',
      (value) => (numberOf(value) ?? 0) > PARALLELISM_ALWAYS_ALLOWED,
      together('parallelism', ...completion),
    ),
    needs(['podFailurePolicy'], ['template.spec.restartPolicy', inContainers('name', 'template', 'spec')]),
  ],
  CronJob: workload,
  CronJobSpec: [when('schedule', (value) => textAt(value).includes('TZ'), together('schedule', 'timeZone'))],
  JobTemplateSpec: [],

  HorizontalPodAutoscaler: [passes('scale-bounds')],
  HorizontalPodAutoscalerSpec: [
    when('minReplicas', (value) => numberOf(value) === 0, together('minReplicas', 'metrics')),
  ],
  HorizontalPodAutoscalerBehavior: [],
  HPAScalingRules: [],

  Ingress: [needs([annotations(/^kubernetes\.io\/ingress\.class$/)], ['spec.ingressClassName'])],
  IngressSpec: [anyOf('rules', 'defaultBackend')],
  Service: [
    together(annotations(/^service\.kubernetes\.io\/topology-(mode|aware-hints)$/)),
    needs([annotations(/\/load-balancer-source-ranges$/)], ['spec.type', 'spec.loadBalancerSourceRanges']),
  ],
  ServiceSpec: [
    together('sessionAffinity', 'sessionAffinityConfig'),
    needs(['loadBalancerSourceRanges'], ['type']),
    // Only a headless Service without a selector may name a family that the cluster does not have.
    when(
      'clusterIP',
      (value) => textAt(value) === 'None',
      either(unchanged('ipFamilies', 'ipFamilyPolicy'), together('ipFamilies', 'ipFamilyPolicy', 'selector')),
    ),
  ],

  ConfigMap: [
    either(
      together(...data),
      (object) =>
        !valuesAt(object, ...data).some(isFolded) && dataFits(object) && passes('disjoint-data')(object),
    ),
  ],
  Secret: [either(dataFits, together('data'))],
  ServiceAccount: [],
  Role: [],
  ClusterRole: [],
  RoleBinding: [],
  ClusterRoleBinding: [],
  Node: [],
  NodeSpec: [],
  Namespace: [],
  NamespaceSpec: [],
};
