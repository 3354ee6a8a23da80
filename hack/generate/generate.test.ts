import { expect, test } from '@jest/globals';
import { chart } from './chart.ts';
import { crds, fleetCrds } from './crds.ts';
import { docs } from './docs.ts';
import { inputs } from '../../datastore/merge/schema/generated/kubernetes.ts';
import { inputsHash } from './kubernetes/modules.ts';
import { callsIn, logCalls, logMessages } from './log-messages.ts';
import { stale } from './main.ts';
import { protobuf } from './protobuf.ts';
import { resourceReference } from './resources.ts';

const calls = logCalls();

test('the generated protobuf code is up to date (npm run generate)', () => {
  expect(stale(protobuf())).toEqual([]);
});

test('the generated documents are up to date (npm run generate)', () => {
  expect(stale(docs())).toEqual([]);
});

test('the list of log messages is up to date (npm run generate)', () => {
  expect(stale(logMessages(calls))).toEqual([]);
});

test('every log message is a constant string', () => {
  expect(calls.length).toBeGreaterThan(50);
  expect(calls.filter(({ message }) => message === null).map(({ place }) => place)).toEqual([]);
});

test('callsIn finds all calls of a logger with their fields', () => {
  const text = `
    const fields = { c, ...more };
    this.#options.log.warn('half a ' + '| done', { a: 1, b });
    log.info(\`finished \${name}\`, fields);
    log[reason.level]('closed');
    metrics.info('no message');`;
  expect(callsIn('datastore/replication/gossip/x.ts', text)).toEqual([
    {
      place: 'datastore/replication/gossip/x.ts:3',
      component: 'datastore/replication/gossip',
      level: 'warn',
      message: 'half a | done',
      fields: ['a', 'b'],
    },
    {
      place: 'datastore/replication/gossip/x.ts:4',
      component: 'datastore/replication/gossip',
      level: 'info',
      message: null,
      fields: ['c'],
    },
    {
      place: 'datastore/replication/gossip/x.ts:5',
      component: 'datastore/replication/gossip',
      level: 'any',
      message: 'closed',
      fields: [],
    },
  ]);
});

test('crds/ is up to date with operator/resource/ (npm run generate)', () => {
  expect(stale(crds())).toEqual([]);
  expect(stale(fleetCrds())).toEqual([]);
});

test('the reference of resources and chart values is up to date (npm run generate)', () => {
  expect(stale(resourceReference())).toEqual([]);
});

test('the generated files of the chart are up to date (npm run generate)', () => {
  expect(stale(chart())).toEqual([]);
});

// Generating the table needs Go and the sources of Kubernetes, which only the end-to-end tests have. Here it
// is enough to compare the hash of the inputs.
test('the table of Kubernetes kinds is up to date (npm run generate)', () => {
  expect(inputs).toBe(inputsHash());
});
