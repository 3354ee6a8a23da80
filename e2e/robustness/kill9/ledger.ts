/**
 * All writes that clients have requested, and those that were acknowledged with their revisions. Each key has
 * only one writer, which sends one request after the other. So a key must have its last acknowledged state,
 * or one that later writes without a response would give it.
 */
import type { RangeResponse } from '../../../datastore/api/generated/etcdserverpb/rpc.ts';
import type { Rpc } from '../shared/rpc.ts';

/** All keys except those of ballast.ts. */
export const RECORDED = { key: '/', end: '0' };

export interface Acked {
  readonly key: string;
  /** null for a deletion. */
  readonly value: string | null;
  readonly revision: number;
}

interface KeyState {
  value: string | null;
  /** The revision of the last acknowledged change; 0 if there is none. */
  revision: number;
  /** The values of later writes without a response. */
  readonly maybe: (string | null)[];
}

export class Ledger {
  readonly acked: Acked[] = [];
  /** All values that writers have requested, with their keys. All values are different. */
  readonly issued = new Map<string, string>();
  readonly problems: string[] = [];
  unanswered = 0;
  /** The highest revision in any response. */
  seen = 0;
  readonly #keys = new Map<string, KeyState>();
  readonly #revisions = new Set<number>();

  problem(text: string): void {
    if (this.problems.length < 50) console.error(`VIOLATION ${text}`);
    this.problems.push(text);
  }

  see(revision: number): void {
    if (revision > this.seen) this.seen = revision;
  }

  /** Checks that the revision of a response is not lower than what was known before the request. */
  checkHeader(revision: number, asked: number, what: string): void {
    if (revision < asked)
      this.problem(`${what}: a response has revision ${revision}; expected: at least ${asked}`);
    this.see(revision);
  }

  state(key: string): Readonly<KeyState> {
    return this.#state(key);
  }

  issue(key: string, value: string | null): void {
    if (value !== null) this.issued.set(value, key);
    this.#state(key).maybe.push(value);
  }

  /** The last write of each of `changes` was acknowledged. All of them have the same revision. */
  ack(changes: readonly { key: string; value: string | null }[], revision: number): void {
    if (this.#revisions.has(revision)) this.problem(`two writes were acknowledged with revision ${revision}`);
    this.#revisions.add(revision);
    for (const { key, value } of changes) {
      const state = this.#state(key);
      state.maybe.length = 0;
      state.value = value;
      state.revision = revision;
      this.acked.push({ key, value, revision });
    }
  }

  /** The response to a deletion said that the key did not exist. */
  nothingDeleted(key: string): void {
    const state = this.#state(key);
    if (state.value !== null && !state.maybe.slice(0, -1).includes(null))
      this.problem(`${key}: a deletion found no key, but ${state.value} was acknowledged before`);
    state.maybe.length = 0;
    state.value = null;
  }

  /**
   * Compares all keys with their possible states, before clients write again. The state that is found counts
   * as acknowledged from then on.
   * @returns the revision of the response
   */
  async check(rpc: Rpc, prefix: string): Promise<number> {
    const asked = this.seen;
    const answer = await rpc.range(RECORDED.key, RECORDED.end);
    const revision = Number(answer.header?.revision);
    this.checkHeader(revision, asked, 'after a restart');
    this.#compare(answer, prefix);
    return revision;
  }

  #compare(answer: RangeResponse, prefix: string): void {
    const found = new Map(answer.kvs.map((kv) => [kv.key.toString(), kv]));
    for (const [key, state] of this.#keys) {
      const kv = found.get(key);
      found.delete(key);
      const value = kv === undefined ? null : kv.value.toString();
      if (value === state.value) {
        if (kv !== undefined && Number(kv.mod_revision) !== state.revision)
          this.problem(`${key} is ${value}@${kv.mod_revision}; acknowledged: @${state.revision}`);
      } else if (!state.maybe.includes(value)) {
        this.problem(
          `${key} is ${value}@${kv?.mod_revision ?? '-'}; acknowledged: ${state.value}@${state.revision}; ` +
            `later writes without a response: ${state.maybe.join(', ') || 'none'}`,
        );
      } else this.unanswered++;
      state.maybe.length = 0;
      state.value = value;
      state.revision = kv === undefined ? 0 : Number(kv.mod_revision);
    }
    for (const key of found.keys())
      if (key.startsWith(prefix)) this.problem(`${key} exists, but no client has written it`);
  }

  #state(key: string): KeyState {
    let state = this.#keys.get(key);
    if (state === undefined) this.#keys.set(key, (state = { value: null, revision: 0, maybe: [] }));
    return state;
  }
}
