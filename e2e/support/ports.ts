/** Free TCP ports on the loopback interface. */
import { connect } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { freePort } from '../../datastore/testing/replica-urls.ts';

export { freePort };

export const LOOPBACK = '127.0.0.1';

/** Returns `count` different free ports. The system does not give them to other sockets by itself. */
export const freePorts = (count: number): Promise<number[]> =>
  Promise.all(Array.from({ length: count }, freePort));

/** Waits until a connection to the port succeeds. Throws after `timeoutMs`. */
export async function waitForPort(port: number, timeoutMs = 30_000): Promise<void> {
  const deadline = Date.now() + timeoutMs;
  for (;;) {
    const open = await new Promise<boolean>((resolve) => {
      const socket = connect(port, LOOPBACK);
      socket.once('connect', () => {
        socket.destroy();
        resolve(true);
      });
      socket.once('error', () => resolve(false));
    });
    if (open) return;
    if (Date.now() > deadline)
      throw new Error(`no process listens on ${LOOPBACK}:${port} after ${timeoutMs} ms`);
    await sleep(50);
  }
}
