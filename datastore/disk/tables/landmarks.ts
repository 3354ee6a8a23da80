/**
 * Shortcuts into the long chains of keys with very many versions. Without them, each read of an old revision
 * would walk the whole chain, and one transaction may have thousands of such reads.
 */
import type { VersionRows } from './rows.ts';

/** The number of versions between two landmarks, at most twice this. */
export const LANDMARK_DISTANCE = 256;

export class Landmarks {
  readonly #rows: VersionRows;
  /** By key: some of its versions, ascending. They are found when a read needs them. */
  readonly #byKey = new Map<number, number[]>();

  constructor(rows: VersionRows) {
    this.#rows = rows;
  }

  /** A version of a key shortly after a revision. @param latest its newest version, which must be after it */
  after(key: number, latest: number, revision: number): number {
    const { modRevision, previous } = this.#rows;
    const marks = this.#byKey.get(key) ?? [];
    this.#byKey.set(key, marks);
    const added: number[] = [];
    for (let row = latest, last = marks.at(-1) ?? 0, count = 1; row !== last; row = previous.get(row))
      if (count++ % LANDMARK_DISTANCE === 0) added.push(row);
    for (const row of added.reverse()) marks.push(row);
    let low = 0;
    for (let high = marks.length; low < high;) {
      const middle = (low + high) >>> 1;
      if (modRevision.get(marks[middle]!) > revision) high = middle;
      else low = middle + 1;
    }
    return marks[low] ?? latest;
  }

  /** The key has lost a version. */
  forget(key: number): void {
    if (this.#byKey.size > 0) this.#byKey.delete(key);
  }
}
