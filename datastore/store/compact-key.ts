/**
 * `compact_rev_key`, with which the kube-apiservers of one store agree on which of them compacts
 * (k8s.io/apiserver, storage/etcd3/compact.go). It is local to each replica. Every replica of a cluster must
 * have it, because a kube-apiserver that moves to a replica without it crashes. When the replica compacts by
 * itself, it updates the key as another kube-apiserver would, so that its own kube-apiserver waits its turn.
 */
import type { Keyspace } from '../kv/keyspace/keyspace.ts';
import { hasPrefix } from '../kv/keyspace/prefixes.ts';
import { Space, type Key, type Write } from '../replication/types.ts';

export const COMPACT_KEY: Key = 'compact_rev_key';

/** The value is the compacted revision in decimal, as in kube-apiserver; 0 before the first compaction. */
export const compactKeyWrite = (revision: number): Write => ({
  space: Space.client,
  key: COMPACT_KEY,
  value: Buffer.from(String(Math.max(0, revision))),
  lease: 0n,
});

/** False if the key is missing, or still has the value of a restored backup or of a single member. */
export const hasOwnCompactKey = (keyspace: Keyspace): boolean =>
  keyspace.state.keys.get(COMPACT_KEY)?.live?.isLocal === true;

/** Tells which keys are never replicated: `compact_rev_key`, and those with a prefix of `--local-keys`. */
export function localKeys(
  prefixes: readonly string[],
  isCompactKeyLocal = () => true,
): (key: Key) => boolean {
  return (key) => (key === COMPACT_KEY && isCompactKeyLocal()) || hasPrefix(key, prefixes);
}
