/** Lists many objects through a kube-apiserver, page by page. */
import { ControlPlane } from '../../kubernetes/control-plane.ts';
import type { KubeApi } from '../../kubernetes/kube-api.ts';
import { Rpc } from '../../robustness/shared/rpc.ts';
import { Cluster, type Launcher } from '../../support/member.ts';
import { TempDir } from '../../support/temp.ts';
import { inTurns, oneByOne } from './method.ts';
import { comparisonTable, figure } from './pages.ts';
import type { BenchOptions, Findings } from './part.ts';

const OBJECTS = 100_000;
const WARM_UP_OBJECTS = 10_000;
const PATH = '/api/v1/namespaces/listing/configmaps';
const PREFIX = '/registry/configmaps/listing/';
/** As in kubectl and client-go. */
const PAGE_OBJECTS = 500;
const PUTS_PER_TXN = 100;

/** All names have the same length, so that one can replace another in an encoded object. */
const nameOf = (index: number): string => `object-${String(index).padStart(9, '0')}`;

/** Creates one object, and puts copies of it into the store. The apiserver would take minutes for them. */
async function fill(api: KubeApi, endpoint: string, objects: number): Promise<void> {
  await api.create('/api/v1/namespaces', { metadata: { name: 'listing' } });
  await api.create(PATH, { metadata: { name: nameOf(0) }, data: { value: 'v'.repeat(256) } });
  const rpc = new Rpc(endpoint);
  try {
    const stored = Buffer.from((await rpc.range(PREFIX + nameOf(0), '')).kvs[0]!.value);
    const copy = (index: number): { key: string; value: Buffer } => {
      const value = Buffer.from(stored);
      value.write(nameOf(index), stored.indexOf(nameOf(0)));
      return { key: PREFIX + nameOf(index), value };
    };
    for (let first = 1; first < objects; first += PUTS_PER_TXN) {
      const length = Math.min(PUTS_PER_TXN, objects - first);
      await rpc.txn(
        null,
        Array.from({ length }, (_, i) => copy(first + i)),
      );
    }
  } finally {
    rpc.close();
  }
}

/** Lists pages until it has `objects`. @returns objects per second */
async function list(api: KubeApi, objects: number): Promise<number> {
  const startMs = performance.now();
  let [listed, next] = [0, ''];
  do {
    // Parsing the pages would add the same time to both systems.
    const page = await api.text(`${PATH}?limit=${PAGE_OBJECTS}&continue=${encodeURIComponent(next)}`);
    listed += page.match(/"name":"object-/g)?.length ?? 0;
    next = /"continue":"([^"]+)"/.exec(page.slice(0, page.indexOf('"items"')))?.[1] ?? '';
  } while (next !== '' && listed < objects);
  if (listed < objects) throw new Error(`the apiserver listed ${listed} of ${objects} objects`);
  return (1_000 * listed) / (performance.now() - startMs);
}

/** Starts a store and its apiserver, fills them, and warms them up. */
async function prepare(
  stack: AsyncDisposableStack,
  launcher: Launcher,
  { scaled }: BenchOptions,
): Promise<KubeApi> {
  const dir = stack.use(TempDir.create('lists'));
  const cluster = stack.use(await Cluster.create(launcher, { dir }));
  await cluster.start();
  const etcd = cluster.endpoints[0]!;
  // With its cache, the apiserver would serve the pages without the store.
  const apiserverFlags = ['--watch-cache=false'];
  const plane = await ControlPlane.create({
    dir,
    name: 'plane',
    etcd,
    apiserverOnly: true,
    apiserverFlags,
  });
  await stack.use(plane).start();
  await fill(plane.api, etcd, scaled(OBJECTS));
  await list(plane.api, scaled(WARM_UP_OBJECTS));
  return plane.api;
}

export async function lists(options: BenchOptions): Promise<Findings> {
  await using stack = new AsyncDisposableStack();
  const objects = options.scaled(OBJECTS);
  const apis = await oneByOne([options.etcd, options.edgestore], (launcher) =>
    prepare(stack, launcher, options),
  );
  const rates = await inTurns(apis, options.rounds, (api) => list(api, objects));
  return { text: { lists: comparisonTable([[`objects/s in a list of ${figure(objects)}`, rates]]) } };
}
