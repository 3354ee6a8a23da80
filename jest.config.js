/** Jest runs the sources as they are: ES modules, types stripped by Node itself. */
export default {
  testEnvironment: '<rootDir>/hack/jest-fast-globals.js',
  testMatch: ['<rootDir>/(datastore|operator|crds|hack|charts)/**/*.test.ts'],
  extensionsToTreatAsEsm: ['.ts'],
  transform: { '\\.ts$': '<rootDir>/hack/jest-strip-types.js' },
  testTimeout: 60_000,
  // By default, one processor would be left idle.
  maxWorkers: '100%',
  // Cases that start processes and then mostly wait (test.concurrent).
  maxConcurrency: 4,
};
