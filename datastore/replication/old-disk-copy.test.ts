import { expect, test } from '@jest/globals';
import { captureReplica, loadReplica } from './testing.ts';
import { A, B, cluster, put, rounds, SmallMember } from '../testing/small-cluster.ts';
import { LwwSink } from '../testing/lww-sink.ts';
import { ManualClock } from '../testing/manual-clock.ts';
import { StaleDiskError } from './log/logs.ts';
import { Replica } from './replica.ts';

test('an old copy of a disk is recognised by a peer although it has started a new log', async () => {
  const [a, b] = (await cluster(A, B)) as [SmallMember, SmallMember];
  await a.write(put('x', '1'));
  await rounds([a, b], 2);
  const copy = [...a.journal.durable];
  await a.write(put('x', '2'));
  await rounds([a, b], 2);
  const intact = [...a.journal.durable];

  const old = new SmallMember(A, copy);
  void old.replica.reincarnate(901);
  await old.clock.settle();
  await expect(old.pull(b)).rejects.toThrow(StaleDiskError);
  // Also after a restart,
  const again = new SmallMember(A, [...old.journal.durable]);
  await expect(again.pull(b)).rejects.toThrow(StaleDiskError);
  // … and after loading a checkpoint.
  const sink = new LwwSink();
  const loaded = new Replica({ clock: new ManualClock(), sink });
  loadReplica(loaded, sink, captureReplica(old.replica, old.sink));
  expect([loaded.logs.formerOwn.has(A), loaded.logs.formerOwn.has(loaded.log)]).toEqual([true, false]);

  const same = new SmallMember(A, intact);
  void same.replica.reincarnate(902);
  await same.clock.settle();
  await b.write(put('y', '3'));
  expect(await same.pull(b)).toBe('applied');
});
