/**
 * A merge raises the generation above that of each side (merge/resolve/generation.ts). But the changes of a
 * peer arrive one by one, and the merges on the way can have one generation and different specs. Only the
 * replica that shows them knows that.
 */
import { incremented, isLarger } from '../merge/numbers.ts';
import { intentOf } from '../merge/resolve/generation.ts';
import { equal, nodeAt, number } from '../merge/tree.ts';
import { isSameObject, isTerminating, withField } from './fields.ts';
import type { HealRule } from './rule.ts';

const GENERATION = ['metadata', 'generation'];

export const generationRule: HealRule = {
  resource: '',
  when: 'conflict',
  amend({ shown, arrived }) {
    if (shown === null || arrived === null || !isSameObject(shown, arrived)) return null;
    // Watchers see an object whose deletion was taken back as a new one.
    if (isTerminating(shown) && !isTerminating(arrived)) return null;
    const [seen, next] = [shown, arrived].map(({ tree }) => nodeAt(tree, ...GENERATION));
    if (seen?.kind !== 'number' || seen.text === '0' || next === undefined) return null;
    const isSame = equal(intentOf(shown.tree), intentOf(arrived.tree));
    const needed = isSame ? seen : number(incremented(seen.text));
    return isLarger(needed, next) ? { object: withField(arrived, GENERATION, needed) } : null;
  },
};
