/** What an operator should know about the links to peers, as alarms and log messages. */
import type { AlarmName } from '../../base/alarm-table.ts';
import { bandwidthOf } from '../../config/peer-bandwidth.ts';
import type { Logger } from '../../host/log.ts';
import { isCertificateOf } from './admission-rules.ts';
import type { CloseReason } from './close-codes.ts';
import type { GossipOptions } from './options.ts';
import type { Peer } from './peer.ts';
import type { Session } from './session.ts';
import { METERED_VERSION } from './versions.ts';

/** False if the peer's certificate does not say which member it belongs to. */
function hasOwnCertificate(peer: Peer): boolean {
  const certificate = peer.link?.session.certificate ?? null;
  return certificate === null || isCertificateOf(certificate, peer);
}

const isUnproven = ({ link }: Peer, expectProof = false): boolean =>
  expectProof && link?.session.proven === false;

/** @param expectProof whether all peers must prove that they are members */
export function linkAlarms(linked: readonly Peer[], expectProof?: boolean): AlarmName[] {
  return [
    ...(linked.some((peer) => isUnproven(peer, expectProof)) ? ['unprovenPeer' as const] : []),
    ...(linked.every(hasOwnCertificate) ? [] : ['unnamedCertificate' as const]),
  ];
}

/** Logs the reasons of these alarms when a peer has connected. */
export function warnAboutLink({ log, expectProof, peerBandwidths }: GossipOptions, peer: Peer): void {
  const fields = { peer: peer.name };
  if (
    bandwidthOf(peerBandwidths, peer.name) !== null &&
    peer.link!.session.hello!.versionMax < METERED_VERSION
  )
    log.warn('--peer-bandwidth has no effect on this link until the peer is updated', fields);
  if (isUnproven(peer, expectProof))
    log.warn(
      'peer has not proven that it is a member: set --peer-secret-file on it, or use mutual TLS',
      fields,
    );
  if (!hasOwnCertificate(peer))
    log.warn(
      'peer certificate names neither the member nor the host of its peer URL: issue one that names either',
      fields,
    );
}

export interface ClosedLink {
  readonly session: Session;
  readonly peer: Peer | null;
  readonly reason: CloseReason | null;
  /** Whether this replica closed the link. */
  readonly here: boolean;
  /** Whether the link was closed before the handshake was complete. */
  readonly rejected: boolean;
}

export function logClosedLink(log: Logger, { session, peer, reason, here, rejected }: ClosedLink): void {
  const level = reason?.level ?? 'info';
  const fields = {
    peer: peer?.name,
    remote: session.remote,
    reason: reason?.text ?? (session.endText || undefined),
  };
  if (here) log[level]('closed the connection to a peer', fields);
  else if (reason === null) log.info('connection to a peer broke', fields);
  else if (rejected) log[level]('peer rejected the connection', fields);
  else log[level]('peer closed the connection', fields);
}
