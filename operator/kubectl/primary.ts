/** Which replica is the primary. A group elects one without the operator, whose status may thus be wrong. */
import type { ReplicaSummary, StoreSummary } from './summary.ts';

/** The summary with the primary that the replicas of a group name themselves, as far as they can be read. */
export function withLivePrimary(store: StoreSummary): StoreSummary {
  const { primary: recorded, ...rest } = store;
  if (store.group === undefined) return store;
  const primaries = store.replicas.filter(({ isPrimary }) => isPrimary === true).map(({ pod }) => pod);
  if (primaries.length > 1) return { ...rest, primaryNote: `several primaries: ${primaries.join(' and ')}` };
  if (primaries[0] !== undefined) return { ...rest, primary: primaries[0] };
  const isUnread = ({ isPrimary }: ReplicaSummary): boolean => isPrimary === undefined;
  if (!store.replicas.some(isUnread)) return { ...rest, primaryNote: 'no primary' };
  const named = store.replicas.find(({ pod }) => pod === recorded);
  return named?.ready === true && isUnread(named) && store.outdated !== true
    ? { ...store, primaryNote: `primary ${named.pod} when the operator last looked` }
    : { ...rest, primaryNote: 'primary unknown' };
}
