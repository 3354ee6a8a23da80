/** The values of the simulation under the merge prefix, and random updates of them. */
import { encode } from '../../../merge/codec/codec.ts';
import { deployment, fieldsOf, mustDecode } from '../../../merge/testing/objects.ts';
import type { SimRandom } from '../../sim-random.ts';

/**
 * @param before null to create the value
 * @param uniqueValue returns another value at each call
 */
type Update = (random: SimRandom, before: Uint8Array | null, uniqueValue: () => string) => Buffer;

export interface MergedKey {
  readonly key: string;
  readonly update: Update;
  /** Whether clients attach it to leases, as kube-apiserver does with Events. */
  readonly expires?: boolean;
  /** The share of writes that delete it, if it exists. */
  readonly deleteShare?: number;
}

/** A value for each way of merging. */
export const MERGED_KEYS: readonly MergedKey[] = [
  ...[0, 1, 2].map((i) => ({ key: `/registry/o${i}`, update: updateObject })),
  { key: '/registry/claim', update: updateWhole('v1', 'PersistentVolumeClaim', 'volumeName') },
  {
    key: '/registry/lease',
    update: updateWhole('coordination.k8s.io/v1', 'Lease', 'holderIdentity'),
    expires: true,
  },
  {
    key: '/registry/volume',
    update: mostlyEncrypted(updateWhole('v1', 'PersistentVolume', 'storageClassName')),
    expires: true,
  },
];

/** Fields in the short form of merge/testing/objects.ts. */
const FIELDS = ['l', 'a', 's', 'n', 'E:x', 'E:y', 'E:x.i', 'E:x.w', 'F:f', 'F:g'] as const;

/** Returns a Deployment with one or two fields set or removed. */
export function updateObject(
  random: SimRandom,
  before: Uint8Array | null,
  uniqueValue: () => string,
): Buffer {
  const fields =
    before === null
      ? new Map([
          ['u', `u${uniqueValue()}`],
          ['E:x', 'x'],
          ['n', '2'],
        ])
      : fieldsOf(mustDecode(before));
  for (let i = 1 + random.below(2); i > 0; i--) {
    const field = random.pick(FIELDS);
    const element = /^(E:.)\./.exec(field)?.[1];
    if (element !== undefined && !fields.has(element)) continue;
    if (fields.has(field) && random.chance(0.3))
      for (const other of [...fields.keys()]) {
        if (other === field || other.startsWith(`${field}.`)) fields.delete(other);
      }
    else
      fields.set(
        field,
        field === 'n'
          ? String(random.below(6))
          : field === 's'
            ? String(random.below(10_000))
            : /^[EF]:.$/.test(field)
              ? field.slice(2)
              : uniqueValue(),
      );
  }
  return asStored(deployment(fields));
}

interface Metadata {
  readonly uid: string;
  readonly finalizers?: readonly string[] | undefined;
}

/** For a kind that merges as a whole: changes a field of the spec, and sometimes the finalizer. */
function updateWhole(apiVersion: string, kind: string, field: string): Update {
  return (random, before, uniqueValue) => {
    const old: Metadata =
      before === null
        ? { uid: `u${uniqueValue()}` }
        : (JSON.parse(Buffer.from(before).toString()) as { metadata: Metadata }).metadata;
    const finalizers = random.chance(0.2) ? random.pick([undefined, ['f'], ['g']]) : old.finalizers;
    const metadata = { name: 'w', uid: old.uid, finalizers };
    return asStored(
      Buffer.from(JSON.stringify({ apiVersion, kind, metadata, spec: { [field]: uniqueValue() } })),
    );
  };
}

/** As during a change of encryption at rest. An encrypted value is opaque to EdgeStore. */
function mostlyEncrypted(update: Update): Update {
  const prefix = 'k8s:enc:';
  return (random, before, uniqueValue) => {
    const old = before === null ? null : Buffer.from(Buffer.from(before).toString().replace(prefix, ''));
    const plain = update(random, old, uniqueValue);
    return random.chance(0.8) ? Buffer.concat([Buffer.from(prefix), plain]) : plain;
  };
}

/**
 * Objects must be encoded as kube-apiserver does it, with `kind` first. Merge records are written in that
 * form; with another order of names a merge record would change the bytes of an equal object.
 */
const asStored = (json: Uint8Array): Buffer => Buffer.from(encode(mustDecode(json)));
