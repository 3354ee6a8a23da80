import type { Key } from '../../replication/types.ts';

export const hasPrefix = (key: Key, prefixes: readonly string[]): boolean =>
  prefixes.some((prefix) => key.startsWith(prefix));
