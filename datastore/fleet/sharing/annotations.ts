/** The annotations that control sharing, beside `edgestore.dev/sites`. */
import type { DecodedObject } from '../../merge/codec/codec.ts';
import { nodeAt, textAt } from '../../merge/tree.ts';

/** The hub writes the summary of all copies here. */
export const STATUS = 'edgestore.dev/status';

/** On a namespace. */
export const WAVES = 'edgestore.dev/waves';
export const MAX_FAILING = 'edgestore.dev/max-failing';
export const WAVE_WAIT = 'edgestore.dev/wave-wait';
export const TEMPLATES = 'edgestore.dev/templates';

/** On an object outside its application's namespace: it follows the sites and waves of that namespace. */
export const PART_OF = 'edgestore.dev/part-of';
export const HELM_NAMESPACE = 'meta.helm.sh/release-namespace';

/** On an object that would otherwise be shared without `edgestore.dev/sites`, or be listed as left out. */
export const HUB_ONLY = 'edgestore.dev/hub-only';

export function annotationOf({ tree }: DecodedObject, name: string): string | undefined {
  const node = nodeAt(tree, 'metadata', 'annotations', name);
  return node && textAt(node);
}
