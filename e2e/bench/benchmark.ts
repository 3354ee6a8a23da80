/** Runs etcd's load generator `benchmark`. */
import { run } from '../support/process.ts';
import { tool } from '../tools/tools.ts';
import type { BenchCase } from './cases.ts';

/** The result of one run. */
export interface Measurement {
  readonly opsPerSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
}

/** The key that range cases read. It is written before them. */
export const RANGE_KEY = 'bench-range-key';
const TIMEOUT_MS = 300_000;

function operationArgs(measured: BenchCase, total: number): string[] {
  const rate = measured.ratePerSecond === undefined ? [] : ['--rate', String(measured.ratePerSecond)];
  switch (measured.op) {
    case 'put':
      // With sequential keys, no put of a run overwrites another. A later run overwrites the same keys.
      return [
        'put',
        '--sequential-keys',
        '--key-space-size',
        String(total),
        '--val-size',
        String(measured.valueBytes),
        '--total',
        String(total),
        ...rate,
      ];
    case 'range':
      return ['range', RANGE_KEY, '--consistency', 'l', '--total', String(total), ...rate];
    case 'range-serializable':
      return ['range', RANGE_KEY, '--consistency', 's', '--total', String(total)];
    case 'watch':
      return [
        'watch',
        '--streams',
        '10',
        '--watch-per-stream',
        '100',
        '--watched-key-total',
        '1',
        '--put-rate',
        '0',
        '--put-total',
        String(total),
      ];
    case 'watch-latency':
      return [
        'watch-latency',
        '--streams',
        '10',
        '--watchers-per-stream',
        '100',
        '--put-rate',
        '200',
        '--put-total',
        String(total),
        '--val-size',
        String(measured.valueBytes),
      ];
  }
}

/**
 * Runs a case with `total` operations. Throws if an operation failed, because the result would be
 * meaningless.
 */
export async function benchmark(
  endpoints: readonly string[],
  measured: BenchCase,
  total: number,
): Promise<Measurement> {
  const args = [
    '--endpoints',
    endpoints.join(','),
    '--precise',
    '--conns',
    String(measured.conns),
    '--clients',
    String(measured.clients),
  ];
  const result = await run(tool('benchmark'), [...args, ...operationArgs(measured, total)], {
    timeoutMs: TIMEOUT_MS,
  });
  const tail = `${result.stdout}\n${result.stderr.split('\n').slice(-5).join('\n')}`;
  if (result.code !== 0)
    throw new Error(`benchmark ${measured.id} ended with exit code ${result.code}:\n${tail}`);
  if (result.stdout.includes('Error distribution'))
    throw new Error(`benchmark ${measured.id}: some operations failed:\n${tail}`);
  // The watch commands print a summary for each phase. That of the events is the last one.
  const summary = result.stdout.slice(result.stdout.lastIndexOf('Summary:'));
  const figure = (pattern: RegExp): number => {
    const text = pattern.exec(summary)?.[1];
    if (text === undefined)
      throw new Error(`the output of benchmark ${measured.id} does not match ${pattern.source}:\n${tail}`);
    return Number(text);
  };
  return {
    opsPerSecond: figure(/Requests\/sec:\s+([\d.e+-]+)/),
    p50Ms: figure(/50% in ([\d.e+-]+) secs/) * 1_000,
    p99Ms: figure(/99% in ([\d.e+-]+) secs/) * 1_000,
  };
}
