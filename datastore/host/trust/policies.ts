/**
 * Certificate policies (RFC 5280, section 6.1). Like etcd, EdgeStore asks for no particular policy. So they
 * only matter if a CA demands that some policy holds for the whole chain, and the lowest level of the RFC's
 * tree is enough to tell.
 */
import type { Certificate } from './certificate.ts';
import { DerReader, type Element, integerOf, itemsOf, oidOf } from './der.ts';
import { Extension } from './extensions.ts';

const ANY_POLICY = '551d2000';
const [REQUIRE_EXPLICIT_POLICY, INHIBIT_MAPPING] = [0x80, 0x81];

/** After how many more certificates a policy is required, mappings are forbidden, and anyPolicy is ignored. */
type Countdowns = Record<'explicit' | 'mapping' | 'any', number>;

interface PolicyFields extends Countdowns {
  readonly policies: readonly string[];
  /** From a policy of the issuer to one of the subject. */
  readonly mappings: readonly (readonly string[])[];
}

function fieldsOf({ extensions }: Certificate): PolicyFields {
  const valueOf = (id: string): Element | undefined => {
    const bytes = extensions.get(id)?.value;
    return bytes && new DerReader().read(bytes);
  };
  const listOf = (id: string): readonly Element[] => valueOf(id)?.children ?? [];
  const countOf = (element: Element | undefined): number => {
    const count = element === undefined ? -1 : Number(integerOf(element, element.tag));
    return count < 0 ? Infinity : count;
  };
  const constraints = listOf(Extension.policyConstraints);
  return {
    policies: listOf(Extension.policies).map((policy) => oidOf(itemsOf(policy)[0])),
    mappings: listOf(Extension.policyMappings).map((pair) => itemsOf(pair).map(oidOf)),
    explicit: countOf(constraints.find(({ tag }) => tag === REQUIRE_EXPLICIT_POLICY)),
    mapping: countOf(constraints.find(({ tag }) => tag === INHIBIT_MAPPING)),
    any: countOf(valueOf(Extension.inhibitAnyPolicy)),
  };
}

/** @param chain the holder's certificate first. The trusted one at its end does not count */
export function arePoliciesValid(chain: readonly Certificate[]): boolean {
  const left: Countdowns = { explicit: Infinity, mapping: Infinity, any: Infinity };
  // The policies that hold so far, by the names that the next certificate must use.
  let expected = new Set([ANY_POLICY]);
  let hasAlwaysPolicies = true;
  for (let depth = chain.length - 2; depth >= 0; depth--) {
    const certificate = chain[depth]!;
    const own = fieldsOf(certificate);
    const isSelfIssued = depth > 0 && certificate.issuer.equals(certificate.subject);
    const valid = own.policies.flatMap((policy) => {
      if (policy === ANY_POLICY) return left.any > 0 || isSelfIssued ? [...expected] : [];
      return expected.has(policy) || expected.has(ANY_POLICY) ? [policy] : [];
    });
    if (depth === 0) return valid.length > 0 || (left.explicit > 1 && own.explicit > 0);

    hasAlwaysPolicies &&= own.policies.length > 0;
    const mayMap = left.mapping > 0;
    if (hasAlwaysPolicies && mayMap && own.mappings.flat().includes(ANY_POLICY)) return false;
    expected = new Set(valid);
    const applying = own.mappings.filter(([from]) => expected.has(from!) || expected.has(ANY_POLICY));
    for (const [from] of applying) expected.delete(from!);
    if (mayMap) for (const [, to] of applying) expected.add(to!);
    for (const name of ['explicit', 'mapping', 'any'] as const)
      left[name] = Math.min(left[name] - (isSelfIssued ? 0 : 1), own[name]);
  }
  return true;
}
