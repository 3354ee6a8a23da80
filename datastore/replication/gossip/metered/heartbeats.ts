/** How long frames may wait on a metered link: only heartbeats may (protocol rule 26). */
import { limits } from '../../../base/limits.ts';
import { decodeRecord, parseKey } from '../../log/lease-record.ts';
import { isJson } from '../../../merge/codec/codec.ts';
import { MalformedObject } from '../../../merge/codec/errors.ts';
import { WireReader } from '../../../merge/codec/wire.ts';
import { detectKind } from '../../../merge/detect-kind.ts';
import { decodeFrame } from '../../log/frame.ts';
import { recordsIn } from '../../log/inspect.ts';
import { Space } from '../../types.ts';

/** "k8s\0" before runtime.Unknown. */
const MAGIC_BYTES = 4;
/** Protobuf's field numbers in runtime.Unknown, Lease and LeaseSpec. */
const RAW = 2;
const SPEC = 2;
const DURATION = 2;
const ACQUIRE_TIME = 3;
const RENEW_TIME = 4;
/** Kubernetes renews a Lease after a quarter of its duration at the latest. The rest is left for the link. */
const SHARE_OF_DURATION = 1 / 3;

/** A reader at the field with this number; null if there is none. */
function fieldOf(message: Uint8Array | undefined, number: number): WireReader | null {
  const reader = new WireReader(message ?? new Uint8Array(0));
  for (; reader.next(); reader.skip()) if (reader.number === number) return reader;
  return null;
}

/** 0 unless the value is a Lease of Kubernetes that has been renewed. */
export function heartbeatDelayMs(value: Uint8Array): number {
  if (detectKind(value) !== 'coordination.k8s.io/Lease' || isJson(value)) return 0;
  try {
    const spec = fieldOf(fieldOf(value.subarray(MAGIC_BYTES), RAW)?.bytes(), SPEC)?.bytes();
    const [acquired, renewed] = [ACQUIRE_TIME, RENEW_TIME].map((time) => fieldOf(spec, time)?.bytes());
    // Other candidates must learn of a new leader at once.
    if (renewed === undefined || (acquired !== undefined && Buffer.compare(acquired, renewed) === 0))
      return 0;
    return Math.max(0, Number(fieldOf(spec, DURATION)?.integer() ?? 0) * 1_000 * SHARE_OF_DURATION);
  } catch (error) {
    if (error instanceof MalformedObject) return 0;
    throw error;
  }
}

/** @throws if a frame is malformed */
export function delayOfFrames(frames: readonly Uint8Array[]): number {
  // They fill a bundle, so it is not worth the time to look into them.
  if (frames.reduce((sum, { length }) => sum + length, 0) >= limits.bundle_bytes) return 0;
  let delayMs: number = limits.metered_delay_ms;
  for (const { update } of frames.flatMap((frame) => decodeFrame(frame).updates))
    for (const record of recordsIn(update))
      for (const { space, key, valueOffset, valueLength } of record.writes) {
        const value = record.bytes.subarray(valueOffset, valueOffset + Math.max(0, valueLength));
        // Each apiserver grants a lease every 10 s, for a local key. Writes of other keys send it along.
        // A new keeper must be known at once: the old one would let the lease expire.
        const isGrantOrEnd =
          space === Space.system && parseKey(key) !== null && decodeRecord(value).epoch <= 1;
        if (!isGrantOrEnd) delayMs = Math.min(delayMs, heartbeatDelayMs(value));
      }
  return delayMs;
}
