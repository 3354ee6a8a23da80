/** Where in a group each request of a client is served (group rules 4 and 7). */
import { decodeRange, decodeTxn } from '../api/codec/kv-requests.ts';
import { AlarmRequest, AlarmRequest_AlarmAction, WatchRequest } from '../api/generated/etcdserverpb/rpc.ts';
import { CampaignRequest } from '../api/generated/v3electionpb/v3election.ts';
import { LockRequest } from '../api/generated/v3lockpb/v3lock.ts';
import type { MethodSignature } from '../api/grpc/types.ts';
import { parseRequest, toSafeInteger } from '../api/services/rpc.ts';
import type { HistoryPort } from '../store/group-port.ts';
import { isReadOnly } from '../kv/txn/validate.ts';

export interface Plan {
  /**
   * - `primary`: there.
   * - `current`: here, once this replica shows all that the primary does.
   * - `recent`: the same, but without a primary at once, so that an administrator can look at any replica.
   * - `here`: from what this replica shows.
   */
  readonly place: 'primary' | 'current' | 'recent' | 'here';
  /** One that the client has named, and that the primary must move above if it is foreign; 0: none. */
  readonly revision: number;
}

export type Planner = (request: Buffer) => Plan;

const PRIMARY: Plan = { place: 'primary', revision: 0 };
const CURRENT: Plan = { place: 'current', revision: 0 };
const RECENT: Plan = { place: 'recent', revision: 0 };
const HERE: Plan = { place: 'here', revision: 0 };

/** @returns null for a method that does not depend on the group */
export function plannerOf({ service, name }: MethodSignature, history: HistoryPort): Planner | null {
  switch (name) {
    case 'Range':
    case 'RangeStream':
      return (request) => planRange(history, request);
    case 'Authenticate':
    case 'Leader':
    case 'Observe':
      return () => CURRENT;
    case 'Hash':
    case 'HashKV':
    case 'Snapshot':
      return () => RECENT;
    case 'Alarm':
      return (request) =>
        parseRequest(AlarmRequest, request).action === AlarmRequest_AlarmAction.GET ? RECENT : PRIMARY;
  }
  if (service === 'etcdserverpb.Watch') return (request) => planWatch(history, request);
  return /\.(KV|Lease|Lock|Election|Auth)$/.test(service) ? () => PRIMARY : null;
}

function planRange(history: HistoryPort, request: Buffer): Plan {
  const { revision, serializable } = decodeRange(request);
  if (revision <= 0) return serializable ? HERE : CURRENT;
  const kind = history.classify(revision);
  if (kind === 'foreign') return { place: 'current', revision };
  return serializable && revision <= history.visibleRevision ? HERE : CURRENT;
}

function planWatch(history: HistoryPort, bytes: Buffer): Plan {
  const request = parseRequest(WatchRequest, bytes).request_union;
  // A client that has just written through another member expects the progress to include that.
  if (request?.$case === 'progress_request') return RECENT;
  if (request?.$case !== 'create_request') return HERE;
  const revision = toSafeInteger(request.value.start_revision);
  if (revision <= 0) return RECENT;
  const kind = history.classify(revision);
  // As in etcd, a watch may wait for a future revision while the group counts by 1.
  return kind === 'own' || (kind === 'future' && !history.isStriding) ? HERE : { place: 'current', revision };
}

/** Whether a request for the primary has the same effect if it is carried out twice. */
export function isRepeatable(
  { name }: MethodSignature,
  request: Buffer,
  txnOps: number | undefined,
): boolean {
  // The lease names the client's place in the queue.
  if (name === 'Lock') return parseRequest(LockRequest, request).lease !== 0n;
  if (name === 'Campaign') return parseRequest(CampaignRequest, request).lease !== 0n;
  if (name === 'Txn') return isReadOnly(decodeTxn(request, txnOps));
  return /^(Lease(KeepAlive|TimeToLive|Leases)|AuthStatus|(User|Role)(Get|List))$/.test(name);
}
