/** Free TCP ports on the loopback interface. */
import { once } from 'node:events';
import { connect } from 'node:net';
import { freePort } from '../../datastore/testing/replica-urls.ts';
import { until } from './until.ts';

export { freePort };

export const LOOPBACK = '127.0.0.1';

/** Returns `count` different free ports. The system does not give them to other sockets by itself. */
export const freePorts = (count: number): Promise<number[]> =>
  Promise.all(Array.from({ length: count }, freePort));

/** Waits until a connection to the port succeeds. Throws after `timeoutMs`. */
export async function waitForPort(port: number, timeoutMs = 30_000): Promise<void> {
  const isOpen = async (): Promise<boolean> => {
    const socket = connect(port, LOOPBACK);
    await once(socket, 'connect');
    socket.destroy();
    return true;
  };
  await until(`a process listens on ${LOOPBACK}:${port}`, timeoutMs / 1000, isOpen, 50);
}
