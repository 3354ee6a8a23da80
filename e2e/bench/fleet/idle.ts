/** Idle links at one gateway. */
import { setTimeout as sleep } from 'node:timers/promises';
import { builtinResources } from '../../../datastore/fleet/objects/scope.ts';
import { linkLimits } from '../../../datastore/fleet/transport/limits.ts';
import { Hub } from '../../fleet/hub.ts';
import { TempDir } from '../../support/temp.ts';
import { progress } from '../figures/part.ts';
import { cpuSeconds, forEach, residentMib, secondsUntil, whole, type Row } from './measure.ts';
import { PING_SECONDS } from './resting.ts';
import { enrolment, kvOf, type SimulatedSite } from './simulated.ts';

/** For the writes of the sites' status. */
const SETTLE_MS = 4_000;
const WINDOW_SECONDS = 10;

export async function idleRows(links: number, limitSeconds: number): Promise<Row[]> {
  await using dir = TempDir.create('fleet-idle');
  // Connecting costs a list of each resource. An idle link does not, so few are enough.
  const local = builtinResources.filter(({ isNamespaced }) => isNamespaced).map(({ name }) => name);
  await using hub = await Hub.start(dir, [`--local-resources=${local.join()}`]);
  const enrol = await enrolment(hub, kvOf(hub.etcd));
  const sites: SimulatedSite[] = [];
  await forEach(0, links, limitSeconds - WINDOW_SECONDS - SETTLE_MS / 1000, async (i) => {
    const site = await enrol(i);
    site.connect();
    if ((await secondsUntil(10, () => site.isCarrying)) < Infinity) sites.push(site);
  });
  progress(`${sites.length} idle links`);
  await sleep(SETTLE_MS);

  // Sites that have connected together would ping together, and mostly outside of the window.
  const pinging = sites.slice(0, Math.ceil((sites.length * WINDOW_SECONDS) / PING_SECONDS));
  pinging.forEach(({ channel }, i) =>
    setTimeout(() => channel!.probe(linkLimits.pong_ms), (i / pinging.length) * WINDOW_SECONDS * 1000),
  );
  const pid = hub.gateway.pid!;
  const before = cpuSeconds(pid);
  await sleep(WINDOW_SECONDS * 1000);
  const [cores, mib] = [(cpuSeconds(pid) - before) / WINDOW_SECONDS, residentMib(pid)];
  const linked = await hub.metric('edgestore_fleet_links');
  for (const site of sites) site.disconnect();
  return [
    [
      `${whole(linked)} idle links at one gateway`,
      `${whole(mib)} MiB, ${cores.toFixed(3)} cores`,
      `${whole(links)} in 1 GiB, 0.1 cores`,
      linked === links && mib <= 1_024 && cores <= 0.1,
    ],
  ];
}
