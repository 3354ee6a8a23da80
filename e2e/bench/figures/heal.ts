/** What it costs two sites to merge thousands of pods after a partition. etcd has nothing to compare. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Launcher } from '../../support/member.ts';
import { until } from '../../support/until.ts';
import { inParallel, type Apiserver } from '../traffic/apiserver.ts';
import { nodeLease } from '../traffic/objects.ts';
import { NODE_COUNT, Pod, PODS, Stage } from '../traffic/pods.ts';
import { nowUs, profilesOf, slowestTable, type Span } from '../traffic/slowest.ts';
import { times } from '../traffic/template.ts';
import { startTestbed } from '../traffic/testbed.ts';
import { EVENT_ROUNDS_MAX, inTurns, seriesOf } from './method.ts';
import { figure, markdownTable, withRange } from './pages.ts';
import { progress, type BenchOptions, type Findings } from './part.ts';

/** Long enough that the rules for an absent site apply. */
const PARTITION_MS = 6_000;
/** Corrections, merge records and a checkpoint follow the merge. */
const AFTERMATH_MS = 5_000;
const RENEWAL_MS = 50;
const TIMEOUT_S = 1_200;
const NOTE = 'edited';

interface Case {
  readonly pods: number;
  readonly kbitPerSecond?: number;
}

interface Heal extends Record<'seconds' | 'longestSeconds' | 'peak' | 'megabytes', number> {
  readonly renewals: readonly Span[];
  readonly pids: readonly number[];
}

async function shows(site: Apiserver, key: string, value: Buffer): Promise<boolean> {
  const kv = await site.clientFor(PODS).get(key, true);
  return kv !== undefined && site.podRevision >= kv.mod_revision && value.equals(kv.value);
}

/** The pods run at the first site, which changes their status. The second site annotates them. */
async function measureHeal(
  launcher: Launcher,
  { pods: count, kbitPerSecond = Infinity }: Case,
): Promise<Heal> {
  await using bed = await startTestbed(launcher, { members: 2, peerDelayMs: 0 });
  const [home, other] = bed.apiservers as [Apiserver, Apiserver];
  const pods = times(count, (id) => new Pod(id, Stage.ready));
  const leases = times(NODE_COUNT, nodeLease);
  const renewAll = (): Promise<void> => inParallel(leases, (lease) => home.write(lease, lease.next()));
  const untilShown = (which: readonly Pod[], note?: string): Promise<void> =>
    inParallel(which, async (pod) => {
      for (const site of bed.apiservers)
        await until(`both sites show all changes of ${pod.key}`, TIMEOUT_S, () =>
          shows(site, pod.key, pod.value(note)),
        );
    });
  for (const site of bed.apiservers) await site.watch();
  await renewAll();
  await inParallel(pods, (pod) => home.write(pod, pod.value()));
  await untilShown(pods.slice(-1));

  for (const proxy of bed.cluster.peerProxies) proxy.cut();
  const partition = sleep(PARTITION_MS);
  await inParallel(pods, async (pod) => {
    await other.write({ key: pod.key, revision: 0n }, pod.value(NOTE));
    pod.advanceTo(Stage.running);
    await home.write(pod, pod.value());
  });
  await partition;
  await renewAll();

  let [isOver, seconds, bytes] = [false, 0, 0];
  const renewals: Span[] = [];
  const keepRenewing = async (site: Apiserver, i: number): Promise<void> => {
    const lease = { ...nodeLease(0), key: `/registry/leases/kube-system/leader-${i}` };
    for (; !isOver; await sleep(RENEWAL_MS)) {
      const fromUs = nowUs();
      await site.write(lease, lease.next());
      renewals.push({ fromUs, toUs: nowUs() });
    }
  };
  const reconnect = async (): Promise<void> => {
    for (const proxy of bed.cluster.peerProxies) {
      proxy.forth.bytesPerSecond = proxy.back.bytesPerSecond = kbitPerSecond * 125;
      proxy.heal();
    }
    await until('the link is back', 60, () => bed.peerBytes() > 0);
    progress(`the sites merge ${figure(count)} pods`);
    const startMs = performance.now();
    await untilShown(pods.slice(-1), NOTE);
    [seconds, bytes] = [(performance.now() - startMs) / 1_000, bed.peerBytes()];
    await sleep(AFTERMATH_MS);
  };
  const peak = await bed.peakMiB(() =>
    Promise.all([reconnect().finally(() => (isOver = true)), ...bed.apiservers.map(keepRenewing)]),
  );
  await untilShown(pods, NOTE);
  const longestSeconds = Math.max(...renewals.map(({ fromUs, toUs }) => toUs - fromUs)) / 1e6;
  const pids = bed.cluster.members.map(({ pid }) => pid!);
  return { seconds, longestSeconds, peak, megabytes: bytes / 1e6, renewals, pids };
}

async function table(
  { edgestore, scaled, profileDir }: BenchOptions,
  rounds: number,
  cases: readonly Case[],
): Promise<string> {
  const results = await inTurns(cases, rounds, (each) =>
    measureHeal(edgestore, { ...each, pods: scaled(each.pods) }),
  );
  if (profileDir !== null)
    for (const { renewals, pids } of results.flat())
      console.log(`${slowestTable('a heal', renewals, profilesOf(pids, profileDir))}\n`);
  const rows = cases.map(({ pods, kbitPerSecond }, i) => [
    figure(scaled(pods)) + (kbitPerSecond === undefined ? '' : `, over ${kbitPerSecond} kbit/s`),
    withRange(seriesOf(results[i]!, 'seconds'), 's'),
    withRange(seriesOf(results[i]!, 'longestSeconds'), 's'),
    withRange(seriesOf(results[i]!, 'peak'), 'MiB'),
    withRange(seriesOf(results[i]!, 'megabytes'), 'MB'),
  ]);
  return markdownTable(
    ['pods', 'until merged', 'longest write', 'peak of anonymous memory', 'on the link'],
    rows,
  );
}

export const heal = async (options: BenchOptions): Promise<Findings> => ({
  text: { heal: await table(options, Math.min(options.rounds, EVENT_ROUNDS_MAX), [{ pods: 5_000 }]) },
});

/** One round, because it takes minutes. */
export const hardHeals = async (options: BenchOptions): Promise<Findings> => ({
  text: { 'hard-heals': await table(options, 1, [{ pods: 5_000, kbitPerSecond: 512 }, { pods: 50_000 }]) },
});
