import { expect, test } from '@jest/globals';
import { silent } from '../host/log.ts';
import { MemoryBudget } from './memory-budget.ts';

function setUp() {
  const pending: (() => void)[] = [];
  const budget = new MemoryBudget(1_000, silent, { soon: (fn) => void pending.push(fn) });
  const closed: string[] = [];
  return {
    budget,
    closed,
    open: (host: string) => budget.open(host, () => closed.push(host)),
    turn: () => pending.splice(0).forEach((fn) => fn()),
  };
}

test('a slow client is served while another one connects again and again and does not read', () => {
  const { budget, closed, open, turn } = setUp();
  const slow = open('slow');
  slow.addUnread(200);
  for (let i = 0; i < 1_000; i++) {
    open('greedy').addUnread(10);
    expect([slow.full, slow.exhausted, slow.congested]).toEqual([false, false, false]);
    turn();
    expect(budget.usedBytes).toBeLessThanOrEqual(2_000);
  }
  expect(new Set(closed)).toEqual(new Set(['greedy']));
});

test('a small client at the address of a greedy one is not refused or disconnected', () => {
  const { open, turn } = setUp();
  const [small, greedy] = [open('proxy'), open('proxy')];
  small.addUnread(100);
  greedy.add(2_000);
  expect([small.full, greedy.full, greedy.exhausted]).toEqual([false, true, true]);
  turn();
  expect([small.bytes, greedy.bytes]).toEqual([100, 0]);
});

test('the total is bounded even if no client exceeds its share', () => {
  const { budget, open, turn } = setUp();
  for (let i = 0; i < 21; i++) open(`host ${i}`).add(100);
  turn();
  expect(budget.usedBytes).toBe(1_500);
});

test.each(['it has read', 'others have left', 'it is gone'])('a client stops waiting when %s', (when) => {
  const { open, turn } = setUp();
  const [client, other] = [open('a'), open('b')];
  other.add(1_100);
  client.add(300);
  client.addUnread(100);
  let calls = 0;
  client.onRelief({}, () => calls++);
  client.addUnread(-1);
  turn();
  expect(calls).toBe(0);
  if (when === 'it has read') client.addUnread(-99);
  else (when === 'it is gone' ? client : other).end();
  turn();
  expect([calls, client.congested]).toEqual([1, false]);
});
