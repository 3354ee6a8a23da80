/** Listens on the addresses that Go's net.Listen takes for a host, so that etcd's clients find the port. */
import { once } from 'node:events';
import type { ListenOptions, Server } from 'node:net';
import { type ConnectionKind, reserveDescriptors } from './descriptors.ts';

/** Tried first. The host itself remains for machines without IPv6, and for a port that is partly taken. */
const preferred: ReadonlyMap<string | undefined, string> = new Map([
  // One socket for IPv4 and IPv6.
  ['0.0.0.0', '::'],
  // Node would take the first address, which is ::1 on many machines.
  ['localhost', '127.0.0.1'],
]);

/** Rejects with the error of the system, for the host as it was given. */
export async function listen(
  server: Server,
  options: ListenOptions,
  kind: ConnectionKind = 'other',
): Promise<void> {
  reserveDescriptors(server, kind);
  const attempt = (address: ListenOptions): Promise<unknown> => once(server.listen(address), 'listening');
  const host = preferred.get(options.host);
  if (host === undefined) await attempt(options);
  else await attempt({ ...options, host }).catch(() => attempt(options));
}
