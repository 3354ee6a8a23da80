import { afterEach, beforeEach, describe, expect, jest, test } from '@jest/globals';
import http from 'node:http';
import net from 'node:net';
import { text } from 'node:stream/consumers';
import { errUnavailable } from '../../base/errors.ts';
import { putRequest } from '../services/internal-requests.ts';
import { Harness, until } from '../testing/harness.ts';
import { LeaseGrantRequest, RangeRequest, TxnRequest } from '../generated/etcdserverpb/rpc.ts';
import { methodDescriptor } from '../descriptors.ts';
import { JsonReader, requestBytes } from './json-request.ts';

let h: Harness;
beforeEach(async () => {
  h = await Harness.start({ requestBytesMax: 100_000 });
});
afterEach(() => h.close());

const b64 = (text: string) => Buffer.from(text).toString('base64');
async function post(
  path: string,
  body: unknown,
  method = 'POST',
): Promise<{ status: number; json: unknown }> {
  const response = await fetch(`http://127.0.0.1:${h.port}${path}`, {
    method,
    ...(body === undefined ? {} : { body: typeof body === 'string' ? body : JSON.stringify(body) }),
  });
  return { status: response.status, json: JSON.parse(await response.text()) };
}

describe('unary', () => {
  test('bytes are base64, 64-bit integers are strings, zero values are omitted', async () => {
    expect(await post('/v3/kv/put', { key: b64('foo'), value: b64('bar') })).toEqual({
      status: 200,
      json: { header: { cluster_id: '14841639068965178418', member_id: '7', revision: '2', raft_term: '2' } },
    });
    expect((await post('/v3/kv/range', { key: b64('foo') })).json).toMatchObject({
      kvs: [{ key: b64('foo'), value: b64('bar'), create_revision: '2', mod_revision: '2', version: '1' }],
      count: '1',
    });
    // Also accepted: the old prefix, camel case, enums and 64-bit integers as numbers.
    expect(
      (
        await post('/v3beta/kv/range', {
          key: b64('a'),
          rangeEnd: b64('z'),
          sort_target: 3,
          sortOrder: 'DESCEND',
          limit: 5,
        })
      ).status,
    ).toBe(200);
  });

  test('a transaction', async () => {
    const { json } = await post('/v3/kv/txn', {
      compare: [{ key: b64('foo'), target: 'VERSION', version: '0' }],
      success: [{ request_put: { key: b64('foo'), value: b64('x') } }],
      failure: [{ request_range: { key: b64('foo') } }],
    });
    expect(json).toMatchObject({
      succeeded: true,
      responses: [{ response_put: { header: { revision: '2' } } }],
    });
  });

  test.each([
    ['/v3/kv/put', { key: b64('a'), lease: '9' }, 404, 5, 'etcdserver: requested lease not found'],
    ['/v3/kv/put', { key: 'not base64!' }, 400, 3, 'key'],
    ['/v3/lease/grant', { TTL: 1.5 }, 400, 3, 'TTL'],
    ['/v3/kv/put', { key: 12 }, 400, 3, 'key'],
    ['/v3/kv/put', '{"key":', 400, 3, 'unexpected EOF'],
    ['/v3/kv/put', '}', 400, 3, 'malformed JSON'],
    ['/v3/auth/authenticate', {}, 400, 9, 'etcdserver: authentication is not enabled'],
    ['/v3/cluster/member/promote', { ID: 1 }, 501, 12, 'MemberPromote is not supported'],
    ['/v3/kv/nope', {}, 404, 5, 'Not Found'],
    [
      '/v3/maintenance/downgrade',
      { action: 'VALIDATE', version: 'x' },
      400,
      3,
      'wrong downgrade target version format',
    ],
    ['/v3/maintenance/transfer-leadership', { targetID: '99' }, 400, 9, 'bad leader transferee'],
  ])('%s %j → %d', async (path, body, status, code, text) => {
    const response = await post(path, body);
    expect(response).toMatchObject({ status, json: { code, message: expect.stringContaining(text) } });
  });

  test.each([
    [110_000, 400, 3, 'etcdserver: request is too large'],
    [650_000, 429, 8, 'grpc: received message larger than max'],
    [900_000, 429, 8, 'grpc: received message larger than max'],
    [1_500_000, 429, 8, 'request is too large'],
  ])('a value of %d bytes → %d', async (bytes, status, code, text) => {
    expect(await post('/v3/kv/put', { key: b64('a'), value: b64('x'.repeat(bytes)) })).toMatchObject({
      status,
      json: { code, message: expect.stringContaining(text) },
    });
  });

  test('Grpc-Timeout ends a call that waits', async () => {
    h.backend.gate = () => new Promise(() => {});
    const options = { method: 'POST', body: '{"key":"YQ=="}', headers: { 'grpc-timeout': '10m' } };
    const response = await fetch(`http://127.0.0.1:${h.port}/v3/kv/put`, options);
    expect([response.status, await response.json()]).toEqual([
      504,
      { code: 4, message: 'context deadline exceeded' },
    ]);
  });

  test('only POST', async () => {
    expect(await post('/v3/kv/range', undefined, 'GET')).toEqual({
      status: 501,
      json: { code: 12, message: 'Method Not Allowed' },
    });
  });

  test('an empty body is an empty request', async () => {
    expect((await post('/v3/maintenance/status', '')).json).toMatchObject({
      version: '3.7.3',
      dbSize: String(h.backend.maintenance.status().dbSize),
      leader: '7',
      downgradeInfo: {},
    });
  });

  test('a replica that does not serve returns UNAVAILABLE', async () => {
    h.backend.serve(errUnavailable('draining'));
    expect(await post('/v3/kv/range', { key: b64('a') })).toEqual({
      status: 503,
      json: { code: 14, message: 'etcdserver: draining' },
    });
  });

  test('a disabled gateway', async () => {
    await h.close();
    h = await Harness.start({ gateway: false });
    const response = await fetch(`http://127.0.0.1:${h.port}/v3/kv/range`, { method: 'POST', body: '{}' });
    expect(response.status).toBe(404);
  });
});

describe('streams', () => {
  test('a large message is one line and one chunk, and the stream goes on after it', async () => {
    const chunks: string[] = [];
    const request = http.request({ host: '127.0.0.1', port: h.port, method: 'POST', path: '/v3/watch' });
    request.on('error', () => {}).write('{"create_request":{"key":"YQ==","prev_kv":true}}');
    const write = jest.spyOn(http.ServerResponse.prototype, 'write');
    request.on('response', (response) => response.on('data', (chunk) => chunks.push(String(chunk))));
    await until(() => chunks.length > 0);
    for (const bytes of [1_500_000, 1_500_000, 1])
      await h.backend.kv.put(putRequest('a', Buffer.alloc(bytes), 0n));
    await until(() => chunks.join('').split('\n').length === 5);
    expect(write.mock.calls.map(([line]) => line as string).join('|')).toBe(
      chunks.join('').replace(/\n(?!$)/g, '\n|'),
    );
    write.mockRestore();
    request.destroy();
  });

  function stream(path: string, body: string, finish: boolean) {
    const got: unknown[] = [];
    let rest = '';
    let ended = false;
    const request = http.request(
      { port: h.port, host: '127.0.0.1', path, method: 'POST', agent: false },
      (response) => {
        response.on('data', (chunk: Buffer) => {
          const lines = (rest + String(chunk)).split('\n');
          rest = lines.pop()!;
          for (const line of lines) got.push(JSON.parse(line));
        });
        response.on('end', () => (ended = true));
        response.on('error', () => {});
      },
    );
    request.on('error', () => {});
    request.write(body);
    if (finish) request.end();
    return { got, request, ended: () => ended };
  }

  test('watch: one result per line, and further requests in the same body', async () => {
    const { got, request } = stream(
      '/v3/watch',
      JSON.stringify({ create_request: { key: b64('foo') } }),
      false,
    );
    await until(() => got.length === 1);
    await post('/v3/kv/put', { key: b64('foo'), value: b64('bar') });
    await until(() => got.length === 2);
    expect(got).toMatchObject([
      { result: { created: true } },
      { result: { events: [{ kv: { key: b64('foo'), mod_revision: '2' } }] } },
    ]);
    request.write('{"create_request":{"key":"Zm9v","watch_id":"5"}}{"cancel_request":');
    await until(() => got.length === 3);
    request.write('{"watch_id":"5"}}');
    await until(() => got.length === 4);
    expect(got[3]).toMatchObject({ result: { canceled: true, watch_id: '5' } });
    request.destroy();
    await until(() => h.backend.streams.size === 0);
  });

  test('an error after the first result is a line', async () => {
    const { got, ended, request } = stream(
      '/v3/watch',
      JSON.stringify({ create_request: { key: b64('foo') } }),
      false,
    );
    await until(() => got.length === 1);
    request.write('{"create_request":5}');
    await until(ended);
    expect(got[1]).toMatchObject({
      error: { code: 3, message: expect.stringContaining('WatchCreateRequest') },
    });
  });

  test('lease keepalive ends after the last request', async () => {
    const { got, ended } = stream('/v3/lease/keepalive', '{"ID":"1"} {"ID":"2"}', true);
    await until(ended);
    expect(got).toMatchObject([{ result: { ID: '1' } }, { result: { ID: '2' } }]);
  });
});

describe('probes', () => {
  const text = async (path: string) => {
    const response = await fetch(`http://127.0.0.1:${h.port}${path}`);
    return [response.status, await response.text()];
  };
  test('healthy', async () => {
    expect(await text('/health')).toEqual([200, '{"health":"true","reason":""}']);
    expect(await text('/readyz?verbose')).toEqual([
      200,
      '[+]data_corruption ok\n[+]serializable_read ok\n[+]linearizable_read ok\n' +
        '[+]non_learner ok\n[+]disk_space ok\n[+]certificates ok\n[+]withdrawal ok\nok\n',
    ]);
    expect(await text('/livez')).toEqual([200, 'ok\n']);
    expect(await text('/readyz/data_corruption')).toEqual([200, 'ok\n']);
  });
  test('alarms', async () => {
    await h.backend.maintenance.activate({ memberId: 0n, type: 'CORRUPT' });
    expect(await text('/health')).toEqual([503, '{"health":"false","reason":"ALARM CORRUPT"}\n']);
    expect((await text('/health?exclude=CORRUPT'))[0]).toBe(200);
    expect((await text('/readyz'))[0]).toBe(503);
    expect((await text('/readyz?exclude=data_corruption'))[0]).toBe(200);
    expect((await text('/livez'))[0]).toBe(200);
  });
  test('a replica that does not serve is alive but not ready', async () => {
    h.backend.serve(errUnavailable('catching up'));
    expect((await text('/readyz'))[0]).toBe(503);
    expect((await text('/health'))[0]).toBe(503);
    expect((await text('/livez'))[0]).toBe(200);
  });
});

const watchReader = (): JsonReader =>
  new JsonReader(methodDescriptor('etcdserverpb.Watch/Watch').input, true, { messageBytesMax: 1_000_000 });

function push(reader: JsonReader, text: string): Buffer[] {
  const messages = [];
  reader.append(Buffer.from(text));
  for (let message; (message = reader.next(false)) !== null;) messages.push(message);
  return messages;
}

test('objects may be split anywhere, with brackets and quotes in strings', () => {
  const wire = ['{"a":"}\\"{"}', '{"b":[1,{"c":2}],"progress_request":{}}', '{}'].join(' \n');
  for (let at = 0; at <= wire.length; at++) {
    const reader = watchReader();
    const messages = [wire.slice(0, at), wire.slice(at)].flatMap((part) => push(reader, part));
    expect(messages.map((message) => message.toString('hex'))).toEqual(['', '1a00', '']);
    expect(reader.next(true)).toBeNull();
  }
});

test('an object that arrives byte by byte is not copied for each byte', () => {
  const reader = watchReader();
  push(reader, `{"key":"${'A'.repeat(100_000)}`);
  const copy = jest.spyOn(Buffer.prototype, 'copy');
  try {
    for (let i = 0; i < 1_000; i++) push(reader, 'A');
    expect(copy.mock.contexts.filter((buffer) => (buffer as Buffer).length > 1).length).toBe(1);
  } finally {
    copy.mockRestore();
  }
  expect(push(reader, '"}')).toHaveLength(1);
});

test('a request with too many values is refused before it is parsed, and each request counts alone', () => {
  expect(() => push(watchReader(), `{"a":[${'{},'.repeat(100_000)}`)).toThrow('too many values');
  expect(push(watchReader(), `{"a":[${'1,'.repeat(9_000)}1]}`.repeat(3))).toHaveLength(3);
});

test.each([
  ['strings', `{"unknown":[${'""'.repeat(300_000)}]}`],
  ['digits', `{"cancel_request":{"watch_id":${'9'.repeat(300_000)}}}`],
])('a request with %s without end is refused', (_, text) => {
  expect(() => push(watchReader(), text)).toThrow(/malformed|an integer/);
});

describe('requests from JSON', () => {
  const grant = methodDescriptor('etcdserverpb.Lease/LeaseGrant').input;

  test.each([
    ['{"ID":7587869134178284800,"TTL":60}', 7587869134178284800n],
    ['{"ID":"7587869134178284801","TTL":"60"}', 7587869134178284801n],
    ['{"ID":-9223372036854775808,"TTL":6e1}', -9223372036854775808n],
  ])('64-bit integers are exact: %s', (text, id) => {
    expect(LeaseGrantRequest.decode(requestBytes(grant, text))).toMatchObject({ ID: id, TTL: 60n });
  });

  test('a 64-bit integer out of range is refused', () => {
    expect(() => requestBytes(grant, '{"ID":9223372036854775808}')).toThrow('ID');
  });

  test('unknown fields are ignored, as in etcd', () => {
    const range = methodDescriptor('etcdserverpb.KV/Range').input;
    const request = RangeRequest.decode(requestBytes(range, '{"key":"YQ","bogus":{"x":[1]},"limit":null}'));
    expect(request.key.toString()).toBe('a');
  });

  test('unknown names of an enum are ignored, as in etcd', () => {
    const txn = methodDescriptor('etcdserverpb.KV/Txn').input;
    const request = TxnRequest.decode(requestBytes(txn, '{"compare":[{"result":"X","target":"MOD"}]}'));
    expect(request.compare).toMatchObject([{ result: 0, target: 2 }]);
  });

  test('numbers that are a part of a text or a fraction stay as they are', () => {
    const range = methodDescriptor('etcdserverpb.KV/Range').input;
    const long = '12345678901234567890';
    const unknown = `"a":"\\\\","b":"\\"${long}","c":[1.${long},1e-${long}]`;
    const text = `{${unknown},"key":"${long}","limit":9007199254740993}`;
    const request = RangeRequest.decode(requestBytes(range, text));
    expect(request.key).toEqual(Buffer.from(long, 'base64'));
    expect(request.limit).toBe(9007199254740993n);
  });
});

describe('a client that closes its side after its requests', () => {
  const request = (path: string, body: string) =>
    `POST /v3/${path} HTTP/1.1\r\nHost: localhost\r\nContent-Length: ${body.length}\r\n\r\n${body}`;
  const answerTo = (requests: string) => text(net.connect(h.port, '127.0.0.1').end(requests));
  const cancelled = '{"code":1,"message":"context canceled"}';

  test('is told that the calls which wait are cancelled, as by etcd', async () => {
    h.backend.gate = () => new Promise(() => {});
    const answer = await answerTo(request('kv/put', '{"key":"dw=="}').repeat(3));
    expect(answer.match(/HTTP\/1.1 \d+/g)).toEqual(Array(3).fill('HTTP/1.1 499'));
    expect(answer.split(cancelled)).toHaveLength(4);
  });

  test('gets all of a response that is sent in parts', async () => {
    const value = b64('x'.repeat(90_000));
    for (let i = 0; i < 15; i++) await post('/v3/kv/put', { key: b64(`k${i}`), value });
    const answer = await answerTo(request('kv/range', `{"key":"${b64('k')}","range_end":"${b64('l')}"}`));
    expect(answer.slice(-30)).toMatch(/}\r\n0\r\n\r\n$/);
  });

  test('is told that its watch is cancelled', async () => {
    expect(await answerTo(request('watch', '{"create_request":{"key":"dw=="}}'))).toContain(cancelled);
  });
});
