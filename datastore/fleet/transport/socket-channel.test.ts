import { afterEach, expect, test } from '@jest/globals';
import { once } from 'node:events';
import { WebSocket, WebSocketServer } from 'ws';
import { ManualClock } from '../../testing/manual-clock.ts';
import { linkLimits } from './limits.ts';
import { SocketChannel } from './socket-channel.ts';

let stop;
afterEach(() => stop());

/** A site's channel, and the plain WebSocket at its other end. */
async function connected() {
  const server = new WebSocketServer({ host: '127.0.0.1', port: 0 });
  await once(server, 'listening');
  const other = new WebSocket(`ws://127.0.0.1:${server.address().port}`);
  const [[webSocket, { socket }]] = await Promise.all([once(server, 'connection'), once(other, 'open')]);
  stop = () => [webSocket.terminate(), other.terminate(), server.close()];
  const [clock, ends] = [new ManualClock(), []];
  const channel = new SocketChannel(webSocket, socket, clock, linkLimits.site_silent_steps);
  channel.listen(
    () => {},
    (reason) => ends.push(reason),
  );
  return { clock, channel, webSocket, other, ends };
}

test('an idle site pings within four minutes, and waits a minute for the answer', async () => {
  const { clock, webSocket, other, ends } = await connected();
  const [pingsS, ping] = [[], webSocket.ping.bind(webSocket)];
  webSocket.ping = () => [pingsS.push(clock.monotonicMs() / 1_000), ping()];
  for (const ms of [203_000, 232_000]) {
    clock.advance(ms);
    await once(webSocket, 'pong');
  }
  other.pause();
  clock.advance(232_000 + 59_000);
  expect([pingsS.map((s) => s - pingsS[0]), ends]).toEqual([[0, 232, 464], []]);
  clock.advance(2_000);
  expect(ends).toEqual(['the other end does not answer']);
});

test('a long reason is cut between characters', async () => {
  const { channel, other } = await connected();
  channel.close('ü'.repeat(200));
  expect(String((await once(other, 'close'))[1])).toBe('ü'.repeat(61));
});

test('an end that does not read is dropped', async () => {
  const { clock, channel, other, ends } = await connected();
  other.pause();
  const message = new Uint8Array(linkLimits.unsent_bytes / 2);
  for (let i = 0; i < 4; i++) channel.send(message);
  clock.advance(1);
  expect(ends).toEqual(['the other end does not read']);
});

test('an end that only receives gives a sign of life', async () => {
  const { clock, webSocket, other } = await connected();
  other.send(new Uint8Array(10_000));
  await once(webSocket, 'message');
  clock.advance(linkLimits.silence_step_ms);
  expect(await once(other, 'pong')).toEqual([Buffer.alloc(0)]);
});
