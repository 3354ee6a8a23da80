/** Jest runs the sources as they are: ES modules, types stripped by Node itself. */
import { availableParallelism } from 'node:os';

export default {
  testEnvironment: '<rootDir>/hack/jest-fast-globals.js',
  testMatch: ['<rootDir>/(datastore|operator|crds|hack|charts)/**/*.test.ts'],
  extensionsToTreatAsEsm: ['.ts'],
  transform: { '\\.ts$': '<rootDir>/hack/jest-strip-types.js' },
  testTimeout: 60_000,
  // Many tests wait for processes and timers. With one worker for each processor, these would often be idle.
  maxWorkers: availableParallelism() + 1,
  // Cases that start processes and then mostly wait (test.concurrent).
  maxConcurrency: 4,
};
