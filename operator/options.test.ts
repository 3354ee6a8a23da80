import { expect, test } from '@jest/globals';
import { parseOptions } from './options.ts';

test("the times of the Lease are client-go's, unless flags or variables set them", () => {
  expect(parseOptions([], {}).leaseTimes).toEqual({
    leaseDurationMs: 15_000,
    renewDeadlineMs: 10_000,
    retryPeriodMs: 2_000,
  });
  const { leaseTimes } = parseOptions(['--lease-duration=137', '--lease-renew-deadline=107'], {
    EDGESTORE_OPERATOR_LEASE_RETRY_PERIOD: '26',
  });
  expect(leaseTimes).toEqual({ leaseDurationMs: 137_000, renewDeadlineMs: 107_000, retryPeriodMs: 26_000 });
});

test.each([
  ['--lease-renew-deadline=15', 'less than --lease-duration, which is 15'],
  ['--lease-retry-period=9', 'more than 1.2 times --lease-retry-period, which is 9'],
  ['--lease-duration=1m', 'invalid value "1m" for --lease-duration'],
  ['--lease-duration=1e9', 'at most 86400'],
])('%s is refused', (flag, message) => expect(() => parseOptions([flag], {})).toThrow(message));
