/**
 * The Service NAME-primary. It is also the record of a move: selector and annotations change in one write,
 * and a restarted operator continues from them.
 */
import type { V1ServiceSpec } from '@kubernetes/client-node';
import type { EdgeStore } from '../resource/edgestore.ts';
import type { Plain } from '../plain.ts';
import type { KubeObject } from '../runtime/objects.ts';
import { kinds, owned, type DesiredObject } from './kinds.ts';
import { CLIENT_PORT, POD_NAME_LABEL, primaryServiceName, selectorLabels } from './names.ts';
import { platformFields, servicePort } from './services.ts';

const PRIMARY_ANNOTATION = 'edgestore.dev/primary';
const FORMER_ANNOTATION = 'edgestore.dev/former-primaries';
/** The name of no pod of a StatefulSet. Without a selector, the Service would keep its endpoints. */
const NO_POD = 'none';

export interface PrimaryRoute {
  /** Name of the primary's pod. During a move, the old one. */
  readonly pod: string;
  /** False during a move: the Service leads nowhere. */
  readonly isOpen: boolean;
  /** UIDs of pods that the Service no longer leads to, but that may still have clients of it. */
  readonly formerPods: readonly string[];
}

const routeAnnotations = ({ pod, formerPods }: PrimaryRoute): Record<string, string> => ({
  [PRIMARY_ANNOTATION]: pod,
  ...(formerPods.length === 0 ? {} : { [FORMER_ANNOTATION]: formerPods.join() }),
});

/** @param route null: the replicas are a group, and the Service leads to all of them */
export function primaryService(store: EdgeStore, route: PrimaryRoute | null): DesiredObject {
  const { name } = store.metadata;
  const { primaryType: type = 'ClusterIP', primaryAnnotations } = store.spec.service;
  return owned(
    store,
    kinds.service,
    primaryServiceName(name),
    {
      spec: {
        type,
        selector: {
          ...selectorLabels(name),
          ...(route === null ? {} : { [POD_NAME_LABEL]: route.isOpen ? route.pod : NO_POD }),
        },
        ...platformFields(store.spec.service, type),
        ports: [servicePort('client', CLIENT_PORT)],
      },
    },
    { annotations: { ...primaryAnnotations, ...(route === null ? {} : routeAnnotations(route)) } },
  );
}

/** What `primaryService` has written; null if the Service does not exist or has no route. */
export function routeOf(service: KubeObject | undefined): PrimaryRoute | null {
  const { [PRIMARY_ANNOTATION]: pod, [FORMER_ANNOTATION]: former } = service?.metadata.annotations ?? {};
  if (service === undefined || pod === undefined) return null;
  const { selector } = service['spec'] as Plain<V1ServiceSpec>;
  return { pod, isOpen: selector?.[POD_NAME_LABEL] !== NO_POD, formerPods: former?.split(',') ?? [] };
}
