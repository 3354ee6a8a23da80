/** Finds the definition of a custom resource that is being written (merge/validity/ties.ts). */
import { definitionKeysOf, marksOfDefinition } from '../merge/validity/definitions.ts';
import { isCbor } from '../merge/codec/cbor.ts';
import { isJson } from '../merge/codec/codec.ts';
import type { RecordWrite } from '../replica/types.ts';
import type { KeyspaceState } from './state.ts';
import { valueOf } from './version.ts';

/** By the write of a definition, so that each version of it is parsed once. */
const parsed = new WeakMap<RecordWrite, readonly string[]>();

/** The marks of the object's ties; none unless the store has a definition for it. */
export function marksOfObject(
  key: string,
  value: Uint8Array,
  keys: KeyspaceState['keys'],
): readonly string[] {
  if (!isJson(value) && !isCbor(value)) return [];
  for (const definitionKey of definitionKeysOf(key)) {
    const { record, write } = keys.get(definitionKey) ?? {};
    if (record == null || write == null || write.valueLength < 0) continue;
    if (!parsed.has(write)) parsed.set(write, marksOfDefinition(valueOf(record, write)));
    return parsed.get(write)!;
  }
  return [];
}
