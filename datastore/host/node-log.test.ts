import { expect, test } from '@jest/globals';
import type { Level } from './log.ts';
import { jsonLog, type JsonLog } from './node-log.ts';
import { ManualClock } from '../testing/manual-clock.ts';

function capture(level?: Level): { log: JsonLog; lines: Record<string, unknown>[]; raw: string[] } {
  const raw: string[] = [];
  const lines: Record<string, unknown>[] = [];
  const write = (line: string): void => {
    raw.push(line);
    lines.push(JSON.parse(line) as Record<string, unknown>);
  };
  return {
    log: jsonLog({ clock: new ManualClock(), write, ...(level === undefined ? {} : { level }) }),
    lines,
    raw,
  };
}

test('a line is a JSON object that begins with level, ts, caller and msg', () => {
  const { log, raw } = capture();
  log.info('ready to serve', { port: 2379 });
  expect(raw.map((line) => line.replace(/\.ts:\d+/, '.ts:N'))).toEqual([
    '{"level":"info","ts":"2023-11-14T22:13:20.000Z","caller":"host/node-log.test.ts:N",' +
      '"msg":"ready to serve","port":2379}\n',
  ]);
});

test('lines below the level are dropped; a change of the level applies to derived loggers, too', () => {
  const { log, lines } = capture('warn');
  const child = log.with({ part: 'journal' });
  child.info('no');
  child.warn('yes');
  log.setLevel('debug');
  child.debug('now too');
  expect(lines).toMatchObject([
    { msg: 'yes', part: 'journal' },
    { msg: 'now too', level: 'debug' },
  ]);
});

test('fields of every type are readable, and neither name clashes nor cycles lose a line', () => {
  const { log, lines } = capture();
  const cycle: Record<string, unknown> = {};
  cycle.self = cycle;
  log.with({ a: 1 }).error('many', {
    a: 2,
    big: 2n ** 60n,
    bytes: new Uint8Array(3),
    map: new Map([['k', 1n]]),
    set: new Set([1]),
    level: 'mine',
    error: new Error('outer', { cause: new Error('inner') }),
    none: undefined,
  });
  log.error('round', { cycle });
  expect(lines[0]).toMatchObject({
    a: 2,
    big: '1152921504606846976',
    bytes: '3 bytes',
    map: { k: '1' },
    set: [1],
    level: 'error',
    level_: 'mine',
    error: 'outer: inner',
  });
  expect(lines[1]).toMatchObject({ msg: 'round', unloggable: expect.stringContaining('circular') });
});

test('a field cannot act on a terminal, and keeps its value', () => {
  const lines: string[] = [];
  const name = 'a\u009b2J\u202e\u2028\x7f';
  jsonLog({ clock: new ManualClock(), write: (line) => lines.push(line) }).info('joined', { name });
  expect(lines[0]).toMatch(/^[ -~]+\n$/);
  expect(JSON.parse(lines[0]!)).toMatchObject({ name });
});
