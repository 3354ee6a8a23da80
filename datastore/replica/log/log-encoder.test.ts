import { expect, test } from '@jest/globals';
import { logId, Space } from '../types.ts';
import { LogDoc } from './log-doc.ts';
import { LogEncoder } from './log-encoder.ts';
import { RecordWriter } from './record.ts';
import { defaultLayout } from './segment.ts';

const log = logId(3, 0xfedc_ba98);
const layout = { ...defaultLayout, segmentRecords: 4, segmentBytes: 300, groupSegments: 3 };

test.each([0, 1, 4, 5, 200])('a log of %d records is encoded exactly as Yjs encodes it', (count) => {
  const writer = new RecordWriter();
  const records = Array.from({ length: count }, (_, i) => {
    // Some segments are filled by the number of their records, and some by their bytes.
    const write = { space: Space.client, key: `k${i}`, value: new Uint8Array(i), lease: 0n };
    return writer.encode({ log, lamport: i + 1 }, 0, new Map(), [write]);
  });
  const doc = new LogDoc(log, layout);
  doc.takeOwnership();
  if (count > 0) doc.write(records, [], count);

  const measured = new LogEncoder(log, layout);
  for (const { bytes } of records) measured.add(bytes);
  expect([measured.clock, measured.digest.value]).toEqual([doc.clock, doc.digest]);
  const encoder = new LogEncoder(log, layout, measured.clock);
  const pieces = records.map(({ bytes }) => {
    encoder.add(bytes);
    return encoder.take();
  });
  expect(Buffer.concat([...pieces, encoder.end()]).toString('hex')).toBe(
    Buffer.from(doc.updateSince(0).update).toString('hex'),
  );
});
