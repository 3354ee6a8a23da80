/**
 * Two sites as `edgestore site` makes them, 25 ms apart, each a machine with a replica and a control plane,
 * and two nodes. Only Kubernetes' timers are shorter.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { LOCAL_KEYS, TOLERATIONS } from '../../../datastore/admin/site/programs.ts';
import { Program } from '../../support/process.ts';
import type { TempDir } from '../../support/temp.ts';
import { tool } from '../../tools/tools.ts';
import { Cells } from '../cells.ts';
import type { KubeApi } from '../kube-api.ts';
import { until } from '../../support/until.ts';
import { Containers } from './containers.ts';
import { History } from './history.ts';
import { SimulatedKubelets, type Kubelets } from './kubelets.ts';
import { NODES, SITES, hasCondition, nodesOf, otherSite, pathOf, siteOfNode } from './objects.ts';
import type { Item, SiteName } from './objects.ts';
import { View } from './view.ts';

export const ELECTION_SECONDS = 5;
export const NODE_GRACE_SECONDS = 6;
export const STORAGE_DRIVER = 'disks.example.test';
const PATIENCE_SECONDS = 90;

const ELECTIONS = [
  `--leader-elect-lease-duration=${ELECTION_SECONDS}s`,
  `--leader-elect-renew-deadline=${ELECTION_SECONDS - 1}s`,
  '--leader-elect-retry-period=1s',
];
const CONTROLLERS = [
  ...ELECTIONS,
  '--controllers=-statefulset-controller',
  '--node-monitor-period=1s',
  `--node-monitor-grace-period=${NODE_GRACE_SECONDS}s`,
  // Lost nodes are tainted at once, as long as one node is left.
  '--node-eviction-rate=10',
  '--unhealthy-zone-threshold=0.99',
  '--pvclaimbinder-sync-period=3s',
];

export type StartKubelets = (site: SiteName, sites: Sites) => Kubelets | Promise<Kubelets>;
export const simulatedKubelets: StartKubelets = (site, sites) =>
  new SimulatedKubelets(site, sites.api(site), sites.views[site], sites.containers);

export class Sites implements AsyncDisposable {
  readonly dir: TempDir;
  readonly cells: Cells;
  readonly views: Readonly<Record<SiteName, View>>;
  readonly containers = new Containers();
  readonly history: History;
  /** Whether each site gets the writes of the other. */
  connected = true;
  /** When that last began again. */
  reconnectedMs = -Infinity;
  private readonly kubelets = new Map<SiteName, Kubelets>();
  private readonly statefulSets: Program;
  private readonly deadMachines = new Set<SiteName>();
  private readonly deadNodes = new Set<string>();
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
        '--controllers=statefulset-controller',
        '--leader-elect=false',
        '--secure-port=0',
      ],
      logFile: dir.join('a', 'kube-statefulset-controller.log'),
    });
  }

  static async start(dir: TempDir, startKubelets: StartKubelets): Promise<Sites> {
    const cells = await Cells.start({
      dir,
      peerDelayMs: 25,
      storeFlags: ['--strided-revisions', `--local-keys=${LOCAL_KEYS.join(',')}`],
      plane: (cell) => ({
        restart: true,
        kwok: false,
        apiserverFlags: [
          `--service-cluster-ip-range=10.96.${cell === 'a' ? 0 : 16}.0/20`,
          '--allow-privileged',
          ...TOLERATIONS.map((flag) => `--${flag}`),
        ],
        controllerFlags: CONTROLLERS,
        schedulerFlags: ELECTIONS,
      }),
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

  cut(): void {
    this.connected = false;
    this.cells.cut();
    this.history.note('THE LINK IS CUT');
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

  /** Mends the link and starts what has died. Returns when the sites have each other's writes. */
  async reconnect(): Promise<void> {
    if (!this.connected) this.history.note('THE LINK IS BACK');
    this.cells.heal();
    for (const site of this.deadMachines) {
      await this.cells[site].store.start();
      await this.cells[site].plane.start();
      if (site === 'a') this.statefulSets.start();
    }
    this.deadMachines.clear();
    await this.exchange();
    if (!this.connected) {
      this.history.note("THE SITES HAVE EACH OTHER'S WRITES");
      this.reconnectedMs = performance.now();
    }
    this.connected = true;
    for (const node of this.deadNodes) {
      this.history.note(`${node} BOOTS`);
      this.kubelets.get(siteOfNode(node)!)!.boot(node);
    }
    this.deadNodes.clear();
  }

  /** Reconnects, and waits until both sites see all nodes as ready. */
  async restore(): Promise<void> {
    await this.reconnect();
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
        const name = `marker-${this.markers++}`;
        await this.api(site).create(pathOf('Secret', 'kube-system'), { metadata: { name } });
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
