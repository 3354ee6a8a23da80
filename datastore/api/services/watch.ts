/** The Watch service. */
import { errClientMemory, errCompacted, errStopped } from '../../base/errors.ts';
import { limits } from '../../base/limits.ts';
import type { WatchMessage, WatchOutput } from '../../watch/types.ts';
import { rangeBytes } from '../../watch/watcher.ts';
import { WatchAccess } from '../authorization/watch-access.ts';
import { onRoom } from './backpressure.ts';
import type { ServiceContext } from '../context.ts';
import { decodeWatchRequest, encodeEventsInSteps, encodeWatchMessage } from '../codec/watch.ts';
import type { GrpcFrame } from '../codec/grpc-frame.ts';
import type { Method, Receiver, StreamCall } from '../grpc/types.ts';

export function watchService(context: ServiceContext): Method[] {
  return [
    {
      service: 'etcdserverpb.Watch',
      name: 'Watch',
      type: 'bidi_stream',
      handle: (call) => open(context, call),
    },
  ];
}

function open(context: ServiceContext, call: StreamCall): Receiver {
  const { watch, maintenance } = context;
  const { memory } = call;
  const output = new CallOutput(context, call);
  const stream = watch.open(output);
  const access = new WatchAccess(context, call);
  access.follow(stream);
  call.onEnded(() => {
    output.releaseMemory();
    stream.close();
  });
  return {
    message(bytes) {
      const command = decodeWatchRequest(bytes);
      if (command.type === 'cancel') stream.cancel(command.watchId);
      else if (command.type === 'progress') stream.requestProgress();
      else if (command.type === 'create') {
        const { request } = command;
        if (memory.exhausted) throw errClientMemory();
        // As in etcd, both are refused before the watch exists (v3rpc/watch.go).
        const reason = request.startRevision < 0 ? errCompacted().message : access.refusal(request.range);
        if (reason === null) {
          if (memory.full && rangeBytes(request.range) > shortKeysBytes) throw errClientMemory();
          stream.create(request);
        } else
          output.send({
            type: 'refused',
            reason,
            revision: maintenance.revision(),
            watchId: request.watchId,
          });
      }
    },
    // As in etcd, watches continue after the client has sent its last request.
    end() {},
  };
}

const changesAtOnce = 2_048;
/** Whether a message is encoded in slices. */
const isLarge = (message: WatchMessage): boolean =>
  message.type === 'events' &&
  (message.changes.length > changesAtOnce || message.bytes > limits.watch_batch_bytes);
const bytesOf = (message: WatchMessage): number => (message.type === 'events' ? message.bytes : 0);

/** A client whose large requests are refused may still create watchers whose keys have up to this size. */
const shortKeysBytes = 4_096;
/** The memory of a watcher without its keys. A request to create one may have only 10 bytes. */
const watcherBytes = 512;
/** What a change takes that has been read from history, besides its key and values. */
const changeBytes = 80;

/** Encodes the messages of a watch stream, in order. */
class CallOutput implements WatchOutput {
  readonly #context: ServiceContext;
  readonly #call: StreamCall;
  /** A message that is being encoded, and those behind it. */
  #waiting: WatchMessage[] = [];
  #frames: Iterator<GrpcFrame | undefined, void> | null = null;
  /** Of the message that is being encoded. */
  #sentBytes = 0;
  #onDrain: (() => void)[] = [];
  #watcherBytes = 0;
  #heldChanges = 0;
  #keepsEvents = true;

  constructor(context: ServiceContext, call: StreamCall) {
    this.#context = context;
    this.#call = call;
  }

  send(message: WatchMessage): void {
    if (message.type === 'created') this.#countWatcher(watcherBytes);
    // A watcher that is canceled by a compaction keeps its id until the client cancels it, too.
    else if (message.type === 'canceled' && message.compactRevision === 0) this.#countWatcher(-watcherBytes);
    if (this.#waiting.length === 0 && !isLarge(message)) return this.#encode(message);
    // It counts from now on, because many streams could each be filling a large frame.
    this.#call.memory.addUnread(bytesOf(message));
    if (this.#waiting.push(message) === 1) this.#context.slices.add(() => this.#step());
  }

  holdRange(bytes: number): void {
    this.#countWatcher(bytes);
  }

  #countWatcher(bytes: number): void {
    if (this.#call.ended) return;
    this.#watcherBytes += bytes;
    this.#call.memory.add(bytes);
  }

  keepEvents(keep: boolean): void {
    this.#keepsEvents = keep;
  }

  holdChanges(count: number): void {
    if (this.#call.ended || count === this.#heldChanges) return;
    this.#call.memory.add((count - this.#heldChanges) * changeBytes);
    this.#heldChanges = count;
  }

  /** The call has ended. */
  releaseMemory(): void {
    this.#call.memory.add(-this.#watcherBytes - this.#heldChanges * changeBytes);
    this.#watcherBytes = this.#heldChanges = 0;
  }

  get bufferedBytes(): number {
    const { bufferedBytes, memory } = this.#call;
    // Without memory for buffers a watcher reads from history, as soon as it has received what was sent.
    return this.#waiting.length > 0 || memory.congested ? Infinity : bufferedBytes;
  }

  onDrain(fn: () => void): void {
    if (this.#waiting.length > 0) this.#onDrain.push(fn);
    else onRoom(this.#call, fn);
  }

  end(): void {
    this.#call.end(errStopped());
  }

  #step(): boolean {
    const message = this.#waiting[0]!;
    if (message.type === 'events' && !this.#call.ended) {
      const { header, messageBytesMax } = this.#context;
      this.#frames ??= encodeEventsInSteps(header, message, messageBytesMax, this.#keepsEvents);
      const next = this.#frames.next();
      if (next.done !== true) {
        if (next.value !== undefined) this.#sendFrame(next.value);
        return true;
      }
    } else this.#encode(message);
    this.#frames = null;
    this.#call.memory.addUnread(this.#sentBytes - bytesOf(message));
    this.#sentBytes = 0;
    this.#waiting.shift();
    if (this.#waiting.length > 0) return true;
    for (const fn of this.#onDrain.splice(0)) this.onDrain(fn);
    return false;
  }

  /** From here on, the connection counts the frame. */
  #sendFrame(frame: GrpcFrame): void {
    this.#sentBytes += frame.length;
    this.#call.memory.addUnread(-frame.length);
    this.#call.send(frame);
  }

  #encode(message: WatchMessage): void {
    const { header, messageBytesMax } = this.#context;
    if (!this.#call.ended)
      encodeWatchMessage(
        header,
        message,
        messageBytesMax,
        (frame) => this.#call.send(frame),
        this.#keepsEvents,
      );
  }
}
