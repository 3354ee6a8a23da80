/** The values that clients write under /registry/: they are decoded in order to merge them. */
import { jsonToCbor } from '../../../merge/codec/json-to-cbor.ts';
import { comparable, decode } from '../../../merge/codec/codec.ts';
import { Merger } from '../../../merge/merger.ts';
import type { EncodedHead } from '../../../merge/heads.ts';
import { corpus } from '../../../merge/testing/corpus.ts';
import { logId } from '../../../replication/types.ts';
import type { SimRandom } from '../../sim-random.ts';
import { mutate } from '../mutate.ts';
import type { Parser } from '../runner.ts';

/** Larger ones take longer, and have nothing that the others lack. */
const VALUE_BYTES_MAX = 800;

const values = [...corpus().values()].filter(({ length }) => length <= VALUE_BYTES_MAX);
const inCbor = [...corpus().values()]
  .flatMap((value) => jsonToCbor(value) ?? [])
  .filter((value) => decode(value) !== null);

const headOf = (slot: number, value: Uint8Array | null, mergeMetadata: Uint8Array | null): EncodedHead => {
  const stamp = { lamport: 10 + slot, log: logId(slot, 1) };
  return { stamp, context: () => new Map([[stamp.log, stamp.lamport]]), value, mergeMetadata };
};

export const objects: Parser = {
  name: 'objects',
  description: 'Kubernetes objects that clients write, and their merge metadata',
  open() {
    const merger = new Merger();
    const changed = (random: SimRandom, value: Uint8Array, share: number): Buffer =>
      random.chance(share) ? mutate(random, value, values) : Buffer.from(value);
    return {
      feed(random) {
        const isStable = (): boolean => random.chance(0.3);
        const original = random.pick(random.chance(0.3) ? inCbor : values);
        // The sibling of an object in CBOR may be in JSON.
        const sibling = random.chance(0.5) ? comparable(original) : original;
        const first = headOf(0, sibling, merger.metadataForWrite(null, sibling, isStable));
        const value = changed(random, original, 0.9);
        const metadata = merger.metadataForWrite(first, value, isStable);
        if (random.chance(0.5)) return metadata === null ? 'not an object' : 'an object';
        const heads = [
          random.chance(0.1) ? headOf(0, null, merger.metadataForDeletion([first], isStable)) : first,
          headOf(1, value, metadata === null ? null : changed(random, metadata, 0.1)),
        ];
        const result = merger.resolve(
          heads.map((head) => merger.decode(head)),
          heads.map((head) => head.value),
        );
        if (random.chance(0.3)) merger.metadataForWriteOverMerge(result, value, isStable);
        merger.isDifferentObject(heads[0]!, heads[1]!);
        return result.value === null ? 'deleted' : result.object === null ? 'opaque' : 'merged';
      },
    };
  },
};
