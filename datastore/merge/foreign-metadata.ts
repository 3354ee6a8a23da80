/**
 * Reads merge metadata that other replicas have written. A faulty one may have sealed malformed metadata with
 * a correct checksum. All replicas must then decide alike, so they treat it as absent.
 */
import { MalformedError } from '../base/bytes.ts';
import type { Stamp } from '../base/stamp.ts';
import type { Dots } from './dots.ts';
import * as metadata from './merge-metadata.ts';
import type { KnownDeletion } from './merge-metadata.ts';

function orAbsent<T>(error: unknown, absent: T): T {
  if (error instanceof MalformedError) return absent;
  throw error;
}

export function decodeMetadata(bytes: Uint8Array, own: Stamp, tables: number): Dots | null {
  try {
    return metadata.decodeMetadata(bytes, own, tables);
  } catch (error) {
    return orAbsent(error, null);
  }
}

export function decodeForOverwrite(
  bytes: Uint8Array,
  own: Stamp,
  tables: number,
  isStable: (stamp: Stamp) => boolean,
): Dots | null {
  try {
    return metadata.decodeForOverwrite(bytes, own, tables, isStable);
  } catch (error) {
    return orAbsent(error, null);
  }
}

export function decodeTable(bytes: Uint8Array | null): number | null {
  try {
    return bytes === null ? null : metadata.decodeTable(bytes);
  } catch (error) {
    return orAbsent(error, null);
  }
}

export function decodeCreationDot(bytes: Uint8Array, own: Stamp): Stamp | null {
  try {
    return metadata.decodeCreationDot(bytes, own);
  } catch (error) {
    return orAbsent(error, null);
  }
}

export function decodeCreation(bytes: Uint8Array, own: Stamp): Stamp | null {
  try {
    return metadata.decodeCreation(bytes, own);
  } catch (error) {
    return orAbsent(error, null);
  }
}

export function decodeDeletions(bytes: Uint8Array | null, own: Stamp): readonly KnownDeletion[] {
  try {
    return metadata.decodeDeletions(bytes, own);
  } catch (error) {
    return orAbsent(error, []);
  }
}

export function decodeReplaced(bytes: Uint8Array | null, own: Stamp): readonly Stamp[] {
  try {
    return bytes === null ? [] : metadata.decodeReplaced(bytes, own);
  } catch (error) {
    return orAbsent(error, []);
  }
}
