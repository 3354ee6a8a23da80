/** The part of combinable.ts about pods. It follows `pkg/apis/core/validation` of Kubernetes. */
import { parseQuantity } from '../../base/quantity.ts';
import { contentKey } from '../shape.ts';
import { nodeAt, textAt, type TreeNode } from '../tree.ts';
import {
  anyOf,
  either,
  needs,
  together,
  unchanged,
  unique,
  valuesAt,
  when,
  type Precondition,
  type Path,
} from './conditions.ts';

const CONTAINERS = /^(containers|initContainers)$/;
const ANY_NAME = /^/;

/** A path in all containers and init containers. */
export const inContainers = (path: string, ...before: readonly string[]): Path => [
  ...before,
  CONTAINERS,
  ...path.split('.'),
];

const uniqueHostPorts =
  (path: string): Precondition =>
  (combination) => {
    const used = valuesAt(combination, path)
      .flatMap((ports) => (ports.kind === 'list' ? ports.items : []))
      .flatMap((port) => {
        const number = nodeAt(port, 'hostPort');
        if (number === undefined || contentKey(number) === '0') return [];
        return `${textAt(port, 'protocol')}/${textAt(port, 'hostIP')}/${contentKey(number)}`;
      });
    return new Set(used).size === used.length;
  };

/** Annotations that came before the fields for security profiles, and the one of static pods. */
const OLD_ANNOTATIONS = /(apparmor|seccomp)\.security\.|^kubernetes\.io\/config\.mirror$/;

const annotationsMatchSpec = needs(
  [['metadata', 'annotations', OLD_ANNOTATIONS]],
  [
    'spec.nodeName',
    'spec.securityContext',
    'spec.os',
    inContainers('name', 'spec'),
    inContainers('securityContext', 'spec'),
  ],
);

const windowsOptions = ['securityContext.windowsOptions', inContainers('securityContext.windowsOptions')];

/** Of these, the request must equal the limit. */
const EXTENDED_RESOURCES = /\/|^hugepages-/;
const HUGE_PAGES = /^hugepages-/;
const AMOUNTS = /^(requests|limits)$/;

const quantityOf = (node: TreeNode | undefined): number | undefined =>
  node?.kind === 'string' ? parseQuantity(node.value) : undefined;

const requestsWithinLimits: Precondition = ({ merged }) => {
  const requests = nodeAt(merged, 'requests');
  if (requests?.kind !== 'fields') return true;
  return [...requests.entries].every(
    ([name, request]) =>
      (quantityOf(request) ?? 0) <= (quantityOf(nodeAt(merged, 'limits', name)) ?? Infinity),
  );
};

export const podStructs: Readonly<Record<string, readonly Precondition[]>> = {
  Pod: [annotationsMatchSpec],
  PodTemplateSpec: [annotationsMatchSpec],
  PodSpec: [
    anyOf('containers'),
    unique(inContainers('name')),
    uniqueHostPorts('containers.ports'),
    needs(['containers.ports.hostPort'], ['hostNetwork']),
    needs(['hostnameOverride'], ['hostNetwork', 'setHostnameAsFQDN']),
    needs(['hostUsers'], ['hostNetwork', 'hostPID', 'hostIPC', inContainers('volumeDevices')]),
    needs([inContainers('securityContext.procMount')], ['hostUsers']),
    needs(['shareProcessNamespace'], ['hostPID']),
    needs(['securityContext.sysctls'], ['hostNetwork', 'hostIPC']),
    needs(windowsOptions, [...windowsOptions, 'hostNetwork', inContainers('name')]),
    needs(
      [
        ['securityContext', ANY_NAME],
        [CONTAINERS, 'securityContext', ANY_NAME],
        inContainers('lifecycle.stopSignal'),
        ...['hostPID', 'hostIPC', 'hostUsers', 'shareProcessNamespace', 'resources'],
      ],
      ['os'],
    ),
    needs(['resources'], [inContainers('resources'), 'initContainers.restartPolicy']),
    needs([[CONTAINERS, 'lifecycle', ANY_NAME, 'sleep']], ['terminationGracePeriodSeconds']),
    needs([inContainers('resizePolicy')], ['restartPolicy']),
    needs([inContainers('volumeDevices'), inContainers('env.valueFrom.fileKeyRef')], ['volumes']),
    needs([inContainers('resources.claims')], ['resourceClaims.name']),
    needs(['nodeName'], ['schedulingGates']),
    when('dnsPolicy', (policy) => textAt(policy) === 'None', together('dnsPolicy', 'dnsConfig')),
    together('serviceAccountName', 'serviceAccount'),
    together('overhead'),
  ],
  Container: [
    unique('ports.name'),
    uniqueHostPorts('ports'),
    needs(['volumeDevices'], ['volumeMounts']),
    together('volumeDevices'),
    needs(['volumeMounts.mountPropagation'], ['securityContext.privileged']),
    // An init container may have these only if it keeps running.
    either(
      unchanged('restartPolicy'),
      needs([[/Probe$/], 'lifecycle', 'resizePolicy', 'restartPolicyRules'], ['restartPolicy']),
    ),
  ],
  SecurityContext: [
    when(
      'privileged',
      (value) => contentKey(value) === 'true',
      together('privileged', 'allowPrivilegeEscalation'),
    ),
    when(
      'capabilities.add',
      (names) => contentKey(names).includes('CAP_SYS_ADMIN'),
      together('capabilities.add', 'allowPrivilegeEscalation'),
    ),
  ],
  ResourceRequirements: [
    requestsWithinLimits,
    together([AMOUNTS, EXTENDED_RESOURCES]),
    needs([[AMOUNTS, HUGE_PAGES]], [[AMOUNTS]]),
    together('claims'),
  ],
  Affinity: [],
  NodeAffinity: [],
  PodAffinity: [],
  PodAntiAffinity: [],
  PodSecurityContext: [],
  Capabilities: [],
  ContainerPort: [],
  Lifecycle: [],
  Probe: [],
};
