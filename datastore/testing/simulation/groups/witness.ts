/** A witness whose calls and replies are late or lost, and which can be restored from a backup. */
import type { WitnessKey, WitnessReading } from '../../../base/witness-key.ts';
import type { SimNode } from '../cluster/node.ts';
import type { SimProcess } from '../cluster/process.ts';
import type { SimCluster } from '../cluster/cluster.ts';

const CALL_MS_MAX = 3_000;

/** `history` counts the restores before the reading that has led to the value. */
type Stored = { readonly value: string; readonly history: number } | null;

export class SimWitness {
  /** The machines whose uplink is down. */
  readonly unreachableFrom = new Set<SimNode>();
  /** The share of calls, and of replies, that are lost or come seconds late. */
  trouble = 0;
  delayMs = 50;
  /** If it is set, writes fail with this text. */
  refusal: string | null = null;
  /** While this is set, writes do not arrive, but are collected here. */
  held: { readonly writer: SimNode; arrive(): void }[] | null = null;
  /** Every state that the key has had, as backups would have it. */
  readonly backups: Stored[] = [null];
  #stored: Stored = null;
  #history = 0;
  #isRestored = false;
  readonly #world: SimCluster;
  readonly #changed: () => void;

  constructor(world: SimCluster, changed: () => void) {
    this.#world = world;
    this.#changed = changed;
  }

  /** null if the key is missing, or older than the last restore. */
  get value(): string | null {
    return !this.#isRestored && this.#stored?.history === this.#history ? this.#stored.value : null;
  }

  /** @param isNoticeable false for a disk that is rolled back behind the store's back */
  restore(backup: Stored, isNoticeable = true): void {
    this.#world.trace.add('wit', `restored to ${backup?.value}`);
    this.#stored = backup;
    this.#isRestored = true;
    if (isNoticeable) this.#history++;
  }

  mend(): void {
    this.unreachableFrom.clear();
    this.trouble = 0;
  }

  keyFor(machine: SimNode, process: SimProcess): WitnessKey {
    const read = (): WitnessReading => {
      const [seen, history] = [this.#stored, this.#history];
      const write = (value: string): void => {
        if (this.#stored !== seen) return;
        this.#world.trace.add('wit', `${machine.name} writes ${value}`);
        this.#world.counters.add('event witness written');
        this.backups.push((this.#stored = { value, history }));
        this.#isRestored = false;
        this.#changed();
      };
      return {
        value: seen?.value ?? null,
        isIntact: (seen?.history ?? history) === history,
        swap: async (value) => {
          if (this.refusal !== null) throw new Error(this.refusal);
          if (this.held === null) return this.#call(machine, process, () => write(value));
          this.held.push({ writer: machine, arrive: () => write(value) });
          throw new Error('the connection has broken');
        },
      };
    };
    return {
      description: 'simulated',
      isExclusive: false,
      read: () => this.#call(machine, process, read),
      close() {},
    };
  }

  /** A call that is under way takes effect even if its sender has crashed, or has given up. */
  #call<T>(machine: SimNode, { scheduler }: SimProcess, serve: () => T): Promise<T> {
    return new Promise((resolve, reject) => {
      scheduler.clock.after(CALL_MS_MAX, () => reject(new Error('no answer in time')));
      this.#carry(machine, () => {
        const reply = serve();
        this.#carry(machine, () => scheduler.clock.after(0, () => resolve(reply)));
      });
    });
  }

  #carry(machine: SimNode, arrive: () => void): void {
    const { random, clock, counters } = this.#world;
    const fate = random.chance(this.trouble) ? random.pick(['lost', 'late', 'late'] as const) : 'in time';
    if (fate !== 'in time') counters.add(`fault witness message ${fate}`);
    if (fate === 'lost' || this.unreachableFrom.has(machine)) return;
    clock.after(this.delayMs + (fate === 'late' ? random.float() ** 2 * 3 * CALL_MS_MAX : 0), arrive);
  }
}
