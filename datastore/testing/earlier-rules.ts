/** Stands for a release whose code merges the same siblings differently, under any table. */
import { compareStamps } from '../base/stamp.ts';
import { defaultMergerOptions, Merger, type MergerOptions } from '../merge/merger.ts';

const changed = new Set<string>();
const { resolve } = Merger.prototype;

/**
 * Returns options with which a replica has these rules: if writes conflict, the earliest one wins as a whole.
 */
export function withEarlierRules(options: MergerOptions = defaultMergerOptions): MergerOptions {
  // The row gives them a hash of their own, as another version of the rules would.
  const kinds = [...options.policy.kinds, { kinds: ['EarlierRules'], merge: 'whole' as const }];
  const earlier = { ...options, policy: { ...options.policy, kinds } };
  changed.add(new Merger(earlier).hash);
  Merger.prototype.resolve = resolveByEarlierRules;
  return earlier;
}

const resolveByEarlierRules: Merger['resolve'] = function (this: Merger, heads, values) {
  const result = resolve.call(this, heads, values);
  if (!changed.has(this.hash) || result.value === null || result.decisions.length === 0) return result;
  const [earliest] = heads
    .filter(({ object, replaced }) => object !== null && replaced.length === 0)
    .sort((a, b) => compareStamps(a.stamp, b.stamp));
  if (earliest === undefined) return result;
  const { dots, table = result.table } = earliest;
  const object = earliest.object === 'opaque' ? null : earliest.object;
  const from = heads.indexOf(earliest);
  return { ...result, from, leaseFrom: from, object, dots, table, value: values[from]! };
};
