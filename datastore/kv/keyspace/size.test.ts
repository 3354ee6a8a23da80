/** The size that the quota limits survives any sequence of writes, compactions and restarts. */
import { expect, test } from '@jest/globals';
import { logId, type LogRecord } from '../../replication/types.ts';
import { recountBytes } from '../../testing/keyspace-invariants.ts';
import { Keyspace } from './keyspace.ts';
import { del, put, random, recordIn, restart, TestClock } from './testing/records.ts';

const LOG = logId(1, 7);

test('the size of a keyspace equals a recount after writes, compactions and restarts', () => {
  let restarts = 0;
  for (let seed = 1; seed <= 60; seed++) {
    const below = random(seed);
    const clock = new TestClock();
    let keyspace = new Keyspace({ clock });
    let records: LogRecord[] = [];
    for (let step = 1, revision = 1; step <= 120; step++) {
      const kind = below(20);
      if (kind < 16) {
        const key = `k${below(8)}`;
        const write = below(4) === 0 ? del(key) : put(key, '.'.repeat(below(200)));
        const record = recordIn(keyspace, step, LOG, [write], new Map([[LOG, step - 1]]));
        records.push(record);
        if (keyspace.sink.applyRecord(record, revision + 1)) revision++;
        keyspace.sink.durable(keyspace.appliedRevision);
      } else if (kind < 18) {
        keyspace.sink.compacted(revision - below(Math.min(10, revision)));
        if (below(2) === 0) clock.run();
      } else {
        const before = keyspace;
        keyspace = new Keyspace({ clock });
        records = restart(before, keyspace, records);
        expect({ seed, step, bytes: keyspace.bytes }).toEqual({ seed, step, bytes: before.bytes });
        restarts++;
      }
      expect({ seed, step, bytes: keyspace.bytes }).toEqual({ seed, step, bytes: recountBytes(keyspace) });
    }
  }
  expect(restarts).toBeGreaterThan(100);
});
