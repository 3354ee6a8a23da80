/**
 * Finds out why a workload does not become ready at a site. A Deployment says so only after ten minutes, and
 * other workloads never do, but their pods are at the hub.
 */
import { decode, type DecodedObject } from '../../merge/codec/codec.ts';
import { equal, itemsAt, nodeAt, textAt, type TreeNode } from '../../merge/tree.ts';
import { read, type Kv } from '../kv.ts';
import { verdictOf } from '../objects/health.ts';
import { hubPathOf } from '../objects/names.ts';
import { parsePath, pathOf, pathOfLinkKey } from '../objects/scope.ts';
import { pack } from '../protocol/shapes.ts';
import type { CopyProgress } from '../sharing/progress.ts';
import { copyKey } from '../sharing/site-keys.ts';

const imagesOf = (pod: TreeNode | undefined): string[] =>
  ['initContainers', 'containers']
    .flatMap((name) => itemsAt(pod, 'spec', name))
    .map((one) => textAt(one, 'image'));

/** The pods of a bad version linger for a while after its correction, and must not count against that. */
function isOfTemplate({ tree }: DecodedObject, template: TreeNode | undefined): boolean {
  const has = (map: string): boolean => {
    const wanted = nodeAt(template, 'metadata', map);
    return [...(wanted?.kind === 'fields' ? wanted.entries : [])].every(([name, value]) => {
      const own = nodeAt(tree, 'metadata', map, name);
      return own !== undefined && equal(own, value);
    });
  };
  const isOver =
    textAt(tree, 'metadata', 'deletionTimestamp') !== '' || textAt(tree, 'status', 'phase') === 'Failed';
  return (
    !isOver &&
    has('labels') &&
    has('annotations') &&
    imagesOf(template).every((image) => imagesOf(tree).includes(image))
  );
}

/** Writes the reason into the site's report, or takes it out again. */
export async function noteStuckPod(kv: Kv, prefix: string, { site, copy }: CopyProgress): Promise<void> {
  const { modRevision, ...stored } = copy!;
  const path = hubPathOf(site.name, parsePath(pathOfLinkKey(stored.report.key))!);
  const workload = await read(kv, prefix + pathOf(path));
  if (workload === null) return;
  const template = nodeAt(decode(workload.value)?.tree, 'spec', 'template');
  const { entries } = await kv.list(`${prefix}pods/${path.namespace}/${path.name.slice(0, 57)}`, 'values');
  const pod = entries
    .map(({ value }) => decode(value))
    .find((one) => one !== null && verdictOf(one).health === 'failing' && isOfTemplate(one, template));
  const stuck = pod ? `pod ${textAt(pod.tree, 'metadata', 'name')}: ${verdictOf(pod).message}` : '';
  const key = copyKey(site.name, stored.report.key);
  if (stuck !== stored.stuck)
    await kv.txn({ unchanged: [[key, modRevision]], writes: [{ key, value: pack({ ...stored, stuck }) }] });
}
