/** One kube-apiserver whose Events and Leases have stores of their own, set up as the sizing page says. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '../support/edgestore.ts';
import { Cluster, type EtcdLike, type Launcher } from '../support/member.ts';
import { TempDir } from '../support/temp.ts';
import { ControlPlane } from './control-plane.ts';

const PAGE = 'docs/operations/sizing.md';
/** The names of the stores in the page and in crds/samples/divided.yaml. */
export const STORES = ['objects', 'events', 'leases'] as const;
export type StoreName = (typeof STORES)[number];

export interface DividedPlane {
  readonly plane: ControlPlane;
  readonly stores: ReadonlyMap<StoreName, EtcdLike>;
}

/** The flag as the page has it, with the addresses of `stores`. */
function overridesFlag(stores: DividedPlane['stores']): string {
  const flag = /^ +(--etcd-servers-overrides=\S+)$/m.exec(readFileSync(join(ROOT, PAGE), 'utf8'))?.[1];
  if (flag === undefined) throw new Error(`${PAGE} has no line with --etcd-servers-overrides`);
  return flag.replace(/https:\/\/(\w+)-client:2379/g, (_, name: StoreName) => stores.get(name)!.endpoint);
}

/**
 * Starts the stores, of one replica each, and the apiserver. `stack` stops them.
 * @param isDivided false: there is only the store `objects`, for comparison
 */
export async function startDivided(
  stack: AsyncDisposableStack,
  launcher: Launcher,
  isDivided = true,
): Promise<DividedPlane> {
  const stores = new Map<StoreName, EtcdLike>();
  for (const name of isDivided ? STORES : [STORES[0]]) {
    const cluster = stack.use(await Cluster.create(launcher, { dir: stack.use(TempDir.create(name)) }));
    await cluster.start();
    stores.set(name, cluster.members[0]!);
  }
  const dir = stack.use(TempDir.create('divided'));
  const etcd = stores.get('objects')!.endpoint;
  const apiserverFlags = isDivided ? [overridesFlag(stores)] : [];
  const plane = stack.use(
    await ControlPlane.create({ dir, name: 'plane', etcd, apiserverOnly: true, apiserverFlags }),
  );
  await plane.start();
  return { plane, stores };
}
