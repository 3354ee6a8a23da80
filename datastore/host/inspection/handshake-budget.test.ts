import { expect, test } from '@jest/globals';
import { limits } from '../../base/limits.ts';
import { ManualClock } from '../../testing/manual-clock.ts';
import { HandshakeBudget } from './handshake-budget.ts';

function setUp(stepMs: number) {
  const clock = new ManualClock();
  const budget = HandshakeBudget.of(clock);
  const ran: object[] = [];
  const add = (host: string, sentBytes = 1_000) => {
    const step = { host, sentBytes, run: (): void => (ran.push(step), clock.advance(stepMs)) };
    budget.add(step);
    return step;
  };
  return { clock, budget, ran, add };
}

test('handshakes have a limited time in a turn, and then pause for as long', () => {
  const { clock, ran, add } = setUp(limits.handshakes_turn_ms / 2);
  for (let i = 0; i < 100; i++) add(`host ${i}`);
  clock.turn();
  clock.advance(limits.handshakes_turn_ms - 1);
  expect(ran).toHaveLength(2);
  clock.advance(1);
  expect(ran).toHaveLength(4);
});

test('short handshakes in successive turns add up', () => {
  const { clock, ran, add } = setUp(limits.handshakes_turn_ms / 2);
  for (let i = 0; i < 5; i++) {
    add('host');
    clock.turn();
  }
  expect(ran).toHaveLength(2);
});

test('the pause is short even if the process was suspended during a handshake', () => {
  const { clock, ran, add } = setUp(60_000);
  for (const host of ['a', 'b']) add(host);
  clock.turn();
  clock.advance(limits.handshakes_pause_max_ms);
  expect(ran).toHaveLength(2);
});

test.each<[string, (index: number) => string, string, number]>([
  ['a new host does not wait for all handshakes of another', () => 'known', 'new', 2_000],
  ['a known host does not wait for all strangers', String, 'known', 2_000],
  ['a small handshake does not wait for all large ones of its host', () => 'known', 'known', 500],
])('%s', (_name, hostAt, host, sentBytes) => {
  const { clock, budget, ran, add } = setUp(0);
  budget.prefer('known');
  for (let i = 0; i < 100; i++) add(hostAt(i));
  const step = add(host, sentBytes);
  clock.turn();
  expect(ran.slice(0, 4)).toContain(step);
  expect(ran).toHaveLength(101);
});

test('a step that was removed does not run', () => {
  const { clock, budget, ran, add } = setUp(0);
  budget.remove(add('host'));
  clock.turn();
  expect(ran).toEqual([]);
});
