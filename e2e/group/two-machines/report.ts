/** The results of a run, as text. */
import { textTable } from '../../../datastore/cli/table.ts';
import { median } from '../../bench/figures/method.ts';
import { FAULT_KINDS, type Fault } from './faults.ts';

export interface Outcome {
  readonly kind: string;
  readonly isFailover: boolean;
  readonly hits: Fault['hits'];
  readonly number: number;
  /** ISO 8601, to find the fault in the logs. */
  readonly began: string;
  readonly victim: string;
  /** Until an apiserver accepted a write; null if none did before the fault was over. */
  readonly seconds: number | null;
  /** From the end of the fault until both apiservers wrote, and the store was ready for the next fault. */
  readonly recoverySeconds: number;
  readonly writes: number;
  readonly lost: number;
  readonly twoPrimaries: boolean;
  readonly byHand: boolean;
  /** Whether writes waited for the second machine. */
  readonly stopped: boolean;
}

export const FAILURES = ['lost', 'twoPrimaries', 'byHand', 'stopped'] as const;

export const total = (outcomes: readonly Outcome[], field: 'writes' | (typeof FAILURES)[number]): number =>
  outcomes.reduce((sum, outcome) => sum + Number(outcome[field]), 0);
export const failovers = (outcomes: readonly Outcome[]): Outcome[] =>
  outcomes.filter(({ isFailover }) => isFailover);
export const medianSeconds = (outcomes: readonly Outcome[]): number =>
  median(outcomes.map(({ seconds }) => seconds ?? Infinity));

const time = (seconds: number): string => (Number.isFinite(seconds) ? `${seconds.toFixed(1)} s` : 'never');

export function lineOf(outcome: Outcome): string {
  const { number, began, kind, hits, victim, seconds, recoverySeconds } = outcome;
  return [
    `${began.slice(11, 19)} #${number} ${kind} (${hits} ${victim}): write ${time(seconds ?? Infinity)}`,
    `recovery ${time(recoverySeconds)}`,
    ...FAILURES.filter((field) => outcome[field]).map((field) => `${field}=${Number(outcome[field])}`),
  ].join(', ');
}

export function tableOf(outcomes: readonly Outcome[]): string {
  const groups: [string, readonly Outcome[]][] = [
    ...FAULT_KINDS.map((one): [string, Outcome[]] => [
      one.name,
      outcomes.filter(({ kind }) => kind === one.name),
    ]),
    ['failovers that hit the leader', failovers(outcomes).filter(({ hits }) => hits === 'leader')],
    ['all failovers', failovers(outcomes)],
    ['failovers in the first 30 faults', failovers(outcomes).filter(({ number }) => number <= 30)],
    ['all faults', outcomes],
  ];
  return textTable(
    ['FAULT', 'COUNT', 'WRITES', 'LOST', 'TWO PRIMARIES', 'BY HAND', 'STOPPED', 'MEDIAN', 'LONGEST'],
    groups
      .filter(([, some]) => some.length > 0)
      .map(([name, some]) => [
        name,
        String(some.length),
        ...(['writes', ...FAILURES] as const).map((field) => String(total(some, field))),
        time(medianSeconds(some)),
        time(Math.max(...some.map(({ seconds }) => seconds ?? Infinity))),
      ]),
  );
}
