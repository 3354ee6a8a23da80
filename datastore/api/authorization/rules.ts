/** The permissions that each method requires, as in etcd (apply/auth.go, v3_server.go, v3rpc). */
import type { TxnRequest } from '../../kv/txn/types.ts';
import { decodeDeleteRange, decodePut, decodeRange, decodeTxn } from '../codec/kv-requests.ts';
import * as pb from '../generated/etcdserverpb/rpc.ts';
import {
  CampaignRequest,
  LeaderRequest,
  ProclaimRequest,
  ResignRequest,
} from '../generated/v3electionpb/v3election.ts';
import { LockRequest, UnlockRequest } from '../generated/v3lockpb/v3lock.ts';
import type { MethodSignature } from '../grpc/types.ts';
import { keysUnder, queuePrefix } from '../services/lease-queue.ts';
import { parseRequest } from '../services/rpc.ts';
import type { Caller } from './caller.ts';

/** Throws an `EtcdError` if the caller may not send this request. */
export type Rule = (caller: Caller, request: Buffer, txnOps?: number) => void;

const none: Rule = () => {};
const user: Rule = (caller) => caller.isUser();
const root: Rule = (caller) => caller.isRoot();
const range: Rule = (caller, request) => caller.reads(decodeRange(request).range);

function txn(caller: Caller, { compare, success, failure }: TxnRequest): void {
  for (const each of compare) caller.reads(each.range);
  for (const op of [...success, ...failure]) {
    if (op.type === 'range') caller.reads(op.request.range);
    else if (op.type === 'put') put(caller, op.request);
    else if (op.type === 'delete') deletion(caller, op.request);
    else if (op.type === 'txn') txn(caller, op.request);
  }
}

function put(caller: Caller, { key, lease, prevKv }: ReturnType<typeof decodePut>): void {
  const own = { start: key };
  caller.writes(own);
  caller.writesLease(lease);
  if (prevKv) caller.reads(own);
}

function deletion(caller: Caller, request: ReturnType<typeof decodeDeleteRange>): void {
  caller.writes(request.range);
  if (request.prevKv) caller.reads(request.range);
}

/** To wait in the queue of a lock or an election, a client adds a key and reads those of the others. */
function queue(caller: Caller, name: Buffer, lease: bigint): void {
  const prefix = queuePrefix(name);
  caller.isUser();
  caller.reads(keysUnder(prefix));
  // Without a lease, the client's key gets a name that is not known yet.
  caller.writes(lease === 0n ? keysUnder(prefix) : { start: `${prefix}${lease.toString(16)}` });
  caller.writesLease(lease);
}

const entry = (key: Buffer | undefined) => ({ start: key?.toString('latin1') ?? '' });

const rules: Readonly<Record<string, Readonly<Record<string, Rule>>>> = {
  'etcdserverpb.KV': {
    Range: range,
    RangeStream: range,
    Put: (caller, request) => put(caller, decodePut(request)),
    DeleteRange: (caller, request) => deletion(caller, decodeDeleteRange(request)),
    Txn(caller, request, txnOps) {
      // It may have no operations.
      caller.isValid();
      txn(caller, decodeTxn(request, txnOps));
    },
    Compact: root,
  },
  'etcdserverpb.Watch': {
    // services/watch.ts checks each watch.
    Watch: none,
  },
  'etcdserverpb.Lease': {
    LeaseGrant: user,
    LeaseRevoke(caller, request) {
      caller.isUser();
      caller.writesLease(parseRequest(pb.LeaseRevokeRequest, request).ID);
    },
    LeaseKeepAlive(caller, request) {
      caller.isUser();
      caller.writesLease(parseRequest(pb.LeaseKeepAliveRequest, request).ID);
    },
    LeaseTimeToLive(caller, request) {
      caller.isUser();
      const { ID, keys } = parseRequest(pb.LeaseTimeToLiveRequest, request);
      if (keys) caller.readsLease(ID);
    },
    LeaseLeases(caller) {
      caller.isUser();
      caller.readsAllLeases();
    },
  },
  'etcdserverpb.Cluster': {
    MemberList: user,
    MemberAdd: root,
    MemberRemove: root,
    MemberUpdate: root,
    MemberPromote: root,
  },
  'etcdserverpb.Maintenance': {
    Alarm: (caller, request) =>
      parseRequest(pb.AlarmRequest, request).action === pb.AlarmRequest_AlarmAction.GET
        ? caller.isUser()
        : caller.isRoot(),
    Status: user,
    Defragment: root,
    Hash: root,
    HashKV: root,
    Snapshot: root,
    MoveLeader: root,
    Downgrade: root,
  },
  'etcdserverpb.Auth': {
    AuthEnable: root,
    AuthDisable: root,
    AuthStatus: (caller) => caller.isValid(),
    Authenticate: none,
    UserAdd: root,
    UserGet: (caller, request) =>
      caller.mayInspect('user', parseRequest(pb.AuthUserGetRequest, request).name),
    UserList: root,
    UserDelete: root,
    UserChangePassword: root,
    UserGrantRole: root,
    UserRevokeRole: root,
    RoleAdd: root,
    RoleGet: (caller, request) =>
      caller.mayInspect('role', parseRequest(pb.AuthRoleGetRequest, request).role),
    RoleList: root,
    RoleDelete: root,
    RoleGrantPermission: root,
    RoleRevokePermission: root,
  },
  'v3lockpb.Lock': {
    Lock(caller, request) {
      const { name, lease } = parseRequest(LockRequest, request);
      queue(caller, name, lease);
    },
    Unlock: (caller, request) => caller.writes(entry(parseRequest(UnlockRequest, request).key)),
  },
  'v3electionpb.Election': {
    Campaign(caller, request) {
      const { name, lease } = parseRequest(CampaignRequest, request);
      queue(caller, name, lease);
    },
    Proclaim(caller, request) {
      const { leader } = parseRequest(ProclaimRequest, request);
      if (leader === undefined) return;
      caller.reads(entry(leader.key));
      caller.writes(entry(leader.key));
      caller.writesLease(leader.lease);
    },
    Leader: (caller, request) =>
      caller.reads(keysUnder(queuePrefix(parseRequest(LeaderRequest, request).name))),
    Observe: (caller, request) =>
      caller.reads(keysUnder(queuePrefix(parseRequest(LeaderRequest, request).name))),
    Resign(caller, request) {
      const { leader } = parseRequest(ResignRequest, request);
      if (leader === undefined) return;
      caller.reads(entry(leader.key));
      caller.writes(entry(leader.key));
    },
  },
};

/** @throws Error for a method without a rule, which is a mistake */
export function ruleOf({ service, name }: MethodSignature): Rule {
  const rule = rules[service]?.[name];
  if (rule === undefined) throw new Error(`${service}/${name} has no rule in api/authorization/rules.ts`);
  return rule;
}
