/** Anti-entropy between two replicas without gossip, on clocks that the test moves. */
import { decodeFrame, type Frame } from '../replication/log/frame.ts';
import type { ApplyResult, Replica } from '../replication/replica.ts';
import type { Vector } from '../replication/log/vector.ts';
import type { ManualClock } from './manual-clock.ts';

export interface SyncedReplica {
  readonly replica: Replica;
  readonly clock: ManualClock;
}

/**
 * All pieces of an anti-entropy response.
 * @param theirs the vector of the requesting replica; null: request everything
 * @param newest the newest retirement that the requesting replica knows
 * @param turn called before each turn that the response needs
 * @param piece called after each piece
 */
export async function answerOf(
  from: SyncedReplica,
  theirs: Vector | null,
  pieceBytes?: number,
  { turn, piece, newest = 0 }: { turn?: () => void; piece?: () => void; newest?: number } = {},
): Promise<Frame[]> {
  const answer = from.replica.sync.createResponse(theirs, pieceBytes, newest);
  const frames: Frame[] = [];
  for (;;) {
    let next: Uint8Array | null | undefined;
    void answer.next().then((bytes) => (next = bytes));
    while (next === undefined) {
      turn?.();
      await from.clock.turns(1);
    }
    if (next === null) return frames;
    frames.push(decodeFrame(next));
    piece?.();
  }
}

/** One round of anti-entropy. */
export async function pull(
  to: SyncedReplica,
  from: SyncedReplica,
  pieceBytes?: number,
): Promise<ApplyResult> {
  const result = to.replica.sync.applyResponse(
    await answerOf(from, to.replica.durable.vector, pieceBytes, {
      newest: to.replica.sync.report().newestRetirement,
    }),
  );
  await to.clock.settle();
  return result;
}
