/**
 * What the compressed bytes of a metered link are spent on. Compression mixes all parts, so the recorded
 * bundles are compressed again with one more part each time, and each part is charged with the increase.
 */
import { readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { BundleCodec } from '../../../datastore/replication/gossip/metered/bundles.ts';
import { decodeWithoutChecksum } from '../../../datastore/replication/gossip/wire.ts';
import { decodeFrame } from '../../../datastore/replication/log/frame.ts';
import { recordsIn } from '../../../datastore/replication/log/inspect.ts';

export interface RecordedBundle {
  readonly sentMs: number;
  /** In base64. */
  readonly messages: readonly string[];
}

const PARTS = [
  "Kubernetes' objects",
  'records: key, stamp, context, merge metadata, checksum',
  'frames: Yjs, clocks, dependencies, checksum',
  'times of writes, for the metric of replication delay',
  'reports of what is on disk',
  'pulses',
  'other messages',
] as const;
const [OBJECTS, RECORDS, FRAMES, TIMES, REPORTS, PULSES, OTHER] = [0, 1, 2, 3, 4, 5, 6];
const PART_OF_TYPE: Readonly<Record<string, number>> = {
  frames: FRAMES,
  made: TIMES,
  report: REPORTS,
  reportChange: REPORTS,
  pulse: PULSES,
};

/** For each byte of the message, the index of its part. */
function partsOf(message: Buffer): Uint8Array {
  const decoded = decodeWithoutChecksum(message);
  const parts = new Uint8Array(message.length).fill(PART_OF_TYPE[decoded.type] ?? OTHER);
  if (decoded.type !== 'frames') return parts;
  for (const { update } of decoded.frames.flatMap((frame) => decodeFrame(frame).updates))
    for (const { bytes, writes } of recordsIn(update)) {
      const start = message.indexOf(bytes);
      parts.fill(RECORDS, start, start + bytes.length);
      for (const { valueOffset, valueLength } of writes)
        parts.fill(OBJECTS, start + valueOffset, start + valueOffset + valueLength);
    }
  return parts;
}

/** The bundles of each replica. */
function recorded(directory: string): { readonly sentMs: number; readonly messages: Buffer[] }[][] {
  return readdirSync(directory).map((file) =>
    readFileSync(join(directory, file), 'utf8')
      .trimEnd()
      .split('\n')
      .map((line) => {
        const { sentMs, messages } = JSON.parse(line) as RecordedBundle;
        return { sentMs, messages: messages.map((text) => Buffer.from(text, 'base64')) };
      }),
  );
}

/** The processor time for compressing and inflating all recorded bundles, and their number and size. */
export function compressionCost(directory: string): { cpuMs: number; bundles: number; bytes: number } {
  const replicas = recorded(directory);
  const before = process.cpuUsage();
  for (const bundles of replicas) {
    const [sender, receiver] = [new BundleCodec(), new BundleCodec()];
    for (const { messages } of bundles) receiver.decode(sender.encode(messages));
  }
  const { user, system } = process.cpuUsage(before);
  const all = replicas.flat();
  const bytes = all.flatMap(({ messages }) => messages).reduce((sum, { length }) => sum + length, 0);
  return { cpuMs: (user + system) / 1_000, bundles: all.length, bytes };
}

/** The compressed bytes of each part, in the bundles that all replicas have sent in this period. */
export function bytesByPart(directory: string, fromMs: number, toMs: number): Map<string, number> {
  const totals = PARTS.map(() => 0);
  for (const bundles of recorded(directory)) {
    const codecs = PARTS.map(() => new BundleCodec());
    for (const { sentMs, messages } of bundles) {
      const labelled = messages.map((bytes) => ({ bytes, parts: partsOf(bytes) }));
      for (const [last, codec] of codecs.entries()) {
        const kept = labelled.map(({ bytes, parts }) => bytes.filter((_, i) => parts[i]! <= last));
        const { length } = codec.encode(kept.filter((bytes) => bytes.length > 0));
        if (sentMs >= fromMs && sentMs < toMs) totals[last]! += length;
      }
    }
  }
  return new Map(PARTS.map((part, i) => [part, totals[i]! - (totals[i - 1] ?? 0)]));
}
