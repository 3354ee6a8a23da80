/**
 * Which members are alive (protocol rule 20). Every member counts a beat each second, and members pass on the
 * highest beats that they know (`pulses.ts`). So a member is alive if anything has been heard of it,
 * whichever way it came; whether there is a link to it does not matter.
 */
import { limits } from '../../base/limits.ts';
import type { Clock } from '../../host/host.ts';

/** After this many beats they start again at 0, so that a faulty member cannot send the last one. */
const BEATS = 2 ** 48;

/** How far beat `a` is ahead of `b`; negative if it is behind. */
function ahead(a: number, b: number): number {
  const distance = (a - b + BEATS) % BEATS;
  return distance < BEATS / 2 ? distance : distance - BEATS;
}

export class Liveness {
  /** How long beats may wait on their way here, once this replica has had a metered link. */
  delayMs = 0;
  readonly #clock: Clock;
  readonly #ownSlot: number;
  #startedMs: number;
  /** When this replica last counted its own beat; monotonic. */
  #countedMs: number;
  /** The highest beat known of each other member, by slot. */
  readonly #beats = new Map<number, number>();
  /** When that beat last advanced here, or the member itself has sent something; monotonic. */
  readonly #heardMs = new Map<number, number>();
  /** When the member itself last sent something; monotonic. */
  readonly #directMs = new Map<number, number>();
  /** Slots whose beats have gone on advancing since then. */
  readonly #relayed = new Set<number>();
  /** Starts with the time of day, so that a restart is normally no step back. */
  #ownBeat: number;

  constructor(clock: Clock, ownSlot: number) {
    this.#clock = clock;
    this.#ownSlot = ownSlot;
    this.#startedMs = this.#countedMs = clock.monotonicMs();
    this.#ownBeat = Math.max(0, Math.floor(clock.wallMs() / 1_000));
  }

  /**
   * Counts the next beat of this replica. Time in which it counted none was a pause of this process or
   * machine, and no absence of the others.
   * @param deafMs a time in which no beats could arrive; it is no absence either
   */
  countOwn(deafMs = 0): void {
    const now = this.#clock.monotonicMs();
    const pausedMs = Math.max(deafMs, now - this.#countedMs - limits.relay_ms);
    for (const [slot, atMs] of this.#heardMs) this.#heardMs.set(slot, Math.min(now, atMs + pausedMs));
    this.#startedMs = Math.min(now, this.#startedMs + pausedMs);
    this.#countedMs = now;
    this.#ownBeat = (this.#ownBeat + 1) % BEATS;
  }

  /**
   * A member with an earlier protocol version, which sends no beats, has sent something: counts one for it.
   */
  countFor(slot: number): void {
    this.learn(slot, ((this.#beats.get(slot) ?? 0) + 1) % BEATS);
  }

  /** Something has arrived from the member in `slot` itself. */
  heard(slot: number, atMs = this.#clock.monotonicMs()): void {
    this.#heardMs.set(slot, Math.max(atMs, this.#heardMs.get(slot) ?? this.#startedMs));
    this.#directMs.set(slot, atMs);
    this.#relayed.delete(slot);
  }

  learn(slot: number, beat: number): void {
    if (beat >= BEATS) return;
    if (slot === this.#ownSlot) {
      // The time of day was set back before this process started: continue above the earlier beats.
      if (ahead(beat, this.#ownBeat) >= 0) this.#ownBeat = (beat + 1) % BEATS;
      return;
    }
    const known = this.#beats.get(slot);
    if (known !== undefined && ahead(beat, known) <= 0) return;
    const now = this.#clock.monotonicMs();
    this.#beats.set(slot, beat);
    this.#heardMs.set(slot, now);
    // The last beat of a member that has died may still arrive through others.
    if (known !== undefined && now - (this.#directMs.get(slot) ?? -Infinity) > limits.relay_ms)
      this.#relayed.add(slot);
  }

  /** Whether the member was last heard of only through others, whose links may hold its beats back. */
  isRelayed(slot: number): boolean {
    return this.#relayed.has(slot);
  }

  /** How long nothing has been heard of the member in `slot`, beyond `delayMs`. A restart resets the time. */
  awayMs(slot: number): number {
    if (slot === this.#ownSlot) return 0;
    const now = Math.min(this.#clock.monotonicMs(), this.#countedMs + limits.relay_ms);
    return Math.max(0, now - (this.#heardMs.get(slot) ?? this.#startedMs) - this.delayMs);
  }

  /** The highest beat known of each member, by slot. */
  beats(): Map<number, number> {
    return new Map([[this.#ownSlot, this.#ownBeat], ...this.#beats]);
  }

  /** Whether a replica that knows only these beats has not heard for a while of a member that is alive. */
  isBehind(theirs: ReadonlyMap<number, number>): boolean {
    const lag = limits.relay_ms / limits.pulse_ms;
    for (const [slot, beat] of this.#beats) {
      const known = theirs.get(slot);
      if (known === undefined || ahead(beat, known) > lag) return true;
    }
    return false;
  }
}
