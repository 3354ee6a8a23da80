/** The packages of go.etcd.io/etcd/tests/v3 that start `etcd` as a program, and so can test another one. */

export interface TestPackage {
  readonly name: 'common' | 'e2e';
  /** In e2e/tools/tools.tsv. */
  readonly binary: string;
  readonly expectedFile: string;
  /** Tests that cannot say anything about EdgeStore, and why. Most would only end at their time limit. */
  readonly notRun: readonly (readonly [tests: RegExp, reason: string])[];
}

export const packages: readonly TestPackage[] = [
  { name: 'common', binary: 'etcd-suite.test', expectedFile: 'expected.json', notRun: [] },
  {
    name: 'e2e',
    binary: 'etcd-e2e.test',
    expectedFile: 'expected-e2e.json',
    notRun: [
      [/^TestDowngrade/, 'Downgrade: it changes the storage version of etcd'],
      [/MoveLeaderScenarios|GracefulShutdown/, 'MoveLeader: there is no leader'],
      [/DefragOffline|BootstrapDefrag/, 'offline defragmentation: there is no bbolt file'],
      [
        /Learner|MemberPromote|ConsistentMemberList|ForceNewCluster|Reproduce20340/,
        'consensus: it adds a learner of Raft, which is refused',
      ],
      [
        /MixVersions|ReleaseUpgrade|ClusterUpgrade/,
        'consensus: it forms a Raft cluster with an earlier etcd',
      ],
      [/CorruptHash|Corruption/, "consensus: it edits a member's bbolt file, and the leader must notice"],
      [
        /EtctlutlMigrate|BreakConsistentIndex|V2DeprecationSnapshot/,
        "it opens etcd's bbolt file or its Raft snapshots in the data directory",
      ],
      [/V2Deprecation/, "it waits for etcd's words about the mode of its v2 store, and there is no v2 store"],
      [/PeerLocalAddr/, "etcd's feature gate SetMemberLocalAddr does not exist"],
      [/V3Discovery/, "etcd's discovery service is not supported; replicas use a list or DNS"],
      [/^TestGrpcproxyAnd/, 'it tests the flags of `etcd grpc-proxy`, without any server'],
    ],
  },
];
