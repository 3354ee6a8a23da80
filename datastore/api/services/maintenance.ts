/** The Maintenance service. */
import { createHash } from 'node:crypto';
import {
  errBadLeaderTransferee,
  errDefragIncomplete,
  errInvalidDowngradeTargetVersion,
  errNoInflightDowngrade,
  errTimeout,
  errWrongDowngradeVersionFormat,
} from '../../base/errors.ts';
import { type ServiceContext, headerOf, termOf } from '../context.ts';
import * as pb from '../generated/etcdserverpb/rpc.ts';
import type { Method, StreamCall } from '../grpc/types.ts';
import type { Alarm, AlarmType as AlarmName } from '../../store/alarms.ts';
import { readWithHeader } from './read-with-header.ts';
import { encodeFrame, serverStream, toSafeInteger, unary } from './rpc.ts';

const service = 'etcdserverpb.Maintenance';

export function maintenanceService(context: ServiceContext): Method[] {
  const { maintenance, cluster } = context;
  return [
    unary(service, 'Alarm', pb.AlarmRequest, pb.AlarmResponse, async (request) => {
      const { header, result } = await readWithHeader(context, () => alarm(context, request));
      return {
        header,
        alarms: result.map(({ memberId, type }) => ({ memberID: memberId, alarm: pb.AlarmType[type] })),
      };
    }),
    unary(service, 'Status', pb.StatusRequest, pb.StatusResponse, () => status(context)),
    unary(service, 'Defragment', pb.DefragmentRequest, pb.DefragmentResponse, async () => {
      const filesLeft = await maintenance.defragment();
      if (filesLeft > 0) throw errDefragIncomplete(filesLeft);
      return {};
    }),
    unary(service, 'Hash', pb.HashRequest, pb.HashResponse, async () => {
      const { hash, revision } = await maintenance.hash();
      return { header: headerOf(context, revision), hash };
    }),
    unary(service, 'HashKV', pb.HashKVRequest, pb.HashKVResponse, async ({ revision }) => {
      const { hash, compactRevision, hashRevision } = await maintenance.hashKv(toSafeInteger(revision));
      const header = headerOf(context, maintenance.revision());
      return { header, hash, compact_revision: compactRevision, hash_revision: hashRevision };
    }),
    serverStream(service, 'Snapshot', pb.SnapshotRequest, (_request, call) => snapshot(context, call)),
    unary(service, 'MoveLeader', pb.MoveLeaderRequest, pb.MoveLeaderResponse, ({ targetID }) => {
      if (context.group) return context.group.moveLeader(targetID).then(() => ({}));
      // Outside a group, a replica is its own leader, and that cannot change.
      if (targetID !== cluster.memberId) throw errBadLeaderTransferee();
      return {};
    }),
    unary(service, 'Downgrade', pb.DowngradeRequest, pb.DowngradeResponse, downgrade),
  ];
}

const alarmNames: Readonly<Record<number, AlarmName>> = {
  [pb.AlarmType.NOSPACE]: 'NOSPACE',
  [pb.AlarmType.CORRUPT]: 'CORRUPT',
};

/** As in etcd, type NONE selects all alarms when reading, and none when activating or deactivating. */
async function alarm(context: ServiceContext, request: pb.AlarmRequest): Promise<readonly Alarm[]> {
  const { maintenance } = context;
  const type = alarmNames[request.alarm];
  if (request.action === pb.AlarmRequest_AlarmAction.GET)
    return maintenance.alarms().filter((each) => type === undefined || each.type === type);
  if (type === undefined) return [];
  const given: Alarm = { memberId: request.memberID, type };
  const changed =
    request.action === pb.AlarmRequest_AlarmAction.ACTIVATE
      ? await maintenance.activate(given)
      : await maintenance.deactivate(given);
  return changed === null ? [] : [changed];
}

/** Outside a quorum group there is no Raft: the revision serves as its index. */
function status(context: ServiceContext): pb.StatusResponse {
  const { maintenance, cluster, versions } = context;
  const { dbSize, dbSizeInUse, dbSizeQuota } = maintenance.status();
  const revision = maintenance.revision();
  return pb.StatusResponse.fromPartial({
    header: headerOf(context, revision),
    version: versions.etcd,
    dbSize,
    dbSizeInUse,
    dbSizeQuota,
    leader: context.group?.leader ?? cluster.memberId,
    raftIndex: context.group?.index ?? revision,
    raftAppliedIndex: context.group?.index ?? revision,
    isLearner: context.group?.isLearner ?? false,
    raftTerm: termOf(context),
    storageVersion: versions.cluster,
    downgradeInfo: {},
    errors: maintenance
      .alarms()
      .map(({ memberId, type }) => `memberID:${memberId} alarm:${type}`)
      .concat(context.group?.majorityProblem ?? []),
  });
}

/** Downgrades are not possible. Returns etcd's errors for invalid targets. */
function downgrade({ action, version }: pb.DowngradeRequest): pb.DowngradeResponse {
  if (action === pb.DowngradeRequest_DowngradeAction.CANCEL) throw errNoInflightDowngrade();
  if (!/^\d+\.\d+(\.\d+)?$/.test(version)) throw errWrongDowngradeVersionFormat();
  throw errInvalidDowngradeTargetVersion();
}

/** Sends the chunks of a snapshot, then their SHA-256, as etcd does. */
async function snapshot({ maintenance, versions }: ServiceContext, call: StreamCall): Promise<void> {
  const { sizeBytes, chunks, release } = await maintenance.snapshot(() => call.end(errTimeout()));
  let wake = (): void => {};
  call.onEnded(() => wake());
  const digest = createHash('sha256');
  let remaining = sizeBytes;
  const send = ({ buffer, byteOffset, length }: Uint8Array): void => {
    const fields = { remaining_bytes: remaining, blob: Buffer.from(buffer, byteOffset, length) };
    call.send(
      encodeFrame(
        pb.SnapshotResponse,
        pb.SnapshotResponse.fromPartial({ ...fields, version: versions.cluster }),
      ),
    );
  };
  try {
    for await (const chunk of chunks) {
      if (call.ended) return;
      remaining -= chunk.length;
      digest.update(chunk);
      send(chunk);
      await new Promise<void>((resolve) => {
        wake = resolve;
        call.onDrain(resolve);
      });
    }
    send(digest.digest());
    call.end();
  } finally {
    release();
  }
}
