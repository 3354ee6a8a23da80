/** What gossip needs from the replica and the membership, and what it reports to them. */
import type { ResponsePiece } from './response-pieces.ts';
import type { ConfigurationSender } from '../membership/unconfirmed-configurations.ts';
import type { OutboxFrame, WithheldWrites } from '../commit/outbox.ts';
import type { LogId } from '../types.ts';
import type { CloseReason } from './close-codes.ts';
import type { Hello } from './hello.ts';
import type { MemberState } from './member-state.ts';

/** A member as the configuration lists it. */
export interface PeerAddress {
  /** Unique in the cluster; the member sends it in its hello. */
  readonly name: string;
  /** Tried in turn. Empty: this replica never dials the member, but the member may dial this replica. */
  readonly urls: readonly string[];
}

/**
 * Which peers linearizable reads wait for: none, those nearby, or all that are connected. A peer is nearby if
 * a round trip to it has taken at most `nearby_ms`.
 */
export type LinearizableReads = 'local' | 'nearby' | 'reachable';

/** The identity of this replica. */
export interface Self {
  readonly clusterId: string;
  readonly memberId: bigint;
  readonly name: string;
  readonly slot: number;
}

/** What became of a frame, or of an anti-entropy response. */
export interface FrameOutcome {
  /**
   * - applied: it held something new.
   * - known: everything in it was known.
   * - gap: an earlier frame of the same log is missing, or merging it would take too long for one turn.
   *   Nothing was applied.
   * - waiting: it depends on frames of other logs that are missing. Nothing was applied.
   * - stale: a member holds more of this replica's own log than its disk does, so the disk is an old copy.
   *   Nothing was applied.
   * - ahead: its Lamport counters are above the speed limit (protocol rule 18). Nothing was applied.
   * - full: the disk here is full. Nothing was applied.
   */
  readonly result: 'applied' | 'known' | 'gap' | 'waiting' | 'stale' | 'ahead' | 'full';
  /** From the reports in it: up to which clock the owner of each log durably holds this replica's log. */
  readonly acks: readonly (readonly [LogId, number])[];
  /** With `waiting`, if the replica is busy with a change in time slices: resolves at its end. */
  readonly retryAfter?: Promise<void>;
  /** It says that a member holds more of this replica's log than exists, but has no record to prove it. */
  readonly unproven?: true;
}

/** The pieces of an anti-entropy response. They are made as they are fetched. */
export interface ResponseSource {
  /**
   * The next piece; null after the last. The last piece resolves once everything in the response is durable
   * here. There is at least one piece: even when no record is missing, the peer may lack reports of members
   * that it has no link to, or retirements.
   */
  next(): Promise<Uint8Array | null>;
  /** Ends the response early. */
  close(): void;
}

/**
 * The replica as gossip sees it. Frames, vectors and digests are opaque bytes here. Every implementation
 * passes `replica-port.contract.ts`.
 */
export interface ReplicaPort {
  /** The log that this replica writes now. */
  readonly log: LogId;
  /** The durable clock of that log. */
  readonly clock: number;
  /** The number of the newest configuration known here. */
  readonly configNumber: number;
  /** False while the disk is full. Peers' writes are not taken then; anti-entropy fetches them later. */
  readonly writable: boolean;
  /** Up to which clock a log is durable here; 0 for an unknown log. */
  clockOf(log: LogId): number;
  /**
   * Calls `fn` with every frame that this replica writes from now on: in order, and only once it is durable.
   * @returns a function that ends the subscription
   */
  onFrame(fn: (frame: OutboxFrame) => void): () => void;
  /**
   * Calls `fn` when this replica has written something that comes in no frame: peers must fetch it.
   * @returns a function that ends the subscription
   */
  onWithheld(fn: (writes: WithheldWrites) => void): () => void;
  /**
   * Calls `fn` when the report changes in anything but clocks.
   * @returns a function that ends the subscription
   */
  onReportChange(fn: () => void): () => void;
  /**
   * In a quorum group, calls `fn` when the report covers more. That is later than the records are durable.
   * @returns a function that ends the subscription
   */
  onSettled?(fn: () => void): () => void;
  /**
   * Takes a frame sent by the member that writes `from`. It is applied as a whole or not at all.
   * @throws MalformedError also for a frame that names another sender
   */
  receiveFrame(frame: Uint8Array, from: LogId): FrameOutcome;
  /**
   * What is durable here of every log. Replicas that hold the same return the same bytes.
   * @param unfinished up to which clock of each log there are pieces of a response that was cut off
   */
  vector(unfinished?: ReadonlyMap<LogId, number>): Uint8Array;
  /**
   * Everything that the holder of `vector` lacks. `vector` null: everything there is.
   * @param withReports include the reports of all members; false if the peer gets them otherwise
   * @throws MalformedError at once
   */
  respondTo(vector: Uint8Array | null, withReports?: boolean): ResponseSource;
  /**
   * Takes all pieces of a response by the member that writes `from`, and empties the list. They are applied
   * as a whole or not at all, without blocking the event loop. Rejects with MalformedError.
   * @param earlier the number of pieces at the beginning that belong to responses that were cut off, and
   *   may be by other members
   */
  receiveResponse(pieces: ResponsePiece[], from: LogId, earlier?: number): Promise<FrameOutcome>;
  /**
   * Up to which clock of each log a piece of a response leads. Empty if the piece is of no use without the
   * rest of its response.
   * @throws MalformedError
   */
  clocksIn(piece: Uint8Array, from: LogId): ReadonlyMap<LogId, number>;
  /** A digest of the contents that `vector` counts. Equal vectors must have equal digests. */
  digest(unfinished?: ReadonlyMap<LogId, number>): Uint8Array;
  /**
   * Whether the holder of this vector and digest has a log with the same clock as here but other contents.
   * @throws MalformedError
   */
  contentsDiffer(vector: Uint8Array, digest: Uint8Array): boolean;
  /** Resolves when everything that has been applied up to now is durable. */
  flushed(): Promise<void>;
  /**
   * A frame without records: what is durable here, and what other members have reported.
   * @param others the logs of the members whose reports it includes; by default all
   */
  report(others?: ReadonlySet<LogId>): Uint8Array;
  /** How new the known report of each member is, by log: a number that grows with each report. */
  reportNumbers(): ReadonlyMap<LogId, number>;
  /** Whether the member that writes `by` has reported something that is missing here, but for these logs. */
  lacksReported(by: LogId, except: ReadonlySet<LogId>): boolean;
}

/** The membership as gossip sees it. Configurations and votes about them are opaque bytes here. */
export interface MembershipPort {
  /** Not every other member has confirmed yet that this data directory is not an old copy. */
  readonly diskUnverified: boolean;
  /** The newest configuration known here; its number is `ReplicaPort.configNumber`. */
  readonly encodedConfiguration: Uint8Array;
  /**
   * Checks whether a peer's configuration belongs to another store with the same cluster id.
   * @returns why the peer is rejected, or null. @throws MalformedError
   */
  checkStore?(bytes: Uint8Array): CloseReason | null;
  /** Takes a peer's configuration, which may be newer than the known one. @throws MalformedError */
  receiveConfiguration(bytes: Uint8Array, sender: ConfigurationSender): void;
  /** Takes a member's message about the next configuration. @throws MalformedError */
  receiveAgreementMessage(from: bigint, bytes: Uint8Array): void;
  /** Answers a replica that asks to join the cluster. Rejects only with MalformedError. */
  answerJoin(bytes: Uint8Array): Promise<Uint8Array>;
  /** Compares a peer's hello with the configuration. @returns why the peer is rejected, or null */
  checkMember(theirs: Hello): CloseReason | null;
  /** A replica of this cluster has connected that the configuration does not list. */
  onStranger?(theirs: Hello): void;
  /** The log that the configuration lists for this replica, if it writes another one for now; else null. */
  continuedLog(): LogId | null;
  /** Slots of the members that have been away for so long that this replica agrees to evict them. */
  absentMembers(): readonly number[];
  /** The member in `slot` agrees to evict these members, and no others. */
  receiveAbsentMembers(slot: number, absent: readonly number[]): void;
  /** A peer closed the connection because its configuration does not list this replica or its log. */
  onRejected(reason: CloseReason, peer: string): void;
}

/** Conditions that need an operator. Each is also logged. */
export type GossipAlarm =
  | { readonly type: 'slotClash'; readonly slot: number; readonly peer: string }
  | { readonly type: 'duplicateIdentity'; readonly log: LogId; readonly peer: string }
  | { readonly type: 'digestMismatch'; readonly peer: string }
  /** The peer runs an earlier version, which cannot take a record of this size. It gets no more writes. */
  | { readonly type: 'messageTooLarge'; readonly peer: string }
  /** What this replica lacks does not fit into its memory. */
  | { readonly type: 'responseTooLarge'; readonly peer: string }
  /**
   * The peer's writes are above the speed limit of the revision counter, and wait. Raised again while they
   * do.
   */
  | { readonly type: 'counterAhead'; readonly peer: string }
  /** See `FrameOutcome.unproven`. */
  | { readonly type: 'unprovenReport'; readonly peer: string }
  /** The peer holds more of this replica's log than its disk does: it needs a new incarnation. */
  | { readonly type: 'staleDisk'; readonly log: LogId; readonly peer: string };

/** The figures of one peer, all zero. */
export const emptyStats = (name: string) => ({
  name,
  connected: false,
  state: null as MemberState | null,
  /** Whether the peer has said on its newest link that it is being drained. */
  draining: false,
  /** How long nothing has been heard of the peer, directly or through others. */
  awayMs: 0,
  connects: 0,
  dialFailures: 0,
  /** Connections that either side rejected in the handshake. */
  refusals: 0,
  rttMs: 0,
  /** The peer's wall clock minus this one's, corrected by half the round trip. */
  clockSkewMs: 0,
  /** Age of the oldest frame of this replica that the peer has not acknowledged. */
  lagMs: 0,
  unackedRecords: 0,
  unackedBytes: 0,
  bufferedBytes: 0,
  framesSent: 0,
  framesReceived: 0,
  framesApplied: 0,
  framesKnown: 0,
  framesGap: 0,
  /** Frames that arrived before a frame of another member that they depend on. */
  framesWaited: 0,
  /** Bytes per second that the newest link may carry; 0: it is not metered. */
  bandwidth: 0,
  bytesSent: 0,
  bytesReceived: 0,
  /** How often the queue was dropped because the peer did not keep up. */
  overflows: 0,
  /** Anti-entropy requests sent to this peer. */
  pulls: 0,
  /** … of which the response was applied. */
  pullsDone: 0,
  /** Anti-entropy requests of this peer that were answered. */
  answers: 0,
  /** … with everything, because digests differed. */
  fullSyncs: 0,
  digestMismatches: 0,
  /** Rounds of the read barrier that have given up waiting for the peer. */
  readTimeouts: 0,
});

/** The figures of one peer, for telemetry. Counters only grow. */
export type PeerStats = ReturnType<typeof emptyStats>;
