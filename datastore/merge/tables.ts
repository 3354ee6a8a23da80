/**
 * The merge tables that a replica knows: a policy, applied to the schema of Kubernetes.
 *
 * The paths in merge metadata only have a meaning under the table of their author, which the metadata names.
 * So siblings are merged by that table, and not by the one that the replica is configured with. Then a change
 * of tables does not change what any siblings merge to.
 */
import { createHash } from 'node:crypto';
import { FastDiff } from './diff/fast-path.ts';
import { CompiledPolicy } from './policy/compiled-policy.ts';
import { defaultPolicy } from './policy/default-policy.ts';
import { parsePolicy } from './policy/file.ts';
import { asReleased, releasedPolicy } from './policy/released-policy.ts';
import type { Policy } from './policy/types.ts';
import { schemaTable } from './schema/schema.ts';

/** Raise it whenever the paths in merge metadata get another meaning. Older metadata is ignored then. */
const PATHS_VERSION = 2;

/**
 * The tables of the releases with the default options, by id. Every replica knows them, so they are not
 * published, and neither is the default. Before a released default changes, its entry gets a copy of it.
 */
export const RELEASED_TABLES: ReadonlyMap<number, Policy> = new Map([
  [0x859b3688, releasedPolicy],
  // 0.5.0 to 0.9.0. tables.test.ts fails as soon as the default differs from theirs.
  [0x41c8a001, defaultPolicy],
]);

export interface MergerOptions {
  /** Only keys with this prefix hold objects that merge. */
  readonly prefix: string;
  readonly policy: Policy;
}

export const defaultMergerOptions: MergerOptions = { prefix: '/registry/', policy: defaultPolicy };

export interface MergeTable {
  /** Its name in merge metadata. */
  readonly id: number;
  readonly policy: CompiledPolicy;
  readonly fastDiff: FastDiff;
}

/** Compiling and hashing take milliseconds, and each salvage needs a merger. */
const compiled = new WeakMap<Policy, CompiledPolicy>();
const hashes = new Map<string, string>();

function compile(policy: Policy): CompiledPolicy {
  if (!compiled.has(policy)) compiled.set(policy, new CompiledPolicy(policy));
  return compiled.get(policy)!;
}

/** A hash of the options and the schema, together with a version of the code that applies them. */
export function hashOfTable(version: number, { prefix, policy }: MergerOptions): string {
  const parts = [version, prefix, compile(policy).hash];
  const name = JSON.stringify(parts);
  if (!hashes.has(name)) {
    const text = JSON.stringify([...parts, schemaTable]);
    hashes.set(name, createHash('sha256').update(text).digest('hex').slice(0, 16));
  }
  return hashes.get(name)!;
}

const tableOf = (id: number, policy: Policy): MergeTable => ({
  id,
  policy: compile(policy),
  fastDiff: new FastDiff(compile(policy)),
});

export class KnownTables {
  /** The table that this replica is configured with. */
  readonly own: MergeTable;
  /** The table that the releases up to 0.4.0 have under the same options. They know no other. */
  readonly released: MergeTable;
  /** `own` for `learn` at other replicas; null if they know it anyway. */
  readonly publication: string | null;
  readonly #tables = new Map<number, MergeTable>();

  constructor(options: MergerOptions) {
    for (const [id, policy] of RELEASED_TABLES) this.#tables.set(id, tableOf(id, policy));
    this.#add(defaultMergerOptions);
    const builtIn = new Set(this.#tables.keys());
    this.released = this.#add({ ...options, policy: asReleased(options.policy) });
    this.own = this.#add(options);
    const { id } = this.own;
    this.publication = builtIn.has(id)
      ? null
      : JSON.stringify({ id, paths: PATHS_VERSION, policy: options.policy });
  }

  #add(options: MergerOptions): MergeTable {
    const id = Number.parseInt(hashOfTable(PATHS_VERSION, options).slice(0, 8), 16);
    if (!this.#tables.has(id)) this.#tables.set(id, tableOf(id, options.policy));
    return this.#tables.get(id)!;
  }

  get size(): number {
    return this.#tables.size;
  }

  /** null if it is unknown. Objects that were written under such a table do not merge by field. */
  get(id: number | null): MergeTable | null {
    return id === this.own.id ? this.own : id === null ? null : (this.#tables.get(id) ?? null);
  }

  /** Takes the `publication` of a replica. @returns the id of the table; null if it stays unknown */
  learn(publication: string): number | null {
    try {
      const { id, paths, policy } = JSON.parse(publication) as { id: number; paths: number; policy: unknown };
      if (paths !== PATHS_VERSION) return null;
      if (!this.#tables.has(id)) this.#tables.set(id, tableOf(id, parsePolicy(JSON.stringify(policy))));
      return id;
    } catch {
      // A later version may have rules that this one lacks.
      return null;
    }
  }
}
