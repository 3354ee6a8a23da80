/** Jest runs the sources as they are: ES modules, types stripped by Node itself. */
import { availableParallelism } from 'node:os';

const ALL = '<rootDir>/(datastore|operator|crds|hack|charts)/**/*.test.ts';

/** The tests of `npm run test:slow`, which `npm test` leaves out. */
const SLOW = [
  // Seeded runs: simulated clusters, fuzzing, random schedules.
  '**/datastore/testing/(simulation|fuzz)/**/*.test.ts',
  '**/*.random.test.ts',
  '**/datastore/group/(witness/witness|repeated-locks|lone-member).test.ts',
  '**/datastore/group/quorum/(quorum|schedules|speed).test.ts',
  '**/datastore/kv/(keyspace/merging|watch/model).test.ts',
  '**/datastore/replication/(gossip/push-and-pull|gc/log-adoption).test.ts',
  '**/datastore/server/(member-changes|broken-invariant|slow-disk).test.ts',
  '**/datastore/store/(merge-tables|local-keys).test.ts',
  '**/datastore/fleet/simulation.test.ts',
  '**/operator/reconcile/reconciler.test.ts',
  '**/datastore/disk/journal/crash.test.ts',
  '**/datastore/replication/storm.test.ts',
  '**/datastore/kv/txn/model.test.ts',
  '**/datastore/replication/gossip/convergence.test.ts',
  // Large stores and requests.
  '**/datastore/replication/gc/pace.test.ts',
  '**/datastore/store/(many-keys|lease-rescue|merges-in-slices).test.ts',
  '**/datastore/**/large-*.test.ts',
  '**/datastore/kv/keyspace/size.test.ts',
  '**/datastore/replication/gossip/pace.test.ts',
  '**/datastore/server/lifecycle/salvage/salvage*.test.ts',
  '**/datastore/merge/policy/rows.test.ts',
  '**/datastore/merge/diff/json.test.ts',
  '**/datastore/server/lifecycle/(removal|split-cluster).test.ts',
  '**/datastore/fleet/carrier/{link,copies,warnings}.test.ts',
  '**/datastore/fleet/apiserver/(objects|refusals).test.ts',
  '**/datastore/fleet/{controller,sharing}/*.test.ts',
  // Many connections, and waits for their timeouts.
  '**/datastore/api/grpc/listener-handshakes.test.ts',
  '**/datastore/api/http/websocket.test.ts',
  '**/datastore/server/revocation.test.ts',
  '**/datastore/host/node-net.test.ts',
  // Real processes, and whole installations.
  '**/datastore/group/group.test.ts',
  '**/datastore/cli/site/site.test.ts',
  '**/datastore/cli/ui/store.test.ts',
  '**/datastore/cli/kine/copy.test.ts',
  '**/datastore/cli/fleet/*.test.ts',
  '**/datastore/main.test.ts',
  '**/datastore/cli/(backup|command-line|dev|environment|group).test.ts',
  '**/datastore/host/idle-memory.test.ts',
  '**/datastore/server/(cluster|damaged-journal|damaged-records|operations|other-node|serve).test.ts',
  '**/datastore/disk/journal/processes.test.ts',
  '**/hack/(lint|imports).test.ts',
  '**/hack/build/*.test.ts',
  '**/hack/generate/generate.test.ts',
];

/** `npm test -- PATH` runs all tests there, also slow ones. */
const hasPath = process.argv.slice(2).some((arg) => !arg.startsWith('-'));
const chosen = hasPath ? [ALL] : [ALL, ...SLOW.map((pattern) => `!${pattern}`)];

export default {
  testMatch: process.env.SLOW_TESTS === '1' ? SLOW : chosen,
  testEnvironment: '<rootDir>/hack/jest-fast-globals.js',
  extensionsToTreatAsEsm: ['.ts'],
  transform: { '\\.ts$': '<rootDir>/hack/jest-strip-types.js' },
  setupFilesAfterEnv: ['<rootDir>/hack/jest-equal-bytes.js'],
  globalSetup: '<rootDir>/hack/jest-run-directory.js',
  // It ends tests that hang. Seeded runs compute for 40 s and more on a busy machine.
  testTimeout: process.env.SLOW_TESTS === '1' || hasPath ? 180_000 : 60_000,
  // Some tests mostly wait for processes, and would leave a processor idle. The upper limit is for memory.
  maxWorkers: Math.min(availableParallelism() + 1, 6),
  // V8 keeps the modules of all earlier test files, and each garbage collection visits them. A limit always
  // runs tests in a worker, so a single file is better off without it.
  ...(hasPath ? {} : { workerIdleMemoryLimit: '300MB' }),
  // A worker with no open handle still needs about the default of 500 ms to free its heap.
  workerGracefulExitTimeout: 5_000,
  // Cases that start processes and then mostly wait (test.concurrent).
  maxConcurrency: 4,
};
