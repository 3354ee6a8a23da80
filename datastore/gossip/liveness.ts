/**
 * Which members are alive (protocol rule 20). Every member counts a beat each second, and members pass on the
 * highest beats that they know (`pulses.ts`). So a member is alive if anything has been heard of it,
 * whichever way it came; whether there is a link to it does not matter.
 */
import { limits } from '../base/limits.ts';
import type { Clock } from '../host/host.ts';

/** After this many beats they start again at 0, so that a faulty member cannot send the last one. */
const BEATS = 2 ** 48;

/** How far beat `a` is ahead of `b`; negative if it is behind. */
function ahead(a: number, b: number): number {
  const distance = (a - b + BEATS) % BEATS;
  return distance < BEATS / 2 ? distance : distance - BEATS;
}

interface MemberBeat {
  beat: number;
  /** When the beat last advanced here; monotonic. */
  advancedMs: number;
}

export class Liveness {
  /** How long beats may wait on their way here, once this replica has had a metered link. */
  delayMs = 0;
  readonly #clock: Clock;
  readonly #ownSlot: number;
  #startedMs: number;
  /** When this replica last counted its own beat; monotonic. */
  #countedMs: number;
  readonly #members = new Map<number, MemberBeat>();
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
   */
  countOwn(): void {
    const now = this.#clock.monotonicMs();
    const pausedMs = Math.max(0, now - this.#countedMs - limits.relay_ms);
    for (const member of this.#members.values()) member.advancedMs += pausedMs;
    this.#startedMs += pausedMs;
    this.#countedMs = now;
    this.#ownBeat = (this.#ownBeat + 1) % BEATS;
  }

  /**
   * A member with an earlier protocol version, which sends no beats, has sent something: counts one for it.
   */
  countFor(slot: number): void {
    this.learn(slot, ((this.#members.get(slot)?.beat ?? 0) + 1) % BEATS);
  }

  /** The member in `slot` has itself sent a pulse. */
  heard(slot: number): void {
    const member = this.#members.get(slot);
    if (member !== undefined) member.advancedMs = this.#clock.monotonicMs();
  }

  learn(slot: number, beat: number): void {
    if (beat >= BEATS) return;
    if (slot === this.#ownSlot) {
      // The time of day was set back before this process started: continue above the earlier beats.
      if (ahead(beat, this.#ownBeat) >= 0) this.#ownBeat = (beat + 1) % BEATS;
      return;
    }
    const member = this.#members.get(slot);
    if (member === undefined) this.#members.set(slot, { beat, advancedMs: this.#clock.monotonicMs() });
    else if (ahead(beat, member.beat) > 0) {
      member.beat = beat;
      member.advancedMs = this.#clock.monotonicMs();
    }
  }

  /** How long nothing has been heard of the member in `slot`, beyond `delayMs`. A restart resets the time. */
  awayMs(slot: number): number {
    if (slot === this.#ownSlot) return 0;
    const now = Math.min(this.#clock.monotonicMs(), this.#countedMs + limits.relay_ms);
    return Math.max(0, now - (this.#members.get(slot)?.advancedMs ?? this.#startedMs) - this.delayMs);
  }

  /** The highest beat known of each member, by slot. */
  beats(): Map<number, number> {
    const beats = new Map([[this.#ownSlot, this.#ownBeat]]);
    for (const [slot, { beat }] of this.#members) beats.set(slot, beat);
    return beats;
  }

  /** Whether a replica that knows only these beats has not heard for a while of a member that is alive. */
  isBehind(theirs: ReadonlyMap<number, number>): boolean {
    const lag = limits.relay_ms / limits.pulse_ms;
    for (const [slot, { beat }] of this.#members) {
      const known = theirs.get(slot);
      if (known === undefined || ahead(beat, known) > lag) return true;
    }
    return false;
  }
}
