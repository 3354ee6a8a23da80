/** Counts what clients write for other replicas, to show what the traffic on a link consists of. */
import { defaultMergerOptions } from '../merge/merger.ts';
import type { Write } from '../replication/types.ts';

/** Everything beyond this many prefixes counts as `OTHER`, as do keys that are not Kubernetes objects. */
const PREFIXES_MAX = 100;
const OTHER = 'other';
const RESOURCE = /^[a-z0-9.-]{1,100}\/$/;

export class WrittenBytes {
  /** Bytes of keys and values, by prefixes like `/registry/leases/`. */
  readonly byPrefix = new Map<string, number>();
  readonly #root: string;

  /** @param root --merge-prefix. Metrics are public, so they show nothing of other keys. */
  constructor(root = defaultMergerOptions.prefix) {
    this.#root = root;
  }

  add(writes: readonly Write[]): void {
    for (const { key, value } of writes) {
      const prefix = this.#prefixOf(key);
      this.byPrefix.set(prefix, (this.byPrefix.get(prefix) ?? 0) + key.length + (value?.length ?? 0));
    }
  }

  #prefixOf(key: string): string {
    if (!key.startsWith(this.#root)) return OTHER;
    const prefix = key.slice(0, key.indexOf('/', this.#root.length) + 1);
    if (this.byPrefix.has(prefix)) return prefix;
    return this.byPrefix.size < PREFIXES_MAX && RESOURCE.test(prefix.slice(this.#root.length))
      ? prefix
      : OTHER;
  }
}
