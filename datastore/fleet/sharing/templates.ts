/** `${site.name}` and `${site.labels.KEY}` in the strings of a shared object. `$${site.name}` is the text itself. */
import type { DecodedObject } from '../../merge/codec/codec.ts';
import { bytes, fields, isFolded, list, string, type FieldsNode, type TreeNode } from '../../merge/tree.ts';
import type { Labels } from '../objects/selector.ts';

export interface LabelledSite {
  readonly name: string;
  readonly labels: Labels;
}

const PLACEHOLDER = /\$(\$?)\{site\.([^{}\s]{0,330})\}/g;
const LABELS = 'labels.';
/** Stand among the placeholders of an object for an escaped one, and for one that cannot be reached. */
const [ESCAPED, FOLDED] = ['{escaped}', '{folded}'];

/** Values only: a site's name never becomes a key, a number or structure. Bytes are the data of Secrets. */
function mapTexts(node: TreeNode, change: (text: string, isReachable: boolean) => string): TreeNode {
  if (node.kind === 'string') return string(change(node.value, true));
  if (node.kind === 'list') return list(node.items.map((item) => mapTexts(item, change)));
  if (node.kind === 'fields')
    return fields([...node.entries].map(([name, entry]) => [name, mapTexts(entry, change)]));
  if (node.kind !== 'bytes') return node;
  const changed = change(Buffer.from(node.value).toString('latin1'), !isFolded(node));
  return isFolded(node) ? node : bytes(Buffer.from(changed, 'latin1'));
}

export function placeholdersIn({ tree }: DecodedObject): string[] {
  const found = new Set<string>();
  mapTexts(tree, (text, isReachable) => {
    for (const [, escape, name] of text.matchAll(PLACEHOLDER))
      found.add(!isReachable ? FOLDED : escape ? ESCAPED : name!);
    return text;
  });
  return [...found];
}

export function valueOf(placeholder: string, { name, labels }: LabelledSite): string | undefined {
  if (placeholder === 'name') return name;
  return placeholder.startsWith(LABELS) ? labels.get(placeholder.slice(LABELS.length)) : undefined;
}

/** @returns why they cannot be filled in for this site; '' if they can */
export function problemOfPlaceholders(placeholders: readonly string[], site: LabelledSite): string {
  const missing = placeholders.find((one) => one !== ESCAPED && valueOf(one, site) === undefined);
  if (missing === undefined) return '';
  if (missing === FOLDED) return 'it has too many fields for its placeholders to be filled in';
  return missing.startsWith(LABELS)
    ? `the site has no label ${missing.slice(LABELS.length)}, which \${site.${missing}} needs`
    : `\${site.${missing}} is unknown: use \${site.name} or \${site.labels.KEY}`;
}

export function filledIn(object: DecodedObject, site: LabelledSite): DecodedObject {
  const fill = (text: string): string =>
    text.replace(PLACEHOLDER, (all, escape: string, name: string) =>
      escape ? all.slice(1) : (valueOf(name, site) ?? all),
    );
  return { ...object, tree: mapTexts(object.tree, fill) as FieldsNode };
}
