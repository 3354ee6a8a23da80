/**
 * Objects that kube-apiserver would reject although each side was valid by itself. kube-apiserver validates
 * the whole object on every update, so such an object could not even be repaired. If a merged object fails a
 * check, the whole object of the head with the highest stamp is taken instead. The checks look only for what
 * merging by field can cause.
 */
import { parseQuantity } from '../../base/quantity.ts';
import { itemsAt, nodeAt, textAt, type FieldsNode, type TreeNode } from '../tree.ts';

/** @returns what is wrong; undefined if the object is valid */
type ObjectCheck = (object: FieldsNode) => string | undefined;

const isTrue = (node: TreeNode | undefined): boolean => node?.kind === 'bool' && node.value;
const numberAt = (tree: TreeNode | undefined, ...path: string[]): number | undefined => {
  const node = nodeAt(tree, ...path);
  return node?.kind === 'number' ? Number(node.text) : undefined;
};

function podTemplate(object: FieldsNode): string | undefined {
  const template =
    nodeAt(object, 'spec', 'jobTemplate', 'spec', 'template') ?? nodeAt(object, 'spec', 'template');
  const spec = nodeAt(template, 'spec');
  if (spec === undefined) return undefined;
  const containers = itemsAt(spec, 'containers');
  if (containers.length === 0) return 'the pod has no containers';
  const volumes = new Set(
    [...itemsAt(spec, 'volumes'), ...itemsAt(object, 'spec', 'volumeClaimTemplates')].map(
      (volume) => textAt(volume, 'name') || textAt(volume, 'metadata', 'name'),
    ),
  );
  for (const container of [...containers, ...itemsAt(spec, 'initContainers')]) {
    const name = textAt(container, 'name');
    if (textAt(container, 'image') === '' && nodeAt(container, 'image') === undefined)
      return `container ${name} has no image`;
    for (const mount of itemsAt(container, 'volumeMounts')) {
      const volume = textAt(mount, 'name');
      if (!volumes.has(volume)) return `container ${name} mounts volume ${volume}, which does not exist`;
    }
    const aboveLimit = requestAboveLimit(nodeAt(container, 'resources'));
    if (aboveLimit !== undefined) return `container ${name}: ${aboveLimit}`;
  }
  const selector = nodeAt(object, 'spec', 'selector', 'matchLabels');
  const labels = nodeAt(template, 'metadata', 'labels');
  if (selector?.kind === 'fields') {
    for (const [label, value] of selector.entries) {
      const own = labels?.kind === 'fields' ? labels.entries.get(label) : undefined;
      if (own?.kind !== 'string' || value.kind !== 'string' || own.value !== value.value)
        return `the selector does not match the labels of the template (${label})`;
    }
  }
  return undefined;
}

function requestAboveLimit(resources: TreeNode | undefined): string | undefined {
  const requests = nodeAt(resources, 'requests');
  if (requests?.kind !== 'fields') return undefined;
  for (const [name, request] of requests.entries) {
    const limit = nodeAt(resources, 'limits', name);
    if (request.kind !== 'string' || limit?.kind !== 'string') continue;
    const [requested, allowed] = [parseQuantity(request.value), parseQuantity(limit.value)];
    if (requested !== undefined && allowed !== undefined && requested > allowed)
      return `the request of ${name}, ${request.value}, exceeds the limit, ${limit.value}`;
  }
  return undefined;
}

export const checks: Readonly<Record<string, ObjectCheck>> = {
  'one-controller': (object) => {
    const controllers = itemsAt(object, 'metadata', 'ownerReferences').filter((owner) =>
      isTrue(nodeAt(owner, 'controller')),
    );
    return controllers.length > 1 ? 'the object has more than one controller' : undefined;
  },
  'pod-template': podTemplate,
  'scale-bounds': (object) => {
    const [min, max] = [numberAt(object, 'spec', 'minReplicas'), numberAt(object, 'spec', 'maxReplicas')];
    return min !== undefined && max !== undefined && min > max
      ? `minReplicas, ${min}, exceeds maxReplicas, ${max}`
      : undefined;
  },
  'disjoint-data': (object) => {
    const [data, binary] = [nodeAt(object, 'data'), nodeAt(object, 'binaryData')];
    if (data?.kind !== 'fields' || binary?.kind !== 'fields') return undefined;
    for (const key of data.entries.keys())
      if (binary.entries.has(key)) return `${key} is in both data and binaryData`;
    return undefined;
  },
};
