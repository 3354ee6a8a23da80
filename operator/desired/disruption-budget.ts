import type { EdgeStore } from '../resource/edgestore.ts';
import { kinds, owned, type DesiredObject } from './kinds.ts';
import { selectorLabels } from './names.ts';

/** By default, evictions stop one replica at a time. Returns null if the budget is disabled. */
export function disruptionBudget(store: EdgeStore): DesiredObject | null {
  const { name } = store.metadata;
  const { enabled, maxUnavailable = 1 } = store.spec.podDisruptionBudget;
  if (!enabled) return null;
  return owned(store, kinds.disruptionBudget, name, {
    spec: { maxUnavailable, selector: { matchLabels: selectorLabels(name) } },
  });
}
