import type { EdgeStore } from '../resource/edgestore.ts';
import { kinds, owned, type DesiredObject } from './kinds.ts';
import { selectorLabels } from './names.ts';

/** By default, evictions stop one replica at a time. Returns null if the budget is disabled. */
export function disruptionBudget(store: EdgeStore): DesiredObject | null {
  const { name } = store.metadata;
  const { enabled, maxUnavailable } = store.spec.podDisruptionBudget;
  if (!enabled) return null;
  // Both voters can be ready although neither could go on alone. A pod that is not ready is of no use to the other.
  const isFragile = maxUnavailable === undefined && store.status?.witness?.problem !== undefined;
  const limits = isFragile
    ? { maxUnavailable: 0, unhealthyPodEvictionPolicy: 'AlwaysAllow' }
    : { maxUnavailable: maxUnavailable ?? 1 };
  return owned(store, kinds.disruptionBudget, name, {
    spec: { ...limits, selector: { matchLabels: selectorLabels(name) } },
  });
}
