import type { KeyChange, KeyRange } from '../keyspace/types.ts';

export interface WatchCreate {
  readonly range: KeyRange;
  /** 0: only changes from now on. */
  readonly startRevision: number;
  readonly progressNotify: boolean;
  readonly noPut: boolean;
  readonly noDelete: boolean;
  readonly prevKv: boolean;
  /** 0n: the server chooses. */
  readonly watchId: bigint;
  readonly fragment: boolean;
}

/** What a watch stream sends. The api encodes the messages and keeps their order. */
export type WatchMessage =
  | { readonly type: 'created'; readonly watchId: bigint; readonly revision: number }
  /** The watch was not created. The api sends `created` and `canceled` with watch id -1. */
  | { readonly type: 'refused'; readonly reason: string; readonly revision: number; readonly watchId: bigint }
  | {
      readonly type: 'canceled';
      readonly watchId: bigint;
      readonly reason: string;
      readonly compactRevision: number;
      readonly revision: number;
    }
  /** All events of one or more revisions; the events of a revision are never split. */
  | {
      readonly type: 'events';
      readonly watchId: bigint;
      readonly revision: number;
      readonly changes: readonly KeyChange[];
      /** The approximate size of the encoded events. */
      readonly bytes: number;
      readonly prevKv: boolean;
      readonly fragment: boolean;
    }
  /** Everything up to the revision has been sent. watchId -1n: to all watchers of the stream. */
  | { readonly type: 'progress'; readonly watchId: bigint; readonly revision: number };

/** The client's end of a watch stream. */
export interface WatchOutput {
  send(message: WatchMessage): void;
  /** Unsent bytes. Above `limits.watch_buffer_bytes` the stream is blocked until it has drained. */
  readonly bufferedBytes: number;
  /** Calls `fn` once when the output has drained, in a later turn of the event loop. */
  onDrain(fn: () => void): void;
  /** Counts the keys of a new watcher. `bytes` is negative when the watcher is removed. */
  holdRange?(bytes: number): void;
  /**
   * Called last, when the replica drains or shuts down: the api closes the RPC with Unavailable, and the
   * client resumes at another replica.
   */
  end(): void;
}

/** One Watch RPC. */
export interface WatchStream {
  create(request: WatchCreate): void;
  cancel(watchId: bigint): void;
  requestProgress(): void;
  /**
   * Sends progress to the watchers whose last event has been compacted. Their clients would resume after that
   * event, and have to list again although they have missed nothing.
   * @returns whether there were any
   */
  prepareMove(): boolean;
  /** Cancels the watches for whose range `reasonFor` returns a reason. */
  cancelWhere(reasonFor: (range: KeyRange) => string | null): void;
  /** The client has closed the stream or disconnected. */
  close(): void;
}

export interface WatchHub {
  open(output: WatchOutput): WatchStream;
  /** Ends all streams because the replica drains or shuts down. Streams opened later are ended at once. */
  closeAll(): void;
  /** Ends the streams that are open now, so that their clients name their revisions again. */
  endStreams(): void;
  readonly stats: {
    watchers: number;
    /** Watchers that are behind the visible revision. */
    slowWatchers: number;
    streams: number;
    /** Upper bound for the events that blocked streams have not received. */
    pendingEvents: number;
    /** Total since the start. */
    eventsSent: number;
  };
}
