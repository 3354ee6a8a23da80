/** Changes of the membership and of disks, with real processes. Several cases run at the same time. */
import { expect, test } from '@jest/globals';
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:http2';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { callMethod, parseEndpoint } from '../cli/client.ts';
import { importKeys } from '../cli/import.ts';
import {
  MemberListRequest,
  MemberListResponse,
  MemberRemoveRequest,
  MemberRemoveResponse,
  type Member,
} from '../api/generated/etcdserverpb/rpc.ts';
import type { MessageCodec } from '../api/services/rpc.ts';
import { silent } from '../host/log.ts';
import { createHost } from '../host/node-host.ts';
import { encodeConfiguration } from '../replication/membership/codec.ts';
import { evicting } from '../replication/membership/configuration.ts';
import { incarnationOf, logName } from '../replication/types.ts';
import { openStore } from '../store/open-store.ts';
import { compiledProgram } from '../testing/compiled-program.ts';
import { initialCluster, replicaUrls, type ReplicaUrls } from '../testing/replica-urls.ts';
import { plainStoreOptions } from '../testing/store-options.ts';

const program = compiledProgram();

interface Running extends ReplicaUrls {
  readonly child: ChildProcess;
  log(): string;
  readonly ended: Promise<number | null>;
}

async function kill(replica: Running): Promise<void> {
  replica.child.kill('SIGKILL');
  await replica.ended;
}

/** The replicas of one case, and their data directories. */
class Processes {
  readonly tempDir = mkdtempSync(join(tmpdir(), 'edgestore-cluster-'));
  readonly running: Running[] = [];

  readonly start = (
    at: ReplicaUrls,
    all: readonly ReplicaUrls[],
    state: 'new' | 'existing',
    ...more: string[]
  ): Running => {
    const child = spawn(
      process.execPath,
      [
        program,
        '--name',
        at.name,
        '--data-dir',
        join(this.tempDir, at.name),
        '--listen-client-urls',
        at.client,
        '--advertise-client-urls',
        at.client,
        '--listen-peer-urls',
        at.peer,
        '--initial-advertise-peer-urls',
        at.peer,
        '--initial-cluster',
        initialCluster(all),
        '--initial-cluster-state',
        state,
        ...more,
      ],
      { stdio: ['ignore', 'pipe', 'pipe'] },
    );
    let log = '';
    for (const stream of [child.stdout, child.stderr])
      stream?.setEncoding('utf8').on('data', (text: string) => {
        log += text;
      });
    const replica: Running = {
      ...at,
      child,
      log: () => log,
      ended: new Promise((resolve) => child.once('close', (code) => resolve(code))),
    };
    this.running.push(replica);
    return replica;
  };

  readonly until = async (what: () => boolean | Promise<boolean>): Promise<void> => {
    const deadline = Date.now() + 60_000;
    while (!(await what())) {
      if (Date.now() > deadline) throw new Error('timed out');
      await new Promise((resolve) => setTimeout(resolve, 50));
    }
  };

  readonly ready = (...replicas: Running[]): Promise<unknown> =>
    Promise.all(replicas.map((r) => this.until(() => r.log().includes('ready to serve client requests'))));

  readonly arrives = (key: string, value: string, ...at: ReplicaUrls[]): Promise<unknown> =>
    Promise.all(at.map((one) => this.until(async () => (await get(one, key).catch(() => null)) === value)));

  readonly cluster = async (
    count: number,
    ...more: string[]
  ): Promise<{ places: ReplicaUrls[]; replicas: Running[] }> => {
    const places = await Promise.all(['n-0', 'n-1', 'n-2', 'n-3'].slice(0, count).map(replicaUrls));
    const replicas = places.map((at) => this.start(at, places, 'new', ...more));
    await this.ready(...replicas);
    await Promise.all(places.map((one) => this.until(async () => (await members(one)).number > 0)));
    return { places, replicas };
  };

  async end(): Promise<void> {
    await Promise.all(this.running.map(kill));
    rmSync(this.tempDir, { recursive: true, force: true });
  }

  logs(): string {
    return this.running.map((r) => `--- ${r.name}\n${r.log().split('\n').slice(-15).join('\n')}`).join('\n');
  }
}

/** Longer than any wait in a case, so that it fails with the logs. */
const CASE_MS = 180_000;

/** Most of the time of a case is spent waiting. So the cases wait together. */
function concurrently(name: string, run: (processes: Processes) => Promise<void>): void {
  test.concurrent(
    name,
    async () => {
      const processes = new Processes();
      try {
        await run(processes);
      } catch (error) {
        throw new Error(processes.logs(), { cause: error });
      } finally {
        await processes.end();
      }
    },
    CASE_MS,
  );
}

const post = async (
  at: ReplicaUrls,
  path: string,
  body = '{}',
): Promise<{ status: number; body: Record<string, unknown> }> => {
  const headers = { 'content-type': 'application/json' };
  const response = await fetch(`${at.client}${path}`, { method: 'POST', headers, body }).catch((cause) => {
    throw new Error(`${at.name} has not answered ${path}`, { cause });
  });
  return { status: response.status, body: (await response.json()) as Record<string, unknown> };
};
const put = async (at: ReplicaUrls, key: string, value: string): Promise<number> =>
  (await post(at, '/v3/kv/put', JSON.stringify({ key: btoa(key), value: btoa(value) }))).status;
const get = async (at: ReplicaUrls, key: string): Promise<string | null> => {
  const { body } = await post(at, '/v3/kv/range', JSON.stringify({ key: btoa(key) }));
  return (body['kvs'] as { value: string }[] | undefined)?.map((kv) => atob(kv.value))[0] ?? null;
};
const callCluster = <Request, Response>(
  at: ReplicaUrls,
  method: string,
  requestCodec: MessageCodec<Request>,
  responseCodec: MessageCodec<Response>,
  request: Request,
): Promise<Response> => {
  const endpoint = parseEndpoint(at.client, false);
  const credentials = { caFile: '', certFile: '', keyFile: '' };
  const path = `/etcdserverpb.Cluster/${method}`;
  return callMethod(endpoint, credentials, path, requestCodec, responseCodec, request, 60_000);
};
interface Listed {
  readonly number: number;
  readonly members: readonly {
    id: string;
    name: string;
    log: string | null;
    standing: string;
    connected: boolean;
  }[];
  readonly removed: readonly { log: string; retired: boolean }[];
}
const members = async (at: ReplicaUrls): Promise<Listed> =>
  (await (await fetch(`${at.client}/admin/members`)).json()) as Listed;

concurrently(
  'a replica joins through any peer; another is drained, removed, and does not join again',
  async ({ arrives, cluster, ready, start }) => {
    const { places, replicas } = await cluster(3);
    const [a, b, c] = places as [ReplicaUrls, ReplicaUrls, ReplicaUrls];
    expect(await put(a, 'k', '1')).toBe(200);
    const d = await replicaUrls('n-3');
    const fourth = start(d, [b, d], 'existing');
    await ready(fourth);
    expect(await get(d, 'k')).toBe('1');
    expect(await put(d, 'from-d', '4')).toBe(200);
    await arrives('from-d', '4', a, b, c);
    expect((await members(a)).members.map((m) => m.name)).toEqual(['n-0', 'n-1', 'n-2', 'n-3']);

    expect(await put(b, 'last', 'b')).toBe(200);
    const drained = await post(b, '/admin/drain?wait=30');
    expect(drained.body).toEqual({ state: 'drained', lacking: [], leaving: false });
    expect((await fetch(`${b.client}/readyz`)).status).toBe(503);
    expect(await put(b, 'refused', 'b')).toBe(503);
    expect(await (await fetch(`${b.client}/metrics`)).text()).toContain('edgestore_drain_state 2');
    const id = (await members(a)).members.find((m) => m.name === 'n-1')!.id;
    expect(
      (await post(a, '/v3/cluster/member/remove', JSON.stringify({ ID: BigInt(`0x${id}`).toString() })))
        .status,
    ).toBe(200);
    expect(await replicas[1]!.ended).toBe(1);
    expect(replicas[1]!.log()).toContain('has been removed from its cluster for good');
    expect(replicas[1]!.log()).not.toContain('some members do not hold all data');
    expect(await get(a, 'last')).toBe('b');
    expect((await members(c)).members.map((m) => m.name)).toEqual(['n-0', 'n-2', 'n-3']);
  },
);

for (const door of ['gRPC', 'the gateway'])
  concurrently(
    `a replica that ${door} tells to remove itself answers, and none of its acknowledged writes is lost`,
    async ({ cluster, until }) => {
      const { places, replicas } = await cluster(2);
      const [a, b] = places as [ReplicaUrls, ReplicaUrls];
      const acknowledged: string[] = [];
      const writers = [0, 1, 2, 3].map(async (writer) => {
        for (let n = 0; (await put(b, `k/${writer}/${n}`, 'v').catch(() => 0)) === 200; n++)
          acknowledged.push(`k/${writer}/${n}`);
      });
      await until(() => acknowledged.length >= 20);
      const ID = BigInt(`0x${(await members(a)).members.find(({ name }) => name === b.name)!.id}`);
      const left =
        door === 'gRPC'
          ? await callCluster(b, 'MemberRemove', MemberRemoveRequest, MemberRemoveResponse, { ID })
          : ((await post(b, '/v3/cluster/member/remove', `{"ID":"${ID}"}`)).body as { members: Member[] });
      expect(left.members.map(({ name }) => name)).toEqual([a.name]);
      await Promise.all(writers);
      expect(await replicas[1]!.ended).toBe(1);
      const range = { key: btoa('k/'), range_end: btoa('k0') };
      const { body } = await post(a, '/v3/kv/range', JSON.stringify(range));
      expect((body['kvs'] as { key: string }[]).map(({ key }) => atob(key))).toEqual(
        expect.arrayContaining(acknowledged),
      );
    },
  );

concurrently('a removed replica stops in order, so that no answer is cut off', async ({ cluster }) => {
  const { places, replicas } = await cluster(2);
  const [a, b] = places as [ReplicaUrls, ReplicaUrls];
  const ID = BigInt(`0x${(await members(a)).members.find(({ name }) => name === b.name)!.id}`);
  expect((await post(b, '/admin/drain?wait=30')).body.state).toBe('drained');
  const session = connect(b.client);
  await once(session, 'remoteSettings');
  const end = new Promise((resolve) =>
    session.once('goaway', () => resolve('goaway')).once('close', resolve),
  );
  expect((await post(a, '/v3/cluster/member/remove', `{"ID":"${ID}"}`)).status).toBe(200);
  expect(await end).toBe('goaway');
  expect(await replicas[1]!.ended).toBe(1);
});

concurrently(
  'the member list leads clients to other replicas only with --client-discovery=all',
  async ({ ready, start, until }) => {
    const places = await Promise.all(['a', 'b'].map(replicaUrls));
    const [a, b] = places as [ReplicaUrls, ReplicaUrls];
    await ready(start(a, places, 'new'), start(b, places, 'new', '--client-discovery=all'));
    const list = async (at: ReplicaUrls): Promise<Member[]> =>
      (await callCluster(at, 'MemberList', MemberListRequest, MemberListResponse, { linearizable: true }))
        .members;
    for (const at of places) await until(async () => (await list(at)).every(({ name }) => name !== ''));
    const urls = (listed: readonly { readonly clientURLs?: string[] }[]): string[] =>
      listed.flatMap(({ clientURLs = [] }) => clientURLs).sort();
    const usedBy = async (at: ReplicaUrls) => ({
      etcdctl: urls(await list(at)),
      sync: urls((await list(at)).filter(({ isLearner }) => !isLearner)),
      patroni: urls((await post(at, '/v3/cluster/member/list')).body['members'] as Member[]),
    });
    const all = [a.client, b.client].sort();
    expect(await usedBy(a)).toEqual({ etcdctl: all, sync: [a.client], patroni: [a.client] });
    expect(await usedBy(b)).toEqual({ etcdctl: all, sync: all, patroni: all });
    // kubeadm promotes a member that is listed as a learner.
    const { ID } = (await list(a)).find(({ isLearner }) => isLearner)!;
    expect((await post(a, '/v3/cluster/member/promote', JSON.stringify({ ID: String(ID) }))).status).toBe(
      200,
    );
  },
);

for (const names of [
  ['ip-10-0-1-10', 'ip-10-0-2-10'],
  ['master-101', 'master-301'],
])
  concurrently(`${names[1]} joins ${names[0]} after "member add"`, async ({ ready, start }) => {
    const places = await Promise.all(names.map(replicaUrls));
    const [a, b] = places as [ReplicaUrls, ReplicaUrls];
    await ready(start(a, [a], 'new'));
    expect(await put(a, 'k', 'v')).toBe(200);
    expect((await post(a, '/v3/cluster/member/add', JSON.stringify({ peerURLs: [b.peer] }))).status).toBe(
      200,
    );
    await ready(start(b, places, 'existing'));
    expect(await get(b, 'k')).toBe('v');
  });

concurrently('a replica serves again after its drain is cancelled', async ({ cluster }) => {
  const { places } = await cluster(2);
  const [a] = places as [ReplicaUrls, ReplicaUrls];
  // As a form on any web page can send it.
  const fromWebPage = {
    method: 'POST',
    headers: { origin: 'http://example.com', 'content-type': 'text/plain' },
  };
  expect((await fetch(`${a.client}/admin/drain`, fromWebPage)).status).toBe(403);
  expect((await fetch(`${a.client}/admin/drain`, { method: 'POST' })).status).toBe(415);
  expect(await put(a, 'x', '0')).toBe(200);
  await post(a, '/admin/withdraw');
  expect((await fetch(`${a.client}/readyz`)).status).toBe(503);
  expect(await put(a, 'x', '0')).toBe(200);
  await post(a, '/admin/drain?wait=20');
  expect(await put(a, 'x', '1')).toBe(503);
  expect((await post(a, '/admin/undrain')).body).toMatchObject({ state: 'serving' });
  expect((await fetch(`${a.client}/readyz`)).status).toBe(200);
  expect(await put(a, 'x', '1')).toBe(200);
});

concurrently(
  'a replica can leave the cluster once it is drained, even if only one other remains',
  async ({ cluster }) => {
    const { places, replicas } = await cluster(2);
    const [a, b] = places as [ReplicaUrls, ReplicaUrls];
    expect(await put(b, 'k', 'b')).toBe(200);
    expect((await post(b, '/admin/leave')).status).toBe(409);
    const status = async (): Promise<Record<string, unknown>> =>
      (await (await fetch(`${b.client}/admin/status`)).json()) as Record<string, unknown>;
    expect(await status()).toMatchObject({
      name: 'n-1',
      slot: 1,
      serving: true,
      drain: { state: 'serving' },
      peers: [{ name: 'n-0', connected: true }],
    });
    expect((await post(b, '/admin/drain?wait=30')).body).toMatchObject({ state: 'drained' });
    expect(await status()).toMatchObject({
      serving: false,
      why: 'draining',
      drain: { state: 'drained', lacking: [] },
    });
    // The process may end before it responds.
    await post(b, '/admin/leave').catch(() => undefined);
    expect(await replicas[1]!.ended).toBe(1);
    expect((await members(a)).members.map((m) => m.name)).toEqual(['n-0']);
    expect(await get(a, 'k')).toBe('b');
    expect(await put(a, 'k', 'a')).toBe(200);
  },
);

concurrently(
  'a replica with a wiped disk fetches all data as a new incarnation before it serves',
  async ({ arrives, cluster, ready, start, tempDir }) => {
    const { places, replicas } = await cluster(3);
    const [a, b, c] = places as [ReplicaUrls, ReplicaUrls, ReplicaUrls];
    for (let i = 0; i < 20; i++) expect(await put(b, `k${i}`, `${i}`)).toBe(200);
    await arrives('k19', '19', a, c);
    const before = (await members(a)).members.find((m) => m.name === 'n-1')!.log;
    await kill(replicas[1]!);
    rmSync(join(tempDir, 'n-1'), { recursive: true });
    const back = start(b, places, 'new');
    await ready(back);
    expect(await get(b, 'k0')).toBe('0');
    expect(back.log()).toContain('"reason":"caught up"');
    const listed = await members(a);
    expect(listed.members.find((m) => m.name === 'n-1')!.log).not.toBe(before);
    expect(listed.removed.map((r) => r.log)).toContain(before);
    expect(await put(b, 'new', 'life')).toBe(200);
    await arrives('new', 'life', a, c);
  },
);

concurrently(
  'an old copy of a disk is quarantined; no write is lost, and no deleted key returns',
  async ({ arrives, cluster, ready, start, tempDir, until }) => {
    const { places, replicas } = await cluster(3);
    const [a, b, c] = places as [ReplicaUrls, ReplicaUrls, ReplicaUrls];
    expect(await put(b, 'first', '1')).toBe(200);
    await arrives('first', '1', a, c);
    await kill(replicas[1]!);
    cpSync(join(tempDir, 'n-1'), join(tempDir, 'copy'), { recursive: true });
    const again = start(b, places, 'new');
    await ready(again);
    expect(await put(b, 'second', '2')).toBe(200);
    await post(b, '/v3/kv/deleterange', JSON.stringify({ key: btoa('first') }));
    await arrives('second', '2', a, c);
    await kill(again);
    rmSync(join(tempDir, 'n-1'), { recursive: true });
    cpSync(join(tempDir, 'copy'), join(tempDir, 'n-1'), { recursive: true });
    const restored = start(b, places, 'new');
    await until(() =>
      /quarantined the data directory[^]*ready to serve client requests/.test(restored.log()),
    );
    // It never served the old data.
    expect(restored.log().match(/ready to serve client requests/g)).toHaveLength(1);
    expect(await get(b, 'second')).toBe('2');
    expect(await get(b, 'first')).toBeNull();
    expect(await put(b, 'third', '3')).toBe(200);
    await arrives('third', '3', a, c);
  },
);

concurrently(
  'a replica on a clone of a running disk is rejected',
  async ({ arrives, cluster, running, start, tempDir, until }) => {
    const { places, replicas } = await cluster(3);
    const [a, b, c] = places as [ReplicaUrls, ReplicaUrls, ReplicaUrls];
    expect(await put(b, 'x', '1')).toBe(200);
    await arrives('x', '1', a, c);
    replicas[1]!.child.kill('SIGSTOP');
    cpSync(join(tempDir, 'n-1'), join(tempDir, 'clone'), { recursive: true });
    replicas[1]!.child.kill('SIGCONT');
    const elsewhere = await replicaUrls('n-1');
    const clone = start(elsewhere, [a, c, elsewhere], 'new', '--data-dir', join(tempDir, 'clone'));
    await until(() =>
      running.some((r) => r.log().includes('two replicas run on copies of one data directory')),
    );
    expect(clone.log() + replicas[0]!.log() + replicas[2]!.log()).toContain(
      'two replicas run on copies of one data directory',
    );
  },
);

concurrently(
  'a replica that restarts while its peers are away serves, writing to a new incarnation',
  async ({ arrives, cluster, ready, start, until }) => {
    const { places, replicas } = await cluster(3);
    const [a, b, c] = places as [ReplicaUrls, ReplicaUrls, ReplicaUrls];
    expect(await put(a, 'x', '1')).toBe(200);
    await arrives('x', '1', b, c);
    const before = (await members(a)).members.find((m) => m.name === 'n-0')!.log;
    await Promise.all(replicas.map(kill));
    const alone = start(a, places, 'new');
    await ready(alone);
    expect(alone.log()).toContain('writing to the log of a new incarnation');
    expect(await get(a, 'x')).toBe('1');
    expect(await put(a, 'alone', 'yes')).toBe(200);
    const others = [start(b, places, 'new'), start(c, places, 'new')];
    await ready(...others);
    await arrives('alone', 'yes', b, c);
    await until(async () => (await members(b)).members.find((m) => m.name === 'n-0')!.log !== before);
    expect(await put(b, 'after', 'b')).toBe(200);
    await arrives('after', 'b', a, c);
  },
);

concurrently(
  'a replica that was evicted while it was cut off joins again and salvages its own writes',
  async ({ arrives, cluster, ready, start, until }) => {
    const { places, replicas } = await cluster(3);
    const [a, b, c] = places as [ReplicaUrls, ReplicaUrls, ReplicaUrls];
    expect(await put(b, 'both', '1')).toBe(200);
    expect(await put(b, 'gone', '1')).toBe(200);
    await arrives('gone', '1', a, c);
    await Promise.all([kill(replicas[0]!), kill(replicas[2]!)]);
    expect(await put(b, 'unseen', 'u')).toBe(200);
    expect(await put(b, 'both', 'b')).toBe(200);
    expect(await put(b, 'gone', 'b')).toBe(200);
    await kill(replicas[1]!);
    const others = [start(a, places, 'new'), start(c, places, 'new')];
    await ready(...others);
    await post(a, '/v3/kv/deleterange', JSON.stringify({ key: btoa('gone') }));
    const id = (await members(a)).members.find((m) => m.name === 'n-1')!.id;
    await until(async () => (await post(a, `/admin/members/evict?id=${id}`)).status === 200);
    const back = start(b, places, 'new');
    await until(() => /quarantined the data directory[^]*ready to serve client requests/.test(back.log()));
    await arrives('unseen', 'u', a, b, c);
    await arrives('both', 'b', a, b, c);
    // The deletion does not know b's later write, which wins.
    expect(back.log()).toContain('salvaged the writes of a quarantined data directory');
  },
);

concurrently(
  'a replica killed after it had learned of its eviction joins again at the next start',
  async ({ arrives, cluster, ready, start, tempDir, until }) => {
    const { places, replicas } = await cluster(3);
    const [a, b, c] = places as [ReplicaUrls, ReplicaUrls, ReplicaUrls];
    expect(await put(a, 'k', '1')).toBe(200);
    await arrives('k', '1', b, c);
    const { id, log } = (await members(a)).members.find((m) => m.name === 'n-1')!;
    await kill(replicas[1]!);
    await until(async () => (await post(a, `/admin/members/evict?id=${id}`)).status === 200);

    const slot = 1;
    const store = await openStore(
      createHost(),
      {
        dataDir: join(tempDir, b.name),
        identify: (saved, recovered) =>
          Promise.resolve({
            self: { id: BigInt(`0x${id}`), name: b.name, slot, peerURLs: [b.peer], clientURLs: [b.client] },
            membership: saved!,
            incarnation: incarnationOf(recovered!),
          }),
        sequentialRevisions: false,
        ...plainStoreOptions,
      },
      silent,
    );
    expect(logName(store.replica.log)).toBe(log);
    const evicted = evicting(BigInt(`0x${id}`))(store.membership.configuration)!;
    expect(store.membership.receiveConfiguration(encodeConfiguration(evicted))).toBe(true);
    await store.stop();

    const back = start(b, places, 'new');
    await ready(back);
    expect(back.log()).toContain('quarantined the data directory');
    expect(await get(b, 'k')).toBe('1');
  },
);

concurrently(
  'an administrator can remove a lost majority by force',
  async ({ arrives, cluster, ready, start }) => {
    const { places, replicas } = await cluster(3);
    const [a, b] = places as [ReplicaUrls, ReplicaUrls, ReplicaUrls];
    expect(await put(b, 'x', '1')).toBe(200);
    await arrives('x', '1', a);
    await kill(replicas[1]!);
    await kill(replicas[2]!);
    const ids = (await members(a)).members.filter((m) => m.name !== 'n-0').map((m) => m.id);
    expect(
      (await post(a, '/v3/cluster/member/remove', JSON.stringify({ ID: BigInt(`0x${ids[0]}`).toString() })))
        .status,
    ).toBe(503);
    expect(await put(a, 'meanwhile', 'yes')).toBe(200);
    expect((await post(a, `/admin/members/force-remove?id=${ids[0]}&id=${ids[1]}`)).status).toBe(200);
    expect(replicas[0]!.log()).toContain('removed members by force');
    const d = await replicaUrls('n-3');
    const fourth = start(d, [a, d], 'existing');
    await ready(fourth);
    expect(await get(d, 'x')).toBe('1');
  },
);

concurrently(
  '--write-acks=2: a write fails with a timeout if no second replica can be reached',
  async ({ cluster }) => {
    const { places, replicas } = await cluster(2, '--write-acks=2');
    const [a] = places as [ReplicaUrls, ReplicaUrls];
    expect(await put(a, 'x', '1')).toBe(200);
    expect(
      (
        (await (
          await fetch(`${places[1]!.client}/v3/kv/range`, {
            method: 'POST',
            body: JSON.stringify({ key: btoa('x') }),
          })
        ).json()) as { kvs?: unknown }
      ).kvs,
    ).toBeDefined();
    expect((await post(a, '/v3/auth/role/add', '{"name":"r"}')).status).toBe(200);
    await kill(replicas[1]!);
    const roleDeleted = post(a, '/v3/auth/role/delete', '{"role":"r"}');
    const { status, body } = await post(
      a,
      '/v3/kv/put',
      JSON.stringify({ key: btoa('y'), value: btoa('2') }),
    );
    expect([status, body['message']]).toEqual([503, 'etcdserver: request timed out']);
    expect((await roleDeleted).body['message']).toBe('etcdserver: request timed out');
    expect(await get(a, 'y')).toBe('2');
  },
);

concurrently('a replica that joins while no member can be reached keeps asking', async ({ start, until }) => {
  const [a, b] = (await Promise.all(['n-0', 'n-1'].map(replicaUrls))) as [ReplicaUrls, ReplicaUrls];
  const alone = start(b, [a, b], 'existing');
  await until(() => alone.log().includes('not admitted to the cluster yet'));
  const ended = await Promise.race([
    alone.ended.then(() => true),
    new Promise<boolean>((resolve) => setTimeout(() => resolve(false), 2_500)),
  ]);
  expect([ended, alone.child.exitCode]).toEqual([false, null]);
});

concurrently(
  'a replica with writes that were not salvaged is not drained, and says why',
  async (processes) => {
    const { places, replicas } = await processes.cluster(2);
    const [a] = places as [ReplicaUrls, ReplicaUrls];
    await kill(replicas[0]!);
    const dir = join(processes.tempDir, a.name, 'aside-1');
    mkdirSync(dir);
    for (const name of ['offered', 'unmerged.jsonl']) writeFileSync(join(dir, name), '');
    await processes.ready(processes.start(a, places, 'existing'));
    expect((await post(a, '/admin/drain?wait=2')).body).toMatchObject({
      state: 'draining',
      obstacle: expect.stringContaining(dir),
    });
    expect((await post(a, '/admin/leave')).status).toBe(409);
  },
);

concurrently(
  '--write-acks=2: a resumed import waits for the copies of keys that are equal already',
  async ({ cluster, start, ready }) => {
    const { places, replicas } = await cluster(2, '--write-acks=2');
    const [a, b] = places as [ReplicaUrls, ReplicaUrls];
    const source = await replicaUrls('source');
    await ready(start(source, [source], 'new'));
    await put(source, 'k', '1');
    // An import repeats the writes of the last revision, and so waits by chance. This key is never copied.
    await put(source, 'compact_rev_key', '1');
    await kill(replicas[1]!);
    const resume = () =>
      importKeys(['--from', source.client, '--endpoint', a.client, '--resume'], {}, () => {});
    await expect(resume()).rejects.toThrow('timed out');
    await expect(resume()).rejects.toThrow('timed out');
    await ready(start(b, places, 'existing', '--write-acks=2'));
    expect(await resume()).toBe(0);
    expect([await get(a, 'k'), await get(b, 'k')]).toEqual(['1', '1']);
  },
);

concurrently(
  'a replica hands over its clients and writes to another one while a third is away',
  async ({ cluster }) => {
    const { places, replicas } = await cluster(3);
    const [a, b] = places as [ReplicaUrls, ReplicaUrls];
    await kill(replicas[2]!);
    const body = JSON.stringify({ create_request: { key: btoa('lock/') } });
    const watch = await fetch(`${a.client}/v3/watch`, { method: 'POST', body });
    const watchEnded = watch.text().catch(() => 'closed');
    expect(await put(a, 'lock/holder', '')).toBe(200);
    const queued = await post(a, '/v3/kv/put', JSON.stringify({ key: btoa('lock/waiter') }));

    expect((await post(a, '/admin/connections/close')).status).toBe(200);
    expect(await watchEnded).toBe('closed');
    expect((await post(a, '/admin/flush?wait=60&to=n-1')).body).toEqual({ flushed: true });
    expect((await post(a, '/admin/flush?wait=0.1&to=n-2')).body).toEqual({ flushed: false });
    expect((await post(a, '/admin/flush?to=n-9')).status).toBe(400);

    // What the waiter asks to find out whether it has the lock. Only its own replica knows its place.
    const predecessor = JSON.stringify({
      key: btoa('lock/'),
      range_end: btoa('lock0'),
      sort_target: 'CREATE',
      sort_order: 'DESCEND',
      limit: 1,
      max_create_revision: Number((queued.body['header'] as { revision: string }).revision) - 1,
    });
    expect((await post(a, '/v3/kv/range', predecessor)).body).toMatchObject({
      kvs: [{ key: btoa('lock/holder') }],
    });
    expect((await post(b, '/v3/kv/range', predecessor)).body['message']).toContain('compacted');
  },
);
