/** Processes that crash between any two steps, stores that answer late or never, and connections. */
import type { Kv, KvTxn } from '../../fleet/kv.ts';
import type { Channel } from '../../fleet/protocol/messages.ts';
import type { Clock } from '../../host/host.ts';
import type { MachineClock } from '../sim-clock.ts';
import type { World } from './stores.ts';

/** The link's times pass this much faster than the stores', whose timers would cost most of a schedule. */
const HASTE = 100;

export class Weather {
  readonly world: World;
  isCalm = false;

  constructor(world: World) {
    this.world = world;
  }

  strikes(probability: number): boolean {
    return !this.isCalm && this.world.random.chance(probability);
  }

  /** Now and then so long that others go on meanwhile. */
  delayMs(): number {
    return this.world.random.float() * (this.strikes(0.01) ? 400 : this.strikes(0.1) ? 20 : 1);
  }

  /** @returns a function that delays calls, and keeps their order */
  queue(clock: Clock): (call: () => void) => void {
    let lastMs = 0;
    return (call) => {
      lastMs = Math.max(lastMs + 0.01, clock.monotonicMs() + this.delayMs());
      clock.after(lastMs - clock.monotonicMs(), call);
    };
  }
}

/** A link or a gateway. After its crash nothing reaches it, but what it has sent still arrives. */
export class Process {
  readonly clock: Clock;
  isAlive = true;
  readonly #weather: Weather;
  readonly #machine: MachineClock;
  readonly #atCrash: (() => void)[] = [];

  constructor(weather: Weather) {
    this.#weather = weather;
    const machine = (this.#machine = weather.world.clock.machine());
    this.clock = {
      wallMs: () => machine.wallMs(),
      monotonicMs: () => machine.monotonicMs() * HASTE,
      after: (ms, fn) => machine.after(ms / HASTE, fn),
      soon: (fn) => machine.soon(fn),
    };
  }

  atCrash(fn: () => void): void {
    this.#atCrash.push(fn);
  }

  crash(): void {
    this.isAlive = false;
    this.#machine.halt();
    for (const fn of this.#atCrash.splice(0)) fn();
  }

  /**
   * @param isRemote calls outlive the process and may fail, and watches lag
   * @param onWrite is called between a transaction and its answer
   */
  kv(kv: Kv, isRemote: boolean, onWrite: (txn: KvTxn, revision: number) => void): Kv {
    const weather = this.#weather;
    const wait = (clock: Clock): Promise<void> =>
      new Promise((resolve) => clock.after(weather.delayMs(), resolve));
    const answer = async <T>(result: T): Promise<T> => {
      if (isRemote || !this.isAlive || weather.strikes(0.05)) await wait(this.#machine);
      if (isRemote && weather.strikes(0.003)) throw new Error('the answer of the store is lost');
      return result;
    };
    return {
      list: async (prefix, what) => {
        const result = await kv.list(prefix, what);
        return this.isAlive && result.entries.length === 0 ? result : answer(result);
      },
      txn: async (txn) => {
        if (txn.writes !== undefined) await wait(isRemote ? weather.world.clock : this.#machine);
        const result = await kv.txn(txn);
        if (txn.writes !== undefined && result.succeeded) onWrite(txn, result.revision);
        return answer(result);
      },
      watch: (prefix, revision, onEvent, onEnd) => {
        const later = isRemote ? weather.queue(this.#machine) : (call: () => void): void => call();
        const stop = kv.watch(prefix, revision, (event, at) => later(() => onEvent(event, at)), onEnd);
        this.atCrash(stop);
        return stop;
      },
    };
  }
}

export interface Connection {
  readonly ends: readonly [Channel, Channel];
  /** What is under way is lost, and each end notices that in its own time. */
  cut(): void;
}

export function connect(weather: Weather, ...processes: [Process, Process]): Connection {
  const { clock, random } = weather.world;
  const listeners: { onMessage(message: Uint8Array): void; onClose(reason: string): void }[] = [];
  const isOpen = [true, true];
  let isCut = false;
  const end = (i: number, reason: string): void => {
    if (!isOpen[i]) return;
    isOpen[i] = false;
    if (processes[i]!.isAlive) listeners[i]?.onClose(reason);
  };
  const cut = (): void => {
    isCut = true;
    for (const i of [0, 1]) clock.after(random.float() ** 3 * 300, () => end(i, 'the connection is cut'));
  };
  const channel = (i: number): Channel => {
    const later = weather.queue(clock);
    return {
      listen: (onMessage, onClose) => void (listeners[i] = { onMessage, onClose }),
      send: (message) => {
        if (weather.strikes(0.01)) cut();
        if (processes[i]!.isAlive && isOpen[i])
          later(
            () =>
              !isCut && isOpen[1 - i] && processes[1 - i]!.isAlive && listeners[1 - i]!.onMessage(message),
          );
      },
      close: (reason) => {
        clock.soon(() => end(i, reason));
        later(() => isCut || end(1 - i, reason));
      },
    };
  };
  for (const process of processes) process.atCrash(() => isOpen.includes(true) && cut());
  return { ends: [channel(0), channel(1)], cut };
}
