import { afterEach, describe, expect, test } from '@jest/globals';
import http2 from 'node:http2';
import { Code } from '../../base/errors.ts';
import type { Clock } from '../../host/host.ts';
import { nodeClock } from '../../host/node-clock.ts';
import { Harness, call, until } from '../testing/harness.ts';
import * as pb from '../generated/etcdserverpb/rpc.ts';
import { openWatch, put, putRequest } from '../testing/kv-client.ts';
import { frameOf } from '../codec/grpc-frame.ts';
import type { Http2Connection } from '../http2/connection.ts';
import { limitConnectionAge } from './connection-age.ts';

const request = putRequest('a', 'b');
let h: Harness | undefined;
afterEach(async () => {
  await h?.close();
  h = undefined;
});

describe('limitConnectionAge', () => {
  const asked: number[] = [];
  const clock: Clock = { ...nodeClock, after: (ms) => (asked.push(ms), { cancel() {} }) };
  const start = (options: { random: number; connectionAgeMs: number }) =>
    limitConnectionAge(
      { clock, connectionAgeGraceMs: 1, ...options, random: () => options.random },
      {} as Http2Connection,
      { mustStay: () => false, onRetired() {}, onGraceOver() {} },
    );

  test.each([
    [0, 54_000],
    [0.5, 60_000],
    [0.999999, 66_000],
  ])('the age varies by a tenth: %d', (random, expected) => {
    asked.length = 0;
    start({ random, connectionAgeMs: 60_000 });
    expect(Math.round(asked[0]!)).toBe(expected);
  });

  test('0 means no limit', () => {
    asked.length = 0;
    start({ random: 0.5, connectionAgeMs: 0 }).cancel();
    expect(asked).toEqual([]);
  });
});

/** Starts a server on which a connection gets too old, and its grace period ends, when the test says so. */
async function startAging() {
  const [connectionAgeMs, connectionAgeGraceMs] = [123_456, 654_321];
  const aging: (() => void)[] = [];
  const graces: (() => void)[] = [];
  const clock: Clock = {
    ...nodeClock,
    after(ms, run) {
      if (ms !== connectionAgeMs && ms !== connectionAgeGraceMs) return nodeClock.after(ms, run);
      (ms === connectionAgeMs ? aging : graces).push(run);
      return { cancel() {} };
    },
  };
  h = await Harness.start({ clock, connectionAgeMs, connectionAgeGraceMs, random: () => 0.5 });
  return { harness: h, aging, graces };
}

test('open requests are answered before the connection is closed', async () => {
  h = await Harness.start({ connectionAgeMs: 30, connectionAgeGraceMs: 60_000 });
  const releases: (() => void)[] = [];
  h.backend.gate = () => new Promise((resolve) => releases.push(resolve));
  const session = http2.connect(`http://127.0.0.1:${h.port}`);
  const said: [number, number, string][] = [];
  const ends: Promise<string>[] = [];
  const ask = () => {
    const stream = session.request({
      ':method': 'POST',
      ':path': put.path,
      'content-type': 'application/grpc',
      te: 'trailers',
    });
    stream.end(frameOf(pb.PutRequest.encode(request).finish()));
    stream.resume();
    ends.push(
      new Promise((resolve, reject) => {
        stream.on('trailers', (trailers) => resolve(String(trailers['grpc-status'])));
        stream.on('error', reject);
      }),
    );
  };
  session.on('goaway', (code, last, data) => said.push([code, last ?? 0, String(data ?? '')]));
  const closed = new Promise((resolve) => session.once('close', resolve));
  ask();
  await until(() => said.length === 2);
  expect(said[0]).toEqual([0, 2 ** 31 - 1, 'max_age']);
  expect(said[1]).toEqual([0, 1, '']);
  await until(() => releases.length === 1);
  releases[0]!();
  expect(await Promise.all(ends)).toEqual(['0']);
  await closed;
  await until(() => h!.server.stats.connections === 0);
});

test('clients do not notice that connections are closed', async () => {
  const { harness, aging } = await startAging();
  const client = harness.client();
  const calls = [0, 0, 0, 0];
  let closed = 0;
  // A client repeats a refused call only once, so each call may meet only one closing connection.
  const worker = async (index: number): Promise<void> => {
    while (closed < 10) {
      await call(client, put, request);
      calls[index]!++;
      if (closed === aging.length || calls.some((count) => count < 5)) continue;
      calls.fill(0);
      aging[closed++]!();
    }
  };
  await Promise.all([...calls.keys()].map(worker));
});

test('calls end after the grace period', async () => {
  const { harness, aging, graces } = await startAging();
  harness.backend.gate = () => new Promise(() => {});
  const pending = call(harness.client(), put, request);
  pending.catch(() => {});
  await until(() => harness.server.stats.calls === 1);
  aging[0]!();
  expect(harness.server.stats.calls).toBe(1);
  graces[0]!();
  await expect(pending).rejects.toMatchObject({
    code: Code.UNAVAILABLE,
    details: 'etcdserver: the connection is older than --max-connection-age',
  });
  await until(() => h!.server.stats.connections === 0);
});

test('an old connection stays as long as it has a watch', async () => {
  const { harness, aging, graces } = await startAging();
  const { stream, create } = openWatch(harness.client());
  stream.on('error', () => {});
  create({ key: Buffer.from('a') });
  await until(() => harness.server.stats.calls === 1);
  aging[0]!();
  expect([harness.server.stats.calls, graces.length]).toEqual([1, 0]);
  stream.cancel();
  await until(() => harness.server.stats.calls === 0);
  aging[1]!();
  await until(() => harness.server.stats.connections === 0);
});
