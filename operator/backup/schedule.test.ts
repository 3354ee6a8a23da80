import { expect, test } from '@jest/globals';
import { SCHEDULE_LABEL, type BackupStatus, type EdgeStoreBackup } from '../resource/backup.ts';
import type { BackupOverview } from '../resource/status.ts';
import { backupSpec, edgestore } from '../testing.ts';
import { backupOverview, expiredBackups } from './schedule.ts';

const at = (day: number, time = '03:00'): string => `2026-01-0${day}T${time}:00Z`;

const store = (changes = {}, backup: BackupOverview = {}) =>
  edgestore({ backup: { ...backupSpec, ...changes } }, { backup });

const made = (
  day: number,
  phase: BackupStatus['phase'],
  uid = 'uid-1',
  isScheduled = true,
): EdgeStoreBackup => ({
  metadata: {
    ...edgestore().metadata,
    name: `day-${day}`,
    creationTimestamp: at(day),
    labels: isScheduled ? { [SCHEDULE_LABEL]: uid } : {},
  },
  spec: { edgeStoreName: 'shop' },
  status: { phase, edgeStoreUID: uid, completionTime: at(day, '03:01'), path: `a/${day}.db`, message: 'why' },
});

const overview = (of: ReturnType<typeof store>, ...backups: EdgeStoreBackup[]) =>
  backupOverview(of, backups, Date.parse(at(5)));

test('the first backup is due at once, and stays due until one succeeds', () => {
  const first = overview(store());
  expect(first).toEqual({ nextScheduleTime: at(5), dueTime: at(5) });
  expect(backupOverview(store({}, first), [], Date.parse(at(9)))).toEqual(first);
});

test('the schedule is in its time zone', () => {
  expect(overview(store(), made(4, 'Completed'))?.nextScheduleTime).toBe(at(5));
  expect(overview(store({ timeZone: 'Asia/Tokyo' }), made(4, 'Completed'))?.nextScheduleTime).toBe(
    at(4, '18:00'),
  );
});

test('a failed backup is tried again soon, and is a problem until any backup succeeds', () => {
  const backups = [made(1, 'Completed'), made(3, 'Failed')];
  expect(overview(store(), ...backups)).toMatchObject({
    lastSuccessName: 'day-1',
    dueTime: at(2),
    nextScheduleTime: at(3, '03:16'),
    problem: 'the backup day-3 has failed: why',
  });
  expect(overview(store(), ...backups, made(4, 'Completed', 'uid-1', false))?.problem).toBeUndefined();
});

test('backups of an earlier EdgeStore with the same name do not count', () => {
  expect(overview(store(), made(4, 'Completed', 'uid-0'))).toEqual(overview(store()));
});

test('a clock that was in the future does not stop the schedule, or silence the alert', () => {
  const wrong = { lastScheduleTime: at(9), lastSuccessTime: at(9), dueTime: at(9), nextScheduleTime: at(9) };
  expect(overview(store({}, wrong), made(9, 'Completed'))).toEqual(overview(store()));
});

test('no backup is due while the schedule is suspended', () => {
  expect(overview(store({ suspend: true }, { dueTime: at(1), problem: 'old' }))).toEqual({});
});

test.each([{ schedule: '61 * * * *' }, { schedule: '0 0 30 2 *' }, { timeZone: 'Mars/Olympus' }])(
  '%j is a problem, and a backup stays due',
  (changes) => {
    expect(overview(store(changes))).toEqual({
      dueTime: at(5),
      problem: expect.stringContaining('is invalid'),
    });
  },
);

test('only records of the own schedule expire, and failures do not displace successes', () => {
  const others = [
    made(1, 'Completed', 'uid-0'),
    made(2, 'Completed', 'uid-1', false),
    made(3, 'Completed'),
    made(4, 'Completed'),
    ...[5, 6, 7].map((day) => made(day, 'Failed')),
  ];
  const expired = (phase: 'Completed' | 'Failed', oldestKept?: string) =>
    expiredBackups(store(), others, { phase }, oldestKept).map(({ metadata }) => metadata.name);
  expect(expired('Completed', '4.db')).toEqual(['day-3']);
  expect(expired('Completed', '7.db')).toEqual(['day-3', 'day-4']);
  expect(expired('Failed')).toEqual(['day-5']);
});

test('a new target does not expire the records of the previous one at once', () => {
  const target = { volume: { claimName: 'new' } };
  expect(expiredBackups(store(), [made(3, 'Completed')], { phase: 'Completed', target }, '4.db')).toEqual([]);
});
