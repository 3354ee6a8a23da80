import type { Spool } from './spool.ts';
import type { PeerBandwidth } from '../../config/peer-bandwidth.ts';
import type { Clock, Network, Random } from '../../host/host.ts';
import type { Logger } from '../../host/log.ts';
import type { SeedAddress } from './discovery.ts';
import type { LogId } from '../types.ts';
import type { ReadyReason } from './bootstrap.ts';
import type { Hello } from './hello.ts';
import type { MemberState } from './member-state.ts';
import type {
  GossipAlarm,
  LinearizableReads,
  MembershipPort,
  PeerAddress,
  ReplicaPort,
  Self,
} from './types.ts';

export interface GossipOptions {
  readonly clock: Clock;
  readonly random: Random;
  readonly net: Network;
  readonly log: Logger;
  readonly replica: ReplicaPort;
  readonly self: Self;
  /** --group. */
  readonly group?: string | undefined;
  /** Whether this replica counts revisions by 1. */
  readonly countsByOne?: () => boolean;
  /** Peer URLs to accept connections on. */
  readonly listen: readonly string[];
  /** The members as configured; this replica may be among them. */
  readonly peers: readonly PeerAddress[];
  /** Other addresses where members may be found now. Asked while a member has no link. Never rejects. */
  readonly seeds?: () => Promise<readonly SeedAddress[]>;
  /** The state that this replica starts in: see `bootstrap.ts`. */
  readonly state: MemberState;
  /** Makes it durable that this replica is ready. The peers are told only afterwards. */
  readonly persistReadiness?: (how: ReadyReason) => Promise<void>;
  /** Warn about peers that have not proven that they are members. */
  readonly expectProof?: boolean;
  /** Admit a peer whose certificate names no member. */
  readonly acceptsUnnamedCertificates?: boolean;
  /** Absent: the members are those in `peers`, and never change. */
  readonly membership?: MembershipPort;
  /**
   * Ask peers to acknowledge this replica's frames at once, because clients wait for that (`--write-acks`).
   */
  readonly ackWanted?: boolean;
  /** Which peers `Gossip.readBarrier` waits for: see `read-barrier.ts`. Default: none. */
  readonly linearizableReads?: LinearizableReads;
  /** Which links are metered. Default: none, unless the peer says so. */
  readonly peerBandwidths?: readonly PeerBandwidth[];
  /** Offer peers to compress the links (compression.ts). */
  readonly compresses?: boolean | undefined;
  /** Makes a file for a long anti-entropy response. Default: it stays in memory. */
  readonly createSpool?: () => Spool;
  /** The memory for one anti-entropy response. Default: no limit. */
  readonly responseBytesMax?: number;
  /** Whether to request no data for now: a response could fill a line that other handshakes need. */
  readonly holdsPulls?: () => boolean;
  readonly alarm?: (alarm: GossipAlarm) => void;
  /** With true when there is no link; with false before a link sends anything of this replica. */
  readonly onCutOff?: (isCutOff: boolean) => void;
  /** A peer has acknowledged this replica's log up to `clock`. */
  readonly onAck?: (peer: string, clock: number) => void;
  /** A sample of how many seconds a peer's write took to become durable here: see `replication-delay.ts`. */
  readonly onConverged?: (seconds: number) => void;
  /** A member has connected and said which log its slot belongs to. */
  readonly onMemberLog?: (slot: number, log: LogId) => void;
  /** A peer has reported on its own link what it durably holds, and it was not more than this replica. */
  readonly onPeerReport?: (hello: Hello) => void;
}
