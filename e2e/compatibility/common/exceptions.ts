/** Sorts the tests that EdgeStore does not pass by how many members they start, and by the kind of reason. */
import { SEE_CASES } from './expected.ts';
import type { ExpectedFile } from './expected.ts';

export interface Exception {
  readonly test: string;
  readonly reason: string;
  /** It starts at most one member, at least in some of its cases. */
  readonly single: boolean;
  /** It tests consensus, or an operation that exists only for etcd's Raft and bbolt. */
  readonly byDesign: boolean;
}

/** Read from the sources of the tests. Only those that do not pass are listed. */
const SINGLE_MEMBER = [
  /^TestAuthority\/Size:_1/,
  /^TestMemberAdd\/.*\/NoTLS$/,
  /ClusterOf1/,
  /_of_1_member_/,
  /^Test(BootstrapDefragFlag|CtlV3DefragOffline|BreakConsistentIndex|EtctlutlMigrate|V2Deprecation)/,
  /^Test(CtlV3ConsistentMemberList|CtlV3MemberAddAsLearner|CurlV3ClusterOperations|GrpcproxyAnd)/,
];

const BY_DESIGN = /^(not run: )?(consensus|MoveLeader|Downgrade|offline defragmentation): /;

/** Failed tests and those that are not run, without those that the suite itself skips. */
export function exceptionsOf({ etcd, edgestore = {} }: ExpectedFile): Exception[] {
  const names = Object.keys(edgestore);
  return Object.entries(edgestore)
    .filter(([test, { expect, reason = '' }]) => {
      if (expect === 'skip') return reason.startsWith('not run: ');
      const hasCases = reason === SEE_CASES || names.some((other) => other.startsWith(`${test}/`));
      return expect === 'fail' && !hasCases && etcd?.[test]?.expect !== 'skip';
    })
    .map(([test, { reason = '' }]) => ({
      test,
      reason,
      single: SINGLE_MEMBER.some((pattern) => pattern.test(test)),
      byDesign: BY_DESIGN.test(reason),
    }));
}
