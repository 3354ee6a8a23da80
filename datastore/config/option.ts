/**
 * What an option is. The options themselves are in edgestore-options.ts, etcd-options.ts and
 * compatibility.ts; flags, environment variables, keys of the config file, help, docs/reference/flags.md and
 * the type `Settings` are made from those tables.
 */
import { oneLine } from '../base/text.ts';
import type { ValueType } from './value-types.ts';

/** One entry of a table of options. */
export interface OptionEntry<T = unknown> {
  /** Of the flag, without dashes. The environment variable follows from it. */
  readonly name: string;
  readonly type: ValueType<T>;
  /** As it would be written on the command line. */
  readonly default: string;
  /** May be written over several lines. */
  readonly help: string;
  /** Where the config file has the value, if not at the top level under this name. Dots nest sections. */
  readonly file?: { readonly section: string; readonly key: string };
}

export interface Option extends OptionEntry {
  readonly group: OptionGroup;
}

/** Headings of the help, in order. */
export const optionGroups = [
  'Member',
  'Clustering',
  'Discovery service',
  'Replication',
  'Compaction',
  'Client security',
  'Users',
  'Peer security',
  'Admin API',
  'Limits',
  'Monitoring',
  'Logging',
  'General',
  'Accepted for compatibility with etcd, without effect',
  'Options of etcd that are not supported',
] as const;
export type OptionGroup = (typeof optionGroups)[number];

/** Puts entries under a heading of the help. */
export function grouped<Entries extends Readonly<Record<string, OptionEntry>>>(
  group: OptionGroup,
  entries: Entries,
): { readonly [Field in keyof Entries]: Entries[Field] & { readonly group: OptionGroup } } {
  return Object.fromEntries(
    Object.entries(entries).map(([field, entry]) => [field, { ...entry, help: oneLine(entry.help), group }]),
  ) as never;
}

/** Keys of etcd's config file that are not at its top level. */
export const clientSecurity = (key: string) => ({ section: 'client-transport-security', key });
export const peerSecurity = (key: string) => ({ section: 'peer-transport-security', key });

/** `some-flag` → ETCD_SOME_FLAG. */
export const environmentName = (prefix: 'ETCD' | 'EDGESTORE', name: string): string =>
  `${prefix}_${name.toUpperCase().replaceAll('-', '_')}`;
