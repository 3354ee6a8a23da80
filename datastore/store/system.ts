/** The system space, as the store uses it: replicated keys that clients cannot reach. */
import type { Key, Write } from '../replication/types.ts';

export interface SystemSpacePort {
  get(key: Key): Uint8Array | null;
  entries(): Iterable<[Key, Uint8Array]>;
  /** Calls the listener for each change, also while the journal is replayed. A null value is a deletion. */
  onChange(listener: (key: Key, value: Uint8Array | null, revision: number) => void): void;
}

/** Commits writes to the system space. Resolves when they are durable here. */
export type CommitSystem = (writes: readonly Write[]) => Promise<void>;
