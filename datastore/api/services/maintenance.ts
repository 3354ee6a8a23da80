/** The Maintenance service. */
import { createHash } from 'node:crypto';
import {
  errBadLeaderTransferee,
  errInvalidDowngradeTargetVersion,
  errNoInflightDowngrade,
  errTimeout,
  errWrongDowngradeVersionFormat,
} from '../../base/errors.ts';
import { type ServiceContext, headerOf, raftTerm } from '../context.ts';
import {
  AlarmRequest,
  AlarmRequest_AlarmAction,
  AlarmResponse,
  AlarmType,
  DefragmentRequest,
  DefragmentResponse,
  DowngradeRequest,
  DowngradeRequest_DowngradeAction,
  DowngradeResponse,
  HashKVRequest,
  HashKVResponse,
  HashRequest,
  HashResponse,
  MoveLeaderRequest,
  MoveLeaderResponse,
  SnapshotRequest,
  SnapshotResponse,
  StatusRequest,
  StatusResponse,
} from '../generated/etcdserverpb/rpc.ts';
import type { Method, StreamCall } from '../grpc/types.ts';
import type { Alarm, AlarmType as AlarmName } from '../../store/alarms.ts';
import { readWithHeader } from './read-with-header.ts';
import { encodeFrame, serverStream, toSafeInteger, unary } from './rpc.ts';
import { SerialJobs } from '../serial-jobs.ts';

const service = 'etcdserverpb.Maintenance';

export function maintenanceService(context: ServiceContext): Method[] {
  const { maintenance, cluster } = context;
  const hashing = new SerialJobs();
  return [
    unary(service, 'Alarm', AlarmRequest, AlarmResponse, async (request) => {
      const { header, result } = await readWithHeader(context, () => alarm(context, request));
      return AlarmResponse.fromPartial({ header, alarms: result.map(alarmMessage) });
    }),
    unary(service, 'Status', StatusRequest, StatusResponse, () => status(context)),
    unary(service, 'Defragment', DefragmentRequest, DefragmentResponse, async () => {
      await maintenance.defragment();
      return DefragmentResponse.fromPartial({});
    }),
    unary(service, 'Hash', HashRequest, HashResponse, async (_request, call) => {
      const { hash, revision } = await hashing.run(call, () => maintenance.hash());
      return HashResponse.fromPartial({ header: headerOf(context, revision), hash });
    }),
    unary(service, 'HashKV', HashKVRequest, HashKVResponse, async ({ revision }, call) => {
      const { hash, compactRevision, hashRevision } = await hashing.run(call, () =>
        maintenance.hashKv(toSafeInteger(revision)),
      );
      return HashKVResponse.fromPartial({
        header: headerOf(context, maintenance.revision()),
        hash,
        compact_revision: compactRevision,
        hash_revision: hashRevision,
      });
    }),
    serverStream(
      service,
      'Snapshot',
      SnapshotRequest,
      (_request, call) => void snapshot(context, call).catch((error: unknown) => call.end(error)),
    ),
    unary(service, 'MoveLeader', MoveLeaderRequest, MoveLeaderResponse, ({ targetID }) => {
      // Each replica is its own leader, and that cannot change.
      if (targetID !== cluster.memberId) throw errBadLeaderTransferee();
      return MoveLeaderResponse.fromPartial({});
    }),
    unary(service, 'Downgrade', DowngradeRequest, DowngradeResponse, downgrade),
  ];
}

const alarmNames: Readonly<Record<number, AlarmName>> = {
  [AlarmType.NOSPACE]: 'NOSPACE',
  [AlarmType.CORRUPT]: 'CORRUPT',
};

function alarmMessage({ memberId, type }: Alarm) {
  return { memberID: memberId, alarm: AlarmType[type] };
}

/** As in etcd, type NONE selects all alarms when reading, and none when activating or deactivating. */
async function alarm(context: ServiceContext, request: AlarmRequest): Promise<readonly Alarm[]> {
  const { maintenance } = context;
  const type = alarmNames[request.alarm];
  if (request.action === AlarmRequest_AlarmAction.GET)
    return maintenance.alarms().filter((each) => type === undefined || each.type === type);
  if (type === undefined) return [];
  const given: Alarm = { memberId: request.memberID, type };
  const changed =
    request.action === AlarmRequest_AlarmAction.ACTIVATE
      ? await maintenance.activate(given)
      : await maintenance.deactivate(given);
  return changed === null ? [] : [changed];
}

/** There is no Raft: the revision serves as its index, and this replica as the leader. */
function status(context: ServiceContext): StatusResponse {
  const { maintenance, cluster, versions } = context;
  const { dbSize, dbSizeInUse, dbSizeQuota } = maintenance.status();
  const revision = maintenance.revision();
  return StatusResponse.fromPartial({
    header: headerOf(context, revision),
    version: versions.etcd,
    dbSize,
    dbSizeInUse,
    dbSizeQuota,
    leader: cluster.memberId,
    raftIndex: revision,
    raftAppliedIndex: revision,
    raftTerm,
    storageVersion: versions.cluster,
    downgradeInfo: {},
    errors: maintenance.alarms().map(({ memberId, type }) => `memberID:${memberId} alarm:${type}`),
  });
}

/** Downgrades are not possible. Returns etcd's errors for invalid targets. */
function downgrade({ action, version }: DowngradeRequest): DowngradeResponse {
  if (action === DowngradeRequest_DowngradeAction.CANCEL) throw errNoInflightDowngrade();
  if (!/^\d+\.\d+(\.\d+)?$/.test(version)) throw errWrongDowngradeVersionFormat();
  throw errInvalidDowngradeTargetVersion();
}

/** Sends the chunks of a snapshot, then their SHA-256, as etcd does. */
async function snapshot({ maintenance, versions }: ServiceContext, call: StreamCall): Promise<void> {
  const { sizeBytes, chunks, release } = await maintenance.snapshot(
    () => call.end(errTimeout()),
    call.memory.host.name,
  );
  let wake = (): void => {};
  call.onEnded(() => wake());
  const digest = createHash('sha256');
  let remaining = sizeBytes;
  const send = (blob: Uint8Array) =>
    call.send(
      encodeFrame(
        SnapshotResponse,
        SnapshotResponse.fromPartial({
          remaining_bytes: remaining,
          blob: Buffer.from(blob.buffer, blob.byteOffset, blob.length),
          version: versions.cluster,
        }),
      ),
    );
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
