/** Why the other side's handshake is not passed to OpenSSL. The text has nothing that it has sent. */
export class HandshakeRefusal extends Error {}

export function refuse(reason: string): never {
  throw new HandshakeRefusal(`tls: ${reason}`);
}
