/**
 * What became of writes that existed only in a quarantined data directory. Each of them must be repeated, or
 * reported in the conflict log.
 */
import type { Stamp } from '../../../replication/types.ts';
import type { KeyName } from './registry.ts';

export class SalvageLedger {
  readonly #entries = new Set<string>();

  /** The write was repeated, or reported as lost. */
  add(stamp: Stamp, key: KeyName): void {
    this.#entries.add(entryOf(stamp, key));
  }

  has(stamp: Stamp, key: KeyName): boolean {
    return this.#entries.has(entryOf(stamp, key));
  }
}

const entryOf = ({ log, lamport }: Stamp, key: KeyName): string => `${log}/${lamport}/${key}`;
