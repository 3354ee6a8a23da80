/** Compares a copy with its source, key by key. */
import { createHash } from 'node:crypto';
import type { KeyValue } from '../../api/generated/mvccpb/kv.ts';
import { printableKey } from '../../base/printable.ts';
import { ConfigError } from '../../config/errors.ts';
import { pairs } from './keys.ts';

export interface Verification {
  readonly keys: number;
  /** SHA-256 over all keys and values. */
  readonly hash: string;
}

export interface ComparedStore {
  /** For messages. */
  readonly name: string;
  readonly keys: AsyncIterator<KeyValue, void>;
}

export interface ComparisonRules {
  /** @param copy null: the target does not have the key */
  readonly isCopied: (original: KeyValue, copy: KeyValue | null) => boolean | Promise<boolean>;
  readonly onKeys?: (compared: number) => void;
  /** What to do about a difference. */
  readonly advice: string;
}

export const IMPORT_ADVICE = 'does another client write to the target? Repeat the import with --resume';

/** @throws ConfigError if the stores differ */
export async function compare(
  source: ComparedStore,
  target: ComparedStore,
  { isCopied, onKeys, advice }: ComparisonRules,
): Promise<Verification> {
  const hash = createHash('sha256');
  const length = Buffer.alloc(8);
  let keys = 0;
  let differing = 0;
  let first = '';
  for await (const [ours, theirs] of pairs(source.keys, target.keys)) {
    keys++;
    onKeys?.(keys);
    const { key, value } = (ours ?? theirs)!;
    if (ours === null || !(await isCopied(ours, theirs))) {
      differing++;
      first ||= `"${printableKey(key)}"`;
    }
    length.writeUInt32LE(key.length, 0);
    length.writeUInt32LE(value.length, 4);
    hash.update(length).update(key).update(value);
  }
  if (differing > 0)
    throw new ConfigError(
      `${differing} keys differ between ${source.name} and ${target.name}, the first is ${first}: ${advice}`,
    );
  return { keys, hash: hash.digest('hex') };
}
