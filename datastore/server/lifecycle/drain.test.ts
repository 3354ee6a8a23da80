import { expect, test } from '@jest/globals';
import { DrainController } from './drain.ts';
import { silent } from '../../host/log.ts';
import { nodeClock } from '../../host/node-clock.ts';
import { firstConfiguration } from '../../replication/membership/configuration.ts';
import { plainMembers } from '../../testing/store-options.ts';
import { ServingState } from './serving.ts';

test('cancelling a drain does not admit clients before the replica has caught up', async () => {
  const serving = new ServingState('starting');
  const configuration = firstConfiguration(plainMembers(2));
  let ready = false;
  const draining = new DrainController({
    serving,
    clock: nodeClock,
    log: silent,
    membership: { self: 1n, configuration, onChange: () => {}, propose: async () => configuration },
    ready: () => ready,
    announce: () => {},
    closeClients: () => Promise.resolve(),
    handOverLeases: () => Promise.resolve(0),
    waitForReplication: () => Promise.resolve(true),
    laggingMembers: () => [],
    obstacle: () => null,
  });
  await draining.drain();
  draining.undrain();
  expect(serving.reason).not.toBeNull();
  ready = true;
  await draining.drain();
  draining.undrain();
  expect(serving.reason).toBeNull();
});
