/** The amended objects that this replica shows and has not written yet, and the changes that await a review. */
import type { Amendment, HealRule } from './rule.ts';

export type Decision = Omit<Amendment, 'object'>;

export class Backlog {
  readonly #rules: readonly HealRule[];
  /** By path, in one map for each rule, after one for the resources that no rule names. */
  readonly #amended: readonly Map<string, Decision>[];
  readonly #unreviewed: ReadonlyMap<HealRule, Set<string>>;

  constructor(rules: readonly HealRule[]) {
    this.#rules = rules;
    this.#amended = Array.from({ length: rules.length + 1 }, () => new Map<string, Decision>());
    this.#unreviewed = new Map(rules.flatMap((rule) => (rule.review ? [[rule, new Set<string>()]] : [])));
  }

  get isEmpty(): boolean {
    return [...this.#amended, ...this.#unreviewed.values()].every(({ size }) => size === 0);
  }

  isAmended(path: string): boolean {
    return this.#amended.some((paths) => paths.size > 0 && paths.has(path));
  }

  addAmendment(path: string, decision: Decision): void {
    const rank = this.#rules.findIndex(({ resource }) => resource !== '' && path.startsWith(resource));
    this.#amended[rank + 1]!.set(path, decision);
  }

  addReview(rule: HealRule, path: string): void {
    this.#unreviewed.get(rule)?.add(path);
  }

  /** Removes what it yields: the amendments in the order of the rules, and then the reviews. */
  *drain(): Generator<{ readonly path: string; readonly decision?: Decision; readonly reviewer?: HealRule }> {
    for (const decisions of this.#amended)
      for (const [path, decision] of decisions) if (decisions.delete(path)) yield { path, decision };
    for (const [reviewer, paths] of this.#unreviewed)
      for (const path of paths) if (paths.delete(path)) yield { path, reviewer };
  }
}
