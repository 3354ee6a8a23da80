/** The packages of go.etcd.io/etcd/tests/v3 that start `etcd` as a program, and so can test another one. */
import type { TargetName } from './target.ts';

export interface TestPackage {
  readonly name: 'common' | 'e2e';
  /** In e2e/tools/tools.tsv. */
  readonly binary: string;
  readonly expectedFile: string;
  /**
   * Tests that cannot say anything about EdgeStore, or about `only` some targets, and why. Most would only end
   * at their time limit.
   */
  readonly notRun: readonly (readonly [tests: RegExp, reason: string, only?: readonly TargetName[]])[];
}

export const packages: readonly TestPackage[] = [
  {
    name: 'common',
    binary: 'etcd-suite.test',
    expectedFile: 'expected.json',
    notRun: [
      [
        /^TestVerifyHashKVAfter(Compact$|TwoCompacts)/,
        'it asks for a hash at each number between two revisions, and those of a group grow by 512',
        ['group'],
      ],
    ],
  },
  {
    name: 'e2e',
    binary: 'etcd-e2e.test',
    expectedFile: 'expected-e2e.json',
    notRun: [
      [/^TestDowngrade/, 'Downgrade: it changes the storage version of etcd'],
      [/MoveLeaderScenarios|GracefulShutdown/, 'MoveLeader: there is no leader', ['edgestore']],
      [/DefragOffline|BootstrapDefrag/, 'offline defragmentation: there is no bbolt file'],
      [
        /Learner|MemberPromote|ConsistentMemberList|ForceNewCluster|Reproduce20340/,
        'consensus: it adds a learner of Raft, which becomes a normal member',
        ['edgestore', 'group'],
      ],
      [
        /MixVersions|ReleaseUpgrade|ClusterUpgrade/,
        'consensus: it forms a Raft cluster with an earlier etcd',
      ],
      [/CorruptHash|Corruption/, "consensus: it edits a member's bbolt file, and the leader must notice"],
      [
        /EtctlutlMigrate/,
        "it runs `etcdutl migrate` on etcd's bbolt file in the data directory, and there is no such file",
      ],
      [
        /BreakConsistentIndex/,
        "it replaces etcd's bbolt file, member/snap/db, with an older copy, and there is no such file",
      ],
      [
        /V2DeprecationNotYet/,
        'it expects --v2-deprecation=not-yet to be refused, but command lines for etcd 3.5 have it, ' +
          'so it only causes a warning',
      ],
      [
        /V2DeprecationSnapshotMatches/,
        "it compares the v2 store in Raft's snapshot files with that of etcd 3.6, " +
          'and there is no v2 store',
      ],
      [
        /V2DeprecationSnapshotRecover/,
        'it starts on the data directory of etcd 3.6 and expects the same members, but ' +
          'EdgeStore refuses such a directory, and converting it founds a new cluster',
      ],
      [
        /V2DeprecationEnforceDefaultValue/,
        'it expects the log to say that the v2 store is "write-only" whatever the flag says, ' +
          'which would be false, because there is no v2 store',
      ],
      [/PeerLocalAddr/, "etcd's feature gate SetMemberLocalAddr does not exist"],
    ],
  },
];
