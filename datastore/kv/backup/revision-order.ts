/**
 * Lists keys in the order of their revisions, as etcd's database has them, with a fixed amount of memory.
 *
 * The keyspace is in the order of keys. So it is scanned once for each batch: a heap selects the lowest
 * revisions that have not been listed yet. A temporary file would need fewer scans, but it would wear the
 * disk, and backups must also work when the disk is full.
 */
import { limits } from '../../base/limits.ts';
import type { KeyValue } from '../keyspace/types.ts';
import type { KeyspaceView } from '../keyspace/view.ts';

export class RevisionOrder {
  readonly #view: KeyspaceView;
  /** The batch, as a binary heap with the last key at its root. Versions would take 20 times the memory. */
  readonly #keyIds: Int32Array;
  /** What `#keyIds` are sorted by. */
  readonly #revisions: Float64Array;
  /** Positions in the scan. They order the keys of one revision, so that each listing is the same. */
  readonly #positions: Uint32Array;
  /** The number of keys, if they all are in one batch, which is sorted. */
  #all: number | null = null;

  /** @param batchKeys at least 1. Each takes 16 bytes */
  constructor(view: KeyspaceView, batchKeys: number) {
    this.#view = view;
    this.#keyIds = new Int32Array(batchKeys);
    this.#revisions = new Float64Array(batchKeys);
    this.#positions = new Uint32Array(batchKeys);
  }

  /** `undefined` only ends a step. One listing must end before the next one begins. */
  *list(): Generator<KeyValue | undefined, void> {
    for (let revision = -1, position = 0; ;) {
      let count = this.#all;
      if (count === null) {
        count = yield* this.#select(revision, position);
        if (revision === -1 && count < this.#revisions.length) this.#all = count;
        revision = this.#revisions[0]!;
        position = this.#positions[0]!;
        for (let left = count; left > 1; yield) left = this.#sortSome(left);
      }
      for (let i = 0; i < count; i++) yield this.#view.versionOf(this.#keyIds[i]!);
      if (count < this.#revisions.length) return;
    }
  }

  /** Fills the heap with the first keys after the given one. @returns their number */
  *#select(lastRevision: number, lastPosition: number): Generator<undefined, number> {
    const capacity = this.#revisions.length;
    let count = 0;
    let position = 0;
    yield* this.#view.scan((kv, keyId) => {
      const revision = kv.modRevision;
      position++;
      if (revision < lastRevision || (revision === lastRevision && position <= lastPosition)) return;
      if (count < capacity) this.#put(count++, keyId, revision, position);
      else if (revision < this.#revisions[0]!) this.#put(this.#removeRoot(count), keyId, revision, position);
    });
    return count;
  }

  /** Moves the last keys behind the heap, in ascending order. @returns how many are left */
  #sortSome(count: number): number {
    for (let left = limits.step_keys; left > 0 && count > 1; left--) {
      const root = this.#keyIds[0]!;
      count--;
      this.#put(
        this.#removeRoot(count),
        this.#keyIds[count]!,
        this.#revisions[count]!,
        this.#positions[count]!,
      );
      this.#keyIds[count] = root;
    }
    return count;
  }

  /** Moves the later child up on each level. @returns the place at the bottom that is free then */
  #removeRoot(count: number): number {
    let at = 0;
    for (let child = 1; child < count; at = child, child = 2 * at + 1) {
      const right = child + 1;
      if (right < count && this.#precedes(child, this.#revisions[right]!, this.#positions[right]!))
        child = right;
      this.#move(child, at);
    }
    return at;
  }

  /** Puts a key at a free place, or as far above it as the key belongs. */
  #put(at: number, keyId: number, revision: number, position: number): void {
    for (; at > 0 && this.#precedes((at - 1) >> 1, revision, position); at = (at - 1) >> 1)
      this.#move((at - 1) >> 1, at);
    this.#keyIds[at] = keyId;
    this.#revisions[at] = revision;
    this.#positions[at] = position;
  }

  #precedes(at: number, revision: number, position: number): boolean {
    const own = this.#revisions[at]!;
    return own === revision ? this.#positions[at]! < position : own < revision;
  }

  #move(from: number, to: number): void {
    this.#keyIds[to] = this.#keyIds[from]!;
    this.#revisions[to] = this.#revisions[from]!;
    this.#positions[to] = this.#positions[from]!;
  }
}
