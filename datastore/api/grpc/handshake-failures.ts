import type { TLSSocket } from 'node:tls';
import type { Clock } from '../../host/host.ts';
import type { Level } from '../../host/log.ts';
import { verificationErrorOf } from '../../host/trust/holder.ts';

/** Anybody can cause a failure, so the others within this time are logged at the debug level. */
const WARNING_INTERVAL_MS = 60_000;

/** Returns a listener for the event `tlsClientError` of a server. */
export function handshakeFailureLogger(
  clock: Pick<Clock, 'monotonicMs'>,
  log: (level: Level, remote: string | undefined, reason: string) => void,
): (error: NodeJS.ErrnoException, socket: TLSSocket) => void {
  let warnedMs = -Infinity;
  return (error, socket) => {
    // If Node cannot verify a certificate, it closes the socket, and reports that as a reset.
    const invalid = verificationErrorOf(socket);
    const reason =
      invalid === undefined ? (error.code ?? error.message) : `${invalid.code}: ${invalid.message}`;
    // Load balancers connect and hang up to check the port.
    const warns = reason !== 'ECONNRESET' && clock.monotonicMs() - warnedMs >= WARNING_INTERVAL_MS;
    if (warns) warnedMs = clock.monotonicMs();
    log(warns ? 'warn' : 'debug', socket.remoteAddress, reason);
  };
}
