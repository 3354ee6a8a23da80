/** How long the writes of the peers take until they are durable here (replication-delay.ts). */
import type { Clock } from '../../host/host.ts';
import type { Peer } from './peer.ts';
import type { ReplicaPort } from './types.ts';

/** Something has become durable here. Calls `onConverged` with samples of the delay of the peer's writes. */
export function measureDelay(
  { delay, link, log, stats }: Peer,
  clock: Clock,
  replica: ReplicaPort,
  onConverged: ((seconds: number) => void) | undefined,
): void {
  if (log === null) return;
  const samples = delay.arrived(replica.clockOf(log), clock.wallMs() + stats.clockSkewMs);
  // The difference between the clocks is unknown before the first pong.
  if (link === null || link.session.answeredMs === -Infinity) return;
  for (const seconds of samples) onConverged?.(seconds);
}

/** Age of the oldest write of a connected peer that is not durable here. */
export function behindMs(linked: readonly Peer[], clock: Clock, replica: ReplicaPort): number {
  const wallMs = clock.wallMs();
  const behind = ({ delay, log, stats }: Peer): number =>
    log === null ? 0 : delay.behindMs(replica.clockOf(log), wallMs + stats.clockSkewMs);
  return Math.max(0, ...linked.map(behind));
}

/** Wall clocks of the connected peers that have answered a ping. */
export function peerClocks(linked: readonly Peer[], clock: Clock): number[] {
  const wallMs = clock.wallMs();
  return linked
    .filter(({ link }) => link!.session.answeredMs !== -Infinity)
    .map(({ stats }) => wallMs + stats.clockSkewMs);
}
