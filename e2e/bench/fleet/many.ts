/** Many simulated sites at one hub with its real apiserver. */
import { fleetLimits } from '../../../datastore/fleet/limits.ts';
import type { Hub } from '../../fleet/hub.ts';
import { pathOf } from '../../kubernetes/workloads/objects.ts';
import { progress } from '../figures/part.ts';
import { median } from '../table.ts';
import { cpuSeconds, residentMib, secondsUntil, whole, type Row } from './measure.ts';
import { PREFIX, type Objects, type SimulatedSite } from './simulated.ts';

/** Values cross, not histories, so a day is as much work as the objects that differ after it. */
const CHANGED_SHARE = 0.1;
const SHARE_GOAL_SECONDS = 30;
const RECONNECT_GOAL_SECONDS = 120;
const SHARED = pathOf('Deployment', 'fleet--stock');

const seconds = (value: number, limit: number): string =>
  value > limit ? `over ${limit} s` : `${value.toFixed(1)} s`;
export const hasImage = ({ kv }: SimulatedSite, image: string): boolean =>
  Buffer.from(kv.entries.get(`${PREFIX}deployments/stock/web`)?.value ?? []).includes(image);
export const pushes = (hub: Hub): Promise<number> => hub.metric('edgestore_fleet_pushes_total');

async function share(hub: Hub, sites: readonly SimulatedSite[]): Promise<number> {
  const annotations = { 'edgestore.dev/sites': 'simulated=true' };
  const labels = { app: 'web' };
  const template = { metadata: { labels }, spec: { containers: [{ name: 'web', image: 'web:1' }] } };
  await hub.plane.api.create(pathOf('Namespace'), { metadata: { name: 'fleet--stock', annotations } });
  const created = hub.plane.api.create(SHARED, {
    metadata: { name: 'web', annotations },
    spec: { selector: { matchLabels: labels }, template },
  });
  const taken = await secondsUntil(SHARE_GOAL_SECONDS, () => sites.every((site) => hasImage(site, 'web:1')));
  await created;
  return taken;
}

/** All sites at the same moment, which is the worst case for the hub. */
async function reconnect(
  hub: Hub,
  sites: readonly SimulatedSite[],
  changes: ReturnType<Objects>,
  limit: number,
): Promise<number> {
  await secondsUntil(10, async () => (await hub.metric('edgestore_fleet_site_pending')) === 0);
  for (const site of sites) site.disconnect();
  await secondsUntil(10, async () => (await hub.metric('edgestore_fleet_links')) <= 1);
  const containers = [{ name: 'web', image: 'web:2' }];
  await hub.plane.api.patch(`${SHARED}/web`, { spec: { template: { spec: { containers } } } });
  for (const { kv } of sites) await kv.txn({ writes: changes });
  // Each site also pushes its copy of the Deployment.
  const expected = (await pushes(hub)) + sites.length * (changes.length + 1);
  for (const site of sites) site.connect();
  return secondsUntil(
    limit,
    async () => sites.every((site) => hasImage(site, 'web:2')) && (await pushes(hub)) >= expected,
  );
}

async function listMs(
  { plane: { api } }: Hub,
  sites: readonly SimulatedSite[],
  count: number,
): Promise<number> {
  const times: number[] = [];
  for (const { name } of sites.slice(-5)) {
    const fromMs = performance.now();
    const lists = [
      await api.list(pathOf('Pod', `${name}--stock`)),
      await api.list(pathOf('ConfigMap', `${name}--stock`)),
    ];
    times.push(performance.now() - fromMs);
    const found = lists.flatMap(({ items }) => items).length;
    if (found !== count - 1) throw new Error(`the hub lists ${found} objects of ${name}, not ${count - 1}`);
  }
  return median(times);
}

export async function manyRows(
  hub: Hub,
  sites: readonly SimulatedSite[],
  objects: Objects,
  count: number,
  wanted: number,
): Promise<Row[]> {
  const isAll = sites.length === wanted;
  const shared = await share(hub, sites);
  progress(`a shared Deployment: ${shared} s`);
  const listed = await listMs(hub, sites, count);
  // After a day, a site waits up to this long between its attempts.
  const waitSeconds = fleetLimits.connect_max_ms / 1000;
  const limit = RECONNECT_GOAL_SECONDS - waitSeconds;
  const changes = objects(Math.ceil(count * CHANGED_SHARE) + 1, 1).slice(1);
  const back = await reconnect(hub, sites, changes, limit);
  progress(`reconnected: ${back} s`);
  const [gateway, apiserver, etcd] = [hub.gateway, hub.plane.programs[0]!, hub.etcd].map(({ pid }) => pid!);
  const pushesASecond = (await pushes(hub)) / cpuSeconds(gateway!);
  return [
    [
      `a shared Deployment at ${whole(sites.length)} sites of ${count} objects`,
      seconds(shared, SHARE_GOAL_SECONDS),
      `${whole(wanted)} in ${SHARE_GOAL_SECONDS} s`,
      isAll && shared <= SHARE_GOAL_SECONDS,
    ],
    [
      'all reconnect, with a tenth changed',
      `${seconds(back, limit)}, after up to ${waitSeconds} s of waiting`,
      '2 min',
      isAll && back <= limit,
    ],
    ["one site's namespace is listed", `${whole(listed)} ms`, '1 s', isAll && listed <= 1_000],
    [
      'memory of gateway, apiserver, etcd',
      `${[gateway, apiserver, etcd].map((pid) => whole(residentMib(pid!))).join(', ')} MiB`,
      '',
      null,
    ],
    ['changes for each CPU second of the gateway', whole(pushesASecond), '', null],
  ];
}
