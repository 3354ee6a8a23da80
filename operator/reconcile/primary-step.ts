/**
 * Keeps the Service NAME-primary right. In a group it leads to all replicas, which elect their primary without
 * the operator. Otherwise, and until the group has formed, `PrimaryMover` points it to one replica.
 */
import type { ObjectWriter } from '../apply/object-writer.ts';
import { primaryService } from '../desired/primary-service.ts';
import { hasFormed } from '../replica/group.ts';
import { isGroup, type EdgeStore } from '../resource/edgestore.ts';
import type { Findings } from './object-steps.ts';
import type { Observed } from './observation.ts';
import type { PrimaryMover, PrimaryState } from './primary-mover.ts';

export interface Routing extends PrimaryState {
  /** The group that the replicas have formed; undefined: none. */
  readonly group: string | undefined;
}

/** Each replica must have answered: one that is down might return without the flag. */
function beginsGroup({ spec: { group } }: EdgeStore, { live, reports }: Observed): boolean {
  const all = Array.from({ length: live?.replicas ?? 0 }, (_, ordinal) => reports.get(ordinal));
  return group !== undefined && hasFormed(group, all);
}

/** @throws ApiError */
export async function routePrimary(
  { writer, mover }: { readonly writer: ObjectWriter; readonly mover: PrimaryMover },
  key: string,
  store: EdgeStore,
  observed: Observed,
  findings: Findings,
): Promise<Routing> {
  if (!isGroup(store) && !beginsGroup(store, observed))
    return { ...(await mover.step(key, store, observed, findings)), group: undefined };
  const { group } = store.spec;
  mover.forget(key);
  findings.problems.push(...(await writer.writeAll(store, [primaryService(store, null)])));
  if (!isGroup(store))
    findings.events.push({
      type: 'Normal',
      reason: 'GroupFormed',
      note: `The replicas have formed the group ${group}: clients may use any of them`,
    });
  return { primary: undefined, inProgress: false, group };
}
