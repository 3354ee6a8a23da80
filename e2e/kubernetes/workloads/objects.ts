/** The kinds of Kubernetes objects that the test uses, and the fields that it reads. */

export type SiteName = 'a' | 'b';
export const SITES: readonly SiteName[] = ['a', 'b'];
export const otherSite = (site: SiteName): SiteName => (site === 'a' ? 'b' : 'a');

export const nodesOf = (site: SiteName): string[] => [`node-${site}-0`, `node-${site}-1`];
export const NODES: readonly string[] = SITES.flatMap(nodesOf);
export const siteOfNode = (node: string | undefined): SiteName | undefined =>
  SITES.find((site) => nodesOf(site).includes(node ?? ''));

/** The group and version, and the plural. */
const RESOURCES = {
  Node: ['v1', 'nodes'],
  Namespace: ['v1', 'namespaces'],
  Pod: ['v1', 'pods'],
  Service: ['v1', 'services'],
  Endpoints: ['v1', 'endpoints'],
  ConfigMap: ['v1', 'configmaps'],
  Secret: ['v1', 'secrets'],
  ServiceAccount: ['v1', 'serviceaccounts'],
  PersistentVolume: ['v1', 'persistentvolumes'],
  PersistentVolumeClaim: ['v1', 'persistentvolumeclaims'],
  Deployment: ['apps/v1', 'deployments'],
  ReplicaSet: ['apps/v1', 'replicasets'],
  DaemonSet: ['apps/v1', 'daemonsets'],
  StatefulSet: ['apps/v1', 'statefulsets'],
  Job: ['batch/v1', 'jobs'],
  CronJob: ['batch/v1', 'cronjobs'],
  EndpointSlice: ['discovery.k8s.io/v1', 'endpointslices'],
  Lease: ['coordination.k8s.io/v1', 'leases'],
  CSIDriver: ['storage.k8s.io/v1', 'csidrivers'],
  CustomResourceDefinition: ['apiextensions.k8s.io/v1', 'customresourcedefinitions'],
} as const;
export type Kind = keyof typeof RESOURCES;

const WITHOUT_NAMESPACE: readonly Kind[] = [
  'Node',
  'Namespace',
  'PersistentVolume',
  'CSIDriver',
  'CustomResourceDefinition',
];
export const hasNamespace = (kind: Kind): boolean => !WITHOUT_NAMESPACE.includes(kind);

/** The path of an object, or without a name that of the list. A kind without namespaces ignores it. */
export function pathOf(kind: Kind, namespace = '', name = ''): string {
  const [version, plural] = RESOURCES[kind];
  const scope = namespace !== '' && hasNamespace(kind) ? `/namespaces/${namespace}` : '';
  return `/${version === 'v1' ? 'api' : 'apis'}/${version}${scope}/${plural}${name === '' ? '' : `/${name}`}`;
}

interface PodSpec {
  readonly nodeName?: string;
  readonly nodeSelector?: Readonly<Record<string, string>>;
  readonly containers?: readonly { readonly name: string; readonly image: string }[];
  readonly volumes?: readonly { readonly persistentVolumeClaim?: { readonly claimName: string } }[];
}

interface Address {
  readonly nodeName?: string;
  readonly targetRef?: { readonly name: string; readonly uid: string };
}

/** An object of any of these kinds. */
export interface Item {
  readonly metadata: {
    readonly name: string;
    readonly namespace?: string;
    readonly uid: string;
    readonly resourceVersion: string;
    readonly generation?: number;
    readonly deletionTimestamp?: string;
    readonly deletionGracePeriodSeconds?: number;
    readonly labels?: Readonly<Record<string, string>>;
    readonly annotations?: Readonly<Record<string, string>>;
    readonly ownerReferences?: readonly { readonly kind: string; readonly name: string }[];
  };
  readonly spec?: PodSpec & {
    readonly replicas?: number;
    readonly template?: { readonly spec: PodSpec };
    readonly taints?: readonly { readonly key: string; readonly effect: string }[];
    readonly volumeName?: string;
    readonly claimRef?: { readonly namespace: string; readonly name: string; readonly uid?: string };
    readonly persistentVolumeReclaimPolicy?: string;
  };
  readonly status?: {
    readonly phase?: string;
    readonly podIP?: string;
    readonly containerStatuses?: readonly {
      readonly containerID?: string;
      readonly state?: { readonly running?: object };
    }[];
    readonly conditions?: readonly { readonly type: string; readonly status: string }[];
    readonly observedGeneration?: number;
    readonly replicas?: number;
    readonly updatedReplicas?: number;
    readonly availableReplicas?: number;
    readonly updatedNumberScheduled?: number;
    readonly numberAvailable?: number;
    readonly succeeded?: number;
    readonly failed?: number;
    readonly completedIndexes?: string;
    readonly lastScheduleTime?: string;
    /** A count for a Job, a list for a CronJob. */
    readonly active?: number | readonly object[];
  };
  readonly data?: Readonly<Record<string, string>>;
  readonly endpoints?: readonly (Address & { readonly conditions: { readonly ready?: boolean } })[] | null;
  readonly subsets?: readonly { readonly addresses?: readonly Address[] }[];
}

export const hasCondition = (item: Item | undefined, type: string): boolean =>
  item?.status?.conditions?.some((one) => one.type === type && one.status === 'True') ?? false;

export const isDeleting = (item: Item): boolean => item.metadata.deletionTimestamp !== undefined;
export const hasEnded = (pod: Item): boolean => ['Succeeded', 'Failed'].includes(pod.status?.phase ?? '');
export const imageOf = (item: Item): string | undefined =>
  (item.spec?.template?.spec ?? item.spec)?.containers?.[0]?.image;
export const claimsOf = (pod: Item): string[] =>
  (pod.spec?.volumes ?? []).flatMap((volume) => volume.persistentVolumeClaim?.claimName ?? []);
export const ownerOf = (item: Item, kind: Kind): string | undefined =>
  item.metadata.ownerReferences?.find((owner) => owner.kind === kind)?.name;

/** The addresses to which an EndpointSlice or an Endpoints object sends traffic. */
export const readyAddresses = (item: Item): Address[] => [
  ...(item.endpoints ?? []).filter((endpoint) => endpoint.conditions.ready !== false),
  ...(item.subsets ?? []).flatMap((subset) => subset.addresses ?? []),
];
