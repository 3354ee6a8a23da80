/** A real replica at rest while the fleet grows around it, beside one with the same objects and no link. */
import { once } from 'node:events';
import { connect, createServer, type AddressInfo } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import type { KvWrite } from '../../../datastore/fleet/kv.ts';
import { linkLimits } from '../../../datastore/fleet/transport/limits.ts';
import { fleet, type Hub } from '../../fleet/hub.ts';
import { PATIENCE_SECONDS, SiteStore } from '../../fleet/site.ts';
import { LOOPBACK } from '../../support/ports.ts';
import { until } from '../../support/until.ts';
import { residentMib } from './measure.ts';
import { kvOf, type SimulatedSite } from './simulated.ts';

/** The headers of IPv4 and TCP, for a packet and for its acknowledgement. */
const HEADER_BYTES = 2 * 52;
/** The step in which the answer arrives does not count as silent. */
export const PING_SECONDS = ((linkLimits.site_silent_steps + 1) * linkLimits.silence_step_ms) / 1000;

/** A way to the gateway that counts the bytes in both directions. */
async function meter({ port }: Hub): Promise<{ url: string; bytes: number }> {
  const counted = { url: '', bytes: 0 };
  const server = createServer((site) => {
    const gateway = connect(port, LOOPBACK);
    for (const [from, to] of [
      [site, gateway],
      [gateway, site],
    ] as const)
      from
        .on('data', (chunk: Buffer) => (counted.bytes += chunk.length + HEADER_BYTES))
        .on('error', () => to.destroy())
        .pipe(to);
  });
  await once(server.listen(0, LOOPBACK), 'listening');
  counted.url = `wss://${LOOPBACK}:${(server.address() as AddressInfo).port}`;
  return counted;
}

/** What the pings of a day cost, from one of them. */
export async function pingBytesADay(hub: Hub, site: SimulatedSite): Promise<number> {
  const counted = await meter(hub);
  site.disconnect();
  site.access = { ...site.access, url: counted.url };
  site.connect();
  await until('the site is linked', PATIENCE_SECONDS, () => site.isCarrying);
  await sleep(1_000);
  const before = counted.bytes;
  site.channel!.probe(linkLimits.pong_ms);
  await until(
    'ping and pong have crossed',
    PATIENCE_SECONDS,
    () => counted.bytes > before + 2 * HEADER_BYTES,
  );
  return ((counted.bytes - before) * 86_400) / PING_SECONDS;
}

export interface RestingSample {
  readonly linkedMib: number;
  readonly aloneMib: number;
  readonly bytes: number;
  readonly atSeconds: number;
}

export async function restingSite(
  hub: Hub,
  objects: readonly KvWrite[],
): Promise<{ sample(): RestingSample } & AsyncDisposable> {
  const stores = await Promise.all([SiteStore.start(hub), SiteStore.start(hub)]);
  const [linked, alone] = [stores[0].replica, stores[1].replica];
  for (const kv of [linked, alone].map(kvOf)) {
    for (const write of objects) await kv.txn({ writes: [write] });
    kv.close();
  }
  const counted = await meter(hub);
  await fleet(linked, 'join', counted.url, `--token=${(await fleet(hub.etcd, 'add', 'resting')).trim()}`);
  const last = objects
    .at(-1)!
    .key.replace(/^\/registry\/(\w+)\/stock/, '/api/v1/namespaces/resting--stock/$1');
  await until('the hub shows the resting site', PATIENCE_SECONDS, () => hub.plane.api.get(last));
  return {
    sample: () => ({
      linkedMib: residentMib(linked.pid!),
      aloneMib: residentMib(alone.pid!),
      bytes: counted.bytes,
      atSeconds: process.uptime(),
    }),
    async [Symbol.asyncDispose]() {
      for (const store of stores) await store[Symbol.asyncDispose]();
    },
  };
}
