/** How far a replica is behind, according to the reports of all replicas. */
import { BEHIND_S, CAUGHT_UP_S } from '../limits.ts';
import type { ReplicaReport } from './replica-api.ts';
import type { LagBucket } from '../resource/status.ts';

/** The lag of the replica `name`. `reports` contains only replicas that responded. */
export function lagOf(name: string, reports: Iterable<ReplicaReport>): LagBucket {
  let lagSeconds = 0;
  let linked = true;
  let own: ReplicaReport | null = null;
  for (const report of reports) {
    if (report.name === name) {
      own = report;
      continue;
    }
    if (!report.serving && report.drain.state === 'serving') continue; // still joining, knows no lag
    const link = report.peers.find((peer) => peer.name === name);
    if (link === undefined) continue;
    lagSeconds = Math.max(lagSeconds, link.lagSeconds);
    linked &&= link.connected;
  }
  if (lagSeconds >= BEHIND_S) return 'FarBehind';
  if (lagSeconds >= CAUGHT_UP_S) return 'Behind';
  if (own === null || !linked) return 'Unknown';
  return own.serving || own.drain.state !== 'serving' ? 'CaughtUp' : 'Behind';
}

/** Whether the replica serves, and every other serving replica reports a lag of less than 5 s for it. */
export function hasCaughtUp(name: string, reports: readonly ReplicaReport[]): boolean {
  const own = reports.find((report) => report.name === name);
  if (own === undefined || !own.serving) return false;
  return reports.every((report) => {
    if (report.name === name || !report.serving) return true;
    const link = report.peers.find((peer) => peer.name === name);
    return link !== undefined && link.connected && link.lagSeconds < CAUGHT_UP_S;
  });
}
