import { Generator, STREAMS, type KnownState } from './generate.ts';
import type { Operation } from './operations.ts';
import { difference, type Plain } from './plain.ts';
import { Random } from './random.ts';
import type { ComparedServer } from './server.ts';
import { withoutTies } from './ties.ts';

export interface Finding {
  /** All operations up to the one that showed the difference. */
  readonly operations: readonly Operation[];
  readonly difference: string;
  readonly answers: readonly [Plain, Plain];
}

/** Sends the same operations to both servers, one after the other, and returns the first difference. */
export async function compare(
  reference: ComparedServer,
  subject: ComparedServer,
  operations: Iterable<Operation>,
  onAnswer?: (operation: Operation, answer: Plain) => void,
): Promise<Finding | undefined> {
  const past: Operation[] = [];
  for (const operation of operations) {
    past.push(operation);
    const [a, b] = await Promise.all([reference.execute(operation), subject.execute(operation)]);
    const answers = [withoutTies(operation, a), withoutTies(operation, b)] as const;
    const found = difference(...answers) ?? broken('reference', reference) ?? broken('subject', subject);
    if (found !== undefined) return { operations: past, difference: found, answers };
    onAnswer?.(operation, a);
  }
  return undefined;
}

const broken = (which: string, server: ComparedServer): string | undefined =>
  server.violations.length === 0
    ? undefined
    : `${which} violates the watch protocol: ${server.violations[0]}`;

/** Sends `count` random operations, which depend on the responses of the reference. */
export function compareRandom(
  reference: ComparedServer,
  subject: ComparedServer,
  seed: number,
  count: number,
  progress?: (operation: Operation) => void,
): Promise<Finding | undefined> {
  const known: KnownState = {
    revision: 1n,
    compacted: 0n,
    leases: new Set(),
    leaders: new Map(),
    watchers: Array.from({ length: STREAMS }, () => []),
  };
  const generator = new Generator(new Random(seed), known);
  function* operations(): Iterable<Operation> {
    for (let i = 0; i < count; i++) {
      known.revision = reference.revision;
      for (let stream = 0; stream < STREAMS; stream++) known.watchers[stream] = reference.watchers(stream);
      yield generator.next();
    }
    yield* finalOperations(known);
  }
  return compare(reference, subject, operations(), (operation, answer) => {
    progress?.(operation);
    updateKnown(known, operation, answer);
  });
}

const bytes = (text: string): Buffer => Buffer.from(text, 'latin1');
const EXPIRING = 5000n;

/** The end of every run: leases that expire, and a watch of the whole remaining history. */
function* finalOperations(known: KnownState): Iterable<Operation> {
  yield { call: 'settle' };
  yield {
    call: 'watch',
    stream: 0,
    request: { key: bytes('expiring'), range_end: bytes('expirinh'), prev_kv: true, watch_id: 98n },
  };
  yield { call: 'leaseGrant', request: { ID: EXPIRING, TTL: 1n } };
  for (const key of ['expiring/b', 'expiring/a', 'expiring/c'])
    yield { call: 'put', request: { key: bytes(key), lease: EXPIRING } };
  yield { call: 'put', request: { key: bytes('expiring/c') } };
  yield { call: 'leaseTimeToLive', request: { ID: EXPIRING, keys: true } };
  yield { call: 'wait', ms: 6000 };
  yield { call: 'range', request: { key: bytes('expiring'), range_end: bytes('expirinh') } };
  yield { call: 'keepAlive', id: EXPIRING };
  yield { call: 'put', request: { key: bytes('expiring/a'), lease: EXPIRING } };
  yield { call: 'settle' };
  const start_revision = known.compacted > 0n ? known.compacted : 1n;
  yield {
    call: 'watch',
    stream: 0,
    request: { key: bytes('\0'), range_end: bytes('\0'), start_revision, prev_kv: true, watch_id: 99n },
  };
  yield { call: 'settle' };
}

/** Errors of gRPC and of the JSON gateway have different fields. */
const isError = (answer: Plain): boolean =>
  answer !== null && typeof answer === 'object' && ('error' in answer || 'status' in answer);

function updateKnown(known: KnownState, operation: Operation, answer: Plain): void {
  if (isError(answer)) return;
  if (operation.call === 'compact') known.compacted = (operation.request as { revision: bigint }).revision;
  if (operation.call === 'leaseGrant') known.leases.add((operation.request as { ID: bigint }).ID);
  if (operation.call === 'campaign') {
    const { name, key, rev, lease } = (
      answer as { leader: { name: string; key: string; rev: string; lease: string } }
    ).leader;
    known.leaders.set(name, { name: bytes(name), key: bytes(key), rev: BigInt(rev), lease: BigInt(lease) });
  }
  if (operation.call === 'leaseRevoke') known.leases.delete((operation.request as { ID: bigint }).ID);
}
