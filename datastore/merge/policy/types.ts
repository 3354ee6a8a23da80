/**
 * Which part of which kind of object merges how: data that a person can read and replace (`--merge-policy`,
 * docs/merging.md). All replicas need the same policy, since they compute the same bytes from it: they
 * compare its hash.
 */
import type { FieldRule } from './rules.ts';

export interface KindPolicy {
  /**
   * `Pod`, `apps/Deployment`; `builtin` and `custom` stand for all other kinds, of Kubernetes itself and of
   * CustomResourceDefinitions.
   */
  readonly kinds: readonly string[];
  /**
   * `whole`: the object with the higher stamp wins. Deletions, finalizers and different uids are treated as
   * in kinds that merge by field.
   */
  readonly merge: 'field' | 'whole';
  /**
   * For kinds that are written very often and rarely have finalizers: their objects are not compared when
   * they are written, and a deletion beats a finalizer, too.
   */
  readonly light?: boolean;
  /** By path: names joined by dots, `[]` for any element of a list, `*` for any key. */
  readonly fields?: Readonly<Record<string, FieldRule>>;
  /** Paths. If two heads have different values at one of them, the object merges whole. */
  readonly wholeIfDifferent?: readonly string[];
  /** Paths. If a head has `true` at one of them, the object merges whole. */
  readonly wholeIfTrue?: readonly string[];
  /** Which of two objects with one name wins, and which version if it merges whole (kinds/preferences.ts). */
  readonly prefer?: string;
  /** What the merged object keeps of all sides (kinds/guarantees.ts). */
  readonly keeps?: readonly string[];
  /** Names of the checks that a merged object must pass (checks/checks.ts). */
  readonly checks?: readonly string[];
}

export interface Policy {
  /** Whether siblings are combined only where kube-apiserver is known to accept it (validity/validity.ts). */
  readonly validate?: boolean;
  /** Rules for all kinds that merge by field. The rules of a kind take precedence. */
  readonly common: Readonly<Record<string, FieldRule>>;
  readonly kinds: readonly KindPolicy[];
}
