/** Where a bug can be planted: at the seams of the running program, never in its code. */
import type { Disk, Network } from '../../../host/host.ts';
import type { Replication } from '../../../server/lifecycle/replication.ts';
import type { Store } from '../../../store/store.ts';

export interface PlantedBug {
  readonly name: string;
  /** Wraps the disk of each process. */
  disk?(disk: Disk): Disk;
  /** Wraps the network of each process. `open` is the network without the proof of membership. */
  network?(net: Network, open: Network): Network;
  /** Patches a store that has just been opened. `life` is 1 for the first process on a machine. */
  store?(store: Store, life: number): void;
  /** Returns false to suppress the report of a conflict. */
  conflict?(): boolean;
  /** Patches the replication of a process that has just connected. */
  replication?(replication: Replication, store: Store): void;
  /** The number of seeds within which it must be found, if the default is not enough. */
  readonly seeds?: number;
  /** The first seed to try, if not 1: with the present code it is one of the first that find the bug. */
  readonly firstSeed?: number;
  /** It takes hundreds of seeds, so the tests leave it out: `npm run simulate -- --seeds N --plant NAME`. */
  readonly rare?: boolean;
}

export const noBug: PlantedBug = { name: 'none' };
