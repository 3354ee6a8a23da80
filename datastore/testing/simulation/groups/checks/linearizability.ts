/**
 * Checks that calls were linearizable. No search is needed, because the revisions of the answers claim an
 * order. It must agree with real time, each answer must fit the history at its revision, and each event of the
 * history must come from exactly one call.
 */
import { check } from '../../checks/violation.ts';
import { checkEqual, show, type GroupHistory, type Version } from './history.ts';

/** Only the recorded calls write the keys with this prefix. */
export const OWN = 'own/';

export interface Operation {
  /** The highest revision of any answer before the call began. */
  readonly after: number;
  /** The `mod_revision` that a key must have; 0: it must not exist. */
  readonly condition?: { readonly key: string; readonly revision: number };
  /** Each value is unique; '' deletes the key. */
  readonly writes: readonly { readonly key: string; readonly value: string }[];
  /** The prefix of the keys that the answer shows, as they were before the writes. */
  readonly reads: string;
  /** Absent: the outcome is unknown. */
  answer?: { readonly revision: number; readonly wrote: boolean; readonly read: readonly Version[] };
}

export function checkLinearizable(history: GroupHistory, operations: readonly Operation[]): void {
  const explained = new Set(operations.flatMap((operation) => checkAnswer(history, operation)));
  const open = operations
    .filter(({ answer }) => answer === undefined)
    .flatMap((operation) => operation.writes.map((write) => ({ ...write, operation })));
  for (const event of history.events) {
    if (!event.key.startsWith(OWN)) continue;
    checkNumbers(history, event);
    if (explained.has(event)) continue;
    // A write without an answer may take effect at any later time, but once, and only if its condition holds.
    const index = open.findIndex(
      ({ key, value, operation }) =>
        key === event.key &&
        value === event.value &&
        operation.after < event.revision &&
        holds(history, operation, event.revision - 1),
    );
    check(index >= 0, () => `no call explains the event ${show(event)}`);
    open.splice(index, 1);
  }
}

/** @returns the events that the call has caused */
function checkAnswer(history: GroupHistory, operation: Operation): Version[] {
  const { after, answer, condition, reads, writes } = operation;
  if (answer === undefined) return [];
  const subject = `the call ${show({ after, condition, writes, reads })}, answered at ${answer.revision}`;
  const before = answer.wrote ? answer.revision - 1 : answer.revision;
  check(before >= after, () => `${subject}, is ordered before a call that had ended when it began`);
  checkEqual(answer.read, history.list(reads, before), `${subject}, has read`);
  if (condition !== undefined)
    check(
      holds(history, operation, before) === answer.wrote,
      () => `${subject}, has misjudged its condition`,
    );
  if (!answer.wrote) return [];
  const events = history.between(before, answer.revision);
  checkEqual(
    events.map(({ key, value }) => ({ key, value })),
    writes,
    `${subject}, is in the history as`,
  );
  return events;
}

const holds = (history: GroupHistory, { condition }: Operation, revision: number): boolean =>
  condition === undefined || (history.get(condition.key, revision)?.revision ?? 0) === condition.revision;

function checkNumbers(history: GroupHistory, event: Version): void {
  const previous = history.get(event.key, event.revision - 1);
  const follows =
    previous === undefined
      ? event.created === event.revision
      : event.version === 0 || (event.created === previous.created && event.version === previous.version + 1);
  check(follows, () => `${show(event)} cannot follow ${show(previous)}`);
}

/** What a watcher has seen after one list, at however many members. */
export interface Watched {
  readonly listedAt: number;
  readonly events: Version[];
  /** The highest revision of an event or a progress notification. */
  upTo: number;
  /** If it was told to list again: the highest revision that a client had asked to compact by then. */
  compacted?: number;
}

export function checkWatched(history: GroupHistory, { listedAt, events, upTo, compacted }: Watched): void {
  const subject = `the watch from ${listedAt}`;
  const expected = history.between(listedAt, upTo);
  const seen = events.filter(({ revision }) => revision <= history.revision);
  checkEqual(seen, expected, `${subject} has seen`);
  const resumedAt = events.at(-1)?.revision ?? listedAt;
  check(
    compacted === undefined || resumedAt < compacted,
    () => `${subject} could not resume after ${resumedAt}, although only ${compacted} was compacted`,
  );
}
