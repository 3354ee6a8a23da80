/** The value of a witness's key, and what a voter may conclude from it (quorum rules 14 and 17). Pure functions. */
import type { WitnessReading } from '../../base/witness-key.ts';

/** It is stored as JSON. */
export interface WitnessValue {
  readonly generation: number;
  /** The `witness` of the lineage for which the key was created. */
  readonly id: number;
  /** Counts the changes since then. */
  readonly epoch: number;
  /** The disks that have every acknowledged write. */
  readonly inSync: readonly number[];
  /** The disks of all voters, by which a group tells its own key from that of another. */
  readonly voters: readonly number[];
}

/**
 * - `valid`: the value says who may go on alone.
 * - `void`: it is missing or may be outdated, so the group must create it again.
 * - `overridden`: a later generation of this group has written it.
 * - `foreign`: somebody else uses the key.
 */
export type Verdict =
  | { readonly kind: 'valid'; readonly value: WitnessValue }
  | { readonly kind: 'void' | 'overridden' | 'foreign'; readonly value?: undefined };

/** What the voter knows. `epoch` is the highest that it has seen with this `id`. */
export interface Expectation extends Omit<WitnessValue, 'inSync'> {
  readonly isExclusive: boolean;
}

export function judge({ value: text, isIntact }: Omit<WitnessReading, 'swap'>, own: Expectation): Verdict {
  if (text === null) return { kind: 'void' };
  const value = parse(text);
  if (value === null) return { kind: own.isExclusive ? 'void' : 'foreign' };
  if (value.id === own.id && value.generation === own.generation)
    return isIntact && value.epoch >= own.epoch ? { kind: 'valid', value } : { kind: 'void' };
  if (value.voters.some((disk) => own.voters.includes(disk)))
    return { kind: value.generation > own.generation ? 'overridden' : 'void' };
  // An old backup can name only machines that have been replaced since.
  return { kind: own.isExclusive || !isIntact ? 'void' : 'foreign' };
}

export const namesOnly = ({ inSync }: WitnessValue, disk: number): boolean =>
  inSync.length === 1 && inSync[0] === disk;

function parse(text: string): WitnessValue | null {
  try {
    const value = JSON.parse(text) as WitnessValue;
    const { generation, id, epoch, inSync, voters } = value;
    const hasLists = [inSync, voters].every((list) => Array.isArray(list));
    return hasLists && [generation, id, epoch, ...inSync, ...voters].every(Number.isSafeInteger)
      ? value
      : null;
  } catch {
    return null;
  }
}
