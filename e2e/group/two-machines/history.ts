/** Judges the writes that the apiservers have acknowledged. */

export const PAIR = ['a', 'b'] as const;
export type Side = (typeof PAIR)[number];
export const otherOf = (side: Side): Side => (side === 'a' ? 'b' : 'a');

export interface Write {
  readonly key: string;
  readonly at: Side;
  readonly sentMs: number;
  readonly acknowledgedMs: number;
  readonly revision: number;
}

/** A time in which the two machines had no path to each other. */
export interface Separation {
  readonly fromMs: number;
  readonly toMs: number;
}

/**
 * Whether the writes cannot have come from one primary at a time: both machines have acknowledged writes while
 * they were apart, or a write has no higher revision than one that was acknowledged before it was sent.
 */
export function showsTwoPrimaries(writes: readonly Write[], separations: readonly Separation[]): boolean {
  const hasWritten = (side: Side, { fromMs, toMs }: Separation): boolean =>
    writes.some(({ at, sentMs, acknowledgedMs }) => at === side && sentMs > fromMs && acknowledgedMs < toMs);
  return (
    separations.some((separation) => PAIR.every((side) => hasWritten(side, separation))) ||
    writes.some((later) =>
      writes.some((one) => one.acknowledgedMs < later.sentMs && one.revision >= later.revision),
    )
  );
}
