/**
 * The admin API over HTTP, for the operator and the commands of `edgestore`. It is served on the URLs of
 * --listen-admin-urls or, without them, on the client URLs, also while the replica does not serve clients.
 * Requests marked with * tell no more than etcd's own API does: the client URLs always serve them. All others
 * need the access that admin-access.ts describes. Responses are JSON; errors are `{error}` with status 409 if
 * the state of the replica or the cluster forbids the request.
 *
 *   * GET  /admin/drain                  {state, leaving, lacking, obstacle}; lacking: members that lack data
 *     POST /admin/drain[?wait=SECONDS]   starts a drain; responds when it ends, at most after SECONDS
 *     POST /admin/withdraw               fails /readyz, but goes on serving: the step before a drain
 *     POST /admin/undrain                cancels the drain and the withdrawal, and serves clients again
 *     POST /admin/flush[?wait=SECONDS][&to=NAME]   {flushed}: whether every other member, or this one,
 *                                        durably holds all data
 *     POST /admin/leave                  removes this replica from the cluster for good; it must be drained
 *   * GET  /admin/status                 identity, revision, drain, members, peers, fleet and alarms
 *   * GET  /admin/members                {number, members, removed}: the membership configuration
 *     POST /admin/members/evict?id=HEX   removes the log of a member, which keeps its slot; needs a majority
 *     POST /admin/members/force-remove?id=HEX[&id=…]   removes members without a majority
 *     POST /admin/group/continue         the group's status, once this replica serves as its only voter
 *     POST /admin/raise-revision         {revision}: raises it at all replicas, so that clients list again
 *     GET  /admin/conflicts              {dropped, conflicts, needsPerson, takenBack}; values in base64
 *     GET  /admin/conflicts/lost?key=BASE64URL[&write=COUNTER]   {value, paths, current} of a lost write
 *     POST /admin/conflicts/dismiss?id=ID|all[&id=…]   {dismissed}: ends the alarm for these at all sites
 *     GET  /admin/snapshot               a backup, as a file; only with the admin token
 *     GET  /admin/connections?address=HOST:PORT[&address=…]   {connections, readsPerSecond} of its clients
 *     POST /admin/connections/shed?count=N&address=…          {closed}: asks N of these clients to reconnect
 *     POST /admin/connections/shed?reads=N&address=…          the same for clients with N reads a second in all
 *     POST /admin/connections/close      ends all calls, and closes the connections of all clients
 */
import type { ConnectionShedder } from '../api/grpc/connection-shedder.ts';
import { sendJson, type HttpHandler, type HttpResponse } from '../api/http/types.ts';
import { errUnavailable, EtcdError } from '../base/errors.ts';
import { EDGESTORE_VERSION } from '../config/version.ts';
import type { SplitStatus } from '../group/status.ts';
import type { Clock } from '../host/host.ts';
import { voters } from '../replication/membership/configuration.ts';
import { logName } from '../replication/types.ts';
import type { CallMetrics } from './metrics/calls.ts';
import type { AdminAccess, AdminListener } from './admin-access.ts';
import { conflictRoutes } from './admin-conflicts.ts';
import { snapshotHandler } from './admin-snapshot.ts';
import { alarmsOf, problemsOf, type ReplicaParts } from './replica-parts.ts';
import type { Withdrawal } from './withdrawal.ts';
import { forceRemove } from './lifecycle/force-remove.ts';

/** The longest wait that a request may ask for. */
const WAIT_MAX_S = 3_600;

export interface ClientConnections {
  readonly shedder: ConnectionShedder;
  readonly calls?: Pick<CallMetrics, 'reading'>;
  readonly withdrawal: Withdrawal;
  /** Ends every call with `error`, and closes the connections of all clients. */
  readonly closeAll: (error: EtcdError) => Promise<void>;
}

/** The handlers by method and path, for one kind of listener. */
export function adminRoutes(
  parts: ReplicaParts,
  connections: ClientConnections,
  access: AdminAccess,
  listener: AdminListener,
): Map<string, HttpHandler> {
  return new Map([
    ...[...openRoutes(parts, connections)].map(([route, handler]) => [route, access.open(handler)] as const),
    ...[
      ...restrictedRoutes(parts, connections),
      ...conflictRoutes(parts, access),
      ...connectionRoutes(connections),
    ].map(([route, handler]) => [route, access.restricted(handler, listener)] as const),
    ...(listener === 'client-local'
      ? []
      : [['GET /admin/snapshot', access.tokenOnly(snapshotHandler(parts))] as const]),
  ]);
}

/** The requests that show members and their state, but no keys. Like /metrics, they need no user. */
const openRoutes = (parts: ReplicaParts, connections: ClientConnections): Map<string, HttpHandler> =>
  new Map<string, HttpHandler>([
    ['GET /admin/drain', (_request, response) => sendJson(response, 200, drainBody(parts))],
    [
      'GET /admin/status',
      (_request, response) =>
        sendJson(response, 200, { ...statusBody(parts), ...clientsBody(parts, connections) }),
    ],
    ['GET /admin/members', (_request, response) => sendJson(response, 200, membersBody(parts))],
  ]);

function restrictedRoutes(parts: ReplicaParts, { withdrawal }: ClientConnections): Map<string, HttpHandler> {
  const { store, replication, drain, log } = parts;
  const respond = (response: HttpResponse, result: Promise<object>): void => {
    result.then(
      (body) => sendJson(response, 200, body),
      (error: unknown) => {
        if (!(error instanceof EtcdError)) log.error('admin request failed', { error });
        sendJson(response, error instanceof EtcdError ? 409 : 500, {
          error: error instanceof Error ? error.message : String(error),
        });
      },
    );
  };
  return new Map<string, HttpHandler>([
    [
      'POST /admin/drain',
      (_request, response, url) => {
        const drained = drain.drain().catch((error: unknown) => log.error('drain failed', { error }));
        const waited = settledWithin(parts.host.clock, waitMs(url), drained);
        respond(
          response,
          waited.then(() => drainBody(parts)),
        );
      },
    ],
    [
      'POST /admin/withdraw',
      (_request, response) => {
        withdrawal.begin();
        sendJson(response, 200, { withdrawnSeconds: withdrawal.seconds });
      },
    ],
    [
      'POST /admin/undrain',
      (_request, response) =>
        respond(
          response,
          Promise.resolve().then(() => {
            drain.undrain();
            withdrawal.end();
            return drainBody(parts);
          }),
        ),
    ],
    [
      'POST /admin/leave',
      (_request, response) =>
        respond(
          response,
          drain.leave().then(() => membersBody(parts)),
        ),
    ],
    [
      'POST /admin/flush',
      (_request, response, url) => {
        const to = url.searchParams.get('to') ?? undefined;
        if (to !== undefined && !voters(store.membership.configuration).some(({ name }) => name === to))
          return sendJson(response, 400, { error: 'to must be the name of a voting member' });
        respond(
          response,
          replication.waitForReplication(waitMs(url), undefined, to).then((flushed) => ({ flushed })),
        );
      },
    ],
    [
      'POST /admin/raise-revision',
      (_request, response) => {
        // It is a write, which a replica must not make while it joins, is verified or is drained.
        const { reason } = parts.serving;
        if (reason !== null)
          return sendJson(response, 409, { error: `the replica does not serve: ${reason}` });
        respond(
          response,
          store.floor.raiseEverywhere().then((revision) => ({ revision })),
        );
      },
    ],
    [
      'POST /admin/group/continue',
      (_request, response) => {
        const { group } = replication;
        if (group === null) return sendJson(response, 409, { error: 'this replica is in no group' });
        respond(
          response,
          group.continueAlone().then(() => group.status),
        );
      },
    ],
    [
      'POST /admin/members/evict',
      (_request, response, url) =>
        respond(
          response,
          store.cluster.evict(memberIds(url)[0] ?? 0n).then(() => membersBody(parts)),
        ),
    ],
    [
      'POST /admin/members/force-remove',
      (_request, response, url) => {
        const ids = memberIds(url);
        // Even without members to remove it would make a configuration that outvotes all others.
        if (ids.length === 0 || ids.length < url.searchParams.getAll('id').length)
          return sendJson(response, 400, { error: 'id must be the hexadecimal id of a member' });
        respond(
          response,
          forceRemove(store, replication, ids).then(() => membersBody(parts)),
        );
      },
    ],
  ]);
}

function connectionRoutes({ shedder, closeAll }: ClientConnections): Map<string, HttpHandler> {
  const noAddress = { error: 'address must be the HOST:PORT that the clients have dialed' };
  return new Map<string, HttpHandler>([
    [
      'GET /admin/connections',
      (_request, response, { searchParams }) => {
        if (!searchParams.has('address')) return sendJson(response, 400, noAddress);
        const addresses = searchParams.getAll('address');
        sendJson(response, 200, {
          connections: shedder.count(addresses),
          readsPerSecond: shedder.measureReads(addresses),
        });
      },
    ],
    [
      'POST /admin/connections/shed',
      (_request, response, { searchParams }) => {
        const unit = searchParams.has('reads') ? 'reads' : 'count';
        const amount = searchParams.get(unit) ?? '';
        if (!searchParams.has('address')) return sendJson(response, 400, noAddress);
        if (!/^\d+$/.test(amount))
          return sendJson(response, 400, { error: `${unit} must be a whole number` });
        const addresses = searchParams.getAll('address');
        const closed =
          unit === 'reads'
            ? shedder.shedReads(addresses, Number(amount))
            : shedder.shed(addresses, Number(amount));
        sendJson(response, 200, { closed });
      },
    ],
    [
      'POST /admin/connections/close',
      (_request, response) =>
        void closeAll(errUnavailable('the connection is closed to move clients to another replica')).then(
          () => sendJson(response, 200, {}),
        ),
    ],
  ]);
}

const drainBody = ({ drain }: ReplicaParts): object => ({
  state: drain.state,
  leaving: drain.leaving,
  lacking: drain.laggingMembers(),
  obstacle: drain.obstacle ?? undefined,
});

function membersBody({ store, replication }: ReplicaParts): object {
  const { number, members, removed } = store.membership.configuration;
  return {
    number,
    members: members.map(({ id, name, slot, log, standing, peerURLs }) => ({
      id: id.toString(16),
      name,
      slot,
      log: log === null ? null : logName(log),
      standing,
      peerURLs,
      self: id === store.self.id,
      connected: id === store.self.id || replication.gossip.connectedLog(id) !== null,
    })),
    removed: removed.map((entry) => ({
      log: logName(entry.log),
      number: entry.number,
      retired: store.replica.logs.retired.has(entry.log),
    })),
  };
}

/**
 * `lagSeconds` is the age of the oldest write of this replica that the peer has not reported as durable,
 * `behindSeconds` the age of the oldest write of a peer that is not durable here.
 */
function statusBody(parts: ReplicaParts): object {
  const { store, replication, serving, quarantine } = parts;
  return {
    name: store.self.name,
    slot: store.self.slot,
    memberId: store.self.id.toString(16),
    log: logName(store.replica.log),
    clusterId: store.membership.clusterId,
    version: EDGESTORE_VERSION,
    revision: store.stats.revision,
    serving: serving.reason === null,
    why: serving.reason,
    drain: drainBody(parts),
    configuration: membersBody(parts),
    peers: replication.peers().map(({ name, connected, lagMs, unackedRecords, unackedBytes }) => ({
      name,
      connected,
      lagSeconds: lagMs / 1_000,
      unackedOps: unackedRecords,
      unackedBytes,
    })),
    behindSeconds: replication.gossip.behindMs() / 1_000,
    group: replication.group?.status ?? null,
    splits: (replication.group?.splits ?? store.splits.list()).map(
      ({ group, member, fromMs, toMs, hasEnded, missing }): SplitStatus => ({
        group,
        member,
        from: new Date(fromMs).toISOString(),
        to: new Date(toMs).toISOString(),
        ended: hasEnded,
        missing,
      }),
    ),
    reconnecting: store.healer?.reconnection.waitsFor ?? [],
    writeAcks: parts.settings.writeAcks,
    fleet: parts.fleet?.status ?? null,
    alarms: alarmsOf(parts),
    problems: problemsOf(parts),
    quarantined: quarantine.dirs.map(({ path, bytes, sinceMs, salvaged }) => ({
      path,
      bytes,
      since: new Date(sinceMs).toISOString(),
      salvaged,
    })),
  };
}

/** What clients need to be served, and what they have asked for since the start. */
function clientsBody(
  { settings, auth, store }: ReplicaParts,
  { calls, withdrawal }: ClientConnections,
): object {
  const needsCertificate =
    settings.listenClientUrls.every(({ tls }) => tls) && (settings.clientTls?.trustedCaFile ?? '') !== '';
  const { puts, deletes } = store.kv.stats;
  return {
    withdrawnSeconds: withdrawal.seconds,
    clientAuth: needsCertificate ? 'certificate' : auth.enabled ? 'user' : 'none',
    load: { ...calls?.reading, writes: puts + deletes, watchEvents: store.watch.stats.eventsSent },
  };
}

function waitMs(url: URL): number {
  const seconds = Number(url.searchParams.get('wait') ?? '0');
  return Number.isFinite(seconds) && seconds > 0 ? Math.min(seconds, WAIT_MAX_S) * 1_000 : 0;
}

const memberIds = (url: URL): bigint[] =>
  url.searchParams
    .getAll('id')
    .filter((id) => /^[0-9a-f]{1,16}$/.test(id))
    .map((id) => BigInt(`0x${id}`));

/** Resolves when `promise` does, at the latest after `ms`. */
function settledWithin(clock: Clock, ms: number, promise: Promise<void>): Promise<void> {
  if (ms === 0) return Promise.resolve();
  return new Promise((resolve) => {
    const timer = clock.after(ms, resolve);
    void promise.finally(() => {
      timer.cancel();
      resolve();
    });
  });
}
