/** A site of a fleet: a replica 25 ms from the hub, a control plane of its own, and two simulated nodes. */
import { ControlPlane } from '../kubernetes/control-plane.ts';
import { Containers } from '../kubernetes/workloads/containers.ts';
import { SimulatedKubelets } from '../kubernetes/workloads/kubelets.ts';
import { hasCondition, nodesOf, type SiteName } from '../kubernetes/workloads/objects.ts';
import { View } from '../kubernetes/workloads/view.ts';
import { edgestoreCluster } from '../support/edgestore.ts';
import type { EtcdLike } from '../support/member.ts';
import { LOOPBACK } from '../support/ports.ts';
import { TcpProxy } from '../support/proxy.ts';
import { TempDir } from '../support/temp.ts';
import { until } from '../support/until.ts';
import { fleet, kubectl, type Hub } from './hub.ts';

export const DELAY_MS = 25;
export const PATIENCE_SECONDS = 180;

/** A control plane with all its controllers, and the nodes of a site. */
export class Kubernetes implements AsyncDisposable {
  readonly name: SiteName;
  readonly plane: ControlPlane;
  readonly view: View;
  readonly containers = new Containers();
  private readonly kubelets: SimulatedKubelets;
  private readonly dir: TempDir;

  private constructor(dir: TempDir, name: SiteName, plane: ControlPlane) {
    this.dir = dir;
    this.name = name;
    this.plane = plane;
    this.view = new View(name, plane.api);
    this.kubelets = new SimulatedKubelets(name, plane.api, this.view, this.containers);
  }

  static async start(dir: TempDir, name: SiteName, etcd: string): Promise<Kubernetes> {
    const alone = ['--leader-elect=false'];
    const options = { dir, name, etcd, controllerFlags: alone, schedulerFlags: alone };
    const plane = await ControlPlane.create({ ...options, kwok: false });
    await plane.start(PATIENCE_SECONDS);
    const started = new Kubernetes(dir, name, plane);
    await until(`the nodes of ${name} take pods`, PATIENCE_SECONDS, () =>
      nodesOf(name)
        .map((node) => started.view.get('Node', '', node))
        .every((node) => hasCondition(node, 'Ready') && (node?.spec?.taints ?? []).length === 0),
    );
    return started;
  }

  kubectl(...args: string[]): Promise<string> {
    return kubectl(this.dir, this.name, args);
  }

  kill(): Promise<void> {
    for (const node of nodesOf(this.name)) this.kubelets.kill(node);
    return this.plane.kill();
  }

  async boot(): Promise<void> {
    await this.plane.start(PATIENCE_SECONDS);
    for (const node of nodesOf(this.name)) this.kubelets.boot(node);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.kubelets.stop();
    this.view.stop();
    await this.plane.kill();
    this.plane.api.close();
  }
}

/** The replica of a site, and its way to the hub. */
export class SiteStore implements AsyncDisposable {
  readonly replica: EtcdLike;
  /** Its further replicas. */
  readonly others: readonly EtcdLike[];
  readonly uplink: TcpProxy;
  private readonly dir: TempDir;

  private constructor(dir: TempDir, [replica, ...others]: readonly EtcdLike[], uplink: TcpProxy) {
    this.dir = dir;
    this.replica = replica!;
    this.others = others;
    this.uplink = uplink;
  }

  /** @param flags of the replica */
  static async start(hub: Hub, flags: readonly string[] = [], count = 1): Promise<SiteStore> {
    const dir = TempDir.create('fleet-site');
    const { members } = await edgestoreCluster({ dir, flags, members: count });
    await Promise.all(members.map((member) => member.start()));
    return new SiteStore(dir, members, await TcpProxy.start(hub.port, { delayMs: DELAY_MS }));
  }

  /** @param flags of `edgestore fleet add` */
  async join(hub: Hub, name: string, ...flags: string[]): Promise<void> {
    const token = (await fleet(hub.etcd, 'add', name, ...flags)).trim();
    await fleet(this.replica, 'join', `wss://${LOOPBACK}:${this.uplink.port}`, `--token=${token}`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...[this.replica, ...this.others].map((one) => one.kill()), this.uplink.stop()]);
    this.dir.remove();
  }
}
