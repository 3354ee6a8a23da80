/**
 * Decodes two versions of one object to compare them. In JSON, values with the same text in both are left
 * out. (Most objects are compared without decoding them: fast-path.ts.)
 *
 * A field is left out only if the comparison cannot tell that from an equal field. So nothing is left out of
 * lists, and of structs with groups of fields.
 */
import { limits } from '../codec/limits.ts';
import { decode, isJson } from '../codec/codec.ts';
import { MalformedObject } from '../codec/errors.ts';
import { decodeJsonVersionPair } from './pair-json.ts';
import type { RootRulesOf, VersionPair } from './pair-json.ts';

/** Finding the equal values of longer texts may take more time than decoding them, which has a budget. */
const SEARCHED_BYTES_MAX = 131_072;

/**
 * @returns null unless both are objects. Bytes that are the same in both are not checked and may be malformed
 */
export function decodeVersionPair(
  before: Uint8Array,
  after: Uint8Array,
  rootRulesOf: RootRulesOf,
): VersionPair | null {
  const longer = Math.max(before.length, after.length);
  if (longer > limits.value_bytes_max) return null;
  try {
    const isShortJson = isJson(before) && isJson(after) && longer <= SEARCHED_BYTES_MAX;
    const pair = isShortJson ? decodeJsonVersionPair(before, after, rootRulesOf) : null;
    if (pair !== null) return pair;
  } catch (error) {
    // There may only be too many values. If they are malformed, decoding fails, too.
    if (!(error instanceof MalformedObject)) throw error;
  }
  return decodeBoth(before, after);
}

export function decodeBoth(before: Uint8Array, after: Uint8Array): VersionPair | null {
  const a = decode(before);
  const b = decode(after);
  return a === null || b === null ? null : { before: a, after: b };
}
