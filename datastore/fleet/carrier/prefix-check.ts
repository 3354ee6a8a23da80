/** With another `--etcd-prefix` than the replica expects, a site would seem linked while nothing is synchronized. */
import { FLEET_PREFIX, read } from '../kv.ts';
import type { Site } from './site.ts';

/** Every kube-apiserver creates it. */
const SYSTEM = 'namespaces/kube-system';

/**
 * Calls `onWrong` if an apiserver keeps its objects elsewhere, now or when it starts, and none here.
 * @returns a function that ends the check
 */
export async function checkPrefix(
  { kv, prefix }: Site,
  onWrong: (reason: string) => void,
): Promise<() => void> {
  let isFound = (await read(kv, prefix + SYSTEM)) !== null;
  if (isFound) return () => {};
  const look = ({ key }: { key: string }): void => {
    isFound ||= key === prefix + SYSTEM;
    if (!isFound && key.endsWith(`/${SYSTEM}`) && !key.startsWith(FLEET_PREFIX))
      onWrong(
        `the site's replicas need --merge-prefix=${key.slice(0, -SYSTEM.length)}, where its apiserver keeps objects`,
      );
  };
  const { revision, entries } = await kv.list('/', 'keys');
  entries.forEach(look);
  return kv.watch('/', revision, look, () => {});
}
