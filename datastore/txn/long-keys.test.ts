import { expect, test } from '@jest/globals';
import { Keyspace } from '../keyspace/keyspace.ts';
import { put, TestClock, TestRecord } from '../keyspace/testing/records.ts';
import { logId } from '../replica/types.ts';
import { Evaluation } from './evaluation.ts';
import { op, txnRequest } from './testing/requests.ts';

test('each long key that a transaction deletes, or reads after a write, is a step', () => {
  const keyspace = new Keyspace({ clock: new TestClock() });
  const writes = Array.from({ length: 10 }, (_, i) => put(String(i).padStart(20_000, 'k'), 'v'));
  keyspace.sink.applyRecord(new TestRecord(1, logId(1, 7), writes), 2);
  const ports = { keyspace, isLocal: () => false, striding: false, checkPut: () => null, checkRevision() {} };
  const request = txnRequest([], [op.delete('k', 'l'), op.range('k', 'l')]);
  const steps = [...new Evaluation(ports, 2, 3, Infinity).txn(request)];
  expect(steps.length).toBeGreaterThanOrEqual(2 * writes.length);
});
