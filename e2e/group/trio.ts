/** Three members that clients may use as one: a group, or what it is compared with. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { Rpc } from '../robustness/shared/rpc.ts';
import { edgestoreCluster } from '../support/edgestore.ts';
import { etcdCluster } from '../support/etcd.ts';
import { fetch } from '../support/fetch.ts';
import type { Hosts } from '../support/hosts.ts';
import type { Cluster, EtcdLike } from '../support/member.ts';
import { hasFailed } from '../support/steps.ts';
import type { TempDir } from '../support/temp.ts';
import { until } from '../support/until.ts';

/**
 * `group` is a merging group. `--store etcd` shows that a test asks no more than etcd gives, and
 * `--store ungrouped` that it can fail.
 */
export const storeOption = { store: { type: 'string', default: 'group' } } as const;

const FLAGS: Readonly<Record<string, readonly string[]>> = {
  quorum: ['--group=main', '--without-quorum=stop'],
  group: ['--group=main'],
  ungrouped: [],
  etcd: [],
};

export const FAULTS = ['stopped', 'killed', 'paused'] as const;
export type Fault = (typeof FAULTS)[number];

export class Trio implements AsyncDisposable {
  readonly cluster: Cluster;
  readonly members: readonly EtcdLike[];
  readonly #clients: ReadonlyMap<EtcdLike, Rpc>;

  static async start(store: string, dir: TempDir, hosts?: Hosts): Promise<Trio> {
    const flags = FLAGS[store] ?? assert.fail(`--store must be one of ${Object.keys(FLAGS).join(', ')}`);
    const apart = hosts && { hosts, flags: store === 'etcd' ? flags : [...flags, '--peer-insecure'] };
    const options = { dir, members: 3, flags, ...apart };
    const trio = new Trio(await (store === 'etcd' ? etcdCluster : edgestoreCluster)(options));
    await trio.cluster.start();
    if (store !== 'ungrouped') await trio.leader();
    return trio;
  }

  constructor(cluster: Cluster) {
    this.cluster = cluster;
    this.members = cluster.members;
    this.#clients = new Map(this.members.map((member) => [member, new Rpc(member.endpoint)]));
  }

  at(member: EtcdLike): Rpc {
    return this.#clients.get(member)!;
  }

  /** The client of each member in turn. */
  any(turn: number): Rpc {
    return this.at(this.members[turn % this.members.length]!);
  }

  others(member: EtcdLike): EtcdLike[] {
    return this.members.filter((other) => other !== member);
  }

  /** Waits until these members are ready, and name one of them as their leader. */
  leader(among = this.members): Promise<EtcdLike> {
    return until(
      'the members name one leader',
      60,
      async () => {
        const statuses = await Promise.all(among.map(statusOf));
        await Promise.all(among.map((member) => this.at(member).connected(5_000)));
        return among.find((_, i) => statuses.every(({ leader }) => leader === statuses[i]!.header.member_id));
      },
      100,
    );
  }

  /** Waits until a member says that it has no leader. */
  async leaderless({ name, endpoint }: EtcdLike): Promise<void> {
    await until(`${name} has no leader`, 60, async () => {
      const metrics = await (await fetch(`${endpoint}/metrics`)).text();
      return /^etcd_server_has_leader 0$/m.test(metrics);
    });
  }

  /** Takes a member away, does `work` once the others have a leader, and brings the member back. */
  async without(member: EtcdLike, fault: Fault, work: () => Promise<unknown>): Promise<void> {
    if (fault === 'paused') process.kill(member.pid!, 'SIGSTOP');
    else await (fault === 'stopped' ? member.stop() : member.kill());
    try {
      await this.leader(this.others(member));
      await work();
    } finally {
      if (fault === 'paused') process.kill(member.pid!, 'SIGCONT');
      else await member.start();
    }
    await until(`${member.name} has caught up`, 60, () => this.at(member).range('any', ''));
    await this.leader();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const client of this.#clients.values()) client.close();
    for (const { name, logFile } of hasFailed() ? this.members : [])
      console.log(`--- end of the log of ${name}\n${readFileSync(logFile, 'utf8').slice(-2_500)}`);
    await this.cluster.stop();
  }
}

interface MemberStatus {
  readonly header: { readonly member_id: string };
  readonly leader?: string;
}

async function statusOf({ name, endpoint }: EtcdLike): Promise<MemberStatus> {
  const signal = AbortSignal.timeout(5_000);
  const ready = await fetch(`${endpoint}/readyz`, { signal });
  assert.ok(ready.ok, `${name} is not ready: ${await ready.text()}`);
  const response = await fetch(`${endpoint}/v3/maintenance/status`, { method: 'POST', body: '{}', signal });
  return (await response.json()) as MemberStatus;
}
