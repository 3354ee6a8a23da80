/** The kinds of fault, and their seeded order. Each one ends with all machines on and all cables mended. */
import { SimRandom } from '../../../datastore/testing/sim-random.ts';
import { PAIR, otherOf } from './history.ts';
import type { Scene } from './scene.ts';

export interface FaultKind {
  readonly name: string;
  /** How many of every 30 faults are of this kind. */
  readonly share: number;
  /** Whether its time counts from the loss of one machine or cable, and not from the return of a quorum. */
  readonly isFailover: boolean;
  run(scene: Scene): Promise<void>;
}

const cutCable =
  (to: 'peer' | 'all') =>
  async (scene: Scene): Promise<void> => {
    const mend = await scene.cutCable(to);
    await scene.awaitWrite();
    await scene.last();
    await mend();
  };

export const FAULT_KINDS: readonly FaultKind[] = [
  {
    name: 'power cut of one',
    share: 6,
    isFailover: true,
    async run(scene) {
      await scene.cutPower(scene.victim);
      await scene.awaitWrite();
      await scene.boot(scene.victim);
    },
  },
  {
    name: 'replaced machine',
    share: 1,
    isFailover: true,
    async run(scene) {
      await scene.cutPower(scene.victim);
      await scene.awaitWrite();
      await scene.replace(scene.victim);
    },
  },
  { name: 'cable between the two', share: 7, isFailover: true, run: cutCable('peer') },
  { name: 'all cables of one', share: 5, isFailover: true, run: cutCable('all') },
  {
    name: 'cable, then uplink',
    share: 2,
    isFailover: true,
    async run(scene) {
      const mendCable = await scene.cutCable('peer');
      await scene.awaitWrite();
      const mendUplink = await scene.cutUplink();
      await scene.last();
      await scene.awaitWrite();
      await mendCable();
      await mendUplink();
    },
  },
  {
    name: 'cable, then power of the winner',
    share: 1,
    isFailover: true,
    async run(scene) {
      const mend = await scene.cutCable('peer');
      const winner = (await scene.awaitWrite()) ?? scene.victim;
      // The other machine now reaches the witness and has no rival, but it lacks writes.
      await scene.cutPower(winner);
      await scene.last();
      await mend();
      await scene.boot(winner);
    },
  },
  {
    name: 'uplink',
    share: 3,
    isFailover: false,
    async run(scene) {
      const mend = await scene.cutUplink();
      await scene.awaitWrite('both');
      await scene.last();
      await scene.awaitWrite('both');
      await mend();
    },
  },
  {
    name: 'uplink and cable; uplink returns',
    share: 2,
    isFailover: false,
    async run(scene) {
      const mendUplink = await scene.cutUplink();
      const mendCable = await scene.cutCable('peer');
      await scene.last();
      await mendUplink();
      await scene.awaitWrite();
      await scene.last();
      await mendCable();
    },
  },
  {
    name: 'uplink and power; uplink returns',
    share: 1,
    isFailover: false,
    async run(scene) {
      const mend = await scene.cutUplink();
      await scene.cutPower(scene.victim);
      await scene.last();
      await mend();
      await scene.awaitWrite();
      await scene.boot(scene.victim);
    },
  },
  {
    name: 'power cut of both; one returns',
    share: 1,
    isFailover: false,
    async run(scene) {
      await scene.cutPower(...PAIR);
      await scene.boot(otherOf(scene.victim));
      await scene.awaitWrite();
      await scene.boot(scene.victim);
    },
  },
  {
    name: 'power cut of both and uplink; both return',
    share: 1,
    isFailover: false,
    async run(scene) {
      const mend = await scene.cutUplink();
      await scene.cutPower(...PAIR);
      await scene.boot(...PAIR);
      await scene.awaitWrite('both');
      await mend();
    },
  },
];

export interface Fault {
  readonly kind: FaultKind;
  readonly hits: 'leader' | 'follower';
  /** Longer than the election timeout, and sometimes than the timeouts of links and leases. */
  readonly lastsMs: number;
}

/** Deals the kinds like cards, so that a run of 30 faults has the same mix as one of 300. */
export function faultsOf(seed: number, count: number): Fault[] {
  const random = new SimRandom(seed);
  const deck: FaultKind[] = [];
  return Array.from({ length: count }, () => {
    if (deck.length === 0)
      deck.push(...FAULT_KINDS.flatMap((kind) => Array<FaultKind>(kind.share).fill(kind)));
    const kind = deck.splice(random.below(deck.length), 1)[0]!;
    return {
      kind,
      hits: random.pick(['leader', 'follower'] as const),
      lastsMs: (random.chance(0.1) ? 15_000 : 2_500) + random.below(3_000),
    };
  });
}
