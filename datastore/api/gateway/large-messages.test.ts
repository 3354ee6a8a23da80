/** Large messages of streams, from the Watch service to a response that takes nothing until it is drained. */
import { EventEmitter } from 'node:events';
import { expect, test } from '@jest/globals';
import { errStopped } from '../../base/errors.ts';
import { limits } from '../../base/limits.ts';
import { silent } from '../../host/log.ts';
import { TimeSlices } from '../../host/time-slices.ts';
import { SimRandom } from '../../testing/sim-random.ts';
import { createWatchHub } from '../../watch/hub.ts';
import { FakeHistory, StepClock } from '../../watch/testing.ts';
import type { Backend } from '../backend.ts';
import { serviceContext } from '../context.ts';
import type { Method } from '../grpc/types.ts';
import type { HttpResponse } from '../http/types.ts';
import { MemoryBudget } from '../memory-budget.ts';
import { watchService } from '../services/watch.ts';
import { GatewayCall } from './call.ts';
import { methodDescriptor } from './json-fields.ts';
import { requestBytes } from './json-request.ts';

class SlowResponse extends EventEmitter {
  readonly chunks: string[] = [];
  /** Node would convert a string in one step. */
  longestString = 0;
  ended = false;

  setHeader(): void {}
  write(chunk: string | Buffer): boolean {
    if (this.ended) throw new Error('written after the end');
    if (typeof chunk === 'string') this.longestString = Math.max(this.longestString, chunk.length);
    this.chunks.push(chunk.toString());
    return false;
  }
  end(): void {
    this.ended = true;
  }
}

function watchAll() {
  const clock = new StepClock();
  const history = new FakeHistory();
  const slices = new TimeSlices(clock);
  const budget = new MemoryBudget(limits.client_memory_bytes, silent, clock);
  const backend = {
    watch: createWatchHub({ clock, random: new SimRandom(1) }, history, () => 'ok'),
    cluster: { clusterId: 1n, memberId: 1n },
    auth: { enabled: false, onChange: () => () => {} },
  } as unknown as Backend;
  const versions = { etcd: '', cluster: '', edgestore: '' };
  const context = serviceContext(backend, versions, limits.request_bytes, slices, budget);
  const method = watchService(context)[0] as Method & { type: 'bidi_stream' };
  const { input, output } = methodDescriptor('etcdserverpb.Watch/Watch');
  const response = new SlowResponse();
  const call = new GatewayCall({
    method,
    metadata: {},
    client: {} as GatewayCall['client'],
    response: response as unknown as HttpResponse,
    schema: output,
    slices,
    memory: budget.open('', () => {}),
    soon: (fn) => clock.soon(fn),
    onEnded: () => {},
    onUnexpected: () => {},
  });
  method.handle(call).message(requestBytes(input, '{"create_request":{"key":"AA==","range_end":"AA=="}}'));
  response.emit('drain');
  response.chunks.length = 0;
  return {
    call,
    clock,
    response,
    write(...revisions: Parameters<FakeHistory['write']>[0][]): void {
      for (const writes of revisions) history.write(writes);
      history.show();
    },
    /** Lets the client read until nothing more comes. @returns the number of events, or the error, by line */
    read(): unknown[] {
      for (let count = -1; count < response.chunks.length; clock.settle()) {
        clock.settle();
        count = response.chunks.length;
        response.emit('drain');
      }
      const lines = response.chunks.join('').split('\n').slice(0, -1);
      return lines.map((line) => {
        const { result, error } = JSON.parse(line) as { result?: { events: unknown[] }; error?: unknown };
        return result?.events.length ?? error;
      });
    },
  };
}

const puts = (count: number, size: number) =>
  Array.from({ length: count }, (_, i) => ({ key: `k${i}`, size }));

test('the text of a large message is converted to bytes in slices, too', () => {
  const { response, write, read } = watchAll();
  write(puts(20_000, 10));
  expect(read()).toEqual([20_000]);
  expect(response.longestString).toBeLessThan(1_000);
});

test('a watch continues after a message that was encoded in slices', () => {
  const { call, write, read } = watchAll();
  write(puts(5, 1_048_576));
  expect(read()).toEqual([5]);
  expect([call.bufferedBytes, call.memory.unreadBytes]).toEqual([0, 0]);
  write(puts(1, 1));
  expect(read()).toEqual([5, 1]);
});

test('a large message is converted to JSON in parts, as the client takes them', () => {
  const { call, clock, response, write, read } = watchAll();
  write(puts(12, 1_048_576));
  clock.settle();
  expect(response.chunks.join('').length).toBeLessThan(6 * 1_048_576);
  expect(call.memory.unreadBytes).toBeGreaterThan(12 * 1_048_576);
  expect(read()).toEqual([12]);
  expect([call.bufferedBytes, call.memory.unreadBytes]).toEqual([0, 0]);
});

test('what follows a large message waits for it, and one large value is still one chunk', () => {
  const { call, response, write, read } = watchAll();
  write(puts(1, 900_000));
  write(puts(2, 1));
  call.end(errStopped());
  expect(response.ended).toBe(false);
  expect(read()).toMatchObject([1, 2, { code: errStopped().code }]);
  expect([response.chunks.length, response.ended]).toEqual([3, true]);
});

test('a message as large as two of the largest values, as with prev_kv, is one chunk', () => {
  const { response, write, read } = watchAll();
  write(puts(2, limits.request_bytes));
  expect(read()).toEqual([2]);
  expect(response.chunks.length).toBe(1);
});
