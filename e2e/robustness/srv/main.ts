/**
 * A cluster whose members are only known from DNS SRV records, with a real DNS server (CoreDNS). One replica
 * starts before the zone has enough records, and must wait. Then three replicas form a cluster, a fourth
 * joins, and one restarts while the DNS server is down.
 *
 *   node e2e/robustness/srv/main.ts
 */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { Resolver } from 'node:dns/promises';
import { edgestoreLauncher } from '../../support/edgestore.ts';
import { fetch } from '../../support/fetch.ts';
import { READY_LINE } from '../../support/member.ts';
import { freePorts, LOOPBACK } from '../../support/ports.ts';
import { Program } from '../../support/process.ts';
import { step } from '../../support/steps.ts';
import { TempDir } from '../../support/temp.ts';
import { until } from '../../support/until.ts';
import { tool } from '../../tools/tools.ts';

const ZONE = 'edge.test';
const START_MS = 90_000;
const RELOAD_S = 1;

await using dir = TempDir.create('srv');
const [dnsPort = 0, ...ports] = await freePorts(9);
const [clients, peers] = [ports.slice(0, 4), ports.slice(4)];
const dnsServer = `${LOOPBACK}:${dnsPort}`;

let serial = 1;
/** Writes the zone, with SRV records for the first `count` replicas. */
function writeZone(count: number): void {
  const lines = [
    `$ORIGIN ${ZONE}.`,
    '$TTL 1',
    `@ IN SOA ns.${ZONE}. admin.${ZONE}. ${serial++} 60 60 60 1`,
    `@ IN NS ns.${ZONE}.`,
    `ns IN A ${LOOPBACK}`,
  ];
  for (let i = 0; i < count; i++)
    lines.push(`n${i} IN A ${LOOPBACK}`, `_etcd-server._tcp IN SRV 0 0 ${peers[i]} n${i}.${ZONE}.`);
  writeFileSync(dir.join('zone'), `${lines.join('\n')}\n`);
}
writeZone(2);
writeFileSync(
  dir.join('Corefile'),
  `${ZONE}:${dnsPort} {\n  bind ${LOOPBACK}\n  file ${dir.join('zone')} {\n    reload ${RELOAD_S}s\n  }\n}\n`,
);
const dns = new Program({
  name: 'coredns',
  command: tool('coredns'),
  args: ['-conf', dir.join('Corefile')],
  logFile: dir.join('coredns.log'),
});

/** Waits until the DNS server returns this number of replicas. */
async function waitForRecords(count: number): Promise<void> {
  const resolver = new Resolver({ timeout: 1_000, tries: 1 });
  resolver.setServers([dnsServer]);
  await until(
    `the DNS server returns ${count} SRV records`,
    START_MS / 1_000,
    async () => (await resolver.resolveSrv(`_etcd-server._tcp.${ZONE}`)).length === count,
  );
}

const launcher = edgestoreLauncher();
const replicas = peers.map(
  (peer, i) =>
    new Program({
      name: `n${i}`,
      command: launcher.command,
      args: [
        ...launcher.args,
        '--name',
        `n${i}`,
        '--data-dir',
        dir.join(`n${i}.data`),
        '--discovery-srv',
        ZONE,
        '--dns-servers',
        dnsServer,
        '--listen-client-urls',
        `http://${LOOPBACK}:${clients[i]}`,
        '--advertise-client-urls',
        `http://${LOOPBACK}:${clients[i]}`,
        '--listen-peer-urls',
        `http://${LOOPBACK}:${peer}`,
        '--initial-advertise-peer-urls',
        `http://n${i}.${ZONE}:${peer}`,
        '--initial-cluster-state',
        i < 3 ? 'new' : 'existing',
        '--peer-insecure',
      ],
      logFile: dir.join(`n${i}.log`),
    }),
);

const call = async (i: number, path: string, body: object): Promise<{ kvs?: { value: string }[] }> => {
  const response = await fetch(`http://${LOOPBACK}:${clients[i]}/v3/kv/${path}`, {
    method: 'POST',
    body: JSON.stringify(body),
  });
  return (await response.json()) as { kvs?: { value: string }[] };
};
/** Writes a key at one replica, and waits until others have it. */
async function replicate(key: string, from: number, to: readonly number[]): Promise<void> {
  await call(from, 'put', { key: btoa(key), value: btoa('x') });
  for (const i of to)
    await until(
      `n${i} has the key "${key}", which was written at n${from}`,
      START_MS / 1_000,
      async () => (await call(i, 'range', { key: btoa(key) })).kvs?.length === 1,
    );
}

const [n0, n1, n2, n3] = replicas as [Program, Program, Program, Program];
await step('replicas find each other with SRV records, and restart without DNS', async () => {
  dns.start();
  await waitForRecords(2);
  n2.start();
  await n2.waitForLine('initial cluster not found in DNS yet', START_MS);
  writeZone(3);
  await waitForRecords(3);
  n0.start();
  n1.start();
  await Promise.all([n0, n1, n2].map((replica) => replica.waitForLine(READY_LINE, START_MS)));
  await replicate('three', 0, [1, 2]);
  writeZone(4);
  await waitForRecords(4);
  n3.start();
  await n3.waitForLine(READY_LINE, START_MS);
  await replicate('four', 3, [0, 1, 2]);
  // A replica with data serves clients without DNS, even if it cannot reach the others.
  await dns.stop();
  await n1.stop();
  n1.start();
  await n1.waitForLine(READY_LINE, START_MS);
  assert.equal((await call(1, 'range', { key: btoa('four') })).kvs?.length, 1);
  await replicate('alone', 1, [1]);
  dns.start();
  await replicate('together', 1, [0, 2, 3]);
  await replicate('again', 0, [1]);
});
await Promise.all([...replicas, dns].map((program) => program.stop()));
