import { expect, test } from '@jest/globals';
import type { MergeOutcome } from '../kv/keyspace/merge-outcome.ts';
import { newRecord } from '../replication/testing.ts';
import { logId } from '../replication/types.ts';
import { Storage } from '../disk/tables/storage.ts';
import { put } from '../testing/salvage-cluster.ts';
import { ManualClock } from '../testing/manual-clock.ts';
import { MergeOutcomes } from './merge-outcomes.ts';
import { StateMachine } from './state-machine.ts';

const stamp = { log: logId(200, 0xffffffff), lamport: 2 ** 40 };
const record = newRecord(new Storage(), stamp, [put('a', '1'), put('b', '2')]);
const write = record.writes[1]!;
const otherRules = (): MergeOutcome => ({ source: { value: Uint8Array.of(9), lease: 9n }, replaces: false });

/** The notes that a process leaves in the journal, if it has started from these. */
function run(earlier: readonly Uint8Array[], outcome?: MergeOutcome): Uint8Array[] {
  const notes = [...earlier];
  const outcomes = new MergeOutcomes((body) => Promise.resolve(void notes.push(body)));
  for (const note of earlier) outcomes.load(note);
  outcomes.recovered();
  if (outcome !== undefined) outcomes.outcomeOf(write, () => outcome);
  return notes;
}

function replay(notes: readonly Uint8Array[]): MergeOutcomes {
  const outcomes = new MergeOutcomes(() => Promise.resolve());
  for (const note of notes) outcomes.load(note);
  return outcomes;
}

/** Earlier releases made snapshots between a note and its record. A checkpoint is never made there. */
async function fromOldSnapshot(notes: readonly Uint8Array[]): Promise<MergeOutcomes> {
  const machine = new StateMachine({ clock: new ManualClock() });
  const logs = machine.replica.recovery.capture().map((chunk) => Uint8Array.of(0, ...chunk()));
  const chunks = [...logs, ...notes.map((note) => Uint8Array.of(3, ...note))];
  await machine.loadCheckpoint(ReadableStream.from(chunks), () => Promise.resolve());
  return machine.outcomes;
}

test.each<[string, MergeOutcome]>([
  ['no change', null],
  ['a sibling', { source: { sibling: stamp }, replaces: true }],
  ['a value', { source: { value: Uint8Array.of(1, 2), lease: -5n }, replaces: false }],
  ['a deletion', { source: { value: null, lease: 0n }, replaces: false }],
])('%s is replayed once, also from an old snapshot', async (_, outcome) => {
  const notes = run([], outcome);
  for (const outcomes of [replay(notes), await fromOldSnapshot(notes)]) {
    expect([outcomes.outcomeOf(write, otherRules), outcomes.wereMissing]).toEqual([outcome, false]);
    expect(outcomes.outcomeOf(write, otherRules)).toEqual(otherRules());
  }
});

test('an outcome whose record a crash has kept from the journal is discarded', () => {
  const outcomes = replay(run(run([], null)));
  expect([outcomes.outcomeOf(write, otherRules), outcomes.wereMissing]).toEqual([otherRules(), true]);
});
