/** /health, /livez and /readyz, as in etcd 3.7 (server/etcdserver/api/etcdhttp/health.go). */
import { rethrowBug } from '../../base/assert.ts';
import type { AlarmType } from '../../store/alarms.ts';
import type { Backend } from '../backend.ts';
import { rangeRequest } from '../services/internal-requests.ts';
import { type HttpHandler, type HttpResponse, sendError, sendJson, sendText } from './types.ts';

type HealthCheck = () => void;

/** In a quorum group, this check also asks a quorum. */
const LINEARIZABLE_READ = 'linearizable_read';

/** Reads one key, because a range would visit deleted keys. Throws while the replica does not serve. */
function readCheck({ kv, serving }: Backend): HealthCheck {
  return () => {
    const refusal = serving.refusal();
    if (refusal !== null) throw refusal;
    kv.range(rangeRequest({ start: '\0' }, { serializable: true, keysOnly: true }));
  };
}

const failsWith =
  (find: () => string | null): HealthCheck =>
  () => {
    const problem = find();
    if (problem !== null) throw new Error(problem);
  };

/** Also throws while the replica's group has no primary, or the replica is far behind it. */
function linearizableCheck(backend: Backend): HealthCheck {
  const checks = [readCheck(backend), failsWith(() => backend.group?.readProblem ?? null)];
  return () => checks.forEach((check) => check());
}

export function healthHandler(backend: Backend): HttpHandler {
  return (_request, response, url) => {
    const isSerializable = url.searchParams.get('serializable') === 'true';
    const read = isSerializable ? readCheck(backend) : linearizableCheck(backend);
    const excluded = new Set<string>(url.searchParams.getAll('exclude'));
    const alarm = backend.maintenance.alarms().find(({ type }) => !excluded.has(type));
    let reason = alarm === undefined ? '' : `ALARM ${alarm.type}`;
    if (reason === '') {
      try {
        read();
      } catch (error) {
        reason = `RANGE ERROR:${(error as Error).message}`;
      }
    }
    // Monitoring reads this page. /readyz stays true, so that Kubernetes uses a merging group's last member.
    if (reason === '' && !isSerializable) reason = backend.group?.majorityProblem ?? '';
    const asked = reason === '' && !isSerializable ? (backend.group?.askQuorum() ?? null) : null;
    if (asked === null) sendHealth(response, reason);
    else asked.then((problem) => sendHealth(response, problem ?? ''), rethrowBug);
  };
}

function sendHealth(response: HttpResponse, reason: string): void {
  if (reason === '') sendJson(response, 200, { health: 'true', reason: '' });
  else sendError(response, 503, JSON.stringify({ health: 'false', reason }));
}

/**
 * Handlers of `/livez`, `/readyz` and each of their checks, by path.
 * @param tlsProblem why no client can connect; null if they can
 */
export function probeHandlers(backend: Backend, tlsProblem: () => string | null): Map<string, HttpHandler> {
  const read = readCheck(backend);
  const noAlarm = (type: AlarmType) => () => {
    if (backend.maintenance.alarms().some((alarm) => alarm.type === type && alarm.staysReady !== true))
      throw new Error(`alarm activated: ${type}`);
  };
  // A replica that catches up is alive: a restart would not help it.
  const live = new Map<string, HealthCheck>([['serializable_read', () => {}]]);
  const ready = new Map<string, HealthCheck>([
    ['data_corruption', noAlarm('CORRUPT')],
    ['serializable_read', read],
    [LINEARIZABLE_READ, linearizableCheck(backend)],
    ['non_learner', () => {}],
    ['disk_space', failsWith(() => backend.maintenance.diskProblem())],
    ['certificates', failsWith(tlsProblem)],
    [
      'withdrawal',
      failsWith(() => (backend.isWithdrawn?.() === true ? 'the replica is about to be drained' : null)),
    ],
  ]);
  const handlers = new Map<string, HttpHandler>();
  for (const [path, checks] of [
    ['/livez', live],
    ['/readyz', ready],
  ] as const) {
    handlers.set(path, probe(backend, checks));
    for (const [name, check] of checks)
      handlers.set(`${path}/${name}`, probe(backend, new Map([[name, check]])));
  }
  return handlers;
}

/** @returns why the check fails; null if it passes */
function problemOf(check: HealthCheck): string | null {
  try {
    check();
    return null;
  } catch (error) {
    return (error as Error).message;
  }
}

function probe(backend: Backend, checks: ReadonlyMap<string, HealthCheck>): HttpHandler {
  return (_request, response, url) => {
    const excluded = new Set(url.searchParams.getAll('exclude'));
    const problems = new Map<string, string | null>();
    for (const [name, check] of checks) if (!excluded.has(name)) problems.set(name, problemOf(check));
    const isVerbose = url.searchParams.has('verbose');
    const asked = problems.get(LINEARIZABLE_READ) === null ? (backend.group?.askQuorum() ?? null) : null;
    if (asked === null) sendProbe(response, problems, isVerbose);
    else
      asked.then(
        (problem) => sendProbe(response, problems.set(LINEARIZABLE_READ, problem), isVerbose),
        rethrowBug,
      );
  };
}

function sendProbe(
  response: HttpResponse,
  problems: ReadonlyMap<string, string | null>,
  isVerbose: boolean,
): void {
  const report = [...problems]
    .map(([name, problem]) => (problem === null ? `[+]${name} ok\n` : `[-]${name} failed: ${problem}\n`))
    .join('');
  if ([...problems.values()].some((problem) => problem !== null)) sendError(response, 503, report);
  else sendText(response, 200, 'text/plain; charset=utf-8', `${isVerbose ? report : ''}ok\n`);
}
