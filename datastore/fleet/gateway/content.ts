/**
 * Values of the right type on which kube-apiserver still fails when it reads or prints an object, because it
 * relies on its own validation.
 */
import type { DecodedObject } from '../../merge/codec/codec.ts';
import { itemsAt, nodeAt, textAt } from '../../merge/tree.ts';

/** Converted to numbers when an object is read (pkg/apis/apps/v1/conversion.go). */
const NUMBER_ANNOTATIONS = new Map([
  ['apps/Deployment', 'deprecated.deployment.rollback.to'],
  ['apps/DaemonSet', 'deprecated.daemonset.template.generation'],
]);

/** Go's clients find `kind` and `apiVersion` in any case, also with a Kelvin sign or a long s. */
const TYPE_META = /^(kind|apiversion)$/iu;

/** The table of autoscalers follows the type of a metric to its source (pkg/printers). */
function problemOfAutoscaler({ tree, apiVersion }: DecodedObject): string | null {
  const annotations = nodeAt(tree, 'metadata', 'annotations');
  if (apiVersion === 'autoscaling/v1' && nodeAt(annotations, 'autoscaling.alpha.kubernetes.io/metrics'))
    return 'with several metrics it must be stored as autoscaling/v2';
  const lacksSource = itemsAt(tree, 'spec', 'metrics').some((metric) => {
    const source = textAt(metric, 'type').replace(/^./, (first) => first.toLowerCase());
    return nodeAt(metric, source)?.kind !== 'fields';
  });
  return lacksSource ? 'spec.metrics[] lacks the source that its type names' : null;
}

/** @returns null if there is none */
export function problemOfContent(object: DecodedObject): string | null {
  const { tree, group, kind } = object;
  for (const name of tree.entries.keys()) {
    if (TYPE_META.test(name)) return `${name} would be taken for its kind or version`;
    if (name === 'items') return 'with the field items, clients would take it for a list';
  }
  const owners = itemsAt(tree, 'metadata', 'ownerReferences');
  if (owners.some((owner) => textAt(owner, 'apiVersion').split('/').length > 2))
    return 'metadata.ownerReferences[].apiVersion is not a version';
  const name = NUMBER_ANNOTATIONS.get(`${group}/${kind}`);
  const annotation = name === undefined ? undefined : nodeAt(tree, 'metadata', 'annotations', name);
  if (annotation !== undefined && !/^\d{1,18}$/.test(textAt(annotation)))
    return `the annotation ${name} is not a number`;
  return group === 'autoscaling' ? problemOfAutoscaler(object) : null;
}
