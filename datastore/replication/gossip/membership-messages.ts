/**
 * The messages of the membership that links carry: configurations, votes about the next one, join requests.
 */
import { MalformedError } from '../../base/bytes.ts';
import { decodeJoinRequest } from '../membership/codec.ts';
import { isCertificateOf, isWrongCertificate, type NamedMember } from './admission-rules.ts';
import { closeReasons } from './close-codes.ts';
import type { GossipOptions } from './options.ts';
import type { Session } from './session.ts';
import type { MembershipPort } from './types.ts';

/**
 * Runs `receive` on what the peer has sent. If it is malformed, the session is closed.
 * @returns whether it was well formed
 */
export function receiveOrClose(session: Session, receive: () => void): boolean {
  try {
    receive();
    return true;
  } catch (error) {
    if (!(error instanceof MalformedError)) throw error;
    session.close(closeReasons.malformed);
    return false;
  }
}

/**
 * A peer's configuration. It may arrive before the peer is admitted: whether the peer is a member depends on
 * the newest configuration.
 * @returns whether it was taken into account
 */
export function receiveConfiguration(
  {
    membership,
    self,
    acceptsUnnamedCertificates,
  }: Pick<GossipOptions, 'membership' | 'self' | 'acceptsUnnamedCertificates'>,
  peers: ReadonlyMap<string, NamedMember>,
  session: Session,
  bytes: Uint8Array,
): boolean {
  if (membership === undefined || session.hello?.clusterId !== self.clusterId) return false;
  // Before the certificate's names are checked, because a single member knows no names of peers.
  if (peers.size === 0) {
    receiveOrClose(session, () => {
      const reason = membership.checkStore?.(bytes) ?? null;
      if (reason !== null) session.close(reason);
    });
    if (session.state === 'closed') return false;
  }
  // The certificate of a peer that was dialled has been compared with its URL.
  const { certificate, dialled } = session;
  const needsName =
    certificate !== null && !dialled && session.state !== 'accepted' && !acceptsUnnamedCertificates;
  if (needsName && ![...peers.values()].some((peer) => isCertificateOf(certificate, peer))) {
    session.close(closeReasons.wrongCertificate);
    return false;
  }
  const sender = { id: session.hello.memberId, admitted: session.state === 'accepted' };
  return receiveOrClose(session, () => membership.receiveConfiguration(bytes, sender));
}

export function receiveAgreementMessage(
  membership: MembershipPort | undefined,
  session: Session,
  bytes: Uint8Array,
): void {
  receiveOrClose(session, () => membership?.receiveAgreementMessage(session.hello!.memberId, bytes));
}

/**
 * Answers a replica that asks to join the cluster, and closes the session.
 * @param peers the other members, by name
 */
export function answerJoin(
  membership: MembershipPort | undefined,
  peers: ReadonlyMap<string, NamedMember>,
  session: Session,
  request: Uint8Array,
): void {
  if (membership === undefined) return session.close(closeReasons.unexpected);
  if (session.certificate !== null) {
    let joiner: NamedMember = { name: '', urls: [] };
    const read = (): void => {
      const { name, peerURLs } = decodeJoinRequest(request);
      joiner = peers.get(name) ?? { name, urls: peerURLs };
    };
    if (!receiveOrClose(session, read)) return;
    // A joiner may have moved to a host that the configuration does not name yet.
    if (isWrongCertificate(session.certificate, joiner, peers.values(), true))
      return session.close(closeReasons.wrongCertificate);
  }
  const answer = async (): Promise<Uint8Array> => membership.answerJoin(request);
  answer().then(
    (response) => {
      session.send({ type: 'joined', bytes: response });
      session.close(closeReasons.answered);
    },
    () => session.close(closeReasons.malformed),
  );
}
