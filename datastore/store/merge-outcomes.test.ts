import { expect, test } from '@jest/globals';
import type { MergeOutcome } from '../keyspace/merge-outcome.ts';
import { RecordWriter } from '../replica/log/record.ts';
import { logId } from '../replica/types.ts';
import { put } from '../testing/salvage-cluster.ts';
import { ManualClock } from '../testing/manual-clock.ts';
import { MergeOutcomes } from './merge-outcomes.ts';
import { StateMachine } from './state-machine.ts';

const stamp = { log: logId(200, 0xffffffff), lamport: 2 ** 40 };
const record = new RecordWriter().encode(stamp, 0, new Map(), [put('a', '1'), put('b', '2')]);
const write = record.writes[1]!;
const otherRules = (): MergeOutcome => ({ source: { value: Uint8Array.of(9), lease: 9n }, replaces: false });

/** The notes that a process leaves in the journal, if it has started from these. */
function run(earlier: readonly Uint8Array[], outcome?: MergeOutcome): Uint8Array[] {
  const notes = [...earlier];
  const outcomes = new MergeOutcomes((body) => Promise.resolve(void notes.push(body)));
  for (const note of earlier) outcomes.load(note);
  outcomes.recovered();
  if (outcome !== undefined) outcomes.outcomeOf(record, write, () => outcome);
  return notes;
}

async function fromSnapshotOf(notes: readonly Uint8Array[]): Promise<MergeOutcomes> {
  const [first, second] = [1, 2].map(() => new StateMachine({ clock: new ManualClock() }));
  for (const note of notes) first!.outcomes.load(note);
  await second!.loadSnapshot(ReadableStream.from(first!.encodeSnapshot()));
  return second!.outcomes;
}

test.each<[string, MergeOutcome]>([
  ['no change', null],
  ['a sibling', { source: { sibling: stamp }, replaces: true }],
  ['a value', { source: { value: Uint8Array.of(1, 2), lease: -5n }, replaces: false }],
  ['a deletion', { source: { value: null, lease: 0n }, replaces: false }],
])('%s is replayed, also from a snapshot between the note and its record', async (_, outcome) => {
  const outcomes = await fromSnapshotOf(run([], outcome));
  expect([outcomes.outcomeOf(record, write, otherRules), outcomes.wereMissing]).toEqual([outcome, false]);
  expect([...outcomes.encode()]).toEqual([]);
});

test('an outcome whose record a crash has kept from the journal is discarded', async () => {
  const outcomes = await fromSnapshotOf(run(run([], null)));
  expect([outcomes.outcomeOf(record, write, otherRules), outcomes.wereMissing]).toEqual([otherRules(), true]);
});
