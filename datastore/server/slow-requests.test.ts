import { expect, test } from '@jest/globals';
import { unobserved } from '../api/grpc/types.ts';
import { silent } from '../host/log.ts';
import { loggingSlowRequests } from './slow-requests.ts';

test('slow requests are logged, at most one a second, but not streams and locks', () => {
  let nowMs = 0;
  const lines: unknown[] = [];
  const log = { ...silent, warn: (_: string, fields?: unknown) => void lines.push(fields) };
  const observer = loggingSlowRequests(unobserved, 300, { monotonicMs: () => nowMs }, log);
  const put = { service: 'etcdserverpb.KV', name: 'Put', type: 'unary' } as const;
  observer.handled(put, 0, 0.3);
  observer.handled({ service: 'v3lockpb.Lock', name: 'Lock', type: 'unary' }, 0, 9);
  observer.handled({ service: 'etcdserverpb.Watch', name: 'Watch', type: 'bidi_stream' }, 0, 9);
  observer.handled(put, 0, 0.4, { address: '10.0.0.1:5', commonName: null });
  observer.handled(put, 0, 0.5);
  nowMs += 1_000;
  observer.handled(put, 4, 0.6);
  expect(lines).toEqual([
    { method: '/etcdserverpb.KV/Put', tookMs: 400, remote: '10.0.0.1:5', code: 0, notLogged: 0 },
    { method: '/etcdserverpb.KV/Put', tookMs: 600, code: 4, notLogged: 1 },
  ]);
});
