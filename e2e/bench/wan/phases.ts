/** The measurements on a cluster of sites. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Rpc } from '../../robustness/shared/rpc.ts';
import { RANGE_KEY, benchmark, type Measurement } from '../benchmark.ts';
import type { BenchCase } from '../cases.ts';
import type { Sites } from './sites.ts';

/** The latency of a client at one site. */
export interface SiteLatency {
  readonly put: Measurement;
  readonly range: Measurement;
  /** Puts at all sites at the same time, each with at most RATE_PER_S, which is the load of an edge site. */
  readonly paced: Measurement;
}

const RATE_PER_S = 40;
const CASE: BenchCase = { id: 'wan', op: 'put', clients: 1, conns: 1, total: 0, valueBytes: 256 };
const PACED_MAX = 400;
const ATTEMPT_MS = 1_000;
const PAUSE_MS = 100;

/**
 * Measures `total` puts and linearizable ranges of one client at every site, as fast as possible. This
 * happens at one site after the other, because all sites share the processors of this machine.
 * @param together measure all sites at the same time. That suits a system that waits for other sites, and not
 *   for processors
 */
export async function latencies(sites: Sites, total: number, together: boolean): Promise<SiteLatency[]> {
  const warm = { ...CASE, clients: 20, conns: 5, ratePerSecond: 200 };
  await Promise.all(sites.endpoints.map((endpoint) => benchmark([endpoint], warm, 400)));
  const first = new Rpc(sites.endpoints[0] ?? '');
  await first.put(RANGE_KEY, 'v'.repeat(256));
  first.close();
  await sleep(500);
  const paced = await Promise.all(
    sites.endpoints.map((endpoint) =>
      benchmark([endpoint], { ...CASE, ratePerSecond: RATE_PER_S }, Math.min(total, PACED_MAX)),
    ),
  );
  if (together) {
    const ranges = await Promise.all(
      sites.endpoints.map((endpoint) => benchmark([endpoint], { ...CASE, op: 'range' }, total)),
    );
    return paced.map((put, i) => ({ put, range: ranges[i]!, paced: put }));
  }
  const latencies: SiteLatency[] = [];
  for (const [i, endpoint] of sites.endpoints.entries()) {
    const put = await benchmark([endpoint], CASE, total);
    const range = await benchmark([endpoint], { ...CASE, op: 'range' }, total);
    latencies.push({ put, range, paced: paced[i]! });
  }
  return latencies;
}

/**
 * The site of etcd's leader; null if there is none. (In EdgeStore each replica reports itself as the leader.)
 */
export async function leader(sites: Pick<Sites, 'endpoints'>): Promise<number | null> {
  const found = await Promise.all(
    sites.endpoints.map(async (endpoint) => {
      const response = await fetch(`${endpoint}/v3/maintenance/status`, { method: 'POST', body: '{}' });
      const { leader: id, header } = (await response.json()) as {
        leader?: string;
        header: { member_id: string };
      };
      return id !== undefined && id !== '0' && id === header.member_id;
    }),
  );
  const site = found.indexOf(true);
  return site < 0 ? null : site;
}

export interface Partition {
  /** The puts at the site that is cut off, and how many of them succeeded. */
  readonly attempts: number;
  readonly succeeded: number;
  /** The time from healing until every site has all acknowledged writes and accepts new ones. */
  readonly convergeMs: number;
}

/** Cuts the last site off for some seconds. Clients at that site and at the first one continue to write. */
export async function partition(sites: Sites, seconds: number): Promise<Partition> {
  const last = sites.endpoints.length - 1;
  const clients = sites.endpoints.map((endpoint) => new Rpc(endpoint, {}, ATTEMPT_MS));
  const tally = { attempts: 0, succeeded: 0 };
  const written = new Set<string>();
  const end = Date.now() + seconds * 1_000;
  const write = async (site: number): Promise<void> => {
    for (let i = 0; Date.now() < end; i++) {
      // Each write has its own key, because a write without a response may take effect later.
      const key = `wan/${site}/${i}`;
      if (site === last) tally.attempts++;
      const answered = await clients[site]!.put(key, 'x').then(
        () => true,
        () => false,
      );
      if (answered) written.add(key);
      if (answered && site === last) tally.succeeded++;
      await sleep(PAUSE_MS);
    }
  };
  await sites.links.isolate(last);
  await Promise.all([write(0), write(last)]);
  await sites.links.healAll();
  const healedAt = performance.now();
  await Promise.all(
    clients.map(async (client, site) => {
      for (;;) {
        const all = await client.range('wan/', 'wan0').catch(() => null);
        const found = new Set((all?.kvs ?? []).map((kv) => kv.key.toString()));
        const acceptsWrites = await client.put(`healed/${site}`, 'x').then(
          () => true,
          () => false,
        );
        // Writes without a response may be missing.
        if (acceptsWrites && all !== null && [...written].every((key) => found.has(key))) return;
        await sleep(20);
      }
    }),
  );
  const convergeMs = performance.now() - healedAt;
  for (const client of clients) client.close();
  return { ...tally, convergeMs };
}
