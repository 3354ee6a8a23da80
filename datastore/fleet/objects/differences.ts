/** Where a site's copy differs from the shared object. */
import type { DecodedObject } from '../../merge/codec/codec.ts';
import type { ListType, Schema } from '../../merge/schema/types.ts';
import {
  elementKey,
  entrySchema,
  equal,
  fields,
  itemsAt,
  nodeAt,
  replaceAt,
  textAt,
  type FieldsNode,
  type TreeNode,
} from '../../merge/tree.ts';
import { withoutUnset } from './formats.ts';

export const DIFFERENCES_MAX = 16;
export const PATH_MAX = 256;

type Node = TreeNode | undefined;

export interface Difference {
  /** For example `spec.template.spec.containers[web].image`. */
  readonly path: string;
  readonly shared: Node;
  readonly copy: Node;
  readonly schema: Schema;
}

/** What each cluster fills in for itself. */
const ASSIGNED = new Map([
  ['Service', /^spec\.(clusterIPs?|ipFamil\w+|healthCheckNodePort|ports\[.*\]\.nodePort)$/],
  ['PersistentVolumeClaim', /^spec\.(volumeName|storageClassName)$/],
  ['PersistentVolume', /^spec\.claimRef/],
  ['Job', /controller-uid$/],
  // Admission completes a Pod in many ways, and people can change little but its images.
  ['Pod', /^spec\.(?!.*\.image$)/],
  ['CustomResourceDefinition', /\.caBundle$/],
  ['APIService', /\.caBundle$/],
  ['MutatingWebhookConfiguration', /\.caBundle$/],
  ['ValidatingWebhookConfiguration', /\.caBundle$/],
]);

const namesOf = (node: Node): string[] => (node?.kind === 'fields' ? [...node.entries.keys()] : []);

/** @returns null unless each element has a key of its own */
function byKey(node: Node, schema: ListType): Map<string, TreeNode> | null {
  const items = itemsAt(node);
  const keyed = new Map(items.map((item) => [elementKey(schema, item)?.replace(/["[\]]/g, '') ?? '', item]));
  return keyed.has('') || keyed.size < items.length ? null : keyed;
}

function* compare(shared: Node, copy: Node, schema: Schema, path: string): Generator<Difference> {
  if (shared === undefined || copy === undefined ? shared === copy : equal(shared, copy)) return;
  const areAll = (kind: TreeNode['kind']): boolean =>
    [shared, copy].every((node) => (node?.kind ?? kind) === kind);
  if (areAll('fields') && (schema.kind === 'map' || (shared && copy))) {
    for (const name of new Set([...namesOf(shared), ...namesOf(copy)]))
      yield* compare(
        nodeAt(shared, name),
        nodeAt(copy, name),
        entrySchema(schema, name),
        path === '' ? name : `${path}.${name}`,
      );
    return;
  }
  if (areAll('list') && schema.kind === 'list' && schema.list === 'map') {
    const [ofShared, ofCopy] = [byKey(shared, schema), byKey(copy, schema)];
    if (ofShared !== null && ofCopy !== null) {
      for (const key of new Set([...ofShared.keys(), ...ofCopy.keys()]))
        yield* compare(ofShared.get(key), ofCopy.get(key), schema.items, `${path}[${key}]`);
      return;
    }
  }
  yield { path, shared, copy, schema };
}

/** Controllers add annotations to every copy, so only those of the shared object count. */
function comparedPart(object: DecodedObject, shared: DecodedObject): FieldsNode {
  const { tree } = withoutUnset(object);
  const annotations = namesOf(nodeAt(shared.tree, 'metadata', 'annotations'))
    .filter((name) => !/^(deprecated\.|(kubectl|deployment)\.kubernetes\.io\/)/.test(name))
    .flatMap((name) => {
      const value = nodeAt(tree, 'metadata', 'annotations', name);
      return textAt(value) === '' ? [] : [[name, value!] as const];
    });
  const metadata = replaceAt(
    fields([['annotations', fields(annotations)]]),
    ['labels'],
    nodeAt(tree, 'metadata', 'labels'),
  );
  const isAggregated = object.kind === 'ClusterRole' && tree.entries.has('aggregationRule');
  return replaceAt(replaceAt(tree, [isAggregated ? 'rules' : 'status'], undefined), ['metadata'], metadata);
}

/** Objects of two API versions cannot be compared, and count as equal. */
export function differencesOf(shared: DecodedObject, copy: DecodedObject): Difference[] {
  if (shared.apiVersion !== copy.apiVersion) return [];
  const all = compare(comparedPart(shared, shared), comparedPart(copy, shared), shared.schema, '');
  return [...all].filter(({ path }) => ASSIGNED.get(shared.kind)?.test(path) !== true);
}

/** As many as a report takes. */
export const differingPaths = (shared: DecodedObject, copy: DecodedObject): string[] =>
  differencesOf(shared, copy)
    .slice(0, DIFFERENCES_MAX)
    .map(({ path }) => path.slice(0, PATH_MAX));
