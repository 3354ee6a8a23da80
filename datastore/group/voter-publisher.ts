/** At the primary, tells the other sites who votes in the group (store/published-voters.ts). */
import { rethrowBug } from '../base/assert.ts';
import type { GroupParts } from './parts.ts';

export class VoterPublisher {
  readonly #parts: GroupParts;
  #isWriting = false;

  constructor(parts: GroupParts) {
    this.#parts = parts;
  }

  /** Call it only at a primary that is open. If the write fails, the next call tries again. */
  update(): void {
    const { store, roster, wishes, name } = this.#parts;
    const { entries, disk, publishedVoters } = store;
    // A group that is founded again still needs the voters that it had.
    if (this.#isWriting || wishes.isFounding || !entries.isSteady || !disk.isWritable) return;
    if (!roster.hasOutsider && !publishedVoters.has(name)) return;
    const slots = entries.lineage.voters.map(({ slot }) => slot);
    const written = publishedVoters.publish(name, slots);
    if (written === undefined) return;
    this.#isWriting = true;
    void written.catch(rethrowBug).then(() => (this.#isWriting = false));
  }
}
