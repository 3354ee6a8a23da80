import { once } from 'node:events';
import { createServer, type Socket } from 'node:net';
import { test } from 'node:test';
import { LOOPBACK, freePort } from '../../support/ports.ts';
import { until } from '../../support/until.ts';
import { Counter } from './contenders.ts';

test('a client that was refused gives up an attempt to connect that gets no answer', async (t) => {
  const port = await freePort();
  const counter = new Counter(`http://${LOOPBACK}:${port}`, '/counter/', 1, 500);
  const sockets: Socket[] = [];
  const silent = createServer((socket) => sockets.push(socket));
  t.after(async () => {
    await counter.stop();
    for (const socket of sockets) socket.destroy();
    silent.close();
  });
  await until('the client is refused', 60, () => counter.lastError.includes('UNAVAILABLE'));
  await once(silent.listen(port, LOOPBACK), 'listening');
  await until('it has connected twice', 60, () => sockets.length >= 2);
});
