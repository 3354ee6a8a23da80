/** What the replicas are told about the kind of their group, and about its voters. */
import { groupLimits } from '../../datastore/base/group-limits.ts';
import type { EdgeStore } from '../resource/edgestore.ts';
import type { EdgeStoreSpec } from '../resource/spec.ts';

export const WITHOUT_QUORUM_VARIABLE = 'EDGESTORE_WITHOUT_QUORUM';
export const VOTERS_VARIABLE = 'EDGESTORE_GROUP_VOTERS';

/** Under an autoscaler, so that scaling above this number changes no voter. */
const AUTOSCALED_VOTERS = 3;

/** What the pods of an existing StatefulSet have been told. */
export interface LiveGroup {
  readonly withoutQuorum: string | undefined;
}

/**
 * The value of `--without-quorum`; undefined leaves it to the replicas.
 * @param live undefined unless a StatefulSet exists, and its replicas are a group
 */
export function withoutQuorumOf(
  { spec, status }: EdgeStore,
  live?: LiveGroup,
): EdgeStoreSpec['withoutQuorum'] {
  const { group, withoutQuorum, writeAcks, autoscaling } = spec;
  if (group === undefined) return undefined;
  if (spec.witness !== undefined) return 'stop';
  if (withoutQuorum !== undefined) return withoutQuorum;
  // A replica refuses to start with both a flag and its variable.
  if (spec.extraArgs?.some((arg) => /^--(without-quorum|group-voters)/.test(arg))) return undefined;
  const hasQuorum = status?.groupKind === 'Quorum';
  // Otherwise, removing the field would give the store long revisions for good.
  if (hasQuorum && live?.withoutQuorum === 'stop') return 'stop';
  if (writeAcks === 1 || autoscaling === undefined || 2 * writeAcks > autoscaling.maxReplicas)
    return undefined;
  // The replicas would compare writeAcks with their present number, and take a quorum after a scale-in.
  return hasQuorum || live === undefined || live.withoutQuorum === 'stop' ? 'stop' : 'continue';
}

/** How many replicas of a quorum group vote, at most. */
export function votersOf({ voters, autoscaling, writeAcks, witness }: EdgeStoreSpec): number {
  if (witness !== undefined) return 2;
  const isElastic = autoscaling !== undefined && autoscaling.minReplicas < groupLimits.voters;
  const byDefault = Math.max(isElastic ? AUTOSCALED_VOTERS : groupLimits.voters, 2 * writeAcks - 1);
  return voters ?? Math.min(byDefault, groupLimits.voters_max);
}

/** Variables, not flags, so that an older image starts, and the status can say that it is too old. */
export function quorumVariables(store: EdgeStore, live?: LiveGroup): { name: string; value: string }[] {
  const { spec } = store;
  const withoutQuorum = withoutQuorumOf(store, live);
  const namesVoters =
    spec.voters !== undefined || (withoutQuorum === 'stop' && spec.autoscaling !== undefined);
  return [
    ...(withoutQuorum === undefined ? [] : [{ name: WITHOUT_QUORUM_VARIABLE, value: withoutQuorum }]),
    ...(namesVoters ? [{ name: VOTERS_VARIABLE, value: String(votersOf(spec)) }] : []),
  ];
}
