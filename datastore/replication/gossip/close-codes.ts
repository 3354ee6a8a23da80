/**
 * The reasons for closing a link between two members, each with a WebSocket close code. Codes from 4000 to
 * 4999 are the application's own. `retry` says when dialling again makes sense: soon, with the usual backoff,
 * or slowly, because an operator has to change something first.
 */
import type { Level } from '../../host/log.ts';

export interface CloseReason {
  readonly code: number;
  /**
   * Sent in the close frame and logged by both sides, so it must be true from either. Constant, at most 123
   * bytes.
   */
  readonly text: string;
  readonly retry: 'soon' | 'slowly';
  readonly level: Level;
}

const reason = (code: number, text: string, retry: CloseReason['retry'], level: Level): CloseReason => ({
  code,
  text,
  retry,
  level,
});

export const closeReasons = {
  stopping: reason(4000, 'replica is stopping', 'soon', 'info'),
  /** A message that cannot be decoded, or that has a wrong checksum. */
  malformed: reason(4001, 'malformed message', 'soon', 'warn'),
  wrongCluster: reason(4002, 'cluster id differs', 'slowly', 'error'),
  /** Revisions of two members with the same slot would collide. */
  slotClash: reason(4003, 'slot, name or member id is in use by another replica', 'slowly', 'error'),
  version: reason(4004, 'no common protocol version', 'slowly', 'error'),
  notMember: reason(4005, 'not a member of the cluster', 'slowly', 'warn'),
  /** Two running processes write the same log: the data directory was cloned. */
  duplicateIdentity: reason(4006, 'two replicas run on copies of one data directory', 'slowly', 'error'),
  /** Another link between the same two members stays. Also used to replace a link. */
  duplicateLink: reason(4007, 'redundant connection', 'soon', 'debug'),
  self: reason(4008, 'peer URL leads to this replica itself', 'slowly', 'warn'),
  handshakeTimeout: reason(4009, 'handshake timed out', 'soon', 'warn'),
  /** The connection is half open, or the peer hangs. */
  silent: reason(4010, 'no sign of life', 'soon', 'warn'),
  overloaded: reason(4011, 'too many connections or messages', 'soon', 'warn'),
  /** A well-formed message that is not allowed at this point, such as data before the handshake. */
  unexpected: reason(4012, 'unexpected message', 'soon', 'warn'),
  badProof: reason(4013, 'cluster secret differs', 'slowly', 'error'),
  removed: reason(4014, 'removed from the cluster', 'slowly', 'warn'),
  /** The address may have been given to another member since. */
  notTheOneDialled: reason(4015, 'peer URL leads to another member', 'soon', 'warn'),
  /** The replica that closes the link must take a new incarnation before it exchanges anything. */
  staleDisk: reason(4016, 'data directory is an old copy', 'slowly', 'error'),
  /** The replica must ask to join with its new log. */
  otherDisk: reason(4017, 'slot belongs to another data directory', 'soon', 'warn'),
  answered: reason(4018, 'join request answered', 'soon', 'debug'),
  unproven: reason(
    4019,
    'no proof of membership: both sides need --peer-secret-file or mutual TLS',
    'slowly',
    'error',
  ),
  /** A member, or a thief of its certificate, claims to be another one. */
  wrongCertificate: reason(
    4020,
    'certificate names neither the member nor the host of its peer URL',
    'slowly',
    'error',
  ),
  /** Sent by a faulty replica, or not foreseen by this version. */
  failed: reason(4021, 'message caused an error', 'slowly', 'error'),
  /** The response to anti-entropy does not fit into memory. */
  responseTooLarge: reason(4022, 'not enough memory to catch up', 'slowly', 'error'),
} as const satisfies Record<string, CloseReason>;

const byCode: ReadonlyMap<number, CloseReason> = new Map(Object.values(closeReasons).map((r) => [r.code, r]));

/**
 * The reason that the peer sent; null for codes that are not EdgeStore's, as of a broken connection or a
 * proxy.
 */
export const closeReason = (code: number): CloseReason | null => byCode.get(code) ?? null;

/** True if the peer's configuration does not list this replica or its log. */
export const isNotListed = (reason: CloseReason | null): boolean =>
  reason === closeReasons.otherDisk || reason === closeReasons.removed || reason === closeReasons.notMember;
