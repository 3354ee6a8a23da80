/** Which process has opened a connection on the loopback interface, where addresses do not tell. Linux only. */
import { readdirSync, readFileSync, readlinkSync } from 'node:fs';

/** @param port the local port of the connection */
export function ownsPort(pid: number | undefined, port: number | undefined): boolean {
  if (pid === undefined || port === undefined) return false;
  const sockets = readFileSync('/proc/net/tcp', 'utf8')
    .split('\n')
    .map((line) => line.trim().split(/\s+/))
    .filter(([, local = '']) => Number.parseInt(local.split(':')[1] ?? '', 16) === port)
    .map((columns) => `socket:[${columns[9]}]`);
  return readdirSync(`/proc/${pid}/fd`).some((fd) => {
    try {
      return sockets.includes(readlinkSync(`/proc/${pid}/fd/${fd}`));
    } catch {
      return false; // closed meanwhile
    }
  });
}
