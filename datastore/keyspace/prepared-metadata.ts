/** The merge metadata of large objects, which is computed in steps before their writes are stamped. */
import type { Steps } from '../merge/steps.ts';
import type { Stamp, Write } from '../replica/types.ts';

type IsKnownToAll = (stamp: Stamp) => boolean;

interface Prepared {
  /** null: the write needs none. */
  readonly metadata: Uint8Array | null;
  /** The metadata is right only if all members know these writes. */
  readonly knownToAll: readonly Stamp[];
}

export class PreparedMetadata {
  readonly #prepared = new WeakMap<Write, Prepared>();

  /** No record may be applied between the first step and the write. @returns the size of the metadata */
  *prepare(
    write: Write,
    isKnownToAll: IsKnownToAll,
    compute: (isKnownToAll: IsKnownToAll) => Steps<Uint8Array | null>,
  ): Steps<number> {
    // Reports of peers arrive between the steps, but a comparison needs one answer for each stamp.
    const answers = new Map<string, boolean>();
    const knownToAll: Stamp[] = [];
    const metadata = yield* compute((stamp) => {
      const name = `${stamp.log}/${stamp.lamport}`;
      let answer = answers.get(name);
      if (answer !== undefined) return answer;
      answers.set(name, (answer = isKnownToAll(stamp)));
      if (answer) knownToAll.push(stamp);
      return answer;
    });
    this.#prepared.set(write, { metadata, knownToAll });
    return metadata?.length ?? 0;
  }

  /**
   * If more writes are known to all by now, the metadata only names dots that it need not. If fewer are,
   * because the members have changed, it may lack some, and is not used.
   * @returns undefined if the metadata must be computed now
   */
  take(write: Write, isKnownToAll: IsKnownToAll): Uint8Array | null | undefined {
    const prepared = this.#prepared.get(write);
    if (prepared === undefined) return undefined;
    this.#prepared.delete(write);
    return prepared.knownToAll.every((stamp) => isKnownToAll(stamp)) ? prepared.metadata : undefined;
  }
}
