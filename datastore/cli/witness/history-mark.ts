/**
 * Marks the point in a store's history at which a key is read, and tells whether an earlier mark is of the same
 * history.
 *
 * EdgeStore names its history. etcd does not, and a restore with the same flags even keeps its cluster id. But an
 * entry of etcd's log raises the revision by at most 1, so within one history the *surplus*, Raft's index minus
 * the revision, never falls. A restore keeps the revision and begins a new log, so the surplus falls by the length
 * of the old log. It then rises again with each entry that changes no key, such as a login or an election.
 */
import { status } from '@grpc/grpc-js';
import { RangeRequest, RangeResponse, StatusResponse } from '../../api/generated/etcdserverpb/rpc.ts';
import { HISTORY_FIELD, HISTORY_QUESTION, historyReportIn } from '../../api/services/history-report.ts';
import { count, struct, text, type Shape, type TypeOf } from '../../fleet/protocol/shapes.ts';
import type { Connection } from './connection.ts';
import { UnfitWitnessError } from './endpoints.ts';

const fields = {
  cluster: text(16),
  revision: count,
  /** Of an EdgeStore (`HistoryReport`); '' at etcd. */
  id: text(64),
  directory: text(64),
  /** Of etcd; 0 at an EdgeStore. The index is taken before the revision, so the true surplus is no lower. */
  term: count,
  index: count,
};
export type HistoryMark = { readonly [Field in keyof typeof fields]: TypeOf<(typeof fields)[Field]> };
export const historyMark: Shape<HistoryMark> = struct(fields);

type Position = Pick<HistoryMark, 'id' | 'directory' | 'index'>;

export interface MarkedRead {
  /** null: the key does not exist. */
  readonly stored: string | null;
  readonly mark: HistoryMark;
  /** Whether the store still has all that it had at an earlier mark. */
  continues(earlier: HistoryMark): Promise<boolean>;
}

/** The connections that have led to an EdgeStore, which saves a round trip. */
const edgeStores = new WeakSet<Connection>();

/** A linearizable read, usually in two round trips. @throws UnfitWitnessError, and gRPC's errors */
export async function readMarked(
  connection: Connection,
  key: string,
  deadlineMs: number,
): Promise<MarkedRead> {
  const before = edgeStores.has(connection) ? null : await positionOf(connection, deadlineMs);
  const request = RangeRequest.encode(RangeRequest.fromPartial({ key: Buffer.from(key) })).finish();
  const { header, kvs } = await connection.call('KV/Range', request, RangeResponse, deadlineMs);
  const isEtcd = before?.id === '';
  // EdgeStore is asked afterwards, because the read may have waited for a new generation.
  const position = isEtcd ? before : await positionOf(connection, deadlineMs);
  if (!isEtcd && position.id === '') throw new Error('the store was replaced during a read');
  if (!isEtcd) edgeStores.add(connection);
  const mark: HistoryMark = {
    cluster: header!.cluster_id.toString(16),
    revision: Number(header!.revision),
    term: isEtcd ? Number(header!.raft_term) : 0,
    ...position,
  };
  return {
    stored: kvs[0]?.value.toString() ?? null,
    mark,
    async continues(earlier) {
      if (!mayFollow(earlier, mark)) return false;
      if (!isEtcd || surplusOf(mark) >= surplusOf(earlier)) return true;
      // Writes between the two requests lower the estimate. With a later index, the true surplus is no higher.
      const { index } = await positionOf(connection, deadlineMs);
      return surplusOf({ ...mark, index }) >= surplusOf(earlier);
    },
  };
}

const surplusOf = ({ index, revision }: HistoryMark): number => index - revision;

const mayFollow = (earlier: HistoryMark, later: HistoryMark): boolean =>
  later.cluster === earlier.cluster &&
  later.id === earlier.id &&
  (later.directory === earlier.directory || later.directory === '' || earlier.directory === '') &&
  later.term >= earlier.term &&
  later.revision >= earlier.revision;

async function positionOf(connection: Connection, deadlineMs: number): Promise<Position> {
  let response: StatusResponse;
  try {
    response = await connection.call('Maintenance/Status', HISTORY_QUESTION, StatusResponse, deadlineMs);
  } catch (error) {
    const { code, details = '' } = error as { code?: status; details?: string };
    if (details.includes(`field ${HISTORY_FIELD} `))
      throw unfit('it is an EdgeStore before 0.9.0, which cannot tell whether it was restored');
    if (code !== status.PERMISSION_DENIED) throw error;
    return atEtcd(await indexFromPage(connection, deadlineMs));
  }
  const [, alarm] = /alarm:\s*(\w+)/.exec(response.errors.join()) ?? [];
  if (alarm !== undefined)
    throw new UnfitWitnessError(`the store takes no writes: it has the alarm ${alarm}`);
  const report = historyReportIn(response);
  if (report === null) return atEtcd(Number(response.raftIndex));
  if ('merges' in report)
    throw unfit(
      `it merges writes, because ${report.merges}. Use a single replica, one quorum group, or etcd`,
    );
  return { id: report.id, directory: report.directory, index: 0 };
}

const unfit = (reason: string): Error => new UnfitWitnessError(`this store cannot be a witness: ${reason}`);

function atEtcd(index: number): Position {
  if (index === 0) throw unfit('it reports no Raft index, so a restore could not be detected');
  return { id: '', directory: '', index };
}

/** etcd 3.6.8 gives its status only to root, but this page to everybody. */
async function indexFromPage(connection: Connection, deadlineMs: number): Promise<number> {
  const page = await connection.page('/debug/vars', deadlineMs).catch(() => null);
  const [, index] = /^"raft\.status": .*?"commit":(\d+)/m.exec(page?.body ?? '') ?? [];
  if (index === undefined)
    throw new UnfitWitnessError(
      'this etcd gives its status only to root, and has not served /debug/vars at this URL',
    );
  return Number(index);
}
