/** The part of the admin API behind `edgestore conflicts`. admin-routes.ts lists the requests. */
import { sendJson, type HttpHandler } from '../api/http/types.ts';
import type { TakenBack } from '../heal/taken-back.ts';
import type { Key } from '../replication/types.ts';
import { systemCommitter } from '../store/committer.ts';
import type { AdminAccess } from './admin-access.ts';
import type { ReplicaParts } from './replica-parts.ts';

const base64 = (value: Uint8Array | null | undefined): string | null =>
  value == null ? null : Buffer.from(value).toString('base64');

/** Nearly all keys are text. The others are exact only in keyBase64. */
const keyAndTime = (key: Key, timeMs: number | null): object => ({
  time: timeMs === null ? null : new Date(timeMs).toISOString(),
  key: Buffer.from(key, 'latin1').toString('utf8'),
  keyBase64: Buffer.from(key, 'latin1').toString('base64'),
});

function listBody({ store }: ReplicaParts): object {
  const { conflicts, report, membership } = store;
  const { members } = membership.configuration;
  const names = new Map(members.map(({ slot, name }) => [slot, name]));
  const entriesOf = (list: TakenBack): object[] =>
    members.flatMap(({ slot, name }) =>
      list.of(slot).map(({ timeMs, key, what }) => ({ ...keyAndTime(key, timeMs), what, by: name })),
    );
  const { partitionSinceMs = null, waitsFor = [] } = store.healer?.reconnection ?? {};
  return {
    dropped: conflicts.dropped,
    conflicts: conflicts.entries.map(({ timeMs, key, value, ...rest }) => ({
      ...keyAndTime(key, timeMs),
      ...rest,
      writtenAt: names.get(parseInt(rest.loser.log, 10)),
      value: base64(value),
    })),
    needsPerson: report.attention.findings.map(({ timeMs, key, ...rest }) => ({
      ...keyAndTime(key, timeMs),
      ...rest,
    })),
    takenBack: [
      ...entriesOf(report.changesOfPeople).map((entry) => ({ ...entry, byPerson: true })),
      ...entriesOf(report.changes),
    ],
    endedPods: entriesOf(report.endedPods),
    partitionSince: partitionSinceMs === null ? null : new Date(partitionSinceMs).toISOString(),
    reconnecting: waitsFor,
  };
}

const lostHandler =
  ({ store }: ReplicaParts): HttpHandler =>
  (_request, response, { searchParams }) => {
    const key = Buffer.from(searchParams.get('key') ?? '', 'base64url').toString('latin1');
    const write = searchParams.get('write');
    const lost = store.conflicts.lostVersion(key, write === null ? undefined : Number(write));
    if (lost === null) return sendJson(response, 404, { error: 'no such lost write is listed' });
    if (lost.value === null)
      return sendJson(response, 404, {
        error: lost.isDeletion ? 'the lost write was a deletion' : 'the lost value is no longer kept',
      });
    const present = base64(store.keyspace.get(key)?.value);
    sendJson(response, 200, {
      value: base64(lost.value),
      paths: lost.paths,
      current: lost.paths.length === 0 ? null : present,
      ...(searchParams.has('present') ? { present } : {}),
    });
  };

const dismissHandler =
  ({ store, serving }: ReplicaParts): HttpHandler =>
  (_request, response, { searchParams }) => {
    const asked = searchParams.getAll('id');
    const { attention } = store.report;
    const open = attention.findings.map(({ id }) => id);
    const unknown = asked.find((id) => id !== 'all' && !open.includes(id));
    if (asked.length === 0) return sendJson(response, 400, { error: 'id must be that of an entry, or all' });
    if (unknown !== undefined)
      return sendJson(response, 404, { error: `nothing with the id ${unknown} needs a person` });
    // It is a write, which a replica must not make while it joins, is verified or is drained.
    if (serving.reason !== null)
      return sendJson(response, 409, { error: `the replica does not serve: ${serving.reason}` });
    const dismissed = open.filter((id) => asked.includes('all') || asked.includes(id));
    const commit = systemCommitter(store.replica);
    Promise.all(attention.dismissal(dismissed).map((write) => commit([write]))).then(
      () => sendJson(response, 200, { dismissed }),
      (error: Error) => sendJson(response, 409, { error: error.message }),
    );
  };

/** It shows the present value of a key, too. So if there are users, it needs the token, as a backup does. */
const guardedLostHandler =
  (parts: ReplicaParts, access: AdminAccess): HttpHandler =>
  (...request) =>
    (parts.auth.enabled ? access.tokenOnly(lostHandler(parts)) : lostHandler(parts))(...request);

export const conflictRoutes = (parts: ReplicaParts, access: AdminAccess): Map<string, HttpHandler> =>
  new Map<string, HttpHandler>([
    ['GET /admin/conflicts', (_request, response) => sendJson(response, 200, listBody(parts))],
    ['GET /admin/conflicts/lost', guardedLostHandler(parts, access)],
    ['POST /admin/conflicts/dismiss', dismissHandler(parts)],
  ]);
