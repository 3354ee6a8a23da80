/** The annotations that an object gets when it is written through the site's apiserver. */
import type { DecodedObject } from '../../merge/codec/codec.ts';
import { EMPTY, equal, nodeAt, replaceAt, string, textAt } from '../../merge/tree.ts';

/** Names the write. After a crash it tells whether the write was made, even if the object was edited since. */
export const DELIVERY = 'edgestore.dev/delivery';
/** An apiserver gives each new object a uid. These are the ones that it has had at the hub, with commas. */
export const HUB_UIDS = 'edgestore.dev/hub-uids';
/** The site had the object before it was shared, so a withdrawal leaves it. Its value is the object's uid. */
export const ADOPTED = 'edgestore.dev/adopted';

export const annotationOf = (object: DecodedObject | null, name: string): string =>
  textAt(object?.tree, 'metadata', 'annotations', name);

export const withAnnotation = (object: DecodedObject, name: string, value: string): DecodedObject => ({
  ...object,
  tree: replaceAt(object.tree, ['metadata', 'annotations', name], string(value)),
});

export function withoutAnnotation(object: DecodedObject, name: string): DecodedObject {
  if (annotationOf(object, name) === '') return object;
  const tree = replaceAt(object.tree, ['metadata', 'annotations', name], undefined);
  const isEmpty = equal(nodeAt(tree, 'metadata', 'annotations')!, EMPTY);
  return { ...object, tree: isEmpty ? replaceAt(tree, ['metadata', 'annotations'], undefined) : tree };
}

/** Oldest first. It gets a further one each time that a replaced site, or a takeover, creates it again. */
export const uidsOf = (object: DecodedObject): string[] =>
  [...annotationOf(object, HUB_UIDS).split(','), object.uid].filter((uid) => uid !== '');

export const isSameObject = (one: DecodedObject, other: DecodedObject): boolean =>
  uidsOf(one).some((uid) => uidsOf(other).includes(uid));

export const isAdopted = (object: DecodedObject | null): boolean =>
  annotationOf(object, ADOPTED) === object?.uid;
