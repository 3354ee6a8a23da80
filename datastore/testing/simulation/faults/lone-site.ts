/**
 * One replica loses all its links, and its clients go on creating and deleting keys, of which other sites
 * create some, too. Meanwhile its disk may be copied; the copy is started beside it, or replaces it later.
 */
import { EtcdError } from '../../../base/errors.ts';
import { grantLease } from '../clients/leases.ts';
import { updateObject, type MergedKey } from '../clients/objects.ts';
import { ClientSession, targetOf } from '../clients/session.ts';
import { putObject } from '../clients/writes.ts';
import type { SimCluster } from '../cluster/cluster.ts';
import type { SimNode } from '../cluster/node.ts';
import { Reconfigurations } from './reconfigurations.ts';

const WRITES_PER_TURN = 20;
/** Objects that merge, and values that do not. Most writes of an existing one delete it. */
const SHORT_LIVED: readonly MergedKey[] = Array.from({ length: 16 }, (_, i) => ({
  key: i % 2 === 0 ? `/registry/short${i}` : `short${i}`,
  update: updateObject,
  expires: i % 4 < 2,
  deleteShare: 0.7,
}));

export async function runLoneSite(cluster: SimCluster): Promise<void> {
  const client = new ClientSession(cluster, 'site');
  const { random } = client;
  const { net, counters, trace } = cluster;
  const reconfigurations = new Reconfigurations(cluster);

  const write = (node: SimNode): void => {
    if (!node.serving || !cluster.busy) return;
    const to = targetOf(node);
    const request = random.chance(0.1)
      ? grantLease(client, to)
      : putObject(client, to, random.pick(SHORT_LIVED));
    request.catch((error: unknown) => {
      if (!(error instanceof EtcdError) && !to.process.dead && to.process.serving) cluster.fail(error);
    });
  };

  const turn = async (site: SimNode, others: readonly SimNode[]): Promise<void> => {
    // Other faults heal links, too.
    for (const { name } of cluster.busy ? others : []) {
      net.cut(site.name, name);
      net.breakLinks(site.name, name);
    }
    for (let i = 0; i < WRITES_PER_TURN; i++) {
      write(random.chance(0.97) ? site : random.pick(others));
      await cluster.sleep(random.float() * 20);
    }
  };

  while (cluster.busy) {
    await cluster.sleep(random.float() * 1_000);
    const site = random.pick(cluster.nodes);
    const others = cluster.nodes.filter((node) => node !== site);
    if (others.length === 0 || !cluster.busy) return;
    const copy = random.pick(['none', 'none', 'restore', 'clone'] as const);
    counters.add('fault lone site');
    trace.add('net', `${site.name} loses all links`);
    for (let turns = 1 + random.below(4); turns > 0; turns--) await turn(site, others);
    if (copy === 'restore' && site.settled) site.backUpDisk();
    if (copy === 'clone' && cluster.busy) reconfigurations.clone(site);
    for (let turns = 1 + random.below(8); turns > 0; turns--) await turn(site, others);
    for (const { name } of others) {
      net.heal(site.name, name);
      await cluster.sleep(random.float() * 500);
      if (copy === 'restore' && cluster.busy && !site.left && random.chance(0.3))
        reconfigurations.restoreDisk(site);
    }
  }
}
