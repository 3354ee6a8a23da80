/** Tells what the site's admission has changed in a copy from what somebody has changed later. */
import { createHash } from 'node:crypto';
import type { DecodedObject } from '../../merge/codec/codec.ts';
import { differencesOf, type Difference } from './differences.ts';

const canonical = (_name: string, value: unknown): unknown =>
  value instanceof Map ? [...(value as Map<string, unknown>)].sort(([a], [b]) => (a < b ? -1 : 1)) : value;

/** Of the path and the copy's value, so that a later change at the same path is seen. */
export const fingerprintOf = ({ path, copy }: Difference): string =>
  createHash('sha256')
    .update(JSON.stringify([path, copy], canonical))
    .digest('base64url')
    .slice(0, 11);

/**
 * @param sent the merged copy, which the apiserver has stored as `written`
 * @param earlier the fingerprints of earlier writes
 * @returns the fingerprints of the differences that are the apiserver's
 */
export function admittedChanges(
  shared: DecodedObject,
  sent: DecodedObject,
  written: DecodedObject,
  earlier: readonly string[],
): string[] {
  const local = new Set(differencesOf(shared, sent).map(fingerprintOf));
  for (const one of earlier) local.delete(one);
  return differencesOf(shared, written)
    .map(fingerprintOf)
    .filter((one) => !local.has(one));
}
