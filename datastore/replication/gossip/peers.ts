/** The peers of this replica, by name: the other members of the configuration, connected or not. */
import type { ActiveLink, Peer } from './peer.ts';
import { encodeMessage } from './wire.ts';
import type { Message } from './message.ts';

export class Peers extends Map<string, Peer> {
  /** Those that have a link. */
  get linked(): Peer[] {
    return [...this.values()].filter((peer) => peer.link !== null);
  }

  get hasLink(): boolean {
    for (const { link } of this.values()) if (link !== null) return true;
    return false;
  }

  get links(): ActiveLink[] {
    return this.linked.map((peer) => peer.link!);
  }

  /** The peer with a member ID, if it has a link. */
  linkedMember(memberId: bigint): Peer | undefined {
    return this.linked.find((peer) => peer.link!.session.hello?.memberId === memberId);
  }

  /** Names of the connected peers that support no protocol version as high as this one. */
  below(version: number): string[] {
    return this.linked
      .map((peer) => peer.link!.session.hello)
      .filter((hello) => hello !== null && hello !== undefined && hello.versionMax < version)
      .map((hello) => hello!.name);
  }

  broadcast(message: Message): void {
    const bytes = encodeMessage(message);
    for (const peer of this.linked) peer.link!.session.sendEncoded(bytes);
  }
}
