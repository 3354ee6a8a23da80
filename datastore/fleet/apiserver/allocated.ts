/** What the hub's apiserver has filled in, and the site's must fill in for itself. */
import type { DecodedObject } from '../../merge/codec/codec.ts';
import { bool, itemsAt, list, nodeAt, number, replaceAt, string, textAt } from '../../merge/tree.ts';
import type { FieldsNode, TreeNode } from '../../merge/tree.ts';
import { withoutAnnotation } from '../objects/delivery-notes.ts';
import { isProtobuf } from '../objects/formats.ts';
import { numberAt } from '../objects/health.ts';
import { UID_LABELS } from '../objects/shared.ts';
import { same } from '../objects/three-way.ts';

interface FieldSet {
  readonly [name: string]: FieldSet | undefined;
}

/** The apiserver records who has set a field before it allocates, so what it allocates has no manager. */
const authoredSpecs = ({ tree }: DecodedObject): FieldSet[] =>
  itemsAt(tree, 'metadata', 'managedFields').map((entry) => {
    const set = nodeAt(entry, 'fieldsV1');
    return set?.kind === 'bytes'
      ? ((JSON.parse(Buffer.from(set.value).toString()) as FieldSet)['f:spec'] ?? {})
      : {};
  });

function serviceWithoutAllocated(service: DecodedObject): FieldsNode {
  const specs = authoredSpecs(service);
  const isAuthored = (name: string): boolean => specs.some((spec) => `f:${name}` in spec);
  const unset = (zero: TreeNode): TreeNode | undefined => (isProtobuf(service) ? zero : undefined);
  let { tree } = service;
  if (specs.length === 0) return tree;
  if (!isAuthored('clusterIP') && !isAuthored('clusterIPs') && textAt(tree, 'spec', 'clusterIP') !== 'None')
    tree = replaceAt(
      replaceAt(tree, ['spec', 'clusterIP'], unset(string(''))),
      ['spec', 'clusterIPs'],
      undefined,
    );
  for (const name of ['ipFamilies', 'ipFamilyPolicy'])
    if (!isAuthored(name)) tree = replaceAt(tree, ['spec', name], undefined);
  if (!isAuthored('healthCheckNodePort'))
    tree = replaceAt(tree, ['spec', 'healthCheckNodePort'], unset(number('0')));
  const ports = itemsAt(tree, 'spec', 'ports').map((port) => {
    const key = `k:${JSON.stringify({ port: numberAt(port, 'port'), protocol: textAt(port, 'protocol') })}`;
    const stays = specs.some((spec) => spec['f:ports']?.[key]?.['f:nodePort'] !== undefined);
    return stays || port.kind !== 'fields' ? port : replaceAt(port, ['nodePort'], unset(number('0')));
  });
  return ports.length === 0 ? tree : replaceAt(tree, ['spec', 'ports'], list(ports));
}

/**
 * A version of the hub without the addresses and node ports that its author has left open, and without the
 * count of a DaemonSet's templates.
 */
export function withoutAllocated(object: DecodedObject): DecodedObject {
  if (object.group === '' && object.kind === 'Service')
    return { ...object, tree: serviceWithoutAllocated(object) };
  return object.kind === 'DaemonSet'
    ? withoutAnnotation(object, 'deprecated.daemonset.template.generation')
    : object;
}

/** The paths of what an apiserver generates at a creation, and refuses if it is given with another value. */
function generatedPaths({ group, kind, tree }: DecodedObject): string[][] {
  if (group === '' && kind === 'Pod')
    return ['priority', 'preemptionPolicy', 'overhead'].map((name) => ['spec', name]);
  if (group !== 'batch' || kind !== 'Job' || same(nodeAt(tree, 'spec', 'manualSelector'), bool(true)))
    return [];
  return UID_LABELS.flatMap((path) =>
    ['controller-uid', 'batch.kubernetes.io/controller-uid'].map((name) => [...path, name]),
  );
}

export const withoutGenerated = (object: DecodedObject): DecodedObject => ({
  ...object,
  tree: generatedPaths(object).reduce(
    (tree, path) => (nodeAt(tree, ...path) === undefined ? tree : replaceAt(tree, path, undefined)),
    object.tree,
  ),
});
