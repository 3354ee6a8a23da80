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
  /**
   * From when on the groups have `--without-quorum=stop`. `later`: the members get the flag one after the other
   * while they serve, and at the end are changed back.
   */
  readonly quorum: 'never' | 'at once' | 'later';
  /** `--group-voters`; 0 for the default. */
  readonly voters: number;
  /** Whether the first site has a witness while it has a quorum. */
  readonly witness: boolean;
  /** Further flags of all replicas. */
  readonly flags: readonly string[];
}

/** With it, a new group gets a quorum by itself. */
export const NEEDS_SECOND = '--write-acks=2';

export function drawPlan(random: SimRandom, fixed: Partial<Plan>): Plan {
  const plan = drawWithoutWitness(random);
  if (!(fixed.witness ?? (fixed.sites === undefined && random.chance(0.25)))) return { ...plan, ...fixed };
  const sites = random.pick([[1], [2], [2], [2], [2], [2], [2], [3], [2, 1]]);
  const quorum = plan.quorum === 'later' ? 'later' : 'at once';
  return { ...plan, sites, quorum, storm: false, flags: [], ...fixed, witness: true, voters: 2 };
}

function drawWithoutWitness(random: SimRandom): Plan {
  const quorum = random.pick(['never', 'never', 'at once', 'at once', 'at once', 'later'] as const);
  const sites = random.pick(
    quorum === 'never'
      ? [[1], [2], [3], [3], [3], [3], [5], [2, 1], [3, 1], [3, 1], [3, 1], [3, 2]]
      : [[1], [2], [3], [3], [3], [3], [3], [4], [5], [5], [5], [3, 1], [3, 1], [3, 2]],
  );
  return {
    sites,
    quorum,
    witness: false,
    voters: quorum === 'never' ? 0 : random.pick([0, 0, 0, 3]),
    distanceMs: 5 + random.below(100),
    electionTimeoutMs: random.pick([1_000, 1_000, 2_000]),
    users: random.chance(0.2),
    beginsUngrouped: random.chance(0.1),
    endsUngrouped: random.chance(0.05),
    storm: quorum !== 'at once' && random.chance(quorum === 'never' ? 0.35 : 0.15),
    engine: random.pick(['tiny', 'small', 'large'] as const),
    smallLimits: random.chance(0.2),
    flags: sites.join() === '3' && quorum !== 'later' && random.chance(0.2) ? [NEEDS_SECOND] : [],
  };
}
