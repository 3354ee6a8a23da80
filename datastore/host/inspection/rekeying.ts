import type { TLSSocket } from 'node:tls';
import { limits } from '../../base/limits.ts';
import type { Clock } from '../host.ts';
import { onRenegotiation } from './node-internals.ts';

/**
 * Closes an established connection that keeps asking for new keys. OpenSSL handles key updates, and refuses
 * renegotiations, outside of every budget. It still finishes the bytes that it has already read.
 */
export function limitRekeying(socket: TLSSocket, clock: Clock): void {
  let renegotiations = 0;
  onRenegotiation(socket, () => {
    if (++renegotiations > limits.refused_renegotiations) socket.destroy();
  });
  let keys = 0;
  let sinceMs = -Infinity;
  socket.on('keylog', () => {
    const nowMs = clock.monotonicMs();
    if (nowMs - sinceMs >= 1_000) [keys, sinceMs] = [0, nowMs];
    if (++keys > limits.key_updates_per_second) socket.destroy();
  });
}
