/**
 * Intervals that grow with the size of the cluster. A message takes about the same processor time however
 * little it carries, and every member sends to all others. The delays are 0 in a small cluster.
 */
import { limits } from '../../base/limits.ts';

const extraMembers = (members: number): number => Math.max(0, members - limits.small_cluster_members);

/** How much longer than `push_batch_ms` a few small frames wait for more. */
export const pushDelayMs = (members: number): number =>
  Math.min(limits.push_delay_max_ms, extraMembers(members) * limits.push_delay_member_ms);

/** The interval of reports to peers that need them only to collect garbage. */
export const backgroundReportMs = (members: number): number =>
  extraMembers(members) * limits.background_report_member_ms;

interface PingTimes {
  /** The interval at which a link is checked. */
  readonly pingMs: number;
  /** It is pinged if nothing has arrived for this long, */
  readonly quietMs: number;
  /** … or if the last ping is this old. */
  readonly clockMs: number;
  /** The silence after which it is closed. */
  readonly silenceMs: number;
}

export function pingTimes(peers: number, metered: boolean): PingTimes {
  if (metered)
    return {
      pingMs: limits.ping_metered_ms,
      quietMs: limits.ping_metered_ms / 2,
      clockMs: limits.ping_clock_metered_ms,
      silenceMs: limits.silence_long_ms,
    };
  if (peers > limits.ping_few_peers)
    return {
      pingMs: limits.ping_many_ms,
      // With up to about 50 members, a pulse arrives on each link within this time, and saves the ping.
      quietMs: limits.ping_many_ms,
      clockMs: limits.ping_clock_many_ms,
      silenceMs: limits.silence_long_ms,
    };
  return {
    pingMs: limits.ping_ms,
    quietMs: limits.ping_ms / 2,
    clockMs: limits.ping_clock_ms,
    silenceMs: limits.silence_ms,
  };
}
