import { expect, test } from '@jest/globals';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { limits } from '../../base/limits.ts';
import { silent } from '../../host/log.ts';
import { nodeClock } from '../../host/node-clock.ts';
import { ManualClock } from '../../testing/manual-clock.ts';
import { MemoryBudget } from '../memory-budget.ts';
import { TurnBudget } from '../turn-budget.ts';
import { PacedSocket } from './paced-socket.ts';

test('responses behind a slow write are sent, although the client has closed its side', async () => {
  let text = '';
  const socket = new Duplex({
    read() {},
    write(chunk: Buffer, _encoding, done) {
      text += chunk.toString();
      nodeClock.soon(() => done());
    },
  }) as Socket;
  const server = createServer((_request, response) => response.end('answer'));
  const budget = new MemoryBudget(limits.client_memory_bytes, silent, nodeClock);
  server.emit('connection', new PacedSocket(socket, new TurnBudget(nodeClock).queueOf(socket), budget));
  socket.push('GET / HTTP/1.1\r\nHost: x\r\n\r\n'.repeat(20));
  socket.push(null);
  await once(socket, 'close');
  expect(text.match(/answer/g)).toHaveLength(20);
});

test('requests that arrive with the end of a TLS handshake are parsed within the budget', async () => {
  const socket = new Duplex({ read() {}, write: (_chunk, _encoding, done) => done() }) as Socket;
  // As a TLS socket, which reads during its handshake.
  socket.read(0);
  const clock = new ManualClock();
  let requests = 0;
  const server = createServer(() => {
    requests++;
    clock.lookMs = limits.slice_ms;
  });
  const budget = new MemoryBudget(limits.client_memory_bytes, silent, nodeClock);
  server.emit('connection', new PacedSocket(socket, new TurnBudget(clock).queueOf(socket), budget));
  socket.push('GET / HTTP/1.1\r\nHost: x\r\n\r\n'.repeat(200));
  await new Promise<void>((resolve) => nodeClock.soon(resolve));
  expect(requests).toBeGreaterThan(0);
  expect(requests).toBeLessThan(20);
  socket.destroy();
});
