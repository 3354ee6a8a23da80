/**
 * Encodes the events of watches. A change is encoded at most once with and once without
 * prev_kv. The bytes are stored with the change and shared by all watchers.
 */
import { varuintLength } from '../../base/bytes.ts';
import { ProtobufWriter } from '../../base/protobuf-writer.ts';
import type { KeyChange } from '../../kv/keyspace/types.ts';
import type { WatchMessage } from '../../kv/watch/types.ts';
import type { HeaderWriter } from './response-header.ts';
import { writeInteger, writeKeyValue } from './key-value.ts';
import { type GrpcFrame, takeFrame } from './grpc-frame.ts';

const w = new ProtobufWriter();
const withPrev = Symbol('event with prev_kv');
const withoutPrev = Symbol('event');
interface EncodedChange extends KeyChange {
  [withPrev]?: Buffer;
  [withoutPrev]?: Buffer;
}

/** The change as `repeated Event events = 11` of a WatchResponse. Encoded at the first call. */
export function encodedEvent(change: KeyChange, prevKv: boolean): Buffer {
  const cache = change as EncodedChange;
  const slot = prevKv && change.prev !== null ? withPrev : withoutPrev;
  return (cache[slot] ??= encodeEvent(change, slot === withPrev));
}

function encodeEvent(change: KeyChange, prevKv: boolean): Buffer {
  w.reset();
  if (prevKv) writeKeyValue(w, 0x1a, change.prev!, false);
  writeKeyValue(w, 0x12, change.kv, false);
  w.reserve(16);
  if (change.type === 'delete') writeInteger(w, 0x08, 1);
  w.varint(w.length);
  w.byte(0x5a);
  return w.finish();
}

type Events = Extract<WatchMessage, { type: 'events' }>;

/**
 * Encodes events of a watcher.
 * @param fragmentBytes responses above this size are split into several frames if the watcher asked for it
 */
export function encodeWatchEvents(header: HeaderWriter, message: Events, fragmentBytes: number): GrpcFrame[] {
  const events = message.changes.map((change) => encodedEvent(change, message.prevKv));
  if (!message.fragment) return [encodeEvents(header, message, events, false)];
  // As etcd's sendFragments: at least one event in each frame, `fragment` set in all but the last.
  const frames: GrpcFrame[] = [];
  for (let from = 0; from < events.length;) {
    let size = 64 + varuintLength(message.revision) + events[from]!.length;
    let to = from + 1;
    while (to < events.length && size + events[to]!.length < fragmentBytes) size += events[to++]!.length;
    frames.push(encodeEvents(header, message, events.slice(from, to), to < events.length));
    from = to;
  }
  return frames;
}

function encodeEvents(
  header: HeaderWriter,
  { watchId, revision }: Events,
  events: readonly Buffer[],
  isFragment: boolean,
): GrpcFrame {
  w.reset();
  w.reserve(events.reduce((sum, { length }) => sum + length, 128));
  for (let i = events.length - 1; i >= 0; i--) w.bytes(events[i]!);
  writeInteger(w, 0x38, Number(isFragment));
  if (watchId !== 0n) {
    w.varintBig(watchId);
    w.byte(0x10);
  }
  header.write(w, revision);
  return takeFrame(w);
}
