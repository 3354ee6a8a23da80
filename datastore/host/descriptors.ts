/**
 * Keeps connections from using up the file descriptors (`ulimit -n`). Without one, the journal could not
 * begin its next file.
 */
import { readFileSync } from 'node:fs';
import type { Server, Socket } from 'node:net';
import { limits } from '../base/limits.ts';
import { descriptorOf } from './inspection/node-internals.ts';

/** Infinity where the system does not tell. */
export function descriptorLimit(): number {
  try {
    return Number(/^Max open files +(\d+)/m.exec(readFileSync('/proc/self/limits', 'utf8'))?.[1] ?? Infinity);
  } catch {
    return Infinity;
  }
}

/** Clients are refused first, so that peers, probes and administrators still get in. */
export type ConnectionKind = 'client' | 'other';

/**
 * Closes new connections while few descriptors are left, and emits `drop` as for `maxConnections`. The kernel
 * gives out the lowest free number, so that of a new socket says how many are in use at least.
 */
export function reserveDescriptors(server: Server, kind: ConnectionKind): void {
  const limit = descriptorLimit();
  const reserved = Math.min(limit / 4, limits.reserved_descriptors) * (kind === 'client' ? 1 : 3 / 4);
  server.prependListener('connection', (socket: Socket) => {
    if (descriptorOf(socket) < limit - reserved) return;
    socket.destroy();
    server.emit('drop');
  });
}
