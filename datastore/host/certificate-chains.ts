/**
 * Keeps the chains of certificates that clients send. Before `secureConnection`, Node 24 calls
 * `getPeerX509Certificate`, which removes the intermediate CAs from the connection.
 */
import type { DetailedPeerCertificate, Server, TLSSocket } from 'node:tls';

/** null: the chain is not known yet, not valid, or no longer needed. */
const chains = new WeakMap<TLSSocket, DetailedPeerCertificate | null>();

type VerifyingSocket = TLSSocket & { readonly ssl?: { verifyError(): Error | null } | null };

export function keepCertificateChains(server: Server): void {
  // No other event shows the socket during its handshake. The keys are not used.
  server.on('keylog', (_keys, socket: VerifyingSocket) => {
    if (chains.has(socket)) return;
    chains.set(socket, null);
    socket.prependOnceListener('secure', () => {
      // Node parses the chain again for this, which a stranger could make slow.
      if (!socket.ssl?.verifyError()) chains.set(socket, socket.getPeerCertificate(true));
    });
    // The listeners of `secureConnection` have run by then.
    socket.once('secure', () => chains.set(socket, null));
  });
}

/** The other side's certificate with its issuers. At a server, call it during `secureConnection`. */
export const certificateChainOf = (socket: TLSSocket): DetailedPeerCertificate =>
  chains.get(socket) ?? socket.getPeerCertificate(true);
