import type { Key } from '../replica/types.ts';

export const hasPrefix = (key: Key, prefixes: readonly string[]): boolean =>
  prefixes.some((prefix) => key.startsWith(prefix));
