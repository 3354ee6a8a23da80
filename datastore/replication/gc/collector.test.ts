import { expect, test } from '@jest/globals';
import { Storage } from '../../disk/tables/storage.ts';
import { LogDoc } from '../log/log-doc.ts';
import { defaultLayout } from '../log/segment.ts';
import { newRecord } from '../testing.ts';
import { logId, Space, type RecordSink } from '../types.ts';
import { Collector } from './collector.ts';
import { UnsentKeys } from './unsent-keys.ts';

test('the search for removable deletions pauses within a segment that has very many', () => {
  const storage = new Storage();
  const log = new LogDoc(logId(0, 1), storage, { ...defaultLayout, segmentRecords: 50 });
  log.takeOwnership();
  const writes = Array.from({ length: 1_000 }, (_, i) => ({
    space: Space.client,
    key: `${i}`,
    value: null,
    lease: 0n,
  }));
  const records = Array.from({ length: 50 }, (_, i) =>
    newRecord(storage, { log: log.log, lamport: i + 1 }, writes),
  );
  for (const record of records) for (const write of record.writes) record.countCurrent(write, 1);
  log.write(records, [], records.length);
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
