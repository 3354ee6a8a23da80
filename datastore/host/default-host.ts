import { readFileSync } from 'node:fs';
import { networkInterfaces } from 'node:os';

/** The IPv4 address of the interface that has the default route; undefined if there is none. */
export function defaultHost(): string | undefined {
  try {
    // The columns begin with the interface and the destination.
    const name = /^(\S+)\t00000000\t/m.exec(readFileSync('/proc/net/route', 'utf8'))?.[1] ?? '';
    return networkInterfaces()[name]?.find(({ family }) => family === 'IPv4')?.address;
  } catch {
    // Not Linux, or a sandbox.
    return undefined;
  }
}
