/** Reads Events. Only they say why a volume cannot be mounted, or why a pod cannot be created. */
import type { CoreV1Event } from '@kubernetes/client-node';
import type { Clock } from '../../datastore/host/host.ts';
import type { Logger } from '../../datastore/host/log.ts';
import { POD_EVENTS_MS, POD_EVENTS_SOON_MS } from '../limits.ts';
import type { KubeClient } from '../runtime/client.ts';
import { pathOf, type KubeObject, type Resource } from '../runtime/objects.ts';
import type { Plain } from '../plain.ts';
import { isOverdue } from '../status/claim.ts';
import { hasTellingEvents } from '../status/pod.ts';

/** The core API, because events.k8s.io has no field selectors for the pod in older versions. */
const CORE_EVENT: Resource = { group: '', version: 'v1', plural: 'events', kind: 'Event' };

const KNOWN_MAX = 1_000;

type PodEvent = Plain<CoreV1Event>;

const timeOf = ({ lastTimestamp, eventTime, metadata }: PodEvent): number =>
  Date.parse(lastTimestamp ?? eventTime ?? metadata.creationTimestamp ?? '') || 0;

/** These only repeat that there is a problem. */
const REPETITION = /^(Error: |Back-off )/;
/** The kubelet has asked for a volume before the apiserver knew the node of the pod. It tries again. */
const TOO_EARLY = 'no relationship found between node';

/**
 * Whether an Event is about a step that the pod has completed. An Event can arrive before the pod's status,
 * and a probe shows that a container runs. Only the probe of a sidecar can keep a pod from starting.
 */
const isOutdated = ({ reason, involvedObject }: PodEvent): boolean =>
  reason === 'FailedScheduling' ||
  (reason === 'Unhealthy' && involvedObject?.fieldPath?.startsWith('spec.initContainers') !== true);

/** The warning that explains why a pod does not start, as "Reason: text"; null if there is none. */
export function tellingWarning(events: readonly PodEvent[]): string | null {
  // Events have times in whole seconds. Within a second, the apiserver lists the oldest first.
  const newestFirst = events
    .filter(({ message = '' }) => !REPETITION.test(message) && !message.includes(TOO_EARLY))
    .sort((a, b) => timeOf(a) - timeOf(b))
    .reverse();
  // While the image is pulled again, the newest Event is a normal one.
  const found =
    newestFirst.find(({ message = '' }) => message.startsWith('Failed to pull')) ?? newestFirst[0];
  if (found?.type !== 'Warning' || isOutdated(found)) return null;
  return `${found.reason ?? 'Warning'}: ${found.message ?? ''}`;
}

/** Quotas, Pod Security, webhooks and validation. Other failures, such as a claim being deleted, pass. */
const REJECTED = /^FailedCreate: .*(is forbidden|is invalid|webhook)/;

export interface PodEvents {
  /** The warning about a pod, or null if its status says enough. Never rejects. */
  warningOf(pod: KubeObject): Promise<string | null>;
  /** The warning about a claim that has no volume. Never rejects. */
  claimWarningOf(claim: KubeObject): Promise<string | null>;
  /** Why the apiserver rejects the pods of a Job or StatefulSet; null if it does not. Never rejects. */
  rejectionOf(owner: KubeObject, lacksPods: boolean): Promise<string | null>;
}

export function podEvents(client: KubeClient, clock: Clock, log: Logger): PodEvents {
  const known = new Map<string, { readonly atMs: number; readonly warning: string | null }>();
  const remember = (uid: string, warning: string | null): string | null => {
    // Pods may be deleted before they start, so the oldest entries must go.
    known.delete(uid);
    if (known.size >= KNOWN_MAX) known.delete(known.keys().next().value ?? '');
    known.set(uid, { atMs: clock.monotonicMs(), warning });
    return warning;
  };
  const read = async (
    { metadata }: KubeObject,
    isNeeded: boolean,
    againMs = POD_EVENTS_MS,
  ): Promise<string | null> => {
    const { uid = '', namespace = null, name } = metadata;
    if (!isNeeded) {
      known.delete(uid);
      return null;
    }
    const { atMs = -Infinity, warning = null } = known.get(uid) ?? {};
    if (clock.monotonicMs() - atMs < (warning === null ? againMs : POD_EVENTS_MS)) return warning;
    try {
      const { items } = (await client.call({
        method: 'GET',
        path: pathOf(CORE_EVENT, namespace),
        query: { fieldSelector: `involvedObject.uid=${uid}`, limit: 100 },
      })) as unknown as { items: readonly PodEvent[] };
      return remember(uid, tellingWarning(items));
    } catch (error) {
      log.debug('cannot read the events of a pod', { pod: name, error });
      return remember(uid, warning);
    }
  };
  return {
    warningOf: (pod) => read(pod, hasTellingEvents(pod, clock.wallMs()), POD_EVENTS_SOON_MS),
    claimWarningOf: (claim) => read(claim, isOverdue(claim, clock.wallMs()), POD_EVENTS_SOON_MS),
    async rejectionOf(owner, lacksPods) {
      const { uid = '' } = owner.metadata;
      // A pod is usually missing only for a moment, which is not worth a request.
      if (lacksPods && !known.has(uid)) return remember(uid, null);
      const warning = (await read(owner, lacksPods)) ?? '';
      return REJECTED.test(warning) ? warning.replace('FailedCreate: ', '') : null;
    },
  };
}
