/**
 * The same control planes, with etcd in the unit of the replica. A third member is on a third machine in the
 * shop, which has no control plane and never fails.
 */
import assert from 'node:assert/strict';
import { STATE_DIR, TARGET, UNITS } from '../../../datastore/cli/site/layouts.ts';
import { replicaFlags } from '../../../datastore/cli/site/programs.ts';
import { PORTS, type SiteSettings } from '../../../datastore/cli/site/settings.ts';
import { addressOf, type Host, type Shop } from '../../guides/shop.ts';
import { startSite } from '../../guides/site.ts';
import { until } from '../../support/until.ts';
import { PAIR, otherOf, type Side } from './history.ts';
import { askStore, type ShopStore } from './store.ts';

const UNIT = 'edgestore-replica.service';
const SETTINGS = `${STATE_DIR}/settings.json`;
const NOT_FOR_ETCD = /^--(slot|recover-from-peers|group|without-quorum|initial-cluster-state)\b/;

export class WithEtcd implements ShopStore {
  readonly tieBreaker: 'third member' | null;
  readonly #shop: Shop;
  readonly #hosts: readonly Host[];
  /** In hexadecimal, as etcdctl takes them. */
  readonly #ids = new Map<Host, string>();

  constructor(shop: Shop, members: 2 | 3) {
    this.#shop = shop;
    this.#hosts = members === 2 ? PAIR : [...PAIR, 'c'];
    this.tieBreaker = members === 2 ? null : 'third member';
  }

  async setUp(): Promise<void> {
    for (const host of this.#hosts) await this.#shop.unpack(host);
    await this.#shop.at('a').mustRun('edgestore site init --group shop --alone');
    for (const host of this.#hosts) await this.#install(host, 'a', 'new');
    for (const host of this.#hosts) await startSite(this.#shop.at(host));
  }

  async leader(): Promise<Side> {
    const leaders = new Set<string>();
    for (const host of this.#hosts) {
      const { header, leader = '0' } = await askStore<{ header: { member_id: string }; leader?: string }>(
        this.#shop.at(host),
        'POST',
        '/v3/maintenance/status',
      );
      this.#ids.set(host, BigInt(header.member_id).toString(16));
      leaders.add(BigInt(leader).toString(16));
    }
    assert.equal(leaders.size, 1, 'the members name different leaders');
    const leader = this.#hosts.find((host) => leaders.has(this.#ids.get(host)!));
    // Otherwise the leader would soon stay where no fault reaches it.
    if (leader === 'c') await this.#etcdctl('c', `move-leader ${this.#ids.get('a')}`);
    assert.ok(leader === 'a' || leader === 'b', 'neither machine leads');
    return leader;
  }

  async replace(side: Side): Promise<boolean> {
    const survivor = otherOf(side);
    const needsForce = this.tieBreaker === null;
    if (needsForce) await this.#forceNewCluster(survivor);
    for (const command of [
      ...(needsForce ? [] : [`member remove ${this.#ids.get(side)}`]),
      `member add ${side} --peer-urls https://${addressOf(side)}:${PORTS.peer}`,
    ])
      await until(command, 120, () => this.#etcdctl(survivor, command), 1_000);
    await this.#install(side, survivor, 'existing');
    await startSite(this.#shop.at(side));
    return needsForce;
  }

  /** The flag holds until the next boot. */
  async #forceNewCluster(side: Side): Promise<void> {
    const shop = this.#shop;
    await shop.at(side).mustRun('sync -f /var/lib');
    await shop.cutPower(side);
    await shop.turnOn(side);
    await shop.plugIn(side);
    await shop.at(side).mustRun('export ETCD_FORCE_NEW_CLUSTER=true');
    await startSite(shop.at(side));
  }

  /** In place of `site join`, which needs a replica. */
  async #install(host: Host, from: Host, state: 'new' | 'existing'): Promise<void> {
    const machine = this.#shop.at(host);
    await this.#shop.at(from).carry(STATE_DIR, machine);
    const members = this.#hosts.map((name, slot) => ({ name, slot, address: addressOf(name) }));
    const site: SiteSettings = {
      ...(JSON.parse(await machine.mustRun(`cat ${SETTINGS}`)) as SiteSettings),
      ...members.find(({ name }) => name === host),
      peers: members.filter(({ name }) => name !== host),
    };
    await machine.write(SETTINGS, JSON.stringify(site));
    await machine.mustRun('edgestore site apply');
    const flags = replicaFlags(site).filter((flag) => !NOT_FOR_ETCD.test(flag));
    await machine.write(
      `${UNITS}/${UNIT}`,
      `[Service]\nExecStart=etcd ${flags.join(' ')} --initial-cluster-state=${state}\nRestart=always\n`,
    );
    if (host === 'c') await machine.write(`${UNITS}/${TARGET}`, `[Unit]\nWants=${UNIT}\n`);
    await machine.mustRun('sync -f /etc');
  }

  #etcdctl(host: Host, command: string): Promise<string> {
    return this.#shop.at(host).mustRun(`. /etc/edgestore/env; etcdctl ${command}`);
  }
}
