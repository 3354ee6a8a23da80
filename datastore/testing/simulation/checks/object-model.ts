/**
 * The value that a key under the merge prefix must have. It is computed from the writes of clients, because a
 * merge record must not change it (protocol rule 4).
 */
import { creationOfHead, type EncodedHead, type MergeResult } from '../../../merge/heads.ts';
import { defaultMergerOptions, Merger, type MergerOptions } from '../../../merge/merger.ts';
import { releasedPolicy } from '../../../merge/policy/released-policy.ts';
import type { Policy } from '../../../merge/policy/types.ts';
import { inContext, slotOf, type LogId } from '../../../replication/types.ts';
import type { KeyName, KnownRecord, KnownVersion } from './registry.ts';

// The simulated objects have only a few fields and would fail the checks of a pod template. The rows of other
// kinds are left out, because the replicas publish their table, and it counts towards their small quotas.
const KINDS = ['apps/Deployment', 'PersistentVolume', 'PersistentVolumeClaim', 'coordination.k8s.io/Lease'];
function tableOf(policy: Policy): MergerOptions {
  const kinds = policy.kinds
    .map((row) => ({ ...row, kinds: row.kinds.filter((kind) => KINDS.includes(kind)), checks: [] }))
    .filter((row) => row.kinds.length > 0);
  return { ...defaultMergerOptions, policy: { ...policy, kinds } };
}

/** Before an upgrade, Deployments may merge whole. */
export const withoutDeployments = ({ prefix, policy }: MergerOptions): MergerOptions => ({
  prefix,
  policy: { ...policy, kinds: policy.kinds.slice(1) },
});

export const merging = tableOf(defaultMergerOptions.policy);
/** For runs with a real earlier release, which knows only its own rules. */
export const releasedMerging = tableOf(releasedPolicy);
const merger = new Merger(merging);
for (const table of [withoutDeployments(merging), releasedMerging, withoutDeployments(releasedMerging)])
  merger.tables.learn(new Merger(table).tables.publication!);

/** Whether a key is under the merge prefix. */
export const isObject = (name: KeyName): boolean => name.startsWith(`0${merging.prefix}`);

export interface ExpectedObject {
  /** null if the object does not exist. */
  readonly value: Buffer | null;
  readonly lease: bigint;
  /** The number of heads that the value was computed from. */
  readonly heads: number;
}

const headsOf = (versions: readonly KnownVersion[]): KnownVersion[] =>
  versions.filter(
    ({ record }) =>
      !versions.some((other) => other.record !== record && inContext(other.record.context, record)),
  );

/**
 * Whether a write was concurrent with the siblings of a merge record, and the record's author could not wait
 * for it, because its log belonged to no member. A copy of a disk can make such a write.
 */
const isLate = ({ record }: KnownVersion, merge: KnownRecord, writes: readonly KnownVersion[]): boolean =>
  !merge.memberLogs.includes(record.log) &&
  !inContext(merge.context, record) &&
  writes.some((other) => inContext(merge.context, other.record) && !inContext(record.context, other.record));

/**
 * The object at a replica that holds the records up to these Lamport counters.
 * @param versions all writes of the object
 */
export function expectedObject(
  versions: readonly KnownVersion[],
  held: ReadonlyMap<LogId, number>,
): ExpectedObject {
  const known = versions.filter(({ record }) => (held.get(record.log) ?? 0) >= record.lamport);
  const writes = known.filter(({ write }) => !write.merged);
  const written = headsOf(writes);
  // A late write finds only the merge record. What the siblings have lost to each other stays lost.
  const mergeRecords = known.filter(
    ({ record, write }) => write.merged && written.some((head) => isLate(head, record, writes)),
  );
  const heads = headsOf([...written, ...mergeRecords]);
  const [only] = heads;
  if (only === undefined) return { value: null, lease: 0n, heads: 0 };
  if (heads.length === 1) return { value: only.write.value, lease: only.write.lease, heads: 1 };
  const encoded = heads.map(({ record, write }): EncodedHead => ({
    stamp: { lamport: record.lamport, log: record.log },
    context: () => record.context,
    value: write.value,
    mergeMetadata: write.mergeMetadata,
  }));
  const result: MergeResult = merger.resolve(
    encoded.map((head) => merger.decode(head)),
    encoded.map((head) => head.value),
  );
  return {
    value: result.value === null ? null : Buffer.from(result.value),
    lease: result.leaseFrom < 0 ? 0n : heads[result.leaseFrom]!.write.lease,
    heads: heads.length,
  };
}

/**
 * What a deleted key may show instead: a value that a replica created while it was away, if the deletions did
 * not know that creation, and had been forgotten when the replica returned.
 */
export function survivingObject(
  versions: readonly KnownVersion[],
  held: ReadonlyMap<LogId, number>,
  awaySlots: ReadonlySet<number>,
): ExpectedObject {
  const deletions = headsOf(versions.filter(({ record }) => (held.get(record.log) ?? 0) >= record.lamport))
    .filter(({ write }) => write.value === null)
    .map(({ record }) => record);
  const survives = ({ record, write }: KnownVersion): boolean => {
    const created = creationOfHead({ mergeMetadata: write.mergeMetadata, stamp: record });
    return awaySlots.has(slotOf(record.log)) && !deletions.some(({ context }) => inContext(context, created));
  };
  return expectedObject(versions.filter(survives), held);
}
