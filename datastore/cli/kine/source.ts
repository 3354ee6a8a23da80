/** What an import needs of kine, the store of K3s: of a running one, or of its SQLite database. */
import type { KeyValue } from '../../api/generated/mvccpb/kv.ts';
import { isLocalKey } from '../mirror/keys.ts';

/** kine keeps its own compacted revision in the first, and kube-apiserver's in the second. */
export const COMPACTION_KEYS = ['compact_rev_key', 'compact_rev_key_apiserver'] as const;

export const isCompactionKey = (key: Buffer): boolean =>
  (COMPACTION_KEYS as readonly string[]).includes(key.toString('latin1'));

export const isCopiedKey = (key: Buffer): boolean => !isCompactionKey(key) && !isLocalKey(key);

/** The keys of kine at one revision. */
export interface KineState {
  readonly revision: bigint;
  /** The number of keys, without `COMPACTION_KEYS`. */
  readonly count: number;
  /**
   * All those keys in order. kine has no leases: the field `lease` is the key's time to live in seconds, or 0.
   * @throws ConfigError if it cannot deliver all of them
   */
  keys(): AsyncGenerator<KeyValue, void>;
}

export interface KineSource {
  /** For messages. */
  readonly name: string;
  state(): Promise<KineState>;
}
