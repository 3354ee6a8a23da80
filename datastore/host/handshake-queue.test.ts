import { expect, test } from '@jest/globals';
import { EventEmitter } from 'node:events';
import type { Socket } from 'node:net';
import type { Server } from 'node:tls';
import { limits } from '../base/limits.ts';
import { ManualClock } from '../testing/manual-clock.ts';
import { HandshakeQueue } from './handshake-queue.ts';

function setUp() {
  const clock = new ManualClock();
  const begun: string[] = [];
  const server = new EventEmitter().on('connection', ({ name }: { name: string }) => begun.push(name));
  const queue = new HandshakeQueue(server as Server, clock);
  const connect = (name: string, bytesRead = 2_000, remoteAddress = '10.0.0.1'): Socket => {
    const socket = Object.assign(new EventEmitter(), {
      name,
      remoteAddress,
      bytesRead,
      readableLength: bytesRead,
      destroyed: false,
      destroy() {
        socket.destroyed = true;
        socket.emit('close');
      },
    });
    server.emit('connection', socket);
    return socket as unknown as Socket;
  };
  return { clock, begun, queue, connect };
}

test.each([
  [2_000, 2_000 / limits.stranger_bytes_per_ms],
  [100_000, 100_000 / limits.stranger_bytes_per_ms],
  [100_000_000, limits.stranger_pause_max_ms],
])('after a stranger has sent %d bytes, its host waits for %d ms', (bytes, pauseMs) => {
  const { clock, begun, connect } = setUp();
  connect('first', bytes).destroy();
  connect('second');
  clock.advance(pauseMs - 1);
  expect(begun).toEqual(['first']);
  clock.advance(1);
  expect(begun).toEqual(['first', 'second']);
});

test('the newest connection that is still open is next', () => {
  const { clock, begun, connect } = setUp();
  const first = connect('first');
  connect('old');
  connect('new');
  connect('closed').destroy();
  first.destroy();
  clock.advance(limits.stranger_pause_max_ms);
  expect(begun).toEqual(['first', 'new']);
});

test('a silent connection keeps no other waiting, and is closed when it ends', () => {
  const { begun, connect } = setUp();
  const silent = connect('silent', 0);
  connect('client');
  silent.emit('readable');
  expect([begun, silent.destroyed]).toEqual([['client'], true]);
});

test('all addresses of an IPv6 /64 share one queue', () => {
  const { begun, connect } = setUp();
  for (const address of ['fd00::1', 'fd00::2', 'fd01::1']) connect(address, 2_000, address);
  expect(begun).toEqual(['fd00::1', 'fd01::1']);
});

test('after a valid certificate, the waiting connections begin, one in each turn', () => {
  const { clock, begun, queue, connect } = setUp();
  const [first] = ['a', 'b', 'c'].map((name) => connect(name));
  queue.trust(first!);
  clock.turn();
  expect(begun).toEqual(['a', 'b']);
  clock.turn();
  expect(begun).toEqual(['a', 'b', 'c']);
});

test('a host is trusted for a limited time, because its address may pass to a stranger', () => {
  const { clock, begun, queue, connect } = setUp();
  queue.trust(connect('a'));
  clock.advance(limits.trusted_host_ms - 1);
  for (const name of ['b', 'c']) connect(name);
  clock.advance(1);
  for (const name of ['d', 'e']) connect(name);
  expect(begun).toEqual(['a', 'b', 'c', 'd']);
});
