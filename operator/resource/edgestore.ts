/** The EdgeStore resource, and the CustomResourceDefinition that teaches it to an apiserver. */
import type { V2HorizontalPodAutoscalerStatus } from '@kubernetes/client-node';
import type { Plain } from '../plain.ts';
import { specSchema, type EdgeStoreSpec } from './spec.ts';
import { statusSchema, type EdgeStoreStatus } from './status.ts';

export const GROUP = 'edgestore.dev';
export const VERSION = 'v1alpha1';
export const KIND = 'EdgeStore';
export const PLURAL = 'edgestores';
export const API_VERSION = `${GROUP}/${VERSION}`;

/** Set to "true" on an EdgeStore, it allows adopting the volumes of a deleted EdgeStore of the same name. */
export const ADOPT_ANNOTATION = `${GROUP}/adopt-volumes`;

export interface EdgeStore {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: {
    readonly name: string;
    readonly namespace: string;
    readonly uid: string;
    readonly generation: number;
    readonly resourceVersion: string;
    readonly creationTimestamp?: string;
    readonly deletionTimestamp?: string;
    readonly annotations?: Readonly<Record<string, string>>;
    readonly labels?: Readonly<Record<string, string>>;
  };
  readonly spec: EdgeStoreSpec;
  readonly status?: EdgeStoreStatus;
}

/**
 * Longest name for which all derived names are valid: Service names and label values have at most 63
 * characters, and the revision label of a StatefulSet appends 11.
 */
export const NAME_MAX = 44;

export const column = (
  name: string,
  type: string,
  jsonPath: string,
  description: string,
  priority = 0,
): object => ({
  name,
  type,
  jsonPath,
  description,
  ...(priority === 0 ? {} : { priority }),
});

/**
 * What the HorizontalPodAutoscaler reports. `currentReplicas` is spec.replicas as it has read it, and
 * `lastScaleTime` changes only when it changes the number of replicas.
 */
export type AutoscalerStatus = Partial<Plain<V2HorizontalPodAutoscalerStatus>>;

/**
 * The number of replicas to aim for. With autoscaling, spec.replicas does not count: a manifest that is
 * applied again sets it to an old number. The status of the autoscaler tells its own changes from those.
 * @param current replicas of the StatefulSet; null if it does not exist yet
 */
export function desiredReplicas(
  { spec: { replicas, autoscaling }, status }: EdgeStore,
  autoscaler: AutoscalerStatus | undefined,
  current: number | null,
): number {
  if (autoscaling === undefined) return replicas;
  const { minReplicas, maxReplicas } = autoscaling;
  const { desiredReplicas: chosen = 0, lastScaleTime } = autoscaler ?? {};
  const hasScaled = lastScaleTime !== undefined && lastScaleTime !== status?.lastScaleTime && chosen > 0;
  const kept = status?.desiredReplicas ?? current ?? minReplicas;
  // The autoscaler may have read the number of a manifest before the operator has corrected it. Its step
  // from 2 to 4 would then remove one of 5 replicas.
  const from = autoscaler?.currentReplicas ?? kept;
  const isMisled = from < Math.min(kept, chosen) || from > Math.max(kept, chosen);
  // The CRD has no such rule: it would make the apiserver reject updates of the scale subresource.
  return Math.min(maxReplicas, Math.max(minReplicas, hasScaled && !isMisled ? chosen : kept));
}

/** Whether the initial data have yet to be loaded. No replica may start until then. */
export const awaitsBootstrap = ({ spec, status }: EdgeStore): boolean =>
  spec.bootstrap !== undefined &&
  status?.bootstrap?.phase !== 'Completed' &&
  status?.bootstrap?.phase !== 'Skipped';

/** Whether the replicas have formed the group of the spec, so that clients may use any of them. */
export const isGroup = ({ spec, status }: EdgeStore): boolean =>
  spec.group !== undefined && status?.group === spec.group;

/** Whether the last run was in a rolling update. The phase Degraded hides that. */
export const wasUpdating = ({ status }: EdgeStore): boolean =>
  status?.phase === 'Updating' ||
  status?.conditions?.some(({ type, reason }) => type === 'Progressing' && reason === 'RollingUpdate') ===
    true;

/** The CRD in crds/. */
export function customResourceDefinition(): object {
  return {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: `${PLURAL}.${GROUP}` },
    spec: {
      group: GROUP,
      scope: 'Namespaced',
      names: {
        kind: KIND,
        listKind: `${KIND}List`,
        plural: PLURAL,
        singular: 'edgestore',
        shortNames: ['est'],
        categories: ['edgestore'],
      },
      versions: [
        {
          name: VERSION,
          served: true,
          storage: true,
          subresources: {
            status: {},
            scale: {
              specReplicasPath: '.spec.replicas',
              statusReplicasPath: '.status.replicas',
              labelSelectorPath: '.status.selector',
            },
          },
          additionalPrinterColumns: [
            column('Desired', 'integer', '.spec.replicas', 'Desired number of replicas'),
            column('Ready', 'integer', '.status.readyReplicas', 'Number of replicas that are ready'),
            column(
              'Synced',
              'string',
              ".status.conditions[?(@.type=='Synced')].status",
              'Whether every replica has caught up with the others',
            ),
            column('Status', 'string', '.status.phase', 'Summary of the conditions'),
            column('Age', 'date', '.metadata.creationTimestamp', 'Time since the EdgeStore was created'),
            column('Reason', 'string', '.status.reason', 'Why the EdgeStore is degraded or not ready'),
            column('Primary', 'string', '.status.primary', 'The pod of the primary', 1),
            column('Cluster', 'string', '.status.clusterId', 'Cluster ID', 1),
            column('Image', 'string', '.status.image', 'Container image of the replicas', 1),
            column('Last backup', 'date', '.status.backup.lastSuccessTime', 'Age of the last backup', 1),
            column('Group', 'string', '.status.group', 'The group that the replicas have formed', 1),
            column(
              'Open',
              'string',
              ".status.conditions[?(@.type=='OpenToAll')].status",
              'Whether any pod can read and delete all data',
              1,
            ),
            column('Group kind', 'string', '.status.groupKind', 'Whether the group needs a quorum', 1),
          ],
          schema: {
            openAPIV3Schema: {
              type: 'object',
              description:
                'EdgeStore is a datastore with the etcd v3 API. Each replica serves reads and writes ' +
                'on its own, and the replicas converge.',
              properties: {
                apiVersion: { type: 'string', description: 'API group and version of this object.' },
                kind: { type: 'string', description: 'Kind of this object: EdgeStore.' },
                // The apiserver refuses a CRD that describes metadata.
                metadata: { type: 'object' },
                spec: specSchema.json,
                status: statusSchema.json,
              },
              'x-kubernetes-validations': [
                {
                  // Here, because only the status tells whether the group has finished changing its kind.
                  rule:
                    '!has(oldSelf.status) || !has(oldSelf.status.groupKind) || ' +
                    "oldSelf.status.groupKind != 'Quorum' || !has(oldSelf.spec.group) || has(self.spec.group)",
                  message:
                    'the replicas of a quorum group do not start without spec.group: first set ' +
                    'spec.withoutQuorum to continue, and wait until status.groupKind is Merging',
                },
                {
                  rule: `size(self.metadata.name) <= ${NAME_MAX}`,
                  message: `the name must have at most ${NAME_MAX} characters`,
                },
                {
                  rule: "self.metadata.name.matches('^[a-z]([-a-z0-9]*[a-z0-9])?$')",
                  message:
                    'the name must start with a lowercase letter, end with a letter or digit, and contain ' +
                    "only lowercase letters, digits and '-', because Services are named after it",
                },
              ],
            },
          },
        },
      ],
    },
  };
}
