/** Finds the definition of a custom resource that is being written (merge/validity/ties.ts). */
import { definitionKeysOf, marksOfDefinition } from '../../merge/validity/definitions.ts';
import { isCbor } from '../../merge/codec/cbor.ts';
import { isJson } from '../../merge/codec/codec.ts';
import { compareStamps, type Stamp } from '../../replication/types.ts';
import type { KeyspaceState } from './state.ts';

/** The marks of each definition's last version, so that this is parsed once. A store has a few hundred. */
type ParsedDefinitions = Map<string, { readonly stamp: Stamp; readonly marks: readonly string[] }>;
const parsedByStore = new WeakMap<KeyspaceState['keys'], ParsedDefinitions>();

/** The marks of the object's ties; none unless the store has a definition for it. */
export function marksOfObject(
  key: string,
  value: Uint8Array,
  keys: KeyspaceState['keys'],
): readonly string[] {
  if (!isJson(value) && !isCbor(value)) return [];
  for (const definitionKey of definitionKeysOf(key)) {
    const write = keys.get(definitionKey)?.write ?? null;
    if (write === null || write.valueLength < 0) continue;
    if (!parsedByStore.has(keys)) parsedByStore.set(keys, new Map());
    const parsed = parsedByStore.get(keys)!;
    const { lamport, log } = write.record;
    const known = parsed.get(definitionKey);
    if (known === undefined || compareStamps(known.stamp, write.record) !== 0)
      parsed.set(definitionKey, { stamp: { lamport, log }, marks: marksOfDefinition(write.value) });
    return parsed.get(definitionKey)!.marks;
  }
  return [];
}
