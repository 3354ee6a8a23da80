/**
 * Decides which replica the Service NAME-primary leads to. A pure function of the observed state.
 *
 *     leads to the primary ─► leads nowhere ─► the old primary has no clients ─► leads to the successor
 *               ▲                  │           and the successor has all writes
 *               └──────────────────┘ the old primary is ready again
 *
 * The Service leads nowhere in between, because Kubernetes keeps established connections when a Service
 * changes, and would send new ones to the old primary as soon as that is ready again.
 */
import type { PrimaryRoute } from '../desired/primary-service.ts';
import { HANDOVER_MS, PRIMARY_PATIENCE_MS, SERVICE_SETTLE_MS } from '../limits.ts';
import type { ReplicaReport } from '../replica/replica-api.ts';
import { hasCaughtUp } from '../replica/lag.ts';

export interface PrimaryPod {
  readonly name: string;
  readonly uid: string;
  readonly ready: boolean;
  readonly deleting: boolean;
  /** Whether its container runs, as far as Kubernetes knows. */
  readonly running: boolean;
  /** Whether it is being drained, by the operator or by an administrator. */
  readonly draining: boolean;
  /** Whether scaling in or a rolling update will delete it. */
  readonly leavesSoon: boolean;
  /** undefined: the replica does not answer. */
  readonly report: ReplicaReport | undefined;
}

export interface PrimaryInput {
  readonly route: PrimaryRoute;
  /** By ordinal. */
  readonly pods: readonly PrimaryPod[];
  /** For how long the route has been as it is. */
  readonly routeAgeMs: number;
  /** For how long `needsSuccessor` has been true. */
  readonly troubleMs: number;
  /** How long a deleted pod may take to end. */
  readonly terminationMs: number;
}

export type PrimaryStep =
  | { readonly type: 'stay' | 'wait' | 'close' | 'reopen' }
  /** Moves without knowing that the old primary has stopped and that its writes have arrived. */
  | { readonly type: 'failOver'; readonly successor: string }
  /** Moves once the clients of `disconnect` are gone, and the successor has the writes of `donors`. */
  | {
      readonly type: 'handOver';
      readonly successor: string;
      readonly disconnect: string | null;
      readonly donors: readonly string[];
      /** Fails over if that does not succeed at this attempt. */
      readonly isLastAttempt: boolean;
    };

const serves = (pod: PrimaryPod | undefined): boolean => pod?.ready === true && !pod.draining;

/** The best replica to be the primary: one that has caught up, and will stay. */
export function chooseSuccessor(pods: readonly PrimaryPod[], old: string | null): string | null {
  const others = pods.filter(({ name }) => name !== old);
  const reports = others.flatMap(({ report }) => report ?? []);
  const rank = ({ name, leavesSoon }: PrimaryPod): number =>
    (hasCaughtUp(name, reports) ? 0 : 2) + (leavesSoon ? 1 : 0);
  const candidates = others.filter((pod) => serves(pod) && pod.report?.serving === true);
  return candidates.sort((a, b) => rank(a) - rank(b))[0]?.name ?? null;
}

/** Whether the primary does not serve, and another replica could take its place. */
export const needsSuccessor = ({ pod }: PrimaryRoute, pods: readonly PrimaryPod[]): boolean =>
  !serves(pods.find(({ name }) => name === pod)) && chooseSuccessor(pods, pod) !== null;

export function planPrimary(input: PrimaryInput): PrimaryStep {
  const { route, pods, troubleMs } = input;
  const primary = pods.find(({ name }) => name === route.pod);
  if (serves(primary)) return { type: route.isOpen ? 'stay' : 'reopen' };
  const successor = chooseSuccessor(pods, route.pod);
  if (successor === null) return { type: 'wait' };
  if (!route.isOpen) return planHandover(input, primary, successor);
  // A replica that is not ready for a moment keeps its clients, and one that has crashed has its writes.
  const isLeaving = primary === undefined || primary.deleting || primary.draining;
  return { type: isLeaving || troubleMs >= PRIMARY_PATIENCE_MS ? 'close' : 'wait' };
}

function planHandover(
  { route, pods, routeAgeMs, terminationMs }: PrimaryInput,
  old: PrimaryPod | undefined,
  successor: string,
): PrimaryStep {
  const isLastAttempt = routeAgeMs >= HANDOVER_MS + (old?.deleting === true ? terminationMs : 0);
  const donors = pods
    .filter(({ name, report }) => name !== successor && report !== undefined)
    .filter(({ name, report }) => name === route.pod || report?.serving === true)
    .map(({ name }) => name);
  const handOver = { type: 'handOver', successor, donors, isLastAttempt } as const;
  // A new pod with the same name has never been behind the Service.
  const hadClients = old !== undefined && route.formerPods.includes(old.uid);
  if (old?.report !== undefined) {
    if (!hadClients) return { ...handOver, disconnect: null };
    // Its clients would return to it as long as their nodes have not learned that the Service is closed.
    return routeAgeMs < SERVICE_SETTLE_MS ? { type: 'wait' } : { ...handOver, disconnect: old.name };
  }
  // A replica that shuts down closes its links last, after it has sent its writes. They also show that a
  // process still runs whose pod has been deleted by force.
  const isLinked = pods.some(({ report }) =>
    report?.peers.some(({ name, connected }) => name === route.pod && connected),
  );
  const hasEnded = !hadClients || (!old.running && (old.deleting || old.draining));
  if (hasEnded && !isLinked) return { ...handOver, disconnect: null };
  return isLastAttempt ? { type: 'failOver', successor } : { type: 'wait' };
}
