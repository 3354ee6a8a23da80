import { journalContract, type JournalUnderTest } from '../disk/journal/journal.contract.ts';
import { MemoryJournal } from './memory-journal.ts';
import { SimRandom } from './sim-random.ts';

function underTest(clock?: ConstructorParameters<typeof MemoryJournal>[0]): JournalUnderTest {
  let journal = new MemoryJournal(clock);
  return {
    open: () => {
      const { durable } = journal;
      journal = new MemoryJournal(clock);
      journal.durable.push(...durable);
      return Promise.resolve({
        journal,
        recovered: durable.map((entry) => Buffer.from(entry).toString('latin1')),
      });
    },
    crash: () => {},
    setFull: (full) => void (journal.full = full),
  };
}

journalContract('MemoryJournal', () => underTest());

journalContract('MemoryJournal with random delays', () => {
  const random = new SimRandom(1);
  const soon = (fn: () => void): void => {
    let turns = 1 + random.below(5);
    const turn = (): void => void (--turns === 0 ? fn() : setImmediate(turn));
    setImmediate(turn);
  };
  return underTest({ soon });
});
