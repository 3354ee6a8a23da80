/** Many simulated sites at one hub with its real apiserver. */
import type { Hub } from '../../fleet/hub.ts';
import { PATIENCE_SECONDS } from '../../fleet/site.ts';
import { pathOf } from '../../kubernetes/workloads/objects.ts';
import { progress } from '../figures/part.ts';
import { median } from '../figures/method.ts';
import { secondsUntil, whole, type Row } from './measure.ts';
import { PREFIX, type SimulatedSite } from './simulated.ts';

const SHARE_GOAL_SECONDS = 30;
export const SHARED = pathOf('Deployment', 'fleet--stock');

export const hasImage = ({ kv }: SimulatedSite, image: string): boolean =>
  Buffer.from(kv.entries.get(`${PREFIX}deployments/stock/web`)?.value ?? []).includes(image);
export const pushes = (hub: Hub): Promise<number> => hub.metric('edgestore_fleet_pushes_total');

/** @returns the seconds until all sites have a new Deployment */
export async function share(hub: Hub, sites: readonly SimulatedSite[]): Promise<number> {
  const annotations = { 'edgestore.dev/sites': 'simulated=true' };
  const labels = { app: 'web' };
  const template = { metadata: { labels }, spec: { containers: [{ name: 'web', image: 'web:1' }] } };
  await hub.plane.api.create(pathOf('Namespace'), { metadata: { name: 'fleet--stock', annotations } });
  const created = hub.plane.api.create(SHARED, {
    metadata: { name: 'web', annotations },
    spec: { selector: { matchLabels: labels }, template },
  });
  const taken = await secondsUntil(PATIENCE_SECONDS, () => sites.every((site) => hasImage(site, 'web:1')));
  await created;
  return taken;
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

export async function manyRows(hub: Hub, sites: readonly SimulatedSite[], count: number): Promise<Row[]> {
  const shared = await share(hub, sites);
  progress(`a shared Deployment: ${shared} s`);
  const listed = await listMs(hub, sites, count);
  return [
    [
      `a shared Deployment at ${whole(sites.length)} sites of ${count} objects`,
      `${shared.toFixed(1)} s`,
      `${SHARE_GOAL_SECONDS} s`,
      shared <= SHARE_GOAL_SECONDS,
    ],
    ["one site's namespace is listed", `${whole(listed)} ms`, '1 s', listed <= 1_000],
  ];
}
