import { expect, test } from '@jest/globals';
import type { LogDoc } from '../log/log-doc.ts';
import type { LogRecord } from '../types.ts';
import { Retirements } from '../log/retirements.ts';
import { defaultLayout } from '../log/segment.ts';
import { logId } from '../types.ts';
import type { RecordSink, RecordWrite } from '../types.ts';
import { Collector } from './collector.ts';
import { UnsentKeys } from './unsent-keys.ts';

test('the search for removable deletions pauses within a segment that has very many', () => {
  const write = { valueLength: -1 } as RecordWrite;
  const record = { log: logId(0, 1), lamport: 5, currentWrites: 1_000, cost: 1 } as unknown as LogRecord;
  const records = Array.from({ length: 50 }, () => ({ ...record, writes: Array(1_000).fill(write) }));
  const segment = { sealed: true, tombstones: 50_000, cost: 50, records };
  const log = { segments: new Map([[0, segment]]), garbage: { due: false } } as unknown as LogDoc;
  let looked = 0;
  const sink = {
    isCurrent: () => true,
    isTombstoneRemovable: () => ++looked > 0,
  } as unknown as RecordSink;
  const collector = new Collector({
    sink,
    isStable: () => true,
    unsent: new UnsentKeys(sink, () => true),
    isMember: () => true,
    retired: new Retirements(),
    layout: defaultLayout,
  });
  let calls = 0;
  for (; !collector.hasWork(log); calls++) {
    looked = 0;
    collector.findRemovableTombstones(log);
    expect(looked).toBeLessThan(10_000);
  }
  expect(calls).toBeGreaterThan(4);
});
