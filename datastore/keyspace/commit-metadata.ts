/** The merge metadata of a transaction that this replica commits. `RecordSink` describes the methods. */
import { limits } from '../base/limits.ts';
import type { Steps } from '../merge/steps.ts';
import { Space } from '../replica/types.ts';
import type { Stamp, Write } from '../replica/types.ts';
import { markConditional } from './conditional-writes.ts';
import { PreparedMetadata } from './prepared-metadata.ts';
import type { SiblingIndex } from './sibling-index.ts';
import type { KeyspaceState } from './state.ts';
import { excessBytes } from './version.ts';
import { mergeBytesOf, metadataInSteps, metadataOfWrite, weightOf } from './write-metadata.ts';

export class CommitMetadata {
  readonly #state: KeyspaceState;
  /** null: nothing is merged. */
  readonly #siblings: SiblingIndex | null;
  readonly #prepared = new PreparedMetadata();

  constructor(state: KeyspaceState, siblings: SiblingIndex | null) {
    this.#state = state;
    this.#siblings = siblings;
  }

  add(writes: readonly Write[], isKnownToAll: (stamp: Stamp) => boolean): readonly Write[] {
    let extended: Write[] | null = null;
    for (let i = 0; i < writes.length; i++) {
      const write = writes[i]!;
      if (write.space !== Space.client || write.merged === true) continue;
      const entry = this.#state.keys.get(write.key);
      let mergeMetadata = this.#prepared.take(write, isKnownToAll);
      if (mergeMetadata === undefined)
        mergeMetadata = metadataOfWrite(write, entry, this.#siblings, isKnownToAll);
      // Every write of kube-apiserver is conditional, and its objects are merged.
      if (write.conditional === true && this.#siblings?.merger.appliesTo(write.key) !== true)
        mergeMetadata = markConditional(mergeMetadata);
      if (mergeMetadata !== null) (extended ??= [...writes])[i] = { ...write, mergeMetadata };
    }
    return extended ?? writes;
  }

  prepare(writes: readonly Write[], isKnownToAll: (stamp: Stamp) => boolean): Steps<number> | null {
    const siblings = this.#siblings;
    if (siblings === null) return null;
    let bytes = 0;
    for (const write of writes) {
      if (write.value === null || !siblings.merger.appliesTo(write.key)) continue;
      // A new object is not compared with anything, but it may have to be decoded.
      bytes += weightOf(write.value) * (this.mergeBytes(write, write.value.length) || write.value.length);
    }
    return bytes > limits.merge_at_once_bytes ? this.#prepareInSteps(writes, siblings, isKnownToAll) : null;
  }

  *#prepareInSteps(
    writes: readonly Write[],
    siblings: SiblingIndex,
    isKnownToAll: (stamp: Stamp) => boolean,
  ): Steps<number> {
    let bytes = 0;
    for (const write of writes) {
      const { key, value } = write;
      if (value === null || !siblings.merger.appliesTo(key)) continue;
      const metadataBytes = yield* this.#prepared.prepare(write, isKnownToAll, (isKnown) =>
        metadataInSteps(key, value, this.#state.keys.get(key), siblings, isKnown),
      );
      bytes += excessBytes(metadataBytes, value.length);
      yield;
    }
    return bytes;
  }

  mergeBytes({ space, key }: Pick<Write, 'space' | 'key'>, valueLength: number): number {
    if (space !== Space.client || valueLength < 0 || this.#siblings?.merger.appliesTo(key) !== true) return 0;
    return mergeBytesOf(valueLength, this.#state.keys.get(key), this.#siblings.get(key));
  }
}
