/** What each user may send to the API. */
import grpc from '@grpc/grpc-js';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { Code } from '../../base/errors.ts';
import * as pb from '../generated/etcdserverpb/rpc.ts';
import * as election from '../generated/v3electionpb/v3election.ts';
import * as lock from '../generated/v3lockpb/v3lock.ts';
import { putRequest } from '../services/internal-requests.ts';
import { type ClientMethod, Harness, call, deserialize, serialize, until } from '../testing/harness.ts';

const range: ClientMethod<pb.RangeRequest, pb.RangeResponse> = {
  path: '/etcdserverpb.KV/Range',
  request: pb.RangeRequest,
  response: pb.RangeResponse,
};
const DENIED = 'etcdserver: permission denied';
const ANONYMOUS = 'etcdserver: user name is empty';
const key = Buffer.from('a/1');
const other = Buffer.from('b');

let h: Harness;
let client: grpc.Client;
const tokens: Record<string, grpc.Metadata> = { anonymous: new grpc.Metadata() };

beforeAll(async () => {
  h = await Harness.start();
  client = h.client();
  const { auth } = h.backend;
  const change = auth.administration;
  await change.addUser('alice', 'pw');
  await change.addRole('a');
  await change.addRole('other');
  await change.grantPermission('a', { type: 'READWRITE', key: 'a/', end: 'a0' });
  await change.grantRole('alice', 'a');
  await change.addUser('root', 'pw');
  await change.grantRole('root', 'root');
  await change.enable();
  for (const user of ['alice', 'root']) {
    tokens[user] = new grpc.Metadata();
    tokens[user].set('token', await auth.authenticate(user, 'pw'));
  }
  await attach(5n, 'a/1');
  await attach(10n, 'a/2', 'c');
  await attach(6n, 'b/leased');
});
afterAll(() => h.close());

/** Puts keys with a lease, which is granted if there is none. */
async function attach(id: bigint, ...keys: string[]): Promise<void> {
  if (!h.backend.leases.exists(id)) await h.backend.leases.grant(id, 600);
  for (const each of keys) await h.backend.kv.put(putRequest(each, Buffer.of(1), id));
}

/** The error that a user gets; '' if there is none, or one that concerns something else. */
async function errorOf(user: string, path: string, request: Uint8Array): Promise<string> {
  const bytes: ClientMethod<Uint8Array, Uint8Array>['request'] = {
    encode: (message) => ({ finish: () => message }),
    decode: (message) => message,
  };
  const method = { path, request: bytes, response: bytes };
  const metadata = tokens[user]!;
  const error = await call(client, method, request, {}, metadata).then(
    () => '',
    (reason: grpc.ServiceError) => reason.details,
  );
  return [DENIED, ANONYMOUS].includes(error) ? error : '';
}

test("of several tokens the first counts: Python's etcd3 sends its token twice over TLS", async () => {
  for (const second of ['alice', 'root']) {
    const metadata = tokens['alice']!.clone();
    metadata.merge(tokens[second]!);
    await call(client, range, pb.RangeRequest.fromPartial({ key }), {}, metadata);
    await expect(
      call(client, range, pb.RangeRequest.fromPartial({ key: other }), {}, metadata),
    ).rejects.toThrow(DENIED);
  }
});

const none = new Uint8Array();
const encode = <T>(
  codec: { fromPartial(value: object): T; encode(m: T): { finish(): Uint8Array } },
  m: object,
) => codec.encode(codec.fromPartial(m)).finish();

const op = ($case: string, value: object) => ({ request: { $case, value } });
const put = (at: Buffer, more = {}) => op('request_put', { key: at, ...more });
const txn = (...success: object[]) => encode(pb.TxnRequest, { success });

/** Requests that alice may not send, by method. */
const denied: [string, Uint8Array][] = [
  ['etcdserverpb.KV/Range', encode(pb.RangeRequest, { key: other })],
  ['etcdserverpb.KV/Range', encode(pb.RangeRequest, { key, range_end: Buffer.from('\0') })],
  ['etcdserverpb.KV/Put', encode(pb.PutRequest, { key: other })],
  ['etcdserverpb.KV/Put', encode(pb.PutRequest, { key, lease: 6n })],
  ['etcdserverpb.KV/DeleteRange', encode(pb.DeleteRangeRequest, { key: other })],
  ['etcdserverpb.KV/Txn', encode(pb.TxnRequest, { compare: [{ key: other }] })],
  ['etcdserverpb.KV/Txn', txn(op('request_range', { key: other }))],
  ['etcdserverpb.KV/Txn', txn(put(key), op('request_txn', { failure: [put(other)] }))],
  ['etcdserverpb.KV/Txn', txn(op('request_delete_range', { key: other }))],
  ['etcdserverpb.KV/Compact', encode(pb.CompactionRequest, { revision: 1n })],
  ['etcdserverpb.Lease/LeaseRevoke', encode(pb.LeaseRevokeRequest, { ID: 6n })],
  ['etcdserverpb.Lease/LeaseTimeToLive', encode(pb.LeaseTimeToLiveRequest, { ID: 6n, keys: true })],
  ['etcdserverpb.Lease/LeaseTimeToLive', encode(pb.LeaseTimeToLiveRequest, { ID: 10n, keys: true })],
  ['etcdserverpb.Lease/LeaseLeases', none],
  ...['MemberAdd', 'MemberRemove', 'MemberUpdate', 'MemberPromote'].map(
    (name) => [`etcdserverpb.Cluster/${name}`, none] as [string, Uint8Array],
  ),
  ...['Defragment', 'Hash', 'HashKV', 'MoveLeader', 'Downgrade'].map(
    (name) => [`etcdserverpb.Maintenance/${name}`, none] as [string, Uint8Array],
  ),
  [
    'etcdserverpb.Maintenance/Alarm',
    encode(pb.AlarmRequest, { action: pb.AlarmRequest_AlarmAction.ACTIVATE }),
  ],
  ...['AuthEnable', 'AuthDisable', 'UserAdd', 'UserList', 'RoleAdd', 'RoleList', 'UserChangePassword'].map(
    (name) => [`etcdserverpb.Auth/${name}`, none] as [string, Uint8Array],
  ),
  ['etcdserverpb.Auth/UserGet', encode(pb.AuthUserGetRequest, { name: 'root' })],
  ['etcdserverpb.Auth/RoleGet', encode(pb.AuthRoleGetRequest, { role: 'other' })],
  ['v3lockpb.Lock/Lock', encode(lock.LockRequest, { name: other })],
  ['v3lockpb.Lock/Unlock', encode(lock.UnlockRequest, { key: other })],
  ['v3electionpb.Election/Campaign', encode(election.CampaignRequest, { name: other })],
  ['v3electionpb.Election/Leader', encode(election.LeaderRequest, { name: other })],
  ['v3electionpb.Election/Proclaim', encode(election.ProclaimRequest, { leader: { key: other } })],
  ['v3electionpb.Election/Resign', encode(election.ResignRequest, { leader: { key: other } })],
];

/** Requests that alice may send, but nobody without a name. */
const permitted: [string, Uint8Array][] = [
  ['etcdserverpb.KV/Range', encode(pb.RangeRequest, { key, range_end: Buffer.from('a/2') })],
  ['etcdserverpb.KV/Txn', txn(put(key, { prev_kv: true }), op('request_range', { key }))],
  ['etcdserverpb.KV/Put', encode(pb.PutRequest, { key, lease: 5n })],
  ['etcdserverpb.Lease/LeaseGrant', encode(pb.LeaseGrantRequest, { ID: 7n, TTL: 60n })],
  ['etcdserverpb.Lease/LeaseTimeToLive', encode(pb.LeaseTimeToLiveRequest, { ID: 6n })],
  ['etcdserverpb.Cluster/MemberList', none],
  ['etcdserverpb.Maintenance/Status', none],
  ['etcdserverpb.Maintenance/Alarm', none],
  ['etcdserverpb.Auth/UserGet', encode(pb.AuthUserGetRequest, { name: 'alice' })],
  ['etcdserverpb.Auth/RoleGet', encode(pb.AuthRoleGetRequest, { role: 'a' })],
  ['v3electionpb.Election/Leader', encode(election.LeaderRequest, { name: Buffer.from('a/x') })],
];

test('alice may use only what her role permits', async () => {
  for (const [path, request] of denied) {
    expect([path, await errorOf('alice', `/${path}`, request)]).toEqual([path, DENIED]);
    expect([path, await errorOf('anonymous', `/${path}`, request)]).toEqual([path, ANONYMOUS]);
  }
  for (const [path, request] of permitted) {
    expect([path, await errorOf('alice', `/${path}`, request)]).toEqual([path, '']);
    expect([path, await errorOf('anonymous', `/${path}`, request)]).toEqual([path, ANONYMOUS]);
  }
});

test('root may use everything', async () => {
  for (const [path, request] of [...denied, ...permitted]) {
    // These would end the test, or wait.
    if (/AuthDisable|Lock\/Lock|Campaign/.test(path)) continue;
    expect([path, await errorOf('root', `/${path}`, request)]).not.toEqual([path, DENIED]);
  }
});

test('a request with an invalid token is refused, but it may ask for a new one', async () => {
  const metadata = new grpc.Metadata();
  metadata.set('token', 'x');
  const status = {
    path: '/etcdserverpb.Auth/AuthStatus',
    request: pb.AuthStatusRequest,
    response: pb.AuthStatusResponse,
  };
  const invalid = { code: Code.UNAUTHENTICATED, details: 'etcdserver: invalid auth token' };
  await expect(call(client, range, pb.RangeRequest.fromPartial({ key }), {}, metadata)).rejects.toMatchObject(
    invalid,
  );
  await expect(
    call(client, status, pb.AuthStatusRequest.fromPartial({}), {}, metadata),
  ).rejects.toMatchObject(invalid);
  const authenticate = {
    path: '/etcdserverpb.Auth/Authenticate',
    request: pb.AuthenticateRequest,
    response: pb.AuthenticateResponse,
  };
  const login = pb.AuthenticateRequest.fromPartial({ name: 'alice', password: 'pw' });
  expect((await call(client, authenticate, login, {}, metadata)).token).not.toBe('');
});

test('keys that a lease gets while a request waits for other replicas count, too', async () => {
  const { leases } = h.backend;
  const withLease = async (path: string, codec: Parameters<typeof encode>[0], more = {}): Promise<string> => {
    if (leases.exists(20n)) await leases.revoke(20n);
    // The renewal waits only for a lease that is not known yet.
    if (path !== 'LeaseKeepAlive') await attach(20n);
    h.backend.barrier = () => attach(20n, 'b');
    const error = await errorOf('alice', `/etcdserverpb.Lease/${path}`, encode(codec, { ID: 20n, ...more }));
    h.backend.barrier = () => null;
    return error;
  };
  expect(await withLease('LeaseRevoke', pb.LeaseRevokeRequest)).toBe(DENIED);
  expect(leases.exists(20n)).toBe(true);
  expect(await withLease('LeaseTimeToLive', pb.LeaseTimeToLiveRequest, { keys: true })).toBe(DENIED);
  expect(await withLease('LeaseKeepAlive', pb.LeaseKeepAliveRequest)).toBe(DENIED);
  await leases.revoke(20n);
});

test('a malformed request of a stranger is no unexpected error', async () => {
  const bytes = Uint8Array.of(0x0a, 5, 1);
  for (const path of ['v3lockpb.Lock/Lock', 'etcdserverpb.Auth/UserGet', 'etcdserverpb.Maintenance/Alarm'])
    await errorOf('anonymous', `/${path}`, bytes);
  expect(h.errors).toEqual([]);
});

test('watches that are refused take no memory', async () => {
  const stream = client.makeBidiStreamRequest(
    '/etcdserverpb.Watch/Watch',
    serialize(pb.WatchRequest),
    deserialize(pb.WatchResponse),
  );
  stream.on('error', () => {});
  const answered = new Promise((resolve) => stream.once('data', resolve));
  const value = { key: Buffer.alloc(100_000, 'k') };
  stream.write(pb.WatchRequest.fromPartial({ request_union: { $case: 'create_request', value } }));
  expect(await answered).toMatchObject({ canceled: true });
  // The stream itself counts.
  expect(h.server.memoryBytes).toBeLessThan(3_000);
  stream.cancel();
});

describe('when a right is revoked', () => {
  const change = () => h.backend.auth.administration;
  const grant = () => change().grantPermission('a', { type: 'READWRITE', key: 'a/', end: 'a0' });
  const revoke = () => change().revokePermission('a', 'a/', 'a0');

  test('the watches that need it end, and the others of the stream continue', async () => {
    await change().grantPermission('a', { type: 'READ', key: 'c', end: '' });
    const stream = client.makeBidiStreamRequest(
      '/etcdserverpb.Watch/Watch',
      serialize(pb.WatchRequest),
      deserialize(pb.WatchResponse),
      tokens['alice']!,
      {},
    );
    stream.on('error', () => {});
    const got: pb.WatchResponse[] = [];
    stream.on('data', (message: pb.WatchResponse) => got.push(message));
    for (const at of ['a/1', 'c', 'b'])
      stream.write(
        pb.WatchRequest.fromPartial({
          request_union: { $case: 'create_request', value: { key: Buffer.from(at) } },
        }),
      );
    await until(() => got.length === 3);
    const reason = 'rpc error: code = PermissionDenied desc = etcdserver: permission denied';
    expect(got.map(({ watch_id, canceled, cancel_reason }) => [watch_id, canceled, cancel_reason])).toEqual([
      [0n, false, ''],
      [1n, false, ''],
      [-1n, true, reason],
    ]);
    await revoke();
    await until(() => got.length === 4);
    expect(got[3]).toMatchObject({ watch_id: 0n, canceled: true, cancel_reason: reason });
    stream.cancel();
    await grant();
  });

  test('a watch ends when its user gets another password', async () => {
    await change().addUser('bob', 'pw');
    await change().grantRole('bob', 'a');
    const metadata = new grpc.Metadata();
    metadata.set('token', await h.backend.auth.authenticate('bob', 'pw'));
    const stream = client.makeBidiStreamRequest(
      '/etcdserverpb.Watch/Watch',
      serialize(pb.WatchRequest),
      deserialize(pb.WatchResponse),
      metadata,
      {},
    );
    stream.on('error', () => {});
    const got: pb.WatchResponse[] = [];
    stream.on('data', (message: pb.WatchResponse) => got.push(message));
    stream.write(pb.WatchRequest.fromPartial({ request_union: { $case: 'create_request', value: { key } } }));
    await until(() => got.length === 1);
    await change().changePassword('bob', 'new', '');
    await until(() => got.length === 2);
    expect(got[1]).toMatchObject({
      canceled: true,
      cancel_reason: 'rpc error: code = Unauthenticated desc = etcdserver: invalid auth token',
    });
    stream.cancel();
  });

  test('a client that waits for a lock leaves the queue', async () => {
    const acquire = { path: '/v3lockpb.Lock/Lock', request: lock.LockRequest, response: lock.LockResponse };
    const take = (lease: bigint) =>
      call(
        client,
        acquire,
        lock.LockRequest.fromPartial({ name: Buffer.from('a/m'), lease }),
        {},
        tokens['alice'],
      );
    for (const id of [8n, 9n]) await h.backend.leases.grant(id, 60);
    await take(8n);
    const waiting = take(9n);
    const refused = expect(waiting).rejects.toMatchObject({ code: Code.UNKNOWN, details: DENIED });
    await until(() => h.backend.data.has('a/m/9') && h.backend.streams.size > 0);
    // To grant it again replaces the permission, which must not seem to be missing in between.
    await grant();
    await new Promise<void>((resolve) => setImmediate(resolve));
    expect(h.backend.data.has('a/m/9')).toBe(true);
    await revoke();
    await refused;
    await until(() => !h.backend.data.has('a/m/9'));
    await grant();
  });
});
