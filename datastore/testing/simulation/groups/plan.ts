/** What a seed decides before its run begins. */
import type { SimRandom } from '../../sim-random.ts';
import type { SimOptions } from '../cluster/options.ts';

export interface Plan extends Pick<SimOptions, 'engine' | 'smallLimits'> {
  /** The number of replicas at each site. The first site is a group, and so is every other with several. */
  readonly sites: readonly number[];
  /** The one-way delay between sites. */
  readonly distanceMs: number;
  readonly electionTimeoutMs: number;
  /** Whether authentication is enabled. */
  readonly users: boolean;
  /** Whether the replicas serve without `--group` first, and get the flag one after the other. */
  readonly beginsUngrouped: boolean;
  /** Whether they lose the flag at the end, as before a downgrade. */
  readonly endsUngrouped: boolean;
  /** Whether the run begins with many faults at once, which split groups. */
  readonly storm: boolean;
  /** Further flags of all replicas. */
  readonly flags: readonly string[];
}

/** With it, a member that is alone answers nothing, so three members cannot split. */
export const NEEDS_SECOND = '--write-acks=2';

export function drawPlan(random: SimRandom): Plan {
  const sites = random.pick([[1], [2], [3], [3], [3], [3], [5], [2, 1], [3, 1], [3, 1], [3, 1], [3, 2]]);
  return {
    sites,
    distanceMs: 5 + random.below(100),
    electionTimeoutMs: random.pick([1_000, 1_000, 2_000]),
    users: random.chance(0.2),
    beginsUngrouped: random.chance(0.1),
    endsUngrouped: random.chance(0.05),
    storm: random.chance(0.35),
    engine: random.pick(['tiny', 'small', 'large'] as const),
    smallLimits: random.chance(0.2),
    flags: sites.join() === '3' && random.chance(0.3) ? [NEEDS_SECOND] : [],
  };
}
