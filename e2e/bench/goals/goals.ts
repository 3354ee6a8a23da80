/** The goals for speed, and the loads that measure them. */
import { CASES } from '../cases.ts';
import type { BenchCase } from '../cases.ts';
import type { System } from '../round.ts';

/** One measured value. The values of a system and a name are in the order of the rounds. */
export interface Figure {
  readonly system: System;
  readonly name: string;
  /** NaN: the server did not complete the task. */
  readonly value: number;
}

export interface Goal {
  readonly title: string;
  /** The name of its figures. */
  readonly figure: string;
  /** A bound for the ratio of EdgeStore to etcd; or that EdgeStore completes the task in every round. */
  readonly target: { readonly atLeast: number } | { readonly atMost: number } | 'served';
}

function withTotal(id: string, total: number): BenchCase {
  const found = CASES.find((measured) => measured.id === id);
  if (found === undefined) throw new Error(`unknown case '${id}'`);
  return { ...found, total };
}

/** The totals are chosen so that three rounds take less than ten minutes on two slow cores. */
const PUTS = { warmUp: [withTotal('put-1000', 30_000)], cases: [withTotal('put-1000', 30_000)] };

/** By the id of the setup. */
export const LOADS: Readonly<Record<string, typeof PUTS>> = {
  1: {
    warmUp: [...PUTS.warmUp, withTotal('range-1000', 15_000), withTotal('range-1', 5_000)],
    cases: [
      withTotal('put-1000', 50_000),
      withTotal('range-1000', 50_000),
      withTotal('range-1', 8_000),
      withTotal('watch', 500),
    ],
  },
  3: PUTS,
  5: PUTS,
};

export const WATCHERS = [10_000, 100_000] as const;
export const LISTED_KEYS = 100_000;

export const scaled = (count: number, scale: number): number => Math.max(1, Math.round(count * scale));

export function goals(scale: number): Goal[] {
  const count = (full: number): string => scaled(full, scale).toLocaleString('en-US');
  return [
    { title: 'puts/s, 1,000 clients', figure: '1 put-1000 ops/s', target: { atLeast: 1.5 } },
    { title: 'linearizable ranges/s, 1,000 clients', figure: '1 range-1000 ops/s', target: { atLeast: 2 } },
    ...Object.keys(LOADS).map((members) => ({
      title: `p99 of puts in ms, 1,000 clients, ${members} member${members === '1' ? '' : 's'}`,
      figure: `${members} put-1000 p99 ms`,
      target: { atMost: 1 },
    })),
    { title: 'linearizable ranges/s, one client', figure: '1 range-1 ops/s', target: { atLeast: 1 } },
    { title: 'events/s, 1,000 watchers', figure: '1 watch ops/s', target: { atLeast: 1 } },
    ...WATCHERS.map((watchers) => ({
      title: `ms until ${count(watchers)} watchers have an event`,
      figure: `${watchers} watchers ms`,
      target: 'served' as const,
    })),
    {
      title: `objects/s, listing ${count(LISTED_KEYS)} through kube-apiserver`,
      figure: 'listed objects/s',
      target: { atLeast: 1 },
    },
  ];
}
