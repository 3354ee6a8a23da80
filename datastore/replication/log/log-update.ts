import type { LogId } from '../types.ts';

/** An update of one log leads from one clock to another. */
export interface UpdateHead {
  readonly log: LogId;
  readonly fromClock: number;
  readonly toClock: number;
  /** The highest Lamport counter that the log's owner had used by then. */
  readonly lamport: number;
}

/** One Yjs update (V1) of one log. */
export interface LogUpdate extends UpdateHead {
  readonly update: Uint8Array;
}
