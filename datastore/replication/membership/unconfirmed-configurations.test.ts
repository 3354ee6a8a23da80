import { expect, test } from '@jest/globals';
import { limits } from '../../base/limits.ts';
import { silent } from '../../host/log.ts';
import { logId } from '../types.ts';
import { ManualClock } from '../../testing/manual-clock.ts';
import type { Agreement } from './agreement.ts';
import { encodeConfiguration } from './codec.ts';
import { firstConfiguration, removing } from './configuration.ts';
import { UnconfirmedConfigurations } from './unconfirmed-configurations.ts';

test('a configuration is not rejected while the ballot that could confirm it is postponed', async () => {
  const clock = new ManualClock();
  const configuration = firstConfiguration(
    ['a', 'b', 'c'].map((name, slot) => ({ id: BigInt(slot), name, slot, peerURLs: [`http://${name}:1`] })),
  );
  let isPostponed = true;
  const agreement: Pick<Agreement, 'hasAccepted' | 'completeAccepted'> = {
    hasAccepted: () => false,
    completeAccepted: () => Promise.resolve(!isPostponed),
  };
  const unconfirmed = new UnconfirmedConfigurations({
    clock,
    log: silent,
    membership: { configuration, agreement: agreement as Agreement, self: 0n },
    mayObject: () => true,
    runningLog: (id) => logId(Number(id), 1),
    adopt: () => {},
  });
  const checkTwice = async () => {
    for (let i = 0; i < 2; i++) {
      clock.advance(limits.unconfirmed_configuration_ms);
      unconfirmed.check();
      await Promise.resolve();
    }
  };
  unconfirmed.receive(encodeConfiguration(removing(0n)(configuration)!), { id: 2n, admitted: true });
  await checkTwice();
  expect(unconfirmed.problem).toBeNull();
  isPostponed = false;
  await checkTwice();
  expect(unconfirmed.problem).toContain('c has sent a list of members');
});
