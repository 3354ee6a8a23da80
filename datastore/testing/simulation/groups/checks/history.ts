/** The one history that all members of a group must show: a list of all keys, and the events since. */
import type { KeyValue } from '../../../../api/generated/mvccpb/kv.ts';
import { check } from '../../checks/violation.ts';

/** A version of a key. A deletion has the `version` 0. */
export interface Version {
  readonly key: string;
  readonly value: string;
  readonly revision: number;
  readonly created: number;
  readonly version: number;
  readonly lease: string;
}

export const versionOf = (kv: KeyValue): Version => ({
  key: kv.key.toString(),
  value: kv.value.toString(),
  revision: Number(kv.mod_revision),
  created: Number(kv.create_revision),
  version: Number(kv.version),
  lease: kv.lease.toString(),
});

export const show = (value: unknown): string => JSON.stringify(value) ?? 'nothing';

/** @throws Violation that names the first difference */
export function checkEqual(actual: readonly unknown[], expected: readonly unknown[], subject: string): void {
  for (let i = 0; i < Math.max(actual.length, expected.length); i++)
    check(
      show(actual[i]) === show(expected[i]),
      () => `${subject}: ${show(actual[i])} instead of ${show(expected[i])}`,
    );
}

export class GroupHistory {
  readonly events: Version[] = [];
  /** The history is known up to this revision. */
  revision: number;
  readonly #byKey = new Map<string, Version[]>();

  constructor(revision: number, keys: readonly Version[]) {
    this.revision = revision;
    for (const version of keys) this.#byKey.set(version.key, [version]);
  }

  add(event: Version): void {
    check(event.revision >= this.revision, () => `${show(event)} comes after revision ${this.revision}`);
    this.revision = event.revision;
    this.events.push(event);
    this.#byKey.set(event.key, [...(this.#byKey.get(event.key) ?? []), event]);
  }

  get(key: string, revision: number): Version | undefined {
    const found = this.#byKey.get(key)?.findLast((version) => version.revision <= revision);
    return found?.version === 0 ? undefined : found;
  }

  list(prefix: string, revision: number): Version[] {
    const keys = [...this.#byKey.keys()].filter((key) => key.startsWith(prefix));
    return keys.sort().flatMap((key) => this.get(key, revision) ?? []);
  }

  between(after: number, upTo: number): Version[] {
    return this.events.filter(({ revision }) => revision > after && revision <= upTo);
  }
}
