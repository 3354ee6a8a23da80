/**
 * Jest runs the sources as they are: ES modules, types stripped by Node itself. The V8 flags of `npm test`
 * save processor time: fewer garbage collections (each worker takes up to 1 GB), and no cache of code that
 * is never used again.
 */
import { availableParallelism } from 'node:os';

/** These start many clusters of real processes, and take too long for `npm test`. `npm run e2e` runs them. */
const CLUSTERS = '**/datastore/server/(cluster|damaged-journal).test.ts';
const ALL = '<rootDir>/(datastore|operator|crds|hack|charts)/**/*.test.ts';

export default {
  testEnvironment: '<rootDir>/hack/jest-fast-globals.js',
  testMatch: process.env.TEST_CLUSTERS === '1' ? [CLUSTERS] : [ALL, `!${CLUSTERS}`],
  extensionsToTreatAsEsm: ['.ts'],
  transform: { '\\.ts$': '<rootDir>/hack/jest-strip-types.js' },
  setupFilesAfterEnv: ['<rootDir>/hack/jest-equal-bytes.js'],
  globalSetup: '<rootDir>/hack/jest-run-directory.js',
  testSequencer: '<rootDir>/hack/jest-order.js',
  testTimeout: 60_000,
  // Some tests mostly wait for processes, and would leave a processor idle. The upper limit is for memory.
  maxWorkers: Math.min(availableParallelism() + 1, 6),
  // A worker with no open handle still needs about the default of 500 ms to free its heap.
  workerGracefulExitTimeout: 5_000,
  // Cases that start processes and then mostly wait (test.concurrent).
  maxConcurrency: 4,
};
