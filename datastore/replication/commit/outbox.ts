/**
 * Encodes the updates of this replica's log as frames once they are durable, for `replication/gossip/` to
 * send.
 */
import { limits } from '../../base/limits.ts';
import { encodeFrame, FrameKind } from '../log/frame.ts';
import type { LogUpdate } from '../log/log-update.ts';
import type { LogPosition, Vector } from '../log/vector.ts';
import type { LogId } from '../types.ts';

export interface OutboxFrame {
  readonly bytes: Uint8Array;
  /** The clock of this replica's log after the frame. */
  readonly clock: number;
  /** Number of transactions in the frame. */
  readonly records: number;
}

/** Writes of this replica that are not sent as frames: the peers must fetch them by anti-entropy. */
export interface WithheldWrites {
  /** The clock of this replica's log after the writes. */
  readonly clock: number;
  /** Number of transactions. */
  readonly records: number;
  readonly bytes: number;
}

/** The updates of this replica's log in one group commit, and the number of transactions in each. */
export interface OwnUpdates {
  readonly updates: LogUpdate[];
  readonly records: number[];
  /** The large transactions in the same group commit (large-transaction.ts); null if there is none. */
  withheld: WithheldWrites | null;
}

export class Outbox {
  readonly #listeners = new Set<(frame: OutboxFrame) => void>();
  readonly #withheldListeners = new Set<(writes: WithheldWrites) => void>();
  /** What the last frame depended on, and the log that it belonged to. */
  #last: { readonly log: LogId; readonly held: Vector } | null = null;

  /**
   * Calls `fn` with every frame of this replica from now on, in order.
   * @returns a function that unsubscribes
   */
  onFrame(fn: (frame: OutboxFrame) => void): () => void {
    this.#listeners.add(fn);
    return () => void this.#listeners.delete(fn);
  }

  /** Calls `fn` in place of `onFrame` for writes without a frame. @returns a function that unsubscribes */
  onWithheld(fn: (writes: WithheldWrites) => void): () => void {
    this.#withheldListeners.add(fn);
    return () => void this.#withheldListeners.delete(fn);
  }

  /**
   * Splits the updates over several frames if they are large.
   * @param held what this replica held when the updates were made
   */
  send({ updates, records, withheld }: OwnUpdates, held: Vector, newestRetirement: number): void {
    if (withheld !== null) {
      for (const fn of this.#withheldListeners) fn(withheld);
      return;
    }
    if (this.#listeners.size === 0 || updates.length === 0) return;
    let dependencies = this.#newDependencies(updates[0]!.log, held);
    for (let at = 0; at < updates.length;) {
      const part: LogUpdate[] = [];
      let size = 0;
      let count = 0;
      for (
        ;
        at < updates.length &&
        (part.length === 0 || size + updates[at]!.update.length <= limits.frame_bytes / 2);
        at++
      ) {
        part.push(updates[at]!);
        size += updates[at]!.update.length;
        count += records[at]!;
      }
      const { log, toClock: clock } = part.at(-1)!;
      const bytes = encodeFrame({
        kind: FrameKind.push,
        sender: log,
        dependencies,
        updates: part,
        newestRetirement,
        retired: new Map(),
        digests: new Map(),
        reports: [],
      });
      dependencies = new Map();
      for (const fn of this.#listeners) fn({ bytes, clock, records: count });
    }
  }

  /**
   * What has been added since the last frame. A peer applies a frame only if it holds the log up to there,
   * and so everything that the earlier frames depended on (protocol rule 5).
   */
  #newDependencies(log: LogId, held: Vector): Vector {
    const before = this.#last?.log === log ? this.#last.held : null;
    this.#last = { log, held };
    const added = new Map<LogId, LogPosition>();
    for (const [other, position] of held)
      if (other !== log && position.clock !== (before?.get(other)?.clock ?? 0)) added.set(other, position);
    return added;
  }
}
