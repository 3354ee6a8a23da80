/** Options whose value is a duration. All are in milliseconds. */
import { parseDuration } from './go-syntax.ts';
import { invalid, refined, type ValueType } from './value-types.ts';

/** How to write a duration that Go does not read. */
export function durationHint(text: string): string {
  const [, number, days] = /^(\d+(?:\.\d+)?)\s*(d|days?)?$/.exec(text) ?? [];
  if (number === undefined) return 'must be a duration like 10s or 1h30m';
  if (days !== undefined) return `the largest unit is the hour: write ${24 * Number(number)}h`;
  return `add a unit: ${number}s for seconds, or ms, m or h`;
}

/** @param numberMinMs see `ValueType` */
export const duration = (numberMinMs = 0): ValueType<number> => ({
  syntax: 'duration',
  numberMinMs,
  parse(text, option) {
    const parsed = parseDuration(text);
    if (parsed === undefined) throw invalid(text, option, durationHint(text));
    // etcd treats a negative duration like 0.
    return Math.max(0, parsed);
  },
});

/** For options of EdgeStore, where 0 may stand for "never", and a negative duration must not. */
export const nonNegativeDuration = (numberMinMs: number): ValueType<number> =>
  refined(duration(numberMinMs), (ms, option, text) => {
    if (parseDuration(text)! < 0) throw invalid(text, option, 'must not be negative');
    return ms;
  });
