/** The writes of one kube-apiserver with one store, and with further stores for Events and for Leases. */
import { setTimeout as sleep } from 'node:timers/promises';
import { startDivided } from '../../kubernetes/divided-stores.ts';
import type { KubeApi } from '../../kubernetes/kube-api.ts';
import { CpuGroup, cpuSecondsOf } from '../capacity/cpu-group.ts';
import { inTurns, oneByOne } from './method.ts';
import { comparisonTable, figure } from './pages.ts';
import { progress, type BenchOptions, type Findings } from './part.ts';

/**
 * For each store. The apiserver needs several times a store's processor time for a write, so on a small
 * machine only a small share lets the stores be the limit.
 */
const CORES = 0.1;
const CLIENTS_PER_KIND = 10;
/** Without a limit: V8 must have compiled the code before the measurement. */
const WARM_UP_MS = 12_000;
const SETTLE_MS = 1_000;
const ROUND_MS = 5_000;

const EVENTS = '/api/v1/namespaces/default/events';
const LEASES = '/apis/coordination.k8s.io/v1/namespaces/default/leases';
const CONFIG_MAPS = '/api/v1/namespaces/default/configmaps';

/** The write with the number `n` of the client `name`. */
type Write = (api: KubeApi, name: string, n: number) => Promise<unknown>;

const KINDS: Readonly<Record<string, Write>> = {
  ConfigMaps: (api, name, n) =>
    n === 0
      ? api.create(CONFIG_MAPS, { metadata: { name }, data: { text: 'v'.repeat(1_024) } })
      : api.patch(`${CONFIG_MAPS}/${name}`, { data: { n: String(n) } }),
  Events: (api, name, n) =>
    api.create(EVENTS, {
      metadata: { name: `${name}.${n}` },
      involvedObject: { kind: 'Pod', namespace: 'default', name },
      reason: 'Pulled',
    }),
  Leases: (api, name, n) =>
    n === 0
      ? api.create(LEASES, { metadata: { name }, spec: { holderIdentity: name } })
      : api.patch(`${LEASES}/${name}`, { spec: { leaseTransitions: n } }),
};

const sum = (values: readonly number[]): number => values.reduce((a, b) => a + b);

/** Starts the stores and warms them up. @returns a round, which gives the writes per second of each kind */
async function prepare(
  stack: AsyncDisposableStack,
  isDivided: boolean,
  { edgestore }: BenchOptions,
): Promise<() => Promise<number[]>> {
  const { plane, stores } = await startDivided(stack, edgestore, isDivided);
  const pids = [...stores.values()].map(({ pid }) => pid!);
  /** For each kind and client. */
  const written = Object.keys(KINDS).map(() => new Array<number>(CLIENTS_PER_KIND).fill(0));
  async function whileWriting<Result>(work: Promise<Result>): Promise<Result> {
    const end = new AbortController();
    const clients = Object.values(KINDS).flatMap((write, kind) =>
      written[kind]!.map(async (_, client, counts) => {
        for (; !end.signal.aborted; counts[client]!++)
          await write(plane.api, `client-${client}`, counts[client]!);
      }),
    );
    const [result] = await Promise.all([work.finally(() => end.abort()), ...clients]);
    return result;
  }
  async function sample(): Promise<number[]> {
    await sleep(SETTLE_MS);
    const [before, cpuBefore, startMs] = [written.map(sum), pids.map(cpuSecondsOf), performance.now()];
    await sleep(ROUND_MS);
    const seconds = (performance.now() - startMs) / 1_000;
    const cores = pids.map((pid, i) => figure((cpuSecondsOf(pid) - cpuBefore[i]!) / seconds));
    progress(`the stores have used ${cores.join(', ')} cores`);
    return written.map((counts, kind) => (sum(counts) - before[kind]!) / seconds);
  }
  await whileWriting(sleep(WARM_UP_MS));
  for (const pid of pids) stack.use(new CpuGroup(pid)).limit(CORES);
  return () => whileWriting(sample());
}

export async function divided(options: BenchOptions): Promise<Findings> {
  await using stack = new AsyncDisposableStack();
  const systems = await oneByOne([false, true], (isDivided) => prepare(stack, isDivided, options));
  const results = await inTurns(systems, options.rounds, async (round) => {
    const rates = await round();
    return [...rates, sum(rates)];
  });
  const rows = [...Object.keys(KINDS), 'all'].map(
    (kind, i) => [kind, results.map((rounds) => rounds.map((rates) => rates[i]!))] as const,
  );
  const head = [`writes/s, ${CORES} of a core for each store`, 'one store', 'three'];
  return { text: { divided: comparisonTable(rows, head) } };
}
