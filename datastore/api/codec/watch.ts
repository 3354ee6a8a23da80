/**
 * Decodes WatchRequest and encodes WatchResponse. A change is encoded at most once with and once without
 * prev_kv. The bytes are stored with the change and shared by all watchers, unless `keep` is false.
 */
import { varuintLength } from '../../base/bytes.ts';
import { ProtobufWriter } from '../../base/protobuf-writer.ts';
import type { KeyChange } from '../../keyspace/types.ts';
import type { WatchCreate, WatchMessage } from '../../watch/types.ts';
import type { HeaderWriter } from './response-header.ts';
import { writeKeyValue } from './key-value.ts';
import { RequestReader, errUnknownField } from './request-reader.ts';
import { type GrpcFrame, framePrefixBytes, takeFrame } from './grpc-frame.ts';

export type WatchCommand =
  | { readonly type: 'create'; readonly request: WatchCreate }
  | { readonly type: 'cancel'; readonly watchId: bigint }
  | { readonly type: 'progress' }
  /** An empty request. Ignored, as in etcd. */
  | { readonly type: 'none' };

export function decodeWatchRequest(bytes: Buffer): WatchCommand {
  const r = new RequestReader(bytes);
  let command: WatchCommand = { type: 'none' };
  for (let tag = r.tag(); tag !== 0; tag = r.tag()) {
    if (tag !== 0x0a && tag !== 0x12 && tag !== 0x1a) throw errUnknownField('WatchRequest', tag >>> 3);
    const outer = r.enter();
    if (tag === 0x0a) command = { type: 'create', request: readCreate(r) };
    else if (tag === 0x12) command = { type: 'cancel', watchId: readCancel(r) };
    else {
      const inner = r.tag();
      if (inner !== 0) throw errUnknownField('WatchProgressRequest', inner >>> 3);
      command = { type: 'progress' };
    }
    r.leave(outer);
  }
  return command;
}

function readCreate(r: RequestReader): WatchCreate {
  let start = '';
  let end = '';
  let startRevision = 0;
  let progressNotify = false;
  let noPut = false;
  let noDelete = false;
  let prevKv = false;
  let watchId = 0n;
  let fragment = false;
  const filter = (number: number) => {
    if (number === 0) noPut = true;
    else if (number === 1) noDelete = true;
  };
  for (let tag = r.tag(); tag !== 0; tag = r.tag()) {
    if (tag === 0x0a) start = r.latin1();
    else if (tag === 0x12) end = r.latin1();
    else if (tag === 0x18) startRevision = r.int64();
    else if (tag === 0x20) progressNotify = r.bool();
    else if (tag === 0x28) filter(r.int64());
    else if (tag === 0x2a) {
      const outer = r.enter();
      for (; r.pos < r.end; r.countField()) filter(r.int64());
      r.leave(outer);
    } else if (tag === 0x30) prevKv = r.bool();
    else if (tag === 0x38) watchId = r.int64Big();
    else if (tag === 0x40) fragment = r.bool();
    else throw errUnknownField('WatchCreateRequest', tag >>> 3);
  }
  // An empty key stands for the smallest one, "\0" (etcd: v3rpc/watch.go).
  return {
    range: { start: start === '' ? '\0' : start, end: end === '' ? undefined : end },
    startRevision,
    progressNotify,
    noPut,
    noDelete,
    prevKv,
    watchId,
    fragment,
  };
}

function readCancel(r: RequestReader): bigint {
  let watchId = 0n;
  for (let tag = r.tag(); tag !== 0; tag = r.tag()) {
    if (tag === 0x08) watchId = r.int64Big();
    else throw errUnknownField('WatchCancelRequest', tag >>> 3);
  }
  return watchId;
}

const w = new ProtobufWriter();
const withPrev = Symbol('event with prev_kv');
const withoutPrev = Symbol('event');
interface EncodedChange extends KeyChange {
  [withPrev]?: Buffer;
  [withoutPrev]?: Buffer;
}

/** The change as `repeated Event events = 11` of a WatchResponse. Encoded at the first call. */
export function encodedEvent(change: KeyChange, prevKv: boolean, keep = true): Buffer {
  const cache = change as EncodedChange;
  const slot = prevKv && change.prev !== null ? withPrev : withoutPrev;
  if (!keep) return encodeEvent(change, slot === withPrev);
  return (cache[slot] ??= encodeEvent(change, slot === withPrev));
}

function encodeEvent(change: KeyChange, prevKv: boolean): Buffer {
  w.reset();
  if (prevKv) writeKeyValue(w, 0x1a, change.prev!, false);
  writeKeyValue(w, 0x12, change.kv, false);
  w.reserve(16);
  if (change.type === 'delete') {
    w.byte(1);
    w.byte(0x08);
  }
  w.varint(w.length);
  w.byte(0x5a);
  return w.finish();
}

/**
 * Encodes a message of a watch stream.
 * @param fragmentBytes responses above this size are split into several frames if the watcher asked for it
 */
export function encodeWatchMessage(
  header: HeaderWriter,
  message: WatchMessage,
  fragmentBytes: number,
  send: (frame: GrpcFrame) => void,
  keep = true,
): void {
  if (message.type === 'events') {
    const events = new Array<Buffer>(message.changes.length);
    for (let i = 0; i < events.length; i++)
      events[i] = encodedEvent(message.changes[i]!, message.prevKv, keep);
    if (message.fragment) for (const frame of fragments(header, message, events, fragmentBytes)) send(frame);
    else send(encodeEvents(header, message, events, 0, events.length, false));
    return;
  }
  w.reset();
  w.reserve(64);
  if (message.type === 'refused' || message.type === 'canceled') {
    writeReason(message.reason);
    if (message.type === 'canceled' && message.compactRevision !== 0) {
      w.varint(message.compactRevision);
      w.byte(0x28);
    }
    w.byte(1);
    w.byte(0x20);
  }
  if (message.type === 'created' || message.type === 'refused') {
    w.byte(1);
    w.byte(0x18);
  }
  writeWatchId(message.type === 'refused' ? -1n : message.watchId);
  header.write(w, message.revision);
  send(takeFrame(w));
}

type Events = Extract<WatchMessage, { type: 'events' }>;
const changesPerStep = 256;
const bytesPerStep = 1_048_576;

/**
 * As `encodeWatchMessage`, for a large message. A step yields a frame, or undefined if none is complete.
 */
export function* encodeEventsInSteps(
  header: HeaderWriter,
  message: Events,
  fragmentBytes: number,
  keep = true,
): Generator<GrpcFrame | undefined, void> {
  const { changes, prevKv } = message;
  const events: Buffer[] = [];
  let length = 0;
  for (const change of changes) {
    const event = encodedEvent(change, prevKv, keep);
    events.push(event);
    length += event.length;
    if (events.length % changesPerStep === 0 || endsStep(length, event)) yield;
  }
  if (message.fragment) return yield* fragments(header, message, events, fragmentBytes);
  const start = encodeEvents(header, message, events, 0, 0, false);
  const frame = Buffer.allocUnsafe(start.length + length);
  frame.set(start);
  frame.writeUInt32BE(frame.length - framePrefixBytes, 1);
  let at = start.length;
  for (let i = 0; i < events.length; i++) {
    frame.set(events[i]!, at);
    at += events[i]!.length;
    if (i % (8 * changesPerStep) === 0 || endsStep(at, events[i]!)) yield;
  }
  yield frame;
}

/** Whether an event that ends at this offset has crossed a multiple of `bytesPerStep`. */
const endsStep = (end: number, event: Buffer): boolean => end % bytesPerStep < event.length;

/** As etcd's sendFragments: at least one event in each frame, `fragment` set in all but the last. */
function* fragments(
  header: HeaderWriter,
  message: Events,
  events: readonly Buffer[],
  limit: number,
): Generator<GrpcFrame, void> {
  const fixed = 64 + varuintLength(message.revision);
  let from = 0;
  while (from < events.length) {
    let size = fixed + events[from]!.length;
    let to = from + 1;
    while (to < events.length && size + events[to]!.length < limit) size += events[to++]!.length;
    yield encodeEvents(header, message, events, from, to, to < events.length);
    from = to;
  }
}

function encodeEvents(
  header: HeaderWriter,
  { watchId, revision }: Events,
  events: readonly Buffer[],
  from: number,
  to: number,
  fragment: boolean,
): GrpcFrame {
  w.reset();
  for (let i = to - 1; i >= from; i--) {
    const event = events[i]!;
    w.reserve(event.length);
    w.bytes(event);
  }
  w.reserve(64);
  if (fragment) {
    w.byte(1);
    w.byte(0x38);
  }
  writeWatchId(watchId);
  header.write(w, revision);
  return takeFrame(w);
}

function writeWatchId(watchId: bigint): void {
  if (watchId === 0n) return;
  w.varintBig(watchId);
  w.byte(0x10);
}

function writeReason(reason: string): void {
  if (reason === '') return;
  const text = Buffer.from(reason);
  w.reserve(text.length + 80);
  w.bytes(text);
  w.varint(text.length);
  w.byte(0x32);
}
