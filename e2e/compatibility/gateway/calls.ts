/** The calls that both servers get, in this order. */
import type { Call, Conversation } from './client.ts';

export const b64 = (text: string): string => Buffer.from(text).toString('base64');
export const v3 = (path: string, body?: unknown, more: Partial<Call> = {}): Call => ({
  path: `/v3/${path}`,
  body,
  ...more,
});
export const get = (path: string, method = 'GET'): Call => ({ path, method });
const [a, b, z, all] = [b64('a'), b64('b'), b64('z'), b64('\0')];
const everything = { key: all, range_end: all };

const keys: Call[] = [
  v3('kv/put', { key: a, value: b64('1') }),
  v3('kv/put', { key: a, value: b64('2'), prev_kv: true }),
  v3('kv/put', { key: b }),
  v3('kv/put', { key: a, ignore_value: true, prevKv: true }),
  v3('kv/put', { key: z, ignore_value: true }),
  v3('kv/put', { key: a, value: a, ignore_value: true }),
  v3('kv/put', { key: a, lease: 9 }),
  v3('kv/put', { key: b64('large'), value: b64('x'.repeat(1_200_000)) }),
  v3('kv/put', { key: a, value: b64('x'.repeat(1_600_000)) }),
  v3('kv/put', { key: a, value: b64('x'.repeat(2_200_000)) }),
  v3('kv/range', everything),
  v3('kv/deleterange', { key: b64('large'), prev_kv: true }),
  v3('kv/deleterange', { key: z }),
  v3('kv/range', { key: z }),
  v3('kv/range', { ...everything, limit: 1, keys_only: true }),
  v3('kv/range', { ...everything, count_only: true, serializable: true }),
  v3('kv/range', { key: a, revision: 2 }),
  v3('kv/range', { key: a, revision: 99 }),
  v3('kv/txn', {
    compare: [{ key: a, target: 'VALUE', result: 'EQUAL', value: b64('2') }],
    success: [{ requestPut: { key: z } }, { request_txn: { success: [{ request_range: { key: a } }] } }],
  }),
  v3('kv/txn', {
    compare: [{ key: a, target: 'CREATE', createRevision: '0' }],
    failure: [{ request_delete_range: { key: z } }],
  }),
  v3('kv/txn', { success: [{ request_put: { key: a } }, { request_put: { key: a } }] }),
  v3('kv/txn', { success: [{}] }),
  v3('kv/txn', { success: Array(129).fill({ request_range: { key: a } }) }),
  v3('kv/compaction', { revision: 3, physical: true }),
  v3('kv/compaction', { revision: 3 }),
  v3('kv/range', { key: a, revision: 2 }),
  ...['put', 'range', 'deleterange', 'txn'].map((name) => v3(`kv/${name}`, {})),
];

const spellings: Call[] = [
  { key: a, rangeEnd: z, sortOrder: 'DESCEND', sortTarget: 'KEY', keysOnly: true, minModRevision: '1' },
  { key: a, range_end: z, sort_order: 2, sort_target: 3 },
  ...['descend', 'NO_SUCH', '2', 9, 1.5, null, true].map((order) => ({ ...everything, sort_order: order })),
  ...[
    '1',
    '-1',
    '1.0',
    '1e0',
    1.5,
    '',
    ' 1',
    '+1',
    '01',
    '0x1',
    'one',
    true,
    null,
    [1],
    '9223372036854775808',
  ].map((limit) => ({ ...everything, limit })),
  ...['1.0', '1e0', '9223372036854775807', '1e30'].map(
    (limit) => `{"key":"AA==","range_end":"AA==","limit":${limit}}`,
  ),
  ...['YQ', 'Y\r\nQ\r\n==', 'Y Q==', 'a', 'not base64!', 'YQ==YQ==', '', 97, null].map((key) => ({ key })),
  ...['true', 1, null].map((flag) => ({ key: a, keys_only: flag })),
  { key: a, unknown: { nested: [1, null] }, Key: b, KEY: b },
  { key: a, range_end: z, rangeEnd: z },
  ...[
    '',
    ' \n',
    'null',
    '[]',
    '5',
    '"a"',
    '{',
    '}',
    '{"key":"YQ==",}',
    "{'key':'YQ=='}",
    '{key:"YQ=="}',
    'key=YQ%3D%3D',
  ],
  ...[
    `\r\n {\r\n\t"key" : "\\u0059Q\\u003d\\u003d"\r\n}\r\n`,
    '{"key":"YQ=="}{"key":"Yg=="}',
    '{"key":"YQ=="} rest',
    '{"key":"YQ=="}}',
    '\uFEFF{"key":"YQ=="}',
  ],
].map((body) => v3('kv/range', body));

const moreSpellings: Call[] = [
  v3('kv/put', { key: '-_-_', value: '__8' }),
  v3('kv/range', { key: '+/+/' }),
  v3('kv/put', '{"key":"YQ=="} and {the rest'),
  v3('kv/txn', { compare: null, success: [], failure: null }),
  v3('kv/txn', { success: { request_range: { key: a } } }),
  v3('kv/txn', { success: [null] }),
  v3('kv/txn', { success: [{ request_put: null, request_range: { key: a } }] }),
  v3('kv/txn', { compare: [{ key: a, version: 1, value: a }] }),
  v3('kv/txn', { compare: [{ key: z, target: 'MOD' }] }),
  v3('lease/grant', { ttl: 600, id: 3, ID: 4 }),
  v3('lease/revoke', { ID: 4 }),
];

const http: Call[] = [
  { path: '/v3beta/kv/range', body: { key: a } },
  { path: '/v3/kv/range?limit=1&key=Yg==', body: everything },
  ...['/v3alpha/kv/range', '/v3/kv/range/', '/v3/KV/range', '/v3/kv', '/v3/', '/v2/keys', '/'].map(
    (path) => ({ path, body: {} }),
  ),
  ...['/v3//kv/range', '//v3/kv/range', '//version?a=b'].map((path) => ({ path, body: { key: a } })),
  ...['GET', 'HEAD', 'PUT', 'DELETE', 'PATCH', 'OPTIONS'].map((method) => get('/v3/kv/range', method)),
  get('/v3/nothing'),
  ...['application/json; charset=utf-8', 'application/x-www-form-urlencoded', 'text/plain'].map((type) =>
    v3('kv/range', { key: a }, { headers: { 'content-type': type, accept: 'text/html' } }),
  ),
  ...[
    { origin: 'https://app.test' },
    { 'transfer-encoding': 'chunked' },
    { expect: '100-continue' },
    { 'accept-encoding': 'gzip' },
    { connection: 'Upgrade, HTTP2-Settings', upgrade: 'h2c', 'http2-settings': '' },
    { 'grpc-metadata-hasleader': 'true' },
    { 'grpc-timeout': '20S' },
    { 'grpc-timeout': 'soon' },
    { authorization: 'unused' },
  ].map((headers) => v3('kv/range', { key: a }, { headers })),
  ...[
    '/livez',
    '/livez?verbose',
    '/readyz',
    '/readyz/data_corruption',
    '/readyz/nothing',
    '/health/',
    '/version/',
  ].map((path) => get(path)),
  ...['/version', '/health', '/livez', '/readyz'].flatMap((path) =>
    ['POST', 'OPTIONS'].map((method) => get(path, method)),
  ),
];

const LARGE_ID = '7587869134178284801';
const leases: Call[] = [
  v3('lease/grant', { ID: 1, TTL: 600 }),
  v3('lease/grant', `{"ID":${LARGE_ID},"TTL":"900"}`),
  v3('lease/grant', { ID: 1, TTL: 600 }),
  v3('lease/grant', { ID: 2, TTL: '9000000001' }),
  v3('kv/put', { key: b, lease: LARGE_ID }),
  v3('kv/range', { key: b }),
  v3('lease/timetolive', { ID: LARGE_ID, keys: true }),
  v3('kv/lease/timetolive', { ID: 9 }),
  v3('lease/leases'),
  v3('kv/lease/leases', {}),
  v3('lease/keepalive', { ID: 1 }),
  v3('lease/keepalive', '{"ID":1}\n{"ID":9}\n'),
  v3('lease/keepalive'),
  v3('kv/lease/revoke', { ID: LARGE_ID }),
  v3('lease/revoke', { ID: 9 }),
];

const history = { ...everything, start_revision: 3 };
const watches: Call[] = [
  v3('watch', { create_request: { key: a } }, { lines: 1 }),
  v3('watch', { createRequest: { key: b, startRevision: '4', prevKv: true, watchId: 7 } }, { lines: 2 }),
  v3('watch', { create_request: { ...history, filters: ['NOPUT'] } }, { lines: 2 }),
  v3('watch', { create_request: { key: b, start_revision: 3, filters: [1] } }, { lines: 2 }),
  v3('watch', { create_request: { key: a, start_revision: 1 } }, { lines: 2 }),
  v3('watch', { create_request: { key: z, range_end: a } }, { lines: 1 }),
];

const name = b64('queue');
const leader = { name, key: b64('queue/1'), lease: 1 };
const coordination: Call[] = [
  v3('lock/lock', { name, lease: 1 }),
  v3('lock/unlock', { key: leader.key }),
  v3('lock/lock', { name, lease: 9 }),
  v3('lock/unlock', {}),
  v3('election/leader', { name }),
  v3('election/campaign', { name, lease: 1, value: a }),
  v3('election/leader', { name }),
  v3('election/observe', { name }, { lines: 1 }),
  v3('election/observe', '{'),
  v3('election/proclaim', { leader: { ...leader, rev: 1 }, value: b }),
  v3('election/proclaim', {}),
  v3('election/resign', { leader: { ...leader, rev: 1 } }),
  v3('election/resign', {}),
];

const maintenance: Call[] = [
  v3('cluster/member/list'),
  v3('cluster/member/remove', { ID: 1 }),
  v3('cluster/member/update', { ID: 1, peerURLs: ['http://127.0.0.1:1'] }),
  v3('cluster/member/promote', { ID: 1 }),
  v3('cluster/member/add', { peerURLs: ['nonsense'] }),
  v3('maintenance/status'),
  v3('maintenance/hash'),
  v3('maintenance/hashkv', { revision: 4 }),
  v3('maintenance/hashkv', { revision: 999 }),
  v3('maintenance/defragment'),
  v3('maintenance/transfer-leadership', { targetID: '18446744073709551615' }),
  v3('maintenance/downgrade', { action: 'VALIDATE', version: 'x' }),
  v3('maintenance/alarm', { action: 'ACTIVATE', alarm: 'NOSPACE' }),
  v3('maintenance/alarm', { action: 'GET' }),
  v3('kv/put', { key: a }),
  get('/health'),
  v3('maintenance/alarm', { action: 'DEACTIVATE', alarm: 'NOSPACE' }),
];

export const withoutUsers: Call[] = [
  ...keys,
  ...spellings,
  ...moreSpellings,
  ...http,
  ...leases,
  ...watches,
  ...coordination,
  ...maintenance,
  v3('kv/put', { key: b64('last'), value: b64('x'.repeat(1_200_000)) }),
];

export const conversations: Conversation[] = [
  {
    path: '/v3/watch',
    steps: [
      [{ create_request: { key: b, start_revision: 4 } }, 2],
      [Buffer.from(JSON.stringify({ create_request: { key: a, watch_id: 5 } })), 1],
      [{ cancel_request: { watch_id: 5 } }, 1],
    ],
  },
  {
    path: '/v3beta/watch?method=GET',
    steps: [[{ create_request: { key: b64('last'), start_revision: 3 } }, 2]],
  },
  {
    path: '/v3/watch',
    steps: [
      ['{"create_request":', 0],
      ['{"key":"YQ=="}}', 1],
    ],
    headers: { origin: 'https://app.test' },
  },
  {
    path: '/v3/lease/keepalive',
    steps: [
      [{ ID: 1 }, 1],
      ['{"ID":9}{"ID":1}', 2],
    ],
  },
  { path: '/v3/kv/range', steps: [['nonsense', 1]] },
  { path: '/v3/nothing', steps: [[null, 1]] },
];

export const alice = { name: 'älice', password: 'pässword "1"' };
export const enablingUsers: Call[] = [
  v3('auth/status'),
  v3('auth/authenticate', alice),
  v3('auth/enable'),
  v3('auth/user/add', { name: 'root', password: 'root' }),
  v3('auth/user/add', alice),
  v3('auth/user/add', alice),
  v3('auth/user/add', { name: 'machine', options: { noPassword: true } }),
  ...['root', 'reader', ''].map((role) => v3('auth/role/add', { name: role })),
  v3('auth/role/grant', { name: 'reader', perm: { key: a } }),
  v3('auth/role/grant', { name: 'reader', perm: { permType: 'READWRITE', key: b, rangeEnd: z } }),
  v3('auth/role/get', { role: 'reader' }),
  v3('auth/role/revoke', { role: 'reader', key: b, range_end: z }),
  v3('auth/role/delete', { role: 'nobody' }),
  v3('auth/role/list'),
  v3('auth/user/grant', { user: 'root', role: 'root' }),
  v3('auth/user/grant', { user: alice.name, role: 'reader' }),
  v3('auth/user/revoke', { name: 'machine', role: 'reader' }),
  v3('auth/user/changepw', { name: 'root', password: 'secret' }),
  v3('auth/user/get', { name: alice.name }),
  v3('auth/user/delete', { name: 'machine' }),
  v3('auth/user/list'),
  v3('auth/enable'),
  v3('auth/authenticate', alice),
  v3('auth/authenticate', { ...alice, password: 'wrong' }),
  v3('kv/range', { key: a }),
  v3('kv/range', { key: a }, { headers: { authorization: 'wrong.1' } }),
  v3('watch', { create_request: { key: a } }, { lines: 1 }),
  v3('maintenance/snapshot'),
  get('/readyz'),
];

/** For the token of Alice. */
export const callsWith = (token: string): Call[] => [
  ...[{ authorization: token }, { authorization: `Bearer ${token}` }, { 'grpc-metadata-token': token }].map(
    (headers) => v3('kv/range', { key: a }, { headers }),
  ),
  v3('kv/range', { key: a }, { headers: { cookie: `token=${token}` } }),
  ...['kv/put', 'auth/user/list', 'auth/disable', 'maintenance/snapshot'].map((path) =>
    v3(path, { key: a }, { headers: { authorization: token } }),
  ),
  v3('watch', { create_request: { key: z } }, { headers: { authorization: token }, lines: 1 }),
];

export const conversationsWith = (token: string): Conversation[] =>
  [
    {},
    { protocols: ['Bearer', token] },
    { protocols: ['Bearer', 'wrong.1'] },
    { headers: { cookie: `a=b; token=${token}` } },
  ].map((credentials) => ({
    path: '/v3/watch',
    steps: [
      [{ create_request: { key: a } }, 1],
      [{ create_request: { key: z } }, 1],
    ],
    ...credentials,
  }));
