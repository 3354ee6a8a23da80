import { expect, test } from '@jest/globals';
import { once } from 'node:events';
import type { Socket } from 'node:net';
import { PassThrough } from 'node:stream';
import { ManualClock } from '../testing/manual-clock.ts';
import { UnprovenSockets } from './unproven-sockets.ts';

test.each([
  ['they have no address any more', {}],
  ['their port is used again', { remoteAddress: '10.0.0.1', remotePort: 1 }],
])('connections that were reset do not escape the limit if %s', async (_name, remote) => {
  const unproven = new UnprovenSockets(new ManualClock(), 1_000, 2);
  const sockets = [1, 2, 3].map(() => Object.assign(new PassThrough(), remote) as unknown as Socket);
  for (const socket of sockets) unproven.add(socket);
  expect(sockets.map(({ destroyed }) => destroyed)).toEqual([true, true, false]);
  await once(sockets[1]!, 'close');
  unproven.closeAll();
  expect(sockets[2]!.destroyed).toBe(true);
});
