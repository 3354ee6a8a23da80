/** Random transactions, and a model of what they must do. */
import type { KeyRange } from '../../../kv/keyspace/types.ts';
import type { Compare, CompareTarget, RequestOp, TxnRequest, TxnResult } from '../../../kv/txn/types.ts';
import type { SimRandom } from '../../sim-random.ts';
import { inRange, type History, type SeenVersion } from '../checks/history.ts';
import { check } from '../checks/violation.ts';
import type { ClientWrite } from './acknowledgement.ts';
import { KEYS, putRequest, randomRange, rangeRequest } from './requests.ts';

const RESULTS = ['equal', 'greater', 'less', 'notEqual'] as const;
const TARGETS: readonly CompareTarget[] = ['version', 'create', 'mod', 'value', 'lease'];
const EMPTY = new Uint8Array(0);

/** Nested transactions with compares that often hold. No key is written twice, because etcd refuses that. */
export function randomTxn(
  random: SimRandom,
  history: History,
  value: () => Buffer,
  lease: () => bigint,
): TxnRequest {
  const unused = new Set(KEYS);
  const key = (): string => {
    const picked = random.pick([...unused]);
    unused.delete(picked);
    return picked;
  };
  const op = (depth: number): RequestOp => {
    const draw = unused.size === 0 ? 0.8 : random.float();
    if (draw < 0.5) return { type: 'put', request: putRequest(key(), value(), lease()) };
    if (draw < 0.7) return { type: 'delete', request: { range: { start: key() }, prevKv: false } };
    if (draw < 0.85 || depth > 1) return { type: 'range', request: rangeRequest(randomRange(random)) };
    return { type: 'txn', request: txn(depth + 1) };
  };
  const branch = (depth: number): RequestOp[] => Array.from({ length: random.below(4) }, () => op(depth));
  const txn = (depth: number): TxnRequest => ({
    compare: Array.from({ length: random.below(3) }, () => randomCompare(random, history)),
    success: branch(depth),
    failure: branch(depth),
  });
  return txn(0);
}

function randomCompare(random: SimRandom, history: History): Compare {
  const start = random.pick(KEYS);
  const current = history.at(start, history.visible);
  const target = random.pick(TARGETS);
  const number =
    target === 'version'
      ? (current?.version ?? 0)
      : target === 'create'
        ? (current?.createRevision ?? 0)
        : random.chance(0.2)
          ? (current?.originRevision ?? 0)
          : (current?.revision ?? 0);
  return {
    range: { start },
    result: random.chance(0.6) ? 'equal' : random.pick(RESULTS),
    target,
    number,
    lease: current?.lease ?? 0n,
    value: current?.value ?? EMPTY,
  };
}

/**
 * Compares the response to a transaction with the history: which branches were taken, and what was read.
 * @returns the writes that the transaction must have made
 */
export function expectedWrites(history: History, request: TxnRequest, result: TxnResult): ClientWrite[] {
  // A transaction that writes has a revision of its own, and was evaluated at the one before. Any other names
  // the revision at which it was evaluated.
  const writes = new Evaluation(history, result, result.revision - 1, false).run(request);
  return writes !== null && writes.length > 0
    ? writes
    : (new Evaluation(history, result, result.revision, true).run(request) ?? []);
}

/** Evaluates a transaction against the history at one revision. */
class Evaluation {
  readonly #history: History;
  readonly #result: TxnResult;
  readonly #revision: number;
  /** Whether another result than the replica's is a violation. */
  readonly #strict: boolean;
  readonly #writes = new Map<string, ClientWrite>();

  constructor(history: History, result: TxnResult, revision: number, strict: boolean) {
    this.#history = history;
    this.#result = result;
    this.#revision = revision;
    this.#strict = strict;
  }

  /** Returns the writes; null if the result differs from the replica's. */
  run(request: TxnRequest): ClientWrite[] | null {
    return this.#matches(request, this.#result) ? [...this.#writes.values()] : null;
  }

  #differs(difference: () => string): false {
    check(!this.#strict, () => `a transaction at revision ${this.#result.revision}: ${difference()}`);
    return false;
  }

  #matches(txn: TxnRequest, result: TxnResult): boolean {
    const succeeded = txn.compare.every((compare) =>
      holds(compare, this.#history.at(compare.range.start, this.#revision)),
    );
    if (succeeded !== result.succeeded)
      return this.#differs(() => `succeeded is ${result.succeeded}; expected: ${succeeded}`);
    const ops = succeeded ? txn.success : txn.failure;
    if (ops.length !== result.responses.length)
      return this.#differs(() => `${result.responses.length} responses to ${ops.length} operations`);
    return ops.every((op, i) => this.#matchesOp(op, result.responses[i]!));
  }

  #matchesOp(op: RequestOp, response: TxnResult['responses'][number]): boolean {
    if (op.type === 'put') {
      const { key, value, lease } = op.request;
      this.#writes.set(key, { key, value: Buffer.from(value), lease });
    } else if (op.type === 'delete' && response.type === 'delete') {
      const keys = this.#keysIn(op.request.range);
      if (keys.length !== response.deleted)
        return this.#differs(() => `${response.deleted} keys deleted; expected: ${keys.length}`);
      for (const key of keys) this.#writes.set(key, { key, value: null, lease: 0n });
    } else if (op.type === 'range' && response.type === 'range') {
      const expected = this.#keysIn(op.request.range).join();
      const read = response.kvs.map((kv) => kv.key).join();
      if (read !== expected || !response.kvs.every((kv) => this.#valueOf(kv.key)!.equals(kv.value)))
        return this.#differs(() => `a range returned ${read}; expected: ${expected}, with their values`);
    } else if (op.type === 'txn' && response.type === 'txn') return this.#matches(op.request, response);
    return true;
  }

  #valueOf(key: string): Buffer | null {
    const written = this.#writes.get(key);
    return written === undefined ? (this.#history.at(key, this.#revision)?.value ?? null) : written.value;
  }

  #keysIn(range: KeyRange): string[] {
    const keys = new Set(this.#history.keysIn(range, this.#revision));
    for (const key of this.#writes.keys()) if (inRange(key, range)) keys.add(key);
    return [...keys].filter((key) => this.#valueOf(key) !== null).sort();
  }
}

function holds(compare: Compare, seen: SeenVersion | null): boolean {
  if (seen === null && compare.target === 'value') return false;
  let order: number;
  switch (compare.target) {
    case 'version':
      order = (seen?.version ?? 0) - compare.number;
      break;
    case 'create':
      order = (seen?.createRevision ?? 0) - compare.number;
      break;
    case 'mod':
      order = (seen?.revision ?? 0) - compare.number;
      // The revision that the author's replica gave the write stands for the same write.
      if (
        order !== 0 &&
        seen !== null &&
        seen.originRevision === compare.number &&
        (compare.result === 'equal' || compare.result === 'notEqual')
      )
        return compare.result === 'equal';
      break;
    case 'value':
      order = Buffer.compare(seen!.value!, compare.value);
      break;
    case 'lease':
      order = Number((seen?.lease ?? 0n) - compare.lease);
      break;
  }
  return compare.result === 'equal'
    ? order === 0
    : compare.result === 'notEqual'
      ? order !== 0
      : compare.result === 'greater'
        ? order > 0
        : order < 0;
}
