/** What the engine is given to store. */
import type { Stamp } from '../../base/stamp.ts';

/**
 * A key as a string with one character per byte (latin1), so that `<` is etcd's byte order and keys can be
 * Map keys.
 */
export type Key = string;

/** Clients cannot reach the system space. It contains the cluster's own state, such as leases and alarms. */
export const Space = { client: 0, system: 1 } as const;
export type Space = (typeof Space)[keyof typeof Space];

/** Flags of a write, as in an encoded record (replication/log/record.ts). */
export const WriteFlag = { deletion: 1, lease: 2, system: 4, mergeMetadata: 8, merged: 16 } as const;

/** One write of a `ParsedRecord`. Offsets are into the record's bytes. */
export interface ParsedWrite {
  readonly flags: number;
  readonly space: Space;
  readonly key: Key;
  readonly lease: bigint;
  /** For a deletion: where the value would be. */
  readonly valueOffset: number;
  /** -1 for a deletion. */
  readonly valueLength: number;
  readonly metadataOffset: number;
  readonly metadataLength: number;
}

/** An encoded record, and what it says. */
export interface ParsedRecord extends Stamp {
  /** The revision that the author's replica gave it; 0 if it only changes the system space. */
  readonly originRevision: number;
  readonly bytes: Uint8Array;
  /** The CRC-32 of the bytes, or the one with which they end. */
  readonly crc: number;
  readonly writes: readonly ParsedWrite[];
}

/** A half-open interval of a log's clocks. */
export interface ClockRange {
  readonly clock: number;
  readonly len: number;
}
