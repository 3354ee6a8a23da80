/** The gateway is killed, the sites and a shared object change, and then all sites return at the same moment. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Catalog } from '../../../datastore/fleet/gateway/catalog.ts';
import type { Kv, KvWrite } from '../../../datastore/fleet/kv.ts';
import { OWN } from '../../../datastore/fleet/objects/scope.ts';
import type { Hub } from '../../fleet/hub.ts';
import { PATIENCE_SECONDS } from '../../fleet/site.ts';
import { pathOf } from '../../kubernetes/workloads/objects.ts';
import { until } from '../../support/until.ts';
import { progress } from '../figures/part.ts';
import { median } from '../figures/method.ts';
import { hasImage, SHARED } from './many.ts';
import { cpuSeconds, forEach, residentMib, secondsUntil, whole, type Row } from './measure.ts';
import { PREFIX, type Objects, type SimulatedSite } from './simulated.ts';

/** Values cross, not histories, so a day is as much work as the objects that differ after it. */
const CHANGED_SHARE = 0.1;
const GOAL_SECONDS = 60;
const GIVE_UP_SECONDS = 600;
const ANSWER_GOAL_MS = 5_000;
const PROBE_MS = 500;

const imageOf = (version: number): string => `web:${version + 1}`;

const programsOf = (hub: Hub): number[] =>
  [hub.gateway, hub.etcd, hub.plane.programs[0]!].map(({ pid }) => pid!);

/** Of reads and writes, by the gateway and the apiserver. */
async function storeRequests({ etcd }: Hub): Promise<number> {
  const text = await (await fetch(`${etcd.endpoint}/metrics`)).text();
  const samples = [...text.matchAll(/^grpc_server_started_total\{.*"etcdserverpb\.KV".*\} (\S+)$/gm)];
  return samples.reduce((sum, [, value]) => sum + Number(value), 0);
}

/** Edits and reads at the hub, as a user would, until the signal. @returns the milliseconds of each answer */
async function probe(
  { plane: { api } }: Hub,
  { name }: SimulatedSite,
  signal: AbortSignal,
): Promise<number[]> {
  const times: number[] = [];
  const requests = [
    () => api.patch(`${pathOf('Namespace')}/stock`, { metadata: { labels: { probe: `${times.length}` } } }),
    () => api.list(pathOf('Pod', `${name}--stock`)),
  ];
  for (; !signal.aborted; await sleep(PROBE_MS)) {
    const fromMs = performance.now();
    await requests[times.length % requests.length]!();
    times.push(performance.now() - fromMs);
  }
  return times;
}

/** The sites' own word is not enough. @throws unless the hub's store has each change of each site */
async function checkLevel(
  kv: Kv,
  sites: readonly SimulatedSite[],
  changes: readonly KvWrite[],
  version: number,
): Promise<void> {
  const catalog = new Catalog(PREFIX, []);
  const expected = [
    ...changes.map(({ key }) => [key.slice(PREFIX.length), `version-${version}`] as const),
    ['deployments/stock/web', imageOf(version)] as const,
  ];
  await forEach(0, sites.length, Infinity, async (i) => {
    const { name } = sites[i]!;
    const reads = expected.map(([path]) => catalog.locate(name, OWN + path)!.hubKey);
    const { entries } = await kv.txn({ reads });
    const old = reads.find((_, k) => !Buffer.from(entries[k]?.value ?? []).includes(expected[k]![1]));
    if (old !== undefined) throw new Error(`${name} is idle, but the hub lacks its change of ${old}`);
  });
}

/** @param version 1 for the first restart of this hub, then 2 */
export async function restartRows(
  hub: Hub,
  kv: Kv,
  sites: readonly SimulatedSite[],
  objects: Objects,
  count: number,
  version: number,
): Promise<Row[]> {
  const levelAt = (at: number): number =>
    sites.filter((site) => site.isIdle && hasImage(site, imageOf(at))).length;
  await until('all sites are level', PATIENCE_SECONDS, () => levelAt(version - 1) === sites.length);
  await hub.killGateway();
  // Left alone, they would return at random times within a minute, which is easier for the hub.
  for (const site of sites) site.disconnect();
  const containers = [{ name: 'web', image: imageOf(version) }];
  await hub.plane.api.patch(`${SHARED}/web`, { spec: { template: { spec: { containers } } } });
  const changes = objects(Math.ceil(count * CHANGED_SHARE) + 1, version).slice(1);
  for (const site of sites) await site.kv.txn({ writes: changes });
  progress('the gateway starts again');

  const work = async (): Promise<number[]> => [
    await storeRequests(hub),
    sites.reduce((sum, { attempts }) => sum + attempts, 0),
    hub.gateway.running ? cpuSeconds(hub.gateway.pid!) : 0,
    ...[...programsOf(hub).slice(1), process.pid].map(cpuSeconds),
  ];
  const before = await work();
  const end = new AbortController();
  const probing = probe(hub, sites[0]!, end.signal);
  const fromMs = performance.now();
  await hub.startGateway();
  const startSeconds = (performance.now() - fromMs) / 1000;
  for (const site of sites) site.connect();
  const seconds =
    startSeconds +
    (await secondsUntil(
      GIVE_UP_SECONDS,
      () => sites.every(({ isIdle }) => isIdle) && levelAt(version) === sites.length,
    ));
  end.abort();
  const [requests, attempts, ...cpu] = (await work()).map((one, i) => (one - before[i]!) / sites.length);
  progress(`${levelAt(version)} sites are level after ${seconds} s`);
  const answers = await probing;
  if (seconds < Infinity) await checkLevel(kv, sites, changes, version);
  const slowest = Math.max(...answers);
  const rows: Row[] = [
    [
      `${whole(sites.length)} sites are level after a restart of the gateway`,
      seconds < Infinity
        ? `${seconds.toFixed(1)} s, of which ${startSeconds.toFixed(1)} s to start`
        : `not within ${GIVE_UP_SECONDS} s`,
      `${GOAL_SECONDS} s`,
      seconds <= GOAL_SECONDS,
    ],
    [
      "the apiserver's answers meanwhile",
      `median ${whole(median(answers))} ms, slowest ${whole(slowest)} ms`,
      `${ANSWER_GOAL_MS / 1000} s`,
      slowest <= ANSWER_GOAL_MS,
    ],
    [
      'CPU for each site: gateway, etcd, apiserver, site',
      `${cpu.map((one) => whole(one * 1000)).join(', ')} ms`,
      '',
      null,
    ],
    [
      'requests to etcd, and connections, for each site',
      `${requests!.toFixed(1)} and ${attempts!.toFixed(2)}`,
      '',
      null,
    ],
    [
      'memory of gateway, etcd, apiserver',
      `${programsOf(hub)
        .map((pid) => whole(residentMib(pid)))
        .join(', ')} MiB`,
      '',
      null,
    ],
  ];
  progress(rows.map(([, measured]) => measured).join('; '));
  return rows;
}
