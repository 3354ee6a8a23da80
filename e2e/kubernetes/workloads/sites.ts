/**
 * Two sites as `edgestore site` makes them, 25 ms apart, each a machine with a replica and a control plane,
 * and two nodes. Only Kubernetes' timers are shorter. A third site, if there is one, has no nodes.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { limits } from '../../../datastore/base/limits.ts';
import { edgestoreMain } from '../../support/edgestore.ts';
import { fetch } from '../../support/fetch.ts';
import { output } from '../../support/output.ts';
import { Program } from '../../support/process.ts';
import type { TempDir } from '../../support/temp.ts';
import { tool } from '../../tools/tools.ts';
import { Cells } from '../cells.ts';
import type { KubeApi } from '../kube-api.ts';
import { until } from '../../support/until.ts';
import { Containers } from './containers.ts';
import { History } from './history.ts';
import { SimulatedKubelets, type Kubelets } from './kubelets.ts';
import {
  NODES,
  SITES,
  hasCondition,
  nodesOf,
  otherSite,
  pathOf,
  siteOfNode,
  type Item,
  type SiteName,
} from './objects.ts';
import { ELECTION_SECONDS, flagsOf, planeFlags, storeFlags } from './shipped.ts';
import { View } from './view.ts';

export const STORAGE_DRIVER = 'disks.example.test';
const PATIENCE_SECONDS = 90;
/** For this long after the link is back, no slow pod starts. That is longer than the store waits for anything. */
const SLOW_START_MS = limits.heal_settle_ms + 10_000;

interface ReplicaStatus {
  readonly memberId: string;
  readonly reconnecting?: readonly string[];
}

export type StartKubelets = (site: SiteName, sites: Sites) => Kubelets | Promise<Kubelets>;
export const simulatedKubelets: StartKubelets = (site, sites) =>
  new SimulatedKubelets(
    site,
    sites.api(site),
    sites.views[site],
    sites.containers,
    () => performance.now() >= sites.slowStartMs,
  );

export class Sites implements AsyncDisposable {
  readonly dir: TempDir;
  readonly cells: Cells;
  readonly views: Readonly<Record<SiteName, View>>;
  readonly containers = new Containers();
  readonly history: History;
  /** Whether each site gets the writes of the other. */
  connected = true;
  readonly deadNodes = new Set<string>();
  /** When slow pods can start again. */
  slowStartMs = 0;
  private readonly kubelets = new Map<SiteName, Kubelets>();
  private readonly statefulSets: Program;
  private readonly deadMachines = new Set<SiteName>();
  private markers = 0;

  private constructor(dir: TempDir, cells: Cells) {
    this.dir = dir;
    this.cells = cells;
    this.history = new History(dir.join('history.log'));
    this.views = { a: new View('a', cells.a.api), b: new View('b', cells.b.api) };
    for (const site of SITES) this.views[site].on('change', (change) => this.history.record(change));
    for (const event of ['start', 'end'] as const)
      this.containers.on(event, ({ pod: { metadata }, node, ending = 'started' }) => {
        const text = `${node}: container of ${metadata.name} (${metadata.uid.slice(0, 4)}) ${ending}`;
        this.history.note(text, metadata.namespace, metadata.name);
      });
    this.statefulSets = new Program({
      name: 'kube-statefulset-controller',
      command: tool('kube-controller-manager'),
      args: [
        `--kubeconfig=${this.kubeconfig('a')}`,
        ...flagsOf('kube-statefulset-controller'),
        '--secure-port=0',
      ],
      logFile: dir.join('a', 'kube-statefulset-controller.log'),
    });
  }

  static async start(dir: TempDir, startKubelets: StartKubelets, hasThirdSite: boolean): Promise<Sites> {
    const names: readonly string[] = hasThirdSite ? [...SITES, 'c'] : SITES;
    const cells = await Cells.start({
      dir,
      peerDelayMs: 25,
      names,
      storeFlags: storeFlags(),
      plane: (cell) => ({ restart: true, kwok: false, ...planeFlags(names.indexOf(cell)) }),
    });
    const sites = new Sites(dir, cells);
    sites.statefulSets.start();
    for (const site of SITES) sites.kubelets.set(site, await startKubelets(site, sites));
    const driver = { metadata: { name: STORAGE_DRIVER }, spec: { attachRequired: false } };
    await cells.a.api.create(pathOf('CSIDriver'), driver);
    await sites.restore();
    await sites.untilOneLeads();
    return sites;
  }

  api(site: SiteName): KubeApi {
    return this.cells[site].api;
  }

  kubeconfig(site: SiteName): string {
    return this.dir.join(site, 'kubeconfig');
  }

  /** @param only the site that is cut off; by default each from all others */
  cut(only?: SiteName): void {
    this.connected = false;
    if (only === undefined) this.cells.cut();
    else this.cells.isolate(only);
    this.history.note('THE LINK IS CUT');
  }

  /** The other two sites evict the replica of one that is cut off. */
  async evict(site: SiteName): Promise<void> {
    const endpoint = `--endpoints=${new URL(this.cells[otherSite(site)].store.endpoint).host}`;
    const { memberId } = await this.status(site);
    await output(process.execPath, [edgestoreMain(), 'member', 'evict', memberId, endpoint]);
    this.history.note(`${site} IS EVICTED`);
  }

  private async status(site: SiteName): Promise<ReplicaStatus> {
    return (await (await fetch(`${this.cells[site].store.endpoint}/admin/status`)).json()) as ReplicaStatus;
  }

  /** Waits until no replica says that it is reconnecting. */
  async untilReconnected(): Promise<void> {
    for (const site of SITES)
      await until(
        `${site} has reconnected`,
        PATIENCE_SECONDS,
        async () => !(await this.status(site)).reconnecting?.length,
      );
  }

  /** Waits until each living site has tainted the other's nodes, and takes their pods for unready. */
  async untilLost(): Promise<void> {
    const hasLost = (site: SiteName): boolean => {
      const view = this.views[site];
      const isFar = (pod: Item): boolean => siteOfNode(pod.spec?.nodeName) === otherSite(site);
      return (
        nodesOf(otherSite(site)).every((node) =>
          view.get('Node', '', node)?.spec?.taints?.some(({ effect }) => effect === 'NoExecute'),
        ) && !view.list('Pod').some((pod) => isFar(pod) && hasCondition(pod, 'Ready'))
      );
    };
    await until("each site has given up the other's nodes", PATIENCE_SECONDS, async () =>
      SITES.every((site) => this.deadMachines.has(site) || hasLost(site)),
    );
  }

  killNode(node: string): void {
    this.history.note(`${node} DIES`);
    this.deadNodes.add(node);
    this.kubelets.get(siteOfNode(node)!)!.kill(node);
  }

  /** The replica, the control plane and the nodes of a site lose power. */
  async killMachine(site: SiteName): Promise<void> {
    this.connected = false;
    this.deadMachines.add(site);
    for (const node of nodesOf(site)) this.killNode(node);
    this.history.note(`MACHINE ${site} DIES`);
    if (site === 'a') this.statefulSets.kill();
    await Promise.all([this.cells[site].store.kill(), this.cells[site].plane.kill()]);
  }

  /**
   * Mends the link and starts the control planes that have died. Returns when the sites have each other's writes.
   * @param without a site that stays cut off
   */
  async reconnect(without?: 'c'): Promise<void> {
    if (!this.connected) {
      this.history.note('THE LINK IS BACK');
      this.slowStartMs = Infinity;
    }
    if (without === undefined) this.cells.heal();
    else this.cells.isolate(without);
    for (const site of this.deadMachines) {
      await this.cells[site].store.start();
      await this.cells[site].plane.start();
      if (site === 'a') this.statefulSets.start();
    }
    this.deadMachines.clear();
    await this.exchange();
    if (!this.connected) {
      this.history.note("THE SITES HAVE EACH OTHER'S WRITES");
      this.slowStartMs = performance.now() + SLOW_START_MS;
    }
    this.connected = true;
  }

  private bootNodes(): void {
    for (const node of this.deadNodes) {
      this.history.note(`${node} BOOTS`);
      this.kubelets.get(siteOfNode(node)!)!.boot(node);
    }
    this.deadNodes.clear();
  }

  /** Reconnects, boots the dead nodes, and waits until both sites see all nodes as ready. */
  async restore(): Promise<void> {
    await this.reconnect();
    this.bootNodes();
    const isWell = (node: Item | undefined): boolean =>
      hasCondition(node, 'Ready') && (node?.spec?.taints ?? []).length === 0;
    await until('both sites see all nodes ready and without taints', PATIENCE_SECONDS, async () =>
      SITES.every((site) => NODES.every((node) => isWell(this.views[site].get('Node', '', node)))),
    );
  }

  /** After a start at the same time, and after a cut, both sites lead until one gives up renewing. */
  untilOneLeads(): Promise<void> {
    return sleep(ELECTION_SECONDS * 1000);
  }

  /** Waits until each site shows all that the other has written so far. */
  async exchange(): Promise<void> {
    await Promise.all(
      SITES.map(async (site) => {
        let name = '';
        // An evicted replica refuses writes while it joins again.
        await until(`${site} takes a write`, PATIENCE_SECONDS, async () => {
          name = `marker-${this.markers++}`;
          return Boolean(
            await this.api(site).create(pathOf('Secret', 'kube-system'), { metadata: { name } }),
          );
        });
        await until(
          `the writes of ${site} reach the other site`,
          PATIENCE_SECONDS,
          async () => this.views[otherSite(site)].get('Secret', 'kube-system', name) !== undefined,
        );
      }),
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const site of SITES) {
      await this.kubelets.get(site)?.stop();
      this.views[site].stop();
    }
    this.statefulSets.kill();
    // Nothing is left to save, and an apiserver takes long to stop.
    await Promise.all(this.cells.cells.map((cell) => cell.plane.kill()));
    await this.cells[Symbol.asyncDispose]();
  }
}
