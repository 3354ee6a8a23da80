/** Compares the JSON gateway's responses on all its routes, field by field, with fixed requests. */
import { fetch } from '../../support/fetch.ts';
import { difference, type Plain } from './plain.ts';

type Json = Readonly<Record<string, unknown>>;

const base64 = (text: string): string => Buffer.from(text).toString('base64');
const key = (text: string, more: Json = {}): Json => ({ key: base64(text), ...more });
const a = key('a');
const LEASE = '7587869999999999998';
const range_end = base64('b');
const perm = { permType: 'READWRITE', ...a, range_end };
const leader = { name: base64('e'), ...key('e/694d87900fd7dffe'), rev: 1, lease: LEASE };

/** Requests that fail come first on each route. A text is sent as it is. */
const requests: readonly (readonly [path: string, body: Json | string])[] = [
  ['kv/put', {}],
  ['kv/put', key('a', { value: base64('1') })],
  ['kv/put', key('a', { prev_kv: true, unknown: { field: 1 } })],
  ['kv/put', key('a', { lease: 5 })],
  ['kv/range', '{'],
  ['kv/range', {}],
  ['kv/range', key('none')],
  ['kv/range', key('a', { range_end, limit: '1', sort_order: 'DESCEND', sort_target: 1 })],
  ['kv/range', key('a', { count_only: true })],
  ['kv/range', key('a', { revision: 99 })],
  ['lease/grant', '{"TTL":100,"ID":7587869999999999999}'],
  ['lease/grant', { TTL: '100', ID: LEASE }],
  ['lease/grant', { TTL: 10_000_000_000 }],
  ['kv/put', '{"key":"bA==","lease":7587869999999999999}'],
  ['kv/range', key('l')],
  ['lease/timetolive', { ID: 1 }],
  ['lease/timetolive', { ID: '7587869999999999999', keys: true }],
  ['lease/keepalive', { ID: 1 }],
  ['lease/keepalive', { ID: LEASE }],
  ['lease/revoke', { ID: 1 }],
  ['lease/revoke', '{"ID":7587869999999999999}'],
  ['kv/lease/leases', {}],
  ['kv/txn', {}],
  ['kv/txn', { success: [{}] }],
  ['kv/txn', { compare: [{ ...a, result: 'UNKNOWN' }] }],
  [
    'kv/txn',
    {
      compare: [{ ...a, target: 'CREATE', result: 'GREATER', create_revision: 0 }],
      success: [
        { request_put: key('t', { prev_kv: true }) },
        { requestDeleteRange: key('none', { prevKv: true }) },
        { request_txn: {} },
        { request_range: key('none') },
      ],
    },
  ],
  ['kv/deleterange', {}],
  ['kv/deleterange', key('none')],
  ['kv/deleterange', key('t', { prev_kv: true })],
  ['maintenance/hashkv', { revision: 4 }],
  ['kv/compaction', { revision: 999 }],
  ['kv/compaction', { revision: 4 }],
  ['kv/compaction', { revision: 4 }],
  ['maintenance/hashkv', { revision: 3 }],
  ['maintenance/hashkv', { revision: 4 }],
  ['maintenance/hashkv', {}],
  ['maintenance/hash', {}],
  ['maintenance/alarm', {}],
  ['maintenance/status', {}],
  ['maintenance/defragment', {}],
  ['maintenance/transfer-leadership', { targetID: 5 }],
  ['maintenance/downgrade', { action: 'ENABLE', version: 'x' }],
  ['cluster/member/list', { linearizable: true }],
  ['cluster/member/add', { peerURLs: ['nonsense'] }],
  ['cluster/member/update', { ID: 5, peerURLs: ['http://x:1'] }],
  ['cluster/member/remove', { ID: 5 }],
  ['cluster/member/promote', { ID: 5 }],
  ['auth/status', {}],
  ['auth/enable', {}],
  ['auth/disable', {}],
  ['auth/authenticate', { name: 'u', password: 'p' }],
  ['auth/user/add', {}],
  ['auth/user/add', { name: 'u', password: 'p' }],
  ['auth/role/add', { name: 'r' }],
  ['auth/role/grant', { name: 'r', perm }],
  ['auth/role/get', { role: 'r' }],
  ['auth/user/grant', { user: 'u', role: 'r' }],
  ['auth/user/get', { name: 'u' }],
  ['auth/user/list', {}],
  ['auth/role/list', {}],
  ['auth/role/revoke', { role: 'r', ...a, range_end }],
  ['auth/user/revoke', { name: 'u', role: 'r' }],
  ['auth/user/changepw', { name: 'u', password: 'q' }],
  ['auth/user/delete', { name: 'u' }],
  ['auth/role/delete', { role: 'r' }],
  ['lock/lock', { name: base64('l'), lease: LEASE }],
  ['lock/unlock', key('none')],
  ['election/leader', { name: base64('e') }],
  ['election/proclaim', { leader }],
  ['election/campaign', { name: base64('e'), value: base64('v'), lease: LEASE }],
  ['election/leader', { name: base64('e') }],
  ['election/resign', {}],
  ['none', {}],
];

/** Fields of which only the presence is compared. */
const varying = new Set(
  (
    'cluster_id member_id raft_term memberID leader raftIndex raftAppliedIndex dbSize dbSizeInUse ' +
    'dbSizeQuota hash peerURLs clientURLs name TTL'
  ).split(' '),
);

/** Ids of leases are compared, and those of members are not. */
function comparable(this: unknown, name: string, value: unknown): unknown {
  const ofMember = name === 'ID' && 'peerURLs' in (this as object);
  return ofMember || varying.has(name) ? 'set' : value;
}

async function call(endpoint: string, path: string, body: string): Promise<Plain> {
  const response = await fetch(`${endpoint}/v3/${path}`, { method: 'POST', body });
  const text = await response.text();
  try {
    return { status: response.status, fields: JSON.parse(text, comparable) as Plain };
  } catch {
    return { status: response.status, fields: text };
  }
}

/** @returns the first difference between two new servers */
export async function compareRoutes(reference: string, subject: string): Promise<string | undefined> {
  for (const [path, body] of requests) {
    const text = typeof body === 'string' ? body : JSON.stringify(body);
    const found = difference(await call(reference, path, text), await call(subject, path, text));
    if (found !== undefined) return `${path} ${text}: ${found}`;
  }
  return undefined;
}
