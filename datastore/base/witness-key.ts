/** The key in another store that decides which of two voters may go on alone (docs/quorum-protocol.md). */

export interface WitnessReading {
  /** null if the key does not exist. */
  readonly value: string | null;
  /**
   * False if the store may have lost a later value of the key: since the reading that wrote this value, the store
   * has been restored or replaced, or its quorum was overridden. A restart or an election leaves it true.
   */
  readonly isIntact: boolean;
  /**
   * Writes the key, unless it has changed since this reading. Only a further reading tells the outcome. The write
   * can also take effect after the call has failed. It may be called long after the reading.
   */
  swap(value: string): Promise<void>;
}

/** Calls end within seconds. They reject with an `Error` that tells an administrator the cause. */
export interface WitnessKey {
  /** The store and the key, for the status. It has no secret. */
  readonly description: string;
  /** Whether no other site can have written the key, so that an unknown value may be overwritten. */
  readonly isExclusive: boolean;
  /** A linearizable read. It rejects if the store cannot be a witness, because it merges. */
  read(): Promise<WitnessReading>;
  close(): void;
}
