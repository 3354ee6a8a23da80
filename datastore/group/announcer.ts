/** Tells the other members this replica's standing: at once if they must act on a change, otherwise at each tick. */
import type { Standing } from './messages.ts';
import type { GroupParts } from './parts.ts';

/** The other fields change with every write, or hardly ever. */
const URGENT: readonly (keyof Standing)[] = [
  ...(['role', 'term', 'vote', 'isReluctant', 'mayStand'] as const),
  ...(['generation', 'proposal', 'promised', 'isFull', 'isDraining'] as const),
];

export class Announcer {
  readonly #parts: GroupParts;
  #told: Standing | null = null;

  constructor(parts: GroupParts) {
    this.#parts = parts;
  }

  tell(standing: Standing, isDue: boolean): void {
    if (!isDue && URGENT.every((field) => standing[field] === this.#told?.[field])) return;
    this.#told = standing;
    const { roster, mesh } = this.#parts;
    // Only a member of 0.8.0 or later can have agreed to a quorum, or be asked to.
    const areAllNew = standing.isQuorum || standing.proposal !== null || standing.promised !== 0;
    for (const slot of roster.slots) {
      const isNew = roster.get(slot)!.knowsQuorums ?? areAllNew;
      mesh.send(slot, { type: isNew ? 'fullStanding' : 'standing', ...standing });
    }
  }
}
