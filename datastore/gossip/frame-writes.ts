/** Looks into this replica's own frames, to decide how soon the peers need them. */
import { decodeRecord, parseKey } from '../lease/record.ts';
import { decodeFrame } from '../replica/log/frame.ts';
import { recordsIn } from '../replica/log/inspect.ts';
import { Space } from '../replica/types.ts';

interface FrameWrite {
  /** Empty for a deletion. */
  readonly value: Uint8Array;
  /** null unless it writes the record of a lease. */
  readonly lease: 'grantOrEnd' | 'newKeeper' | null;
}

/** @throws if a frame is malformed */
export function* writesIn(frames: readonly Uint8Array[]): Generator<FrameWrite, void> {
  for (const { update } of frames.flatMap((frame) => decodeFrame(frame).updates))
    for (const record of recordsIn(update))
      for (const { space, key, valueOffset, valueLength } of record.writes) {
        const value = record.bytes.subarray(valueOffset, valueOffset + Math.max(0, valueLength));
        if (space !== Space.system || parseKey(key) === null) yield { value, lease: null };
        else yield { value, lease: decodeRecord(value).epoch > 1 ? 'newKeeper' : 'grantOrEnd' };
      }
}
