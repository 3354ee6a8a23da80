/** Requests that follow each other in one JSON body, as a web page can send them without end. */
import { EventEmitter } from 'node:events';
import { expect, test } from '@jest/globals';
import { silent } from '../../host/log.ts';
import { nodeClock } from '../../host/node-clock.ts';
import { limits } from '../../base/limits.ts';
import { frameOf } from '../codec/grpc-frame.ts';
import { WatchResponse } from '../generated/etcdserverpb/rpc.ts';
import { type Method, type StreamCall, unobserved } from '../grpc/types.ts';
import type { HttpRequest, HttpResponse } from '../http/types.ts';
import { Overload } from '../overload.ts';
import { until } from '../testing/harness.ts';
import { gateway } from './gateway.ts';

class FakeRequest extends EventEmitter {
  readonly method = 'POST';
  readonly headers = {};
  readonly socket = new EventEmitter();
  paused = false;

  pause(): void {
    this.paused = true;
  }
  resume(): void {
    this.paused = false;
  }
}

class FakeResponse extends EventEmitter {
  full = false;

  setHeader(): void {}
  write(): boolean {
    return !this.full;
  }
  end(): void {}
}

/** Serves a stream with a response of 100 KB to each request. */
function serve() {
  const request = new FakeRequest();
  const response = new FakeResponse();
  const served = { requests: 0, ended: false, call: null as StreamCall | null };
  const reason = 'r'.repeat(100_000);
  const frame = frameOf(WatchResponse.encode(WatchResponse.fromPartial({ cancel_reason: reason })).finish());
  const method: Method = {
    service: 'etcdserverpb.Watch',
    name: 'Watch',
    type: 'bidi_stream',
    handle: (call) => {
      served.call = call;
      return {
        message: () => {
          served.requests++;
          call.send(frame);
        },
        end: () => void (served.ended = true),
      };
    },
  };
  const memory = new Overload(limits.client_memory_bytes, nodeClock, silent);
  gateway({
    methods: [method],
    clock: nodeClock,
    log: silent,
    observer: unobserved,
    refusal: () => null,
    messageBytesMax: 1_000_000,
    overload: memory,
    pending: new Set(),
  })(
    request as unknown as HttpRequest,
    response as unknown as HttpResponse,
    new URL('http://localhost/v3/watch'),
  );
  return { request, response, served, memory };
}

test('no more of the body is read while requests wait for their turn', async () => {
  const { request, served } = serve();
  request.emit('data', Buffer.from('{}'.repeat(100)));
  expect(served.requests).toBe(limits.messages_per_turn);
  expect(request.paused).toBe(true);
  // Part of what was on its way.
  request.emit('data', Buffer.from('{}{}'));
  request.emit('end');
  await until(() => served.ended);
  expect(served.requests).toBe(102);
  expect(request.paused).toBe(false);
});

test('requests wait while the client does not read the responses', async () => {
  const { request, response, served } = serve();
  response.full = true;
  request.emit('data', Buffer.from('{}'.repeat(100)));
  await until(() => served.call!.bufferedBytes > limits.watch_buffer_bytes);
  await new Promise<void>((resolve) => nodeClock.after(20, resolve));
  expect(served.requests).toBe(Math.ceil(limits.watch_buffer_bytes / 100_000));
  expect(request.paused).toBe(true);
  response.full = false;
  response.emit('drain');
  await until(() => served.requests === 100);
  expect(served.call!.bufferedBytes).toBe(0);
});

test('a client that has read everything is not waited for', () => {
  const { request, response, served } = serve();
  response.full = true;
  request.emit('data', Buffer.from('{}'));
  expect(served.call!.bufferedBytes).toBeGreaterThan(100_000);
  response.emit('drain');
  expect(served.call!.bufferedBytes).toBe(0);
});

test('waiting requests count as memory until the client is gone', async () => {
  const { request, response, served, memory } = serve();
  response.full = true;
  request.emit('data', Buffer.from('{}'.repeat(11)));
  await until(() => served.requests === 11);
  request.emit('data', Buffer.from(`{"unknown":"${'x'.repeat(500_000)}"}`));
  expect(memory.usedBytes).toBeGreaterThan(500_000);
  response.emit('close');
  expect(memory.usedBytes).toBe(0);
});
