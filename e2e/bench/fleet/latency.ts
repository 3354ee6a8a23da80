/** The time to a bound pod at a site, and that of an edit from the hub. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Hub } from '../../fleet/hub.ts';
import { DELAY_MS, Kubernetes, PATIENCE_SECONDS, SiteStore } from '../../fleet/site.ts';
import { KubeApi, type KubeObject } from '../../kubernetes/kube-api.ts';
import { TOKEN } from '../../kubernetes/control-plane.ts';
import { pathOf } from '../../kubernetes/workloads/objects.ts';
import { etcdCluster } from '../../support/etcd.ts';
import { LOOPBACK } from '../../support/ports.ts';
import { TcpProxy } from '../../support/proxy.ts';
import { TempDir } from '../../support/temp.ts';
import { until } from '../../support/until.ts';
import { median } from '../figures/method.ts';
import { whole, type Row } from './measure.ts';

const WARM_UPS = 2;
/** For the writes that follow a change. */
const PAUSE_MS = 500;

/** The median time from `change` until a watch shows an object that `isSeen` accepts. */
async function timeToWatch(
  api: KubeApi,
  list: string,
  rounds: number,
  change: (round: number) => Promise<unknown>,
  isSeen: (object: KubeObject, round: number) => boolean,
): Promise<number> {
  const times: number[] = [];
  const abort = new AbortController();
  const signal = AbortSignal.any([abort.signal, AbortSignal.timeout(PATIENCE_SECONDS * 1000)]);
  const { metadata } = await api.list(list);
  const events = api.watch(`${list}?watch=1&resourceVersion=${metadata.resourceVersion}`, signal);
  for (let round = 0; round < WARM_UPS + rounds; round++) {
    const fromMs = performance.now();
    const changed = change(round);
    while (!isSeen((await events.next()).value.object, round));
    times.push(performance.now() - fromMs);
    await changed;
    await sleep(PAUSE_MS);
  }
  await events.return(undefined);
  abort.abort();
  return median(times.slice(WARM_UPS));
}

async function timeToBoundPod(api: KubeApi, name: string, rounds: number): Promise<number> {
  const labels = { app: name };
  const template = { metadata: { labels }, spec: { containers: [{ name, image: 'web:1' }] } };
  await api.create(pathOf('Namespace'), { metadata: { name } });
  await api.create(pathOf('Deployment', name), {
    metadata: { name },
    spec: { replicas: 0, selector: { matchLabels: labels }, template },
  });
  await until('pods can be created', PATIENCE_SECONDS, () =>
    api.get(pathOf('ServiceAccount', name, 'default')),
  );
  const bound = new Set<string>();
  return timeToWatch(
    api,
    pathOf('Pod', name),
    rounds,
    (round) => api.patch(`${pathOf('Deployment', name, name)}/scale`, { spec: { replicas: round + 1 } }),
    ({ metadata, spec }, round) => {
      if ((spec as { nodeName?: string }).nodeName !== undefined) bound.add(metadata.name);
      return bound.size > round;
    },
  );
}

/** @returns the times with the control plane at the hub, and with it at the site */
async function withEtcdAtHub(rounds: number): Promise<[number, number]> {
  await using dir = TempDir.create('fleet-etcd');
  await using etcd = await etcdCluster({ dir });
  await etcd.start();
  const portOf = (url: string): number => Number(new URL(url).port);
  const toEtcd = await TcpProxy.start(portOf(etcd.endpoints[0]!));
  await using cluster = await Kubernetes.start(dir, 'b', `http://${LOOPBACK}:${toEtcd.port}`);
  const toApiserver = await TcpProxy.start(portOf(cluster.plane.api.url), { delayMs: DELAY_MS });
  const atHub = await timeToBoundPod(
    new KubeApi(`https://${LOOPBACK}:${toApiserver.port}`, TOKEN),
    'far',
    rounds,
  );
  toEtcd.forth.delayMs = toEtcd.back.delayMs = DELAY_MS;
  const atSite = await timeToBoundPod(cluster.plane.api, 'near', rounds);
  await Promise.all([toApiserver.stop(), toEtcd.stop()]);
  return [atHub, atSite];
}

async function withFleet(dir: TempDir, hub: Hub, rounds: number): Promise<[number, number, number]> {
  await using store = await SiteStore.start(hub);
  const [started] = await Promise.all([
    Kubernetes.start(dir, 'a', store.replica.endpoint),
    store.join(hub, 'a'),
  ]);
  await using site = started;
  const { api } = site.plane;
  await api.create(pathOf('ConfigMap', 'default'), { metadata: { name: 'edited' } });
  const atHub = pathOf('ConfigMap', 'a--default', 'edited');
  await until('the hub shows the site', PATIENCE_SECONDS, () => hub.plane.api.get(atHub));
  const edit = await timeToWatch(
    api,
    pathOf('ConfigMap', 'default'),
    rounds,
    (round) => hub.plane.api.patch(atHub, { data: { round: String(round) } }),
    ({ data }, round) => (data as { round?: string } | undefined)?.round === String(round),
  );
  const linked = await timeToBoundPod(api, 'linked', rounds);
  store.uplink.cut();
  return [edit, linked, await timeToBoundPod(api, 'cut', rounds)];
}

export async function latencyRows(dir: TempDir, hub: Hub, rounds: number): Promise<Row[]> {
  const [edit, linked, cut] = await withFleet(dir, hub, rounds);
  const [planeAtHub, planeAtSite] = await withEtcdAtHub(rounds);
  const slower = (what: string, ms: number): Row => [
    what,
    `${whole(ms)} ms: ${(ms / linked).toFixed(1)} times as long`,
    '5 times',
    ms >= 5 * linked,
  ];
  const editGoalMs = 4 * DELAY_MS + 50;
  return [
    [`scale to a bound pod, ${DELAY_MS} ms from the hub`, `${whole(linked)} ms`, '', null],
    ['cut off', `${whole(cut)} ms`, 'the same, within 20%', cut <= 1.2 * linked],
    slower('with etcd at the hub instead', planeAtSite),
    slower('with the control plane there too', planeAtHub),
    [
      'an edit at the hub to a watcher at the site',
      `${whole(edit)} ms`,
      `${editGoalMs} ms`,
      edit <= editGoalMs,
    ],
  ];
}
