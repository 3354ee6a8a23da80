/**
 * Marks the writes of plain keys whose transaction compared the key. If two such writes are concurrent, both
 * clients believe that their compare-and-swap has won.
 *
 * The mark is a byte 1 after the creation in the merge metadata (merge/merge-metadata.ts), which every
 * release reads up to there:
 *
 *     u8 4 · the stamp of the creation · u8 1
 *     u8 5 · varuint 0 · u8 1                    if all members know the creation
 *
 * The second form is that of a merge record without siblings, because `u8 4` alone is told by its length.
 */
import { concatBytes } from '../../base/bytes.ts';
import { encodeCreation, encodeReplaced, isObjectMetadata, OWN_DOT } from '../../merge/merge-metadata.ts';
import type { RecordWrite } from '../../replication/types.ts';

const MARK = Uint8Array.of(1);
const LOG_BYTES = 5;
const CREATED_HERE = encodeCreation(OWN_DOT);
const KNOWN_CREATION = encodeCreation(null);
const NO_SIBLINGS = encodeReplaced([], null);

/** @param creation the metadata that the write would have otherwise; null: none */
export const markConditional = (creation: Uint8Array | null): Uint8Array =>
  concatBytes([creation === KNOWN_CREATION ? NO_SIBLINGS : (creation ?? CREATED_HERE), MARK]);

export function isConditional(write: RecordWrite): boolean {
  const metadata = write.mergeMetadata;
  if (metadata === null || write.merged || isObjectMetadata(metadata)) return false;
  // Both forms continue with a varuint. Unless it is 0, it is a Lamport counter, and a log follows.
  const numberEnd = metadata.findIndex((byte, at) => at > 0 && byte < 0x80) + 1;
  const markAt = metadata[1] === 0 ? numberEnd : numberEnd + LOG_BYTES;
  return metadata[markAt] === MARK[0];
}
