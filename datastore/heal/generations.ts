/**
 * A merge raises the generation above that of each side (merge/resolve/generation.ts). But the changes of a
 * peer arrive one by one, and the merges on the way can have one generation and different specs. Only the
 * replica that shows them knows that.
 */
import type { DecodedObject } from '../merge/codec/codec.ts';
import { incremented, isLarger } from '../merge/numbers.ts';
import { intentOf } from '../merge/resolve/generation.ts';
import { isTerminating } from '../merge/terminating.ts';
import { EMPTY, equal, nodeAt, number, string, textAt, type TreeNode } from '../merge/tree.ts';
import { isSameObject, withField } from './fields.ts';
import type { HealRule } from './rule.ts';

const GENERATION = ['metadata', 'generation'];

export const generationRule: HealRule = {
  resource: '',
  when: 'conflict',
  runsEarly: true,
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

export const TEMPLATE_GENERATION = ['metadata', 'annotations', 'deprecated.daemonset.template.generation'];

/**
 * A DaemonSet also counts its templates, and takes a pod with the present number for updated. If two sides
 * have given that number to different templates, the pods of the loser would never be replaced.
 */
export const daemonSetRule: HealRule = {
  resource: 'daemonsets/',
  when: 'conflict',
  runsEarly: true,
  amend({ arrived, versions }) {
    if (arrived === null) return null;
    const templateOf = ({ tree }: DecodedObject): TreeNode => nodeAt(tree, 'spec', 'template') ?? EMPTY;
    const numberOf = ({ tree }: DecodedObject): number => Number(textAt(tree, ...TEMPLATE_GENERATION)) || 0;
    const others = versions().filter(
      (one) => isSameObject(one, arrived) && !equal(templateOf(one), templateOf(arrived)),
    );
    const used = Math.max(0, ...others.map(numberOf));
    if (used === 0 || used < numberOf(arrived)) return null;
    return { object: withField(arrived, TEMPLATE_GENERATION, string(String(used + 1))) };
  },
};
