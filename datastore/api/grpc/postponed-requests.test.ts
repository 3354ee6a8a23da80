import { expect, test } from '@jest/globals';
import { silent } from '../../host/log.ts';
import { nodeClock } from '../../host/node-clock.ts';
import { frameOf } from '../codec/grpc-frame.ts';
import type { Http2Stream } from '../http2/stream.ts';
import { MemoryBudget } from '../memory-budget.ts';
import { unlimitedTurns } from '../testing/turns.ts';
import { type CallEnvironment, GrpcCall } from './call.ts';
import type { Method } from './types.ts';

test('a request that waits for unread responses does not keep the chunk that it came in', () => {
  const env = { messageBytesMax: 100, monotonicMs: () => 0, pending() {}, received() {} };
  let drained = (): void => {};
  const stream = { bufferedBytes: Infinity, onDrain: (fn: () => void) => (drained = fn), resume() {} };
  const keptBytes: number[] = [];
  const method: Method = {
    service: 'etcdserverpb.Watch',
    name: 'Watch',
    type: 'bidi_stream',
    handle: () => ({ message: (bytes) => void keptBytes.push(bytes.buffer.byteLength), end() {} }),
  };
  const call = new GrpcCall(
    env as unknown as CallEnvironment,
    stream as unknown as Http2Stream,
    method,
    {},
    { address: '@', commonName: null },
    new MemoryBudget(1_000_000, silent, nodeClock).open('', () => {}),
    unlimitedTurns().queueOf({}),
  );
  call.start(null);
  const frame = frameOf(Buffer.from('x'));
  call.data(Buffer.alloc(65_536, frame).subarray(0, frame.length));
  stream.bufferedBytes = 0;
  drained();
  expect(keptBytes).toEqual([frame.length]);
});
