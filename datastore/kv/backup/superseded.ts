/**
 * Finds the entries of etcd's bucket `key` that a later entry of the same key supersedes. The bucket is in
 * the order of revisions, so that takes a table with the last entry of each key.
 *
 * The table has a fixed size, and holds digests instead of keys. If it becomes full, the keys are divided
 * into two halves by their digests, and the bucket is read again for each half.
 */
import type { Buffer } from 'node:buffer';
import { hash } from 'node:crypto';

/**
 * A slot has 96 bits of a key's SHA-256, and the number of its last entry plus 1. Among ten million keys, two
 * have the same 96 bits with a probability below 10^-15.
 */
const SLOT_WORDS = 4;
const LOAD_MAX = 0.75;
/** 32 MiB, for 1.5 million keys. */
export const SLOTS_MAX = 2 ** 21;

/** Passes the key of each entry to `visit`, in order, until that returns false. */
export type KeyScan = (visit: (key: Buffer) => boolean) => Promise<void>;

/** A set of entry numbers, with one bit for each entry. */
export class EntrySet {
  #bits = new Uint8Array(0);

  has(entry: number): boolean {
    return (((this.#bits[entry >>> 3] ?? 0) >> (entry & 7)) & 1) === 1;
  }

  add(entry: number): void {
    const at = entry >>> 3;
    if (at >= this.#bits.length) {
      const larger = new Uint8Array(2 * (at + 1));
      larger.set(this.#bits);
      this.#bits = larger;
    }
    this.#bits[at]! |= 1 << (entry & 7);
  }
}

const wordOf = (digest: string, at: number): number =>
  (digest.charCodeAt(at) |
    (digest.charCodeAt(at + 1) << 8) |
    (digest.charCodeAt(at + 2) << 16) |
    (digest.charCodeAt(at + 3) << 24)) >>>
  0;

/** @param slots the size of the table, at least 2. The result does not depend on it. */
export async function findSuperseded(scan: KeyScan, slots: number): Promise<EntrySet> {
  const superseded = new EntrySet();
  const table = new Uint32Array(slots * SLOT_WORDS);

  /** Handles the keys with `digest % parts === part`. What it finds before the table is full remains true. */
  async function search(part: number, parts: number): Promise<void> {
    table.fill(0);
    let free = Math.floor(slots * LOAD_MAX);
    let entry = -1;
    await scan((key) => {
      entry++;
      // A string is much cheaper to make than a Buffer.
      const digest = hash('sha256', key, 'binary');
      if (wordOf(digest, 12) % parts !== part) return true;
      const a = wordOf(digest, 0);
      const b = wordOf(digest, 4);
      const c = wordOf(digest, 8);
      let at = (wordOf(digest, 16) % slots) * SLOT_WORDS;
      while (table[at + 3] !== 0 && (table[at] !== a || table[at + 1] !== b || table[at + 2] !== c))
        at = (at + SLOT_WORDS) % table.length;
      if (table[at + 3] !== 0) superseded.add(table[at + 3]! - 1);
      else if (--free < 0) return false;
      table[at] = a;
      table[at + 1] = b;
      table[at + 2] = c;
      table[at + 3] = entry + 1;
      return true;
    });
    if (free >= 0) return;
    await search(part, 2 * parts);
    await search(part + parts, 2 * parts);
  }

  await search(0, 1);
  return superseded;
}
