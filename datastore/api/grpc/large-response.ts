/**
 * Sends a large response part by part. The next part is encoded when the client and the socket have taken the
 * one before, so a slow client takes hardly any memory, and other calls go on meanwhile.
 */
import type { TimeSlices } from '../../host/time-slices.ts';
import { type LargeFrame, prefixOf } from '../codec/grpc-frame.ts';
import { ErrorCode } from '../http2/errors.ts';
import type { Http2Stream } from '../http2/stream.ts';
import type { ClientMemory } from '../memory-budget.ts';

/** Larger buffers are sent in parts. */
const partBytes = 131_072;
/** Parts that are sent in the same turn, if the client takes them. */
const partsAtOnce = 8;

export function sendLarge(
  stream: Http2Stream,
  frame: LargeFrame,
  trailers: Buffer,
  slices: TimeSlices,
  memory: ClientMemory,
  onError: (error: unknown) => void,
): void {
  const parts = partsOf(frame);
  memory.add(frame.heldBytes);
  const releaseData = frame.holdData?.((bytes) => memory.add(bytes));
  const step = (): boolean => {
    let next: IteratorResult<Buffer, void> | null = null;
    try {
      if (!stream.closed) next = parts.next();
    } catch (error) {
      onError(error);
      stream.reset(ErrorCode.INTERNAL_ERROR);
    }
    if (next === null || next.done === true) {
      memory.add(-frame.heldBytes);
      releaseData?.();
      stream.finish(trailers);
      return false;
    }
    stream.data(next.value);
    if (stream.bufferedBytes === 0) return true;
    // Also called when the stream is closed.
    stream.onDrain(() => slices.add(step));
    return false;
  };
  for (let i = 0; i < partsAtOnce; i++) if (!step()) return;
  slices.add(step);
}

function* partsOf(frame: LargeFrame): Generator<Buffer, void> {
  yield prefixOf(frame.length);
  for (const buffers of frame.fields())
    for (const buffer of buffers)
      for (let at = 0; at < buffer.length; at += partBytes) yield buffer.subarray(at, at + partBytes);
}
