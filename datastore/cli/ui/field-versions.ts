/** Sets a value that has lost beside the current one, field by field. All values of the page pass through here. */
import { isUtf8 } from 'node:buffer';
import { printable, printableKey, printableLines } from '../../base/printable.ts';
import { FLEET_PREFIX } from '../../fleet/kv.ts';
import { decode, type DecodedObject } from '../../merge/codec/codec.ts';
import { childPath, elementPath } from '../../merge/dots.ts';
import type { Schema } from '../../merge/schema/types.ts';
import { elementKey, entrySchema, type TreeNode } from '../../merge/tree.ts';
import { plain, unfolded } from '../conflicts/lost-object.ts';
import { bytesText } from '../table.ts';
import type { FieldVersions, ShownValue } from './overview.ts';

const FIELDS_MAX = 30;
const CHARACTERS_MAX = 600;
const HIDDEN = 'hidden, because it is secret';
const NOT_SET = { remark: 'not set' };
/** It differs between any two versions, and no person has written it. */
const BOOKKEEPING = 'metadata/managedFields';

/** Secrets are known by their key, too, because an encrypted or very large one cannot be decoded. */
const isSecretKey = (key: string): boolean => /(^|\/)secrets\//.test(key) || key.startsWith(FLEET_PREFIX);

const shortened = (text: string): string =>
  printableLines(text.length > CHARACTERS_MAX ? `${text.slice(0, CHARACTERS_MAX)}…` : text);

function* leaves(node: TreeNode, schema: Schema, path: string): Generator<[path: string, text: string]> {
  if (path === BOOKKEEPING) return;
  if (node.kind === 'fields') {
    for (const [name, child] of node.entries)
      yield* leaves(child, entrySchema(schema, name), childPath(path, name));
  } else if (
    node.kind === 'list' &&
    schema.kind === 'list' &&
    node.items.every(({ kind }) => kind === 'fields')
  ) {
    for (const [i, item] of node.items.entries())
      yield* leaves(item, schema.items, elementPath(path, elementKey(schema, item) ?? String(i)));
  } else {
    const value = plain(node, schema);
    yield [path, typeof value === 'string' ? value : JSON.stringify(value)];
  }
}

const leavesOf = (object: DecodedObject | null): Map<string, string> =>
  new Map(object && leaves(unfolded(object.tree, object.schema, object.format), object.schema, ''));

/** The fields at and below a path. If it names a unit of fields, which is no field itself: those around it. */
function fieldsAt(path: string, all: readonly string[]): readonly string[] {
  if (path === '') return all;
  const found = all.filter((field) => field === path || field.startsWith(`${path}/`));
  return found.length > 0 ? found : fieldsAt(path.slice(0, Math.max(0, path.lastIndexOf('/'))), all);
}

function objectVersions(
  lost: DecodedObject,
  current: DecodedObject | null,
  paths: readonly string[],
): FieldVersions[] {
  const [before, now] = [leavesOf(lost), leavesOf(current)];
  const all = [...new Set([...before.keys(), ...now.keys()])];
  const shown = [...new Set(paths.flatMap((path) => fieldsAt(path, all)))].filter(
    (path) => paths.includes(path) || (before.get(path) ?? '') !== (now.get(path) ?? ''),
  );
  const valueOf = (text: string | undefined): ShownValue => (text === undefined ? NOT_SET : shortened(text));
  const rows = shown.slice(0, FIELDS_MAX).map((path) => ({
    path: printable(path),
    lost: valueOf(before.get(path)),
    current: current === null ? { remark: 'deleted' } : valueOf(now.get(path)),
  }));
  if (rows.length === 0) return withoutValues(paths, 'the versions are equal now');
  return shown.length > FIELDS_MAX
    ? [...rows, ...withoutValues(['…'], `${shown.length - FIELDS_MAX} more fields differ`)]
    : rows;
}

function wholeValue(value: Uint8Array | null): ShownValue {
  if (value === null) return { remark: 'deleted' };
  const bytes = Buffer.from(value);
  if (bytes.toString('latin1', 0, 8) === 'k8s:enc:') return { remark: 'encrypted' };
  if (bytes.toString('latin1', 0, 4) === 'k8s\0')
    return { remark: `an object of ${bytesText(bytes.length)}` };
  return shortened(isUtf8(bytes) ? bytes.toString() : printableKey(bytes.subarray(0, CHARACTERS_MAX + 1)));
}

/** The rows for fields whose values cannot be shown. */
export const withoutValues = (paths: readonly string[], remark: string): FieldVersions[] =>
  paths
    .slice(0, FIELDS_MAX)
    .map((path) => ({ path: printable(path), lost: { remark }, current: { remark } }));

/**
 * @param paths of the fields that have lost; the empty path stands for the whole value
 * @param current null if the key is deleted
 */
export function fieldVersions(
  key: string,
  paths: readonly string[],
  lost: Uint8Array,
  current: Uint8Array | null,
): FieldVersions[] {
  const [before, now] = [decode(lost), current && decode(current)];
  // All of its fields: `kubectl apply` repeats the data in an annotation.
  if (isSecretKey(key) || before?.kind === 'Secret' || now?.kind === 'Secret')
    return withoutValues(paths, HIDDEN);
  if (before !== null && (now !== null || current === null)) return objectVersions(before, now, paths);
  return [{ path: '', lost: wholeValue(lost), current: wholeValue(current) }];
}
