/** Decodes one change of a peer, and passes it from rule to rule. */
import { InvariantError } from '../base/assert.ts';
import { decodeLazily, encode, type DecodedObject } from '../merge/codec/codec.ts';
import { sameValue } from '../merge/heads.ts';
import { equal } from '../merge/tree.ts';
import type { Authorship } from './absences.ts';
import type { Decision } from './backlog.ts';
import type { Assumption, EarlyRun, HealRule } from './rule.ts';

/** A change of a peer, before it is decoded. */
export interface Change {
  readonly path: string;
  readonly record: Authorship;
  readonly shown: Uint8Array | null;
  readonly arrived: Uint8Array | null;
  readonly wasUnseen: boolean;
}

/** What the replica shows instead of a change, and why. */
export interface Ruling {
  readonly value: Uint8Array | null;
  readonly decision: Decision;
}

/** @returns undefined if the change passes as it is */
export function runRules(
  rules: readonly HealRule[],
  change: Change,
  readVersions: () => DecodedObject[],
  early: EarlyRun | null = null,
): Ruling | undefined {
  const { path, record, wasUnseen } = change;
  // The rules look at a few fields, and only those are decoded.
  const shown = change.shown && decodeLazily(change.shown);
  const original = change.arrived && decodeLazily(change.arrived);
  // Encrypted, for example.
  if ((change.shown !== null && shown === null) || (change.arrived !== null && original === null))
    return undefined;
  let siblings: DecodedObject[] | undefined;
  const versions = (): DecodedObject[] => (siblings ??= readVersions());
  let arrived = original;
  let decision: Decision = {};
  for (const rule of rules) {
    const amendment = rule.amend?.({ path, record, shown, arrived, wasUnseen, versions, early }) ?? null;
    if (amendment === null) continue;
    const { object, ...rest } = amendment;
    arrived = object;
    decision = { ...decision, ...rest };
  }
  if (arrived === original || (arrived !== null && original !== null && equal(arrived.tree, original.tree)))
    return undefined;
  const value = arrived && encode(arrived);
  return sameValue(value, change.arrived) ? undefined : { value, decision };
}

/**
 * The same for an update that is not being applied yet (`HealRule.runsEarly`).
 * @param values those of the siblings that the key will have
 * @returns null if the rules must run when it is applied
 */
export function runRulesEarly(
  rules: readonly HealRule[],
  change: Change,
  values: readonly (Uint8Array | null)[],
): { readonly ruling: Ruling | undefined; readonly assumptions: readonly Assumption[] } | null {
  if (!rules.every(({ runsEarly }) => runsEarly)) return null;
  let assumptions: readonly Assumption[] | null = [];
  const early: EarlyRun = {
    postpone: () => (assumptions = null),
    assume: (assumption) => void (assumptions &&= assumptions.concat(assumption)),
  };
  const readVersions = (): DecodedObject[] => values.flatMap((value) => (value && decodeLazily(value)) ?? []);
  try {
    const ruling = rules.length === 0 ? undefined : runRules(rules, change, readVersions, early);
    return assumptions && { ruling, assumptions };
  } catch (error) {
    if (error instanceof InvariantError) throw error;
    // An odd object makes the rules fail again, and that failure is logged.
    return null;
  }
}
