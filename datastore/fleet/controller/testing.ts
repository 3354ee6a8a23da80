/** A `TestFleet` with EdgeSites and the hub's controller. Tests play the controllers of the sites. */
import { silent } from '../../host/log.ts';
import { FleetView } from '../hub/overview.ts';
import { Roster } from '../hub/roster.ts';
import { holdOf } from '../sharing/hold.ts';
import { TestFleet, type Json } from '../testing.ts';
import { HubController } from './controller.ts';

export const WEB = 'deployments/shop/web';
export const SHOP = 'namespaces/shop';
export const SITES = 'edgestore.dev/sites';

/** A shared object. @param type such as `apps/v1 Deployment` @param id `NAMESPACE/NAME` or `NAME` */
export function shared(type: string, id: string, body: Json = {}, annotations: Json = {}): Json {
  const [[apiVersion, kind], [name, namespace]] = [type.split(' '), id.split('/').reverse()];
  const metadata = {
    name,
    namespace,
    uid: `uid-${id}`,
    generation: 1,
    annotations: { [SITES]: '', ...annotations },
  };
  return { kind, apiVersion, metadata, ...body };
}

const fail = (error: Error): never => {
  throw error;
};

/** Three sites, each with its name in the label `city`, and the shared namespace `shop`. */
export class TestShop {
  readonly fleet: TestFleet;
  readonly hub;
  readonly view: FleetView;
  readonly sites = ['berlin', 'paris', 'rome'];
  readonly #roster = new Roster();

  static async start(annotations: Json = {}): Promise<TestShop> {
    const shop = new TestShop(await TestFleet.start('berlin', 'paris', 'rome'));
    const { fleet, hub } = shop;
    await fleet.wait(Promise.all([shop.#roster.load(hub.kv, hub.prefix, fail), shop.view.load(fail)]));
    fleet.holdOf = (site) => holdOf(shop.#roster.sites.get(site)?.value.spec, hub.clock.wallMs());
    for (const site of shop.sites) await shop.describe(site, { city: site });
    await shop.startController();
    await shop.apply(SHOP, shared('v1 Namespace', 'shop', {}, annotations));
    return shop;
  }

  private constructor(fleet: TestFleet) {
    this.fleet = fleet;
    this.hub = { kv: fleet.kv('hub'), prefix: '/registry/', clock: fleet.clock };
    this.view = new FleetView(this.hub);
  }

  async startController(): Promise<HubController> {
    const { state, publisher } = this.fleet.gateway;
    const sites = () => this.#roster.fleetSites(this.hub.clock.wallMs());
    const controller = new HubController({
      ...this.hub,
      state,
      sources: publisher.sources,
      sites,
      log: silent,
      lease: 0n,
      onFailed: fail,
    });
    publisher.onSource = (path) => controller.sourceChanged(path);
    this.#roster.onChange = () => controller.sitesChanged();
    await this.fleet.wait(controller.run());
    return controller;
  }

  /** Writes the EdgeSite, and lets the site connect again. */
  async describe(name: string, labels: Record<string, string>, spec: Json = {}): Promise<void> {
    await this.fleet.set('hub', `edgestore.dev/edgesites/${name}`, { metadata: { name, labels }, spec });
    this.fleet.labels.set(name, new Map(Object.entries(labels)));
    await this.connect(name);
  }

  async connect(name: string): Promise<void> {
    this.fleet.cut.delete(name);
    this.fleet.startLink(name);
    await this.fleet.run(3_000);
  }

  async apply(path: string, object: Json | null): Promise<void> {
    await this.fleet.set('hub', path, object);
    await this.settle();
  }

  /** Changes the image of the shared Deployment as the apiserver would, or creates it. */
  async deploy(image: string): Promise<void> {
    const web = (await this.fleet.get('hub', WEB)) ?? shared('apps/v1 Deployment', 'shop/web');
    (web['metadata'] as { generation: number }).generation++;
    await this.apply(WEB, {
      ...web,
      spec: { replicas: 2, template: { spec: { containers: [{ name: 'web', image }] } } },
    });
  }

  /** Long enough for three waves. */
  async settle(): Promise<void> {
    for (let i = 0; i < 8; i++) {
      await this.fleet.run(2_000);
      for (const site of this.sites) await this.#runPods(site);
    }
  }

  /** The object at each site. */
  async copies(path: string): Promise<(Json | null)[]> {
    const copies = [];
    for (const site of this.sites) copies.push(await this.fleet.get(site, path));
    return copies;
  }

  async holders(path: string): Promise<string[]> {
    const copies = await this.copies(path);
    return this.sites.filter((_, i) => copies[i] !== null);
  }

  async images(): Promise<string> {
    return (await this.copies(WEB))
      .map((web) => /"image":"(.*?)"/.exec(JSON.stringify(web))?.[1] ?? '-')
      .join(' ');
  }

  /** The image `bad` cannot be pulled. */
  async #runPods(site: string): Promise<void> {
    const web = await this.fleet.get(site, WEB);
    if (web === null) return;
    const { metadata, spec, status: before } = web as Record<string, Json>;
    if (before?.['observedGeneration'] === metadata!['generation']) return;
    const [replicas, isBad] = [spec!['replicas'], JSON.stringify(spec).includes('"bad"')];
    const status = {
      observedGeneration: metadata!['generation'],
      replicas,
      updatedReplicas: isBad ? 1 : replicas,
      availableReplicas: replicas,
    };
    await this.fleet.set(site, WEB, { ...web, status });
    const containerStatuses = [{ name: 'web', state: { waiting: { reason: 'ImagePullBackOff' } } }];
    if (isBad)
      await this.fleet.set(
        site,
        'pods/shop/web-1',
        shared('v1 Pod', 'shop/web-1', { ...(spec!['template'] as Json), status: { containerStatuses } }),
      );
  }
}
