/** A policy, prepared for use: rules by path as a tree, kinds by name. */
import { createHash } from 'node:crypto';
import type { DecodedObject } from '../codec/types.ts';
import { isCustom } from '../schema/schema.ts';
import { methodOf, type MergeMethod } from './rules.ts';
import type { KindPolicy, Policy } from './types.ts';

/** The rules for one path of an object and for the paths below it. */
export interface PathRules {
  /** undefined: as the schema says. */
  readonly method: MergeMethod | undefined;
  readonly children: ReadonlyMap<string, PathRules>;
}
interface MutablePathRules {
  method: MergeMethod | undefined;
  readonly children: Map<string, MutablePathRules>;
}

/** Any element of a list. */
export const ANY_ELEMENT = '[]';
const ANY_KEY = '*';

export const rulesBelow = (rules: PathRules | undefined, name: string): PathRules | undefined =>
  rules?.children.get(name) ?? rules?.children.get(ANY_KEY);

/** The policy of a kind, with the common rules. */
export interface CompiledKindPolicy extends KindPolicy {
  readonly root: PathRules;
  readonly hasRisingGeneration: boolean;
}

function insert(root: MutablePathRules, path: string, rule: unknown): void {
  const method = methodOf(rule);
  if (method === undefined) throw new Error(`merge policy: unknown rule ${JSON.stringify(rule)} for ${path}`);
  let rules = root;
  for (const name of path.replaceAll(ANY_ELEMENT, `.${ANY_ELEMENT}`).split('.')) {
    let child = rules.children.get(name);
    if (child === undefined) rules.children.set(name, (child = { method: undefined, children: new Map() }));
    rules = child;
  }
  rules.method = method;
}

/** `Pod`, `apps/Deployment`: API group and kind, without the version. */
export const groupKindOf = ({ group, kind }: Pick<DecodedObject, 'group' | 'kind'>): string =>
  group === '' ? kind : `${group}/${kind}`;

const isCustomResource = ({ schema }: Pick<DecodedObject, 'schema'>): boolean =>
  schema.kind !== 'struct' || isCustom(schema);

export class CompiledPolicy {
  /** Of the whole policy. Replicas with different policies compute different bytes. */
  readonly hash: string;
  readonly validates: boolean;
  readonly #kinds = new Map<string, CompiledKindPolicy>();
  /** For kinds that the policy does not cover. */
  readonly #default: CompiledKindPolicy;

  /** Throws if a path has a rule that does not exist. */
  constructor(policy: Policy) {
    this.hash = createHash('sha256').update(JSON.stringify(policy)).digest('hex').slice(0, 16);
    this.validates = policy.validate === true;
    const compile = (kind: KindPolicy): CompiledKindPolicy => {
      const root: MutablePathRules = { method: undefined, children: new Map() };
      const rules = { ...policy.common, ...kind.fields };
      for (const [path, rule] of Object.entries(rules)) insert(root, path, rule);
      return { ...kind, root, hasRisingGeneration: rules['metadata.generation'] === 'rising' };
    };
    for (const kind of policy.kinds) {
      const compiled = compile(kind);
      for (const name of kind.kinds) this.#kinds.set(name, compiled);
    }
    this.#default = compile({ kinds: [], merge: 'whole' });
  }

  /** Whether objects of a kind are not compared when they are written. */
  isLight(groupKind: string): boolean {
    return this.#kinds.get(groupKind)?.light === true;
  }

  /** The policy of the object's kind, else that of `builtin` or `custom`; without either it merges whole. */
  forObject(object: Pick<DecodedObject, 'group' | 'kind' | 'schema'>): CompiledKindPolicy {
    return (
      this.#kinds.get(groupKindOf(object)) ??
      this.#kinds.get(isCustomResource(object) ? 'custom' : 'builtin') ??
      this.#default
    );
  }
}
